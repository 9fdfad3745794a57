//! The faults of mixed drills, which strike at the points of a [survey](super::survey).
//!
//! A drill has a few episodes: a fault, the restart that it may need, and further faults during that recovery. Each seed draws from
//! a few kinds of its own, as one kind often hides what another would show.

use std::time::Duration;

use firedrill_world::{HostIx, Seed};

use super::activity::Activity;
use super::draw::{Draw, at, is_drawn};
use super::survey::{Phase, Point, Survey};
use crate::model::file::Form;
use crate::model::ordering::OrderByKey;
use crate::model::scenario::stack::{Role, Stack};
use crate::model::scenario::{
    Action, Breakpoint, CallFilter, DrillSpec, FuzzOptions, Operation, SEEDS_A_BOOT, Start, Step, StepIx,
    Target, Trigger, Value, Verb, VerbId, Victim,
};

/// Fewest and most episodes.
const EPISODES: (u64, u64) = (2, 5);
/// Fewest and most kinds of fault that a seed has.
const KINDS: (u64, u64) = (1, 3);
/// How many faults follow each other in a recovery at most.
const STRIKES_MAX: u64 = 3;
/// The last seeds of each group that shares a boot have one of their own, with faults in it.
const BOOT_SEEDS: u64 = 2;
const MILLISECOND: Duration = Duration::from_millis(1);

/// Steps that belong together, and when they begin. `after` counts within them.
pub(super) type Episode = (Duration, Vec<Step<Trigger>>);

/// What the episodes of one drill are drawn from.
pub(super) struct Aim<'a> {
    pub(super) draw: Draw<'a>,
    pub(super) drill: &'a DrillSpec,
    pub(super) stack: Option<&'a Stack>,
    pub(super) survey: &'a Survey,
    /// The work at which strikes aim.
    pub(super) activity: &'a Activity,
    pub(super) tuning: &'a FuzzOptions,
    kinds: Vec<&'static Verb>,
    /// No fault comes before, except in a boot.
    pub(super) calm: Duration,
}

/// Whether a drill's first fault comes while its programs start for the first time. The set-up of a stack has no faults.
pub(super) fn strikes_boot(drill: &DrillSpec) -> bool {
    !drill.has_setup() && drill.seed % SEEDS_A_BOOT >= SEEDS_A_BOOT - BOOT_SEEDS
}

/// Losing a machine or a while of its life is what most systems get wrong.
#[expect(clippy::wildcard_enum_match_arm, reason = "most verbs have the least weight")]
pub(super) fn weight(verb: &Verb) -> u64 {
    match verb.id() {
        VerbId::Kill => 12,
        VerbId::Pause => 6,
        VerbId::Crash | VerbId::Isolate | VerbId::Partition | VerbId::Hold | VerbId::Disk => 4,
        _ => 1,
    }
}

impl<'a> Aim<'a> {
    pub(super) fn new(
        draw: &Draw<'a>,
        drill: &'a DrillSpec,
        stack: Option<&'a Stack>,
        (survey, tuning): (&'a Survey, &'a FuzzOptions),
        calm: Duration,
    ) -> Self {
        let draw = Draw { rng: Seed::from_u64(drill.seed).fork("aim").rng(), words: draw.words };
        Self { draw, drill, stack, survey, activity: &survey.activity, tuning, kinds: Vec::new(), calm }
    }

    /// `commands` are the moments at which the drill runs one.
    pub(super) fn episodes(&mut self, commands: impl Iterator<Item = Duration>) -> Vec<Episode> {
        let verbs = self.draw.words.verbs.iter().copied().filter(|verb| is_drawn(verb, self.draw.words));
        let needs_peers = |verb: &Verb| verb.id().properties().victim == Victim::Links;
        let is_possible = |verb: &&Verb| {
            let hosts = self.hosts(verb).len();
            hosts > usize::from(needs_peers(verb))
                || hosts > 0 && self.drill.hosts.len() > 2
                || !self.roles(verb).is_empty()
        };
        let verbs: Vec<_> = verbs.filter(is_possible).map(|verb| (verb, weight(verb))).collect();
        self.kinds = (0..self.draw.between(KINDS)).filter_map(|_| self.draw.weighted(&verbs)).collect();
        if self.kinds.is_empty() {
            return Vec::new();
        }
        // What is rare in a run without faults follows these.
        let mut causes: Vec<Duration> = commands.collect();
        let mut episodes = Vec::from_iter(strikes_boot(self.drill).then(|| self.in_boot()).flatten());
        for _ in 0..self.draw.between(self.tuning.intensity.map_or(EPISODES, |most| (most.div_ceil(2), most)))
        {
            let episode = self.in_service(&causes);
            causes.push(episode.0);
            episodes.push(episode);
        }
        episodes
    }

    /// Who may have this fault.
    pub(super) fn hosts(&self, verb: &Verb) -> Vec<HostIx> {
        let admits = |host: &HostIx| {
            self.tuning.admits(verb.id(), *host)
                && self.stack.is_none_or(|stack| stack.admits(verb.id(), *host))
        };
        (0..self.drill.hosts.len()).map(HostIx).filter(admits).collect()
    }

    /// The client programs that may be suspended. One that lists its own `faults` gets no others.
    pub(super) fn pausable_clients(&self) -> Vec<HostIx> {
        let Some(stack) = self.stack else { return Vec::new() };

        let mut hosts = Vec::new();
        for client in stack.client_programs() {
            let is_allowed = |host: &&HostIx| {
                self.tuning.admits(VerbId::Pause, **host)
                    && (client.table.get("faults").is_none() || stack.admits(VerbId::Pause, **host))
            };
            hosts.extend(client.hosts.iter().filter(is_allowed));
        }
        hosts
    }

    pub(super) fn roles(&self, verb: &Verb) -> Vec<&'a Role> {
        let hosts = self.hosts(verb);
        let admits = |role: &&Role| {
            role.hosts.iter().all(|host| self.tuning.admits(verb.id(), *host))
                && role.admits(verb.id(), &hosts)
        };
        self.stack.iter().flat_map(|stack| &stack.roles).filter(admits).collect()
    }

    /// Those who may have it, and run the same program as this host.
    fn replicas(&self, verb: &Verb, host: HostIx) -> Vec<HostIx> {
        let service = self.stack.and_then(|stack| stack.service_of(host));
        let mut hosts = self.hosts(verb);
        hosts.retain(|host| service.is_none_or(|service| service.hosts.contains(host)));
        hosts
    }

    /// One of the points that `fits`, with a host that came by and may have the fault.
    fn point(
        &mut self,
        hosts: &[HostIx],
        fits: impl Fn(&Point) -> bool,
    ) -> Option<(&'a Point, HostIx, &'a [u64])> {
        let seen = |point: &'a Point| point.seen.iter().filter(|(host, _)| hosts.contains(&HostIx(*host)));
        let points: Vec<&Point> =
            self.survey.points.iter().filter(|point| fits(point) && seen(point).next().is_some()).collect();
        // The operation comes first, or a program with many files or a long log would have nothing else struck.
        let weight = |operation| match operation {
            Operation::Sync | Operation::Log => 3,
            Operation::Answer | Operation::Write | Operation::Rename | Operation::Create => 2,
            Operation::Any
            | Operation::Remove
            | Operation::Truncate
            | Operation::Send
            | Operation::Request
            | Operation::Reply
            | Operation::Clock
            | Operation::Barrier
            | Operation::Connect => 1,
        };
        let mut operations: Vec<_> = points.iter().map(|it| (it.operation, weight(it.operation))).collect();
        operations.sort_unstable();
        operations.dedup();
        let operation = self.draw.weighted(&operations)?;
        let alike: Vec<&Point> = points.into_iter().filter(|point| point.operation == operation).collect();
        let point = self.draw.one_of(&alike);
        let (host, moments) = self.draw.one_of(&seen(point).collect::<Vec<_>>());
        Some((point, HostIx(*host), moments))
    }

    /// One of the first times that a host comes by a point of its start.
    pub(super) fn at_start(&mut self, phase: Phase, hosts: &[HostIx]) -> Option<(Breakpoint, HostIx)> {
        let (point, host, moments) = self.point(hosts, |point| point.phase == phase)?;
        // Later ones are the more likely to be routine.
        let most = self.draw.between((1, moments.len() as u64));
        let nth = self.draw.between((1, most));
        Some((Breakpoint { nth, ..breakpoint(point, &[host]) }, host))
    }

    fn in_boot(&mut self) -> Option<Episode> {
        let fells = |verb: &&Verb| verb.id().takes_down();
        let kill = self.draw.words.find(VerbId::Kill).filter(|kill| !self.hosts(kill).is_empty());
        let verb = self.kinds.iter().copied().find(fells).or(kill).unwrap_or(self.kinds[0]);
        let (breakpoint, host) = self.at_start(Phase::Boot, &self.hosts(verb))?;
        let start = self.hit(Breakpoint { from: Some(Duration::ZERO), ..breakpoint });
        Some(self.episode(Duration::ZERO, start, verb, Target::Hosts(vec![host])))
    }

    fn in_service(&mut self, causes: &[Duration]) -> Episode {
        let verb = self.draw.one_of(&self.kinds);
        let latest = self.drill.time_limit - self.drill.time_limit / 5;
        let mut begins = self.moment(self.calm, latest);
        let hosts = self.hosts(verb);
        if hosts.is_empty() {
            let role = self.draw.one_of(&self.roles(verb));
            return self.episode(begins, Start::At(begins), verb, Target::Symbol(role.name.clone().into()));
        }
        // In a cluster, a line of a boot or a recovery may tell of an election, which a fault brings about again.
        let has_peers = self.survey.points.iter().any(|point| point.seen[0].0 != hosts[0].0);
        let reacts = has_peers && !causes.is_empty();
        let fits =
            |point: &Point| point.phase == Phase::Service || reacts && point.operation == Operation::Log;
        let point = self.point(&hosts, fits).filter(|_| self.draw.one_in(3).is_none());
        let Some((point, host, moments)) = point else {
            let host = self.draw.one_of(&hosts);
            let target = self.target(verb, host);
            return self.episode(begins, Start::At(begins), verb, target);
        };
        if point.is_rare() {
            let before = Duration::from_micros(moments[0]).clamp(self.calm.min(latest), latest);
            let is_caused = point.phase != Phase::Service || self.draw.one_in(2).is_some();
            begins = match is_caused && !causes.is_empty() {
                true => self.draw.one_of(causes),
                false => self.moment(self.calm, before),
            };
        }
        // Nobody knows which replica will have the role that this host had.
        let replicas = self.replicas(verb, host);
        let is_anywhere = replicas.len() > 1 && (point.is_rare() || self.draw.one_in(2).is_some());
        let on = if is_anywhere { replicas } else { vec![host] };
        let start = self.hit(Breakpoint { from: Some(begins), ..breakpoint(point, &on) });
        let target = match self.draw.one_in(4) {
            Some(()) => self.target(verb, host),
            None if is_anywhere => Target::THERE,
            None => Target::Hosts(vec![host]),
        };
        self.episode(begins, start, verb, target)
    }

    pub(super) fn moment(&mut self, earliest: Duration, latest: Duration) -> Duration {
        let millis = |moment: Duration| u64::try_from(moment.as_millis()).unwrap_or(u64::MAX);
        Duration::from_millis(self.draw.between((millis(earliest), millis(latest))))
    }

    /// At a breakpoint, or a little later: what a call begins often matters more than the call.
    pub(super) fn hit(&mut self, breakpoint: Breakpoint) -> Start<Trigger> {
        let delay = if self.draw.one_in(3).is_some() { self.draw.span(1, 2) } else { Duration::ZERO };
        Start::AfterEvent(Trigger::Breakpoint(breakpoint), delay)
    }

    /// This host, a role, all of its replicas, or all of them but this one.
    fn target(&mut self, verb: &Verb, host: HostIx) -> Target {
        let (roles, mut replicas) = (self.roles(verb), self.replicas(verb, host));
        match self.draw.between((1, 6)) {
            1 | 2 if !roles.is_empty() => Target::Symbol(self.draw.one_of(&roles).name.clone().into()),
            3 => Target::Hosts(replicas),
            4 if replicas.len() > 2 => {
                replicas.retain(|replica| *replica != host);
                Target::Hosts(replicas)
            }
            _ => Target::Hosts(vec![host]),
        }
    }

    /// A fault, and what follows from it.
    fn episode(
        &mut self,
        begins: Duration,
        start: Start<Trigger>,
        verb: &'static Verb,
        target: Target,
    ) -> Episode {
        let left = self.drill.time_limit.saturating_sub(begins);
        let mut steps = Vec::new();
        self.strike(&mut steps, start, verb, target.clone(), left);
        let felled: Vec<HostIx> = match &steps[0].start {
            _ if steps.len() == 1 => Vec::new(),
            Start::AfterEvent(event, _) if target == Target::THERE => {
                event.breakpoint().map(|_| event.hosts()).unwrap_or_default()
            }
            Start::At(_) | Start::AfterStep(..) | Start::AfterEvent(..) => target.hosts().to_vec(),
        };
        for _ in 0..STRIKES_MAX {
            let verb = if self.draw.one_in(3).is_some() { self.draw.one_of(&self.kinds) } else { verb };
            let hosts: Vec<HostIx> =
                self.hosts(verb).into_iter().filter(|host| felled.contains(host)).collect();
            let point = self.at_start(Phase::Recovery, &hosts).filter(|_| self.draw.one_in(2).is_some());
            let Some((breakpoint, host)) = point else { break };
            let start = self.hit(breakpoint);
            self.strike(&mut steps, start, verb, Target::Hosts(vec![host]), left / 4);
        }
        (begins, steps)
    }

    /// Adds a fault that is over within `left`, with its restart.
    fn strike(
        &mut self,
        steps: &mut Vec<Step<Trigger>>,
        start: Start<Trigger>,
        verb: &'static Verb,
        target: Target,
        left: Duration,
    ) {
        let goes_down = verb.id().takes_down();
        // Either nobody notices it, or every timeout does.
        let lasts = match self.draw.one_in(if goes_down { 2 } else { 4 }) {
            Some(()) => self.draw.span(1, 2).min(left / 2),
            None => self.moment(left / 10, left * 3 / 4),
        };
        let lasts = lasts.max(MILLISECOND);
        let action = self.action(verb, target);
        steps.push(Step { start, lasts: verb.lasts().then_some(lasts), ..at(Duration::ZERO, action) });
        if let Some(restart) = self.draw.words.find(VerbId::Restart).filter(|_| goes_down) {
            let named = steps.last().map(|step| step.action.args.hosts("target").to_vec());
            // After `stop` or `crash` the node may be up, and to restart it by name would cut its power.
            let who = named.filter(|named| !named.is_empty() && verb.id() == VerbId::Kill);
            let action = Action::new(restart).with("target", who.map_or(Target::DOWN, Target::Hosts));
            let start = Start::AfterStep(StepIx(steps.len() - 1), lasts);
            steps.extend(self.power_loss_after_crash(steps, lasts / 2));
            steps.push(Step { start, ..at(Duration::ZERO, action) });
        }
    }

    /// Now and then a machine loses power before its crashed program is back, and with it what that program had not synced.
    fn power_loss_after_crash(&mut self, steps: &[Step<Trigger>], delay: Duration) -> Option<Step<Trigger>> {
        let crashed =
            steps.last().filter(|step| step.action.does(VerbId::Crash))?.action.args.hosts("target");
        let kill = self.draw.words.find(VerbId::Kill)?;

        let mut hosts = self.hosts(kill);
        hosts.retain(|host| crashed.contains(host));
        if hosts.is_empty() {
            return None;
        }
        self.draw.one_in(4)?;

        let start = Start::AfterStep(StepIx(steps.len() - 1), delay);
        Some(Step { start, ..at(Duration::ZERO, Action::new(kill).with("target", Target::Hosts(hosts))) })
    }

    fn action(&mut self, verb: &'static Verb, target: Target) -> Action {
        let action = self.draw.action(verb, self.drill.hosts.len());
        self.aimed_at(action, target)
    }

    pub(super) fn aimed_at(&mut self, action: Action, target: Target) -> Action {
        let verb = action.verb;
        if let Form::Groups = verb.keys[0].kind.form {
            let mut side = target;
            if let Target::Hosts(hosts) = &mut side {
                hosts.truncate(self.drill.hosts.len() - 1);
            }
            action.with(verb.keys[0].name, Value::Groups(vec![side]))
        } else if verb.keys[0].name == "target" {
            action.with("target", target)
        } else if self.draw.one_in(2).is_some() {
            action.with("from", target).with("to", Target::ALL)
        } else {
            action.with("from", Target::ALL).with("to", target)
        }
    }
}

fn breakpoint(point: &Point, on: &[HostIx]) -> Breakpoint {
    let on = on.iter().map(|host| host.0).collect();
    Breakpoint {
        operation: point.operation,
        object: point.object.clone(),
        filter: CallFilter::default(),
        nth: 1,
        from: None,
        on,
    }
}

/// Puts episodes between the steps of a drill. A step without a moment stays behind the one before it.
pub(super) fn merge(steps: Vec<Step<Trigger>>, mut episodes: Vec<Episode>) -> Vec<Step<Trigger>> {
    let mut moment = Duration::ZERO;
    for step in steps {
        if let Start::At(at) = step.start {
            moment = at;
        }
        episodes.push((moment, vec![step]));
    }
    episodes.order_by_key(|(begins, _)| *begins);
    let mut all: Vec<Step<Trigger>> = Vec::new();
    for (_, mut steps) in episodes {
        for step in &mut steps {
            if let Start::AfterStep(before, _) = &mut step.start {
                before.0 += all.len();
            }
        }
        all.append(&mut steps);
    }
    all
}
