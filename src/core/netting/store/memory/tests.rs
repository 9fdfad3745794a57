//! The store in memory, held against its contract.

use alloc::format;

use super::super::Post;
use super::super::contract::{self, Step};
use super::*;
use crate::netting::support::pay;
use crate::rng::Seed;

#[test]
fn memory_keeps_the_contract() {
    for case in contract::cases() {
        let (mut store, mut now) = (LedgerState::default(), WallTime::from_unix_ms(1_000_000));
        for (place, step) in case.steps.iter().enumerate() {
            match step {
                Step::Pause(ms) => now = now.offset_micros(i64::try_from(ms * 1_000).unwrap()),
                Step::Ask(request, expected) => {
                    let told = store.handle(now, request);
                    let name = case.name;
                    assert!(
                        contract::agree(expected, &told),
                        "{name}, step {place}: {request:?}\n{told:?}\n{expected:?}"
                    );
                }
            }
        }
    }
}

#[tier::ci]
#[test]
fn a_request_that_is_repeated_changes_nothing_and_is_answered_alike() {
    for seed in 0..200 {
        let mut store = LedgerState::default();
        for request in contract::stream(&mut Seed::from_u64(seed).rng(), 200) {
            let now = WallTime::from_unix_ms(1_000);
            let first = store.handle(now, &request);
            let kept = store.clone();
            let again = store.handle(now, &request);
            // A movement that has to wait may be accepted the next time.
            let waits = matches!(&first, Answer::Verdicts(verdicts) if verdicts.contains(&Verdict::Pending));
            if waits || matches!(request, Request::ListUnsettled { .. }) {
                continue;
            }
            assert!(store == kept, "seed {seed}: {request:?} changed something the second time");
            let alike = match (&first, &again) {
                (Answer::Post(Post::Posted), Answer::Post(Post::Already)) => true,
                (Answer::Post(Post::Refused), Answer::Post(Post::Phase(Phase::Replaying))) => true,
                (Answer::Reconciled { .. }, Answer::Reconciled { adjusted: 0, .. }) => true,
                (Answer::Credited { .. }, Answer::Credited { minor: 0 }) => true,
                (first, again) => first == again,
            };
            assert!(alike, "seed {seed}: {request:?}: {first:?}, then {again:?}");
        }
    }
}

/// A session that is replaying its three movements, of which one is altered then.
fn altered() -> (LedgerState, SessionId) {
    let (scope, node) = (Scope::new("s").unwrap(), NodeId::new("a").unwrap());
    let (session, now) = (SessionId::of(&scope, 1, 1), WallTime::from_unix_ms(1_000));
    let mut store = LedgerState::default();
    store.handle(now, &Request::Transfer(pay("fund", "external:bank", "wallet:a", 100)));
    store.handle(now, &Request::Open { session: session.clone(), scope, node });
    let movements = [1, 2, 3].map(|n| pay(&format!("k{n}"), "wallet:a", "wallet:b", n)).into();
    store.handle(now, &Request::Accept { session: session.clone(), movements });
    store.handle(now, &Request::Close { session: session.clone(), chunk_width: 9, older_than_ms: None });
    store.sessions.get_mut(&session).unwrap().phase = Phase::Replaying;
    assert!(store.tamper(&session, 2, pay("k2", "wallet:a", "wallet:b", 50)));
    (store, session)
}

#[test]
fn what_was_altered_after_it_was_read_is_not_replayed() {
    let now = WallTime::from_unix_ms(2_000);
    let (mut store, session) = altered();
    for (seq, answer) in [(1, Answer::Post(Post::Posted)), (2, Answer::ChainBroken { seq: 2 })] {
        assert_eq!(store.handle(now, &Request::ReplayOne { session: session.clone(), seq }), answer);
    }
    let before = store.clone();
    let basis = Basis { head: store.sessions[&session].head, chunk_width: 9 };
    let finish = Request::Finish { session, basis, chunks: 0 };
    assert_eq!(store.handle(now, &finish), Answer::ChainBroken { seq: 2 });
    assert!(store == before, "nothing is done");
}

#[test]
fn ages_run_on_the_stores_clock_and_stamps_ahead_of_it_are_pulled_back() {
    let at = WallTime::from_unix_ms;
    let (scope, node) = (Scope::new("s").unwrap(), NodeId::new("a").unwrap());
    let session = SessionId::of(&scope, 1, 1);
    let mut store = LedgerState::default();
    store.handle(at(5_000), &Request::Open { session: session.clone(), scope, node });
    let ages = |store: &mut LedgerState, now| {
        let told = store.handle(at(now), &Request::ListUnsettled { limit: 9, takes_turn: true });
        let Answer::Unsettled(listed) = told else { panic!("{told:?}") };
        listed[0].age_ms
    };
    let close = Request::Close { session, chunk_width: 1, older_than_ms: Some(700) };
    assert_eq!(ages(&mut store, 5_700), 700);
    assert_eq!(store.handle(at(5_700), &close), Answer::Young, "strictly older");
    // The clock steps back: it would be young for as long again.
    assert_eq!(ages(&mut store, 2_000), 0);
    assert_eq!(ages(&mut store, 2_701), 701);
    assert!(matches!(store.handle(at(2_701), &close), Answer::Closed { .. }));
}
