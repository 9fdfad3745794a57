//! The losses that operators have accepted, as the ledger records them.
//!
//! Every position belongs to the latest acceptance that the ledger had at that time. A node that refuses a shared ledger reports its
//! position there. An acceptance gives up the reported positions, which then no longer count against the ledger, whichever node
//! still remembers them.
//!
//! Invariants: an acceptance excuses only transactions that its operator was shown. A ledger that lacks the acceptance of a position
//! is older or unrelated, however many transactions it has.
//!
//! Spec: docs/cluster/recovery.md, An older ledger.

use std::collections::BTreeSet;

use firedrill_core::id::NodeId;

use super::position::Writes;

/// The random id of an acceptance. The default stands for the time before the first one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct AcceptanceId(pub u64);

/// What a node knew when it refused a ledger that lacks some of it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LossReport {
    /// The node that knew this.
    pub node: String,
    /// The transactions that it had seen, whoever committed them.
    pub writes: Writes,
    /// The nodes that it had seen evicted. None if it has no record of that.
    pub evicted: Option<BTreeSet<NodeId>>,
}

impl LossReport {
    /// The evictions and readmissions that a ledger with these `evicted` nodes lacks, each as a sentence with its remedy.
    pub fn undone(&self, evicted: &BTreeSet<NodeId>) -> Vec<String> {
        let Some(known) = &self.evicted else { return Vec::new() };

        let evictions = known.difference(evicted).map(|node| {
            format!("the eviction of node {node} is undone: repeat it with POST /netting/nodes/{node}/evict")
        });
        let readmissions = evicted.difference(known).map(|node| {
            format!("node {node} is evicted in this ledger: if it was readmitted, repeat POST /netting/nodes/{node}/readmit")
        });
        evictions.chain(readmissions).collect()
    }
}

/// An operator's decision to go on with a ledger as it was at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Acceptance {
    /// Its id, which is never the default.
    pub id: AcceptanceId,
    /// The acceptance that the ledger had before.
    pub parent: AcceptanceId,
    /// The number of transactions that the ledger had.
    pub position: u64,
    /// The node for which the operator accepted the loss.
    pub node: String,
    /// The acceptance of that node's position. It differs from `parent` if the ledger is from before it, or is another accepted copy.
    pub node_acceptance: AcceptanceId,
    /// The number of transactions that this node had recorded.
    pub node_position: u64,
    /// The reports that the operator was shown. SQLite and releases up to 0.1.5 record none.
    pub given_up: Vec<LossReport>,
}

impl Acceptance {
    /// The highest position that this has given up for a node, among those that belong to the acceptance `since`.
    fn position_of(&self, node: &str, since: AcceptanceId) -> Option<u64> {
        let is_own = self.node == node && self.node_acceptance == since;
        let reports =
            self.given_up.iter().filter(|report| report.node == node && report.writes.acceptance == since);
        reports.map(|report| report.writes.total()).chain(is_own.then_some(self.node_position)).max()
    }

    /// Whether this has given up all the `known` transactions that a ledger with the `found` ones lacks.
    fn excuses(&self, known: &Writes, found: &Writes) -> bool {
        let shown = || self.given_up.iter().map(|report| &report.writes);
        let is_ancestor = [self.parent, self.node_acceptance].contains(&known.acceptance)
            || shown().any(|writes| writes.acceptance == known.acceptance);
        if self.given_up.is_empty() {
            // Nodes may be running on the strength of such an acceptance, so it keeps its meaning.
            return is_ancestor;
        }

        let mut excused = found.clone();
        shown().for_each(|writes| excused.include(writes));
        is_ancestor && known.missing_from(&excused) == 0
    }
}

/// What a ledger records about losses.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Acceptances {
    /// Oldest first.
    pub accepted: Vec<Acceptance>,
    /// The reports that have come since the latest acceptance.
    pub reported: Vec<LossReport>,
}

impl Acceptances {
    /// The acceptance to which the ledger's current position belongs.
    pub fn latest(&self) -> AcceptanceId {
        self.accepted.last().map(|latest| latest.id).unwrap_or_default()
    }

    /// Whether the ledger has grown out of the history that this acceptance began.
    fn descend_from(&self, id: AcceptanceId) -> bool {
        id == AcceptanceId::default() || self.accepted.iter().any(|acceptance| acceptance.id == id)
    }

    /// Whether an operator has given up all the `known` transactions that a ledger with the `found` ones lacks.
    pub(crate) fn excuse(&self, known: &Writes, found: &Writes) -> bool {
        let Some(latest) = self.accepted.last() else { return false };

        // A restore in place can leave the acceptances behind, beside older transactions.
        let is_in_force = found.total().max(found.reported_total) >= latest.position;
        let is_earlier = known.acceptance != latest.id;
        is_in_force && is_earlier && self.accepted.iter().any(|acceptance| acceptance.excuses(known, found))
    }

    /// The size of a loss, given the difference in counts. A missing acceptance is a loss even if the counts match.
    pub(crate) fn loss(&self, id: AcceptanceId, by_counts: u64) -> u64 {
        if self.descend_from(id) { by_counts } else { by_counts.max(1) }
    }

    /// How many of the `known` transactions a ledger with these acceptances and the `found` writes lacks.
    pub fn missing(&self, known: &Writes, found: &Writes) -> u64 {
        self.loss(known.acceptance, known.missing_from(found))
    }

    /// Whether an operator has accepted that the ledger lacks what `node` has recorded.
    pub fn cover(&self, node: &str, recorded: &Writes, found: &Writes) -> bool {
        // The operator may have changed their mind, and left this copy behind. Then the node has since gone on with the original.
        let given_up = self
            .accepted
            .iter()
            .filter_map(|acceptance| acceptance.position_of(node, recorded.acceptance))
            .max();
        let has_gone_on = given_up.is_some_and(|given_up| recorded.total() > given_up);

        self.excuse(recorded, found) && !has_gone_on
    }

    /// Whether a report shows a loss that nobody has accepted.
    pub fn is_unaccepted(&self, report: &LossReport, found: &Writes) -> bool {
        self.missing(&report.writes, found) > 0 && !self.cover(&report.node, &report.writes, found)
    }

    /// The reports in the ledger that show such a loss.
    pub fn unaccepted<'a>(&'a self, found: &'a Writes) -> impl Iterator<Item = &'a LossReport> {
        self.reported.iter().filter(|report| self.is_unaccepted(report, found))
    }

    /// Whether the ledger already has all that this report says.
    pub(crate) fn has_report(&self, report: &LossReport) -> bool {
        self.reported.iter().any(|earlier| {
            earlier.node == report.node
                && earlier.writes.acceptance == report.writes.acceptance
                && report.writes.missing_from(&earlier.writes) == 0
        })
    }

    /// The acceptance that gives up the reported losses, and that of the node for which the operator asks. None if there are none.
    pub fn next(&self, id: AcceptanceId, own: Option<&LossReport>, found: &Writes) -> Option<Acceptance> {
        assert!(!self.descend_from(id), "the id of an acceptance is new");

        let own = own.filter(|own| self.is_unaccepted(own, found));
        let given_up: Vec<LossReport> = own.into_iter().chain(self.unaccepted(found)).cloned().collect();
        let first = given_up.first()?;
        Some(Acceptance {
            id,
            parent: self.latest(),
            position: found.total(),
            node: first.node.clone(),
            node_acceptance: first.writes.acceptance,
            node_position: first.writes.total(),
            given_up,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The counts of the nodes a and c.
    fn at(acceptance: u64, by_a: u64, by_c: u64) -> Writes {
        let slots = [(("a".to_owned(), 0), by_a), (("c".to_owned(), 0), by_c)].into();
        Writes { slots, reported_total: 0, acceptance: AcceptanceId(acceptance) }
    }

    fn report(node: &str, writes: Writes) -> LossReport {
        LossReport { node: node.to_owned(), writes, evicted: None }
    }

    /// A copy with 10 transactions of node a, accepted for that node when it had this position.
    fn accepted(mut ledger: Acceptances, id: u64, recorded: Writes) -> Acceptances {
        let found = at(ledger.latest().0, 10, 0);
        let acceptance = ledger.next(AcceptanceId(id), Some(&report("a", recorded)), &found).unwrap();
        ledger.accepted.push(acceptance);
        ledger.reported.clear();
        ledger
    }

    #[test]
    fn an_acceptance_covers_the_transactions_that_were_shown_and_no_others() {
        let ledger = accepted(Acceptances::default(), 1, at(0, 50, 5));

        assert!(ledger.cover("a", &at(0, 50, 5), &at(1, 10, 0)));
        assert!(ledger.cover("c", &at(0, 48, 5), &at(1, 12, 0)));
        assert!(!ledger.cover("c", &at(0, 20, 6), &at(1, 12, 0)), "nobody had seen its last transaction");
        assert!(!ledger.cover("c", &at(1, 13, 0), &at(1, 12, 0)), "this loss came after it");
        assert!(!ledger.cover("c", &at(0, 48, 5), &at(1, 9, 0)), "these tables are older than it");
        assert!(!ledger.cover("a", &at(0, 51, 5), &at(1, 10, 0)), "the node went on with the original");
    }

    #[test]
    fn one_acceptance_covers_every_node_that_has_reported() {
        let reported = vec![report("c", at(0, 49, 7))];
        let ledger = accepted(Acceptances { reported, ..Acceptances::default() }, 1, at(0, 50, 5));
        let found = at(1, 10, 0);

        assert!(ledger.cover("c", &at(0, 49, 7), &found));
        assert!(ledger.cover("b", &at(0, 50, 7), &found));
        assert!(ledger.excuse(&Writes::of_total(AcceptanceId(0), 57), &found));
        assert!(!ledger.excuse(&Writes::of_total(AcceptanceId(0), 58), &found));
        assert_eq!(ledger.next(AcceptanceId(2), Some(&report("c", at(0, 49, 7))), &found), None);
    }

    #[test]
    fn a_node_that_went_on_with_the_original_is_covered_by_the_next_acceptance_for_any_node() {
        let mut ledger = accepted(Acceptances::default(), 1, at(0, 50, 0));
        ledger.reported = vec![report("a", at(0, 55, 0))];
        let found = at(1, 10, 0);

        let second = ledger.next(AcceptanceId(2), Some(&report("c", at(0, 50, 3))), &found).unwrap();
        ledger.accepted.push(second);
        assert!(ledger.cover("a", &at(0, 55, 0), &at(2, 10, 0)));
    }

    #[test]
    fn an_acceptance_of_an_earlier_release_still_covers_all_earlier_positions_of_other_nodes() {
        let mut ledger = accepted(Acceptances::default(), 1, at(0, 50, 0));
        ledger.accepted[0].given_up.clear();

        assert!(ledger.cover("c", &at(0, 50, 9), &at(1, 10, 0)));
        assert!(!ledger.cover("a", &at(0, 51, 0), &at(1, 10, 0)));
    }

    #[test]
    fn a_ledger_without_the_acceptance_of_a_position_is_a_loss_until_that_is_accepted_too() {
        let from_before = Acceptances::default();
        let other_copy = accepted(Acceptances::default(), 2, at(0, 50, 0));

        for ledger in [from_before, other_copy] {
            let found = at(ledger.latest().0, 99, 0);
            assert_eq!(ledger.missing(&at(1, 11, 0), &found), 1);
            assert!(!ledger.cover("b", &at(1, 11, 0), &found));

            let ledger = accepted(ledger, 3, at(1, 11, 0));
            assert!(ledger.cover("b", &at(1, 11, 0), &at(3, 10, 0)));
            assert!(ledger.cover("c", &at(0, 11, 0), &at(3, 10, 0)));
            assert!(!ledger.cover("c", &at(4, 5, 0), &at(3, 10, 0)));
        }
    }
}
