//! Nobody seals a row that is far ahead of true time: it would raise the tip beyond the present of all nodes, and stop
//! the issuance for that long.
//!
//! Judged by true time, whatever the node concludes from its clocks. Exceptions: a node with a wrong clock that nobody
//! could correct (one without any peer since its start, or one that has been out of touch, or among clocks of which
//! half were wrong, for five silences), and what follows once two clocks were wrong in the same way. Such a node
//! relies on its clock until most clocks are right and were heard: of two, nobody can tell which is wrong. The rows
//! that it seals may confirm the wrong clock of another node, which is excused in the same way.

use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::issuance::window::{Window, Z};
use firedrill_core::time::Instant;

use crate::engine::true_window;
use crate::oracles::rule::{Oracle, Rule, When};
use crate::scenario::model::HostIx;
use crate::truth::bounds::{SILENCES_WITHOUT_TIME, strange_for, time_told_within};
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::sight::{Sight, Turn};
use crate::truth::world::World;

/// Checks every row that is sealed.
#[derive(Debug)]
pub(crate) struct SealsBySaneClock {
    /// Which hosts have had a peer, as far as their disks can know.
    met: Vec<bool>,
    /// Since when each host has been in touch with a member.
    in_touch_since: Vec<Option<Instant>>,
    /// When another node last could tell each host the time. What the host last heard may be a pull older.
    told_at: Vec<Instant>,
    /// The hosts that rely on a wrong clock because nobody could tell them the time.
    misled: Vec<bool>,
    /// The highest window that was sealed by a wrong clock, and excused.
    highest_wrong: Option<Window>,
}

impl SealsBySaneClock {
    pub(crate) fn new(world: &World) -> Self {
        let hosts = world.hosts().len();
        Self {
            met: vec![false; hosts],
            in_touch_since: vec![None; hosts],
            told_at: vec![Instant::ZERO; hosts],
            misled: vec![false; hosts],
            highest_wrong: None,
        }
    }

    /// Whether rows of a wrong clock confirm this window: it is within `silence_z` of them and the time since the node's start.
    fn follows_wrong_rows<S: Subject>(&self, sight: &Sight<'_, S>, turn: &Turn<'_>, window: Window) -> bool {
        let (Some(wrong), Some(boot)) = (self.highest_wrong, sight.host().running()) else { return false };
        let config = turn.issuance.config();
        let slack = Z::within(sight.look.at.since(boot.at)).0 + config.silence_z.0;
        window.0 <= wrong.0 + slack.div_ceil(config.width)
    }

    /// Takes a turn in, and says whether nobody could tell this host the time yet.
    fn is_excused<S: Subject>(&mut self, sight: &Sight<'_, S>, turn: &Turn<'_>) -> bool {
        let (host, world, at) = (sight.look.host, sight.world, sight.look.at);
        let (clocks, config) = (sight.tracker.clocks(), turn.issuance.config());
        if can_be_told(sight) {
            self.told_at[host.0] = at;
        }
        if !self.misled[host.0] && !clocks.is_right(host) {
            let patience =
                world.host(host).true_time_min(config.silence_z.duration() * SILENCES_WITHOUT_TIME);
            let unheard = at
                .since(self.told_at[host.0])
                .saturating_add(time_told_within(&world.history_without_document(at)));
            self.misled[host.0] = unheard >= patience;
        }
        let grace = config.boot_grace_z.duration();
        let (met, misled) = (&mut self.met[host.0], &mut self.misled[host.0]);
        // A disk without rows may be a new one.
        *met &= !(sight.changed.boot && turn.issuance.spine().known_rows() == 0);
        if !*met && clocks.began_wrong(host) {
            // Also where this very turn is the first to hear of a peer: by then the clock was trusted.
            let began = world.host(host).running().map(|boot| boot.at);
            *misled |= began.is_some_and(|began| began.after(world.host(host).true_time_min(grace)) <= at);
        }
        // A node that it hears may not hear it, and then sends it nothing.
        let members = turn.holdings.heard.iter().filter_map(|id| world.peer(id));
        let is_in_touch =
            members.flat_map(|member| world.hosts_of(member)).any(|other| world.would_answer(host, *other));
        let since = &mut self.in_touch_since[host.0];
        *since = is_in_touch.then_some(since.unwrap_or(at));
        // A member is a peer once it has sent something about the issuance: it has to know this node, and to answer its pull.
        let answered_within = || {
            strange_for(&world.history_without_document(at), true)
                .saturating_add(world.frame_delay_max().saturating_mul(2))
        };
        *met = *met || since.is_some_and(|since| at.since(since) >= answered_within());
        if !*met && clocks.began_wrong(host) {
            return true;
        }
        if *misled && clocks.most_are_right(world) {
            let told = world
                .quiet_since()
                .map(|quiet| quiet.after(time_told_within(&world.history_without_document(at))));
            *misled = told.is_none_or(|told| at <= told);
        }
        *misled
    }
}

/// Whether a host can learn the time: most of the clocks that it hears are right, or most of those that one of its peers hears.
fn can_be_told<S: Subject>(sight: &Sight<'_, S>) -> bool {
    let (world, clocks) = (sight.world, sight.tracker.clocks());
    let peers = |node: HostIx| {
        let in_view = sight.tracker.host(node).view.iter().flat_map(|peer| world.hosts_of(*peer));
        in_view.copied().filter(move |other| world.would_answer(node, *other))
    };
    let hears_most_right = |node: HostIx| {
        let (right, heard) = peers(node)
            .chain([node])
            .fold((0, 0), |(right, heard), clock| (right + usize::from(clocks.is_right(clock)), heard + 1));
        right > 1 && right * 2 > heard
    };
    clocks.most_are_right(world)
        && (hears_most_right(sight.look.host) || peers(sight.look.host).any(hears_most_right))
}

impl Oracle for SealsBySaneClock {
    const RULE: Rule = Rule {
        name: "seals_by_sane_clock",
        invariant: "no node seals a row far ahead of true time, except a node without peers that started with a wrong clock",
        why: "A row from the future raises the tip, and nobody can seal below it: one clock an hour ahead would stop \
         all issuance for an hour.",
        source: "src/core/spec/issuance.md, The present",
        liveness: false,
    };
    const WHEN: When = When::Turn;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let Some(turn) = sight.turn() else { return Ok(()) };
        let config = turn.issuance.config();
        let sealing = |event: &IssuanceEvent| {
            if let IssuanceEvent::Sealing { window, .. } = event { Some(*window) } else { None }
        };
        let (host, clocks) = (sight.look.host, sight.tracker.clocks());
        let window = turn.events().find_map(sealing);
        let by_wrong_clock = window.filter(|_| !clocks.is_right(host));
        self.misled[host.0] |=
            by_wrong_clock.is_some_and(|window| self.follows_wrong_rows(sight, &turn, window));
        if self.is_excused(sight, &turn) || clocks.outvoted() {
            self.highest_wrong = self.highest_wrong.max(by_wrong_clock);
            return Ok(());
        }
        let Some(window) = window else { return Ok(()) };
        let now = true_window(config, sight.look.at);
        let latest = clocks.latest_sealable(sight.host(), config, sight.look.at);
        if window <= latest {
            return Ok(());
        }
        Err(Broken::new(
            vec![sight.name()],
            format!("{} seals window {window}", sight.name()),
            format!("the current window is {now}, and none later than {latest} may be sealed"),
        ))
    }
}

#[cfg(test)]
mod tests {
    use firedrill_core::facts::Facts;
    use firedrill_core::id::Incarnation;
    use firedrill_core::io::Event;
    use firedrill_core::issuance::event::IssuanceEvent;
    use firedrill_core::time::Instant;
    use firedrill_core::wire::message::Addr;

    use super::true_window;
    use crate::oracles::testing::{Bench, mint, node_id, sealing};

    /// What a row fires that is so many windows ahead of true time, three seconds after its node has met a peer.
    fn fires(ahead: u64, starts_ms_ahead: i64, met_at_ms: Option<u64>) -> Option<&'static str> {
        let issuance = mint("a", vec![]);
        let at_ms = met_at_ms.unwrap_or(3) + 3_000;
        let now = true_window(issuance.config(), Instant::from_micros(at_ms * 1_000)).0;
        let mut bench = Bench::new(&["a", "b"]);
        bench.turn_off_all(&["sealed_by_issuer", "seals_caught_up", "seals_above_tip", "late_round"]);
        bench.wall_ms += starts_ms_ahead;
        bench.take(0, 2, issuance).unwrap();
        if let Some(met_at_ms) = met_at_ms {
            let (id, addr, incarnation) = (node_id("b"), Addr::default(), Incarnation(1000));
            bench
                .events(0, met_at_ms, &[Event::MemberUp { id, addr, incarnation, facts: Facts::default() }])
                .unwrap();
            bench.events(0, met_at_ms, &[Event::Issuance(IssuanceEvent::ClockConfirmed {})]).unwrap();
        }
        bench.events(0, at_ms, &[sealing(now + ahead, 0)]).err().map(|told| told.oracle)
    }

    #[test]
    fn a_row_far_ahead_of_true_time_fires() {
        for met in [None, Some(3)] {
            assert_eq!(fires(60, 0, met), None);
            assert_eq!(fires(120, 0, met), Some("seals_by_sane_clock"));
        }
    }

    #[test]
    fn a_node_without_peers_goes_by_the_clock_that_it_started_with() {
        assert_eq!(fires(5_000, 3_600_000, None), None);
        assert_eq!(fires(5_000, 3_600_000, Some(3)), Some("seals_by_sane_clock"));
        assert_eq!(
            fires(5_000, 3_600_000, Some(60_000)),
            None,
            "it has trusted its clock, and hears of others only now"
        );
    }
}
