//! What is kept of a run to compare it with another, and to draw it.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use firedrill::drill::{Mark, Options};
use firedrill_world::{HostIx, Instant, Passage, Stats};
use xxhash_rust::xxh3::Xxh3;

/// How many events of a run are kept to be compared.
const MARKS_MAX: usize = 1 << 20;
/// `Sun, 06 Nov 1994 08:49:37` stands before ` GMT`.
const HTTP_DATE_BYTES: usize = 25;

/// The fingerprint, the marks and the packets of one run.
pub(crate) struct Trail {
    options: Options,
    compares_contents: bool,
    digest: Xxh3,
    /// Connections whose bytes differ from run to run whatever the test does: HTTP/2 compresses the real date, and TLS draws keys.
    opaque: BTreeSet<[SocketAddr; 2]>,
    pub(crate) marks: Vec<Mark>,
    pub(crate) labels: Vec<String>,
    pub(crate) passages: Vec<Passage>,
    pub(crate) stats: Stats,
}

impl Trail {
    pub(crate) fn new(options: Options, compares_contents: bool) -> Self {
        Self {
            options,
            compares_contents,
            digest: Xxh3::new(),
            opaque: BTreeSet::new(),
            marks: Vec::new(),
            labels: Vec::new(),
            passages: Vec::new(),
            stats: Stats::default(),
        }
    }

    /// Whether anybody will see the digest. A campaign asks only for the verdict.
    pub(crate) const fn is_wanted(options: Options) -> bool {
        options.story || options.marks || options.trace
    }

    pub(crate) const fn is_kept(&self) -> bool {
        Self::is_wanted(self.options)
    }

    pub(crate) fn digest(&self) -> u64 {
        self.digest.digest()
    }

    /// Takes in an event. `kind` tells it from others of its host, also where `contents` are not compared.
    pub(crate) fn event(
        &mut self,
        at: Instant,
        host: HostIx,
        kind: u64,
        contents: &[u8],
        label: impl FnOnce() -> String,
    ) {
        if !self.is_kept() {
            return;
        }
        [at.as_micros(), host.0 as u64, kind].iter().for_each(|fact| self.digest.update(&fact.to_le_bytes()));
        if self.compares_contents {
            without_dates(contents, |part| self.digest.update(part));
        }
        if self.options.marks && self.marks.len() < MARKS_MAX {
            self.marks.push(Mark::new(at, host, self.digest.digest()));
            self.labels.push(label());
        }
    }

    /// The part of a segment that runs can be compared by.
    pub(crate) fn comparable<'b>(
        &mut self,
        (from, to): (SocketAddr, SocketAddr),
        seq: u64,
        bytes: &'b [u8],
    ) -> &'b [u8] {
        let connection = [from.min(to), from.max(to)];
        if seq == 1 && (bytes.starts_with(b"PRI * HTTP/2") || bytes.starts_with(b"\x16\x03")) {
            self.opaque.insert(connection);
        }
        if self.opaque.contains(&connection) { &[] } else { bytes }
    }

    /// A packet has arrived, or is lost.
    pub(crate) fn passed(&mut self, passage: Passage) {
        *(if passage.lost { &mut self.stats.frames_lost } else { &mut self.stats.frames_delivered }) += 1;
        if self.options.trace {
            self.passages.push(passage);
        }
    }
}

/// Hands over all of a text but its HTTP dates: servers such as hyper read the real clock for them.
fn without_dates(mut text: &[u8], mut take: impl FnMut(&[u8])) {
    while let Some(zone) = text.windows(4).position(|window| window == b" GMT") {
        take(&text[..zone.saturating_sub(HTTP_DATE_BYTES)]);
        text = &text[zone + 4..];
    }
    take(text);
}
