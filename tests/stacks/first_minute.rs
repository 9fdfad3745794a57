//! A campaign begins with its drills, and still passes only after its controls and its determinism check. Its output fits one screen.

use super::built_in::notes;
use super::causes::{assert_in_order, said};
use super::situations::{cells, fears_two_faults};
use super::{IDLE, Stack, answers_before_it_syncs, assert_has};

const CONTROLS: &str = "testing whether the checks notice";
const DETERMINISM: &str = "testing whether a run repeats";

#[tier::nightly]
#[test]
fn a_stack_that_passes_fits_one_screen_and_verbose_has_the_rest() {
    let stack = notes("");

    let (code, run, _) = stack.call("run stack.toml");
    assert_eq!(code, 0, "{run}");
    assert!(run.lines().count() <= 20 && run.contains("firedrill fuzz stack.toml"), "{run}");

    let (code, campaign, progress) = stack.call("fuzz stack.toml --faults kill --seeds 0..4");
    assert_eq!(code, 0, "{campaign}");
    assert!(campaign.lines().count() <= 30 && campaign.contains("store: 2 survived"), "{campaign}");
    for word in ["cell", "survey", "control", "round", "point"] {
        assert!(!campaign.contains(word), "`{word}` needs the manual:\n{campaign}");
    }

    let phases = ["injecting faults", CONTROLS, DETERMINISM].map(|phase| progress.find(phase).expect(phase));
    assert!(phases.is_sorted(), "{progress}");

    let (_, verbose, _) = stack.call("fuzz stack.toml --faults kill --seeds 0..4 --verbose");
    assert!(verbose.contains("What the system survived") && verbose.contains("Controls:"), "{verbose}");
}

#[tier::ci]
#[test]
fn a_campaign_of_promises_fits_one_screen() {
    let (code, campaign, _) = Stack::new("").call("fuzz --profile promises --seeds 0..24");

    assert_eq!(code, 0, "{campaign}");
    assert!(campaign.lines().count() <= 30 && campaign.contains("not tried"), "{campaign}");
    assert!(!campaign.contains("gave up") && !campaign.contains("warning"), "{campaign}");
}

#[tier::nightly]
#[test]
fn a_finding_comes_first_with_its_story_and_replaces_no_file_of_the_user() {
    let stack = notes("lost");
    let fuzz = "fuzz stack.toml --faults reset --seeds 0..7 --fail-fast";

    let (code, out, progress) = stack.call(fuzz);
    assert_eq!(code, 1, "{out}");
    assert!(out.lines().nth(2).unwrap().contains("✗ Check \"acknowledged writes last\" failed"), "{out}");
    assert_eq!(out.matches("failed: visit finds").count(), 1, "{out}");
    assert!(progress.find(" fails: Check").expect(&progress) < progress.find("shrinking").unwrap());
    assert!(!progress.contains(CONTROLS) && !progress.contains(DETERMINISM), "{progress}");

    let path = out.lines().find_map(|line| line.trim().strip_prefix("story")).expect(&out).trim();
    let story = stack.read(path);
    assert!(story.contains("Events before the failure") && !story.contains('\x1b'), "{story}");

    let stack = stack.with(path, "my notes");
    let (_, again, _) = stack.call(fuzz);
    assert_eq!(stack.read(path), "my notes");
    assert!(!again.contains(path), "{again}");
}

#[tier::nightly]
#[test]
fn the_first_finding_gets_its_story_although_the_time_for_shrinking_is_over() {
    let stack = notes("lost");
    let (code, out, _) =
        stack.call("fuzz stack.toml --faults reset --seeds 0..7 --fail-fast --shrink-for 300ms");
    assert_eq!(code, 1, "{out}");

    // The search for a run that passes would take many more runs.
    let path = out.lines().find_map(|line| line.trim().strip_prefix("story")).expect(&out).trim();
    let story = stack.read(path);
    assert!(story.contains("Events before the failure") && !story.contains("passing run"), "{story}");
}

#[tier::ci]
#[test]
fn no_situation_counts_as_survived_without_its_control() {
    let fuzz = "fuzz stack.toml --faults stop,reset --seeds 0..13 --shrink-for 0s --fail-fast";
    let report = notes("lost").json(fuzz, 1);

    assert_has(&report["survival"]["cells"], "no_control");
    assert!(report["survival"]["controls"].is_null(), "{report}");
    for standing in ["survived", "partly_tried"] {
        assert!(!cells(&report, standing).iter().any(|cell| cell.ends_with("deploy")), "{report}");
    }
}

#[tier::ci]
#[test]
fn a_failing_run_begins_with_its_failure_and_leaves_the_events_to_verbose() {
    let stack = answers_before_it_syncs();

    let (code, out, _) = stack.call("run stack.toml");
    assert!(code == 1 && out.lines().count() <= 20, "{out}");
    assert!(out.lines().nth(2).unwrap().starts_with("  FAIL: Lost"), "{out}");
    assert_in_order(
        &out,
        &["kill kv", "kill: a power loss", "identity", "--verbose", "firedrill explain stack.toml"],
    );

    let verbose = said(&stack, "run stack.toml --verbose", 1);
    for detail in ["boots", "digest", "no_panic"] {
        assert!(!out.contains(detail) && verbose.contains(detail), "{detail}:\n{out}\n{verbose}");
    }

    let accepted = format!("fails = 'linearizable'\n{}", stack.read("stack.toml"));
    let (code, known, _) = stack.with("stack.toml", &accepted).call("run stack.toml");
    assert!(code == 0 && known.lines().count() <= 20, "{known}");
    assert!(known.lines().nth(2).unwrap().contains("KNOWN"), "{known}");
}

#[tier::ci]
#[test]
fn a_failure_with_two_causes_is_told_once_with_the_meaning_of_its_faults() {
    let stack = fears_two_faults();

    let out = said(&stack, "fuzz stack.toml --seeds 0..11", 1);
    assert_eq!(out.matches("✗ Check \"sound\" failed").count(), 1, "{out}");
    assert_in_order(
        &out,
        &[
            "needs stop app (a graceful shutdown)",
            "✗ The same failure after clock_step app (a jump of the clock) seeds",
            "identity check on app after clock_step app: sound",
            "firedrill explain findings/",
            "`needs` lists the faults without which the drill passes",
            "2 findings",
        ],
    );

    let verbose = said(&stack, "fuzz stack.toml --seeds 0..11 --verbose", 1);
    assert_eq!(verbose.matches("✗ Check \"sound\" failed").count(), 2, "{verbose}");
}

#[test]
fn a_single_small_seed_is_not_taken_for_a_count() {
    let stack = Stack::new("");
    assert!(said(&stack, "fuzz --seeds 20", 0).contains("(one seed; --seeds 0..20 plays 20 seeds)"));
    assert!(!said(&stack, "fuzz --seeds 20..22", 0).contains("one seed"));
}

#[tier::ci]
#[test]
fn the_drills_that_a_campaign_has_saved_are_listed_by_their_files() {
    let stack = fears_two_faults();
    said(&stack, "fuzz stack.toml --seeds 0..11 --shrink-for 0s", 1);

    let out = said(&stack, "run findings", 1);
    assert!(out.contains("✗ app-clock-back-") && !out.contains("✗ seed-"), "{out}");
    assert!(out.contains("invariants, and these checks: sound") && !out.contains("no_panic"), "{out}");
}

#[test]
fn a_restart_that_finds_no_host_down_is_no_fault_without_effect() {
    let steps = "step = [{ at = '1s', restart = 'down' }, { at = '2s', reset = 'app' }]";
    let out = said(&Stack::new(&format!("{steps}\n[service.app]\n{IDLE}")), "run stack.toml", 0);

    assert!(out.contains("had no effect: reset app") && !out.contains("had no effect: restart"), "{out}");
}

#[test]
fn a_step_that_waits_for_a_call_is_described_as_a_sentence() {
    let steps = "step = [
        { when = { call = 'answer', port = 80, on = 'app', from = '1s' }, after = '5ms', pause = 'there', for = '1s' },
        { when = { call = 'sync', file = 'wal', nth = 2, from = '1s' }, kill = 'there' },
    ]";
    let out = said(&Stack::new(&format!("{steps}\n[service.app]\n{IDLE}")), "run stack.toml", 1);

    assert_in_order(
        &out,
        &[
            "pause that host, 5 ms after app answers on port 80 (counting from 1 s)",
            "kill that host, when a host syncs wal (occurrence 2, counting from 1 s)",
        ],
    );
}
