//! Splits a stream of PostgreSQL's protocol into messages, and keeps only the start of each: see "Message Formats" in its manual.

use std::ops::RangeInclusive;

use super::super::codec::{Fallback, keep_prefix, may_start_with, require, take_counted};

/// The size of a length, which includes itself.
const LENGTH_BYTES: usize = 4;
/// The size of a message's tag and length.
const HEADER_BYTES: usize = 1 + LENGTH_BYTES;
/// The lengths of a message. PostgreSQL allocates at most 1 GiB for one.
const MESSAGE_BYTES: RangeInclusive<usize> = LENGTH_BYTES..=1 << 30;
/// The lengths of a first packet, up to PostgreSQL's `MAX_STARTUP_PACKET_LENGTH`.
const STARTUP_BYTES: RangeInclusive<usize> = 8..=10_000;
/// How much of a first packet is checked: its length, its code, and the first letter of a parameter's name.
const STARTUP_BYTES_KEPT: usize = 9;

pub(super) struct Message<'a> {
    pub(super) tag: u8,
    /// The start of the body.
    pub(super) body: &'a [u8],
}

/// Reads the messages that have a tag, which are all but the client's first packets.
#[derive(Debug, Default)]
pub(super) struct Messages {
    header: [u8; HEADER_BYTES],
    header_bytes: usize,
    body: Vec<u8>,
    body_bytes_kept: usize,
    body_bytes_remaining: usize,
}

impl Messages {
    /// Consumes the input up to the end of the next message. `bytes_kept` says how much of a body is needed, or rejects its tag.
    pub(super) fn next(
        &mut self,
        input: &mut &[u8],
        bytes_kept: fn(u8) -> Result<usize, Fallback>,
    ) -> Result<Option<Message<'_>>, Fallback> {
        while self.header_bytes < HEADER_BYTES {
            let Some(byte) = input.split_off_first() else { return Ok(None) };
            self.header[self.header_bytes] = *byte;
            self.header_bytes += 1;

            if self.header_bytes == 1 {
                self.body_bytes_kept = bytes_kept(*byte)?;
                self.body.clear();
            } else if self.header_bytes == HEADER_BYTES {
                let [_, length @ ..] = self.header;
                self.body_bytes_remaining = length_within(length, MESSAGE_BYTES)? - LENGTH_BYTES;
            }
        }

        let taken = take_counted(input, &mut self.body_bytes_remaining);
        keep_prefix(&mut self.body, taken, self.body_bytes_kept);
        if self.body_bytes_remaining > 0 {
            return Ok(None);
        }

        self.header_bytes = 0;
        Ok(Some(Message { tag: self.header[0], body: &self.body }))
    }
}

/// A packet with which a client can begin.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Startup {
    /// SSLRequest or GSSENCRequest. If the server declines, another first packet follows.
    Encryption,
    /// The StartupMessage, which opens a session.
    Session,
    /// A CancelRequest, which has its own connection and gets no reply.
    Cancel,
}

/// Reads first packets. Many protocols begin with a length, so it checks each byte as it arrives.
#[derive(Debug, Default)]
pub(super) struct StartupReader {
    start: Vec<u8>,
    bytes_read: usize,
}

impl StartupReader {
    /// Consumes at least one byte, and returns the packet if that completes it.
    pub(super) fn next(&mut self, input: &mut &[u8]) -> Result<Option<Startup>, Fallback> {
        let length = match self.start.first_chunk() {
            Some(length) => length_within(*length, STARTUP_BYTES)?,
            None => LENGTH_BYTES,
        };

        let taken = take_counted(input, &mut (length - self.bytes_read));
        keep_prefix(&mut self.start, taken, STARTUP_BYTES_KEPT);
        self.bytes_read += taken.len();

        require(may_start_with(&self.start, &[0, 0]))?;
        let Some((length, rest)) = self.start.split_first_chunk() else { return Ok(None) };
        let length = length_within(*length, STARTUP_BYTES)?;
        let startup = identify(length, rest)?;
        if self.bytes_read < length {
            return Ok(None);
        }

        *self = Self::default();
        Ok(Some(startup))
    }
}

/// A packet that has this length, and can begin with these bytes after the length.
fn identify(length: usize, start: &[u8]) -> Result<Startup, Fallback> {
    const CANCEL: u32 = 80_877_102;
    const SSL: u32 = 80_877_103;
    const GSSENC: u32 = 80_877_104;
    const MAJOR_VERSION: u16 = 3;

    let has_code = |code: u32| may_start_with(start, &code.to_be_bytes());
    if length == *STARTUP_BYTES.start() {
        require(has_code(SSL) || has_code(GSSENC))?;
        return Ok(Startup::Encryption);
    }
    if has_code(CANCEL) {
        return Ok(Startup::Cancel);
    }

    // Kafka's Metadata request has the same code, but a binary number after it.
    require(may_start_with(start, &MAJOR_VERSION.to_be_bytes()))?;
    require(start.get(size_of::<u32>()).is_none_or(|byte| byte.is_ascii_alphabetic() || *byte == b'_'))?;
    Ok(Startup::Session)
}

fn length_within(bytes: [u8; LENGTH_BYTES], allowed: RangeInclusive<usize>) -> Result<usize, Fallback> {
    let length = usize::try_from(u32::from_be_bytes(bytes)).map_err(|_| Fallback)?;
    require(allowed.contains(&length))?;
    Ok(length)
}
