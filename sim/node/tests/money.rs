//! Netting through the typed API.

use std::time::Duration;

use firedrill_runtime::node::{
    Account, Accounts, Currency, Cursor, Key, Leg, Movement, Outcome, Retry, Scope, StatementQuery,
};
use firedrill_runtime::{Node, NodeHandle};
use firedrill_sim_node::SimStore;
use tokio::time::{sleep, timeout};

use crate::config;

const ALONE: &str = "[netting]\nenabled = true\nnodes = ['a']\n";

/// Runs a test as the client `a`, beside the host `db`.
fn on_a<F: Future<Output = turmoil::Result> + 'static>(steps: &str, test: fn(SimStore) -> F) {
    let drill = firedrill_turmoil::drill_with(move |sim, context| {
        let store = SimStore::new(sim, context, "db");
        sim.client("a", test(store));
    });

    let drill = drill.builder(|builder| builder.tick_duration(Duration::from_millis(10)));
    drill.scenario(&format!("{steps}\n[net]\nlatency = '10ms'")).time_limit(Duration::from_secs(30)).run();
}

fn key(text: &str) -> Key {
    Key::new(text).unwrap()
}

fn pay(name: &str, from: &str, minor: i64) -> Movement {
    let leg = |account, minor| Leg {
        account: Account::new(account).unwrap(),
        currency: Currency::new("EUR").unwrap(),
        minor,
    };
    Movement::new(key(name), vec![leg(from, -minor), leg("wallet:shop", minor)]).unwrap()
}

async fn takings(node: &NodeHandle) -> turmoil::Result<i64> {
    Ok(node.balance(&Account::new("wallet:shop")?, &Currency::new("EUR")?).await?.minor)
}

#[test]
fn a_movement_is_recorded_settled_and_followed() {
    on_a("", |store| async move {
        let node = store.open(&config("a", ALONE)).await?;
        let scope = Scope::new("shop")?;

        let session = node.open_session(&scope).await?;
        let batch = [pay("1", "external:bank", 5), pay("2", "wallet:empty", 7), pay("1", "external:bank", 6)];
        let results = node.record_all(&scope, &batch).await.into_iter();
        let results: Vec<_> =
            results.map(|it| it.map(|it| it.seq).map_err(|why| (why.code(), why.retry()))).collect();
        assert_eq!(
            results,
            [Ok(1), Err(("INSUFFICIENT_FUNDS", Retry::Never)), Err(("OP.CONFLICT", Retry::Never))]
        );

        let (feed, settled) =
            tokio::join!(node.settlements(Cursor::default(), Duration::MAX), node.settle(&scope));
        let feed = feed?;
        assert_eq!(feed.sessions[0].session, session);
        assert_eq!(feed.sessions[0].report, settled?.unwrap().report);
        assert_eq!(node.settlements(feed.next, Duration::ZERO).await?.sessions, []);

        assert_eq!(node.find_movement(&scope, &key("1")).await?.unwrap().outcome, Some(Outcome::Posted));
        assert_eq!(node.reconcile().await?.adjusted, 0);
        let shop = Account::new("wallet:shop")?;
        assert_eq!(
            node.statement(StatementQuery::new(shop.clone(), Currency::new("EUR")?)).await?.lines[0].balance,
            5
        );
        assert_eq!(
            node.balances(Accounts::Named(vec![shop; 1_001])).await.unwrap_err().code(),
            "OP.MALFORMED"
        );
        Ok(())
    });
}

#[test]
fn only_the_owner_opens_a_session() {
    on_a("", |store| async move {
        let node =
            store.open(&config("a", "[netting]\nenabled = true\nnodes = ['a', 'b=10.0.0.2:80']")).await?;
        let foreign = (0..20)
            .map(|number| Scope::new(&format!("s{number}")).unwrap())
            .find(|scope| !node.owns(scope))
            .unwrap();

        let why = node.open_session(&foreign).await.unwrap_err();
        assert_eq!((why.code(), why.retry()), ("SESSION.MISROUTED", Retry::AtOwner));
        assert_eq!(node.assert_owns(&foreign), Err(why));

        let owner = node.owner(&foreign)?;
        assert_eq!(
            (owner.node.as_str(), owner.address, owner.is_member),
            ("b", "10.0.0.2:80".parse().ok(), false)
        );
        Ok(())
    });
}

#[test]
fn a_call_that_is_dropped_at_any_moment_takes_effect_once() {
    on_a("", |store| async move {
        let node = store.open(&config("a", ALONE)).await?;
        let scope = Scope::new("shop")?;
        let movement = |after_ms: u64| pay(&after_ms.to_string(), "external:bank", 1);

        for after_ms in (0..50).step_by(5) {
            let patience = Duration::from_millis(after_ms);
            let _dropped = timeout(patience, node.transfer(movement(after_ms))).await;
            let _dropped = timeout(patience, node.record(&scope, movement(after_ms))).await;
            sleep(Duration::from_millis(200)).await;
            let _dropped = timeout(patience, node.settle(&scope)).await;
            sleep(Duration::from_millis(300)).await;
        }
        assert_eq!(takings(&node).await?, 20);

        for after_ms in (0..50).step_by(5) {
            assert!(node.transfer(movement(after_ms)).await?.is_repeat);
            assert_eq!(node.record(&scope, movement(after_ms)).await?.outcome, Some(Outcome::Posted));
        }
        Ok(())
    });
}

#[test]
fn a_lost_answer_is_an_unknown_outcome_and_the_key_finds_it() {
    on_a("[[step]]\nat = '7s'\nhold = { from = 'db', to = 'a' }\nfor = '12s'", |store| async move {
        let node = store.open(&config("a", ALONE)).await?;
        sleep(Duration::from_secs(7)).await;

        let why = node.transfer(pay("1", "external:bank", 5)).await.unwrap_err();
        assert_eq!(
            (why.code(), why.retry(), why.is_outcome_unknown()),
            ("STORE.UNAVAILABLE", Retry::SameKey, true)
        );
        assert!(node.netting_problem().is_some());

        assert!(node.find_transfer(&key("1")).await?.unwrap().is_posted);
        assert_eq!(node.find_transfer(&key("2")).await?, None);
        Ok(())
    });
}

#[test]
fn a_shutdown_settles_and_a_drop_leaves_an_orphan() {
    on_a("", |store| async move {
        let scope = Scope::new("shop")?;
        let node = store.open(&config("a", ALONE)).await?;
        let handle = node.handle();
        node.begin_shutdown();
        node.record(&scope, pay("draining", "external:bank", 5)).await?;

        let (_, late) =
            tokio::join!(biased; node.shutdown(), handle.record(&scope, pay("late", "external:bank", 9)));
        assert_eq!(late.unwrap_err().code(), "NODE.DEPARTED");
        assert_eq!(store.ledger(|ledger| ledger.settled.len()), 1);

        let node = store.open(&config("a", ALONE)).await?;
        let session = node.record(&scope, pay("crashing", "external:bank", 2)).await?.session;
        drop(node);
        sleep(Duration::from_millis(100)).await;

        let node = store.open(&config("a", ALONE)).await?;
        assert_eq!(node.sweep().await?.orphans[0].session, session);
        node.recover(&session).await?;
        assert_eq!(node.orphans().await?, []);
        assert_eq!(takings(&node).await?, 7);
        Ok(())
    });
}

#[test]
fn a_node_with_other_places_than_its_ledger_does_not_start() {
    on_a("", |store| async move {
        let crediting = |places| {
            let credit =
                format!("[netting.credit]\naccount = 'wallet:mint'\ncurrency = 'ZEQ'\nplaces = {places}");
            config("a", &format!("[issuance]\nenabled = true\nissuer = 'a'\n{ALONE}{credit}"))
        };
        store.open(&crediting(2)).await?.shutdown().await;

        let why = store.open(&crediting(3)).await.unwrap_err().to_string();
        assert!(why.contains("netting.credit.places = 2, and this node has 3"), "{why}");
        Ok(())
    });
}

#[test]
fn a_shutdown_awaits_calls_that_their_callers_have_dropped() {
    on_a("", |store| async move {
        let scope = Scope::new("shop")?;
        let mut node = store.open(&config("a", ALONE)).await?;

        for round in 1..=9 {
            let movement = pay(&round.to_string(), "external:bank", 1);
            let call = async {
                match round % 3 {
                    0 => drop(node.transfer(movement).await),
                    1 => drop(node.record(&scope, movement).await),
                    _ => drop(node.record_all(&scope, &[movement]).await),
                }
            };
            let _dropped = timeout(Duration::from_millis(round / 4 * 10), call).await;
            node.shutdown().await;

            let shop = Account::new("wallet:shop")?;
            let lines = store.ledger(|ledger| {
                ledger.statements.iter().find(|(place, _)| place.0 == shop).map(|(_, it)| it.count)
            });
            assert_eq!(lines, Some(round));
            node = store.open(&config("a", ALONE)).await?;
        }
        Ok(())
    });
}

#[test]
fn with_takeover_the_scopes_of_a_killed_node_take_payments_again() {
    const PAIR: &str = "[netting]\nenabled = true\nnodes = ['a', 'b']\nsweep.settle_older_than_ms = 120000\n";

    async fn open(store: SimStore, host: &str) -> turmoil::Result<Node> {
        Ok(store.open(&config(host, &format!("{PAIR}takeover_after_ms = 5000"))).await?)
    }

    let drill = firedrill_turmoil::drill_with(|sim, context| {
        let store = SimStore::new(sim, context, "db");
        let shared = store.clone();
        sim.host("b", move || {
            let node = open(shared.clone(), "b");
            async {
                let _running = node.await?;
                std::future::pending().await
            }
        });

        sim.client("a", async move {
            let node = open(store, "a").await?;
            sleep(Duration::from_secs(8)).await;
            let mut scopes = (0..20).map(|number| Scope::new(&format!("s{number}")).unwrap());
            let foreign = scopes.find(|scope| !node.owns(scope)).unwrap();

            sleep(Duration::from_secs(3)).await;
            assert_eq!(node.record(&foreign, pay("1", "external:bank", 5)).await?.seq, 1);
            Ok(())
        });
    });

    let drill = drill.builder(|builder| builder.tick_duration(Duration::from_millis(10)));
    drill
        .scenario("[[step]]\nat = '4s'\nkill = 'b'\n[net]\nlatency = '10ms'")
        .time_limit(Duration::from_secs(30))
        .run();
}
