//! The messages between the pool and a worker process: one line of JSON each.
//!
//! A worker inherits its first scenario by `fork`. Later ones have the same subject, and their scripts are sent as scenario files.

use std::io;
use std::path::Path;
use std::time::Duration;

use firedrill_world::Instant;
use serde::{Deserialize, Serialize};

use super::request::{Reuse, RunKey, RunRequest, script_hash, without_spans};
use super::transfer::{SentOptions, SentRecord};
use crate::model::file::SentReport;
use crate::model::record::Record;
use crate::model::scenario::{Dialect, DrillSpec, SHARED_BOOT};
use crate::running::drill::{Options, Unplayed};
use crate::running::progress;
use crate::running::stop::Decided;

/// A run for a worker to play.
#[derive(Serialize, Deserialize)]
pub(super) struct Order {
    text: String,
    /// A file may have ids that the scenario lacks, and ids seed the choices of steps.
    step_ids: Vec<Option<String>>,
    script_hash: u128,
    pub(super) options: SentOptions,
    /// `None` if the run uses no snapshot.
    pub(super) snapshot_at: Option<Duration>,
    pub(super) decided: Option<Decided>,
    /// The name under which the run shows its progress.
    pub(super) stage: Option<String>,
}

impl Order {
    pub(super) fn new(request: &RunRequest, key: RunKey, decided: Option<Decided>) -> Self {
        let scenario = &request.scenario;
        // TOML cannot hold every seed.
        let script = DrillSpec { name: "order".to_owned(), seed: 1, campaign: None, ..scenario.clone() };

        Self {
            text: script.to_toml(""),
            step_ids: scenario.steps.iter().map(|step| step.id.clone()).collect(),
            script_hash: key.script,
            options: Options { seed: Some(request.seed()), ..request.options }.into(),
            snapshot_at: if let Reuse::Snapshot(at) = request.reuse { Some(at) } else { None },
            decided,
            stage: progress::stage().map(str::to_owned),
        }
    }

    /// The scenario of the request. `None` if a file cannot express it exactly.
    pub(super) fn scenario(&self, inherited: &DrillSpec, dialect: &Dialect) -> Option<DrillSpec> {
        if script_hash(inherited) == self.script_hash {
            return Some(inherited.clone());
        }

        let no_includes = |_: &Path| Err(io::ErrorKind::NotFound.into());
        let read = DrillSpec::parse(&self.text, Path::new("order.toml"), &no_includes, dialect).ok()?;
        let DrillSpec {
            time_limit,
            hosts,
            net,
            clients,
            mut steps,
            settle_within,
            resumes,
            shared_until,
            ends_after,
            fails,
            ..
        } = read;

        for (step, id) in steps.iter_mut().zip(&self.step_ids) {
            step.id.clone_from(id);

            // An error in such a step has to point into the user's file.
            if step.action.reconfigures() {
                let wanted = without_spans(&step.action);
                let original = inherited.steps.iter().find(|it| without_spans(&it.action) == wanted)?;
                step.action.clone_from(&original.action);
                step.span = original.span;
            }
        }

        let mut scenario = DrillSpec {
            time_limit,
            hosts,
            net,
            clients,
            steps,
            settle_within,
            resumes,
            shared_until,
            ends_after,
            fails,
            ..inherited.clone()
        };
        scenario.config.entries.retain(|entry| entry.key != SHARED_BOOT);
        scenario.config.entries.extend(read.config.get(SHARED_BOOT).cloned());
        (script_hash(&scenario) == self.script_hash).then_some(scenario)
    }
}

/// What became of an [`Order`].
#[derive(Serialize, Deserialize)]
pub(super) enum Response {
    Played(Box<SentRecord>, Option<SentReport>),
    Invalid(SentReport),
    Stopped(Instant),
    /// The order needs a new worker.
    Declined,
}

impl Response {
    pub(super) fn of(result: Result<Record, Unplayed>) -> Self {
        match result {
            Ok(mut record) => {
                let void = record.void.take().map(SentReport::from);
                Self::Played(Box::new(SentRecord::new(record)), void)
            }
            Err(Unplayed::Invalid(report)) => Self::Invalid(report.into()),
            Err(Unplayed::Stopped(at)) => Self::Stopped(at),
        }
    }

    /// `None` if the order was declined.
    pub(super) fn open(self, scenario: &DrillSpec) -> Option<Result<Record, Unplayed>> {
        match self {
            Self::Played(record, void) => {
                let void = void.map(|report| report.open(&scenario.files));
                Some(Ok(Record { void, ..record.open_for(scenario) }))
            }
            Self::Invalid(report) => Some(Err(Unplayed::Invalid(report.open(&scenario.files)))),
            Self::Stopped(at) => Some(Err(Unplayed::Stopped(at))),
            Self::Declined => None,
        }
    }
}

pub(super) fn line(message: &impl Serialize) -> Vec<u8> {
    let mut line = serde_json::to_vec(message).expect("its maps have text keys");
    line.push(b'\n');
    line
}
