//! What clients counted, boot by boot: the truth that nodes are held against.

use std::collections::BTreeMap;

use firedrill_core::facts::Facts;
use firedrill_core::id::{Cell, CounterName, Incarnation};
use firedrill_core::map::SharedMap;
use firedrill_core::wire::message::{Addr, Counters, Document, MemberRecord, Message, RecordStatus};

use super::World;
use crate::scenario::model::HostIx;

/// What was written into one cell.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CellTruth {
    /// The sum of the increments; saturates.
    pub value: u64,
    /// Who wrote first.
    pub writer: (HostIx, u32),
    /// Whether another boot wrote too: what one of them wrote may then be absorbed.
    pub shared: bool,
}

/// What was written into one counter.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CounterTruth {
    /// All increments of all boots; saturates.
    pub total: u64,
    /// The same, by cell.
    pub cells: SharedMap<Cell, CellTruth>,
}

impl CounterTruth {
    /// What the node of a cell wrote into it and into its earlier ones.
    pub fn up_to(&self, last: &Cell) -> u64 {
        let cells = self.cells.iter_from(|cell| cell.node < last.node).take_while(|(cell, _)| *cell <= last);
        cells.fold(0, |sum, (_, truth)| sum.saturating_add(truth.value))
    }
}

impl World {
    /// A client's increment was accepted. Reported right after the command returned, before any other step.
    ///
    /// `cell` is the node's cell incarnation before the command.
    pub fn incremented(&mut self, host: HostIx, counter: &CounterName, by: u64, cell: Incarnation) {
        let writer = (host, self.hosts[host.0].boots.last().map_or(0, |boot| boot.boot));
        let cell = Cell { node: self.hosts[host.0].facts.id.clone(), incarnation: cell };
        if !self.counters.contains_key(counter) {
            self.counters.insert(counter.clone(), CounterTruth::default());
        }
        if let Some(truth) = self.counters.get_mut(counter) {
            truth.total = truth.total.saturating_add(by);
            if let Some(truth) = truth.cells.get_mut(&cell) {
                truth.value = truth.value.saturating_add(by);
                truth.shared |= truth.writer != writer;
            } else {
                truth.cells.insert(cell, CellTruth { value: by, writer, shared: false });
            }
        }
    }

    /// The increments made.
    pub const fn counters(&self) -> &BTreeMap<CounterName, CounterTruth> {
        &self.counters
    }

    /// Every cell that was ever written, with its true value.
    pub(crate) fn written(&self) -> Counters {
        let cells = |counter: &CounterTruth| {
            counter.cells.iter().map(|(cell, truth)| (cell.clone(), truth.value)).collect()
        };
        self.counters.iter().map(|(name, counter)| (name.clone(), cells(counter))).collect()
    }

    /// How long a frame's payload would be that holds every host and whatever was counted.
    pub(super) fn document_bytes(&self) -> usize {
        let mut document = Document { counters: self.written(), ..Document::default() };
        for host in &self.hosts {
            let incarnation = host.boots.last().map_or(Incarnation(0), |boot| boot.incarnation);
            let record = MemberRecord {
                addr: Addr::from(host.facts.addr),
                incarnation,
                status: RecordStatus::Alive,
                facts: Facts::default(),
            };
            document.members.insert(host.facts.id.clone(), record);
        }
        Message::push(document).measure().escaped_bytes
    }
}
