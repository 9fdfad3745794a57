//! HTTP on turmoil's sockets.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use turmoil::net::{TcpListener, TcpStream};

const TIMEOUT: Duration = Duration::from_secs(2);

pub struct Listener(pub TcpListener);

impl axum::serve::Listener for Listener {
    type Io = TcpStream;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (TcpStream, SocketAddr) {
        self.0.accept().await.expect("turmoil has no limit of file descriptors")
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }
}

/// Sends a request such as `POST /visits`, and follows redirects. `None` means that its outcome is unknown.
pub async fn attempt(host: &str, request: &str, body: &Value) -> Option<Value> {
    let mut address = SocketAddr::new(turmoil::lookup(host), 80);

    loop {
        let answer = tokio::time::timeout(TIMEOUT, exchange(address, request, body)).await.ok()?.ok()?;
        let (head, body) = answer.split_once("\r\n\r\n")?;

        match head.split(' ').nth(1)? {
            "200" => return serde_json::from_str(body).ok(),
            "307" => address = head.split_once("location: http://")?.1.split('/').next()?.parse().ok()?,
            "503" => return None,
            status => panic!("{request} is answered with {status}: {body}"),
        }
    }
}

async fn exchange(address: SocketAddr, request: &str, body: &Value) -> io::Result<String> {
    let body = body.to_string();
    let head =
        format!("{request} HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: {}", body.len());

    let mut stream = TcpStream::connect(address).await?;
    stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes()).await?;

    let mut answer = String::new();
    stream.read_to_string(&mut answer).await?;
    Ok(answer)
}
