//! The driver's side of the network: it routes the machine's messages to outboxes, and decodes the frames that arrive.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use firedrill_io::Net;
use firedrill_machine::{HostIx, Instant, Machine, Seed, To};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tracing::{Instrument as _, error, warn};

use crate::clock::Clock;
use crate::codec::Codec;
use crate::config::Config;
use crate::inbound::{Frame, Inbound, Throttle, resume_panic};
use crate::outbound::{Link, Outbox};

/// How many frames wait for the machine before their connections are no longer read.
const FRAMES_WAITING: usize = 32;
/// How long a departing node tries to send its last messages.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) struct Peers {
    config: Arc<Config>,
    positions: BTreeMap<SocketAddr, usize>,
    /// By position. The node's own has no task, and is read here.
    outboxes: Vec<Arc<Outbox>>,
    frames: mpsc::Receiver<Frame>,
    /// Stands for the connection of the messages that the node sends to itself.
    own_connection: Arc<crate::inbound::Connection>,
    links: JoinSet<()>,
    acceptor: JoinSet<()>,
    send_warnings: Throttle,
    receive_warnings: Throttle,
}

impl Peers {
    pub(crate) fn start<N: Net>(
        config: Arc<Config>,
        net: &N,
        listener: N::Listener,
        clock: &Arc<dyn Clock>,
        nonces: &Seed,
    ) -> Self {
        let outboxes: Vec<_> =
            config.peers.iter().map(|_| Arc::new(Outbox::new(config.queue_bytes_max))).collect();

        let mut links = JoinSet::new();
        for peer in (0..outboxes.len()).filter(|peer| *peer != config.own) {
            let outbox = Arc::clone(&outboxes[peer]);
            let link = Link {
                net: net.clone(),
                clock: Arc::clone(clock),
                config: Arc::clone(&config),
                peer,
                outbox,
            };
            links.spawn(link.run().in_current_span());
        }

        let (sender, frames) = mpsc::channel(FRAMES_WAITING);
        let inbound = Inbound::new(Arc::clone(&config), Arc::clone(clock), sender);
        let mut acceptor = JoinSet::new();
        acceptor.spawn(inbound.accept(listener, nonces.rng()).in_current_span());

        Self {
            positions: config.hosts().into_iter().zip(0..).collect(),
            config,
            outboxes,
            frames,
            own_connection: Arc::default(),
            links,
            acceptor,
            send_warnings: Throttle::default(),
            receive_warnings: Throttle::default(),
        }
    }

    pub(crate) fn send<M: Machine + 'static>(
        &mut self,
        now: Instant,
        codec: &dyn Codec<M>,
        to: &To,
        message: &M::Message,
    ) {
        let limit = self.config.frame_bytes_max;
        let encoded = codec.encode_message(message).and_then(|bytes| {
            if bytes.len() > limit {
                return Err(format!("it has {} bytes, and `frame_bytes_max` is {limit}", bytes.len()).into());
            }
            Ok(bytes)
        });

        let bytes: Arc<[u8]> = match encoded {
            Ok(bytes) => bytes.into(),
            Err(error) => {
                if self.send_warnings.admits(now) {
                    error!(kind = M::frame_kind(message), %error, "dropped a message that cannot be sent");
                }
                return;
            }
        };

        match to {
            To::Back(source) => self.enqueue(now, source.host().0, bytes),
            To::One(address) => self.enqueue_at(now, *address, bytes),
            To::Many(addresses) => {
                addresses.iter().for_each(|address| self.enqueue_at(now, *address, Arc::clone(&bytes)))
            }
        }
    }

    fn enqueue_at(&mut self, now: Instant, address: SocketAddr, bytes: Arc<[u8]>) {
        if let Some(&peer) = self.positions.get(&address) {
            self.enqueue(now, peer, bytes);
        } else if self.send_warnings.admits(now) {
            warn!(%address, "dropped a message to an address that is not among the peers");
        }
    }

    fn enqueue(&mut self, now: Instant, peer: usize, bytes: Arc<[u8]>) {
        let Some(outbox) = self.outboxes.get(peer) else {
            if self.send_warnings.admits(now) {
                warn!(position = peer, "dropped a reply to a source that is not among the peers");
            }
            return;
        };

        if outbox.push(now, bytes) && self.send_warnings.admits(now) {
            warn!(peer = %self.config.peers[peer], "the queue is full; dropped its oldest messages");
        }
    }

    /// A message that the node has sent to itself.
    pub(crate) fn pop_own(&self) -> Option<Frame> {
        let payload = self.outboxes[self.config.own].pop()?.to_vec();
        Some(Frame { from: HostIx(self.config.own), payload, connection: Arc::clone(&self.own_connection) })
    }

    pub(crate) fn poll_frame(&mut self, context: &mut Context<'_>) -> Poll<Frame> {
        loop {
            let Some(frame) = ready!(self.frames.poll_recv(context)) else { return Poll::Pending };
            if !frame.connection.is_revoked() {
                return Poll::Ready(frame);
            }
        }
    }

    /// Closes the frame's connection if the codec refuses it.
    pub(crate) fn decode<M: Machine + 'static>(
        &mut self,
        now: Instant,
        codec: &dyn Codec<M>,
        frame: &Frame,
    ) -> Option<M::Message> {
        let error = match codec.decode_message(&frame.payload) {
            Ok(message) => return Some(message),
            Err(error) => error,
        };

        frame.connection.revoke();
        if self.receive_warnings.admits(now) {
            let peer = &self.config.peers[frame.from.0];
            warn!(%peer, %error, "closed a connection whose message cannot be decoded; the peer may run an incompatible version");
        }
        None
    }

    /// Passes on the panic of any task. They do not end otherwise while the driver runs.
    pub(crate) fn watch_tasks(&mut self, context: &mut Context<'_>) {
        for tasks in [&mut self.links, &mut self.acceptor] {
            if let Poll::Ready(Some(Err(error))) = tasks.poll_join_next(context) {
                resume_panic(error);
            }
        }
    }

    /// Stops listening, and gives the messages that are queued a moment to leave.
    pub(crate) async fn close(mut self, clock: &Arc<dyn Clock>) {
        self.acceptor.shutdown().await;
        self.outboxes.iter().for_each(|outbox| outbox.close());

        let flush = async {
            while let Some(ended) = self.links.join_next().await {
                ended.unwrap_or_else(resume_panic);
            }
        };
        clock.timeout(FLUSH_TIMEOUT, flush).await;
    }
}
