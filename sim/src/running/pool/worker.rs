//! The pool's handle to one worker process.

use std::io::{self, BufRead, BufReader, PipeReader, PipeWriter, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::Duration;

use firedrill_world::Instant;

use super::batch::thread;
use super::order::{Order, Response, line};
use super::server::{Stops, serve};
use crate::model::scenario::DrillSpec;
use crate::running::drill::Driver;
use crate::running::stop::{POLL_EVERY, SharedFlag, Stop, now};
use crate::running::system::Apart;

/// How long a worker may take to notice a stop, before nobody waits for it any longer.
const GRACE: Duration = Duration::from_millis(500);

pub(super) struct Worker {
    orders: Sender<Vec<u8>>,
    responses: Receiver<Vec<u8>>,
    /// These stop the run and the snapshot.
    flags: [Option<SharedFlag>; 2],
    /// The thread that waits for the process. `None` once the worker has been abandoned.
    parent: Option<JoinHandle<()>>,
}

impl Worker {
    /// Forks a worker, which inherits `scenario`.
    pub(super) fn start<S: Driver>(system: &S, apart: Apart, scenario: &DrillSpec) -> io::Result<Self> {
        let (order_reader, order_writer) = io::pipe()?;
        let (response_reader, response_writer) = io::pipe()?;
        let (orders, order_queue) = channel();
        let (response_queue, responses) = channel();

        let flags = [S::shared_flag(), S::shared_flag()];
        let [run, snapshot] = flags.clone().map(Stop::of_other_process);
        let stops = Stops { run, snapshot };

        let death = response_queue.clone();
        thread().spawn(move || relay(&order_queue, &order_writer, &response_reader, &response_queue))?;

        let system = system.clone();
        let scenario = scenario.clone();
        let parent = thread().spawn(move || {
            let mut work = || {
                serve(&system, &scenario, &stops, &order_reader, &response_writer);
                Vec::new()
            };
            let _reported_as_death = catch_unwind(AssertUnwindSafe(|| apart(&mut work)));

            // The relay may be blocked in a write, so the pool hears of the end directly.
            let _nobody_waits = death.send(Vec::new());
            let _nobody_waits = writeln!(&response_writer);
        })?;

        Ok(Self { orders, responses, flags, parent: Some(parent) })
    }

    /// `None` if the process has died.
    pub(super) fn play(&mut self, order: &Order, stops: &Stops) -> Option<Response> {
        self.pass_on(stops);
        self.orders.send(line(order)).ok()?;

        let mut stopped_at = None;
        loop {
            match self.responses.recv_timeout(POLL_EVERY) {
                Ok(response) => return serde_json::from_slice(&response).ok(),
                Err(RecvTimeoutError::Disconnected) => return None,
                Err(RecvTimeoutError::Timeout) => self.pass_on(stops),
            }

            if stops.snapshot.is_due() && stopped_at.get_or_insert_with(now).elapsed() > GRACE {
                self.parent = None;
                return Some(Response::Stopped(Instant::ZERO));
            }
        }
    }

    pub(super) const fn is_abandoned(&self) -> bool {
        self.parent.is_none()
    }

    fn pass_on(&self, stops: &Stops) {
        let ends_all = stops.snapshot.is_due();
        for (flag, is_due) in self.flags.iter().zip([ends_all || stops.run.is_due(), ends_all]) {
            if let Some(flag) = flag {
                flag.get().store(is_due, Ordering::Relaxed);
            }
        }
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        let _is_dead = self.orders.send(b"\n".to_vec());
        if let Some(parent) = self.parent.take() {
            let _never_panics = parent.join();
        }
    }
}

/// Does the blocking I/O, so that the pool can wait with a timeout.
fn relay(
    orders: &Receiver<Vec<u8>>,
    mut to: &PipeWriter,
    from: &PipeReader,
    responses: &Sender<Vec<u8>>,
) -> io::Result<()> {
    let mut from = BufReader::new(from);
    for order in orders {
        to.write_all(&order)?;

        let mut response = Vec::new();
        from.read_until(b'\n', &mut response)?;
        // An abandoned worker still has to get its last line.
        let _nobody_waits = responses.send(response);
    }
    Ok(())
}
