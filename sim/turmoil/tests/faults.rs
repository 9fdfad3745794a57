//! Faults of the network are those that a real one has: none of them breaks a correct program.

use std::time::Duration;

use firedrill::drill::Outcome;
use firedrill_turmoil::{Drill, drill};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;
use turmoil::net::{TcpListener, TcpStream, UdpSocket};

use crate::{fails, sleep};

async fn echo() -> turmoil::Result {
    let listener = TcpListener::bind("0.0.0.0:9000").await?;
    loop {
        let (mut stream, _) = listener.accept().await?;
        tokio::spawn(async move {
            while let Ok(number) = stream.read_u8().await {
                tracing::info!("got {number}");
                let _closed = stream.write_u8(number).await;
            }
        });
    }
}

/// One connection without timeouts or retries, which is correct as long as the server stays up.
fn talk() -> Drill {
    drill(|sim| {
        sim.host("server", echo);
        sim.client("client", async {
            let mut stream = TcpStream::connect("server:9000").await?;
            for number in 0..10 {
                sleep(100).await?;
                stream.write_u8(number).await?;
                assert_eq!(stream.read_u8().await?, number);
                tracing::info!("echoed {number}");
            }
            Ok(())
        });
    })
    .spare("server")
}

fn ms_of(outcome: &Outcome, line: &str) -> u64 {
    outcome.story.iter().find(|entry| entry.text.ends_with(line)).unwrap().at_us / 1_000
}

fn step(fault: &str) -> String {
    format!("[net]\nlatency = '1ms'\n[[step]]\nat = '50ms'\n{fault}\nfor = '2s'")
}

#[tier::ci]
#[test]
fn a_tcp_connection_survives_every_random_fault_of_the_network() {
    talk().fuzz(0..60);
}

#[test]
fn a_cut_stops_one_direction_until_it_ends() {
    let times = |fault| {
        let outcome = talk().scenario(&step(fault)).run();
        assert!(outcome.idle.is_empty(), "{fault}");
        (ms_of(&outcome, "got 0") > 2_000, ms_of(&outcome, "echoed 0") > 2_000)
    };
    assert_eq!(times("cut = { from = 'server', to = 'client' }"), (false, true));
    assert_eq!(times("hold = { from = 'client', to = 'server' }"), (true, true));
    assert_eq!(times("isolate = 'server'"), (true, true));
}

#[test]
fn latency_and_loss_delay_a_segment() {
    let got = |fault| ms_of(&talk().scenario(&step(fault)).run(), "got 0");
    assert!((600..610).contains(&got("link = { from = 'client', to = 'server', latency = '500ms' }")));
    assert!((300..310).contains(&got("link = { from = 'client', to = 'server', loss = '100%' }")));
}

#[test]
fn datagrams_are_lost_to_a_cut_and_kept_by_a_hold() {
    let received = |fault: &str| {
        let outcome = drill(|sim| {
            sim.host("server", || async {
                let socket = UdpSocket::bind("0.0.0.0:1").await?;
                loop {
                    socket.recv_from(&mut [0]).await?;
                    tracing::info!("received");
                }
            });
            sim.client("client", async {
                let socket = UdpSocket::bind("0.0.0.0:1").await?;
                for number in 0..30 {
                    socket.send_to(&[number], "server:1").await?;
                    sleep(100).await?;
                }
                Ok(())
            });
        });
        let story = outcome.scenario(&step(fault)).run().story;
        story.iter().filter(|entry| entry.text == "INFO received").count()
    };
    assert_eq!(received("cut = { from = 'client', to = 'server' }"), 10);
    assert_eq!(received("cut = { from = 'server', to = 'client' }"), 30);
    assert_eq!(received("hold = { from = 'client', to = 'server' }"), 30);
    assert!((11..30).contains(&received("link = { from = 'client', to = 'server', loss = '50%' }")));
}

/// The server sends a datagram every 20 ms. The client logs each one, and gives up after a long silence.
fn ticker(fail_rate: f64) -> Drill {
    drill(|sim| {
        sim.host("server", || async {
            let socket = UdpSocket::bind("0.0.0.0:1").await?;
            loop {
                socket.send_to(b".", "client:1").await?;
                sleep(20).await?;
            }
        });
        sim.client("client", async {
            let socket = UdpSocket::bind("0.0.0.0:1").await?;
            for _ in 0..200 {
                let datagram = timeout(Duration::from_millis(2_500), socket.recv_from(&mut [0])).await;
                datagram.map_err(|_| "a long silence")??;
                tracing::info!("received");
            }
            Ok(())
        });
    })
    .builder(move |builder| builder.fail_rate(fail_rate))
    .spare("server")
}

#[tier::ci]
#[test]
fn link_faults_work_beside_the_fail_rate_of_a_test() {
    let received_during = |fault: &str| {
        let story = ticker(0.05).scenario(&step(fault)).run().story;
        let during = story.iter().filter(|entry| (100_000..2_000_000).contains(&entry.at_us));
        during.filter(|entry| entry.text == "INFO received").count()
    };

    let undisturbed = received_during("cut = { from = 'client', to = 'server' }");
    assert!(undisturbed > 60, "{undisturbed}");
    for fault in [
        "isolate = 'server'",
        "cut = { from = 'server', to = 'client' }",
        "hold = { from = 'server', to = 'client' }",
    ] {
        assert_eq!(received_during(fault), 0, "{fault}");
    }

    let with_loss = received_during("link = { from = 'server', to = 'client', loss = '50%' }");
    assert!((20..undisturbed * 3 / 4).contains(&with_loss), "{with_loss} of {undisturbed}");
}

#[tier::ci]
#[test]
fn a_campaign_finds_a_bug_beside_the_fail_rate_of_a_test() {
    fails(&["FAIL", "a long silence"], || ticker(0.05).fuzz(0..40));
}

#[test]
fn the_connection_attempts_of_a_long_partition_do_not_overrun_the_listener() {
    drill(|sim| {
        sim.host("server", echo);
        sim.client("client", async {
            sleep(60).await?;
            while timeout(Duration::from_millis(10), TcpStream::connect("server:9000")).await.is_err() {}
            sleep(100).await
        });
    })
    .scenario(&step("isolate = 'server'"))
    .run();
}

#[test]
fn a_partition_that_the_test_makes_itself_is_not_healed() {
    drill(|sim| {
        sim.host("server", echo);
        sim.client("client", async {
            turmoil::partition("client", "server");
            for _ in 0..20 {
                assert!(TcpStream::connect("server:9000").await.is_err());
                sleep(50).await?;
            }
            Ok(())
        });
    })
    .fuzz(0..30);
}

#[test]
fn a_killed_host_is_bounced_when_for_is_over() {
    let late_client = drill(|sim| {
        sim.host("server", echo);
        sim.client("client", async {
            sleep(3_000).await?;
            TcpStream::connect("server:9000").await?;
            Ok(())
        });
    });

    let outcome = late_client.scenario(&step("kill = 'server'")).run();
    assert_eq!(ms_of(&outcome, "end of kill server"), 2_050);
}
