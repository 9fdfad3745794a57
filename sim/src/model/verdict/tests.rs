//! The rulings of docs/reference/verdicts.md, and the properties of a verdict.

use std::collections::BTreeMap;
use std::time::Duration;

use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use super::*;

const FAILS: Ruling = Ruling::Counts(Verdict::Violated);
const INCOMPLETE: Ruling = Ruling::Counts(Verdict::Incomplete);
const EXCUSED: Ruling = Ruling::Excused(Cause::DiskError);
const NAMES: [&str; 5] = ["stays_up", "no_crash", "check", "checked", "ready"];

fn turned_off(names: &[&str]) -> BTreeMap<String, String> {
    names.iter().map(|name| ((*name).to_owned(), "a reason".to_owned())).collect()
}

fn ruling(evidence: Evidence<'_>, off: &str) -> Ruling {
    judge(evidence, &Waivers { off: Some(&turned_off(&[off])), ..Waivers::default() })
}

fn struck(contact: Contact, age_ms: u64) -> Option<Strike> {
    Some(Strike { cause: Cause::DiskError, contact, age: Duration::from_millis(age_ms) })
}

fn ended(process: Process, status: Status, strike: Option<Strike>) -> Termination {
    Termination { process, status, strike, is_stopped: false, is_restarted: false }
}

#[test]
fn every_cause_has_its_row_under_its_name_in_json() {
    for rule in &RULES {
        assert_eq!(rule.cause.rule().name, rule.name);
        assert_eq!(serde_json::to_value(rule.cause).unwrap(), rule.name);
    }
}

#[test]
fn a_fault_excuses_only_what_it_struck_and_only_for_a_while() {
    let of_a_clock = struck(Contact::Process, 0).map(|strike| Strike { cause: Cause::WrongClock, ..strike });

    for (process, status, strike, expected) in [
        (Process::Service, Status::Expected, None, Ruling::Harmless),
        (Process::Service, Status::Failure, None, FAILS),
        (Process::Service, Status::Failure, of_a_clock, FAILS),
        (Process::Service, Status::Failure, struck(Contact::Program, 10_000), EXCUSED),
        (Process::Service, Status::Failure, struck(Contact::Process, 10_001), FAILS),
        (Process::Service, Status::Failure, struck(Contact::Remote, 0), INCOMPLETE),
        (Process::Client, Status::Failure, struck(Contact::Program, 1_000), EXCUSED),
        (Process::Client, Status::Failure, struck(Contact::Process, 1_001), INCOMPLETE),
        (Process::Other, Status::Abort, struck(Contact::Process, 1_000), EXCUSED),
        (Process::Other, Status::Abort, struck(Contact::Process, 1_001), INCOMPLETE),
        (Process::Other, Status::Abort, struck(Contact::Program, 0), FAILS),
        (Process::Other, Status::Crash, struck(Contact::Process, 0), FAILS),
        (Process::Service, Status::Panic, struck(Contact::Process, 0), FAILS),
    ] {
        let ended = ended(process, status, strike);
        assert_eq!(ruling(Evidence::Termination(ended), ""), expected, "{ended:?}");
    }
}

#[test]
fn neither_a_supervisor_nor_a_stop_excuses_a_crash() {
    let restarted = |process, status| Termination { is_restarted: true, ..ended(process, status, None) };
    let stopped = |status| Termination { is_stopped: true, ..ended(Process::Service, status, None) };
    let strike = struck(Contact::Process, 0);

    for (ended, off, expected) in [
        (restarted(Process::Service, Status::Failure), "", Ruling::Waived),
        (Termination { strike, ..restarted(Process::Service, Status::Failure) }, "", EXCUSED),
        (restarted(Process::Client, Status::Failure), "", FAILS),
        (restarted(Process::Service, Status::Abort), "checked", FAILS),
        (restarted(Process::Service, Status::Crash), "no_crash", Ruling::Waived),
        (stopped(Status::Failure), "", Ruling::Excused(Cause::Stopped)),
        (stopped(Status::Crash), "", FAILS),
        (ended(Process::Other, Status::Crash, None), "no_crash", Ruling::Waived),
        (ended(Process::Service, Status::Crash, None), "no_crash", FAILS),
        (ended(Process::Service, Status::Crash, None), "stays_up", Ruling::Waived),
    ] {
        assert_eq!(ruling(Evidence::Termination(ended), off), expected, "{ended:?} without {off}");
    }
}

#[test]
fn a_check_counts_unless_a_fault_struck_it_or_the_file_waives_it() {
    let failed = |has_answered, strike| Evidence::FailedCheck { has_answered, strike };
    let missing = |cause, is_random| Evidence::MissingCheck { check: "ready", cause, is_random };

    for (evidence, off, expected) in [
        (failed(true, None), "checked", FAILS),
        (failed(true, None), "check", Ruling::Waived),
        (failed(false, None), "", INCOMPLETE),
        (failed(true, struck(Contact::Program, 0)), "", EXCUSED),
        (failed(true, struck(Contact::Remote, 0)), "", FAILS),
        (missing(None, true), "check", INCOMPLETE),
        (missing(None, false), "ready", Ruling::Waived),
        (missing(None, false), "checked", Ruling::Waived),
        (missing(Some(Cause::DiskError), true), "", INCOMPLETE),
        (missing(Some(Cause::VacantRole), false), "", INCOMPLETE),
        (missing(Some(Cause::VacantRole), true), "", Ruling::Excused(Cause::VacantRole)),
        (missing(Some(Cause::NodeDown), false), "", Ruling::Excused(Cause::NodeDown)),
    ] {
        assert_eq!(ruling(evidence, off), expected, "{evidence:?} without {off}");
    }
}

#[test]
fn a_pass_needs_a_completed_drill() {
    let waivers = Waivers { known: vec!["ready"], ..Waivers::default() };
    let breaks = |rule, liveness| Evidence::Violation(Breach { rule, liveness, ..Breach::default() });

    assert_eq!(decide([], &waivers), Verdict::Incomplete);
    assert_eq!(decide([breaks("ready", true)], &waivers), Verdict::Incomplete);
    assert_eq!(ruling(breaks("ends", true), "ends"), Ruling::Waived);
    for (evidence, verdict) in [
        (Evidence::Completed, Verdict::Pass),
        (breaks("ready", true), Verdict::Known),
        (breaks("ends", true), Verdict::Liveness),
        (breaks("check", false), Verdict::Violated),
        (Evidence::Deviation, Verdict::Violated),
        (Evidence::Interruption, Verdict::Interrupted),
        (Evidence::Unsupported, Verdict::Void),
        (Evidence::Divergence, Verdict::NotDeterministic),
    ] {
        assert_eq!(decide([Evidence::Completed, evidence], &waivers), verdict);
    }
}

#[test]
fn a_pattern_may_leave_out_what_varies_but_keeps_what_it_says() {
    let message = "db exits with code 2: 1 torn record at 17 on Mon after 3 ms in a row; see the log";
    let breach = Breach { rule: "stays_up", kind: "kv", message, ..Breach::default() };

    for (pattern, expected) in [
        ("stays_up", true),
        ("stays_up on kv", true),
        ("stays_up on redis", false),
        ("no_panic: torn record", false),
        ("stays_up on kv: exits with code _ torn record at _ on _ after _ in _ row", true),
        ("stays_up: web exits with code torn", true),
        ("stays_up: exits code", false),
        ("stays_up: code 2", true),
        ("stays_up: code 1", false),
        ("stays_up: code _ 1", true),
        ("stays_up: _ code 1", false),
        ("stays_up: record at 1", false),
        ("stays_up: ecor", true),
        ("stays_up: orn rec", true),
        ("stays_up: tor record", false),
        ("stays_up: torn ecord", false),
        ("stays_up: torn rec at", false),
        ("stays_up: row; see the log", true),
        ("stays_up: see the log", false),
        ("stays_up: ???", false),
    ] {
        assert_eq!(pattern::matches(pattern, &breach, &["db", "web"]), expected, "{pattern}");
    }
}

#[test]
fn a_pattern_tells_similar_names_apart() {
    for (part, name, expected) in [
        ("I1", "I1 holds", true),
        ("I1", "I2", false),
        ("I1", "I10", false),
        ("I1", "I1-b", false),
        ("rule A", "rule B", false),
        ("db is fast", "web is fast", false),
        ("the _ is fast", "the web is fast", true),
        ("stock > 0", "stock > 0", true),
        ("stock > 0", "stock = 0", false),
    ] {
        let breach = Breach { rule: "assertion", message: name, is_name: true, ..Breach::default() };
        let pattern = format!("assertion: {part}");
        assert_eq!(pattern::matches(&pattern, &breach, &["db", "web"]), expected, "{part} and {name}");
    }
}

#[test]
fn the_whole_name_of_one_check_is_no_part_of_another() {
    for (names, message, is_name, expected) in [
        (vec!["orders"], "orders", true, Ruling::Known(0)),
        (vec!["orders"], "no orders are lost", true, FAILS),
        (vec!["orders"], "no orders are lost", false, Ruling::Known(0)),
        (vec![], "no orders are lost", true, Ruling::Known(0)),
    ] {
        let waivers = Waivers { known: vec!["check: orders"], names, ..Waivers::default() };
        let breach = Breach { rule: "check", message, is_name, ..Breach::default() };
        assert_eq!(judge(Evidence::Violation(breach), &waivers), expected, "{breach:?} {waivers:?}");
    }
}

fn any_cause() -> impl Strategy<Value = Cause> {
    select(RULES.map(|rule| rule.cause).to_vec())
}

fn any_strike() -> impl Strategy<Value = Option<Strike>> {
    let contact = select(vec![Contact::Process, Contact::Program, Contact::Remote]);
    let age = (0..12_000_u64).prop_map(Duration::from_millis);
    proptest::option::of((any_cause(), contact, age).prop_map(|(cause, contact, age)| Strike {
        cause,
        contact,
        age,
    }))
}

fn any_evidence() -> impl Strategy<Value = Evidence<'static>> {
    let process = select(vec![Process::Service, Process::Client, Process::Other]);
    let status = select(vec![Status::Expected, Status::Failure, Status::Abort, Status::Crash, Status::Panic]);

    prop_oneof![
        select(vec![
            Evidence::Deviation,
            Evidence::Unsupported,
            Evidence::Divergence,
            Evidence::Interruption
        ]),
        (select(&NAMES[..]), any::<bool>()).prop_map(|(rule, liveness)| Evidence::Violation(Breach {
            rule,
            liveness,
            ..Breach::default()
        })),
        (process, status, any_strike(), any::<[bool; 2]>()).prop_map(
            |(process, status, strike, [is_stopped, is_restarted])| {
                Evidence::Termination(Termination { process, status, strike, is_stopped, is_restarted })
            }
        ),
        (any::<bool>(), any_strike())
            .prop_map(|(has_answered, strike)| Evidence::FailedCheck { has_answered, strike }),
        (select(&NAMES[..]), proptest::option::of(any_cause()), any::<bool>())
            .prop_map(|(check, cause, is_random)| Evidence::MissingCheck { check, cause, is_random }),
    ]
}

proptest! {

    #[test]
    fn more_evidence_never_improves_a_verdict(
        mut evidence in proptest::collection::vec(any_evidence(), 0..4),
        is_completed: bool,
        (more, position) in (any_evidence(), 0..5_usize),
        off in subsequence(&NAMES[..], 0..3),
        known in subsequence(&NAMES[..], 0..3),
    ) {
        let off = turned_off(&off);
        let waivers = Waivers { off: Some(&off), known, ..Waivers::default() };
        evidence.extend(is_completed.then_some(Evidence::Completed));
        let before = decide(evidence.clone(), &waivers);

        evidence.insert(position.min(evidence.len()), more);
        prop_assert!(decide(evidence, &waivers) >= before);
    }

    #[test]
    fn nothing_is_excused_without_its_cause(evidence in any_evidence()) {
        if let Ruling::Excused(cause) = judge(evidence, &Waivers::default()) {
            let described = format!("{evidence:?}");
            let is_stop = cause == Cause::Stopped && described.contains("is_stopped: true");
            let cause = format!("{cause:?}");
            prop_assert!(is_stop || described.contains(&cause));
        }
    }

    #[test]
    fn a_message_is_its_own_pattern(message in "[a-c1][a-c12 _;:>µ-]{0,20}", is_name: bool) {
        let breach = Breach { rule: "check", message: &message, is_name, ..Breach::default() };
        let pattern = format!("check: {message}");
        // A wildcard takes the first fit, so a repeated number behind it may be missed. That fails a drill, and passes none.
        prop_assume!(words(&message).all(|word| word != WILDCARD));
        prop_assert!(pattern::matches(&pattern, &breach, &[]));
    }
}

#[test]
fn a_pattern_may_name_the_function_of_a_crash_and_may_be_masked() {
    let breach = Breach {
        rule: "stays_up",
        kind: "db",
        site: "flush1",
        message: "bad key secret here",
        masked: Some("bad key *** here"),
        has_ended_run: true,
        ..Breach::default()
    };
    for (pattern, expected) in [
        ("stays_up on db: key secret", Ruling::Known(0)),
        ("stays_up on db in flush1: key *** here", Ruling::Known(0)),
        ("stays_up in flush1", Ruling::Known(0)),
        ("stays_up on db in flush", FAILS),
        ("stays_up: key other", FAILS),
    ] {
        let waivers = Waivers { known: vec![pattern], ..Waivers::default() };
        assert_eq!(judge(Evidence::Violation(breach), &waivers), expected, "{pattern}");
    }
    assert_eq!(ruling(Evidence::Violation(breach), "stays_up"), FAILS, "the rest of the run was not checked");
}

#[test]
fn an_accepted_check_excuses_only_failures_with_the_same_first_error() {
    let identity = "check on shop: orders";
    let with_error = add_first_error(identity, "pool exhausted");
    let accepted_with_error = with_first_error(&with_error);
    let accepted_without_error = with_first_error(identity);

    assert_eq!(accepted_with_error, "check on shop: orders [first error: pool exhausted]");
    assert_eq!(accepted_without_error, "check on shop: orders [first error: none]");

    let patterns = [identity, &accepted_with_error, &accepted_without_error];
    for (first_error, expected) in [
        (Some("pool exhausted"), [true, true, false]),
        (Some("disk full"), [true, false, false]),
        (None, [true, false, true]),
    ] {
        let breach =
            Breach { rule: "check", kind: "shop", message: "orders", first_error, ..Breach::default() };
        let matched = patterns.map(|pattern| pattern::matches(pattern, &breach, &[]));

        assert_eq!(matched, expected, "{first_error:?}");
    }
}

#[test]
fn an_entry_with_a_request_excuses_only_failures_of_that_request() {
    let identity = add_request("check on visit: writes last", "POST /notes", "title");
    let any_symptom = narrowed("check on visit: writes last [first error: none]", "POST /notes");
    let any_check = narrowed("check on visit", "POST /notes, title");

    assert_eq!(identity, "check on visit: writes last [request: POST /notes, title]");
    assert_eq!(any_symptom, "check on visit: writes last [request: POST /notes]");
    assert_eq!(any_check, "check on visit: [request: POST /notes, title]");
    assert_eq!(with_first_error(&identity), identity);

    let patterns = [&identity, &any_symptom, &any_check];
    for (request, expected) in [
        (Some(("POST /notes", "title")), [true, true, true]),
        (Some(("POST /notes", "body")), [false, true, false]),
        (Some(("POST /notes/*/tags", "title")), [false, false, false]),
        (None, [false, false, false]),
    ] {
        let breach =
            Breach { rule: "check", kind: "visit", message: "writes last", request, ..Breach::default() };
        let matched = patterns.map(|pattern| pattern::matches(pattern, &breach, &[]));

        assert_eq!(matched, expected, "{request:?}");
    }
}
