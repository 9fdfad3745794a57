//! Random drills find the defect that matches each fault, and blame no correct server.

use firedrill::drill::{Driver, Options, run_drill};
use firedrill::fuzz;
use firedrill::outcome::Failure;
use firedrill::scenario::{DrillSpec, Step, Trigger};
use firedrill::seeds::Seeds;
use firedrill_host::Programs;

use crate::{parse, seeds_of_the_day};

fn fails(drill: &DrillSpec) -> bool {
    let failure = run_drill(&Programs, drill, Options::default()).expect("it is configured").failure();
    matches!(failure, Some(Failure::Invariant(name)) if name != "checked")
}

/// One of the first random drills fails by its steps of this verb: they are enough, or it passes without them.
fn assert_found(verb: &str, like: &DrillSpec) {
    let is_found = |drill: DrillSpec| {
        // A restart of a node that runs is a power loss too.
        let is_meant =
            |step: &Step<Trigger>| step.action.is(verb) || verb == "restart" && step.action.is("kill");
        let (meant, others): (Vec<_>, Vec<_>) = drill.steps.iter().cloned().partition(is_meant);
        let fails_with = |steps| {
            let mut part = drill.clone();
            part.steps = steps;
            fails(&part)
        };
        !meant.is_empty() && fails(&drill) && (fails_with(meant) || !fails_with(others))
    };
    // One round tries each situation. A race also needs luck, and a half-open connection matters at only one of its ends.
    let count = if ["starve", "half_open"].contains(&verb) { 100 } else { 37 };
    let mut drills = (0..count).map(Programs.random(Some(like)));
    assert!(drills.any(is_found), "no drill fails by `{verb}`");
}

macro_rules! found {
    ($($test:ident: $verb:literal, $nodes:literal, $defect:literal, $more:literal;)*) => {$(
        #[tier::nightly]
        #[test]
        fn $test() {
            assert_found($verb, &super::server($nodes, $defect, $more));
        }
    )*};
}

found! {
    a_crash_finds_a_stale_lock: "crash", 1, "stale_lock", "";
    a_power_loss_finds_who_trusts_sync_file_range: "restart", 1, "sync_file_range", "";
    a_power_loss_finds_a_directory_that_is_not_synced: "restart", 1, "no_directory_sync", "";
    a_power_loss_tears_a_record: "restart", 1, "torn", "";
    a_power_loss_reorders_the_sectors_of_a_record: "restart", 1, "no_checksum", "";
    a_full_disk_finds_who_ignores_it: "disk", 1, "ignores_full", "";
    a_stalled_disk_finds_who_does_not_wait: "disk", 1, "impatient", "";
    a_disk_that_lies_loses_what_a_single_server_acknowledged: "disk", 1, "none", "survives = ['unsynced']";
    a_failed_sync_finds_who_tries_again: "fail_sync", 1, "retries_sync", "";
    a_read_error_finds_who_takes_it_for_an_empty_log: "disk_error", 1, "ignores_read_error", "survives = ['disk_error']";
    a_flipped_bit_finds_who_has_one_copy: "corrupt_file", 1, "one_copy", "survives = ['corrupt_file']";
    a_truncated_file_finds_who_has_one_copy: "truncate_file", 1, "one_copy", "survives = ['truncate_file']";
    a_starved_thread_finds_a_shared_variable: "starve", 1, "shares_answer", "";
    short_reads_find_who_reads_once: "short_reads", 1, "reads_once", "";
    a_reset_finds_who_does_not_expect_it: "reset", 2, "fears_reset", "";
    a_reset_in_a_message_finds_who_keeps_its_start: "reset_mid_message", 2, "keeps_fragment", "";
    a_half_open_connection_finds_who_waits_for_ever: "half_open", 2, "one_peer", "";
    a_delayed_connection_finds_who_takes_a_late_answer_for_the_next: "delay_connection", 2, "takes_late_answer", "";
    a_name_that_does_not_resolve_finds_who_remembers_that: "dns_failure", 2, "caches_no_name", "";
}

/// Plays a few seeds, or at night so many of the day's own.
fn assert_passes(like: &DrillSpec, at_night: u64) {
    let seeds = seeds_of_the_day(at_night, 8);
    let count = seeds.end - seeds.start;
    let played = fuzz::aimed_campaign(&Programs, Seeds { from: seeds.start, to: seeds.end }, like);
    assert_eq!((played.seeds, played.refused, played.found), (count, None, Vec::new()), "{}", like.name);
}

/// A drill beside this file.
fn real(text: &str) -> DrillSpec {
    let config = format!("[config]\nfiles.'sql.py' = '''{}'''", include_str!("sql.py"));
    parse(&text.replace("[config]", &config)).unwrap_or_else(|problems| panic!("{problems}"))
}

#[tier::nightly]
#[test]
fn the_server_without_a_defect() {
    // It has two copies of its log, so a drill may damage one.
    for (nodes, survives) in [(1, "'disk_error', 'corrupt_file'"), (2, "'truncate_file'")] {
        assert_passes(&super::server(nodes, "none", &format!("survives = [{survives}]")), 200);
    }
}

#[tier::nightly]
#[test]
fn sqlite() {
    assert_passes(&real(include_str!("sqlite.toml")), 300);
}

#[tier::nightly]
#[test]
fn postgresql() {
    assert_passes(&real(include_str!("postgresql.toml")), 300);
}

#[tier::nightly]
#[test]
fn redis_that_syncs_every_write() {
    assert_passes(&real(include_str!("redis.toml")), 300);
}
