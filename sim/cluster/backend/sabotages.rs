//! `fuzz --sabotage all`: every guard of the protocol, turned off in turn.

use std::fmt::{self, Display};
use std::path::PathBuf;

use clap::parser::ValueSource;
use clap::{ArgMatches, FromArgMatches};
use firedrill::backend::{Call, Halt};
use firedrill::command::{CampaignArgs, Meter, put};
use firedrill::exit::Exit;
use firedrill::results::Format;
use firedrill::terminal::style::{ASKED, BAD, FAINT, GOOD, STRONG, count, paint};
use firedrill::terminal::wrap::{padded, width};

use super::detection::{Caught, SEEDS_MAX, STARTS, table};
use super::{detection_page, flags};

use crate::sabotage::{self, SABOTAGE};

/// Prints the table. It ends with 4 if a guard was not caught.
pub(super) fn fuzz(call: Call<'_>) -> Result<Exit, Halt> {
    let stop = call.stop();
    let Call { matches, settings, out, err, .. } = call;
    let args = CampaignArgs::from_arg_matches(matches).map_err(|error| Halt::Internal(error.to_string()))?;
    if args.corpus.is_some() {
        return Err(flags::CORPUS_OF_A_SABOTAGE.to_owned().into());
    }
    if args.steer || args.until_quiet.is_some() || matches.contains_id("file") || matches.contains_id("like")
    {
        let why = "the table of all guards counts plain seeds: name one guard, or leave out FILE, --steer and --until-quiet";
        return Err(why.to_owned().into());
    }
    if matches.contains_id("faults") {
        let why = "the table of all guards needs every fault: name one guard, or leave out --faults";
        return Err(why.to_owned().into());
    }
    for flag in unused_flags(matches) {
        writeln!(
            err,
            "warning: --{flag} has no effect with --sabotage all, which chooses its own drills and prints a table"
        )?;
    }

    let mut meter = Meter::new("guards", SABOTAGE.len() as u64, args.quiet, true);
    let jobs = args.jobs().min(SABOTAGE.len());
    let table = table(flags::mix(settings, None), SABOTAGE, jobs, &|| stop.is_due(), &mut |done| {
        meter.tell(done, 0, err)
    });
    meter.clear();
    let table = table.map_err(|error| Halt::Internal(format!("a random drill cannot be played: {error}")))?;
    if stop.is_due() {
        writeln!(err, "{}: the table is incomplete and was not written", paint(BAD, "INTERRUPTED"))?;
        return Ok(Exit::Interrupted);
    }
    if matches.get_one::<Format>("format") == Some(&Format::Json) {
        writeln!(out, "{}", serde_json::to_string(&table).unwrap_or_default())?;
    } else {
        write!(out, "{}", Sabotages { table: &table })?;
    }
    matches.get_one::<PathBuf>("report").map_or(Ok(()), |to| put(to, &detection_page::sabotages(&table)))?;
    Ok(if table.iter().all(Caught::is_accounted_for) { Exit::Pass } else { Exit::NothingRan })
}

/// The flags that were given, and that only an ordinary campaign has a use for.
fn unused_flags(matches: &ArgMatches) -> Vec<String> {
    let is_for_ci = !matches!(matches.get_one("format"), Some(Format::Text | Format::Json));
    ["seeds", "budget", "seed_from_commit", "shard", "fail_fast", "keep", "profile"]
        .into_iter()
        .chain(is_for_ci.then_some("format"))
        .filter(|id| matches.value_source(id) == Some(ValueSource::CommandLine))
        .map(|id| id.replace('_', "-"))
        .collect()
}

/// The table of sabotages: how many seeds pass without each guard.
#[derive(Debug)]
struct Sabotages<'a> {
    /// One row for each guard.
    table: &'a [Caught],
}

impl Display for Sabotages<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name_cells = self.table.iter().map(|row| width(row.guard)).max().unwrap_or(0);
        writeln!(f, "{}", paint(STRONG, "every guard of the protocol, turned off in turn"))?;
        writeln!(f)?;
        let head = format!(
            "  {}  {:>6}  {:>6}  {:>9}  caught by",
            padded("guard", name_cells),
            "median",
            "worst",
            "smallest"
        );
        writeln!(f, "{}", paint(FAINT, head))?;
        for row in self.table {
            let guard = padded(row.guard, name_cells);
            if let Some(why) = row.uncaught {
                writeln!(f, "  {guard}  {:>6}  {:>6}  {:>9}  {}", "-", "-", "-", paint(ASKED, why))?;
                continue;
            }
            let number = |seeds: Option<u64>| seeds.map_or("never".to_owned(), count);
            let worst = if row.seeds.iter().all(Option::is_some) {
                row.seeds.iter().copied().max().flatten()
            } else {
                None
            };
            let smallest = row.smallest.map_or(String::new(), |(steps, hosts)| format!("{steps} + {hosts}"));
            let mut by: Vec<String> = row.by.iter().map(ToString::to_string).collect();
            by.sort_unstable();
            by.dedup();
            let style = if row.is_accounted_for() { FAINT } else { BAD };
            // Where random drills do not always find something, a shipped drill does.
            if let Some(shown) = sabotage::find(row.guard).and_then(|known| known.shown)
                && !row.is_accounted_for()
            {
                by.push(format!("every time by the drill {}", shown.scenario));
            }
            writeln!(
                f,
                "  {guard}  {:>6}  {:>6}  {smallest:>9}  {}",
                number(row.median()),
                number(worst),
                paint(style, by.join(", "))
            )?;
        }
        writeln!(f)?;
        writeln!(
            f,
            "  {}",
            paint(
                FAINT,
                format!(
                    "seeds until a drill failed, from {STARTS} starts, at most {SEEDS_MAX}; steps + hosts of the smallest drill"
                )
            )
        )?;
        let missed = self.table.iter().filter(|row| !row.is_accounted_for()).count();
        let caught = self.table.iter().filter(|row| row.uncaught.is_none() && row.is_accounted_for()).count();
        let known = self.table.len() - missed - caught;
        let (mark, style) = if missed == 0 { ("PASS", GOOD) } else { ("FAIL", BAD) };
        writeln!(
            f,
            "  {}  {caught} of {} guards caught when turned off, {known} known to be beyond any drill, {missed} not caught",
            paint(style, mark),
            self.table.len()
        )
    }
}
