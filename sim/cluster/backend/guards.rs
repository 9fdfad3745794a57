//! `firedrill run FILE --sabotage all`: which guard stands between the cluster and this incident?
//!
//! The drill is played as it is, then once without each guard. Those whose absence makes it fail are what the question asks for,
//! unless the same invariant breaks when nothing happens at all: every drill needs such a guard.
//!
//! Absent: guards of what no host of the drill takes part in.

use std::fmt::{self, Display};
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};

use clap::ArgMatches;
use clap::parser::ValueSource;
use firedrill::backend::{Call, Halt, Source};
use firedrill::command::{RunFormat, find, quoted};
use firedrill::exit::Exit;
use firedrill::results::Format;
use firedrill::terminal;
use firedrill::terminal::style::{BAD, FAINT, GOOD, STRONG, paint, plural};
use firedrill::terminal::wrap::{hanging, padded, width};
use serde::Serialize;

use super::flags;
use super::loaded::{halt, read};
use crate::drill::{self, RecordedRun, RunError, RunOptions, waivers};

use crate::sabotage::{SABOTAGE, Sabotage};
use crate::scenario::{Document, Scenario};
use crate::shrink;

/// A run without a guard that costs so many times what the drill costs never ends ...
const EFFORT_TIMES_MAX: u64 = 20;
/// ... but so much is always allowed.
const EFFORT_MAX_LEAST: u64 = 1_000_000;

/// What came of a drill without each guard.
#[derive(Debug, Serialize)]
struct Table<'a> {
    scenario: &'a str,
    path: &'a str,
    seed: u64,
    /// Without one of these it fails.
    needed: Vec<Needed>,
    /// Without one of these it fails, and would without its steps too.
    always_needed: Vec<&'static str>,
    /// Without one of these it goes otherwise, and passes.
    not_needed: Vec<&'static str>,
    /// Whether one of these is there changes nothing.
    idle: Vec<&'static str>,
    /// The command that tells a run without the first of those needed.
    #[serde(skip)]
    explain: Option<String>,
    #[serde(skip)]
    cells: usize,
}

/// A guard that the drill needs.
#[derive(Debug, Serialize)]
struct Needed {
    guard: &'static str,
    /// The invariant or expectation that notices that it is off.
    noticed_by: String,
}

/// Plays the drill without each guard in turn. It ends as the drill itself, and with 4 where it needs none of them.
pub(super) fn run(call: Call<'_>) -> Result<Exit, Halt> {
    let cancel = Some(call.stop().flag());
    let Call { matches, settings, program, out, err, .. } = call;
    let found =
        find(&matches.get_many::<PathBuf>("paths").into_iter().flatten().cloned().collect::<Vec<_>>())?;
    let [file] = &found[..] else {
        return Err(format!(
            "--sabotage all shows one run: name one scenario, not the {} of these paths",
            found.len()
        )
        .into());
    };
    if let Some(option) = contradicts(matches) {
        return Err(format!(
            "--sabotage all plays the drill many times and gives a table: leave {option} out"
        )
        .into());
    }
    let (Document { scenario, .. }, options) = read(&Source::read(&file.path)?, settings, None)?;
    let options = RunOptions { seed: matches.get_one("seed").copied(), cancel, ..options };
    let whole = drill::play(&scenario, &options, None).map_err(halt)?;
    let explain = |sabotage| {
        let (path, flags) = (
            quoted(&file.path.to_string_lossy()),
            flags::line(whole.label.engine, whole.label.wire, sabotage),
        );
        format!("{program} explain {path} --seed {}{flags}", whole.record.seed)
    };
    let conclusion = whole.record.conclusion(&waivers(&scenario));
    if !conclusion.is_success() {
        let problem = match (noticed_by(&scenario, &whole), whole.record.gap()) {
            (Some(why), _) => format!("fails with every guard on, by {why}"),
            (None, Some(gap)) => format!("is {} with every guard on ({})", conclusion.label(), gap.text()),
            (None, None) => format!("is {} with every guard on", conclusion.label()),
        };
        writeln!(err, "{}: the drill {problem}; see first: {}", paint(BAD, "error"), explain(None))?;
        return Ok(conclusion.exit());
    }

    let effort = whole.record.effort().saturating_mul(EFFORT_TIMES_MAX).max(EFFORT_MAX_LEAST);
    let rows = without_each(&scenario, &RunOptions { inputs_max: Some(effort), ..options }).map_err(halt)?;
    let mut table = Table {
        scenario: &scenario.name,
        path: scenario.path(),
        seed: whole.record.seed,
        needed: Vec::new(),
        always_needed: Vec::new(),
        not_needed: Vec::new(),
        idle: Vec::new(),
        explain: None,
        cells: terminal::cells(),
    };
    for Played { row, run, in_calm } in rows {
        match noticed_by(&scenario, &run) {
            Some(_) if in_calm => table.always_needed.push(row.guard),
            Some(noticed_by) => {
                table.explain.get_or_insert_with(|| explain(Some(row)));
                table.needed.push(Needed { guard: row.guard, noticed_by });
            }
            None if run.record.digest_text() == whole.record.digest_text() => table.idle.push(row.guard),
            None => table.not_needed.push(row.guard),
        }
    }
    if matches.get_one("format") == Some(&RunFormat::Told(Format::Json)) {
        writeln!(out, "{}", serde_json::to_string(&table).unwrap_or_default())?;
    } else {
        write!(out, "{table}")?;
    }
    Ok(if table.needed.is_empty() { Exit::NothingRan } else { Exit::Pass })
}

/// The option that makes no sense beside a table.
fn contradicts(matches: &ArgMatches) -> Option<String> {
    let is_given = |option: &&str| matches.value_source(option) == Some(ValueSource::CommandLine);
    let given = ["twice", "seeds", "report", "watch", "history"]
        .into_iter()
        .find(is_given)
        .map(|option| format!("--{option}"));
    let is_plain = matches!(matches.get_one("format"), Some(RunFormat::Told(Format::Text | Format::Json)));
    given.or((!is_plain).then(|| "this --format".to_owned()))
}

/// The drill without one guard.
struct Played {
    row: &'static Sabotage,
    run: RecordedRun,
    /// The invariant that breaks does so without the steps of the drill too.
    in_calm: bool,
}

/// Plays the drill without each guard that can matter, on every core.
fn without_each(scenario: &Scenario, options: &RunOptions) -> Result<Vec<Played>, RunError> {
    let calm = shrink::stepless(scenario).filter(|_| !scenario.steps.is_empty());
    let rows: Vec<&'static Sabotage> = SABOTAGE.iter().filter(|row| row.can_matter(scenario)).collect();
    let next = AtomicUsize::new(0);
    let work = || {
        let mut played = Vec::new();
        while let Some((ix, row)) =
            Some(next.fetch_add(1, Ordering::Relaxed)).and_then(|ix| Some((ix, *rows.get(ix)?)))
        {
            let options = RunOptions { sabotage: Some(row), ..options.clone() };
            let run = drill::play(scenario, &options, None)?;
            let in_calm = match calm.as_ref().filter(|_| run.record.violation.is_some()) {
                Some(calm) => drill::play(calm, &options, None)?.record.failure() == run.record.failure(),
                None => false,
            };
            played.push((ix, Played { row, run, in_calm }));
        }
        Ok(played)
    };
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let played = std::thread::scope(|scope| {
        let threads: Vec<_> = (0..cores).map(|_| scope.spawn(work)).collect();
        let join = |thread: std::thread::ScopedJoinHandle<'_, Result<Vec<_>, RunError>>| {
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        };
        threads.into_iter().map(join).collect::<Result<Vec<_>, _>>()
    })?;
    let mut played: Vec<_> = played.into_iter().flatten().collect();
    played.sort_by_key(|(ix, _)| *ix);
    Ok(played.into_iter().map(|(_, played)| played).collect())
}

/// The invariant or expectation that a run fails by, in words; none where it passes.
fn noticed_by(scenario: &Scenario, run: &RecordedRun) -> Option<String> {
    let record = &run.record;
    let failure = record.failure()?;

    Some(match (&record.violation, record.unmet().next(), run.unfired(scenario).first()) {
        (Some(violation), ..) => format!("{failure}: {}", violation.invariant),
        (None, Some(missed), _) => format!("the expectation {}", missed.text),
        (None, None, Some(step)) => format!("a step that never fires, {step}"),
        (None, None, None) => failure.to_string(),
    })
}

impl Display for Table<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { scenario, needed, always_needed, not_needed, idle, explain, cells, .. } = self;
        writeln!(f, "{}", paint(STRONG, format!("{scenario}, without each guard of the protocol in turn")))?;
        writeln!(f)?;
        if !needed.is_empty() {
            let name_cells =
                needed.iter().map(|row| width(row.guard)).max().unwrap_or(0).max("without".len());
            writeln!(f, "{}", paint(FAINT, format!("  {}  it fails by", padded("without", name_cells))))?;
            for Needed { guard, noticed_by } in needed {
                let why = hanging(noticed_by, name_cells + 4, *cells);
                writeln!(f, "  {}  {why}", padded(guard, name_cells))?;
            }
            writeln!(f)?;
        }
        let all = needed.len() + always_needed.len() + not_needed.len() + idle.len();
        let stand = match needed.len() {
            0 => paint(BAD, "no guard stands between the cluster and this incident".to_owned()),
            1 => paint(GOOD, "1 guard stands between the cluster and this incident".to_owned()),
            many => paint(GOOD, format!("{many} guards stand between the cluster and this incident")),
        };
        writeln!(f, "  {stand}")?;
        let others = format!(
            "of {} played without, {} are needed even without faults, {} change nothing, and {} change the run but not \
             how it ends",
            plural(all, "guard"),
            always_needed.len(),
            idle.len(),
            not_needed.len()
        );
        writeln!(f, "  {}", paint(FAINT, hanging(&others, 2, *cells)))?;
        explain.iter().try_for_each(|command| writeln!(f, "\n  {command}"))
    }
}
