//! Two hosts with one id are reported: the node that notices counts it in the same step.
//!
//! Two of the four signs can be recognised from outside without doubt: a frame in a node's own name at an incarnation
//! at which it never ran (where the frame's head is visible: on the fast wire), and a third refutation within one
//! tombstone window of a record that says alive; burials do not count, because nodes bury members that they cannot
//! hear again and again. Every report is counted, though it becomes an event at most once in S.

use firedrill_core::id::Incarnation;
use firedrill_core::io::Event;
use firedrill_core::limits::REFUTATIONS_BEFORE_SLOW;
use firedrill_core::time::Instant;

use crate::engine::Cause;
use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::{Broken, span};
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// What one boot has shown so far.
#[derive(Debug, Clone, Default)]
struct Own {
    /// The incarnations it ran at.
    minted: Vec<Incarnation>,
    /// Its refutations on its own clock, the latest first.
    refuted: [Option<Instant>; REFUTATIONS_BEFORE_SLOW],
    /// Its reports so far.
    told: u64,
}

/// Watches for signs of a second host, and for the report that has to follow.
#[derive(Debug)]
pub(crate) struct DuplicateTold {
    hosts: Vec<Own>,
}

impl DuplicateTold {
    pub(crate) fn new(world: &World) -> Self {
        Self { hosts: vec![Own::default(); world.hosts().len()] }
    }
}

impl Oracle for DuplicateTold {
    const RULE: Rule = Rule {
        name: "duplicate_told",
        invariant: "a node reports a duplicate of its id when it hears that host, or refutes a third live \
                    record within one tombstone window",
        why: "Two hosts with one id compete for as long as both run. No rule can settle that: a person has to stop \
         one of them, and has to be informed.",
        source: "src/core/spec/gossip.md, Duplicate id",
        liveness: false,
    };
    const WHEN: When = When::News;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let node = sight.look.node;
        let own = &mut self.hosts[sight.look.host.0];
        if sight.changed.boot {
            *own = Own { minted: vec![node.incarnation()], ..Own::default() };
        }
        let told = node.metrics().duplicate_node_id;
        let reported = std::mem::replace(&mut own.told, told) != told;
        let heard = own.heard_another(sight);
        let third = own.refuted_again(sight);
        if reported {
            return Ok(());
        }
        let Some(sign) = heard.or(third) else { return Ok(()) };
        Err(Broken::new(
            vec![sight.name()],
            format!("{} {sign}", sight.name()),
            String::from("it reported no second host with its id in that step"),
        ))
    }
}

impl Own {
    /// A frame in this node's name that it cannot have sent.
    fn heard_another<S: Subject>(&self, sight: &Sight<'_, S>) -> Option<String> {
        let Cause::Frame(head) = sight.look.cause else { return None };
        let another = head.sender == *sight.look.node.id() && !self.minted.contains(&head.incarnation);
        another.then(|| {
            format!("heard itself at incarnation {}, at which it never ran in this boot", head.incarnation)
        })
    }

    fn refuted_again<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Option<String> {
        let (now, window) = (sight.look.now.instant, sight.host().facts.timing.tombstone);
        let mut sign = None;
        for event in sight.news() {
            let Event::Refuted { told, to, .. } = event else { continue };
            self.minted.push(*to);
            if sight.tracker.is_buried(sight.host().peer, *told) {
                continue;
            }
            self.refuted.rotate_right(1);
            self.refuted[0] = Some(now);
            let first = self.refuted[REFUTATIONS_BEFORE_SLOW - 1];
            if first.is_some_and(|first| now.since(first) <= window) {
                sign =
                    Some(format!("refuted for the {REFUTATIONS_BEFORE_SLOW}rd time within {}", span(window)));
            }
        }
        sign
    }
}

#[cfg(test)]
mod tests {
    use firedrill_core::id::Seq;
    use firedrill_core::wire::{Header, Reject};

    use super::*;
    use crate::engine::Fault;
    use crate::oracles::testing::{Bench, ms, node_id};
    use crate::scenario::model::HostIx;

    #[test]
    fn a_frame_in_ones_own_name_has_to_be_told_unless_it_is_ones_own() {
        let hear = |incarnation, told| {
            let mut bench = Bench::new(&["a"]);
            let head = Header { sender: node_id("a"), incarnation: Incarnation(incarnation), seq: Seq(0) };
            let event =
                Event::Rejected { reason: Reject::SelfOrigin, sender: Some(node_id("a")), inbound: None };
            bench.nodes[0].metrics.duplicate_node_id = told;
            bench.frame(0, 10, &head, &[event]).err().map(|broken| broken.oracle)
        };
        assert_eq!(hear(1000, 0), None);
        assert_eq!(hear(7, 0), Some("duplicate_told"));
        assert_eq!(hear(7, 1), None);
    }

    #[test]
    fn a_third_refutation_in_a_window_has_to_be_told() {
        let run = |pause: u64| {
            let mut bench = Bench::new(&["a", "b"]);
            bench.world.fault_applied(ms(1), &Fault::Kill(HostIx(1)));
            ["incarnation_rises", "late_round"].iter().for_each(|other| bench.turn_off(other));
            (1..=3).find_map(|round| {
                let (from, to) = (Incarnation(1000 + round), Incarnation(1001 + round));
                bench.nodes[0].incarnation = to;
                bench.events(0, round * pause, &[Event::Refuted { told: from, from, to }]).err()
            })
        };
        assert_eq!(run(12_500).map(|broken| broken.oracle), Some("duplicate_told"));
        assert_eq!(run(12_501), None);
    }

    #[test]
    fn an_earlier_report_does_not_excuse_ignoring_such_a_frame() {
        let mut bench = Bench::new(&["a"]);
        bench.nodes[0].metrics.duplicate_node_id = 1;
        bench.wake(0, 5).unwrap();
        let head = Header { sender: node_id("a"), incarnation: Incarnation(7), seq: Seq(0) };
        assert_eq!(bench.frame(0, 10, &head, &[]).unwrap_err().oracle, "duplicate_told");
    }
}
