//! The random drills of a system, like those of a file if there is one.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use firedrill_world::HostIx;

use super::controls::Controls;
use super::drill::Loaded;
use super::engines;
use super::faults::{classifier, storage_faults};
use crate::analysis::backend::{Drill, Halt};
use crate::analysis::campaign::{
    Attempt, CRASH_POINT, Coverage, Draws, Kept, Reach, Report, StorageFaults, Survival, Tested, Tester,
};
use crate::analysis::shrink::symptoms;
use crate::analysis::steer::{self, Drills, Outline, Reached, reached};
use crate::model::ordering::{Gather, OrderByKey};
use crate::model::outcome::Failure;
use crate::model::record::{Expectation, NominalCost, Record, ServiceWork};
use crate::model::scenario::stack::SETUP;
use crate::model::scenario::{
    Breakpoint, CHECKED, Demands, Dialect, DrillSpec, EngineKind, Fact, FaultSet, FuzzOptions, MEETS_WORK,
    MustJudge, Pattern, Purpose, SEEDS_A_BOOT, ServiceCall, Start, Trigger, VerbId, describe,
    earliest_with_breakpoints, shared_boot, with_backend, without_steps,
};
use crate::model::verdict::{Cause, Process};
use crate::running::drill::{
    Driver, Options, Random, first_influence, random_drills, recovery, surveyed, words_for_drawing,
};
use crate::running::fuzz::{
    CrashPoints, POWER_LOSS, Rota, SeedOrder, confine, draw_drill, fit_to_stack, is_worth_ageing_in_steps,
    may_end_below_quorum, spare,
};
use crate::running::pool::{Lookahead, Pool, Reuse, RunRequest};
use crate::running::stop::Stop;

/// The name of the back end for unmodified programs.
pub(super) const PROGRAMS: &str = "programs";

pub(crate) struct RandomDrills<S: Driver> {
    pool: Pool<S>,
    backend: &'static str,
    like: Option<DrillSpec>,
    kept: Kept<Fact, Pattern>,
    /// The hosts that have to run to their end.
    spared: Vec<HostIx>,
    words: Dialect,
    tuning: FuzzOptions,
    random: Random,
    /// How many there are, if the seeds number the runs at those.
    crash_points: Option<u64>,
    /// The table of situations before any drill.
    survival: Survival,
    controls: Controls,
    /// The nominal cost of the survey of programs, if its set-up has succeeded.
    survey_cost: Option<NominalCost>,
    order: Option<SeedOrder>,
    /// The only engine of the campaign, if the file or the command line has chosen one.
    pub(super) engine: Option<EngineKind>,
}

impl<S: Driver> RandomDrills<S> {
    pub(crate) fn new(
        pool: Pool<S>,
        backend: &'static str,
        like: Option<DrillSpec>,
        demands: Demands,
        tuning: FuzzOptions,
        stop: &Stop,
    ) -> Self {
        let words = words_for_drawing(&pool.system);
        let survey_cost = Cell::new(None);
        let play = |drill, options| {
            let mut request = RunRequest::new(drill).with(options);
            if survey_cost.get().is_some_and(|cost| !is_worth_ageing_in_steps(cost)) {
                request = request.reusing(Reuse::SETUP);
            }

            let record = pool.play(&request, stop)?;
            let has_come_up = record.violation.as_ref().is_none_or(|broken| broken.oracle != SETUP.name);
            if has_come_up && record.void.is_none() && words.capabilities.programs {
                survey_cost.update(|first| first.or(Some(record.cost)));
            }
            Ok(record)
        };
        let surveyed = surveyed::<S>(like.as_ref());
        let survey = surveyed.as_ref().and_then(|like| pool.system.survey(like, &tuning, &play));

        let mut survival = Survival::default();
        let mut controls = Controls::default();
        let mut order = None;
        if let Some(like) = &surveyed {
            let rota = Rota { like, words: &words, tuning: &tuning, survey: survey.as_ref() };
            if words.capabilities.programs {
                let cells = rota.cells();
                survival = Survival::of_programs(rota, &cells);
                controls = Controls::plan(rota, &cells, &kept(Some(like), &demands).every());
                // Without a set-up, neighbouring seeds share a boot, and have to stay together.
                order = like.has_setup().then(|| SeedOrder::new(rota));
            } else if survey.is_some() {
                survival = Survival::new(rota, &rota.cells());
            }
        }
        let random = random_drills(&pool.system, like.as_ref(), tuning.clone(), survey);

        let waives_checked = like.as_ref().is_some_and(|like| like.off.contains_key(CHECKED.name));
        // A test in Rust is judged by its own assertions.
        let usual = if backend == PROGRAMS && !waives_checked { MustJudge::Any } else { MustJudge::Nothing };
        let survival = survival.with_demands_of(&tuning, usual);
        let survey_cost = survey_cost.get();
        Self {
            tuning,
            survival,
            controls,
            survey_cost,
            order,
            ..Self::of(pool, backend, like, &demands, random)
        }
    }

    /// Those of [`draw_drill`], which the seed and the file alone decide.
    pub(crate) fn plain(pool: Pool<S>, like: Option<DrillSpec>) -> Self {
        let (words, file) = (S::dialect(), like.clone());
        let random = Box::new(move |seed| draw_drill(seed, &words, file.as_ref()));
        Self::of(pool, "", like, &Demands::default(), random)
    }

    /// The file's own drill, with a power loss at one of its crash points.
    pub(super) fn at_crash_points(
        pool: Pool<S>,
        backend: &'static str,
        file: DrillSpec,
        demands: Demands,
        stop: &Stop,
    ) -> Result<Self, Halt> {
        let (drill, words) = (CrashPoints::drill(&file), S::dialect());
        let seen =
            pool.play(&RunRequest::new(drill.clone()).with(Options::TOLD).reusing(Reuse::Nothing), stop);
        let calls = match seen.ok().map(|record| (record.identity, record.calls)) {
            Some((None, calls)) => calls,
            Some((Some(failure), _)) => {
                return Err(format!("the drill fails without a crash, by {failure}; make it pass first: `run` shows what happens").into());
            }
            None => return Err("the drill was not played to its end; `run` shows why".to_owned().into()),
        };
        let points = CrashPoints::new(drill.clone(), calls, &pool.system.spared(&file), &file.fuzz);
        let crash_points = Some(points.count());
        let random = Box::new(move |number| points.draw(number, &words).unwrap_or_else(|| drill.clone()));
        Ok(Self { crash_points, ..Self::of(pool, backend, Some(file), &demands, random) })
    }

    fn of(
        pool: Pool<S>,
        backend: &'static str,
        like: Option<DrillSpec>,
        demands: &Demands,
        random: Random,
    ) -> Self {
        let kept = kept(like.as_ref(), demands);
        let spared = like.as_ref().map(|like| pool.system.spared(like)).unwrap_or_default();
        let words = pool.system.own_dialect();
        let tuning = like.as_ref().map(|like| like.fuzz.clone()).unwrap_or_default();
        Self {
            pool,
            backend,
            engine: like.as_ref().and_then(|like| like.engine),
            like,
            kept,
            spared,
            words,
            tuning,
            random,
            crash_points: None,
            survival: Survival::default(),
            controls: Controls::default(),
            survey_cost: None,
            order: None,
        }
    }

    fn request(&self, drill: &DrillSpec, for_corpus: bool) -> RunRequest {
        let options = if for_corpus { Options::TOLD } else { Options::default() };
        let shared = match self.crash_points {
            Some(_) => first_influence(drill, power_loss(drill).unwrap_or_default()),
            None => drill
                .shared_until
                .or(shared_boot(drill))
                .and_then(|boot| Some(boot.min(first_influence(drill, 0)?))),
        };

        let with_goals = DrillSpec { expects: self.kept.with_goals(&drill.expects), ..drill.clone() };
        RunRequest::new(with_goals).with(options).reusing(Reuse::Snapshot(shared.unwrap_or_default()))
    }

    fn tested(&self, seed: u64, drill: &DrillSpec, for_corpus: bool, mut record: Record) -> Tested {
        let goals = self.kept.take_goals(&mut record.expectations, Expectation::has_held);
        // A random step may wait for its event in vain, and missed checks are counted apart.
        let failure = record.failure().filter(|failure| *failure != Failure::StepNeverFired);
        let has_passed = record.has_passed();
        let has_run_through = record.violation.is_none() && record.gap().is_none();

        if self.crash_points.is_some()
            && has_run_through
            && power_loss(drill).is_some_and(|step| record.unfired.contains(&step))
        {
            record
                .basis
                .miss(CRASH_POINT, "the call did not come again, so the drill does not repeat".to_owned());
        }
        let verb = |firing: &crate::model::record::Firing| drill.steps[firing.step.0].action.verb.name;
        let names = |names: BTreeSet<&'static str>| names.into_iter().map(Into::into).collect();
        let acted: Vec<_> = record.firings.iter().filter(|firing| firing.acted).copied().collect();
        // A step that only ends a fault, such as `heal`, may meet a message that the fault itself never met.
        let has_struck = acted.iter().any(|firing| VerbId::of(verb(firing)).is_fault());
        let is_procedure =
            |firing: &crate::model::record::Firing| drill.steps[firing.step.0].action.procedure().is_some();
        let has_performed = acted.iter().any(is_procedure);
        // A race brings its own work, and says itself why it was not tried.
        let is_race = drill.purpose.as_ref().is_some_and(|purpose| purpose.verb == VerbId::Race);
        if is_race {
            record.work = None;
        } else if !has_struck && !has_performed && has_run_through {
            record.basis.miss_faults();
        } else if let Some(work) = record.work
            && (has_struck || !has_performed)
            && record.violation.is_none()
            && !record.is_abandoned
            && !drill.off.contains_key(MEETS_WORK.name)
        {
            if work.is_met {
                record.basis.checked.push(MEETS_WORK.name.into());
            } else {
                record.basis.miss_work(Cause::IdleFaults);
            }
        }

        let attempt = drill.purpose.as_ref().and_then(|purpose| {
            let cell = self.survival.position(&purpose.service, &purpose.situation)?;
            let has_struck = if purpose.is_procedure {
                has_performed
            } else {
                acted.iter().any(|firing| verb(firing) == purpose.verb.name())
            };
            // A failure can come before the procedure that caused it has ended.
            let may_be_cause = has_struck || record.firings.iter().any(is_procedure);
            let has_given_up = record
                .exits
                .iter()
                .any(|exit| exit.termination.process == Process::Service && !exit.termination.is_stopped)
                || record.basis.has_excused(Cause::DiskError);

            let own = record.services.iter().find(|service| service.name == purpose.service);
            let is_judged = |service: &&ServiceWork| {
                drill.resumes.as_ref().is_some_and(|it| it.has_service(&service.name))
            };
            let judged = || record.services.iter().filter(is_judged);
            let point_of = |firing: &crate::model::record::Firing| {
                if is_race {
                    return purpose.races.get(firing.step.0).copied();
                }
                let breakpoint = Breakpoint::of_step(&drill.steps[firing.step.0])?;
                purpose.points.iter().find(|(aimed, _)| aimed == breakpoint).map(|(_, position)| *position)
            };
            let power_loss_cell = self.survival.position(&purpose.service, POWER_LOSS);
            Some(Attempt {
                cell,
                needed_cell: may_be_cause.then_some(cell),
                is_procedure: purpose.is_procedure,
                power_loss_cell: power_loss_cell.filter(|_| purpose.adds_power_loss),
                has_struck,
                points: acted.iter().filter_map(point_of).collect(),
                has_given_up,
                has_met_service: is_race || own.is_none_or(|service| service.is_met),
                is_of_concurrency: purpose.verb.needs_built_in_client(),
                is_unasked: is_unasked(drill, purpose, &record),
                has_ended_early: has_ended_early(drill, purpose, &record),
                failed_requests: judged().map(|service| service.failed).sum(),
                resumed_after_us: judged().filter_map(|service| service.resumed_after_us).max(),
            })
        });

        let pairs = steer::pairs(&drill.steps, &acted, steer::NEAR);
        let mut tested = Tested {
            seed,
            venue: S::engine_of(drill).into(),

            void: failure.as_ref().and(record.void.as_ref()).map(crate::output::terminal::render),
            events: record.stats.events,
            expected: 0,
            simulated_us: record.end.as_micros(),
            reach: Reach {
                events: names(record.events.clone()),
                verbs: names(record.firings.iter().map(verb).collect()),
                effective: names(acted.iter().map(verb).collect()),
                traces: Vec::new(),
                pairs: pairs.into_iter().map(|(first, second)| format!("{first}, {second}").into()).collect(),
            },
            goals,
            reached: (for_corpus && has_passed && self.can_be_a_file(drill)).then(|| reached(drill, &record)),
            failure,
            symptoms: symptoms(drill, &record),
            attempt,
            fault_pair: struck_pair(drill, &acted),
            is_stuck: record.is_stuck(drill),
            ..Tested::default()
        };
        tested.judge(&self.tuning, record, drill.waivers());

        // A drill that nobody has asked for must not make a campaign incomplete, nor come back as a file of its corpus.
        if drill.purpose.as_ref().is_some_and(|purpose| purpose.is_optional) {
            tested.reached = None;
            tested.basis.skipped.iter_mut().for_each(|skipped| skipped.warning |= skipped.required);
        }
        tested
    }

    /// Whether the reader accepts it. A variation may not get past it.
    fn can_be_a_file(&self, drill: &DrillSpec) -> bool {
        let no_includes = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
        DrillSpec::parse(&drill.to_toml(""), Path::new("drill.toml"), &no_includes, &self.words).is_ok()
    }
}

/// The position of the pair of faults that a drill tries, if a second fault has had an effect after the first.
fn struck_pair(drill: &DrillSpec, acted: &[crate::model::record::Firing]) -> Option<usize> {
    let pair = drill.fault_pair?;
    let has_acted = |index: usize, verb: &str| {
        drill.steps[index].action.verb.name == verb && acted.iter().any(|firing| firing.step.0 == index)
    };
    let begins_episode = |index: &usize| {
        let step = &drill.steps[*index];
        matches!(step.start, Start::At(_))
            || Breakpoint::of_step(step).is_some_and(|breakpoint| breakpoint.from.is_some())
    };

    let mut firsts =
        (0..drill.steps.len()).filter(begins_episode).filter(|index| has_acted(*index, pair.first));
    let has_both = firsts.any(|first| {
        // The other direction of a link belongs to the first fault.
        let is_at_once = |index: &usize| matches!(drill.steps[*index].start, Start::AfterStep(_, delay) if delay.is_zero());
        let episode = (first + 1..drill.steps.len()).take_while(|index| !begins_episode(index));
        episode.skip_while(is_at_once).any(|index| has_acted(index, pair.second))
    });
    has_both.then_some(pair.position)
}

/// Whether the struck service, or a call to or from it, has not been seen to work after the faults.
fn is_unasked(drill: &DrillSpec, purpose: &Purpose, record: &Record) -> bool {
    let Some((resumes, stack)) = drill.resumes.as_ref().zip(drill.stack.as_ref()) else { return false };
    let judged =
        |name: &str| record.services.iter().find(|work| work.name == name && resumes.has_service(name));

    let has_stopped = |ServiceCall { caller, callee }: &ServiceCall| {
        let Some(callee) = judged(callee) else { return false };
        match stack.service(caller).filter(|_| resumes.has_service(caller)) {
            // In a protocol that is not decoded, its own replies may all be errors.
            Some(caller) => !callee.resumed_callers.iter().any(|host| caller.hosts.contains(host)),
            // Nobody waits for the next request of a worker. Its control has shown whether a check notices a hang.
            None => !callee.has_resumed,
        }
    };
    judged(&purpose.service).is_some_and(|own| !own.has_resumed) || purpose.calls.iter().any(has_stopped)
}

/// Whether the clients of a test have ended before the harm of its fault could show: that takes a restart, or the delayed task.
fn has_ended_early(drill: &DrillSpec, purpose: &Purpose, record: &Record) -> bool {
    if !purpose.ends_with_clients {
        return false;
    }

    let is_finished_kill = |firing: &crate::model::record::Firing| {
        let step = &drill.steps[firing.step.0];
        let is_over = step.lasts.is_some_and(|lasts| firing.at.after(lasts) < record.end);
        step.action.does(VerbId::Kill) && firing.acted && is_over
    };
    let has_restarted =
        record.firings.iter().any(is_finished_kill) || record.basis.has_excused(Cause::DiskError);
    let has_kill = drill.steps.iter().any(|step| step.action.does(VerbId::Kill));

    let holds_task = purpose.verb == VerbId::DelayTask && record.basis.has_warned(purpose.verb.name());

    has_kill && !has_restarted || holds_task
}

/// The expectations of a file that its random drills keep.
fn kept(like: Option<&DrillSpec>, demands: &Demands) -> Kept<Fact, Pattern> {
    let expects = like
        .into_iter()
        .flat_map(|like| like.expects.iter().map(|expect| (expect.clone(), describe::expect(like, expect))));
    Kept::new(expects, demands)
}

/// The step that strikes at the crash point of a drill.
const fn power_loss(drill: &DrillSpec) -> Option<usize> {
    drill.steps.len().checked_sub(2)
}

impl<S: Driver> Drills for RandomDrills<S> {
    type Drill = DrillSpec;
    type Event = Trigger;

    fn draw(&self, seed: u64) -> DrillSpec {
        let drill = DrillSpec { expects: self.kept.every(), ..(self.random)(seed) };
        if S::has_turmoil() {
            engines::place(seed, drill, self.engine)
        } else {
            DrillSpec { engine: None, ..drill }
        }
    }

    fn outline(&self, DrillSpec { seed, steps, hosts, time_limit, .. }: &DrillSpec) -> Outline<Trigger> {
        // Variations move steps, so none may count from another.
        let mut steps = steps.clone();
        for (moment, step) in earliest_with_breakpoints(&steps).into_iter().zip(&mut steps) {
            if let Start::AfterStep(..) = step.start {
                step.start = Start::At(moment);
            }
        }
        Outline { seed: *seed, steps, hosts: hosts.len(), time_limit: *time_limit }
    }

    fn rebuild(&self, drill: &DrillSpec, Outline { seed, steps, .. }: Outline<Trigger>) -> Option<DrillSpec> {
        let words = &self.words;
        let mut drill = DrillSpec {
            seed,
            steps,
            expects: self.kept.every(),
            fails: None,
            campaign: None,
            purpose: None,
            fault_pair: None,
            ..drill.clone()
        };
        if drill.is_stack() {
            fit_to_stack(&mut drill, words);
        }
        confine(&mut drill, &self.tuning, words);
        if self.spared.is_empty() && !drill.is_stack() && may_end_below_quorum(&drill, words) {
            return None;
        }
        spare(&mut drill, &self.spared, words);
        if drill.is_on_turmoil() && !drill.fits_turmoil() {
            return None;
        }
        self.can_be_a_file(&drill).then_some(drill)
    }

    fn reach(&self, drill: &DrillSpec) -> Option<Reached> {
        self.test(drill.seed, drill, true, &Stop::default()).ok()?.reached
    }

    fn is_worth_shrinking(&self) -> bool {
        S::isolation().is_none()
    }

    fn write(&self, drill: &DrillSpec, name: &str, about: &str) -> String {
        let text = DrillSpec { name: name.to_owned(), about: about.to_owned(), ..drill.clone() }.to_toml("");
        with_backend(&text, self.backend)
    }
}

impl<S: Driver> Draws for RandomDrills<S> {
    fn report(&self) -> Report {
        let words = &self.words;
        let verbs = || words.verbs.iter().map(|verb| (verb.name.to_owned(), 0)).gather();
        let events = words.events.iter().map(|event| (event.name.to_owned(), 0)).gather();
        let coverage = Coverage { events, verbs: verbs(), effective: verbs(), ..Coverage::default() };
        let mut report =
            Report::new(self.backend, self.like.as_ref().map_or("", |like| &like.name), coverage);
        report.survival = self.survival.clone();
        if let Some(points) = self.crash_points {
            report.mix = serde_json::json!({ CRASH_POINT: points });
        }
        if let Some(engine) = self.engine {
            report.mix = serde_json::json!({ engines::FLAG: engine.name() });
        }
        self.kept.begin(&mut report, self.like.as_ref().map_or(&[], |like| &like.files));
        report
    }

    fn test(&self, seed: u64, drill: &DrillSpec, for_corpus: bool, stop: &Stop) -> Result<Tested, Halt> {
        Ok(self.tested(seed, drill, for_corpus, self.pool.play(&self.request(drill, for_corpus), stop)?))
    }

    fn tester<'a>(&'a self, stop: &'a Stop) -> Tester<'a, DrillSpec> {
        let mut runs = Lookahead::new(&self.pool, stop);
        Box::new(move |seed, drill, guesses| {
            let record = runs
                .play(&self.request(drill, false), &mut guesses.map(|guess| self.request(&guess, false)))?;
            Ok(self.tested(seed, drill, false, record))
        })
    }

    fn survey_cost(&self) -> Option<NominalCost> {
        self.survey_cost
    }

    fn judge_by_controls(&self, report: &mut Report, stop: &Stop) {
        self.controls.judge(&self.pool, report, stop);
    }

    fn options(&self) -> &FuzzOptions {
        &self.tuning
    }

    fn without(&self, drill: &DrillSpec, faults: &FaultSet) -> Option<DrillSpec> {
        let mut edited = drill.clone();
        let kept = classifier::<S>(drill).remove(&mut edited.steps, faults);
        let mut fewer = without_steps(&edited, |step| kept.contains(&step));

        // A long silence is cheap only while it lasts. The same time at full load would cost as much as a round.
        let has_faults = fewer
            .steps
            .iter()
            .any(|step| step.action.verb.id().is_fault() && !step.action.does(VerbId::Restart));
        if let Some(like) = self
            .like
            .as_ref()
            .filter(|_| !has_faults && drill.purpose.as_ref().is_some_and(|it| it.is_silence))
        {
            fewer.time_limit = like.time_limit;
        }

        Some(recovery(&self.pool.system, drill).complete(&fewer)).filter(|drill| self.can_be_a_file(drill))
    }

    fn cell(&self, drill: &DrillSpec) -> Option<usize> {
        let purpose = drill.purpose.as_ref()?;
        self.survival.position(&purpose.service, &purpose.situation)
    }

    fn hurried(&self, drill: &DrillSpec) -> Option<DrillSpec> {
        // The timeout of a periodic check depends on the wait, so each change of the wait would repeat the set-up.
        if drill.has_periodic_checks() { None } else { drill.hurried() }
    }

    fn optional_faults(&self, drill: &DrillSpec) -> Option<FaultSet> {
        let purpose = drill.purpose.as_ref().filter(|purpose| purpose.is_optional)?;
        let all = self.open(drill.clone()).0.faults();
        Some(FaultSet(all.0.into_iter().filter(|class| class.verb == purpose.verb.name()).collect()))
    }

    fn storage_faults(&self, drill: &DrillSpec, culprit: Option<HostIx>) -> Vec<StorageFaults> {
        // Faults that the user has chosen are never skipped.
        if self.tuning.is_confined() || self.crash_points.is_some() {
            return Vec::new();
        }
        storage_faults::<S>(drill, culprit)
    }

    fn seeds_of_file(&self) -> Option<u64> {
        self.kept.seeds
    }

    fn open(&self, drill: DrillSpec) -> (Arc<dyn Drill>, &'static str) {
        let engine = S::engine_of(&drill);
        (Arc::new(Loaded::new(self.pool.clone(), drill)), engine)
    }

    fn venue(&self, seed: u64) -> &'static str {
        if S::has_turmoil() { S::engine_of(&self.draw(seed)) } else { S::ENGINE }
    }

    fn round_length(&self) -> u64 {
        self.order.as_ref().map_or(1, SeedOrder::round_length)
    }

    fn order_round(&self, seeds: &mut Vec<u64>) {
        self.order.iter().for_each(|order| seeds.order_by_key(|seed| order.priority(*seed)));
    }

    fn batch(&self) -> u64 {
        let shares_boots = S::isolation().is_some() && !self.like.as_ref().is_some_and(DrillSpec::has_setup);
        if shares_boots { SEEDS_A_BOOT } else { 1 }
    }
}
