//! How to watch a long task: a progress bar or plain lines, and threads that never return.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal, Write};
use std::time::{Duration, Instant};

use super::bar::{ProgressBar, bar};
use crate::model::text::say::{count, span};
use crate::running::drill::is_stuck;
use crate::running::progress::LINE_EVERY;
use crate::running::stall::Stall;
use crate::running::stop::now;

/// A seed that runs for longer than this hangs: the slowest drill takes seconds.
const HANGS_AFTER: Duration = Duration::from_secs(180);
const STUCK_AFTER: Duration = Duration::from_secs(20);

/// How long each seed has been running.
#[derive(Debug, Default)]
pub(super) struct Hangs(BTreeMap<u64, Stall>);

impl Hangs {
    /// A seed that has been running for too long, if one of these has. A foreign drill may be slow, so it hangs only if a single
    /// input does.
    pub(super) fn look(&mut self, running: &[Option<u64>], is_foreign: bool) -> Option<u64> {
        self.look_with(running, is_foreign, |stall| stall.poll(Duration::ZERO))
    }

    fn look_with(
        &mut self,
        running: &[Option<u64>],
        is_foreign: bool,
        poll: impl Fn(&mut Stall) -> Duration,
    ) -> Option<u64> {
        self.0.retain(|seed, _| running.contains(&Some(*seed)));
        let hangs = |seed: &u64| {
            let Some(runs_for) = self.0.get_mut(seed).map(&poll) else {
                self.0.insert(*seed, Stall::begin(std::process::id()));
                return false;
            };
            // The same seed may be stuck in another test of this process.
            if is_foreign { runs_for > STUCK_AFTER && is_stuck(*seed) } else { runs_for > HANGS_AFTER }
        };
        running.iter().flatten().copied().find(hangs)
    }
}

/// Shows how far a task has come. A line that cannot be written is no reason to stop the task.
#[derive(Debug)]
pub struct Meter {
    what: &'static str,
    total: Option<u64>,
    bar: Option<ProgressBar>,
    quiet: bool,
    began: Instant,
    told_at: Duration,
}

impl Meter {
    /// For a task of `total` items that begins now; without a bar unless it `ends` there.
    pub fn new(what: &'static str, total: u64, quiet: bool, ends: bool) -> Self {
        let total = ends.then_some(total);
        let bar = if io::stderr().is_terminal() && !quiet { bar(what, total) } else { None };
        Self { what, total, bar, quiet, began: now(), told_at: Duration::ZERO }
    }

    /// For output that is shared with others, where a bar would be overwritten.
    pub(super) fn in_lines(what: &'static str, total: u64) -> Self {
        Self { quiet: false, ..Self::new(what, total, true, true) }
    }

    pub(super) fn elapsed(&self) -> Duration {
        self.began.elapsed()
    }

    /// Shows how many items are done, and how many failed.
    pub fn tell(&mut self, done: u64, failed: usize, err: &mut dyn Write) {
        self.tell_at(self.elapsed(), done, failed, err);
    }

    fn tell_at(&mut self, elapsed: Duration, done: u64, failed: usize, err: &mut dyn Write) {
        let failed = if failed == 0 { String::new() } else { format!(", {failed} failed") };
        let pace = format!("{}{failed}", rate(done, elapsed));
        if let Some(bar) = &self.bar {
            bar.set_position(done);
            bar.set_message(pace);
        } else if !self.quiet && elapsed >= self.told_at + LINE_EVERY {
            self.told_at = elapsed;
            let of = self.total.map_or_else(String::new, |total| format!(" of {}", count(total)));
            self.say(&format!("  {}{of} {}, {pace}", count(done), self.what), err);
        }
    }

    /// Writes a line above the bar.
    pub(super) fn say(&self, line: &str, err: &mut dyn Write) {
        let mut say = || drop(writeln!(err, "{line}"));
        if let Some(bar) = &self.bar { bar.suspend(say) } else { say() }
    }

    /// Removes the bar.
    pub fn clear(&self) {
        self.bar.iter().for_each(ProgressBar::finish_and_clear);
    }

    /// The result in one line.
    pub(super) fn summary(&self, done: u64) -> String {
        let what = if done == 1 { self.what.trim_end_matches('s') } else { self.what };
        format!("{} {what} in {}: {}", count(done), span(self.elapsed()), rate(done, self.elapsed()))
    }
}

/// `9 a second`, or for slow drills `9 a minute`.
fn rate(done: u64, elapsed: Duration) -> String {
    let a_minute =
        done.saturating_mul(60_000) / u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX).max(1);
    if a_minute < 600 { format!("{a_minute} a minute") } else { format!("{} a second", count(a_minute / 60)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_that_never_comes_back_is_noticed_and_one_that_does_is_not() {
        let mut hangs = Hangs::default();
        let mut look = |second, running: [Option<u64>; 2]| {
            hangs.look_with(&running, false, |_| Duration::from_secs(second))
        };
        assert_eq!(look(0, [Some(1), Some(2)]), None);
        assert_eq!(look(100, [Some(1), Some(3)]), None);
        assert_eq!(look(179, [Some(1), None]), None);
        assert_eq!(look(181, [Some(1), Some(3)]), Some(1));
        assert_eq!(look(300, [Some(4), Some(2)]), None);
    }

    #[test]
    fn without_a_terminal_progress_is_a_line_now_and_then() {
        let (mut meter, mut lines) =
            (Meter { bar: None, ..Meter::new("seeds", 9_000, false, true) }, Vec::new());
        for second in [1, 15, 30, 32, 61] {
            meter.tell_at(Duration::from_secs(second), second * 100, usize::from(second > 60), &mut lines);
        }
        let lines = String::from_utf8(lines).unwrap();
        assert_eq!(
            lines,
            "  3,000 of 9,000 seeds, 100 a second\n  6,100 of 9,000 seeds, 100 a second, 1 failed\n"
        );
    }
}
