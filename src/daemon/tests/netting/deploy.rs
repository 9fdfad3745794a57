//! Three nodes that issue and net in one PostgreSQL are deployed anew, one after the other, while customers pay.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use super::{assert_exact, free, fund, pay};
use crate::failover::patiently;
use crate::support::{Daemon, postgres, send};

/// Pays one cent, wherever that scope is written, until somebody confirms it.
fn pay_until_confirmed(nodes: &[SocketAddr], customer: u64, number: u64) {
    let path = format!("/netting/scopes/s{customer}/movements");
    let body = pay(&format!("{customer}-{number}"), "wallet:customers", "wallet:shop", 1).to_string();
    let mut node = nodes[0];
    for attempt in 0.. {
        match send(node, "POST", &path, &[], body.as_bytes()) {
            Ok(answer) if answer.status == 200 => return,
            Ok(answer) if answer.status == 421 => {
                node = answer.json()["address"].as_str().unwrap().parse().unwrap();
            }
            Ok(answer) => assert_eq!(answer.status, 503, "{answer:?}"),
            Err(_) => node = nodes[attempt % nodes.len()],
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_rolling_deploy_under_load_loses_no_movement_and_at_most_one_window_for_each_stop() {
    let url = postgres("netting_deploy").await;
    let addrs: [SocketAddr; 3] = free();
    let names = ["a", "b", "c"];
    let list: Vec<(&str, SocketAddr)> = names.into_iter().zip(addrs).collect();
    let start = |node: &str, seeds: &[SocketAddr]| {
        let seeds = seeds.iter().map(SocketAddr::to_string).collect::<Vec<_>>().join(",");
        let more = [
            ("CLUSTER__SEED_PEERS", &*seeds),
            ("ISSUANCE__ENABLED", "true"),
            ("ISSUANCE__ISSUER", "a"),
            ("ISSUANCE__FAILOVER", "true"),
            ("ISSUANCE__SILENCE_Z", "9"),
            ("ISSUANCE__PULL_Z", "2"),
            ("ISSUANCE__CHECK_Z", "2"),
            ("ISSUANCE__BOOT_GRACE_Z", "3"),
            ("ISSUANCE__PROBE_TIMEOUT_MS", "500"),
            ("ISSUANCE__MAX_ELAPSED_PER_SEAL", "1"),
            ("NETTING__EPOCH_MAX_AGE_MS", "1000"),
            ("NETTING__CREDIT__ACCOUNT", "wallet:treasury"),
            ("NETTING__CREDIT__CURRENCY", "ZEQ"),
        ];
        super::start("deploy", node, &list, &url, &more)
    };
    let a = start("a", &[]);
    let b = start("b", &[a.cluster]);
    let c = start("c", &[a.cluster, b.cluster]);
    let mut nodes = [a, b, c];
    fund(&nodes[0], "wallet:customers", 1_000_000);

    let (is_over, paid) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU64::new(0)));
    let customers: Vec<_> = (0..4)
        .map(|customer| {
            let (is_over, paid) = (Arc::clone(&is_over), Arc::clone(&paid));
            std::thread::spawn(move || {
                for number in 0.. {
                    if is_over.load(Ordering::SeqCst) {
                        return;
                    }
                    pay_until_confirmed(&addrs, customer, number);
                    paid.fetch_add(1, Ordering::SeqCst);
                }
            })
        })
        .collect();

    let tip = |node: &Daemon| node.get("/lease").json()["tip"].as_u64().unwrap_or(0);
    for (place, name) in names.into_iter().enumerate() {
        let since = tip(&nodes[place]);
        patiently("everybody has new rows", || {
            nodes.iter().all(|node| node.ids().len() == 3 && tip(node) > since + 5).then_some(())
        });
        let before = paid.load(Ordering::SeqCst);
        nodes[place].signal("TERM");
        assert!(nodes[place].wait().success());
        let others: Vec<SocketAddr> = nodes
            .iter()
            .enumerate()
            .filter(|(other, _)| *other != place)
            .map(|(_, node)| node.cluster)
            .collect();
        nodes[place] = start(name, &others);
        patiently("customers go on", || (paid.load(Ordering::SeqCst) > before + 20).then_some(()));
    }
    is_over.store(true, Ordering::SeqCst);
    customers.into_iter().for_each(|customer| customer.join().unwrap());

    let lost = patiently("everybody is back", || {
        let audits = nodes.iter().map(|node| node.get("/audit").json());
        let lost: Vec<Option<u64>> = audits.map(|audit| audit["under_issued"].as_u64()).collect();
        nodes.iter().all(|node| node.ids().len() == 3 && tip(node) > 0).then_some(lost)
    });
    assert!(lost.iter().all(|lost| lost.is_some_and(|lost| lost <= 3)), "{lost:?}");
    patiently("every session is settled", || {
        super::balances(&nodes[0]).values().all(|(_, reserved)| *reserved == 0).then_some(())
    });
    let paid = i64::try_from(paid.load(Ordering::SeqCst)).unwrap();
    assert_eq!(assert_exact(&nodes[0])["wallet:shop"], (paid, 0));
}
