//! The steps by which a drill puts one service into one [situation](super::situations).

use std::cmp::Reverse;
use std::time::Duration;

use firedrill_world::HostIx;

use super::activity::Routine;
use super::ageing::AgedTurn;
use super::draw::{GONE_AFTER, at};
use super::episode::{Episode, MILLISECOND};
use super::planner::Planner;
use super::points::Part;
use super::rota::CellPlan;
use super::settings::HostSettings;
use super::situations::{Course, LinkFault, Replicas, UNTIL_OVERTAKEN, error_reply};
use super::slots::{FollowUp, RECOVERY_IN_TEST, Slot};
use super::space::symbol;
use super::survey::Phase;
use crate::model::file::Table;
use crate::model::ordering::OrderByKey;
use crate::model::record::FirstStart;
use crate::model::scenario::{
    Action, Breakpoint, CallFilter, Facility, Operation, Start, Step, Target, Trigger, Value, VerbId,
};

/// A supervisor restarts a program after a second, and a step that waits for its recovery has to be armed before that.
const BEFORE_SUPERVISOR: Duration = Duration::from_millis(900);
/// How many starts in a row a drill interrupts in its set-up.
const INTERRUPTED_STARTS: u64 = 8;
/// The number of messages in which a client usually authenticates and subscribes.
const HANDSHAKE_MESSAGES: u64 = 4;
/// During a long silence, clients work for a moment at these intervals. Pools notice a dead connection only when they use it.
const CLIENTS_WORK_EVERY: Duration = Duration::from_secs(120);
const CLIENTS_WORK: Duration = Duration::from_secs(3);
/// The share of reordered packets. Most have to be on time, or none would overtake another.
const REORDERED_PPM: [u32; 3] = [100_000, 250_000, 500_000];
/// How long after a restart the waiting requests arrive. A host may need a moment before it listens.
const EARLY_REQUEST_MS: [u64; 5] = [1, 1, 3, 10, 30];
/// How long a task waits at most for another to overtake it. That outlasts the usual timeouts of a test's clients.
const OVERTAKEN_WITHIN: Duration = Duration::from_secs(9);

/// The strikes of one drill.
#[derive(Default)]
pub(super) struct Strikes {
    pub(super) episodes: Vec<Episode>,
    /// As in [`Purpose`](crate::model::scenario::Purpose).
    pub(super) points: Vec<(Breakpoint, usize)>,
}

impl Strikes {
    fn add(&mut self, episode: Episode, position: Option<usize>) {
        let breakpoint = episode.steps.first().and_then(Breakpoint::of_step).cloned();
        self.points.extend(breakpoint.zip(position));
        if !episode.steps.is_empty() {
            self.episodes.push(episode);
        }
    }
}

impl<'a> Planner<'a> {
    /// One episode for each slot. `round` counts how often earlier seeds have had this cell.
    pub(super) fn strikes(&mut self, cell: &CellPlan, slots: &[Slot<'a>], round: u64) -> Strikes {
        assert!(!cell.hosts.is_empty(), "the rota gives no turn to a cell without targets");

        self.activity = self.survey.activity_of(&cell.hosts);

        let mut strikes = Strikes::default();
        for &slot in slots {
            let mut episode = Episode::default();
            match cell.course() {
                Course::AtWork | Course::AgainInRecovery | Course::ThenPowerLoss | Course::DuringStart => {
                    self.during_work(&mut episode, cell, slot, round)
                }
                Course::FirstStart if self.rota.like.has_setup() => self.in_setup(&mut episode, cell),
                Course::FirstStart => self.during_first_start(&mut episode, cell, slot),
                Course::RequestInFlight | Course::ReplyInFlight => {
                    self.lose_message(&mut episode, cell, slot)
                }
                Course::InsteadOfReply => self.reply_with_error(&mut episode, cell, slot),
                Course::EarlyRequest => self.before_requests(&mut episode, cell, slot, round),
                Course::AgainInHandshake => self.break_reconnect(&mut episode, cell, slot),
                Course::WithoutLoad => self.without_load(&mut episode, cell, slot),
                Course::Silence => self.silence(&mut episode, cell, slot),
                Course::LoseBusiest | Course::LoseOthers => self.lose_members(&mut episode, cell, slot),
                Course::Aged | Course::Procedure | Course::Race(_) | Course::Overlap => {
                    unreachable!("such a drill has no slots")
                }
            }
            strikes.episodes.extend(self.perhaps_split_writes(cell, slot));
            strikes.add(episode, slot.mark.position);
        }
        strikes
    }

    /// The only strike of an aged drill.
    pub(super) fn strike_when_aged(&mut self, cell: &CellPlan, turn: AgedTurn<'_>) -> Strikes {
        let AgedTurn { position, moment, fate } = turn;
        let start = Start::AfterEvent(Trigger::Breakpoint(moment.breakpoint.clone()), moment.delay);

        let hosts = if cell.volume_sharers.is_empty() { vec![moment.host] } else { with_sharers(cell) };

        let mut settings = (0..).map(HostIx).zip(HostSettings::of_all(self.rota.like));
        let has_own_fate = settings.any(|(host, settings)| hosts.contains(&host) && settings.sets_power_loss);
        let fate = fate.filter(|_| cell.verb.id() == VerbId::Kill && !has_own_fate);

        let mut episode = Episode::default();
        self.fault(&mut episode, cell, start, Target::Hosts(hosts), GONE_AFTER);

        let restart = episode.steps.iter_mut().find(|step| step.action.does(VerbId::Restart));
        if let Some((restart, fate)) = restart.zip(fate) {
            let config = Table::parse(&format!("power_loss = '{fate}'")).expect("this is a table");
            restart.action = restart.action.clone().with("config", Value::Config(config));
        }

        let mut strikes = Strikes::default();
        strikes.add(episode, Some(position));
        strikes
    }

    /// Adds the fault of a cell, with the restart that it may need.
    fn fault(
        &mut self,
        episode: &mut Episode,
        cell: &CellPlan,
        start: Start<Trigger>,
        target: Target,
        lasts: Duration,
    ) {
        let action = self.action_of(cell, target);
        let lasts = if action.args.0.contains_key(UNTIL_OVERTAKEN) { OVERTAKEN_WITHIN } else { lasts };
        self.add_fault(episode, start, action, lasts);
    }

    pub(super) fn action_of(&mut self, cell: &CellPlan, target: Target) -> Action {
        let action = Action::new(cell.verb);
        let inbound = |target| action.clone().with("from", Target::ALL).with("to", target);

        match cell.on_links {
            Some(LinkFault::CutInbound) => inbound(target),
            Some(LinkFault::CutOutbound) => action.with("from", target).with("to", Target::ALL),
            Some(LinkFault::Latency) => {
                let usual = self.rota.like.net;
                let longest = usual.latency_max.saturating_add(self.draw.span(100, 1));
                inbound(target).with("latency", Value::Range(usual.latency_min, longest))
            }
            Some(LinkFault::Reordering) => {
                inbound(Target::ALL).with("reorder", Value::Ppm(self.draw.one_of(&REORDERED_PPM)))
            }
            None => {
                let mut action = (cell.situation.values)(action, &mut self.draw);
                // The requests of an early start have to find their connections closed.
                if cell.situation.verbs[0] == VerbId::Kill && cell.course() != Course::EarlyRequest {
                    action = self.with_power_loss(action);
                }
                self.aimed_at(action, target)
            }
        }
    }

    fn during_work(&mut self, episode: &mut Episode, cell: &CellPlan, slot: Slot<'a>, round: u64) {
        let mut start = self.at_point(slot);
        let target = self.victim(cell, &mut start, slot, round);

        let is_supervised = slot.follow_up == FollowUp::InRecovery && self.backend.test().is_none();
        let lasts = if is_supervised { slot.lasts.min(BEFORE_SUPERVISOR) } else { slot.lasts };
        self.fault(episode, cell, start, target.clone(), lasts);

        let power_loss_delay = match slot.follow_up {
            FollowUp::InRecovery => return self.during_recovery(episode, cell, target.hosts(), lasts),
            FollowUp::AtFirstSync => return self.at_first_sync(episode, cell.hosts[0]),
            FollowUp::PowerLossDuring if target.symbol().is_none() => Some(self.share(lasts, (50, 99))),
            FollowUp::PowerLossAfter if target.symbol().is_none() => {
                Some(lasts + self.moment(MILLISECOND, RECOVERY_IN_TEST.min(self.short_outage())))
            }
            FollowUp::None if cell.course() == Course::DuringStart => Some(self.share(lasts, (0, 15))),
            FollowUp::None | FollowUp::PowerLossDuring | FollowUp::PowerLossAfter => None,
        };

        let mut elapsed = Duration::ZERO;
        if let Some(delay) = power_loss_delay {
            let start = episode.later(delay);
            if self.cycle_power(episode, start, target) {
                elapsed = delay;
            }
        }
        if cell.course() == Course::ThenPowerLoss {
            let start = episode.later(lasts.saturating_sub(elapsed) + MILLISECOND);
            self.start_whoever_gave_up(episode, start);
        }
    }

    fn at_first_sync(&mut self, episode: &mut Episode, host: HostIx) {
        let hosts = [host];
        let of_start =
            self.survey.points_of(&hosts, Operation::Sync).filter(|point| point.phase == Phase::Recovery);
        let seen = of_start.flat_map(|point| &point.seen).filter(|(other, _)| *other == host.0);
        let syncs_of_start: usize = seen.map(|(_, moments)| moments.len()).sum();

        let breakpoint = Breakpoint {
            operation: Operation::Sync,
            object: String::new(),
            filter: CallFilter::default(),
            nth: syncs_of_start as u64 + 1,
            from: None,
            on: vec![host.0],
        };
        let start = Start::AfterEvent(Trigger::Breakpoint(breakpoint), Duration::ZERO);
        self.cycle_power(episode, start, Target::Hosts(vec![host]));
    }

    /// A crash between two parts of a write ends the stream inside a message, without an error.
    fn perhaps_split_writes(&mut self, cell: &CellPlan, slot: Slot<'a>) -> Option<Episode> {
        let is_at_send = slot.mark.point.is_some_and(|point| point.routine.operation.is_on_network());
        let is_crash = cell.situation.verbs.first() == Some(&VerbId::Crash);
        let verb = self
            .draw
            .words
            .find(VerbId::ShortWrites)
            .filter(|_| is_at_send && is_crash && self.may_add_faults())?;

        let victims = self.rota.victims(verb.id());
        if !cell.hosts.iter().all(|host| victims.contains(host)) || self.draw.one_in(2).is_some() {
            return None;
        }

        let mut episode = Episode::default();
        let action = Action::new(verb).with("target", Target::Hosts(cell.hosts.clone()));
        episode.add(Start::At(Duration::ZERO), action, self.horizon);
        Some(episode)
    }

    fn before_requests(&mut self, episode: &mut Episode, cell: &CellPlan, slot: Slot<'a>, round: u64) {
        let target = Target::Hosts(vec![in_turn(cell, round + u64::from(slot.index))]);
        let action = self.action_of(cell, target.clone());
        let outage = self.add_fault(episode, Start::At(slot.from), action, slot.lasts);

        let held = slot.lasts + Duration::from_millis(self.draw.one_of(&EARLY_REQUEST_MS));
        let inbound = |verb| Action::new(verb).with("from", Target::ALL).with("to", target.clone());
        if let Some(hold) = self.draw.words.find(VerbId::Hold) {
            episode.add(Start::AfterStep(outage, Duration::ZERO), inbound(hold), held);
        }

        // A request follows its connection by one latency, which may be longer than the recovery.
        if let Some(link) =
            self.draw.words.find(VerbId::Link).filter(|_| self.rota.admits(VerbId::Link, target.hosts()[0]))
        {
            let least = self.rota.like.net.latency_min;
            let quick = inbound(link).with("latency", Value::Range(least, least));
            episode.add(Start::AfterStep(outage, slot.lasts), quick, RECOVERY_IN_TEST);
        }
    }

    fn victim(&mut self, cell: &CellPlan, start: &mut Start<Trigger>, slot: Slot<'a>, round: u64) -> Target {
        let needs = cell.verb.id().properties().needs;
        if needs == Some(Facility::Barriers) {
            return Target::THERE;
        }

        let host = match cell.replicas() {
            Replicas::All if needs == Some(Facility::Streams) => return self.with_some_clients(cell),
            Replicas::All => return Target::Hosts(cell.hosts.clone()),
            Replicas::One => return Target::Hosts(vec![in_turn(cell, round)]),
            Replicas::Machine
                if !cell.volume_sharers.is_empty() && slot.follow_up != FollowUp::InRecovery =>
            {
                return Target::Hosts(with_sharers(cell));
            }
            Replicas::Varying | Replicas::RoleHolder | Replicas::Machine => {
                in_turn(cell, round + u64::from(slot.index))
            }
        };

        // The steps that follow have to name the same hosts.
        let needs_names = slot.follow_up != FollowUp::None;
        let mut roles = self.rota.roles(cell.verb.id());
        roles.retain(|role| role.hosts.iter().all(|host| cell.hosts.contains(host)));
        let watched = if let Start::AfterEvent(trigger, _) = start { trigger.hosts() } else { Vec::new() };
        let is_own_call = !watched.is_empty() && watched.iter().all(|host| cell.hosts.contains(host));

        let choice = self.draw.between((1, 6));
        // A point counts as tried only if the replica that is at it gets the fault.
        if is_own_call && !slot.mark.is_repeated && cell.replicas() != Replicas::RoleHolder {
            return match start {
                _ if choice == 1 => Target::Hosts(cell.hosts.clone()),
                _ if watched.len() == 1 => Target::Hosts(watched),
                _ if !needs_names => Target::THERE,
                Start::AfterEvent(trigger, _) if self.is_at_point(host, slot) => {
                    trigger.watch_only(host);
                    Target::Hosts(vec![host])
                }
                Start::At(_) | Start::AfterStep(..) | Start::AfterEvent(..) => {
                    Target::Hosts(cell.hosts.clone())
                }
            };
        }
        let wants_role = matches!(choice, 2 | 3) || cell.replicas() == Replicas::RoleHolder;
        if wants_role && !roles.is_empty() && !needs_names {
            return symbol(self.draw.one_of(&Vec::from_iter(&roles)).name);
        }

        match choice {
            // Where links are opaque, a partition of all replicas from nobody would have no effect.
            1 if self.backend.sees_exchanges() || cell.verb.id().harms_host() => {
                Target::Hosts(cell.hosts.clone())
            }
            2..=5 if is_own_call && watched.len() == 1 => Target::Hosts(watched),
            2..=5 if is_own_call && !needs_names => Target::THERE,
            _ => Target::Hosts(vec![host]),
        }
    }

    /// All replicas. The clients of a test have no cells of their own, and the same bugs in their framing, so they are often added.
    fn with_some_clients(&mut self, cell: &CellPlan) -> Target {
        let mut hosts = cell.hosts.clone();
        if let Some(rules) = self.backend.test()
            && self.draw.one_in(2).is_some()
        {
            hosts.extend(
                self.rota.victims(cell.verb.id()).into_iter().filter(|host| rules.clients.contains(host)),
            );
        }
        Target::Hosts(hosts)
    }

    /// Whether this replica came by the point of a slot in the survey. That is unknown where replicas share their points.
    fn is_at_point(&self, host: HostIx, slot: Slot<'a>) -> bool {
        let Some(point) = slot.mark.point.filter(|_| !self.backend.merges_replicas()) else { return false };
        let is_alike = |other: &Routine| {
            (other.host, other.operation, &other.object, &other.request)
                == (host, point.routine.operation, &point.routine.object, &point.routine.request)
        };
        [&self.activity.routines, &self.activity.exchanges].into_iter().flatten().any(is_alike)
    }

    fn during_recovery(&mut self, episode: &mut Episode, cell: &CellPlan, hosts: &[HostIx], lasts: Duration) {
        let (start, host) = match self.any_point_of_start(Phase::Recovery, hosts) {
            Some((breakpoint, host)) => (self.hit(breakpoint), host),
            None => (episode.later(self.share(lasts, (1, 50))), self.draw.one_of(hosts)),
        };
        self.fault(episode, cell, start, Target::Hosts(vec![host]), lasts);
    }

    fn during_first_start(&mut self, episode: &mut Episode, cell: &CellPlan, slot: Slot<'a>) {
        let (start, victims) = match self.any_point_of_start(Phase::Boot, &cell.hosts) {
            Some((breakpoint, host)) => {
                let victims = self.victim_in_start(&breakpoint, host);
                let at_call = self.hit(Breakpoint { from: Some(Duration::ZERO), ..breakpoint });
                (self.perhaps_any_event().unwrap_or(at_call), victims)
            }
            None if self.backend.test().is_some() => {
                let moment = self.moment(MILLISECOND, self.short_outage().min(RECOVERY_IN_TEST));
                (Start::At(moment), vec![self.draw.one_of(&cell.hosts)])
            }
            None => (Start::At(self.share(self.calm, (1, 20))), vec![self.draw.one_of(&cell.hosts)]),
        };

        let lasts = slot.lasts.min(BEFORE_SUPERVISOR);
        self.fault(episode, cell, start, Target::Hosts(victims.clone()), lasts);
        self.during_recovery(episode, cell, &victims, lasts);
    }

    /// Each such drill costs a set-up of its own, so it interrupts several starts.
    fn in_setup(&mut self, episode: &mut Episode, cell: &CellPlan) {
        let work = self.survey.work_of(&cell.service).expect("only a survey gives this situation a turn");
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
                on: vec![cell.hosts[0].0],
            };
            let start = Start::AfterEvent(Trigger::Breakpoint(breakpoint), Duration::ZERO);
            self.fault(episode, cell, start, Target::Hosts(vec![cell.hosts[0]]), BEFORE_SUPERVISOR);
        }
    }

    fn lose_message(&mut self, episode: &mut Episode, cell: &CellPlan, slot: Slot<'a>) {
        let routine = slot.mark.point.filter(|_| slot.mark.position.is_some()).map(|point| point.routine);

        // Where replies are not decoded, the reset comes shortly before one is due.
        let awaited = routine
            .filter(|routine| routine.operation == Operation::Send && cell.course() == Course::ReplyInFlight);
        let delay = awaited.map_or(Duration::ZERO, |send| send.latency * 9 / 10);

        let on_port = routine.filter(|routine| routine.operation.is_on_network());
        episode.add(self.after(routine, delay, slot), reset(cell, on_port), Duration::ZERO);
    }

    fn reply_with_error(&mut self, episode: &mut Episode, cell: &CellPlan, slot: Slot<'a>) {
        let point = slot.mark.point.filter(|_| slot.mark.position.is_some());
        let is_after_effect = point.map_or(slot.index % 2 == 1, |point| point.part == Part::AfterEffect);

        let start = self.after(point.map(|point| point.routine), Duration::ZERO, slot);
        let action = Action::new(cell.verb).with("target", Target::Hosts(cell.hosts.clone()));
        episode.add(start, error_reply(action, is_after_effect, &mut self.draw), slot.lasts);
    }

    fn break_reconnect(&mut self, episode: &mut Episode, cell: &CellPlan, slot: Slot<'a>) {
        let request = self.request_to(&cell.hosts);
        episode.add(self.after(request, Duration::ZERO, slot), reset(cell, request), Duration::ZERO);

        let Some(request) = request else {
            episode.add(episode.later(self.draw.span(1, 2)), reset(cell, None), Duration::ZERO);
            return;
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
        episode.add(
            Start::AfterEvent(Trigger::Breakpoint(breakpoint), Duration::ZERO),
            reset(cell, Some(request)),
            Duration::ZERO,
        );
    }

    fn silence(&mut self, episode: &mut Episode, cell: &CellPlan, slot: Slot<'a>) {
        self.fault(episode, cell, Start::At(slot.from), Target::Hosts(cell.hosts.clone()), slot.lasts);

        // These pauses only save CPU time, and must not displace the fault itself.
        let has_room = self.rota.tuning.intensity.is_none_or(|most| most >= 3);
        if let Some(pause) = self.draw.words.find(VerbId::Pause).filter(|_| has_room) {
            let allowed = self.rota.victims(VerbId::Pause);
            if cell.hosts.iter().all(|host| allowed.contains(host)) {
                let action = Action::new(pause).with("target", Target::Hosts(cell.hosts.clone()));
                episode.add(Start::At(slot.from), action, slot.lasts - CLIENTS_WORK);
            }

            let clients = self.pausable_clients();
            if !clients.is_empty() {
                let action = Action::new(pause).with("target", Target::Hosts(clients));
                let until = slot.from + slot.lasts - CLIENTS_WORK_EVERY;
                let first = at(slot.from + CLIENTS_WORK, action);
                episode.steps.push(Step {
                    lasts: Some(CLIENTS_WORK_EVERY - CLIENTS_WORK),
                    every: Some(CLIENTS_WORK_EVERY),
                    until: Some(until),
                    ..first
                });
            }
        }

        // A program may have given up.
        self.start_whoever_gave_up(episode, Start::At(slot.from + slot.lasts + MILLISECOND));
    }

    fn without_load(&mut self, episode: &mut Episode, cell: &CellPlan, slot: Slot<'a>) {
        let Some(pause) = self.draw.words.find(VerbId::Pause) else { return };
        let clients = self.pausable_clients();

        // Shortly before its next request, a client has none outstanding.
        let routines = self.activity.of_hosts(&clients);
        let request = routines.into_iter().find(|routine| routine.operation == Operation::Send);
        let start =
            self.after(request, request.map_or(Duration::ZERO, |request| request.period * 9 / 10), slot);
        episode.add(start, Action::new(pause).with("target", Target::Hosts(clients)), slot.lasts);

        // Most of the quiet time comes afterwards, for heartbeats and idle timers to notice.
        let start = episode.later(self.share(slot.lasts, (2, 5)));
        let lasts = self.share(slot.lasts, (2, 8));
        self.fault(episode, cell, start, Target::Hosts(cell.hosts.clone()), lasts);
    }

    fn lose_members(&mut self, episode: &mut Episode, cell: &CellPlan, slot: Slot<'a>) {
        let service = self.stack.and_then(|stack| stack.service_of(cell.hosts[0]));
        // A state machine has no `may_lose`, so it loses as many nodes as its quorum allows.
        let may_lose = service.map_or_else(|| self.rota.count_spare_nodes(), |service| service.may_lose);
        // A campaign without a file also draws clusters that are too small.
        if may_lose == 0 {
            return;
        }

        let answers = |host: &HostIx| -> u64 {
            let routines = self.activity.of_hosts(&[*host]);
            routines
                .iter()
                .filter(|routine| routine.operation == Operation::Answer)
                .map(|routine| routine.count)
                .sum()
        };

        let mut left = cell.hosts.clone();
        left.order_by_key(|host| Reverse(answers(host)));
        let busiest =
            left.remove(if self.backend.merges_replicas() { self.draw.host(left.len()).0 } else { 0 });

        let mut lost = Vec::new();
        if cell.course() == Course::LoseBusiest || left.is_empty() {
            lost.push(busiest);
        }
        while lost.len() < may_lose && !left.is_empty() {
            lost.push(left.remove(self.draw.host(left.len()).0));
        }
        lost.sort_unstable();

        let start = self.at_point(slot);
        episode.add(start, Action::new(cell.verb).with("target", Target::Hosts(lost)), Duration::ZERO);
    }
}

/// A shared volume loses unsynced data only if all these hosts lose power together.
fn with_sharers(cell: &CellPlan) -> Vec<HostIx> {
    let mut hosts = [&cell.hosts[..], &cell.volume_sharers].concat();
    hosts.sort_unstable();
    hosts.dedup();
    hosts
}

/// The replica whose turn it is.
fn in_turn(cell: &CellPlan, turn: u64) -> HostIx {
    cell.hosts[usize::try_from(turn % cell.hosts.len() as u64).expect("it is less than a length")]
}

/// Resets the connections that carry such requests. Those that the service itself has opened stay, so it can finish its work.
fn reset(cell: &CellPlan, request: Option<&Routine>) -> Action {
    let port = request.and_then(|request| request.object.parse().ok());
    Action::new(cell.verb)
        .with("target", Target::Hosts(cell.hosts.clone()))
        .with_some("port", port.map(Value::Count))
}
