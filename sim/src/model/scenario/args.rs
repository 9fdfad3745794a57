//! What stands behind a verb: values by their keys, whatever the verb.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use firedrill_world::HostIx;

use crate::model::file::Table;

/// Whom a verb acts on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Target {
    /// These.
    Hosts(Vec<HostIx>),
    /// Whom this word means when the step fires.
    Symbol(Cow<'static, str>),
}

impl Target {
    /// One that is up, drawn from the seed.
    pub const ANY: Self = Self::Symbol(Cow::Borrowed("any"));
    /// Fewer than half of those that are up, drawn from the seed.
    pub const MINORITY: Self = Self::Symbol(Cow::Borrowed("minority"));
    /// More than half of those that are up, drawn from the seed.
    pub const MAJORITY: Self = Self::Symbol(Cow::Borrowed("majority"));
    /// Everyone that the verb can act on.
    pub const ALL: Self = Self::Symbol(Cow::Borrowed("all"));

    /// The host on which the event happened that the step waited for.
    pub const THERE: Self = Self::Symbol(Cow::Borrowed("there"));

    /// One host after another.
    pub const NEXT: Self = Self::Symbol(Cow::Borrowed("next"));

    /// Every host that is down.
    pub const DOWN: Self = Self::Symbol(Cow::Borrowed("down"));

    /// The word that stands for hosts; none where they are named.
    pub fn symbol(&self) -> Option<&str> {
        if let Self::Symbol(symbol) = self { Some(symbol) } else { None }
    }

    /// The hosts that it names; none where a symbol stands.
    pub fn hosts(&self) -> &[HostIx] {
        if let Self::Hosts(hosts) = self { hosts } else { &[] }
    }
}

/// The value of one key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Value {
    /// `true` or `false`.
    Truth(bool),
    /// A whole number.
    Count(u64),
    /// A text, or one of the words to choose from.
    Text(String),
    /// A duration.
    Duration(Duration),
    /// A clock offset, in microseconds.
    Offset(i64),
    /// A latency or a stretch of the run: its least and its most.
    Range(Duration, Duration),
    /// A share or a clock rate, in parts per million.
    Ppm(u32),
    /// Bytes a second.
    Bandwidth(u64),
    /// Where a host listens.
    Address(SocketAddr),
    /// Whom it acts on.
    Target(Target),
    /// The sides of a partition.
    Groups(Vec<Target>),
    /// Kinds of message.
    Kinds(Vec<&'static str>),
    /// Settings of the system's own.
    Config(Table),
}

impl Value {
    /// The targets in it.
    pub fn targets(&self) -> &[Target] {
        match self {
            Self::Target(target) => std::slice::from_ref(target),
            Self::Groups(groups) => groups,
            Self::Truth(_)
            | Self::Count(_)
            | Self::Text(_)
            | Self::Duration(_)
            | Self::Offset(_)
            | Self::Range(..)
            | Self::Ppm(_)
            | Self::Bandwidth(_)
            | Self::Address(_)
            | Self::Kinds(_)
            | Self::Config(_) => &[],
        }
    }

    /// The same, to be changed.
    pub fn targets_mut(&mut self) -> &mut [Target] {
        match self {
            Self::Target(target) => std::slice::from_mut(target),
            Self::Groups(groups) => groups,
            Self::Truth(_)
            | Self::Count(_)
            | Self::Text(_)
            | Self::Duration(_)
            | Self::Offset(_)
            | Self::Range(..)
            | Self::Ppm(_)
            | Self::Bandwidth(_)
            | Self::Address(_)
            | Self::Kinds(_)
            | Self::Config(_) => &mut [],
        }
    }
}

impl From<Target> for Value {
    fn from(target: Target) -> Self {
        Self::Target(target)
    }
}

impl From<Vec<Target>> for Value {
    fn from(groups: Vec<Target>) -> Self {
        Self::Groups(groups)
    }
}

impl From<Duration> for Value {
    fn from(duration: Duration) -> Self {
        Self::Duration(duration)
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}

/// The values behind a verb, by their keys.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Args(pub BTreeMap<&'static str, Value>);

/// What a verb reads: nothing, where the key was left out.
impl Args {
    /// The hosts that a target means, once it is settled whom a symbol means.
    pub fn hosts(&self, key: &str) -> &[HostIx] {
        if let Some(Value::Target(target)) = self.0.get(key) { target.hosts() } else { &[] }
    }

    /// The sides of a partition, likewise.
    pub fn groups(&self, key: &str) -> Vec<&[HostIx]> {
        let Some(Value::Groups(groups)) = self.0.get(key) else { return Vec::new() };
        groups.iter().map(Target::hosts).collect()
    }

    /// Kinds of message; none where it is about all of them.
    pub fn kinds(&self, key: &str) -> &[&'static str] {
        if let Some(Value::Kinds(kinds)) = self.0.get(key) { kinds } else { &[] }
    }

    /// Settings of the system's own.
    pub fn config(&self, key: &str) -> Option<&Table> {
        if let Some(Value::Config(table)) = self.0.get(key) { Some(table) } else { None }
    }

    /// A whole number.
    pub fn count(&self, key: &str) -> Option<u64> {
        if let Some(Value::Count(count)) = self.0.get(key) { Some(*count) } else { None }
    }

    /// A whole number, as a size; 0 where it was left out.
    pub fn size(&self, key: &str) -> usize {
        self.count(key).and_then(|count| usize::try_from(count).ok()).unwrap_or_default()
    }

    /// `true` or `false`; `false` where it was left out.
    pub fn truth(&self, key: &str) -> bool {
        matches!(self.0.get(key), Some(Value::Truth(true)))
    }

    /// A text, or the word that was chosen.
    pub fn text(&self, key: &str) -> Option<&str> {
        if let Some(Value::Text(text)) = self.0.get(key) { Some(text) } else { None }
    }

    /// A duration.
    pub fn duration(&self, key: &str) -> Option<Duration> {
        if let Some(Value::Duration(duration)) = self.0.get(key) { Some(*duration) } else { None }
    }

    /// A clock offset, in microseconds.
    pub fn offset_us(&self, key: &str) -> Option<i64> {
        if let Some(Value::Offset(us)) = self.0.get(key) { Some(*us) } else { None }
    }

    /// The least and the most of a latency or a stretch.
    pub fn range(&self, key: &str) -> Option<(Duration, Duration)> {
        if let Some(Value::Range(low, high)) = self.0.get(key) { Some((*low, *high)) } else { None }
    }

    /// A share or a clock rate, in parts per million.
    pub fn ppm(&self, key: &str) -> Option<u32> {
        if let Some(Value::Ppm(ppm)) = self.0.get(key) { Some(*ppm) } else { None }
    }

    /// Bytes a second.
    pub fn bandwidth(&self, key: &str) -> Option<u64> {
        if let Some(Value::Bandwidth(bytes)) = self.0.get(key) { Some(*bytes) } else { None }
    }

    /// Where a host listens.
    pub fn address(&self, key: &str) -> Option<SocketAddr> {
        if let Some(Value::Address(address)) = self.0.get(key) { Some(*address) } else { None }
    }

    /// Every target, the sides of partitions among them.
    pub fn targets(&self) -> impl Iterator<Item = &Target> {
        self.0.values().flat_map(Value::targets)
    }

    /// The same, to be changed.
    pub fn targets_mut(&mut self) -> impl Iterator<Item = &mut Target> {
        self.0.values_mut().flat_map(Value::targets_mut)
    }

    /// Every host that it names.
    pub fn named(&self) -> impl Iterator<Item = HostIx> {
        self.targets().flat_map(Target::hosts).copied()
    }
}
