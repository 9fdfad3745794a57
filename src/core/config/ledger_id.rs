//! The identity of a ledger, as `store.ledger_id` names it.

use core::fmt;
use core::str::FromStr;

/// The random id that a ledger gets when it is created. All its copies share it. Its text form has 16 hexadecimal digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LedgerId(u64);

impl LedgerId {
    /// The id that a database stores as this number. This serves `firedrill-daemon`, and may change.
    #[doc(hidden)]
    pub const fn from_stored(id: i64) -> Self {
        Self(id.cast_unsigned())
    }
}

impl fmt::Display for LedgerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// The error for a text that is not a [`LedgerId`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("must have 16 hexadecimal digits")]
#[non_exhaustive]
pub struct LedgerIdError;

impl FromStr for LedgerId {
    type Err = LedgerIdError;

    fn from_str(text: &str) -> Result<Self, LedgerIdError> {
        // `from_str_radix` would also accept a sign.
        if text.len() != 16 || !text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(LedgerIdError);
        }
        u64::from_str_radix(text, 16).map(Self).map_err(|_| LedgerIdError)
    }
}
