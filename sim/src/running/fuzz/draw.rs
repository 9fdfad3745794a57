//! Random values for verbs, and plain faults at random times for the drills that have no survey.
//!
//! What a drill does is drawn from the rows of the verbs, by the kinds of their keys. So a new verb is fuzzed from the day on
//! which it has a row. What is drawn is an ordinary scenario: a failure is written as a file, and replays after the generator
//! has changed.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill_world::{HostIx, Rng, Seed};

use crate::model::file::{Form, Key, Span, Table};
use crate::model::ordering::OrderByKey;
use crate::model::scenario::{
    ANSWERS, Act, Action, Dialect, DrillSpec, Eligibility, FuzzOptions, Pattern, SettingRow, Severe, Start,
    Step, Subject, Target, Trigger, Value, Verb, VerbId, Vocabulary,
};

/// A host whose program has ended sends its last bytes for up to a second, and is down after that.
pub(super) const GONE_AFTER: Duration = Duration::from_millis(1_100);

/// Fewest and most faults, those that bring a node back aside.
const FAULTS: (u64, u64) = (1, 5);
/// The same for programs, beside the strikes of a [situation](super::situations).
const FAULTS_OF_PROGRAMS: (u64, u64) = (1, 3);
/// Between the start and the first fault, and no more than a quarter of the drill: a cluster that has never been whole fails for reasons of its own.
const CALM_MS: u64 = 5_000;

/// Words for hosts that are not drawn by themselves: for one host there are names, and the others have a place of their own.
const NOT_DRAWN: [&str; 4] = ["any", "down", "next", "there"];

/// Verbs that are not drawn by themselves: `for` and the end of a drill end what stands, and nobody is left to be added.
pub(crate) fn is_drawn(verb: &Verb, words: &Dialect) -> bool {
    let survives = |severe| words.survives.contains(&severe);
    match verb.id().properties().eligibility {
        Eligibility::Never | Eligibility::BuiltInClient | Eligibility::AnswersHttp => false,
        Eligibility::Scripted | Eligibility::FailsOver | Eligibility::Survives
            if words.capabilities.programs =>
        {
            false
        }
        Eligibility::CorruptMessages => survives(Severe::CorruptMessages),
        Eligibility::ReplayedMessages => survives(Severe::ReplayedMessages),
        Eligibility::Always | Eligibility::Scripted | Eligibility::FailsOver | Eligibility::Survives => {
            !matches!(verb.act, Act::Ends(_))
        }
    }
}

/// Whether a value of a key is drawn.
fn is_mild(key: &str, value: &str, words: &Dialect) -> bool {
    match (key, value) {
        ("lose_disk", _) => words.survives.contains(&Severe::LostDisk),
        ("port", _) => !words.capabilities.programs,
        ("state", "unsynced") => words.survives.contains(&Severe::UnsyncedDisk),
        _ => true,
    }
}

/// The steps of a seed for a scenario of another back end: faults of these verbs, each at a fixed moment.
#[doc(hidden)]
pub fn faults<E>(seed: u64, words: &Vocabulary, hosts: usize, time_limit: Duration) -> Vec<Step<E>> {
    let words = &Dialect::from(words.clone());
    let mut draw = Draw { rng: Seed::from_u64(seed).fork("fuzz").rng(), words };
    let limit_ms = u64::try_from(time_limit.as_millis()).unwrap_or(u64::MAX);
    in_order(draw.faults(hosts, (calm_ms(limit_ms), limit_ms), &FuzzOptions::default()))
}

pub(super) fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

pub(super) fn calm_ms(limit_ms: u64) -> u64 {
    CALM_MS.min(limit_ms / 4)
}

/// When a fault begins and how long it lasts, in milliseconds, and what it does.
pub(super) type Planned = (u64, Option<u64>, Action);

pub(super) fn in_order<E>(mut planned: Vec<Planned>) -> Vec<Step<E>> {
    planned.order_by_key(|(at_ms, ..)| *at_ms);
    let step = |(at_ms, lasts_ms, action): Planned| Step {
        lasts: lasts_ms.map(Duration::from_millis),
        ..at(Duration::from_millis(at_ms), action)
    };
    planned.into_iter().map(step).collect()
}

/// A step that fires once, at this moment.
pub(super) fn at<E>(moment: Duration, action: Action) -> Step<E> {
    Step {
        id: None,
        start: Start::At(moment),
        action,
        lasts: None,
        each_time: false,
        every: None,
        until: None,
        span: Span::default(),
    }
}

/// Whether so many nodes may be down in the end that the cluster owes nobody anything. Such a drill shows little.
pub(crate) fn may_end_below_quorum(scenario: &DrillSpec, words: &Dialect) -> bool {
    may_lose_quorum(scenario, words, |_| false)
}

/// The same, if the targets of these actions may give up too, at any later moment.
pub(super) fn may_lose_quorum(
    scenario: &DrillSpec,
    words: &Dialect,
    gives_up: impl Fn(&Action) -> bool,
) -> bool {
    let hosts = scenario.hosts.len();
    let restarts_all = |step: &Step<Trigger>| {
        let is_for_all =
            step.action.args.targets().any(|target| [Target::DOWN, Target::ALL].contains(target));
        step.action.does(VerbId::Restart) && is_for_all && matches!(step.start, Start::At(_))
    };
    let back = scenario.steps.iter().rposition(restarts_all);

    let mut down = BTreeSet::new();
    let mut unnamed = 0;
    for (place, step) in scenario.steps.iter().enumerate() {
        let goes_down = step.action.verb.id().takes_down();
        // Nobody knows when an event comes.
        let is_last = Some(place) > back || !matches!(step.start, Start::At(_));
        if !(goes_down && is_last || gives_up(&step.action)) {
            continue;
        }

        down.extend(step.action.args.hosts("target").iter().map(|host| host.0));
        unnamed += match step.action.args.targets().find_map(Target::symbol) {
            None => 0,
            Some("any" | "next" | "there") => 1,
            Some("minority") => (hosts.saturating_sub(1) / 2).max(1),
            Some("majority") => hosts / 2 + 1,
            // Any number of nodes may have a role, even that of the leader.
            Some(_) => hosts,
        };
    }
    hosts.saturating_sub(down.len() + unnamed) < (words.quorum)(hosts)
}

/// A generator's randomness.
pub(super) struct Draw<'w> {
    pub(super) rng: Rng,
    pub(super) words: &'w Dialect,
}

impl Draw<'_> {
    pub(super) fn between(&mut self, (low, high): (u64, u64)) -> u64 {
        self.rng.between(low, high.max(low))
    }

    /// Something once in `n` draws, on average.
    pub(super) fn one_in(&mut self, n: u64) -> Option<()> {
        (self.rng.between(1, n) == 1).then_some(())
    }

    pub(super) fn one_of<T: Copy>(&mut self, of: &[T]) -> T {
        of[usize::try_from(self.rng.between(0, of.len() as u64 - 1)).unwrap_or(0)]
    }

    /// One of these, the more likely the more it weighs.
    pub(super) fn weighted<T: Copy>(&mut self, of: &[(T, u64)]) -> Option<T> {
        let mut left = self.between((1, of.iter().map(|(_, weight)| weight).sum()));
        let is_drawn = |(_, weight): &&(T, u64)| {
            left = left.saturating_sub(*weight);
            left == 0
        };
        of.iter().find(is_drawn).map(|(one, _)| *one)
    }

    /// Up to half of the hosts, and at least one if there is any.
    pub(super) fn minority_of(&mut self, hosts: &[HostIx]) -> Vec<HostIx> {
        let count = self.between((1, hosts.len() as u64 / 2));

        let mut some = hosts.to_vec();
        while some.len() as u64 > count {
            let gone = self.host(some.len());
            some.remove(gone.0);
        }
        some
    }

    /// A duration whose order of magnitude is drawn first.
    pub(super) fn span(&mut self, least_ms: u64, orders: u64) -> Duration {
        let scale = least_ms * 10_u64.pow(u32::try_from(self.rng.between(0, orders)).unwrap_or(0));
        Duration::from_millis(self.rng.between(scale, scale * 9))
    }

    pub(super) fn faults(
        &mut self,
        hosts: usize,
        (calm_ms, limit_ms): (u64, u64),
        tuning: &FuzzOptions,
    ) -> Vec<Planned> {
        let mut verbs: Vec<&'static Verb> =
            self.words.verbs.iter().copied().filter(|verb| is_drawn(verb, self.words)).collect();
        if hosts == 1 {
            // One host cannot be split into groups, and no file may say that it is.
            verbs.retain(|verb| !verb.keys.iter().any(|key| matches!(key.kind.form, Form::Groups)));
        }
        verbs.retain(|verb| tuning.draws(verb.id()));
        if verbs.is_empty() {
            return Vec::new();
        }
        let (kill, restart) = (
            self.words.find(VerbId::Kill).filter(|_| tuning.draws(VerbId::Kill)),
            self.words.find(VerbId::Restart),
        );
        let usual = if self.words.capabilities.programs { FAULTS_OF_PROGRAMS } else { FAULTS };
        let mut planned = Vec::new();
        for _ in 0..self.between(tuning.intensity.map_or(usual, |most| (most.div_ceil(2), most))) {
            // Power losses are what most systems get wrong.
            let verb = kill.filter(|_| self.one_in(3).is_some()).unwrap_or_else(|| self.one_of(&verbs));
            let at_ms = self.between((calm_ms, limit_ms - limit_ms / 10));
            let lasts_ms = self.between((1, limit_ms - at_ms));
            let action = self.action(verb, hosts);
            let goes_down = verb.id().takes_down();
            // Three of four nodes that go down come back.
            if let Some(restart) = restart.filter(|_| goes_down && self.one_in(4) != Some(())) {
                let again = self.action(restart, hosts).with("target", Target::DOWN);
                planned.push((at_ms + lasts_ms - 1, None, again));
            }
            planned.push((at_ms, verb.lasts().then_some(lasts_ms), action));
        }
        planned
    }

    pub(super) fn action(&mut self, verb: &'static Verb, hosts: usize) -> Action {
        // A fault that says nothing changes nothing.
        let chosen = (!verb.one_of.is_empty()).then(|| self.one_of(verb.one_of));
        let mut action = Action::new(verb);
        // What is not drawn here takes no draw from what is.
        let has_kinds = !self.words.messages.is_empty();
        let is_drawn = |key: &&Key| {
            !matches!(key.kind.form, Form::Config) && (has_kinds || !matches!(key.kind.form, Form::Messages))
        };
        for key in verb.keys.iter().filter(is_drawn) {
            let wanted = key.required || chosen == Some(key.name) || self.one_in(4).is_some();
            if wanted && is_mild(key.name, "", self.words) {
                action = action.with_some(key.name, self.value(key, hosts));
            }
        }
        if action.args.0.contains_key("from") && action.args.0.get("from") == action.args.0.get("to") {
            action = action.with("to", Target::ALL);
        }
        action
    }

    /// Settings differ while a change is rolled out: in one drill of four a host has one of its own, and in half of those a
    /// restart brings another.
    pub(super) fn differ(&mut self, scenario: &mut DrillSpec) -> Option<(u64, Action)> {
        let settings: Vec<&SettingRow> = self.words.settings.iter().collect();
        if settings.is_empty() || self.one_in(4).is_none() {
            return None;
        }
        let (values, host) = (&self.one_of(&settings).values, self.host(scenario.hosts.len()));
        let own = self.one_of(&values.iter().collect::<Vec<_>>());
        let name = scenario.hosts[host.0].name.clone();
        scenario.config_for.entry(name).or_default().merge(own.clone());
        let others: Vec<&Table> = values.iter().filter(|value| *value != own).collect();
        if others.is_empty() || self.one_in(2).is_none() {
            return None;
        }
        let limit_ms = u64::try_from(scenario.time_limit.as_millis()).unwrap_or(u64::MAX);
        let at_ms = self.between((CALM_MS, limit_ms.saturating_sub(1_000))).min(limit_ms.saturating_sub(1));
        let restart =
            Action::new(self.words.find(VerbId::Restart)?).with("target", Target::Hosts(vec![host]));
        Some((at_ms, restart.with("config", Value::Config(self.one_of(&others).clone()))))
    }

    /// The moments that matter are those at which something happens: one step in three waits for an event, and half of those
    /// strike there. A power loss matters most right after an answer.
    pub(super) fn aim(&mut self, step: &mut Step<Trigger>) {
        if self.words.events.is_empty() || self.one_in(3).is_none() {
            return;
        }
        let answers = self.words.event(ANSWERS.name).filter(|_| step.action.does(VerbId::Kill));
        let mut events = self.words.events.clone();
        // Most programs never have these.
        events.retain(|event| !self.words.capabilities.programs || !["asserts", "ran"].contains(&event.name));
        let event = answers.unwrap_or_else(|| self.one_of(&events));
        let delay = if self.one_in(2).is_some() { Duration::ZERO } else { self.span(1, 3) };
        let about = if event.has_text { Subject::Text(String::new()) } else { Subject::Any };
        step.start = Start::AfterEvent(Trigger::Event(Pattern { event: event.name, about, on: None }), delay);
        // What is acknowledged before it is on enough disks is lost when a whole site loses power.
        let aimed = match self.between((1, 4)) {
            1 if answers.is_some() => Some(Target::ALL),
            1 | 2 => Some(Target::THERE),
            _ => None,
        };
        let target = step.action.args.targets_mut().next();
        target.zip(aimed).into_iter().for_each(|(target, aimed)| *target = aimed);
    }

    fn value(&mut self, key: &Key, hosts: usize) -> Option<Value> {
        let ppm = |percent: u64| u32::try_from(percent * 10_000).unwrap_or(0);
        Some(match key.kind.form {
            Form::Bool | Form::Flag => Value::Truth(true),
            Form::Count(least, most) => Value::Count(self.between((least, most.min(least + 20)))),
            Form::Duration => Value::Duration(self.span(1, 3)),
            Form::Offset => {
                let us = i64::try_from(self.span(100, 6).as_micros()).unwrap_or(0);
                Value::Offset(if self.one_in(2).is_some() { -us } else { us })
            }
            Form::Latency => {
                let low = self.span(1, 2);
                Value::Range(low, low * 3)
            }
            Form::Share => Value::Ppm(ppm(self.between((1, 60)))),
            Form::Rate => Value::Ppm(self.one_of(&[900_000, 990_000, 1_010_000, 1_100_000])),
            Form::Bandwidth => Value::Bandwidth(self.between((1, 1_000)) * 1_000),
            Form::Choice(words) => {
                let mild: Vec<&str> =
                    words.iter().copied().filter(|word| is_mild(key.name, word, self.words)).collect();
                Value::Text(self.one_of(&mild).to_owned())
            }
            // A rack fails as a whole, and some roles matter more than others.
            Form::Target if self.one_in(3).is_some() => {
                let words: Vec<_> =
                    self.words.symbols.iter().filter(|row| !NOT_DRAWN.contains(&row.name)).collect();
                Value::Target(Target::Symbol(self.one_of(&words).name.into()))
            }
            Form::Host | Form::Hosts | Form::Target => Value::Target(Target::Hosts(vec![self.host(hosts)])),
            Form::Messages => {
                let kinds: Vec<&str> = self.words.messages.iter().map(|message| message.name).collect();
                Value::Kinds(vec![self.one_of(&kinds)])
            }
            Form::Groups => {
                let all: Vec<HostIx> = (0..hosts).map(HostIx).collect();
                let side: Vec<HostIx> = all.into_iter().filter(|_| self.one_in(2).is_some()).collect();
                let side = if side.is_empty() || side.len() == hosts { vec![self.host(hosts)] } else { side };
                Value::Groups(vec![Target::Hosts(side)])
            }
            Form::Text
            | Form::Id
            | Form::Stretch
            | Form::Address
            | Form::When
            | Form::Texts
            | Form::Config
            | Form::Named(_)
            | Form::Table(_)
            | Form::Tables(_)
            | Form::Fact
            | Form::Event
            | Form::Own(_) => return None,
        })
    }

    pub(super) fn host(&mut self, hosts: usize) -> HostIx {
        HostIx(usize::try_from(self.between((0, hosts as u64 - 1))).unwrap_or(0))
    }
}
