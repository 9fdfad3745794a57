//! The [artifact](firedrill::artifact) of a run of our cluster, with its settings as typed fields.

use std::io;
use std::path::Path;

use firedrill::artifact::{self as shared, FORMAT_FIRST, required, trail};
pub use firedrill::artifact::{ArtifactError, FORMAT, Told};
use serde::{Deserialize, Serialize};

use crate::digest::Mark;
use crate::drill::RunOptions;
use crate::outcome::{Applied, Failure, Outcome};
use crate::sabotage;
use crate::scenario::engines::{EngineKind, Wire};
use crate::scenario::{Document, LoadOptions, Provenance, Report, Scenario};

/// One recorded run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Artifact {
    /// The layout: [`FORMAT`], or an earlier one if it was read from a file.
    pub format: u32,
    /// The version of firedrill that recorded it.
    pub firedrill: String,
    /// What failed; `None` for a run that passed.
    #[serde(deserialize_with = "required")]
    pub failure: Option<Failure>,
    /// The broken invariant, where one broke.
    #[serde(deserialize_with = "required")]
    pub violation: Option<Told>,
    /// Expectations that did not hold, each with what was seen instead, and steps that never fired.
    pub missed: Vec<String>,
    /// The path of the scenario when it was recorded: a name for people, never read.
    pub path: String,
    /// The seed of the run.
    pub seed: u64,
    /// The engine.
    pub engine: EngineKind,
    /// What crossed the event engine's network; `None` on turmoil.
    #[serde(deserialize_with = "required")]
    pub wire: Option<Wire>,
    /// The tick length on turmoil, in milliseconds; `None` on the event engine.
    #[serde(deserialize_with = "required")]
    pub tick_ms: Option<u64>,
    /// The inputs after which the run fails; `None` where it had no limit.
    #[serde(deserialize_with = "required")]
    pub inputs_max: Option<u64>,
    /// The guard of the protocol that was turned off; `None` for the protocol as it is.
    #[serde(deserialize_with = "required")]
    pub sabotage: Option<String>,
    /// The digest of the run, 32 hex digits.
    pub digest: String,
    /// Events of the run.
    pub events: u64,
    /// The scenario file, as text.
    pub scenario: String,
    /// The faults as they were applied.
    pub schedule: Vec<Applied>,
    /// A mark of each event.
    #[serde(with = "trail")]
    pub trail: Vec<Mark>,
}

impl Artifact {
    /// Records a run, which must have kept its trail and schedule ([`RunOptions::keep_trail`], [`RunOptions::keep_schedule`]).
    pub fn new(scenario: &Scenario, options: &RunOptions, outcome: &Outcome) -> Self {
        debug_assert!(options.keep_trail && options.keep_schedule, "a recorded run keeps what it did");

        let missed = outcome.expectations.iter().filter(|expectation| !expectation.held);
        let missed = missed.map(|expectation| (&*expectation.text, expectation.seen.as_deref()));

        Self {
            format: FORMAT,
            firedrill: env!("CARGO_PKG_VERSION").to_owned(),
            failure: outcome.failure(),
            violation: outcome.violation.as_ref().map(Told::from),
            missed: shared::missed_lines(missed, outcome.unfired_steps.iter().map(String::as_str)),
            path: scenario.path().to_owned(),
            seed: outcome.seed,
            engine: crate::convert::convert(&outcome.engine),
            wire: crate::convert::convert(&outcome.wire),
            tick_ms: outcome.tick_ms,
            inputs_max: options.inputs_max,
            sabotage: options.sabotage.map(|row| row.guard.to_owned()),
            digest: outcome.digest.clone(),
            events: outcome.trail.len() as u64,
            scenario: scenario.to_toml(),
            schedule: outcome.schedule.clone(),
            trail: outcome.trail.clone(),
        }
    }

    /// Reads a file.
    ///
    /// # Errors
    /// [`ArtifactError`], which says what is wrong with it and what to do.
    pub fn load(path: &Path) -> Result<Self, ArtifactError> {
        Self::from_json(&shared::read(path)?, &path.display().to_string())
    }

    /// Reads a file's text. `path` is what messages call it. What comes back can be replayed.
    ///
    /// # Errors
    /// [`ArtifactError`], which says what is wrong with it and what to do.
    pub fn from_json(text: &str, path: &str) -> Result<Self, ArtifactError> {
        let trail = shared::Artifact::from_json(text, path)?.trail;
        let own = serde_json::from_str(text).map_err(|error| ArtifactError::shape(path, &error))?;
        let artifact = Self { trail, ..own };
        let (named, version) = (|| path.to_owned(), || artifact.firedrill.clone());
        if artifact.trail.is_empty() {
            return Err(ArtifactError::Trail { path: named(), marks: 0, events: artifact.events });
        }
        artifact.options().map_err(|guard| ArtifactError::Guard {
            path: named(),
            guard,
            version: version(),
        })?;
        let invalid = |report| ArtifactError::Scenario { path: named(), version: version(), report };
        ArtifactError::check_hosts(path, &artifact.trail, artifact.scenario().map_err(invalid)?.hosts.len())?;
        Ok(artifact)
    }

    /// How to run it again. Guards are those of the recording.
    ///
    /// # Errors
    /// The name of a guard that this version does not have.
    pub fn options(&self) -> Result<RunOptions, String> {
        let mut options = RunOptions {
            seed: Some(self.seed),
            engine: self.engine,
            wire: self.wire,
            inputs_max: self.inputs_max,
            keep_trail: true,
            keep_schedule: true,
            ..RunOptions::default()
        };
        options.tick_ms = self.tick_ms.unwrap_or(options.tick_ms);
        if let Some(guard) = &self.sabotage {
            options.sabotage = Some(sabotage::find(guard).ok_or_else(|| guard.clone())?);
        }
        Ok(options)
    }

    /// The file's text.
    pub fn to_json(&self) -> String {
        crate::convert::convert::<shared::Artifact>(self).to_json()
    }

    /// Whether this version's digest function made the digest and the marks. If not, only the hosts of the marks can be
    /// compared with another run.
    pub const fn has_comparable_digests(&self) -> bool {
        self.format != FORMAT_FIRST
    }

    /// The scenario of the run, checked for its engine and wire.
    ///
    /// # Errors
    /// A [`Report`] with everything that is wrong with it.
    pub fn scenario(&self) -> Result<Scenario, Report> {
        let options = LoadOptions { wire: self.wire, ..LoadOptions::for_engine(self.engine) };
        let alone = |_: &Path| Err(io::Error::other("the scenario of an artifact includes nothing"));
        let path = Path::new(&self.path);
        Ok(Document::parse_from(Provenance::Artifact, &self.scenario, path, &alone, options)?.scenario)
    }
}
