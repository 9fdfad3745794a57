//! The network as a driver sees it: listen, dial, and byte streams.
//!
//! Limited to what both a real and a simulated network can do.
//!
//! Absent: time limits, except for one that only a kernel can keep: how long written data may stay unacknowledged.

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};

/// For how long [`TokioNet`] lets written data stay unacknowledged, on Linux and Android.
pub const UNACKNOWLEDGED_MAX: Duration = Duration::from_secs(2);

/// A network to run a node on.
pub trait Net: Clone + Send + Sync + 'static {
    /// An established connection.
    type Stream: AsyncRead + AsyncWrite + Unpin + Send + 'static;
    /// Where connections arrive.
    type Listener: Listener<Stream = Self::Stream>;

    /// Listens on `addr`; port 0 takes any free port.
    ///
    /// # Errors
    /// The network's error, such as an address in use.
    fn bind(&self, addr: SocketAddr) -> impl Future<Output = io::Result<Self::Listener>> + Send;

    /// Connects to `addr`. Dropping the future cancels the attempt.
    ///
    /// # Errors
    /// The network's error, such as a refused connection.
    fn dial(&self, addr: SocketAddr) -> impl Future<Output = io::Result<Self::Stream>> + Send;

    /// Finds the addresses of a host name with a port. By default the network has no names, and finds only IP literals: a
    /// simulated one must not ask the machine's resolver.
    ///
    /// # Errors
    /// The network's error, such as an unknown name.
    fn look_up(&self, name: &str) -> impl Future<Output = io::Result<Vec<SocketAddr>>> + Send {
        let no_names = |_| io::Error::new(io::ErrorKind::Unsupported, "this network has no host names");
        std::future::ready(name.parse().map(|addr| vec![addr]).map_err(no_names))
    }
}

/// Where connections arrive.
pub trait Listener: Send + 'static {
    /// An established connection.
    type Stream;

    /// The bound address, with the port that was actually taken.
    ///
    /// # Errors
    /// The network's error.
    fn local_addr(&self) -> io::Result<SocketAddr>;

    /// Waits for the next connection.
    ///
    /// # Errors
    /// The network's error, such as too many open files. The listener stays usable.
    fn accept(&mut self) -> impl Future<Output = io::Result<Self::Stream>> + Send;
}

/// Real TCP, through tokio.
#[derive(Debug, Clone, Copy, Default)]
pub struct TokioNet;

impl Net for TokioNet {
    type Stream = TcpStream;
    type Listener = TcpListener;

    async fn bind(&self, addr: SocketAddr) -> io::Result<TcpListener> {
        TcpListener::bind(addr).await
    }

    async fn dial(&self, addr: SocketAddr) -> io::Result<TcpStream> {
        let stream = TcpStream::connect(addr).await?;
        // A frame is written completely and nothing follows it for a while, so waiting to fill a segment would only
        // delay it.
        stream.set_nodelay(true)?;
        limit_unacknowledged(&stream)?;
        Ok(stream)
    }

    async fn look_up(&self, name: &str) -> io::Result<Vec<SocketAddr>> {
        Ok(tokio::net::lookup_host(name).await?.collect())
    }
}

/// Breaks the connection if the peer's kernel has not acknowledged data for [`UNACKNOWLEDGED_MAX`].
///
/// We consider a write done once our own kernel has the bytes, so a driver's limit on writes takes effect only when
/// the send buffer is full: hundreds of pushes later. Until then, a connection that the peer has lost (half-open, in
/// one direction of the pair) would swallow every push, and the kernel alone would retransmit for a quarter of an hour
/// before it gave up. Where the option does not exist, the drivers still watch for full buffers.
#[cfg(any(target_os = "linux", target_os = "android"))]
fn limit_unacknowledged(stream: &TcpStream) -> io::Result<()> {
    socket2::SockRef::from(stream).set_tcp_user_timeout(Some(UNACKNOWLEDGED_MAX))
}

#[cfg(not(any(target_os = "linux", target_os = "android")))]
const fn limit_unacknowledged(_stream: &TcpStream) -> io::Result<()> {
    Ok(())
}

impl Listener for TcpListener {
    type Stream = TcpStream;

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Self::local_addr(self)
    }

    async fn accept(&mut self) -> io::Result<TcpStream> {
        let (stream, _) = Self::accept(self).await?;
        Ok(stream)
    }
}

#[cfg(all(test, any(target_os = "linux", target_os = "android")))]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_dialled_connection_breaks_when_nothing_is_acknowledged_for_the_write_timeout() {
        let listener = TokioNet.bind(SocketAddr::from(([127, 0, 0, 1], 0))).await.unwrap();
        let addr = Listener::local_addr(&listener).unwrap();
        let stream = TokioNet.dial(addr).await.unwrap();
        let limit = socket2::SockRef::from(&stream).tcp_user_timeout().unwrap();
        assert_eq!(limit, Some(UNACKNOWLEDGED_MAX));
    }
}
