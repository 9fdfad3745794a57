//! The steps that fire in the set-up of a stack.

use super::{Breakpoint, Trigger};
use crate::model::file::Problems;
use crate::model::scenario::model::{Start, Step};

/// How many steps at the beginning of a drill fire in its set-up: those with `first_start`, and those that count from them.
pub(crate) fn count_steps_in_setup(steps: &[Step<Trigger>]) -> usize {
    steps
        .iter()
        .take_while(|step| Breakpoint::is_in_first_start(step) || matches!(step.start, Start::AfterStep(..)))
        .count()
}

/// Reports the steps with `first_start` that could never fire.
pub(in crate::model::scenario) fn check_first_starts(
    steps: &[Step<Trigger>],
    has_setup: bool,
    problems: &mut Problems,
) {
    let in_setup = if has_setup { count_steps_in_setup(steps) } else { 0 };

    for step in steps[in_setup..].iter().filter(|step| Breakpoint::is_in_first_start(step)) {
        if has_setup {
            problems
                .add(
                    step.span,
                    "a step with `first_start` fires before the drill begins",
                    "after a step of the drill",
                )
                .help("move it to the top of the steps");
        } else {
            problems
                .add(step.span, "`first_start` needs a set-up phase", "this file has none")
                .help("remove the key: the first start is a part of this drill");
        }
    }
}
