//! Campaigns go through the situations that turmoil can express.

use firedrill_turmoil::{Drill, drill};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use turmoil::net::{TcpListener, TcpStream, UdpSocket};

use crate::common::{fails, failure, sleep};

const NET: &str = "net.latency = '2ms'";

/// The server tolerates lost datagrams, but not late ones.
fn expects_order() -> Drill {
    drill(|sim| {
        sim.host("server", || async {
            let socket = UdpSocket::bind("0.0.0.0:1").await?;
            let mut latest = [0];
            loop {
                let previous = latest;
                socket.recv_from(&mut latest).await?;
                assert!(latest > previous, "overtaken");
            }
        });
        sim.client("client", async {
            let socket = UdpSocket::bind("0.0.0.0:1").await?;
            for number in 1..100 {
                socket.send_to(&[number], "server:1").await?;
                sleep(3).await?;
            }
            Ok(())
        });
    })
}

#[tier::ci]
#[test]
fn one_round_reorders_messages_and_the_table_says_so() {
    let cells = [
        "reordered messages FAILED 1 of 1",
        "crash survived 1",
        "power loss survived 1",
        "lost request survived 1",
        "long partition survived 1",
    ];
    fails(&cells, || expects_order().scenario(NET).verbose().fuzz(4_711..4_734));
}

#[tier::ci]
#[test]
fn the_options_of_a_test_rule_situations_out() {
    let test = expects_order().scenario(NET).faults(&["kill", "link"]).without_power_loss();
    fails(&["crash survived 1", "power loss not tried", "lost request not tried"], || {
        test.verbose().fuzz(0..11)
    });
}

#[test]
fn a_campaign_that_fails_prints_only_the_totals_of_its_table() {
    let message = failure(|| expects_order().scenario(NET).faults(&["link"]).fuzz(0..11));
    assert!(
        message.contains("situations on server: ") && !message.contains("What the system survived"),
        "{message}"
    );
}

#[test]
fn reordering_delays_a_connection_and_keeps_its_bytes_in_order() {
    let test = drill(|sim| {
        sim.client("reader", async {
            let mut bytes = Vec::new();
            TcpListener::bind("0.0.0.0:1").await?.accept().await?.0.read_to_end(&mut bytes).await?;

            assert_eq!(bytes, Vec::from_iter(0..50));
            assert!(turmoil::elapsed().as_millis() > 15);
            Ok(())
        });
        sim.client("writer", async {
            let mut stream = TcpStream::connect("reader:1").await?;
            for byte in 0..50 {
                stream.write_u8(byte).await?;
            }
            Ok(())
        });
    });
    test.scenario(&format!("{NET}\nnet.reorder = '50%'")).run();
}
