//! What whole-system tests share: the shipped scenarios, and running many of them at once.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};

use firedrill_drills::drill::{self, RunOptions};
use firedrill_drills::engine::{EngineKind, Wire};
use firedrill_drills::outcome::{Outcome, Verdict};
use firedrill_drills::scenario::{LoadOptions, Scenario};

/// A way to run a scenario.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Way {
    /// Event engine, real bytes.
    Full,
    /// Event engine, messages as values.
    Fast,
    /// The production node.
    Turmoil,
}

impl Way {
    /// Its engine and wire.
    pub(crate) const fn engine(self) -> (EngineKind, Option<Wire>) {
        match self {
            Self::Full => (EngineKind::Event, Some(Wire::Full)),
            Self::Fast => (EngineKind::Event, Some(Wire::Fast)),
            Self::Turmoil => (EngineKind::Turmoil, None),
        }
    }

    /// Reads a scenario for this way; `None` when it cannot express it.
    pub(crate) fn load(self, path: &Path) -> Option<Scenario> {
        let (engine, wire) = self.engine();
        Scenario::load(path, LoadOptions { wire, ..LoadOptions::for_engine(engine) }).ok()
    }

    /// Runs a scenario with its own seed.
    pub(crate) fn run(self, scenario: &Scenario) -> Outcome {
        let (engine, wire) = self.engine();
        let options = RunOptions { engine, wire, ..RunOptions::default() };
        match drill::run(scenario, &options) {
            Ok(outcome) => outcome,
            Err(error) => panic!("{} on {self:?}: {error}", scenario.name),
        }
    }
}

/// Every shipped scenario, sorted, except for those that take minutes (`long`) and those that need turmoil (`node`).
pub(crate) fn scenarios() -> Vec<PathBuf> {
    scenarios_except(&["long", "node"])
}

/// Every shipped scenario outside these folders, sorted.
pub(crate) fn scenarios_except(skipped: &[&str]) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut folders = vec![Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios")];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).expect("scenarios/ can be read") {
            let path = entry.expect("an entry can be read").path();
            let name = path.file_name().expect("an entry has a name").to_string_lossy().into_owned();
            if name.starts_with('_') || skipped.contains(&name.as_str()) {
                continue;
            }
            if path.is_dir() {
                folders.push(path);
            } else if name.ends_with(".toml") {
                found.push(path);
            }
        }
    }
    assert!(!found.is_empty(), "there are no scenarios");
    found.sort();
    found
}

/// Few drills that show much: the cheapest for each verb and for each kind of fact.
pub(crate) fn telling() -> Vec<PathBuf> {
    let drills = scenarios().into_iter().filter_map(|path| Some((Way::Full.load(&path)?, path)));
    let mut drills: Vec<_> = drills.collect();
    // Everybody talks to everybody, for as long as the drill lasts.
    drills.sort_by_key(|(drill, _)| drill.time_limit.as_millis() * (drill.hosts.len() as u128).pow(2));
    let mut shown = BTreeSet::new();
    drills.retain(|(drill, _)| {
        let verbs = drill.steps.iter().map(|step| step.action.verb.name.to_owned());
        let kind = |fact: String| fact.chars().take_while(char::is_ascii_alphanumeric).collect();
        let facts = drill.expects.iter().map(|expect| kind(format!("{:?}", expect.fact)));
        verbs.chain(facts).filter(|word| shown.insert(word.clone())).count() > 0
    });
    let mut paths: Vec<_> = drills.into_iter().map(|(_, path)| path).collect();
    paths.sort();
    paths
}

/// Whether to play everything there is, as `.ci/nightly` does.
pub(crate) fn plays_all() -> bool {
    tier::is_nightly!()
}

/// Why an outcome is no pass, in a few lines; `None` when it is one.
pub(crate) fn failure(outcome: &Outcome) -> Option<String> {
    let broken: Vec<_> = outcome
        .expectations
        .iter()
        .filter(|expectation| !expectation.held)
        .map(|expectation| {
            format!("  {} (seen: {})", expectation.text, expectation.seen.as_deref().unwrap_or("-"))
        })
        .collect();
    if outcome.verdict == Verdict::Pass && broken.is_empty() {
        return None;
    }
    let mut lines = vec![format!("{}: {:?}", outcome.scenario, outcome.verdict)];
    lines.extend(broken);
    lines.extend(outcome.unfired_steps.iter().map(|step| format!("  never fired: {step}")));
    if let Some(violation) = &outcome.violation {
        lines.push(format!("  {} at {} µs on {:?}", violation.oracle, violation.at_us, violation.nodes));
        lines.push(format!("  {}", violation.fact));
        lines.push(format!("  but {}", violation.contradiction));
    }
    Some(lines.join("\n"))
}

/// Maps over `items` on as many threads as there are cores; results in the order of the items.
pub(crate) fn in_parallel<T: Sync, R: Send>(items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let next = AtomicUsize::new(0);
    let results = Mutex::new(Vec::new());
    let test = std::thread::current();
    std::thread::scope(|scope| {
        for number in 0..threads {
            // A stack takes the name of its folder from its thread.
            let thread =
                std::thread::Builder::new().name(format!("{}::{number}", test.name().unwrap_or("test")));
            let spawned = thread.spawn_scoped(scope, || {
                while let Some((index, item)) = Some(next.fetch_add(1, Ordering::Relaxed))
                    .and_then(|index| Some((index, items.get(index)?)))
                {
                    let result = work(item);
                    results.lock().unwrap_or_else(PoisonError::into_inner).push((index, result));
                }
            });
            spawned.expect("a thread can be started");
        }
    });
    let mut results = results.into_inner().unwrap_or_else(PoisonError::into_inner);
    results.sort_by_key(|(index, _)| *index);
    results.into_iter().map(|(_, result)| result).collect()
}
