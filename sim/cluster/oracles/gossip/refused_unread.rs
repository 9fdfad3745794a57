//! The payload of a frame that is refused because of its sender, or as a replay, is not read: otherwise anyone who
//! captured one frame could make the node parse up to 64 KiB of text.
//!
//! Only bytes have to be read, so the fast wire, which transports values, shows nothing here.

use firedrill_core::io::Event;
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::wire::Reject;

use crate::oracles::rule::{Oracle, Rule};
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Counts the texts read against the frames that were to be read.
#[derive(Debug)]
pub(crate) struct RefusedUnread {
    /// Per host, as of its last step.
    read: Vec<u64>,
}

impl RefusedUnread {
    pub(crate) fn new(world: &World) -> Self {
        Self { read: vec![0; world.hosts().len()] }
    }
}

impl Oracle for RefusedUnread {
    const RULE: Rule = Rule {
        name: "refused_unread",
        invariant: "a node reads the payloads of frames that passed the replay check, and no others",
        why: "Anyone who captured a frame can send it again, as often as the line carries it. If each replay were \
         parsed, with up to 64 KiB of text, that would be a cheap way to keep a node busy.",
        source: "src/core/spec/gossip.md, Receive path (steps 6 and 7)",
        liveness: false,
    };

    #[inline(always)]
    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let has_read = sight.look.node.payloads_read() != self.read[sight.look.host.0];
        if has_read || sight.changed.boot { self.check(sight) } else { Ok(()) }
    }
}

impl RefusedUnread {
    #[inline(never)]
    fn check<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let now = sight.look.node.payloads_read();
        let before = std::mem::replace(&mut self.read[sight.look.host.0], now);
        let read = if sight.changed.boot { now } else { now - before };
        let due = sight.look.events.iter().filter(|event| passed_replay_check(event)).count() as u64;
        if read <= due {
            return Ok(());
        }
        Err(Broken::new(
            vec![sight.name()],
            format!("{} read {read} payloads in one step", sight.name()),
            format!("{due} frames of that step had passed the replay check"),
        ))
    }
}

fn passed_replay_check(event: &Event) -> bool {
    matches!(
        event,
        Event::Accepted { .. }
            | Event::NotAdmitted { .. }
            | Event::Issuance(IssuanceEvent::Early { .. })
            | Event::Rejected { reason: Reject::Payload, .. }
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::oracles::testing::{Bench, node_id};

    #[test]
    fn reading_a_replay_fires_and_reading_what_passed_does_not() {
        let refused = |reason| Event::Rejected { reason, sender: Some(node_id("b")), inbound: None };
        let mut bench = Bench::new(&["a", "b"]);
        bench.nodes[0].payloads_read = 1;
        bench.hear_only(0, 10, 1, 1).unwrap();
        bench.events(0, 11, &[refused(Reject::Replay)]).unwrap();
        bench.nodes[0].payloads_read = 2;
        bench.events(0, 12, &[refused(Reject::Payload)]).unwrap();
        bench.nodes[0].payloads_read = 3;
        assert_eq!(bench.events(0, 13, &[refused(Reject::Replay)]).unwrap_err().oracle, "refused_unread");
    }

    #[test]
    fn a_boot_counts_from_nothing() {
        let mut bench = Bench::new(&["a", "b"]);
        bench.nodes[0].payloads_read = 1;
        bench.hear_only(0, 10, 1, 1).unwrap();
        bench.boot(0, 20, 1020).unwrap();
    }
}
