//! The network that the driver of one host is given: turmoil's sockets, timed by [the model](crate::tcp).

use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, Waker, ready};

use firedrill_driver::{Listener, Net};
use firedrill_world::{Duration, HostIx, Way};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, ReadBuf};
use tokio::task::coop::unconstrained;
use turmoil::net::{TcpListener, TcpStream};

use crate::tcp::Socket;
use crate::world::SharedWorld;

/// How long Linux waits before it first retransmits a SYN.
const SYN_RETRANSMISSION_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Clone)]
pub(crate) struct SimulatedNet {
    pub(crate) world: SharedWorld,
    pub(crate) host: HostIx,
    /// Where each host listens.
    pub(crate) addresses: Arc<[SocketAddr]>,
}

pub(crate) struct SimulatedListener {
    net: SimulatedNet,
    inner: TcpListener,
}

pub(crate) struct Stream {
    socket: OpenSocket,
    inner: TcpStream,
}

/// Closes its end of the model's connection when it is dropped.
struct OpenSocket {
    world: SharedWorld,
    socket: Socket,
    way: Way,
}

impl Net for SimulatedNet {
    type Stream = Stream;
    type Listener = SimulatedListener;

    async fn bind(&self, _: SocketAddr) -> io::Result<SimulatedListener> {
        let inner = TcpListener::bind((Ipv4Addr::UNSPECIFIED, self.addresses[self.host.0].port())).await?;
        self.world.lock().hosts[self.host.0].is_listening = true;
        Ok(SimulatedListener { net: self.clone(), inner })
    }

    async fn dial(&self, address: SocketAddr) -> io::Result<Stream> {
        let peer =
            self.addresses.iter().position(|other| *other == address).ok_or(ErrorKind::HostUnreachable)?;
        let way = (self.host, HostIx(peer));
        self.handshake(way).await?;

        let socket = {
            let mut world = self.world.lock();
            world.needs_step = true;
            OpenSocket { world: self.world.clone(), socket: world.tcp.connect(way), way }
        };
        Ok(Stream { inner: TcpStream::connect(address).await?, socket })
    }
}

impl SimulatedNet {
    /// Never ends while the peer is unreachable. The driver has its own timeout.
    async fn handshake(&self, (from, to): Way) -> io::Result<()> {
        loop {
            if self.send_packet((from, to)).await {
                let is_listening = self.world.lock().hosts[to.0].is_listening;
                if self.send_packet((to, from)).await {
                    return if is_listening { Ok(()) } else { Err(ErrorKind::ConnectionRefused.into()) };
                }
            }
            self.world.sleep(self.host, SYN_RETRANSMISSION_TIMEOUT).await;
        }
    }

    /// Sends one packet of a handshake, waits for its latency, and returns whether it has arrived.
    async fn send_packet(&self, way: Way) -> bool {
        let (due, _) = self.world.lock().transmit(way, None);
        self.world.clone().sleep_until(self.host, move |_| due).await;
        self.world.lock().delivers(way)
    }
}

impl Listener for SimulatedListener {
    type Stream = Stream;

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.net.addresses[self.net.host.0])
    }

    async fn accept(&mut self) -> io::Result<Stream> {
        let SimulatedNet { world, host, addresses } = &self.net;

        // turmoil wakes this task itself, also in a process that is paused.
        let mut accept = pin!(self.inner.accept());
        let (inner, origin) = poll_fn(|context| {
            ready!(world.lock().poll_running(*host, context));
            accept.as_mut().poll(context)
        })
        .await?;

        let peer = addresses.iter().position(|address| address.ip() == origin.ip()).expect("only hosts dial");
        let mut locked = world.lock();
        let dialler = locked
            .tcp
            .backlog
            .remove(&(HostIx(peer), *host))
            .expect("turmoil skips a dial that was cancelled");
        locked.needs_step = true;

        Ok(Stream {
            socket: OpenSocket { world: world.clone(), socket: dialler.peer(), way: (*host, HostIx(peer)) },
            inner,
        })
    }
}

impl Drop for SimulatedListener {
    fn drop(&mut self) {
        let mut world = self.net.world.lock();
        world.hosts[self.net.host.0].is_listening = false;

        // turmoil refuses the dials in its backlog.
        world.needs_step = true;
    }
}

impl Drop for OpenSocket {
    fn drop(&mut self) {
        let mut world = self.world.lock();

        // The dial has ended before the peer accepted it.
        if world.tcp.backlog.get(&self.way) == Some(&self.socket) {
            world.tcp.backlog.remove(&self.way);
            world.abandon(self.socket);
        }
        world.close(self.socket);
    }
}

impl AsyncRead for Stream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let OpenSocket { world, socket, .. } = &self.socket;
        let count = ready!(world.lock().poll_read(*socket, buffer.remaining(), context))?;

        // turmoil already has these bytes, so one poll reads them. tokio's cooperative budget must not make that poll yield.
        let read = unconstrained(self.inner.read_exact(buffer.initialize_unfilled_to(count)));
        let read = pin!(read).poll(&mut Context::from_waker(Waker::noop()));
        assert!(
            matches!(read, Poll::Ready(Ok(_))),
            "turmoil delivers bytes by the next step, and the model later: {read:?}"
        );

        buffer.advance(count);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Stream {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        if bytes.is_empty() {
            return Poll::Ready(Ok(0));
        }
        let OpenSocket { world, socket, .. } = &self.socket;
        let accepted = ready!(world.lock().poll_write(*socket, bytes.len(), context))?;

        let bytes = &bytes[..accepted.bytes];
        let corrupted = accepted.corruption.map(|draw| with_flipped_bit(bytes, draw));

        // turmoil fails only if the peer has closed, of which this host must not learn before the model says so.
        let _ = self.inner.try_write(corrupted.as_deref().unwrap_or(bytes));
        Poll::Ready(Ok(accepted.bytes))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    /// The driver drops a stream right after this, which sends the FIN.
    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

fn with_flipped_bit(bytes: &[u8], draw: u64) -> Vec<u8> {
    let bit = usize::try_from(draw % (bytes.len() as u64 * 8)).expect("the bytes are in memory");
    let mut altered = bytes.to_vec();
    altered[bit / 8] ^= 1 << (bit % 8);
    altered
}
