//! What histories are refused, against a search through every order.

use std::collections::BTreeSet;

use firedrill_world::{HostIx, Instant};
use proptest::prelude::*;

use super::*;

mod drills;
mod etcd;
mod formats;
mod model;
mod workloads;

const fn at(us: u64) -> Instant {
    Instant::from_micros(us)
}

fn call(call: Call, asked: u64, ended: u64, answer: Answer) -> Operation {
    Operation { client: 0, host: HostIx(0), call, asked: at(asked), answer: Some((at(ended), answer)) }
}

fn write(value: u64, asked: u64, ended: u64) -> Operation {
    call(Call::Write(0, value), asked, ended, Answer::Written)
}

fn lost_write(value: u64, asked: u64) -> Operation {
    Operation { answer: None, ..write(value, asked, asked) }
}

fn read(value: Option<u64>, asked: u64, ended: u64) -> Operation {
    call(Call::Read(0), asked, ended, Answer::Value(value))
}

fn read_all(values: &[u64], asked: u64, ended: u64) -> Operation {
    call(Call::Read(0), asked, ended, Answer::Values(values.iter().copied().collect()))
}

fn said(history: &[Operation]) -> Result<(), (String, String)> {
    check(history, &|_| "a".to_owned()).map_err(|found| (found.fact, found.but))
}

/// The specification: tries every order that keeps what came one after the other.
fn some_order_explains(history: &[Operation]) -> bool {
    fn go(left: &[&Operation], register: Option<u64>, set: &BTreeSet<u64>) -> bool {
        // Writes that nobody answered need never happen.
        if left.iter().all(|operation| operation.answer.is_none()) {
            return true;
        }
        let first_end = left
            .iter()
            .map(|operation| Entry::from((*operation).clone()).ended())
            .min()
            .unwrap_or(Instant::FAR_FUTURE);
        (0..left.len()).filter(|ix| left[*ix].asked <= first_end).any(|ix| {
            let mut rest = left.to_vec();
            let next = rest.remove(ix);
            match (next.call, &next.answer) {
                (Call::Write(_, value), _) => {
                    let set = set.iter().copied().chain([value]).collect();
                    go(&rest, Some(value), &set)
                }
                (Call::Read(_), Some((_, Answer::Value(read)))) => {
                    *read == register && go(&rest, register, set)
                }
                (Call::Read(_), Some((_, Answer::Values(read)))) => read == set && go(&rest, register, set),
                (Call::Read(_), _) => go(&rest, register, set),
            }
        })
    }
    go(
        &history.iter().filter(|operation| !operation.was_refused()).collect::<Vec<_>>(),
        None,
        &BTreeSet::new(),
    )
}

/// Short histories, most of which make some sense: writes of 1, 2, 3 … and reads of what may be there.
fn histories(of_set: bool) -> impl Strategy<Value = Vec<Operation>> {
    let one = (0..3_u8, 0..12_u64, 0..6_u64, proptest::bits::u8::masked(0b1111), 0..5_u64);
    proptest::collection::vec(one, 1..8).prop_map(move |drawn| {
        let mut written = 0;
        let operation = |(kind, asked, takes, mask, value): (u8, u64, u64, u8, u64)| {
            let ended = asked + takes;
            if kind < 2 {
                written += 1;
                return if takes == 5 { lost_write(written, asked) } else { write(written, asked, ended) };
            }
            if of_set {
                let there: Vec<u64> = (1..=4).filter(|value| mask & (1 << (value - 1)) != 0).collect();
                read_all(&there, asked, ended)
            } else {
                read((value > 0).then_some(value), asked, ended)
            }
        };
        drawn.into_iter().map(operation).collect()
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(4_000))]

    #[test]
    fn a_register_is_judged_as_by_trying_every_order(history in histories(false)) {
        prop_assert_eq!(said(&history).is_ok(), some_order_explains(&history), "{:?}", said(&history));
    }

    #[test]
    fn a_set_is_judged_as_by_trying_every_order(history in histories(true)) {
        // Without a read nothing says that it is a set.
        let history = [&history[..], &[read_all(&[], 0, 12)]].concat();
        prop_assert_eq!(said(&history).is_ok(), some_order_explains(&history), "{:?}", said(&history));
    }
}

#[test]
fn an_old_value_that_comes_back_is_named_with_what_replaced_it() {
    let history = [write(1, 0, 10), write(2, 20, 30), read(Some(1), 40, 50)];
    let (fact, but) = said(&history).unwrap_err();
    assert_eq!(fact, "a client that asked at 40 µs reads 1 from key 0 on a");
    assert_eq!(but, "2, which replaced it, had been written on a by 30 µs");
}

#[test]
fn of_two_values_the_one_that_was_written_first_is_the_old_one() {
    // Who reads last may be right.
    let history = [write(1, 0, 10), write(2, 20, 30), read(Some(1), 40, 50), read(Some(2), 60, 70)];
    let (fact, but) = said(&history).unwrap_err();
    assert_eq!(fact, "a client that asked at 40 µs reads 1 from key 0 on a");
    assert_eq!(but, "2, which replaced it, had been written on a by 30 µs");
}

#[test]
fn a_write_that_was_acknowledged_and_is_gone_is_named() {
    let (fact, but) = said(&[write(1, 0, 10), read(None, 20, 30)]).unwrap_err();
    assert_eq!(fact, "a client that asked at 20 µs reads nothing from key 0 on a");
    assert_eq!(but, "1 had been written on a by 10 µs");

    let (fact, but) = said(&[write(1, 0, 10), write(2, 0, 10), read_all(&[2], 20, 30)]).unwrap_err();
    assert_eq!(fact, "1 is not in the set that a client reads on a, asked at 20 µs");
    assert_eq!(but, "it had been added on a by 10 µs");
}

#[test]
fn what_was_refused_must_not_be_there() {
    let refused = call(Call::Write(0, 1), 0, 10, Answer::Refused);
    assert!(said(&[refused.clone(), read(None, 20, 30)]).is_ok());
    assert!(said(&[refused.clone(), read(Some(1), 20, 30)]).is_err());
    assert!(said(&[refused, read_all(&[1], 20, 30)]).is_err());
}

#[test]
fn a_history_is_written_as_others_read_it() {
    let history = [write(1, 0, 10), lost_write(2, 5), read(Some(1), 20, 30)];
    insta::assert_snapshot!(elle(&history));
    insta::assert_snapshot!(porcupine(&history));
    insta::assert_snapshot!(elle(&[write(1, 0, 10), read_all(&[1], 20, 30)]));
}

#[test]
fn nodes_that_agree_on_what_nobody_wrote_have_not_converged() {
    let converged = |history: &[Operation], last: &[Operation]| {
        converged(history, last, &|_| "a".to_owned()).map_err(|found| found.fact)
    };
    let history = [write(1, 0, 10), write(2, 20, 30)];
    assert_eq!(converged(&history, &[read(Some(1), 40, 50), read(Some(1), 40, 50)]), Ok(()));
    assert_eq!(
        converged(&history, &[read(Some(7), 40, 50)]),
        Err("clients read 7 from key 0 on a".to_owned())
    );
    assert!(converged(&history, &[read(Some(1), 40, 50), read(Some(2), 40, 50)]).is_err());
    assert!(converged(&history, &[read(None, 40, 50)]).is_err());
    assert!(converged(&history, &[read_all(&[1], 40, 50)]).is_err());
}
