//! Plays, shrinks and shows one drill.

use std::collections::BTreeSet;

use super::outcome::Outcome;
use crate::analysis::shrink::{self, Ended, ShrinkLimits, Smallest, Task, search};
use crate::frontend::command;
use crate::model::file::Report;
use crate::model::outcome::Failure;
use crate::model::record::{Drawing, Record};
use crate::model::scenario::DrillSpec;
use crate::output::page;
use crate::running::drill::{Driver as _, Options, Parting, Unplayed, parting};
use crate::running::pool::Pool;
use crate::running::stop::Stop;
use crate::running::system::System;

/// Plays a scenario.
///
/// # Errors
/// A [`Report`] when the system cannot read its configuration, or when the run fails after the simulation could not do something.
pub fn run_drill<S: System>(system: &S, scenario: &DrillSpec, options: Options) -> Result<Outcome, Report> {
    play(system, scenario, options).map(Outcome::from)
}

fn play<S: System>(system: &S, scenario: &DrillSpec, options: Options) -> Result<Record, Report> {
    match system.judge(scenario, options, &Stop::default()) {
        Ok(Record { void: Some(report), .. }) | Err(Unplayed::Invalid(report)) => Err(report),
        Ok(record) => Ok(record),
        Err(Unplayed::Stopped(_)) => unreachable!("nothing stops this run"),
    }
}

/// Plays a scenario twice. The outcome, or where the two runs part.
///
/// # Errors
/// A [`Report`] when the system cannot read its configuration.
pub fn run_drill_twice<S: System>(
    system: &S,
    scenario: &DrillSpec,
    options: Options,
) -> Result<Result<Outcome, Parting>, Report> {
    let marked = Options { marks: true, ..options };
    let one = play(system, scenario, marked)?;
    let other = play(system, scenario, marked)?;
    Ok(parting(scenario, &one, &other).map_or(Ok(one.into()), Err))
}

/// The smallest drill that was found.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct ShrunkDrill {
    /// The drill; its seed is the one it fails under.
    pub scenario: DrillSpec,
    /// How it fails.
    pub outcome: Outcome,
    /// Runs that it took.
    pub runs: u64,
    /// Whether the search came to its end, and no limit cut it short.
    pub finished: bool,
}

/// Makes a drill that fails with `failure` smaller, within these limits, and keeps the identity of that failure. None when it does not fail so.
///
/// # Errors
/// A [`Report`] when the system cannot read its configuration.
pub fn shrink_drill<S: System>(
    system: &S,
    scenario: &DrillSpec,
    failure: &Failure,
    options: Options,
    limits: ShrinkLimits,
) -> Result<Option<ShrunkDrill>, Report> {
    let stop = Stop::default().within(limits.budget);
    let task = Task {
        known: Some(failure),
        options,
        limits,
        stop: &stop,
        anchor_until: None,
        abort: &Stop::default(),
    };
    match search(&Pool::new(system.clone(), 1), scenario, &task, &mut |_, _| ()) {
        Ok(smallest) => Ok(smallest.map(|Smallest { scenario, record, runs, ended }| ShrunkDrill {
            scenario,
            outcome: record.into(),
            runs,
            finished: ended == Ended::Minimal,
        })),
        Err(Unplayed::Invalid(report)) => Err(report),
        Err(Unplayed::Stopped(_)) => unreachable!("the first run of a known failure is not stopped"),
    }
}

/// Which expectations were missed that had begun to count, by what they are about.
pub fn missed_expectations(scenario: &DrillSpec, outcome: &Outcome) -> BTreeSet<String> {
    shrink::missed_subjects(scenario, &outcome.checks())
}

/// Whether a drill fails for the same reason as another did, which missed these expectations.
pub fn is_same_failure(
    scenario: &DrillSpec,
    outcome: &Outcome,
    failure: &Failure,
    before: &BTreeSet<String>,
) -> bool {
    shrink::has_failure(scenario, &outcome.checks(), failure, before)
}

/// The page of a run that was played with [`Options::story`] and [`Options::trace`]. `reproduce` is the command that shows it again.
pub fn of_drill(scenario: &DrillSpec, outcome: &Outcome, reproduce: &str) -> String {
    let record = outcome.record_to_show(scenario);
    let summary = command::summary_of(scenario, record.clone(), reproduce);
    page::of_system(scenario, &record, &summary, None, None)
}

/// Such a run for another tool.
pub fn export(drawing: Drawing, scenario: &DrillSpec, outcome: &Outcome) -> String {
    let record = outcome.record_to_show(scenario);
    let trace = page::trace_of(scenario, &record);
    drawing.draw(&trace, &page::legend(), &command::summary_of(scenario, record, ""))
}

/// The story of a run and its verdict. Long ones are shortened unless `is_verbose`.
pub fn story(scenario: &DrillSpec, outcome: &Outcome, is_verbose: bool) -> String {
    command::story_of(scenario, outcome.record_to_show(scenario), is_verbose)
}
