//! What a drill finds without a single invariant of the system's own, and what it says.

use std::path::Path;

use firedrill::Words;
use firedrill::drill::{Options, Outcome, Parting, run_drill, run_drill_twice};
use firedrill::file::Report;
use firedrill::fuzz;
use firedrill::outcome::Failure;
use firedrill::scenario::DrillSpec;
use firedrill::shrink::{ShrinkLimits, shrink_drill};

use crate::store::Store;

fn read(text: &str) -> Result<DrillSpec, Report> {
    let none = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
    DrillSpec::parse(text, Path::new("drill.toml"), &none, Words::<Store>::of_system().dialect())
}

/// A server that loses power as often as a client was answered after 3 s, with one defect.
fn drill(defect: &str) -> DrillSpec {
    let text = format!(
        "name = \"power\"\nabout = \"The server loses power.\"\ntime_limit = \"6s\"\nnodes.count = 1\n\
         config.defect = \"{defect}\"\n[[step]]\nat = \"3s\"\npause = \"a\"\nfor = \"10ms\"\n\
         [[step]]\nwhen = {{ answers = \"a\" }}\nkill = \"there\"\n[[step]]\nafter = \"100ms\"\nrestart = \"down\"\n"
    );
    read(&text).unwrap_or_else(|report| panic!("{report}"))
}

fn play(scenario: &DrillSpec) -> Outcome {
    run_drill(&Store, scenario, Options::default()).unwrap_or_else(|report| panic!("{report}"))
}

/// The invariant that breaks.
fn broken(defect: &str) -> Option<String> {
    match play(&drill(defect)).failure()? {
        Failure::Invariant(name) => Some(name),
        Failure::Expectation | Failure::StepNeverFired => panic!("the drill did not go as it should"),
    }
}

#[test]
fn a_server_without_a_defect_passes() {
    assert_eq!(broken("none"), None);
}

#[test]
fn a_drill_finds_what_clients_and_operators_would() {
    assert_eq!(broken("panics").as_deref(), Some("no_panic"));
    assert_eq!(broken("falls_silent").as_deref(), Some("answers_clients"));
    assert_eq!(broken("reads_only").as_deref(), Some("answers_clients"));
    assert_eq!(broken("spins").as_deref(), Some("time_goes_on"));
    assert_eq!(broken("panics_at_boot").as_deref(), Some("no_panic"));
}

#[test]
fn what_nobody_can_read_any_more_is_missed() {
    let scenario = drill("forgets");
    let failures = (0..50).filter_map(|seed| play(&scenario.clone().with_seed(seed)).failure());
    let unread = failures.filter(|failure| *failure == Failure::Invariant("answers_clients".to_owned()));
    assert!(unread.count() > 0, "a key that is gone is refused, and nobody minds");
}

#[test]
fn a_step_that_waits_in_vain_hides_no_failure() {
    let text = "name = \"vain\"\nabout = \"-\"\ntime_limit = \"6s\"\nnodes.count = 1\nconfig.defect = \"falls_silent\"\n\
                [[step]]\nat = \"1s\"\nrestart = \"a\"\n[[step]]\nwhen = { exits = \"a\" }\nheal = true\n\
                [[expect]]\nat_end = { keys = { at_least = 0 } }\n";
    assert_eq!(play(&read(text).unwrap()).failure(), Some(Failure::Invariant("answers_clients".to_owned())));
}

#[test]
fn answers_that_differ_from_run_to_run_are_reported() {
    let played = run_drill_twice(&Store, &drill("answers_at_random"), Options::default()).unwrap();
    assert!(played.is_err(), "two runs with different answers are not the same run");
}

#[test]
fn an_acknowledged_write_that_a_power_loss_takes_back_is_found_and_shrunk_to_a_file_that_fails_alike() {
    let lost = Failure::Invariant("linearizable".to_owned());
    let scenario = drill("answers_early");
    let failing = (0..100).map(|seed| scenario.clone().with_seed(seed));
    let failing = failing.into_iter().find(|scenario| play(scenario).failure().as_ref() == Some(&lost));
    let failing = failing.expect("one of a hundred seeds loses a write");
    let shrunk = shrink_drill(&Store, &failing, &lost, Options::default(), ShrinkLimits::default())
        .unwrap()
        .expect("it fails");
    let text = shrunk.scenario.to_toml("Shrunk.");
    assert!(shrunk.scenario.steps.len() <= 3 && shrunk.scenario.clients.count <= 2, "{text}");
    let again = read(&text).expect("a shrunk drill can be read");
    assert_eq!(again.to_toml("Shrunk."), text);
    let outcome = play(&again);
    assert_eq!((outcome.failure(), outcome.digest), (Some(lost), shrunk.outcome.digest));
}

#[test]
fn a_graceful_stop_is_not_shrunk_to_a_power_loss() {
    let text = "name = \"deploy\"\ntime_limit = \"6s\"\nnodes.count = 1\nconfig.defect = \"falls_silent\"\n\
                [[step]]\nat = \"1s\"\nstop = \"a\"\n[[step]]\nat = \"2s\"\nrestart = \"a\"\n";
    let scenario = read(text).unwrap_or_else(|report| panic!("{report}"));
    let failure = play(&scenario).failure().expect("the server falls silent after any restart");

    let shrunk = shrink_drill(&Store, &scenario, &failure, Options::default(), ShrinkLimits::default());
    let text = shrunk.unwrap().expect("it fails").scenario.to_toml("Shrunk.");
    assert!(text.contains("stop = ") && !text.contains("kill = "), "{text}");
}

#[test]
fn two_runs_that_differ_are_reported_with_the_first_difference() {
    let found = run_drill_twice(&Store, &drill("shares_state"), Options::default()).unwrap();
    let Err(Parting { at, happened, .. }) = found else { panic!("the runs differ") };
    assert_eq!(at, firedrill::Instant::ZERO);
    assert!(happened[0].contains("a boots"), "{happened:?}");
    assert!(run_drill_twice(&Store, &drill("none"), Options::default()).unwrap().is_ok());
}

#[test]
fn a_defect_that_is_known_passes_until_it_is_fixed() {
    let known = |defect| {
        let mut known = drill(defect);
        known.fails = Some("no_panic".to_owned());
        known
    };
    let is_as_specified = |scenario: &DrillSpec| play(scenario).is_as_specified(scenario);
    assert!(is_as_specified(&known("panics")));
    assert!(!is_as_specified(&known("none")) && !is_as_specified(&known("falls_silent")));
}

#[test]
fn a_misspelt_word_is_shown_with_the_words_of_the_system() {
    let text = "name = \"typo\"\nabout = \"A fact that is none.\"\ntime_limit = \"6s\"\nnodes.count = 1\n\
                [[expect]]\nat_end = { kyes = 2 }\n";
    let report = read(text).unwrap_err().render(miette::GraphicalTheme::unicode_nocolor(), 100);
    assert!(report.contains("unknown fact `kyes`") && report.contains("`keys`"), "{report}");
}

#[test]
fn how_long_recovery_takes_is_for_the_system_to_say() {
    assert_eq!(play(&drill("none")).recovers_within_us, 5_000_000);
}

#[test]
fn random_drills_leave_enough_nodes_to_serve_clients() {
    let (words, like) = (Words::<Store>::of_system(), drill("none"));
    for seed in 0..200 {
        let drill = fuzz::draw_drill(seed, words.dialect(), Some(&like));
        let outcome = run_drill(&Store, &drill, Options::TOLD).expect("it is configured");
        let too_few = outcome.story.iter().find(|entry| {
            entry.text.contains("too few to serve clients") || entry.text.starts_with("no node is up")
        });
        assert_eq!(too_few, None, "seed {seed}:\n{}", drill.to_toml(""));
    }
}

#[test]
fn every_random_drill_can_be_kept_as_a_file_and_a_single_node_gets_no_partition() {
    let words = Words::<Store>::of_system();
    for nodes in [1, 2, 3] {
        let like = format!("name = \"like\"\nabout = \"-\"\ntime_limit = \"6s\"\nnodes.count = {nodes}");
        let like = read(&like).expect("it is valid");
        let mut actions = Vec::new();
        for seed in 0..300 {
            let drill = fuzz::draw_drill(seed, words.dialect(), Some(&like));
            read(&drill.to_toml("")).unwrap_or_else(|problem| panic!("seed {seed}: {problem:?}"));
            actions.extend(drill.steps.into_iter().map(|step| step.action));
        }
        assert_eq!(actions.iter().find(|action| !action.is_valid(nodes)), None, "{nodes} nodes");
        assert_eq!(actions.iter().any(|action| action.is("partition")), nodes > 1);
    }
}

/// A drill whose last slow write ends between 8.1 s and 8.9 s.
fn slow_disk(time_limit: &str) -> DrillSpec {
    let step = "{ at = '100ms', disk = { target = 'a', latency = '8s' }, for = '800ms' }";
    read(&format!("time_limit = '{time_limit}'\nnodes.count = 1\nstep = [{step}]")).expect("it is valid")
}

#[test]
fn a_write_that_outlasts_its_slow_disk_is_no_failure_to_recover() {
    assert_eq!(play(&slow_disk("1s")).failure(), None);
}

#[test]
fn a_backlog_extends_the_time_for_recovery_only_by_what_is_left_of_it() {
    // The store allows itself 5 s.
    assert!((9_100_000..=9_900_000).contains(&play(&slow_disk("4s")).recovers_within_us));
    assert_eq!(play(&slow_disk("10s")).recovers_within_us, 5_000_000);
}

#[test]
fn the_inputs_during_a_backlog_are_no_livelock() {
    // When the run fails under the highest limit of inputs that it exceeds.
    let last_livelock_us = |scenario: &DrillSpec| {
        let livelock = |inputs_max: u64| {
            let options = Options { inputs_max: Some(inputs_max), ..Options::default() };
            run_drill(&Store, scenario, options).unwrap().violation
        };
        let limits: Vec<u64> = (0..10_000).collect();
        let exceeded = limits.partition_point(|limit| livelock(*limit).is_some());

        let violation = livelock(limits[exceeded - 1]).unwrap();
        assert_eq!(violation.oracle, "time_goes_on");
        violation.at_us
    };

    assert!(last_livelock_us(&slow_disk("4s")) <= 4_000_000);
    assert!(last_livelock_us(&slow_disk("10s")) > 10_000_000);
}
