//! A frame is refused as a replay only if the node accepted one from its sender that is not older: rejected frames,
//! frames refused by the reap memory, and frames forgotten with their member do not count.
//!
//! The converse of `seq_monotone`, and lenient where that one is strict: here the oracle forgets only what the node
//! must have forgotten. It needs the head of the refused frame, which the fast wire shows and bytes do not.

use firedrill_core::id::{Incarnation, Seq};
use firedrill_core::io::Event;
use firedrill_core::time::Instant;
use firedrill_core::wire::message::RecordStatus;
use firedrill_core::wire::{Header, Reject};

use super::seq_monotone::record_before;
use crate::engine::Cause;
use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::Broken;
use crate::truth::look::{Accepted, Subject};
use crate::truth::peer::PeerIx;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// What a node may hold against one sender.
#[derive(Debug, Clone, Copy, Default)]
struct Row {
    accepted: Option<(Incarnation, Seq)>,
    /// The incarnation noted when the member was last reaped, and when that was.
    noted: Option<(Incarnation, Instant)>,
}

/// Remembers the highest frame accepted, for every host and sender.
#[derive(Debug)]
pub(crate) struct NoFalseReplay {
    rows: Vec<Vec<Row>>,
}

impl NoFalseReplay {
    pub(crate) fn new(world: &World) -> Self {
        Self { rows: vec![vec![Row::default(); world.ids().len()]; world.hosts().len()] }
    }
}

impl Oracle for NoFalseReplay {
    const RULE: Rule = Rule {
        name: "no_false_replay",
        invariant: "a node refuses a frame as a replay only if it remembers an equal or later frame from \
                    that sender",
        why: "If a member's frames are refused as replays, the member is not heard. If the watermark is above \
         everything that was really accepted, a healthy member that returns with a slow clock stays invisible.",
        source: "src/core/spec/gossip.md, Receive path (step 6); Tables forget; Unmoved watermark",
        liveness: false,
    };
    const WHEN: When = When::News;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let host = sight.look.host.0;
        if sight.changed.boot {
            self.rows[host].fill(Row::default());
        }
        for (event, peer) in sight.news_by_peer() {
            if let (Event::Rejected { reason: Reject::Replay, .. }, Cause::Frame(head)) =
                (event, sight.look.cause)
            {
                let peer = sight.world.peer(&head.sender);
                let accepted = peer.and_then(|peer| self.rows[host][peer.0].accepted);
                if accepted.is_none_or(|accepted| (head.incarnation, head.seq) > accepted) {
                    return Err(broken(sight, head, accepted));
                }
            }
            let Some(peer) = peer else { continue };
            if let Event::Accepted { incarnation, seq, .. } = event {
                self.accepted(sight, Accepted { peer, incarnation: *incarnation, seq: *seq })?;
            } else if let Event::MemberReaped { incarnation, .. } = event {
                self.rows[host][peer.0] =
                    Row { accepted: None, noted: Some((*incarnation, sight.look.now.instant)) };
            }
        }
        Ok(())
    }

    #[inline(always)]
    fn accepted<S: Subject>(&mut self, sight: &Sight<'_, S>, frame: Accepted) -> Result<(), Box<Broken>> {
        let row = &mut self.rows[sight.look.host.0][frame.peer.0];
        let number = (frame.incarnation, frame.seq);
        if row.accepted.is_none_or(|accepted| accepted < number)
            && (row.noted.is_none() || !is_refused(sight, frame.peer, row, frame.incarnation))
        {
            row.accepted = Some(number);
        }
        Ok(())
    }
}

/// Whether the reap memory refuses such a frame for certain: then it moves no watermark (the "unmoved watermark"
/// rule).
fn is_refused<S: Subject>(sight: &Sight<'_, S>, peer: PeerIx, row: &Row, incarnation: Incarnation) -> bool {
    let memory = sight.host().facts.timing.reap_memory;
    let held = row.noted.filter(|(_, at)| sight.look.now.instant.since(*at) <= memory);
    held.is_some_and(|(noted, _)| {
        incarnation <= noted
            && record_before(sight, peer)
                .is_none_or(|held| held.status == RecordStatus::Left && held.incarnation <= noted)
    })
}

fn broken<S: Subject>(
    sight: &Sight<'_, S>,
    head: &Header,
    accepted: Option<(Incarnation, Seq)>,
) -> Box<Broken> {
    let Header { sender, incarnation, seq: Seq(seq) } = head;
    Broken::new(
        vec![sight.name(), sender.to_string()],
        format!(
            "{} refused a frame of {sender} as a replay: incarnation {incarnation}, number {seq}",
            sight.name()
        ),
        accepted.map_or_else(
            || String::from("it remembers no frame that it accepted from that sender"),
            |(incarnation, Seq(seq))| {
                format!("the last one that it accepted and remembers is older: incarnation {incarnation}, number {seq}")
            },
        ),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::oracles::testing::{Bench, node_id};

    fn refused(bench: &mut Bench, at: u64, incarnation: u64, seq: u64) -> Option<&'static str> {
        let head = Header { sender: node_id("b"), incarnation: Incarnation(incarnation), seq: Seq(seq) };
        let event = Event::Rejected { reason: Reject::Replay, sender: Some(node_id("b")), inbound: None };
        bench.frame(0, at, &head, &[event]).err().map(|broken| broken.oracle)
    }

    #[test]
    fn a_frame_above_everything_accepted_is_no_replay() {
        let mut bench = Bench::new(&["a", "b"]);
        assert_eq!(refused(&mut bench, 5, 1001, 0), Some("no_false_replay"));
        bench.hear(0, 10, 1, 5).unwrap();
        assert_eq!(refused(&mut bench, 11, 1001, 5), None);
        assert_eq!(refused(&mut bench, 12, 1000, 9), None);
        assert_eq!(refused(&mut bench, 13, 1001, 6), Some("no_false_replay"));
    }

    #[test]
    fn what_was_forgotten_or_refused_stands_in_nobodys_way() {
        let mut bench = Bench::new(&["a", "b"]);
        bench.hear_only(0, 10, 1, 5).unwrap();
        bench
            .events(0, 20, &[Event::MemberReaped { id: node_id("b"), incarnation: Incarnation(1001) }])
            .unwrap();
        bench.hear_only(0, 30, 1, 5).unwrap();
        assert_eq!(refused(&mut bench, 40, 900, 0), Some("no_false_replay"));
    }

    #[test]
    fn a_frame_that_changed_nothing_can_be_replayed_too() {
        let mut bench = Bench::new(&["a", "b"]);
        bench.hear(0, 10, 1, 5).unwrap();
        bench.hear_only(0, 11, 1, 6).unwrap();
        assert_eq!(refused(&mut bench, 12, 1001, 6), None);
    }

    #[test]
    fn a_return_above_the_reap_note_can_be_replayed() {
        let mut bench = Bench::new(&["a", "b"]);
        let reaped = Event::MemberReaped { id: node_id("b"), incarnation: Incarnation(1000) };
        bench.events(0, 10, &[reaped]).unwrap();
        bench.hear_only(0, 20, 1, 5).unwrap();
        assert_eq!(refused(&mut bench, 30, 1001, 5), None);
    }
}
