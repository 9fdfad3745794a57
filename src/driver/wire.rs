//! The bytes on a connection, without I/O. Integers are little-endian.
//!
//! A connection carries messages one way, from the node that dialled it.
//!
//! ```text
//! listener → dialler   challenge:  "FDRILLD" | version: u8 | has secret: u8 | nonce: 16 bytes
//! dialler → listener   frames:     length: u32 | !length: u32 | payload | tag: 16 bytes
//! first payload        hello:      sender's position: u32 | length: u8 | sender's name | receiver's name
//! ```
//!
//! A tag covers the nonce, the frame's number on its connection and the payload. So a frame is valid at one place of one connection.
//! With a secret the tag is a truncated HMAC-SHA256, and otherwise an XXH3 checksum. The length is repeated because a corrupt one would
//! otherwise swallow later frames until that many bytes had come.

use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;
use xxhash_rust::xxh3::{xxh3_64, xxh3_128_with_seed};

use crate::config::NAME_BYTES_MAX;

const MAGIC: &[u8; 7] = b"FDRILLD";
const VERSION: u8 = 1;
const NONCE_BYTES: usize = 16;
const HEADER_BYTES: usize = 8;
const TAG_BYTES: usize = 16;

/// The magic, one byte each for the version and for whether there is a secret, and the nonce.
pub(crate) const CHALLENGE_BYTES: usize = MAGIC.len() + 2 + NONCE_BYTES;
/// The sender's position, the length of its name, and two names.
pub(crate) const HELLO_BYTES_MAX: usize = 4 + 1 + 2 * NAME_BYTES_MAX;

pub(crate) type Nonce = [u8; NONCE_BYTES];

/// Why a connection is closed.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum WireError {
    #[error("another kind of server listens there")]
    NotADriver,
    #[error("it speaks version {0} of the wire format, and this node version {VERSION}")]
    Version(u8),
    #[error("only one of the two nodes has a secret")]
    OneSecret,
    #[error("a frame has a malformed header")]
    Header,
    #[error("a frame has {length} bytes, and the limit is {limit}")]
    Oversized { length: usize, limit: usize },
    #[error("a frame has a wrong tag: the sender has another secret, or the bytes were altered")]
    Tag,
    #[error("the first frame is no hello")]
    Hello,
}

pub(crate) fn challenge(has_secret: bool, nonce: &Nonce) -> Vec<u8> {
    [MAGIC.as_slice(), &[VERSION, has_secret.into()], nonce].concat()
}

pub(crate) fn parse_challenge(bytes: &[u8], has_secret: bool) -> Result<Nonce, WireError> {
    let Some([version, secret_flag, nonce @ ..]) = bytes.strip_prefix(MAGIC) else {
        return Err(WireError::NotADriver);
    };

    if *version != VERSION {
        return Err(WireError::Version(*version));
    }
    if *secret_flag != u8::from(has_secret) {
        return Err(WireError::OneSecret);
    }
    nonce.try_into().map_err(|_| WireError::NotADriver)
}

/// Who has dialled, and whom it meant to reach.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Hello<'a> {
    pub(crate) position: u32,
    pub(crate) from: &'a str,
    pub(crate) to: &'a str,
}

impl<'a> Hello<'a> {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let length = u8::try_from(self.from.len()).expect("the configuration limits names");
        [self.position.to_le_bytes().as_slice(), &[length], self.from.as_bytes(), self.to.as_bytes()].concat()
    }

    pub(crate) fn parse(bytes: &'a [u8]) -> Result<Self, WireError> {
        let (position, rest) = bytes.split_first_chunk().ok_or(WireError::Hello)?;
        let (length, names) = rest.split_first().ok_or(WireError::Hello)?;
        let (from, to) = names.split_at_checked(usize::from(*length)).ok_or(WireError::Hello)?;

        let text = |name| std::str::from_utf8(name).map_err(|_| WireError::Hello);
        Ok(Self { position: u32::from_le_bytes(*position), from: text(from)?, to: text(to)? })
    }
}

/// Computes the tags of one connection, in order.
struct Tagger {
    /// Has absorbed the nonce. `None` without a secret.
    mac: Option<Hmac<Sha256>>,
    checksum_seed: u64,
    frames: u64,
}

impl Tagger {
    fn new(secret: Option<&[u8]>, nonce: &Nonce) -> Self {
        let keyed = |secret| Hmac::<Sha256>::new_from_slice(secret).expect("HMAC takes keys of any length");
        let mac = secret.map(|secret| keyed(secret).chain_update(MAGIC).chain_update(nonce));
        Self { mac, checksum_seed: xxh3_64(nonce), frames: 0 }
    }

    fn next_tag(&mut self, payload: &[u8]) -> [u8; TAG_BYTES] {
        let number = self.frames;
        self.frames += 1;

        let Some(mac) = &self.mac else {
            return xxh3_128_with_seed(payload, self.checksum_seed ^ number).to_le_bytes();
        };
        let full =
            mac.clone().chain_update(number.to_le_bytes()).chain_update(payload).finalize().into_bytes();
        *full.first_chunk().expect("SHA-256 has 32 bytes")
    }
}

/// The sending end of a connection.
pub(crate) struct FrameWriter(Tagger);

impl FrameWriter {
    pub(crate) fn new(secret: Option<&[u8]>, nonce: &Nonce) -> Self {
        Self(Tagger::new(secret, nonce))
    }

    pub(crate) fn append(&mut self, payload: &[u8], output: &mut Vec<u8>) {
        let length = u32::try_from(payload.len()).expect("the configuration limits frames");

        output.extend_from_slice(&length.to_le_bytes());
        output.extend_from_slice(&(!length).to_le_bytes());
        output.extend_from_slice(payload);
        output.extend_from_slice(&self.0.next_tag(payload));
    }
}

/// The receiving end of a connection. Its buffer grows with the bytes that have come, never with a length that they announce.
pub(crate) struct FrameReader {
    tagger: Tagger,
    buffer: Vec<u8>,
    /// How much of `buffer` has been parsed.
    consumed: usize,
}

impl FrameReader {
    pub(crate) fn new(secret: Option<&[u8]>, nonce: &Nonce) -> Self {
        Self { tagger: Tagger::new(secret, nonce), buffer: Vec::new(), consumed: 0 }
    }

    /// The buffer to which received bytes are appended.
    pub(crate) fn buffer(&mut self) -> &mut Vec<u8> {
        self.buffer.drain(..self.consumed);
        self.consumed = 0;
        &mut self.buffer
    }

    /// The payload of the next frame, or `None` if more bytes are needed. After an error the connection is unusable.
    pub(crate) fn next(&mut self, limit: usize) -> Result<Option<Vec<u8>>, WireError> {
        let unparsed = &self.buffer[self.consumed..];
        let Some((length, rest)) = unparsed.split_first_chunk() else { return Ok(None) };
        let Some((complement, rest)) = rest.split_first_chunk() else { return Ok(None) };

        let length = u32::from_le_bytes(*length);
        if u32::from_le_bytes(*complement) != !length {
            return Err(WireError::Header);
        }
        let length = length as usize;
        if length > limit {
            return Err(WireError::Oversized { length, limit });
        }

        let Some((payload, rest)) = rest.split_at_checked(length) else { return Ok(None) };
        let Some(tag) = rest.first_chunk() else { return Ok(None) };

        // The time of this comparison tells a forger nothing: it gets one attempt, and the next connection has another nonce.
        if self.tagger.next_tag(payload) != *tag {
            return Err(WireError::Tag);
        }

        self.consumed += HEADER_BYTES + length + TAG_BYTES;
        Ok(Some(payload.to_vec()))
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::sample::Index;

    use super::*;

    const NONCE: Nonce = [7; NONCE_BYTES];
    const LIMIT: usize = 64;

    fn secret(has_secret: bool) -> Option<&'static [u8]> {
        has_secret.then_some(b"0123456789abcdef")
    }

    fn frames(has_secret: bool, payloads: &[Vec<u8>]) -> Vec<Vec<u8>> {
        let mut writer = FrameWriter::new(secret(has_secret), &NONCE);
        let frame = |payload: &Vec<u8>| {
            let mut bytes = Vec::new();
            writer.append(payload, &mut bytes);
            bytes
        };
        payloads.iter().map(frame).collect()
    }

    fn read(mut reader: FrameReader, stream: &[u8], chunk: usize) -> (Vec<Vec<u8>>, Option<WireError>) {
        let mut payloads = Vec::new();
        for bytes in stream.chunks(chunk) {
            reader.buffer().extend_from_slice(bytes);
            loop {
                match reader.next(LIMIT) {
                    Ok(Some(payload)) => payloads.push(payload),
                    Ok(None) => break,
                    Err(error) => return (payloads, Some(error)),
                }
            }
        }
        (payloads, None)
    }

    fn reader(has_secret: bool) -> FrameReader {
        FrameReader::new(secret(has_secret), &NONCE)
    }

    fn payloads() -> impl Strategy<Value = Vec<Vec<u8>>> {
        vec(vec(any::<u8>(), 0..=LIMIT), 1..6)
    }

    proptest! {
        #[test]
        fn frames_survive_any_split(has_secret: bool, sent in payloads(), chunk in 1..100_usize) {
            let stream = frames(has_secret, &sent).concat();
            prop_assert_eq!(read(reader(has_secret), &stream, chunk), (sent, None));
        }

        #[test]
        fn a_flipped_bit_ends_the_stream_at_its_frame(has_secret: bool, sent in payloads(), frame: Index, bit: Index) {
            let mut frames = frames(has_secret, &sent);
            let damaged = frame.index(sent.len());
            let bit = bit.index(frames[damaged].len() * 8);
            frames[damaged][bit / 8] ^= 1 << (bit % 8);

            let (received, error) = read(reader(has_secret), &frames.concat(), 13);
            prop_assert_eq!(&received[..], &sent[..damaged]);
            prop_assert!(error.is_some());
        }

        #[test]
        fn arbitrary_bytes_give_no_frame(has_secret: bool, length in 0..100_u32, noise in vec(any::<u8>(), 0..200)) {
            let behind_a_header = [&length.to_le_bytes()[..], &(!length).to_le_bytes(), &noise].concat();
            for stream in [&noise, &behind_a_header] {
                prop_assert!(read(reader(has_secret), stream, 7).0.is_empty());
            }

            prop_assert!(parse_challenge(&noise, has_secret).is_err());
            if let Ok(hello) = Hello::parse(&noise) {
                prop_assert_eq!(hello.encode(), noise);
            }
        }
    }

    #[test]
    fn a_frame_is_valid_only_at_its_place_on_its_connection() {
        let frames = frames(true, &[vec![1], vec![2]]);
        let refused = (Vec::new(), Some(WireError::Tag));

        let replayed = [&frames[0][..], &frames[0]].concat();
        assert_eq!(read(reader(true), &replayed, 9), (vec![vec![1]], Some(WireError::Tag)));
        assert_eq!(read(reader(true), &frames[1], 9), refused);
        assert_eq!(read(FrameReader::new(secret(true), &[8; NONCE_BYTES]), &frames[0], 9), refused);
        assert_eq!(read(FrameReader::new(Some(b"fedcba9876543210"), &NONCE), &frames[0], 9), refused);
        assert_eq!(read(reader(false), &frames[0], 9), refused);
    }

    #[test]
    fn an_oversized_frame_is_refused_by_its_header() {
        let frame = &frames(false, &[vec![0; LIMIT + 1]])[0];
        let (_, error) = read(reader(false), &frame[..HEADER_BYTES], 8);
        assert_eq!(error, Some(WireError::Oversized { length: LIMIT + 1, limit: LIMIT }));
    }

    #[test]
    fn a_dialler_never_does_without_its_secret() {
        assert_eq!(parse_challenge(&challenge(true, &NONCE), true), Ok(NONCE));
        assert_eq!(parse_challenge(&challenge(false, &NONCE), true), Err(WireError::OneSecret));
    }
}
