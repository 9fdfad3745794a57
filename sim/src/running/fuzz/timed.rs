//! Random drills for a test, which may be over in milliseconds: faults begin where a run without faults has traffic.
//!
//! Every host that goes down comes back, because a test's clients have to end.

use std::time::Duration;

use firedrill_world::{HostIx, Passage, Seed};

use super::draw::{Draw, Planned, in_order, is_drawn};
use super::test_points::TestWork;
use crate::model::scenario::{Action, Dialect, DrillSpec, Facility, Step, Target, Trigger, Verb, VerbId};

/// Fewest and most faults, not counting restarts.
const FAULTS: (u64, u64) = (1, 4);
/// What the restart after a fault needs of the time limit.
const RESTART_MS: u64 = 2;

/// What the drills of one campaign are drawn from.
pub(crate) struct Timed {
    /// It gives them everything but their seeds and steps.
    pub(crate) like: DrillSpec,
    pub(crate) words: Dialect,
    /// The verbs that may be drawn.
    pub(crate) verbs: Vec<&'static Verb>,
    /// The hosts that may be killed, paused and the like. Links of the others are still cut.
    pub(crate) targets: Vec<HostIx>,
    /// The most faults of a drill, if the test sets that.
    pub(crate) intensity: Option<u64>,
    /// The packets of a run without faults.
    pub(crate) traffic: Vec<Passage>,
    /// The calls of that run.
    pub(crate) work: TestWork,
    /// When the last client of that run ended.
    pub(crate) end: Duration,
    /// Whether faults have to end by the time limit of `like`.
    pub(crate) is_limited: bool,
}

impl Timed {
    /// The verbs that have something to act on.
    pub(crate) fn possible(words: &Dialect, hosts: usize, targets: usize) -> Vec<&'static Verb> {
        let has_object = |verb: &Verb| if verb.id().harms_host() { targets > 0 } else { hosts > 1 };
        words.verbs.iter().copied().filter(|verb| is_drawn(verb, words) && has_object(verb)).collect()
    }

    /// Leaves out the verbs that need what no host uses. Only a drill that `aims` can wait for a barrier.
    pub(crate) fn without_idle_verbs(mut self, aims: bool) -> Self {
        let has_effect = |verb: &&Verb| {
            let is_possible = aims || verb.id().properties().needs != Some(Facility::Barriers);
            is_possible && self.users(verb).is_none_or(|users| !users.is_empty())
        };
        self.verbs = self.verbs.iter().copied().filter(has_effect).collect();
        self
    }

    /// The hosts on which a verb can have an effect, if it needs a facility.
    pub(super) fn users(&self, verb: &Verb) -> Option<Vec<HostIx>> {
        let facility = verb.id().properties().needs?;
        let all: Vec<HostIx> = (0..self.like.hosts.len()).map(HostIx).collect();
        Some(self.work.users(facility, if verb.id().harms_host() { &self.targets } else { &all }))
    }

    pub(crate) fn draw(&self, seed: u64) -> DrillSpec {
        let mut draw = Draw { rng: Seed::from_u64(seed).fork("fuzz").rng(), words: &self.words };
        let (mut planned, mut delay_ms): (Vec<Planned>, _) = (Vec::new(), 0);
        for _ in 0..self.count(&mut draw) {
            let kill = self.find(VerbId::Kill);
            let verb = kill.filter(|_| draw.one_in(4).is_some()).unwrap_or_else(|| draw.one_of(&self.verbs));
            let (packet, at_ms) = self.moment(delay_ms, &mut draw);
            let (at_ms, lasts_ms) = self.fit(at_ms, millis(draw.span(10, 2)));
            delay_ms += lasts_ms;
            let action = draw.action(verb, self.like.hosts.len());
            let action = self.aim(action, packet, &mut draw);
            if let Some(restart) = self.words.find(VerbId::Restart).filter(|_| verb.id().may_take_down()) {
                let target = Target::Hosts(action.args.hosts("target").to_vec());
                planned.push((at_ms + lasts_ms + 1, None, Action::new(restart).with("target", target)));
            }
            planned.push((at_ms, verb.lasts().then_some(lasts_ms), action));
        }
        let end_ms = planned.iter().map(|(at_ms, lasts_ms, _)| at_ms + lasts_ms.unwrap_or(0) + 1).max();
        self.drill(seed, in_order(planned), end_ms.unwrap_or(0))
    }

    pub(super) fn find(&self, id: VerbId) -> Option<&'static Verb> {
        self.verbs.iter().copied().find(|verb| verb.id() == id)
    }

    /// The number of faults in a drill.
    pub(super) fn count(&self, draw: &mut Draw<'_>) -> u64 {
        let range = self.intensity.map_or(FAULTS, |most| (most.div_ceil(2), most));
        let has_no_room = self.is_limited && millis(self.like.time_limit) <= RESTART_MS;
        if self.verbs.is_empty() || has_no_room { 0 } else { draw.between(range) }
    }

    /// When a fault begins, and the packet that it aims at. The faults so far may have held the test up by `delay_ms`.
    pub(super) fn moment(&self, delay_ms: u64, draw: &mut Draw<'_>) -> (Option<Passage>, u64) {
        let packet =
            (!self.traffic.is_empty() && draw.one_in(4).is_none()).then(|| draw.one_of(&self.traffic));
        let at_ms = match packet {
            Some(packet) => (packet.sent.as_micros() / 1_000 + draw.between((0, 2))).saturating_sub(1),
            None => draw.between((0, millis(self.end))),
        };
        (packet, at_ms + draw.one_of(&[0, delay_ms, delay_ms / 2]))
    }

    /// The start and the length of a fault, moved into the time limit if that binds.
    pub(super) fn fit(&self, at_ms: u64, lasts_ms: u64) -> (u64, u64) {
        if !self.is_limited {
            return (at_ms, lasts_ms);
        }

        let room_ms = millis(self.like.time_limit) - RESTART_MS;
        let at_ms = at_ms % room_ms;
        (at_ms, lasts_ms.min(room_ms - at_ms))
    }

    pub(super) fn drill(&self, seed: u64, steps: Vec<Step<Trigger>>, end_ms: u64) -> DrillSpec {
        let end = if self.is_limited { Duration::ZERO } else { Duration::from_millis(end_ms) };
        DrillSpec {
            name: format!("seed-{seed}"),
            about: format!("Drawn from seed {seed}."),
            seed,
            time_limit: self.like.time_limit.max(end),
            steps,
            expects: Vec::new(),
            fails: None,
            campaign: None,
            ..self.like.clone()
        }
    }

    /// Points a fault at the link of a packet, or at one of its ends.
    pub(super) fn aim(&self, action: Action, packet: Option<Passage>, draw: &mut Draw<'_>) -> Action {
        let one = |host| Target::Hosts(vec![host]);
        if let Some(users) = self.users(action.verb) {
            return action.with("target", one(draw.one_of(&users)));
        }
        if action.verb.id().harms_host() {
            let end = packet.map(|packet| draw.one_of(&[packet.from, packet.to]));
            let target = match end.filter(|end| self.targets.contains(end)) {
                _ if draw.one_in(6).is_some() => Target::Hosts(self.targets.clone()),
                Some(end) => one(end),
                None => one(draw.one_of(&self.targets)),
            };
            return action.with("target", target);
        }
        match packet.filter(|packet| packet.from != packet.to && action.args.0.contains_key("from")) {
            Some(packet) => action.with("from", one(packet.from)).with("to", one(packet.to)),
            None => action,
        }
    }
}

pub(super) fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
