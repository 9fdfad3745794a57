//! A refutation is pushed at once, and its numbers begin at 0. A node that waits for its next round stays buried for
//! that long; if numbers continued, every restart would look like lost frames.

use firedrill_core::id::Seq;
use firedrill_core::io::Event;
use firedrill_core::limits::WHOLE_MAX;

use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Pushes that one step may make at a new incarnation: that of the refutation, and a round or a nudge that is due.
const PUSHES_MAX: u64 = 3;
/// Frames of a push in a large cluster: the heartbeat, and what peers lack, by what they have.
const FRAMES_MAX: u64 = 6;

/// Checks the steps that raise an incarnation.
#[derive(Debug)]
pub(crate) struct RefutationTold;

impl RefutationTold {
    pub(crate) const fn new(_world: &World) -> Self {
        Self
    }
}

impl Oracle for RefutationTold {
    const RULE: Rule = Rule {
        name: "refutation_told",
        invariant: "a node sends a refutation to its peers at once, and restarts its frame numbers at 0",
        why: "Until the refutation arrives, others believe that the node is gone or still in an earlier boot. \
         Numbers count within an incarnation: if they continued from the previous one, it would look as if frames \
         were lost.",
        source: "src/core/spec/gossip.md, Refutation; Wire and envelope",
        liveness: false,
    };
    const WHEN: When = When::News;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let raised = |event: &Event| if let Event::Refuted { to, .. } = event { Some(*to) } else { None };
        let Some(to) = sight.look.events.iter().rev().find_map(raised) else { return Ok(()) };
        let Seq(next) = sight.look.node.next_seq();
        // What the issuance has to say in the same step takes numbers as well: a page for each peer at most asked for.
        // One read can also bring a backlog of requests, each of which gets an answer.
        let accepted =
            sight.look.events.iter().filter(|event| matches!(event, Event::Accepted { .. })).count() as u64;
        let more = sight
            .look
            .node
            .issuance()
            .map_or(0, |_| sight.world.hosts().len() as u64 * 4 + accepted.saturating_sub(1));
        let is_large = sight.look.node.document().members.len() > WHOLE_MAX;
        // A target that is not known to fold may get counts in a frame of its own.
        let has_counts = !sight.look.node.document().counters.is_empty();
        let tailored = if has_counts { sight.world.hosts().len() as u64 } else { 0 };
        let frames = PUSHES_MAX * (tailored + if is_large { FRAMES_MAX } else { 1 });
        let why = if next > frames + more {
            format!("its next frame has number {next}, and numbers begin at 0 with each incarnation")
        } else if next == 0 && can_push(sight) {
            String::from("it pushed nothing in that step, though it knows where others live")
        } else {
            return Ok(());
        };
        let fact = format!("{} raised its incarnation to {to}", sight.name());
        Err(Broken::new(vec![sight.name()], fact, why))
    }
}

/// Whether another node's record has an address to push to.
fn can_push<S: Subject>(sight: &Sight<'_, S>) -> bool {
    let node = sight.look.node;
    let own = sight.host().facts.addr;
    let others = node.document().members.iter().filter(|(id, _)| *id != node.id());
    let mut dialable = others.filter_map(|(_, record)| record.addr.socket()).filter(|addr| *addr != own);
    dialable.next().is_some()
}

#[cfg(test)]
mod tests {
    use firedrill_core::facts::Facts;
    use firedrill_core::id::Incarnation;
    use firedrill_core::wire::message::{Addr, MemberRecord, RecordStatus};

    use super::*;
    use crate::engine::Fault;
    use crate::oracles::testing::{Bench, node_id};
    use crate::scenario::model::HostIx;

    fn refute(next_seq: u64) -> Option<&'static str> {
        let mut bench = Bench::new(&["a", "b"]);
        bench.world.fault_applied(crate::oracles::testing::ms(1), &Fault::Kill(HostIx(1)));
        let record = MemberRecord {
            addr: Addr::new("192.168.0.2:7946"),
            incarnation: Incarnation(1001),
            status: RecordStatus::Alive,
            facts: Facts::default(),
        };
        bench.nodes[0].document.members.insert(node_id("b"), record);
        bench.nodes[0].incarnation = Incarnation(1005);
        bench.nodes[0].next_seq = Seq(next_seq);
        let (told, from, to) = (Incarnation(1004), Incarnation(1000), Incarnation(1005));
        let event = Event::Refuted { told, from, to };
        bench.events(0, 10, &[event]).err().map(|broken| broken.oracle)
    }

    #[test]
    fn a_refutation_is_pushed_at_once_from_number_0() {
        assert_eq!([0, 1, 2, 9].map(refute), [Some("refutation_told"), None, None, Some("refutation_told")]);
    }
}
