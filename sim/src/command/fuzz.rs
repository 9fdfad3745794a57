//! `fuzz`: plays drills drawn from seeds, until one fails or there are enough.
//!
//! Findings go to standard output and are the same for the same seeds, whatever the threads. Progress and speed go to standard error. A
//! failure is shrunk and kept as two files: a scenario to read and run, and an artifact to replay.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use super::called::name;
use super::cases::{self, Demand, Judged};
use super::cli::FuzzArgs;
use super::context::Context;
use super::pace::{Hangs, Meter};
use super::{files, text};
use crate::backend::{Backend, Halt, Outcome, Play, Request, Source};
use crate::campaign::{self, Failed, Generator, KeptDrill, Plan, Progress, Report, Wish};
use crate::exit::Exit;
use crate::file::refusal;
use crate::replay::{self, Finding};
use crate::scenario::USUAL_SEEDS;
use crate::scenario::stack::SETUP;
use crate::seeds::Seeds;
use crate::stop::{Stop, now};
use crate::terminal::style::{BAD, FAINT, paint};

/// How long a failure of a foreign system is shrunk in a campaign without a budget: most are as small as they get within a second.
const SHRINKS_FOR: Duration = Duration::from_secs(60);

/// How long the campaign of a test goes on once it has failed. A drill in which a client hangs can take seconds on turmoil.
const FAILED_TEST_GOES_ON: Duration = Duration::from_secs(10);

/// Plays the campaign that the arguments describe.
pub(super) fn fuzz(context: &mut Context<'_>, args: &FuzzArgs) -> Result<Exit, Halt> {
    let options = &args.campaign;
    options.check(args.file.as_deref())?;
    args.report.iter().try_for_each(|to| files::writable(to))?;
    let like = args.like.as_deref().or(args.file.as_deref()).or(context.default_backend().usual_file());
    let like = like.map(|path| files::exists(path).and_then(|()| Ok(Source::read(path)?))).transpose()?;
    let backend = like.as_ref().map_or(context.default_backend(), |like| context.choose(like));
    let corpus: Vec<Source> =
        options.corpus_files()?.iter().map(|file| Source::read(file)).collect::<Result<_, _>>()?;
    let request = Request {
        like: like.as_ref(),
        settings: &context.settings,
        steering: options.steering(),
        corpus: &corpus,
        crash_points: args.crash_points,
        faults: &args.faults,
    };
    let generator = backend.generator(request, context.err)?;
    let usual = generator.seeds_of_file().unwrap_or(if backend.is_foreign() { USUAL_SEEDS } else { 2_000 });
    let seeds = match args.crash_points {
        true => crash_points(generator.report().crash_points(), args.seeds)?,
        false => options.seeds(args.seeds, Seeds { from: 0, to: usual })?,
    };
    let shard = options.shard()?;
    usable(&options.keep)?;
    generator.leaves_room(shard.count(seeds))?;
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
    let played = repeats(backend, &*generator, &plan).and_then(|()| {
        plan.budget = plan.budget.map(|budget| budget.saturating_sub(began.elapsed()));
        let mut report = play(context, backend, &generator, &plan, args)?;
        let demand =
            if context.stop.is_due() && !report.complete { Demand::Interrupted } else { Demand::ItsShards };
        let mut lost = keep(context, backend, &*generator, &mut report, args)?;
        keep_unchecked(&*generator, &mut report, &options.keep, &mut lost);
        Ok((report, demand, lost))
    });
    if let Err(Halt::NotDeterministic(why)) = &played {
        text::publish(args.format, &cases::parted(backend, why), context.out, context.err)?;
    }
    let (report, demand, lost) = played?;
    let folder = options.keep.to_string_lossy();
    let judged = Judged::new(backend, &report, demand, &folder, Some(&lost));
    text::campaign::tell(&judged, args.format, context.out, context.err)?;
    args.report
        .iter()
        .try_for_each(|to| files::put(to, &campaign::page(&report, &judged.terms, &folder, &name())))?;
    let hurry = context
        .stop
        .within(options.budget.map(|budget| budget.saturating_mul(2).saturating_sub(began.elapsed())));
    match generator.save(report.totals.seeds, &hurry) {
        Ok(()) => Ok(judged.exit()),
        Err(why) => {
            Ok(write!(context.err, "{}", text::error(why)).map(|()| judged.exit().max(Exit::Invalid))?)
        }
    }
}

/// The runs to play, for so many crash points.
fn crash_points(all: Option<u64>, asked: Option<Seeds>) -> Result<Seeds, String> {
    let all = all.ok_or("--crash-points is for drills of programs, and this file has none; leave it out")?;
    let all = all * crate::fuzz::CrashPoints::RUNS_PER_POINT;
    let Seeds { from, to } = asked.unwrap_or(Seeds::ENDLESS);
    match all {
        0 => Err("this drill has no crash point: no host that may lose power changes a file or sends anything; give it clients, or allow \
                  \"power\" in `faults`"
            .to_owned()),
        _ if from >= all => Err(format!("there is no run {from}: for its crash points, this drill has 0..{all}")),
        _ => Ok(Seeds { from, to: to.min(all) }),
    }
}

/// A campaign proves nothing unless its drills repeat.
fn repeats(backend: &dyn Backend, generator: &dyn Generator, plan: &Plan) -> Result<(), Halt> {
    let Some(seed) = plan.shard.nth(plan.seeds, 0).filter(|_| backend.is_foreign()) else { return Ok(()) };
    // Most of a budget is for the campaign itself.
    let play = Play { stop: plan.stop.within(plan.budget.map(|budget| budget / 4)), ..Play::default() };
    match replay::replay(&*generator.drill(0, seed).0, None, &play) {
        Ok((_, Finding::NotDeterministic(difference))) => Err(text::parted(seed, &difference)),
        // Every other seed would say the same.
        Ok((Outcome { violation: Some(broken), .. }, _)) if broken.invariant == SETUP.demands => {
            Err(format!("the stack does not come up: {}; `{} run` shows what it prints", broken.fact, name())
                .into())
        }
        Ok(_) | Err(Halt::Stopped(_)) => Ok(()),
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
) -> Result<Report, Halt> {
    let (quiet, ends) =
        (args.campaign.quiet, args.seeds.is_some() || args.crash_points || !args.campaign.is_open_ended());
    let mut meter = Meter::new("seeds", plan.shard.count(plan.seeds), quiet, ends);
    let (mut hangs, mut announced) = (Hangs::default(), BTreeSet::new());
    let (is_in_a_hurry, mut failed_at) = (super::called::is_test() && plan.budget.is_none(), None);
    let mut watch = |Progress { report, running }: &Progress<'_>| {
        for Failed { seeds, identity, .. } in report.failures.iter().filter(|_| !quiet) {
            if announced.insert(identity.clone()) {
                meter.say(&format!("  {} seed {} fails: {identity}", paint(BAD, "✗"), seeds[0]), context.err);
            }
        }
        meter.tell(
            report.totals.seeds,
            report.failures.iter().map(|failed| failed.seeds.len()).sum(),
            context.err,
        );
        // A foreign node that is stuck keeps its core for good, and so would the next one.
        let has_lost_a_core =
            backend.is_foreign() && report.failures.iter().any(|failed| !failed.hung.is_empty());
        failed_at = failed_at.or_else(|| (is_in_a_hurry && !report.failures.is_empty()).then(now));
        let has_enough = failed_at.is_some_and(|at| at.elapsed() > FAILED_TEST_GOES_ON);
        match hangs.look(meter.elapsed(), running, backend.is_foreign()) {
            Some(seed) => Wish::Abandon { seed },
            None if has_lost_a_core || has_enough => Wish::Finish,
            None => Wish::GoOn,
        }
    };
    let played = campaign::play(generator, plan, &mut |job| drop(std::thread::spawn(job)), &mut watch);
    meter.clear();
    let mut report = played?;
    report.faults = args.faults.iter().cloned().collect();
    report.judge(&backend.terms(&report));
    if !quiet {
        writeln!(context.err, "{}", paint(FAINT, meter.summary(report.totals.seeds)))?;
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

/// Shrinks the first seed of every kind of failure and keeps the result. Returns the names of the drills that could not be written;
/// their failures are still reported.
fn keep(
    context: &mut Context<'_>,
    backend: &dyn Backend,
    generator: &dyn Generator,
    report: &mut Report,
    args: &FuzzArgs,
) -> Result<BTreeSet<String>, Halt> {
    let (folder, began, mut lost) = (&args.campaign.keep, now(), BTreeSet::new());
    let drill = |seed| generator.drill(report.shards[0].place(report.seeds, seed), seed).0;
    // Such a drill has no file, and with a corpus its seed alone would not bring it back.
    let is_shown = backend.is_foreign() || !report.follows_seeds();
    for seed in report.failures.iter().flat_map(|failed| &failed.hung).filter(|_| is_shown) {
        writeln!(context.err, "the drill of seed {seed}:\n{}", drill(*seed).text())?;
    }
    let mut all = Vec::new();
    for (done, failed) in report.failures.iter().enumerate() {
        let Some(seed) = failed.first_that_ends() else { continue };
        if !args.campaign.quiet {
            writeln!(context.err, "{}", paint(FAINT, format!("shrinking seed {seed}: {}", failed.failure)))?;
        }
        let origin = campaign::origin(generator, report, seed);
        let name = free_name(folder, &campaign::name(generator, report, seed, &failed.failure), &origin);
        let write = |ending: &str, text: &str| {
            fs::create_dir_all(folder).and_then(|()| fs::write(folder.join(format!("{name}.{ending}")), text))
        };
        // Shrinking may take minutes, and whoever kills it has the drill. If this fails, so will the write below.
        let is_new = !folder.join(format!("{name}.toml")).exists();
        if is_new {
            let _told_below = write("toml", &format!("# Drawn from {origin}.\n{}", drill(seed).finding()));
        }
        // All of them together take as long as the campaign at most.
        let left = u32::try_from(report.failures.len() - done).unwrap_or(u32::MAX);
        let share = args.campaign.budget.map(|budget| budget.saturating_sub(began.elapsed()) / left);
        let stop: Stop = context.stop.within(share.or(backend.is_foreign().then_some(SHRINKS_FOR)));
        let named = (&*super::called::name(), Some(name.clone()));
        let finding = campaign::look(generator, report, (seed, &failed.failure), named, &stop)?;
        if backend.is_foreign() && finding.artifact.failure.as_ref() != Some(&failed.failure) {
            let _gone = is_new.then(|| fs::remove_file(folder.join(format!("{name}.toml"))));
            return Err(text::failed_once(seed, &failed.failure));
        }
        let written =
            write("toml", &finding.found.scenario).and_then(|()| write("json", &finding.artifact.to_json()));
        if let Err(error) = written {
            if lost.is_empty() {
                let (folder, why) = (folder.display(), refusal::using(&error));
                let text =
                    format!("findings cannot be kept in {folder}: {why}; choose another folder with --keep");
                write!(context.err, "{}", text::error(text))?;
            }
            lost.insert(name);
        }
        all.push((done, finding.found));
    }
    all.into_iter().for_each(|(place, found)| report.failures[place].found = Some(found));
    Ok(lost)
}

/// Keeps the first drill of each reason for a missed check. It is not shrunk: leaving out a restart would only give another reason.
fn keep_unchecked(
    generator: &dyn Generator,
    report: &mut Report,
    folder: &Path,
    lost: &mut BTreeSet<String>,
) {
    let gaps: Vec<_> = report.gaps().map(|(reason, gap)| (reason.clone(), gap.clone())).collect();

    for (reason, mut gap) in gaps {
        let seed = gap.first_seed;
        let origin = campaign::origin(generator, report, seed);
        let name = free_name(folder, &format!("incomplete-{seed}"), &origin);

        let (drawn, _) = generator.drill(report.shards[0].place(report.seeds, seed), seed);
        let drill = drawn.without_unfired_steps().unwrap_or(drawn);
        let scenario = format!(
            "# Drawn from {origin}.\n# Not checked: {}: {}\n{}",
            gap.check,
            gap.why.replace('\n', " "),
            drill.finding()
        );

        // The report then gives the command that draws it again.
        if fs::create_dir_all(folder)
            .and_then(|()| fs::write(folder.join(format!("{name}.toml")), &scenario))
            .is_err()
        {
            lost.insert(name.clone());
        }
        gap.kept = Some(KeptDrill { name, scenario });
        report.unchecked.0.insert(reason, gap);
    }
}

/// A finding replaces what an earlier campaign found in the same way, and nothing else: the folder may have findings of other programs.
fn free_name(folder: &Path, name: &str, origin: &str) -> String {
    let is_free = |name: &String| {
        let file = folder.join(format!("{name}.toml"));
        fs::read_to_string(&file)
            .map_or(true, |text| text.replace("\n# ", " ").contains(&format!(" from {origin}.")))
    };
    let numbered = (2..).map(|number| format!("{name}-{number}"));
    std::iter::once(name.to_owned()).chain(numbered).find(is_free).unwrap_or_default()
}
