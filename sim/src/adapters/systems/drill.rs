//! A scenario of a system, as the command plays, explains and shrinks it.

use std::io::Write;
use std::sync::Arc;
use std::time::Duration;

use firedrill_world::{Instant, micros};

use super::faults::classifier;
use super::outcome::{head, outcome};
use crate::analysis::backend::{
    ChangedFiles, Drill, Halt, Head, Inspected, Outcome, Play, RunSummary, Shrink, Shrunk, Size, Story,
    Traced, Trial, Trials,
};
use crate::analysis::explain::{Diagnosis, with_kinder_setting};
use crate::model::clients::{self, Call, Operation};
use crate::running::drill::{Branch, Driver, Options, Unplayed, Unseen};
use crate::running::inspect::{Evidence, Look};

use crate::analysis::shrink::{ShrinkLimits, Task, search};
use crate::analysis::why::{Event, EventKind, Needs, Replay, Run, Why};
use crate::model::record::Record;
use crate::model::record::legend::Legend;
use crate::model::record::trace::Trace;
use crate::model::scenario::{Demands, DrillSpec, FaultSet, StepIx, Variant, describe, without_steps};
use crate::model::text::say::seconds;
use crate::output::{page, story};
use crate::running::pool::{Lookahead, Pool, Reuse, RunRequest};
use crate::running::stop::Stop;

/// A valid scenario and its system.
#[derive(Clone)]
pub(super) struct Loaded<S> {
    pub(super) pool: Pool<S>,
    pub(super) scenario: Arc<DrillSpec>,
}

impl<S: Driver> Loaded<S> {
    pub(super) fn new(pool: Pool<S>, scenario: DrillSpec) -> Self {
        Self { pool, scenario: Arc::new(scenario) }
    }

    fn request(&self, options: Options) -> RunRequest {
        RunRequest::new(DrillSpec::clone(&self.scenario)).with(options)
    }
}

impl From<Unplayed> for Halt {
    fn from(unplayed: Unplayed) -> Self {
        match unplayed {
            Unplayed::Invalid(report) => Self::Invalid(report),
            Unplayed::Stopped(at) => Self::Stopped(at.as_micros()),
        }
    }
}

impl<S: Driver> Drill for Loaded<S> {
    fn head(&self) -> Head {
        head(&self.scenario)
    }

    fn demands(&self) -> Demands {
        self.scenario.demands()
    }

    fn text(&self) -> String {
        self.scenario.to_toml("")
    }

    fn faults(&self) -> FaultSet {
        classifier::<S>(&self.scenario).faults(&self.scenario.steps)
    }

    fn variant(&self, variant: Variant) -> Arc<dyn Drill> {
        Arc::new(Self::new(self.pool.clone(), self.scenario.variant(variant)))
    }

    fn trials<'a>(&'a self, count: u64, variant: &'a dyn Fn(u64) -> Variant, stop: &'a Stop) -> Trials<'a> {
        let head = self.head();
        let demands = self.demands();

        let requests = (0..count).map(move |index| RunRequest::new(self.scenario.variant(variant(index))));
        Box::new(Lookahead::new(&self.pool, stop).batch(requests).map(move |(request, record)| {
            Ok(Trial::of(
                outcome(&request.scenario, S::engine_of(&request.scenario), record?),
                &head.hosts,
                &demands,
            ))
        }))
    }

    fn without_steps(&self, steps: &[usize]) -> Option<Arc<dyn Drill>> {
        let fewer = without_steps(&self.scenario, |step| !steps.contains(&step));
        Some(Arc::new(Self::new(self.pool.clone(), fewer)))
    }

    fn renamed(&self, name: &str) -> Option<Arc<dyn Drill>> {
        let renamed = DrillSpec { name: name.to_owned(), ..DrillSpec::clone(&self.scenario) };
        Some(Arc::new(Self::new(self.pool.clone(), renamed)))
    }

    fn finding(&self) -> String {
        self.scenario.to_finding("")
    }

    fn play(&self, play: &Play) -> Result<Outcome, Halt> {
        let Play { seed, story, trace, record: marks, .. } = *play;
        let options = Options { seed, story: story || marks, trace, marks, ..Options::default() };
        let reuse = if play.may_reuse { Reuse::SETUP } else { Reuse::Nothing };
        let record = self.pool.play(&self.request(options).reusing(reuse), &play.stop)?;
        let traced = trace.then(|| Seen {
            trace: page::trace_of(&self.scenario, &record),
            legend: page::legend(),
            drill: self.clone(),
            run: record.clone(),
        });
        let files = if play.record && !play.may_reuse { S::files_of_last_run() } else { Default::default() };
        let kinder =
            story.then(|| with_kinder_setting(&self.pool, &self.scenario, &record, &play.stop)).flatten();
        let mut outcome = outcome(&self.scenario, S::engine_of(&self.scenario), record);
        outcome.record.basis.with_setting = kinder;
        outcome.recording.files = files;
        Ok(Outcome { traced: traced.map(|seen| Box::new(seen) as _), ..outcome })
    }

    fn explain(&self, play: &Play) -> Result<(Outcome, Story), Halt> {
        let record =
            self.pool.play(&self.request(Options { seed: play.seed, ..Options::TOLD }), &play.stop)?;
        let story = story::story(self.pool.clone(), Arc::clone(&self.scenario), &record, play);
        let kinder = with_kinder_setting(&self.pool, &self.scenario, &record, play.end_of_experiments());
        let mut outcome = outcome(&self.scenario, S::engine_of(&self.scenario), record);
        outcome.record.basis.with_setting = kinder;
        Ok((outcome, story))
    }

    fn shrink(&self, shrink: Shrink<'_>) -> Result<Option<Shrunk>, Halt> {
        let options = Options { seed: shrink.seed, ..Options::default() };
        let limits = ShrinkLimits { keep_nodes: shrink.keep_nodes, ..ShrinkLimits::default() };
        let mut progress = |runs, least: &DrillSpec| {
            (shrink.progress)(runs, Size { steps: least.steps.len(), hosts: least.hosts.len() })
        };
        let Shrink { stop, anchor_until, abort, .. } = shrink;
        let task = Task { known: None, options, limits, stop, anchor_until, abort };
        let Some(shrunk) = search(&self.pool, &self.scenario, &task, &mut progress)? else { return Ok(None) };

        let about = format!("Shrunk from {}.", shrink.origin);
        let small = DrillSpec { name: shrink.name.to_owned(), about, ..shrunk.scenario };
        let mut comment = shrunk.record.reported_violation().map_or_else(String::new, |broken| {
            format!("Breaks {} at {} s.\n{}.\n", broken.oracle, seconds(broken.at_us), broken.headline())
        });
        if let Some(kinder) = with_kinder_setting(&self.pool, &small, &shrunk.record, shrink.abort) {
            comment.push_str(&format!("With {kinder}.\n"));
        }
        comment.push_str(&format!("Run: {}", shrink.command));

        let text = small.to_finding(&comment);
        let drill = Arc::new(Self::new(self.pool.clone(), small));
        Ok(Some(Shrunk { drill, text, flags: String::new(), runs: shrunk.runs, ended: shrunk.ended }))
    }

    fn changed_files(&self, play: &Play) -> Option<ChangedFiles> {
        S::isolation()?;

        // A worker or a remembered record would not tell this thread which files the run reads.
        let options = Options { seed: play.seed, ..Options::default() };
        self.pool.system.judge(&self.scenario, options, &play.stop).ok()?;
        ChangedFiles::since(self.pool.created_at, S::files_of_last_run().into_keys())
    }

    fn inspected(&self) -> Option<&dyn Inspected> {
        S::isolation().map(|_| self as _)
    }
}

impl<S: Driver> Inspected for Loaded<S> {
    fn has_secrets(&self) -> bool {
        !self.scenario.secrets().is_empty()
    }

    fn step(&self, id: &str) -> Option<StepIx> {
        self.scenario.steps.iter().position(|step| step.id.as_deref() == Some(id)).map(StepIx)
    }

    fn first_differing_call(&self, play: &Play) -> Option<[String; 2]> {
        let options = Options { seed: play.seed, ..Options::default() };
        let calls = S::compare_calls(&|| drop(self.pool.system.judge(&self.scenario, options, &play.stop)));

        // A run that was stopped lacks calls for that reason.
        calls.filter(|_| !play.stop.is_due())
    }

    fn look(
        &self,
        play: &Play,
        look: &Look,
        out: &mut dyn Write,
        err: &mut dyn Write,
    ) -> Result<Evidence, Halt> {
        let run = (play.seed.unwrap_or(self.scenario.seed), &play.stop);
        self.pool.system.inspect(&self.scenario, run, look, (out, err)).map_err(|unseen| match unseen {
            Unseen::Unplayed(unplayed) => unplayed.into(),
            Unseen::Refused(why) => why.into(),
        })
    }
}

/// A run that was traced.
struct Seen<S> {
    drill: Loaded<S>,
    run: Record,

    trace: Trace,
    legend: Legend,
}

impl<S: Driver> Traced for Seen<S> {
    fn lanes(&self) -> (&Trace, &Legend) {
        (&self.trace, &self.legend)
    }

    fn page(&self, summary: &RunSummary, why: Option<Why>) -> String {
        let (scenario, run) = (&*self.drill.scenario, &self.run);
        let why = why.map(|why| story::explanation::<S>(scenario, run, why));
        let stop = Stop::on_interrupt();
        let cause = Diagnosis::of(&self.drill.pool, scenario, run, false, &stop, &stop);
        let story = cause.as_ref().map(|cause| cause.story(run)).unwrap_or_default();
        let programs = cause
            .as_ref()
            .map(|cause| story::page_of_programs(cause, scenario, &story, &run.history.entries));
        page::of_system(scenario, run, summary, why.as_ref(), programs.as_ref())
    }

    fn futures(&self, stop: &Stop) -> (Box<dyn Replay + '_>, Run) {
        let Loaded { pool, scenario } = &self.drill;
        let mut futures = Futures { pool, scenario, seed: self.run.seed, stop: stop.clone(), original: None };
        // The moments of timers and disks are in the marks.
        let marked = pool.play(
            &self.drill.request(Options { seed: Some(self.run.seed), marks: true, ..Options::TOLD }),
            stop,
        );
        let original = futures.run(marked.as_ref().unwrap_or(&self.run), true);
        futures.original = marked.ok();
        (Box::new(futures), original)
    }
}

/// A drill that fails, as the search for the deciding moment plays it.
struct Futures<'a, S> {
    pool: &'a Pool<S>,
    scenario: &'a DrillSpec,
    seed: u64,
    stop: Stop,
    original: Option<Record>,
}

impl<S: Driver> Futures<'_, S> {
    fn step(&self, ix: usize) -> String {
        format!("step {} ({})", ix + 1, describe::step(self.scenario, &self.scenario.steps[ix]))
    }

    fn run(&self, outcome: &Record, story: bool) -> Run {
        let unfired: Vec<String> = outcome.unfired.iter().map(|ix| self.step(*ix)).collect();
        let run = Run::of_record(outcome, &unfired, micros(self.scenario.time_limit));
        if !story {
            return run;
        }
        let call = |Operation { client, host, call, asked, .. }: &Operation| {
            let does = match call {
                Call::Write(key, value) => format!("writes {value} to key {key}"),
                Call::Read(key) => format!("reads key {key}"),
            };
            let text = format!("client {client} {does} on {}", self.scenario.name_of(*host));
            Event { at_us: asked.as_micros(), kind: EventKind::Client, text }
        };
        let inputs = outcome.marks.iter().filter_map(|mark| mark.untold(self.scenario));
        let inputs = inputs.map(|(at, text)| Event { at_us: at.as_micros(), kind: EventKind::Input, text });
        run.with_story(
            &outcome.firings,
            &crate::model::record::entries(&outcome.story),
            &page::trace_of(self.scenario, outcome),
            clients::operations(&outcome.history).iter().map(call).chain(inputs).collect(),
        )
    }
}

impl<S: Driver> Replay for Futures<'_, S> {
    fn steps(&self) -> Vec<String> {
        (0..self.scenario.steps.len()).map(|ix| self.step(ix)).collect()
    }

    fn play(&self, branch: Branch, story: bool) -> Option<Run> {
        self.play_all(&[branch], story, &self.stop, &|run| run).pop()?
    }

    fn play_all(
        &self,
        branches: &[Branch],
        story: bool,
        stop: &Stop,
        trim: &dyn Fn(Run) -> Run,
    ) -> Vec<Option<Run>> {
        let play = |branch: &Branch| {
            let options = Options {
                seed: Some(self.seed),
                story,
                trace: story,
                branch: Some(*branch),
                ..Options::default()
            };
            let keep = if branches.len() > 1 { branch.at.since(Instant::ZERO) } else { Duration::ZERO };
            let request = RunRequest::new(self.scenario.clone()).with(options).reusing(Reuse::Snapshot(keep));

            let record = self.pool.play(&request, stop).ok()?;
            record.void.is_none().then(|| trim(self.run(&record, story)))
        };
        branches.iter().map(play).collect()
    }

    fn needs(&self) -> Option<Needs> {
        S::isolation().and_then(|_| {
            crate::analysis::explain::needs(self.pool, self.scenario, self.original.as_ref()?, &self.stop)
        })
    }
}
