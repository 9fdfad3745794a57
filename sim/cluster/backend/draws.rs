//! The random drills of our cluster for a [campaign](firedrill::campaign): those of a profile, or those like a file.

use std::sync::Arc;

use firedrill::backend::{self, Halt};
use firedrill::campaign::{self as shared, Draws, Kept, Terms};
use firedrill::record::Expectation;
use firedrill::scenario::{Classifier, Demands, FaultSet, FuzzOptions, Vocabulary, with_backend};
use firedrill::shrink::script::Scripted as _;
use firedrill::steer::{Drills, Outline, Reached};
use firedrill::stop::Stop;

use crate::backend::{Loaded, halt, shipped};
use crate::convert::convert;
use crate::drill::{RecordedRun, RunOptions, play, waivers, words};
use crate::fuzz::calls::keep_calls;
use crate::fuzz::chosen::Choice;
use crate::fuzz::coverage::Coverage;
use crate::fuzz::profile::Drill;
use crate::fuzz::rotation::{self, Turn};
use crate::fuzz::steer::{self, Plan};
use crate::fuzz::trial::{options, tested};
use crate::fuzz::{EngineMix, Mix, PROFILES, Venue, WireMix};
use crate::oracles::all::subsystem_of;
use crate::oracles::model;
use crate::oracles::promises::monitor::excluded_setting;
use crate::oracles::promises::row::Promise;
use crate::oracles::promises::table::promises;
use crate::sabotage;
use crate::scenario::catalog::verbs;
use crate::scenario::model::{EventPattern, Fact, Step};
use crate::scenario::{Document, Scenario, faults};
use crate::shrink::settled;
use firedrill::campaign::{PromiseOutcome, PromiseResult};
use firedrill::record::Record;
use std::time::Duration;

pub(crate) struct RandomDrills {
    plan: Plan,
    like: Option<Scenario>,
    kept: Kept<Fact, EventPattern>,
    options: FuzzOptions,
    /// The faults to draw, unless they are the usual ones.
    choice: Option<Choice>,
    tick_ms: u64,
}

impl RandomDrills {
    pub(crate) fn new(plan: Plan, like: Option<Document>) -> Self {
        let tick_ms = like.as_ref().and_then(|like| like.engine?.tick_ms).unwrap_or(Venue::Turmoil.tick_ms());
        let like = like.map(|like| (like.scenario, like.demands));

        let expects = like
            .iter()
            .flat_map(|(like, _)| like.expects.iter().map(|it| (it.clone(), words::expect(like, it))));
        let kept = Kept::new(expects, like.as_ref().map_or(&Demands::default(), |(_, demands)| demands));
        Self {
            plan,
            like: like.map(|(like, _)| like),
            kept,
            options: FuzzOptions::default(),
            choice: None,
            tick_ms,
        }
    }

    pub(crate) fn with_options(self, options: FuzzOptions, choice: Option<Choice>) -> Self {
        Self { options, choice, ..self }
    }

    pub(crate) const fn mix(&self) -> Mix {
        self.plan.mix
    }

    fn run_options(&self, drill: &Scenario, venue: Venue) -> RunOptions {
        RunOptions { tick_ms: self.tick_ms, ..options(drill, venue, self.plan.sabotage) }
    }

    fn planned_venue(&self, seed: u64) -> Venue {
        self.plan.profile.venue(seed, self.plan.mix)
    }

    fn checks_promises(&self) -> bool {
        self.plan.profile.name() == rotation::NAME
    }

    /// Shipped scenarios have their own settings and faults.
    fn shipped_drill(&self, seed: u64) -> Option<Drill> {
        let is_open = self.checks_promises() && self.like.is_none() && self.choice.is_none();
        is_open.then(|| shipped::drill(seed, self.plan.mix)).flatten()
    }

    /// The drill that the profile `promises` plays with the settings of a file. None if the seed is left to the file's own cluster.
    fn rotation_drill(&self, like: &Scenario, seed: u64, venue: Venue) -> Option<Scenario> {
        if !self.checks_promises() {
            return None;
        }

        let drill = match rotation::turn(seed).0 {
            Turn::Promise(_) => rotation::promise_drill(seed, venue, Some(like))?,
            Turn::Medley if suits_turmoil(like) && like.oracles_off.is_empty() && like.hosts.len() > 1 => {
                rotation::medley(like, seed, venue)
            }
            Turn::Medley | Turn::Profile(_) => return None,
        };
        let is_chosen = self.choice.as_ref().is_none_or(|choice| choice.allows(&drill.steps));
        (is_chosen && (venue != Venue::Fast || !drill.needs_full())).then_some(drill)
    }

    /// What this campaign would need in order to generate the drill of a promise.
    fn lack(&self, promise: &Promise) -> Option<&'static str> {
        let is_chosen =
            |drill: &Scenario| self.choice.as_ref().is_none_or(|choice| choice.allows(&drill.steps));
        rotation::lack(promise, self.plan.mix, self.like.as_ref(), is_chosen)
    }

    /// Who draws them.
    pub(crate) fn profile(&self) -> String {
        self.like.as_ref().map_or(self.plan.profile.name(), |like| &like.name).to_owned()
    }
}

/// Turmoil takes fewer hosts, and is too slow for a long drill.
fn suits_turmoil(like: &Scenario) -> bool {
    like.hosts.len() <= 8 && like.time_limit <= Duration::from_mins(10) && !like.same_millisecond
}

/// The promise that a drill was generated for. None for a substitute, too.
fn promise_of(seed: u64, drill: &Scenario) -> Option<&'static Promise> {
    let Turn::Promise(promise) = rotation::turn(seed).0 else { return None };
    (drill.name == format!("{}-{seed}", rotation::NAME)).then_some(promise)
}

/// Completes what the monitor has seen with the verdict of the drill, and with the fate of the promise that it was generated for.
fn complete(results: &mut Vec<PromiseResult>, seed: u64, drill: &Scenario, record: &Record) {
    let has_failed = record.failure().is_some();
    if has_failed {
        results.retain(|result| !result.has_passed());
    }

    let Some(promise) = promise_of(seed, drill) else { return };
    let is_decided = |result: &PromiseResult| result.has_passed() || result.outcome == PromiseOutcome::Broken;
    if results.iter().any(|result| result.name == promise.name && is_decided(result)) {
        return;
    }

    let is_of_its_part = record.violation.as_ref().is_some_and(|violation| {
        violation.oracle == model::RULE.name
            || subsystem_of(violation.oracle) == Some(promise.needs.subsystem)
    });
    let outcome = if promise.is_left_to_invariant() && is_of_its_part {
        PromiseOutcome::Broken
    } else if has_failed {
        PromiseOutcome::Failed
    } else {
        // The monitor has counted the occasion only if the conditions held for a while.
        if results.iter().all(|result| result.name != promise.name) {
            results.push(PromiseResult::new(promise.name, PromiseOutcome::Excluded(1)));
        }
        PromiseOutcome::Unjudged(excluded_setting(drill))
    };
    results.push(PromiseResult::new(promise.name, outcome));
}

fn usual_steps(like: &Scenario, seed: u64) -> Vec<Step> {
    let mild = verbs().iter().copied().filter(|verb| faults::is_default(verb.name)).collect();
    let words = Vocabulary { verbs: mild, ..Vocabulary::default() };
    let from_start = like.hosts.iter().take_while(|host| host.from_start).count();

    let mut steps = firedrill::fuzz::faults(seed, &words, from_start, like.time_limit);
    // Addresses and clocks of the file's own choosing stay as they are.
    steps.iter_mut().for_each(|step| step.action.args.0.retain(|key, _| !["addr", "wall"].contains(key)));
    steps
}

impl Drills for RandomDrills {
    type Drill = Drill;
    type Event = EventPattern;

    fn draw(&self, seed: u64) -> Drill {
        let Some(like) = &self.like else {
            return match &self.choice {
                Some(choice) => choice.of_profile(self.plan.profile, seed, self.planned_venue(seed)),
                None => self.shipped_drill(seed).unwrap_or_else(|| self.plan.draw(seed)),
            };
        };

        let planned_venue = self.planned_venue(seed);
        if let Some(drill) = self.rotation_drill(like, seed, planned_venue) {
            return (drill, planned_venue);
        }

        let steps = match &self.choice {
            Some(choice) => choice.steps(like, seed, planned_venue),
            None => usual_steps(like, seed),
        };
        let (name, about) = (format!("seed-{seed}"), format!("Drawn from seed {seed}."));
        let mut drawn = Scenario { name, about, seed, steps, expects: self.kept.every(), ..like.clone() };
        keep_calls(&mut drawn, like);
        let drawn = settled(drawn.clone()).unwrap_or(drawn);
        let venue = match planned_venue {
            Venue::Turmoil if self.plan.mix.engine == EngineMix::Turmoil => Venue::Turmoil,
            Venue::Turmoil if self.checks_promises() && suits_turmoil(like) => Venue::Turmoil,
            _ if drawn.needs_full() => Venue::Full,
            Venue::Turmoil => Venue::Full,
            venue @ (Venue::Fast | Venue::Full) => venue,
        };
        (drawn, venue)
    }

    fn outline(&self, drill: &Drill) -> Outline<EventPattern> {
        self.plan.outline(drill)
    }

    fn rebuild(&self, drill: &Drill, outline: Outline<EventPattern>) -> Option<Drill> {
        self.plan
            .rebuild(drill, outline)
            .filter(|(drill, _)| self.choice.as_ref().is_none_or(|choice| choice.allows(&drill.steps)))
            .map(|(drill, venue)| (Scenario { expects: self.kept.every(), ..drill }, venue))
    }

    fn reach(&self, drill: &Drill) -> Option<Reached> {
        self.plan.reach(drill)
    }

    fn write(&self, drill: &Drill, name: &str, about: &str) -> String {
        with_backend(&steer::write(drill, self.tick_ms, name, about, &self.profile()), "cluster")
    }
}

impl Draws for RandomDrills {
    fn report(&self) -> shared::Report {
        let mut report = blank_report(&self.plan);
        report.profile = self.profile();

        let is_restricted = self.like.is_some() || self.choice.is_some() || self.plan.mix != Mix::ALL;
        if self.checks_promises() && is_restricted {
            report.promises = table_of_promises(|promise| self.lack(promise));
        }

        self.kept.begin(&mut report, self.like.as_ref().map_or(&[], |like| &like.files));
        report
    }

    fn test(
        &self,
        seed: u64,
        (drill, venue): &Drill,
        for_corpus: bool,
        stop: &Stop,
    ) -> Result<shared::Tested, Halt> {
        let with_goals = self
            .like
            .as_ref()
            .map(|_| Scenario { expects: self.kept.with_goals(&drill.expects), ..drill.clone() });
        let options = RunOptions { cancel: Some(stop.flag()), ..self.run_options(drill, *venue) };
        let RecordedRun { mut record, reach, mut promises, calls, .. } =
            play(with_goals.as_ref().unwrap_or(drill), &options, None).map_err(halt)?;

        // A missed goal must neither fail the drill nor outrank a violation of liveness.
        let goals = self.kept.take_goals(&mut record.expectations, Expectation::has_held);
        // Some promises are about a healthy cluster, or about a fault that a correct node does not notice.
        let has_kept_its_promise = matches!(rotation::turn(seed).0, Turn::Promise(promise) if promises.iter().any(|result| result.name == promise.name && result.has_passed()));
        let has_effect = reach.effective.iter().any(|verb| faults::is_fault(verb));
        if record.violation.is_none() && !has_effect && !(self.checks_promises() && has_kept_its_promise) {
            record.basis.miss_faults();
        }
        record.close_unmasked(&waivers(drill));

        let own = tested(seed, *venue, drill, &record, reach, calls);
        let mut tested = own.shared();
        tested.goals = goals;
        complete(&mut promises, seed, drill, &record);
        tested.promises = promises;
        tested.reached = for_corpus.then(|| own.reached()).flatten();

        tested.judge(&self.options, record, waivers(drill));
        Ok(tested)
    }

    fn options(&self) -> &FuzzOptions {
        &self.options
    }

    fn without(&self, (drill, venue): &Drill, gone: &FaultSet) -> Option<Drill> {
        let mut fewer = drill.clone();
        if gone.is_empty() {
            return Some((fewer, *venue));
        }

        let kept = Classifier::new(faults::is_fault).remove(&mut fewer.steps, gone);
        fewer.keep_steps(&kept);
        Some((settled(fewer)?, *venue))
    }

    fn seeds_of_file(&self) -> Option<u64> {
        self.kept.seeds
    }

    fn open(&self, (drill, venue): Drill) -> (Arc<dyn backend::Drill>, &'static str) {
        let options = self.run_options(&drill, venue);
        (Arc::new(Loaded::new(drill, options)), venue.key())
    }

    fn venue(&self, seed: u64) -> &'static str {
        self.shipped_drill(seed).map_or_else(|| self.planned_venue(seed), |(_, venue)| venue).key()
    }
}

fn table_of_promises(lack: impl Fn(&Promise) -> Option<&'static str>) -> shared::Promises {
    let mut table = shared::Promises::default();
    for promise in promises() {
        table.list(promise.name, promise.claim, promise.source, lack(promise));
    }
    table
}

/// The report of a campaign that has not begun.
pub(crate) fn blank_report(plan: &Plan) -> shared::Report {
    let mut report = shared::Report::new("cluster", plan.profile.name(), convert(&Coverage::new()));
    (report.mix, report.sabotage) = (convert(&plan.mix), plan.sabotage.map(|row| row.guard.to_owned()));

    if plan.profile.name() == rotation::NAME {
        report.promises = table_of_promises(|_| None);
    }
    report
}

/// The goals of a report's profile, and how its seeds are played again.
pub(crate) fn terms(report: &shared::Report) -> Terms {
    let mix = serde_json::from_value(report.mix.clone()).unwrap_or(Mix::ALL);
    // The goals of a profile need all of its faults.
    let has_goals = report.like.is_none() && report.faults.is_empty();
    let profile = PROFILES.iter().find(|profile| profile.name() == report.profile && has_goals);
    let has_promises = !report.promises.is_empty();
    let word = |word: serde_json::Value| word.as_str().map(str::to_owned);
    let flags = [
        (
            "profile",
            if has_promises {
                Some(rotation::NAME.to_owned())
            } else {
                report.like.is_none().then(|| report.profile.clone())
            },
        ),
        // A file may name another engine.
        (
            "engine",
            word(convert(&mix.engine)).filter(|_| mix.engine != EngineMix::Mix || report.like.is_some()),
        ),
        ("wire", word(convert(&mix.wire)).filter(|_| mix.wire != WireMix::Mix)),
        ("sabotage", report.sabotage.clone()),
    ];
    let venues = [
        (Venue::Fast, "the event engine", ""),
        (Venue::Full, "the event engine with real bytes", " --wire full"),
        (Venue::Turmoil, "turmoil", " --engine turmoil"),
    ];
    let mut goals = convert::<Coverage>(&report.coverage)
        .goals(profile.map(|it| it.sometimes()).unwrap_or_default(), mix);
    if has_promises && has_goals {
        let possible = promises().filter(|promise| rotation::can_try(promise, mix));
        goals.extend(possible.map(|promise| (promise.name, report.promises.tried(promise.name))));
    }

    Terms {
        goals,
        flags: flags.into_iter().filter_map(|(flag, value)| Some(format!(" --{flag} {}", value?))).collect(),
        venues: venues.map(|(venue, name, flags)| (venue.key().to_owned(), (name, flags))).into(),
        beyond_any_drill: report.sabotage.as_deref().and_then(sabotage::find).and_then(|row| row.uncaught),
    }
}
