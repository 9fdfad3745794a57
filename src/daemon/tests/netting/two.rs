//! Two nodes on one PostgreSQL.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::Duration;

use serde_json::{Value, json};
use sqlx::Connection as _;

use super::{assert_exact, balances, free, fund, metric, pay, start};
use crate::support::{Answer, Daemon, PATIENCE, eventually, now, postgres, send};

/// One thread, and what it awaits.
fn wait<T>(what: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(what)
}

/// The first scopes that each of two nodes writes.
fn scopes(node: &Daemon, of: usize) -> BTreeMap<String, Vec<String>> {
    let mut found = BTreeMap::<String, Vec<String>>::new();
    for n in 0.. {
        let scope = format!("world-{n}");
        let owner = node.get(&format!("/netting/scopes/{scope}/owner")).json();
        let scopes = found.entry(owner["owner"].as_str().unwrap().to_owned()).or_default();
        scopes.push(scope);
        if found.len() == 2 && found.values().all(|scopes| scopes.len() >= of) {
            break;
        }
    }
    found
}

fn movements(scope: &str) -> String {
    format!("/netting/scopes/{scope}/movements")
}

#[tier::needs(postgres)]
#[test]
fn a_wallet_is_spent_once_by_two_scopes_on_two_nodes_at_once() {
    let store = wait(postgres("firedrill_spend"));
    let [a, b] = free();
    let nodes = [("a", a), ("b", b)];
    let (a, b) = (start("spend", "a", &nodes, &store, &[]), start("spend", "b", &nodes, &store, &[]));
    fund(&a, "wallet:hot", 100);
    let of = scopes(&a, 1);
    let spend = |node: &Daemon, scope: &str, thread: usize| -> u64 {
        // More than there is, and less than that on either node, so both have to spend.
        let pays = (0..20).map(|n| {
            let movement = pay(&format!("{thread}-{n}"), "wallet:hot", &format!("shop:{scope}"), 1);
            node.post_json(&movements(scope), &movement)
        });
        pays.map(|answer| match answer.status {
            200 => 1,
            402 => 0,
            _ => panic!("{answer:?}"),
        })
        .sum()
    };
    let taken: [u64; 2] = std::thread::scope(|threads| {
        [(&a, "a"), (&b, "b")]
            .map(|(node, name)| {
                let (scope, spend) = (&of[name][0], &spend);
                let spending: Vec<_> =
                    (0..4).map(|thread| threads.spawn(move || spend(node, scope, thread))).collect();
                spending
            })
            .map(|spending| spending.into_iter().map(|one| one.join().unwrap()).sum())
    });
    assert_eq!(taken[0] + taken[1], 100, "all of it, once: {taken:?}");
    assert!(taken[0] > 0 && taken[1] > 0, "both spent: {taken:?}");
    assert_eq!(balances(&b)["wallet:hot"], (100, 100));
    for (node, name) in [(&a, "a"), (&b, "b")] {
        let settled = node.post(&format!("/netting/scopes/{}/settle", of[name][0])).json();
        assert_eq!(settled["report"]["mode"], "netted", "{settled}");
    }
    let found = assert_exact(&a);
    assert_eq!(found["wallet:hot"], (0, 0));
    for (name, taken) in ["a", "b"].into_iter().zip(taken) {
        assert_eq!(found[&format!("shop:{}", of[name][0])].0.cast_unsigned(), taken);
    }
}

#[tier::needs(postgres)]
#[test]
fn a_call_to_the_wrong_node_is_told_where_to_go_and_is_taken_there() {
    let store = wait(postgres("firedrill_misrouted"));
    let [addr_a, addr_b] = free();
    let nodes = [("a", addr_a), ("b", addr_b)];
    // Without addresses in the list, each node finds the other's among its facts.
    let names = ("NETTING__NODES", "a,b");
    let a = start("wrong", "a", &nodes, &store, &[names]);
    let seed = a.cluster.to_string();
    let b = start("wrong", "b", &nodes, &store, &[names, ("CLUSTER__SEED_PEERS", &seed)]);
    eventually("b hears a", || (b.get("/members").json()["members"].as_array()?.len() == 2).then_some(()));
    let scope = &scopes(&a, 1)["a"][0];
    let told = b.get(&format!("/netting/scopes/{scope}/owner")).json();
    assert_eq!(told, json!({"scope": scope, "owner": "a", "address": addr_a, "here": false}));
    assert_eq!(a.get(&format!("/netting/scopes/{scope}/owner")).json()["here"], true);

    let body = pay("k", "external:x", "wallet:ann", 5).to_string();
    let path = movements(scope);
    let refused = send(addr_b, "POST", &path, &[], body.as_bytes()).unwrap();
    let problem = refused.json();
    assert_eq!(
        (refused.status, &problem["code"], &problem["owner"], &problem["address"]),
        (421, &"SESSION.MISROUTED".into(), &"a".into(), &addr_a.to_string().into()),
        "{refused:?}"
    );
    for path in ["session", "settle"].map(|last| format!("/netting/scopes/{scope}/{last}")) {
        assert_eq!(b.post(&path).status, 421);
    }
    assert_eq!(b.get(&format!("{path}/k")).status, 404, "nothing was taken");

    let location = refused.head.lines().find_map(|line| line.strip_prefix("location: http://")).unwrap();
    let (host, path) = location.split_once('/').unwrap();
    let taken =
        send(host.parse::<SocketAddr>().unwrap(), "POST", &format!("/{path}"), &[], body.as_bytes()).unwrap();
    assert_eq!(taken.status, 200, "{taken:?}");
    assert_eq!(b.get(&format!("/{path}/k")).json(), taken.json(), "any node tells the result");
    let refused =
        metric(&b, "firedrill_netting_calls_total{operation=\"record\",outcome=\"SESSION.MISROUTED\"}");
    assert_eq!(refused, 1);
}

/// How many chunks of settles are in the ledger.
fn chunks(store: &str) -> i64 {
    wait(async {
        let mut connection = sqlx::PgConnection::connect(store).await.unwrap();
        sqlx::query_scalar("SELECT count(*) FROM postings WHERE id LIKE 'net\\_%'")
            .fetch_one(&mut connection)
            .await
            .unwrap()
    })
}

/// Keeps everybody from posting to a wallet, which has no row yet, for as long as the connection lives.
fn hold(store: &str, wallet: &str) -> (tokio::runtime::Runtime, sqlx::PgConnection) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let connection = runtime.block_on(async {
        let mut connection = sqlx::PgConnection::connect(store).await.unwrap();
        sqlx::query("BEGIN").execute(&mut connection).await.unwrap();
        let statement = "INSERT INTO accounts (account, currency, minor, reserved) VALUES ($1, 'EUR', 0, 0)";
        sqlx::query(statement).bind(wallet).execute(&mut connection).await.unwrap();
        connection
    });
    (runtime, connection)
}

const WIDE: i64 = 150;
/// How old an orphan is when it is settled.
const SETTLE_AFTER: Duration = Duration::from_secs(2);

/// A movement to a wallet of its own, so that the wallet tells how often it was posted.
fn to_own(scope: &str, n: i64) -> Value {
    pay(&format!("m-{n}"), "wallet:hot", &format!("wallet:{scope}-{n}"), n + 1)
}

#[tier::needs(postgres)]
#[test]
fn kill_9_during_a_settle_is_swept_by_the_other_node_and_the_ledger_is_exact() {
    let store = wait(postgres("firedrill_killed"));
    let [addr_a, addr_b] = free();
    let nodes = [("a", addr_a), ("b", addr_b)];
    let narrow = ("NETTING__CHUNK_WIDTH", "1");
    let settle_after = SETTLE_AFTER.as_millis().to_string();
    let old = [
        ("NETTING__EPOCH_MAX_AGE_MS", "1000"),
        ("NETTING__SWEEP__SETTLE_OLDER_THAN_MS", &settle_after),
        narrow,
    ];
    let a = start("killed", "a", &nodes, &store, &[narrow]);
    let b = start("killed", "b", &nodes, &store, &old);
    fund(&a, "wallet:hot", 1_000_000);
    let of = scopes(&a, 2);
    let (wide, busy) = (&of["a"][0], &of["a"][1]);
    let is_taken = |answer: &Answer| assert_eq!(answer.status, 200, "{answer:?}");
    for n in 0..WIDE {
        is_taken(&a.post_json(&movements(wide), &to_own(wide, n)));
    }
    // Its chunks are in the order of the wallets, so it comes to half of them and no further.
    let held = hold(&store, &format!("wallet:{wide}-50"));
    let (killed, taken) = (AtomicBool::new(false), AtomicI64::new(0));
    let begun = now();
    // Of another scope, while a settles the first and dies: which calls were answered, and how many were made.
    let (answered, made) = std::thread::scope(|threads| {
        let recording = threads.spawn(|| {
            let mut answered = Vec::new();
            for n in 0.. {
                let body = to_own(busy, n).to_string();
                match send(addr_a, "POST", &movements(busy), &[], body.as_bytes()) {
                    Ok(answer) => {
                        is_taken(&answer);
                        answered.push(n);
                        taken.fetch_add(1, Ordering::SeqCst);
                    }
                    Err(_) if killed.load(Ordering::SeqCst) => return (answered, n + 1),
                    Err(why) => panic!("{why}"),
                }
            }
            unreachable!()
        });
        threads.spawn(|| {
            let settle = send(addr_a, "POST", &format!("/netting/scopes/{wide}/settle"), &[], b"");
            assert!(settle.is_err(), "it was killed before it was done: {settle:?}");
        });
        eventually("some of the settle is in the ledger, and some calls were answered", || {
            (chunks(&store) > 10 && taken.load(Ordering::SeqCst) > 10).then_some(())
        });
        killed.store(true, Ordering::SeqCst);
        a.signal("KILL");
        recording.join().unwrap()
    });
    drop((a, held));
    let halfway = chunks(&store);
    assert!(halfway < WIDE, "{halfway}: it was killed in the midst");
    let phases: Vec<Value> = b.get("/netting/orphans").json()["orphans"].as_array().unwrap().clone();
    let phases: Vec<&Value> = phases.iter().map(|one| &one["phase"]).collect();
    assert!(phases.contains(&&json!("netting")) && phases.contains(&&json!("open")), "{phases:?}");
    let swept = b.post("/netting/sweep").json();
    assert!(swept["settled"].as_u64() < Some(2) || begun.elapsed() > SETTLE_AFTER, "too young: {swept}");

    eventually("sweeps settle all", || {
        let swept = b.post("/netting/sweep").json();
        assert_eq!(swept["failed"], json!([]), "{swept}");
        (swept["scanned"] == 0 && b.get("/netting/orphans").json()["orphans"] == json!([])).then_some(())
    });
    let found = assert_exact(&b);
    let mut spent = 0;
    let mut check = |scope: &str, n: i64, is_answered: bool| {
        let posted = found.get(&format!("wallet:{scope}-{n}")).map_or(0, |(minor, _)| *minor);
        spent += posted;
        let result = b.get(&format!("{}/m-{n}", movements(scope)));
        if is_answered || result.status == 200 {
            assert_eq!((posted, &result.json()["outcome"]), (n + 1, &"posted".into()), "{scope} {n}");
        } else {
            assert_eq!((posted, result.status), (0, 404), "{scope} {n}");
        }
    };
    (0..WIDE).for_each(|n| check(wide, n, true));
    (0..made).for_each(|n| check(busy, n, answered.contains(&n)));
    assert_eq!(found["wallet:hot"], (1_000_000 - spent, 0));
    assert!(metric(&b, "firedrill_netting_orphans_settled_total") >= 2);
    assert_eq!(metric(&b, "firedrill_netting_orphans"), 0);
    assert_eq!(b.post("/netting/reconcile").json()["adjusted"], 0);

    // Back again, a answers every call as it was answered, and takes the one that nobody answered.
    let a = start("killed", "a", &nodes, &store, &[narrow]);
    for n in answered.iter().copied().chain([made - 1]) {
        is_taken(&a.post_json(&movements(busy), &to_own(busy, n)));
    }
    a.post(&format!("/netting/scopes/{busy}/settle"));
    let found = assert_exact(&a);
    assert_eq!(found[&format!("wallet:{busy}-{}", made - 1)], (made, 0));
    assert_eq!(found["wallet:hot"].0, 1_000_000 - (1..=WIDE).sum::<i64>() - (1..=made).sum::<i64>());
}

#[tier::needs(postgres)]
#[test]
fn a_graceful_stop_leaves_nothing_for_the_other_node() {
    let store = wait(postgres("firedrill_left"));
    let [a, b] = free();
    let nodes = [("a", a), ("b", b)];
    let (mut a, b) = (start("left", "a", &nodes, &store, &[]), start("left", "b", &nodes, &store, &[]));
    for scope in &scopes(&a, 3)["a"] {
        let answer = a.post_json(&movements(scope), &pay("k", "external:x", "wallet:ann", 5));
        assert_eq!(answer.status, 200, "{answer:?}");
    }
    assert_ne!(b.get("/netting/orphans").json(), json!({"orphans": []}));
    a.signal("TERM");
    assert_eq!(a.wait().code(), Some(0));
    assert_eq!(b.get("/netting/orphans").json(), json!({"orphans": []}));
    assert_exact(&b);
}

/// Whether somebody holds a lock on what the hot wallet has.
fn is_locked(store: &str) -> bool {
    wait(async {
        let mut connection = sqlx::PgConnection::connect(store).await.unwrap();
        let statement = "SELECT minor FROM accounts WHERE account = 'wallet:hot' FOR UPDATE NOWAIT";
        sqlx::query(statement).fetch_one(&mut connection).await.is_err()
    })
}

#[tier::needs(postgres)]
#[test]
fn a_node_that_is_frozen_in_a_transaction_does_not_hold_up_the_other() {
    let store = wait(postgres("firedrill_frozen"));
    let [addr_a, addr_b] = free();
    let nodes = [("a", addr_a), ("b", addr_b)];
    let (a, b) = (start("frozen", "a", &nodes, &store, &[]), start("frozen", "b", &nodes, &store, &[]));
    fund(&a, "wallet:hot", 1_000_000);
    let of = scopes(&a, 1);
    let (done, mut went_on) = (AtomicBool::new(false), false);
    std::thread::scope(|threads| {
        for thread in 0..4 {
            let (done, scope) = (&done, &of["a"][0]);
            threads.spawn(move || {
                for n in (0..).take_while(|_| !done.load(Ordering::SeqCst)) {
                    let movement = pay(&format!("{thread}-{n}"), "wallet:hot", "wallet:ann", 1);
                    // Whatever it is told: it may be frozen for longer than a caller waits.
                    let _ = send(addr_a, "POST", &movements(scope), &[], movement.to_string().as_bytes());
                }
            });
        }
        eventually("a is frozen with the wallet locked", || {
            a.signal("STOP");
            std::thread::sleep(Duration::from_millis(100));
            let holds = is_locked(&store);
            if !holds {
                a.signal("CONT");
            }
            holds.then_some(())
        });
        let begun = now();
        while !went_on && begun.elapsed() < PATIENCE {
            let answer = b.post_json(&movements(&of["b"][0]), &pay("k", "wallet:hot", "wallet:bob", 1));
            went_on = answer.status == 200;
        }
        done.store(true, Ordering::SeqCst);
        a.signal("CONT");
    });
    assert!(went_on, "b waited for a node that was frozen");
    eventually("both settle", || {
        let settled = [(&a, "a"), (&b, "b")]
            .map(|(node, name)| node.post(&format!("/netting/scopes/{}/settle", of[name][0])).status);
        (settled == [200, 200] && a.get("/netting/orphans").json() == json!({"orphans": []})).then_some(())
    });
    assert_exact(&b);
}

#[tier::needs(postgres)]
#[test]
fn a_new_list_of_nodes_moves_scopes_while_the_nodes_run() {
    let store = wait(postgres("firedrill_relist"));
    let [a, b] = free();
    let nodes = [("a", a), ("b", b)];
    let (a, b) = (start("relist", "a", &nodes, &store, &[]), start("relist", "b", &nodes, &store, &[]));
    let scope = &scopes(&a, 1)["b"][0];
    let paid =
        |node: &Daemon, key| node.post_json(&movements(scope), &pay(key, "external:bank", "wallet:ann", 1));
    assert_eq!((paid(&b, "1").status, paid(&a, "2").status), (200, 421));
    for node in [&b, &a] {
        let set = node.post_json("/netting/nodes", &json!({"nodes": ["a"]}));
        assert_eq!((set.status, &set.json()), (200, &json!({"nodes": ["a"]})), "{set:?}");
        assert_eq!(node.get("/netting/nodes").json(), set.json());
    }
    assert_eq!((paid(&a, "2").status, paid(&b, "3").status), (200, 421));
    assert_eq!(paid(&a, "1").status, 200, "a movement that the other node took is known");
    a.post(&format!("/netting/scopes/{scope}/settle"));
    eventually("b settles what it began", || (balances(&a)["wallet:ann"] == (2, 0)).then_some(()));
    assert_exact(&a);
}

#[tier::needs(postgres)]
#[test]
fn two_nodes_issue_and_net_in_one_database() {
    let store = wait(postgres("firedrill_both"));
    let [a, b] = free();
    let nodes = [("a", a), ("b", b)];
    let issuance = [
        ("ISSUANCE__ENABLED", "true"),
        ("ISSUANCE__ISSUER", "a"),
        ("ISSUANCE__FAILOVER", "true"),
        ("ISSUANCE__BOOT_GRACE_Z", "2"),
        ("ISSUANCE__CHECK_Z", "1"),
        ("ISSUANCE__PULL_Z", "1"),
        ("ISSUANCE__SILENCE_Z", "8"),
    ];
    let first = start("both", "a", &nodes, &store, &issuance);
    let seeds = [("CLUSTER__SEED_PEERS", first.cluster.to_string())];
    let seeds = seeds.each_ref().map(|(key, value)| (*key, value.as_str()));
    let second = start("both", "b", &nodes, &store, &[&issuance[..], &seeds[..]].concat());
    fund(&first, "wallet:ann", 5);
    let audit = |node: &Daemon, to: u64| node.get(&format!("/audit?window={to}")).json();
    let to = eventually("both have rows", || {
        let tips = [&first, &second].map(|node| node.get("/lease").json()["tip"].as_u64());
        tips[0].zip(tips[1]).map(|(one, other)| one.min(other))
    });
    eventually("the same rows at both", || (audit(&first, to) == audit(&second, to)).then_some(()));
    assert!(audit(&second, to)["rows"].as_u64() > Some(0));
    drop(second);
    let again = start("both", "b", &nodes, &store, &issuance);
    assert!(audit(&again, to)["rows"].as_u64() > Some(0), "its rows are in the database");
    assert_eq!(balances(&again)["wallet:ann"], (5, 0));
}
