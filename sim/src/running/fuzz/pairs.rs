//! Drills of two faults: a second strike during the first, in the recovery from it, or after more work.
//!
//! A *fault* is a verb on one service, and a *pair* is two faults in order. Their points, victims and durations come from the whole
//! [space](super::space).
//!
//! A campaign may begin at any seed, so no pair can be the first. Likely pairs come more often instead, and a share of the drills goes
//! through all pairs in turn.

use std::time::Duration;

use firedrill_world::HostIx;

use super::backend::Backend;
use super::episode::{Episode, MILLISECOND};
use super::planner::Planner;
use super::rota::Rota;
use super::schedule::prime_from;
use super::services::Role;
use super::space::{Place, Strike, weight};
use crate::model::scenario::{Facility, FaultKind, FaultPair, Start, StepIx, Target, Trigger, Verb, VerbId};

/// One drill in this many goes through all pairs in turn. The other drills draw their pair by weight.
const IN_TURN_EVERY: u64 = 4;
/// The weight of a second fault on the service of the first. One on an unrelated service has a weight of 1.
const SAME_SERVICE: u64 = 4;
/// The weight of a second fault on a service that calls the first one, or is called by it.
const RELATED_SERVICE: u64 = 2;
/// A drill of a fixed length tries its pair once in each such part of it. Elections and short leases need a few seconds.
const TRY_EVERY: Duration = Duration::from_secs(5);
/// The start of a program costs more than the rest of its drill, and the clients of a test have few retries.
const COSTLY_TRIES_MAX: u32 = 2;
/// Two faults of one kind often act like a single one, so a second fault of another kind is this many times as likely.
const OTHER_KIND: u64 = 3;
/// The shortest and longest period of a fault that comes repeatedly: from a few round trips to the usual heartbeat intervals.
const PERIOD_MS: (u64, u64) = (20, 400);

/// A verb on one service.
pub(super) struct Fault {
    verb: &'static Verb,
    /// The position of the service among the groups.
    group: usize,
    /// The hosts of that service that may get it.
    hosts: Vec<HostIx>,
}

/// When the second strike comes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Spacing {
    During,
    /// Again and again while the first lasts, as in a crash loop. That meets windows which are only milliseconds wide.
    Repeatedly,
    InRecovery,
    AfterWork,
}

/// The nearer two faults are, the less state the system has had to repair between them.
const SPACINGS: [(Spacing, u64); 3] =
    [(Spacing::During, 3), (Spacing::InRecovery, 2), (Spacing::AfterWork, 1)];

impl Rota<'_> {
    /// The faults of which pairs are made. There are none without a survey, or if a drill may have only one fault.
    pub(super) fn faults_of_pairs(self) -> Vec<Fault> {
        let has_points = self.survey.is_some() && self.backend().test().is_none_or(|rules| rules.has_points);
        if !has_points || self.tuning.intensity.is_some_and(|most| most < 2) {
            return Vec::new();
        }

        let groups = self.groups();
        let mut faults = Vec::new();
        for verb in self.possible_verbs() {
            let victims = self.victims(verb.id());
            for (position, group) in groups.iter().enumerate() {
                let hosts: Vec<HostIx> =
                    group.hosts.iter().copied().filter(|host| victims.contains(host)).collect();
                let has_effect =
                    verb.id().properties().needs != Some(Facility::Files) || self.writes_data(group);
                if !hosts.is_empty() && has_effect {
                    faults.push(Fault { verb, group: position, hosts });
                }
            }
        }
        faults
    }

    /// How many pairs there are.
    pub(crate) fn count_pairs(self) -> usize {
        self.faults_of_pairs().len().pow(2)
    }
}

impl Planner<'_> {
    /// The drill with this number among those of pairs. `None` if there are no pairs.
    pub(super) fn pair_episodes(&mut self, number: u64) -> Option<(FaultPair, Vec<Episode>)> {
        let faults = self.rota.faults_of_pairs();
        let position = self.choose_pair(&faults, number)?;
        let first = &faults[position / faults.len()];
        let second = &faults[position % faults.len()];

        let room = self.latest_start().saturating_sub(self.calm);
        let mut tries = u32::try_from(room.as_micros() / TRY_EVERY.as_micros()).unwrap_or(u32::MAX).max(1);
        if !self.may_add_faults() {
            tries = 1;
        } else if !matches!(self.backend, Backend::Machines) {
            tries = tries.min(COSTLY_TRIES_MAX);
        }

        let width = room / tries;
        let episodes =
            (0..tries).map(|index| self.try_pair(first, second, self.calm + width * index, width)).collect();
        Some((FaultPair { position, first: first.verb.name, second: second.verb.name }, episodes))
    }

    /// The position of a pair, which is `first * faults.len() + second`.
    fn choose_pair(&mut self, faults: &[Fault], number: u64) -> Option<usize> {
        let count = faults.len().pow(2);
        if count > 0 && number.is_multiple_of(IN_TURN_EVERY) {
            // A prime stride that is larger than the count reaches each position once. A third of the count keeps neighbours apart.
            let stride = prime_from(count + count / 3 + 1);
            let position = (number / IN_TURN_EVERY % count as u64) * stride % count as u64;
            return Some(usize::try_from(position).expect("it is less than a length"));
        }

        let weighted: Vec<_> =
            faults.iter().enumerate().map(|(index, fault)| (index, weight(fault.verb))).collect();
        let first = self.draw.weighted(&weighted)?;

        let groups = self.rota.groups();
        let own = &groups[faults[first].group];
        let closeness = |fault: &Fault| {
            let other = &groups[fault.group];
            let is_related = self.rota.calls(own, other) || self.rota.calls(other, own);
            if own.name == other.name {
                SAME_SERVICE
            } else if is_related {
                RELATED_SERVICE
            } else {
                1
            }
        };
        let kind_of = |fault: &Fault| fault.verb.id().properties().kind;
        let contrast = |fault: &Fault| if kind_of(fault) == kind_of(&faults[first]) { 1 } else { OTHER_KIND };

        let weighted: Vec<_> = weighted
            .into_iter()
            .map(|(index, weight)| (index, weight * closeness(&faults[index]) * contrast(&faults[index])))
            .collect();
        Some(first * faults.len() + self.draw.weighted(&weighted)?)
    }

    /// Both faults, in the part of the drill that begins at `from`.
    fn try_pair(&mut self, first: &Fault, second: &Fault, from: Duration, width: Duration) -> Episode {
        let spacing = self.any_spacing(second.verb);
        let overlaps = matches!(spacing, Spacing::During | Spacing::Repeatedly);
        let in_test = self.backend.test().is_some();

        // In a test, a fault often holds the work up, which leaves room for the second.
        let begins = self.any_time(from, if in_test { from + width } else { from + width / 4 });
        let place = self.any_place(first.verb.id(), &first.hosts, begins, &[]);
        let lasts = if overlaps && !in_test {
            self.share(width, (40, 70)).max(MILLISECOND)
        } else if in_test && !overlaps && self.draw.one_in(2).is_some() {
            // Clients that go on without the victim would be done before the second fault.
            self.moment(MILLISECOND, self.short_outage())
        } else {
            self.any_duration(first.verb.id(), width * 2 / 3)
        };
        let strike = self.any_strike(first.verb, place, lasts);

        let mut episode = Episode::default();
        let fault = self.begin_strike(&mut episode, &strike);
        if overlaps {
            if spacing == Spacing::Repeatedly {
                self.strike_repeatedly(&mut episode, &strike, second);
            } else {
                self.strike_during(&mut episode, &strike, second);
            }
            self.end_strike(&mut episode, &strike, fault);
        } else {
            self.end_strike(&mut episode, &strike, fault);
            self.strike_afterwards(&mut episode, &strike, fault, second, spacing, width);
        }
        episode
    }

    /// Adds a second strike while one of a mixed drill lasts. Its kind of fault is drawn first, so that rare kinds come as often.
    pub(super) fn add_overlapping_strike(&mut self, episode: &mut Episode, first: &Strike) {
        let kind_of = |verb: &Verb| verb.id().properties().kind;
        let own = kind_of(first.actions[0].verb);
        let mut faults = self.rota.faults_of_pairs();
        faults.retain(|fault| kind_of(fault.verb) != own);

        let kinds: Vec<_> = FaultKind::ALL
            .into_iter()
            .filter(|kind| faults.iter().any(|fault| kind_of(fault.verb) == Some(*kind)))
            .collect();
        if kinds.is_empty() {
            return;
        }
        let kind = self.draw.one_of(&kinds);

        let of_kind = faults.iter().filter(|fault| kind_of(fault.verb) == Some(kind));
        let weighted: Vec<_> = of_kind.map(|fault| (fault, weight(fault.verb))).collect();
        let second = self.draw.weighted(&weighted).expect("the kind has a fault");

        let is_first_step = episode.steps.len() == first.actions.len();
        if is_first_step && self.may_repeat(second.verb) && self.draw.one_in(2).is_some() {
            self.strike_repeatedly(episode, first, second);
        } else {
            self.strike_during(episode, first, second);
        }
    }

    fn any_spacing(&mut self, second: &Verb) -> Spacing {
        let spacing = self.draw.weighted(&SPACINGS).expect("there are spacings");
        let repeats = spacing == Spacing::During && self.may_repeat(second) && self.draw.one_in(3).is_none();
        if repeats { Spacing::Repeatedly } else { spacing }
    }

    /// Only a state machine starts fast enough for a crash loop. One step has to be the whole fault, with its restart.
    fn may_repeat(&self, verb: &Verb) -> bool {
        let is_one_step = verb.takes_for() || !verb.id().takes_down();
        matches!(self.backend, Backend::Machines) && is_one_step && self.may_add_faults()
    }

    fn strike_during(&mut self, episode: &mut Episode, first: &Strike, second: &Fault) {
        // The system may not have noticed the first fault yet, or may have adapted to it.
        let delay = if self.draw.one_in(2).is_some() {
            self.draw.span(1, 1).min(first.lasts)
        } else {
            self.share(first.lasts, (1, 90))
        };
        let timed = episode.later(delay);
        let place = self.place_after(first, second, timed, true);

        // A host that is back at once meets the first fault with its memory lost.
        let is_brief = second.verb.id().takes_down() && self.draw.one_in(4).is_none();
        let lasts =
            if is_brief { self.draw.span(1, 1) } else { self.any_duration(second.verb.id(), first.lasts) };

        let strike = self.any_strike(second.verb, place, lasts);
        let fault = self.begin_strike(episode, &strike);
        self.end_strike(episode, &strike, fault);
    }

    fn strike_repeatedly(&mut self, episode: &mut Episode, first: &Strike, second: &Fault) {
        let delay = if let Start::AfterEvent(_, delay) = first.start { delay } else { Duration::ZERO };
        let begins = episode.begins() + delay;
        let until = (begins + first.lasts).min(self.latest_start());
        let period = Duration::from_millis(self.draw.between(PERIOD_MS));
        let lasts = self.draw.span(1, 1).min(period / 2);

        let timed = episode.later(period);
        let place = self.place_after(first, second, timed, false);
        let strike = self.any_strike(second.verb, place, lasts);

        let position = episode.add(strike.start, strike.actions[0].clone(), lasts);
        let has_room = until > begins + period;

        let step = &mut episode.steps[position.0];
        step.lasts = second.verb.takes_for().then_some(lasts);
        if has_room {
            step.every = Some(period);
            step.until = Some(until);
        }
    }

    fn strike_afterwards(
        &mut self,
        episode: &mut Episode,
        first: &Strike,
        first_step: StepIx,
        second: &Fault,
        spacing: Spacing,
        width: Duration,
    ) {
        let verb = first.actions[0].verb;
        let over_after = if verb.lasts() || verb.id().takes_down() { first.lasts } else { Duration::ZERO };
        let delay = if spacing == Spacing::InRecovery {
            self.draw.span(1, 2).min(width / 8)
        } else {
            self.share(width, (10, 30))
        };

        // A step can wait for a point only from the moment of another step on. A fault that is lifted has none at its end.
        let may_wait = spacing == Spacing::InRecovery && !verb.lasts();
        let place =
            self.place_after(first, second, Start::AfterStep(first_step, over_after + delay), may_wait);

        let lasts = self.any_duration(second.verb.id(), width / 3);
        let strike = self.any_strike(second.verb, place, lasts);
        let fault = self.begin_strike(episode, &strike);
        self.end_strike(episode, &strike, fault);
    }

    /// The place of a second strike: at a reaction to the first, at a step of the usual work, or at `timed`.
    fn place_after(
        &mut self,
        first: &Strike,
        second: &Fault,
        timed: Start<Trigger>,
        may_wait: bool,
    ) -> Place {
        let verb = second.verb.id();
        if verb.properties().needs == Some(Facility::Barriers) {
            return self.any_barrier(&second.hosts, None);
        }

        let at_point = match self.draw.between((1, 4)) {
            1 | 2 if may_wait => self.any_reaction(),
            3 if may_wait => self.any_routine(verb, &second.hosts, None).map(|place| place.start),
            _ => None,
        };
        let start = at_point.unwrap_or(timed);

        let may_be_there = match &start {
            Start::AfterEvent(trigger, _) if trigger.hosts().is_empty() => {
                second.hosts.len() == self.rota.like.hosts.len()
            }
            Start::AfterEvent(trigger, _) => trigger.hosts().iter().all(|host| second.hosts.contains(host)),
            Start::At(_) | Start::AfterStep(..) => false,
        };
        let victim = self.related_victim(verb, first, &second.hosts, may_be_there);
        Place { start, victim }
    }

    /// The host at the point, the victims of the first strike, the hosts that it has left alone, or any other victim.
    fn related_victim(
        &mut self,
        verb: VerbId,
        first: &Strike,
        hosts: &[HostIx],
        may_be_there: bool,
    ) -> Target {
        let named: Vec<HostIx> = first.actions[0].args.named().collect();
        let others: Vec<HostIx> = hosts.iter().copied().filter(|host| !named.contains(host)).collect();

        let mut same = match &first.victim {
            Target::Hosts(struck) => {
                let struck: Vec<HostIx> =
                    struck.iter().copied().filter(|host| hosts.contains(host)).collect();
                if struck.is_empty() { None } else { Some(Target::Hosts(struck)) }
            }
            Target::Symbol(name) => {
                let is_allowed =
                    |role: &Role<'_>| role.name == name && role.hosts.iter().all(|host| hosts.contains(host));
                self.rota.roles(verb).iter().any(is_allowed).then(|| first.victim.clone())
            }
        };

        // The system relies on the other hosts while the first fault lasts. To take its victim down would only end that fault, but any
        // other fault does most harm to a host that already has one.
        let would_end_first = verb.takes_down() && first.actions[0].verb.lasts();
        if same.is_some() && would_end_first && self.draw.one_in(4).is_none() {
            same = None;
        }

        // A choice that is impossible falls through to a later arm.
        match (self.draw.between((1, 9)), same) {
            (1, _) if may_be_there => Target::THERE,
            (2..=5, Some(same)) => same,
            (1..=7, _) if !others.is_empty() => Target::Hosts(others),
            (8, _) if !others.is_empty() => Target::Hosts(vec![self.draw.one_of(&others)]),
            _ => {
                let host = self.draw.one_of(hosts);
                self.any_victim(verb, host)
            }
        }
    }
}
