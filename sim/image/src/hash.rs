//! SHA-256 digests, which name everything in an image and in the cache.
//!
//! Absent: SHA-512, which is optional in the OCI image specification.

use std::fmt;
use std::io::{self, Read};

use sha2::{Digest, Sha256};

use crate::error::{Error, Result};

/// The SHA-256 of a file's content.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Deserialize)]
#[serde(try_from = "String")]
#[non_exhaustive]
pub struct ContentHash(pub(crate) [u8; 32]);

const DIGITS: &[u8; 16] = b"0123456789abcdef";

impl ContentHash {
    pub(crate) fn of(bytes: &[u8]) -> Self {
        Self(Sha256::digest(bytes).into())
    }

    /// Parses 64 hexadecimal digits, with or without `sha256:`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let hex = text.strip_prefix("sha256:").unwrap_or(text);
        if hex.len() != 64 || !hex.bytes().all(|digit| DIGITS.contains(&digit)) {
            return None;
        }

        let mut bytes = [0; 32];
        for (index, byte) in bytes.iter_mut().enumerate() {
            *byte = u8::from_str_radix(&hex[2 * index..][..2], 16).ok()?;
        }
        Some(Self(bytes))
    }

    pub(crate) fn hex(&self) -> String {
        let pairs = self.0.map(|byte| [DIGITS[usize::from(byte >> 4)], DIGITS[usize::from(byte & 15)]]);
        str::from_utf8(pairs.as_flattened()).expect("digits are ASCII").to_owned()
    }

    /// Fails unless this is the value that the image records in `field`.
    pub(crate) fn verify(self, expected: Self, field: &str) -> Result<()> {
        if self != expected {
            return Err(Error::damaged(format!("its {field} is {self}, but should be {expected}")));
        }
        Ok(())
    }
}

impl TryFrom<String> for ContentHash {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        Self::parse(&text).ok_or_else(|| format!("{text:?} is not a SHA-256 digest"))
    }
}

impl fmt::Display for ContentHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "sha256:{}", self.hex())
    }
}

impl fmt::Debug for ContentHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Hashes all that is read through it.
pub(crate) struct HashingReader<R> {
    input: R,
    hasher: Sha256,
}

impl<R: Read> HashingReader<R> {
    pub(crate) fn new(input: R) -> Self {
        Self { input, hasher: Sha256::new() }
    }

    /// Reads the rest of the input, and returns the hash of all of it.
    pub(crate) fn finish(mut self) -> Result<ContentHash> {
        io::copy(&mut self, &mut io::sink()).map_err(Error::damaged)?;
        Ok(ContentHash(self.hasher.finalize().into()))
    }
}

impl<R: Read> Read for HashingReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.input.read(buffer)?;
        self.hasher.update(&buffer[..count]);
        Ok(count)
    }
}
