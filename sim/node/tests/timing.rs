//! The upper bounds on how long the driver takes. On simulated time they do not depend on the load of the machine.

use std::time::Duration;

use firedrill_core::config::Config;
use firedrill_runtime::{Departure, Node};
use firedrill_sim_node::SimStore;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, sleep, timeout};
use turmoil::net::TcpStream;

const PUSH: Duration = Duration::from_millis(50);
/// By then, all nodes have met.
const MET: Duration = Duration::from_secs(2);

fn config(host: &str) -> Config {
    crate::config(host, "push_interval_ms = 50\nsuspicion_timeout_ms = 250")
}

/// Starts a node on each host, and runs the test on each from the moment [`MET`].
fn on_each<F: Future<Output = turmoil::Result> + 'static>(
    hosts: &'static [&'static str],
    steps: &str,
    test: fn(&'static str, Node) -> F,
) {
    let drill = firedrill_turmoil::drill_with(move |sim, context| {
        let store = SimStore::new(sim, context, "db");
        for &host in hosts {
            let store = store.clone();
            sim.client(host, async move {
                let node = store.open(&config(host)).await?;
                sleep(MET - turmoil::elapsed()).await;
                test(host, node).await
            });
        }
    });

    let drill = drill.builder(|builder| builder.tick_duration(Duration::from_millis(5)));
    drill.scenario(&format!("{steps}\n[net]\nlatency = '5ms'")).run();
}

#[test]
fn an_increment_is_read_elsewhere_within_two_push_intervals() {
    on_each(&["a", "b"], "", |host, node| async move {
        let counter = node.cluster().counter("sightings")?;
        if host == "a" {
            counter.increment()?;
        }

        sleep(PUSH * 2).await;
        assert_eq!(counter.get(), 1);
        Ok(())
    });
}

#[test]
fn a_graceful_leave_is_seen_before_the_suspicion_timeout() {
    on_each(&["a", "b"], "", |host, node| async move {
        assert_eq!(node.cluster().members().len(), 2);

        if host == "b" {
            assert_eq!(timeout(PUSH, node.shutdown()).await?, Departure::Flushed);
            sleep(PUSH).await;
        } else {
            sleep(PUSH).await;
            assert_eq!(node.cluster().members().len(), 1);
        }
        Ok(())
    });
}

#[test]
fn a_node_does_not_wait_for_peers_that_have_left_before_it() {
    on_each(&["a", "b", "c"], "", |host, node| async move {
        // By the time of the last, the first is forgotten, but its address is still a seed.
        let leaves_after_ms = match host {
            "a" => 0,
            "b" => 100,
            _ => 3_000,
        };
        sleep(Duration::from_millis(leaves_after_ms)).await;

        assert_eq!(timeout(Duration::from_millis(200), node.shutdown()).await?, Departure::Flushed);
        // A client that has ended no longer refuses connections.
        sleep(Duration::from_millis(3_500 - leaves_after_ms)).await;
        Ok(())
    });
}

#[test]
fn leaving_is_bounded_when_no_peer_answers() {
    on_each(&["a", "b"], "[[step]]\nat = '0s'\nisolate = 'a'", |_, node| async move {
        assert_eq!(node.cluster().members().len(), 1);
        timeout(Duration::from_millis(300), node.shutdown()).await?;
        Ok(())
    });
}

#[test]
fn a_half_written_frame_is_closed_at_the_idle_limit() {
    on_each(&["a"], "", |host, node| async move {
        let idle = config(host).cluster.timing().idle;
        let mut stranger = TcpStream::connect("a:7946").await?;
        stranger.write_all(&[0, 0, 1, 0, b'{']).await?;

        let began = Instant::now();
        let read = timeout(idle + PUSH, stranger.read(&mut [0])).await?;
        assert!(
            !matches!(read, Ok(1..)) && began.elapsed() > idle - PUSH,
            "{read:?} after {:?}",
            began.elapsed()
        );

        node.shutdown().await;
        Ok(())
    });
}
