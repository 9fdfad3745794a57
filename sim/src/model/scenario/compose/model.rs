//! What goes into the translation of a Compose file, and what comes out.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value as Json};

use crate::file::{Table, Value};
use crate::text::Secrets;

/// What a drill says about its Compose file.
#[derive(Default)]
pub(crate) struct Choices<'t> {
    pub(super) omit: Vec<&'t str>,
    pub(super) ignore: Vec<&'t str>,
    pub(super) separate: Vec<&'t str>,
    /// The drill's own `[service.NAME]` tables.
    pub(super) overrides: Option<&'t Table>,
}

impl Choices<'_> {
    pub(super) fn service(&self, name: &str) -> Option<&Table> {
        if let Value::Table(keys) = &self.overrides?.get(name)?.node.value { Some(keys) } else { None }
    }

    pub(super) fn overridden(&self, service: &str, key: &str) -> Option<&Value> {
        Some(&self.service(service)?.get(key)?.node.value)
    }
}

/// Something in a Compose file that a drill cannot honour.
pub(crate) struct Obstacle {
    pub(crate) what: String,
    pub(crate) help: String,
}

/// What a stack needs to know of its Compose file beside the services.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Composed {
    /// Texts that must not get into a story, the longest first.
    pub secrets: Secrets,
    /// Volumes that one-shot services fill for others.
    pub copies: Vec<VolumeCopy>,
    /// For the verdict.
    pub warnings: Vec<String>,
}

#[derive(Default)]
pub(crate) struct Translation {
    /// The keys of each service.
    pub(crate) services: BTreeMap<String, Map<String, Json>>,
    pub(crate) obstacles: Vec<Obstacle>,
    /// The keys that have no effect in a drill, and need none.
    pub(crate) harmless: BTreeSet<String>,
    pub(crate) composed: Composed,
}

/// A directory that one service leaves to another, which starts after it has ended.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct VolumeCopy {
    /// The one-shot service.
    pub writer: String,
    /// Where that has the directory.
    pub source: String,
    /// The other service.
    pub reader: String,
    /// Where that gets it.
    pub target: String,
}
