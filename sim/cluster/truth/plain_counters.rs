//! A reference model: beside each boot, a plain grow-only counter that gets the same deliveries and never folds.
//!
//! A plain counter holds every single cell that its node has ever held. When the node accepts a push that should carry the whole
//! document, the plain counter also merges the sender's plain counter, whatever the push really carried. Parts and the deltas of a
//! large cluster have no counterpart in the plain protocol, so only what they carried counts.
//!
//! A fold that lack of room forced may lose counts. The cells that it covers are exempt.
//!
//! Spec: src/core/spec/gossip.md, Counters; Folded boots.

use std::collections::{BTreeMap, VecDeque};

use firedrill_core::id::{Cell, CounterName, Incarnation, Seq};
use firedrill_core::io::Event;
use firedrill_core::limits::{FRAME_BYTES_MAX, WHOLE_MAX};
use firedrill_core::wire::message::{Cells, Counters, Document, Folds, Message};

use super::agreement::cells;
use super::folds::holds;
use super::sight::Sight;
use super::world::World;
use crate::scenario::model::HostIx;
use crate::truth::look::Subject;
use crate::truth::peer::PeerIx;

/// Distinct states remembered for each incarnation. Of an older frame, only what it carried counts.
const SENDS_KEPT: usize = 64;

/// One plain counter. It nearly always equals its node's counters, so it is stored as these and a difference.
#[derive(Debug, Clone, Default)]
struct Replica {
    held: Counters,
    folds: Folds,
    /// Cells that the node has folded away, or should have been sent.
    missing: Counters,
}

impl Replica {
    /// Every cell of a single boot. A cell may occur twice; the greater value counts.
    fn cells(&self) -> impl Iterator<Item = (&CounterName, &Cell, u64)> {
        cells(&self.held).filter(|(_, cell, _)| !self.is_sum(cell)).chain(cells(&self.missing))
    }

    fn is_sum(&self, cell: &Cell) -> bool {
        self.folds.get(&cell.node) == Some(&cell.incarnation)
    }

    fn merge(&mut self, other: &Self, exempt: &Folds) {
        let same_folds = self.folds == other.folds;
        for (name, theirs) in &other.held {
            let ours = self.held.get(name);
            if same_folds && ours.is_some_and(|ours| covers(ours, theirs)) {
                continue;
            }

            for (cell, value) in theirs.iter().filter(|(cell, _)| !other.is_sum(cell)) {
                self.merge_cell(name, cell, *value, exempt);
            }
        }

        for (name, cell, value) in cells(&other.missing) {
            self.merge_cell(name, cell, value, exempt);
        }
    }

    fn merge_cell(&mut self, name: &CounterName, cell: &Cell, value: u64, exempt: &Folds) {
        let held = self.held.get(name).and_then(|cells| cells.get(cell));
        if (held < Some(&value) || self.is_sum(cell)) && !holds(exempt, cell) {
            raise(&mut self.missing, name, cell, value);
        }
    }

    fn shares(&self, other: &Self) -> bool {
        self.held.shares(&other.held)
            && self.folds.shares(&other.folds)
            && self.missing.shares(&other.missing)
    }
}

/// Whether `ours` has every cell of `theirs`, with at least its value. Both are sorted, so one pass is enough.
fn covers(ours: &Cells, theirs: &Cells) -> bool {
    let mut rest = ours.iter();
    let is_held = |(cell, value)| rest.any(|(our_cell, our_value)| our_cell == cell && our_value >= value);
    ours.shares(theirs) || theirs.iter().all(is_held)
}

/// A host's current boot, as of its last step.
#[derive(Debug, Clone, Default)]
struct Boot {
    replica: Replica,
    next_frame: (Incarnation, Seq),
    pushes_received: u64,
    pushes_whole: bool,
}

/// The frames of one incarnation.
#[derive(Debug)]
struct Sends {
    /// The host and its boot; `None` once two boots have used the incarnation, as their frames cannot be told apart.
    sender: Option<(HostIx, u32)>,
    /// What pushes had to carry from each frame on, latest first.
    steps: VecDeque<(Seq, Option<Replica>)>,
}

/// The plain counters of all hosts.
#[derive(Debug)]
pub(crate) struct PlainCounters {
    boots: Vec<Boot>,
    sends: BTreeMap<(PeerIx, Incarnation), Sends>,
    /// The folds that lack of room forced.
    forced: Folds,
    /// Whether the document would be short of room if nothing had been folded.
    is_crowded: bool,
}

impl PlainCounters {
    pub(crate) fn new(world: &World) -> Self {
        Self {
            boots: vec![Boot::default(); world.hosts().len()],
            sends: BTreeMap::new(),
            forced: Folds::new(),
            is_crowded: false,
        }
    }

    /// Whether a forced fold covers this cell.
    pub(crate) fn is_exempt(&self, cell: &Cell) -> bool {
        holds(&self.forced, cell)
    }

    /// What the plain counters of these hosts converge to.
    pub(crate) fn merged(&self, hosts: impl Iterator<Item = HostIx>) -> Counters {
        let mut merged = Counters::new();
        for (name, cell, value) in hosts.flat_map(|host| self.boots[host.0].replica.cells()) {
            raise(&mut merged, name, cell, value);
        }
        merged
    }

    /// Follows one step. The order within a step is unknown, so its pushes only have to carry what the node had before it.
    pub(crate) fn follow<S: Subject>(&mut self, sight: &Sight<'_, S>) {
        if sight.changed.boot {
            self.boots[sight.look.host.0] = Boot::default();
        }

        self.send(sight);
        if sight.changed.document {
            self.read_document(sight);
        }
        self.receive(sight);
    }

    fn send<S: Subject>(&mut self, sight: &Sight<'_, S>) {
        let node = sight.look.node;
        let boot = &mut self.boots[sight.look.host.0];
        let pushed_whole = boot.pushes_whole;
        boot.pushes_whole = node.document().members.len() <= WHOLE_MAX
            && node.metrics().document_bytes <= FRAME_BYTES_MAX as u64;

        let next_frame = (node.incarnation(), node.next_seq());
        let (incarnation, seq) = std::mem::replace(&mut boot.next_frame, next_frame);
        if (incarnation, seq) == next_frame {
            return;
        }

        let sender = Some((sight.look.host, sight.look.boot));
        let key = (sight.host().peer, node.incarnation());
        let sends = self.sends.entry(key).or_insert_with(|| Sends { sender, steps: VecDeque::new() });
        if sends.sender != sender {
            *sends = Sends { sender: None, steps: VecDeque::new() };
            return;
        }

        // Once there are sums, a push depends on its target.
        let is_whole = pushed_whole && boot.pushes_whole && self.forced.is_empty();
        let is_unchanged = match sends.steps.front() {
            Some((_, Some(latest))) => is_whole && latest.shares(&boot.replica),
            Some((_, None)) => !is_whole,
            None => false,
        };
        if is_unchanged {
            return;
        }

        let first = if incarnation == node.incarnation() { seq } else { Seq(0) };
        sends.steps.truncate(SENDS_KEPT - 1);
        sends.steps.push_front((first, is_whole.then(|| boot.replica.clone())));
    }

    fn read_document<S: Subject>(&mut self, sight: &Sight<'_, S>) {
        let node = sight.look.node;
        let folds = node.document().folds();
        let replica = &mut self.boots[sight.look.host.0].replica;
        if *folds == replica.folds {
            return replica.held.clone_from(&node.document().counters);
        }

        if let Some(up_to) = folds.get(node.id()).filter(|up_to| Some(*up_to) > self.forced.get(node.id())) {
            self.is_crowded = self.is_crowded || is_crowded(sight.world, node.document());
            if self.is_crowded || sight.world.always_folds(sight.look.host) {
                self.forced.insert(node.id().clone(), *up_to);
            }
        }

        let now = Replica {
            held: node.document().counters.clone(),
            folds: folds.clone(),
            missing: Counters::new(),
        };
        let before = std::mem::replace(replica, now);
        replica.merge(&before, &self.forced);
    }

    fn receive<S: Subject>(&mut self, sight: &Sight<'_, S>) {
        let boot = &mut self.boots[sight.look.host.0];
        let received = sight.look.node.metrics().pushes_received;
        let pushes = received.saturating_sub(std::mem::replace(&mut boot.pushes_received, received));
        if pushes == 0 || !self.forced.is_empty() {
            return;
        }

        // A step reads one connection, and events do not say which of its frames were pushes. The earliest ones promise the least.
        let carried = sight.look.events.iter().filter_map(|event| {
            let Event::Accepted { sender, incarnation, seq } = event else { return None };
            let sends = sight.world.peer(sender).and_then(|peer| self.sends.get(&(peer, *incarnation)));
            let step = sends.and_then(|sends| sends.steps.iter().find(|(first, _)| first <= seq));
            Some(step.and_then(|(_, replica)| replica.as_ref()))
        });
        if carried.clone().all(|replica| replica.is_some()) {
            for (_, replica) in (0..pushes).zip(carried.flatten()) {
                boot.replica.merge(replica, &self.forced);
            }
        }
    }
}

/// Whether a document would fill half a frame with every cell that was ever written. Nodes wait for longer, but they also count
/// the envelope, and members that have gone since they last measured.
fn is_crowded(world: &World, document: &Document) -> bool {
    let unfolded = Document { counters: world.written(), ..document.clone() };
    Message::push(unfolded).measure().escaped_bytes > FRAME_BYTES_MAX / 2
}

fn raise(counters: &mut Counters, name: &CounterName, cell: &Cell, value: u64) {
    let known = counters.get_or_default(name.clone()).get_or_default(cell.clone());
    *known = value.max(*known);
}

#[cfg(test)]
mod tests {
    use proptest::collection::btree_map;
    use proptest::prelude::*;

    use super::*;
    use crate::oracles::testing::node_id;

    fn table(values: &BTreeMap<u64, u64>) -> Cells {
        let cell = |boot| Cell { node: node_id("a"), incarnation: Incarnation(boot) };
        values.iter().map(|(boot, value)| (cell(*boot), *value)).collect()
    }

    proptest! {
        #[test]
        fn a_table_covers_another_only_if_no_cell_is_absent_or_lower(
            ours in btree_map(0..4_u64, 0..3_u64, 0..4),
            theirs in btree_map(0..4_u64, 0..3_u64, 0..3),
        ) {
            let expected = theirs.iter().all(|(boot, value)| ours.get(boot) >= Some(value));
            prop_assert_eq!(covers(&table(&ours), &table(&theirs)), expected);
        }
    }
}
