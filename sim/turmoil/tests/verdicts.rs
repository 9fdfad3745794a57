//! What fails a drill, and what is refused.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use firedrill_turmoil::{Drill, drill};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use turmoil::net::{TcpListener, TcpStream, UdpSocket};

use crate::{fails, sleep};

/// A host that does this, and a client that waits for a second.
fn beside<F: Future<Output = turmoil::Result> + 'static>(host: fn() -> F) -> Drill {
    drill(move |sim| {
        sim.host("server", host);
        sim.client("client", sleep(1_000));
    })
}

fn idle() -> Drill {
    beside(std::future::pending)
}

#[test]
fn a_panic_in_a_spawned_task_is_the_verdict_with_its_message_and_place() {
    let host = || async {
        sleep(300).await?;
        tokio::spawn(async { panic!("out of stock") });
        std::future::pending().await
    };
    fails(
        &["no_panic", "server panics at sim/turmoil/tests/verdicts.rs:", "out of stock", "0.300 s"],
        || beside(host).run(),
    );
}

#[test]
fn an_error_names_who_returned_it() {
    fails(&["stays_up", "server fails: no disk"], || beside(|| async { Err("no disk".into()) }).run());
    let client = || drill(|sim| sim.client("10.0.0.1", async { Err("sold out".into()) }));
    fails(&["succeeds", "host-10.0.0.1 fails: sold out"], || client().run());
    fails(&["succeeds", "needs no fault"], || client().fuzz(0..3));
}

#[test]
fn a_client_that_never_ends_fails_unless_a_host_was_left_down() {
    let waits = |steps: &str| {
        drill(|sim| {
            sim.host("server", std::future::pending);
            sim.client("client", std::future::pending());
        })
        .builder(|builder| builder.tick_duration(std::time::Duration::from_millis(100)))
        .scenario(steps)
    };
    fails(&["FAIL: client has not ended"], || waits("").run());
    fails(&["INCOMPLETE", "server is down"], || waits("[[step]]\nat = '1s'\nkill = 'all'").run());
}

#[tier::ci]
#[test]
fn shrinking_a_hang_hardly_waits_for_it() {
    static SECONDS: AtomicU64 = AtomicU64::new(0);
    static RUNS: AtomicU64 = AtomicU64::new(0);
    let hangs = drill(|sim| {
        RUNS.fetch_add(1, Ordering::Relaxed);
        sim.host("server", || async {
            let listener = TcpListener::bind("0.0.0.0:9000").await?;
            loop {
                listener.accept().await?.0.write_u8(7).await?;
            }
        });
        sim.client("client", async {
            let asks = async { TcpStream::connect("server:9000").await?.read_u8().await };
            if asks.await.is_ok() {
                return Ok(());
            }
            loop {
                sleep(1_000).await?;
                SECONDS.fetch_add(1, Ordering::Relaxed);
            }
        });
    });
    let hangs = hangs.builder(|builder| builder.tick_duration(std::time::Duration::from_millis(10)));
    fails(&["client has not ended", "needs kill"], || hangs.faults(&["kill"]).fuzz(0..3));
    let (seconds, runs) = (SECONDS.load(Ordering::Relaxed), RUNS.load(Ordering::Relaxed));
    assert!(runs > 20 && seconds < 15 * runs, "{runs} runs waited {seconds} s");
}

#[tier::ci]
#[test]
fn the_check_that_the_setup_returns_sees_the_end_state() {
    let boots = |steps: &str| {
        drill(|sim| {
            let boots = Arc::new(AtomicU64::new(0));
            let counted = Arc::clone(&boots);
            sim.host("server", move || {
                counted.fetch_add(1, Ordering::Relaxed);
                std::future::pending()
            });
            sim.host("job", || sleep(1));
            sim.client("client", sleep(1_000));
            move || assert_eq!(boots.load(Ordering::Relaxed), 1, "it boots once")
        })
        .scenario(steps)
    };
    boots("").run();
    fails(&["end_state", "it boots once"], || boots("").fuzz(0..20));

    // Nothing is sent, so no fault of the network has an effect.
    let waiver = "oracles.off.checked = 'no fault has to have an effect'";
    boots(waiver).spare("server").fuzz(0..20);
    boots(waiver).faults(&["partition"]).fuzz(0..5);

    let outcome = boots("[[step]]\nat = '9ms'\nkill = 'all'\n[[step]]\nat = '20ms'\nkill = 'any'").run();
    let down: Vec<_> = outcome
        .story
        .iter()
        .filter(|entry| entry.text == "is down")
        .map(|entry| entry.node.as_deref())
        .collect();
    assert_eq!(down, [Some("server")]);
}

#[test]
fn log_events_are_in_the_story_and_steps_and_expectations_can_name_them() {
    let host = || async {
        sleep(250).await?;
        tracing::info!(term = 3, "elected");
        tracing::debug!("detail");
        std::future::pending().await
    };
    let steps = "[[step]]\nwhen = { log = 'elected' }\nkill = 'there'\n[[expect]]\nby = '300ms'\nevent = { exits = 'server' }";
    let outcome = beside(host).scenario(steps).run();
    let line = outcome.story.iter().find(|entry| entry.text == "INFO elected term=3").unwrap();
    assert_eq!((line.node.as_deref(), line.at_us), (Some("server"), 250_000));
    let never = "[[expect]]\nnever = { event = { log = 'term=3' } }\nin_fuzz = 'every'";
    fails(&["expectation"], || beside(host).scenario(never).run());
    fails(&["expectation"], || beside(host).scenario(never).fuzz(0..3));
}

#[test]
fn a_drill_whose_first_step_comes_after_the_clients_have_ended_tests_nothing() {
    let late = "[[step]]\nat = '5s'\nrestart = 'server'\n";
    fails(&["never fired"], || idle().scenario(late).run());
    assert_eq!(idle().scenario(&format!("[[step]]\nat = '5ms'\nkill = 'server'\n{late}")).run().idle, [1]);
}

#[test]
fn what_turmoil_cannot_express_is_refused_by_name() {
    for (scenario, says) in [
        ("[[step]]\nat = '1ms'\npause = 'server'", "turmoil cannot express `pause`"),
        ("[[step]]\nat = '1ms'\nrestart = { target = 'server', lose_disk = true }", "express `lose_disk`"),
        (
            "[[step]]\nat = '1ms'\nlink = { from = 'all', to = 'all', duplicate = '1%' }",
            "express `duplicate`",
        ),
        ("[net]\nduplicate = '1%'", "express `net.duplicate`"),
        ("[config]\nport = 1", "express `config`"),
        ("[[step]]\nat = '1ms'\nkill = 'client'", "`client` is a client"),
        ("[nodes]\nnames = ['server', 'db']", "the test has no host `db`"),
        ("[oracles.off]\nends = 'x'", "cannot be turned off"),
    ] {
        fails(&[says], || idle().scenario(scenario).run());
    }
    fails(&["`spare` names `db`"], || idle().spare("db").run());
    fails(&["`faults` names `pause`"], || idle().faults(&["pause"]).fuzz(0..1));
    fails(&["has no seed"], || idle().fuzz(0..0));
    fails(&["has no client"], || drill(|sim| sim.host("server", || sleep(1))).run());
}

#[test]
fn a_test_that_does_not_repeat_is_told_where_and_why() {
    let sends = |text: fn(u64) -> String| {
        let runs = AtomicU64::new(0);
        drill(move |sim| {
            let text = text(runs.fetch_add(1, Ordering::Relaxed));
            sim.host("server", std::future::pending);
            sim.client("client", async move {
                UdpSocket::bind("0.0.0.0:1").await?.send_to(text.as_bytes(), "server:1").await?;
                sleep(200).await
            });
        })
    };
    let id = |run| format!("id {run}");
    fails(
        &["not deterministic", "client sends udp \"id 1\" to server", "id 2", "HashMap", "select!"],
        || sends(id).run(),
    );
    fails(&["not deterministic", "client sends udp \"id ", "HashMap"], || sends(id).fuzz(0..3));
    sends(id).ignore_contents().run();
    sends(|run| format!("date: Sun, 06 Nov 1994 08:49:{run:02} GMT\r\n")).run();
}

#[test]
fn a_latency_in_the_builder_is_refused() {
    let latency = std::time::Duration::from_millis(50);
    fails(&["sets a latency"], || idle().builder(move |builder| builder.min_message_latency(latency)).run());
    fails(&["sets a latency"], || idle().builder(move |builder| builder.max_message_latency(latency)).run());
}

#[test]
fn a_step_after_the_last_client_says_when_the_run_ended() {
    let late = idle().scenario("[[step]]\nat = '8s'\nkill = 'server'");
    fails(&["never fired", "the run ended at 1.0"], || late.run());
}

#[tokio::test]
async fn an_async_test_without_isolation_hears_the_log_crate() {
    let test = drill(|sim| {
        sim.client("client", async {
            log::error!("corrupt");
            Ok(())
        })
    });
    fails(&["it happened on client"], || test.scenario("expect = [{ never.event.log = 'corrupt' }]").run());
}
