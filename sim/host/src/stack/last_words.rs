//! The line in which a program says why it ends. Two exits with one code may have nothing else to tell them apart.

use std::collections::{BTreeMap, VecDeque};

use firedrill_world::{Duration, HostIx, Instant};

/// A stack trace may follow the cause.
const LINES_MAX: usize = 64;
/// An earlier line is about something else.
const AT_ONCE: Duration = Duration::from_secs(1);
/// What a line with a cause has in it, the surest first, and among how many last lines. Servers also start with lines of the
/// second kind. What a program has buffered comes out as it exits, behind the cause.
const ALARMS: [(&[&str], usize); 3] = [
    (&["panic", "fatal", "exception", "assert"], LINES_MAX),
    (&["error", "fail"], 6),
    (&["bad ", "corrupt", "cannot", "can't", "unable"], 2),
];

/// Python prints these between an exception and the later one that ends the program.
const CHAINED_EXCEPTIONS: [&str; 2] =
    ["During handling of the above exception", "The above exception was the direct cause"];

/// The last lines of each host, with their moments.
#[derive(Debug, Default)]
pub(crate) struct LastWords(BTreeMap<HostIx, VecDeque<(Instant, String)>>);

impl LastWords {
    pub(crate) fn note(&mut self, host: HostIx, at: Instant, line: &str) {
        let lines = self.0.entry(host).or_default();
        if lines.len() == LINES_MAX {
            lines.pop_front();
        }
        lines.push_back((at, line.to_owned()));
    }

    /// The last line that sounds like a cause, or else the last that was printed at this very moment. Earlier boots do not count.
    pub(crate) fn cause(&self, host: HostIx, now: Instant, uptime: Duration) -> Option<String> {
        let all = self.0.get(&host)?;
        let recent =
            all.iter().filter(|(at, line)| now.since(*at) <= AT_ONCE.min(uptime) && !line.trim().is_empty());
        let mut lines: Vec<&(Instant, String)> = recent.collect();
        if let Some(link) =
            lines.iter().rposition(|(_, line)| CHAINED_EXCEPTIONS.iter().any(|link| line.starts_with(link)))
        {
            lines.drain(..=link);
        }
        while lines.len() > 1 && lines.pop_if(|(_, line)| is_farewell(line)).is_some() {}
        // Frames name functions such as `panic_fmt`. Most runtimes indent them, and Go indents the file below each.
        let is_frame = |place: usize| {
            lines[place].1.starts_with([' ', '\t'])
                || lines
                    .get(place + 1)
                    .is_some_and(|(_, next)| next.starts_with('\t') && next.contains(".go:"))
        };
        let alarmed = |(words, last): (&[&str], usize)| {
            let own = lines.iter().enumerate().rev().filter(|(place, _)| !is_frame(*place));
            own.take(last).filter(|(_, (_, line))| !is_routine(line)).find_map(|(place, (_, line))| {
                let line = line.to_lowercase();
                let first = words.iter().filter_map(|word| line.find(word)).min()?;
                // A warning tells of what may fail.
                (!line[..first].contains("warn")).then_some(place)
            })
        };
        let last_line = || {
            // "INFO shutting down" often follows the reason.
            let last = lines.iter().rposition(|(at, _)| *at == now)?;
            let is_reason = |place: &usize| lines[*place].0 == now && !is_routine(&lines[*place].1);
            Some((last.saturating_sub(1)..=last).rfind(is_reason).unwrap_or(last))
        };

        let place = ALARMS.into_iter().find_map(alarmed).or_else(last_line)?;
        let line = firedrill::say::untimed(lines[place].1.trim());
        // Rust prints the message of a panic below its place.
        let next = lines.get(place + 1).filter(|_| line.ends_with(':'));
        Some(next.map_or_else(|| line.to_owned(), |(_, next)| format!("{line} {}", next.trim())))
    }
}

/// Whether a line is logged below the level of a warning, or reports a setting as `assertions enabled` does.
pub(super) fn is_routine(line: &str) -> bool {
    const ROUTINE_LEVELS: [&str; 5] = ["trace", "debug", "info", "notice", "inf"];
    const OTHER_LEVELS: [&str; 8] =
        ["warn", "warning", "err", "error", "severe", "critical", "fatal", "panic"];
    const SETTINGS: [&str; 6] = ["on", "off", "enabled", "disabled", "installed", "registered"];

    let is_among = |word: &str, all: &[&str]| all.iter().any(|known| word.eq_ignore_ascii_case(known));
    let words: Vec<&str> =
        line.split(|char: char| !char.is_alphabetic()).filter(|word| !word.is_empty()).collect();

    // The level comes before the message, so "cannot run INFO" has none.
    for (place, word) in words.iter().enumerate() {
        let is_marked = word.chars().all(char::is_uppercase)
            || place > 0 && is_among(words[place - 1], &["level", "lvl", "severity"])
            || line.contains(&format!("[{word}]"))
            || line.starts_with(&format!("{word}:"));
        if is_marked && is_among(word, &ROUTINE_LEVELS) {
            return true;
        }
        if is_marked && is_among(word, &OTHER_LEVELS) {
            return false;
        }

        let word = word.to_lowercase();
        if ALARMS.iter().flat_map(|(alarms, _)| *alarms).any(|alarm| word.contains(alarm)) {
            let is_complaint = line.contains(": ")
                || words.iter().any(|word| is_among(word, &["not", "no", "cannot", "unable", "failed"]));
            return !is_complaint && words.last().is_some_and(|last| is_among(last, &SETTINGS));
        }
    }
    false
}

/// Whether a line says only that the program ends, as `[ERROR] Aborting` does.
fn is_farewell(line: &str) -> bool {
    let words: Vec<&str> =
        line.split(|char: char| !char.is_alphabetic()).filter(|word| word.len() > 2).collect();
    let ends = |word: &&str| ["aborting", "exiting", "terminating"].contains(&word.to_lowercase().as_str());
    words.len() <= 3 && words.last().is_some_and(ends)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cause(printed: &str, ago: Duration) -> Option<String> {
        let mut words = LastWords::default();
        printed.lines().for_each(|line| words.note(HostIx(0), Instant::ZERO, line));
        words.cause(HostIx(0), Instant::ZERO.after(ago), ago)
    }

    #[test]
    fn the_cause_is_found_in_what_runtimes_print() {
        for (printed, found) in [
            (
                "Traceback (most recent call last):\n  File \"s.py\"\n    assert x\nKeyError: 'k'",
                "KeyError: 'k'",
            ),
            (
                "thread 'main' panicked at src/kv.rs:9:5:\ntorn record\nnote: run with `RUST_BACKTRACE=1`",
                "thread 'main' panicked at src/kv.rs:9:5: torn record",
            ),
            ("panic: nil map\n\ngoroutine 1 [running]:\nmain.onError()\n\t/kv.go:9", "panic: nil map"),
            (
                "fatal error: fault\ngoroutine 1:\nruntime.sigpanic()\n\t/signal_unix.go:832",
                "fatal error: fault",
            ),
            ("# WARNING a save may fail\nBad file format", "Bad file format"),
            ("failed to detect a route\n1\n2\n3\n4\n5\nalready bootstrapped", "already bootstrapped"),
            ("# Bad file format\nmonotonic: flag not present", "# Bad file format"),
            ("error: too many warnings\nbye", "error: too many warnings"),
            ("[ERROR] unknown option\n[ERROR] Aborting", "[ERROR] unknown option"),
        ] {
            assert_eq!(cause(printed, Duration::ZERO).as_deref(), Some(found));
        }
        assert_eq!(cause("listening", Duration::from_millis(5)), None);
        assert_eq!(cause("error: retrying", Duration::from_secs(5)), None);
    }
}
