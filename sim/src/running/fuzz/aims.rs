//! Random drills for a test that aim at more than its [traffic](super::timed): at log lines, at [points](super::test_points), at roles, and at
//! other faults.
//!
//! Nearly half of the seeds try [one situation](super::test_strikes), and the others mix faults.

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_world::{HostIx, Seed};

use super::draw::{Draw, at};
use super::survey::phrase;
use super::test_rota::TestPairs;
use super::timed::{Timed, millis};
use crate::model::ordering::OrderByKey;
use crate::model::record::{Event, EventKind};
use crate::model::scenario::{
    Action, Breakpoint, CallFilter, DrillSpec, Facility, Operation, Purpose, SYMBOLS, Start, Step, Target,
    Trigger, Value, Verb, VerbId,
};

/// The key that makes a `kill` silent.
pub(super) const POWER_LOSS: &str = "power_loss";
/// A split outlasts the usual leases and election timeouts.
pub(super) const SPLIT_MS: (u64, u64) = (1_000, 15_000);
/// How long a host may be busy with its recovery after a fault.
pub(super) const RECOVERY_MS: u64 = 500;
/// A long test has room for more faults.
const ROOM_PER_FAULT_MS: u64 = 2_000;
const EXTRA_FAULTS_MAX: u64 = 8;

/// What a campaign knows of its test.
pub(crate) struct Aims {
    pub(super) clients: Vec<HostIx>,
    pub(super) loses_power: bool,
    pairs: TestPairs,
    /// The constant part of each kind of line, with the hosts and milliseconds that had it.
    lines: BTreeMap<String, Vec<(HostIx, u64)>>,
}

/// Actions that begin and end together.
pub(super) struct Fault {
    pub(super) at_ms: u64,
    pub(super) lasts_ms: u64,
    pub(super) actions: Vec<Action>,
    pub(super) begins: Begins,
}

/// When a fault begins.
pub(super) enum Begins {
    AtItsTime,
    /// At a line or a call that is counted from its time on.
    CountedFromItsTime(Breakpoint),
    /// At a call that is counted as the breakpoint says. Its time is an estimate.
    At(Breakpoint),
}

impl Aims {
    pub(crate) const fn new(clients: Vec<HostIx>, loses_power: bool, pairs: TestPairs) -> Self {
        Self { clients, loses_power, pairs, lines: BTreeMap::new() }
    }

    /// Takes note of the lines of a run.
    pub(crate) fn learn(&mut self, drill: &DrillSpec, story: &[Event]) {
        let hosts = drill.host_names();

        for entry in story.iter().filter(|event| event.kind == EventKind::Output) {
            let host = hosts.iter().position(|name| Some(*name) == entry.node.as_deref());
            if let Some((host, text)) = host.zip(phrase(&entry.text, &hosts)) {
                self.lines.entry(text).or_default().push((HostIx(host), entry.at_us / 1_000));
            }
        }
    }

    pub(crate) fn draw(&self, timed: &Timed, seed: u64) -> DrillSpec {
        let mut draw = Draw { rng: Seed::from_u64(seed).fork("fuzz").rng(), words: &timed.words };
        let count = timed.count(&mut draw);
        let in_turn = self.pairs.in_turn(seed);

        let point = in_turn.as_ref().and_then(|turn| turn.points.aim(turn.number, &mut draw));
        let mut purpose =
            in_turn.as_ref().map(|turn| Purpose { ends_with_clients: true, ..turn.pair.purpose() });
        if let Some((purpose, point)) = purpose.as_mut().zip(point.as_ref()) {
            purpose.points.push((point.breakpoint.clone(), point.position));
        }

        let faults = match (in_turn, point) {
            _ if count == 0 => Vec::new(),
            (Some(turn), Some(point)) => self.strikes_at(timed, turn.pair, point, &mut draw),
            (Some(turn), None) => self.strikes(timed, turn.pair, turn.number, &mut draw),
            (None, _) => self.mixed(timed, count, &mut draw),
        };
        let mut faults: Vec<Fault> = faults.into_iter().map(|fault| fault.fitted(timed)).collect();
        faults.order_by_key(|fault| fault.at_ms);

        // A line or a call may come at any time until the test is over.
        let latest_ms = |fault: &Fault| fault.at_ms + if fault.is_timed() { 0 } else { millis(timed.end) };
        let end_ms = faults.iter().map(|fault| latest_ms(fault) + fault.lasts_ms + 1).max();
        let drill =
            timed.drill(seed, faults.into_iter().flat_map(Fault::steps).collect(), end_ms.unwrap_or(0));
        DrillSpec { purpose, ..drill }
    }

    fn mixed(&self, timed: &Timed, mut count: u64, draw: &mut Draw<'_>) -> Vec<Fault> {
        if timed.intensity.is_none() {
            count += draw.between((0, (millis(timed.end) / ROOM_PER_FAULT_MS).min(EXTRA_FAULTS_MAX)));
        }

        let mut faults: Vec<Fault> = Vec::new();
        for _ in 0..count {
            faults.push(self.fault(timed, &faults, draw).fitted(timed));
        }
        faults
    }

    pub(super) fn servers(&self, timed: &Timed) -> Vec<HostIx> {
        (0..timed.like.hosts.len()).map(HostIx).filter(|host| !self.clients.contains(host)).collect()
    }

    fn fault(&self, timed: &Timed, earlier: &[Fault], draw: &mut Draw<'_>) -> Fault {
        let weighted: Vec<_> = timed.verbs.iter().map(|verb| (*verb, weight(verb))).collect();
        let verb = draw.weighted(&weighted).expect("a drill without verbs has no faults");

        let (packet, mut at_ms) = timed.moment(earlier.last().map_or(0, |last| last.lasts_ms), draw);
        if let Some(last) = earlier.last().filter(|_| draw.one_in(3).is_some()) {
            at_ms = last.at_ms + draw.one_of(&[0, last.lasts_ms]) + draw.between((0, RECOVERY_MS));
        }
        // A replicated service may not be held up at all.
        if draw.one_in(2).is_some() {
            at_ms %= millis(timed.end) + 1;
        }

        let servers = self.servers(timed);
        if verb.id() == VerbId::Partition && servers.len() > 1 && draw.one_in(4).is_none() {
            let actions = self.split(timed, verb, servers, draw);
            return Fault { at_ms, lasts_ms: draw.between(SPLIT_MS), actions, begins: Begins::AtItsTime };
        }

        let mut action = timed.aim(draw.action(verb, timed.like.hosts.len()), packet, draw);
        if verb.id() == VerbId::Link && draw.one_in(2).is_some() {
            // A slow or lossy network widens the races of the other faults.
            let actions = vec![action.with("from", Target::ALL).with("to", Target::ALL)];
            return Fault {
                at_ms: at_ms / 2,
                lasts_ms: draw.between(SPLIT_MS),
                actions,
                begins: Begins::AtItsTime,
            };
        }

        action.args.0.remove(POWER_LOSS);
        if self.loses_power && verb.keys.iter().any(|key| key.name == POWER_LOSS) && draw.one_in(2).is_some()
        {
            action = action.with(POWER_LOSS, Value::Truth(true));
        }

        let mut begins = Begins::AtItsTime;
        let mut target = None;
        let needs_barrier = verb.id().properties().needs == Some(Facility::Barriers);
        match if needs_barrier { 3 } else { draw.between((1, 3)) } {
            1 => target = role(draw),
            2 => {
                let users = timed.users(verb);
                let victims =
                    users.as_ref().unwrap_or(if verb.id().harms_host() { &timed.targets } else { &servers });
                if let Some((breakpoint, from_ms)) = self.line(victims, at_ms, draw) {
                    target = (!breakpoint.on.is_empty()).then_some(Target::THERE);
                    begins = Begins::CountedFromItsTime(breakpoint);
                    at_ms = from_ms;
                }
            }
            _ => {
                if let Some(breakpoint) = Self::point(timed, verb, draw) {
                    target = Some(Target::THERE);
                    begins = Begins::CountedFromItsTime(breakpoint);
                    at_ms /= 2;
                }
            }
        }
        if let Some((own, target)) = action.args.targets_mut().next().zip(target)
            && own.hosts().len() <= 1
        {
            *own = target;
        }

        Fault { at_ms, lasts_ms: millis(draw.span(10, 2)), actions: vec![action], begins }
    }

    /// The next call of some point, for a verb that can strike there.
    fn point(timed: &Timed, verb: &Verb, draw: &mut Draw<'_>) -> Option<Breakpoint> {
        let points = match timed.users(verb) {
            Some(users) if verb.id().properties().needs == Some(Facility::Barriers) => {
                timed.work.points(&users, |operation| operation == Operation::Barrier)
            }
            None if verb.id() == VerbId::Kill => timed.work.points(&timed.targets, |_| true),
            Some(_) | None => return None,
        };

        let number = draw.between((0, (points.occasions() as u64).checked_sub(1)?));
        Some(Breakpoint { nth: 1, ..points.aim(number, draw)?.breakpoint })
    }

    /// A line to wait for, and from when. A rare kind is as likely as a frequent one. It has hosts if one of `victims` logs it.
    pub(super) fn line(
        &self,
        victims: &[HostIx],
        at_ms: u64,
        draw: &mut Draw<'_>,
    ) -> Option<(Breakpoint, u64)> {
        let kinds: Vec<_> = self.lines.iter().collect();
        let (text, seen) = (!kinds.is_empty()).then(|| draw.one_of(&kinds))?;
        let (host, seen_ms) = draw.one_of(seen);

        let on = victims.iter().filter(|_| victims.contains(&host)).map(|host| host.0).collect();
        let nth = draw.between((1, (seen.len() as u64 / 4).min(4)));
        let from_ms = draw.one_of(&[seen_ms / 2, seen_ms - seen_ms / 10, at_ms]);
        Some((
            Breakpoint {
                operation: Operation::Log,
                object: text.clone(),
                filter: CallFilter::default(),
                nth,
                from: None,
                on,
            },
            from_ms,
        ))
    }

    /// Separates a role or a minority from the other servers, so that both sides still have clients.
    fn split(
        &self,
        timed: &Timed,
        partition: &'static Verb,
        servers: Vec<HostIx>,
        draw: &mut Draw<'_>,
    ) -> Vec<Action> {
        let may_add = |_: &&Verb| timed.intensity.is_none();
        let mut minority = some_of(&servers, draw);
        let mut side = None;
        let mut actions = Vec::new();

        if let Some(cut) = timed.find(VerbId::Cut).filter(may_add).filter(|_| draw.one_in(3).is_none()) {
            // Every client reaches both sides.
            side = role(draw);
            let one = side.clone().unwrap_or_else(|| Target::Hosts(minority.clone()));
            let other = servers.into_iter().filter(|host| side.is_some() || !minority.contains(host));
            let other = Target::Hosts(other.collect());

            actions.push(Action::new(cut).with("from", one.clone()).with("to", other.clone()));
            actions.push(Action::new(cut).with("from", other).with("to", one));
        } else {
            let group = [minority.clone(), some_of(&self.clients, draw)].concat();
            actions.push(Action::new(partition).with("groups", Value::Groups(vec![Target::Hosts(group)])));
        }

        // A wrong clock does most harm to a host that nobody can correct.
        minority.retain(|host| timed.targets.contains(host));
        let side = side.or_else(|| (!minority.is_empty()).then_some(Target::Hosts(minority)));
        if let Some((step, side)) = timed.find(VerbId::ClockStep).filter(may_add).zip(side)
            && draw.one_in(2).is_some()
        {
            actions.push(draw.action(step, timed.like.hosts.len()).with("target", side));
        }
        actions
    }
}

impl Fault {
    pub(super) fn timed(at_ms: u64, lasts_ms: u64, action: Action) -> Self {
        Self { at_ms, lasts_ms, actions: vec![action], begins: Begins::AtItsTime }
    }

    pub(super) const fn is_timed(&self) -> bool {
        matches!(self.begins, Begins::AtItsTime)
    }

    fn fitted(self, timed: &Timed) -> Self {
        let (at_ms, lasts_ms) = timed.fit(self.at_ms, self.lasts_ms);
        Self { at_ms, lasts_ms, ..self }
    }

    fn steps(self) -> impl Iterator<Item = Step<Trigger>> {
        let moment = Duration::from_millis(self.at_ms);
        let after = |breakpoint| Start::AfterEvent(Trigger::Breakpoint(breakpoint), Duration::ZERO);
        let start = match self.begins {
            Begins::AtItsTime => Start::At(moment),
            Begins::CountedFromItsTime(breakpoint) => after(Breakpoint { from: Some(moment), ..breakpoint }),
            Begins::At(breakpoint) => after(breakpoint),
        };

        self.actions.into_iter().map(move |action| {
            let lasts = action.verb.takes_for().then_some(Duration::from_millis(self.lasts_ms));
            Step { start: start.clone(), lasts, ..at(moment, action) }
        })
    }
}

#[expect(clippy::wildcard_enum_match_arm, reason = "most verbs have the least weight")]
fn weight(verb: &Verb) -> u64 {
    match verb.id() {
        VerbId::Kill => 6,
        VerbId::Partition => 4,
        VerbId::Link => 3,
        VerbId::ClockStep => 2,
        _ => 1,
    }
}

/// One of the test's roles, if it has any.
pub(super) fn role(draw: &mut Draw<'_>) -> Option<Target> {
    let roles: Vec<_> = draw.words.symbols.iter().filter(|symbol| !SYMBOLS.contains(symbol)).collect();
    (!roles.is_empty()).then(|| Target::Symbol(draw.one_of(&roles).name.into()))
}

/// Up to half of the hosts, and at least one if there is any.
pub(super) fn some_of(hosts: &[HostIx], draw: &mut Draw<'_>) -> Vec<HostIx> {
    let count = draw.between((1, hosts.len() as u64 / 2));
    let mut some = hosts.to_vec();

    while some.len() as u64 > count {
        let gone = draw.one_of(&some);
        some.retain(|host| *host != gone);
    }
    some
}
