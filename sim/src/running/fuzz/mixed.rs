//! Mixed drills: a few episodes from the whole [space](super::space), each a fault and further faults during its recovery.
//!
//! Each seed draws from a few kinds of fault of its own, as one kind often hides what another would show.

use std::time::Duration;

use firedrill_world::HostIx;

use super::backend::Backend;
use super::draw::millis;
use super::episode::Episode;
use super::planner::Planner;
use super::space::{Place, weight};
use super::survey::Phase;
use crate::model::scenario::{
    Action, Breakpoint, DrillSpec, SEEDS_A_BOOT, Start, StepIx, Target, Verb, VerbId,
};

/// Fewest and most episodes.
const EPISODES: (u64, u64) = (2, 5);
/// Fewest and most episodes of a test, whose clients often have few retries.
const EPISODES_OF_TEST: (u64, u64) = (1, 4);
/// A long test gets up to one more episode for each such part of its run, and up to this many more in all.
const ROOM_PER_EPISODE_MS: u64 = 2_000;
const EXTRA_EPISODES_MAX: u64 = 8;
/// Fewest and most kinds of fault that a seed has.
const KINDS: (u64, u64) = (1, 3);
/// How many faults follow each other in a recovery at most.
const STRIKES_MAX: u64 = 3;
/// In each group of seeds that shares a boot, this many at the end boot by themselves, with faults during the boot.
const BOOT_SEEDS: u64 = 2;

/// Whether a drill's first fault comes while its programs start for the first time. The set-up of a stack has no faults.
pub(super) fn strikes_boot(drill: &DrillSpec) -> bool {
    !drill.has_setup() && drill.seed % SEEDS_A_BOOT >= SEEDS_A_BOOT - BOOT_SEEDS
}

impl Planner<'_> {
    /// `causes` are the moments at which the drill runs a command. Calls that are otherwise rare tend to follow a command.
    pub(super) fn mixed_episodes(&mut self, mut causes: Vec<Duration>) -> Vec<Episode> {
        let verbs: Vec<_> = self.rota.possible_verbs().into_iter().map(|verb| (verb, weight(verb))).collect();
        let kinds: Vec<&'static Verb> =
            (0..self.draw.between(KINDS)).filter_map(|_| self.draw.weighted(&verbs)).collect();
        if kinds.is_empty() {
            return Vec::new();
        }

        let mut episodes = Vec::new();
        if strikes_boot(self.rota.like) {
            episodes.extend(self.in_boot(&kinds));
        }

        for _ in 0..self.count_episodes() {
            let verb = self.draw.one_of(&kinds);
            let mut begins = self.any_time(self.calm, self.latest_start());

            // A test that waits for a fault to end does its remaining work that much later.
            if self.backend.test().is_some() && !episodes.is_empty() && self.draw.one_in(3).is_some() {
                begins += episodes[episodes.len() - 1].steps[0].lasts.unwrap_or_default();
            }

            let place = self.any_place(verb.id(), &self.rota.victims(verb.id()), begins, &causes);
            let episode = self.mixed_episode(verb, place, &kinds);
            causes.push(episode.begins());
            episodes.push(episode);
        }

        // A cluster has to serve with a minority down. The drill gets a last restart if more may be missing.
        if let Backend::Machines = self.backend
            && self.draw.one_in(4).is_some()
            && let Some(last) = episodes.iter_mut().max_by_key(|episode| episode.begins())
        {
            last.steps.pop_if(|step| step.action.does(VerbId::Restart));
        }
        episodes
    }

    fn count_episodes(&mut self) -> u64 {
        if let Some(most) = self.rota.tuning.intensity {
            return self.draw.between((most.div_ceil(2), most));
        }
        let Some(rules) = self.backend.test() else { return self.draw.between(EPISODES) };

        let room = if rules.has_points { millis(rules.end) / ROOM_PER_EPISODE_MS } else { 0 };
        self.draw.between(EPISODES_OF_TEST) + self.draw.between((0, room.min(EXTRA_EPISODES_MAX)))
    }

    fn in_boot(&mut self, kinds: &[&'static Verb]) -> Option<Episode> {
        let may_kill = !self.rota.victims(VerbId::Kill).is_empty();
        let kill = if may_kill { self.draw.words.find(VerbId::Kill) } else { None };
        let verb = kinds.iter().copied().find(|verb| verb.id().takes_down()).or(kill).unwrap_or(kinds[0]);
        if verb.id() == VerbId::DelayTask {
            return None;
        }

        let (breakpoint, host) = self.any_point_of_start(Phase::Boot, &self.rota.victims(verb.id()))?;
        let victim = if self.draw.one_in(3).is_some() {
            self.any_victim(verb.id(), host)
        } else {
            Target::Hosts(self.victim_in_start(&breakpoint, host))
        };
        let start = self.hit(Breakpoint { from: Some(Duration::ZERO), ..breakpoint });
        Some(self.mixed_episode(verb, Place { start, victim }, kinds))
    }

    /// A fault, and the faults during the recovery from it.
    fn mixed_episode(&mut self, verb: &'static Verb, place: Place, kinds: &[&'static Verb]) -> Episode {
        let taken_down: Vec<HostIx> = match &place.start {
            _ if !verb.id().takes_down() => Vec::new(),
            Start::AfterEvent(trigger, _) if place.victim == Target::THERE => trigger.hosts(),
            Start::At(_) | Start::AfterStep(..) | Start::AfterEvent(..) => place.victim.hosts().to_vec(),
        };
        let begins = match &place.start {
            Start::At(at) => Some(*at),
            Start::AfterEvent(trigger, _) => trigger.breakpoint().and_then(|breakpoint| breakpoint.from),
            Start::AfterStep(..) => None,
        };
        let left = self.horizon.saturating_sub(begins.expect("the first place of an episode has a moment"));

        let mut episode = Episode::default();
        self.add_mixed_strike(&mut episode, verb, place, left);

        for _ in 0..STRIKES_MAX {
            let verb = if self.draw.one_in(3).is_some() { self.draw.one_of(kinds) } else { verb };
            let mut hosts = self.rota.victims(verb.id());
            hosts.retain(|host| taken_down.contains(host) && verb.id() != VerbId::DelayTask);

            let Some((breakpoint, host)) = self.any_point_of_start(Phase::Recovery, &hosts) else { break };
            if self.draw.one_in(2).is_none() {
                break;
            }

            let victim = Target::Hosts(self.victim_in_start(&breakpoint, host));
            let place = Place { start: self.hit(breakpoint), victim };
            self.add_mixed_strike(&mut episode, verb, place, left / 4);
        }
        episode
    }

    /// Adds a fault that is over within `left`, with its restart.
    fn add_mixed_strike(&mut self, episode: &mut Episode, verb: &'static Verb, place: Place, left: Duration) {
        let lasts = self.any_duration(verb.id(), left);
        let strike = self.any_strike(verb, place, lasts);

        let fault = self.begin_strike(episode, &strike);
        if verb.id() == VerbId::Crash {
            self.perhaps_lose_power(episode, fault, lasts / 2);
        }
        // The mixed drills of programs get their overlaps from a situation.
        let may_overlap = verb.lasts() && self.backend.is_cheap() && self.may_add_faults();
        if may_overlap && self.draw.one_in(4).is_none() {
            self.add_overlapping_strike(episode, &strike);
        }
        self.end_strike(episode, &strike, fault);
    }

    /// Now and then a machine loses power before its crashed program is back, and with it what that program had not synced.
    fn perhaps_lose_power(&mut self, episode: &mut Episode, crash: StepIx, delay: Duration) {
        let crashed = episode.steps[crash.0].action.args.hosts("target");
        let mut hosts = self.rota.victims(VerbId::Kill);
        hosts.retain(|host| crashed.contains(host));

        if let Some(kill) = self.draw.words.find(VerbId::Kill)
            && !hosts.is_empty()
            && self.draw.one_in(4).is_some()
        {
            let action = Action::new(kill).with("target", Target::Hosts(hosts));
            episode.add(Start::AfterStep(crash, delay), action, Duration::ZERO);
        }
    }
}
