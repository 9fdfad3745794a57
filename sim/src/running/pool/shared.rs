//! The pool itself: decides whether a run is recalled, played by a worker, or played on the calling thread.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;

use firedrill_world::Instant;

use super::batch::is_in_batch;
use super::memory::Memory;
use super::request::{Reuse, RunRequest};
use super::server::Stops;
use super::workers::{Workers, play_on};
use crate::model::record::Record;
use crate::running::drill::{Driver, Unplayed};
use crate::running::stop::{Stop, wall_now};
use crate::running::system::Apart;

/// A system with its workers and records. Clones share these, and the workers end with the last clone.
#[derive(Clone)]
pub(crate) struct Pool<S> {
    pub(crate) system: S,
    /// Workers and remembered records may know a file of the real machine as it was at any time since then.
    pub(crate) created_at: SystemTime,
    shared: Arc<Shared>,
}

#[derive(Default)]
struct Shared {
    jobs: AtomicUsize,
    memory: Mutex<Memory>,
    workers: Workers,
}

impl<S> Pool<S> {
    /// Ends the workers, although a run that was guessed in vain may still have a clone.
    pub(crate) fn close(&self) {
        self.shared.workers.close();
    }
}

impl<S: Driver> Pool<S> {
    pub(crate) fn new(system: S, jobs: usize) -> Self {
        let pool = Self { system, created_at: wall_now(), shared: Arc::default() };
        pool.set_jobs(jobs);
        pool
    }

    pub(crate) fn set_jobs(&self, jobs: usize) {
        self.shared.jobs.store(jobs.max(1), Ordering::Relaxed);
    }

    pub(super) fn jobs(&self) -> usize {
        self.shared.jobs.load(Ordering::Relaxed)
    }

    /// The record of a run. Its cost is charged to `stop` even if it was remembered, so that limits do not depend on earlier runs.
    pub(crate) fn play(&self, request: &RunRequest, stop: &Stop) -> Result<Record, Unplayed> {
        let record = self.obtain(request, &Stops { run: stop.clone(), snapshot: stop.clone() })?;
        stop.charge(record.cost.drill);
        Ok(record)
    }

    pub(super) fn obtain(&self, request: &RunRequest, stops: &Stops) -> Result<Record, Unplayed> {
        if stops.run.is_due() {
            return Err(Unplayed::Stopped(Instant::ZERO));
        }

        if S::MAY_FORK
            && let Some(apart) = S::isolation()
        {
            return self.obtain_with_workers(apart, request, stops);
        }
        self.system.judge(&request.scenario, request.options, &stops.run)
    }

    fn obtain_with_workers(
        &self,
        apart: Apart,
        request: &RunRequest,
        stops: &Stops,
    ) -> Result<Record, Unplayed> {
        let key = request.key(stops.run.decided);
        let memory = || self.shared.memory.lock().unwrap_or_else(PoisonError::into_inner);

        let is_independent = request.reuse == Reuse::Nothing;
        if !is_independent && let Some(record) = memory().recall(key, request.options) {
            return Ok(record);
        }

        let record = if let Reuse::Snapshot(_) = request.reuse {
            let mut lease = self
                .shared
                .workers
                .lease(key, self.jobs(), &stops.run)
                .ok_or(Unplayed::Stopped(Instant::ZERO))?;
            play_on(&mut lease.worker, (&self.system, apart), (request, key), stops)?
        } else if is_in_batch() {
            // This process has room for only one simulation.
            play_on(&mut None, (&self.system, apart), (request, key), stops)?
        } else {
            let place = self.shared.workers.reserve(key, self.jobs(), &stops.run);
            let _place = place.ok_or(Unplayed::Stopped(Instant::ZERO))?;
            self.system.judge(&request.scenario, request.options, &stops.run)?
        };

        if !is_independent {
            memory().remember(key, request.options, &record);
        }
        Ok(record)
    }
}
