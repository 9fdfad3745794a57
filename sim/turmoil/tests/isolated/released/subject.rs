//! The test whose findings each release has recorded. They name its hosts, its assertion and this file, so keep those.

use std::io;
use std::time::Duration;

use firedrill_turmoil::fs::shim::tokio::fs;
use firedrill_turmoil::net::{TcpListener, TcpStream};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

const APPENDS: u64 = 20;

/// Appends a byte for each connection, and answers with the length of the journal.
async fn serve(syncs: bool) -> turmoil::Result {
    let mut journal = fs::OpenOptions::new().create(true).append(true).open("/journal").await?;
    fs::sync_dir("/").await?;
    let listener = TcpListener::bind("0.0.0.0:1").await?;

    loop {
        let (mut stream, _) = listener.accept().await?;
        journal.write_u8(1).await?;
        journal.flush().await?;
        if syncs {
            journal.sync_all().await?;
        }

        let length = journal.metadata().await?.len();
        let _client_may_be_gone = stream.write_u64(length).await;
    }
}

async fn append() -> io::Result<u64> {
    TcpStream::connect("server:1").await?.read_u64().await
}

/// The server has its bug only if `IS_DEFECTIVE` is set.
#[test]
fn journal() {
    let syncs = std::env::var_os("IS_DEFECTIVE").is_none();

    let drill = firedrill_turmoil::drill(move |sim| {
        sim.host("server", move || serve(syncs));
        sim.client("client", async {
            let mut acknowledged = 0;
            while acknowledged < APPENDS {
                if let Ok(Ok(length)) = timeout(Duration::from_secs(1), append()).await {
                    assert!(length > acknowledged, "an acknowledged append is lost");
                    acknowledged = length;
                }
                sleep(Duration::from_millis(50)).await;
            }
            Ok(())
        });
    });
    drill.run();
}
