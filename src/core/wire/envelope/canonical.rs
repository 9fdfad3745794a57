//! A shortcut for envelopes in the layout that we write, whose payload has no escapes but those of quotes.
//!
//! A payload is JSON inside a JSON string, so about every eighth byte is an escape. A general parser restarts its scan at each of them.
//!
//! Invariant: what this module accepts, `serde_json` reads as the same envelope. It rejects nothing: all other bodies go to `serde_json`.

use alloc::borrow::Cow;
use alloc::string::String;

use super::{Envelope, MAC_HEX_BYTES};
use crate::id::{Incarnation, Seq};
use crate::wire::encoded::Encoded;

/// What follows the payload.
const TAIL_BYTES: usize = r#","mac":""}"#.len() + MAC_HEX_BYTES;

pub(super) fn parse(body: &[u8]) -> Option<Envelope<'_>> {
    parse_with(body, |literal| unescape_quotes(literal.strip_prefix('"')?.strip_suffix('"')?))
}

/// The envelope, if it has this payload.
pub(super) fn parse_if_equal<'a>(body: &'a [u8], known: &Encoded) -> Option<Envelope<'a>> {
    let before_tail = &body[..body.len().checked_sub(TAIL_BYTES)?];
    if known.literal().is_empty() || !before_tail.ends_with(known.literal().as_bytes()) {
        return None;
    }
    parse_with(body, |literal| (literal == known.literal()).then(|| known.text().into()))
}

fn parse_with(body: &[u8], read_literal: impl FnOnce(&str) -> Option<String>) -> Option<Envelope<'_>> {
    let rest = core::str::from_utf8(body).ok()?;
    let (cluster, rest) = name(rest.strip_prefix(r#"{"v":1,"key_id":0,"cluster":""#)?)?;
    let (sender, rest) = name(rest.strip_prefix(r#"","sender":""#)?)?;
    let (incarnation, rest) = number(rest.strip_prefix(r#"","incarnation":"#)?)?;
    let (seq, rest) = number(rest.strip_prefix(r#","seq":"#)?)?;

    let rest = rest.strip_prefix(r#","payload":"#)?.strip_suffix(r#""}"#)?;
    let (rest, mac) = rest.split_at_checked(rest.len().checked_sub(MAC_HEX_BYTES)?)?;
    let payload = read_literal(rest.strip_suffix(r#","mac":""#)?)?;

    all(mac.bytes().map(is_plain)).then_some(Envelope {
        v: 1,
        key_id: 0,
        cluster: Cow::Borrowed(cluster),
        sender: Cow::Borrowed(sender),
        incarnation: Incarnation(incarnation),
        seq: Seq(seq),
        payload: Cow::Owned(payload),
        mac: Cow::Borrowed(mac),
    })
}

/// Whether a byte stands for itself in a JSON string.
const fn is_plain(byte: u8) -> bool {
    (byte >= b' ') & (byte != b'"') & (byte != b'\\')
}

/// [`Iterator::all`] without the early exit, which keeps the compiler from using vector instructions.
fn all(conditions: impl Iterator<Item = bool>) -> bool {
    conditions.fold(true, |all, condition| all & condition)
}

fn name(text: &str) -> Option<(&str, &str)> {
    text.split_at_checked(text.bytes().position(|byte| !is_plain(byte))?)
}

fn number(text: &str) -> Option<(u64, &str)> {
    let (digits, rest) = text.split_at_checked(text.bytes().position(|byte| !byte.is_ascii_digit())?)?;
    if digits.len() > 1 && digits.starts_with('0') {
        return None;
    }
    Some((digits.parse().ok()?, rest))
}

fn unescape_quotes(escaped: &str) -> Option<String> {
    let bytes = escaped.as_bytes();
    let (first, following) = bytes.split_first()?;

    // A backslash precedes every quote, and nothing else.
    let is_paired = |(byte, next): (&u8, &u8)| ((*byte == b'\\') == (*next == b'"')) & (*next >= b' ');
    if !is_plain(*first) || escaped.ends_with('\\') || !all(bytes.iter().zip(following).map(is_paired)) {
        return None;
    }

    // Each backslash is overwritten by the next byte, so the loop has no branch to mispredict.
    let mut plain = bytes.to_vec();
    let mut length = 0;
    for byte in bytes {
        plain[length] = *byte;
        length += usize::from(*byte != b'\\');
    }
    plain.truncate(length);
    String::from_utf8(plain).ok()
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;
    use crate::config::Secret;
    use crate::id::{ClusterName, NodeId};
    use crate::limits::FRAME_PREFIX_BYTES;
    use crate::rng::Seed;
    use crate::wire::Header;
    use crate::wire::envelope::{Key, seal};

    const PAYLOAD: &str = r#"{"é":["","b"]}"#;

    fn body() -> Vec<u8> {
        let header =
            Header { sender: NodeId::new("a").unwrap(), incarnation: Incarnation(u64::MAX), seq: Seq(10) };
        let key = Key::new(&Secret::new("secret"));
        let frame = seal(&key, &ClusterName::new("c").unwrap(), &header, PAYLOAD).unwrap();
        frame[FRAME_PREFIX_BYTES..].to_vec()
    }

    #[test]
    fn our_own_frames_take_the_shortcut() {
        assert_eq!(parse(&body()).unwrap().payload, PAYLOAD);
        assert_eq!(parse_if_equal(&body(), &Encoded::from_text(PAYLOAD)), parse(&body()));
    }

    #[test]
    fn what_it_accepts_of_mutated_frames_serde_reads_alike() {
        const BYTES: &[u8] = b"\"\\\"\\09+-.eun ,:}\n\0\x1f\x7f\xc3\xff";
        let mut rng = Seed::from_u64(1).rng();
        let mut below = |end: usize| usize::try_from(rng.between(0, end as u64 - 1)).unwrap();
        let good = body();
        let known = Encoded::from_text(PAYLOAD);

        let mut accepted = 0;
        for _ in 0..100_000 {
            let mut body = good.clone();
            for _ in 0..=below(2) {
                let start = below(body.len());
                let end = (start + below(3)).min(body.len());
                body.splice(start..end, (0..below(3)).map(|_| BYTES[below(BYTES.len())]));
            }

            for envelope in parse(&body).into_iter().chain(parse_if_equal(&body, &known)) {
                assert_eq!(Some(envelope), Envelope::parse_any_layout(&body), "{}", body.escape_ascii());
                accepted += u32::from(body != good);
            }
        }
        assert!(accepted > 5_000, "{accepted}");
    }
}
