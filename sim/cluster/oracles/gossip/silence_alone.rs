//! Only silence removes a member, and each stage takes its time: 2 P to suspect it, S to take it out of the view, 10 S
//! to record it as left. A broken connection, or what others say, is no reason.
//!
//! Silence runs from the last frame heard and the last late round; the silence that buries also runs from the adoption
//! of the record's incarnation. A farewell is another way out of a view, with its own event.
//!
//! Suspicion also ends with the silence: a view never shows a member as suspect that its node heard within the last 2 P.

use std::time::Duration;

use firedrill_core::io::Event;
use firedrill_core::node::MemberStatus;
use firedrill_core::time::Instant;

use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::{Broken, span};
use crate::truth::look::{Accepted, Subject};
use crate::truth::peer::PeerIx;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Compares each view with the tracker, which knows when each node heard whom.
#[derive(Debug)]
pub(crate) struct SilenceAlone {
    /// By host, the members that its view shows as suspect.
    suspects: Vec<Vec<PeerIx>>,
}

impl SilenceAlone {
    pub(crate) fn new(world: &World) -> Self {
        Self { suspects: vec![Vec::new(); world.hosts().len()] }
    }

    fn read_suspects<S: Subject>(&mut self, sight: &Sight<'_, S>) {
        let shown = sight.look.node.peers_in_view().filter(|(_, status)| *status == MemberStatus::Suspect);
        let suspects = &mut self.suspects[sight.look.host.0];
        suspects.clear();
        suspects.extend(shown.filter_map(|(id, _)| sight.world.peer(id)));
    }

    #[inline(never)]
    fn check_suspects<S: Subject>(&self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let limit = sight.host().facts.timing.near.suspect;
        for &peer in &self.suspects[sight.look.host.0] {
            // A late round restarts the silence but clears no suspicion, so only frames count here.
            let Some(heard) = sight.told().pairs[peer.0].heard else { continue };
            let silence = sight.look.now.instant.since(heard.own);
            if silence <= limit {
                return Err(broken(sight, peer, "still suspects", silence, limit));
            }
        }
        Ok(())
    }
}

impl Oracle for SilenceAlone {
    const RULE: Rule = Rule {
        name: "silence_alone",
        invariant: "without a goodbye, a member becomes suspect only after two push intervals of silence, \
                    down after the suspicion timeout, and left after ten timeouts; any frame clears a \
                    suspicion",
        why: "Connections break for many reasons, and an old silence no longer counts once a member is back. If \
         anything but a complete new silence counted, members that are up would be evicted again and again.",
        source: "src/core/spec/gossip.md, Liveness; What counts as heard",
        liveness: false,
    };
    const WHEN: When = When::News;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let timing = sight.host().facts.timing;
        for (event, peer) in sight.news_by_peer() {
            let (limit, buried, became) = if let Event::MemberSuspect { .. } = event {
                (timing.near.suspect, false, "made a suspect of")
            } else if let Event::MemberDown { .. } = event {
                (timing.suspicion, false, "dropped")
            } else if let Event::MemberConverted { .. } = event {
                (timing.tombstone, true, "buried")
            } else {
                continue;
            };
            let Some((peer, since)) = peer.and_then(|peer| Some((peer, silent_since(sight, peer, buried)?)))
            else {
                continue;
            };
            let silence = sight.look.now.instant.since(since);
            if silence <= limit {
                return Err(broken(sight, peer, became, silence, limit));
            }
        }

        if sight.changed.view {
            self.read_suspects(sight);
        }
        self.check_suspects(sight)
    }

    #[inline(always)]
    fn accepted<S: Subject>(&mut self, sight: &Sight<'_, S>, frame: Accepted) -> Result<(), Box<Broken>> {
        let suspects = &self.suspects[sight.look.host.0];
        if suspects.is_empty() || !suspects.contains(&frame.peer) {
            return Ok(());
        }
        self.check_suspects(sight)
    }
}

/// From when this node counts a member's silence, on its own clock.
fn silent_since<S: Subject>(sight: &Sight<'_, S>, peer: PeerIx, buried: bool) -> Option<Instant> {
    let pair = &sight.told().pairs[peer.0];
    let adopted = pair.adopted.filter(|_| buried);
    [pair.heard, adopted, sight.told().late].into_iter().flatten().map(|moment| moment.own).max()
}

fn broken<S: Subject>(
    sight: &Sight<'_, S>,
    peer: PeerIx,
    became: &str,
    silence: Duration,
    limit: Duration,
) -> Box<Broken> {
    let id = sight.world.id(peer);
    Broken::new(
        vec![sight.name(), id.to_string()],
        format!("{} {became} {id}", sight.name()),
        format!(
            "on its own clock that member was silent for {} by then, and it takes more than {}",
            span(silence),
            span(limit)
        ),
    )
}

#[cfg(test)]
mod tests {
    use firedrill_core::id::Incarnation;
    use firedrill_core::io::Event;

    use crate::oracles::testing::{Bench, node_id};

    /// They see the same silences, and speak first.
    const OTHERS: [&str; 4] = ["no_false_suspicion", "view_no_down", "silent_buried", "late_round"];

    #[test]
    fn each_step_has_to_wait_for_its_silence() {
        let id = || node_id("b");
        let cases = [
            (Event::MemberSuspect { id: id() }, 1000),
            (Event::MemberDown { id: id() }, 2500),
            (Event::MemberConverted { id: id(), incarnation: Incarnation(1001) }, 25_000),
        ];
        for (event, limit) in cases {
            let run = |at| {
                let mut bench = Bench::new(&["a", "b"]);
                OTHERS.iter().for_each(|other| bench.turn_off(other));
                bench.hear(0, 10, 1, 0).unwrap();
                bench.events(0, at, std::slice::from_ref(&event)).err().map(|broken| broken.oracle)
            };
            assert_eq!(run(10 + limit), Some("silence_alone"), "{event:?}");
            assert_eq!(run(11 + limit), None, "{event:?}");
        }
    }

    #[test]
    fn a_new_incarnation_gives_the_buried_time_and_the_dropped_none() {
        let mut bench = Bench::new(&["a", "b"]);
        OTHERS.iter().for_each(|other| bench.turn_off(other));
        bench.hear(0, 10, 1, 0).unwrap();
        bench.nodes[0].set_record("b", 1005, firedrill_core::wire::message::RecordStatus::Alive);
        bench.wake(0, 2000).unwrap();
        bench.events(0, 2511, &[Event::MemberDown { id: node_id("b") }]).unwrap();
        let buried = Event::MemberConverted { id: node_id("b"), incarnation: Incarnation(1005) };
        assert_eq!(bench.events(0, 26_999, &[buried]).unwrap_err().oracle, "silence_alone");
    }

    #[test]
    fn a_suspect_that_is_heard_has_to_be_alive_again() {
        use super::MemberStatus::{Alive, Suspect};

        let heard_as = |status| {
            let mut bench = Bench::new(&["a", "b"]);
            bench.hear(0, 10, 1, 0).unwrap();
            bench.nodes[0].view.insert(node_id("b"), Suspect);
            bench.nodes[0].view_version += 1;
            bench.wake(0, 1_011).unwrap();

            bench.nodes[0].view.insert(node_id("b"), status);
            bench.nodes[0].view_version += u64::from(status == Alive);
            bench.hear_only(0, 1_100, 1, 1).map_err(|broken| broken.oracle)
        };

        assert_eq!(heard_as(Alive), Ok(()));
        assert_eq!(heard_as(Suspect), Err("silence_alone"));
    }
}
