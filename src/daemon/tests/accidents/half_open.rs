//! A server that loses a session without a word, as after a power loss, while a start or a command waits for its answer.

use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::process::Stdio;
use std::time::Duration;

use super::{Node, fund, stop};
use crate::support::{Backend, eventually};

/// Passes a client's bytes on until they contain `statement`. Then it ends the session, and leaves the client waiting.
fn relay(mut client: TcpStream, mut server: TcpStream, statement: &str) -> io::Result<()> {
    let mut buffer = vec![0; 1 << 16];
    loop {
        let length = client.read(&mut buffer)?;
        if length == 0 || String::from_utf8_lossy(&buffer[..length]).contains(statement) {
            break;
        }
        server.write_all(&buffer[..length])?;
    }

    server.shutdown(Shutdown::Both)?;
    io::copy(&mut client, &mut io::sink()).map(drop)
}

/// The same node behind a proxy that loses each session at `statement`.
fn behind_proxy(node: &Node, statement: &'static str) -> Node {
    let server = node.url.split(['@', '/']).nth(3).unwrap().to_owned();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let separator = if node.url.contains('?') { '&' } else { '?' };
    let url = node.url.replace(&server, &listener.local_addr().unwrap().to_string());

    std::thread::spawn(move || {
        for client in listener.incoming().map(Result::unwrap) {
            let server = TcpStream::connect(&server).unwrap();
            let (mut from, mut to) = (server.try_clone().unwrap(), client.try_clone().unwrap());
            std::thread::spawn(move || io::copy(&mut from, &mut to));
            std::thread::spawn(move || relay(client, server, statement));
        }
    });
    Node { url: format!("{url}{separator}sslmode=disable"), ..node.clone() }
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_start_or_a_command_ends_when_the_server_has_lost_its_session() {
    let cases = [
        ("--log=error", "HAVING count(*) = 3"),
        ("--log=error", "INSERT INTO opened"),
        ("--log=error", "pg_advisory_xact_lock"),
        ("--log=error", "FROM spine"),
        ("--repair", "pg_stat_clear_snapshot"),
        ("--verify", "FROM accounts"),
    ];

    let mut processes = Vec::new();
    for (index, (flag, statement)) in cases.into_iter().enumerate() {
        let node = Node::on(Backend::Postgres, &format!("half_open_{index}")).await;
        let node = node.with("ISSUANCE__ENABLED", "true").with("ISSUANCE__ISSUER", "a");
        let daemon = node.start();
        eventually("it is ready", || (daemon.get("/health/ready").status == 200).then_some(()));
        assert_eq!(fund(&daemon, "wallet:ann"), "posted");
        stop(daemon);

        let mut command = behind_proxy(&node, statement).command();
        processes.push((statement, command.arg(flag).stderr(Stdio::piped()).spawn().unwrap()));
    }

    for (statement, mut process) in processes {
        let status = eventually(statement, || process.try_wait().unwrap());
        let message = io::read_to_string(process.stderr.take().unwrap()).unwrap();
        assert!(
            !status.success() && message.contains("lost this process's session"),
            "{statement}: {message}"
        );
    }
}

#[tier::needs(postgres)]
#[tokio::test]
async fn a_start_waits_for_a_slow_migration_of_another_node() {
    let node = Node::on(Backend::Postgres, "half_open_slow").await;
    let mut other = node.backdoor().await;
    other.write("SELECT pg_advisory_lock(hashtextextended('firedrill ledger', 0))").await;

    let release = async {
        // Longer than the interval at which the waiting node looks for its session.
        tokio::time::sleep(Duration::from_secs(7)).await;
        drop(other);
    };
    let (ledger, ()) = tokio::join!(node.ledger(), release);
    ledger.tick().await.unwrap();
}
