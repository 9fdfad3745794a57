//! The drills of issuance can fail: each does once the rule that its story is about is turned off.
//!
//! Absent: finding such drills by chance, which the fuzzer does; here every rule has its story.

use std::path::Path;

use firedrill_core::config::{Differing, KEYS};
use firedrill_drills::drill::{self, RunOptions};
use firedrill_drills::engine::{EngineKind, Wire};
use firedrill_drills::outcome::{Outcome, Verdict};
use firedrill_drills::sabotage::{self, SABOTAGE};
use firedrill_drills::scenario::{LoadOptions, Scenario};

use crate::part;

fn load(name: &str) -> Scenario {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../scenarios/issuance/{name}.toml"));
    Scenario::load(&path, LoadOptions::for_engine(EngineKind::Event)).expect("a shipped scenario is valid")
}

/// Plays a drill without a guard, if one is named.
fn run(name: &str, guard: Option<&str>) -> Outcome {
    let sabotage = guard.map(|guard| sabotage::find(guard).expect("a guard of this name"));
    let options = RunOptions { sabotage, ..RunOptions::default() };
    drill::run(&load(name), &options).expect("the event engine runs it")
}

/// What failed first, for people who read a list of them.
fn failure(outcome: &Outcome) -> String {
    match &outcome.violation {
        Some(violation) => format!("{}: {}", violation.oracle, violation.fact),
        None => {
            let missed = outcome.expectations.iter().find(|expectation| !expectation.held);
            missed.map_or_else(String::new, |missed| format!("{}: {:?}", missed.text, missed.seen))
        }
    }
}

/// A scenario, and the guard without which it fails.
const TEETH: &[(&str, &str)] = &[
    ("cold-start", "empty_spine_elects_nobody"),
    ("even-split", "fence_before_seal"),
    ("old-rows", "exceptions_kept"),
    ("a-year-old", "field_keeps_the_dead"),
    ("lone-survivor", "field_of_one_holds"),
    ("issuer-paused", "seal_after_catch_up"),
    ("clock-forward-issuer", "clock_checked"),
    ("disk-full", "unfit_replaced"),
    ("disk-stalled", "unfit_replaced"),
    ("clock-back-issuer", "unfit_replaced"),
    ("operator-pause-long", "unfit_replaced"),
    ("failover-2", "field_keeps_the_dead"),
    ("replica-cut-from-issuer", "silence_before_election"),
    ("isolated-issuer", "rows_merged"),
    ("two-promotions", "lowest_id_holds"),
    ("lost-disk", "stream_per_boot"),
    ("fenced-minority", "fence_before_seal"),
    ("fenced-failover", "fence_before_seal"),
    ("churn-a-day", "demotion"),
    ("renewals", "fence_from_sending"),
    ("clock-tolerance", "clock_checked"),
    ("clock-trusted-after-a-wait", "gap_explained"),
    ("lone-against-the-present", "clock_trusted_late"),
    ("two-rates-tie", "outvoted_yields"),
    ("catch-up-lagged", "audit_by_windows"),
    ("failover-5", "demotion"),
    ("clock-forward-and-back", "clock_checked"),
    ("clock-forward-two", "clock_checked"),
    ("cold-start-without-grace", "empty_spine_elects_nobody"),
    ("failover-18", "silence_before_election"),
    ("issuer-cut-in", "rows_merged"),
    ("issuer-cut-out", "rows_merged"),
    ("three-way-partition", "lowest_id_holds"),
    ("total-power-loss", "stream_per_boot"),
    ("clock-ahead-cut-off", "clock_checked"),
    ("lone-clock", "clock_checked"),
    ("operator-confirms-a-clock", "future_set_aside"),
    ("returns-alone", "gap_explained"),
    ("catches-up", "missing_told"),
    ("two-clocks-disagree", "clock_trusted_late"),
    ("vm-suspended", "clock_trusted_late"),
    ("each-successor-dies", "resume_from_shared_tip"),
    ("issues-again-in-time", "silence_before_election"),
    ("deploy-with-slow-starts", "seal_after_catch_up"),
    ("deploy-with-slow-starts-fenced", "fence_before_seal"),
    ("not-ready-without-waivers", "waivers_of_all"),
];

/// Drills that no guard is behind: nothing happens in them, or their rule is a number or a fact that is told.
const STILL: &[(&str, &str)] = &[
    ("clock-forward-replica", "a replica's wall clock is read for nothing that could replace the issuer"),
    ("operator-pause", "the pause is shorter than the silence, so nobody is to do anything"),
    ("plain-path", "failover is off, and with it every rule of it"),
    ("slept-through-round", "how late a round may be looked at is a number"),
    ("full-disk-heard-more", "an answer tells of the durable rows"),
    ("successor-restarts-for-ever", "a node in its grace does not answer that it is fit"),
    ("holder-restarts-for-ever", "a holder that has not sealed yet answers whether it could"),
    ("clock-forward-cut", "a clock that leaps is unfit to seal, so the silence it makes up replaces nobody"),
    ("power-cut", "clocks that agree explain how long everybody was away"),
    ("one-seed", "a request for rows that nobody answers is sent again"),
    ("peer-leaves-early", "whoever told everything and left takes nothing back"),
    ("only-one-issues", "whoever never spoke of the issuance is no peer in it"),
    ("issuer-begins-wrong", "an issuer that says it cannot begin is not waited for"),
    ("handover-to-the-last-node", "a round without peers has no answer to wait for"),
    ("accepted-loss-is-stored", "an accepted loss is on disk, like the rows"),
    ("catch-up-needs-failover", "without failover, a row covers one window"),
    ("election-repeats-after-a-goodbye", "the pause between two elections is a number"),
    ("equal-sides-do-not-begin", "a tie between two settings lets no node begin"),
    ("issuer-continues-without-missing-rows", "only a node that has not sealed yet waits for rows"),
    ("missing-rows-passed-on", "a page tells of the rows that its sender lacks"),
    ("nothing-before-genesis", "there is no window before the genesis"),
    ("outvoted-issuer-stops", "how many nodes outvote an issuer is a number"),
    ("present-follows-the-clock", "the rate at which the present is slewed is a number"),
    ("present-survives-a-restart", "the present is on disk, and an operator's pause is not"),
    ("pulls-without-waiting", "a returning peer and a handover each make a pull due"),
    ("slow-reading-confirms-nothing", "how late the reading of a clock may be is a number"),
    ("quiet-hour", "nothing happens in it"),
    ("disk-retried", "the pause before a write is repeated is a number"),
    ("pull-repeated", "so is the pause before a pull is repeated"),
    ("clock-confirmed-by-the-tip", "no switch makes a node distrust its tip"),
    ("new-rate-rolled-out", "an issuer that has begun keeps its own terms"),
    ("replica-stands-by", "readiness decides nothing in the protocol"),
    ("foreign-frames", "the parsers have no switches"),
    ("deploys-issue-on", "a goodbye only shortens the wait for a silence"),
    ("deploys-issue-on-fenced", "a goodbye only releases a promise before its time"),
    ("failover-drill", "its numbers are a snapshot, and their relations a test below"),
];

#[tier::ci]
#[test]
fn every_drill_fails_without_the_rule_it_is_about() {
    let mut toothless = Vec::new();
    for (name, guard) in part(TEETH) {
        let whole = run(name, None);
        assert_eq!(whole.verdict, Verdict::Pass, "{name}: {}", failure(&whole));
        if run(name, Some(guard)).verdict == Verdict::Pass {
            toothless.push(*name);
        }
    }
    assert_eq!(toothless, [""; 0]);
}

#[test]
fn every_drill_of_the_folder_shows_a_rule() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios/issuance");
    let files = std::fs::read_dir(folder).expect("the folder is there");
    let names = files.map(|file| file.expect("it can be read").path());
    let names = names.map(|path| path.file_stem().expect("a name").to_string_lossy().into_owned());
    let shown_elsewhere =
        |name: &str| SABOTAGE.iter().any(|row| row.shown.is_some_and(|shown| shown.scenario == name));
    let toothless: Vec<_> = names
        .filter(|name| !TEETH.iter().any(|(tooth, _)| tooth == name))
        .filter(|name| !STILL.iter().any(|(still, _)| still == name))
        .filter(|name| !shown_elsewhere(name))
        .collect();
    assert_eq!(toothless, [""; 0], "say in TEETH which rule each of them is about");
}

/// The rows of the page's table: what is played, and which rule is put back.
fn rules_that_look_right(page: &str) -> Vec<(Vec<&str>, &str)> {
    let quoted = |cell| str::split(cell, '`').skip(1).step_by(2).collect::<Vec<_>>();
    let rows = page.lines().map(|line| line.split('|').collect::<Vec<_>>());
    let rows = rows.filter_map(|cells| match cells.as_slice() {
        [_, _rule, _shown, drills, switch, _instead, _] => Some((quoted(drills), quoted(switch))),
        _ => None,
    });
    rows.filter_map(|(drills, switch)| Some((drills, *switch.first()?))).collect()
}

#[tier::ci]
#[test]
fn every_rule_that_only_looks_right_is_broken_by_its_drills() {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../src/core/spec/issuance.md");
    let page = std::fs::read_to_string(page).expect("the page is there");
    let rules = rules_that_look_right(&page);
    assert!(rules.len() >= 15, "only {} rules: does the search still work?", rules.len());
    for (drills, switch) in rules {
        assert!(!drills.is_empty(), "{switch}: no drill");
        for drill in drills {
            assert_ne!(run(drill, Some(switch)).verdict, Verdict::Pass, "{drill} without {switch}");
        }
    }
}

#[test]
fn the_failover_drill_tells_the_relations_of_its_numbers() {
    let outcome = run("failover-drill", None);
    let report = outcome.issuance.expect("the drill issues");
    let [takeover] = report.takeovers.as_slice() else { panic!("{:?}", report.takeovers) };
    let row = takeover.first_row.as_ref().expect("the successor sealed");
    let audit = report.audit.as_ref().expect("the rows add up");
    assert_eq!((takeover.from.as_deref(), takeover.by.as_str()), (Some("drill-a"), "drill-b"));
    assert_eq!((takeover.epoch_before, takeover.epoch, row.epoch), (Some(0), 1, Some(1)));
    assert!((61..=96).contains(&takeover.silence_z), "{} Z of silence", takeover.silence_z);
    assert_eq!(row.elapsed, 8, "the cap of one row");
    assert_eq!(takeover.decisions.get("drill-c").map(String::as_str), Some("successor_is_drill-b"));
    assert!(takeover.returned_at_us < takeover.demoted_at_us, "it stands down after its return");
    assert_eq!(takeover.seals_after_return, 0);
    assert!(report.prefix.is_some_and(|prefix| prefix.equal), "one spine");
    let duplicates: u64 = report.nodes.values().map(|rows| rows.duplicates + rows.rows_below_tip).sum();
    assert_eq!(duplicates, 0);
    assert_eq!(audit.elapsed_sum, report.elapsed_by.values().sum::<u64>());
    assert_eq!(audit.elapsed_sum + audit.under_issued, audit.span, "what was issued and what is missing");
    // Rows of the old issuer that were not replicated when it died fill a part of what the takeover gave up.
    let given_up = row.window - row.from_window - row.elapsed;
    assert!(audit.under_issued <= given_up && audit.forfeited == given_up, "{audit:?}");
}

/// For each key that a drill can vary: a value that one node of three has instead of the others'.
const OTHERWISE: &[(&str, &str)] = &[
    ("cluster.accepted_secrets", "[\"a secret that comes later\"]"),
    ("cluster.push_interval_ms", "800"),
    ("cluster.suspicion_timeout_ms", "5000"),
    ("issuance.enabled", "false"),
    ("issuance.issuer", "\"c\""),
    ("issuance.width", "2"),
    ("issuance.rate", "\"2\""),
    ("issuance.genesis_ms", "1000"),
    ("issuance.max_elapsed_per_seal", "3"),
    ("issuance.catchup_max_z", "30"),
    ("issuance.failover", "false"),
    ("issuance.silence_z", "60"),
    ("issuance.boot_grace_z", "20"),
    ("issuance.check_z", "7"),
    ("issuance.pull_z", "2"),
    ("issuance.probe_timeout_ms", "500"),
    ("issuance.eligible", "[\"a\", \"b\", \"c\", \"d\"]"),
    ("issuance.fencing", "\"none\""),
    ("issuance.fence_z", "4"),
    ("issuance.detail_z", "20"),
];

/// Three nodes of which `odd` has another value; the issuer is cut off, and its successor restarts.
fn with_one_that_differs(odd: &str, key: &str, value: &str, fencing: &str) -> Scenario {
    let (section, key) = key.split_once('.').expect("a key has a section");
    // Without failover there is nobody to fence off.
    let unfenced = if key == "failover" { "fencing = \"none\"\n" } else { "" };
    let text = format!(
        "name = \"differs\"\nabout = \"One node of three has another value for a key.\"\ntime_limit = \"5min\"\n\
         [nodes]\nnames = [\"a\", \"b\", \"c\"]\n\
         [config.issuance]\nissuer = \"a\"\nfailover = true\neligible = [\"a\", \"b\", \"c\"]\nfencing = \"{fencing}\"\nsilence_z = 24\n\
         boot_grace_z = 8\ncheck_z = 4\npull_z = 4\nfence_z = 16\nprobe_timeout_ms = 1000\n\
         [config_for.{odd}.{section}]\n{key} = {value}\n{unfenced}\
         [[step]]\nat = \"60s\"\nisolate = \"a\"\nfor = \"60s\"\n\
         [[step]]\nat = \"160s\"\nkill = \"b\"\n[[step]]\nat = \"220s\"\nrestart = \"b\"\n"
    );
    let nothing = |_: &Path| Err(std::io::Error::other("nothing is included"));
    Scenario::parse(&text, Path::new("differs.toml"), &nothing, LoadOptions::for_engine(EngineKind::Event))
        .unwrap_or_else(|report| panic!("{report:?}\n{text}"))
}

#[tier::nightly]
#[test]
fn one_node_that_differs_in_a_key_breaks_no_invariant() {
    let mut broken = Vec::new();
    for (key, value) in OTHERWISE {
        for (odd, fencing) in [("a", "none"), ("c", "none"), ("a", "majority"), ("c", "majority")] {
            let scenario = with_one_that_differs(odd, key, value, fencing);
            let outcome = drill::run(&scenario, &RunOptions::default()).expect("the event engine runs it");
            if outcome.verdict != Verdict::Pass {
                broken.push(format!("{key} at {odd}, fencing {fencing}: {}", failure(&outcome)));
            }
        }
    }
    assert!(broken.is_empty(), "\n{}\n", broken.join("\n"));
}

#[test]
fn every_key_that_nodes_may_differ_in_is_drilled() {
    let drilled: Vec<&str> = OTHERWISE.iter().map(|(key, _)| *key).collect();
    let may_differ = KEYS.iter().filter(|key| {
        let shown = ["cluster.secret", "cluster.cluster_name"]; // by `wrong-secret` and `other-cluster`
        ["cluster", "issuance"].contains(&key.section)
            && key.differing != Differing::Own
            && !shown.contains(&key.path().as_str())
    });
    assert_eq!(drilled, may_differ.map(|key| key.path()).collect::<Vec<_>>(), "add a value to OTHERWISE");
}

/// The successor stops before its disk has the issuer's last rows and goodbye, and at later stages of the takeover.
/// This cannot be a shipped drill: on the fast wire, a departure takes no time.
#[test]
fn a_successor_that_stops_at_any_stage_of_a_handover_issues_after_its_restart() {
    for stop_ms in [10_030, 10_130, 10_400, 10_750, 11_000, 12_000] {
        let text = format!(
            "name = 'stops'\nabout = 'The successor stops.'\ntime_limit = '30s'\n[nodes]\nnames = ['a', 'b']\n\
             [config.issuance]\nissuer = 'a'\nfailover = true\nsilence_z = 12\nboot_grace_z = 4\ncheck_z = 3\npull_z = 5\n\
             [[step]]\nat = '5s'\ndisk = {{ target = 'b', latency = '100ms' }}\n\
             [[step]]\nat = '10s'\nstop = 'a'\n\
             [[step]]\nat = '{stop_ms}ms'\nstop = 'b'\n\
             [[step]]\nat = '13s'\nrestart = 'b'\n\
             [[expect]]\nfrom = '13s'\nby = '28s'\nevent = {{ sealed = 'b' }}"
        );
        let load_options = LoadOptions::for_engine(EngineKind::Event);
        let scenario = Scenario::parse(&text, Path::new("stops.toml"), &|_| unreachable!(), load_options)
            .expect("the scenario is valid");

        let options = RunOptions { wire: Some(Wire::Full), ..RunOptions::default() };
        let outcome = drill::run(&scenario, &options).expect("the event engine runs it");
        assert_eq!(outcome.verdict, Verdict::Pass, "stopped at {stop_ms} ms: {}", failure(&outcome));
    }
}
