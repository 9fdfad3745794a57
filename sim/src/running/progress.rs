//! Progress of the runs that come before and after the drills of a campaign, which can take minutes for a large stack.
//!
//! Such a run may be in a forked process while its parent only waits, so the run itself writes to standard error.

use std::cell::RefCell;
use std::io::{self, Write as _};
use std::time::{Duration, Instant};

use super::stop::now;

pub(crate) const LINE_EVERY: Duration = Duration::from_secs(30);
/// Reading the clock costs a signal while programs run.
const INPUTS_PER_LOOK: u64 = 64;

thread_local! {
 static STAGE: RefCell<Option<Stage>> = const { RefCell::new(None) };
}

struct Stage {
    name: &'static str,
    next_line: Instant,
}

impl Stage {
    fn begin(name: &'static str, now: Instant) -> Self {
        Self { name, next_line: now + LINE_EVERY }
    }

    fn due_line(&mut self, now: Instant, state: impl FnOnce() -> String) -> Option<String> {
        if now < self.next_line {
            return None;
        }

        self.next_line = now + LINE_EVERY;
        Some(format!("  {}: {}", self.name, state()))
    }
}

/// Announces a phase of a command, and does its work as [`shown`] does.
pub(crate) fn phase<T>(name: Option<&'static str>, work: impl FnOnce() -> T) -> T {
    if let Some(name) = name {
        let _only_progress = writeln!(io::stderr(), "{name}");
    }
    shown(name, work)
}

/// Does some work, whose runs report their progress under this name if it takes long.
pub(crate) fn shown<T>(name: Option<&'static str>, work: impl FnOnce() -> T) -> T {
    if name.is_none() {
        return work();
    }

    set_stage(name);
    let result = work();
    set_stage(None);
    result
}

pub(crate) fn stage() -> Option<&'static str> {
    STAGE.with_borrow(|stage| Some(stage.as_ref()?.name))
}

pub(crate) fn set_stage(name: Option<&'static str>) {
    STAGE.set(name.map(|name| Stage::begin(name, now())));
}

/// Writes a line if one is due. `inputs` counts those of the run.
pub(crate) fn tell(inputs: u64, state: impl FnOnce() -> String) {
    if inputs.is_multiple_of(INPUTS_PER_LOOK) {
        tell_if_due(state);
    }
}

/// The same between two runs, where reading the clock is cheap.
pub(crate) fn tell_if_due(state: impl FnOnce() -> String) {
    if let Some(line) = STAGE.with_borrow_mut(|stage| stage.as_mut()?.due_line(now(), state)) {
        let _only_progress = writeln!(io::stderr(), "{line}");
    }
}

#[cfg(test)]
mod tests {
    use super::{Duration, Stage, now};

    #[test]
    fn a_short_stage_is_silent_and_a_long_one_writes_a_line_every_half_minute() {
        let began = now();
        let mut stage = Stage::begin("survey", began);

        let line = |second| stage.due_line(began + Duration::from_secs(second), || format!("{second} s"));
        assert_eq!(Vec::from_iter((0..70).filter_map(line)), ["  survey: 30 s", "  survey: 60 s"]);
    }
}
