//! Tests of the decoders, through [`Decoder`] only: examples for each protocol, properties, and recordings of real servers.

mod bytes;
mod http;
mod postgres;
mod properties;
mod recorded;
mod redis;
mod sql;

use super::exchange::Request;
use super::{Decoder, Outcome, Progress, Protocol};

/// Bytes that one end has sent.
#[derive(Debug, Clone)]
struct Segment {
    is_request: bool,
    bytes: Vec<u8>,
}

/// Decodes a whole connection. The pieces into which the segments are cut take their sizes from `sizes`, in a cycle.
fn decode(segments: &[Segment], sizes: &[usize]) -> Vec<Progress> {
    let mut decoder = Decoder::default();
    let mut out = Vec::new();
    let mut sizes = sizes.iter().cycle();
    for segment in segments {
        let mut rest = segment.bytes.as_slice();
        while !rest.is_empty() {
            let piece = rest.split_off(..rest.len().min(*sizes.next().unwrap())).unwrap();
            if segment.is_request {
                decoder.request_bytes(piece, &mut out);
            } else {
                decoder.reply_bytes(piece, &mut out);
            }
        }
    }
    decoder.close(&mut out);
    out
}

/// Pairs each request with its outcome, and checks the numbers.
fn exchanges(progress: Vec<Progress>) -> Vec<(Request, Outcome)> {
    let mut requests = Vec::new();
    let mut outcomes = Vec::new();
    for step in progress {
        match step {
            Progress::Asked { number, request } => {
                assert_eq!(number, requests.len() as u64);
                requests.push(request);
            }
            Progress::Ended { number, outcome } => {
                assert_eq!(number, outcomes.len() as u64);
                assert!(outcomes.len() < requests.len(), "exchange {number} ended before it was asked");
                outcomes.push(outcome);
            }
        }
    }

    assert_eq!(requests.len(), outcomes.len());
    requests.into_iter().zip(outcomes).collect()
}

/// The request that these bytes are, as the first on a connection.
fn first_request(bytes: impl AsRef<[u8]>) -> Request {
    let segment = Segment { is_request: true, bytes: bytes.as_ref().to_vec() };
    exchanges(decode(&[segment], &[usize::MAX])).remove(0).0
}

/// A connection for examples. Each step says what it must report, both in one call and byte by byte.
///
/// A request is written as its kind, or as `bytes`, with ` (may block)` if it may. An end is written as its outcome.
#[derive(Default)]
struct Connection {
    whole: Decoder,
    bytewise: Decoder,
}

impl Connection {
    #[track_caller]
    fn request(&mut self, bytes: impl AsRef<[u8]>, expected: &[&str]) -> &mut Self {
        self.send(Decoder::request_bytes, bytes.as_ref(), expected)
    }

    #[track_caller]
    fn reply(&mut self, bytes: impl AsRef<[u8]>, expected: &[&str]) -> &mut Self {
        self.send(Decoder::reply_bytes, bytes.as_ref(), expected)
    }

    #[track_caller]
    fn close(&mut self, expected: &[&str]) -> &mut Self {
        for decoder in [&mut self.whole, &mut self.bytewise] {
            let mut out = Vec::new();
            decoder.close(&mut out);
            assert_eq!(describe(&out), expected);
        }
        self
    }

    #[track_caller]
    fn send(
        &mut self,
        send: fn(&mut Decoder, &[u8], &mut Vec<Progress>),
        bytes: &[u8],
        expected: &[&str],
    ) -> &mut Self {
        let mut whole = Vec::new();
        send(&mut self.whole, bytes, &mut whole);
        assert_eq!(describe(&whole), expected);

        let mut bytewise = Vec::new();
        for byte in bytes.chunks(1) {
            send(&mut self.bytewise, byte, &mut bytewise);
        }
        assert_eq!(bytewise, whole);
        self
    }
}

fn describe(progress: &[Progress]) -> Vec<String> {
    let describe_step = |step: &Progress| match step {
        Progress::Asked { request, .. } => {
            let kind = if request.protocol == Protocol::Bytes { "bytes" } else { &request.kind };
            if request.may_block { format!("{kind} (may block)") } else { kind.to_owned() }
        }
        Progress::Ended { outcome, .. } => format!("{outcome:?}"),
    };
    progress.iter().map(describe_step).collect()
}
