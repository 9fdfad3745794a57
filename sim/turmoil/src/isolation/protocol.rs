//! The messages between a test, its fork servers and their runs. Each is a line of JSON.

use std::io::{self, BufRead, BufReader, ErrorKind, Write};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use firedrill::in_test::SentRecord;
use serde::{Deserialize, Serialize};

use crate::play::{Job, Played, Unfinished};
use crate::setup::Layout;
use crate::watch::Death;

/// Makes a process a fork server. It holds the id of the parent, so that it means nothing to further children.
pub(super) const SERVER_VAR: &str = "FIREDRILL_FORK_SERVER";
/// Waits are counted in these, and not read from a clock: the binary may have replaced that, or the machine may be suspended.
pub(super) const POLL_EVERY: Duration = Duration::from_millis(50);

#[derive(Serialize, Deserialize)]
pub(super) enum Request {
    /// Has a response.
    Fork(Box<Work>),
    /// The drill has returned this, or has panicked with this message. The server does the same, and goes on to the next drill.
    Finish(Result<Box<SentRecord>, String>),
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Work {
    /// `None` asks for the layout.
    pub(super) run: Option<Run>,
    pub(super) hang_timeout: Duration,
    /// Whether a run that hangs is asked for its stack, which is slow.
    pub(super) wants_stack: bool,
    pub(super) cut_off: Option<Death>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Run {
    /// As a file.
    pub(super) scenario: String,
    pub(super) roles: Vec<String>,
    pub(super) job: Job,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Response {
    Layout {
        layout: Result<Layout, String>,
        /// How much randomness the test had used when it reached the drill.
        words_drawn: u64,
    },
    Played(Box<Played>),
    Unfinished(Unfinished),
    Died(Death),
}

pub(super) fn is_server() -> bool {
    std::env::var(SERVER_VAR).is_ok_and(|id| id.parse() == Ok(std::os::unix::process::parent_id()))
}

pub(super) fn encode(message: &impl Serialize) -> Vec<u8> {
    let mut line = serde_json::to_vec(message).expect("no message has a map with other keys than strings");
    line.push(b'\n');
    line
}

pub(super) struct Channel(BufReader<UnixStream>);

impl Channel {
    pub(super) fn new(stream: UnixStream) -> io::Result<Self> {
        stream.set_read_timeout(Some(POLL_EVERY))?;
        Ok(Self(BufReader::new(stream)))
    }

    pub(super) fn send(&mut self, line: &[u8]) -> io::Result<()> {
        self.0.get_mut().write_all(line)
    }

    /// Waits for a line. `keeps_waiting` is asked at each [`POLL_EVERY`], and the result is `None` if it says no.
    pub(super) fn receive(&mut self, mut keeps_waiting: impl FnMut() -> bool) -> io::Result<Option<Vec<u8>>> {
        let mut line = Vec::new();
        loop {
            match self.0.read_until(b'\n', &mut line) {
                Ok(_) if line.ends_with(b"\n") => return Ok(Some(line)),
                Ok(_) => return Err(ErrorKind::UnexpectedEof.into()),
                Err(error) if error.kind() != ErrorKind::WouldBlock => return Err(error),
                Err(_) if keeps_waiting() => {}
                Err(_) => return Ok(None),
            }
        }
    }
}
