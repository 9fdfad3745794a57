//! Slows down the restarts of a program that keeps failing while a fault lasts.
//!
//! A start can cost a second of CPU time, and a long outage would have a hundred of them.
//!
//! Spec: docs/reference/verdicts.md, Crash loops.

use std::collections::BTreeMap;

use firedrill_world::{Duration, HostIx, Instant};

use super::{Sim, instruct};
use crate::stack::host::{Host, Instruction, RESTART_AFTER};

/// A program gets this many restarts at the usual pace.
const PROMPT_RESTARTS: u32 = 3;

/// The failures of one program since the last step.
struct Series {
    began: Instant,
    failures: u32,
}

#[derive(Default)]
pub(super) struct RestartBackoff {
    /// It is off until the first step, so a drill still is the same run as its snapshot.
    is_on: bool,
    series: BTreeMap<HostIx, Series>,
}

impl RestartBackoff {
    /// The program of a host has failed, and its supervisor is about to restart it.
    pub(super) fn note_failure(&mut self, host: HostIx, sim: &mut Sim) {
        if !self.is_on {
            return;
        }

        let series = self.series.entry(host).or_insert(Series { began: sim.now(), failures: 0 });
        series.failures += 1;
        if series.failures > PROMPT_RESTARTS {
            let delay = sim.now().since(series.began).max(RESTART_AFTER);
            reschedule(sim, host, delay);
        }
    }

    /// The cause of the failures may be gone, so all programs are restarted at the usual pace again.
    pub(super) fn reset(&mut self, is_on: bool, sim: &mut Sim) {
        self.is_on = is_on;

        for (host, series) in std::mem::take(&mut self.series) {
            if series.failures > PROMPT_RESTARTS {
                reschedule(sim, host, RESTART_AFTER);
            }
        }
    }
}

/// Leaves out a program that is running, or that has a back-off of its own.
fn reschedule(sim: &mut Sim, host: HostIx, delay: Duration) {
    if sim.machine(host).and_then(Host::crash_loop).is_some() {
        instruct(sim, host, Instruction::RestartIn(delay));
    }
}
