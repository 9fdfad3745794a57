//! The contract of the netting's store, held against every one there is.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::sync::Arc;
use std::time::Duration;

use firedrill_core::id::NodeId;
use firedrill_core::netting::movement::{Leg, Link, Movement};
use firedrill_core::netting::names::{Account, Currency, Key, Scope, SessionId};
use firedrill_core::netting::settle::{Next, Settle};
use firedrill_core::netting::store::contract::{self, Step};
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Accounts, Answer, Basis, Post, Request, Verdict};
use firedrill_core::rng::Seed;
use firedrill_core::time::WallTime;
use firedrill_daemon::store::Ledger;
use sqlx::{Connection as _, Executor as _, PgConnection};

use crate::support::{Backend, postgres, scratch};

pub(crate) fn wall() -> WallTime {
    let since = std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap();
    WallTime::from_unix_ms(i64::try_from(since.as_millis()).unwrap())
}

pub(crate) async fn ask(ledger: &Ledger, request: &Request) -> Answer {
    ledger.handle(wall(), request).await.unwrap_or_else(|why| panic!("{request:?}: {why}"))
}

async fn play(ledger: &Ledger, case: &contract::Case) {
    for (place, step) in case.steps.iter().enumerate() {
        match step {
            Step::Pause(ms) => tokio::time::sleep(Duration::from_millis(*ms)).await,
            Step::Ask(request, expected) => {
                let told = ask(ledger, request).await;
                let name = case.name;
                assert!(
                    contract::agree(expected, &told),
                    "{name}, step {place}: {request:?}\nis answered  {told:?}\ninstead of   {expected:?}"
                );
            }
        }
    }
}

/// Answers as memory does, whatever is asked.
async fn follow(ledger: &Ledger, seed: u64, length: usize) {
    let mut memory = LedgerState::default();
    for (place, request) in contract::stream(&mut Seed::from_u64(seed).rng(), length).into_iter().enumerate()
    {
        let expected = memory.handle(wall(), &request);
        let told = ask(ledger, &request).await;
        assert!(
            contract::agree(&expected, &told),
            "seed {seed}, request {place}: {request:?}\nis answered  {told:?}\ninstead of   {expected:?}"
        );
    }
    let request = Request::Balances(Accounts::After(None));
    assert_eq!(ask(ledger, &request).await, memory.handle(wall(), &request), "seed {seed}");
}

#[tokio::test]
async fn memory_keeps_the_contract() {
    for case in contract::cases() {
        play(&Ledger::in_memory(), &case).await;
    }
}

#[tokio::test]
async fn sqlite_keeps_the_contract() {
    for (n, case) in contract::cases().iter().enumerate() {
        play(&Ledger::in_file(&scratch(&format!("ledger-{n}")).join("ledger.db")).await.unwrap(), case).await;
    }
}

#[tier::ci]
#[tokio::test]
async fn sqlite_answers_as_memory_does_whatever_is_asked() {
    for seed in 0..6 {
        let file = scratch(&format!("ledger-stream-{seed}")).join("ledger.db");
        follow(&Ledger::in_file(&file).await.unwrap(), seed, 300).await;
    }
}

#[tier::needs(postgres)]
#[tokio::test]
async fn postgres_keeps_the_contract() {
    for (n, case) in contract::cases().iter().enumerate() {
        let url = postgres(&format!("firedrill_case_{n}")).await;
        play(&Ledger::in_postgres(&url).await.unwrap(), case).await;
    }
}

#[tier::needs(postgres)]
#[tokio::test]
async fn postgres_answers_as_memory_does_whatever_is_asked() {
    for seed in 0..4 {
        let url = postgres(&format!("firedrill_stream_{seed}")).await;
        follow(&Ledger::in_postgres(&url).await.unwrap(), seed, 300).await;
    }
}

pub(crate) fn pay(key: &str, from: &str, to: &str, minor: i64) -> Movement {
    let leg = |name: &str, minor| Leg {
        account: Account::new(name).unwrap(),
        currency: Currency::new("EUR").unwrap(),
        minor,
    };
    Movement::new(Key::new(key).unwrap(), vec![leg(from, -minor), leg(to, minor)]).unwrap()
}

/// Many at once, on scopes of their own, promise what one wallet has: no more than it has is taken.
async fn race(ledger: Ledger) {
    const HAS: i64 = 100;
    let ledger = Arc::new(ledger);
    let fund = Request::Transfer(pay("fund", "external:bank", "wallet:hot", HAS));
    assert_eq!(ask(&ledger, &fund).await, Answer::Post(Post::Posted));
    let writers = (0..8_u64).map(|writer| {
        let ledger = Arc::clone(&ledger);
        tokio::spawn(async move {
            let scope = Scope::new(&format!("scope-{}", writer % 4)).unwrap();
            let mut taken = 0;
            for round in 0..6 {
                let session = SessionId::of(&scope, writer, round);
                let node = NodeId::new(&format!("node-{writer}")).unwrap();
                ask(&ledger, &Request::Open { session: session.clone(), scope: scope.clone(), node }).await;
                // Two writers of one scope use the same keys: one of each is the movement.
                let movements: Vec<Movement> = (0..4)
                    .map(|n| {
                        pay(&format!("{round}-{n}"), "wallet:hot", &format!("wallet:new-{round}-{n}"), 3)
                    })
                    .collect();
                let request = Request::Accept { session: session.clone(), movements };
                let Answer::Verdicts(verdicts) = ask(&ledger, &request).await else { panic!("no verdicts") };
                for verdict in verdicts {
                    match verdict {
                        Verdict::Accepted { session: by, .. } => taken += i64::from(by == session),
                        Verdict::Rejected(_) | Verdict::Closed | Verdict::Pending | Verdict::Altered(_) => {}
                        Verdict::Conflict => panic!("the same key with the same legs"),
                    }
                }
                ask(&ledger, &Request::Close { session, chunk_width: 4, older_than_ms: None }).await;
            }
            taken
        })
    });
    let writers: Vec<_> = writers.collect();
    let mut taken = 0;
    for writer in writers {
        taken += writer.await.unwrap();
    }
    let accounts = vec![Account::new("wallet:hot").unwrap()];
    let Answer::Balances(balances) = ask(&ledger, &Request::Balances(Accounts::Named(accounts))).await else {
        panic!("no balances")
    };
    let hot = *balances.values().next().unwrap().values().next().unwrap();
    assert_eq!((hot.minor, hot.reserved), (HAS, 3 * taken), "what was taken is reserved, once");
    assert!(taken > 20 && 3 * taken <= HAS, "{taken}");
    let Answer::Reconciled { adjusted, .. } = ask(&ledger, &Request::Reconcile).await else {
        panic!("no report")
    };
    assert_eq!(adjusted, 0);
}

#[tier::each_store]
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn many_writers_never_promise_more_than_a_wallet_has(backend: Backend) {
    if backend == Backend::Sqlite {
        race(Ledger::in_memory()).await;
    }
    race(empty_ledger(backend, "ledger_race").await).await;
}

async fn empty_ledger(backend: Backend, name: &str) -> Ledger {
    match backend {
        Backend::Sqlite => Ledger::in_file(&scratch(name).join("ledger.db")).await.unwrap(),
        Backend::Postgres => Ledger::in_postgres(&postgres(name).await).await.unwrap(),
    }
}

/// A payment from a wallet that is being given its first money is taken in the end: nobody can lock an account that does not
/// exist yet.
async fn first_money(ledger: Ledger) {
    let ledger = Arc::new(ledger);
    let open = async |scope: &str, n: u64| {
        let (scope, node) = (Scope::new(scope).unwrap(), NodeId::new("a").unwrap());
        let session = SessionId::of(&scope, 1, n);
        ask(&ledger, &Request::Open { session: session.clone(), scope, node }).await;
        session
    };
    let payers = [open("one", 0).await, open("two", 0).await, open("three", 0).await];
    for n in 0..60 {
        let wallet = format!("wallet:{n}");
        let deposit = pay(&format!("in-{n}"), "external:bank", &wallet, 10);
        let session = open("deposits", n).await;
        let movements = vec![deposit.clone()];
        ask(&ledger, &Request::Accept { session: session.clone(), movements }).await;
        ask(&ledger, &Request::Close { session: session.clone(), chunk_width: 2, older_than_ms: None }).await;
        let payments = payers.each_ref().map(|payer| {
            let movements = vec![pay(&format!("out-{n}"), &wallet, "external:shop", 1)];
            let request = Request::Accept { session: payer.clone(), movements };
            let ledger = Arc::clone(&ledger);
            tokio::spawn(async move {
                loop {
                    let answer = ask(&ledger, &request).await;
                    if answer != Answer::Verdicts(vec![Verdict::Pending]) {
                        return answer;
                    }
                }
            })
        });
        let basis = Basis { head: Link::GENESIS.then(&deposit), chunk_width: 2 };
        let legs = deposit.legs().to_vec();
        let post = Request::PostChunk { session: session.clone(), chunk: 0, basis, legs };
        assert_eq!(ask(&ledger, &post).await, Answer::Post(Post::Posted));
        assert!(matches!(
            ask(&ledger, &Request::Finish { session, basis, chunks: 1 }).await,
            Answer::Finished(_)
        ));
        for payment in payments {
            let answer = payment.await.unwrap();
            let Answer::Verdicts(verdicts) = &answer else { panic!("{answer:?}") };
            assert!(matches!(verdicts[..], [Verdict::Accepted { .. }]), "{wallet}: {answer:?}");
        }
    }
}

#[tier::each_store]
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_wallet_can_pay_as_soon_as_it_has_its_first_money(backend: Backend) {
    first_money(empty_ledger(backend, "ledger_first").await).await;
}

#[tokio::test]
async fn what_was_answered_is_there_when_the_file_is_opened_again() {
    let file = scratch("ledger-reopen").join("ledger.db");
    let case = contract::cases().into_iter().find(|case| case.name == "a session is netted").unwrap();
    play(&Ledger::in_file(&file).await.unwrap(), &case).await;
    let ledger = Ledger::in_file(&file).await.unwrap();
    let reads = case.steps.iter().rev().filter_map(|step| match step {
        Step::Ask(
            request @ (Request::Journal { .. } | Request::Balances(_) | Request::Result { .. }),
            answer,
        ) => Some((request, answer)),
        Step::Ask(..) | Step::Pause(_) => None,
    });
    for (request, answer) in reads.take(3) {
        assert_eq!(ask(&ledger, request).await, *answer);
    }
}

#[tier::needs(postgres)]
#[tokio::test]
async fn nodes_that_start_together_on_an_empty_postgres_accept_each_others_rows() {
    let url = postgres("ledger_together").await;
    let starting: Vec<_> = (0..4)
        .map(|_| {
            let url = url.clone();
            tokio::spawn(async move { Ledger::in_postgres(&url).await.unwrap() })
        })
        .collect();
    for (node, started) in starting.into_iter().enumerate() {
        let paid = pay(&node.to_string(), "external:bank", "wallet:ann", 1);
        assert_eq!(
            ask(&started.await.unwrap(), &Request::Transfer(paid)).await,
            Answer::Post(Post::Posted),
            "node {node}"
        );
    }
}

#[tier::needs(postgres)]
#[tokio::test]
async fn sessions_that_were_stamped_ahead_of_the_clock_are_settled() {
    // The database asks this clock instead of its own.
    const CLOCK: &str = "CREATE TABLE public.ahead (s INT); INSERT INTO public.ahead VALUES (60); \
        CREATE FUNCTION public.clock_timestamp() RETURNS TIMESTAMPTZ LANGUAGE SQL AS \
        'SELECT pg_catalog.clock_timestamp() + s * INTERVAL ''1 second'' FROM public.ahead'; \
        ALTER DATABASE ledger_ahead SET search_path = public, pg_catalog";
    let url = postgres("ledger_ahead").await;
    let mut backdoor = PgConnection::connect(&url).await.unwrap();
    backdoor.execute(CLOCK).await.unwrap();
    let ledger = Ledger::in_postgres(&url).await.unwrap();
    let (scope, node) = (|n| Scope::new(&format!("s{n}")).unwrap(), NodeId::new("a").unwrap());
    let session = |n| SessionId::of(&scope(n), 1, 1);
    // Often enough for each connection of the ledger to have set stamps back.
    for n in 0..8 {
        backdoor.execute("UPDATE public.ahead SET s = 60").await.unwrap();
        ask(&ledger, &Request::Open { session: session(n), scope: scope(n), node: node.clone() }).await;
        backdoor.execute("UPDATE public.ahead SET s = 0").await.unwrap();
        ask(&ledger, &Request::ListUnsettled { limit: 1, takes_turn: false }).await;
        let ahead = "SELECT EXISTS (SELECT 1 FROM sessions WHERE stamp_ms > 1000 * extract(epoch FROM pg_catalog.now()) + 9000)";
        let is_ahead: bool = sqlx::query_scalar(ahead).fetch_one(&mut backdoor).await.unwrap();
        assert!(!is_ahead, "it is set back");
    }
    for n in 0..8 {
        let (mut settle, mut request) = Settle::begin(session(n), 16, None);
        let end = loop {
            match settle.answered(Ok(ask(&ledger, &request).await)) {
                Next::Ask(next) => request = next,
                end @ (Next::Settled(_) | Next::Young | Next::Failed(_)) => break end,
            }
        };
        assert!(matches!(end, Next::Settled(_)), "{end:?}");
    }
}

#[tokio::test]
async fn a_server_that_is_not_there_is_told_without_the_password() {
    let problem =
        Ledger::in_postgres("postgres://ann:hunter2@127.0.0.1:1/ledger").await.unwrap_err().to_string();
    assert!(
        problem.contains("cannot use the PostgreSQL of [store] url, at 127.0.0.1:1: nobody answered"),
        "{problem}"
    );
    assert!(!problem.contains("hunter2"), "{problem}");
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_connection_to_postgres_may_be_encrypted() {
    let url = postgres("firedrill_encrypted").await;
    let url = format!("{url}{}sslmode=require", if url.contains('?') { '&' } else { '?' });
    let ledger = Ledger::in_postgres(&url).await.unwrap();
    let answer = ask(&ledger, &Request::Reconcile).await;
    assert_eq!(answer, Answer::Reconciled { accounts: 0, adjusted: 0, open: 0 });
}
