//! Finds the first system call in which two runs of one seed differ.

use std::cell::RefCell;
use std::collections::VecDeque;

/// How many calls are compared. The lines of the first run are kept in memory.
const CALLS_MAX: usize = 3_000_000;
const NO_CALL: &str = "no further call";

enum Comparison {
    Recording(VecDeque<String>),
    Comparing { expected: VecDeque<String>, is_complete: bool },
    Differs([String; 2]),
}

thread_local! {
    static COMPARISON: RefCell<Option<Comparison>> = const { RefCell::new(None) };
}

/// Calls `play` twice on this thread, and returns the first line of each trace that the other one lacks.
pub(crate) fn first_differing_call(play: &dyn Fn()) -> Option<[String; 2]> {
    COMPARISON.set(Some(Comparison::Recording(VecDeque::new())));
    play();
    let Comparison::Recording(expected) = COMPARISON.take()? else { return None };

    COMPARISON.set(Some(Comparison::Comparing { is_complete: expected.len() < CALLS_MAX, expected }));
    play();
    match COMPARISON.take()? {
        Comparison::Differs(lines) => Some(lines),
        Comparison::Recording(mut expected) | Comparison::Comparing { mut expected, .. } => {
            Some([expected.pop_front()?, NO_CALL.to_owned()])
        }
    }
}

pub(super) fn is_on() -> bool {
    COMPARISON.with_borrow(Option::is_some)
}

/// Takes the next line of the trace.
pub(super) fn note(line: String) {
    COMPARISON.with_borrow_mut(|comparison| match comparison {
        Some(Comparison::Recording(lines)) if lines.len() < CALLS_MAX => lines.push_back(line),
        Some(Comparison::Comparing { expected, is_complete }) => {
            let other = expected.pop_front().or_else(|| is_complete.then(|| NO_CALL.to_owned()));
            if let Some(other) = other.filter(|other| *other != line) {
                *comparison = Some(Comparison::Differs([other, line]));
            }
        }
        Some(Comparison::Recording(_) | Comparison::Differs(_)) | None => {}
    });
}
