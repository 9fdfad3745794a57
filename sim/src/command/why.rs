//! `why`: when a failure became inevitable. [`SearchArgs`] serves our own cluster's command, too.

use std::io::{self, Write};
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, value_parser};
use firedrill_world::{Instant, micros};
use serde_json::json;

use super::explain::explanation;
use super::options::{StoryFormat, cores, jobs};
use super::refused::Refused;
use super::run::{again, exit};
use super::text::{now, path};
use crate::clients::{Call, Operation};
use crate::drill::{self, Branch, Options, Outcome, run_twice, words};
use crate::exit::Exit;
use crate::scenario::Scenario;
use crate::system::{Apart, System};
use crate::terminal::style::span;
use crate::why::{Effort, Event, EventKind, Replay, Run, Why, told};
use crate::{page, terminal};

/// Moments and futures, by default and for drills that are too slow for that.
const EFFORTS: [(u16, u16); 3] = [(40, 50), (8, 40), (4, 30)];
/// About how many more moments it takes to close in on the jumps of a drill.
const MOMENTS_OF_SEARCH: u32 = 30;
/// How long people wait for an answer, unless they ask for more.
const PATIENCE: Duration = Duration::from_secs(90);
/// A search that takes longer says so before it begins.
const TAKES_ITS_TIME: Duration = Duration::from_secs(10);

/// How closely `why` looks, and where its answer goes.
#[derive(Debug, Clone, Args)]
pub struct SearchArgs {
    /// Moments to branch from, before closing in on jumps [default: 40, fewer for a slow drill]
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(2..=1_000))]
    pub moments: Option<u16>,
    /// Futures to play from each moment; more of them find smaller jumps [default: 50, fewer for a slow drill]
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(20..=2_000))]
    pub futures: Option<u16>,
    /// Also draw the run as a page, with the chance of failure above the lanes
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
            crate::why::why(drill, original, self.effort(drill, err)?)
        } else {
            None
        };
        match (self.format, &why) {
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
        Ok(why)
    }

    /// What was asked for, or as much as one future says that there is time for.
    fn effort(&self, drill: &dyn Replay, err: &mut dyn Write) -> io::Result<Effort> {
        let jobs = self.jobs.map_or_else(cores, usize::from);
        let began = now();
        drill.play(Branch { at: Instant::ZERO, future: 0, varies_steps_until: None }, false);
        let each = began.elapsed() / u32::try_from(jobs.min(cores())).unwrap_or(1);
        let takes = |(moments, futures): (u16, u16)| {
            each * (u32::from(moments) + MOMENTS_OF_SEARCH) * u32::from(futures)
        };
        let efforts = EFFORTS
            .map(|(moments, futures)| (self.moments.unwrap_or(moments), self.futures.unwrap_or(futures)));
        let [.., least] = efforts;
        let effort @ (moments, futures) =
            efforts.into_iter().find(|effort| takes(*effort) <= PATIENCE).unwrap_or(least);
        if takes(effort) >= TAKES_ITS_TIME {
            let takes = span(Duration::from_secs(takes(effort).as_secs()));
            writeln!(
                err,
                "  … with --moments {moments} --futures {futures} this takes about {takes}; a shrunk drill is faster"
            )?;
        }
        Ok(Effort { moments: moments.into(), futures: futures.into(), jobs })
    }
}

pub(super) fn why<S: System>(
    system: &S,
    scenario: &Scenario,
    seed: Option<u64>,
    args: &SearchArgs,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<Exit, Refused> {
    // Futures mean nothing unless the past repeats.
    let outcome = run_twice(system, scenario, Options { seed, ..Options::TOLD })??;
    let drill = Drill { system, scenario, seed };
    let Some(why) =
        args.answer(&drill, &drill.run(&outcome, true), (path(scenario), outcome.seed), out, err)?
    else {
        return Ok(Exit::NothingRan);
    };
    if let Some(file) = &args.report {
        let why = explanation(scenario, &outcome, why);
        let page = page::of_failure(scenario, &outcome, &again(scenario, outcome.seed), &why);
        std::fs::write(file, page).map_err(|error| Refused::File(file.clone(), error))?;
    }
    Ok(exit(scenario, &outcome))
}

struct Drill<'a, S> {
    system: &'a S,
    scenario: &'a Scenario,
    seed: Option<u64>,
}

impl<S: System> Drill<'_, S> {
    fn step(&self, ix: usize) -> String {
        format!("step {} ({})", ix + 1, words::step(self.scenario, &self.scenario.steps[ix]))
    }

    fn run(&self, outcome: &Outcome, story: bool) -> Run {
        let unfired: Vec<String> = outcome.unfired.iter().map(|ix| self.step(*ix)).collect();
        let unfired = (&unfired[..], micros(self.scenario.time_limit));
        let run = Run::new(outcome.violation.as_ref(), &outcome.expectations, unfired, &outcome.changes);
        if !story {
            return run;
        }
        let call = |Operation { client, host, call, asked, .. }: &Operation| {
            let does = match call {
                Call::Write(key, value) => format!("writes {value} to key {key}"),
                Call::Read(key) => format!("reads key {key}"),
            };
            let text = format!("client {client} {does} on {}", self.scenario.name_of(*host));
            Event { at_us: asked.as_micros(), kind: EventKind::Client, text }
        };
        let inputs = outcome.marks.iter().filter_map(|mark| mark.untold(self.scenario));
        let inputs = inputs.map(|(at, text)| Event { at_us: at.as_micros(), kind: EventKind::Input, text });
        run.with_story(
            &outcome.firings,
            &outcome.story,
            &page::trace_of(self.scenario, outcome),
            outcome.history.iter().map(call).chain(inputs).collect(),
        )
    }
}

impl<S: System> Replay for Drill<'_, S> {
    fn steps(&self) -> Vec<String> {
        (0..self.scenario.steps.len()).map(|ix| self.step(ix)).collect()
    }

    fn play(&self, branch: Branch, story: bool) -> Option<Run> {
        let options =
            Options { seed: self.seed, story, trace: story, branch: Some(branch), ..Options::default() };
        Some(self.run(&drill::run(self.system, self.scenario, options).ok()?, story))
    }

    fn apart(&self) -> Option<Apart> {
        S::apart()
    }
}
