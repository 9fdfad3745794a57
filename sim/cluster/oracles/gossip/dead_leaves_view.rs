//! Dead members leave every view: compares the harness's knowledge with a node's belief.
//!
//! A member with no running host is in no view once S (on the viewer's clock; more in a large cluster) and the longest frame delay have passed
//! since the latest of: its death, the viewer's boot, its last pause or late round, its adoption of the member's
//! current incarnation, and the end of the last release or replay of old frames. A node is judged when it handles an
//! input: before that it cannot know.
//!
//! If only departures ever disturbed a fast network, last words arrive, and the frame delay alone has to be enough.

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_core::time::Instant;

use crate::oracles::rule::{Oracle, Rule};
use crate::scenario::model::HostIx;
use crate::truth::bounds::strange_for;
use crate::truth::broken::{Broken, clock, span};
use crate::truth::look::Subject;
use crate::truth::peer::PeerIx;
use crate::truth::sight::Sight;
use crate::truth::world::{Boot, World};

/// Keeps the earliest moment of true time at which somebody in each view could have been dead for too long.
#[derive(Debug)]
pub(crate) struct DeadLeavesView {
    due: Vec<Instant>,
    /// By viewer, the members in its view. Those that entered it while links of a large cluster were impaired have that moment.
    entered: Vec<BTreeMap<usize, Instant>>,
}

impl DeadLeavesView {
    pub(crate) fn new(world: &World) -> Self {
        let hosts = world.hosts().len();
        Self { due: vec![Instant::FAR_FUTURE; hosts], entered: vec![BTreeMap::new(); hosts] }
    }
}

impl Oracle for DeadLeavesView {
    const RULE: Rule = Rule {
        name: "dead_leaves_view",
        invariant: "a dead member leaves every view within the suspicion timeout, plus network delay and \
                    pauses; on a healthy network, its goodbye removes it at once",
        why: "A member that is gone has to stop receiving work within a known time. Without the bound, a dead member \
         might stay for as long as others mention it.",
        source: "src/core/spec/gossip.md, Bounds after a heal (a dead member leaves a view)",
        liveness: false,
    };

    #[inline(always)]
    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let is_due = sight.changed.view || sight.look.at > self.due[sight.look.host.0];
        if is_due { self.check(sight) } else { Ok(()) }
    }

    fn down(&mut self, _world: &World, _host: HostIx) {
        // Rare: every view is looked at once more at its node's next step.
        self.due.fill(Instant::ZERO);
    }
}

impl DeadLeavesView {
    /// Across a partial cut, a member's last beats can take any time to reach a viewer, which then rightly waits from their arrival.
    fn follow_view<S: Subject>(&mut self, sight: &Sight<'_, S>) {
        if !sight.changed.view || !sight.world.is_large() {
            return;
        }

        let is_impaired = sight.world.quiet_since().is_none();
        let now = if is_impaired { sight.look.at } else { Instant::ZERO };
        let before = &mut self.entered[sight.look.host.0];
        let view = sight.told().view.iter();
        *before = view.map(|peer| (peer.0, before.get(&peer.0).copied().unwrap_or(now))).collect();
    }

    #[inline(never)]
    fn check<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let at = sight.look.at;
        if sight.look.node.has_departed() {
            return Ok(());
        }
        self.follow_view(sight);

        let delay = sight.world.news_delay();

        let timeout =
            sight.host().true_time(sight.host().facts.timing.patience(sight.world.ids().len()).down);
        let mut due = Instant::FAR_FUTURE;
        for &peer in &sight.told().view {
            let Some((dead, graceful)) = sight.world.dead_since(peer) else { continue };
            let entered = self.entered[sight.look.host.0].get(&peer.0).copied().unwrap_or(Instant::ZERO);
            let from = reprieve(sight, peer).max(dead).max(entered);
            let told = graceful && sight.world.is_polite() && !has_just_returned(sight, dead);
            let patience = if told { delay } else { timeout.saturating_add(delay) };
            let gone_by = from.after(patience);
            if at > gone_by {
                return Err(broken(sight, peer, dead, from, patience));
            }
            due = due.min(gone_by);
        }
        self.due[sight.look.host.0] = due;
        Ok(())
    }
}

/// Whether a member that left at `dead` may not have known yet that the viewer is back, or where.
fn has_just_returned<S: Subject>(sight: &Sight<'_, S>, dead: Instant) -> bool {
    let known_at =
        |boot: &Boot| boot.at.after(strange_for(&sight.world.history_without_document(dead), false));
    sight.host().running().is_some_and(|boot| boot.boot > 0 && dead <= known_at(boot))
}

/// The last moment from which the viewer may rightly have started to wait again.
fn reprieve<S: Subject>(sight: &Sight<'_, S>, peer: PeerIx) -> Instant {
    let told = sight.told();
    let moments = [
        sight.host().running().map(|boot| boot.at),
        sight.host().resumed_at,
        told.late.map(|moment| moment.at),
        told.pairs[peer.0].adopted.map(|moment| moment.at),
        sight.world.stale_at(),
        sight.world.healed_at(),
    ];
    moments.into_iter().flatten().max().unwrap_or(Instant::ZERO)
}

fn broken<S: Subject>(
    sight: &Sight<'_, S>,
    peer: PeerIx,
    dead: Instant,
    from: Instant,
    patience: Duration,
) -> Box<Broken> {
    let id = sight.world.id(peer);
    let waited = if from > dead {
        format!(" ({} had reason to start its wait again until {})", sight.name(), clock(from))
    } else {
        String::new()
    };
    Broken::new(
        vec![sight.name(), id.to_string()],
        format!("{} still has {id} in its view at {}", sight.name(), clock(sight.look.at)),
        format!(
            "{id} is down since {}{waited}, and a view has {} to notice (the longest frame delay, and the suspicion timeout unless its last words must have arrived)",
            clock(dead),
            span(patience)
        ),
    )
}

#[cfg(test)]
mod tests {
    use crate::engine::Fault;
    use crate::oracles::testing::{Bench, ms};
    use crate::scenario::model::HostIx;

    /// A node that cheats `view_no_down` by claiming frames of the dead.
    fn haunted() -> Bench {
        let mut bench = Bench::new(&["a", "b"]);
        bench.hear(0, 10, 1, 0).unwrap();
        bench.kill(1, 20);
        for (seq, at) in (1..).zip([1000, 2000, 2500]) {
            bench.hear(0, at, 1, seq).unwrap();
        }
        bench
    }

    #[test]
    fn the_dead_in_a_view_fire_after_timeout_and_delay() {
        let mut bench = haunted();
        bench.wake(0, 2540).unwrap();
        let broken = bench.wake(0, 2541).unwrap_err();
        assert_eq!(broken.oracle, "dead_leaves_view");
        assert!(
            broken.fact.contains("2.541000 s") && broken.contradiction.contains("2.520068 s"),
            "{broken:?}"
        );
    }

    #[test]
    fn last_words_on_an_undisturbed_network_need_no_timeout() {
        let mut bench = Bench::new(&["a", "b"]);
        bench.hear(0, 10, 1, 0).unwrap();
        bench.leave(1, 20);
        bench.wake(0, 40).unwrap();
        assert_eq!(bench.wake(0, 41).unwrap_err().oracle, "dead_leaves_view");
        let mut bench = Bench::new(&["a", "b"]);
        bench.world.fault_applied(ms(1), &Fault::Pause(HostIx(1)));
        bench.hear(0, 10, 1, 0).unwrap();
        bench.leave(1, 20);
        bench.wake(0, 41).unwrap();
    }

    #[test]
    fn a_pause_of_the_viewer_gives_it_time() {
        let mut bench = haunted();
        bench.world.fault_applied(ms(2500), &Fault::Pause(HostIx(0)));
        bench.world.fault_applied(ms(2600), &Fault::Resume(HostIx(0)));
        bench.wake(0, 2700).unwrap();
    }

    #[test]
    fn a_replay_gives_time_for_every_frame_it_sends_one_after_another() {
        let replay = Fault::Replay {
            from: HostIx(1),
            to: HostIx(0),
            captured: Default::default(),
            only: Vec::new(),
            count: 100,
        };
        let mut bench = haunted();
        bench.world.fault_applied(ms(2400), &replay);
        // Dialled by 2440, sent by 2540; the next replay is shorter and ends sooner.
        bench.world.fault_applied(
            ms(2401),
            &Fault::Replay {
                from: HostIx(1),
                to: HostIx(0),
                captured: Default::default(),
                only: Vec::new(),
                count: 1,
            },
        );
        bench.hear_only(0, 2600, 1, 50).unwrap();
        bench.wake(0, 2540 + 2520).unwrap();
        assert_eq!(bench.wake(0, 2540 + 2521).unwrap_err().oracle, "dead_leaves_view");
    }

    #[test]
    fn a_release_gives_time_for_every_frame_that_arrives_a_microsecond_after_another() {
        let mut bench = haunted();
        bench.world.fault_applied(ms(100), &Fault::Hold(vec![(HostIx(1), HostIx(0))]));
        bench.world.fault_applied(ms(2500), &Fault::Release(vec![(HostIx(1), HostIx(0))]));
        bench.hear_only(0, 2600, 1, 50).unwrap();
        // Held for 2.4 s, so let loose over 2.4 ms, and 20.066 ms under way.
        bench.wake(0, 2500 + 2522).unwrap();
        assert_eq!(bench.wake(0, 2500 + 2523).unwrap_err().oracle, "dead_leaves_view");
    }

    #[test]
    fn who_came_back_is_not_dead() {
        let mut bench = haunted();
        bench.boot(1, 2530, 99_999_999).unwrap();
        bench.wake(0, 2700).unwrap();
    }

    #[test]
    fn a_member_that_died_long_ago_fires_as_it_enters_a_view() {
        let mut bench = Bench::new(&["a", "b"]);
        bench.nodes[0].set_record("b", 1001, firedrill_core::wire::message::RecordStatus::Alive);
        bench.wake(0, 10).unwrap();
        bench.kill(1, 20);
        bench.wake(0, 2000).unwrap();
        assert_eq!(bench.hear(0, 3000, 1, 0).unwrap_err().oracle, "dead_leaves_view");
    }
}
