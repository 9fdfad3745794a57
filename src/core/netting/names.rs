//! Names of accounts, currencies, keys, scopes and sessions. Each is checked once, when it is created.
//!
//! Spec: src/core/spec/netting.md, Movements.

use alloc::format;
use alloc::sync::Arc;
use core::borrow::Borrow;
use core::cmp::Ordering;
use core::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// Most bytes of an account, a key or a scope.
pub const TEXT_BYTES_MAX: usize = 255;
/// Most bytes of a currency.
pub const CURRENCY_BYTES_MAX: usize = 16;
/// What the accounts of customers begin with: these cannot be overdrawn.
pub const WALLET_PREFIX: &str = "wallet:";
/// The account through which chunks balance; it ends at 0, and no movement names it.
pub const CLEARING: &str = "platform:netting_clearing";
/// The account from which the cluster's issuance is credited: it owes all that was. No movement names it.
pub const ISSUANCE: &str = "platform:issuance";

/// Why a text is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum TextError {
    /// Nothing, or only white space.
    #[error("is blank; give it 1 to {0} bytes")]
    Blank(usize),
    /// Longer than it may be.
    #[error("is {bytes} bytes long; at most {max} are allowed")]
    TooLong {
        /// Its length.
        bytes: usize,
        /// The longest allowed.
        max: usize,
    },
    /// A line break, a tab, or another character that does not print.
    #[error("contains the control character {0:?}")]
    Control(char),
    /// An account that people would take for a wallet, and that could be overdrawn.
    #[error(
        "looks like a wallet but is not one: wallets begin with {WALLET_PREFIX:?}, in small letters and with nothing before"
    )]
    Lookalike,
}

fn check(text: &str, max: usize) -> Result<(), TextError> {
    if text.trim().is_empty() {
        return Err(TextError::Blank(max));
    }
    if text.len() > max {
        return Err(TextError::TooLong { bytes: text.len(), max });
    }
    text.chars().find(|c| c.is_control()).map_or(Ok(()), |c| Err(TextError::Control(c)))
}

/// Checks that an account either is a wallet or does not look like one. A wallet with a misspelt prefix could be
/// overdrawn.
fn is_plain(account: &str) -> Result<(), TextError> {
    if account.starts_with(WALLET_PREFIX) {
        return Ok(());
    }
    let seen = account.chars().filter(|c| c.is_alphanumeric() || *c == ':').flat_map(char::to_lowercase);
    let looks_like_one = seen.take(WALLET_PREFIX.len()).eq(WALLET_PREFIX.chars());
    if looks_like_one { Err(TextError::Lookalike) } else { Ok(()) }
}

macro_rules! text {
    ($(#[$doc:meta])* $name:ident, $max:expr $(, $check:expr)?) => {
        $(#[$doc])*
        #[derive(Clone, PartialEq, Eq, Hash)]
        pub struct $name(Arc<str>);

        impl Ord for $name {
            #[inline]
            fn cmp(&self, other: &Self) -> Ordering {
                // Most names that meet are copies of one.
                if Arc::ptr_eq(&self.0, &other.0) { Ordering::Equal } else { self.0.cmp(&other.0) }
            }
        }

        impl PartialOrd for $name {
            fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
                Some(self.cmp(other))
            }
        }

        impl Borrow<str> for $name {
            fn borrow(&self) -> &str {
                &self.0
            }
        }

        impl $name {
            /// Checks the text and keeps it.
            ///
            /// # Errors
            /// [`TextError`] when it is blank, too long, or has a control character.
            pub fn new(text: &str) -> Result<Self, TextError> {
                check(text, $max)?;
                $($check(text)?;)?
                Ok(Self(Arc::from(text)))
            }

            /// The text.
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(&self.0)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{:?}", &*self.0)
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(&self.0)
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                struct Text;

                impl de::Visitor<'_> for Text {
                    type Value = $name;

                    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                        f.write_str("a string")
                    }

                    fn visit_str<E: de::Error>(self, text: &str) -> Result<$name, E> {
                        $name::new(text).map_err(|why| E::custom(format_args!("{text:?} {why}")))
                    }
                }

                deserializer.deserialize_str(Text)
            }
        }
    };
}
text! {
    /// Where money is, 1 to 255 bytes without control characters. What begins with [`WALLET_PREFIX`] cannot be
    /// overdrawn; any other account may, and does not look like a wallet.
    Account, TEXT_BYTES_MAX, is_plain
}
text! {
    /// What an amount is an amount of, such as `EUR`: 1 to 16 bytes without control characters.
    Currency, CURRENCY_BYTES_MAX
}
text! {
    /// A movement's name within its scope, given by whoever records it; the same in every retry. 1 to 255 bytes
    /// without control characters.
    Key, TEXT_BYTES_MAX
}

text! {
    /// A unit with a single writer: a world, a shard, a customer. 1 to 255 bytes without control characters.
    Scope, TEXT_BYTES_MAX
}

impl Account {
    /// Whether it may never be below zero.
    pub fn is_wallet(&self) -> bool {
        self.0.starts_with(WALLET_PREFIX)
    }

    /// The account through which chunks balance.
    pub fn clearing() -> Self {
        Self(Arc::from(CLEARING))
    }

    /// The account that owes what was issued.
    pub fn issuance() -> Self {
        Self(Arc::from(ISSUANCE))
    }

    /// Whether only the ledger itself uses it.
    pub fn is_own(&self) -> bool {
        [CLEARING, ISSUANCE].contains(&&*self.0)
    }
}

text! {
    /// A session: `sess:<scope>:<nonce>-<n>`.
    SessionId, TEXT_BYTES_MAX + 64
}

impl SessionId {
    /// The `n`-th session that a boot opens; no two boots have a `nonce` in common.
    pub fn of(scope: &Scope, nonce: u64, n: u64) -> Self {
        // A scope and two numbers are within the bound, and print.
        Self(format!("sess:{scope}:{nonce:016x}-{n}").into())
    }

    /// Whether the boot with this nonce has opened it.
    pub(crate) fn is_of_boot(&self, nonce: u64) -> bool {
        self.0.rsplit_once(':').is_some_and(|(_, last)| last.starts_with(&format!("{nonce:016x}-")))
    }

    /// Whether it is a session of this scope.
    pub fn is_of(&self, scope: &Scope) -> bool {
        let before_nonce = self.0.rsplit_once(':').map(|(before, _)| before);
        before_nonce.and_then(|before| before.strip_prefix("sess:")) == Some(scope.as_str())
    }
}
