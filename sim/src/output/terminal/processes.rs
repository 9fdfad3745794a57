//! Processes with their threads and stacks.

use std::fmt::Write as _;
use std::time::Duration;

use super::style::{BAD, FAINT, STRONG, paint};
use super::wrap::hanging;
use crate::model::text::inert;
use crate::model::text::say::{counted, seconds, span};
use crate::running::inspect::{Process, Thread};

/// Threads that wait alike in the same place are told once, with at most so many `frames`.
pub(crate) fn told<'a>(
    processes: impl IntoIterator<Item = &'a Process>,
    frames: usize,
    cells: usize,
) -> String {
    let mut text = String::new();
    // Writing to a string never fails.
    for Process { node, pid, command, crashed_us, threads } in processes {
        let crashed = crashed_us.map_or_else(String::new, |at_us| format!(", at {} s", seconds(at_us)));
        let title = inert::line(&format!("{node}, process {pid}{crashed}: {command}"));
        let style = if crashed_us.is_some() { BAD } else { STRONG };
        let _ = writeln!(text, "\n  {}", paint(style, hanging(&title, 4, cells)));
        for alike in alike(threads) {
            let (first, others) = (alike[0], alike.len() - 1);
            let others =
                if others > 0 { format!(", as do {}", counted(others, "other")) } else { String::new() };
            let waited = first.waited_us.filter(|waited_us| *waited_us >= 1_000);
            let waited =
                waited.map_or_else(String::new, |us| format!(", for {}", span(Duration::from_micros(us))));
            let line = format!("thread {} ({}) {}{waited}{others}", first.tid, first.name, first.state);
            let _ = writeln!(text, "    {}", hanging(&inert::line(&line), 6, cells));
            for frame in first.stack.iter().take(frames) {
                let _ = writeln!(text, "        {}", paint(FAINT, inert::line(frame)));
            }
        }
    }
    text
}

fn alike(threads: &[Thread]) -> Vec<Vec<&Thread>> {
    let mut groups: Vec<Vec<&Thread>> = Vec::new();
    for thread in threads {
        match groups.iter_mut().find(|group| group[0].state == thread.state && group[0].stack == thread.stack)
        {
            Some(group) => group.push(thread),
            None => groups.push(vec![thread]),
        }
    }
    groups
}
