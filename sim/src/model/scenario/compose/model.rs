//! What goes into the translation of a Compose file, and what comes out.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value as Json};

use super::project::Project;
use super::volumes::SharedEntry;
use crate::model::file::{Entry, Table, Value};
use crate::model::text::Secrets;

/// What a drill says about its Compose file.
#[derive(Default)]
pub(crate) struct Choices<'t> {
    pub(super) omit: Vec<&'t str>,
    pub(super) ignore: Vec<&'t str>,
    pub(super) separate: Vec<&'t str>,
    /// The drill's own `[service.NAME]` tables.
    pub(super) overrides: Option<&'t Table>,
    /// The `shared_volumes` of the drill's own services and clients.
    pub(super) shared: Vec<SharedEntry<'t>>,
}

impl Choices<'_> {
    /// Whether a service of the Compose file is in the drill.
    pub(super) fn keeps(&self, name: &str, project: &Project) -> bool {
        let definition = &project.json["services"][name];
        let is_scaled_away = definition["scale"] == 0 || definition["deploy"]["replicas"] == 0;
        let is_wanted = self.overridden(name, "replicas").is_some()
            || self.ignores(name, "scale")
            || self.ignores(name, "deploy.replicas");

        !definition.is_null() && !self.omit.contains(&name) && (!is_scaled_away || is_wanted)
    }

    pub(super) fn replaces(&self, service: &str) -> bool {
        self.overrides.and_then(|all| all.get(service)).is_some_and(says_what_to_run)
    }

    pub(super) fn ignores(&self, service: &str, key: &str) -> bool {
        self.ignore.contains(&format!("{service}.{key}").as_str())
    }

    pub(super) fn service(&self, name: &str) -> Option<&Table> {
        if let Value::Table(keys) = &self.overrides?.get(name)?.node.value { Some(keys) } else { None }
    }

    pub(super) fn overridden(&self, service: &str, key: &str) -> Option<&Value> {
        Some(&self.service(service)?.get(key)?.node.value)
    }
}

/// Something in a Compose file that a drill cannot honour.
pub(crate) struct Obstacle {
    pub(crate) service: String,
    pub(crate) what: String,
    pub(crate) help: String,
}

/// What a stack needs to know of its Compose file beside the services.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Composed {
    /// Texts that must not get into a story, the longest first.
    pub secrets: Secrets,
    /// Volumes that one-shot services fill for others.
    pub copies: Vec<VolumeCopy>,
    /// For the verdict.
    pub warnings: Vec<String>,
    /// The services that come from the file, by name.
    pub(crate) services: BTreeMap<String, ComposedService>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ComposedService {
    /// `PROJECT-SERVICE`, unless the file has a `container_name`.
    pub(crate) container_prefix: Option<String>,
    /// The dependencies that need not be set up completely.
    pub(super) conditions: BTreeMap<String, Condition>,
}

/// How far a dependency has to be before a service starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Condition {
    /// `service_started`
    Started,
    /// `service_healthy`
    Healthy,
}

impl Composed {
    /// `None` if the dependency has to be set up completely.
    pub fn condition(&self, service: &str, dependency: &str) -> Option<Condition> {
        self.services.get(service)?.conditions.get(dependency).copied()
    }
}

#[derive(Default)]
pub(crate) struct Translation {
    /// The keys of each service.
    pub(crate) services: BTreeMap<String, Map<String, Json>>,
    pub(crate) obstacles: Vec<Obstacle>,
    /// The keys that have no effect in a drill, and need none.
    pub(crate) harmless: BTreeSet<String>,
    /// For each volume that hosts share while they run, where they mount it.
    pub(crate) shared: Vec<String>,
    pub(crate) composed: Composed,
}

/// A directory that one service leaves to another, which starts after it has ended.
#[derive(Debug, Clone, PartialEq, Eq)]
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
    /// Whether the reader can write to it.
    pub may_change: bool,
}

pub(super) fn says_what_to_run(entry: &Entry) -> bool {
    let Value::Table(keys) = &entry.node.value else { return false };
    ["program", "image", "use"].iter().any(|key| keys.get(key).is_some())
}
