//! The shipped scenarios as drills of the profile `promises`.
//!
//! They tell the stories behind single sentences of the manual, which random faults hardly ever produce. One pass plays them as they
//! are written, and the next one under new seeds.

use std::io;
use std::path::Path;
use std::sync::OnceLock;

use super::loaded::ORACLES;
use crate::fuzz::Mix;
use crate::fuzz::profile::Drill;
use crate::fuzz::{rotation, steer};
use crate::scenario::engines::EngineKind;
use crate::scenario::{Document, LoadOptions, Scenario};

/// The path and the text of each scenario.
type Files = &'static [(&'static str, &'static str)];

static SHIPPED: OnceLock<Files> = OnceLock::new();

/// Gives the profile `promises` the scenarios that the command has embedded. Without them, their seeds go to other profiles.
#[doc(hidden)]
pub fn ship_scenarios(files: Files) {
    SHIPPED.get_or_init(|| files);
}

/// None if the seed is not for a shipped scenario, or the campaign lacks its engine.
pub(super) fn drill(seed: u64, mix: Mix) -> Option<Drill> {
    drill_of(SHIPPED.get()?, seed, mix)
}

fn drill_of(files: Files, seed: u64, mix: Mix) -> Option<Drill> {
    let number = rotation::shipped_number(seed)?;
    let pass = number.checked_div(files.len() as u64)?;
    let (path, text) = files[usize::try_from(number % files.len() as u64).ok()?];

    let options = LoadOptions { engine: EngineKind::Event, wire: None, oracles: &ORACLES };
    let no_includes = |_: &Path| Err(io::Error::other("a shipped scenario includes nothing"));
    let Ok(Document { scenario, engine, .. }) = Document::parse(text, Path::new(path), &no_includes, options)
    else {
        panic!("{path} was invalid when firedrill was built: `firedrill run {path}` says why");
    };

    let about = format!("Drawn from seed {seed}, as a variant of {path}.");
    let scenario = Scenario { about, ..scenario };
    steer::placed(if pass.is_multiple_of(2) { scenario } else { reseeded(scenario, seed) }, engine, mix)
}

/// What a file expects can depend on its seed, so only the invariants and the promises judge it under another one.
fn reseeded(mut scenario: Scenario, seed: u64) -> Scenario {
    scenario.seed = seed;
    scenario.expects.clear();

    for step in scenario.steps.iter_mut().filter(|step| step.action.is("call")) {
        step.action.args.0.remove("returns");
        step.action.args.0.remove("shows");
    }
    scenario
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fuzz::Venue;

    const FILES: Files = &[
        (
            "a.toml",
            "name = 'a'\nseed = 5\ntime_limit = '3s'\nnodes.count = 2\nexpect = [{ at_end = { view = ['a', 'b'] } }]",
        ),
        ("b.toml", "name = 'b'\nseed = 6\ntime_limit = '3s'\nnodes.count = 1\nengine = 'turmoil'"),
    ];

    #[test]
    fn the_files_take_turns_as_they_are_written_and_under_new_seeds() {
        let seeds: Vec<u64> = (0..47).filter(|seed| rotation::shipped_number(*seed).is_some()).collect();
        let summary = |index: usize| {
            let (drill, venue) = drill_of(FILES, seeds[index], Mix::ALL).unwrap();
            (drill.name, drill.seed, drill.expects.len(), venue)
        };

        assert_eq!(summary(0), ("a".to_owned(), 5, 1, Venue::Fast));
        assert_eq!(summary(1), ("b".to_owned(), 6, 0, Venue::Turmoil));
        assert_eq!(summary(2), ("a".to_owned(), seeds[2], 0, Venue::Fast));
        assert!(drill_of(FILES, seeds[1], Mix::only(Venue::Fast)).is_none());
    }
}
