//! The settings of one node.

use std::fmt;
use std::net::{Ipv6Addr, SocketAddr};

use crate::error::Error;

/// Names are stored with a length of one byte.
pub(crate) const NAME_BYTES_MAX: usize = 255;
/// A shorter secret could be guessed from one recorded frame.
const SECRET_BYTES_MIN: usize = 16;
/// The most that `frame_bytes_max` may be. The length of a frame is sent in 32 bits.
const FRAME_BYTES_LIMIT: usize = 1 << 30;

/// The name of a node, its peers and its limits.
#[derive(Clone)]
pub struct Config {
    /// The position of this node in `peers`.
    pub(crate) own: usize,
    pub(crate) peers: Vec<Peer>,
    pub(crate) listen: Option<SocketAddr>,
    pub(crate) secret: Option<Vec<u8>>,
    pub(crate) frame_bytes_max: usize,
    pub(crate) queue_bytes_max: usize,
}

#[derive(Debug, Clone)]
pub(crate) struct Peer {
    pub(crate) name: String,
    /// An IP address or a host name, with a port.
    pub(crate) address: String,
}

impl Config {
    /// The node `name` in a cluster of `peers`, which include it. Each peer is written as `NAME=HOST:PORT`.
    ///
    /// The position of a peer is its [`HostIx`](firedrill_machine::HostIx), so all nodes must list the peers in the same order. New
    /// ones can be added at the end.
    ///
    /// A host name is resolved for each connection. The machine knows such a peer by a fixed placeholder from `2001:db8::/32`.
    ///
    /// # Errors
    ///
    /// [`Error::Config`] if a peer is malformed or listed twice, or if `name` is not among them.
    pub fn new(name: &str, peers: impl IntoIterator<Item: AsRef<str>>) -> Result<Self, Error> {
        let mut parsed: Vec<Peer> = Vec::new();
        for text in peers {
            let peer = Peer::parse(text.as_ref())?;
            if let Some(other) =
                parsed.iter().find(|other| other.name == peer.name || other.address == peer.address)
            {
                return Err(Error::Config(format!(
                    "the peers `{other}` and `{peer}` have the same name or address; list each node once"
                )));
            }
            parsed.push(peer);
        }

        let Some(own) = parsed.iter().position(|peer| peer.name == name) else {
            return Err(Error::Config(format!(
                "the node `{name}` is not among its peers; list every node of the cluster, this one too, as NAME=HOST:PORT"
            )));
        };
        Ok(Self {
            own,
            peers: parsed,
            listen: None,
            secret: None,
            frame_bytes_max: 4 << 20,
            queue_bytes_max: 16 << 20,
        })
    }

    /// Listens on this address instead of the node's own among the peers, for example on `0.0.0.0:7000` in a container.
    #[must_use]
    pub fn listen(self, address: SocketAddr) -> Self {
        Self { listen: Some(address), ..self }
    }

    /// Authenticates every frame with HMAC-SHA256. All nodes need the same secret, of at least 16 random bytes.
    ///
    /// [The front page](crate#security) says what this does not protect.
    #[must_use]
    pub fn secret(self, secret: impl Into<Vec<u8>>) -> Self {
        Self { secret: Some(secret.into()), ..self }
    }

    /// Limits the encoded size of a message, by default to 4 MiB. Use the same limit on all nodes.
    ///
    /// The driver drops a larger message of its own machine, and closes a connection that announces one.
    #[must_use]
    pub fn frame_bytes_max(self, bytes: usize) -> Self {
        Self { frame_bytes_max: bytes, ..self }
    }

    /// Limits the messages that wait for one peer, by default to 16 MiB. Beyond that, the oldest are dropped.
    #[must_use]
    pub fn queue_bytes_max(self, bytes: usize) -> Self {
        Self { queue_bytes_max: bytes, ..self }
    }

    /// The largest message that is sent or accepted.
    #[doc(hidden)]
    pub const fn frame_limit(&self) -> usize {
        self.frame_bytes_max
    }

    /// Raises the limits for a codec that appends so many bytes to each message.
    #[doc(hidden)]
    #[must_use]
    pub fn with_room_for(self, bytes: usize) -> Self {
        // A limit that is too high has to be refused as the user wrote it.
        if self.validate().is_err() {
            return self;
        }

        let frame_bytes_max = (self.frame_bytes_max + bytes).min(FRAME_BYTES_LIMIT);
        let queue_bytes_max = self.queue_bytes_max.max(frame_bytes_max);
        Self { frame_bytes_max, queue_bytes_max, ..self }
    }

    pub(crate) fn own_peer(&self) -> &Peer {
        &self.peers[self.own]
    }

    /// The addresses by which the machine knows the peers.
    pub(crate) fn hosts(&self) -> Vec<SocketAddr> {
        const DOCUMENTATION_PREFIX: u128 = 0x2001_0db8 << 96;

        let placeholder = |index| SocketAddr::from((Ipv6Addr::from_bits(DOCUMENTATION_PREFIX + index), 0));
        (0..)
            .zip(&self.peers)
            .map(|(index, peer)| peer.address.parse().unwrap_or(placeholder(index)))
            .collect()
    }

    pub(crate) fn validate(&self) -> Result<(), Error> {
        if let Some(secret) = &self.secret
            && secret.len() < SECRET_BYTES_MIN
        {
            return Err(Error::Config(format!(
                "the secret has {} bytes, and needs at least {SECRET_BYTES_MIN}; `openssl rand -hex 32` prints a good one",
                secret.len()
            )));
        }

        let most = self.queue_bytes_max.min(FRAME_BYTES_LIMIT);
        if self.frame_bytes_max > most {
            return Err(Error::Config(format!(
                "`frame_bytes_max` is {}, but a message has to fit in `queue_bytes_max` ({}) and in 1 GiB; change one of the two",
                self.frame_bytes_max, self.queue_bytes_max
            )));
        }
        Ok(())
    }
}

impl fmt::Debug for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Config")
            .field("name", &self.own_peer().name)
            .field("peers", &self.peers)
            .field("listen", &self.listen)
            .field("has_secret", &self.secret.is_some())
            .field("frame_bytes_max", &self.frame_bytes_max)
            .field("queue_bytes_max", &self.queue_bytes_max)
            .finish()
    }
}

impl Peer {
    fn parse(text: &str) -> Result<Self, Error> {
        let invalid = |why: &str| {
            Error::Config(format!("the peer `{text}` {why}; write NAME=HOST:PORT, as in a=10.0.0.1:7000"))
        };

        let (name, address) = text.split_once('=').ok_or_else(|| invalid("has no name"))?;
        let name = name.trim();
        if name.is_empty() || name.len() > NAME_BYTES_MAX {
            return Err(invalid("needs a name of 1 to 255 bytes"));
        }

        let address = address.trim();
        let (host, port) = address.rsplit_once(':').ok_or_else(|| invalid("has no port"))?;
        if host.is_empty() || !matches!(port.parse::<u16>(), Ok(1..)) {
            return Err(invalid("needs a host, and a port from 1 to 65535"));
        }
        Ok(Self { name: name.to_owned(), address: address.to_owned() })
    }
}

impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.name, self.address)
    }
}
