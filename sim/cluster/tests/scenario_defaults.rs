//! What a scenario means if it leaves out `failover`, `fencing` or `fence_z`.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

use std::path::Path;

use firedrill_core::config::Fencing;
use firedrill_drills::artifact::Artifact;
use firedrill_drills::drill::{RunOptions, run};
use firedrill_drills::engine::EngineKind;
use firedrill_drills::scenario::{LoadOptions, Report, Scenario};

const CLUSTER: &str = "time_limit = '2s'\nnodes.count = 3\n\
                       [config.issuance]\nissuer = 'a'\neligible = ['a', 'b', 'c']\nsilence_z = 100\n";

const PRODUCTION: (bool, Fencing, u64) = (true, Fencing::Majority, 75);
const RELEASE_0_1_6: (bool, Fencing, u64) = (true, Fencing::None, 45);

fn read(text: &str) -> Result<Scenario, Report> {
    let options = LoadOptions::for_engine(EngineKind::Event);
    Scenario::parse(text, Path::new("x.toml"), &|_: &Path| unreachable!(), options)
}

fn settings(scenario: &Scenario) -> (bool, Fencing, u64) {
    let config = scenario.hosts[0].issuance.as_ref().unwrap();
    (config.failover, config.fencing, config.fence_z.0)
}

#[test]
fn only_a_file_that_firedrill_wrote_gets_the_defaults_of_its_time() {
    for (head, tail, expected) in [
        ("", "", PRODUCTION),
        ("# Run: firedrill run x.toml\nabout = 'Mine.'", "[finding]", PRODUCTION),
        ("", "[finding]\nseeds = 20", RELEASE_0_1_6),
        ("about = 'Shrunk from seed 7 of profile issuance: leases_agree fails.'", "", RELEASE_0_1_6),
        ("about = 'Drawn by the issuance profile from seed 7.'", "", RELEASE_0_1_6),
        ("about = 'Kept because it was the first to reach: promoted.'", "", RELEASE_0_1_6),
        ("# Drawn from seed 7 of x.toml.\nabout = 'Mine.'", "", RELEASE_0_1_6),
        ("", "fencing = 'majority'\n[finding]\nseeds = 20", (true, Fencing::Majority, 45)),
        ("", "failover = false\n[finding]\nseeds = 20", (false, Fencing::None, 45)),
    ] {
        let text = format!("{head}\n{CLUSTER}{tail}");
        assert_eq!(settings(&read(&text).unwrap()), expected, "{text}");
    }
}

#[test]
fn a_new_finding_keeps_the_production_defaults() {
    for text in [CLUSTER.to_owned(), CLUSTER.replace("eligible = ['a', 'b', 'c']", "")] {
        let scenario = read(&text).unwrap();
        let finding = scenario.to_toml() + "[finding]\nseeds = 20\n";

        assert!(finding.contains("\nfailover = ") && finding.contains("\nfencing = "), "{finding}");
        assert_eq!(settings(&read(&finding).unwrap()), settings(&scenario));
    }
}

#[test]
fn an_artifact_without_the_keys_gets_the_defaults_of_its_time() {
    let scenario = read(CLUSTER).unwrap();
    let options = RunOptions { keep_trail: true, keep_schedule: true, ..RunOptions::default() };
    let new = Artifact::new(&scenario, &options, &run(&scenario, &options).unwrap());
    assert_eq!(settings(&new.scenario().unwrap()), PRODUCTION);

    let old = Artifact { scenario: CLUSTER.to_owned(), ..new };
    assert_eq!(settings(&old.scenario().unwrap()), RELEASE_0_1_6);
}

#[test]
fn a_restart_that_would_change_a_default_has_to_name_that_key() {
    for (change, key, value) in [
        ("eligible = ['a', 'b']", "failover", "failover = true, fencing = 'none'"),
        ("failover = true", "fencing", "fencing = 'none'"),
        ("silence_z = 200", "fence_z", "fence_z = 150"),
    ] {
        let restart = |keys: &str| {
            read(&format!(
                "{CLUSTER}[[step]]\nat = '1s'\nrestart = {{ target = 'a', config.issuance = {{ {keys} }} }}"
            ))
        };

        let report = restart(change).unwrap_err();
        assert!(
            report.problems()[0].to_string().contains(&format!("default of `issuance.{key}`")),
            "{report:?}"
        );
        restart(&format!("{change}, {value}")).unwrap();
    }
}
