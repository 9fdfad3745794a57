//! The space of strikes: point × fault × victim × moment × duration.
//!
//! Invariant: each function here can return every value that is physically possible and that the file allows. Its weights only decide
//! how often. The [table of situations](super::situations) goes through the most promising strikes in turn; [mixed drills](super::mixed)
//! and [pairs](super::pairs) draw from all of them.

use std::time::Duration;

use firedrill_world::HostIx;

use super::activity::Routine;
use super::backend::Backend;
use super::draw::is_drawn;
use super::episode::{Episode, MILLISECOND};
use super::planner::{POWER_LOSS_KEY, Planner};
use super::rota::Rota;
use super::situations::{clock_step_us, error_reply};
use super::survey::{Phase, Point};
use crate::model::scenario::{
    Action, BOOTS, Breakpoint, CallFilter, EXITS, Facility, Operation, Pattern, Start, StepIx, Subject,
    Target, Trigger, Value, Verb, VerbId, Victim,
};

/// A strike waits for one of at most this many calls of its point. Code that makes more of them in a row is a loop.
const NTH_MAX: u64 = 32;
/// A long fault of a test outlasts the leases and election timeouts that tests usually configure.
pub(super) const LONG_IN_TEST_MS: (u64, u64) = (1_000, 15_000);

/// One fault, with its victim, its start and its duration.
pub(super) struct Strike {
    pub(super) start: Start<Trigger>,
    /// A fault of both directions of a link has two.
    pub(super) actions: Vec<Action>,
    /// For a fault of links, the end that it was aimed at.
    pub(super) victim: Target,
    pub(super) lasts: Duration,
}

/// The peers from which a fault of links separates its victim.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extent {
    OnePeer,
    /// All hosts but the clients.
    Servers,
    All,
}

/// Where a strike waits, and whom it hits there.
pub(super) struct Place {
    pub(super) start: Start<Trigger>,
    pub(super) victim: Target,
}

/// How often a verb is drawn. Most systems go wrong when they lose a machine, a while of its life, or a part of their network.
#[expect(clippy::wildcard_enum_match_arm, reason = "most verbs have the least weight")]
pub(super) fn weight(verb: &Verb) -> u64 {
    match verb.id() {
        VerbId::Kill => 12,
        VerbId::Pause => 6,
        VerbId::Crash | VerbId::Isolate | VerbId::Partition | VerbId::Cut | VerbId::Hold | VerbId::Disk => 4,
        VerbId::Link | VerbId::ClockStep => 3,
        _ => 1,
    }
}

impl Rota<'_> {
    /// The verbs that may be drawn, and that have something to act on.
    pub(super) fn possible_verbs(self) -> Vec<&'static Verb> {
        let is_possible = |verb: &&Verb| {
            let properties = verb.id().properties();
            let victims = self.victims(verb.id()).len();

            if properties.needs == Some(Facility::Barriers) {
                return victims > 0 && self.backend().test().is_some_and(|rules| rules.has_points);
            }
            // The built-in clients of programs have no links of their own.
            let hosts_min = if let Backend::Programs = self.backend() { 3 } else { 2 };
            let has_peer = victims > 1 || self.like.hosts.len() >= hosts_min;
            let has_victim = victims > 0 && (has_peer || properties.victim != Victim::Links);
            has_victim || !self.roles(verb.id()).is_empty()
        };
        self.words
            .verbs
            .iter()
            .copied()
            .filter(|verb| is_drawn(verb, self.words) || verb.id().needs_http())
            .filter(is_possible)
            .collect()
    }
}

impl<'a> Planner<'a> {
    /// A place during the work, for a fault of some of `hosts`. `causes` are the moments of earlier faults and commands.
    pub(super) fn any_place(
        &mut self,
        verb: VerbId,
        hosts: &[HostIx],
        begins: Duration,
        causes: &[Duration],
    ) -> Place {
        if hosts.is_empty() {
            let roles = self.rota.roles(verb);
            let names: Vec<&str> = roles.iter().map(|role| role.name).collect();
            return Place { start: Start::At(begins), victim: symbol(self.draw.one_of(&names)) };
        }
        if verb.properties().needs == Some(Facility::Barriers) {
            return self.any_barrier(hosts, Some(begins));
        }

        // A call or a line of the victim itself has found the most, and a time needs no survey.
        let place = match self.draw.between((1, 10)) {
            1..=5 => self.any_own_point(verb, hosts, begins, causes),
            6 | 7 => self.any_routine(verb, hosts, Some(begins)),
            _ => None,
        };
        place.unwrap_or_else(|| {
            let host = self.draw.one_of(hosts);
            Place { start: Start::At(begins), victim: self.any_victim(verb, host) }
        })
    }

    /// A moment from `earliest` to `latest`. In a test, whose work may come in a few bursts, most are right at a packet.
    pub(super) fn any_time(&mut self, earliest: Duration, latest: Duration) -> Duration {
        let packets = &self.survey.packets;
        let first = packets.partition_point(|packet| packet.sent < earliest);
        let end = packets.partition_point(|packet| packet.sent <= latest);
        if first >= end || self.draw.one_in(4).is_some() {
            return self.moment(earliest, latest);
        }

        // A fault may come before the packet is sent, or while it is in flight.
        let sent = self.draw.one_of(&packets[first..end]).sent;
        self.moment(sent.saturating_sub(MILLISECOND), sent + MILLISECOND)
    }

    /// A point that `fits`, one of `hosts` that reached it in the survey, and the moments at which that host did.
    fn any_point(
        &mut self,
        hosts: &[HostIx],
        fits: impl Fn(&Point) -> bool,
    ) -> Option<(&'a Point, HostIx, &'a [u64])> {
        let survey = self.survey;
        let seen = |point: &'a Point| -> Vec<(HostIx, &'a [u64])> {
            let moments_of = |host: HostIx| {
                let recorded = self.equivalent_hosts(host).first()?;
                point
                    .seen
                    .iter()
                    .find(|(other, _)| *other == recorded.0)
                    .map(|(_, moments)| (host, &moments[..]))
            };
            hosts.iter().copied().filter_map(moments_of).collect()
        };
        let mut points: Vec<_> =
            survey.points.iter().filter(|point| fits(point)).map(|point| (point, seen(point))).collect();
        points.retain(|(_, seen)| !seen.is_empty());

        // The operation comes first, or a program with many files or a long log would have nothing else struck.
        let mut operations: Vec<_> =
            points.iter().map(|(point, _)| (point.operation, weight_of_call(point.operation))).collect();
        operations.sort_unstable();
        operations.dedup();
        let operation = self.draw.weighted(&operations)?;

        let alike: Vec<_> = points.iter().filter(|(point, _)| point.operation == operation).collect();
        let (point, seen) = self.draw.one_of(&alike);
        let (host, moments) = self.draw.one_of(seen);
        Some((point, host, moments))
    }

    /// A breakpoint at one of the first times that one of these hosts reaches a point of its start.
    pub(super) fn any_point_of_start(
        &mut self,
        phase: Phase,
        hosts: &[HostIx],
    ) -> Option<(Breakpoint, HostIx)> {
        let (point, host, moments) = self.any_point(hosts, |point| point.phase == phase)?;

        // Each node plays another part in the start of a cluster, and it is the first call of a kind that marks a change of part.
        if let Backend::Machines = self.backend {
            return Some((point.breakpoint(hosts), host));
        }

        // Drawing twice favours early calls. Later ones are more likely to be routine.
        let most = self.draw.between((1, moments.len() as u64));
        let nth = self.draw.between((1, most));
        Some((Breakpoint { nth, ..point.breakpoint(&[host]) }, host))
    }

    /// The victim of a strike at such a point: its host, or all hosts that the breakpoint watches.
    pub(super) fn victim_in_start(&mut self, breakpoint: &Breakpoint, host: HostIx) -> Vec<HostIx> {
        if breakpoint.on.len() > 1 && self.draw.one_in(2).is_some() {
            breakpoint.on.iter().copied().map(HostIx).collect()
        } else {
            vec![host]
        }
    }

    fn any_own_point(
        &mut self,
        verb: VerbId,
        hosts: &[HostIx],
        mut begins: Duration,
        causes: &[Duration],
    ) -> Option<Place> {
        // In a cluster, a line of a boot or a recovery may tell of an election, which a fault brings about again.
        let has_peers = self.backend.merges_replicas()
            || self.survey.points.iter().any(|point| point.seen[0].0 != hosts[0].0);
        let reacts = has_peers && !causes.is_empty();
        let backend = self.backend;
        let (point, host, moments) = self.any_point(hosts, |point| {
            point.phase == Phase::Service || (reacts && point.may_be_reaction(backend))
        })?;

        if point.is_rare() || point.phase != Phase::Service {
            let latest = self.latest_start();
            let before = Duration::from_micros(moments[0]).clamp(self.calm.min(latest), latest);
            let is_caused = point.phase != Phase::Service || self.draw.one_in(2).is_some();
            begins = if is_caused && !causes.is_empty() {
                self.draw.one_of(causes)
            } else {
                self.moment(self.calm, before)
            };
        }

        // Nobody knows which replica will have the role that this host had.
        let replicas = self.replicas(verb, host);
        let is_anywhere = replicas.len() > 1
            && (self.backend.merges_replicas() || point.is_rare() || self.draw.one_in(2).is_some());
        let on = if is_anywhere { replicas } else { vec![host] };
        let start = self.hit(Breakpoint { from: Some(begins), ..point.breakpoint(&on) });

        let victim = match self.draw.one_in(4) {
            Some(()) => self.any_victim(verb, host),
            None if is_anywhere => Target::THERE,
            None => Target::Hosts(vec![host]),
        };
        Some(Place { start, victim })
    }

    /// Any step of the usual work, including the requests and replies of other hosts, and any moment until that step comes again.
    ///
    /// Without `from`, it counts from the previous step.
    pub(super) fn any_routine(
        &mut self,
        verb: VerbId,
        hosts: &[HostIx],
        from: Option<Duration>,
    ) -> Option<Place> {
        let all: Vec<&'a Routine> = self
            .survey
            .activity
            .all()
            .filter(|routine| !self.equivalent_hosts(routine.host).is_empty())
            .collect();
        if all.is_empty() {
            return None;
        }
        let routine = self.draw.one_of(&all);

        // The first calls are the likeliest to come in time.
        let most = self.draw.between((1, routine.count.min(NTH_MAX)));
        let nth = self.draw.between((1, most));
        let on = self.hosts_at(routine);
        let is_own = on.iter().all(|host| hosts.contains(host));

        let breakpoint = routine.breakpoint(nth, from, &on);
        let start = if self.draw.one_in(3).is_some() {
            let delay = self.moment(Duration::ZERO, routine.period.min(self.horizon / 4));
            Start::AfterEvent(Trigger::Breakpoint(breakpoint), delay)
        } else {
            self.hit(breakpoint)
        };

        let host = self.draw.one_of(hosts);
        let victim =
            if is_own && self.draw.one_in(4).is_none() { Target::THERE } else { self.any_victim(verb, host) };
        Some(Place { start, victim })
    }

    /// The next time that any host does something that it does only after a fault or a start, such as voting.
    pub(super) fn any_reaction(&mut self) -> Option<Start<Trigger>> {
        let hosts: Vec<HostIx> = self.rota.hosts().collect();
        let backend = self.backend;

        if let Some(event) = self.perhaps_any_event() {
            return Some(event);
        }

        let survey = self.survey;
        let is_reaction = |point: &Point| point.may_be_reaction(backend) && !survey.is_routine(point);
        let (point, host, _) = self.any_point(&hosts, is_reaction)?;

        let service = self.stack.and_then(|stack| stack.service_of(host));
        let on = service.map_or(self.equivalent_hosts(host), |service| &service.hosts).to_vec();
        Some(self.hit(point.breakpoint(&on)))
    }

    /// For a state machine, now and then the next of some event. Its author has found those moments worth a name.
    pub(super) fn perhaps_any_event(&mut self) -> Option<Start<Trigger>> {
        let mut events = self.draw.words.events.clone();
        events.retain(|event| ![BOOTS.name, EXITS.name].contains(&event.name));
        if !matches!(self.backend, Backend::Machines) || events.is_empty() || self.draw.one_in(3).is_none() {
            return None;
        }

        let event = self.draw.one_of(&events);
        let about = if event.has_text { Subject::Text(String::new()) } else { Subject::Any };
        Some(Start::AfterEvent(
            Trigger::Event(Pattern { event: event.name, about, on: None }),
            self.any_short_delay(),
        ))
    }

    /// A task can only be held at the barrier that it has just triggered.
    pub(super) fn any_barrier(&mut self, hosts: &[HostIx], from: Option<Duration>) -> Place {
        let point = self.any_point(hosts, |point| point.operation == Operation::Barrier);
        let (point, host, _) = point.expect("a victim of this verb has triggered a barrier");

        let breakpoint =
            Breakpoint { from: from.map(|from| from / 2), ..point.breakpoint(self.equivalent_hosts(host)) };
        Place {
            start: Start::AfterEvent(Trigger::Breakpoint(breakpoint), Duration::ZERO),
            victim: Target::THERE,
        }
    }

    /// The hosts on which a strike waits for a routine. Nobody knows which replica will have the role that its host had in the survey.
    pub(super) fn hosts_at(&self, routine: &Routine) -> Vec<HostIx> {
        // In short work, a strike counts the calls of one host, so it must not wait on the whole service.
        let service = match self.stack {
            Some(stack) if self.activity.short_work.is_none() => stack.service_of(routine.host),
            Some(_) | None => None,
        };
        service.map_or(self.equivalent_hosts(routine.host), |service| &service.hosts).to_vec()
    }

    /// At a breakpoint, or a little later: what a call begins often matters more than the call.
    pub(super) fn hit(&mut self, breakpoint: Breakpoint) -> Start<Trigger> {
        Start::AfterEvent(Trigger::Breakpoint(breakpoint), self.any_short_delay())
    }

    fn any_short_delay(&mut self) -> Duration {
        // What a state machine begins with one input takes a few milliseconds: a message, or a write.
        if matches!(self.backend, Backend::Machines) && self.draw.one_in(3).is_some() {
            return self.draw.span(1, 0).min(self.horizon / 4);
        }
        if self.draw.one_in(3).is_some() {
            self.draw.span(1, 2).min(self.horizon / 4)
        } else {
            Duration::ZERO
        }
    }

    /// This host, a role, all of its replicas, all of them but this one, or a minority of them.
    pub(super) fn any_victim(&mut self, verb: VerbId, host: HostIx) -> Target {
        let roles = self.rota.roles(verb);
        let mut replicas = self.replicas(verb, host);

        match self.draw.between((1, 7)) {
            1 | 2 if !roles.is_empty() => symbol(self.draw.one_of(&Vec::from_iter(&roles)).name),
            3 => Target::Hosts(replicas),
            4 if replicas.len() > 2 => {
                replicas.retain(|replica| *replica != host);
                Target::Hosts(replicas)
            }
            5 if replicas.len() > 3 => Target::Hosts(self.draw.minority_of(&replicas)),
            _ => Target::Hosts(vec![host]),
        }
    }

    /// How long a fault lasts if it has to be over within `left`. Either nobody notices it, or every timeout does.
    pub(super) fn any_duration(&mut self, verb: VerbId, left: Duration) -> Duration {
        let is_short = self.draw.one_in(if verb.takes_down() { 2 } else { 4 }).is_some();

        let lasts = match (self.backend.test(), is_short) {
            (None, true) => self.draw.span(1, 2).min(left / 2),
            (None, false) => self.moment(left / 10, left * 3 / 4),
            (Some(_), true) => self.draw.span(10, 1).min(self.short_outage()),
            (Some(_), false) if verb.takes_down() || self.draw.one_in(4).is_some() => self.draw.span(10, 2),
            (Some(_), false) => Duration::from_millis(self.draw.between(LONG_IN_TEST_MS)),
        };
        lasts.max(MILLISECOND)
    }

    /// The last fifth of a drill of a fixed length is left for the faults to end.
    pub(super) fn latest_start(&self) -> Duration {
        if self.backend.test().is_some() { self.horizon } else { self.horizon - self.horizon / 5 }
    }

    /// A fault at a place, with any values for its keys.
    pub(super) fn any_strike(&mut self, verb: &'static Verb, place: Place, lasts: Duration) -> Strike {
        let mut action = if verb.id() == VerbId::ErrorReply {
            let is_after_effect = self.draw.one_in(2).is_some();
            error_reply(Action::new(verb), is_after_effect, &mut self.draw)
        } else {
            self.draw.action(verb, self.rota.like.hosts.len())
        };
        if self.backend.test().is_some() {
            action.args.0.remove(POWER_LOSS_KEY);
            if self.draw.one_in(2).is_some() {
                action = self.with_power_loss(action);
            }
        }

        let mut victim = place.victim;
        let actions = if let Some(cut) = self.perhaps_partial(verb) {
            self.on_links(Action::new(cut), &mut victim, Extent::Servers)
        } else if verb.keys.first().is_some_and(|key| key.name == "from") {
            self.on_any_links(action, &mut victim)
        } else {
            vec![self.aimed_at(action, victim.clone())]
        };
        Strike { start: place.start, actions, victim, lasts }
    }

    /// Where clients are hosts too, half of the partitions are made of cuts, which leave both sides within their reach.
    fn perhaps_partial(&mut self, verb: &Verb) -> Option<&'static Verb> {
        let is_partition = matches!(verb.id(), VerbId::Isolate | VerbId::Partition);
        if !is_partition || self.backend.test().is_none() || self.rota.victims(VerbId::Cut).len() < 3 {
            return None;
        }
        if self.draw.one_in(2).is_some() { self.draw.words.find(VerbId::Cut) } else { None }
    }

    /// The links of a victim to all hosts, to its replicas or to one peer, in one direction or in both.
    ///
    /// The partial ones matter most: a host that loses only some peers is alive to the others, and its clients still reach it.
    fn on_any_links(&mut self, action: Action, victim: &mut Target) -> Vec<Action> {
        let verb = action.verb.id();

        // A network that is slow everywhere widens the races of other faults.
        if verb.properties().only_slows && self.draw.one_in(2).is_some() {
            return vec![action.with("from", Target::ALL).with("to", Target::ALL)];
        }

        let clients = self.rota.clients();
        let extents = [
            (Extent::OnePeer, 4),
            (Extent::Servers, if clients.is_empty() { 1 } else { 6 }),
            (Extent::All, 1),
        ];
        let extent = self.draw.weighted(&extents).expect("there are extents");
        self.on_links(action, victim, extent)
    }

    fn on_links(&mut self, action: Action, victim: &mut Target, extent: Extent) -> Vec<Action> {
        let verb = action.verb.id();
        let clients = self.rota.clients();
        let victims = self.rota.victims(verb);
        if extent == Extent::All || victims.is_empty() {
            return vec![self.aimed_at(action, victim.clone())];
        }

        // To cut off the holder of a role makes the others replace it while it still runs.
        let roles = self.rota.roles(verb);
        if extent == Extent::Servers && !roles.is_empty() && self.draw.one_in(2).is_some() {
            *victim = symbol(self.draw.one_of(&Vec::from_iter(&roles)).name);
        }

        // The step of the other direction could not say `there`, and one link needs the names of its ends.
        let named = if victim.hosts().is_empty() { &victims[..] } else { victim.hosts() };
        let host = self.draw.one_of(named);
        if extent == Extent::OnePeer || *victim == Target::THERE {
            *victim = Target::Hosts(vec![host]);
        }

        let mut other_end = self.peers(verb, host);
        if extent == Extent::Servers {
            // A role may be held by any server.
            if victim.symbol().is_some() {
                other_end.push(host);
            }
            other_end.retain(|peer| !clients.contains(peer) && !victim.hosts().contains(peer));
            other_end.sort_unstable();
        } else if !other_end.is_empty() {
            other_end = vec![self.draw.one_of(&other_end)];
        }
        if other_end.is_empty() {
            return vec![self.aimed_at(action, victim.clone())];
        }

        let one_end = victim.clone();
        let other_end = Target::Hosts(other_end);
        let outbound = action.clone().with("from", one_end.clone()).with("to", other_end.clone());
        let inbound = action.with("from", other_end).with("to", one_end);

        // Two draws in three take both directions, if the file allows a second fault. The others split evenly.
        match self.draw.between((1, 6)) {
            3.. if self.may_add_faults() => vec![outbound, inbound],
            1 | 3 | 5 => vec![outbound],
            _ => vec![inbound],
        }
    }

    /// The hosts whose links to this one may get a fault. In a test, those are the hosts that it talks to.
    fn peers(&self, verb: VerbId, host: HostIx) -> Vec<HostIx> {
        let may_be_struck =
            |peer: &HostIx| *peer != host && self.stack.is_none_or(|stack| !stack.keeps_links(verb, *peer));
        let mut peers: Vec<HostIx> = self.rota.hosts().filter(may_be_struck).collect();

        let talks = |peer: &HostIx| self.survey.packets.iter().any(|packet| packet.joins(host, *peer));
        if peers.iter().any(talks) {
            peers.retain(talks);
        }
        peers
    }

    /// Adds the steps of a strike, other than its restart, and returns the position of the first.
    pub(super) fn begin_strike(&mut self, episode: &mut Episode, strike: &Strike) -> StepIx {
        let (first, others) = strike.actions.split_first().expect("a strike has an action");

        let fault = episode.add(strike.start.clone(), first.clone(), strike.lasts);
        for action in others {
            episode.add(Start::AfterStep(fault, Duration::ZERO), action.clone(), strike.lasts);
        }
        if let Some(step) = self.perhaps_clock_step(strike) {
            episode.add(Start::AfterStep(fault, Duration::ZERO), step, Duration::ZERO);
        }
        fault
    }

    /// A host that is cut off, and whose clock is behind, trusts what has expired. A test has too few drills to wait for that pair.
    fn perhaps_clock_step(&mut self, strike: &Strike) -> Option<Action> {
        let properties = strike.actions[0].verb.id().properties();
        let separates = properties.victim == Victim::Links && !properties.only_slows;
        if self.backend.test().is_none() || !separates || !self.may_add_faults() {
            return None;
        }

        let verb = self.draw.words.find(VerbId::ClockStep)?;
        let victims = self.rota.victims(verb.id());
        let is_allowed = match strike.victim.symbol() {
            Some(role) => self.rota.roles(verb.id()).iter().any(|allowed| allowed.name == role),
            None => strike.victim.hosts().iter().all(|host| victims.contains(host)),
        };
        if !is_allowed || self.draw.one_in(4).is_some() {
            return None;
        }
        let by = Value::Offset(-clock_step_us(&mut self.draw));
        Some(Action::new(verb).with("target", strike.victim.clone()).with("by", by))
    }

    /// Adds the restart that a strike may need. `fault` is the position of its first step.
    pub(super) fn end_strike(&mut self, episode: &mut Episode, strike: &Strike, fault: StepIx) {
        let action = &strike.actions[0];
        if !action.verb.id().takes_down() {
            // A drill of such a test has no last step that starts whoever has given up.
            if action.verb.id().may_give_up() && self.backend.test().is_some_and(|rules| !rules.has_points) {
                self.bring_back(episode, fault, strike.lasts + MILLISECOND, Target::DOWN);
            }
            return;
        }

        // After `stop` or `crash` the node may be up, and to restart it by name would cut its power.
        let named = action.args.hosts("target");
        let target = if action.does(VerbId::Kill) && !named.is_empty() {
            Target::Hosts(named.to_vec())
        } else {
            Target::DOWN
        };
        self.bring_back(episode, fault, strike.lasts, target.clone());

        // A state machine may come back with another wall clock, or without its disk if it claims to survive that.
        if let Backend::Machines = self.backend
            && let Some(restart) = episode.steps.last_mut().filter(|step| step.action.does(VerbId::Restart))
        {
            restart.action =
                self.draw.action(restart.action.verb, self.rota.like.hosts.len()).with("target", target);
        }
    }
}

impl Point {
    fn breakpoint(&self, on: &[HostIx]) -> Breakpoint {
        Breakpoint {
            operation: self.operation,
            object: self.object.clone(),
            filter: CallFilter { follows: self.follows.clone(), ..CallFilter::default() },
            nth: 1,
            from: None,
            on: on.iter().map(|host| host.0).collect(),
        }
    }

    /// Whether a running host may reach this point after a fault of another host. Of a program's start, only log lines can come again.
    fn may_be_reaction(&self, backend: Backend<'_>) -> bool {
        self.operation == Operation::Log || matches!(backend, Backend::Machines)
    }
}

/// A sync and a rare line mark the moments at which state changes for good.
const fn weight_of_call(operation: Operation) -> u64 {
    match operation {
        Operation::Sync | Operation::Log => 3,
        Operation::Answer | Operation::Write | Operation::Rename | Operation::Create | Operation::Message => {
            2
        }
        Operation::Any
        | Operation::Remove
        | Operation::Truncate
        | Operation::Send
        | Operation::Request
        | Operation::Reply
        | Operation::Clock
        | Operation::Barrier
        | Operation::Connect
        | Operation::Timer => 1,
    }
}

pub(super) fn symbol(name: &str) -> Target {
    Target::Symbol(name.to_owned().into())
}
