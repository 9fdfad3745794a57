//! Plays runs from [snapshots](super::snapshot) where that saves time.

use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::driver::Driver;
use super::options::Options;
use super::play::Unplayed;
use super::snapshot::Snapshot;
use crate::record::Record;
use crate::scenario::DrillSpec;
use crate::scenario::Window;
use crate::stop::Stop;

/// Plays one run after the other, each from the last snapshot if that fits.
pub(crate) struct Player<'a, S> {
    system: &'a S,
    snapshot: Option<Box<dyn Snapshot>>,
    /// How much longer than the first one later drills may last, and still fit its snapshot.
    slack: Duration,
}

impl<'a, S: Driver> Player<'a, S> {
    pub(crate) const fn new(system: &'a S) -> Self {
        Self { system, snapshot: None, slack: Duration::ZERO }
    }

    pub(crate) fn with_slack(self, slack: Duration) -> Self {
        Self { slack, ..self }
    }

    /// What `tell` makes of a run. If no snapshot fits, one is taken at `keep`, which later runs are likely to share.
    pub(crate) fn play<T: Serialize + DeserializeOwned>(
        &mut self,
        scenario: &DrillSpec,
        (options, stop): (Options, &Stop),
        keep: Duration,
        tell: impl Fn(Record) -> T,
    ) -> Result<T, Unplayed> {
        if !S::MAY_FORK {
            return self.system.judge(scenario, options, stop).map(tell);
        }

        if !self.snapshot.as_ref().is_some_and(|snapshot| snapshot.fits(scenario, options)) {
            self.snapshot = None;
            // The set-up of a stack comes before its first moment.
            if !keep.is_zero() || scenario.has_setup() {
                let mut longest = scenario.clone();
                // The deadlines of these expectations depend on the time limit.
                if !scenario.expects.iter().any(|expect| matches!(expect.window, Window::Every(_))) {
                    longest.time_limit = scenario.time_limit.saturating_add(self.slack);
                }
                self.snapshot = self.system.snapshot(&longest, options, keep.min(scenario.time_limit), stop);
            }
        }
        if let Some(snapshot) = &mut self.snapshot {
            let said = snapshot.play(scenario, options, stop, &|record| {
                serde_json::to_vec(&tell(record)).unwrap_or_default()
            });
            if let Ok(told) = serde_json::from_slice(&said) {
                return Ok(told);
            }
        }
        // Also to learn why a copy has said nothing.
        self.snapshot = None;
        self.system.judge(scenario, options, stop).map(tell)
    }
}
