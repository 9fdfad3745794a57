//! Two nodes on copies of one SQLite file.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use super::{command, free, fund, pay};
use crate::support::{Daemon, eventually, scratch};

/// A node that lists only itself.
fn on_own_file(test: &str, folder: &Path, node: &str, addr: SocketAddr) -> Command {
    command(test, node, &[(node, addr)], &format!("sqlite:{}/{node}.db", folder.display()), &[])
}

fn fund_and_copy(test: &str, folder: &Path) {
    let node = Daemon::spawn(on_own_file(test, folder, "a", free::<1>()[0]));
    fund(&node, "wallet:ann", 5_000);
    node.stop();
    std::fs::copy(folder.join("a.db"), folder.join("b.db")).unwrap();
}

fn withdraw(node: &Daemon, key: &str) -> u16 {
    node.post_json("/netting/transfers", &pay(key, "wallet:ann", "external:bank", 1)).status
}

#[test]
fn a_node_that_starts_on_a_copy_refuses_it_until_the_original_has_stopped() {
    let test = "copied_file_starts";
    let folder = scratch(test);
    fund_and_copy(test, &folder);

    let original = Daemon::spawn(on_own_file(test, &folder, "a", free::<1>()[0]));
    assert_eq!(withdraw(&original, "first"), 200);

    let mut command = on_own_file(test, &folder, "b", free::<1>()[0]);
    command.env("FIREDRILL_CLUSTER__SEED_PEERS", original.cluster.to_string());
    let copy = Daemon::spawn(command);

    assert_eq!(withdraw(&copy, "on-the-copy"), 503);
    copy.logs("ledger_copied");
    assert_eq!(withdraw(&original, "second"), 200);

    // This is how a node moves to another machine.
    original.stop();
    eventually("the copy takes payments", || (withdraw(&copy, "on-the-copy") == 200).then_some(()));
}

#[test]
fn a_node_without_seeds_stops_when_it_hears_of_a_copy() {
    let test = "copied_file_meets";
    let folder = scratch(test);
    fund_and_copy(test, &folder);
    let [api_of_a, api_of_b, gossip_of_a] = free();

    let mut command = on_own_file(test, &folder, "b", api_of_b);
    command.env("FIREDRILL_CLUSTER__SEED_PEERS", gossip_of_a.to_string());
    let b = Daemon::spawn(command);
    assert_eq!(withdraw(&b, "alone"), 200);

    // It has no seeds, so it does not wait for b.
    let mut command = on_own_file(test, &folder, "a", api_of_a);
    command.env("FIREDRILL_CLUSTER__BIND_ADDR", gossip_of_a.to_string());
    let a = Daemon::spawn(command);

    a.logs("ledger_copied");
    assert_eq!(withdraw(&a, "together"), 503);
}

#[test]
fn nodes_with_ledgers_of_their_own_do_not_stop_each_other() {
    let test = "copied_file_unrelated";
    let folder = scratch(test);
    let a = Daemon::spawn(on_own_file(test, &folder, "a", free::<1>()[0]));
    fund(&a, "wallet:ann", 5_000);

    let mut command = on_own_file(test, &folder, "b", free::<1>()[0]);
    command.env("FIREDRILL_CLUSTER__SEED_PEERS", a.cluster.to_string());
    let b = Daemon::spawn(command);
    fund(&b, "wallet:ann", 5_000);

    assert_eq!([&a, &b].map(|node| withdraw(node, "out")), [200, 200]);
}
