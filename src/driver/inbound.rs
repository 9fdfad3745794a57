//! The connections that peers have dialled: a task that accepts them, and one for each that reads its frames.
//!
//! Invariants: a peer has one connection, and no frame of an older one is handled after a frame of a newer one. Whatever a connection
//! sends, only that connection is closed.

use std::collections::VecDeque;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use firedrill_io::Listener;
use firedrill_machine::{HostIx, Instant, Rng};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::sync::{Notify, mpsc};
use tokio::task::JoinSet;
use tracing::{debug, warn};

use crate::clock::Clock;
use crate::config::Config;
use crate::wire::{self, FrameReader, HELLO_BYTES_MAX, Hello, Nonce};

/// How long a new connection may take for its hello.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);
/// How many connections may be waiting for their hello, beyond one for each peer. A further one closes the oldest, so that silent
/// connections cannot keep a peer out.
const ANONYMOUS_MAX: usize = 64;
/// An `accept` fails when the process is out of file descriptors, and would fail again at once.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);
/// The least room for one read.
const READ_BYTES: usize = 8 << 10;
/// Anyone who reaches the port can cause a warning, so there is at most one of a kind in this time.
const WARNING_PAUSE: Duration = Duration::from_secs(10);

/// The payload of a frame with a valid tag.
pub(crate) struct Frame {
    pub(crate) from: HostIx,
    pub(crate) payload: Vec<u8>,
    pub(crate) connection: Arc<Connection>,
}

/// What other tasks know of a connection.
#[derive(Default)]
pub(crate) struct Connection {
    /// Counts the accepted connections.
    number: u64,
    is_revoked: AtomicBool,
    revoked: Notify,
}

impl Connection {
    /// Closes the connection, and voids the frames of it that still wait for the machine.
    pub(crate) fn revoke(&self) {
        self.is_revoked.store(true, Ordering::SeqCst);
        self.revoked.notify_one();
    }

    pub(crate) fn is_revoked(&self) -> bool {
        self.is_revoked.load(Ordering::SeqCst)
    }
}

/// Limits how often one kind of warning is logged.
#[derive(Default)]
pub(crate) struct Throttle(Option<Instant>);

impl Throttle {
    pub(crate) fn admits(&mut self, now: Instant) -> bool {
        let is_due = self.0.is_none_or(|last| now.since(last) >= WARNING_PAUSE);
        if is_due {
            self.0 = Some(now);
        }
        is_due
    }
}

/// What the tasks of this module share.
pub(crate) struct Inbound {
    config: Arc<Config>,
    clock: Arc<dyn Clock>,
    frames: mpsc::Sender<Frame>,
    table: Mutex<Table>,
}

struct Table {
    /// The connections that have yet to send a hello, oldest first.
    anonymous: VecDeque<Arc<Connection>>,
    /// The newest connection of each peer.
    of_peers: Vec<Option<Arc<Connection>>>,
    warnings: Throttle,
}

impl Inbound {
    pub(crate) fn new(config: Arc<Config>, clock: Arc<dyn Clock>, frames: mpsc::Sender<Frame>) -> Arc<Self> {
        let table = Table {
            anonymous: VecDeque::new(),
            of_peers: vec![None; config.peers.len()],
            warnings: Throttle::default(),
        };
        Arc::new(Self { config, clock, frames, table: Mutex::new(table) })
    }

    fn lock(&self) -> MutexGuard<'_, Table> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Accepts connections until it is dropped, which closes them all.
    pub(crate) async fn accept<L>(self: Arc<Self>, mut listener: L, mut nonces: Rng)
    where
        L: Listener<Stream: AsyncRead + AsyncWrite + Unpin + Send + 'static>,
    {
        let mut readers = JoinSet::new();

        for number in 0..u64::MAX {
            let accepted = listener.accept().await;
            while let Some(ended) = readers.try_join_next() {
                ended.unwrap_or_else(resume_panic);
            }

            match accepted {
                Ok(stream) => {
                    let nonce = (u128::from(nonces.u64()) << 64 | u128::from(nonces.u64())).to_le_bytes();
                    readers.spawn(Arc::clone(&self).serve(stream, self.admit(number), nonce));
                }
                Err(error) => {
                    self.report(&error, "cannot accept a connection");
                    self.clock.sleep(ACCEPT_PAUSE).await;
                }
            }
        }
    }

    fn admit(&self, number: u64) -> Arc<Connection> {
        let connection = Arc::new(Connection { number, ..Connection::default() });
        let mut table = self.lock();

        table.anonymous.push_back(Arc::clone(&connection));
        if table.anonymous.len() > ANONYMOUS_MAX + self.config.peers.len()
            && let Some(oldest) = table.anonymous.pop_front()
        {
            oldest.revoke();
        }
        connection
    }

    async fn serve(
        self: Arc<Self>,
        stream: impl AsyncRead + AsyncWrite + Unpin,
        connection: Arc<Connection>,
        nonce: Nonce,
    ) {
        let ended = tokio::select! {
            biased;
            () = connection.revoked.notified() => Ok(()),
            ended = self.receive(stream, &connection, nonce) => ended,
        };
        self.lock().anonymous.retain(|other| other.number != connection.number);

        match ended {
            Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                self.report(&error, "closed an inbound connection")
            }
            Err(error) => debug!(%error, "an inbound connection has ended"),
            Ok(()) => {}
        }
    }

    async fn receive(
        &self,
        mut stream: impl AsyncRead + AsyncWrite + Unpin,
        connection: &Arc<Connection>,
        nonce: Nonce,
    ) -> io::Result<()> {
        let secret = self.config.secret.as_deref();
        let mut reader = FrameReader::new(secret, &nonce);

        let handshake = async {
            stream.write_all(&wire::challenge(secret.is_some(), &nonce)).await?;
            stream.flush().await?;
            read_frame(&mut stream, &mut reader, HELLO_BYTES_MAX).await
        };
        let hello = self.clock.timeout(HELLO_TIMEOUT, handshake).await.ok_or(io::ErrorKind::TimedOut)??;

        let from = self.identify(&Hello::parse(&hello).map_err(invalid)?)?;
        self.promote(from, connection);

        while !connection.is_revoked() {
            let payload = read_frame(&mut stream, &mut reader, self.config.frame_bytes_max).await?;

            // While the channel is full nothing is read, so TCP slows the peer down. Waiting senders are served in turn.
            if self.frames.send(Frame { from, payload, connection: Arc::clone(connection) }).await.is_err() {
                break;
            }
        }
        Ok(())
    }

    fn identify(&self, hello: &Hello<'_>) -> io::Result<HostIx> {
        let Hello { position, from, to } = *hello;
        if to != self.config.own_peer().name {
            return Err(invalid(format!(
                "{from:?} wants to reach {to:?} at this address; check its list of peers"
            )));
        }

        let position = position as usize;
        let is_known = self.config.peers.get(position).is_some_and(|peer| peer.name == from);
        if !is_known || position == self.config.own {
            return Err(invalid(format!(
                "{from:?} is not our peer at position {position}; list the peers in one order on all nodes"
            )));
        }
        Ok(HostIx(position))
    }

    /// Keeps the newer of a peer's two connections. A peer answers a challenge only on the connection that it dialled last, so the
    /// order of acceptance is its order too, even if the older hello arrives later.
    fn promote(&self, from: HostIx, connection: &Arc<Connection>) {
        let mut table = self.lock();
        table.anonymous.retain(|other| other.number != connection.number);

        let current = &mut table.of_peers[from.0];
        if current.as_ref().is_some_and(|other| other.number > connection.number) {
            connection.revoke();
        } else if let Some(older) = current.replace(Arc::clone(connection)) {
            older.revoke();
        }
    }

    fn report(&self, error: &io::Error, what: &str) {
        let now = self.clock.now().instant;
        if self.lock().warnings.admits(now) {
            warn!(%error, "{what}");
        } else {
            debug!(%error, "{what}");
        }
    }
}

async fn read_frame(
    stream: &mut (impl AsyncRead + Unpin),
    reader: &mut FrameReader,
    limit: usize,
) -> io::Result<Vec<u8>> {
    loop {
        if let Some(payload) = reader.next(limit).map_err(invalid)? {
            return Ok(payload);
        }

        let buffer = reader.buffer();
        buffer.reserve(READ_BYTES);
        if stream.read_buf(buffer).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
}

fn invalid(error: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}

/// tokio catches the panic of a task. A driver that went on without that task would only seem to work.
pub(crate) fn resume_panic(error: tokio::task::JoinError) {
    if let Ok(panic) = error.try_into_panic() {
        std::panic::resume_unwind(panic);
    }
}
