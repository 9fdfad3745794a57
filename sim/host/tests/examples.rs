//! The programs of `examples`, in the drills beside them.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use firedrill::Words;
use firedrill::drill::{Options, run_drill_twice};
use firedrill::fuzz::{self, Limits, Played};
use firedrill::outcome::Failure;
use firedrill::scenario::{Campaign, DrillSpec};
use firedrill::seeds::Seeds;
use firedrill::shrink::{ShrinkLimits, shrink_drill};
use firedrill_host::Programs;

use crate::{example, parse};

/// Where the files expect the programs: in the folder from which people call firedrill.
const BUILT: &str = "target/debug/examples/";
const MINI_REDIS: &str = "target/mini-redis/debug/mini-redis-server";

/// The server that `.ci/servers` builds.
pub(crate) fn mini_redis() -> String {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("this package is in sim/host");
    root.join(MINI_REDIS).display().to_string()
}

fn scenario(path: &Path) -> DrillSpec {
    let text = fs::read_to_string(path).expect("it can be read");
    assert!(text.contains(BUILT) || text.contains(MINI_REDIS), "{}: names no example", path.display());

    let text = text.replace(BUILT, &format!("{}/", example("").display()));
    let text = text.replace(MINI_REDIS, &mini_redis());
    parse(&text).unwrap_or_else(|problems| panic!("{problems}"))
}

/// Plays random drills like this one. They have to pass, or one of them fails as the file says, and is made smaller.
fn fuzz_like(scenario: &DrillSpec, Campaign { seeds, finds }: &Campaign) {
    let name = &scenario.name;
    let limits = Limits { fail_fast: finds.is_some(), ..Limits::default() };
    let Played { found, refused, .. } =
        fuzz::run_campaign(&Programs, Seeds { from: 0, to: *seeds }, Some(scenario), limits);
    assert_eq!(refused, None);
    let wanted = finds.clone().map(Failure::Invariant);
    assert_eq!(found.first().map(|found| &found.failure), wanted.as_ref(), "{name}: {found:?}");
    for found in found {
        let drawn = fuzz::draw_drill(found.seed, Words::<Programs>::of_system().dialect(), Some(scenario));
        let limits = ShrinkLimits { runs_max: 100, ..ShrinkLimits::default() };
        let small = shrink_drill(&Programs, &drawn, &found.failure, Options::default(), limits);
        let small = small.expect("it is configured").expect("it fails again").scenario;
        assert!(
            small.steps.len() <= 4,
            "{name}: {} steps are left of {}",
            small.steps.len(),
            drawn.steps.len()
        );
    }
}

/// The drills of the examples, in the order of their files.
pub(crate) fn scenarios() -> Vec<DrillSpec> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/scenarios");
    let files = fs::read_dir(folder).expect("the examples have drills");
    let files: BTreeSet<_> = files.map(|file| file.expect("it can be read").path()).collect();
    files.iter().map(|file| scenario(file)).collect()
}

#[tier::nightly]
#[test]
fn the_drills_of_the_examples_end_as_they_say() {
    for scenario in scenarios() {
        let outcome = run_drill_twice(&Programs, &scenario, Options::TOLD).expect("it is configured");
        let outcome = outcome.unwrap_or_else(|parting| panic!("{}: {parting}", scenario.name));
        assert!(outcome.is_as_specified(&scenario), "{}: {}", scenario.name, crate::told(&outcome));
        scenario.campaign.iter().for_each(|campaign| fuzz_like(&scenario, campaign));
    }
}
