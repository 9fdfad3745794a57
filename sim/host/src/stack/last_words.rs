//! The line in which a program says why it ends. Two exits with one code may have nothing else to tell them apart.

use std::collections::{BTreeMap, VecDeque};

use firedrill_world::{Duration, HostIx, Instant};

/// A stack trace may follow the cause.
const LINES_MAX: usize = 64;
/// An earlier line is about something else.
const AT_ONCE: Duration = Duration::from_secs(1);
/// What a line with a cause has in it, the surest first.
const ALARMS: [&[&str]; 2] = [&["panic", "fatal", "exception", "assert"], &["error", "fail"]];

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

    /// The last line that sounds like a cause, or else the last that was printed at this very moment.
    pub(crate) fn cause(&self, host: HostIx, now: Instant) -> Option<String> {
        let all = self.0.get(&host)?;
        let recent = all.iter().filter(|(at, line)| now.since(*at) <= AT_ONCE && !line.trim().is_empty());
        let lines: Vec<&(Instant, String)> = recent.collect();
        let alarmed = |words: &[&str]| {
            // Stack traces indent their frames, which name functions such as `panic_fmt`.
            lines.iter().rposition(|(_, line)| {
                !line.starts_with([' ', '\t']) && words.iter().any(|word| line.to_lowercase().contains(word))
            })
        };
        let place =
            ALARMS.into_iter().find_map(alarmed).or_else(|| lines.iter().rposition(|(at, _)| *at == now))?;
        let line = firedrill::say::untimed(lines[place].1.trim());
        // Rust prints the message of a panic below its place.
        let next = lines.get(place + 1).filter(|_| line.ends_with(':'));
        Some(next.map_or_else(|| line.to_owned(), |(_, next)| format!("{line} {}", next.trim())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cause(printed: &str, ago: Duration) -> Option<String> {
        let mut words = LastWords::default();
        printed.lines().for_each(|line| words.note(HostIx(0), Instant::ZERO, line));
        words.cause(HostIx(0), Instant::ZERO.after(ago))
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
            ("listening\nBad file format", "Bad file format"),
        ] {
            assert_eq!(cause(printed, Duration::ZERO).as_deref(), Some(found));
        }
        assert_eq!(cause("listening", Duration::from_millis(5)), None);
        assert_eq!(cause("error: retrying", Duration::from_secs(5)), None);
    }
}
