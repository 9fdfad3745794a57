//! The steps by which a drill puts one service into one [situation](super::situations).

use std::cmp::Reverse;
use std::time::Duration;

use firedrill_world::HostIx;

use super::activity::Routine;
use super::aimed::{Aim, Episode};
use super::draw::{GOES_DOWN, at};
use super::rota::Pair;
use super::situations::{Course, Replicas};
use super::survey::Phase;
use super::timing::Slot;
use crate::model::ordering::OrderByKey;
use crate::model::scenario::{Action, Breakpoint, Operation, Start, Step, StepIx, Target, Trigger, Value};

const MILLISECOND: Duration = Duration::from_millis(1);
/// A supervisor restarts a program after a second, and a step that waits for its recovery has to be armed before that.
const BEFORE_SUPERVISOR: Duration = Duration::from_millis(900);
/// The number of messages in which a client usually authenticates and subscribes.
const HANDSHAKE_MESSAGES: u64 = 4;

/// The steps of one strike. Each counts from the one before it.
#[derive(Default)]
struct Strike(Vec<Step<Trigger>>);

impl Strike {
    fn add(&mut self, start: Start<Trigger>, action: Action, lasts: Duration) {
        let lasts = action.verb.lasts().then_some(lasts.max(MILLISECOND));
        self.0.push(Step { start, lasts, ..at(Duration::ZERO, action) });
    }

    fn later(&self, delay: Duration) -> Start<Trigger> {
        Start::AfterStep(
            StepIx(self.0.len().checked_sub(1).expect("a strike begins with a moment of its own")),
            delay,
        )
    }

    fn into_episode(self) -> Option<Episode> {
        let first = self.0.first()?;
        let begins = if let Start::At(at) = first.start { at } else { Breakpoint::of_step(first)?.from? };
        Some((begins, self.0))
    }
}

impl Aim<'_> {
    /// One episode for each slot. `round` counts how often earlier seeds have had this pair.
    pub(super) fn strikes(&mut self, pair: &Pair, slots: &[Slot], round: u64) -> Vec<Episode> {
        assert!(!pair.hosts.is_empty(), "the rota gives no turn to a pair without targets");

        self.activity = self.survey.activity_of(&pair.hosts);

        let mut episodes = Vec::new();
        for &slot in slots {
            let mut strike = Strike::default();
            match pair.situation.course {
                Course::AtWork | Course::AgainInRecovery | Course::ThenPowerLoss | Course::DuringStart => {
                    self.during_work(&mut strike, pair, slot, round)
                }
                Course::FirstStart => self.during_first_start(&mut strike, pair, slot),
                Course::RequestInFlight | Course::AgainInHandshake => {
                    self.lose_request(&mut strike, pair, slot)
                }
                Course::ReplyInFlight => self.lose_reply(&mut strike, pair, slot),
                Course::WithoutLoad => self.without_load(&mut strike, pair, slot),
                Course::LoseBusiest | Course::LoseOthers => self.lose_members(&mut strike, pair, slot),
            }
            episodes.extend(strike.into_episode());
        }
        episodes
    }

    /// Adds the fault of a pair, with the restart that it may need.
    fn fault(
        &mut self,
        strike: &mut Strike,
        pair: &Pair,
        start: Start<Trigger>,
        target: Target,
        lasts: Duration,
    ) {
        let action = (pair.situation.values)(Action::new(pair.verb), &mut self.draw);
        strike.add(start, self.aimed_at(action, target), lasts);

        if GOES_DOWN.contains(&pair.verb.name) {
            self.restart(strike, Target::DOWN, lasts);
        }
    }

    fn restart(&self, strike: &mut Strike, target: Target, delay: Duration) {
        let Some(restart) = self.draw.words.verb("restart") else { return };

        // To restart a host by name cuts its power.
        let allowed = self.hosts(restart);
        if target.hosts().iter().all(|host| allowed.contains(host)) {
            strike.add(strike.later(delay), Action::new(restart).with("target", target), Duration::ZERO);
        }
    }

    fn during_work(&mut self, strike: &mut Strike, pair: &Pair, slot: Slot, round: u64) {
        let course = pair.situation.course;
        let start = self.at_work(&pair.hosts, slot);
        let target = self.victim(pair, &start, slot, round);

        let comes_again = comes_again(course, slot);
        let lasts = if comes_again { slot.lasts.min(BEFORE_SUPERVISOR) } else { slot.lasts };
        self.fault(strike, pair, start, target.clone(), lasts);

        if comes_again {
            self.during_recovery(strike, pair, target.hosts(), lasts);
        } else if course == Course::DuringStart {
            let delay = self.share(lasts, (0, 15));
            self.restart(strike, target, delay);
        } else if course == Course::ThenPowerLoss {
            let mut delay = Duration::ZERO;
            if ends_in_power_loss(course, slot) && target.symbol().is_none() {
                delay = self.share(lasts, (50, 99));
                self.restart(strike, target, delay);
            }

            // The program may have given up.
            let elapsed = if strike.0.len() > 1 { delay } else { Duration::ZERO };
            self.restart(strike, Target::DOWN, lasts - elapsed + MILLISECOND);
        }
    }

    fn victim(&mut self, pair: &Pair, start: &Start<Trigger>, slot: Slot, round: u64) -> Target {
        let in_turn =
            |turn: u64| pair.hosts[usize::try_from(turn % pair.hosts.len() as u64).unwrap_or_default()];
        let host = match pair.situation.replicas {
            Replicas::All => return Target::Hosts(pair.hosts.clone()),
            Replicas::One => return Target::Hosts(vec![in_turn(round)]),
            Replicas::Machine
                if !pair.volume_sharers.is_empty() && !comes_again(pair.situation.course, slot) =>
            {
                let mut hosts = [&pair.hosts[..], &pair.volume_sharers].concat();
                hosts.sort_unstable();
                hosts.dedup();
                return Target::Hosts(hosts);
            }
            Replicas::Varying | Replicas::RoleHolder | Replicas::Machine => {
                in_turn(round + u64::from(slot.index))
            }
        };

        // The steps that follow have to name the same hosts.
        let course = pair.situation.course;
        let needs_names = comes_again(course, slot) || ends_in_power_loss(course, slot);
        let mut roles = self.roles(pair.verb);
        roles.retain(|role| role.hosts.iter().all(|host| pair.hosts.contains(host)));
        let watched = if let Start::AfterEvent(trigger, _) = start { trigger.hosts() } else { Vec::new() };
        let is_own_call = !watched.is_empty() && watched.iter().all(|host| pair.hosts.contains(host));

        let choice = self.draw.between((1, 6));
        let wants_role = matches!(choice, 2 | 3) || pair.situation.replicas == Replicas::RoleHolder;
        if wants_role && !roles.is_empty() && !needs_names {
            return Target::Symbol(self.draw.one_of(&roles).name.clone().into());
        }

        match choice {
            1 => Target::Hosts(pair.hosts.clone()),
            2..=5 if is_own_call && watched.len() == 1 => Target::Hosts(watched),
            2..=5 if is_own_call && !needs_names => Target::THERE,
            _ => Target::Hosts(vec![host]),
        }
    }

    fn during_recovery(&mut self, strike: &mut Strike, pair: &Pair, hosts: &[HostIx], lasts: Duration) {
        let (start, host) = match self.at_start(Phase::Recovery, hosts) {
            Some((breakpoint, host)) => (self.hit(breakpoint), host),
            None => (strike.later(self.share(lasts, (1, 50))), self.draw.one_of(hosts)),
        };
        self.fault(strike, pair, start, Target::Hosts(vec![host]), lasts);
    }

    fn during_first_start(&mut self, strike: &mut Strike, pair: &Pair, slot: Slot) {
        let (start, host) = match self.at_start(Phase::Boot, &pair.hosts) {
            Some((breakpoint, host)) => {
                (self.hit(Breakpoint { from: Some(Duration::ZERO), ..breakpoint }), host)
            }
            None => (Start::At(self.share(self.calm, (1, 20))), self.draw.one_of(&pair.hosts)),
        };

        let lasts = slot.lasts.min(BEFORE_SUPERVISOR);
        self.fault(strike, pair, start, Target::Hosts(vec![host]), lasts);
        self.during_recovery(strike, pair, &[host], lasts);
    }

    fn lose_request(&mut self, strike: &mut Strike, pair: &Pair, slot: Slot) {
        let request = self.request_to(&pair.hosts);
        strike.add(self.after(request, Duration::ZERO, slot), reset(pair, request), Duration::ZERO);
        if pair.situation.course != Course::AgainInHandshake {
            return;
        }

        let Some(request) = request else {
            return strike.add(strike.later(self.draw.span(1, 2)), reset(pair, None), Duration::ZERO);
        };

        // A subscriber sends nothing but its handshake, so it has no routine.
        let sends = self
            .survey
            .points
            .iter()
            .filter(|point| point.operation == Operation::Send && point.object == request.object);
        let callers: Vec<usize> = sends.flat_map(|point| &point.seen).map(|(host, _)| *host).collect();
        let breakpoint = Breakpoint {
            operation: Operation::Send,
            object: request.object.clone(),
            nth: u64::from(slot.index) % HANDSHAKE_MESSAGES + 1,
            from: None,
            on: vec![self.draw.one_of(&callers)],
        };
        strike.add(
            Start::AfterEvent(Trigger::Breakpoint(breakpoint), Duration::ZERO),
            reset(pair, Some(request)),
            Duration::ZERO,
        );
    }

    fn lose_reply(&mut self, strike: &mut Strike, pair: &Pair, slot: Slot) {
        let request = self.request_to(&pair.hosts);
        let cut = self
            .draw
            .words
            .verb("cut")
            .filter(|cut| pair.hosts.iter().all(|host| self.hosts(cut).contains(host)));

        // A service that syncs has carried out a write, and those replies matter most.
        let mut syncs = self.activity.of_hosts(&pair.hosts);
        syncs.retain(|routine| routine.operation == Operation::Sync);
        let sync = self.routine(&syncs);

        let start = match (request, cut) {
            (Some(request), Some(cut)) if sync.is_none() || slot.index % 3 == 2 => {
                let start = self.after(Some(request), Duration::ZERO, slot);
                let drops_replies = Action::new(cut)
                    .with("from", Target::Hosts(pair.hosts.clone()))
                    .with("to", Target::THERE);
                let lasts = self.share(request.latency, (150, 200)).min(slot.lasts) + MILLISECOND * 20;
                strike.add(start, drops_replies, lasts);

                // The caller has to get the reset, but no retransmission of the reply.
                strike.later(lasts + MILLISECOND)
            }
            (Some(request), None) if sync.is_none() => {
                self.after(Some(request), request.latency * 9 / 10, slot)
            }
            _ => self.after(sync, Duration::ZERO, slot),
        };
        strike.add(start, reset(pair, request), Duration::ZERO);
    }

    fn without_load(&mut self, strike: &mut Strike, pair: &Pair, slot: Slot) {
        let Some((stack, pause)) = self.stack.zip(self.draw.words.verb("pause")) else { return };
        let clients: Vec<HostIx> = stack.client_programs().flat_map(|client| client.hosts.clone()).collect();

        // Shortly before its next request, a client has none outstanding.
        let routines = self.activity.of_hosts(&clients);
        let request = routines.into_iter().find(|routine| routine.operation == Operation::Send);
        let start =
            self.after(request, request.map_or(Duration::ZERO, |request| request.period * 9 / 10), slot);
        strike.add(start, Action::new(pause).with("target", Target::Hosts(clients)), slot.lasts);

        // Most of the quiet time comes afterwards, for heartbeats and idle timers to notice.
        let start = strike.later(self.share(slot.lasts, (2, 5)));
        let lasts = self.share(slot.lasts, (2, 8));
        self.fault(strike, pair, start, Target::Hosts(pair.hosts.clone()), lasts);
    }

    fn lose_members(&mut self, strike: &mut Strike, pair: &Pair, slot: Slot) {
        let Some(service) = self.stack.and_then(|stack| stack.service_of(pair.hosts[0])) else { return };
        let answers = |host: &HostIx| -> u64 {
            let routines = self.activity.of_hosts(&[*host]);
            routines
                .iter()
                .filter(|routine| routine.operation == Operation::Answer)
                .map(|routine| routine.count)
                .sum()
        };

        let mut left = pair.hosts.clone();
        left.order_by_key(|host| Reverse(answers(host)));
        let busiest = left.remove(0);

        let mut lost = Vec::new();
        if pair.situation.course == Course::LoseBusiest || left.is_empty() {
            lost.push(busiest);
        }
        while lost.len() < service.may_lose && !left.is_empty() {
            lost.push(left.remove(self.draw.host(left.len()).0));
        }
        lost.sort_unstable();

        let start = self.at_work(&pair.hosts, slot);
        strike.add(start, Action::new(pair.verb).with("target", Target::Hosts(lost)), Duration::ZERO);
    }
}

fn comes_again(course: Course, slot: Slot) -> bool {
    course == Course::AgainInRecovery && slot.index % 2 == 1
}

/// A restart would hide what the fault did to the program's memory, so the first of several strikes has none.
fn ends_in_power_loss(course: Course, slot: Slot) -> bool {
    course == Course::ThenPowerLoss && (slot.index > 0 || slot.count == 1)
}

/// Resets the connections that carry such requests. Those that the service itself has opened stay, so it can finish its work.
fn reset(pair: &Pair, request: Option<&Routine>) -> Action {
    let port = request.and_then(|request| request.object.parse().ok());
    Action::new(pair.verb)
        .with("target", Target::Hosts(pair.hosts.clone()))
        .with_some("port", port.map(Value::Count))
}
