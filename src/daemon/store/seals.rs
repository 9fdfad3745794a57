//! Checksums of rows, so that nobody alters money unseen: not a disk, and with a secret ([store] secret) not somebody who can
//! write to the database either.
//!
//! A checksum covers the name of the table and every column of a row. What is missing, or was restored from a backup, still
//! has right ones: that is found by what rows say of each other (`ledger::check`).

use firedrill_core::config::Secret;
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;

use super::sql::Value;

/// Makes the checksums of rows. Without a secret, they are only good against damage.
#[derive(Clone)]
pub(crate) struct Seals {
    mac: Hmac<Sha256>,
    has_secret: bool,
    renews: bool,
    /// The id of the database, once it is known.
    id: Option<i64>,
    skipped: Option<Skipped>,
}

/// Why `firedrilld --verify` reads rows without comparing their checksums. A node never does.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Skipped {
    UnknownSecret,
    /// The tables are those of release 0.1.0, which has no checksums, statements, results or positions.
    FirstRelease,
}

impl std::fmt::Debug for Seals {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Seals(..)")
    }
}

impl Default for Seals {
    fn default() -> Self {
        Self::of(None)
    }
}

impl Seals {
    /// Those with this secret.
    pub(crate) fn of(secret: Option<&Secret>) -> Self {
        let bytes = secret.map_or(&[][..], Secret::as_bytes);
        let mac = Hmac::new_from_slice(bytes).expect("HMAC takes a key of any length");
        Self { mac, has_secret: secret.is_some(), renews: false, id: None, skipped: None }
    }

    /// Accepts every row, and cannot be used for writing.
    pub(super) fn skipped(why: Skipped) -> Self {
        Self { skipped: Some(why), ..Self::default() }
    }

    pub(super) fn is_first_release(&self) -> bool {
        self.skipped == Some(Skipped::FirstRelease)
    }

    /// Whether a row may be used with its stored checksum.
    pub(super) fn accepts(&self, table: &str, row: &[Value], stored: Option<Value>) -> bool {
        self.skipped.is_some() || stored == Some(Value::Int(self.seal(table, row)))
    }

    /// The same, for a database whose rows get them whatever they had before.
    #[must_use]
    pub(crate) fn renewing(self) -> Self {
        Self { renews: true, ..self }
    }

    /// Those of one database: rows of another have others.
    pub(super) fn of_database(&self, id: i64) -> Self {
        let mut own = self.clone();
        own.mac.update(&id.to_le_bytes());
        own.id = Some(id);
        own
    }

    pub(super) const fn id(&self) -> Option<i64> {
        self.id
    }

    pub(crate) const fn has_secret(&self) -> bool {
        self.has_secret
    }

    pub(super) const fn renews(&self) -> bool {
        self.renews
    }

    /// The checksum of a text that left the database.
    pub(crate) fn seal_text(&self, text: &str) -> i64 {
        self.seal("", &[text.into()])
    }

    /// The checksum of a row.
    pub(super) fn seal(&self, table: &str, values: &[Value]) -> i64 {
        assert!(self.skipped.is_none(), "a row that was not verified never gets a checksum");

        let mut mac = self.mac.clone();
        let mut add = |kind: u8, bytes: &[u8]| {
            // With its length, no text runs into the next one.
            mac.update(&[kind]);
            mac.update(&(bytes.len() as u64).to_le_bytes());
            mac.update(bytes);
        };
        add(b't', table.as_bytes());
        for value in values {
            match value {
                Value::Text(text) => add(b't', text.as_bytes()),
                Value::Int(number) => add(b'i', &number.to_le_bytes()),
                Value::NoText | Value::Nothing => add(b'n', &[]),
            }
        }
        let digest = mac.finalize().into_bytes();
        i64::from_le_bytes(std::array::from_fn(|byte| digest[byte]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_table_value_or_secret_has_another_checksum() {
        let (plain, keyed) = (Seals::default(), Seals::of(Some(&Secret::new("a secret"))));
        let row = [Value::from("ab"), "c".into(), 1.into(), Value::Nothing];
        let seal = plain.seal("accounts", &row);
        assert_eq!(plain.seal("accounts", &[Value::from("ab"), "c".into(), 1.into(), Value::NoText]), seal);
        assert_ne!(plain.seal("postings", &row), seal);
        assert_ne!(keyed.seal("accounts", &row), seal);
        for other in [
            [Value::from("a"), "bc".into(), 1.into(), Value::Nothing],
            [Value::from("ab"), "c".into(), 2.into(), Value::Nothing],
            [Value::from("ab"), "c".into(), 1.into(), Value::from("")],
        ] {
            assert_ne!(plain.seal("accounts", &other), seal, "{other:?}");
        }
    }
}
