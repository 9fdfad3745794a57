//! A client that reads and writes at random, and records what it is told.

use std::time::Duration;

use firedrill_turmoil::{History, Op, Reply, Rng};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};
use turmoil::Result;
use turmoil::net::TcpStream;

use super::protocol::{Bug, PORT, Request, SERVERS};

const OPERATIONS: u64 = 14;
const TIMEOUT: Duration = Duration::from_millis(400);
const BACKOFF: Duration = Duration::from_millis(50);

pub(super) async fn run(client: u64, mut rng: Rng, history: History, bug: Option<Bug>) -> Result {
    let mut server = 0;
    let mut number = 0;

    // The first client only reads.
    for _ in 0..OPERATIONS {
        let key = rng.between(0, 1);
        if client > 0 && rng.chance_ppm(500_000) {
            number += 1;
            let value = client * 1_000 + number;
            let write = history.invoke(Op::Write { key, value });
            ask(&mut server, Request::Write { key, value, client, number }, bug).await;
            write.complete(Reply::Done);
        } else {
            let read = history.invoke(Op::Read { key });
            read.complete(Reply::Value(ask(&mut server, Request::Read { key }, bug).await));
        }

        sleep(Duration::from_millis(rng.between(0, 800))).await;
    }
    Ok(())
}

/// Tries one server after another until one answers.
async fn ask(server: &mut usize, request: Request, bug: Option<Bug>) -> Option<u64> {
    let patience = if bug == Some(Bug::HalfOpenConnection) { Duration::MAX } else { TIMEOUT };

    loop {
        if let Ok(Ok(value)) = timeout(patience, ask_once(*server, request)).await {
            return value;
        }
        *server = (*server + 1) % SERVERS.len();
        sleep(BACKOFF).await;
    }
}

async fn ask_once(server: usize, request: Request) -> Result<Option<u64>> {
    let mut stream = TcpStream::connect((SERVERS[server], PORT)).await?;
    stream.write_all((serde_json::to_string(&request)? + "\n").as_bytes()).await?;

    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).await?;
    Ok(serde_json::from_slice(&answer)?)
}
