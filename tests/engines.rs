//! The engines fail alike, and the turmoil engine judges the whole node.
//!
//! Engines that agree on PASS prove little, so the expectations of shipped drills are negated and tightened here.

use std::path::{Path, PathBuf};
use std::time::Duration;

use firedrill_drills::engine::EngineKind;
use firedrill_drills::outcome::{Outcome, Verdict};
use firedrill_drills::scenario::model::{Expect, Moment, Start, Step, Window};
use firedrill_drills::scenario::{LoadOptions, Scenario};

use crate::common::{self, Way};

/// Long enough for a boot on turmoil, and too short for a connection and a frame.
const AT_ONCE: Duration = Duration::from_millis(1);

fn parse(text: &str) -> Result<Scenario, String> {
    let options = LoadOptions::for_engine(EngineKind::Turmoil);
    Scenario::parse(text, "test.toml".as_ref(), &|path| std::fs::read_to_string(path), options)
        .map_err(|report| format!("{:?}", report.problems()))
}

fn run(way: Way, text: &str) -> Outcome {
    way.run(&parse(text).expect("a valid drill"))
}

/// An expectation that cannot hold together with this one.
fn negated(expect: &Expect, time_limit: Duration) -> Option<Expect> {
    match expect.window {
        Window::By(_) | Window::Within(_) | Window::Always | Window::Every(_) => {
            Some(Expect { window: Window::Never, ..expect.clone() })
        }
        Window::Never => {
            let until = expect.until.clone().or(Some(Moment::At(time_limit)));
            Some(Expect { window: Window::Sometimes, until, ..expect.clone() })
        }
        // These can be met after the time limit, where `never` has ended.
        Window::Sometimes | Window::AtEnd => None,
    }
}

/// The same expectation about a state, with a deadline that leaves the cluster no time.
fn tightened(expect: &Expect, steps: &[Step]) -> Option<Expect> {
    // An arbitrary instant can fall into a recovery, which is faster on the wire that has no connections to dial.
    if let Some(Moment::At(from)) = expect.from
        && !steps.iter().any(|step| matches!(step.start, Start::At(at) if at == from))
    {
        return None;
    }

    let has_deadline = matches!(expect.window, Window::By(_) | Window::Within(_));
    let window = if expect.from.is_some() { Window::Within(AT_ONCE) } else { Window::By(AT_ONCE) };
    (has_deadline && !expect.fact.is_event()).then(|| Expect { window, ..expect.clone() })
}

/// Returns how many variants failed, and the disagreements. A failed expectation does not end a run, so one run serves all variants.
fn compare(path: &Path) -> (usize, Vec<String>) {
    let Some(mut drill) = Way::Turmoil.load(path) else { return (0, Vec::new()) };
    let shipped = std::mem::take(&mut drill.expects);
    drill.expects.extend(shipped.iter().filter_map(|expect| negated(expect, drill.time_limit)));
    let negations = drill.expects.len();
    drill.expects.extend(shipped.iter().filter_map(|expect| tightened(expect, &drill.steps)));
    if drill.expects.is_empty() {
        return (0, Vec::new());
    }

    let ways = [Way::Full, Way::Turmoil, Way::Fast].into_iter().filter(|way| way.load(path).is_some());
    let outcomes: Vec<(Way, Outcome)> = ways.map(|way| (way, way.run(&drill))).collect();
    let reference = &outcomes[0].1.expectations;

    let mut wrong = Vec::new();
    for (way, outcome) in &outcomes {
        assert_eq!(outcome.violation, None, "{} on {way:?}", drill.name);
        for (index, result) in outcome.expectations.iter().enumerate() {
            let must_hold = index >= negations && reference[index].held;
            if result.held != must_hold {
                wrong.push(format!("{} on {way:?}: held = {}: {}", drill.name, result.held, result.text));
            }
        }
    }
    (reference.iter().filter(|result| !result.held).count(), wrong)
}

/// The shipped drills that turmoil plays in seconds.
fn short_drills() -> Vec<PathBuf> {
    let is_short = |drill: Scenario| drill.time_limit <= Duration::from_secs(90) && drill.hosts.len() <= 5;
    common::scenarios().into_iter().filter(|path| Way::Turmoil.load(path).is_some_and(is_short)).collect()
}

#[tier::ci]
#[test]
fn negated_and_tightened_expectations_fail_alike_on_every_engine() {
    let files: Vec<PathBuf> = if common::plays_all() { short_drills() } else { common::telling() };
    let (failed, wrong): (Vec<usize>, Vec<Vec<String>>) =
        common::in_parallel(&files, |path| compare(path)).into_iter().unzip();

    assert!(wrong.concat().is_empty(), "\n{}", wrong.concat().join("\n"));
    assert!(failed.iter().sum::<usize>() >= files.len(), "too few variants fail: {failed:?}");
}

#[test]
fn no_fact_holds_before_a_starting_host_is_asked() {
    let starts = [
        ("nodes.count = 3", "restart = 'c' }"),
        ("nodes.count = 3", "restart = 'c' }, { at = '2s', pause = 'c', for = '2s' }"),
        ("nodes = { names = ['a', 'b'], later = ['c'] }", "add_node = 'c' }"),
    ];

    for (nodes, start) in starts {
        let text = format!(
            "time_limit = '4s'
             {nodes}
             workload = [{{ increment = 'n', every = '100ms', until = '100ms' }}]
             step = [{{ at = '1s', isolate = 'c' }}, {{ id = 'start', at = '2s', {start}]
             expect = [{{ from = 'start', within = '1s', counter = {{ name = 'n', equals = 1 }} }}]"
        );
        for way in [Way::Fast, Way::Turmoil] {
            assert_eq!(run(way, &text).verdict, Verdict::Expectation, "{start} on {way:?}");
        }
    }
}

#[test]
fn a_node_can_take_the_address_of_a_killed_node() {
    let outcome = run(Way::Turmoil, include_str!("../scenarios/regressions/reused-address.toml"));
    assert_eq!(common::failure(&outcome), None);
}

#[test]
fn calls_that_wait_for_a_verification_replay_exactly() {
    let text = "time_limit = '1s'
                nodes.count = 2
                config.netting = {}
                workload = [{ transfer = { scopes = 16 }, every = '5ms', until = '100ms' }]";

    let first = run(Way::Turmoil, text);
    assert_eq!(common::failure(&first), None);
    assert_eq!(first.digest, run(Way::Turmoil, text).digest);
}

#[test]
fn a_payment_on_a_copy_that_no_node_can_detect_fails_the_drill() {
    let text = "time_limit = '3s'
                nodes.count = 1
                config.netting = {}
                step = [
                  { at = '1s', wrong_store = { target = 'a', leads_to = 'backup' } },
                  { at = '1s', restart = 'a' },
                  { at = '2s', call = { op = 'transfer', payer = 'external:bank' } },
                ]";

    let violation = run(Way::Turmoil, text).violation.expect("the deposit is lost");
    assert_eq!(violation.contradiction, "that answer comes from the wrong store");
}

#[test]
fn a_required_result_fails_if_it_differs_or_never_comes() {
    let cases = [
        "{ at = '1s', call = { op = 'transfer', returns = 'ok' } }",
        "{ at = '1s', call = { op = 'find_transfer', key = 'unknown', returns = 'ok' } }",
        "{ at = '1s', kill = 'a' }, { at = '1s', call = { op = 'balances', on = ['a', 'b'], returns = 'ok' } }",
        "{ at = '1s', call = { op = 'balances', on = 'a', returns = 'ok' } }, { at = '1s', kill = 'a' }",
    ];

    for steps in cases {
        let text = format!("time_limit = '2s'\nnodes.count = 2\nconfig.netting = {{}}\nstep = [{steps}]");
        for way in [Way::Fast, Way::Turmoil] {
            let contradiction = run(way, &text).violation.map(|violation| violation.contradiction);
            assert_eq!(contradiction.as_deref(), Some("the step requires ok"), "{steps} on {way:?}");
        }
    }
}

#[test]
fn a_status_has_to_show_what_its_step_requires() {
    let cases = [
        ("firedrill_cluster_members 2", "", None),
        (r#""member_count":2"#, "", None),
        ("firedrill_cluster_members 3", "", Some("its metrics have `firedrill_cluster_members 2`")),
        ("firedrill_misspelt 0", "", Some("it has no such metric")),
        ("firedrill_cluster_members 2", "{ at = '2s', kill = 'a' }", Some("the step has `shows`")),
    ];

    for (shows, next, right) in cases {
        let text = format!(
            "time_limit = '3s'
             nodes.count = 2
             step = [{{ at = '2s', call = {{ op = 'status', on = 'a', shows = '{shows}' }} }}, {next}]"
        );
        let contradiction = run(Way::Turmoil, &text).violation.map(|violation| violation.contradiction);
        assert_eq!(contradiction.as_deref(), right, "{shows}");
    }
}

#[test]
fn payments_on_both_sides_of_a_split_brain_fail_the_drill() {
    let text = "time_limit = '11s'
                nodes.count = 2
                config.netting = {}
                step = [
                  { at = '2s', call = { op = 'transfer', on = 'a', payer = 'external:bank' } },
                  { at = '3s', isolate = 'b' },
                  { at = '3s', move_store = { target = 'b', leads_to = 'standby' } },
                  { at = '9s', call = { op = 'transfer', on = 'b', payer = 'external:bank' } },
                  { at = '10s', call = { op = 'transfer', on = 'a', payer = 'external:bank' } },
                ]";

    let violation = run(Way::Turmoil, text).violation.expect("the nodes cannot hear each other");
    assert!(violation.contradiction.starts_with("another database has taken payments"), "{violation:?}");
}

#[test]
fn a_move_cannot_be_reverted_once_the_new_database_has_taken_a_payment() {
    let text = "time_limit = '8s'
                nodes.count = 1
                config.netting = {}
                step = [
                  { at = '1s', every = '3s', until = '7s', call = { op = 'transfer', payer = 'external:bank' } },
                  { at = '2s', move_store = { target = 'a', leads_to = 'copy' } },
                  { at = '5s', move_store = { target = 'a', leads_to = 'original' } },
                ]";

    let violation = run(Way::Turmoil, text).violation.expect("the second deposit is lost");
    assert!(violation.contradiction.starts_with("another database has taken payments"), "{violation:?}");
}

#[test]
fn an_expectation_that_always_held_names_a_host_that_was_down() {
    let text = "time_limit = '5s'
                nodes.count = 2
                step = [{ at = '2s', kill = 'b' }]
                expect = [{ from = '3s', always = { ready = { on = ['a', 'b'], is = true } } }]";

    assert_eq!(run(Way::Fast, text).expectations[0].seen.as_deref(), Some("b could not be asked"));
}

#[test]
fn nodes_may_stop_for_another_empty_store_while_their_own_has_no_money() {
    let text = "time_limit = '8s'
                nodes.count = 2
                config.netting = {}
                step = [
                  { at = '0s', wrong_store = { target = 'b', leads_to = 'empty' } },
                  { at = '7s', call = { op = 'balances', on = 'a', returns = 'STORE.UNAVAILABLE' } },
                ]";

    assert_eq!(common::failure(&run(Way::Turmoil, text)), None);
}

#[test]
fn a_call_that_makes_no_sense_is_refused() {
    let cases = [
        ("", "'sweep'", "netting"),
        ("", "{ op = 'lease_job' }", "issuance"),
        ("config.netting = {}", "{ op = 'sweep', amount = 3 }", "takes no `amount`"),
        ("config.netting = {}", "{ op = 'record', hang_up = true, returns = 'ok' }", "receives no result"),
        ("config.netting = {}", "{ op = 'record', payer = 'x', payee = 'x' }", "cannot pay itself"),
        ("config.netting = {}", "{ op = 'record', payer = 'platform:issuance' }", "only the ledger"),
    ];

    for (config, call, problem) in cases {
        let error = parse(&format!("nodes.count = 1\n{config}\nstep = [{{ at = '1s', call = {call} }}]"))
            .expect_err(call);
        assert!(error.contains(problem), "{call}: {error}");
    }
}
