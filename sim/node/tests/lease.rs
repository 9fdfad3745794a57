//! Work under the lease: when it starts, restarts and ends.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use firedrill_runtime::Node;
use firedrill_sim_node::SimStore;
use tokio::sync::mpsc::unbounded_channel;
use tokio::time::{Instant, sleep, timeout};

use crate::config;

/// The nodes whose job is running, with their epochs.
type Working = BTreeMap<&'static str, u64>;

async fn works(
    store: SimStore,
    host: &'static str,
    fencing: &str,
    working: Rc<RefCell<Working>>,
) -> turmoil::Result {
    let issuance = format!(
        "[issuance]\nenabled = true\nissuer = 'a'\neligible = ['a', 'b', 'c']\nfailover = true\nfencing = '{fencing}'\nfence_z = 4\n\
         silence_z = 6\nboot_grace_z = 3\ncheck_z = 1\npull_z = 1\nprobe_timeout_ms = 500"
    );
    let node = store.open(&config(host, &issuance)).await?;

    while let Some(lease) = node.wait_for_lease().await {
        assert!(node.audit(None).await?.digest.is_some(), "a row has the epoch");
        working.borrow_mut().insert(host, lease.epoch().0);
        lease.run(std::future::pending::<()>()).await;
        working.borrow_mut().remove(host);
    }
    Ok(())
}

/// Isolates the first holder for a while, and hands `check` every state that the jobs were in, and their last.
fn cut_off(fencing: &'static str, check: fn(&BTreeSet<Working>, &Working)) {
    let drill = firedrill_turmoil::drill_with(move |sim, context| {
        let store = SimStore::new(sim, context, "db");
        let working = Rc::new(RefCell::new(Working::new()));
        for host in ["a", "b", "c"] {
            let store = store.clone();
            let working = Rc::clone(&working);
            sim.host(host, move || works(store.clone(), host, fencing, Rc::clone(&working)));
        }

        sim.client("watcher", async move {
            let mut seen = BTreeSet::new();
            while turmoil::elapsed() < Duration::from_secs(30) {
                seen.insert(working.borrow().clone());
                sleep(Duration::from_millis(20)).await;
            }
            check(&seen, &working.borrow());
            Ok(())
        });
    });

    let drill = drill.builder(|builder| builder.tick_duration(Duration::from_millis(20)));
    drill
        .scenario("[[step]]\nat = '10s'\nisolate = 'a'\nfor = '14s'")
        .time_limit(Duration::from_secs(30))
        .run();
}

#[test]
fn with_fencing_the_job_ends_before_it_begins_elsewhere_at_a_higher_epoch() {
    cut_off("majority", |seen, last| {
        assert!(seen.iter().all(|working| working.len() <= 1), "{seen:?}");

        let first_epoch = seen.iter().find_map(|working| working.get("a")).unwrap();
        assert!(last.iter().any(|(host, epoch)| *host != "a" && epoch > first_epoch), "{seen:?}");
    });
}

#[test]
fn without_fencing_both_sides_work_until_the_partition_heals() {
    cut_off("none", |seen, last| {
        assert!(seen.iter().any(|working| working.len() == 2), "{seen:?}");
        assert_eq!(Vec::from_iter(last.values()), [&1]);
    });
}

const TICK: Duration = Duration::from_millis(50);
const LONE_ISSUER: &str = "[issuance]\nenabled = true\nissuer = 'a'\nboot_grace_z = 1";

/// Runs the test on the node `a`. Its peers have the same settings.
fn on_first<F: Future<Output = turmoil::Result> + 'static>(
    peers: &'static [&'static str],
    settings: &'static str,
    test: fn(Node) -> F,
) {
    let drill = firedrill_turmoil::drill_with(move |sim, context| {
        let store = SimStore::new(sim, context, "db");
        for &peer in peers {
            let store = store.clone();
            sim.host(peer, move || {
                let store = store.clone();
                async move {
                    let _node = store.open(&config(peer, settings)).await?;
                    std::future::pending().await
                }
            });
        }
        sim.client("a", async move { test(store.open(&config("a", settings)).await?).await });
    });

    drill.builder(|builder| builder.tick_duration(TICK)).simulation_duration(Duration::from_secs(200)).run();
}

#[test]
fn a_job_that_returns_is_restarted_after_growing_pauses_until_it_runs_for_long() {
    on_first(&[], LONE_ISSUER, |node| async move {
        let mut starts = Vec::new();
        let jobs = node.run_under_lease(|_| {
            starts.push(Instant::now());
            sleep(Duration::from_secs(if starts.len() == 8 { 40 } else { 0 }))
        });
        timeout(Duration::from_secs(137), jobs).await.unwrap_err();

        let gaps: Vec<_> = starts.windows(2).map(|pair| (pair[1] - pair[0]).as_secs()).take(20).collect();
        assert_eq!(gaps, [1, 2, 4, 8, 16, 30, 30, 40 + 1, 2]);
        Ok(())
    });
}

#[test]
fn a_spawned_job_follows_the_lease_and_its_pause_ends_at_shutdown() {
    on_first(&[], LONE_ISSUER, |node| async move {
        let (started, mut starts) = unbounded_channel();
        let handle = node.handle();
        let task = tokio::spawn(async move {
            handle.run_under_lease(async |_| started.send(()).unwrap()).await;
        });
        starts.recv().await.unwrap();

        node.cluster().pause_issuance(true)?;
        timeout(Duration::from_secs(5), starts.recv()).await.unwrap_err();
        node.cluster().pause_issuance(false)?;
        timeout(TICK * 2, starts.recv()).await?.unwrap();

        node.begin_shutdown();
        timeout(TICK, task).await??;
        assert_eq!(starts.recv().await, None);
        Ok(())
    });
}

#[test]
fn without_issuance_no_job_runs() {
    on_first(&[], "", |node| async move {
        timeout(TICK, node.run_under_lease(async |_| panic!("there is no lease"))).await?;
        Ok(())
    });
}

#[test]
fn a_new_fenced_cluster_has_a_holder_within_seconds() {
    let fenced = "[issuance]\nenabled = true\nissuer = 'a'\neligible = ['a', 'b', 'c']\nfencing = 'majority'";
    on_first(&["b", "c"], fenced, |node| async move {
        timeout(Duration::from_secs(6), node.wait_for_lease()).await?.unwrap();
        Ok(())
    });
}
