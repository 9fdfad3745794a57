//! TCP streams that can have faults inside a message. Use them in place of `turmoil::net`:
//!
//! ```
//! use firedrill_turmoil::net::TcpStream; // instead of turmoil::net::TcpStream
//! use tokio::io::AsyncReadExt;
//!
//! async fn receive(stream: &mut TcpStream) -> std::io::Result<Vec<u8>> {
//!     let mut body = vec![0; stream.read_u8().await?.into()];
//!     // With `read`, a drill would soon deliver only a part of the body.
//!     stream.read_exact(&mut body).await?;
//!     Ok(body)
//! }
//! ```
//!
//! They wrap turmoil's, so they can talk to those, and behave like those outside of a drill.

mod connection;
mod stream;

use std::io;
use std::net::SocketAddr;

use turmoil::ToSocketAddrs;
pub use turmoil::net::{UdpSocket, lookup_host};

use self::connection::Side;
pub use self::stream::TcpStream;

/// The halves of a [`TcpStream`].
pub mod tcp {
    pub use super::stream::{OwnedReadHalf, OwnedWriteHalf, ReuniteError};
}

/// As [`turmoil::net::TcpListener`].
pub struct TcpListener(turmoil::net::TcpListener);

impl std::fmt::Debug for TcpListener {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("TcpListener").field(&self.local_addr()).finish()
    }
}

impl TcpListener {
    /// Listens on an address, which has to be unspecified or a loopback address.
    pub async fn bind<A: ToSocketAddrs>(address: A) -> io::Result<Self> {
        turmoil::net::TcpListener::bind(address).await.map(Self)
    }

    /// Waits for a connection, and returns it with the address of its peer.
    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        let (stream, peer) = self.0.accept().await?;
        Ok((TcpStream::new(stream, Side::Server)?, peer))
    }

    /// The address that it listens on.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }
}
