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
    let members =
        SharedMap::from([(id("b"), alive(5)), (id("self"), record("10.0.0.1:1", BOOT, RecordStatus::Alive))]);
    Message::push(Document { members, counters: SharedMap::from([(counter_name(), cells)]), folds })
}

/// A node that folds however small its document is.
fn eager() -> Rig {
    let mut rig = Rig::new();
    rig.node.fold_eagerly();
    rig
}

fn cells(rig: &Rig) -> Vec<(u64, u64)> {
    let cells = rig.node.document().counters.values().flatten();
    cells.map(|(cell, value)| (cell.incarnation.0, *value)).collect()
}

#[test]
fn earlier_boots_are_folded_once_every_member_has_told_what_it_knows() {
    let mut rig = eager();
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
    let mut rig = eager();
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
        let mut rig = eager();
        for (sender, push) in ["b", "d"].into_iter().zip(pushes) {
            rig.hear(sender, 5, push);
        }
        assert_eq!(rig.node.counter(&counter_name()), 7);
    }
}

#[test]
fn counts_that_were_folded_before_this_node_could_tell_them_are_reported() {
    let late = |record: u64| {
        let mut rig = eager();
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
    let mut rig = eager();
    rig.increment("c");
    rig.hear("b", 5, push("self", &[(BOOT + 10, 7)], Some(&[("self", BOOT + 10)])));
    rig.increment("c");
    assert_eq!(rig.node.counter(&counter_name()), 8);
    assert!(rig.node.cell_incarnation() > Incarnation(BOOT + 10));
}

/// The cells in the last push that went to the address of `b`, with their counters' names.
fn sent_to_b(rig: &Rig) -> Vec<(&str, u64, u64)> {
    let b = "10.0.0.2:1".parse().unwrap();
    let sent = rig.sent.iter().rfind(|sent| sent.targets.contains(&b)).unwrap();
    let Message::StatePush { state, .. } = &sent.message else { panic!("a push") };
    let cells = state.counters.iter().flat_map(|(name, cells)| cells.iter().map(move |cell| (name, cell)));
    cells.map(|(name, (cell, value))| (name.as_str(), cell.incarnation.0, *value)).collect()
}

/// A node that `d` has told of a fold of `c`, and of `b`.
fn told_of_a_fold() -> Rig {
    let mut rig = eager();
    rig.hear("d", 5, push("c", &[(10, 7)], Some(&[("c", 10)])));
    rig
}

/// `b` pushes this in every round until then.
fn b_pushes(rig: &mut Rig, until_ms: u64, push: &Message) {
    while rig.now_ms < until_ms {
        rig.hear("b", 5, push.clone());
        rig.until(rig.now_ms + P);
    }
}

#[test]
fn a_peer_that_does_not_fold_blocks_folding_until_its_goodbye_though_it_is_forgotten() {
    let mut rig = eager();
    rig.hear("b", 5, push("self", &[(7, 3), (9, 4)], None));
    rig.until(50 * S);
    assert_eq!(rig.node.sizes().members, 1);
    assert_eq!((cells(&rig).len(), rig.node.folds_blocked_by().collect()), (2, vec!["b"]));
    rig.hear("b", 5, Message::Leave {});
    rig.until(62 * S);
    assert_eq!((cells(&rig), rig.node.folds_blocked_by().count()), (vec![(10, 7)], 0));
    assert_eq!(rig.node.document().folds().len(), 1, "its mark is gone with its tombstone");
}

#[test]
fn a_peer_that_comes_back_as_one_that_folds_blocks_nothing() {
    let mut rig = eager();
    rig.hear("b", 4, push_of(&[("b", alive(4))]));
    assert_eq!(rig.node.folds_blocked_by().count(), 1);
    b_pushes(&mut rig, 2 * S, &push("self", &[(7, 3), (9, 4)], Some(&[])));
    assert_eq!((cells(&rig), rig.node.folds_blocked_by().count()), (vec![(10, 7)], 0));
}

#[test]
fn nothing_is_folded_until_the_document_needs_the_room() {
    let after = |boots: u64| {
        let mut rig = Rig::new();
        let counts: Vec<_> = (10_000..10_000 + boots).map(|boot| (boot, 1)).collect();
        b_pushes(&mut rig, 3 * S, &push("self", &counts, Some(&[])));

        assert_eq!(rig.node.counter(&counter_name()), boots);
        (cells(&rig).len(), rig.node.nodes_folded())
    };

    // Each cell takes 17 bytes of a frame.
    assert_eq!([after(2_800), after(2_900)], [(2_800, 0), (1, 1)]);
}

#[test]
fn a_sum_goes_only_to_a_peer_that_has_shown_that_it_folds() {
    let mut rig = told_of_a_fold();
    rig.until(2 * P);
    assert_eq!(sent_to_b(&rig), []);

    b_pushes(&mut rig, 4 * S, &push("c", &[(11, 2)], None));
    assert_eq!(sent_to_b(&rig), [("c", 11, 2)]);

    b_pushes(&mut rig, 5 * S, &push("c", &[], Some(&[])));
    assert_eq!(sent_to_b(&rig), [("c", 10, 7), ("c", 11, 2)]);
}

#[test]
fn a_sum_that_comes_back_with_its_label_is_not_added_to_what_it_holds() {
    let text = r#"{"type":"state_push","state":{"counters":{"<folds>":{"c#10":0},"c":{"c#10":7}}}}"#;

    let mut stale = Rig::new();
    stale.hear("d", 5, push("c", &[(7, 3), (9, 4)], Some(&[])));
    stale.hear("b", 5, Message::parse(text).unwrap());
    assert_eq!(cells(&stale), [(10, 7)]);
}

#[test]
fn another_sum_and_the_cells_of_a_member_that_was_away_are_reported() {
    let late = |was_away: bool, pushed| {
        let mut rig = told_of_a_fold();
        rig.hear("b", 5, push("c", &[], Some(&[])));
        rig.until(if was_away { 2 * S } else { P });
        rig.hear("b", 5, pushed);
        rig.node.metrics().cells_folded_late
    };

    let sum = |value| push("c", &[(10, value)], Some(&[("c", 10)]));
    assert_eq!([6, 7, 8].map(|value| late(false, sum(value))), [1, 0, 1]);
    assert_eq!([false, true].map(|was_away| late(was_away, push("c", &[(7, 3), (8, 4)], None))), [0, 2]);
}

#[test]
fn pushes_of_a_member_that_does_not_know_this_node_do_not_tell_all() {
    let mut rig = eager();
    let Message::StatePush { state, .. } = push("self", &[(7, 3), (9, 4)], Some(&[])) else {
        panic!("a push")
    };
    let members = SharedMap::from([(id("b"), alive(5))]);
    b_pushes(&mut rig, 3 * S, &Message::push(Document { members, ..Document::clone(&state) }));
    assert_eq!(cells(&rig).len(), 2);
}

#[test]
fn a_boot_that_has_the_number_of_a_fold_keeps_its_count() {
    let mut rig = eager();
    rig.hear("b", 5, push("c", &[(7, 3), (9, 4), (10, 1)], Some(&[])));
    rig.hear("b", 5, push("c", &[(10, 7)], Some(&[("c", 10)])));
    assert_eq!(cells(&rig), [(10, 8)]);
}
