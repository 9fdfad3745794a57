//! One process of the Raft cluster: `node NAME DIRECTORY CLIENT_ADDRESS PEER...`.
//!
//! A client sends the line `write KEY VALUE` or `read KEY`, with numbers for both. Peers authenticate each other if `CLUSTER_SECRET` is set.

use std::error::Error;
use std::process::ExitCode;
use std::time::Duration;

use firedrill_driver::{Config, Driver, Environment, Handle};
use raft_registers::{Ask, Peer, Protobuf, Told};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

const USAGE: &str = "usage: node NAME DIRECTORY CLIENT_ADDRESS PEER..., where each PEER is NAME=HOST:PORT, and one is this node";
/// A request gets no response if one of its messages is lost.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
const LINE_BYTES_MAX: u64 = 256;

#[tokio::main]
async fn main() -> ExitCode {
    tracing_subscriber::fmt().with_writer(std::io::stderr).with_ansi(false).init();

    match run().await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            tracing::error!("{error}");
            ExitCode::FAILURE
        }
    }
}

async fn run() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [name, directory, client_address, peers @ ..] = &arguments[..] else { return Err(USAGE.into()) };

    let mut config = Config::new(name, peers)?;
    if let Some(secret) = std::env::var_os("CLUSTER_SECRET") {
        config = config.secret(secret.into_encoded_bytes());
    }
    let (driver, handle) =
        Driver::start(config, Environment::open(directory)?, Protobuf, |startup| Peer::new(startup, false))
            .await?;

    let bound = TcpListener::bind(client_address).await;
    let clients = bound.map_err(|error| format!("cannot listen for clients on {client_address}: {error}"))?;
    tokio::spawn(accept_clients(clients, handle.clone()));
    tokio::spawn(stop_on_signal(handle));

    if driver.run().await?.has_lost_a_write() {
        return Err("the disk has refused a write; free some space, and start this node again".into());
    }
    Ok(())
}

async fn stop_on_signal(node: Handle<Peer>) -> std::io::Result<()> {
    #[cfg(unix)]
    {
        let mut terminate = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate())?;
        tokio::select! {
            _ = terminate.recv() => {}
            interrupted = tokio::signal::ctrl_c() => interrupted?,
        }
    }
    #[cfg(not(unix))]
    tokio::signal::ctrl_c().await?;

    node.stop();
    Ok(())
}

async fn accept_clients(listener: TcpListener, node: Handle<Peer>) {
    loop {
        match listener.accept().await {
            Ok((stream, _)) => drop(tokio::spawn(serve_client(stream, node.clone()))),
            // The process may be out of file descriptors.
            Err(_) => tokio::time::sleep(Duration::from_millis(100)).await,
        }
    }
}

async fn serve_client(stream: TcpStream, node: Handle<Peer>) -> std::io::Result<()> {
    let mut stream = BufReader::new(stream);

    loop {
        let mut line = String::new();
        (&mut stream).take(LINE_BYTES_MAX).read_line(&mut line).await?;
        // A line without its end may have lost digits too.
        if !line.ends_with('\n') {
            return Ok(());
        }

        let answer = match parse(&line) {
            None => "error: expected `write KEY VALUE` or `read KEY`".to_owned(),
            Some(ask) => match tokio::time::timeout(REQUEST_TIMEOUT, node.request(ask)).await {
                Ok(Ok(Told::Written)) => "written".to_owned(),
                Ok(Ok(Told::Value(Some(value)))) => format!("value {value}"),
                Ok(Ok(Told::Value(None))) => "nothing".to_owned(),
                Ok(Ok(Told::NotLeader)) => "error: not the leader".to_owned(),
                Ok(Err(_)) | Err(_) => "error: no answer, so the outcome is unknown".to_owned(),
            },
        };
        stream.write_all(format!("{answer}\n").as_bytes()).await?;
    }
}

fn parse(line: &str) -> Option<Ask> {
    match line.split_whitespace().collect::<Vec<_>>()[..] {
        ["write", key, value] => Some(Ask::Write(key.parse().ok()?, value.parse().ok()?)),
        ["read", key] => Some(Ask::Read(key.parse().ok()?)),
        _ => None,
    }
}
