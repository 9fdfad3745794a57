//! `firedrill fuzz`: plays drills drawn from seeds, until one fails or there are enough.
//!
//! Findings go to standard output and are the same for the same seeds, whatever the machine and its threads. Progress
//! and speed go to standard error. A failure is shrunk and kept as two files: a scenario to read and run, and an
//! artifact to replay.
//!
//! Absent: drawing and judging drills, which the testbed does.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{self, Write};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use firedrill::exit::Exit;
use firedrill::results::{self, Format};
use firedrill::seeds::Seeds;
use firedrill::steer::{self, Drills as _};
use firedrill_drills::drill::RunError;
use firedrill_drills::fuzz::campaign::{Plan, Progress, Wish, play_with};
use firedrill_drills::fuzz::finding::{Finding, look};
use firedrill_drills::fuzz::steer::{Corpus, profile_of};
use firedrill_drills::fuzz::{Mix, PROFILES, Report, sabotage};
use firedrill_drills::refusal;
use firedrill_drills::report::page::campaign;

use super::ci::{
    self,
    campaign::{Demand, Kept},
};
use super::cli::FuzzArgs;
use super::pace::{Meter, Patience, Watch};
use super::text::campaign::{Page, Sabotages};
use super::text::style::{BAD, FAINT, paint, plural};
use super::{files, problems_text, terminal_cells, testbed, text};

/// Seeds of a campaign that sets neither a range nor a budget.
const SEEDS_DEFAULT: Seeds = Seeds { from: 0, to: 2_000 };

/// Plays the campaign that the arguments describe.
pub(crate) fn fuzz(
    args: &FuzzArgs,
    cancel: &Arc<AtomicBool>,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> io::Result<Exit> {
    if let Some(file) = &args.file {
        write!(
            err,
            "{}",
            text::error(args.campaign.check(Some(file)).err().unwrap_or_else(|| no_server(file)))
        )?;
        return Ok(Exit::Invalid);
    }
    if let Some(Err(why)) = args.report.as_deref().map(files::writable) {
        write!(err, "{}", text::error(why))?;
        return Ok(Exit::Invalid);
    }
    let corpus = match corpus(args, err) {
        Ok(corpus) => Arc::new(corpus),
        Err(why) => return write!(err, "{why}").map(|()| Exit::Invalid),
    };
    if args.sabotage.as_ref().is_some_and(|sabotage| sabotage.guard.is_none()) {
        return sabotages(args, cancel, out, err);
    }
    let check =
        |plan: &Plan| usable(&args.campaign.keep).and(corpus.leaves_room(plan.shard.count(plan.seeds)));
    let plan = match plan(args).and_then(|plan| check(&plan).map(|()| plan)) {
        Ok(plan) => plan,
        Err(why) => {
            write!(err, "{}", text::error(why))?;
            return Ok(Exit::Invalid);
        }
    };
    let mut watch = Watch::new(args.campaign.budget);
    let mut meter = Meter::new(
        "seeds",
        plan.shard.count(plan.seeds),
        args.campaign.quiet,
        args.seeds.is_some() || !args.campaign.is_open_ended(),
    );
    let mut unwritten = Ok(());
    let played = play_with(&plan, &corpus, &mut |progress: &Progress<'_>| {
        let failures = progress.report.failures.iter().map(|failed| failed.seeds.len()).sum();
        let told = meter.tell(progress.report.totals.seeds, failures, watch.elapsed(), err);
        if let (Err(error), true) = (told, unwritten.is_ok()) {
            unwritten = Err(error);
        }
        match watch.look(progress.running) {
            Patience::Over { seed } => Wish::Abandon { seed },
            _ if cancel.load(Ordering::Relaxed) => Wish::Finish,
            // A file that is not played might have failed.
            Patience::Budget if corpus.file(progress.report.totals.seeds).is_none() => Wish::Finish,
            Patience::Budget | Patience::Fine => Wish::GoOn,
        }
    });
    meter.clear();
    unwritten?;
    let mut report = match played {
        Ok(report) => report,
        Err(error) => return drew_nonsense(&error, err),
    };
    if !args.campaign.quiet {
        writeln!(err, "{}", paint(FAINT, meter.summary(report.totals.seeds, watch.elapsed())))?;
    }
    // Ctrl-C after the last seed interrupts nothing.
    let interrupted = cancel.load(Ordering::Relaxed) && !report.complete;
    let demand = if interrupted { Demand::Interrupted } else { Demand::ItsShards };
    let closer = keep(&plan, &corpus, args, &mut report, cancel, err)?;
    tell(args, &report, demand, &closer.lost, out, err)?;
    if !draw(args, || campaign::campaign(&report, &args.campaign.keep.to_string_lossy()), err)? {
        return Ok(Exit::Invalid);
    }
    let exit = closer.exit.max(ci::campaign::exit(&report, demand));
    let hurry = || cancel.load(Ordering::Relaxed) || args.campaign.is_overdue(watch.elapsed());
    match steer::save(&corpus, &plan, report.totals.seeds, &hurry) {
        Ok(()) => Ok(exit),
        Err(why) => write!(err, "{}", text::error(why)).map(|()| exit.max(Exit::Invalid)),
    }
}

/// The corpus that the campaign begins with, or the message that says why there is none.
fn corpus(args: &FuzzArgs, err: &mut dyn Write) -> Result<Corpus, String> {
    let steering = args.campaign.steering();
    if args.sabotage.is_some() && steering.folder.is_some() {
        return Err(text::error(
            "a corpus keeps what the real protocol reaches: leave out --corpus or --sabotage",
        ));
    }
    let own = profile(args).name();
    let (mut drills, mut unfit) = (Vec::new(), Vec::new());
    let mut others: BTreeMap<String, usize> = BTreeMap::new();
    for file in args.campaign.corpus_files().map_err(text::error)? {
        let drill = testbed::load_kept(&file, mix(args))
            .map_err(|problems| problems_text(&problems, terminal_cells()))?;
        // Such a drill would reach the goals of this profile for it, and push its files out of the corpus.
        if let Some(other) = drill.as_ref().and_then(|(drill, _)| profile_of(drill)).filter(|of| *of != own) {
            *others.entry(other.to_owned()).or_default() += 1;
            continue;
        }
        match drill {
            Some(drill) => drills.push((file, drill)),
            None => unfit.push(file),
        }
    }
    if let Some(first) = unfit.first() {
        // A warning that cannot be written is no reason to stop.
        let _unwritten = writeln!(
            err,
            "warning: the corpus has {} that only another --engine or --wire can play, such as {}",
            plural(unfit.len(), "file"),
            first.display()
        );
    }
    for (other, files) in others {
        let _unwritten = writeln!(
            err,
            "warning: the corpus has {} of profile {other}, which a campaign of {own} neither plays nor removes: use \
             --profile {other}, or another folder with --corpus",
            plural(files, "file")
        );
    }
    let corpus = Corpus::new(steering, drills);
    if corpus.is_on() && args.sabotage.is_some_and(|sabotage| sabotage.guard.is_none()) {
        return Err(text::error(
            "the table of all guards counts plain seeds: name one guard, or leave out --steer and --until-quiet",
        ));
    }
    Ok(corpus)
}

/// Why there are no random drills like this file: those of servers never get here.
fn no_server(file: &Path) -> String {
    match file.metadata() {
        Err(error) => files::Unreadable { path: file.to_owned(), error }.to_string(),
        Ok(_) => format!(
            "{} names no `program` in [config]; `fuzz FILE` is for drills of servers, and `fuzz` alone for the cluster that comes \
             with firedrill",
            file.display()
        ),
    }
}

/// The table of all guards, each turned off in turn.
fn sabotages(
    args: &FuzzArgs,
    cancel: &Arc<AtomicBool>,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> io::Result<Exit> {
    let watch = Watch::new(None);
    let rows = firedrill_drills::sabotage::SABOTAGE;
    let mut meter = Meter::new("guards", rows.len() as u64, args.campaign.quiet, true);
    let stop = || cancel.load(Ordering::Relaxed);
    let jobs = args.campaign.jobs().min(rows.len());
    let table = sabotage::table(mix(args), rows, jobs, &stop, &mut |done| {
        // A progress line that cannot be written is no reason to stop.
        let _unwritten = meter.tell(done, 0, watch.elapsed(), err);
    });
    meter.clear();
    let table = match table {
        Ok(table) => table,
        Err(error) => return drew_nonsense(&error, err),
    };
    if stop() {
        writeln!(err, "{}: the table is incomplete and was not written", paint(BAD, "INTERRUPTED"))?;
        return Ok(Exit::Interrupted);
    }
    match args.format {
        Format::Json => {
            serde_json::to_writer(&mut *out, &table)?;
            writeln!(out)?;
        }
        Format::Text | Format::Junit | Format::Sarif | Format::Github => {
            write!(out, "{}", Sabotages { table: &table })?;
        }
    }
    if !draw(args, || campaign::sabotages(&table), err)? {
        return Ok(Exit::Invalid);
    }
    let missed = table.iter().any(|caught| !caught.is_accounted_for());
    Ok(if missed { Exit::NothingRan } else { Exit::Pass })
}

fn plan(args: &FuzzArgs) -> Result<Plan, String> {
    let seeds = args.campaign.seeds(args.seeds, SEEDS_DEFAULT)?;
    let sabotage = args.sabotage.as_ref().and_then(|sabotage| sabotage.guard);
    let shard = args.campaign.shard()?;
    let work = usize::try_from(shard.count(seeds)).unwrap_or(usize::MAX);
    Ok(Plan {
        profile: profile(args),
        mix: mix(args),
        sabotage,
        seeds,
        shard,
        // A thread without a seed would be useless.
        jobs: args.campaign.jobs().min(work),
        // A sabotage only has to be noticed once.
        fail_fast: args.campaign.fail_fast || sabotage.is_some(),
    })
}

/// Whether the folder for findings can be used: if a file is in its way, it is better to fail now than after an hour
/// of playing. Anything else that prevents writing shows when there is something to write.
fn usable(folder: &Path) -> Result<(), String> {
    let there = folder.ancestors().find(|path| path.exists());
    match there.filter(|path| !path.is_dir()) {
        None => Ok(()),
        Some(file) => Err(format!(
            "findings cannot be kept in {}: {} is a file; choose a folder with --keep",
            folder.display(),
            file.display()
        )),
    }
}

fn profile(args: &FuzzArgs) -> &'static dyn firedrill_drills::fuzz::Profile {
    let sabotage = args.sabotage.as_ref().and_then(|sabotage| sabotage.guard);
    let named = args.profile.as_deref();
    // The parser took the name from this very list.
    let named = named.and_then(|named| PROFILES.iter().copied().find(|profile| profile.name() == named));
    named.or_else(|| sabotage.map(sabotage::profile_of)).unwrap_or(PROFILES[0])
}

fn mix(args: &FuzzArgs) -> Mix {
    Mix { engine: args.engine.into(), wire: args.wire.into() }
}

/// The result of analysing the failures.
struct Closer {
    /// Names of the drills that could not be written.
    lost: BTreeSet<String>,
    /// [`Exit::Internal`] where a drill could not be played again, else [`Exit::Pass`].
    exit: Exit,
}

/// Shrinks the first seed of every kind of failure and keeps the result. A failure that cannot be written is still
/// reported.
fn keep(
    plan: &Plan,
    corpus: &Corpus,
    args: &FuzzArgs,
    report: &mut Report,
    cancel: &Arc<AtomicBool>,
    err: &mut dyn Write,
) -> io::Result<Closer> {
    let stop = || cancel.load(Ordering::Relaxed);
    let mut closer = Closer { lost: BTreeSet::new(), exit: Exit::Pass };
    // Its seed alone would not bring such a drill back.
    for seed in report.failures.iter().flat_map(|failed| &failed.hung).filter(|_| !report.follows_seeds()) {
        let drill = plan.write(&plan.drill(corpus, *seed), &format!("hangs-{seed}"), "It never ended.");
        writeln!(err, "the drill of seed {seed}:\n{drill}")?;
    }
    for failed in &mut report.failures {
        let Some(seed) = failed.first_that_ends() else { continue };
        if !args.campaign.quiet {
            writeln!(err, "{}", paint(FAINT, format!("shrinking seed {seed}: {}", failed.failure)))?;
        }
        let finding = match look(plan, corpus, seed, &failed.failure, &stop) {
            Ok(finding) => finding,
            Err(RunError::Cancelled { .. }) => break,
            Err(error) => {
                closer.exit = drew_nonsense(&error, err)?;
                continue;
            }
        };
        if let Err(error) = write_files(&args.campaign.keep, &finding) {
            if closer.lost.is_empty() {
                let (folder, why) = (args.campaign.keep.display(), refusal::using(&error));
                let text =
                    format!("findings cannot be kept in {folder}: {why}; choose another folder with --keep");
                write!(err, "{}", text::error(text))?;
            }
            closer.lost.insert(finding.found.name.clone());
        }
        failed.found = Some(finding.found);
    }
    Ok(closer)
}

/// Writes the scenario and the artifact.
fn write_files(folder: &Path, finding: &Finding) -> io::Result<()> {
    let name = &finding.found.name;
    let write = |ending: &str, text: &str| fs::write(folder.join(format!("{name}.{ending}")), text);
    fs::create_dir_all(folder)?;
    write("toml", &finding.found.scenario)?;
    write("json", &finding.artifact.to_json())
}

fn tell(
    args: &FuzzArgs,
    report: &Report,
    demand: Demand,
    lost: &BTreeSet<String>,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> io::Result<()> {
    let kept = Kept { folder: &args.campaign.keep.to_string_lossy(), lost };
    let judged = ci::campaign::results(report, demand, kept);
    match args.format {
        Format::Text => {
            write!(out, "{}", Page { report, demand, kept: Some(kept), cells: terminal_cells() })?;
        }
        Format::Json => {
            serde_json::to_writer(&mut *out, report)?;
            writeln!(out)?;
        }
        format @ (Format::Junit | Format::Sarif | Format::Github) => results::write(format, &judged, out)?,
    }
    ci::append_summary(&judged, err)
}

/// Writes the page that `--report` asks for, or prints why it cannot.
fn draw(args: &FuzzArgs, page: impl FnOnce() -> String, err: &mut dyn Write) -> io::Result<bool> {
    args.report.as_deref().map_or(Ok(true), |to| super::page::put(to, &page(), err))
}

/// The profile drew something that its venue cannot run: a bug in this program.
fn drew_nonsense(error: &RunError, err: &mut dyn Write) -> io::Result<Exit> {
    writeln!(
        err,
        "{}: a generated drill cannot be run: {error}; please report this",
        paint(BAD, "internal error")
    )?;
    Ok(Exit::Internal)
}
