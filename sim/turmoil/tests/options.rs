//! Limits and waivers that a test sets, and tests that must not pass.

use std::future::pending;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::time::Duration;

use firedrill_turmoil::drill;

use crate::{fails, sleep};

#[test]
fn clients_have_the_simulation_duration_to_end() {
    let test = |seconds| {
        drill(|sim| sim.client("client", sleep(120_000)))
            .builder(|builder| builder.tick_duration(Duration::from_secs(1)))
            .simulation_duration(Duration::from_secs(seconds))
    };
    test(125).run();
    fails(&["client has not ended"], || test(115).run());
}

#[test]
fn random_faults_end_by_the_time_limit() {
    let test = || {
        drill(|sim| {
            sim.host("server", || async {
                let _listener = turmoil::net::UdpSocket::bind("0.0.0.0:1").await?;
                assert!(turmoil::elapsed() <= Duration::from_millis(100), "a late boot");
                pending().await
            });
            sim.client("client", sleep(500));
        })
        .builder(|builder| builder.tick_duration(Duration::from_millis(10)))
    };
    test().time_limit(Duration::from_millis(100)).fuzz(0..30);
    test().scenario("fuzz.finds = 'no_panic'").fuzz(0..30);
}

#[test]
fn only_the_named_panics_are_tolerated() {
    let test = || {
        drill(|sim| {
            sim.client("client", async {
                tokio::spawn(async { panic!("poisoned job") });
                sleep(5).await
            });
        })
    };
    test().tolerate_panic("poisoned").run();
    test().scenario("oracles.off.no_panic = 'jobs may panic'").run();
    fails(&["poisoned job"], || test().tolerate_panic("overflow").run());

    let client = drill(|sim| sim.client("client", async { panic!("poisoned client") }));
    fails(&["poisoned client"], || client.tolerate_panic("poisoned").run());
}

#[test]
fn with_one_job_runs_do_not_overlap() {
    static STEPS: AtomicU64 = AtomicU64::new(0);
    let test = drill(|sim| {
        STEPS.store(0, SeqCst);
        sim.host("server", pending);
        sim.client("client", async {
            for step in 0..5 {
                std::thread::sleep(Duration::from_millis(1));
                assert_eq!(STEPS.fetch_add(1, SeqCst), step);
            }
            Ok(())
        });
    });
    test.jobs(1).fuzz(0..20);
}

#[test]
fn a_setup_that_runs_the_clients_is_refused() {
    let test = drill(|sim| {
        sim.client("client", sleep(5));
        sim.run().unwrap();
    });
    fails(&["remove `sim.run()`"], || test.fuzz(0..3));
}

#[test]
fn a_forbidden_line_fails_a_campaign_whatever_its_target() {
    let test = drill(|sim| {
        sim.client("client", async {
            tracing::error!(target: "turmoil", "corrupt");
            Ok(())
        });
    });
    fails(&["corrupt"], || test.scenario("expect = [{ never.event.log = 'corrupt' }]").fuzz(0..3));
}

#[test]
fn a_failure_that_does_not_repeat_keeps_its_message() {
    static BOOTS: AtomicU64 = AtomicU64::new(0);
    static HAS_FAILED: AtomicBool = AtomicBool::new(false);
    let test = drill(|sim| {
        sim.host("server", pending);
        sim.client("client", async {
            assert!(BOOTS.fetch_add(1, SeqCst) < 10 || HAS_FAILED.swap(true, SeqCst), "only once");
            Ok(())
        });
    });
    fails(&["only once", "unstable", "1 of 20 drills"], || test.fuzz(0..20));
}
