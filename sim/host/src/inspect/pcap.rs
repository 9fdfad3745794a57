//! Packets as a capture in the pcapng format (draft-ietf-opsawg-pcapng). They get the IP, TCP and UDP headers that they would have.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use firedrill_world::Instant;
use zerocopy::IntoBytes as _;

use crate::net::packet::{Body, Flag, Hosts, Packet, Segment};

const TCP: u8 = 6;
const UDP: u8 = 17;
const FIN: u8 = 1;
const SYN: u8 = 2;
const RST: u8 = 4;
const PSH: u8 = 8;
const ACK: u8 = 16;
/// What fits into one IP packet behind its headers.
const PAYLOAD_MAX: usize = 65_480;
const WINDOW_SHIFT: u8 = 7;

fn block(kind: u32, body: &[u8]) -> Vec<u8> {
    let padding = &[0; 3][..body.len().next_multiple_of(4) - body.len()];
    let length = (body.len() + padding.len() + 12) as u32;
    [kind.as_bytes(), length.as_bytes(), body, padding, length.as_bytes()].concat()
}

/// A section with one interface of raw IP, and the names that Wireshark can show in place of addresses.
pub(super) fn header(hosts: Option<&Hosts>) -> Vec<u8> {
    const LINKTYPE_RAW: u32 = 101;
    let mut names = Vec::new();
    for (name, address) in hosts.into_iter().flat_map(Hosts::all) {
        names.extend(
            [[1, name.len() as u16 + 5].as_bytes(), &address.octets(), name.as_bytes(), &[0]].concat(),
        );
        names.resize(names.len().next_multiple_of(4), 0);
    }
    names.extend([0; 4]);
    let section = [0x1a2b_3c4d, 1, u32::MAX, u32::MAX];
    [block(0x0a0d_0d0a, section.as_bytes()), block(1, [LINKTYPE_RAW, 0].as_bytes()), block(4, &names)]
        .concat()
}

/// The directions of streams that have had their FIN, which takes a sequence number.
pub(super) type Finished = BTreeSet<(SocketAddr, SocketAddr, u32)>;

pub(super) fn blocks(packet: &Packet, at: Instant, finished: &mut Finished) -> Vec<u8> {
    let ports = [packet.from.port().to_be_bytes(), packet.to.port().to_be_bytes()].concat();
    let frames = match &packet.body {
        Body::Segment(segment) => {
            let [forth, back] = [(packet.from, packet.to), (packet.to, packet.from)]
                .map(|(from, to)| (from, to, segment.stream));
            // Linux would be in TIME-WAIT, and say nothing.
            if segment.flag == Flag::Reset && finished.contains(&forth) && finished.contains(&back) {
                return Vec::new();
            }
            let is_behind_fin = finished.contains(&forth) && segment.data.is_empty() && !segment.ends;
            finished.extend(segment.ends.then_some(forth));
            let segment = Segment { at: segment.at + u64::from(is_behind_fin), ..segment.clone() };
            tcp(&ports, &segment).into_iter().map(|bytes| ip(packet, TCP, bytes, 16)).collect()
        }
        Body::Datagram(data, _) => {
            vec![ip(
                packet,
                UDP,
                [&ports, &(data.len() as u16).wrapping_add(8).to_be_bytes()[..], &[0; 2], data].concat(),
                6,
            )]
        }
        Body::Refusal => Vec::new(),
    };
    let time = at.as_micros();
    let enhanced = |frame: Vec<u8>| {
        let head = [0, (time >> 32) as u32, time as u32, frame.len() as u32, frame.len() as u32];
        block(6, &[head.as_bytes(), &frame].concat())
    };
    frames.into_iter().flat_map(enhanced).collect()
}

fn tcp(ports: &[u8], Segment { stream, at, data, ends, has, takes, flag }: &Segment) -> Vec<Vec<u8>> {
    // Both ends count from the same number, and the SYN takes one.
    let number = |place: u64| stream.wrapping_mul(0x9e37_79b9).wrapping_add(place as u32).wrapping_add(1);
    let room = takes.saturating_sub(has.unwrap_or(0));
    let (flags, behind, options, window) = match flag {
        Flag::Open => (SYN, 1, &[1, 3, 3, WINDOW_SHIFT][..], room),
        // As a keepalive does, it asks with a number that was sent before.
        Flag::Probe => (0, 1, &[][..], room >> WINDOW_SHIFT),
        Flag::Reset => (RST, 0, &[][..], 0),
        Flag::None => (0, 0, &[][..], room >> WINDOW_SHIFT),
    };
    let piece = |offset: usize| {
        let payload = &data[offset..data.len().min(offset + PAYLOAD_MAX)];
        let is_last = offset + payload.len() == data.len();
        let more = [(has.is_some(), ACK), (!payload.is_empty(), PSH), (*ends && is_last, FIN)];
        let flags = more.iter().filter(|(is_set, _)| *is_set).fold(flags, |flags, (_, flag)| flags | flag);
        let numbers = [
            number(at + offset as u64).wrapping_sub(behind).to_be_bytes(),
            has.map_or(0, number).to_be_bytes(),
        ];
        let sizes = [(5 + options.len() as u8 / 4) << 4, flags];
        [
            ports,
            numbers.as_flattened(),
            &sizes,
            &(window.min(0xffff) as u16).to_be_bytes(),
            &[0; 4],
            options,
            payload,
        ]
        .concat()
    };
    (0..data.len().max(1)).step_by(PAYLOAD_MAX).map(piece).collect()
}

/// RFC 1071
fn checksum(bytes: &[u8]) -> [u8; 2] {
    let mut sum: u64 =
        bytes.chunks(2).map(|pair| u64::from(pair[0]) << 8 | u64::from(*pair.get(1).unwrap_or(&0))).sum();
    while sum > 0xffff {
        sum = (sum & 0xffff) + (sum >> 16);
    }
    (!(sum as u16)).to_be_bytes()
}

/// Puts an IP header before a segment or a datagram, and its checksum into it.
fn ip(packet: &Packet, protocol: u8, mut inner: Vec<u8>, checksum_at: usize) -> Vec<u8> {
    let length = inner.len() as u16;
    let v6 = |address| match address {
        IpAddr::V4(v4) => v4.to_ipv6_mapped().octets(),
        IpAddr::V6(v6) => v6.octets(),
    };
    let (header, addresses) = match (packet.from.ip().to_canonical(), packet.to.ip().to_canonical()) {
        (IpAddr::V4(from), IpAddr::V4(to)) => {
            let addresses = [from.octets(), to.octets()].concat();
            let mut header = [
                &[0x45, 0],
                &length.wrapping_add(20).to_be_bytes()[..],
                &[0, 0, 0x40, 0, 64, protocol, 0, 0],
                &addresses,
            ]
            .concat();
            let sum = checksum(&header);
            header[10..12].copy_from_slice(&sum);
            (header, addresses)
        }
        (from, to) => {
            let addresses = [v6(from), v6(to)].concat();
            ([&[0x60, 0, 0, 0], &length.to_be_bytes()[..], &[protocol, 64], &addresses].concat(), addresses)
        }
    };
    let sum = checksum(&[&addresses, &[0, protocol][..], &length.to_be_bytes(), &inner].concat());
    inner[checksum_at..checksum_at + 2].copy_from_slice(&sum);
    [header, inner].concat()
}
