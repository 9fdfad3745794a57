//! The faults that come with `isolate!`.

use std::future::pending;
use std::time::{Duration, Instant, SystemTime};

use firedrill_turmoil::drill;
use turmoil::net::{TcpStream, UdpSocket};

use crate::common::{fails, sleep};

#[test]
fn steps_and_drift_change_only_the_wall_clock_of_their_host() {
    async fn measure(wall_ms: u64) -> turmoil::Result {
        let wall = SystemTime::now();
        let monotonic = Instant::now();
        sleep(300).await?;

        assert_eq!(wall.elapsed()?, Duration::from_millis(wall_ms));
        assert_eq!(monotonic.elapsed(), Duration::from_millis(300));
        Ok(())
    }

    let test = drill(|sim| {
        sim.client("right", measure(300));
        sim.client("stepped", measure(100));
        sim.client("fast", measure(350));
        sim.host("unread", pending);
    });
    let steps = "step = [
        { at = '50ms', clock_step = { target = 'stepped', by = '-200ms' } },
        { at = '50ms', clock_rate = { target = 'fast', rate = '1.5' }, for = '100ms' },
        { at = '50ms', clock_step = { target = 'unread', by = '+1s' } },
    ]";
    assert_eq!(test.scenario(steps).run().idle, [2]);
}

/// How many of 30 equal datagrams arrive, if the fault lasts for 20 of them. Before, the client has held the link and used TCP.
fn received(fault: &str) -> usize {
    let test = drill(|sim| {
        sim.host("server", || async {
            let socket = UdpSocket::bind("0.0.0.0:1").await?;
            loop {
                socket.recv_from(&mut [0]).await?;
                tracing::info!("received");
            }
        });
        sim.client("client", async {
            turmoil::hold("client", "server");
            assert!(
                tokio::time::timeout(Duration::from_millis(10), TcpStream::connect("server:1"))
                    .await
                    .is_err()
            );
            turmoil::release("client", "server");

            let socket = UdpSocket::bind("0.0.0.0:1").await?;
            for _ in 0..30 {
                socket.send_to(&[0], "server:1").await?;
                sleep(10).await?;
            }
            Ok(())
        });
    });

    // The end of the first step would undo the client's hold.
    let steps = format!(
        "net.latency = '1ms'\nstep = [{{ at = '1ms', isolate = 'server', for = '1ms' }}, {{ at = '55ms', {fault}, for = '200ms' }}]"
    );
    test.scenario(&steps).run().story.iter().filter(|entry| entry.text == "INFO received").count()
}

#[test]
fn a_released_link_with_tcp_loses_datagrams() {
    assert_eq!(received("cut = { from = 'client', to = 'server' }"), 10);
    assert_eq!(received("cut = { from = 'server', to = 'client' }"), 30);
    assert_eq!(received("hold = { from = 'client', to = 'server' }"), 30);
    assert_eq!(received("link = { from = 'client', to = 'server', loss = '100%' }"), 10);
    assert!(
        (13..28)
            .contains(&received("link = { from = 'client', to = 'server', loss = '50%', latency = '35ms' }"))
    );
}

#[test]
fn random_drills_aim_at_log_events() {
    let test = drill(|sim| {
        let is_torn = std::rc::Rc::new(std::cell::Cell::new(false));
        sim.host("server", move || {
            let is_torn = is_torn.clone();
            async move {
                assert!(!is_torn.get(), "torn");
                sleep(rand::random_range(20_000..30_000)).await?;

                is_torn.set(true);
                tracing::info!("rewriting the index");
                sleep(100).await?;
                is_torn.set(false);
                pending().await
            }
        });
        sim.client("client", sleep(40_000));
    });

    let test = test.builder(|builder| builder.tick_duration(Duration::from_millis(100)));
    fails(&["torn"], || test.faults(&["kill"]).fuzz(0..10));
}
