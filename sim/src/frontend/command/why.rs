//! `why`: when a failure became inevitable.

use std::cell::RefCell;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, value_parser};
use firedrill_world::Instant;
use serde_json::json;

use super::context::Context;
use super::options::{StoryFormat, cores, jobs};
use super::pace::Meter;
use super::seeds::single_run;
use super::{files, text};
use crate::analysis::backend::{Halt, Play};
use crate::analysis::why::{Effort, Replay, Run, Why};
use crate::model::exit::Exit;
use crate::model::record::Conclusion;
use crate::model::text::say::span;
use crate::output::terminal;
use crate::output::terminal::why::told;
use crate::running::drill::Branch;
use crate::running::stop::now;

/// Moments and futures, by default and for drills that are too slow for that.
const EFFORTS: [(u16, u16); 3] = [(40, 50), (8, 40), (4, 30)];
/// About how many more moments it takes to close in on the jumps of a drill.
const MOMENTS_OF_SEARCH: u32 = 30;
/// The nominal cost that the default effort stays within, if it can. A search may take twice as much.
const PATIENCE: Duration = Duration::from_secs(180);
/// The curves of programs rarely fit into that, and which steps they need is known long before.
const BUDGET_OF_PROGRAMS: Duration = Duration::from_secs(100);
/// A search that takes longer says so before it begins.
const TAKES_ITS_TIME: Duration = Duration::from_secs(10);

/// How closely `why` looks, and where its answer goes.
#[derive(Debug, Clone, Args)]
pub struct SearchArgs {
    /// Number of moments to branch from in the first pass [default: 40, fewer for a slow drill]
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(2..=1_000))]
    pub moments: Option<u16>,
    /// Alternative futures to simulate from each moment; more detect smaller effects [default: 50, fewer for a slow drill]
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(20..=2_000))]
    pub futures: Option<u16>,
    /// Also write an HTML report that plots the failure rate over time
    #[arg(long, value_name = "FILE")]
    pub report: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t = StoryFormat::Text)]
    pub format: StoryFormat,
    /// Simulations to run in parallel, at most 1,024 [default: the number of cores]
    #[arg(long, short, value_name = "N", value_parser = jobs, allow_negative_numbers = true)]
    pub jobs: Option<u16>,
}

impl SearchArgs {
    /// Finds the answer for the run of a drill with this path and seed, and prints it. `None` if the run passed.
    ///
    /// # Errors
    /// What cannot be written.
    pub fn answer(
        &self,
        drill: &dyn Replay,
        original: &Run,
        (path, seed): (&str, u64),
        out: &mut dyn Write,
        err: &mut dyn Write,
    ) -> io::Result<Option<Why>> {
        let why = if original.has_failed() {
            crate::analysis::why::why(
                drill,
                original,
                self.effort(self.time_of_future(drill), PATIENCE / 2, err)?,
            )
        } else {
            None
        };
        self.tell(why.as_ref(), (path, seed), out, err).map(|()| why)
    }

    fn tell(
        &self,
        why: Option<&Why>,
        (path, seed): (&str, u64),
        out: &mut dyn Write,
        err: &mut dyn Write,
    ) -> io::Result<()> {
        match (self.format, why) {
            (StoryFormat::Json, _) => writeln!(out, "{}", json!({ "path": path, "seed": seed, "why": why }))?,
            (StoryFormat::Text, Some(why)) => {
                write!(out, "{path}, seed {seed}\n\n{}", told(why, terminal::cells()))?
            }
            (StoryFormat::Text, None) => writeln!(
                err,
                "{path} passes with seed {seed}: there is no failure to look into. Use all options of the run that failed, or \
                 look for a failing seed with `run --seeds 0..100`"
            )?,
        }
        Ok(())
    }

    fn tell_nothing(
        &self,
        (path, seed): (&str, u64),
        conclusion: Conclusion,
        out: &mut dyn Write,
        err: &mut dyn Write,
    ) -> io::Result<()> {
        match self.format {
            StoryFormat::Json => self.tell(None, (path, seed), out, err),
            StoryFormat::Text => writeln!(
                err,
                "{path} is {} with seed {seed}: there is no failure to look into. `run` says what was not checked",
                conclusion.label()
            ),
        }
    }

    /// The real time that one more future adds, with all jobs at work.
    fn time_of_future(&self, drill: &dyn Replay) -> Duration {
        let began = now();
        drill.play(Branch { at: Instant::ZERO, future: 0, varies_steps_until: None }, false);
        began.elapsed() / u32::try_from(self.jobs.map_or_else(cores, usize::from).min(cores())).unwrap_or(1)
    }

    /// What was asked for, or as much as there is time for if `each` future takes this long.
    fn effort(&self, each: Duration, patience: Duration, err: &mut dyn Write) -> io::Result<Effort> {
        let jobs = self.jobs.map_or_else(cores, usize::from);
        let takes = |(moments, futures): (u16, u16)| {
            each * (u32::from(moments) + MOMENTS_OF_SEARCH) * u32::from(futures)
        };
        let efforts = EFFORTS
            .map(|(moments, futures)| (self.moments.unwrap_or(moments), self.futures.unwrap_or(futures)));
        let [.., least] = efforts;
        let effort @ (moments, futures) =
            efforts.into_iter().find(|effort| takes(*effort) <= patience).unwrap_or(least);
        if takes(effort) >= TAKES_ITS_TIME {
            let cut = if takes(effort) > patience * 2 { ", unless --budget ends it first" } else { "" };
            let takes = span(Duration::from_secs(takes(effort).as_secs()));
            writeln!(
                err,
                "  … with --moments {moments} --futures {futures} this takes about {takes}{cut}; a shrunk drill is faster"
            )?;
        }
        Ok(Effort { moments: moments.into(), futures: futures.into(), jobs })
    }
}

/// Plays futures of a drill that fails, and reports what they show. Ends as `run` would, and with 4 for a drill that passes.
pub(super) fn why(
    context: &mut Context<'_>,
    file: &Path,
    seed: Option<u64>,
    args: &SearchArgs,
    budget: Option<Duration>,
) -> Result<Exit, Halt> {
    let case = single_run(context, file, seed)?;
    args.report.iter().try_for_each(|to| files::writable(to))?;
    // Whoever names an effort wants the same answer on every machine.
    let usual = if case.drill.inspected().is_some() { BUDGET_OF_PROGRAMS } else { PATIENCE * 2 };
    let work = (budget.is_none() && args.moments.is_none() && args.futures.is_none()).then_some(usual);
    let stop = context.stop.within(budget);
    let how = Play { trace: true, may_reuse: true, stop: stop.clone(), ..context.how(&case, seed) };
    let played = match context.play_steady(&case, "why", &how) {
        Err(Halt::Stopped(_)) if !context.stop.is_due() => {
            writeln!(
                context.err,
                "there is no answer: the drill itself takes longer than --budget; raise that"
            )?;
            return Ok(Exit::NothingRan);
        }
        played => played?,
    };
    if let Some(void) = text::void(&played) {
        write!(context.err, "{void}")?;
        return Ok(played.exit());
    }
    // The futures of a run that has only missed a check, or the trigger of its finding, would all be blamed for that.
    if played.outcome.record.gap().is_some() || played.is_stale() {
        args.tell_nothing(
            (&file.to_string_lossy(), played.outcome.record.seed),
            played.conclusion,
            context.out,
            context.err,
        )?;
        return Ok(Exit::NothingRan);
    }
    if let Some(fixed) = played.fixed() {
        writeln!(context.err, "{}: {fixed}", played.conclusion.label())?;
        if args.format == StoryFormat::Text {
            return Ok(Exit::NothingRan);
        }
    } else if played.is_known() {
        writeln!(
            context.err,
            "note: the verdict is {}, since `fails` names this failure",
            played.conclusion.label()
        )?;
    }

    let Some(traced) = &played.outcome.traced else { return Ok(Exit::NothingRan) };
    let (drill, original) = traced.futures(&stop);
    let patience = budget.or(work).map_or(PATIENCE, |budget| budget / 2);
    let needs = drill.needs();
    let why = match original.has_failed() {
        true => {
            let cost = played.outcome.record.cost.drill;
            let each = if budget.is_some() { args.time_of_future(&*drill) } else { cost };
            let effort = args.effort(each, patience, context.err)?;
            let futures_max = work.map_or(u128::MAX, |work| work.as_micros() / cost.as_micros().max(1));
            let futures_max = usize::try_from(futures_max).unwrap_or(usize::MAX);

            let meter = RefCell::new((Meter::new("futures", 0, false, false), &mut *context.err));
            let progress = |futures: usize| {
                let (meter, err) = &mut *meter.borrow_mut();
                meter.tell(futures as u64, 0, *err);
            };
            let why = crate::analysis::why::until(
                &*drill,
                (&original, needs),
                effort,
                (futures_max, &stop),
                &progress,
            );
            meter.borrow().0.clear();
            why
        }
        false => None,
    };
    args.tell(why.as_ref(), (&file.to_string_lossy(), played.outcome.record.seed), context.out, context.err)?;
    let Some(why) = why else { return Ok(Exit::NothingRan) };
    if let Some(to) = &args.report {
        files::put(to, &traced.page(&played.summary(), Some(why)))?;
        writeln!(context.err, "wrote {}", to.display())?;
    }
    Ok(if context.stop.is_due() { Exit::Interrupted } else { played.exit() })
}
