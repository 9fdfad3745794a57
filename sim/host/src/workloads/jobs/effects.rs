//! The effects that jobs have on outside services: what the set-up learns about them, and their checks.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use firedrill::say::moment;
use firedrill_world::{Duration, Instant};

use super::{Job, Jobs, Refusal, SUBMIT};
use crate::workloads::effects::{
    Effects, Experiment, Marks, Sample, Status, Unit, Verdicts, Violation, Wording,
};
use crate::workloads::io::{CheckOrder, Io};

/// A job has only one write.
pub(super) const STEP: usize = 0;
/// One job would not show that the number of its calls is always the same.
const SAMPLES: usize = 3;
/// How long the calls of a job may take without faults.
const SETTLED_AFTER: Duration = Duration::from_secs(30);

fn marks(job: &Job) -> Marks {
    Marks { name: job.id.to_string(), values: Vec::new() }
}

impl Jobs {
    /// The ledger has the first job. `reading` is the time before it, in which the client has only counted.
    pub(super) async fn learn_effects(
        &self,
        io: &Io,
        ledger: &mut Vec<Job>,
        reading: RangeInclusive<Instant>,
    ) -> Result<Effects, String> {
        let mut effects = self.effects.clone();
        let began_at = *reading.start();

        if effects.may_exist(io, &reading, began_at) {
            while ledger.len() < SAMPLES {
                let submitted = self.submit(io, ledger).await;
                submitted.map_err(|why| {
                    format!("cannot submit a second job without faults: `submit` {}", why.how)
                })?;
                io.sleep(self.client.every.unwrap_or(super::EVERY)).await;
            }
            io.sleep(SETTLED_AFTER).await;
        }

        let samples =
            ledger.iter().map(|job| Sample { unit: job.id, marks: marks(job), writes: 1 }).collect();
        let experiment = Experiment { steps: vec![(STEP, "a job".to_owned())], samples, began_at, reading };
        effects.learn(io, &experiment);
        effects.withdraw_checks(io, |_| !self.keys.may_lose);
        Ok(effects)
    }

    pub(super) async fn audit_effects(
        &self,
        io: &Io,
        effects: &Effects,
        ledger: &[Job],
        order: CheckOrder,
    ) -> Result<Verdicts, Refusal> {
        let is_alone = order.is_alone && !io.mailbox().has_overlapped;
        let ids: Vec<u64> = ledger.iter().map(|job| job.id).collect();

        let since = io.now();
        let mut counts = self.counts_within(io, &ids, order.recovers_within).await?;
        let tally = loop {
            let units: Vec<Unit> = ledger.iter().map(|job| self.unit(io, job, &counts)).collect();
            let tally = effects.tally(&io.mailbox().journal, &units, is_alone);
            if !io.back_off(since, effects.patience(&tally, order)).await {
                break tally;
            }

            // A job with an unknown outcome may still be done.
            let mut suspects: Vec<u64> = tally.violations.iter().map(|violation| violation.unit).collect();
            suspects.retain(|id| counts.get(id) == Some(&0));
            if !suspects.is_empty() {
                counts.extend(self.counts_within(io, &suspects, order.recovers_within).await?);
            }
        };

        let wording = |Violation { unit, .. }: &Violation| {
            let history =
                match ledger.iter().find(|job| job.id == *unit).map(|job| (job.sent_at, job.accepted_at)) {
                    Some((_, Some(at))) => format!("job {unit} was accepted at {}", moment(at.as_micros())),
                    Some((at, None)) => format!(
                        "job {unit} was sent once at {}, with an unknown outcome",
                        moment(at.as_micros())
                    ),
                    None => format!("job {unit} was sent once"),
                };
            Wording { label: SUBMIT.to_owned(), history, attempts: Vec::new() }
        };
        Ok(effects.conclude(io, &tally, io.now().since(since), wording))
    }

    /// A job that was accepted and never done is a matter for the checks of jobs.
    fn unit(&self, io: &Io, job: &Job, counts: &BTreeMap<u64, u64>) -> Unit {
        let may_be_unsynced = self.client.unsynced_for.is_some_and(|window| {
            io.precedes_power_loss(job.sent_at, job.accepted_at.unwrap_or(job.sent_at), window)
        });

        let status = match (job.accepted_at, counts.get(&job.id)) {
            (Some(_), Some(1..)) => Status::Acknowledged,
            (None, Some(0)) if !may_be_unsynced && !self.keys.may_lose => Status::Absent,
            _ => Status::Possible,
        };
        Unit { number: job.id, marks: marks(job), steps: [(STEP, status)].into(), deletion: None }
    }
}
