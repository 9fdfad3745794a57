//! From a file argument to a drill: a scenario as written, or the run that an artifact recorded.
//!
//! What the arguments say about the run takes precedence over what the file says.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use firedrill_drills::artifact::{Artifact, ArtifactError};
use firedrill_drills::engine::{EngineKind, Wire};
use firedrill_drills::outcome::{Failure, Outcome};
use firedrill_drills::sabotage::{self, Sabotage};
use firedrill_drills::scenario::{Report as Problems, Scenario};

use super::cli::CaseArgs;
use super::files::Unreadable;
use super::testbed::{self, Plan, Refused};
use super::{problems_text, terminal_cells, text};

/// What a file contains: a scenario, and how to run it.
#[derive(Debug)]
pub(crate) struct Case {
    /// The drill.
    pub(crate) scenario: Scenario,
    /// How it is run.
    pub(crate) plan: Plan,
    /// Whether the file is an artifact, which `firedrill run` does not take.
    pub(crate) is_artifact: bool,
    /// How the recorded run ended; `None` for a scenario, and where the arguments ask for another run.
    pub(crate) recording: Option<Recording>,
}

/// How the run of an artifact ended.
#[derive(Debug)]
pub(crate) struct Recording {
    digest: String,
    failure: Option<Failure>,
}

impl Recording {
    /// Writes a note if `outcome` is of another run, so that nobody takes its story for the recorded one.
    pub(crate) fn note_difference(&self, outcome: &Outcome, err: &mut dyn Write) -> io::Result<()> {
        if self.digest == outcome.digest {
            return Ok(());
        }
        let ended =
            self.failure.as_ref().map_or_else(|| "passed".to_owned(), |why| format!("failed ({why})"));
        writeln!(
            err,
            "note: this run has another digest than the recorded one, which {ended}. A digest belongs to one \
             version of the code; `firedrill replay` shows where the runs part"
        )
    }
}

/// What the arguments say about the run.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Wanted {
    /// The seed; replaces the one of the scenario or artifact.
    pub(crate) seed: Option<u64>,
    /// The engine; replaces the event engine or the artifact's.
    pub(crate) engine: Option<EngineKind>,
    /// The wire; replaces the one that the verbs need, or the artifact's.
    pub(crate) wire: Option<Wire>,
    /// The guard to turn off; replaces the artifact's.
    pub(crate) sabotage: Option<&'static Sabotage>,
}

impl CaseArgs {
    /// What they say about the run.
    pub(crate) fn wanted(&self) -> Wanted {
        Wanted {
            seed: self.seed,
            engine: self.engine.map(Into::into),
            wire: self.wire.map(Into::into),
            sabotage: self.sabotage,
        }
    }
}

/// Why a file is not a case.
#[derive(Debug)]
pub(crate) enum NoCase {
    /// It cannot be read.
    Unreadable(Unreadable),
    /// It is an artifact that cannot be used.
    Artifact(ArtifactError),
    /// It is not a valid scenario, or not one for this engine and wire.
    Invalid(Problems),
}

impl Case {
    /// Resolves a file. One that ends in `.json` is read as an artifact.
    pub(crate) fn load(path: &Path, wanted: Wanted, cancel: &Arc<AtomicBool>) -> Result<Self, NoCase> {
        if let Err(error) = std::fs::metadata(path) {
            return Err(NoCase::Unreadable(Unreadable { path: PathBuf::from(path), error }));
        }
        if path.extension().is_some_and(|extension| extension == "json") {
            return Self::recorded(path, wanted, cancel);
        }
        let Wanted { seed, engine, wire, sabotage } = wanted;
        let engine = engine.unwrap_or(EngineKind::Event);
        let plan = Plan {
            seed,
            engine,
            wire,
            tick_ms: None,
            inputs_max: None,
            sabotage,
            cancel: Arc::clone(cancel),
        };
        let scenario = testbed::load(path, engine, wire).map_err(|refused| match refused {
            Refused::Beyond(problems) | Refused::Invalid(problems) => NoCase::Invalid(problems),
        })?;
        Ok(Self { scenario, plan, is_artifact: false, recording: None })
    }

    fn recorded(path: &Path, wanted: Wanted, cancel: &Arc<AtomicBool>) -> Result<Self, NoCase> {
        let mut artifact = Artifact::load(path).map_err(NoCase::Artifact)?;
        let is_as_recorded =
            matches!(wanted, Wanted { seed: None, engine: None, wire: None, sabotage: None });
        let recording = is_as_recorded
            .then(|| Recording { digest: artifact.digest.clone(), failure: artifact.failure.clone() });
        if let Some(engine) = wanted.engine.filter(|engine| *engine != artifact.engine) {
            // Wire and ticks belong to the engine that recorded the run.
            (artifact.engine, artifact.wire, artifact.tick_ms) = (engine, None, None);
        }
        artifact.wire = wanted.wire.or(artifact.wire);
        let scenario = artifact.scenario().map_err(NoCase::Invalid)?;
        let plan = Plan {
            seed: wanted.seed.or(Some(artifact.seed)),
            engine: artifact.engine,
            wire: artifact.wire,
            tick_ms: artifact.tick_ms,
            inputs_max: artifact.inputs_max,
            // Loading refuses an artifact whose guard does not exist.
            sabotage: wanted.sabotage.or_else(|| artifact.sabotage.as_deref().and_then(sabotage::find)),
            cancel: Arc::clone(cancel),
        };
        Ok(Self { scenario, plan, is_artifact: true, recording })
    }
}

impl NoCase {
    /// For people: with carets if something is wrong inside a scenario. Ends with a newline.
    pub(crate) fn text(&self) -> String {
        match self {
            Self::Unreadable(unreadable) => text::error(unreadable),
            Self::Artifact(why @ ArtifactError::Scenario { report, .. }) => {
                text::error(why) + &problems_text(report, terminal_cells())
            }
            Self::Artifact(why) => text::error(why),
            Self::Invalid(problems) => problems_text(problems, terminal_cells()),
        }
    }

    /// For programs: every problem.
    pub(crate) fn reasons(&self) -> Vec<String> {
        let all = |problems: &Problems| problems.problems().iter().map(ToString::to_string).collect();
        match self {
            Self::Unreadable(unreadable) => vec![unreadable.to_string()],
            Self::Artifact(ArtifactError::Scenario { report, .. }) | Self::Invalid(report) => all(report),
            Self::Artifact(why) => vec![why.to_string()],
        }
    }
}
