//! The name server of every node, at the address of Docker's. It knows the names of the drill, and denies all others.
//!
//! Absent: TCP, which no answer of one record needs.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

pub(crate) const SERVER: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(127, 0, 0, 11)), 53);

// From RFC 1035.
const HEADER_BYTES: usize = 12;
const LABEL_BYTES_MAX: u8 = 63;
const TYPE_A: u16 = 1;
const TYPE_PTR: u16 = 12;
const CLASS_IN: u16 = 1;
const RESPONSE: u16 = 0x8000;
const RECURSION_DESIRED: u16 = 0x100;
const RECURSION_AVAILABLE: u16 = 0x80;
const NAME_ERROR: u16 = 3;
/// A compressed name that points to the question.
const QUESTION_NAME: u16 = 0xc000 | HEADER_BYTES as u16;
const TTL_SECONDS: u16 = 600;
/// A name that fails over has a short TTL, or no correct client could follow it.
const FAILOVER_TTL_SECONDS: u16 = 5;

struct Question<'q> {
    name: String,
    kind: u16,
    bytes: &'q [u8],
}

impl<'q> Question<'q> {
    fn parse(section: &'q [u8]) -> Option<Self> {
        let mut labels = Vec::new();
        let mut rest = section;
        while let (length @ 1..=LABEL_BYTES_MAX, after) = rest.split_first()? {
            let (label, after) = after.split_at_checked(usize::from(*length))?;
            labels.push(String::from_utf8_lossy(label));
            rest = after;
        }

        let [0, high, low, _, _, ref after @ ..] = *rest else { return None };
        Some(Self {
            name: labels.join("."),
            kind: u16::from_be_bytes([high, low]),
            bytes: &section[..section.len() - after.len()],
        })
    }
}

/// The response to a datagram, unless that is no query.
pub(super) fn answer(query: &[u8], names: &[(&str, Ipv4Addr)], may_move: bool) -> Option<Vec<u8>> {
    let (header, rest) = query.split_at_checked(HEADER_BYTES)?;
    let [id, flags, questions] = [0, 2, 4].map(|at| u16::from_be_bytes([header[at], header[at + 1]]));
    let question = Question::parse(rest).filter(|_| flags & RESPONSE == 0 && questions == 1)?;

    let by_name = names.iter().find(|(name, _)| name.eq_ignore_ascii_case(&question.name));
    let by_address =
        names.iter().find(|(_, address)| reverse_name(*address).eq_ignore_ascii_case(&question.name));
    let data = match question.kind {
        TYPE_A => by_name.map(|(_, address)| address.octets().to_vec()),
        TYPE_PTR => by_address.map(|(name, _)| encode(name)),
        _ => None,
    };

    // A name without a record of that type is no error. musl would discard its other answer.
    let error = if by_name.or(by_address).is_some() { 0 } else { NAME_ERROR };
    let flags = RESPONSE | flags & RECURSION_DESIRED | RECURSION_AVAILABLE | error;
    let mut response = [id, flags, 1, data.is_some().into(), 0, 0].map(u16::to_be_bytes).concat();
    response.extend(question.bytes);

    if let Some(data) = data {
        let ttl = if may_move { FAILOVER_TTL_SECONDS } else { TTL_SECONDS };
        response.extend(
            [QUESTION_NAME, question.kind, CLASS_IN, 0, ttl, data.len() as u16]
                .map(u16::to_be_bytes)
                .concat(),
        );
        response.extend(data);
    }
    Some(response)
}

/// The name whose address a query asks for, if the drill does not have it.
pub(super) fn unknown_name(query: &[u8], names: &[(&str, Ipv4Addr)]) -> Option<String> {
    let question = Question::parse(query.get(HEADER_BYTES..)?)?;
    let is_known = names.iter().any(|(name, _)| name.eq_ignore_ascii_case(&question.name));
    (question.kind == TYPE_A && !is_known).then_some(question.name)
}

fn reverse_name(address: Ipv4Addr) -> String {
    format!("{}.in-addr.arpa", Ipv4Addr::from_bits(address.to_bits().swap_bytes()))
}

fn encode(name: &str) -> Vec<u8> {
    name.split('.')
        .chain([""])
        .flat_map(|label| [label.len() as u8].into_iter().chain(label.bytes()))
        .collect()
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_damaged_query_gets_no_answer_or_one_with_its_id(edits in vec((0..20_usize, any::<u8>()), 0..3), length in 0..40_usize) {
            let mut query = b"id\x01\0\0\x01\0\0\0\0\0\0\x02DB\0\0\x01\0\x01".to_vec();
            edits.iter().for_each(|(at, byte)| query[*at] = *byte);
            query.truncate(length);

            let response = answer(&query, &[("db", Ipv4Addr::new(10, 0, 0, 7))], false);
            prop_assert!(response.iter().all(|response| response[..2] == query[..2]));
            if edits.is_empty() {
                prop_assert_eq!(response.is_some_and(|response| response.ends_with(&[10, 0, 0, 7])), length >= 20);
            }
        }
    }
}
