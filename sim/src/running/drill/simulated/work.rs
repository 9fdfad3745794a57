//! Stops a drill of programs that does many times the work that it did before its first fault.
//!
//! Work is counted in system calls, so the limit is the same on every machine, and a saved drill stops at the same moment.

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_world::{Instant, micros};

use crate::running::orchestrator::WORK_SAMPLE;

/// What any host may do beyond its rate: about ten seconds of real time.
const BURST: u64 = 10_000_000;

/// A host may sustain this many times its rate without faults, and at least so many calls a second, through an outage of any length.
const TIMES_USUAL: u64 = 10;
const RATE_MIN: u64 = 5_000;

/// The usual rate is measured for at least this long.
const CALM_MIN: Duration = Duration::from_millis(100);

/// The work of one host, over all its boots.
#[derive(Debug, Clone, Default)]
pub(super) struct Work {
    before_faults: u64,
    since: u64,
    /// The samples since then, by the name of the process.
    samples: BTreeMap<String, u64>,
}

impl Work {
    pub(super) const fn calls(&self) -> u64 {
        self.before_faults + self.since
    }

    /// Adds a sample. Returns the busiest process if the host has exceeded its limit.
    pub(super) fn add(&mut self, program: &str, now: Instant, first_fault: Option<Instant>) -> Option<&str> {
        let calm_until = first_fault.map_or(now, |at| at.max(Instant::ZERO.after(CALM_MIN)));
        if now <= calm_until {
            self.before_faults += WORK_SAMPLE;
            return None;
        }

        self.since += WORK_SAMPLE;
        crate::model::record::basis::count(&mut self.samples, program, 1);

        let usual_rate = self.before_faults * 1_000_000 / calm_until.as_micros();
        let rate = RATE_MIN.max(usual_rate * TIMES_USUAL);
        if self.since <= BURST + rate.saturating_mul(micros(now.since(calm_until))) / 1_000_000 {
            return None;
        }
        self.samples.iter().max_by_key(|(_, samples)| **samples).map(|(program, _)| program.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The second in which a host is stopped that gives so many samples a second before and after a fault at 5 s.
    fn stopped_at(before: u64, after: u64) -> Option<u64> {
        let mut work = Work::default();
        let fault = Instant::from_micros(5_000_000);
        (1..1_200).find(|second| {
            let now = Instant::from_micros(second * 1_000_000);
            let samples = if now <= fault { before } else { after };
            (0..samples).any(|_| work.add("app", now, (now > fault).then_some(fault)).is_some())
        })
    }

    #[test]
    fn only_work_out_of_proportion_is_stopped() {
        assert_eq!(stopped_at(0, 250), Some(15));
        assert_eq!(stopped_at(250, 250), None, "a poller that always was busy");
        assert_eq!(stopped_at(0, 3), None, "retries through an outage of twenty minutes");
    }
}
