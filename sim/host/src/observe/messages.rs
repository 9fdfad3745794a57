//! The packets that mention what a verdict names, such as the id of an order. They tell its way through programs that log nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use firedrill::outcome::{Entry, EntryKind};

use super::recording::{Recording, Stamp};
use crate::net::packet::{Body, Packet};

/// Bytes that are shown on either side of a mention.
const CONTEXT: usize = 64;
/// A program that polls sends the same again and again.
const REPEATS_MAX: usize = 3;
const MESSAGES_MAX: usize = 1_000;

#[derive(Default)]
pub(super) struct Mentions {
    ids: Vec<String>,
    /// The segments so far, as TCP sends some again.
    segments: BTreeSet<(SocketAddr, u32, u64)>,
    found: Vec<(Stamp, SocketAddr, SocketAddr, String)>,
}

impl Mentions {
    pub(super) fn of(ids: &[String]) -> Self {
        Self { ids: ids.to_vec(), ..Self::default() }
    }
}

pub(super) fn note(recording: &mut Recording, Packet { from, to, body }: &Packet) {
    let (data, segment) = match body {
        Body::Segment(segment) => (&segment.data, Some((*from, segment.stream, segment.at))),
        Body::Datagram(data, _) => (data, None),
        Body::Refusal => return,
    };
    let Some(text) = recording.mentions.ids.iter().find_map(|id| excerpt(data, id.as_bytes())) else {
        return;
    };
    let (now, Mentions { segments, found, .. }) = (recording.now(), &mut recording.mentions);
    let is_between_hosts = !to.ip().to_canonical().is_loopback();
    if is_between_hosts
        && found.len() < MESSAGES_MAX
        && segment.is_none_or(|segment| segments.insert(segment))
    {
        found.push((now, *from, *to, text));
    }
}

/// The text around an id, without the bytes of a binary protocol.
fn excerpt(data: &[u8], id: &[u8]) -> Option<String> {
    let is_apart = |place: Option<usize>| {
        place.and_then(|place| data.get(place)).is_none_or(|byte| !byte.is_ascii_alphanumeric())
    };
    let is_it = |(at, bytes): &(usize, &[u8])| {
        *bytes == id && is_apart(at.checked_sub(1)) && is_apart(Some(at + id.len()))
    };
    let (at, _) = data.windows(id.len()).enumerate().find(is_it)?;
    let (from, until) = (at.saturating_sub(CONTEXT), data.len().min(at + id.len() + CONTEXT));
    let words = data[from..until].split(|byte| !byte.is_ascii_graphic()).filter(|word| !word.is_empty());
    let text = words.map(String::from_utf8_lossy).collect::<Vec<_>>().join(" ");
    let cut = |is_cut| if is_cut { "…" } else { "" };
    Some(format!("{}{text}{}", cut(from > 0), cut(until < data.len())))
}

pub(crate) fn told(recording: &Recording) -> Vec<Entry> {
    let Some(hosts) = &recording.hosts else { return Vec::new() };
    let mut times = BTreeMap::new();
    let told = |(at, from, to, text): &(Stamp, SocketAddr, SocketAddr, String)| {
        let (node, text) = (hosts.name_at(from.ip()), format!("to {}: {text}", hosts.name_at(to.ip())));
        let times = times.entry((node.clone(), text.clone())).and_modify(|times| *times += 1).or_insert(1);
        (*times <= REPEATS_MAX).then(|| Entry {
            at_us: recording.micros(*at),
            node: Some(node),
            kind: EntryKind::Event,
            text,
        })
    };
    recording.mentions.found.iter().filter_map(told).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_is_found_whole_and_shown_without_binary_bytes() {
        assert_eq!(excerpt(b"xann-9 ann-90", b"ann-9"), None);
        assert_eq!(excerpt(b"D\0\0\x05ann-9\r\n\xffpaid", b"ann-9").as_deref(), Some("D ann-9 paid"));
        let long = [&[0; 99][..], b"ann-90 ann-9-17", &[0; 99]].concat();
        assert_eq!(excerpt(&long, b"ann-9").as_deref(), Some("…ann-90 ann-9-17…"));
    }
}
