//! The part of the document that a push carries if the whole does not fit into a frame.
//!
//! Every part has the sender's own record and the counts of its current boot. Everything else takes turns, members
//! first: a part continues where the previous one ended. So a push is a heartbeat however many counters there are, a
//! fresh count never waits for its turn, and everything arrives eventually.
//!
//! Absent: any knowledge of what others have. All targets get the same part, and merge it like any document.
//!
//! Spec: src/core/spec/gossip.md, Parts of a document.

use crate::foreign;
use crate::id::{Cell, CounterName, Incarnation, NodeId};
use crate::limits::{PAGE_BYTES_MAX, PART_LEFT_TO_NEXT};
use crate::wire::message::{
    Document, Folds, Measure, MemberRecord, Sink as _, encode_cell, encode_fold, encode_member,
};

/// Where the next part goes on.
#[derive(Debug, Clone, Default)]
pub struct Turn {
    /// The last member that took its turn.
    member: Option<NodeId>,
    /// The last cell that did.
    cell: Option<(CounterName, Cell)>,
}

impl Turn {
    /// The next part of `whole`, pushed by `own`, whose cells of this boot begin at `boot`.
    pub fn next(&mut self, whole: &Document, own: &NodeId, boot: Incarnation) -> Document {
        let folds = whole.folds.as_ref().map(|_| Folds::new());
        let document = Document { folds, ..Document::default() };
        let mut part = Part { document, folds: whole.folds(), room: PAGE_BYTES_MAX };
        if let Some(record) = whole.members.get(own) {
            part.add_member(own, record, 0);
        }
        for (key, mark) in foreign::marks_to_push(whole.folds()) {
            part.add_mark(key, mark);
        }

        let left = part.room / PART_LEFT_TO_NEXT;
        let last = self.member.clone();
        let is_later = |(id, _): &(&NodeId, _)| last.as_ref().is_none_or(|last| *id > last);
        for (id, record) in around(whole.members.iter(), is_later).filter(|(id, _)| *id != own) {
            if !part.add_member(id, record, left) {
                break;
            }
            self.member = Some(id.clone());
        }

        let left = part.room / PART_LEFT_TO_NEXT;
        let first = Cell { node: own.clone(), incarnation: boot };
        let is_own = |(cell, _): &(&Cell, _)| cell.node == *own;
        let mut own_cells = whole.counters.iter().flat_map(|(name, cells)| {
            cells
                .iter_from(|cell| *cell < first)
                .take_while(is_own)
                .map(move |(cell, value)| (name, cell, *value))
        });
        while own_cells.next().is_some_and(|(name, cell, value)| part.add_cell(name, cell, value, left)) {}

        let last = self.cell.clone();
        let is_later = |(name, cell, _): &(&CounterName, &Cell, u64)| {
            last.as_ref().is_none_or(|(last_name, last_cell)| (*name, *cell) > (last_name, last_cell))
        };
        let cells = whole
            .counters
            .iter()
            .flat_map(|(name, cells)| cells.iter().map(move |(cell, value)| (name, cell, *value)));
        for (name, cell, value) in around(cells, is_later) {
            if !part.add_cell(name, cell, value, 0) {
                break;
            }
            self.cell = Some((name.clone(), cell.clone()));
        }
        part.document
    }
}

/// All entries once, in their order, from the first later one on.
fn around<T>(
    entries: impl Iterator<Item = T> + Clone,
    is_later: impl Fn(&T) -> bool + Clone,
) -> impl Iterator<Item = T> {
    let is_earlier = move |entry: &T| !is_later(entry);
    entries.clone().skip_while(is_earlier.clone()).chain(entries.take_while(is_earlier))
}

/// A part under construction.
struct Part<'a> {
    document: Document,
    /// Those of the whole document.
    folds: &'a Folds,
    /// Bytes left, as they stand in an envelope.
    room: usize,
}

impl Part<'_> {
    /// Adds a member, if `left` bytes still remain then.
    fn add_member(&mut self, id: &NodeId, record: &MemberRecord, left: usize) -> bool {
        let mut entry = Measure::default();
        encode_member(id, record, &mut entry);
        let fits = self.take(entry, left);
        if fits {
            self.document.members.insert(id.clone(), record.clone());
        }
        fits
    }

    /// Adds the mark of a peer that does not fold: a node that has restarted has to know of it before it folds.
    fn add_mark(&mut self, key: &NodeId, mark: Incarnation) {
        let mut entry = Measure::default();
        encode_fold(key, mark, &mut entry);
        if self.take(entry, 0) {
            self.document.folds.get_or_insert_default().insert(key.clone(), mark);
        }
    }

    /// Adds a cell, if `left` bytes still remain then; one that is in already costs nothing. With it goes up to where its node is
    /// folded: without that, a receiver would add a sum to what it is the sum of.
    fn add_cell(&mut self, name: &CounterName, cell: &Cell, value: u64, left: usize) -> bool {
        let cells = self.document.counters.get(name);
        if cells.is_some_and(|cells| cells.contains_key(cell)) {
            return true;
        }
        let mut entry = Measure::default();
        encode_cell(cell, value, &mut entry);
        if cells.is_none() {
            entry.string(name.as_str());
            entry.raw(":{},");
        }
        let fold = self.folds.get(&cell.node).filter(|_| !self.document.folds().contains_key(&cell.node));
        if let Some(up_to) = fold {
            encode_fold(&cell.node, *up_to, &mut entry);
            entry.raw(",");
        }
        let fits = self.take(entry, left);
        if fits {
            self.document.counters.get_or_default(name.clone()).insert(cell.clone(), value);
            if let (Some(folds), Some(up_to)) = (&mut self.document.folds, fold) {
                folds.insert(cell.node.clone(), *up_to);
            }
        }
        fits
    }

    fn take(&mut self, entry: Measure, left: usize) -> bool {
        // With the comma before the next one.
        let bytes = entry.escaped_bytes + 1;
        let fits = bytes + left <= self.room;
        if fits {
            self.room -= bytes;
        }
        fits
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::facts::Facts;
    use crate::id::{ClusterName, Seq};
    use crate::limits::{ADDR_BYTES_MAX, COUNTERS_MAX, FRAME_BYTES_MAX, MEMBERS_MAX, NAME_BYTES_MAX};
    use crate::wire::message::{Addr, Message, RecordStatus};
    use crate::wire::{Header, envelope};
    use alloc::format;
    use alloc::string::String;
    use alloc::vec::Vec;

    const BOOT: Incarnation = Incarnation(1_765_430_001_204);

    fn id(name: &str) -> NodeId {
        NodeId::new(name).unwrap()
    }

    fn record(addr: &str) -> MemberRecord {
        MemberRecord {
            addr: Addr::new(addr),
            incarnation: BOOT,
            status: RecordStatus::Alive,
            facts: Facts::default(),
        }
    }

    /// A name of the greatest length that begins with `number`, of nothing but `fill`.
    fn long(number: usize, fill: char) -> String {
        let mut name = format!("{number:04}");
        while name.len() + fill.len_utf8() <= NAME_BYTES_MAX {
            name.push(fill);
        }
        name
    }

    /// `members` others and `boots` cells in each of `counters`; the last of each is of this boot.
    fn document(members: usize, counters: usize, boots: u64, fill: char) -> Document {
        let mut document = Document::default();
        document.members.insert(id("self"), record("10.0.0.1:7946"));
        for number in 0..members {
            document.members.insert(id(&long(number, fill)), record("10.0.0.2:7946"));
        }
        for number in 0..counters {
            let name = CounterName::new(&long(number, fill)).unwrap();
            let others = (1..boots).map(|boot| (id("other"), Incarnation(boot)));
            let cells = others.chain([(id("self"), BOOT)]);
            let cells = cells.map(|(node, incarnation)| (Cell { node, incarnation }, u64::MAX)).collect();
            document.counters.insert(name, cells);
        }
        document
    }

    /// Parts until everything has travelled, each checked to fit.
    fn parts(whole: &Document) -> Vec<Document> {
        let (mut turn, mut arrived, mut parts) = (Turn::default(), Document::default(), Vec::new());
        while arrived != *whole {
            assert!(parts.len() < 200, "it never ends");
            let part = turn.next(whole, &id("self"), BOOT);
            let sender = id(&long(0, '\u{1}'));
            let header = Header { sender, incarnation: Incarnation(u64::MAX), seq: Seq(u64::MAX) };
            let message = Message::push(part.clone());
            let cluster = ClusterName::new(&long(0, '\u{1}')).unwrap();
            let body_bytes = envelope::encoded_len(&cluster, &header, message.measure());
            assert!(body_bytes <= FRAME_BYTES_MAX, "{body_bytes} bytes");
            arrived.members.extend(part.members.clone());
            for (name, cells) in &part.counters {
                arrived
                    .counters
                    .get_or_default(name.clone())
                    .extend(cells.iter().map(|(cell, value)| (cell.clone(), *value)));
            }
            parts.push(part);
        }
        parts
    }

    #[test]
    fn everybody_and_all_own_counts_are_in_every_part_of_a_cluster_in_scope() {
        let whole = document(64, COUNTERS_MAX, 60, 'x');
        let parts = parts(&whole);
        assert!((3..20).contains(&parts.len()), "{} parts", parts.len());
        for part in parts {
            assert_eq!(part.members, whole.members);
            let own = Cell { node: id("self"), incarnation: BOOT };
            assert!(part.counters.len() == COUNTERS_MAX);
            assert!(part.counters.values().all(|cells| cells.contains_key(&own)));
        }
    }

    #[test]
    fn members_that_exceed_a_frame_take_turns_and_leave_room_for_counters() {
        let whole = document(MEMBERS_MAX - 1, COUNTERS_MAX, 20, 'x');
        let parts = parts(&whole);
        assert!(parts.len() < 40, "{} parts", parts.len());
        for part in &parts {
            assert!(part.members.contains_key(&id("self")) && !part.counters.is_empty());
        }
        let both: usize = parts[..2].iter().map(|part| part.members.len() - 1).sum();
        assert!(both >= MEMBERS_MAX - 1, "two parts hold everybody: {both}");
    }

    #[test]
    fn names_that_grow_when_they_are_escaped_still_arrive() {
        parts(&document(MEMBERS_MAX - 1, COUNTERS_MAX, 9, '\u{1}'));
        let mut whole = document(MEMBERS_MAX - 1, 1, 2, '\u{1}');
        for record in whole.members.values_mut() {
            record.addr = Addr::new(&"\u{1}".repeat(ADDR_BYTES_MAX));
        }
        parts(&whole);
    }

    #[test]
    fn a_turn_goes_on_when_the_entry_at_which_it_stopped_is_gone() {
        let mut whole = document(MEMBERS_MAX - 1, 0, 0, 'x');
        let mut turn = Turn::default();
        let first = turn.next(&whole, &id("self"), BOOT);
        let last = turn.member.clone().unwrap();
        whole.members.remove(&last);
        let second = turn.next(&whole, &id("self"), BOOT);
        assert!(
            whole.members.keys().all(|id| first.members.contains_key(id) || second.members.contains_key(id))
        );
    }
}
