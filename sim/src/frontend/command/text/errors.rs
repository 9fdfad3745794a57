//! Why there is no result, for people.

use std::fmt::Display;
use std::path::Path;

use crate::analysis::backend::Halt;
use crate::analysis::replay::Difference;
use crate::frontend::command::called::{divergence_advice, unseeded};
use crate::frontend::command::played::Played;
use crate::model::exit::Exit;
use crate::model::file::Report;
use crate::model::outcome::Failure;
use crate::model::record::Conclusion;
use crate::model::text::say::moment;
use crate::output::terminal;
use crate::output::terminal::style::{BAD, paint};
use crate::output::terminal::wrap::hanging;

/// An error that ends a command. On a terminal it is wrapped between words; elsewhere it is one line, so that it can
/// be searched.
pub(in crate::frontend::command) fn error(why: impl Display) -> String {
    let title = paint(BAD, "error");
    let why = why.to_string();
    match terminal_size::terminal_size_of(std::io::stderr()) {
        Some((width, _)) => format!("{title}: {}\n", hanging(&why, "error: ".len(), usize::from(width.0))),
        None => format!("{title}: {why}\n"),
    }
}

fn carets(report: &Report) -> String {
    terminal::diagnostic::report(report, true, terminal::cells())
}

/// Why a command has no result, with carets if something is wrong inside a scenario.
pub(in crate::frontend::command) fn halted(halt: &Halt) -> String {
    let (why, report) = halt.parts();
    let why = why.map(|why| match halt.exit() {
        Exit::Interrupted => format!("{}: {why}\n", paint(BAD, "INTERRUPTED")),
        Exit::Internal if !matches!(halt, Halt::Output(_)) => {
            format!(
                "{}: {why}\nThis is a bug in firedrill, not in your scenario; please report it.\n",
                paint(BAD, "internal error")
            )
        }
        Exit::Pass
        | Exit::NothingRan
        | Exit::Invalid
        | Exit::Liveness
        | Exit::Violated
        | Exit::NotDeterministic
        | Exit::Internal => error(why),
    });
    why.unwrap_or_default() + &report.map(carets).unwrap_or_default()
}

/// That Ctrl-C ended the drill of a file.
pub(in crate::frontend::command) fn interrupted(path: &Path, halt: &Halt) -> String {
    let at = if let Halt::Stopped(at_us) = halt { moment(*at_us) } else { String::new() };
    format!("  {} at {at} of the run: {} is not judged\n", paint(BAD, "INTERRUPTED"), path.display())
}

/// What JSON calls a file that ends so without a result.
pub(in crate::frontend::command) const fn verdict_of(exit: Exit) -> &'static str {
    match exit {
        Exit::Interrupted => "interrupted",
        Exit::Internal => "internal",
        Exit::NotDeterministic => "not_deterministic",
        Exit::Pass | Exit::NothingRan | Exit::Invalid | Exit::Liveness | Exit::Violated => "invalid",
    }
}

/// Why a run that failed says nothing of what was drilled, if that is so.
pub(in crate::frontend::command) fn void(played: &Played) -> Option<String> {
    played.outcome.record.void.as_ref().filter(|_| played.conclusion == Conclusion::NoVerdict).map(carets)
}

/// Two runs of this seed differ, so nothing else is worth doing.
pub(in crate::frontend::command) fn parted(
    outcome: &crate::analysis::backend::Outcome,
    difference: &Difference,
) -> Halt {
    let seed = outcome.record.seed;
    let advice = divergence_advice(outcome.recording.differing_call.as_ref());
    let happening = difference.event.as_ref().and_then(|event| event.happening.as_ref());
    let at = happening.map_or_else(String::new, |it| format!(" at {}, where {}", moment(it.at_us), it.text));
    Halt::NotDeterministic(format!("not deterministic: two runs of seed {seed} diverge{at}. {advice}"))
}

/// A seed failed once, and not again.
pub(in crate::frontend::command) fn failed_once(seed: u64, failure: &Failure) -> String {
    format!(
        "not deterministic: seed {seed} broke {failure}, and did not when it was played again. {}",
        unseeded()
    )
}
