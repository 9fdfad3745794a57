//! `run --watch`: the lanes of a run, at a pace that people can follow.
//!
//! A run takes milliseconds and is over before its first line is shown, so what people watch is its trace. Nothing
//! here can change the run, and the pace can take into account what is still to come.
//!
//! Lines go to standard output and stay. On a terminal, the current state of every node is shown below them, and
//! removed at the end. Absent: an alternate screen, a terminal mode, a hidden cursor; so there is nothing to restore.

use std::io::{self, IsTerminal, Write};
use std::str::FromStr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use super::lanes::Lanes;
use super::line::Line;
use super::timeline::{Fold, Row, rows};
use crate::model::outcome::Entry;
use crate::model::record::legend::Legend;
use crate::model::record::trace::Trace;

/// Time between two checks of the clock.
const FRAME: Duration = Duration::from_millis(40);
/// At the default pace a drill is over after this time, in microseconds.
const WHOLE_US: u64 = 30_000_000;
/// Least and greatest time between two lines at the default pace, in microseconds.
const LINE_MIN_US: u64 = 60_000;
const LINE_MAX_US: u64 = 1_200_000;

/// What is shown.
#[derive(Debug)]
pub struct Run<'a, L = Entry> {
    /// The run.
    pub trace: &'a Trace,
    /// How its system is shown.
    pub legend: &'a Legend,
    /// Its lines.
    pub timeline: &'a [L],
    /// How many of them are shown.
    pub fold: Fold,
    /// The width of the terminal.
    pub cells: usize,
}

// Deriving these would require them of the lines.
impl<L> Copy for Run<'_, L> {}

impl<L> Clone for Run<'_, L> {
    fn clone(&self) -> Self {
        *self
    }
}

/// How much faster than real time, in thousandths.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Speed(u64);

impl FromStr for Speed {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = text.strip_suffix('x').unwrap_or(text);
        let (whole, part) = number.split_once('.').unwrap_or((number, ""));
        let digits = format!("{whole}{part:0<3}");
        let plain = !whole.is_empty() && part.len() <= 3 && digits.bytes().all(|byte| byte.is_ascii_digit());
        match digits.parse() {
            Ok(thousandths @ 1..=1_000_000_000) if plain => Ok(Self(thousandths)),
            _ => Err("a speed is a number above 0, such as 1x, 10x or 0.5x".to_owned()),
        }
    }
}

/// Shows a run from beginning to end. Returns the time of the run at which `cancel` ended it.
///
/// # Errors
/// When a line cannot be written.
pub fn play<L: Line>(
    run: &Run<'_, L>,
    speed: Option<Speed>,
    cancel: &AtomicBool,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> io::Result<Option<u64>> {
    let mut status = io::stderr().is_terminal().then(Status::default);
    // Nobody waits for a file to be written at a pace, unless one was requested.
    let is_watched = status.is_some() && io::stdout().is_terminal();
    let rows = rows(run.timeline, run.fold);
    let schedule = Schedule::new(&rows, run.trace.end_us, speed, is_watched);
    let ended = lines(run, &rows, &schedule, status.as_mut(), cancel, out);
    if let Some(mut status) = status {
        status.show("")?;
    }
    err.flush()?;
    ended
}

fn lines<L: Line>(
    run: &Run<'_, L>,
    rows: &[Row<'_, L>],
    schedule: &Schedule,
    mut status: Option<&mut Status>,
    cancel: &AtomicBool,
    out: &mut dyn Write,
) -> io::Result<Option<u64>> {
    let mut lanes = Lanes::new(run.trace, run.legend, run.timeline, run.cells);
    writeln!(out, "{}", lanes.names())?;
    #[expect(clippy::disallowed_methods, reason = "people watch in real time; the run is over")]
    let began = Instant::now();
    let mut shown = 0;
    loop {
        let now = u64::try_from(began.elapsed().as_micros()).unwrap_or(u64::MAX);
        let due = schedule.due(now);
        if due > shown {
            let text: String =
                (shown..due).map(|row| lanes.line(&rows[row], schedule.moments[row].1)).collect();
            if let Some(status) = &mut status {
                status.show("")?;
            }
            out.write_all(text.as_bytes())?;
            out.flush()?;
            shown = due;
        }
        let at_us = schedule.at(now);
        if schedule.is_over(now) {
            return Ok(None);
        }
        if cancel.load(Ordering::Relaxed) {
            return Ok(Some(at_us));
        }
        if let Some(status) = &mut status {
            status.show(&plain_where_wanted(lanes.status(at_us)))?;
        }
        std::thread::sleep(FRAME);
    }
}

/// What is drawn below the lines on a terminal, each time in place of the last. Written by hand, as a library for it would lengthen
/// everybody's first build by a twentieth.
#[derive(Debug, Default)]
struct Status {
    /// How many lines it has now.
    lines: usize,
}

impl Status {
    /// Shows this text; nothing removes the last one.
    fn show(&mut self, text: &str) -> io::Result<()> {
        let (drawn, lines) = self.drawn(text);
        self.lines = lines;
        let mut terminal = io::stderr().lock();
        terminal.write_all(drawn.as_bytes())?;
        terminal.flush()
    }

    /// What the terminal is sent, and how many lines there are then: up to the first line of the last text, away with it, and the new
    /// one.
    fn drawn(&self, text: &str) -> (String, usize) {
        let up = if self.lines == 0 { String::new() } else { format!("\x1b[{}A\r\x1b[J", self.lines) };
        let lines = text.lines().count();
        let end = if lines == 0 { "" } else { "\n" };
        (format!("{up}{text}{end}"), lines)
    }
}

/// Without colours if standard error should have none.
fn plain_where_wanted(text: String) -> String {
    match anstream::AutoStream::choice(&io::stderr()) {
        anstream::ColorChoice::Never => anstream::adapter::strip_str(&text).to_string(),
        anstream::ColorChoice::Auto | anstream::ColorChoice::AlwaysAnsi | anstream::ColorChoice::Always => {
            text
        }
    }
}

/// When each row is shown.
#[derive(Debug)]
struct Schedule {
    /// For each row, and for the end: real time since the start, and the time of the run, in microseconds.
    moments: Vec<(u64, u64)>,
}

impl Schedule {
    fn new<L: Line>(rows: &[Row<'_, L>], end_us: u64, speed: Option<Speed>, is_watched: bool) -> Self {
        let mut at_us = 0;
        let moments = rows.iter().map(|row| {
            if let Row::Line(entry) = row {
                at_us = entry.at_us().max(at_us);
            }
            at_us
        });
        let mut moments: Vec<u64> = moments.collect();
        moments.push(end_us.max(moments.last().copied().unwrap_or(0)));
        let real: Vec<u64> = match speed {
            Some(Speed(thousandths)) => {
                moments.iter().map(|at_us| at_us.saturating_mul(1_000) / thousandths).collect()
            }
            None if is_watched => lively(&moments),
            None => vec![0; moments.len()],
        };
        Self { moments: real.into_iter().zip(moments).collect() }
    }

    /// How many rows are visible by now.
    fn due(&self, now_us: u64) -> usize {
        let rows = &self.moments[..self.moments.len() - 1];
        rows.partition_point(|(real_us, _)| *real_us <= now_us)
    }

    fn is_over(&self, now_us: u64) -> bool {
        self.moments.last().is_none_or(|(real_us, _)| *real_us <= now_us)
    }

    /// The time of the run that is currently shown.
    fn at(&self, now_us: u64) -> u64 {
        let next = self.moments.partition_point(|(real_us, _)| *real_us <= now_us);
        let before = next.checked_sub(1).map_or((0, 0), |last| self.moments[last]);
        let Some(after) = self.moments.get(next) else { return before.1 };
        let (gone, whole) = (u128::from(now_us - before.0), u128::from((after.0 - before.0).max(1)));
        let passed = u128::from(after.1 - before.1) * gone / whole;
        before.1 + u64::try_from(passed).unwrap_or(0)
    }
}

/// Shows one line after another and shortens silence, as fast as needed to see the whole run in time.
fn lively(moments: &[u64]) -> Vec<u64> {
    let mut before_us = 0;
    let mut real_us = 0;
    let moments = moments.iter().map(|at_us| {
        real_us += (at_us - before_us).clamp(LINE_MIN_US, LINE_MAX_US);
        before_us = *at_us;
        real_us
    });
    let real: Vec<u64> = moments.collect();
    let whole = real.last().copied().unwrap_or(0).max(WHOLE_US);
    real.into_iter().map(|at_us| at_us * (WHOLE_US / 1_000) / (whole / 1_000)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::outcome::EntryKind;

    fn schedule(moments_ms: &[u64], speed: Option<&str>, is_watched: bool) -> Schedule {
        let entry = |ms: &u64| Entry {
            at_us: ms * 1_000,
            node: None,
            kind: EntryKind::Fault,
            text: "heal".to_owned(),
        };
        let entries: Vec<_> = moments_ms.iter().map(entry).collect();
        let rows: Vec<_> = entries.iter().map(Row::Line).collect();
        let speed = speed.map(|speed| speed.parse().unwrap());
        Schedule::new(&rows, 3_600_000_000, speed, is_watched)
    }

    #[test]
    fn an_hour_is_seen_in_half_a_minute_and_no_line_misses_its_turn() {
        let moments: Vec<u64> = (0..300).map(|line| line * 10_000).collect();
        let schedule = schedule(&moments, None, true);
        assert!(!schedule.is_over(WHOLE_US - 1_000_000) && schedule.is_over(WHOLE_US));
        let mut before = (0, 0);
        for now_us in (0..=WHOLE_US).step_by(40_000) {
            let now = (schedule.due(now_us), schedule.at(now_us));
            assert!(now >= before && now.0 - before.0 <= 1, "{before:?} {now:?}");
            before = now;
        }
        assert_eq!(before, (300, 3_600_000_000));
    }

    #[test]
    fn a_speed_is_kept_and_without_a_terminal_there_is_no_pace() {
        let steady = schedule(&[0, 60_000], Some("10x"), true);
        assert_eq!((steady.due(5_999_999), steady.due(6_000_000), steady.at(3_000_000)), (1, 2, 30_000_000));
        let at_once = schedule(&[0, 60_000], None, false);
        assert!(at_once.due(0) == 2 && at_once.is_over(0));
    }

    #[test]
    fn a_status_takes_the_place_of_the_last_one() {
        let mut status = Status::default();
        assert_eq!(status.drawn("\none\ntwo"), ("\none\ntwo\n".to_owned(), 3));
        status.lines = 3;
        assert_eq!(status.drawn(""), ("\x1b[3A\r\x1b[J".to_owned(), 0));
    }

    #[test]
    fn a_speed_reads_as_a_person_writes_it() {
        let speeds =
            ["1x", "10", "0.5x", "1.25"].map(|text| text.parse().map(|Speed(thousandths)| thousandths));
        assert_eq!(speeds, [Ok(1_000), Ok(10_000), Ok(500), Ok(1_250)]);
        for text in ["0", "0.0", "x", "", "-1", "+1", "1e3", "1.2345", "99999999999"] {
            assert!(text.parse::<Speed>().is_err(), "{text}");
        }
    }
}
