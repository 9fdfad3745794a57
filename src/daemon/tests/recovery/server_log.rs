//! The log of PostgreSQL has more readers than the ledger, so payments stay out of it.

use std::sync::Barrier;
use std::thread;

use serde_json::json;

use super::server::Server;
use super::{Node, balance, in_transaction, sql};
use crate::failover::patiently;
use crate::ledger::pay;
use crate::support::Daemon;

const AMOUNT: i64 = 7_654_321;
const CALLERS: usize = 6;
const ROUNDS: usize = 8;

/// Repeats a payment until it is confirmed.
fn pay_at(daemon: &Daemon, path: &str, key: &str, payer: &str, payee: &str) {
    let payment = json!(pay(key, payer, payee, AMOUNT));
    patiently("a payment is confirmed", || (daemon.post_json(path, &payment).status == 200).then_some(()));
}

#[tier::ci]
#[test]
fn conflicts_are_no_errors_of_the_server_and_its_errors_show_no_payment() {
    let server = Server::start("server_log");
    let url = server.url();
    sql(&url, "ALTER DATABASE postgres SET log_parameter_max_length_on_error = -1");
    let daemon = Node::netting("server-log", Some(&url)).start();

    // Each caller has its own bank, so no lock orders those that create the same wallet or use the same key.
    let barrier = Barrier::new(CALLERS);
    thread::scope(|scope| {
        for caller in 0..CALLERS {
            let (daemon, barrier) = (&daemon, &barrier);
            scope.spawn(move || {
                let bank = format!("external:private-{caller}");
                for round in 0..ROUNDS {
                    barrier.wait();
                    let (key, wallet) =
                        (format!("private-{caller}-{round}"), format!("wallet:private-{round}"));
                    daemon.post_json("/netting/transfers", &json!(pay(&key, &bank, &wallet, AMOUNT)));

                    barrier.wait();
                    let contested = pay(&format!("private-{round}"), &bank, &format!("{bank}-fees"), AMOUNT);
                    daemon.post_json("/netting/transfers", &json!(contested));
                }
            });
        }
    });
    assert_eq!(balance(&daemon, "wallet:private-0"), AMOUNT * i64::try_from(CALLERS).unwrap());

    // A lock timeout is an error, which the server logs with its statement.
    for (table, path) in [
        ("accounts", "/netting/transfers"),
        ("postings", "/netting/transfers"),
        ("sessions", "/netting/scopes/private/movements"),
        ("movements", "/netting/scopes/private/movements"),
    ] {
        let timeouts = || server.log().matches("due to lock timeout").count();
        let before = timeouts();
        let key = format!("private-{table}");

        thread::scope(|scope| {
            in_transaction(&url, &format!("BEGIN; LOCK TABLE {table} IN EXCLUSIVE MODE"), || {
                scope.spawn(|| pay_at(&daemon, path, &key, "wallet:private-0", "wallet:private-1"));
                patiently("a statement times out", || (timeouts() > before).then_some(()));
            });
        });
    }

    let log = server.log();
    assert!(!log.contains("private") && !log.contains(&AMOUNT.to_string()), "{log}");
    let mut errors = log.lines().filter(|line| line.contains("ERROR:"));
    assert!(errors.all(|line| line.contains("due to lock timeout")), "{log}");
}
