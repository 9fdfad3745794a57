//! What a worker process does: it plays one order after the other, and holds one snapshot between them.

use std::io::{BufRead, BufReader, PipeReader, PipeWriter, Write};
use std::time::Duration;

use firedrill_world::Instant;

use super::order::{Order, Response, line};
use crate::model::record::intern;
use crate::model::scenario::{Dialect, DrillSpec};
use crate::running::drill::{Driver, Options, Snapshot};
use crate::running::progress;
use crate::running::stop::Stop;

/// The simulations that one process starts. It then ends, and with it whatever they have leaked, or a program has overwritten.
const STARTS_MAX: u32 = 8;

/// What ends a run early.
#[derive(Clone)]
pub(super) struct Stops {
    pub(super) run: Stop,
    /// A snapshot is worth finishing even if its first run is no longer wanted.
    pub(super) snapshot: Stop,
}

struct Server<'a, S> {
    system: &'a S,
    inherited: &'a DrillSpec,
    dialect: Dialect,
    stops: &'a Stops,
    /// With the time that was asked for.
    snapshot: Option<(Box<dyn Snapshot>, Duration)>,
    starts: u32,
}

/// Serves orders until an empty line comes. Other workers inherit the pipes, so there is no end of file.
pub(super) fn serve<S: Driver>(
    system: &S,
    inherited: &DrillSpec,
    stops: &Stops,
    orders: &PipeReader,
    mut responses: &PipeWriter,
) {
    let mut server =
        Server { system, inherited, dialect: system.own_dialect(), stops, snapshot: None, starts: 0 };

    for text in BufReader::new(orders).split(b'\n').map_while(Result::ok) {
        let Ok(order) = serde_json::from_slice::<Order>(&text) else { break };

        progress::set_stage(order.stage.as_deref().map(intern));
        if responses.write_all(&server.respond(&order)).is_err() {
            break;
        }
    }

    // The end of the process frees it faster.
    std::mem::forget(server.snapshot);
}

impl<S: Driver> Server<'_, S> {
    fn respond(&mut self, order: &Order) -> Vec<u8> {
        let Some(scenario) = &order.scenario(self.inherited, &self.dialect) else {
            return line(&Response::Declined);
        };
        let options = Options::from(order.options);
        let stop = &self.stops.run.or_at(order.decided);

        order.snapshot_at.into_iter().for_each(|at| self.age_snapshot(scenario, options, at));
        if !order.snapshot_at.is_some_and(|at| self.has_snapshot_for(scenario, options, at)) {
            if self.starts == STARTS_MAX {
                return line(&Response::Declined);
            }
            self.starts += 1;

            // A process has room for one simulation.
            self.snapshot = None;
            self.snapshot =
                order.snapshot_at.and_then(|at| Some((self.take_snapshot(scenario, options, at)?, at)));
        }

        if let Some((snapshot, _)) = &mut self.snapshot {
            let response = snapshot.play(scenario, options, stop, &|record| line(&Response::of(Ok(record))));
            if response.ends_with(b"\n") {
                return response;
            }
        }
        if stop.is_due() {
            return line(&Response::Stopped(Instant::ZERO));
        }

        // This also shows why a copy of the snapshot gave no record.
        self.snapshot = None;
        line(&Response::of(self.system.judge(scenario, options, stop)))
    }

    /// Plays on from the snapshot, if the run shares more with others. A campaign asks for its aged drills in the order of time.
    fn age_snapshot(&mut self, scenario: &DrillSpec, options: Options, at: Duration) {
        let Some((snapshot, taken_at)) = &mut self.snapshot else { return };
        if scenario.shared_until.is_none() || *taken_at >= at || !snapshot.fits(scenario, options) {
            return;
        }

        *taken_at = at;
        if !snapshot.advance(scenario, options, at.min(scenario.time_limit), &self.stops.snapshot) {
            self.snapshot = None;
        }
    }

    fn has_snapshot_for(&self, scenario: &DrillSpec, options: Options, at: Duration) -> bool {
        let Some((snapshot, taken_at)) = &self.snapshot else { return false };

        // Dozens of futures follow from the same moment, so a later snapshot pays.
        let is_too_early = options.branch.is_some() && *taken_at < at;
        !is_too_early && snapshot.fits(scenario, options)
    }

    fn take_snapshot(
        &self,
        scenario: &DrillSpec,
        options: Options,
        at: Duration,
    ) -> Option<Box<dyn Snapshot>> {
        if at.is_zero() && !scenario.has_setup() {
            return None;
        }
        self.system.snapshot(scenario, options, at.min(scenario.time_limit), &self.stops.snapshot)
    }
}
