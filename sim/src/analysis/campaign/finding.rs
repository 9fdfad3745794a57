//! Analysis of a failure: its seed is played again, shrunk, and recorded.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::failed::Found;
use super::generator::Generator;
use super::report::Report;
use crate::analysis::artifact::Artifact;
use crate::analysis::backend::{Drill, Halt, Outcome, Play, Shrink};
use crate::analysis::replay;
use crate::analysis::shrink::Ended;
use crate::model::outcome::Failure;
use crate::model::record::identity;
use crate::model::scenario::FaultSet;
use crate::running::stop::Stop;

/// A failure that was looked at.
#[derive(Debug)]
pub struct RecordedFinding {
    /// For the report.
    pub found: Found,
    /// The run of the smallest drill.
    pub artifact: Artifact,
}

/// Where a seed has its drill from: `seed 7 of kv.toml`.
pub(crate) fn origin(generator: &dyn Generator, report: &Report, seed: u64) -> String {
    let mut of = match &report.like {
        Some(like) => format!(" of {like}"),
        None if report.profile.is_empty() => String::new(),
        None => format!(" of profile {}", report.profile),
    };
    of.extend(report.chosen_faults().map(|faults| format!(" with --faults={faults}")));
    match generator.file(place(report, seed)) {
        Some(file) => file.display().to_string(),
        None if report.corpora.iter().any(|corpus| corpus.steered) => format!("a steered campaign{of}"),
        None if report.crash_points().is_some() => format!("run {seed} of the crash points{of}"),
        None => format!("seed {seed}{of}"),
    }
}

/// The name of its files: `views-agree-4973`.
pub(crate) fn name(generator: &dyn Generator, report: &Report, seed: u64, failure: &Failure) -> String {
    let place = place(report, seed);
    let drill =
        generator.file(place).map_or(seed.to_string(), |_| generator.drill(place, seed).0.head().name);
    format!("{}-{drill}", identity::rule(failure).replace('_', "-"))
}

pub(super) fn place(report: &Report, seed: u64) -> u64 {
    report.shards[0].place(report.seeds, seed)
}

/// Plays a seed that failed once more, and looks for the smallest drill that fails alike, until `stop` is due. `program` is how the
/// command is called, and `name` replaces the usual one.
///
/// # Errors
/// Why the drill could not be played.
pub fn look(
    generator: &dyn Generator,
    report: &Report,
    (seed, failure): (u64, &Failure),
    (program, name): (&str, Option<String>),
    stop: &Stop,
) -> Result<RecordedFinding, Halt> {
    let name = name.unwrap_or_else(|| self::name(generator, report, seed, failure));
    let mut draft = Draft::new(generator, report, seed, &FaultSet::default(), name);

    draft.shrink(program, stop, None, &Stop::default())?;
    let artifact = draft.record(None, &Stop::default())?;
    Ok(RecordedFinding { found: draft.found, artifact })
}

/// A finding in the making. It can be written at every stage.
pub(crate) struct Draft {
    pub(crate) drill: Arc<dyn Drill>,
    pub(crate) found: Found,
    origin: String,
}

impl Draft {
    /// The drill of a seed, without some of its faults.
    pub(crate) fn new(
        generator: &dyn Generator,
        report: &Report,
        seed: u64,
        left_out: &FaultSet,
        name: String,
    ) -> Self {
        let place = place(report, seed);
        let origin = origin(generator, report, seed);
        let whole = generator.drill(place, seed).0.head();
        let (drill, venue) = generator.drill_without(place, seed, left_out);
        let head = drill.head();

        // `run` lists a drill by its name, so that has to lead to its file.
        let text = drill.renamed(&name).as_ref().unwrap_or(&drill).finding();
        let found = Found {
            seed,
            venue: venue.to_owned(),
            name,
            steps: (whole.steps, head.steps),
            hosts: (whole.hosts.len(), head.hosts.len()),
            scenario: format!("# Drawn from {origin}.\n{text}"),
            cut_short: true,
            unrecorded: true,
            ..Found::default()
        };
        Self { drill, found, origin }
    }

    /// The stops are those of [`Shrink`].
    pub(crate) fn shrink(
        &mut self,
        program: &str,
        stop: &Stop,
        anchor_until: Option<&Stop>,
        abort: &Stop,
    ) -> Result<(), Halt> {
        let shrunk = self.drill.shrink(Shrink {
            seed: None,
            name: &self.found.name,
            origin: &self.origin,
            command: &format!("{program} run {}.toml", self.found.name),
            keep_nodes: false,
            in_campaign: true,
            stop,
            anchor_until,
            abort,
            progress: &mut |_, _| (),
        });

        match shrunk {
            Ok(Some(shrunk)) => {
                let head = shrunk.drill.head();
                self.found.steps.1 = head.steps;
                self.found.hosts.1 = head.hosts.len();
                self.found.scenario = shrunk.text;
                self.found.cut_short = shrunk.ended == Ended::Stopped;
                self.drill = shrunk.drill;
            }
            // A seed that was too busy passes.
            Ok(None) => self.found.cut_short = false,
            Err(Halt::Stopped(_)) => {}
            Err(halt) => return Err(halt),
        }
        Ok(())
    }

    /// Plays the drill for its artifact, and takes the facts of that run.
    ///
    /// The run begins with a new set-up, which shows that the failure repeats. If another run has shown that, `files` are those that it read.
    pub(crate) fn record(
        &mut self,
        files: Option<BTreeMap<String, String>>,
        stop: &Stop,
    ) -> Result<Artifact, Halt> {
        let play = Play { record: true, may_reuse: files.is_some(), stop: stop.clone(), ..Play::default() };
        let mut outcome = self.drill.play(&play)?;
        if let Some(files) = files {
            outcome.recording.files = files;
        }

        self.set_facts(facts(&outcome));
        self.found.unrecorded = false;

        Ok(replay::record(self.drill.text(), &self.drill.head(), outcome))
    }

    pub(crate) fn set_facts(
        &mut self,
        Found { fact, contradiction, invariant, source, at_us, nodes, meets_work, exchanges, race, .. }: Found,
    ) {
        self.found = Found {
            fact,
            contradiction,
            invariant,
            source,
            at_us,
            nodes,
            meets_work,
            exchanges,
            race,
            ..self.found.clone()
        };
    }
}

/// The two facts that contradict each other, and the rule.
fn facts(outcome: &Outcome) -> Found {
    let found = |fact: String, contradiction: &str, invariant: &str| Found {
        fact,
        contradiction: contradiction.to_owned(),
        invariant: invariant.to_owned(),
        ..Found::default()
    };

    if let Some(facts) = Found::facts(&outcome.record) {
        facts
    } else if outcome.unfired().is_empty() {
        let handled = format!("{} inputs were handled", outcome.record.stats.events);
        found(
            handled,
            "that is out of all proportion to its size",
            "a drill is no busier than others of its size",
        )
    } else {
        let steps: Vec<&str> = outcome.unfired().into_iter().map(|(step, _)| step.as_str()).collect();
        let unfired = format!("never fired: {}", steps.join("; "));
        found(unfired, "a step that never fires tests nothing", "every step of a drill fires")
    }
}
