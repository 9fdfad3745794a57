//! What moves: accounts, currencies, legs, and the movement that keeps them balanced.
//!
//! A [`Movement`] that exists is valid: each leg is on another account or currency, none is zero or on an account of the
//! ledger itself, and the legs of a currency add up to zero. Amounts are whole minor units. No sum here can wrap: a leg
//! is at most [`MINOR_MAX`], a movement has at most [`LEGS_MAX`] of them, and sums are computed in 128 bits.
//!
//! Absent: balances, and whether a movement can be paid; that is the store's to say.
//!
//! Spec: src/core/spec/netting.md, Movements.

#[cfg(test)]
mod tests;

use alloc::collections::BTreeMap;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt::{self, Write as _};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use sha2::{Digest as _, Sha256};

use super::names::{Account, Currency, Key};

/// Most legs of a movement.
pub const LEGS_MAX: usize = 64;
/// Largest amount of a leg, in minor units: a thousand million million. A balance holds nine thousand of them.
pub const MINOR_MAX: i64 = 1_000_000_000_000_000;
/// One side of a movement: so many minor units of a currency, above zero to the account, below zero from it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Leg {
    /// Whose.
    pub account: Account,
    /// Of what.
    pub currency: Currency,
    /// How much, in minor units: a credit above zero, a debit below.
    pub minor: i64,
}

impl Leg {
    /// Where it moves money.
    fn place(&self) -> (&Account, &Currency) {
        (&self.account, &self.currency)
    }
}

/// Balanced legs under a key. Its fields cannot be changed.
#[derive(Debug, Clone, Eq, Serialize)]
pub struct Movement {
    key: Key,
    legs: Arc<[Leg]>,
    /// Set on the way from a caller's batch to the store, and never stored.
    #[serde(skip)]
    slot: Option<BatchSlot>,
}

/// A retry is the same movement, whether it comes alone or in another batch.
impl PartialEq for Movement {
    fn eq(&self, other: &Self) -> bool {
        self.key == other.key && self.legs == other.legs
    }
}

/// The position of a movement in a batch that a caller submitted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct BatchSlot {
    pub(super) batch: u64,
    pub(super) index: usize,
    /// The number of movements in the batch.
    pub(super) len: usize,
}

/// Why legs are not a valid movement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum MovementError {
    /// No legs.
    #[error("there are no legs: money goes from an account to another, so there are two at least")]
    Empty,
    /// A currency's legs do not add up to zero.
    #[error("the legs in {currency} add up to {sum} minor units, and must add up to 0")]
    Unbalanced {
        /// Which.
        currency: Currency,
        /// Their sum.
        sum: i128,
    },
    /// More legs than [`LEGS_MAX`].
    #[error("there are {0} legs; at most {LEGS_MAX} are allowed: split the movement")]
    TooManyLegs(usize),
    /// A leg that moves nothing.
    #[error("the leg on {account} in {currency} is 0: leave it out")]
    Nothing {
        /// Whose.
        account: Account,
        /// Of what.
        currency: Currency,
    },
    /// An amount beyond [`MINOR_MAX`].
    #[error("the leg on {account} is {minor} minor units; at most {MINOR_MAX} are allowed, either way")]
    TooMuch {
        /// Whose.
        account: Account,
        /// How much.
        minor: i64,
    },
    /// Two legs on one account in one currency.
    #[error("there are two legs on {account} in {currency}: give their sum as one")]
    Twice {
        /// Whose.
        account: Account,
        /// Of what.
        currency: Currency,
    },
    /// A leg on an account that only the ledger itself uses.
    #[error("{0} is the ledger's own account: name another")]
    Own(Account),
}

impl MovementError {
    /// Whether the books would not balance; all others are faults of form.
    pub const fn is_unbalanced(&self) -> bool {
        matches!(self, Self::Empty | Self::Unbalanced { .. })
    }
}

impl Movement {
    /// Checks the legs and keeps them, by account and currency: in whatever order they are sent again, it is the same
    /// movement.
    ///
    /// # Errors
    /// [`MovementError`], the first thing that is wrong.
    pub fn new(key: Key, mut legs: Vec<Leg>) -> Result<Self, MovementError> {
        if legs.is_empty() {
            return Err(MovementError::Empty);
        }
        if legs.len() > LEGS_MAX {
            return Err(MovementError::TooManyLegs(legs.len()));
        }
        for Leg { account, currency, minor } in &legs {
            if account.is_own() {
                return Err(MovementError::Own(account.clone()));
            }
            if *minor == 0 {
                return Err(MovementError::Nothing { account: account.clone(), currency: currency.clone() });
            }
            if minor.unsigned_abs() > MINOR_MAX.unsigned_abs() {
                return Err(MovementError::TooMuch { account: account.clone(), minor: *minor });
            }
        }
        legs.sort_by(|one, other| one.place().cmp(&other.place()));
        if let Some([Leg { account, currency, .. }, _]) =
            legs.array_windows().find(|[one, next]| one.place() == next.place())
        {
            return Err(MovementError::Twice { account: account.clone(), currency: currency.clone() });
        }
        let mut sums = BTreeMap::<&Currency, i128>::new();
        for Leg { currency, minor, .. } in &legs {
            *sums.entry(currency).or_default() += i128::from(*minor);
        }
        if let Some((currency, sum)) = sums.into_iter().find(|(_, sum)| *sum != 0) {
            return Err(MovementError::Unbalanced { currency: currency.clone(), sum });
        }
        Ok(Self { key, legs: legs.into(), slot: None })
    }

    pub(super) const fn slot(&self) -> Option<BatchSlot> {
        self.slot
    }

    pub(super) fn with_slot(&self, slot: Option<BatchSlot>) -> Self {
        Self { slot, ..self.clone() }
    }

    /// Its name within its scope.
    pub fn key(&self) -> &Key {
        &self.key
    }

    /// What it moves.
    pub fn legs(&self) -> &[Leg] {
        &self.legs
    }

    /// What it takes from wallets and gives to them.
    pub fn wallet_legs(&self) -> impl Iterator<Item = &Leg> {
        self.legs.iter().filter(|leg| leg.account.is_wallet())
    }

    /// What it takes from wallets, each as an amount above zero.
    pub fn wallet_debits(&self) -> impl Iterator<Item = (&Account, &Currency, i64)> {
        let debits = self.legs.iter().filter(|leg| leg.minor < 0 && leg.account.is_wallet());
        debits.map(|leg| (&leg.account, &leg.currency, -leg.minor))
    }
}

/// A movement as a text tells it, before anything was checked.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Told {
    key: Key,
    legs: Vec<Leg>,
}

impl<'de> Deserialize<'de> for Movement {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let Told { key, legs } = Told::deserialize(deserializer)?;
        Self::new(key, legs).map_err(de::Error::custom)
    }
}

/// A link of a session's chain: the digest of a movement and of all before it. Shown as 64 hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Link([u8; 32]);

impl Link {
    /// Before the first movement: 64 zeros.
    pub const GENESIS: Self = Self([0; 32]);

    /// The next link: SHA-256 of this link in hexadecimal, the key, and each leg's account, currency and amount, all
    /// followed by a line break, which none of them contains.
    #[must_use]
    pub fn then(&self, movement: &Movement) -> Self {
        let mut hash = Sha256::new_with_prefix(self.hex());
        let mut amount = String::new();
        hash.update("\n");
        let mut line = |text: &str| {
            hash.update(text);
            hash.update("\n");
        };
        line(movement.key.as_str());
        for Leg { account, currency, minor } in &*movement.legs {
            amount.clear();
            // Writing to a String cannot fail.
            let _ = write!(amount, "{minor}");
            line(account.as_str());
            line(currency.as_str());
            line(&amount);
        }
        Self(hash.finalize().into())
    }

    /// Its 32 bytes.
    pub const fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }

    fn hex(&self) -> [u8; 64] {
        const DIGITS: &[u8; 16] = b"0123456789abcdef";
        let mut text = [0; 64];
        for (pair, byte) in text.as_chunks_mut::<2>().0.iter_mut().zip(self.0) {
            pair[0] = DIGITS[usize::from(byte >> 4)];
            pair[1] = DIGITS[usize::from(byte & 15)];
        }
        text
    }

    /// Reads 64 hexadecimal digits, small letters.
    pub fn parse(text: &str) -> Option<Self> {
        let mut bytes = [0; 32];
        let digits = text.as_bytes();
        if digits.len() != 64 || digits.iter().any(u8::is_ascii_uppercase) {
            return None;
        }
        let digit = |byte: u8| char::from(byte).to_digit(16).and_then(|digit| u8::try_from(digit).ok());
        for (byte, pair) in bytes.iter_mut().zip(digits.chunks(2)) {
            *byte = digit(pair[0])? << 4 | digit(pair[1])?;
        }
        Some(Self(bytes))
    }
}

impl fmt::Display for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&String::from_utf8_lossy(&self.hex()))
    }
}

impl fmt::Debug for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Serialize for Link {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.to_string())
    }
}

impl<'de> Deserialize<'de> for Link {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        Self::parse(&text)
            .ok_or_else(|| de::Error::custom(format_args!("{text:?} is not 64 hexadecimal digits")))
    }
}
