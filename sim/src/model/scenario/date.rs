//! `date` in `[config]`: what the wall clocks of programs show when their set-up begins.

use std::time::UNIX_EPOCH;

use firedrill_world::WallTime;

use super::DrillSpec;
use crate::model::file::{Entry, Problems, Table, Value};

pub(super) const DATE: &str = "date";
/// The day of [`WallTime::AT_START`].
const DEFAULT: &str = "2026-01-01";
/// The kernel keeps the wall clock in nanoseconds, which must not overflow when a clock step adds a hundred years.
/// Dates in this format can be compared as text.
const YEARS: std::ops::Range<&str> = "1971".."2100";

fn parse(entry: &Entry) -> Option<(&str, WallTime)> {
    let Value::Text(day) = &entry.node.value else { return None };
    let midnight = humantime::parse_rfc3339(&format!("{day}T00:00:00Z")).ok()?;
    let unix_ms = midnight.duration_since(UNIX_EPOCH).ok()?.as_millis().try_into().ok()?;

    if YEARS.contains(&day.as_str()) { Some((day, WallTime::from_unix_ms(unix_ms))) } else { None }
}

pub(super) fn check(config: &Table, problems: &mut Problems) {
    if let Some(entry) = config.get(DATE).filter(|entry| parse(entry).is_none()) {
        problems
            .add(entry.node.span, "`date` must be a day from 1971 to 2099, in quotes", "here")
            .help("write for example date = \"2027-03-01\"");
    }
}

impl DrillSpec {
    /// The day on which a drill of programs begins, and its first moment.
    #[doc(hidden)]
    pub fn date(&self) -> (&str, WallTime) {
        self.config.get(DATE).and_then(parse).unwrap_or((DEFAULT, WallTime::AT_START))
    }
}
