//! The trail of a run: a mark of every event. As text it has 16 hex digits per event, all on one line.

use std::fmt::Write as _;

use firedrill_world::HostIx;
use serde::{Deserialize, Deserializer, Serializer, de};

/// Bits of a mark that hold the host.
const HOST_BITS: u32 = 9;
/// The part of a mark that holds the host.
const HOST_MASK: u64 = (1 << HOST_BITS) - 1;

/// What a trail keeps of one event, in 8 bytes: 55 bits of the digest after it, and the host that handled it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mark(u64);

impl Mark {
    /// How many hosts a mark can tell apart.
    pub const HOSTS_MAX: usize = 1 << HOST_BITS;

    /// The mark of an event on a host, from the digest after it.
    pub const fn new(state: u128, host: HostIx) -> Self {
        #[expect(clippy::cast_possible_truncation, reason = "the trail keeps the lower half")]
        let state = state as u64;
        Self(state & !HOST_MASK | host.0 as u64 & HOST_MASK)
    }

    /// The host that handled the event.
    pub const fn host(self) -> HostIx {
        let host = (self.0 & HOST_MASK) as usize;
        HostIx(host)
    }

    /// The mark as a number.
    pub const fn bits(self) -> u64 {
        self.0
    }

    /// The mark of this number.
    pub const fn from_bits(bits: u64) -> Self {
        Self(bits)
    }
}

/// The first event at which two runs differ, counted from 0: the first mark that differs, or the end of the
/// shorter trail. `None` when the trails are one and the same.
pub fn first_difference(one: &[Mark], other: &[Mark]) -> Option<usize> {
    let shorter = one.len().min(other.len());
    let ends_early = (one.len() != other.len()).then_some(shorter);
    one.iter().zip(other).position(|(one, other)| one != other).or(ends_early)
}

/// Hex digits of a mark.
const DIGITS: usize = 16;
/// The part of a mark that holds the host in format 1.
const HOST_MASK_FIRST: u64 = 0x3f;

/// Reduces marks of format 1 to their hosts. Their other bits come from another digest function, and three of them would be read
/// as part of the host.
pub(super) fn keep_hosts_of_first_format(trail: &mut [Mark]) {
    for mark in trail {
        *mark = Mark::from_bits(mark.bits() & HOST_MASK_FIRST);
    }
}

/// Writes a trail.
///
/// # Errors
/// Those of the serializer.
pub fn serialize<S: Serializer>(trail: &[Mark], serializer: S) -> Result<S::Ok, S::Error> {
    let mut text = String::with_capacity(trail.len() * DIGITS);
    for mark in trail {
        // Writing to a string does not fail.
        let _ = write!(text, "{:016x}", mark.bits());
    }
    serializer.serialize_str(&text)
}

/// Reads a trail.
///
/// # Errors
/// Where it is not made of marks.
pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Mark>, D::Error> {
    let text = String::deserialize(deserializer)?;
    if !text.len().is_multiple_of(DIGITS) {
        let message =
            format!("the trail has {} hex digits, no multiple of the {DIGITS} of an event", text.len());
        return Err(de::Error::custom(message));
    }
    text.as_bytes().chunks(DIGITS).enumerate().map(|(event, digits)| mark(event, digits)).collect()
}

fn mark<E: de::Error>(event: usize, digits: &[u8]) -> Result<Mark, E> {
    let all_hex = digits.iter().all(u8::is_ascii_hexdigit);
    let text = std::str::from_utf8(digits).ok().filter(|_| all_hex);
    let bits = text.and_then(|text| u64::from_str_radix(text, 16).ok());
    bits.map(Mark::from_bits)
        .ok_or_else(|| de::Error::custom(format!("the trail is not made of hex digits at event {event}")))
}
