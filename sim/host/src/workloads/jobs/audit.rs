//! After the recovery: tells stuck, lost, duplicated and slow jobs apart.
//!
//! The audit first waits without submitting anything, because a new job can wake a worker that has missed an earlier one.
#![expect(
    clippy::result_large_err,
    reason = "each result waits for a simulated request, which costs more than a copy"
)]

use std::collections::BTreeMap;

use firedrill::say::{moment, time};
use firedrill::scenario::stack::BuiltInCheck;
use firedrill_world::{Duration, Instant};

use super::{COUNT, Job, Jobs, SUBMIT};
use crate::workloads::io::{CheckOrder, Failure, Io};

/// The jobs that are submitted after the recovery, of which one has to be done. A queue that may lose jobs can lose the first.
const NEW_JOBS_MAX: usize = 3;

pub(super) struct Audit<'a> {
    jobs: &'a Jobs,
    io: &'a Io,
    ledger: Vec<Job>,
    order: CheckOrder,
    failures: BTreeMap<BuiltInCheck, Failure>,
}

impl<'a> Audit<'a> {
    pub(super) const fn new(jobs: &'a Jobs, io: &'a Io, ledger: Vec<Job>, order: CheckOrder) -> Self {
        Self { jobs, io, ledger, order, failures: BTreeMap::new() }
    }

    /// What each check that fails has found.
    pub(super) async fn run(mut self) -> BTreeMap<BuiltInCheck, Failure> {
        if let Err(why) = self.audit().await {
            self.failures.insert(BuiltInCheck::NoStuckJob, why);
        }
        self.failures
    }

    /// The error says why the queue is stuck.
    async fn audit(&mut self) -> Result<(), Failure> {
        let began = self.io.now();
        let owed: Vec<u64> = self.ledger.iter().filter(|job| self.is_owed(job)).map(|job| job.id).collect();
        let overdue = self.await_jobs(owed.clone(), self.order.recovers_within).await?;

        self.await_new_job().await?;

        // A job that a worker had taken before a fault may be delivered again a while later.
        if !self.jobs.keys.may_repeat {
            self.io.sleep(self.order.settles_within.saturating_sub(self.io.now().since(began))).await;
        }

        let all: Vec<u64> = self.ledger.iter().map(|job| job.id).collect();
        let counts = self.patient_counts(&all).await?;

        let lost: Vec<u64> = owed.into_iter().filter(|id| counts[id] == 0).collect();
        if !lost.is_empty() {
            let waited = time(Duration::from_secs(self.io.now().since(began).as_secs()));
            let fact = format!(
                "finds {} not done; a later job was done, and {waited} have passed",
                self.describe(&lost)
            );
            self.failures.insert(BuiltInCheck::NoLostJob, Failure::new(COUNT, "not done", fact));
        } else if !overdue.is_empty() {
            let waited = time(self.order.recovers_within);
            let fact =
                format!("finds {} waiting for {waited}, until another job came", self.describe(&overdue));
            return Err(Failure::new(COUNT, "done only with the next job", fact));
        }

        let repeated: Vec<u64> = all.into_iter().filter(|id| counts[id] > 1).collect();
        if let Some(first) = repeated.first() {
            let fact = format!(
                "finds {} done more than once; the first of them was done {} times",
                self.describe(&repeated),
                counts[first]
            );
            self.failures.insert(BuiltInCheck::NoDuplicatedJob, Failure::new(COUNT, "done twice", fact));
        }
        Ok(())
    }

    /// Whether a job has to be done.
    fn is_owed(&self, job: &Job) -> bool {
        let Some(accepted_at) = job.accepted_at else { return false };

        // What the set-up has written is durable.
        let is_of_drill = accepted_at > Instant::ZERO;
        let is_unsynced = |window| self.io.precedes_power_loss(job.sent_at, accepted_at, window);
        let is_excused = is_of_drill && self.jobs.client.unsynced_for.is_some_and(is_unsynced);
        !self.jobs.keys.may_lose && !is_excused
    }

    async fn await_new_job(&mut self) -> Result<(), Failure> {
        let limit = self.order.recovers_within;
        let attempts = if self.jobs.keys.may_lose { NEW_JOBS_MAX } else { 1 };

        let mut submitted = Vec::new();
        for _ in 0..attempts {
            submitted.push(self.submit_patiently().await?);
            if self.await_jobs(submitted[submitted.len() - 1..].to_vec(), limit).await?.is_empty() {
                return Ok(());
            }
        }

        // If the next job is done, the queue works, and has lost this one.
        if !self.jobs.keys.may_lose {
            let next = self.submit_patiently().await?;
            let is_working = self.await_jobs(vec![next], self.order.settles_within).await?.is_empty();
            if is_working && self.patient_counts(&submitted).await?[&submitted[0]] == 0 {
                let fact = format!("finds {} not done; a later job was done", self.describe(&submitted));
                self.failures.insert(BuiltInCheck::NoLostJob, Failure::new(COUNT, "not done", fact));
                return Ok(());
            }
        }

        let fact = format!(
            "finds a new job not done after {}; it is {}",
            time(limit),
            self.describe(&submitted[..1])
        );
        Err(Failure::new(COUNT, "not done", fact))
    }

    async fn submit_patiently(&mut self) -> Result<u64, Failure> {
        let since = self.io.now();
        loop {
            match self.jobs.submit(self.io, &mut self.ledger).await {
                Ok(id) => return Ok(id),
                Err(_) if self.io.back_off(since, self.order.recovers_within).await => {}
                Err(why) => {
                    let waited = time(self.order.recovers_within);
                    let fact = format!("cannot submit a new job for {waited}: `submit` {}", why.how);
                    return Err(Failure::new(SUBMIT, &why.symptom, fact));
                }
            }
        }
    }

    async fn patient_counts(&self, ids: &[u64]) -> Result<BTreeMap<u64, u64>, Failure> {
        let limit = self.order.recovers_within;
        self.jobs.counts_within(self.io, ids, limit).await.map_err(|why| {
            let fact = format!("cannot count jobs for {}: `count` {}", time(limit), why.how);
            Failure::new(COUNT, &why.symptom, fact)
        })
    }

    /// Waits until these jobs are done, and notes those that were slow. Returns those that are not done after `limit`.
    async fn await_jobs(&mut self, mut waiting: Vec<u64>, limit: Duration) -> Result<Vec<u64>, Failure> {
        let since = self.io.now();
        let within = self.jobs.keys.within;
        let limit = limit.max(within.unwrap_or_default());

        let mut slow = None;
        while !waiting.is_empty() {
            // A job that is missing from an answer was not done when it was asked for.
            let waited = self.io.now().since(since);
            let deadline = within.filter(|within| waited < *within);
            let has_become_slow = within.is_some() && deadline.is_none() && slow.is_none();

            if has_become_slow || waited >= limit || self.jobs.lists_jobs {
                let counts = self.patient_counts(&waiting).await?;
                waiting.retain(|id| counts[id] == 0);
            } else {
                self.drop_leading_done_jobs(&mut waiting).await?;
            }

            if has_become_slow {
                slow = Some(waiting.clone());
            }
            if waiting.is_empty() || waited >= limit {
                break;
            }
            self.io.back_off(since, deadline.unwrap_or(limit)).await;
        }

        let took = self.io.now().since(since);
        let slow: Vec<u64> = slow.into_iter().flatten().filter(|id| !waiting.contains(id)).collect();
        if let Some(within) = within.filter(|_| !slow.is_empty()) {
            let fact = format!(
                "finds {} done only after more than {} without faults",
                self.describe(&slow),
                time(within)
            );
            self.failures.entry(BuiltInCheck::NoSlowJob).or_insert(Failure::new(COUNT, "done late", fact));
        } else if within.is_none() && waiting.is_empty() && took > self.order.settles_within * 2 {
            let minutes = took.as_secs().div_ceil(60);
            self.io.warn(format!(
                "a job was done only after up to {minutes} minutes; to fail on that, set `within` in [jobs]"
            ));
        }
        Ok(waiting)
    }

    /// Stops at the first job that is not done. The wait goes on for that job anyway, and each further question would cost a request.
    async fn drop_leading_done_jobs(&self, waiting: &mut Vec<u64>) -> Result<(), Failure> {
        while let Some(&oldest) = waiting.first() {
            let counts = self.patient_counts(&[oldest]).await?;
            if counts[&oldest] == 0 {
                break;
            }
            waiting.remove(0);
        }
        Ok(())
    }

    /// The first of these jobs with its history, and their number.
    fn describe(&self, ids: &[u64]) -> String {
        let job = self.ledger.iter().find(|job| job.id == ids[0]).expect("every id is from the ledger");
        let history = match job.accepted_at {
            Some(at) => format!("accepted at {}", moment(at.as_micros())),
            None => format!("sent once at {}, with an unknown outcome", moment(job.sent_at.as_micros())),
        };

        match ids.len() - 1 {
            0 => format!("job {} ({history})", job.id),
            more => format!("job {} ({history}) and {more} more", job.id),
        }
    }
}
