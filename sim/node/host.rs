//! The network, the clocks and the disk of a turmoil host, as a node uses them.

use std::cell::Cell;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use firedrill_core::issuance::machine::Recovered;
use firedrill_core::issuance::writer::{Batch, Written};
use firedrill_core::time::{Instant, Now, WallTime, micros};
use firedrill_runtime::{Clock, Listener, MemoryStore, Net, Store, StoreError, StoreFuture};
use tokio::runtime::Handle;
use tokio::time::sleep;
use turmoil::net::{TcpListener, TcpStream};

/// A write waits this long before and after its commit, so that a kill can strike on either side.
const HALF_A_WRITE: Duration = Duration::from_millis(5);

#[derive(Clone, Copy)]
pub(crate) struct TurmoilNet;

pub(crate) struct TurmoilListener(TcpListener);

impl Net for TurmoilNet {
    type Stream = TcpStream;
    type Listener = TurmoilListener;

    async fn bind(&self, addr: SocketAddr) -> io::Result<TurmoilListener> {
        TcpListener::bind(addr).await.map(TurmoilListener)
    }

    async fn dial(&self, addr: SocketAddr) -> io::Result<TcpStream> {
        TcpStream::connect(addr).await
    }

    async fn look_up(&self, name: &str) -> io::Result<Vec<SocketAddr>> {
        Ok(turmoil::net::lookup_host(name).await?.collect())
    }
}

impl Listener for TurmoilListener {
    type Stream = TcpStream;

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }

    async fn accept(&mut self) -> io::Result<TcpStream> {
        Ok(self.0.accept().await?.0)
    }
}

/// The clocks of the host that made this value.
pub(crate) struct HostClock {
    runtime: Handle,
    origin: tokio::time::Instant,
    last: Cell<Now>,
}

impl HostClock {
    pub(crate) fn new() -> Self {
        let now = Now { instant: Instant::from_micros(0), wall: wall_clock() };
        Self { runtime: Handle::current(), origin: tokio::time::Instant::now(), last: Cell::new(now) }
    }
}

impl Clock for HostClock {
    fn now(&self) -> Now {
        if Handle::try_current().is_ok_and(|current| current.id() == self.runtime.id()) {
            self.last.set(Now {
                instant: Instant::from_micros(micros(self.origin.elapsed())),
                wall: wall_clock(),
            });
            return self.last.get();
        }

        // An invariant or another host uses the node's handle, and must not lend it its own wall clock.
        let _entered = self.runtime.enter();
        let instant = Instant::from_micros(micros(self.origin.elapsed()));
        let last = self.last.get();
        Now { instant, wall: last.wall.offset_micros(micros(instant.since(last.instant)).cast_signed()) }
    }
}

/// The wall clock of the running host, with the steps and the drift of the drill.
pub(crate) fn wall_clock() -> WallTime {
    let since_epoch =
        firedrill_turmoil::host_wall_clock().expect("a node is opened inside a host or a client");
    WallTime::from_unix_micros(micros(since_epoch).cast_signed())
}

#[derive(Clone, Default)]
pub(crate) struct Disk(MemoryStore);

impl Store for Disk {
    fn load(&mut self) -> StoreFuture<'_, Result<Recovered, StoreError>> {
        self.0.load()
    }

    fn persist(&mut self, batch: Batch) -> StoreFuture<'_, Written> {
        Box::pin(async {
            sleep(HALF_A_WRITE).await;
            let written = self.0.persist(batch).await;
            sleep(HALF_A_WRITE).await;
            written
        })
    }
}
