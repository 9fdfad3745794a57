//! Work under the lease, when its holder is cut off.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use firedrill_sim_node::SimStore;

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
        "[issuance]\nenabled = true\nissuer = 'a'\neligible = ['a', 'b', 'c']\nfencing = '{fencing}'\nfence_z = 4\n\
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
                tokio::time::sleep(Duration::from_millis(20)).await;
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
