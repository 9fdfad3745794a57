//! The service's messages, and their transport: a line of JSON each way on a new TCP connection.

use std::io::{self, Cursor};

use openraft::EmptyNode;
use openraft::raft::{AppendEntriesRequest, InstallSnapshotRequest, VoteRequest};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use turmoil::net::TcpStream;

pub const NODES: [u64; 3] = [1, 2, 3];
pub const PORT: u16 = 9000;

openraft::declare_raft_types!(pub Types: D = Write, R = (), Node = EmptyNode);

pub type StorageResult<T> = Result<T, openraft::StorageError<u64>>;

/// `writer` and `sequence` identify a write, so that a retry takes effect only once.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Write {
    pub writer: u64,
    pub sequence: u64,
    pub key: u64,
    pub value: u64,
}

#[derive(Serialize, Deserialize)]
pub enum Request {
    Append(AppendEntriesRequest<Types>),
    Snapshot(InstallSnapshotRequest<Types>),
    Vote(VoteRequest<u64>),
    Write(Write),
    Read { key: u64 },
    Status,
}

/// A node's progress, as log indexes.
#[derive(Debug, Serialize, Deserialize)]
pub struct Status {
    pub applied: Option<u64>,
    pub last: Option<u64>,
    pub purged: Option<u64>,
    /// On a leader, the followers for which it knows no matching log entry.
    pub unmatched: Option<Vec<u64>>,
}

pub fn host_name(id: u64) -> String {
    format!("node{id}")
}

pub async fn call<T: DeserializeOwned>(node: u64, request: &Request) -> io::Result<T> {
    let mut stream = TcpStream::connect((host_name(node), PORT)).await?;
    send(&mut stream, request).await?;
    receive(&mut stream).await
}

pub async fn send(stream: &mut TcpStream, message: impl Serialize) -> io::Result<()> {
    let mut line = serde_json::to_vec(&message)?;
    line.push(b'\n');
    stream.write_all(&line).await
}

pub async fn receive<T: DeserializeOwned>(stream: &mut TcpStream) -> io::Result<T> {
    let mut line = String::new();
    BufReader::new(stream).read_line(&mut line).await?;
    Ok(serde_json::from_str(&line)?)
}
