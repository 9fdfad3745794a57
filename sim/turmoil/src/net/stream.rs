//! A stream and its halves. They share one [`Connection`], so that a reset closes both directions.

use std::fmt;
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use turmoil::ToSocketAddrs;

use super::connection::{Connection, Side};

/// As [`turmoil::net::TcpStream`].
#[derive(Debug)]
pub struct TcpStream {
    connection: Shared,
}

/// The half of a [`TcpStream`] that reads.
#[derive(Debug)]
pub struct OwnedReadHalf {
    connection: Shared,
}

/// The half of a [`TcpStream`] that writes. Dropping it shuts that direction down.
#[derive(Debug)]
pub struct OwnedWriteHalf {
    connection: Shared,
    is_reunited: bool,
}

/// Two halves that are not from the same stream.
#[derive(Debug)]
pub struct ReuniteError(pub OwnedReadHalf, pub OwnedWriteHalf);

#[derive(Clone)]
struct Shared(Arc<Mutex<Connection>>);

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Connection> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn peek(&self, buffer: &mut [u8]) -> io::Result<usize> {
        poll_fn(|context| self.lock().poll_peek(context, &mut ReadBuf::new(buffer))).await
    }
}

impl fmt::Debug for Shared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let connection = self.lock();
        write!(f, "{} -> {}", connection.local, connection.peer)
    }
}

impl TcpStream {
    pub(super) fn new(stream: turmoil::net::TcpStream, side: Side) -> io::Result<Self> {
        Ok(Self { connection: Shared(Arc::new(Mutex::new(Connection::new(stream, side)?))) })
    }

    /// Opens a connection to a host.
    pub async fn connect<A: ToSocketAddrs>(address: A) -> io::Result<Self> {
        Self::new(turmoil::net::TcpStream::connect(address).await?, Side::Client)
    }

    /// Has no effect, as in turmoil.
    pub const fn set_nodelay(&self, _nodelay: bool) -> io::Result<()> {
        Ok(())
    }

    /// Splits it into halves that different tasks can own.
    pub fn into_split(self) -> (OwnedReadHalf, OwnedWriteHalf) {
        let reader = OwnedReadHalf { connection: self.connection.clone() };
        (reader, OwnedWriteHalf { connection: self.connection, is_reunited: false })
    }
}

impl OwnedReadHalf {
    /// Joins the halves of one stream.
    pub fn reunite(self, mut other: OwnedWriteHalf) -> Result<TcpStream, ReuniteError> {
        if !Arc::ptr_eq(&self.connection.0, &other.connection.0) {
            return Err(ReuniteError(self, other));
        }

        other.is_reunited = true;
        Ok(TcpStream { connection: self.connection })
    }
}

impl OwnedWriteHalf {
    /// Joins the halves of one stream.
    pub fn reunite(self, other: OwnedReadHalf) -> Result<TcpStream, ReuniteError> {
        other.reunite(self)
    }
}

impl Drop for OwnedWriteHalf {
    fn drop(&mut self) {
        // The last half drops turmoil's stream, which closes itself.
        let has_reader = Arc::strong_count(&self.connection.0) > 1;
        if has_reader && !self.is_reunited && turmoil::in_simulation() {
            let _may_be_reset = self.connection.lock().shut_down(&mut Context::from_waker(Waker::noop()));
        }
    }
}

impl fmt::Display for ReuniteError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the halves are not from the same stream")
    }
}

impl std::error::Error for ReuniteError {}

macro_rules! with_addresses {
    ($($type:ty),*) => {$(
        impl $type {
            /// The address of this end.
            pub fn local_addr(&self) -> io::Result<SocketAddr> {
                Ok(self.connection.lock().local)
            }

            /// The address of the other end.
            pub fn peer_addr(&self) -> io::Result<SocketAddr> {
                Ok(self.connection.lock().peer)
            }
        }
    )*};
}

macro_rules! readers {
    ($($type:ty),*) => {$(
        impl $type {
            /// Waits for data, and copies it without taking it.
            pub async fn peek(&self, buffer: &mut [u8]) -> io::Result<usize> {
                self.connection.peek(buffer).await
            }

            /// The same as [`peek`](Self::peek), as a poll.
            pub fn poll_peek(&self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<usize>> {
                self.connection.lock().poll_peek(context, buffer)
            }
        }

        impl AsyncRead for $type {
            fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
                self.connection.lock().poll_read(context, buffer)
            }
        }
    )*};
}

macro_rules! writers {
    ($($type:ty),*) => {$(
        impl $type {
            /// Waits until the window has room for a write.
            pub async fn writable(&self) -> io::Result<()> {
                poll_fn(|context| self.connection.lock().poll_writable(context)).await
            }

            /// Writes without waiting, or fails with `WouldBlock`.
            pub fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
                self.connection.lock().try_write(bytes)
            }
        }

        impl AsyncWrite for $type {
            fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
                self.connection.lock().poll_write(context, bytes)
            }

            fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
                Poll::Ready(Ok(()))
            }

            fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
                self.connection.lock().poll_shutdown(context)
            }
        }
    )*};
}

with_addresses!(TcpStream, OwnedReadHalf, OwnedWriteHalf);
readers!(TcpStream, OwnedReadHalf);
writers!(TcpStream, OwnedWriteHalf);
