//! Counts the ticks in which nothing happens, since turmoil enters every host's runtime in each of them.

use std::time::Duration;

use serde::{Deserialize, Serialize};

const SUGGESTED_TICK: Duration = Duration::from_millis(10);
/// Fewer ticks take only seconds.
const TICKS_MIN: u64 = 100_000;
/// A busy tick costs several idle ones, so only such a share takes most of the time.
const IDLE_PERCENT_MIN: u64 = 85;

/// The ticks of one or more runs.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct Ticks {
    length: Duration,
    all: u64,
    /// Those without a packet or a log event.
    idle: u64,
}

impl Ticks {
    /// About how long a debug build takes for a run with these ticks.
    pub(crate) fn nominal_cost(self, hosts: usize) -> Duration {
        const START_US: u64 = 3_000;
        const HOST_TICK_US: u64 = 5;
        const BUSY_TICK_US: u64 = 100;

        Duration::from_micros(
            START_US + self.all * hosts as u64 * HOST_TICK_US + (self.all - self.idle) * BUSY_TICK_US,
        )
    }

    pub(crate) fn count(&mut self, length: Duration, is_idle: bool) {
        self.add(Self { length, all: 1, idle: is_idle.into() });
    }

    pub(crate) fn add(&mut self, other: Self) {
        self.length = self.length.max(other.length);
        self.all += other.all;
        self.idle += other.idle;
    }

    pub(crate) fn advice(self) -> Option<String> {
        let percent = self.idle * 100 / self.all.max(1);
        if self.all < TICKS_MIN || percent < IDLE_PERCENT_MIN || self.length * 2 >= SUGGESTED_TICK {
            return None;
        }

        let suggested_ms = SUGGESTED_TICK.as_millis();
        Some(format!(
            "{percent} % of the ticks had no packet and no log event. Longer ticks make this campaign faster, but hide races that are \
             shorter than a tick: .builder(|builder| builder.tick_duration(Duration::from_millis({suggested_ms})))"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::{Duration, Ticks};

    #[test]
    fn only_a_long_campaign_of_short_idle_ticks_gets_advice() {
        let advice =
            |length_ms, all, idle| Ticks { length: Duration::from_millis(length_ms), all, idle }.advice();

        assert!(advice(1, 200_000, 190_000).unwrap().starts_with("95 %"));
        assert_eq!(
            [advice(10, 200_000, 190_000), advice(1, 200_000, 100_000), advice(1, 200, 190)],
            [None, None, None]
        );
    }
}
