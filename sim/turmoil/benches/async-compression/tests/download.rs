//! A random campaign against a server that sends reports compressed with bzip2, and a client that downloads them.
//!
//! async-compression 0.4.32 has <https://github.com/Nullus157/async-compression/issues/411>: its decoder takes
//! a stream that ends early for a complete one. 0.4.33 has the fix.

use std::io;
use std::time::Duration;

use async_compression::tokio::bufread::BzDecoder;
use async_compression::tokio::write::BzEncoder;
use firedrill_turmoil::net::{TcpListener, TcpStream};
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::time::{sleep, timeout};

firedrill_turmoil::isolate!();

const PORT: u16 = 7000;
const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// A report depends only on its day, so that the client can check it and a crash loses nothing.
fn report(day: u32) -> String {
    (0..200).map(|item| format!("{day},{item},{}\n", day * item * 7919 % 10_007)).collect()
}

async fn serve() -> turmoil::Result {
    let listener = TcpListener::bind(("0.0.0.0", PORT)).await?;
    loop {
        let (stream, _) = listener.accept().await?;
        tokio::spawn(async move {
            if let Err(error) = send_report(stream).await {
                tracing::warn!(%error, "cannot send a report");
            }
        });
    }
}

async fn send_report(mut stream: TcpStream) -> io::Result<()> {
    let day = stream.read_u32().await?;

    let mut encoder = BzEncoder::new(stream);
    encoder.write_all(report(day).as_bytes()).await?;
    encoder.shutdown().await
}

/// The reply has no length of its own, because bzip2 marks the end of its data and has a checksum.
async fn download(day: u32) -> io::Result<String> {
    let mut stream = TcpStream::connect(("server", PORT)).await?;
    stream.write_u32(day).await?;

    let mut text = String::new();
    BzDecoder::new(BufReader::new(stream)).read_to_string(&mut text).await?;
    Ok(text)
}

async fn download_with_retries(day: u32) -> String {
    loop {
        match timeout(DOWNLOAD_TIMEOUT, download(day)).await {
            Ok(Ok(text)) => return text,
            Ok(Err(error)) => tracing::warn!(day, %error, "the download failed"),
            Err(_) => tracing::warn!(day, "the download timed out"),
        }
        sleep(RETRY_DELAY).await;
    }
}

async fn client() -> turmoil::Result {
    for day in 1..=10 {
        let text = download_with_retries(day).await;
        let expected = report(day);
        assert!(text == expected, "a download succeeded with {} of {} bytes", text.len(), expected.len());
    }
    Ok(())
}

#[test]
fn downloads_are_complete() {
    firedrill_turmoil::drill(|sim| {
        sim.host("server", serve);
        sim.client("client", client());
    })
    .fuzz(0..200);
}
