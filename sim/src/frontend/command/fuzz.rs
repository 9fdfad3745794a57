//! `fuzz`: plays drills drawn from seeds, until one fails or there are enough.
//!
//! Findings go to standard output and are the same for the same seeds, whatever the threads. Progress and speed go to standard error. A
//! failure is shrunk and kept as two files: a scenario to read and run, and an artifact to replay.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use super::cases::{self, CampaignResult, Demand};
use super::cli::FuzzArgs;
use super::context::Context;
use super::determinism::{self, Sample};
use super::findings::Findings;
use super::folder::Placeholder;
use super::pace::{Hangs, Meter};
use super::warnings::{LiveLines, is_under_test_harness};
use super::{files, text};
use crate::adapters::interface::{Backend, Request};
use crate::analysis::backend::{ChangedFiles, Halt, Source};
use crate::analysis::campaign::{self, Economy, Failed, Generator, Plan, Played, Progress, Report, Wish};
use crate::model::exit::Exit;
use crate::model::record::identity;
use crate::model::scenario::stack::SETUP;
use crate::model::scenario::{KnownFailure, USUAL_SEEDS};
use crate::model::seeds::{Seeds, Shard};
use crate::model::text::say::shortened;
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

/// The phases of a campaign of programs, as its progress names them.
const SURVEY: &str = "starting the programs, and watching them without faults";
const DRILLS: &str = "injecting faults";
const CONTROLS: &str = "testing whether the checks notice lost data and hangs";
const DETERMINISM: &str = "testing whether a run repeats exactly";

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
    let phase = |name| shows_progress.then_some(name);
    let survey_began = now();
    let generator = progress::phase(phase(SURVEY), || backend.generator(request, context.err))?;
    let survey_took = survey_began.elapsed();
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
    // The check repeats the set-up of programs, and nobody should wait for that before the first drill.
    let is_deferred = generator.survey_cost().is_some();
    let checked = match backend.is_foreign() {
        true if is_deferred => Ok(None),
        true => progress::phase(phase(DETERMINISM), || determinism::check_before(&*generator, &plan)),
        false => Ok(Some(Sample::default())),
    };

    let played = checked.and_then(|mut sample| {
        let survey_cost = generator.survey_cost().map(|cost| cost.setup + cost.drill);
        let cost = sample.as_ref().map(|sample| sample.cost).or(survey_cost);
        let drill_takes = cost.unwrap_or(plan.budget.unwrap_or_default() / 8);

        let overhead = if is_deferred { survey_took } else { Duration::ZERO };
        plan.budget =
            plan.budget.map(|budget| time_for_drills(budget, overhead).saturating_sub(began.elapsed()));

        let mut findings = Findings::new(
            backend,
            &*generator,
            &options.keep,
            drill_takes,
            options.jobs(),
            context.stop.clone(),
        );
        let Played { mut report, first_finished } = progress::phase(phase(DRILLS), || {
            play(context, backend, &generator, &plan, args, &mut findings)
        })?;
        let mut is_interrupted = context.stop.is_due() && !report.complete;
        let is_wanted = !context.stop.is_due() && (report.failures.is_empty() || !plan.fail_fast);
        progress::phase(phase(CONTROLS).filter(|_| is_wanted), || {
            judge_by_controls(&*generator, &plan, &mut report)
        });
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

        // A finding that has failed again from a new set-up needs no further proof, unless it is about to be accepted.
        let repeated = findings.files_of_repeated_finding().filter(|_| !args.accept);
        if sample.is_none() && repeated.is_none() && !has_hung(&report) {
            let name = phase(DETERMINISM).filter(|_| !context.stop.is_due());
            sample = progress::phase(name, || determinism::check_after(&*generator, &plan, first_finished))?;
            is_interrupted |= sample.is_none() && report.failures.is_empty();
        }
        let demand = if is_interrupted { Demand::Interrupted } else { Demand::ItsShards };
        report.interrupted.extend(is_interrupted.then_some(shard));

        let files = sample.map(|sample| sample.files).or(repeated).unwrap_or_default();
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
    text::campaign::tell(&result, args.format, args.verbose, context.out, context.err)?;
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

/// What a budget leaves for the drills, if the survey has taken this long.
fn time_for_drills(budget: Duration, survey_took: Duration) -> Duration {
    // The controls and the determinism check together take about twice as long as the survey.
    let left = budget.saturating_sub(survey_took * 3);

    // A campaign without drills would use up its budget for nothing.
    left.max(budget / 2)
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

/// Plays the negative controls, unless the user wants to see the failure at once.
fn judge_by_controls(generator: &dyn Generator, plan: &Plan, report: &mut Report) {
    let stop = plan.stop.within(None);
    if has_hung(report) || report.totals.seeds == 0 || plan.fail_fast && !report.failures.is_empty() {
        stop.now();
    }
    generator.judge_by_controls(report, &stop);
}

/// Whether a drill has never ended. It still occupies its job, so a further run may wait for ever.
fn has_hung(report: &Report) -> bool {
    report.failures.iter().any(|failed| !failed.hung.is_empty())
}

/// A failure is announced on about two lines of a terminal. The report has the rest.
const ANNOUNCED_CHARS_MAX: usize = 180;

/// Plays the seeds, and shows how it goes.
fn play(
    context: &mut Context<'_>,
    backend: &dyn Backend,
    generator: &Arc<dyn Generator>,
    plan: &Plan,
    args: &FuzzArgs,
    findings: &mut Findings<'_>,
) -> Result<Played, Halt> {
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
                let headline = failed.first_facts.as_ref().map(|facts| facts.headline(&failed.failure));
                let what = shortened(headline.as_deref().unwrap_or(&failed.identity), ANNOUNCED_CHARS_MAX);
                let line = format!("  {} seed {} fails: {what}{file}", paint(BAD, "✗"), failed.seeds[0]);
                meter.say(&line, progress);
            }
        }
        meter.tell(
            report.totals.seeds + report.storage.skipped,
            report.failures.iter().map(|failed| failed.seeds.len()).sum(),
            progress,
        );
        // A foreign node that is stuck keeps its core for good, and so would the next one.
        let has_lost_a_core = backend.is_foreign() && has_hung(report);
        // All seeds of a set-up would fail alike, and the determinism check then says why.
        let never_came_up = report.failures.iter().any(|failed| {
            identity::rule(&failed.failure) == SETUP.name && failed.seeds.len() as u64 == report.totals.seeds
        });
        match hangs.look(running, backend.is_foreign()) {
            Some(seed) => Wish::Abandon { seed },
            None if has_lost_a_core || never_came_up => Wish::Finish,
            None => Wish::GoOn,
        }
    };
    // Every cause that is to be accepted has to be found.
    let economy = Economy { after_failure, uses_hindsight: !args.accept };
    let played = campaign::play_economically(
        generator,
        plan,
        economy,
        &mut |job| drop(std::thread::spawn(job)),
        &mut watch,
    );
    // A campaign that ends at its failure has not been watched since.
    if let Ok(Played { report, .. }) = &played {
        watch(&Progress { report, running: &[] });
    }
    meter.clear();
    let Played { mut report, first_finished } = played?;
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
    Ok(Played { report, first_finished })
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_budget_includes_the_survey_and_the_final_checks_but_half_of_it_goes_to_drills() {
        let for_drills =
            |survey| time_for_drills(Duration::from_secs(90), Duration::from_secs(survey)).as_secs();
        assert_eq!([0, 10, 60].map(for_drills), [90, 60, 45]);
    }
}
