//! An administrator's open transaction locks wallets that many callers want.

use std::sync::atomic::{AtomicU32, Ordering};
use std::thread::{scope, sleep};
use std::time::Duration;

use serde_json::json;

use super::{Node, balance, block_on, deposit, fund, in_transaction};
use crate::ledger::pay;
use crate::support::postgres;

const LOCK: &str = "BEGIN; SELECT FROM accounts WHERE account LIKE 'wallet:locked%' FOR UPDATE";

#[tier::ci]
#[test]
fn locked_wallets_hold_up_neither_other_payments_from_the_same_bank_nor_health() {
    const CALLERS: u32 = 60;
    let url = block_on(postgres("locks_transfers"));
    let daemon = &Node::netting("locks-transfers", Some(&url)).start();
    let wallet = |caller: u32| format!("wallet:locked-{}", caller % 12);
    (0..12).for_each(|caller| fund(daemon, &wallet(caller), 100));

    in_transaction(&url, LOCK, || {
        let answered = &AtomicU32::new(0);
        scope(|scope| {
            for caller in 0..CALLERS {
                scope.spawn(move || {
                    let statuses = [(); 3].map(|()| deposit(daemon, &caller.to_string(), &wallet(caller)));
                    answered.fetch_add(1, Ordering::SeqCst);
                    assert_eq!(statuses, [503; 3]);
                });
            }

            let mut paid = 0;
            while answered.load(Ordering::SeqCst) < CALLERS && paid < 500 {
                sleep(Duration::from_millis(100));
                paid += 1;
                assert_eq!(deposit(daemon, &format!("other-{paid}"), "wallet:bob"), 200);
                assert_eq!(daemon.get("/health/netting").status, 200);
            }
            assert!(paid > 3, "only {paid} payments passed those that waited");
        });
    });

    daemon.logs("pg_stat_activity");
    crate::support::eventually("the wallet is free", || {
        (deposit(daemon, "0", &wallet(0)) == 200).then_some(())
    });
    assert_eq!(balance(daemon, &wallet(0)), 101);
}

#[tier::ci]
#[test]
fn a_locked_wallet_leaves_only_its_own_movements_and_the_rest_of_their_batch_undecided() {
    let url = block_on(postgres("locks_movements"));
    let daemon = Node::netting("locks-movements", Some(&url)).start();
    fund(&daemon, "wallet:locked", 100);
    fund(&daemon, "wallet:ann", 100);

    let batch = json!([
        pay("unrelated", "wallet:ann", "wallet:bob", 1),
        pay("blocked", "wallet:locked", "wallet:cy", 60),
        pay("dependent", "wallet:cy", "wallet:bob", 60),
    ]);
    let codes = || {
        let results = daemon.post_json("/netting/scopes/s/batch", &batch).json();
        json!([0, 1, 2].map(|index| &results["results"][index]["code"]))
    };

    in_transaction(&url, LOCK, || {
        assert_eq!(codes(), json!([null, "FUNDS.PENDING", "FUNDS.PENDING"]));
        assert_eq!(daemon.post("/netting/scopes/s/settle").status, 200);
        assert_eq!(daemon.get("/health/netting").status, 200, "a locked wallet is not frozen");
    });

    crate::support::eventually("the wallet is free", || (codes() == json!([null, null, null])).then_some(()));
    assert_eq!(daemon.post("/netting/scopes/s/settle").status, 200);
    assert_eq!([balance(&daemon, "wallet:locked"), balance(&daemon, "wallet:bob")], [40, 61]);
}

#[tier::needs(postgres)]
#[test]
fn a_payment_outwaits_a_short_lock() {
    let url = block_on(postgres("locks_short"));
    let daemon = &Node::netting("locks-short", Some(&url)).start();
    fund(daemon, "wallet:locked", 100);

    scope(|scope| {
        in_transaction(&url, LOCK, || {
            scope.spawn(|| assert_eq!(deposit(daemon, "late", "wallet:locked"), 200));
            sleep(Duration::from_secs(1));
        });
    });
}
