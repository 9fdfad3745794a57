//! The account of each write of a visit: where its ids come from, which of its faults are noticed, and what its user does next.

use firedrill::record::ExchangeRole;
use firedrill::record::WriteFault::{DoneTwice, HalfDone, Lost};
use firedrill::scenario::stack::BuiltInCheck::{
    self, NewVisit, UserReturns, WritesAppearOnce, WritesAreWhole, WritesLast,
};
use serde_json::{Value, json};

use super::market::{Market, Switch, record, recording};
use super::{Outcome, Scratch, play};

fn visit_with(har: &Value, keys: &str, market: &mut Market) -> Outcome {
    let file = Scratch::new(har.to_string().as_bytes());
    play(&format!("[visit]\nhar = {:?}\n{keys}", file.0), market)
}

fn visit(switches: &[Switch]) -> Outcome {
    visit_with(&recording(), "", &mut Market::new(0, switches))
}

/// The check, the request and the symptom of each failure.
fn failures(switches: &[Switch]) -> Vec<(BuiltInCheck, String)> {
    let outcome = visit(switches);
    let requests = outcome.requests.iter().map(|request| format!("{}, {}", request.label, request.symptom));
    outcome.failed().into_iter().zip(requests).collect()
}

#[test]
fn the_source_of_an_id_is_found_by_experiment_and_each_write_has_its_account() {
    let outcome = visit(&[]);
    assert_eq!(
        outcome.held,
        [NewVisit, WritesLast, WritesAreWhole, WritesAppearOnce, UserReturns],
        "{outcome:?}"
    );

    let [_, _, deposit, open, bid, stall, _, stock] = &outcome.learned.requests[..] else {
        panic!("{outcome:?}")
    };
    assert_eq!(
        [bid, stall].map(|request| request.taken[0].from),
        [4, 4],
        "the latest id 1 is that of the bid"
    );
    assert_eq!(deposit.noticed, [Lost, DoneTwice]);
    assert!(open.noticed.contains(&Lost));
    assert_eq!(bid.noticed, [Lost, HalfDone, DoneTwice]);
    assert_eq!(stock.counted, ["stock"]);
}

#[test]
fn the_user_can_name_the_source_of_an_id() {
    let carry = |from: usize| {
        let keys = format!("carry = [{{ request = 6, field = 'id', from = {from} }}]");
        visit_with(&recording(), &keys, &mut Market::new(0, &[]))
    };

    assert_eq!(carry(4).learned.requests[5].taken[0].from, 4);
    let wrong = carry(5);
    assert!(
        wrong.failed().is_empty() && wrong.has_warning("request 6 (`POST /graphql stall`) is not judged"),
        "{wrong:?}"
    );
    let impossible = carry(3).setup_failure.unwrap();
    assert!(impossible.contains("an entry of `carry` that fits nothing"), "{impossible}");
}

#[test]
fn a_number_that_all_visits_move_is_judged() {
    assert_eq!(
        failures(&[Switch::DoublesStock]),
        [(WritesAppearOnce, "POST /graphql bid, stock".to_owned())]
    );
}

#[test]
fn a_write_is_sent_again_only_if_the_service_deduplicates_it() {
    for (switches, is_sent_again) in [(&[][..], true), (&[Switch::IgnoresKeys], false)] {
        let mut market = Market::new(0, switches);
        let outcome = visit_with(&recording(), "", &mut market);

        assert_eq!(outcome.failed(), []);
        assert_eq!(outcome.learned.requests[2].is_sent_again, is_sent_again);
        assert_eq!(market.repeated_keys_in_drill > 0, is_sent_again);
    }

    assert_eq!(
        failures(&[Switch::StoresKeyFirst]),
        [(WritesLast, "POST /graphql deposit, balance".to_owned())]
    );
}

#[test]
fn an_interrupted_user_has_to_be_able_to_write_again() {
    assert_eq!(failures(&[Switch::LocksTrader]), [(UserReturns, "POST /graphql bid, status 423".to_owned())]);

    let outcome = visit(&[Switch::LocksTrader, Switch::StepsClock]);
    assert!(outcome.failed().is_empty() && outcome.has_warning("met a clock fault"), "{outcome:?}");
}

/// A second deposit would give the same balance.
#[test]
fn half_a_write_is_not_blamed_on_the_earlier_write_that_it_undoes() {
    let har = record(&[
        ("mutation Withdraw { withdraw }", json!({ "note": "For the rent" })),
        ("query Receipt { receipt }", json!({})),
        ("query Me { me }", json!({})),
    ]);

    let outcome = visit_with(&har, "", &mut Market::new(0, &[Switch::HalvesWithdrawal]));

    assert_eq!(outcome.failed(), [WritesAreWhole], "{outcome:?}");
    assert_eq!(outcome.requests[0].label, "POST /graphql withdraw");
}

/// `known` may name one of them.
#[test]
fn one_bug_hides_no_other_in_the_same_drill() {
    let outcome = visit(&[Switch::StoresKeyFirst, Switch::LocksTrader]);
    assert_eq!(outcome.failed(), [WritesLast, UserReturns]);

    assert_eq!(
        visit(&[Switch::StoresKeyFirst, Switch::DoublesStock]).failed(),
        [WritesLast, WritesAppearOnce]
    );
}

#[test]
fn a_lost_session_is_no_lost_write_and_hides_none() {
    let outcome = visit(&[Switch::LosesSessions]);
    assert!(outcome.failed().is_empty() && outcome.has_warning("signed in again"), "{outcome:?}");

    assert_eq!(visit(&[Switch::LosesSessions, Switch::StoresKeyFirst]).failed(), [WritesLast]);
    assert_eq!(visit(&[Switch::LosesTraders]).failed(), [WritesLast]);
}

#[test]
fn a_check_whose_reads_all_fail_has_not_held() {
    let outcome = visit(&[Switch::StaysDown]);
    assert_eq!((outcome.failed(), outcome.held), (vec![NewVisit], vec![]));
}

#[test]
fn a_failure_shows_the_write_and_the_read_without_credentials() {
    let outcome = visit(&[Switch::StoresKeyFirst]);
    let exchanges = &outcome.requests[0].exchanges;
    let [.., write, read] = &exchanges[..] else { panic!("{exchanges:?}") };
    assert!(
        write.role == ExchangeRole::Write
            && write.request.contains("Deposit")
            && write.answer.starts_with("200"),
        "{write:?}"
    );
    assert!(read.role == ExchangeRole::Read && read.answer.contains("\"balance\":0"), "{read:?}");

    let sign_up = &visit(&[Switch::StaysDown]).requests[0].exchanges[0];
    assert!(sign_up.request.contains("marta") && !sign_up.request.contains("spelt"), "{sign_up:?}");
}

#[test]
fn the_failed_writes_of_a_har_file_are_named() {
    let mut har = recording();
    har["log"]["entries"][2]["response"]["status"] = 502.into();

    let outcome = visit_with(&har, "", &mut Market::new(0, &[]));
    assert!(outcome.has_warning("failed in the recording") && outcome.has_warning("502"), "{outcome:?}");
}
