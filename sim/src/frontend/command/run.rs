//! `run`: find, load, play, report.
//!
//! One scenario is reported in full. Several take a line each, with the failures in full and a summary; the most severe result decides
//! the exit code. A scenario that cannot be played with the given flags is skipped when a folder was named, and refused when the file
//! itself was.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::Path;

use super::cli::RunArgs;
use super::context::{Case, Context};
use super::options::{RunFormat, StoryFormat};
use super::played::Played;
use super::text::{self, Detail, Line, Page, Summary};
use super::{files, json, seeds};
use crate::adapters::interface::Backend;
use crate::analysis::backend::{Halt, Play};
use crate::model::clients;
use crate::model::exit::Exit;
use crate::model::file::{Found, has_extension};
use crate::model::record::Conclusion;
use crate::model::text::say::count;
use crate::output::results::{self, Format, RULES};
use crate::output::terminal;
use crate::output::terminal::style::{FAINT, paint};
use crate::output::terminal::timeline::Fold;
use crate::output::terminal::wrap::width;
use crate::running::cost::Costs;
use crate::running::pool::in_order;
use crate::running::progress;

/// Runs everything that the arguments name.
pub(super) fn run(context: &mut Context<'_>, args: &RunArgs, jobs: usize) -> Result<Exit, Halt> {
    let paths = files::or(&args.paths, context.folder);
    let found = files::find(&paths)?;
    if found.is_empty() {
        writeln!(context.err, "nothing ran: {}", files::nothing_in(&paths))?;
        return Ok(Exit::NothingRan);
    }
    let of_one_run =
        [(args.watch, "--watch"), (args.report.is_some(), "--report"), (args.history.is_some(), "--history")];
    let of_one_run =
        args.format.drawn().or(of_one_run.iter().find(|(given, _)| *given).map(|(_, option)| *option));
    if let Some(option) = of_one_run.filter(|_| found.len() > 1) {
        return Err(format!(
            "{option} shows one run: name one scenario, not the {} of these paths",
            found.len()
        )
        .into());
    }
    if args.twice && args.format.drawn().is_some() {
        return Err("--twice compares runs and draws none: leave out --twice or --format".to_owned().into());
    }
    args.report.iter().chain(&args.history).try_for_each(|file| files::writable(file))?;
    let stems = found.iter().filter_map(|file| file.path.file_stem());
    let mut teller = Teller {
        args,
        format: if let RunFormat::Told(format) = args.format { format } else { Format::Text },
        alone: found.len() == 1 && (!found[0].from_folder || args.paths.is_empty()) || of_one_run.is_some(),
        name_cells: stems.map(|stem| width(&stem.to_string_lossy())).max().unwrap_or(0),
        summary: Summary::new(args.verbose),
        cases: Vec::new(),
        played: BTreeMap::new(),
    };

    // Reading a file may unpack an image under a lock, which a worker process must not inherit.
    let cases: Vec<_> = found.iter().map(|file| (file, teller.load(context, file))).collect();

    // The name of a test and the costs of programs belong to this thread.
    let jobs = if found.len() == 1 || args.verbose || super::called::is_test() { 1 } else { jobs };
    let silent = context.silent();
    let work = |(file, loaded): (_, Result<(Case<'_>, bool), Halt>)| {
        (
            file,
            crate::running::cost::measured(args.verbose, || {
                let (case, twice) = loaded?;
                progress::shown((!args.quiet).then_some("playing"), || {
                    play(args, &mut silent(), &case, twice)
                })
            }),
        )
    };

    let began = crate::running::stop::now();
    let mut gravest = None;
    let mut left = found.len();
    let end = in_order(cases.into_iter(), jobs, work, |(file, (played, costs)): (&Found, _)| {
        let told = played.and_then(|played| teller.drill(context, &file.path, played, &costs));
        let told = told.map(Some).or_else(|halt| teller.halted(context, file, halt));
        let exit = match told.and_then(|exit| Ok(context.out.flush().map(|()| exit)?)) {
            Ok(exit) => exit,
            Err(halt) => return ControlFlow::Break(Err(halt)),
        };

        gravest = gravest.max(exit);
        if exit == Some(Exit::Interrupted) {
            teller.summary.not_judged = left;
            return ControlFlow::Break(Ok(()));
        }
        left -= 1;
        ControlFlow::Continue(())
    });
    end.break_value().transpose()?;
    teller.summary.real = began.elapsed();

    teller.finish(context, gravest.unwrap_or(Exit::NothingRan))
}

/// Plays the seeds of a drill. Returns the run to report.
fn play(args: &RunArgs, context: &mut Context<'_>, case: &Case<'_>, twice: bool) -> Result<Played, Halt> {
    let trace = args.report.is_some() || args.watch || args.format.drawn().is_some();
    let RunArgs { seed, seeds, .. } = *args;
    // The first of two runs can continue from the snapshot of the other seeds.
    let may_reuse = twice && seed.is_none() && (seeds.is_some() || case.demands.finding.is_some());
    let play = |context: &mut Context<'_>, seed| {
        let case = case.clone().with_seed(seed);
        context.play(&case, "run", &Play { trace, may_reuse, ..context.how(&case, seed) }, twice)
    };

    let began = crate::running::stop::now();
    let how = context.how(case, seeds.map(|seeds| seeds.from));
    let choice = match (&case.demands.finding, seeds) {
        _ if seed.is_some() => return play(context, seed),
        (Some(finding), _) => {
            context.guarded(case, "run", &how, || seeds::of_finding(case, finding.seeds, seeds, &how.stop))?
        }
        (None, Some(seeds)) => {
            context.guarded(case, "run", &how, || seeds::in_range(case, seeds, &how.stop))?
        }
        (None, None) => {
            let played = play(context, None)?;
            if played.fixed().is_none() || played.parted().is_some() {
                return Ok(played);
            }
            context.guarded(case, "run", &how, || seeds::with_known_defect(case, &how.stop))?
        }
    };

    let mut played = play(context, Some(choice.seed))?;
    played.seeds = choice.played;
    played.real_of_all_seeds = Some(began.elapsed());
    played.known_before = choice.known_before;
    if played.exit() == Exit::Pass {
        // Only a system that is not deterministic fails a seed and then passes it.
        if let Some(failure) = choice.failure {
            let seed = Some(choice.seed);
            if let Some(changed) = case.clone().with_seed(seed).drill.changed_files(&context.how(case, seed))
            {
                return Err(changed.into());
            }
            return Err(Halt::NotDeterministic(text::failed_once(choice.seed, &failure)));
        }
        played.outcome.record.basis.take_warnings(choice.warnings);
    }
    Ok(played)
}

/// Reports the drills in the order of their files.
struct Teller<'a, 'b> {
    args: &'a RunArgs,
    format: Format,
    /// Whether there is a single drill: it is reported in full.
    alone: bool,
    name_cells: usize,
    summary: Summary,
    /// For formats that need all results at once.
    cases: Vec<results::Case>,
    /// The back ends that have played a drill.
    played: BTreeMap<&'static str, &'b dyn Backend>,
}

impl<'b> Teller<'_, 'b> {
    /// Reads a file, and says whether it has to be played twice.
    fn load(&mut self, context: &Context<'b>, file: &Found) -> Result<(Case<'b>, bool), Halt> {
        let case = context.found_scenario(&file.path, file.from_folder)?;

        // One run of a seed is worth nothing if the next one differs. That is a property of the system, not of the file.
        let is_first = self.played.insert(case.backend.name(), case.backend).is_none();
        let twice = self.args.twice || is_first && case.backend.is_foreign();
        Ok((case, twice))
    }

    fn drill(
        &mut self,
        context: &mut Context<'b>,
        path: &Path,
        mut played: Played,
        costs: &Costs,
    ) -> Result<Exit, Halt> {
        let args = self.args;
        if args.twice {
            played.reproduce.push_str(" --twice");
        }
        if let (Some(to), Some(traced)) = (&args.report, &played.outcome.traced) {
            files::put(to, &traced.page(&played.summary(), None))?;
        }
        if let Some(to) = &args.history {
            if played.outcome.record.history.entries.is_empty()
                && played.outcome.record.reported_violation().is_none()
            {
                return Err(format!(
                    "{} has no clients that write and read: leave out --history",
                    path.display()
                )
                .into());
            }
            if played.outcome.record.history.entries.is_empty() {
                writeln!(context.err, "warning: --history has no operation to write to {}", to.display())?;
            }
            let text = if has_extension(to, "edn") { clients::edn } else { clients::json };
            files::put(to, &text(&played.outcome.record.history))?;
        }
        self.tell(context, &played)?;
        write!(context.err, "{}", text::costs::costs(costs))?;
        self.summary.add(&played);
        self.cases.push(played.case());
        Ok(played.exit())
    }

    fn tell(&self, context: &mut Context<'_>, played: &Played) -> Result<(), Halt> {
        let (args, cells, passed) = (self.args, terminal::cells(), played.exit() == Exit::Pass);
        let Context { out, err, stop, .. } = context;
        let page = |detail| Page { played, detail, cells };
        match (args.format, &played.outcome.traced) {
            (RunFormat::Drawn(drawing), Some(traced)) => {
                let (trace, legend) = traced.lanes();
                out.write_all(drawing.draw(trace, legend, &played.summary()).as_bytes())?;
                let said = format!("{}: {}; {}", played.head.name, played.verdict(), drawing.advice());
                writeln!(err, "{}", paint(FAINT, said))?;
            }
            (RunFormat::Told(_), Some(traced)) if args.watch => {
                writeln!(out, "{}", text::header(played, cells))?;
                let ((trace, legend), timeline) = (traced.lanes(), &played.outcome.record.story);
                let fold = if args.verbose { Fold::Never } else { Fold::USUAL };
                let run = terminal::Run { trace, legend, timeline, fold, cells };
                if let Some(at_us) = terminal::play(&run, args.speed, &stop.flag(), *out, *err)? {
                    return Err(Halt::Stopped(at_us));
                }
                write!(out, "{}", page(Detail::Seen))?;
            }
            (RunFormat::Told(Format::Json), _) => writeln!(out, "{}", json::run(played))?,
            (RunFormat::Told(Format::Text), _) => {
                // When all of many seeds pass, there is nothing else to say.
                let all_pass = args.seeds.filter(|_| passed);
                let in_full = (self.alone || args.verbose) && !args.quiet && all_pass.is_none();
                if let Some(seeds) = args.seeds.filter(|_| !passed && !played.is_stale()) {
                    writeln!(
                        out,
                        "  {} is the first of the seeds {seeds} that fails",
                        played.outcome.record.seed
                    )?;
                }
                if in_full {
                    let has_passed = played.conclusion == Conclusion::Pass && played.outcome.wording.is_stack;
                    let is_brief = has_passed || played.has_self_contained_failure();
                    let detail = match args.verbose {
                        true => Detail::Whole,
                        false if is_brief => Detail::Brief,
                        false => Detail::Folded,
                    };
                    write!(out, "{}", page(detail))?;
                } else if !(passed && args.quiet && !self.alone) {
                    write!(out, "{}", Line { played, name_cells: self.name_cells })?;
                    if let Some(seeds) = all_pass {
                        let result = if played.is_known() { "no other failure" } else { "all pass" };
                        writeln!(
                            out,
                            "    {} seed{} played, from {} on: {result}",
                            count(played.seeds),
                            if played.seeds == 1 { "" } else { "s" },
                            seeds.from
                        )?;
                    }
                    // A mistyped name would pass for ever.
                    for fault in played.outcome.wording.idle_faults().filter(|_| passed) {
                        let seed = all_pass.map_or_else(String::new, |_| {
                            format!(" with seed {}", played.outcome.record.seed)
                        });
                        writeln!(out, "    {} had no effect{seed}: {fault}", paint(FAINT, "!"))?;
                    }
                    if !passed || self.alone {
                        write!(out, "{}", page(if passed { Detail::Basis } else { Detail::Verdict }))?;
                    }
                }
                if !self.alone && (in_full || !passed) {
                    writeln!(out)?;
                }
            }
            (RunFormat::Told(Format::Junit | Format::Sarif | Format::Github) | RunFormat::Drawn(_), _) => {}
        }
        Ok(text::void(played).map_or(Ok(()), |void| write!(err, "{void}"))?)
    }

    /// Reports a file that has no result. It has no exit code if it was skipped.
    fn halted(&mut self, context: &mut Context<'_>, file: &Found, halt: Halt) -> Result<Option<Exit>, Halt> {
        let (path, reasons) = (&file.path, halt.reasons());
        let (counted, case) = match &halt {
            Halt::Beyond(problems) if file.from_folder => {
                self.summary.skipped += 1;
                self.cases.push(results::skipped(path, problems));
                if self.format == Format::Json {
                    context.not_run(path, "skipped", Exit::Pass, &reasons)?;
                } else if self.format == Format::Text && !self.args.quiet {
                    let text = format!("  - {}  skipped: {}", path.display(), reasons[0]);
                    writeln!(context.out, "{}", paint(FAINT, text))?;
                }
                return Ok(None);
            }
            Halt::Beyond(problems) | Halt::Invalid(problems) => {
                (&mut self.summary.invalid, results::invalid(path, problems))
            }
            Halt::Stopped(_) => {
                (&mut self.summary.not_judged, results::broke(path, "interrupted", reasons.join("; "), None))
            }
            Halt::Usage(_) | Halt::Artifact(_) => (
                &mut self.summary.invalid,
                results::broke(path, "invalid_scenario", reasons.join("; "), None),
            ),
            Halt::NotDeterministic(_) | Halt::Internal(_) | Halt::Output(_) => {
                (&mut self.summary.failed, results::broke(path, "internal", reasons.join("; "), None))
            }
        };
        *counted += 1;
        self.cases.push(case);
        match self.args.format {
            RunFormat::Told(Format::Json) => context.halted(path, halt, StoryFormat::Json).map(Some),
            RunFormat::Told(Format::Text) => context.halted(path, halt, StoryFormat::Text).map(Some),
            // Standard output is for the format alone.
            RunFormat::Told(Format::Junit | Format::Sarif | Format::Github) | RunFormat::Drawn(_) => {
                write!(context.err, "{}", text::halted(&halt))?;
                Ok(Some(halt.exit()))
            }
        }
    }

    fn finish(mut self, context: &mut Context<'b>, exit: Exit) -> Result<Exit, Halt> {
        if !self.alone && self.format == Format::Text {
            write!(context.out, "{}{}", if self.args.quiet { "" } else { "\n" }, self.summary)?;
        }
        if self.played.is_empty() {
            self.played.insert("", context.default_backend());
        }
        let rules = results::distinct(
            self.played.values().flat_map(|backend| backend.rules()).chain(RULES).chain([results::WARNING]),
        );
        text::publish(self.format, &results::of_run(exit, rules, self.cases), context.out, context.err)?;
        Ok(exit)
    }
}
