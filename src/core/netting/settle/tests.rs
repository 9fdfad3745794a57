//! The machine against the store in memory, with answers that are lost before or after the store did its part, several
//! settles at once, and money that leaves in between.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec;
use alloc::vec::Vec;

use super::super::movement::Movement;
use super::super::names::Scope;
use super::super::store::memory::LedgerState;
use super::super::store::{Entry, Mode, Outcome, Reason, Verdict, movement_id};
use super::super::support::{check_books, pay};
use super::*;
use crate::id::NodeId;
use crate::rng::{Rng, Seed};
use crate::time::WallTime;

const NOW: WallTime = WallTime::from_unix_ms(1_000_000);

fn id(n: u64) -> SessionId {
    SessionId::of(&Scope::new("s").unwrap(), 7, n)
}

/// A store with three funded wallets, and a session that has taken `movements`.
fn store(movements: Vec<Movement>) -> LedgerState {
    let mut store = LedgerState::default();
    for (n, wallet) in ["wallet:a", "wallet:b", "wallet:c"].iter().enumerate() {
        store.handle(NOW, &Request::Transfer(pay(&format!("fund {n}"), "external:bank", wallet, 100)));
    }
    let (scope, node) = (Scope::new("s").unwrap(), NodeId::new("a").unwrap());
    store.handle(NOW, &Request::Open { session: id(1), scope, node });
    store.handle(NOW, &Request::Accept { session: id(1), movements });
    store
}

fn settle(store: &mut LedgerState, session: SessionId) -> Next {
    let (mut settle, mut request) = Settle::begin(session, 2, None);
    loop {
        match settle.answered(Ok(store.handle(NOW, &request))) {
            Next::Ask(next) => request = next,
            end @ (Next::Settled(_) | Next::Young | Next::Failed(_)) => return end,
        }
    }
}

fn report(next: Next) -> Report {
    let Next::Settled(report) = next else { panic!("{next:?}") };
    report
}

#[test]
fn a_session_is_settled_as_positions_and_a_second_time_changes_nothing() {
    let mut store = store(vec![
        pay("1", "wallet:a", "wallet:b", 60),
        pay("2", "wallet:b", "wallet:c", 80),
        pay("3", "wallet:c", "wallet:a", 10),
    ]);
    let first = report(settle(&mut store, id(1)));
    assert_eq!((first.mode, first.postings, first.netted, first.rejected.len()), (Mode::Netted, 2, 3, 0));
    check_books(&store);
    let kept = store.clone();
    assert_eq!(report(settle(&mut store, id(1))), first);
    assert!(store == kept);
}

#[test]
fn money_that_left_turns_it_and_only_what_cannot_be_paid_is_rejected() {
    let mut store = store(vec![
        pay("1", "wallet:a", "wallet:b", 60),
        pay("2", "wallet:c", "wallet:b", 90),
        pay("3", "wallet:c", "wallet:a", 10),
    ]);
    store.handle(NOW, &Request::Transfer(pay("out", "wallet:c", "external:bank", 50)));
    let report = report(settle(&mut store, id(1)));
    assert_eq!((report.mode, report.netted), (Mode::Replayed, 2));
    let rejected: Vec<_> = report.rejected.iter().map(|one| (one.key.as_str(), one.reason)).collect();
    assert_eq!(rejected, [("2", Reason::InsufficientFunds)]);
    check_books(&store);
}

#[test]
fn an_altered_journal_is_not_posted() {
    let mut store = store(vec![pay("1", "wallet:a", "wallet:b", 60), pay("2", "wallet:b", "wallet:c", 80)]);
    assert!(store.tamper(&id(1), 2, pay("2", "wallet:b", "wallet:c", 8)));
    let before: BTreeSet<String> = store.postings.keys().cloned().collect();
    for _ in 0..2 {
        let told = settle(&mut store, id(1));
        assert_eq!(told, Next::Failed(NettingError::ChainBroken { session: id(1), seq: 2 }));
    }
    assert_eq!(store.postings.keys().cloned().collect::<BTreeSet<_>>(), before);
}

#[test]
fn an_entry_that_is_gone_or_was_added_is_noticed_wherever_it_was() {
    let movements: Vec<Movement> = (1..=3).map(|n| pay(&n.to_string(), "wallet:a", "wallet:b", n)).collect();
    let whole = store(movements);
    let broken = |store: &mut LedgerState| match settle(store, id(1)) {
        Next::Failed(NettingError::ChainBroken { seq, .. }) => Some(seq),
        Next::Ask(_) | Next::Settled(_) | Next::Young | Next::Failed(_) => None,
    };
    for seq in 1..=3 {
        let mut store = whole.clone();
        store.entries.remove(&(id(1), seq));
        assert_eq!(broken(&mut store), Some(seq));
    }
    let mut longer = whole.clone();
    let (last, movement) = (&whole.entries[&(id(1), 3)], pay("4", "wallet:b", "wallet:a", 1));
    let link = last.link.then(&movement);
    longer.entries.insert((id(1), 4), Entry { seq: 4, movement, link, outcome: None });
    assert_eq!(broken(&mut longer), Some(4));
    // The last one and its link, as somebody would who knows how the chain is made.
    let mut altered = whole.clone();
    let (before, movement) = (&whole.entries[&(id(1), 2)], pay("3", "wallet:a", "wallet:b", 1));
    let link = before.link.then(&movement);
    altered.entries.insert((id(1), 3), Entry { seq: 3, movement, link, outcome: None });
    assert_eq!(broken(&mut altered), Some(3));
    let mut store = whole;
    assert_eq!(broken(&mut store), None);
}

#[test]
fn a_young_session_and_one_that_nobody_knows_are_left_alone() {
    let mut store = store(vec![pay("1", "wallet:a", "wallet:b", 60)]);
    let kept = store.clone();
    let (mut young, request) = Settle::begin(id(1), 2, Some(0));
    assert_eq!(young.answered(Ok(store.handle(NOW, &request))), Next::Young);
    assert_eq!(settle(&mut store, id(9)), Next::Failed(NettingError::UnknownSession(id(9))));
    assert!(store == kept);
}

#[test]
fn sums_that_leave_their_range_are_told_and_nothing_is_posted() {
    const MOST: i64 = super::super::movement::MINOR_MAX;
    let many = (0..9_224).map(|n| pay(&n.to_string(), "external:x", "wallet:a", MOST));
    let mut store = store(many.collect());
    let before = store.postings.len();
    let Next::Failed(why) = settle(&mut store, id(1)) else { panic!("it was settled") };
    assert_eq!(why.code(), "LEDGER.OVERFLOW");
    assert!(why.to_string().contains("external:x"), "{why}");
    assert_eq!(store.postings.len(), before);
}

/// A settle that somebody runs, and the request that waits for its turn.
struct Running {
    settle: Settle,
    request: Request,
}

fn begin(session: SessionId, rng: &mut Rng) -> Running {
    // Whoever resumes may be configured with another width.
    let width = u16::try_from(rng.between(1, 4)).unwrap();
    let (settle, request) = Settle::begin(session, width, None);
    Running { settle, request }
}

/// Settles of two sessions, up to three of each at once, in any order of steps; answers are lost, before or after the
/// store acted; money leaves wallets; whoever fails or crashes begins again. And where it `forgets`, the store goes back to
/// what it was at some moment, and sessions that are open again take more movements.
fn schedule(seed: u64, forgets: bool) -> LedgerState {
    let mut rng = Seed::from_u64(seed).fork("settles").rng();
    let wallets = ["wallet:a", "wallet:b", "wallet:c", "external:bank"];
    let pick = |rng: &mut Rng, below: u64| usize::try_from(rng.between(0, below - 1)).unwrap();
    let movements = |rng: &mut Rng, prefix: &str| -> Vec<Movement> {
        let one = |n| {
            let from = pick(rng, 4);
            let to = (from + 1 + pick(rng, 3)) % 4;
            let minor = i64::try_from(rng.between(1, 60)).unwrap();
            pay(&format!("{prefix}{n}"), wallets[from], wallets[to], minor)
        };
        (0..7).map(one).collect()
    };
    let mut store = store(movements(&mut rng, "first "));
    let (scope, node) = (Scope::new("s").unwrap(), NodeId::new("b").unwrap());
    store.handle(NOW, &Request::Open { session: id(2), scope, node });
    store.handle(NOW, &Request::Accept { session: id(2), movements: movements(&mut rng, "second ") });
    let mut running = Vec::<Running>::new();
    let mut kept = vec![store.clone()];
    for step in 0..120 {
        if forgets && rng.between(0, 9) == 0 {
            kept.push(store.clone());
        }
        if forgets && rng.between(0, 19) == 0 {
            kept.truncate(1 + pick(&mut rng, kept.len() as u64));
            store = kept.last().expect("the first is always kept").clone();
            let minor = i64::try_from(rng.between(1, 60)).unwrap();
            let movements = vec![pay(&format!("more {step}"), wallets[pick(&mut rng, 3)], "wallet:d", minor)];
            store.handle(NOW, &Request::Accept { session: id(rng.between(1, 2)), movements });
        }
        if running.len() < 4 && rng.between(0, 3) == 0 {
            running.push(begin(id(rng.between(1, 2)), &mut rng));
        }
        if rng.between(0, 19) == 0 {
            let minor = i64::try_from(rng.between(1, 60)).unwrap();
            let out = pay(&format!("out {step}"), wallets[pick(&mut rng, 3)], "external:bank", minor);
            store.handle(NOW, &Request::Transfer(out));
        }
        if running.is_empty() {
            continue;
        }
        let which = pick(&mut rng, running.len() as u64);
        let one = &mut running[which];
        let answer = match rng.between(0, 9) {
            0 => Err(Unavailable),
            1 => {
                store.handle(NOW, &one.request);
                Err(Unavailable)
            }
            _ => Ok(store.handle(NOW, &one.request)),
        };
        match one.settle.answered(answer) {
            Next::Ask(next) => one.request = next,
            Next::Settled(_) | Next::Failed(NettingError::Unavailable) => drop(running.swap_remove(which)),
            Next::Failed(NettingError::Lost(_)) if forgets => drop(running.swap_remove(which)),
            other @ (Next::Young | Next::Failed(_)) => panic!("seed {seed}, step {step}: {other:?}"),
        }
    }
    for session in [id(1), id(2)] {
        let first = report(settle(&mut store, session.clone()));
        let kept = store.clone();
        assert_eq!(report(settle(&mut store, session)), first, "seed {seed}");
        assert!(store == kept, "seed {seed}: a settle of a settled session changed something");
    }
    store
}

#[tier::ci]
#[test]
fn however_settles_are_crossed_the_ledger_is_exact() {
    let (mut netted, mut replayed, mut rejected) = (0, 0, 0);
    for seed in 0..3_000 {
        let mut store = schedule(seed, false);
        check_books(&store);
        for session in [id(1), id(2)] {
            let report = report(settle(&mut store, session.clone()));
            match report.mode {
                Mode::Netted => netted += 1,
                Mode::Replayed => replayed += 1,
            }
            rejected += report.rejected.len();
            let singles = (1..=14).filter(|seq| store.postings.contains_key(&movement_id(&session, *seq)));
            let singles = singles.count() as u64;
            assert_eq!(singles, if report.mode == Mode::Replayed { report.netted } else { 0 }, "seed {seed}");
        }
    }
    assert!(netted > 1_000 && replayed > 300 && rejected > 300, "{netted} {replayed} {rejected}");
}

#[tier::ci]
#[test]
fn whatever_the_store_forgets_the_ledger_is_exact_with_what_it_has() {
    for seed in 0..3_000 {
        check_books(&schedule(seed, true));
    }
}

#[test]
fn every_prefix_of_a_settle_is_finished_by_another() {
    for withdrawn in [0, 50] {
        for steps in 0..20 {
            let mut store = store(vec![
                pay("1", "wallet:a", "wallet:b", 60),
                pay("2", "wallet:c", "wallet:b", 90),
                pay("3", "wallet:b", "wallet:c", 10),
            ]);
            if withdrawn > 0 {
                store.handle(NOW, &Request::Transfer(pay("out", "wallet:c", "external:bank", withdrawn)));
            }
            let (mut first, mut request) = Settle::begin(id(1), 1, None);
            for _ in 0..steps {
                match first.answered(Ok(store.handle(NOW, &request))) {
                    Next::Ask(next) => request = next,
                    Next::Settled(_) => break,
                    other @ (Next::Young | Next::Failed(_)) => panic!("{other:?}"),
                }
            }
            report(settle(&mut store, id(1)));
            check_books(&store);
            let known =
                Request::Accept { session: id(1), movements: vec![pay("1", "wallet:a", "wallet:b", 60)] };
            let Answer::Verdicts(verdicts) = store.handle(NOW, &known) else { panic!("no verdicts") };
            assert!(matches!(verdicts[..], [Verdict::Accepted { outcome: Some(Outcome::Posted), .. }]));
        }
    }
}
