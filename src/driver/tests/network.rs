//! Messages, timers and requests.

use std::time::Duration;

use firedrill_driver::{Config, Driver, Environment, Error, Postcard, RequestError};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use crate::support::{Answer, Cluster, Command, Node, Puppet, soon};

const SECRET: &str = "0123456789abcdef";

/// Sends a message until it arrives, since a broken connection loses some.
async fn deliver(from: &Node, to: usize, receiver: &mut Node, message: &[u8]) {
    let send = async {
        loop {
            from.send(to, message).await;
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    let receive = async { while receiver.receive().await.1 != message {} };
    tokio::select! {
        () = send => {}
        () = receive => {}
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_arrive_in_order_with_their_sender() {
    let cluster = Cluster::new("order", 3);
    let mut receiver = cluster.start_with(0, cluster.config(0).secret(SECRET)).await;
    let sender = cluster.start_with(2, cluster.config(2).secret(SECRET)).await;

    let message = |number: u8| vec![number; usize::from(number) * 50];
    for number in 0..200 {
        sender.send(0, &message(number)).await;
    }
    for number in 0..200 {
        assert_eq!(receiver.receive().await, (2, message(number)));
    }

    receiver.send(0, b"to itself").await;
    assert_eq!(receiver.receive().await, (0, b"to itself".to_vec()));
}

#[tokio::test]
async fn a_peer_is_reached_by_its_host_name_and_again_after_its_restart() {
    let cluster = Cluster::new("restart", 2);
    let peers = [format!("n0=localhost:{}", cluster.address(0).port()), format!("n1={}", cluster.address(1))];
    let sender = cluster.start_with(1, Config::new("n1", peers).unwrap()).await;

    for round in [b"first", b"again"] {
        let mut receiver = cluster.start(0).await;
        deliver(&sender, 0, &mut receiver, round).await;
        receiver.crash().await;
    }
}

#[tokio::test]
async fn a_stop_sends_the_last_message_and_ends_the_requests() {
    let cluster = Cluster::new("stop", 2);
    let mut observer = cluster.start(0).await;
    let leaving = cluster.start(1).await;

    let handle = leaving.handle.clone();
    let (unanswered, _) =
        tokio::join!(biased; handle.request(Command::Sleep(Duration::from_secs(3_600))), leaving.stop());

    assert_eq!(unanswered, Err(RequestError::Unanswered));
    assert_eq!(handle.request(Command::Id).await, Err(RequestError::NotRunning));
    assert_eq!(observer.receive().await, (1, b"goodbye".to_vec()));
}

#[tokio::test]
async fn an_earlier_deadline_replaces_a_later_one() {
    let cluster = Cluster::new("timer", 1);
    let node = cluster.start(0).await;

    let forgotten = node.handle.request(Command::Sleep(Duration::from_secs(3_600)));
    assert!(tokio::time::timeout(Duration::from_millis(20), forgotten).await.is_err());
    assert_eq!(node.ask(Command::Sleep(Duration::from_millis(5))).await, Answer::Done);
}

#[tokio::test]
async fn garbage_and_silent_connections_cost_only_themselves() {
    let cluster = Cluster::new("garbage", 2);
    let mut receiver = cluster.start(0).await;
    let sender = cluster.start(1).await;
    deliver(&sender, 0, &mut receiver, b"before").await;

    let huge = [u32::MAX.to_le_bytes(), 0_u32.to_le_bytes()].concat();
    for garbage in [&b"GET / HTTP/1.1\r\n\r\n"[..], &huge] {
        let mut stranger = TcpStream::connect(cluster.address(0)).await.unwrap();
        stranger.write_all(garbage).await.unwrap();
        let _closed_or_reset = soon(stranger.read_to_end(&mut Vec::new())).await;
    }

    let mut silent = Vec::new();
    for _ in 0..100 {
        let mut stranger = TcpStream::connect(cluster.address(0)).await.unwrap();
        stranger.read_u8().await.unwrap();
        silent.push(stranger);
    }

    // Sent once, so its connection must have survived.
    sender.send(0, b"after").await;
    while receiver.receive().await.1 != b"after" {}

    sender.crash().await;
    deliver(&cluster.start(1).await, 0, &mut receiver, b"on a new connection").await;
}

#[tokio::test]
async fn nothing_arrives_with_a_wrong_secret_or_list_or_size() {
    let cluster = Cluster::new("refused", 5);
    let mut receiver = cluster.start_with(0, cluster.config(0).secret(SECRET).frame_bytes_max(100)).await;

    let swapped = [0, 3, 2, 1].map(|peer| format!("n{peer}={}", cluster.address(peer)));
    let refused = [
        cluster.start_with(1, cluster.config(1).secret("fedcba9876543210")).await,
        cluster.start_with(2, cluster.config(2)).await,
        cluster.start_with(3, Config::new("n3", swapped).unwrap().secret(SECRET)).await,
    ];
    for node in &refused {
        node.send(0, b"refused").await;
    }

    let accepted = cluster.start_with(4, cluster.config(4).secret(SECRET)).await;
    accepted.send(0, &[0; 101]).await;
    tokio::time::sleep(Duration::from_millis(200)).await;

    let send = async {
        loop {
            accepted.send(0, b"accepted").await;
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::select! {
        () = send => {}
        first = receiver.receive() => assert_eq!(first, (4, b"accepted".to_vec())),
    }
}

#[tokio::test]
async fn a_peer_that_does_not_read_stalls_nobody_and_keeps_the_newest_messages() {
    let cluster = Cluster::new("slow", 3);
    let small = cluster.config(0).frame_bytes_max(2_000).queue_bytes_max(10_000);
    let sender = cluster.start_with(0, small).await;
    let mut quick = cluster.start(1).await;

    // The port of node 2 takes connections into its backlog, and nobody accepts them.
    for number in 0..=255 {
        sender.send(2, &[number; 1_000]).await;
        sender.send(1, &[number]).await;
        assert_eq!(quick.receive().await, (0, vec![number]));
    }

    let mut slow = cluster.start(2).await;
    sender.send(2, &[255]).await;
    let (_, oldest) = slow.receive().await;
    assert!(oldest[0] >= 245, "{} was kept", oldest[0]);
}

#[tokio::test]
async fn each_start_on_the_real_environment_has_other_request_ids() {
    let cluster = Cluster::new("real", 1);
    let mut ids = Vec::new();

    for _ in 0..2 {
        let config = cluster.config(0).listen("127.0.0.1:0".parse().unwrap());
        let environment = Environment::open(cluster.directory(0)).unwrap();
        let (driver, handle) = Driver::start(config, environment, Postcard, Puppet::new).await.unwrap();
        assert!(matches!(Environment::open(cluster.directory(0)), Err(Error::Locked(_))));

        let running = tokio::spawn(driver.run());
        ids.push(handle.request(Command::Id).await.unwrap());
        handle.stop();
        running.await.unwrap().unwrap();
    }
    assert_ne!(ids[0], ids[1]);
}

#[tokio::test]
async fn a_wrong_configuration_is_explained() {
    for (peers, says) in [
        (&["127.0.0.1:1"][..], "has no name"),
        (&["a=localhost"], "has no port"),
        (&["a=localhost:0"], "a port from 1"),
        (&["a=x:1", "a=y:1"], "same name or address"),
        (&["a=x:1", "b=x:1"], "same name or address"),
        (&["b=x:1"], "not among its peers"),
    ] {
        let error = Config::new("a", peers).unwrap_err().to_string();
        assert!(error.contains(says), "{error}");
    }

    let cluster = Cluster::new("configuration", 1);
    for (config, says) in [
        (cluster.config(0).secret("short"), "at least 16"),
        (cluster.config(0).queue_bytes_max(1), "has to fit"),
        (cluster.config(0), "cannot listen"),
    ] {
        assert!(!format!("{config:?}").contains("short"));
        let environment = Environment::open(cluster.directory(0)).unwrap();
        let error = Driver::start(config, environment, Postcard, Puppet::new).await.unwrap_err().to_string();
        assert!(error.contains(says), "{error}");
    }
}
