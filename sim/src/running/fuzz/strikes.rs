//! The steps by which a drill puts one service into one [situation](super::situations).

use std::cmp::Reverse;
use std::time::Duration;

use firedrill_world::HostIx;

use super::activity::Routine;
use super::ageing::AgedTurn;
use super::aimed::{Aim, Episode};
use super::draw::{GONE_AFTER, at};
use super::rota::Pair;
use super::settings::HostSettings;
use super::situations::{Course, Replicas};
use super::survey::Phase;
use super::timing::Slot;
use crate::model::file::Table;
use crate::model::ordering::OrderByKey;
use crate::model::record::FirstStart;
use crate::model::scenario::{
    Action, Breakpoint, CallFilter, Operation, Start, Step, StepIx, Target, Trigger, Value, VerbId,
};

const MILLISECOND: Duration = Duration::from_millis(1);
/// A supervisor restarts a program after a second, and a step that waits for its recovery has to be armed before that.
const BEFORE_SUPERVISOR: Duration = Duration::from_millis(900);
/// How many starts in a row a drill interrupts in its set-up.
const INTERRUPTED_STARTS: u64 = 8;
/// The number of messages in which a client usually authenticates and subscribes.
const HANDSHAKE_MESSAGES: u64 = 4;
/// During a long silence, clients work for a moment at these intervals. Pools notice a dead connection only when they use it.
const CLIENTS_WORK_EVERY: Duration = Duration::from_secs(120);
const CLIENTS_WORK: Duration = Duration::from_secs(3);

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

/// The strikes of one drill.
#[derive(Default)]
pub(super) struct Strikes {
    pub(super) episodes: Vec<Episode>,
    /// As in [`Purpose`](crate::model::scenario::Purpose).
    pub(super) points: Vec<(Breakpoint, usize)>,
}

impl Strikes {
    fn add(&mut self, strike: Strike, position: Option<usize>) {
        let breakpoint = strike.0.first().and_then(Breakpoint::of_step).cloned();
        self.points.extend(breakpoint.zip(position));
        self.episodes.extend(strike.into_episode());
    }
}

impl<'a> Aim<'a> {
    /// One episode for each slot. `round` counts how often earlier seeds have had this pair.
    pub(super) fn strikes(&mut self, pair: &Pair, slots: &[Slot<'a>], round: u64) -> Strikes {
        assert!(!pair.hosts.is_empty(), "the rota gives no turn to a pair without targets");

        self.activity = self.survey.activity_of(&pair.hosts);

        let mut strikes = Strikes::default();
        for &slot in slots {
            let mut strike = Strike::default();
            match pair.situation.course {
                Course::AtWork | Course::AgainInRecovery | Course::ThenPowerLoss | Course::DuringStart => {
                    self.during_work(&mut strike, pair, slot, round)
                }
                Course::FirstStart if self.drill.has_setup() => self.in_setup(&mut strike, pair),
                Course::FirstStart => self.during_first_start(&mut strike, pair, slot),
                Course::RequestInFlight | Course::ReplyInFlight => self.lose_message(&mut strike, pair, slot),
                Course::AgainInHandshake => self.break_reconnect(&mut strike, pair, slot),
                Course::WithoutLoad => self.without_load(&mut strike, pair, slot),
                Course::Silence => self.silence(&mut strike, pair, slot),
                Course::LoseBusiest | Course::LoseOthers => self.lose_members(&mut strike, pair, slot),
                Course::Aged | Course::Procedure => unreachable!("such a drill has no slots"),
            }
            strikes.add(strike, slot.mark.position);
        }
        strikes
    }

    /// The only strike of an aged drill.
    pub(super) fn strike_when_aged(&mut self, pair: &Pair, turn: AgedTurn<'_>) -> Strikes {
        let AgedTurn { position, moment, fate } = turn;
        let start = Start::AfterEvent(Trigger::Breakpoint(moment.breakpoint.clone()), moment.delay);

        let hosts = if pair.volume_sharers.is_empty() { vec![moment.host] } else { with_sharers(pair) };

        let mut settings = (0..).map(HostIx).zip(HostSettings::of_all(self.drill));
        let has_own_fate = settings.any(|(host, settings)| hosts.contains(&host) && settings.sets_power_loss);
        let fate = fate.filter(|_| pair.verb.id() == VerbId::Kill && !has_own_fate);

        let mut strike = Strike::default();
        self.fault(&mut strike, pair, start, Target::Hosts(hosts), GONE_AFTER);

        let restart = strike.0.iter_mut().find(|step| step.action.does(VerbId::Restart));
        if let Some((restart, fate)) = restart.zip(fate) {
            let config = Table::parse(&format!("power_loss = '{fate}'")).expect("this is a table");
            restart.action = restart.action.clone().with("config", Value::Config(config));
        }

        let mut strikes = Strikes::default();
        strikes.add(strike, Some(position));
        strikes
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

        if pair.verb.id().takes_down() {
            self.restart(strike, Target::DOWN, lasts);
        }
    }

    fn restart(&self, strike: &mut Strike, target: Target, delay: Duration) {
        let Some(restart) = self.draw.words.find(VerbId::Restart) else { return };

        // To restart a host by name cuts its power.
        let allowed = self.hosts(restart);
        if target.hosts().iter().all(|host| allowed.contains(host)) {
            strike.add(strike.later(delay), Action::new(restart).with("target", target), Duration::ZERO);
        }
    }

    fn during_work(&mut self, strike: &mut Strike, pair: &Pair, slot: Slot<'a>, round: u64) {
        let course = pair.situation.course;
        let mut start = self.at_point(slot);
        let target = self.victim(pair, &mut start, slot, round);

        let comes_again = comes_again(pair, slot);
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

    fn victim(&mut self, pair: &Pair, start: &mut Start<Trigger>, slot: Slot<'a>, round: u64) -> Target {
        let in_turn =
            |turn: u64| pair.hosts[usize::try_from(turn % pair.hosts.len() as u64).unwrap_or_default()];
        let host = match pair.situation.replicas {
            Replicas::All => return Target::Hosts(pair.hosts.clone()),
            Replicas::One => return Target::Hosts(vec![in_turn(round)]),
            Replicas::Machine if !pair.volume_sharers.is_empty() && !comes_again(pair, slot) => {
                return Target::Hosts(with_sharers(pair));
            }
            Replicas::Varying | Replicas::RoleHolder | Replicas::Machine => {
                in_turn(round + u64::from(slot.index))
            }
        };

        // The steps that follow have to name the same hosts.
        let course = pair.situation.course;
        let needs_names = comes_again(pair, slot) || ends_in_power_loss(course, slot);
        let mut roles = self.roles(pair.verb);
        roles.retain(|role| role.hosts.iter().all(|host| pair.hosts.contains(host)));
        let watched = if let Start::AfterEvent(trigger, _) = start { trigger.hosts() } else { Vec::new() };
        let is_own_call = !watched.is_empty() && watched.iter().all(|host| pair.hosts.contains(host));

        let choice = self.draw.between((1, 6));
        // A point counts as tried only if the replica that is at it gets the fault.
        if is_own_call && !slot.mark.is_repeated && pair.situation.replicas != Replicas::RoleHolder {
            return match start {
                _ if choice == 1 => Target::Hosts(pair.hosts.clone()),
                _ if watched.len() == 1 => Target::Hosts(watched),
                _ if !needs_names => Target::THERE,
                Start::AfterEvent(trigger, _) if self.is_at_point(host, slot) => {
                    trigger.watch_only(host);
                    Target::Hosts(vec![host])
                }
                Start::At(_) | Start::AfterStep(..) | Start::AfterEvent(..) => {
                    Target::Hosts(pair.hosts.clone())
                }
            };
        }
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

    /// Whether this replica came by the point of a slot in the survey.
    fn is_at_point(&self, host: HostIx, slot: Slot<'a>) -> bool {
        let Some(point) = slot.mark.point else { return false };
        let is_alike = |other: &Routine| {
            (other.host, other.operation, &other.object, &other.request)
                == (host, point.routine.operation, &point.routine.object, &point.routine.request)
        };
        [&self.activity.routines, &self.activity.exchanges].into_iter().flatten().any(is_alike)
    }

    fn during_recovery(&mut self, strike: &mut Strike, pair: &Pair, hosts: &[HostIx], lasts: Duration) {
        let (start, host) = match self.at_start(Phase::Recovery, hosts) {
            Some((breakpoint, host)) => (self.hit(breakpoint), host),
            None => (strike.later(self.share(lasts, (1, 50))), self.draw.one_of(hosts)),
        };
        self.fault(strike, pair, start, Target::Hosts(vec![host]), lasts);
    }

    fn during_first_start(&mut self, strike: &mut Strike, pair: &Pair, slot: Slot<'a>) {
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

    /// Each such drill costs a set-up of its own, so it interrupts several starts.
    fn in_setup(&mut self, strike: &mut Strike, pair: &Pair) {
        let work = self.survey.work_of(&pair.service).expect("only a survey gives this situation a turn");
        let FirstStart { syncs, sends } = work.first_start;
        let (operation, count) = if self.draw.between((1, syncs + sends)) <= syncs {
            (Operation::Sync, syncs)
        } else {
            (Operation::Send, sends)
        };

        // A start repeats whatever the last one had not committed, so each may run longer than the last. Together they get through the work.
        let stride = count.div_ceil(INTERRUPTED_STARTS * (INTERRUPTED_STARTS + 1) / 2);

        for interruption in 0..INTERRUPTED_STARTS {
            let breakpoint = Breakpoint {
                operation,
                object: String::new(),
                filter: CallFilter { first_start: true, ..CallFilter::default() },
                nth: self
                    .draw
                    .between((interruption * stride + 1, (interruption + 1) * stride + 1))
                    .min(count),
                from: (interruption == 0).then_some(Duration::ZERO),
                on: vec![pair.hosts[0].0],
            };
            let start = Start::AfterEvent(Trigger::Breakpoint(breakpoint), Duration::ZERO);
            self.fault(strike, pair, start, Target::Hosts(vec![pair.hosts[0]]), BEFORE_SUPERVISOR);
        }
    }

    fn lose_message(&mut self, strike: &mut Strike, pair: &Pair, slot: Slot<'a>) {
        let routine = slot.mark.point.filter(|_| slot.mark.position.is_some()).map(|point| point.routine);

        // Where replies are not decoded, the reset comes shortly before one is due.
        let awaited = routine.filter(|routine| {
            routine.operation == Operation::Send && pair.situation.course == Course::ReplyInFlight
        });
        let delay = awaited.map_or(Duration::ZERO, |send| send.latency * 9 / 10);

        let on_port = routine.filter(|routine| routine.operation.is_on_network());
        strike.add(self.after(routine, delay, slot), reset(pair, on_port), Duration::ZERO);
    }

    fn break_reconnect(&mut self, strike: &mut Strike, pair: &Pair, slot: Slot<'a>) {
        let request = self.request_to(&pair.hosts);
        strike.add(self.after(request, Duration::ZERO, slot), reset(pair, request), Duration::ZERO);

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
            filter: CallFilter::default(),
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

    fn silence(&mut self, strike: &mut Strike, pair: &Pair, slot: Slot<'a>) {
        self.fault(strike, pair, Start::At(slot.from), Target::Hosts(pair.hosts.clone()), slot.lasts);

        // These pauses only save CPU time, and must not displace the fault itself.
        let has_room = self.tuning.intensity.is_none_or(|most| most >= 3);
        if let Some(pause) = self.draw.words.find(VerbId::Pause).filter(|_| has_room) {
            let allowed = self.hosts(pause);
            if pair.hosts.iter().all(|host| allowed.contains(host)) {
                let action = Action::new(pause).with("target", Target::Hosts(pair.hosts.clone()));
                strike.add(Start::At(slot.from), action, slot.lasts - CLIENTS_WORK);
            }

            let clients = self.pausable_clients();
            if !clients.is_empty() {
                let action = Action::new(pause).with("target", Target::Hosts(clients));
                let until = slot.from + slot.lasts - CLIENTS_WORK_EVERY;
                let first = at(slot.from + CLIENTS_WORK, action);
                strike.0.push(Step {
                    lasts: Some(CLIENTS_WORK_EVERY - CLIENTS_WORK),
                    every: Some(CLIENTS_WORK_EVERY),
                    until: Some(until),
                    ..first
                });
            }
        }

        // A program may have given up.
        if let Some(restart) = self.draw.words.find(VerbId::Restart) {
            let action = Action::new(restart).with("target", Target::DOWN);
            strike.add(Start::At(slot.from + slot.lasts + MILLISECOND), action, Duration::ZERO);
        }
    }

    fn without_load(&mut self, strike: &mut Strike, pair: &Pair, slot: Slot<'a>) {
        let Some(pause) = self.draw.words.find(VerbId::Pause) else { return };
        let clients = self.pausable_clients();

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

    fn lose_members(&mut self, strike: &mut Strike, pair: &Pair, slot: Slot<'a>) {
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

        let start = self.at_point(slot);
        strike.add(start, Action::new(pair.verb).with("target", Target::Hosts(lost)), Duration::ZERO);
    }
}

/// A shared volume loses unsynced data only if all these hosts lose power together.
fn with_sharers(pair: &Pair) -> Vec<HostIx> {
    let mut hosts = [&pair.hosts[..], &pair.volume_sharers].concat();
    hosts.sort_unstable();
    hosts.dedup();
    hosts
}

/// The recovery of a dependency is not under test.
fn comes_again(pair: &Pair, slot: Slot<'_>) -> bool {
    pair.situation.course == Course::AgainInRecovery && !pair.is_of_dependency && [1, 3].contains(&slot.index)
}

/// A restart would hide what the fault did to the program's memory, so the first of several strikes has none.
fn ends_in_power_loss(course: Course, slot: Slot<'_>) -> bool {
    course == Course::ThenPowerLoss && (slot.index > 0 || slot.count == 1)
}

/// Resets the connections that carry such requests. Those that the service itself has opened stay, so it can finish its work.
fn reset(pair: &Pair, request: Option<&Routine>) -> Action {
    let port = request.and_then(|request| request.object.parse().ok());
    Action::new(pair.verb)
        .with("target", Target::Hosts(pair.hosts.clone()))
        .with_some("port", port.map(Value::Count))
}
