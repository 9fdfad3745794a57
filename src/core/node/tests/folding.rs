//! When a node folds what its earlier boots counted, and what it does about the folds of others.

use super::*;

fn counter_name() -> CounterName {
    CounterName::new("c").unwrap()
}

/// A push of `b`, which holds counts of the boots of a node; without `folds`, it knows of no folding.
fn push(node: &str, counts: &[(u64, u64)], folds: Option<&[(&str, u64)]>) -> Message {
    let cell = |boot| Cell { node: id(node), incarnation: Incarnation(boot) };
    let cells = counts.iter().map(|(boot, value)| (cell(*boot), *value)).collect();
    let folds =
        folds.map(|folds| folds.iter().map(|(node, up_to)| (id(node), Incarnation(*up_to))).collect());
    let members = SharedMap::from([(id("b"), alive(5))]);
    Message::push(Document { members, counters: SharedMap::from([(counter_name(), cells)]), folds })
}

fn cells(rig: &Rig) -> Vec<(u64, u64)> {
    let cells = rig.node.document().counters.values().flatten();
    cells.map(|(cell, value)| (cell.incarnation.0, *value)).collect()
}

#[test]
fn earlier_boots_are_folded_once_every_member_has_told_what_it_knows() {
    let mut rig = Rig::new();
    let counts = [(7, 3), (9, 4)];
    rig.increment("c");
    rig.hear("b", 5, push("self", &counts, Some(&[])));
    rig.until(S + 2 * P);
    assert_eq!(cells(&rig).len(), 3, "b may not have told all of it");
    rig.hear("b", 5, push("self", &counts, Some(&[])));
    rig.until(S + 4 * P);
    assert_eq!(cells(&rig), [(10, 7), (BOOT, 1)]);
    // A peer that has not heard of it yet brings nothing back.
    rig.hear("b", 5, push("self", &counts, Some(&[])));
    assert_eq!((cells(&rig).len(), rig.node.counter(&counter_name())), (2, 8));
}

#[test]
fn nothing_is_folded_while_a_member_knows_of_no_folding() {
    let mut rig = Rig::new();
    for round in 0..20 {
        rig.hear("b", 5, push("self", &[(7, 3), (9, 4)], None));
        rig.until(round * P);
    }
    assert_eq!(cells(&rig), [(7, 3), (9, 4)]);
}

#[test]
fn a_peer_that_knows_of_no_folding_cannot_add_a_sum_to_what_it_is_the_sum_of() {
    let knows = || push("c", &[(10, 7)], Some(&[("c", 10)]));
    let knows_not = || push("c", &[(7, 3), (9, 4), (10, 7)], None);
    for pushes in [[knows(), knows_not()], [knows_not(), knows()]] {
        let mut rig = Rig::new();
        for (sender, push) in ["b", "d"].into_iter().zip(pushes) {
            rig.hear(sender, 5, push);
        }
        assert_eq!(rig.node.counter(&counter_name()), 7);
    }
}

#[test]
fn counts_that_were_folded_before_this_node_could_tell_them_are_reported() {
    let late = |record: u64| {
        let mut rig = Rig::new();
        rig.hear("c", record, push_of(&[("c", record_of_c(record))]));
        rig.hear("b", 5, push("c", &[(7, 3), (9, 4)], Some(&[])));
        rig.hear("b", 5, push("c", &[(10, 7)], Some(&[("c", 10)])));
        rig.node.metrics().cells_folded_late
    };
    assert_eq!([late(9), late(11)], [2, 0], "only the boot of 11 can have folded them");
}

fn record_of_c(incarnation: u64) -> MemberRecord {
    record("10.0.0.3:1", incarnation, RecordStatus::Alive)
}

#[test]
fn a_boot_whose_clock_went_back_goes_on_above_the_fold() {
    let mut rig = Rig::new();
    rig.increment("c");
    rig.hear("b", 5, push("self", &[(BOOT + 10, 7)], Some(&[("self", BOOT + 10)])));
    rig.increment("c");
    assert_eq!(rig.node.counter(&counter_name()), 8);
    assert!(rig.node.cell_incarnation() > Incarnation(BOOT + 10));
}
