//! What the decoder of one protocol provides, and the ways in which all of them consume their input.

use std::collections::VecDeque;
use std::fmt::Debug;

use super::exchange::{Exchanges, Outcome};

/// The most messages that can await a reply on one connection. Bulk loads pipeline several thousand.
pub(super) const PIPELINE_MAX: usize = 16_384;

/// The rest of the connection cannot be decoded: it is another protocol, or malformed, or beyond a limit.
#[derive(Debug)]
pub(crate) struct Fallback;

/// Follows a connection as one protocol. It gets no more bytes after a [`Fallback`].
pub(super) trait Codec: Debug + Send {
    /// Until the protocol is recognised, this must fail at the first byte that rules it out, and report no exchange.
    fn request_bytes(&mut self, bytes: &[u8], exchanges: &mut Exchanges<'_>) -> Result<(), Fallback>;

    fn reply_bytes(&mut self, bytes: &[u8], exchanges: &mut Exchanges<'_>) -> Result<(), Fallback>;

    /// Whether it has read a whole request.
    fn is_recognised(&self) -> bool;

    /// The outcome of the oldest open exchange if the connection ended now, unless that is `Unanswered`.
    fn outcome_at_close(&self) -> Option<Outcome>;
}

pub(super) fn require(condition: bool) -> Result<(), Fallback> {
    if condition { Ok(()) } else { Err(Fallback) }
}

/// Appends to a queue of messages that await a reply.
pub(super) fn enqueue<T>(queue: &mut VecDeque<T>, message: T) -> Result<(), Fallback> {
    require(queue.len() < PIPELINE_MAX)?;
    queue.push_back(message);
    Ok(())
}

/// Takes up to `remaining` bytes from the input without reading them, and subtracts their number.
pub(super) fn take_counted<'a>(input: &mut &'a [u8], remaining: &mut usize) -> &'a [u8] {
    let (taken, rest) = input.split_at(input.len().min(*remaining));
    *input = rest;
    *remaining -= taken.len();
    taken
}

/// Takes the input up to and including the next line feed, or all of it if there is none.
pub(super) fn take_line<'a>(input: &mut &'a [u8]) -> &'a [u8] {
    let line_feed = input.iter().position(|byte| *byte == b'\n');
    let (taken, rest) = input.split_at(line_feed.map_or(input.len(), |index| index + 1));
    *input = rest;
    taken
}

/// Appends as much as fits into a buffer of `bytes_max` bytes.
pub(super) fn keep_prefix(buffer: &mut Vec<u8>, bytes: &[u8], bytes_max: usize) {
    let room = bytes_max.saturating_sub(buffer.len());
    buffer.extend_from_slice(&bytes[..bytes.len().min(room)]);
}

/// Whether one of the two starts with the other, so that `bytes` starts with `prefix` or still can.
pub(super) fn may_start_with(bytes: &[u8], prefix: &[u8]) -> bool {
    bytes.starts_with(prefix) || prefix.starts_with(bytes)
}
