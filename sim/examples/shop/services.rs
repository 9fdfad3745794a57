//! A customer buys from a shop, which charges a bank. The code is the same on turmoil and on `Sim`; only `net` differs.

use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

use super::net::{TcpListener, TcpStream};

/// Asks the bank how many charges it has made.
const STATEMENT: u64 = u64::MAX;
/// A charge that the bank cannot tell from any other.
const NO_KEY: u64 = 0;

/// Sends a number and reads one back, again and again until that works.
async fn call(address: &str, request: u64) -> u64 {
    let attempt = async || {
        let mut stream = TcpStream::connect(address).await?;
        stream.write_u64(request).await?;
        stream.read_u64().await
    };
    loop {
        match timeout(Duration::from_secs(1), attempt()).await {
            Ok(Ok(response)) => return response,
            Ok(Err(error)) => tracing::warn!(%error, "retrying {address}"),
            Err(_) => tracing::warn!("{address} timed out, retrying"),
        }
        sleep(Duration::from_millis(100)).await;
    }
}

/// Answers the number that each connection sends.
async fn serve<F: Future<Output = u64> + Send>(
    answer: impl Fn(u64) -> F + Clone + Send + 'static,
) -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:9000").await?;
    loop {
        let (mut stream, answer) = (listener.accept().await?.0, answer.clone());
        tokio::spawn(async move {
            let request = stream.read_u64().await?;
            let response = answer(request).await;
            stream.write_u64(response).await
        });
    }
}

/// A mock that charges once for each idempotency key.
pub(super) async fn bank() -> io::Result<()> {
    let charges = Arc::new(Mutex::new(Vec::new()));
    serve(move |key| {
        let mut charges = charges.lock().unwrap_or_else(PoisonError::into_inner);
        if key == NO_KEY || key != STATEMENT && !charges.contains(&key) {
            charges.push(key);
            tracing::info!(key, "charged");
        }
        std::future::ready(charges.len() as u64)
    })
    .await
}

/// The defect: unless it `sends_keys`, a retry charges again.
pub(super) async fn shop(sends_keys: bool) -> io::Result<()> {
    serve(move |order| call("bank:9000", if sends_keys { order } else { NO_KEY })).await
}

pub(super) async fn customer() {
    // Until the servers listen.
    sleep(Duration::from_millis(50)).await;
    call("shop:9000", 17).await;
    assert_eq!(call("bank:9000", STATEMENT).await, 1, "one order is charged once");
}
