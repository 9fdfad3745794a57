//! What a crash and a power loss do to connections, disks and destructors.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::future::pending;
use std::time::Duration;

use firedrill_turmoil::{Drill, drill};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use turmoil::net::{TcpListener, TcpStream};

use crate::{fails, sleep};

const RESTART: &str = "step = [{ at = '150ms', restart = 'server' }]";
const POWER_LOSS: &str =
    "step = [{ at = '150ms', kill = { target = 'server', power_loss = true }, for = '10ms' }]";

struct OnDrop(fn());

impl Drop for OnDrop {
    fn drop(&mut self) {
        self.0();
    }
}

/// Each half of each connection has a task. Task ids advance by a varying amount, as beside parallel tests.
async fn split_server() -> turmoil::Result {
    let listener = TcpListener::bind("0.0.0.0:1").await?;
    loop {
        let (reader, writer) = listener.accept().await?.0.into_split();
        for half in [Box::new(reader) as Box<dyn Send>, Box::new(writer)] {
            for _ in 0..rand::random_range(0..4) {
                tokio::task::LocalSet::new().spawn_local(async {});
            }
            tokio::spawn(async move { drop((half, pending::<()>().await)) });
        }
    }
}

#[test]
fn connections_close_in_the_same_order_in_every_run() {
    let test = || {
        drill(|sim| {
            sim.host("server", split_server);
            for client in ["a", "b"] {
                sim.client(client, async {
                    for number in 0..6 {
                        tokio::spawn(async move {
                            let mut stream = TcpStream::connect("server:1").await?;
                            // Unread data turns the close into a reset.
                            stream.write_all(&vec![0; number % 2]).await?;
                            let closed = stream.read_u8().await;
                            tracing::info!(number, ?closed);
                            closed
                        });
                    }
                    sleep(200).await
                });
            }
        })
    };

    let runs = [(); 4].map(|()| test().scenario(&format!("net.latency = '1ms..3ms'\n{RESTART}")).run());
    assert_eq!(runs.iter().map(|run| run.digest).collect::<BTreeSet<_>>().len(), 1);
    for error in ["UnexpectedEof", "ConnectionReset"] {
        assert_eq!(runs[0].story.iter().filter(|entry| entry.text.contains(error)).count(), 6, "{error}");
    }
}

#[test]
fn a_power_loss_is_noticed_only_by_a_peer_that_sends() {
    let test = |at_ms: u64, probe: &'static [u8]| {
        drill(move |sim| {
            sim.host("server", split_server);
            sim.client("client", async move {
                let mut stream = TcpStream::connect("server:1").await?;
                tokio::time::sleep(Duration::from_millis(at_ms).saturating_sub(turmoil::elapsed())).await;
                stream.write_all(probe).await?;
                assert!(stream.read_u8().await.is_err());
                Ok(())
            });
        })
        .builder(|builder| builder.tick_duration(Duration::from_millis(50)))
    };

    test(300, b"").scenario(RESTART).run();
    test(300, b"?").scenario(POWER_LOSS).run();
    fails(&["client has not ended", "by a power loss"], || test(300, b"").scenario(POWER_LOSS).run());

    // Linux retransmits a request that was in flight, or sent during the outage, until the new boot resets the connection.
    let outage = "net.latency = '200ms'\nstep = [{ at = '1s', kill = { target = 'server', power_loss = true }, for = '2s' }]";
    for at_ms in [900, 1_500] {
        test(at_ms, b"?").scenario(outage).run();
    }
}

fn with_destructor(on_boot: fn(), on_drop: fn()) -> Drill {
    drill(move |sim| {
        sim.host("server", move || async move {
            on_boot();
            let _guard = OnDrop(on_drop);
            pending().await
        });
        sim.client("client", sleep(200));
    })
}

#[test]
fn a_destructor_may_spawn_or_panic_in_a_crash() {
    let spawns = || {
        tokio::spawn(async {});
        tracing::info!("spawned");
    };
    let has_spawned = |steps| {
        let story = with_destructor(|| (), spawns).scenario(steps).run().story;
        story.iter().any(|entry| entry.text == "INFO spawned")
    };

    assert_eq!([RESTART, POWER_LOSS].map(has_spawned), [true, false]);
    with_destructor(|| (), || panic!("the channel is closed")).scenario(RESTART).run();
}

#[test]
fn the_disk_is_diverted_only_for_the_destructors_of_a_power_loss() {
    thread_local! {
        static IS_DIVERTED: Cell<bool> = const { Cell::new(false) };
        static HAS_FLUSHED: Cell<bool> = const { Cell::new(false) };
    }

    let on_boot = || assert!(!HAS_FLUSHED.take() && !IS_DIVERTED.get(), "the flush survived");
    let on_drop = || HAS_FLUSHED.set(turmoil::in_simulation() && !IS_DIVERTED.get());
    let test = || {
        with_destructor(on_boot, on_drop).divert_disk(|| {
            IS_DIVERTED.set(turmoil::in_simulation());
            OnDrop(|| IS_DIVERTED.set(false))
        })
    };

    test().scenario(POWER_LOSS).run();
    fails(&["the flush survived"], || test().scenario(RESTART).run());
}

/// The server never reads, and the client writes until that fails.
fn upload(rows: u64) -> Drill {
    drill(move |sim| {
        sim.host("server", split_server);
        sim.client("client", async move {
            let mut stream = TcpStream::connect("server:1").await?;
            for row in 0..rows {
                if stream.write_u64(row).await.is_err() {
                    break;
                }
            }
            sleep(200).await
        });
    })
    .builder(|builder| builder.tick_duration(Duration::from_millis(50)))
}

#[test]
fn a_full_window_is_blamed_only_while_the_peer_lives() {
    upload(100).scenario(RESTART).run();
    fails(&["client has not ended"], || upload(100).run());
}
