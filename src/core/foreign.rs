//! Counts beside a peer that does not fold.
//!
//! Such a peer keeps every cell that it was ever sent, and adds them all up. If it gets a fold's sum beside a cell that the sum
//! holds, it counts twice for as long as it runs. Two rules prevent that:
//!
//! - The document has a *mark* for each such peer, and nobody folds while one of them may still run.
//! - It is sent no sum, and neither is a peer that has not shown yet whether it folds.
//!
//! Nodes of 0.1.2 do send it sums, each with a *label* in a counter of empty cells. Labels are read here, so that such a sum is still
//! known as one when the peer passes it on.
//!
//! Spec: src/core/spec/gossip.md, Peers that do not fold.

use alloc::format;

use crate::id::{Cell, Incarnation, NodeId};
use crate::limits::{MARKS_PER_PUSH_MAX, NAME_BYTES_MAX};
use crate::wire::message::{Cells, Document, Folds};

/// What the key of a mark in `folds` begins with. The peer's id follows, as far as it fits.
const MARK_PREFIX: &str = "<unfolded>";
/// The counter that holds labels.
const LABELS: &str = "<folds>";

/// What is known of a peer that does not fold. The greater mark wins, as the greater record does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Mark {
    pub(crate) incarnation: Incarnation,
    /// It said goodbye, and its cells are gone with it.
    pub(crate) left: bool,
}

impl Mark {
    const fn read(number: Incarnation) -> Self {
        Self { incarnation: Incarnation(number.0 / 2), left: number.0 % 2 == 1 }
    }

    /// As it stands in `folds`.
    pub(crate) fn number(self) -> Incarnation {
        Incarnation(self.incarnation.0.min(u64::MAX / 2) * 2 + u64::from(self.left))
    }
}

/// The key of a peer's mark.
pub(crate) fn mark_key(peer: &NodeId) -> NodeId {
    let key = format!("{MARK_PREFIX}{peer}");
    NodeId::new(&key[..key.floor_char_boundary(NAME_BYTES_MAX)])
        .unwrap_or_else(|_| unreachable!("a prefix and a part of an id, within the length of an id"))
}

/// Every mark, with its key and the beginning of its peer's id.
pub(crate) fn marks(folds: &Folds) -> impl Iterator<Item = (&NodeId, &str, Mark)> {
    folds
        .iter_from(|key| key.as_str() < MARK_PREFIX)
        .map_while(|(key, number)| Some((key, key.as_str().strip_prefix(MARK_PREFIX)?, Mark::read(*number))))
}

/// The marks that travel with a push that has only a part of the document.
pub(crate) fn marks_to_push(folds: &Folds) -> impl Iterator<Item = (&NodeId, Incarnation)> {
    marks(folds).take(MARKS_PER_PUSH_MAX).map(|(key, _, mark)| (key, mark.number()))
}

/// The peers that do not fold and may still run.
pub(crate) fn blockers(folds: &Folds) -> impl Iterator<Item = &str> {
    marks(folds).filter(|(.., mark)| !mark.left).map(|(_, peer, _)| peer)
}

/// Whether a cell holds the sum of a fold.
pub(crate) fn is_sum(folds: &Folds, cell: &Cell) -> bool {
    folds.get(&cell.node) == Some(&cell.incarnation)
}

/// The document without the cells that are `withheld`; `None` if there are none.
pub(crate) fn without(document: &Document, withheld: impl Fn(&Cell) -> bool) -> Option<Document> {
    document.counters.values().flat_map(Cells::keys).find(|cell| withheld(cell))?;
    let mut rest = document.clone();
    for cells in rest.counters.values_mut() {
        cells.retain(|cell, _| !withheld(cell));
    }
    rest.counters.retain(|_, cells| !cells.is_empty());
    Some(rest)
}

/// The folds that a document has labels of, and the document without these; `None` if it has none.
pub(crate) fn unlabelled(document: &Document) -> Option<(Folds, Document)> {
    let (name, labels) = document.counters.iter_from(|name| name.as_str() < LABELS).next()?;
    if name.as_str() != LABELS || labels.values().any(|value| *value > 0) {
        return None;
    }
    let mut folds = Folds::new();
    // Cells are in order, so the latest fold of a node stays.
    for label in labels.keys() {
        folds.insert(label.node.clone(), label.incarnation);
    }
    let mut rest = document.clone();
    rest.counters.remove(name);
    Some((folds, rest))
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec::Vec;

    #[test]
    fn a_mark_of_the_longest_id_has_a_key_and_keeps_its_order() {
        let peer = NodeId::new(&format!("x{}", "ä".repeat(31))).unwrap();
        let mark = |incarnation, left| Mark { incarnation: Incarnation(incarnation), left };
        let ordered =
            [mark(0, false), mark(0, true), mark(7, false), mark(7, true), mark(u64::MAX / 2, true)];
        assert!(ordered.map(Mark::number).is_sorted());
        for mark in ordered {
            let others = ["!", "web-0"].map(|id| (NodeId::new(id).unwrap(), Incarnation(4)));
            let folds: Folds = others.into_iter().chain([(mark_key(&peer), mark.number())]).collect();
            let read: Vec<_> =
                marks(&folds).map(|(_, id, mark)| (peer.as_str().starts_with(id), mark)).collect();
            assert_eq!(read, [(true, mark)]);
        }
    }
}
