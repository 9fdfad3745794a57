//! Fires the steps of a drill, for every system and on every engine.
//!
//! The conductor acts between handled inputs. What it does at a moment comes before what the engine handles at that moment,
//! except for a step that an event triggers, which comes right after that event.
//!
//! Absent: the cluster, which it knows by its [`Levers`], and the judgement of what comes of it.

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_world::{DiskHealth, Fault, HostIx, Instant, LinkSpec, Rng, Seed};

use super::agenda::{Agenda, Due, Place};
use super::branch::{Branch, Variation};
use super::expect::Demand as _;
use super::levers::{Levers, Run, Trace};
use super::standing::{Standing, Token};
use super::targets::without_target;
use crate::model::record::{Change, Firing, Record};
use crate::model::scenario::{
    Act, Action, Cast, DrillSpec, Expect, Fact, Moment, Pattern, Setting, Start, Step, StepIx, Target,
    Trigger, VerbId, Window,
};
use crate::model::text::say::time;

/// How long a step is put off while nodes are asked for their roles.
const ASK_AGAIN: Duration = Duration::from_millis(1);

/// What a scenario has for the conductor. `T` is what steps wait for, where that is more than events.
#[derive(Debug)]
pub struct Script<'s, E, F, T = E> {
    /// The names of the hosts.
    pub hosts: Vec<&'s str>,
    /// The drill, in the order of the file.
    pub steps: &'s [Step<T>],
    /// What must hold.
    pub expects: &'s [Expect<F, E>],
    /// The network when no fault acts on it.
    pub net: LinkSpec,
    /// Every disk when no fault acts on it.
    pub disk: DiskHealth,
    /// When the drill is over: nothing fires then or later.
    pub time_limit: Duration,
}

impl<'s> Script<'s, Pattern, Fact, Trigger> {
    /// What a scenario has for the conductor, with disks that are like this when no fault acts on them.
    #[doc(hidden)]
    pub fn of(scenario: &'s DrillSpec, disk: DiskHealth) -> Self {
        Self {
            hosts: scenario.hosts.iter().map(|host| host.name.as_str()).collect(),
            steps: &scenario.steps,
            expects: &scenario.expects,
            net: scenario.net,
            disk,
            time_limit: scenario.time_limit,
        }
    }
}

/// A step in the run.
#[derive(Debug, Clone, Copy, Default)]
struct Progress {
    /// When it fired last.
    last: Option<Instant>,
    firings: u64,
    /// With whom `next` begins to look for a host.
    next: usize,
}

/// A fault that has begun and can end.
#[derive(Debug)]
struct Lasting {
    step: StepIx,
    /// With its targets found.
    action: Action,
    /// When its `for` or the drill is over.
    until: Instant,
}

/// One run of a drill.
#[derive(Debug)]
pub struct Conductor<'s, L: Levers, T = <L as Levers>::Event> {
    script: Script<'s, L::Event, L::Fact, T>,
    seed: Seed,
    /// What each step draws from.
    seeds: Vec<Seed>,
    standing: Standing,
    lasting: BTreeMap<Token, Lasting>,
    /// The hosts that are down by a `kill` with `for`, and start again when that fault ends.
    killed: BTreeMap<HostIx, Token>,
    variation: Variation,
    progress: Vec<Progress>,
    firings: Vec<(StepIx, Instant, Vec<Trace>)>,
    /// What is due.
    pub agenda: Agenda<L::Task>,
    /// The cluster.
    pub levers: L,
}

impl<'s, L: Levers> Conductor<'s, L> {
    /// At the start of a run. Symbols are drawn from the seed.
    pub fn new(script: Script<'s, L::Event, L::Fact>, seed: &Seed, levers: L) -> Self {
        Self::with_triggers(script, seed, levers)
    }
}

impl<'s, L: Levers, T> Conductor<'s, L, T> {
    /// As [`Conductor::new`], for steps with any type of trigger.
    #[doc(hidden)]
    pub fn with_triggers(script: Script<'s, L::Event, L::Fact, T>, seed: &Seed, levers: L) -> Self {
        Self {
            seed: seed.clone(),
            variation: Variation::default(),
            seeds: seeds(&script, seed),
            standing: Standing::new(script.net, script.disk),
            lasting: BTreeMap::new(),
            killed: BTreeMap::new(),
            progress: vec![Progress::default(); script.steps.len()],
            firings: Vec::new(),
            agenda: Agenda::new(),
            levers,
            script,
        }
    }

    /// The same run with another future, if there is one. Its seeds have to come from [`Branch::seed`].
    #[must_use]
    pub fn branching(mut self, branch: Option<Branch>) -> Self {
        if let Some(branch) = branch {
            self.agenda.enter(branch.at, Place::Branch, Due::Branch(branch));
        }
        self
    }

    /// Puts on the agenda what the file gives a time for.
    pub fn begin(&mut self) {
        self.begin_steps(0);
        self.begin_expectations();
    }

    /// Its script so far had only the steps of the set-up, with which `script` begins. Time counts from zero again.
    pub(super) fn begin_after_setup(&mut self, script: Script<'s, L::Event, L::Fact, T>) {
        let in_setup = self.script.steps.len();
        self.end_drill();
        self.agenda = Agenda::new();
        self.firings.iter_mut().for_each(|(_, at, _)| *at = Instant::ZERO);

        self.adopt(script, in_setup, None);
        let first = StepIx(in_setup);
        let is_waiting =
            self.script.steps.get(in_setup).is_some_and(|step| matches!(step.start, Start::AfterEvent(..)));
        if is_waiting && !self.levers.waits_alone(first) {
            self.levers.arm(first);
        }
        self.begin_expectations();
    }

    fn begin_expectations(&mut self) {
        for (ix, expect) in self.script.expects.iter().enumerate() {
            match expect.from {
                None => self.open(ix, Instant::ZERO),
                Some(Moment::At(at)) => {
                    let place =
                        if expect.fact.is_event() { Place::OpenEvents(ix) } else { Place::OpenState(ix) };
                    self.agenda.enter(Instant::ZERO.after(at), place, Due::Open(ix));
                }
                Some(Moment::Step(_) | Moment::Event(_)) => {}
            }
            if let Some(Moment::At(at)) = expect.until {
                self.agenda.enter(Instant::ZERO.after(at), Place::Close(ix), Due::Close(ix));
            }
            if let Window::By(by) = expect.window {
                self.expect_by(ix, Instant::ZERO.after(by));
            }
        }
    }

    /// Goes on with another script, which begins with the same `common` steps. None of the others has had an influence so far.
    pub(super) fn adopt(
        &mut self,
        script: Script<'s, L::Event, L::Fact, T>,
        common: usize,
        branch: Option<Branch>,
    ) {
        self.seeds = seeds(&script, &self.seed);
        self.progress.resize(script.steps.len(), Progress::default());
        self.script = script;
        let due = self.agenda.take_steps().into_iter().filter(|(step, ..)| step.0 < common);
        due.for_each(|(step, at, there)| self.schedule(step, at, there));
        self.begin_steps(common);
        branch
            .into_iter()
            .for_each(|branch| self.agenda.enter(branch.at, Place::Branch, Due::Branch(branch)));
    }

    fn begin_steps(&mut self, first: usize) {
        for (ix, step) in self.script.steps.iter().enumerate().skip(first) {
            match &step.start {
                Start::At(at) => self.schedule(StepIx(ix), Instant::ZERO.after(*at), None),
                Start::AfterEvent(..) if ix == 0 || self.levers.waits_alone(StepIx(ix)) => {
                    self.levers.arm(StepIx(ix))
                }
                Start::AfterEvent(..) | Start::AfterStep(..) => {}
            }
        }
    }

    /// Lets the engine run to a moment and fires everything due before it.
    ///
    /// # Errors
    /// Breaks when the run is over.
    pub fn run_to(&mut self, until: Instant) -> Run {
        while self.levers.now() < until {
            self.fire_due()?;
            let next = self.agenda.next_at().map_or(until, |at| at.min(until));
            self.levers.run_until(next);
            self.look()?;
        }
        // An engine that moves in ticks goes past what is due within the last one.
        self.fire_until(Instant::from_micros(until.as_micros().saturating_sub(1)))
    }

    /// Fires everything that is due now.
    ///
    /// # Errors
    /// Breaks when the run is over.
    pub fn fire_due(&mut self) -> Run {
        self.fire_until(self.levers.now())
    }

    /// Ends the drill: what stands ends, and steps fire no more.
    pub fn end_drill(&mut self) {
        self.agenda.end_drill();
        self.standing.tokens().into_iter().for_each(|token| self.end(token));
    }

    /// Goes on until the last expectation with a deadline is decided.
    ///
    /// # Errors
    /// Breaks when the run is over.
    pub fn pass_deadlines(&mut self) -> Run {
        while let Some(deadline) = self.agenda.last_deadline() {
            self.run_to(deadline)?;
            self.fire_due()?;
        }
        Run::Continue(())
    }

    /// Every step that fired, in that order.
    pub fn firings(&self) -> impl Iterator<Item = Firing> {
        let acted = |trace: &Trace| match *trace {
            Trace::Acted(acted) => acted,
            Trace::Fault(fault) => self.levers.had_effect(fault),
        };
        let firing = move |(step, at, traces): &(_, _, Vec<_>)| Firing {
            step: *step,
            at: *at,
            acted: traces.iter().any(acted),
        };
        self.firings.iter().map(firing)
    }

    /// Steps that never fired.
    pub fn unfired(&self) -> impl Iterator<Item = StepIx> {
        (0..self.progress.len()).filter(|ix| self.progress[*ix].last.is_none()).map(StepIx)
    }

    /// The record of a run, as far as its steps tell it.
    #[doc(hidden)]
    pub fn record(&self, seed: u64) -> Record {
        let unfired: Vec<usize> = self.unfired().map(|step| step.0).collect();
        let firings: Vec<Firing> = self.firings().collect();
        let has_acted = |ix: usize| firings.iter().any(|firing| firing.acted && firing.step.0 == ix);
        let idle = (0..self.progress.len()).filter(|ix| !unfired.contains(ix) && !has_acted(*ix)).collect();
        Record {
            idle,
            unfired,
            firings,
            changes: self.changes(),
            end: self.levers.now(),
            ..Record::new(seed)
        }
    }

    /// What the future of a [`Branch`] did to the steps.
    pub fn changes(&self) -> Vec<(StepIx, Change)> {
        self.variation.changes.iter().copied().collect()
    }

    /// Another future begins, also for steps that are due and faults that stand.
    fn branch(&mut self, Branch { future, varies_steps_until, .. }: Branch) {
        self.seed.branch(future);
        self.levers.branch(self.seed.fork("branch").rng().u64());
        if let Some(until) = varies_steps_until {
            self.variation = Variation::of(future, self.script.steps.len(), until, self.script.time_limit);
            self.agenda.take_steps().into_iter().for_each(|(step, at, there)| self.schedule(step, at, there));
            self.standing.tokens().into_iter().for_each(|token| self.shorten(token));
        }
    }

    /// Has a fault end sooner, if this future does.
    fn shorten(&mut self, token: Token) {
        if let Some(Lasting { step, until, .. }) = self.lasting.get(&token)
            && let Some(at) = self.variation.early_end(*step, self.levers.now(), *until)
        {
            self.agenda.enter(at, Place::End(token), Due::End(token, *step));
        }
    }

    fn fire_until(&mut self, until: Instant) -> Run {
        while let Some(due) = self.agenda.pop_due(until) {
            let now = self.levers.now();
            match due {
                Due::Branch(branch) => self.branch(branch),
                Due::Open(expect) => self.open(expect, now),
                Due::Close(expect) => self.levers.close(expect, now),
                Due::End(token, step) => self.end_step(token, step),
                Due::Step(step, there) if !self.levers.knows_targets(&self.script.steps[step.0].action) => {
                    self.agenda.enter(now.after(ASK_AGAIN), Place::Step(step), Due::Step(step, there));
                }
                Due::Step(step, there) => self.fire(step, there),
                Due::Task(task) => self.levers.carry_out(task, &mut self.agenda),
                Due::Deadline(expect, by) => {
                    if let Some(next) = self.levers.deadline(expect, by) {
                        self.expect_by(expect, next);
                    }
                }
            }
            self.look()?;
        }
        Run::Continue(())
    }

    fn look(&mut self) -> Run {
        let run = self.levers.look(&mut self.agenda);
        for (expect, at) in self.levers.take_opened() {
            self.open(expect, at);
        }
        for (ix, at, host) in self.levers.take_triggered() {
            let step = &self.script.steps[ix.0];
            // What a step brings about does not fire it again, or a run could go on without time passing.
            let is_own = |delay: &Duration| delay.is_zero() && self.progress[ix.0].last == Some(at);
            if let Start::AfterEvent(_, delay) = &step.start
                && !is_own(delay)
            {
                let at = at.after(*delay);
                let is_late =
                    step.each_time && step.until.is_some_and(|until| at > Instant::ZERO.after(until));
                if !is_late {
                    self.schedule(ix, at, Some(host));
                }
            }
        }
        run
    }

    /// An expectation counts from here, and so does the time that it gives.
    fn open(&mut self, expect: usize, at: Instant) {
        self.levers.open(expect, at);
        match self.script.expects[expect].window {
            Window::Within(long) | Window::Every(long) => self.expect_by(expect, at.after(long)),
            Window::By(_) | Window::Always | Window::Never | Window::AtEnd | Window::Sometimes => {}
        }
    }

    /// Has an expectation judged once this moment has passed.
    fn expect_by(&mut self, expect: usize, by: Instant) {
        let goes_on = matches!(self.script.expects[expect].window, Window::Every(_));
        // What has to go on does so until the time limit, and no run lasts longer for it.
        if !goes_on || by < Instant::ZERO.after(self.script.time_limit) {
            // One tick later: what is handled at the deadline itself still counts.
            let past = by.after(Duration::from_micros(1));
            self.agenda.enter(past, Place::Deadline(expect), Due::Deadline(expect, by));
        }
    }

    /// Nothing fires at the time limit or after it.
    fn schedule(&mut self, step: StepIx, at: Instant, there: Option<HostIx>) {
        let limit = Instant::ZERO.after(self.script.time_limit);
        if at < limit {
            let at = self
                .variation
                .moment(step, self.levers.now(), at)
                .min(Instant::from_micros(limit.as_micros() - 1));
            self.agenda.enter(at, Place::Step(step), Due::Step(step, there));
        }
    }

    /// A step fires. `there` is where the event happened that it waited for.
    fn fire(&mut self, ix: StepIx, there: Option<HostIx>) {
        let now = self.levers.now();
        let step = &self.script.steps[ix.0];
        let first = self.progress[ix.0].last.replace(now).is_none();
        if first {
            self.release_followers(ix, now);
            // What a step brings about lies outside of what it ends.
            for expect in expects_at(self.script.expects, ix, |expect| expect.until.as_ref()) {
                self.levers.close(expect, now);
            }
            self.open_at(ix, now, true);
        }
        let mut rng = self.seeds[ix.0].fork_index("firing", self.progress[ix.0].firings).rng();
        self.progress[ix.0].firings += 1;
        let action = self.settle(ix, &placed(&step.action, there), &mut rng);
        if self.variation.leaves_out(ix, &action, now) && !self.levers.only_reveals(&action) {
            // It still marks its moment, for the steps after it and for expectations.
            self.variation.leave_out(ix, &action, self.cast(now));
        } else {
            let text = || {
                if let Some(text) = without_target(&step.action, &action, &self.script.hosts) {
                    return text;
                }
                let text = self.script.say(&action);
                step.lasts.map_or_else(|| text.clone(), |lasts| format!("{text} for {}", time(lasts)))
            };
            self.levers.fires(ix, &action, &text, &mut self.agenda);
            let traces = self.act(ix, &action, now);
            self.firings.push((ix, now, traces));
        }
        if let (Some(every), Some(until)) = (step.every, step.until)
            && now.after(every) <= Instant::ZERO.after(until)
        {
            self.schedule(ix, now.after(every), there);
        }
        if first {
            self.open_at(ix, now, false);
        }
    }

    /// Puts hosts in place of symbols.
    fn settle(&mut self, ix: StepIx, action: &Action, rng: &mut Rng) -> Action {
        if action.args.targets().all(|target| *target != Target::NEXT) {
            return self.levers.settle(action, rng);
        }
        let (hosts, next) = (self.script.hosts.len(), &mut self.progress[ix.0].next);
        let is_named = |place| action.args.named().any(|host| host == HostIx(place));
        for place in (*next..*next + hosts)
            .map(|place| place % hosts)
            .filter(|place| !is_named(*place) && !self.levers.spares(action, HostIx(*place)))
        {
            let mut tried = action.clone();
            let targets = tried.args.targets_mut().filter(|target| **target == Target::NEXT);
            targets.for_each(|target| *target = Target::Hosts(vec![HostIx(place)]));
            // One that the verb cannot act on is passed over.
            let settled = self.levers.settle(&tried, &mut rng.clone());
            if settled.args.named().any(|host| host == HostIx(place)) {
                *next = place + 1;
                return settled;
            }
        }
        self.levers.settle(action, rng)
    }

    /// The expectations that count from the moment this step fires do: those about events before it acts, others after.
    fn open_at(&mut self, step: StepIx, now: Instant, events: bool) {
        let expects = self.script.expects;
        for expect in expects_at(expects, step, |expect| expect.from.as_ref()) {
            if expects[expect].fact.is_event() == events {
                self.open(expect, now);
            }
        }
    }

    /// Steps that count from this one are scheduled; the next one, if it waits for an event, begins to.
    fn release_followers(&mut self, ix: StepIx, now: Instant) {
        for (follower, step) in self.script.steps.iter().enumerate() {
            match &step.start {
                Start::AfterStep(after, delay) if *after == ix => {
                    self.schedule(StepIx(follower), now.after(*delay), None);
                }
                Start::AfterEvent(..)
                    if follower == ix.0 + 1 && !self.levers.waits_alone(StepIx(follower)) =>
                {
                    self.levers.arm(StepIx(follower))
                }
                Start::At(_) | Start::AfterStep(..) | Start::AfterEvent(..) => {}
            }
        }
    }

    fn cast(&self, now: Instant) -> Cast {
        Cast { hosts: self.script.hosts.len(), now: now.since(Instant::ZERO) }
    }

    fn act(&mut self, ix: StepIx, action: &Action, now: Instant) -> Vec<Trace> {
        let cast = self.cast(now);
        match action.verb.act {
            Act::Holds(settings) => {
                let is_spared = |host| {
                    self.levers.spares_links(action, host) && action.args.named().all(|named| named != host)
                };
                let mut settings = settings(&action.args, cast);
                settings.retain(|setting| {
                    !setting.way().is_some_and(|(from, to)| is_spared(from) || is_spared(to))
                });
                let faults = self.stand(ix, action, settings, now).1;
                self.apply(faults)
            }
            Act::Ends(ends) => {
                let faults = self.standing.end_where(|setting| ends(&action.args, setting));
                vec![Trace::Acted(!self.apply(faults).is_empty())]
            }
            Act::Does(faults) => {
                let traces = self.apply(faults(&action.args, cast));
                if action.does(VerbId::Kill) && self.script.steps[ix.0].lasts.is_some() {
                    let token = self.stand(ix, action, Vec::new(), now).0;
                    self.killed.extend(action.args.named().map(|host| (host, token)));
                }
                traces
            }
            Act::Own => {
                let token = self.stand(ix, action, Vec::new(), now).0;
                self.levers.own(action, token, &mut self.agenda)
            }
        }
    }

    /// Lets these stand, and schedules their end if the step gives one.
    fn stand(
        &mut self,
        ix: StepIx,
        action: &Action,
        settings: Vec<Setting>,
        now: Instant,
    ) -> (Token, Vec<Fault>) {
        let (token, faults) = self.standing.begin(settings);
        let end = self.script.steps[ix.0].lasts.map(|lasts| now.after(lasts));
        if let Some(end) = end {
            self.agenda.enter(end, Place::End(token), Due::End(token, ix));
        }
        if action.verb.takes_for() {
            let until = end.unwrap_or(Instant::ZERO.after(self.script.time_limit));
            self.lasting.insert(token, Lasting { step: ix, action: action.clone(), until });
            self.shorten(token);
        }
        (token, faults)
    }

    fn apply(&mut self, faults: Vec<Fault>) -> Vec<Trace> {
        let apply = |fault| {
            // Whoever goes down is no longer held, also when it comes back.
            if let Fault::Kill(host) | Fault::Stop(host) | Fault::Start { host, .. } = fault {
                self.standing.forget_pause(host);
                // A later step has taken over, and the end of `for` must not cut the power again.
                self.killed.remove(&host);
            }
            self.levers.apply(fault, &mut self.agenda)
        };
        faults.into_iter().filter(|fault| self.variation.admits(fault)).map(apply).collect()
    }

    /// The time that `for` gave is over.
    fn end_step(&mut self, token: Token, step: StepIx) {
        let Some(Lasting { action, .. }) = self.lasting.remove(&token) else { return };
        // Something like `heal` may have ended it already.
        if self.standing.stands(token) {
            let text = || {
                let idle = without_target(&self.script.steps[step.0].action, &action, &self.script.hosts);
                format!("end of {}", idle.unwrap_or_else(|| self.script.say(&action)))
            };
            self.levers.ends(step, &text);
            self.end(token);
        }
    }

    /// Ends what stands by this token.
    fn end(&mut self, token: Token) {
        let mut faults = self.standing.end(token);
        let killed = self.killed.iter().filter(|(_, by)| **by == token);
        faults.extend(killed.map(|(host, _)| Fault::start(*host)));

        self.apply(faults);
        self.levers.end_own(token);
    }
}

impl<E, F, T> Script<'_, E, F, T> {
    /// What a step does, its hosts by name.
    fn say(&self, action: &Action) -> String {
        action.say(|host| self.hosts.get(host.0).copied().unwrap_or("?"))
    }
}

/// With the host on which its event happened in place of `there`.
fn placed(action: &Action, there: Option<HostIx>) -> Action {
    let mut action = action.clone();
    if let Some(host) = there {
        let targets = action.args.targets_mut().filter(|target| **target == Target::THERE);
        targets.for_each(|target| *target = Target::Hosts(vec![host]));
    }
    action
}

/// The expectations that begin or end when this step fires.
fn expects_at<F, E>(
    expects: &[Expect<F, E>],
    step: StepIx,
    moment: impl Fn(&Expect<F, E>) -> Option<&Moment<E>>,
) -> impl Iterator<Item = usize> {
    let is = move |ix: &usize| matches!(moment(&expects[*ix]), Some(Moment::Step(at)) if *at == step);
    (0..expects.len()).filter(is)
}

/// What each step draws from. Its label is what the step says, so other steps may come and go.
fn seeds<E, F, T>(script: &Script<'_, E, F, T>, seed: &Seed) -> Vec<Seed> {
    let mut namesakes: BTreeMap<String, u64> = BTreeMap::new();
    let seed_of = |step: &Step<T>| {
        let label = step.id.clone().unwrap_or_else(|| script.say(&step.action));
        let own = seed.fork(&label);
        let earlier = namesakes.entry(label).or_default();
        *earlier += 1;
        own.fork_index("namesake", *earlier - 1)
    };
    script.steps.iter().map(seed_of).collect()
}
