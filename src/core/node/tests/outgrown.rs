//! A document that outgrows the frame travels in parts.

use super::*;

/// A node that has heard of 900 cells with long names: more than a frame holds.
fn outgrown() -> Rig {
    let mut rig = Rig::new();
    let long = "x".repeat(50);
    let mut counters = SharedMap::new();
    let cells = (0..900).map(|n| (Cell { node: id(&long), incarnation: Incarnation(n) }, u64::MAX)).collect();
    counters.insert(CounterName::new("c").unwrap(), cells);
    let state = Arc::new(Document {
        members: SharedMap::from([(id("b"), alive(5))]),
        counters,
        folds: Some(Folds::new()),
    });
    rig.hear("b", 5, Message::push(state));
    rig
}

#[test]
fn a_document_above_the_frame_travels_in_parts_that_begin_with_the_sender() {
    let mut rig = outgrown();
    rig.until(3 * P);
    let b = "10.0.0.2:1".parse().unwrap();
    let to_b: Vec<_> = rig.sent.iter().filter(|sent| sent.targets.contains(&b)).collect();
    let [first, second, ..] = to_b[..] else { panic!("two rounds") };
    for outgoing in [first, second] {
        assert!(outgoing.body_bytes <= FRAME_BYTES_MAX);
        assert!(pushed(outgoing).members.contains_key(&id("self")));
    }
    let mut both = pushed(first).clone();
    counter::merge(&mut both.counters, &pushed(second).counters, COUNTERS_MAX, u64::max);
    assert_eq!(both.counters, rig.node.document().counters, "two parts hold all of it");
    assert_eq!(rig.saw(|e| matches!(e, Event::Outgrown { .. })), 1, "told once, not with every push");
    let metrics = rig.node.metrics();
    assert!(metrics.pushes_partial > 0 && metrics.pushes_partial == metrics.pushes_sent);
}

#[test]
fn what_was_counted_here_travels_with_the_next_part_and_with_the_last() {
    let mut rig = outgrown();
    let own = Cell { node: id("self"), incarnation: Incarnation(BOOT) };
    // After everything else in the order of names, so that its turn would come last.
    let name = CounterName::new("z").unwrap();
    rig.increment("z");
    let nudged = rig.sent.last().unwrap();
    assert_eq!(pushed(nudged).counters[&name][&own], 1);
    rig.increment("z");
    rig.sent.clear();
    rig.handle(NodeInput::Command(Command::Leave));
    let last = pushed(&rig.sent[0]);
    assert_eq!((last.counters[&name][&own], last.members[&id("self")].status), (2, RecordStatus::Left));
}
