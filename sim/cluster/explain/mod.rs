//! The story of a drill: what was running, what broke, who believed what, which rule that violates, and how it came to
//! this.
//!
//! [`explain`] runs a scenario once more with a recorder, which notes what nodes saw and takes a snapshot of every node at the moment of a failure. From that it builds a [`Story`],
//! which is plain data; the renderer decides about columns and colours.
//!
//! Invariants: the story changes nothing (the run has the same digest as without it); it names the failure that
//! [`Outcome::failure`] names; everything in it happened in the run or is written in src/core/spec/gossip.md.
//!
//! Absent: guesses. If the notes do not show why something happened, the story does not say why.

mod acts;
mod beliefs;
mod calls;
mod chain;
mod names;
mod netting;
mod recorder;
mod topics;
mod trouble;

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Serialize;

pub use self::acts::Act;
pub use self::beliefs::{About, Belief, Held, NodeState, Says, Topic};
use self::names::Names;
use self::recorder::Recorder;
pub use self::trouble::{Broken, Deadline, Trouble};
use crate::drill::{self, RecordedRun, RunError, RunOptions, words};
use crate::outcome::{Entry, Outcome, Verdict};
use crate::scenario::Scenario;
use crate::scenario::model::Host;

/// The story of a drill.
#[derive(Debug, Clone, Serialize)]
pub struct Story {
    /// What was up.
    pub cast: Cast,
    /// How it ended.
    pub verdict: Verdict,
    /// What was done to the cluster, in order, and what nodes saw of it.
    pub acts: Vec<Act>,
    /// What failed; `None` when nothing did.
    pub trouble: Option<Trouble>,
    /// Other failures, in a sentence each.
    pub also: Vec<String>,
    /// The rule of the protocol that was broken, if an oracle says so; a failed expectation may break none.
    pub rule: Option<Broken>,
    /// What the nodes believed when it failed; `None` when there was no such moment.
    pub beliefs: Option<Beliefs>,
    /// How it came to this: the last that concerns the nodes of the failure, in order, the failure at the end.
    pub chain: Vec<Entry>,
}

/// What was up.
#[derive(Debug, Clone, Serialize)]
pub struct Cast {
    /// The scenario's name.
    pub scenario: String,
    /// The path it was read from.
    pub path: String,
    /// Its own words.
    pub about: String,
    /// The seed that was used.
    pub seed: u64,
    /// `event` or `turmoil`.
    pub engine: &'static str,
    /// `fast` or `full` on the event engine.
    pub wire: Option<&'static str>,
    /// Guards of the protocol that were turned off.
    pub guards_off: Vec<&'static str>,
    /// The hosts, in the order of the file.
    pub nodes: Vec<String>,
    /// Push intervals in use, in milliseconds, ascending.
    pub push_interval_ms: Vec<u64>,
    /// Suspicion timeouts in use, in milliseconds, ascending.
    pub suspicion_timeout_ms: Vec<u64>,
    /// Hosts whose settings differ from the first host's, in words.
    pub odd: Vec<String>,
}

/// What the nodes believed at one moment.
#[derive(Debug, Clone, Serialize)]
pub struct Beliefs {
    /// When, in microseconds of the run.
    pub at_us: u64,
    /// Each node, in the order of the file.
    pub nodes: Vec<Belief>,
    /// What clients added to each counter.
    pub added: BTreeMap<String, u64>,
    /// The same by subject, those who say the same together.
    pub topics: Vec<Topic>,
}

/// Runs a scenario and tells its story.
///
/// # Errors
/// As [`drill::run`]: there is no story of a run that did not end.
pub fn explain(scenario: &Scenario, options: &RunOptions) -> Result<(Story, Outcome), RunError> {
    let (story, run) = play(scenario, options)?;
    Ok((story, run.into_outcome(scenario)))
}

/// The same with the record of the run.
pub(crate) fn play(scenario: &Scenario, options: &RunOptions) -> Result<(Story, RecordedRun), RunError> {
    let mut recorder = Recorder::new(scenario);
    let run = drill::play(scenario, options, Some(&mut recorder))?;
    Ok((tell(scenario, options, &recorder, &run), run))
}

fn tell(scenario: &Scenario, options: &RunOptions, recorder: &Recorder<'_>, run: &RecordedRun) -> Story {
    let names = Names::new(scenario, recorder);
    let (trouble, also) = trouble::find(scenario, recorder, run);
    let picture = trouble.as_ref().and_then(|trouble| recorder.picture(trouble.moment()));
    let concern = trouble.as_ref().map(|trouble| trouble::concern(scenario, trouble, picture));
    let beliefs = picture.zip(concern.as_ref()).map(|(picture, concern)| Beliefs {
        at_us: picture.at.as_micros(),
        nodes: picture.nodes.clone(),
        added: picture.added.clone(),
        topics: topics::of(picture, concern, &names),
    });
    let chain = match (&trouble, &concern) {
        (Some(trouble), Some(concern)) => chain::of(recorder, picture, trouble, concern, &names),
        _ => Vec::new(),
    };
    let until = trouble.as_ref().and_then(Trouble::at_us);
    let acts = acts::of(recorder, &run.record.firings, until);
    Story {
        cast: cast(scenario, options, run),
        verdict: run.record.reported_verdict(),
        acts,
        trouble,
        also,
        rule: trouble::rule(recorder, &run.record),
        beliefs,
        chain,
    }
}

fn cast(scenario: &Scenario, options: &RunOptions, run: &RecordedRun) -> Cast {
    let distinct = |pick: fn(&firedrill_core::config::ClusterConfig) -> u64| {
        let mut values: Vec<_> = scenario.hosts.iter().map(|host| pick(&host.config)).collect();
        values.sort_unstable();
        values.dedup();
        values
    };
    Cast {
        scenario: scenario.name.clone(),
        path: scenario.path().to_owned(),
        about: scenario.about.clone(),
        seed: run.record.seed,
        engine: run.label.engine,
        wire: run.label.wire,
        guards_off: options.sabotage.map(|sabotage| sabotage.guard).into_iter().collect(),
        nodes: scenario.hosts.iter().map(|host| host.name.clone()).collect(),
        push_interval_ms: distinct(|config| config.push_interval_ms),
        suspicion_timeout_ms: distinct(|config| config.suspicion_timeout_ms),
        odd: odd(scenario),
    }
}

/// Which hosts have settings that differ from the first host's, and which settings.
fn odd(scenario: &Scenario) -> Vec<String> {
    let Some(first) = scenario.hosts.first() else { return Vec::new() };
    let differs = |host: &Host| {
        let (config, usual) = (&host.config, &first.config);
        let timing = |ms: u64| words::time(Duration::from_millis(ms));
        let mut parts = Vec::new();
        if host.id.as_str() != host.name {
            parts.push(format!("node id {}", host.id));
        }
        if host.wall_offset_us != 0 {
            parts.push(format!("wall clock {}", words::offset(host.wall_offset_us)));
        }
        if config.push_interval_ms != usual.push_interval_ms {
            parts.push(format!("push {}", timing(config.push_interval_ms)));
        }
        if config.suspicion_timeout_ms != usual.suspicion_timeout_ms {
            parts.push(format!("suspicion {}", timing(config.suspicion_timeout_ms)));
        }
        if config.cluster_name != usual.cluster_name {
            parts.push(format!("cluster {}", config.cluster_name));
        }
        if !host.from_start {
            parts.push("not there from the start".to_owned());
        }
        (!parts.is_empty()).then(|| format!("{}: {}", host.name, parts.join(", ")))
    };
    scenario.hosts.iter().filter_map(differs).collect()
}
