//! Scenario files: one story each, in TOML, read into a checked [`Scenario`].
//!
//! [`Scenario::load`] finds the files, parses them with spans, merges includes and checks everything that can be checked before a run: a `Scenario` that exists is valid for the engine for which it was read. Problems come back as one [`Report`]:
//! the first syntax error of each file, or else every semantic error at once.
//!
//! ```toml
//! name = "partition-heal"
//! about = "The minority is cut off for a minute; after the heal everybody agrees again."
//! time_limit = "3min"
//!
//! [nodes]
//! names = ["a", "b", "c"]
//!
//! [[workload]]
//! increment = "sightings"
//! every = "200ms"
//!
//! [[step]]
//! id = "cut"
//! at = "30s"
//! partition = [["a"], ["b", "c"]]
//! for = "60s"
//!
//! [[expect]]
//! by = "40s"
//! event = { down = "a", on = "b" }
//!
//! [[expect]]
//! at_end = { counter = { name = "sightings", equals = "truth" } }
//! ```
//!
//! Every word is described in [`catalog`]; [`schema`] makes the JSON schema for editors from it.
//!
//! Absent: running anything, and reading a clock or the environment; files are read through a resolver.

mod bounds;
pub mod catalog;
mod document;
pub(crate) mod engines;
mod facts;
pub(crate) mod faults;
mod folding;
pub mod hosts;
mod issuance;
mod layers;
pub mod model;
mod netting;
mod nodes;
mod options;
mod provenance;
mod read;
pub(crate) mod rollout;
mod scene;
pub mod schema;
mod scope;
mod sense;
mod terms;
pub(crate) mod unobserved;
pub(crate) mod unusual_names;
mod write;

use std::path::Path;

pub(crate) use document::{Document, NamedEngine};
use firedrill::backend::Source;
use firedrill::file::{Files, Problems};
pub use firedrill::file::{Found, Problem, Report, Resolver, Unreadable, find};
pub(crate) use folding::Folding;
pub use model::Scenario;
pub(crate) use nodes::{SECRET, Seeds, address, made_up};
pub use options::LoadOptions;
pub(crate) use provenance::Provenance;
pub(crate) use sense::{before_genesis, impossible, strangers};
pub(crate) use write::reread_issuance;

impl Scenario {
    /// Reads a scenario and what it includes from disk.
    ///
    /// # Errors
    /// A [`Report`] with everything that is wrong.
    pub fn load(path: &Path, options: LoadOptions) -> Result<Self, Report> {
        Self::parse(&Source::read(path)?.text, path, &firedrill::file::read, options)
    }

    /// Reads a scenario from text. `path` is what messages call it; included paths are relative to it and are
    /// read by `resolver`. The engine of `options` overrides one that the file names.
    ///
    /// # Errors
    /// A [`Report`] with everything that is wrong.
    pub fn parse(
        text: &str,
        path: &Path,
        resolver: &Resolver<'_>,
        options: LoadOptions,
    ) -> Result<Self, Report> {
        Document::parse(text, path, resolver, options).map(|document| document.scenario)
    }

    /// The path that it was read from, or nothing.
    pub(crate) fn path(&self) -> &str {
        self.files.first().map_or("", |file| &file.path)
    }

    /// Whether only real bytes can run it: a byte-level verb, or hosts that differ in secret or cluster name.
    pub const fn needs_full(&self) -> bool {
        self.needs_full
    }
}

impl Document {
    /// As [`Scenario::parse`].
    pub(crate) fn parse(
        text: &str,
        path: &Path,
        resolver: &Resolver<'_>,
        options: LoadOptions,
    ) -> Result<Self, Report> {
        Self::parse_from(Provenance::File, text, path, resolver, options)
    }

    /// As [`Document::parse`], for a text that may be part of an artifact.
    pub(crate) fn parse_from(
        provenance: Provenance,
        text: &str,
        path: &Path,
        resolver: &Resolver<'_>,
        options: LoadOptions,
    ) -> Result<Self, Report> {
        let mut problems = Problems::default();
        let files = Files::gather(path, text.to_owned(), resolver, &mut problems);
        if !problems.is_empty() {
            return problems.finish(&files.files, None);
        }
        let documents = files.documents();
        read::scenario(&files, &documents, provenance, options, problems)
    }
}
