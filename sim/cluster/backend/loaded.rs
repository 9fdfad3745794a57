//! A scenario of our cluster, as the command plays, explains and shrinks it.

use std::fmt;
use std::sync::Arc;

use firedrill::backend::{
    self, Drill, Ended, Halt, Head, Play, RunSummary, Settings, Shrink, Shrunk, Size, Source, Story, Traced,
    Wording,
};
use firedrill::drill::warn_of_early_expectations;
use firedrill::file::Span;
use firedrill::page::{Legend, page_of_run};
use firedrill::scenario::{CHECKED, Classifier, Demands, FaultSet, Variant};
use firedrill::shrink::script::Scripted as _;
use firedrill::stop::Stop;
use firedrill::terminal;
use firedrill::why::{Replay, Run, Why};
use serde_json::{Map, Value, json};

use super::{flags, header, issuance, netting, story};
use crate::drill::{self, RecordedRun, RunError, RunOptions, input_cost_us, words};
use crate::oracles::RULES;
use crate::report::kinds::LEGEND;
use crate::report::trace::Trace;
use crate::scenario::engines::{EngineKind, Wire};
use crate::scenario::model::{Step, StepIx};
use crate::scenario::unobserved::needs_whole_node;
use crate::scenario::{Document, LoadOptions, NamedEngine, Provenance, Scenario, faults};
use crate::shrink::{self, Origin, ShrinkError, ShrinkLimits};
use crate::why::Failing;
use crate::{explain, report};

/// The names that a scenario may turn off.
pub(super) const ORACLES: [&str; RULES.len() + 1] = {
    let (mut names, mut index) = ([CHECKED.name; RULES.len() + 1], 0);
    while index < RULES.len() {
        names[index] = RULES[index].name;
        index += 1;
    }
    names
};

/// Inputs that a campaign's search for the smallest drill may handle in all, with what is sent counted by its size: a few seconds,
/// or half a minute where documents fill the frame and are written as bytes. Unlike a time, this is the same on any machine.
const fn inputs_max(engine: EngineKind) -> u64 {
    match engine {
        EngineKind::Event => 4_000_000,
        EngineKind::Turmoil => 400_000,
    }
}

/// Reads and checks a scenario, and returns how it runs: as the flags say, else as it was `recorded`, else as the file says or needs.
pub(super) fn read(
    source: &Source,
    settings: &Settings,
    recorded: Option<RunOptions>,
) -> Result<(Document, RunOptions), Halt> {
    let provenance = if source.artifact.is_some() { Provenance::Artifact } else { Provenance::File };
    let read = |engine, wire| {
        let options = LoadOptions { engine, wire, oracles: &ORACLES };
        Document::parse_from(provenance, &source.text, &source.path, &|path| source.include(path), options)
    };

    // The event engine with an unspecified wire can express everything.
    let general = read(EngineKind::Event, None);
    let is_by_file = recorded.is_none() && !settings.contains_key("engine");

    // `--wire` names the event engine, too. A file that turmoil cannot play stays there, and its verdict says what was left out.
    if let Ok(Document { engine: None, scenario, .. }) = &general
        && is_by_file
        && !settings.contains_key("wire")
        && scenario.steps.iter().any(|step| needs_whole_node(step).is_some())
        && let Ok(document) = read(EngineKind::Turmoil, None)
    {
        let options = RunOptions { engine: EngineKind::Turmoil, ..RunOptions::default() };
        let engine = Some(NamedEngine { kind: EngineKind::Turmoil, tick_ms: None });
        return Ok((Document { engine, ..document }, flags::options(settings, options)));
    }

    let mut own = RunOptions::default();
    if let Ok(Document { engine: Some(named), .. }) = &general {
        own.engine = named.kind;
        own.tick_ms = named.tick_ms.unwrap_or(own.tick_ms);
    }
    let options = flags::options(settings, recorded.unwrap_or(own));
    let document = match (options.engine, options.wire) {
        (EngineKind::Event, None) => general.map_err(Halt::Invalid),
        (EngineKind::Turmoil, Some(_)) if is_by_file => {
            let message = "--wire is for the event engine, and this file names turmoil".to_owned();
            Err(Halt::Beyond(source.problem(message, "leave out --wire, or add --engine event")))
        }
        // A file that asks too much of its own engine is invalid, and must not be skipped.
        (EngineKind::Turmoil, None) if is_by_file => read(options.engine, None).map_err(Halt::Invalid),
        (engine, wire) => {
            read(engine, wire).map_err(if general.is_ok() { Halt::Beyond } else { Halt::Invalid })
        }
    };
    Ok((document?, options))
}

pub(crate) fn halt(error: RunError) -> Halt {
    match error {
        RunError::Cancelled { at_ms } => Halt::Stopped(at_ms.saturating_mul(1_000)),
        RunError::NeedsBytes { .. } | RunError::Oracle { .. } => Halt::Usage(error.to_string()),
    }
}

/// A valid scenario, and how it is run.
#[derive(Clone)]
pub(crate) struct Loaded {
    scenario: Arc<Scenario>,
    options: RunOptions,
    demands: Demands,
}

impl Loaded {
    pub(crate) fn new(scenario: Scenario, options: RunOptions) -> Self {
        Self { scenario: Arc::new(scenario), options, demands: Demands::default() }
    }

    pub(super) fn with_demands(self, demands: Demands) -> Self {
        Self { demands, ..self }
    }

    fn options(&self, play: &Play) -> RunOptions {
        RunOptions {
            seed: play.seed.or(self.options.seed),
            timeline: play.story,
            keep_trail: play.record,
            keep_schedule: play.record,
            tell_event: play.tell_event,
            cancel: Some(play.stop.flag()),
            ..self.options.clone()
        }
    }
}

impl Drill for Loaded {
    fn head(&self) -> Head {
        head(&self.scenario, &self.options)
    }

    fn demands(&self) -> Demands {
        self.demands.clone()
    }

    fn text(&self) -> String {
        self.scenario.to_toml()
    }

    fn faults(&self) -> FaultSet {
        Classifier::new(faults::is_fault).faults(&self.scenario.steps)
    }

    fn variant(&self, variant: Variant) -> Arc<dyn Drill> {
        let mut scenario = Scenario { seed: variant.seed, ..(*self.scenario).clone() };
        scenario.moments_mut(&mut |moment| {
            if !moment.is_zero() {
                *moment = moment.saturating_add(variant.delay);
            }
        });
        scenario.expects.clone_from(&self.scenario.expects);

        Arc::new(Self { scenario: Arc::new(scenario), ..self.clone() })
    }

    fn finding(&self) -> String {
        let is_turmoil = self.options.engine == EngineKind::Turmoil;
        self.scenario.to_toml_for(is_turmoil.then_some(self.options.tick_ms), "")
    }

    fn play(&self, play: &Play) -> Result<backend::Outcome, Halt> {
        let (scenario, options) = (&*self.scenario, self.options(play));
        if !play.trace {
            return Ok(outcome(scenario, &options, drill::play(scenario, &options, None).map_err(halt)?));
        }
        let (trace, run) = report::play(scenario, &options).map_err(halt)?;
        let mut outcome = outcome(scenario, &options, run.clone());
        let options = RunOptions { cancel: None, keep_trail: false, keep_schedule: false, ..options };
        outcome.traced = Some(Box::new(Seen { drill: Self { options, ..self.clone() }, run, trace }));
        Ok(outcome)
    }

    fn explain(&self, play: &Play) -> Result<(backend::Outcome, Story), Halt> {
        let options = self.options(play);
        let (story, run) = explain::play(&self.scenario, &options).map_err(halt)?;
        let text = story::Page { story: &story, cells: terminal::cells() }.to_string();

        // The released type has a verdict that cannot say INCOMPLETE.
        let mut fields: Map<String, Value> = crate::convert::convert(&story);
        fields.remove("verdict");

        let story = Story {
            text,
            has_reasons: true,
            fields,
            more: None,
            second_digest: None,
            files: Default::default(),
        };
        Ok((outcome(&self.scenario, &options, run), story))
    }

    fn shrink(&self, wish: Shrink<'_>) -> Result<Option<Shrunk>, Halt> {
        let options = self.options(&Play { seed: wish.seed, stop: wish.stop.clone(), ..Play::default() });
        let Some(failure) =
            drill::play(&self.scenario, &options, None).map_err(halt)?.record.reported_failure()
        else {
            return Ok(None);
        };
        let limits = ShrinkLimits {
            inputs_max: match wish.stop.work_left() {
                _ if wish.in_campaign => inputs_max(options.engine),
                Some(cost) => {
                    cost.as_secs() * 1_000_000 / input_cost_us(options.engine == EngineKind::Turmoil)
                }
                None => u64::MAX,
            },
            stop: &|| wish.stop.is_due(),
            allow_fast: options.wire.is_none(),
            keep_nodes: wish.keep_nodes,
            ..ShrinkLimits::default()
        };
        let mut progress = |it: &shrink::Progress| {
            (wish.progress)(it.runs, Size { steps: it.now.steps, hosts: it.now.hosts })
        };
        let shrunk = match shrink::search(&self.scenario, &options, (&failure, true), &limits, &mut progress)
        {
            Ok(shrunk) => shrunk,
            Err(ShrinkError::Run(error)) => return Err(halt(error)),
            Err(ShrinkError::Passes { .. } | ShrinkError::Otherwise { .. }) => return Ok(None),
        };
        let needed = options.sabotage.filter(|_| shrunk.needs_sabotage);
        let flags = flags::line(shrunk.outcome.engine, shrunk.outcome.wire, needed);
        let command = format!("{}{flags}", wish.command);
        let origin = Origin {
            found_in: wish.origin,
            sabotage: options.sabotage.map(|row| row.guard),
            command: &command,
        };
        let text = shrink::file(&shrunk, wish.name, &origin);
        let ended = match shrunk.ended {
            shrink::Ended::Minimal => Ended::Minimal,
            shrink::Ended::RunsMax => Ended::RunsMax,
            shrink::Ended::Stopped => Ended::Stopped,
        };
        let drill = Arc::new(Self::new(shrunk.scenario, RunOptions { seed: None, ..self.options.clone() }));
        Ok(Some(Shrunk { drill, text, flags, runs: shrunk.runs, ended }))
    }
}

fn head(scenario: &Scenario, options: &RunOptions) -> Head {
    let engine = if options.engine == EngineKind::Event { "event" } else { "turmoil" };
    let wire = options.wire.map(|wire| if wire == Wire::Fast { "fast" } else { "full" });
    Head {
        name: scenario.name.clone(),
        about: scenario.about.clone(),
        seed: options.seed.unwrap_or(scenario.seed),
        hosts: scenario.hosts.iter().map(|host| host.name.clone()).collect(),
        steps: scenario.steps.len(),
        files: scenario.files.clone(),
        flags: flags::line(engine, wire, options.sabotage),
    }
}

/// A run as the command shows it.
fn outcome(scenario: &Scenario, options: &RunOptions, run: RecordedRun) -> backend::Outcome {
    let wording = wording(scenario, options, &run);
    let RecordedRun { mut record, label, schedule, trail, happening, .. } = run;
    warn_of_early_expectations(
        &scenario.expects,
        &record.expectations,
        &scenario.steps,
        &record.firings,
        &mut record.basis,
    );

    let mut outcome = backend::Outcome::new(record, scenario.oracles_off.clone());
    outcome.settings = crate::convert::convert(&json!({
        "engine": label.engine,
        "wire": label.wire,
        "tick_ms": label.tick_ms,
        "inputs_max": options.inputs_max,
        "sabotage": options.sabotage.map(|row| row.guard),
    }));
    outcome.flags = flags::line(label.engine, label.wire, options.sabotage);
    outcome.wording = wording;

    outcome.recording.schedule = schedule;
    outcome.recording.trail = trail;
    outcome.recording.happenings =
        Some(Box::new(move |event| happening.clone().filter(|told| told.event == event)));
    outcome
}

fn wording(scenario: &Scenario, options: &RunOptions, run: &RecordedRun) -> Wording {
    let cells = terminal::cells();
    let sections = fmt::from_fn(|f| {
        issuance::write(f, run.issuance.as_ref(), cells)?;
        netting::write(f, run.netting.as_ref(), cells)
    });
    let step = |(ix, step): (usize, &Step)| (words::step(scenario, StepIx(ix)), step.span);

    let mut wording = Wording::default();
    wording.header = header::lines(scenario, options.sabotage, run);
    wording.steps = scenario.steps.iter().enumerate().map(step).collect();
    wording.ineffective =
        run.ineffective(scenario).into_iter().map(|fault| (fault, Span::default())).collect();
    wording.sections = sections.to_string();
    wording.has_landmarks = true;
    wording.lists_cut_off = true;
    wording
}

/// A run that was traced.
struct Seen {
    drill: Loaded,
    run: RecordedRun,
    trace: Trace,
}

impl Seen {
    fn failing(&self, stop: &Stop) -> Failing<'_> {
        Failing::with_effort(
            &self.drill.scenario,
            RunOptions { cancel: Some(stop.flag()), ..self.drill.options.clone() },
            self.run.record.effort(),
        )
    }
}

impl Traced for Seen {
    fn lanes(&self) -> (&Trace, &Legend) {
        (&self.trace, &LEGEND)
    }

    fn page(&self, summary: &RunSummary, why: Option<Why>) -> String {
        let why = why.map(|why| self.failing(&Stop::default()).explanation(why));
        page_of_run(self.trace.clone(), &LEGEND, summary, why.as_ref())
    }

    fn futures(&self, stop: &Stop) -> (Box<dyn Replay + '_>, Run) {
        let failing = self.failing(stop);
        let original = failing.recorded_story(&self.trace, &self.run);
        (Box::new(failing), original)
    }
}
