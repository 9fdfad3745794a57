//! What a member says of itself for others to read: its HTTP address, version, role or zone.
//!
//! The core gives facts no meaning. They travel with the member's record.
//!
//! Spec: src/core/spec/gossip.md, Membership merge.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::limits::FACTS_BYTES_MAX;

/// Values by name, at most 512 bytes together.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Facts(Option<Arc<BTreeMap<String, String>>>);

/// Facts that are too long for a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "takes {0} bytes with all names and values, but at most {FACTS_BYTES_MAX} are allowed: they travel with every record"
)]
pub struct FactsTooLong(pub usize);

impl Facts {
    /// These, if they are short enough.
    ///
    /// # Errors
    /// [`FactsTooLong`].
    pub fn new(facts: BTreeMap<String, String>) -> Result<Self, FactsTooLong> {
        let bytes = facts.iter().map(|(name, value)| name.len() + value.len()).sum();
        if bytes > FACTS_BYTES_MAX {
            return Err(FactsTooLong(bytes));
        }
        Ok(Self((!facts.is_empty()).then(|| Arc::new(facts))))
    }

    /// These and one more, unless it is known or they would be too long.
    #[must_use]
    pub fn or_with(self, name: &str, value: String) -> Self {
        if self.get(name).is_some() {
            return self;
        }
        let mut facts = self.0.as_deref().cloned().unwrap_or_default();
        facts.insert(name.into(), value);
        Self::new(facts).unwrap_or(self)
    }

    /// These with a greater value for one of them. None if that fact is unknown, or the value is not greater or too long.
    pub(crate) fn raised(&self, name: &str, value: String) -> Option<Self> {
        let mut facts = self.0.as_deref()?.clone();
        let old = facts.get_mut(name).filter(|old| **old < value)?;
        *old = value;
        Self::new(facts).ok()
    }

    /// Whether `later` can be the result of raising values of these.
    pub(crate) fn precede(&self, later: &Self) -> bool {
        self < later && self.iter().map(|(name, _)| name).eq(later.iter().map(|(name, _)| name))
    }

    /// The value of one.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.as_ref()?.get(name).map(String::as_str)
    }

    /// All, by name.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().flat_map(|facts| facts.iter()).map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Whether there are none.
    pub const fn is_empty(&self) -> bool {
        self.0.is_none()
    }
}

impl Serialize for Facts {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.iter())
    }
}

impl<'de> Deserialize<'de> for Facts {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::new(BTreeMap::deserialize(deserializer)?).map_err(serde::de::Error::custom)
    }
}
