//! What each step does on turmoil, and which are refused.

use crate::journal::FRAME_BYTES_MAX;
use crate::support::{assert_has, command, scenario};

/// Faults from 2 s to 4 s, each with the event that it has to stop.
const SILENCING: [(&str, &str); 9] = [
    ("kill = 'a'", "hears = 'a'"),
    ("pause = 'a'", "hears = 'b', on = 'a'"),
    ("isolate = 'a'", "hears = 'a'"),
    ("hold = { from = 'a', to = 'b' }", "hears = 'a', on = 'b'"),
    ("cut = { from = 'a', to = 'b', only = 'beat' }", "hears = 'a', on = 'b'"),
    ("link = { from = 'a', to = 'b', loss = '100%' }", "hears = 'a', on = 'b'"),
    ("link = { from = 'a', to = 'b', latency = '1900ms' }", "hears = 'a', on = 'b'"),
    ("disk = { target = 'a', state = 'full' }", "saves = 'a'"),
    ("disk = { target = 'a', state = 'stalled' }", "saves = 'a'"),
];

fn silenced(fault: &str, event: &str) -> String {
    format!(
        "step = [{{ at = '2s', {fault}, for = '2s' }}]
         expect = [{{ by = '2s', event = {{ {event} }} }},
                   {{ from = '2200ms', until = '3800ms', never = {{ event = {{ {event} }} }} }},
                   {{ from = '4s', by = '6s', event = {{ {event} }} }}]"
    )
}

#[test]
fn a_fault_has_the_same_effect_on_both_engines() {
    for (fault, event) in SILENCING {
        let file = scenario("same", &silenced(fault, event));
        for engine in ["event", "turmoil"] {
            assert_has(&command(&["run", &file, "--engine", engine], 0), &format!("engine {engine}"));
        }
    }

    let harmless = scenario(
        "same",
        &silenced("clock_step = { target = 'a', by = '+1h' }", "hears = 'a'").replace(", for = '2s'", ""),
    );
    command(&["run", &harmless, "--engine", "turmoil"], 1);
}

/// Each of these leaves a backlog that takes far longer than `settle_within` to clear.
#[test]
fn the_backlog_of_a_fault_is_no_failure_to_recover() {
    let faults = [
        "link = { from = 'a', to = 'b', bandwidth = '1kB/s' }",
        "link = { from = 'a', to = 'b', latency = '15s' }",
        "link = { from = 'a', to = 'b', latency = '1500ms', reorder = '100%' }",
    ];

    for fault in faults {
        let text = format!(
            "nodes.count = 2
             liveness.settle_within = '4s'
             step = [{{ at = '1s', {fault}, for = '4500ms' }}]"
        );
        let file = scenario("backlog", &text);
        for engine in ["event", "turmoil"] {
            command(&["run", &file, "--engine", engine], 0);
        }
    }
}

#[test]
fn a_slow_link_extends_the_time_for_recovery_only_by_what_is_left_of_its_backlog() {
    let recovers_within_us = |time_limit: &str, engine: &str| -> u64 {
        let text = format!(
            "nodes.count = 2
             time_limit = '{time_limit}'
             liveness.settle_within = '4s'
             step = [{{ at = '1s', link = {{ from = 'a', to = 'b', latency = '3s' }}, for = '1s' }}]"
        );
        let file = scenario("extension", &text);
        let json = command(&["run", &file, "--engine", engine, "--format", "json"], 0);

        let (_, rest) = json.split_once("\"convergence_bound_us\":").expect("the outcome has the bound");
        rest.split(',').next().unwrap().trim().parse().unwrap()
    };

    // The last slow message arrives shortly before 5 s.
    for engine in ["event", "turmoil"] {
        let extended = recovers_within_us("3s", engine);
        assert!((5_500_000..=6_100_000).contains(&extended), "{engine}: {extended}");
        assert_eq!(recovers_within_us("6s", engine), 4_000_000, "{engine}");
    }
}

#[test]
fn corrupt_bytes_cost_a_connection_and_never_reach_a_machine() {
    let text = "step = [{ at = '2s', corrupt_frames = { from = 'a', to = 'b', rate = '100%' }, for = '2s' }]
                expect = [{ from = '1s', until = '5s', always = { event = { hears = 'a', on = 'b' } }, every = '300ms' }]";
    let file = scenario("corrupt", text);

    // These messages are not bytes on the event engine. The machine panics if one is altered.
    command(&["run", &file, "--engine", "event"], 0);
    assert_has(&command(&["run", &file, "--engine", "turmoil"], 1), "not again in time");
}

#[test]
fn a_timer_follows_the_rate_of_its_clock() {
    let text = "step = [{ at = '1s', clock_rate = { target = 'a', rate = '2' } }]
                expect = [{ from = '2s', until = '5s', always = { event = { hears = 'a', on = 'b' } }, every = '60ms' }]";
    command(&["run", &scenario("rate", text), "--engine", "turmoil"], 0);
    command(&["run", &scenario("rate", &text.replace("'2'", "'1.1'")), "--engine", "turmoil"], 1);
}

#[test]
fn a_stopping_node_is_heard_and_a_late_one_joins() {
    let text = "nodes.names = ['a', 'b']
                nodes.later = ['c']
                step = [{ at = '1s', stop = 'a' }, { at = '2s', add_node = 'c' }]
                expect = [{ by = '1100ms', event = { misses = 'a' } }, { until = '2s', never = { event = { hears = 'c' } } }, { by = '3s', event = { hears = 'c' } }]";
    command(&["run", &scenario("leave", text), "--engine", "turmoil"], 0);
}

#[test]
fn a_node_that_starts_on_a_full_disk_waits_for_space() {
    let text = "step = [{ at = '1s', disk = { target = 'a', state = 'full' }, for = '3s' }, { at = '2s', restart = 'a' }]
                expect = [{ from = '2100ms', until = '4s', never = { event = { hears = 'a' } } }, { from = '4s', by = '5s', event = { hears = 'a' } }]";
    command(&["run", &scenario("full", text), "--engine", "turmoil"], 0);
}

#[test]
fn a_lying_or_replaced_disk_loses_records() {
    for steps in [
        "{ at = '1s', disk = { target = 'a', state = 'unsynced' } }, { at = '3s', restart = 'a' }",
        "{ at = '3s', restart = { target = 'a', lose_disk = true } }",
    ] {
        let file = scenario("lost", &format!("step = [{steps}]"));
        for engine in ["event", "turmoil"] {
            assert_has(&command(&["run", &file, "--engine", engine], 1), "a has lost");
        }
    }
}

#[test]
fn a_breakpoint_stops_a_node_before_its_write_is_durable() {
    let text = "config.reports_early = true
                step = [{ when = { call = 'write', on = 'a', from = '1s' }, kill = 'there', for = '100ms' }]";
    assert_has(
        &command(&["run", &scenario("breakpoint", text), "--engine", "turmoil", "--seeds", "0..10"], 1),
        "a has lost",
    );
}

#[test]
fn a_panic_and_a_message_that_cannot_travel_fail_with_their_cause() {
    let oversized = format!("config.greeting_bytes = {FRAME_BYTES_MAX}");
    for (config, says) in [
        ("config_for.b.panics = true", "the tick is broken"),
        ("config.sends_untagged = true", "the codec cannot decode"),
        (&oversized, "raise `frame_bytes_max`"),
    ] {
        assert_has(&command(&["run", &scenario("panic", config), "--engine", "turmoil"], 1), says);
    }
}

#[test]
fn a_message_just_below_the_limit_travels() {
    // The codec adds a tag and a length.
    let config = format!("config.greeting_bytes = {}", FRAME_BYTES_MAX - 6);
    command(&["run", &scenario("large", &config), "--engine", "turmoil"], 0);
}

#[test]
fn what_turmoil_cannot_play_is_refused() {
    for (text, says) in [
        (
            "step = [{ at = '2s', replay_frames = { from = 'a', to = 'b', captured = '0s..1s', count = 1 } }]",
            "only at its place",
        ),
        (
            "step = [{ at = '2s', restart = { target = 'a', addr = '10.9.9.9:7000' } }]",
            "fixed list of addresses",
        ),
        ("nodes.count = 33", "at most 32 hosts"),
    ] {
        let file = scenario("refused", text);
        command(&["validate", &file], 0);
        assert_has(&command(&["run", &file, "--engine", "turmoil"], 2), says);

        let pinned = scenario("refused", &format!("engine = 'turmoil'\n{text}"));
        assert_has(&command(&["run", &pinned], 2), says);
    }
}
