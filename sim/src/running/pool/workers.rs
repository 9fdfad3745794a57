//! Chooses the worker process for a run, and replaces those that cannot play it.

use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::ThreadId;
use std::time::Duration;

use firedrill_world::Instant;

use super::order::Order;
use super::request::{RunKey, RunRequest};
use super::server::Stops;
use super::worker::Worker;
use crate::model::file::{Problem, Problems};
use crate::model::record::Record;
use crate::model::scenario::NO_PANIC;
use crate::running::drill::{Driver, Unplayed};
use crate::running::stop::{POLL_EVERY, Stop};
use crate::running::system::Apart;

/// Ctrl-C ends a worker at once, and takes a moment to be noticed in this process.
const INTERRUPT_DELAY: Duration = Duration::from_millis(200);
/// A run is given up when this many new workers have died of it.
const DEATHS_MAX: u32 = 2;

#[derive(Default)]
pub(super) struct Workers {
    state: Mutex<State>,
    released: Condvar,
}

#[derive(Default)]
struct State {
    /// The one that has waited longest comes first.
    idle: Vec<Idle>,
    busy: usize,
}

struct Idle {
    worker: Worker,
    last_run: RunKey,
    last_user: ThreadId,
}

/// One of the `jobs` places for a worker. Dropping it makes the worker available again.
pub(super) struct Lease<'a> {
    workers: &'a Workers,
    key: RunKey,
    pub(super) worker: Option<Worker>,
}

impl Workers {
    /// Waits for a place, with the worker that is likeliest to have a snapshot for the run. `None` if `stop` is due first.
    pub(super) fn lease(&self, key: RunKey, jobs: usize, stop: &Stop) -> Option<Lease<'_>> {
        let mut state = self.wait_for_place(jobs, stop)?;

        // Ageing is expensive to repeat, so a worker that holds an aged system is kept beside the others.
        let is_alike = |idle: &Idle| idle.last_run.is_aged == key.is_aged;
        let places = jobs + usize::from(!state.idle.iter().all(is_alike));

        let has_same_boot =
            |idle: &Idle| idle.last_run.subject == key.subject && idle.last_run.boot_seed == key.boot_seed;
        let fitting = state.idle.iter().rposition(|idle| is_alike(idle) && has_same_boot(idle));
        // Another thread will probably come back for the snapshot of its own worker.
        let own = state
            .idle
            .iter()
            .rposition(|idle| is_alike(idle) && idle.last_user == std::thread::current().id());
        let is_full = state.busy + state.idle.len() >= places;
        let oldest = is_full.then(|| state.idle.iter().position(is_alike).unwrap_or(0));

        let idle = fitting.or(own).or(oldest).map(|index| state.idle.remove(index));
        state.busy += 1;
        drop(state);

        let worker = idle.filter(|idle| idle.last_run.subject == key.subject).map(|idle| idle.worker);
        Some(Lease { workers: self, key, worker })
    }

    /// The same for a run that needs no worker, but counts as a job.
    pub(super) fn reserve(&self, key: RunKey, jobs: usize, stop: &Stop) -> Option<Lease<'_>> {
        self.wait_for_place(jobs, stop)?.busy += 1;
        Some(Lease { workers: self, key, worker: None })
    }

    fn wait_for_place(&self, jobs: usize, stop: &Stop) -> Option<MutexGuard<'_, State>> {
        let mut state = self.state();
        while state.busy >= jobs {
            if stop.is_due() {
                return None;
            }
            state = self.released.wait_timeout(state, POLL_EVERY).unwrap_or_else(PoisonError::into_inner).0;
        }
        Some(state)
    }

    /// Ends the workers and waits for them, so that their CPU time counts as that of the command. One that is still in a set-up ends
    /// with this process.
    pub(super) fn close(&self) {
        let waited = self.released.wait_timeout_while(self.state(), POLL_EVERY * 5, |state| state.busy > 0);
        waited.unwrap_or_else(PoisonError::into_inner).0.idle.clear();
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Lease<'_> {
    fn drop(&mut self) {
        let worker = self.worker.take().filter(|worker| !worker.is_abandoned());
        let last_user = std::thread::current().id();

        let mut state = self.workers.state();
        state.idle.extend(worker.map(|worker| Idle { worker, last_run: self.key, last_user }));
        state.busy -= 1;
        self.workers.released.notify_all();
    }
}

/// Plays a run on the worker in `place`. A new worker takes that place if it is empty, or if its worker declines or dies.
pub(super) fn play_on<S: Driver>(
    place: &mut Option<Worker>,
    (system, apart): (&S, Apart),
    (request, key): (&RunRequest, RunKey),
    stops: &Stops,
) -> Result<Record, Unplayed> {
    let order = Order::new(request, key, stops.run.decided);

    let mut new_workers = 0;
    while new_workers < DEATHS_MAX {
        new_workers += u32::from(place.is_none());
        let mut worker =
            match place.take().map_or_else(|| Worker::start(system, apart, &request.scenario), Ok) {
                Ok(worker) => worker,
                Err(error) => return Ok(lost(request, format!("no worker process can be started: {error}"))),
            };

        match worker.play(&order, stops).map(|response| response.open(&request.scenario)) {
            Some(Some(result)) => {
                *place = Some(worker);
                return result;
            }
            Some(None) => {}
            None => std::thread::sleep(INTERRUPT_DELAY),
        }
        if stops.run.is_due() || stops.snapshot.is_due() {
            return Err(Unplayed::Stopped(Instant::ZERO));
        }
    }
    Ok(lost(request, "the worker process died twice during this run".to_owned()))
}

/// The record of a run that has no verdict. Unlike an error, it lets a campaign report its other drills.
fn lost(request: &RunRequest, what: String) -> Record {
    let mut problems = Problems::default();
    problems
        .push(Problem::without_place(format!("with seed {}: {what}", request.seed())))
        .help("the machine may be short of memory or processes: try fewer --jobs. If that does not help, please report it");
    let report = problems.finish::<()>(&request.scenario.files, None).expect_err("there is a problem");

    let record = Record {
        violation: Some(NO_PANIC.broken(Instant::ZERO, what)),
        void: Some(report.after_a_run()),
        ..Record::new(request.seed())
    };
    record.close(&request.scenario)
}
