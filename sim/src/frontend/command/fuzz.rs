//! `fuzz`: plays drills drawn from seeds, until one fails or there are enough.
//!
//! Findings go to standard output and are the same for the same seeds, whatever the threads. Progress and speed go to standard error. A
//! failure is shrunk and kept as two files: a scenario to read and run, and an artifact to replay.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use super::called::name;
use super::cases::{self, CampaignResult, Demand};
use super::cli::FuzzArgs;
use super::context::Context;
use super::findings::Findings;
use super::folder::Placeholder;
use super::pace::{Hangs, Meter};
use super::warnings::{LiveLines, is_under_test_harness};
use super::{files, text};
use crate::adapters::interface::{Backend, Request};
use crate::analysis::backend::{ChangedFiles, Halt, Outcome, Play, Source};
use crate::analysis::campaign::{self, Failed, Generator, Plan, Progress, Report, Wish};
use crate::analysis::replay::{self, Comparison};
use crate::model::exit::Exit;
use crate::model::record::Record;
use crate::model::scenario::stack::SETUP;
use crate::model::scenario::{KnownFailure, USUAL_SEEDS};
use crate::model::seeds::{Seeds, Shard};
use crate::output::terminal::style::{BAD, FAINT, paint};
use crate::running::progress;
use crate::running::stop::{Allowance, now, wall_now};

/// The nominal cost for which a test shrinks its findings.
const TEST_SHRINKS_FOR: Duration = Duration::from_secs(60);

/// The same for the drills of a test after its first failure. A drill in which a client hangs can take seconds on turmoil.
const FAILED_TEST_GOES_ON: Duration = Duration::from_secs(10);

/// Both of these under the test harness, where somebody waits for the first finding. The second is for each assertion that fails.
const HARNESS_GOES_ON: Duration = Duration::from_secs(2);
const HARNESS_SHRINKS_FOR: Duration = Duration::from_secs(16);

/// Plays the campaign that the arguments describe.
pub(super) fn fuzz(context: &mut Context<'_>, args: &FuzzArgs) -> Result<Exit, Halt> {
    let options = &args.campaign;
    options.check(args.file.as_deref())?;
    args.report.iter().try_for_each(|to| files::writable(to))?;
    let like = args.like.as_deref().or(args.file.as_deref()).or(context.default_backend().usual_file());
    let like = like.map(|path| files::exists(path).and_then(|()| Ok(Source::read(path)?))).transpose()?;
    let backend = like.as_ref().map_or(Ok(context.default_backend()), |like| context.choose(like))?;
    let corpus: Vec<Source> =
        options.corpus_files()?.iter().map(|file| Source::read(file)).collect::<Result<_, _>>()?;
    for file in &corpus {
        context.choose(file)?;
    }
    if like.is_none()
        && !backend.is_foreign()
        && let Some(command) = own_campaign(context)
    {
        writeln!(
            context.err,
            "note: without a file, this tests the built-in cluster, and none of your code; for that, run `{command}`"
        )?;
    }

    let request = Request {
        like: like.as_ref(),
        settings: &context.settings,
        steering: options.steering(),
        corpus: &corpus,
        crash_points: args.crash_points,
        faults: &args.faults,
        stop: &context.stop,
    };
    let has_programs =
        like.as_ref().is_some_and(|like| crate::analysis::backend::names_program(&like.table()));
    let _folder = has_programs.then(|| Placeholder::create(&options.keep));
    let shows_progress = has_programs && !options.quiet;
    let generator = progress::shown(shows_progress.then_some("survey and controls"), || {
        backend.generator(request, context.err)
    })?;
    let usual = generator.seeds_of_file().unwrap_or(if backend.is_foreign() { USUAL_SEEDS } else { 2_000 });
    let seeds = match args.crash_points {
        true => crash_points(generator.report().crash_points(), args.seeds)?,
        false => options.seeds(args.seeds, Seeds { from: 0, to: usual })?,
    };
    let shard = options.shard()?;
    usable(&options.keep)?;
    generator.leaves_room(shard.count(seeds))?;
    let asked_for = seeds;
    let seeds = with_displaced_cells(&*generator, seeds, shard);
    if seeds != asked_for && !options.quiet {
        writeln!(
            context.err,
            "note: files of the corpus take the place of the first seeds, so this plays {seeds} to try as many cells"
        )?;
    }
    let began = now();
    let mut plan = Plan {
        seeds,
        shard,
        // A thread without a seed would be useless.
        jobs: options.jobs().min(usize::try_from(shard.count(seeds)).unwrap_or(usize::MAX)),
        // A sabotage only has to be noticed once.
        fail_fast: options.fail_fast || generator.report().sabotage.is_some(),
        budget: options.budget,
        stop: context.stop.clone(),
    };
    let checked_at = wall_now();
    let repeated = progress::shown(shows_progress.then_some("determinism check"), || {
        repeats(backend, &*generator, &plan)
    });
    let played = repeated.and_then(|Sample { cost: drill_takes, files }| {
        plan.budget = plan.budget.map(|budget| budget.saturating_sub(began.elapsed()));
        let mut findings = Findings::new(
            backend,
            &*generator,
            &options.keep,
            drill_takes,
            options.jobs(),
            context.stop.clone(),
        );
        let mut report = play(context, backend, &generator, &plan, args, &mut findings)?;
        let demand =
            if context.stop.is_due() && !report.complete { Demand::Interrupted } else { Demand::ItsShards };
        report.interrupted.extend((demand == Demand::Interrupted).then_some(shard));
        if backend.is_foreign() || !report.follows_seeds() {
            show_hung(&*generator, &report, context.err)?;
        }

        if is_under_test_harness() {
            findings.keep_one_per_assertion(&mut report);
        }
        let assertions = u32::try_from(report.failures.len()).unwrap_or(u32::MAX);
        let budget = match args.shrink_for.or(args.accept.then_some(Duration::ZERO)).or(options.budget) {
            Some(time) => Allowance::of_real_time(time),
            None if is_under_test_harness() => {
                Allowance::of_work(HARNESS_SHRINKS_FOR.saturating_mul(assertions).min(TEST_SHRINKS_FOR))
            }
            None if super::called::is_test() => Allowance::of_work(TEST_SHRINKS_FOR),
            None => Allowance::Unlimited,
        };
        for KnownFailure { text, .. } in &generator.options().known {
            if !report.basis.known.contains_key(text) {
                writeln!(
                    context.err,
                    "note: no drill ended in the known failure `{text}`; remove it if it is fixed"
                )?;
            }
        }

        let progress: &mut dyn Write = if options.quiet { &mut io::sink() } else { context.err };
        findings.analyse(&mut report, &budget, progress)?;
        report.changed_files = ChangedFiles::since(checked_at, files.into_iter());
        findings.keep_unchecked(&mut report);
        findings.keep_tolerated(&mut report);
        if !is_under_test_harness() {
            findings.keep_failing_cells(&mut report);
        }
        Ok((report, demand, findings.close(context.err)?))
    });
    if let Err(Halt::NotDeterministic(why)) = &played {
        text::publish(args.format, &cases::parted(backend, why), context.out, context.err)?;
    }
    let (mut report, demand, lost) = played?;
    if shard != Shard::WHOLE {
        // Shards merge only if they name the same seeds, and their corpora may differ.
        report.seeds = asked_for;
    }
    let folder = options.keep.to_string_lossy();
    let result = CampaignResult::new(backend, &report, demand, &folder, Some(&lost));
    text::campaign::tell(&result, args.format, context.out, context.err)?;
    args.report.iter().try_for_each(|to| files::put(to, &result.page()))?;
    let hurry = context
        .stop
        .within(options.budget.map(|budget| budget.saturating_mul(2).saturating_sub(began.elapsed())));

    for failed in report.failures.iter().flat_map(Failed::by_cause) {
        if let Some(found) = failed.found.filter(|found| found.unstable) {
            write!(context.err, "{}", text::error(text::failed_once(found.seed, &failed.failure)))?;
        }
    }

    let mut exit = result.exit();
    if let Some(file) = like.as_ref().filter(|_| args.accept) {
        let is_accepted = super::accept::accept(file, &*generator, &report, &context.stop, context.err)?;
        if is_accepted && !report.failures.is_empty() {
            exit = Exit::Pass;
        }
    }

    match generator.save(report.totals.seeds, &hurry) {
        Ok(()) => Ok(exit),
        Err(why) => Ok(write!(context.err, "{}", text::error(why)).map(|()| exit.max(Exit::Invalid))?),
    }
}

/// Adds seeds at the end, as far as the files of a corpus would otherwise keep cells of the table from being tried.
fn with_displaced_cells(generator: &dyn Generator, seeds: Seeds, shard: Shard) -> Seeds {
    let files = generator.summary(0).map_or(0, |corpus| corpus.files as u64);
    let displaced = files.saturating_mul(shard.of);
    let needed = seeds.count().min(generator.report().survival.round);
    if needed == 0 {
        return seeds;
    }

    let to = seeds.from.saturating_add(displaced).saturating_add(needed);
    Seeds { to: to.max(seeds.to), ..seeds }
}

/// The command that fuzzes the project in the working directory, if that has a system of its own.
fn own_campaign(context: &Context<'_>) -> Option<String> {
    let entries = [".", "scenarios", "drills"].into_iter().flat_map(std::fs::read_dir).flatten().flatten();
    let paths: BTreeSet<PathBuf> = entries
        .map(|entry| entry.path())
        .filter(|path| crate::model::file::has_extension(path, "toml") && path.is_file())
        .collect();
    let is_of_programs = |path: &&PathBuf| {
        Source::read(path).is_ok_and(|file| crate::analysis::backend::names_program(&file.table()))
    };

    if let Some(drill) = paths.iter().find(is_of_programs) {
        Some(format!("{} fuzz {}", context.program, super::shell::quoted(&drill.to_string_lossy())))
    } else {
        let has_tests = Path::new("tests/drills.rs").exists()
            || Path::new("Cargo.toml").exists() && !Path::new("scenarios").exists();
        has_tests.then(|| "cargo test".to_owned())
    }
}

/// The runs to play, for so many crash points.
fn crash_points(all: Option<u64>, asked: Option<Seeds>) -> Result<Seeds, String> {
    let all = all.ok_or("--crash-points is for drills of programs, and this file has none; leave it out")?;
    let all = all * crate::running::fuzz::CrashPoints::RUNS_PER_POINT;
    let Seeds { from, to } = asked.unwrap_or(Seeds::ENDLESS);
    match all {
        0 => Err("this drill has no crash point: no host that may lose power changes a file or sends anything; give it clients, or allow \
                  \"power\" in `faults`"
            .to_owned()),
        _ if from >= all => Err(format!("there is no run {from}: for its crash points, this drill has 0..{all}")),
        _ => Ok(Seeds { from, to: to.min(all) }),
    }
}

/// What one run tells about the others of its campaign. It is empty if no run was needed.
#[derive(Default)]
struct Sample {
    /// The nominal cost.
    cost: Duration,
    /// The files of the real machine that it read.
    files: Vec<String>,
}

/// A campaign proves nothing unless its drills repeat.
fn repeats(backend: &dyn Backend, generator: &dyn Generator, plan: &Plan) -> Result<Sample, Halt> {
    let Some(seed) = plan.seed_at(generator, 0).filter(|_| backend.is_foreign()) else {
        return Ok(Sample::default());
    };
    // Most of a budget is for the campaign itself.
    let play = Play {
        stop: plan.stop.within(plan.budget.map(|budget| budget / 4)),
        may_reuse: true,
        has_two_jobs: plan.jobs > 1,
        ..Play::default()
    };
    match replay::replay(&*generator.drill(0, seed).0, None, &play) {
        Ok((outcome, Comparison::NotDeterministic(difference))) => Err(text::parted(&outcome, &difference)),
        // Every other seed would say the same.
        Ok((Outcome { record: Record { violation: Some(broken), .. }, .. }, _))
            if broken.oracle == SETUP.name =>
        {
            Err(format!("the stack does not come up: {}; `{} run` shows what it prints", broken.fact, name())
                .into())
        }
        Ok((outcome, _)) => Ok(Sample {
            cost: outcome.record.cost.setup + outcome.record.cost.drill,
            files: outcome.recording.files.into_keys().collect(),
        }),
        Err(Halt::Stopped(_)) => Ok(Sample { cost: plan.budget.unwrap_or_default() / 8, files: Vec::new() }),
        Err(halt) => Err(halt),
    }
}

/// Plays the seeds, and shows how it goes.
fn play(
    context: &mut Context<'_>,
    backend: &dyn Backend,
    generator: &Arc<dyn Generator>,
    plan: &Plan,
    args: &FuzzArgs,
    findings: &mut Findings<'_>,
) -> Result<Report, Halt> {
    let (quiet, ends) =
        (args.campaign.quiet, args.seeds.is_some() || args.crash_points || !args.campaign.is_open_ended());
    let total = plan.shard.count(plan.seeds);
    let is_live = is_under_test_harness();
    let mut meter =
        if is_live { Meter::in_lines("seeds", total) } else { Meter::new("seeds", total, quiet, ends) };
    let mut live_lines = LiveLines::default();
    let progress: &mut dyn Write = if is_live { &mut live_lines } else { context.err };

    let (mut hangs, mut announced) = (Hangs::default(), BTreeSet::new());
    let goes_on = if is_live { HARNESS_GOES_ON } else { FAILED_TEST_GOES_ON };
    let after_failure = (super::called::is_test() && plan.budget.is_none()).then_some(goes_on);
    let mut watch = |Progress { report, running }: &Progress<'_>| {
        for failed in report.failures.iter().filter(|failed| announced.insert(failed.identity.clone())) {
            let so_far = Report { faults: args.faults.iter().cloned().collect(), ..(*report).clone() };
            let path = findings.write_early(&so_far, failed);

            if !quiet || is_live {
                let file = path.map(|path| format!(" ({})", path.display())).unwrap_or_default();
                let line = format!(
                    "  {} seed {} fails: {}{file}",
                    paint(BAD, "✗"),
                    failed.seeds[0],
                    failed.identity
                );
                meter.say(&line, progress);
            }
        }
        meter.tell(
            report.totals.seeds + report.storage.skipped,
            report.failures.iter().map(|failed| failed.seeds.len()).sum(),
            progress,
        );
        // A foreign node that is stuck keeps its core for good, and so would the next one.
        let has_lost_a_core =
            backend.is_foreign() && report.failures.iter().any(|failed| !failed.hung.is_empty());
        match hangs.look(running, backend.is_foreign()) {
            Some(seed) => Wish::Abandon { seed },
            None if has_lost_a_core => Wish::Finish,
            None => Wish::GoOn,
        }
    };
    let played = campaign::play_limited(
        generator,
        plan,
        after_failure,
        &mut |job| drop(std::thread::spawn(job)),
        &mut watch,
    );
    // A campaign that ends at its failure has not been watched since.
    if let Some(report) = played.as_ref().ok().filter(|_| is_live) {
        watch(&Progress { report, running: &[] });
    }
    meter.clear();
    let mut report = played?;
    report.faults = args.faults.iter().cloned().collect();
    report.judge(&backend.terms(&report));
    if !quiet {
        writeln!(context.err, "{}", paint(FAINT, meter.summary(report.totals.seeds)))?;

        if after_failure.is_some() && !report.complete && !report.failures.is_empty() && !plan.fail_fast {
            writeln!(
                context.err,
                "note: the campaign of a test ends soon after its first failure; with --budget, it goes on"
            )?;
        }
    }
    Ok(report)
}

/// Whether the folder for findings can be used: if a file is in its way, it is better to fail now than after an hour
/// of playing. Anything else that prevents writing shows when there is something to write.
fn usable(folder: &Path) -> Result<(), String> {
    let there = folder.ancestors().find(|path| path.exists());
    there.filter(|path| !path.is_dir()).map_or(Ok(()), |file| {
        let (folder, file) = (folder.display(), file.display());
        Err(format!("findings cannot be kept in {folder}: {file} is a file; choose a folder with --keep"))
    })
}

/// A drill that never ended has no file, and with a corpus its seed alone would not bring it back.
fn show_hung(generator: &dyn Generator, report: &Report, err: &mut dyn Write) -> io::Result<()> {
    for seed in report.failures.iter().flat_map(|failed| &failed.hung) {
        let (drill, _) = generator.drill(report.shards[0].place(report.seeds, *seed), *seed);
        writeln!(err, "the drill of seed {seed}:\n{}", drill.text())?;
    }
    Ok(())
}
