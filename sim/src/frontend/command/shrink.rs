//! `shrink`: from a failing drill to the smallest one that fails for the same reason.
//!
//! The small drill goes to the requested file or to standard output, everything about the search to standard error.

use std::path::Path;
use std::time::Duration;

use super::called::name;
use super::cli::ShrinkArgs;
use super::context::Context;
use super::files;
use super::findings::{stages, usual_allowance};

use super::seeds::single_run;
use super::shell::quoted;
use crate::analysis::backend::{Halt, Play, Shrink, Shrunk, Size};
use crate::analysis::campaign::measure;
use crate::analysis::shrink::Ended;
use crate::model::exit::Exit;
use crate::model::scenario::with_backend;
use crate::model::text::say::counted;
use crate::output::terminal::style::{FAINT, STRONG, paint};
use crate::running::progress::LINE_EVERY;
use crate::running::stop::{Allowance, Stop, now};

/// The longest name of a scenario.
const NAME_BYTES_MAX: usize = 64;

/// Shrinks the drill that the arguments name.
pub(super) fn shrink(context: &mut Context<'_>, args: &ShrinkArgs) -> Result<Exit, Halt> {
    let path = &args.case.file;
    if let Some(to) = args.out.as_deref().filter(|to| same_file(to, path)) {
        return Err(format!("{} is the drill itself; choose another file with --out", to.display()).into());
    }
    args.out.iter().try_for_each(|to| files::writable(to))?;
    let case = single_run(context, path, args.case.seed)?;
    let (head, seed) = (case.drill.head(), context.how(&case, args.case.seed).seed);
    let small = quoted(&args.out.as_deref().map_or("FILE".into(), Path::to_string_lossy));
    // The steps of a finding need not fire, so one that does not is no failure to shrink.
    let passes = case.demands.finding.is_some() && {
        let how = Play { story: false, may_reuse: true, ..context.how(&case, seed) };
        let record = context.play(&case, "run", &how, false)?.outcome.record;
        record.has_passed() || record.is_stale()
    };
    if passes {
        return nothing_to_shrink(context, path, &head.name, head.seed);
    }

    let (mut shown, mut shown_at) = (None, now());
    let mut progress = |runs: u64, size: Size| {
        if shown != Some(size) || shown_at.elapsed() >= LINE_EVERY {
            (shown, shown_at) = (Some(size), now());
            // A line that cannot be written is no reason to stop.
            let _unwritten =
                writeln!(context.err, "{}", paint(FAINT, format!("  {size} after {}", many_runs(runs))));
        }
    };
    let finding = case.demands.finding.as_ref();
    let reusing = Play { may_reuse: true, ..Play::default() };
    let allowance = match args.budget {
        Some(time) => Allowance::of_real_time(time),
        None => usual_allowance(
            case.drill.play(&Play { seed, stop: context.stop.clone(), ..reusing.clone() })?.record.cost.drill,
        ),
    };
    let [shrinking, anchoring, all] = stages(&context.stop, &allowance);
    let shrunk = case.drill.shrink(Shrink {
        seed,
        name: &small_name(&head.name),
        origin: &format!("{}, seed {}", head.name, seed.unwrap_or(head.seed)),
        // The file is read on other machines, where the command is called by its name.
        command: &format!("{} run {small}", name()),
        keep_nodes: args.keep_nodes,
        in_campaign: false,
        stop: if finding.is_some() { &shrinking } else { &all },
        anchor_until: finding.map(|_| &anchoring),
        abort: &Stop::default(),
        progress: &mut progress,
    });
    let shrunk = match shrunk {
        Err(Halt::Stopped(_)) if !context.stop.is_due() => {
            return too_slow(context, args.budget.unwrap_or_default());
        }
        shrunk => shrunk?,
    };
    let Some(Shrunk { drill, mut text, flags, runs, ended }) = shrunk else {
        return nothing_to_shrink(context, path, &head.name, seed.unwrap_or(head.seed));
    };
    if let Some(options) = finding
        && let Some(failure) = drill.play(&reusing)?.record.reported_failure()
    {
        text.push_str(&measure(&*drill, &failure, options, case.backend.is_foreign(), &all).0);
    } else {
        text = with_backend(&text, case.backend.name());
    }

    // The search may have taken minutes, so the drill is not lost if its file cannot be written.
    let written = args.out.as_deref().map(|to| files::put(to, &text));
    if !matches!(written, Some(Ok(()))) {
        write!(context.out, "{text}")?;
    }
    let how = match ended {
        Ended::Minimal => "no smaller drill that was tried fails",
        Ended::RunsMax => "the limit of runs ended the search",
        Ended::Stopped => "the search was cut short; a longer --budget may find a smaller one",
    };
    let (before, after, runs) = (head.size(), drill.head().size(), many_runs(runs));
    writeln!(context.err, "{} from {before} to {after} in {runs}: {how}", paint(STRONG, "shrunk"))?;
    match written {
        Some(Err(why)) => return Err(format!("{why}; the small drill is on standard output").into()),
        Some(Ok(())) => writeln!(context.err, "{} run {small}{flags}", context.program)?,
        None => {}
    }
    Ok(if context.stop.is_due() { Exit::Interrupted } else { Exit::Pass })
}

fn nothing_to_shrink(context: &mut Context<'_>, path: &Path, name: &str, seed: u64) -> Result<Exit, Halt> {
    writeln!(
        context.err,
        "nothing to shrink: scenario {name:?} passes with seed {seed}: there is no failure to shrink"
    )?;
    if let Some(guard) =
        files::sabotage_in_comment(path).filter(|_| !context.settings.contains_key("sabotage"))
    {
        writeln!(context.err, "its comment runs it with a guard turned off; add --sabotage {guard}")?;
    }
    Ok(Exit::NothingRan)
}

fn too_slow(context: &mut Context<'_>, budget: Duration) -> Result<Exit, Halt> {
    let budget = humantime::format_duration(budget);
    writeln!(context.err, "nothing was shrunk: the drill itself takes longer than {budget}; raise --budget")?;
    Ok(Exit::NothingRan)
}

fn many_runs(runs: u64) -> String {
    counted(usize::try_from(runs).unwrap_or(usize::MAX), "run")
}

/// The name of the small drill: names are unique in a folder.
fn small_name(whole: &str) -> String {
    let ending = "-shrunk";
    if whole.ends_with(ending) {
        return whole.to_owned();
    }
    // Names are ASCII, so they can be cut at every byte.
    let room = whole.len().min(NAME_BYTES_MAX - ending.len());
    format!("{}{ending}", &whole[..room])
}

/// Whether both paths lead to one existing file.
fn same_file(one: &Path, other: &Path) -> bool {
    matches!((one.canonicalize(), other.canonicalize()), (Ok(one), Ok(other)) if one == other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_drill_has_a_name_of_its_own_that_is_short_enough() {
        assert_eq!(small_name("storm-7"), "storm-7-shrunk");
        assert_eq!(small_name("storm-7-shrunk"), "storm-7-shrunk");
        assert_eq!(small_name(&"x".repeat(64)).len(), 64);
    }
}
