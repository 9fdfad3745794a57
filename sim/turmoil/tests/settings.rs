//! The keys of a scenario have their effect in a turmoil test, or are reported.

use std::cell::Cell;

use firedrill_turmoil::{Drill, drill};
use turmoil::net::UdpSocket;

use crate::{fails, sleep};

/// A client that sends for a moment, and a host that panics if it is restarted.
fn fragile(scenario: &str) -> Drill {
    drill(|sim| {
        let has_run = Cell::new(false);
        sim.host("server", move || {
            let is_restart = has_run.replace(true);
            async move {
                assert!(!is_restart, "restarted");
                std::future::pending().await
            }
        });
        sim.client("client", async {
            let socket = UdpSocket::bind("0.0.0.0:9000").await?;
            for _ in 0..20 {
                socket.send_to(b"ping", "server:9000").await?;
                sleep(10).await?;
            }
            Ok(())
        });
    })
    .scenario(scenario)
}

#[test]
fn what_turmoil_cannot_honour_is_refused() {
    for (scenario, says) in [
        ("engine = 'event'", "is for the cluster that comes with firedrill"),
        ("clients.count = 1", "how clients use it"),
        ("config.size = 1", "cannot express `config`"),
        ("config_for.server.size = 1", "cannot express `config_for`"),
        ("workload = []", "unknown key"),
        ("service.db.program = 'db'", "unknown key"),
        ("fuzz.faults = ['clock']", "`clock`, which these drills cannot have"),
        ("fuzz = { faults = ['kill'], targets = ['client'] }", "`kill`, which these drills cannot have"),
    ] {
        fails(&[says], || fragile(scenario).fuzz(0..1));
    }
}

#[test]
fn faults_and_targets_confine_the_random_drills() {
    fails(&["restarted"], || fragile("").fuzz(0..30));
    fragile("fuzz.faults = ['network']").fuzz(0..30);
    fragile("fuzz.targets = ['client']").fuzz(0..30);
}

#[test]
fn a_test_passes_if_it_finds_what_it_is_told_to() {
    fragile("fuzz = { faults = ['kill'], finds = 'no_panic' }").fuzz(0..10);
    fails(&["restarted"], || fragile("fuzz = { faults = ['kill'], finds = 'ends' }").fuzz(0..10));
    fails(&["never reached"], || fragile("fuzz = { faults = ['cut'], finds = 'no_panic' }").fuzz(0..10));
}
