//! The counts of dead boots, folded into one cell.
//!
//! Every boot counts into a cell of its own, so cells would pile up for as long as a cluster lives. When the document needs the
//! room, a node adds up the cells of its earlier boots: one cell holds the sum, and the document says up to which boot it reaches.
//! Wherever that arrives, it replaces the single cells.
//!
//! Why nothing is counted twice: whatever a document holds up to some boot is a lower bound of what was counted up to
//! there. Two such sums are two accounts of the same counts, so the greater one is taken, never both. If each account has
//! counts that the other lacks, some are lost. That is why nobody folds without need.
//!
//! Absent: nodes that never come back. Their last cells stay as they are.
//!
//! Spec: src/core/spec/gossip.md, Folded boots.

use alloc::sync::Arc;
use alloc::vec::Vec;

use crate::counter::{Cells, Counters};
use crate::foreign;
use crate::id::{Cell, Incarnation, NodeId};
use crate::wire::message::{Document, Folds};

/// What `theirs` has folded further than `ours`.
pub(crate) fn news(ours: &Document, theirs: &Folds) -> Folds {
    let is_news = |(node, up_to): &(&NodeId, &Incarnation)| ours.folds().get(*node) < Some(*up_to);
    theirs.iter().filter(is_news).map(|(node, up_to)| (node.clone(), *up_to)).collect()
}

/// Folds what a document holds as others folded it. Returns how many cells were replaced.
pub(crate) fn learn(document: &mut Document, folds: &Folds) -> u64 {
    // A cell under the number of a new fold is of a boot that the folding node had not heard of. Only from a peer that does not
    // fold can it be the sum itself.
    let may_be_sum = foreign::marks(document.folds()).next().is_some();
    let replaced =
        replace(&mut document.counters, folds, if may_be_sum { u64::max } else { u64::saturating_add });
    document.folds.get_or_insert_default().extend(folds.iter().map(|(node, up_to)| (node.clone(), *up_to)));
    replaced
}

/// What a pushed document says of single boots, without those that `ours` has folded.
pub(crate) fn align(ours: &Document, pushed: &Arc<Document>) -> Arc<Document> {
    let is_folded = |cell: &Cell| ours.folds().get(&cell.node).is_some_and(|up_to| cell.incarnation < *up_to);
    if pushed.folds == ours.folds || !pushed.counters.values().flat_map(|cells| cells.keys()).any(is_folded) {
        return Arc::clone(pushed);
    }
    let mut aligned = Document::clone(pushed);
    if pushed.folds.is_some() {
        learn(&mut aligned, ours.folds());
    } else {
        // A peer that knows of no folding may hold the sum beside what it is the sum of.
        replace(&mut aligned.counters, ours.folds(), |at, _| at);
    }
    Arc::new(aligned)
}

/// Where the fold of `own` has to reach so that no earlier boot has a cell of its own; `None` if none has. `cell` is the one in
/// use: it is below the others if a clock went back, and then folded with them.
pub(crate) fn due(document: &Document, own: &NodeId, cell: Incarnation) -> Option<Incarnation> {
    let folded = document.folds().get(own).copied();
    let latest = boots(document, own).filter(|boot| *boot != cell && Some(*boot) != folded).max()?;
    // A number that no boot had, so that the sum is never taken for a boot's own count. If there is none below the cell in use,
    // the next boot will find one.
    Some(latest.next()).filter(|up_to| *up_to != cell)
}

/// Folds all boots of `own` up to there.
pub(crate) fn fold(document: &mut Document, own: &NodeId, up_to: Incarnation) {
    let folds = Folds::from([(own.clone(), up_to)]);
    replace(&mut document.counters, &folds, u64::saturating_add);
    document.folds.get_or_insert_default().extend(folds);
}

/// The incarnations under which a document has counts of a node.
pub(crate) fn boots(document: &Document, node: &NodeId) -> impl Iterator<Item = Incarnation> {
    cells(document, node).map(|(cell, _)| cell.incarnation)
}

/// What a document has of a node's counts.
pub(crate) fn cells<'a>(document: &'a Document, node: &NodeId) -> impl Iterator<Item = (&'a Cell, &'a u64)> {
    document.counters.values().flat_map(|cells| below(cells, node, Incarnation(u64::MAX)))
}

/// The cells of a node's boots before `end`.
fn below<'a>(cells: &'a Cells, node: &NodeId, end: Incarnation) -> impl Iterator<Item = (&'a Cell, &'a u64)> {
    cells
        .iter_from(|cell| cell.node < *node)
        .take_while(move |(cell, _)| cell.node == *node && cell.incarnation < end)
}

/// Replaces what is folded, and the sum of all cells below it, by what `combine` makes of the two. Returns how many cells went.
fn replace(counters: &mut Counters, folds: &Folds, combine: fn(u64, u64) -> u64) -> u64 {
    let mut gone = 0;
    for cells in counters.values_mut() {
        let sum_up = |(node, up_to): (&NodeId, &Incarnation)| {
            let sum = below(cells, node, *up_to).map(|(_, value)| *value).reduce(u64::saturating_add)?;
            let folded = Cell { node: node.clone(), incarnation: *up_to };
            let value = combine(cells.get(&folded).copied().unwrap_or(0), sum);
            Some((folded, value))
        };
        let sums: Vec<(Cell, u64)> = folds.iter().filter_map(sum_up).collect();
        if sums.is_empty() {
            continue;
        }
        // In one pass: cells have no bound, and one short frame can fold them all.
        let before = cells.len();
        cells.retain(|cell, _| folds.get(&cell.node).is_none_or(|up_to| cell.incarnation >= *up_to));
        gone += (before - cells.len()) as u64;
        cells.extend(sums.into_iter().filter(|(_, value)| *value > 0));
    }
    gone
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::counter;
    use crate::id::CounterName;
    use crate::limits::COUNTERS_MAX;
    use alloc::vec;
    use proptest::prelude::*;

    /// What happens to one node that counts, and to peers that only listen.
    #[derive(Debug, Clone)]
    enum Act {
        Count(u64),
        /// One document is pushed to another; the counting node has the first one.
        Push(usize, usize),
        /// The counting node begins anew, with a clock that is right or wrong.
        Restart(Option<u64>),
        Fold,
    }

    const PEERS: usize = 3;

    fn acts() -> impl Strategy<Value = Vec<Act>> {
        let act = prop_oneof![
            3 => (1..9u64).prop_map(Act::Count),
            6 => (0..=PEERS, 0..=PEERS).prop_map(|(from, to)| Act::Push(from, to)),
            2 => proptest::option::weighted(0.2, 1..200u64).prop_map(Act::Restart),
            2 => Just(Act::Fold),
        ];
        proptest::collection::vec(act, 1..80)
    }

    fn own() -> NodeId {
        NodeId::new("x").unwrap()
    }

    fn name() -> CounterName {
        CounterName::new("c").unwrap()
    }

    fn total(document: &Document) -> u64 {
        counter::total(&document.counters, &name())
    }

    fn merge(ours: &mut Document, theirs: &Document) {
        let news = news(ours, theirs.folds());
        learn(ours, &news);
        let aligned = align(ours, &Arc::new(theirs.clone()));
        counter::merge(&mut ours.counters, &aligned.counters, COUNTERS_MAX, u64::max);
    }

    /// A counting node with its peers. Beside each document is one of which nothing is ever folded.
    struct World {
        documents: Vec<Document>,
        plain: Vec<Document>,
        cell: Incarnation,
        used: Vec<u64>,
        counted: u64,
    }

    impl World {
        fn new() -> Self {
            let documents = vec![Document { folds: Some(Folds::new()), ..Document::default() }; PEERS + 1];
            let plain = documents.clone();
            Self { documents, plain, cell: Incarnation(1_000), used: vec![1_000], counted: 0 }
        }

        fn push(&mut self, from: usize, to: usize) {
            for documents in [&mut self.documents, &mut self.plain] {
                let pushed = documents[from].clone();
                merge(&mut documents[to], &pushed);
            }
            self.renew_cell();
        }

        /// As the node does it: a cell that is folded takes nothing more.
        fn renew_cell(&mut self) {
            if self.documents[0].folds().get(&own()) >= Some(&self.cell) {
                self.begin(self.used.iter().max().unwrap() + 10);
            }
        }

        fn begin(&mut self, cell: u64) {
            self.cell = Incarnation(cell);
            self.used.push(cell);
        }

        fn act(&mut self, act: Act) {
            match act {
                Act::Count(by) => {
                    self.counted += by;
                    for documents in [&mut self.documents, &mut self.plain] {
                        let cell = Cell { node: own(), incarnation: self.cell };
                        *documents[0].counters.get_or_default(name()).get_or_default(cell) += by;
                    }
                }
                Act::Push(from, to) => self.push(from, to),
                Act::Restart(wrong) => {
                    let right = self.used.iter().max().unwrap() + 10;
                    // Never the number of another boot or fold.
                    self.begin(
                        wrong
                            .map(|clock| clock * 10 + 5)
                            .filter(|clock| !self.used.contains(clock))
                            .unwrap_or(right),
                    );
                    self.documents[0] = Document { folds: Some(Folds::new()), ..Document::default() };
                    self.plain[0] = self.documents[0].clone();
                }
                Act::Fold => {
                    if let Some(up_to) = due(&self.documents[0], &own(), self.cell) {
                        fold(&mut self.documents[0], &own(), up_to);
                        self.renew_cell();
                    }
                }
            }
        }

        fn settle(&mut self) {
            for _ in 0..2 {
                for (from, to) in (0..=PEERS).flat_map(|from| (0..=PEERS).map(move |to| (from, to))) {
                    self.push(from, to);
                }
            }
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(2_000))]

        /// Whatever is folded when, and whoever knows of it: no count is taken twice, no total falls, and all agree in the end.
        #[test]
        fn folding_never_counts_twice_and_never_takes_back(acts in acts()) {
            let mut world = World::new();
            for act in acts {
                let restarted = matches!(act, Act::Restart(_));
                let before: Vec<u64> = world.documents.iter().map(total).collect();
                world.act(act);
                for (number, document) in world.documents.iter().enumerate() {
                    prop_assert!(total(document) <= world.counted, "{number}: {} of {}", total(document), world.counted);
                    prop_assert!(total(document) >= before[number] || (restarted && number == 0));
                }
            }
            world.settle();
            for document in &world.documents {
                prop_assert_eq!(document, &world.documents[0]);
            }
        }

        /// If all have said what they know before a boot folds, nothing is lost that anybody knows.
        #[test]
        fn folding_what_all_have_confirmed_loses_nothing(acts in acts()) {
            let mut world = World::new();
            for act in acts {
                match act {
                    Act::Fold => (1..=PEERS).for_each(|peer| world.push(peer, 0)),
                    // A clock that goes back below the fold costs what was counted before that was known.
                    Act::Restart(_) => {
                        world.act(Act::Restart(None));
                        continue;
                    }
                    Act::Count(_) | Act::Push(..) => {}
                }
                world.act(act);
            }
            world.settle();
            prop_assert_eq!(total(&world.documents[0]), total(&world.plain[0]));
            let cells = world.documents[0].counters.values().map(|cells| cells.len()).sum::<usize>();
            world.act(Act::Fold);
            let left = world.documents[0].counters.values().map(|cells| cells.len()).sum::<usize>();
            prop_assert!(left <= 2 && left <= cells, "{left} cells");
        }
    }
}
