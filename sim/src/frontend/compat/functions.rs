//! The released functions that take or return a [`Scenario`] or a [`Vocabulary`].

use std::collections::BTreeSet;

use super::scenario::{Scenario, dialect};
use crate::analysis::shrink::{self, ShrinkLimits};
use crate::analysis::steer::Corpus;
use crate::frontend::command;
use crate::frontend::library::campaign::{Limits, Played};
use crate::frontend::library::{Outcome, ShrunkDrill};
use crate::model::file::Report;
use crate::model::outcome::Failure;
use crate::model::record::Drawing;
use crate::model::scenario::{DrillSpec, Vocabulary};
use crate::model::schema::schema_of;
use crate::model::seeds::Seeds;
use crate::output::page;
use crate::running::drill::{self, Options, Parting};
use crate::running::fuzz;
use crate::running::system::System;

/// [`drill::run_drill`] for a [`Scenario`].
///
/// # Errors
/// The same as there.
#[deprecated(since = "0.1.3", note = "use `drill::run_drill`")]
pub fn run<S: System>(system: &S, scenario: &Scenario, options: Options) -> Result<Outcome, Report> {
    drill::run_drill(system, &scenario.into(), options)
}

/// [`drill::run_drill_twice`] for a [`Scenario`].
///
/// # Errors
/// The same as there.
#[deprecated(since = "0.1.3", note = "use `drill::run_drill_twice`")]
pub fn run_twice<S: System>(
    system: &S,
    scenario: &Scenario,
    options: Options,
) -> Result<Result<Outcome, Parting>, Report> {
    drill::run_drill_twice(system, &scenario.into(), options)
}

/// [`drill::check_drill`] for a [`Scenario`].
///
/// # Errors
/// The same as there.
#[deprecated(since = "0.1.3", note = "use `drill::check_drill`")]
pub fn check<S: System>(scenario: &Scenario) -> Result<(), Report> {
    drill::check_drill::<S>(&scenario.into())
}

impl Outcome {
    /// [`Outcome::is_as_specified`] for a [`Scenario`].
    #[deprecated(since = "0.1.3", note = "use `Outcome::is_as_specified`")]
    pub fn is_as_told(&self, scenario: &Scenario) -> bool {
        self.is_as_specified(&scenario.into())
    }
}

/// [`fuzz::draw_drill`] for a [`Scenario`].
#[deprecated(since = "0.1.3", note = "use `fuzz::draw_drill`")]
pub fn draw(seed: u64, words: &Vocabulary, like: Option<&Scenario>) -> Scenario {
    let like = like.map(DrillSpec::from);
    Scenario::from(&fuzz::draw_drill(seed, &dialect(words), like.as_ref()))
}

/// [`fuzz::run_campaign`] for a [`Scenario`].
#[deprecated(since = "0.1.3", note = "use `fuzz::run_campaign`")]
pub fn campaign<S: System>(system: &S, seeds: Seeds, like: Option<&Scenario>, limits: Limits) -> Played {
    fuzz::run_campaign(system, seeds, like.map(DrillSpec::from).as_ref(), limits)
}

/// [`fuzz::run_campaign_with`] for a [`Scenario`].
#[deprecated(since = "0.1.3", note = "use `fuzz::run_campaign_with`")]
pub fn campaign_with<S: System>(
    system: &S,
    seeds: Seeds,
    like: Option<&Scenario>,
    limits: Limits,
    corpus: &Corpus<Scenario>,
) -> Played {
    let like = like.map(DrillSpec::from);
    corpus.lend_as(|corpus| fuzz::run_campaign_with(system, seeds, like.as_ref(), limits, corpus))
}

/// The smallest drill that was found.
#[derive(Debug, Clone)]
#[deprecated(since = "0.1.3", note = "use `shrink::ShrunkDrill`")]
pub struct Shrunk {
    /// The drill; its seed is the one it fails under.
    pub scenario: Scenario,
    /// How it fails.
    pub outcome: Outcome,
    /// Runs that it took.
    pub runs: u64,
    /// Whether the search came to its end, and no limit cut it short.
    pub finished: bool,
}

/// [`shrink::shrink_drill`] for a [`Scenario`].
///
/// # Errors
/// The same as there.
#[deprecated(since = "0.1.3", note = "use `shrink::shrink_drill`")]
pub fn shrink<S: System>(
    system: &S,
    scenario: &Scenario,
    failure: &Failure,
    options: Options,
    limits: ShrinkLimits,
) -> Result<Option<Shrunk>, Report> {
    let shrunk = shrink::shrink_drill(system, &scenario.into(), failure, options, limits)?;
    Ok(shrunk.map(|ShrunkDrill { scenario, outcome, runs, finished }| Shrunk {
        scenario: Scenario::from(&scenario),
        outcome,
        runs,
        finished,
    }))
}

/// [`shrink::missed_expectations`] for a [`Scenario`].
#[deprecated(since = "0.1.3", note = "use `shrink::missed_expectations`")]
pub fn missed(scenario: &Scenario, outcome: &Outcome) -> BTreeSet<String> {
    shrink::missed_expectations(&scenario.into(), outcome)
}

/// [`shrink::is_same_failure`] for a [`Scenario`].
#[deprecated(since = "0.1.3", note = "use `shrink::is_same_failure`")]
pub fn fails_alike(
    scenario: &Scenario,
    outcome: &Outcome,
    failure: &Failure,
    before: &BTreeSet<String>,
) -> bool {
    shrink::is_same_failure(&scenario.into(), outcome, failure, before)
}

/// [`page::of_drill`] for a [`Scenario`].
#[deprecated(since = "0.1.3", note = "use `page::of_drill`")]
pub fn of_run(scenario: &Scenario, outcome: &Outcome, reproduce: &str) -> String {
    page::of_drill(&scenario.into(), outcome, reproduce)
}

/// [`page::export`] for a [`Scenario`].
#[deprecated(since = "0.1.3", note = "use `page::export`")]
pub fn draw_page(drawing: Drawing, scenario: &Scenario, outcome: &Outcome) -> String {
    page::export(drawing, &scenario.into(), outcome)
}

/// [`command::story`] for a [`Scenario`].
#[deprecated(since = "0.1.3", note = "use `command::story`")]
pub fn told(scenario: &Scenario, outcome: &Outcome, is_verbose: bool) -> String {
    command::story(&scenario.into(), outcome, is_verbose)
}

/// [`schema_of`] for a [`Vocabulary`].
#[deprecated(since = "0.1.3", note = "use `schema_of`")]
pub fn schema(words: &Vocabulary) -> serde_json::Value {
    schema_of(&dialect(words))
}
