//! The procedure "Repeat lost payments" of `docs/cluster/operate.md` restores the balances from before the loss.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{Node, serves, sql};
use crate::support::Daemon;

const BANK: &str = "external:bank";
const LENDER: &str = "external:recovery";
const ANN: &str = "wallet:ann";
const BOB: &str = "wallet:bob";

const TRANSFERS: &str = "/netting/transfers";
const MOVEMENTS: &str = "/netting/scopes/shop/movements";

#[derive(Clone, Copy, Debug)]
struct Payment {
    route: &'static str,
    from: &'static str,
    to: &'static str,
    minor: i64,
}

const DEPOSIT: Payment = Payment { route: TRANSFERS, from: BANK, to: ANN, minor: 100 };
const PURCHASE: Payment = Payment { route: MOVEMENTS, from: ANN, to: BOB, minor: 100 };
const PAYOUT: Payment = DEPOSIT.reversed();

impl Payment {
    const fn reversed(self) -> Self {
        Self { from: self.to, to: self.from, ..self }
    }

    /// Returns the HTTP status.
    fn send(self, node: &Daemon, key: &str) -> u16 {
        let legs = json!([
            {"account": self.from, "currency": "EUR", "minor": -self.minor},
            {"account": self.to, "currency": "EUR", "minor": self.minor},
        ]);
        node.post_json(self.route, &json!({"key": key, "legs": legs})).status
    }

    fn is_posted(self, node: &Daemon, key: &str) -> bool {
        node.get(&format!("{}/{key}", self.route)).json()["outcome"] == "posted"
    }
}

/// An entry in the caller's own books.
struct Record {
    key: String,
    payment: Payment,
    was_posted: bool,
}

fn settle_all(node: &Daemon) {
    let unsettled = node.get("/netting/orphans").json();
    for orphan in unsettled["orphans"].as_array().unwrap() {
        let session = orphan["session"].as_str().unwrap();
        assert_eq!(node.post(&format!("/netting/sessions/{session}/recover")).status, 200);
    }
}

fn nonzero_balances(node: &Daemon) -> BTreeMap<String, Value> {
    let listing = node.get("/netting/balances").json();
    let accounts = listing["balances"].as_object().unwrap();
    let balances = accounts.iter().map(|(name, balance)| (name.clone(), balance["EUR"]["minor"].clone()));
    balances.filter(|(_, minor)| minor != 0).collect()
}

fn repeat_lost_payments(node: &Daemon, records: &[Record]) {
    let loans = [ANN, BOB].map(|to| Payment { route: TRANSFERS, from: LENDER, to, minor: 1_000 });
    for loan in loans {
        assert_eq!(loan.send(node, &format!("lend-{}", loan.to)), 200);
    }

    // The manual allows any order.
    for record in records.iter().rev().filter(|record| record.was_posted) {
        record.payment.send(node, &record.key);
    }
    settle_all(node);

    for Record { key, payment, was_posted } in records {
        if payment.route == MOVEMENTS && payment.is_posted(node, key) != *was_posted {
            let transfer = Payment { route: TRANSFERS, ..*payment };
            let correction = if *was_posted { transfer } else { transfer.reversed() };
            assert_eq!(correction.send(node, &format!("correct-{key}")), 200);
        }
    }

    for loan in loans {
        assert_eq!(loan.reversed().send(node, &format!("repay-{}", loan.to)), 200);
    }
}

/// Takes a backup after each payment, and recovers from each backup.
fn recovers_from_every_backup(test: &str, payments: &[Payment]) {
    let config = Node::netting(test, None).with("NETTING__EPOCH_MAX_AGE_MS", "600000");
    let original = config.start();
    serves(&original);

    let mut backups = Vec::new();
    for (number, payment) in payments.iter().enumerate() {
        payment.send(&original, &number.to_string());

        for is_swept in [false, true] {
            let file = config.dir.join(format!("backup-{number}-{is_swept}.db"));
            sql(&config.url, &format!("VACUUM INTO '{}'", file.display()));
            backups.push((format!("sqlite:{}", file.display()), is_swept));
        }
    }
    settle_all(&original);

    let mut records = Vec::new();
    for (number, &payment) in payments.iter().enumerate() {
        let key = number.to_string();
        records.push(Record { was_posted: payment.is_posted(&original, &key), key, payment });
    }
    let expected = nonzero_balances(&original);
    assert!(!expected.is_empty());
    original.stop();

    for (url, is_swept) in backups {
        assert_eq!(config.at(&url).run(&["--accept-loss"]).0, 0);
        let restored = config.at(&url).start();
        serves(&restored);

        // The sweep may settle the sessions of the backup before the operator begins.
        if is_swept {
            settle_all(&restored);
        }
        repeat_lost_payments(&restored, &records);
        assert_eq!(nonzero_balances(&restored), expected, "{url}");
    }
}

#[tier::ci]
#[test]
fn a_movement_whose_reservation_was_paid_out_and_refilled_is_paid() {
    recovers_from_every_backup("repeat-refilled", &[DEPOSIT, PURCHASE, PAYOUT, DEPOSIT]);
}

#[tier::ci]
#[test]
fn a_rejected_movement_and_a_refused_transfer_stay_unpaid() {
    let partial_payout = Payment { minor: 60, ..PAYOUT };
    recovers_from_every_backup("repeat-rejected", &[DEPOSIT, PURCHASE, partial_payout, PAYOUT]);
}
