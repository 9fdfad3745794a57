//! The messages to one peer: a bounded queue, and a task that dials and writes.
//!
//! Invariants: the machine never waits for a peer. A message is written at most once, in the order of the queue.

use std::collections::VecDeque;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use firedrill_io::Net;
use firedrill_machine::{HostIx, Instant, Source};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::sync::Notify;
use tracing::{debug, info, warn};

use crate::clock::Clock;
use crate::config::Config;
use crate::wire::{self, CHALLENGE_BYTES, FrameWriter, Hello};

/// Linux sends the first SYN again after a second, and this leaves time for the answer.
const DIAL_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a peer may take for its challenge, or leave our send buffer full.
const PEER_TIMEOUT: Duration = Duration::from_secs(5);
/// The first pause before a peer is dialled again. It doubles with each failure.
const BACKOFF_MIN: Duration = Duration::from_millis(10);
/// The longest such pause, within which a returning peer is dialled again.
const BACKOFF_MAX: Duration = Duration::from_millis(250);
/// How long a message outlives failed dials. That covers nodes which start together, and spares a returning one a backlog.
const UNREACHABLE_AGE_MAX: Duration = Duration::from_secs(1);
/// Small messages are written together, up to about this size.
const WRITE_BYTES: usize = 64 << 10;
/// What a queued message costs beside its bytes. Otherwise empty messages would have no bound.
const OVERHEAD_BYTES: usize = 64;

/// The encoded messages that wait for one peer.
pub(crate) struct Outbox {
    queue: Mutex<Queue>,
    changed: Notify,
    bytes_max: usize,
}

#[derive(Default)]
struct Queue {
    /// Each with the time at which the machine sent it.
    messages: VecDeque<(Instant, Arc<[u8]>)>,
    bytes: usize,
    is_closed: bool,
}

impl Queue {
    fn pop(&mut self) -> Option<Arc<[u8]>> {
        let (_, message) = self.messages.pop_front()?;
        self.bytes -= message.len() + OVERHEAD_BYTES;
        Some(message)
    }
}

impl Outbox {
    pub(crate) fn new(bytes_max: usize) -> Self {
        Self { queue: Mutex::default(), changed: Notify::new(), bytes_max }
    }

    fn lock(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether older messages were dropped to make room.
    pub(crate) fn push(&self, now: Instant, message: Arc<[u8]>) -> bool {
        let cost = message.len() + OVERHEAD_BYTES;
        let mut queue = self.lock();
        debug_assert!(!queue.is_closed, "the link may have ended, and would never send the message");

        let mut has_dropped = false;
        while queue.bytes + cost > self.bytes_max && queue.pop().is_some() {
            has_dropped = true;
        }
        queue.bytes += cost;
        queue.messages.push_back((now, message));
        drop(queue);

        self.changed.notify_one();
        has_dropped
    }

    pub(crate) fn pop(&self) -> Option<Arc<[u8]>> {
        self.lock().pop()
    }

    /// Announces that no further message comes. The task ends once it has written the queued ones, or cannot reach the peer.
    pub(crate) fn close(&self) {
        self.lock().is_closed = true;
        self.changed.notify_one();
    }

    /// Waits for a message. Returns false if none will come.
    async fn has_message(&self) -> bool {
        loop {
            {
                let queue = self.lock();
                if !queue.messages.is_empty() || queue.is_closed {
                    return !queue.messages.is_empty();
                }
            }
            self.changed.notified().await;
        }
    }

    /// After a failed dial, drops the messages that are too old, or all of them if the outbox is closed.
    fn expire(&self, now: Instant) {
        let mut queue = self.lock();
        while let Some((sent, _)) = queue.messages.front()
            && (queue.is_closed || now.since(*sent) > UNREACHABLE_AGE_MAX)
        {
            queue.pop();
        }
    }
}

/// The task that serves one outbox.
pub(crate) struct Link<N> {
    pub(crate) net: N,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) config: Arc<Config>,
    /// The position of the peer.
    pub(crate) peer: usize,
    pub(crate) outbox: Arc<Outbox>,
}

impl<N: Net> Link<N> {
    pub(crate) async fn run(self) {
        let peer = &self.config.peers[self.peer];
        let mut backoff = BACKOFF_MIN;

        while self.outbox.has_message().await {
            // Only the first of a series of failures is worth a warning.
            let is_first_attempt = backoff == BACKOFF_MIN;

            let error = match self.connect().await {
                Ok((stream, writer)) => {
                    if is_first_attempt {
                        info!(%peer, "connected");
                    }

                    let since = self.clock.now().instant;
                    let Err(error) = self.send_all(stream, writer).await else { return };

                    // A peer that refuses our hello closes each connection at once, and must not be dialled in a tight loop.
                    if self.clock.now().instant.since(since) > UNREACHABLE_AGE_MAX {
                        backoff = BACKOFF_MIN;
                    }
                    error
                }
                Err(error) => {
                    self.outbox.expire(self.clock.now().instant);
                    error
                }
            };

            if backoff == BACKOFF_MIN {
                warn!(%peer, %error, "no connection; messages to this peer may be lost");
            } else {
                debug!(%peer, %error, "still no connection");
            }
            self.clock.sleep(backoff).await;
            backoff = BACKOFF_MAX.min(backoff * 2);
        }
    }

    async fn connect(&self) -> io::Result<(N::Stream, FrameWriter)> {
        let mut stream = self.dial().await?;

        let mut challenge = [0; CHALLENGE_BYTES];
        self.within(PEER_TIMEOUT, stream.read_exact(&mut challenge)).await?;

        let secret = self.config.secret.as_deref();
        let nonce = wire::parse_challenge(&challenge, secret.is_some()).map_err(io::Error::other)?;
        Ok((stream, FrameWriter::new(secret, &nonce)))
    }

    async fn dial(&self) -> io::Result<N::Stream> {
        let name = &self.config.peers[self.peer].address;
        let addresses = self.within(PEER_TIMEOUT, self.net.look_up(name)).await?;

        let mut last_error = io::Error::new(io::ErrorKind::NotFound, "the host name has no address");
        for address in addresses {
            match self.within(DIAL_TIMEOUT, self.net.dial(address)).await {
                Ok(stream) => return Ok(stream),
                Err(error) => last_error = error,
            }
        }
        Err(last_error)
    }

    /// Writes the hello, and then messages until the outbox is closed and empty.
    async fn send_all(&self, mut stream: N::Stream, mut writer: FrameWriter) -> io::Result<()> {
        let hello = Hello {
            position: Source::of(HostIx(self.config.own)).0,
            from: &self.config.own_peer().name,
            to: &self.config.peers[self.peer].name,
        };
        let mut bytes = Vec::new();
        writer.append(&hello.encode(), &mut bytes);

        loop {
            while bytes.len() < WRITE_BYTES
                && let Some(message) = self.outbox.pop()
            {
                writer.append(&message, &mut bytes);
            }
            self.write(&mut stream, &bytes).await?;
            bytes.clear();

            // The peer sends nothing after its challenge, so a read completes only when the connection ends.
            let mut unexpected = [0];
            tokio::select! {
                biased;
                read = stream.read(&mut unexpected) => {
                    read?;
                    return Err(io::Error::new(io::ErrorKind::ConnectionAborted, "the peer closed the connection; if it still runs, its log says why"));
                }
                has_message = self.outbox.has_message() => {
                    if !has_message {
                        return stream.shutdown().await;
                    }
                }
            }
        }
    }

    /// The timeout applies to each call, so that a large frame can take its time on a slow link.
    async fn write(&self, stream: &mut N::Stream, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            let written = self.within(PEER_TIMEOUT, stream.write(bytes)).await?;
            if written == 0 {
                return Err(io::ErrorKind::WriteZero.into());
            }
            bytes = &bytes[written..];
        }
        self.within(PEER_TIMEOUT, stream.flush()).await
    }

    async fn within<T>(&self, limit: Duration, call: impl Future<Output = io::Result<T>>) -> io::Result<T> {
        self.clock.timeout(limit, call).await.ok_or(io::ErrorKind::TimedOut)?
    }
}
