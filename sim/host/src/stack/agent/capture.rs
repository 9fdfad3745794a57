//! Reassembles the HTTP requests that a command sends to one service, and their answers.

use std::collections::BTreeMap;
use std::net::IpAddr;

use crate::net::packet::{Body, Packet, Segment};
use crate::workloads::http::{Request, Response};
use crate::workloads::io::Captured;

/// A direction of a connection that carries more than this is cut.
const STREAM_BYTES_MAX: usize = 64 << 20;

pub(super) struct Capture {
    servers: Vec<IpAddr>,
    /// By the client's port and the number of the stream.
    connections: BTreeMap<(u16, u32), Streams>,
    segments: usize,
}

#[derive(Default)]
struct Streams {
    port: u16,
    sent: Vec<u8>,
    received: Vec<u8>,
    /// For each offset of `sent` at which a segment began, how many segments all connections had sent by then.
    order: BTreeMap<usize, usize>,
}

/// Segments may be repeated, or overtake each other.
fn insert(stream: &mut Vec<u8>, segment: &Segment) {
    let start = segment.at as usize;
    let end = start + segment.data.len();
    if end <= STREAM_BYTES_MAX {
        stream.resize(stream.len().max(end), 0);
        stream[start..end].copy_from_slice(&segment.data);
    }
}

impl Capture {
    pub(super) const fn new(servers: Vec<IpAddr>) -> Self {
        Self { servers, connections: BTreeMap::new(), segments: 0 }
    }

    /// Takes a packet in either direction.
    pub(super) fn note(&mut self, packet: &Packet) {
        let Body::Segment(segment) = &packet.body else { return };
        if segment.data.is_empty() {
            return;
        }

        if self.servers.contains(&packet.to.ip().to_canonical()) {
            let streams = self.connections.entry((packet.from.port(), segment.stream)).or_default();
            streams.port = packet.to.port();
            streams.order.entry(segment.at as usize).or_insert(self.segments);
            insert(&mut streams.sent, segment);
            self.segments += 1;
        } else if let Some(streams) = self.connections.get_mut(&(packet.to.port(), segment.stream)) {
            insert(&mut streams.received, segment);
        }
    }

    /// The requests, in the order in which they were sent.
    pub(super) fn finish(self) -> Vec<Captured> {
        let mut all = Vec::new();
        for Streams { port, sent, received, order } in self.connections.into_values() {
            let mut sent_bytes = 0;
            let mut received_bytes = 0;

            while let Some((request, request_length)) = Request::parse(&sent[sent_bytes..]) {
                let answer = Response::parse(&received[received_bytes..], request.method == "HEAD", true);
                let (response, response_length) = answer.unwrap_or_default();

                let position = order.range(..=sent_bytes).next_back().map(|(_, position)| *position);
                all.push((position, Captured { port, request, response }));
                sent_bytes += request_length;
                received_bytes += response_length;
            }
        }

        all.sort_by_key(|(position, _)| *position);
        all.into_iter().map(|(_, captured)| captured).collect()
    }
}
