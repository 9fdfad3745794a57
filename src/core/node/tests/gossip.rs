//! What nodes of a large cluster push to whom, and whom they take for alive.

use super::*;
use crate::limits::WHOLE_MAX;
use crate::wire::inventory::{Beat, Inventory};
use crate::wire::message::Cells;

fn member(number: usize) -> (NodeId, MemberRecord) {
    let addr = format!("10.0.1.{}:1", number + 1);
    (id(&format!("n{number}")), record(&addr, 5, RecordStatus::Alive))
}

fn addr(number: usize) -> core::net::SocketAddr {
    member(number).1.addr.socket().unwrap()
}

/// A node that knows so many others, has heard the first of them, and has a count of it.
fn knows(members: usize) -> Rig {
    let mut rig = Rig::new();
    let cells = Cells::from([(Cell { node: id("n0"), incarnation: Incarnation(5) }, 3)]);
    let counters = SharedMap::from([(CounterName::new("c").unwrap(), cells)]);
    let members = (0..members).map(member).collect();
    rig.hear("n0", 5, Message::push(Document { members, counters, folds: Some(Folds::new()) }));
    rig
}

/// The next round: to whom, with how many members and counts, and whether it asks.
fn round(rig: &mut Rig) -> Vec<(Vec<core::net::SocketAddr>, usize, usize, Option<bool>)> {
    rig.sent.clear();
    while rig.sent.is_empty() {
        let (at, _) = rig.node.next_wake().unwrap();
        rig.until(at.as_micros().div_ceil(1000));
    }
    let told = |sent: &Outgoing| {
        let Message::StatePush { state, inventory } = &sent.message else { panic!("a push") };
        let counts = state.counters.values().map(|cells| cells.len()).sum();
        let asks = inventory.as_ref().map(|inventory| inventory.asks);
        (sent.targets.to_vec(), state.members.len(), counts, asks)
    };
    rig.sent.iter().map(told).collect()
}

/// What the node has, by its latest question.
fn inventory(rig: &Rig) -> Inventory {
    let mut inventories = rig.sent.iter().filter_map(|sent| {
        if let Message::StatePush { inventory, .. } = &sent.message {
            inventory.as_deref().cloned()
        } else {
            None
        }
    });
    inventories.next_back().unwrap()
}

/// `n0` pushes its own record and an inventory.
fn beat(rig: &mut Rig, inventory: Inventory) {
    let state =
        Document { members: SharedMap::from([member(0)]), folds: Some(Folds::new()), ..Document::default() };
    let message = Message::StatePush { state: Arc::new(state), inventory: Some(Arc::new(inventory)) };
    assert_eq!(rig.hear("n0", 5, message), None);
}

#[test]
fn a_small_cluster_pushes_all_to_everybody_and_a_large_one_asks_one_that_it_sees_and_one_that_it_does_not() {
    let small = round(&mut knows(WHOLE_MAX - 1));
    assert_eq!(
        small.iter().map(|push| (push.0.len(), push.1, push.2, push.3)).collect::<Vec<_>>(),
        [(WHOLE_MAX, WHOLE_MAX, 1, None)]
    );
    let mut rig = knows(WHOLE_MAX);
    let first = round(&mut rig);
    assert_eq!(
        first[0],
        (vec![addr(0)], WHOLE_MAX + 1, 1, Some(false)),
        "n0 pushed all it has: it is answered"
    );
    let second = round(&mut rig);
    assert_eq!(second.len(), 2, "nobody else has asked");
    assert!(second.iter().all(|(to, _, counts, asks)| to.len() == 1 && *counts == 0 && *asks == Some(true)));
    assert_eq!(second[1].0, [addr(0)], "the only one that it has heard");
    assert_eq!(
        second[0].1,
        if second[0].0 == ["10.0.0.9:1".parse().unwrap()] { 1 } else { 2 },
        "with its record"
    );
}

#[test]
fn who_asks_is_sent_what_it_lacks() {
    let mut rig = knows(WHOLE_MAX);
    (0..5).for_each(|_| drop(round(&mut rig)));
    let same = inventory(&rig);
    beat(&mut rig, same.clone());
    assert_eq!(round(&mut rig)[0], (vec![addr(0)], 1, 0, Some(false)), "it has everything");

    let mut no_member = same.clone();
    no_member.items[3].record ^= 1;
    beat(&mut rig, no_member);
    assert_eq!(round(&mut rig)[0], (vec![addr(0)], 2, 0, Some(false)));

    let mut no_count = same.clone();
    no_count.items[0].counts ^= 1;
    beat(&mut rig, no_count);
    assert_eq!(round(&mut rig)[0], (vec![addr(0)], 1, 1, Some(false)));

    beat(&mut rig, Inventory { asks: false, ..same });
    assert_eq!(round(&mut rig).len(), 2, "it did not ask");
}

#[test]
fn who_is_heard_of_through_others_stays_in_view_and_who_is_not_leaves() {
    let mut rig = knows(WHOLE_MAX);
    round(&mut rig);
    let mut others = Inventory { asks: false, ..inventory(&rig) };
    let sees =
        |rig: &Rig| rig.node.peers_in_view().map(|(id, _)| String::from(id.as_str())).collect::<Vec<_>>();
    for number in 1..60 {
        // n1 goes on for all the time, n2 for a while; the beat of n3 is always the same.
        others.items[1].beat = Beat(number);
        others.items[2].beat = Beat(number.min(20));
        others.items[3].beat = Beat(7);
        beat(&mut rig, others.clone());
        if number == 1 {
            assert_eq!(sees(&rig), ["n0"], "a first beat may be of long ago");
        }
        if (2..28).contains(&number) {
            assert_eq!(sees(&rig), ["n0", "n1", "n2"], "{number}");
        }
        rig.until(rig.now_ms + P);
    }
    assert_eq!(sees(&rig), ["n0", "n1"]);
}

#[test]
fn a_goodbye_is_passed_on_and_a_burial_hides_nobody() {
    let mut rig = knows(WHOLE_MAX);
    round(&mut rig);
    let mut others = Inventory { asks: false, ..inventory(&rig) };
    for number in 1..3 {
        others.items[1].beat = Beat(number);
        others.items[2].beat = Beat(number);
        beat(&mut rig, others.clone());
    }
    let left = |number| (member(number).0, MemberRecord { status: RecordStatus::Left, ..member(number).1 });
    let state = Document {
        members: SharedMap::from([left(1), left(2)]),
        folds: Some(Folds::new()),
        ..Document::default()
    };
    rig.hear("n0", 5, Message::push(state));
    assert_eq!(rig.node.peers_in_view().count(), 3);
    round(&mut rig);
    let mut others = Inventory { asks: false, ..inventory(&rig) };
    others.items[1].beat = Beat::GOODBYE;
    others.items[2].beat = Beat(3);
    beat(&mut rig, others);
    assert_eq!(
        rig.node.peers_in_view().map(|(id, _)| String::from(id.as_str())).collect::<Vec<_>>(),
        ["n0", "n2"]
    );
    round(&mut rig);
    assert_eq!(inventory(&rig).items[1].beat, Beat::GOODBYE, "and goes on to others");
}

#[test]
fn an_answer_that_is_too_long_goes_in_parts_and_a_part_asks_for_nothing() {
    let mut rig = knows(WHOLE_MAX);
    let long = "x".repeat(50);
    let cells = (0..900).map(|n| (Cell { node: id(&long), incarnation: Incarnation(n) }, u64::MAX)).collect();
    let counters = SharedMap::from([(CounterName::new("d").unwrap(), cells)]);
    rig.hear("n0", 5, Message::push(Document { counters, folds: Some(Folds::new()), ..Document::default() }));
    round(&mut rig);
    let answer = &rig.sent[..2];
    assert!(answer.iter().all(|sent| sent.targets[..] == [addr(0)] && sent.body_bytes <= FRAME_BYTES_MAX));
    assert!(pushed(&answer[0]).counters.is_empty() && pushed(&answer[1]).counters.len() == 2);
    let part = answer[1].message.clone();
    let mut receiver = knows(WHOLE_MAX);
    (0..5).for_each(|_| drop(round(&mut receiver)));
    receiver.hear("n0", 5, part);
    assert!(round(&mut receiver).iter().all(|(.., asks)| *asks == Some(true)), "nobody is answered");

    rig.sent.clear();
    rig.handle(NodeInput::Command(Command::Leave));
    assert!(rig.sent.iter().all(|sent| sent.lane == Lane::Farewell && sent.body_bytes <= FRAME_BYTES_MAX));
    assert_eq!(pushed(&rig.sent[0]).members[&id("self")].status, RecordStatus::Left);
}

#[test]
fn a_frame_that_may_be_a_replay_is_no_sign_of_life_for_others() {
    let mut rig = knows(WHOLE_MAX);
    rig.hear("x", 5, push_of(&[("x", record("10.0.1.99:1", 5, RecordStatus::Alive))]));
    round(&mut rig);
    // Everybody but x goes on until x is forgotten.
    let mut number = 0;
    while rig.record_of("x").is_some() {
        number += 1;
        let mut others = Inventory { asks: false, ..inventory(&rig) };
        (1..WHOLE_MAX).for_each(|place| others.items[place].beat = Beat(number));
        beat(&mut rig, others);
        round(&mut rig);
    }
    let mut others = Inventory { asks: false, ..inventory(&rig) };
    rig.until(rig.now_ms + 2 * S);
    assert_eq!(rig.node.peers_in_view().count(), 0);
    (1..WHOLE_MAX).for_each(|place| others.items[place].beat = Beat(number + 1));
    let state = Document { folds: Some(Folds::new()), ..Document::default() };
    rig.hear("x", 5, Message::StatePush { state: Arc::new(state), inventory: Some(Arc::new(others)) });
    assert_eq!(rig.node.peers_in_view().count(), 0);
}

#[test]
fn a_node_of_a_small_cluster_has_more_patience_once_a_peer_takes_it_for_large() {
    let mut rig = knows(1);
    beat(&mut rig, Inventory::default());
    rig.until(S + 1);
    assert_eq!(rig.view(), ["n0"]);
}

#[test]
fn a_goodbye_carries_counts_that_are_no_longer_news() {
    let mut rig = knows(WHOLE_MAX);
    rig.increment("own");
    rig.until(S);

    rig.sent.clear();
    rig.handle(NodeInput::Command(Command::Leave));
    assert_eq!(pushed(&rig.sent[0]).counters, rig.node.document().counters);
}
