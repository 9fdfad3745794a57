//! Stands between an accepted connection and its server, as a provider's load balancer does. It terminates TLS for an outside
//! service, and can answer a request in the server's place.
//!
//! Invariant: the server and the [tap](super::tap) see only plaintext, and the stream sees only what is on the wire.

use std::collections::VecDeque;

use firedrill_world::Instant;
use rustix::io::Errno;

use super::packet::Segment;
use super::tcp::{BUFFER, Stream};
use crate::tls::{self, Acceptor, Session};

/// The ports of HTTPS and SMTPS. A mail server speaks first, so the client's first byte would come too late to decide.
const TLS_PORTS: [u16; 2] = [443, 465];

enum Layer {
    /// The client's first byte decides.
    Undecided(Acceptor),
    Plain,
    Tls(Box<Session>),
}

/// How the stream ends once all output has been sent. `Close` overrides `ShutDown`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Closing {
    ShutDown,
    Close,
}

pub(super) struct Gateway {
    layer: Layer,
    /// The plaintext that the server has yet to read.
    incoming: VecDeque<u8>,
    /// The bytes for the wire that the stream has had no room for.
    outgoing: Vec<u8>,
    closing: Option<Closing>,
    /// Whether the server has lost the connection. It reads the end of the stream, and its writes go nowhere.
    is_detached: bool,
    /// How many bytes have been queued for the wire.
    pub(super) sent: u64,
    /// Why TLS has failed, until the network collects the failure.
    pub(super) failure: Option<tls::Failure>,
}

impl Gateway {
    pub(super) const fn plain(sent: u64) -> Self {
        Self {
            layer: Layer::Plain,
            incoming: VecDeque::new(),
            outgoing: Vec::new(),
            closing: None,
            is_detached: false,
            sent,
            failure: None,
        }
    }

    pub(super) fn of_outside_service(acceptor: &Acceptor, stream: &Stream, port: u16) -> Self {
        let layer = if TLS_PORTS.contains(&port) {
            Layer::Tls(Box::new(acceptor.accept(stream.id().into())))
        } else {
            Layer::Undecided(acceptor.clone())
        };
        Self { layer, ..Self::plain(0) }
    }

    /// Comes after each change of the stream. Returns the plaintext that has arrived for the server.
    pub(super) fn pump(&mut self, stream: &mut Stream, now: Instant, out: &mut Vec<Segment>) -> Vec<u8> {
        let mut plaintext = Vec::new();

        // A server that does not read has to stop the client, as it would without a gateway.
        if stream.unread() > 0 && self.incoming.len() < BUFFER {
            let mut arrived = vec![0; stream.unread()];
            stream.read(&mut arrived, false, out).expect("the stream has these bytes");
            if !self.is_detached {
                self.decode(arrived, stream.id(), &mut plaintext);
            }
        }
        self.incoming.extend(&plaintext);

        if !self.outgoing.is_empty() {
            let taken = if stream.has_failed() {
                self.outgoing.len()
            } else {
                stream.write(now, &self.outgoing, out).unwrap_or(0)
            };
            self.outgoing.drain(..taken);
        }

        // The rest of a request would reset a stream that is closed, and the client would never read the reply.
        match self.closing {
            _ if !self.outgoing.is_empty() || stream.is_closed() => {}
            Some(Closing::Close) if !self.is_detached || stream.has_ended() || !stream.is_open() => {
                stream.close(now, out)
            }
            Some(_) => stream.shut_down(now, out),
            None => {}
        }
        plaintext
    }

    /// Turns bytes from the wire into plaintext.
    fn decode(&mut self, arrived: Vec<u8>, stream: u32, plaintext: &mut Vec<u8>) {
        if let Layer::Undecided(acceptor) = &self.layer {
            let is_tls = arrived[0] == tls::FIRST_BYTE;
            self.layer =
                if is_tls { Layer::Tls(Box::new(acceptor.accept(stream.into()))) } else { Layer::Plain };
        }
        let Layer::Tls(session) = &mut self.layer else {
            *plaintext = arrived;
            return;
        };

        let result = session.decrypt(&arrived, plaintext);
        self.collect_output();
        if let Err(failure) = result {
            plaintext.clear();
            self.failure = Some(failure);
            self.detach();
        }
    }

    fn collect_output(&mut self) {
        if let Layer::Tls(session) = &mut self.layer {
            let before = self.outgoing.len();
            session.take_output(&mut self.outgoing);
            self.sent += (self.outgoing.len() - before) as u64;
        }
    }

    /// Queues plaintext for the wire. If the server speaks first on an undecided connection, that connection is plain.
    fn encode(&mut self, plaintext: &[u8]) {
        if let Layer::Tls(session) = &mut self.layer {
            session.encrypt(plaintext);
            self.collect_output();
        } else {
            self.layer = Layer::Plain;
            self.outgoing.extend(plaintext);
            self.sent += plaintext.len() as u64;
        }
    }

    /// Sends a reply in the server's place, and ends the connection.
    pub(super) fn answer(&mut self, reply: &[u8]) {
        self.encode(reply);
        self.detach();
    }

    pub(super) fn detach(&mut self) {
        self.is_detached = true;
        self.discard_incoming();
        self.close_after_output(Closing::ShutDown);
    }

    pub(super) const fn is_detached(&self) -> bool {
        self.is_detached
    }

    pub(super) fn discard_incoming(&mut self) {
        self.incoming.clear();
    }

    /// The first call also queues the `close_notify` of a TLS session.
    pub(super) fn close_after_output(&mut self, closing: Closing) {
        if let (None, Layer::Tls(session)) = (self.closing, &mut self.layer) {
            session.send_close_notify();
            self.collect_output();
        }
        self.closing = self.closing.max(Some(closing));
    }

    pub(super) fn unread(&self) -> usize {
        self.incoming.len()
    }

    /// Whether the server gets no more bytes, although the stream may be open.
    pub(super) fn has_ended(&self) -> bool {
        self.is_detached || matches!(&self.layer, Layer::Tls(session) if session.has_ended())
    }

    /// What the server reads. `None` if only the stream can say why there is nothing.
    pub(super) fn read(&mut self, room: usize, peeks: bool) -> Option<Vec<u8>> {
        if self.incoming.is_empty() && !self.has_ended() {
            return None;
        }

        let count = room.min(self.incoming.len());
        Some(if peeks {
            self.incoming.iter().take(count).copied().collect()
        } else {
            self.incoming.drain(..count).collect()
        })
    }

    /// Takes what the server writes, as far as there is room.
    pub(super) fn write(&mut self, stream: &mut Stream, data: &[u8]) -> Result<usize, Errno> {
        if self.is_detached {
            return Ok(data.len());
        }
        if stream.has_failed() || self.closing.is_some() {
            return Err(stream.take_error().unwrap_or(Errno::PIPE));
        }
        if !self.outgoing.is_empty() {
            return Err(Errno::AGAIN);
        }

        let taken = data.len().min(BUFFER);
        self.encode(&data[..taken]);
        Ok(taken)
    }
}
