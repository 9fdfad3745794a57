//! A packet on a link, and its record.

use std::net::SocketAddr;

use firedrill_world::{Instant, Passage, Way};
use turmoil::{Protocol, Segment, SentRef};
use xxhash_rust::xxh3::xxh3_64;

use crate::trail::Trail;

/// What tells a packet from the others on its link: turmoil gives it no number.
pub(crate) type Identity = ((SocketAddr, SocketAddr), &'static str, u64);

pub(crate) struct Packet {
    pub(crate) identity: Identity,
    pub(crate) passage: Passage,
    /// 0 from the lower address to the higher one, 1 for the way back.
    pub(crate) direction: usize,
    pub(crate) delivery: Delivery,
    /// Whether a destructor sent it during a crash. Its place on the link then varies from run to run.
    pub(crate) is_from_crash: bool,
}

/// Who delivers a packet. turmoil forgets the arrival times of all packets when it holds a link.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Delivery {
    ByTurmoil,
    /// turmoil holds it, and we deliver it from this moment on.
    Due(Instant),
    /// It arrives in the next tick.
    Dispatched,
    /// turmoil holds it for good, since it cannot drop a single packet.
    Lost,
}

pub(crate) fn describe<'p>(packet: &'p SentRef<'_>) -> (Identity, &'p [u8]) {
    /// Enough to tell most datagrams apart. Taking one for another only moves an arrow on the page.
    const HEAD_BYTES: usize = 32;
    let (kind, number, bytes): (_, _, &[u8]) = match packet.protocol() {
        Protocol::Tcp(Segment::Syn(_)) => ("syn", 0, &[]),
        Protocol::Tcp(Segment::Data(seq, bytes)) => ("data", *seq, bytes),
        Protocol::Tcp(Segment::Fin(seq)) => ("fin", *seq, &[]),
        Protocol::Tcp(Segment::Rst) => ("rst", 0, &[]),
        Protocol::Udp(datagram) => {
            ("udp", xxh3_64(&datagram.0[..datagram.0.len().min(HEAD_BYTES)]), &datagram.0)
        }
    };
    ((packet.pair(), kind, number), bytes)
}

/// Records a packet that was just sent.
pub(crate) fn note(
    (ends, kind, seq): Identity,
    bytes: &[u8],
    (from, to): Way,
    at: Instant,
    names: &[String],
    trail: &mut Trail,
) {
    const SHOWN_BYTES: usize = 60;
    trail.stats.events += 1;
    trail.stats.bytes_sent += bytes.len() as u64;
    if !trail.is_kept() {
        return;
    }
    let bytes = if kind == "data" { trail.comparable(ends, seq, bytes) } else { bytes };
    trail.event(at, from, xxh3_64(kind.as_bytes()) ^ to.0 as u64, bytes, || {
        let shown = bytes[..bytes.len().min(SHOWN_BYTES)].escape_ascii();
        let shown = if bytes.is_empty() { String::new() } else { format!(" \"{shown}\"") };
        format!("{} sends {kind}{shown} to {}", names[from.0], names[to.0])
    });
}

pub(crate) const fn passage((from, to): Way, kind: &'static str, bytes: usize, sent: Instant) -> Passage {
    Passage {
        from,
        to,
        kind,
        bytes,
        sent,
        ended: sent,
        lost: false,
        held: false,
        copy: false,
        corrupted: false,
    }
}
