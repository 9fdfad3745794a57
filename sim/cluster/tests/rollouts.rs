//! Restarts that bring settings: nodes take them, and no oracle blames a correct node for them.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

use std::path::Path;

use firedrill_drills::drill::{RunOptions, run};
use firedrill_drills::engine::EngineKind;
use firedrill_drills::fuzz::{PROFILES, Venue, options};
use firedrill_drills::scenario::{LoadOptions, Scenario};

fn read(text: &str) -> Option<Scenario> {
    let options = LoadOptions::for_engine(EngineKind::Event);
    Scenario::parse(text, Path::new("x.toml"), &|_: &Path| unreachable!(), options).ok()
}

#[test]
fn a_node_has_the_settings_of_all_its_restarts_so_far_on_both_engines() {
    let drill = |first: &str| {
        format!(
            "name = 'x'\nabout = '-'\ntime_limit = '40s'\nnodes.count = 3\n\
             [[step]]\nat = '2s'\nrestart = 'a'\n\
             [[step]]\nat = '5s'\nrestart = {{ target = 'a', config.cluster.{first} }}\n\
             [[step]]\nat = '8s'\nrestart = {{ target = 'a', config.cluster.push_interval_ms = 400 }}\n\
             [[step]]\nat = '11s'\nrestart = 'a'\n\
             [[step]]\nat = '20s'\nkill = 'c'\n\
             [[expect]]\nby = '24s'\nevent = {{ down = 'c', on = 'b' }}\n\
             [[expect]]\nuntil = '28s'\nnever = {{ event = {{ down = 'c', on = 'a' }} }}\n\
             [[expect]]\nby = '31s'\nevent = {{ down = 'c', on = 'a' }}\n"
        )
    };
    for engine in [EngineKind::Event, EngineKind::Turmoil] {
        let passes = |first: &str| {
            let scenario = read(&drill(first)).expect("it is valid");
            run(&scenario, &RunOptions { engine, ..RunOptions::default() }).unwrap().failure().is_none()
        };
        assert!(passes("suspicion_timeout_ms = 9000"), "{engine:?}");
        assert!(!passes("suspicion_timeout_ms = 2500"), "{engine:?}");
    }
}

/// One of several changes. Timing keeps the rule for nodes that differ: the longest P is a third of the shortest S at most.
fn settings(drill: &Scenario, which: usize) -> toml::Table {
    let configs = || drill.hosts.iter().map(|host| &host.config);
    let push = configs().map(|config| config.push_interval_ms).min().unwrap();
    let shortest = configs().map(|config| config.suspicion_timeout_ms).min().unwrap();
    let all = [
        format!("cluster.push_interval_ms = {}", push / 2),
        format!("cluster.push_interval_ms = {}", shortest / 3),
        format!("cluster.suspicion_timeout_ms = {}", shortest * 3),
        "issuance = { pull_z = 3, check_z = 5 }".to_owned(),
        "issuance = { boot_grace_z = 10, probe_timeout_ms = 1000 }".to_owned(),
        "netting = { batch_max = 2, chunk_width = 3 }".to_owned(),
        "netting.epoch_max_age_ms = 1000".to_owned(),
        "netting.sweep = { every_ms = 700, limit = 2 }".to_owned(),
    ];
    all[which % all.len()].parse().unwrap()
}

#[tier::nightly]
#[test]
fn random_drills_pass_when_their_restarts_bring_settings() {
    let seeds: u64 = std::env::var("FIREDRILL_TEST_SEEDS").map_or(40, |seeds| seeds.parse().unwrap());
    let mut played = 0;
    for (profile, seed) in PROFILES.iter().flat_map(|profile| (0..seeds).map(move |seed| (profile, seed))) {
        let drawn = profile.draw(seed, Venue::Fast);
        let mut file: toml::Table = drawn.to_toml().parse().unwrap();
        let mut changed = None;
        let steps = file.get("step").and_then(toml::Value::as_array).map_or(0, Vec::len);
        for ix in 0..steps {
            let mut tried = file.clone();
            let Some(restart) = tried["step"][ix].get_mut("restart") else { continue };
            if !restart.is_table() {
                *restart = toml::Table::from_iter([("target".to_owned(), restart.clone())]).into();
            }
            let settings = settings(&drawn, usize::try_from(seed).unwrap() + ix);
            restart.as_table_mut().unwrap().insert("config".to_owned(), settings.into());
            if let Some(scenario) = read(&tried.to_string()) {
                (file, changed) = (tried, Some(scenario));
            }
        }
        let Some(scenario) = changed else { continue };
        let outcome = run(&scenario, &options(&scenario, Venue::Fast, None)).unwrap();
        assert_eq!(
            outcome.failure(),
            None,
            "{} {seed}: {:?}\n{}",
            profile.name(),
            outcome.violation,
            scenario.to_toml()
        );
        played += 1;
    }
    assert!(played > seeds, "{played}");
}

#[test]
fn a_node_that_pushes_more_rarely_than_others_wait_never_settles() {
    let drill = "name = 'x'\nabout = '-'\ntime_limit = '60s'\nnodes.count = 3\n[[step]]\nat = '5s'\n\
                 restart = { target = 'b', config.cluster = { push_interval_ms = 3000, suspicion_timeout_ms = 9000 } }";
    for seed in 0..10 {
        let outcome =
            run(&read(drill).unwrap(), &RunOptions { seed: Some(seed), ..RunOptions::default() }).unwrap();
        assert_eq!(outcome.violation.map(|broken| broken.oracle), Some("views_agree"), "seed {seed}");
    }
}
