//! One end of a connection, with the faults of its host.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use firedrill::scenario::Operation;
use firedrill_world::Rng;
use firedrill_world::quirks::split_point;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Sleep, sleep};

use crate::io::{Ailment, HostIo, ResetSignal};

/// The share of the calls that a fault strikes.
const STRUCK_PPM: u32 = 500_000;
/// How much later the rest of a split message arrives, at most. A reader that is cancelled meanwhile may lose the first part.
const GAP_MAX_MS: u64 = 20;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Side {
    Client,
    Server,
}

pub(super) struct Connection {
    /// `None` once a fault has reset it.
    stream: Option<turmoil::net::TcpStream>,
    /// `None` outside of a drill.
    host: Option<HostIo>,
    reset: Arc<ResetSignal>,
    side: Side,
    pub(super) local: SocketAddr,
    pub(super) peer: SocketAddr,
    /// Ends when the rest of a split message arrives.
    gap: Option<Pin<Box<Sleep>>>,
    is_shut_down: bool,
}

fn perhaps_split(available: usize, rng: &mut Rng) -> Option<usize> {
    (available >= 2 && rng.chance_ppm(STRUCK_PPM)).then(|| split_point(available, rng))
}

impl Connection {
    pub(super) fn new(stream: turmoil::net::TcpStream, side: Side) -> io::Result<Self> {
        let local = stream.local_addr()?;
        let peer = stream.peer_addr()?;
        let host = HostIo::current();
        let reset = host.as_ref().map(|host| host.add_connection(local, peer)).unwrap_or_default();

        let connection =
            Self { stream: Some(stream), host, reset, side, local, peer, gap: None, is_shut_down: false };
        connection.report(Operation::Connect);
        Ok(connection)
    }

    fn report(&self, operation: Operation) {
        let server = if self.side == Side::Server { self.local } else { self.peer };
        if let Some(host) = &self.host {
            host.report(operation, || server.port().to_string());
        }
    }

    fn poll_host(&self, context: &Context<'_>) -> Poll<()> {
        self.host.as_ref().map_or(Poll::Ready(()), |host| host.poll_ready(context))
    }

    /// The stream, once data may be taken from it.
    fn poll_readable(&mut self, context: &mut Context<'_>) -> Poll<io::Result<&mut turmoil::net::TcpStream>> {
        ready!(self.poll_host(context));
        self.reset.register_reader(context.waker());
        self.notice_reset();

        if let Some(gap) = &mut self.gap {
            ready!(gap.as_mut().poll(context));
            self.gap = None;
        }
        Poll::Ready(self.stream.as_mut().ok_or_else(|| ErrorKind::ConnectionReset.into()))
    }

    fn notice_reset(&mut self) {
        if self.reset.is_raised() {
            self.stream = None;
        }
    }

    fn writable_stream(&mut self) -> io::Result<&mut turmoil::net::TcpStream> {
        self.notice_reset();
        self.stream.as_mut().ok_or_else(|| ErrorKind::BrokenPipe.into())
    }

    pub(super) fn poll_peek(
        &mut self,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<usize>> {
        let stream = ready!(self.poll_readable(context))?;

        // turmoil would fill the whole buffer, and not only its rest.
        let mut rest = ReadBuf::new(buffer.initialize_unfilled());
        let count = ready!(stream.poll_peek(context, &mut rest))?;
        buffer.advance(count);
        Poll::Ready(Ok(count))
    }

    pub(super) fn poll_read(
        &mut self,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let is_ailing = |host: &&HostIo| host.has(Ailment::ShortReads) || host.has(Ailment::ResetsMidMessage);
        let ailing = self.host.as_ref().filter(is_ailing).cloned();
        let stream = ready!(self.poll_readable(context))?;
        let Some(host) = ailing else { return Pin::new(stream).poll_read(context, buffer) };

        let space = buffer.initialize_unfilled();
        let available = ready!(stream.poll_peek(context, &mut ReadBuf::new(space)))?;
        let before_reset = host.strike(Ailment::ResetsMidMessage, |rng| perhaps_split(available, rng));
        let before_gap = host.strike(Ailment::ShortReads, |rng| {
            Some((
                perhaps_split(available, rng).filter(|_| before_reset.is_none())?,
                rng.between(1, GAP_MAX_MS),
            ))
        });

        let count = before_reset.or(before_gap.map(|(count, _)| count)).unwrap_or(available);
        ready!(Pin::new(stream).poll_read(context, &mut ReadBuf::new(&mut space[..count])))?;
        buffer.advance(count);

        self.gap = before_gap.map(|(_, gap_ms)| Box::pin(sleep(Duration::from_millis(gap_ms))));
        if before_reset.is_some() {
            // turmoil resets a connection that is dropped with unread data.
            self.stream = None;
        }
        Poll::Ready(Ok(()))
    }

    pub(super) fn poll_writable(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_host(context));
        self.reset.register_writer(context.waker());
        pin!(self.writable_stream()?.writable()).poll(context)
    }

    pub(super) fn poll_write(&mut self, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        ready!(self.poll_writable(context))?;
        Poll::Ready(self.try_write(bytes))
    }

    pub(super) fn try_write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let shorten =
            |host: &HostIo| host.strike(Ailment::ShortWrites, |rng| perhaps_split(bytes.len(), rng));
        let count = self.host.as_ref().and_then(shorten).unwrap_or(bytes.len());

        let written = self.writable_stream()?.try_write(&bytes[..count])?;
        if written > 0 {
            self.report(if self.side == Side::Server { Operation::Answer } else { Operation::Send });
        }
        Ok(written)
    }

    pub(super) fn poll_shutdown(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_host(context));
        self.shut_down(context)
    }

    /// Unlike turmoil, Linux accepts a second shutdown.
    pub(super) fn shut_down(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if !self.is_shut_down {
            let stream = self.stream.as_mut().ok_or(ErrorKind::NotConnected)?;
            ready!(Pin::new(stream).poll_shutdown(context))?;
            self.is_shut_down = true;
        }
        Poll::Ready(Ok(()))
    }
}
