//! Lets a serial search use all jobs: while it waits for one run, the others play the runs that it will probably ask for next.
//!
//! The search sees only the records that it asks for, in its own order, and only those count against its limits.

use std::panic::resume_unwind;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

use firedrill_world::Instant;

use super::batch::{as_task, is_in_batch, thread};
use super::request::{RunKey, RunRequest};
use super::server::Stops;
use super::shared::Pool;
use crate::model::record::Record;
use crate::running::drill::{Driver, Unplayed};
use crate::running::stop::{POLL_EVERY, Stop, now};

/// For shorter runs, guessing costs more than it saves.
const WORTH_GUESSING: Duration = Duration::from_millis(10);
/// More than one, so that a job need not wait for the slowest run.
const GUESSES_PER_JOB: usize = 2;

/// Each guess of a search assumes that the earlier ones were right, so further jobs would mostly be wasted.
const SEARCH_JOBS_MAX: usize = 4;

type Played = std::thread::Result<Result<Record, Unplayed>>;

/// The runs of one search, all of which have to keep the same details. Dropping it stops those that are under way.
pub(crate) struct Lookahead<'a, S> {
    pool: &'a Pool<S>,
    stop: Stop,
    jobs: usize,
    /// The real time of the last run.
    run_takes: Duration,
    started: Vec<Started>,
    next_id: u64,
    /// Including the runs that were stopped and have not returned yet.
    running: usize,
    sender: Sender<(u64, Played, Duration)>,
    results: Receiver<(u64, Played, Duration)>,
}

struct Started {
    id: u64,
    key: RunKey,
    stop: Stop,
    result: Option<Played>,
}

impl Drop for Started {
    fn drop(&mut self) {
        self.stop.now();
    }
}

impl<'a, S: Driver> Lookahead<'a, S> {
    pub(crate) fn new(pool: &'a Pool<S>, stop: &Stop) -> Self {
        let (sender, results) = channel();
        Self {
            pool,
            stop: stop.clone(),
            jobs: pool.jobs().min(SEARCH_JOBS_MAX),
            run_takes: Duration::ZERO,
            started: Vec::new(),
            next_id: 0,
            running: 0,
            sender,
            results,
        }
    }

    /// The records of a batch, in order. The caller may stop at any of them.
    pub(crate) fn batch(
        mut self,
        mut requests: impl Iterator<Item = RunRequest> + Clone + 'a,
    ) -> impl Iterator<Item = (RunRequest, Result<Record, Unplayed>)> + 'a {
        self.jobs = self.pool.jobs();
        std::iter::from_fn(move || {
            let request = requests.next()?;
            let result = self.play(&request, &mut requests.clone());
            Some((request, result))
        })
    }

    /// As [`Pool::play`]. `guesses` are the requests that will probably follow; it is read only if there are jobs for them.
    pub(crate) fn play(
        &mut self,
        request: &RunRequest,
        guesses: &mut dyn Iterator<Item = RunRequest>,
    ) -> Result<Record, Unplayed> {
        let jobs = self.jobs;
        let is_quick = S::isolation().is_none() && self.run_takes < WORTH_GUESSING;
        if jobs == 1 || is_quick || is_in_batch() || self.stop.is_due() {
            self.started.clear();

            let began = now();
            let result = self.pool.play(request, &self.stop);
            self.run_takes = began.elapsed();
            return result;
        }

        let decided = self.stop.decided;
        let key = request.key(decided);
        let guesses: Vec<_> =
            guesses.take(jobs * GUESSES_PER_JOB - 1).map(|guess| (guess.key(decided), guess)).collect();
        self.started.retain(|run| run.key == key || guesses.iter().any(|(guessed, _)| *guessed == run.key));
        self.start(key, request);

        while !self.stop.is_due() {
            if let Some(result) = self.take_result(key) {
                let record = result.unwrap_or_else(|panic| resume_unwind(panic))?;
                self.stop.charge(record.cost.drill);
                return Ok(record);
            }

            for (key, guess) in &guesses {
                if self.running < jobs {
                    self.start(*key, guess);
                }
            }
            self.receive();
        }

        self.started.clear();
        Err(Unplayed::Stopped(Instant::ZERO))
    }

    fn start(&mut self, key: RunKey, request: &RunRequest) {
        if self.started.iter().any(|run| run.key == key) {
            return;
        }

        let id = self.next_id;
        let stops = Stops { run: Stop::default().or_at(self.stop.decided), snapshot: self.stop.clone() };
        self.started.push(Started { id, key, stop: stops.run.clone(), result: None });
        self.next_id += 1;
        self.running += 1;

        let pool = self.pool.clone();
        let request = request.clone();
        let sender = self.sender.clone();
        let task = move || {
            let began = now();
            let result = as_task(move || pool.obtain(&request, &stops));
            let _search_is_over = sender.send((id, result, began.elapsed()));
        };
        thread().spawn(task).expect("the process can have a thread for each job");
    }

    fn receive(&mut self) {
        let Ok((id, result, took)) = self.results.recv_timeout(POLL_EVERY) else { return };

        self.running -= 1;
        if let Some(run) = self.started.iter_mut().find(|run| run.id == id) {
            run.result = Some(result);
            self.run_takes = took;
        }
    }

    fn take_result(&mut self, key: RunKey) -> Option<Played> {
        let index = self.started.iter().position(|run| run.key == key && run.result.is_some())?;
        self.started.remove(index).result.take()
    }
}
