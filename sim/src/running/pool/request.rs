//! What a stage asks of the pool, and when two requests are for the same run.

use std::fmt::{Debug, Write};
use std::time::Duration;

use xxhash_rust::xxh3::xxh3_128;

use crate::model::file::Written;
use crate::model::scenario::{Action, DrillSpec, SHARED_BOOT, Step, Value, shared_luck};
use crate::running::drill::{Options, first_influence};
use crate::running::stop::Decided;

/// One run.
#[derive(Clone)]
pub(crate) struct RunRequest {
    pub(crate) scenario: DrillSpec,
    pub(crate) options: Options,
    pub(crate) reuse: Reuse,
}

/// What a run may share with others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reuse {
    /// It is played from its start, set-up included. A check of determinism needs such a run.
    Nothing,
    /// A remembered record will do. No other run begins like this one, so it does not displace a snapshot.
    Record,
    /// So will a run from a snapshot. If none fits, one is taken at this time of the drill.
    Snapshot(Duration),
}

impl Reuse {
    pub(crate) const SETUP: Self = Self::Snapshot(Duration::ZERO);
}

/// Equal for two requests of the same run, whichever details they keep of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct RunKey {
    /// A hash of what is drilled. One worker serves one subject.
    pub(super) subject: u128,
    /// A hash of what the drill does to it.
    pub(super) script: u128,
    /// The seed of the set-up or of the shared boot.
    pub(super) boot_seed: u64,
    /// Whether the run continues from the snapshot of an aged system.
    pub(super) is_aged: bool,
    options: u128,
}

impl RunRequest {
    /// A run without details, which may share its set-up, and the time in which it ages.
    pub(crate) fn new(scenario: DrillSpec) -> Self {
        let shared = scenario.shared_until.and_then(|until| Some(until.min(first_influence(&scenario, 0)?)));
        let request = Self { scenario, options: Options::default(), reuse: Reuse::Nothing };
        request.reusing(shared.map_or(Reuse::SETUP, Reuse::Snapshot))
    }

    pub(crate) fn with(self, options: Options) -> Self {
        Self { options, ..self }
    }

    pub(crate) fn reusing(self, reuse: Reuse) -> Self {
        let has_own_setup = self.scenario.steps_in_setup() > 0;
        let reuse = if has_own_setup && reuse != Reuse::Nothing { Reuse::Record } else { reuse };
        Self { reuse, ..self }
    }

    pub(super) fn seed(&self) -> u64 {
        self.options.seed.unwrap_or(self.scenario.seed)
    }

    pub(super) fn key(&self, decided: Option<Decided>) -> RunKey {
        let seed = self.seed();
        RunKey {
            subject: subject_hash(&self.scenario),
            script: script_hash(&self.scenario),
            boot_seed: shared_luck(&self.scenario, seed).map_or(seed, |(_, first)| first),
            is_aged: self.scenario.shared_until.is_some() && self.reuse != Reuse::SETUP,
            options: hash(&(seed, self.options.branch, self.options.inputs_max, decided)),
        }
    }
}

fn hash(value: &dyn Debug) -> u128 {
    xxh3_128(format!("{value:?}").as_bytes())
}

fn subject_hash(scenario: &DrillSpec) -> u128 {
    // A new field has to be sorted into one of these groups.
    let DrillSpec {
        stack,
        config,
        config_for,
        expects,
        off,
        input_seed,
        engine,
        resume_within,
        files,
        // The other parts of the key have these.
        seed: _,
        time_limit: _,
        hosts: _,
        net: _,
        clients: _,
        steps: _,
        settle_within: _,
        resumes: _,
        shared_until: _,
        ends_after: _,
        fails: _,
        // No run reads these.
        name: _,
        about: _,
        campaign: _,
        fuzz: _,
        in_fuzz: _,
        finding: _,
        may_run_longer: _,
        purpose: _,
        fault_pair: _,
        secrets_of_nodes: _,
    } = scenario;

    let config: Vec<_> = config.entries.iter().filter(|entry| entry.key != SHARED_BOOT).collect();
    let path = files.first().map(|file| &file.path);
    hash(&(stack, config, config_for, expects, off, input_seed, engine, resume_within, path))
}

pub(super) fn script_hash(scenario: &DrillSpec) -> u128 {
    let DrillSpec {
        time_limit,
        hosts,
        net,
        clients,
        steps,
        settle_within,
        resumes,
        shared_until,
        ends_after,
        fails,
        ..
    } = scenario;
    let shared_boot = scenario.config.get(SHARED_BOOT).map(|entry| &entry.node.value);

    let step_hash = |Step { id, start, action, lasts, each_time, every, until, span: _ }: &Step<_>| {
        hash(&(id, start, without_spans(action), lasts, each_time, every, until))
    };
    let steps: Vec<u128> = steps.iter().map(step_hash).collect();
    hash(&(
        time_limit,
        hosts,
        net,
        clients,
        steps,
        settle_within,
        resumes,
        shared_until,
        ends_after,
        fails,
        shared_boot,
    ))
}

/// An action as a text that does not depend on its place in a file.
pub(super) fn without_spans(action: &Action) -> String {
    let mut text = action.verb.name.to_owned();
    for (key, value) in &action.args.0 {
        // Writing to a string never fails.
        let _ = if let Value::Config(table) = value {
            write!(text, " {key}={}", Written::of_table(table).flat())
        } else {
            write!(text, " {key}={value:?}")
        };
    }
    text
}
