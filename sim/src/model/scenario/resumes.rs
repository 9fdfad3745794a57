//! `[resumes]`: the requests that the services of a stack have to answer again once faults are over.
//!
//! Spec: docs/reference/verdicts.md, Service must resume.

use std::collections::BTreeMap;

use super::stack::Stack;
use super::words::InvariantRow;
use crate::model::file::{Entry, Fields, Form, Key, Kind, Page, Problems, Written, key, suggestion, texts};

pub(crate) const RESUMES: InvariantRow = InvariantRow {
    name: "resumes",
    demands: "each service answers its usual requests again once faults are over",
};

pub(super) const KEY: Key = key(
    "resumes",
    Kind::new(Form::Named(&Kind::TEXTS), "a table", "addresses and lists of requests"),
    "Written by `fuzz`. The kinds of request that each `\"SERVICE:PORT\"` has to answer again after the faults, such as \
     `[\"POST /orders\"]`, or `[\"bytes\"]` for a protocol that is not decoded. Clients go on until then.",
);

/// The kind of all requests in a protocol that is not decoded.
pub(crate) const BYTES: &str = "bytes";

/// Where a service takes requests.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub(crate) struct Listener {
    pub(crate) service: String,
    pub(crate) port: u16,
}

/// The kinds of request that are judged, for each listener.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Resumes(pub(crate) BTreeMap<Listener, Vec<String>>);

impl Resumes {
    /// `None` if the file lacks the table.
    pub(super) fn read(top: &Fields<'_>, stack: &Stack, problems: &mut Problems) -> Option<Self> {
        let (_, table) = top.table(KEY.name, problems)?;

        let mut resumes = Self::default();
        for entry in &table.entries {
            let listener = listener(entry, stack, problems);
            let kinds = texts(entry, Kind::TEXTS, false, problems);
            if let Some((listener, kinds)) = listener.zip(kinds) {
                resumes.0.insert(listener, kinds.into_iter().map(|(kind, _)| kind.to_owned()).collect());
            }
        }
        Some(resumes)
    }

    pub(super) fn write(&self, page: &mut Page) {
        page.section("[resumes]");
        for (Listener { service, port }, kinds) in &self.0 {
            page.entry(&format!("\"{service}:{port}\""), &Written::texts(kinds.iter().map(String::as_str)));
        }
    }

    pub(crate) fn has_service(&self, service: &str) -> bool {
        self.0.keys().any(|listener| listener.service == service)
    }
}

fn listener(entry: &Entry, stack: &Stack, problems: &mut Problems) -> Option<Listener> {
    let parts = entry.key.rsplit_once(':').and_then(|(service, port)| Some((service, port.parse().ok()?)));
    let Some((service, port)) = parts else {
        problems
            .add(entry.key_span, format!("`{}` is not a service and a port", entry.key), "in [resumes]")
            .help("write them in quotes, such as \"app:8080\"");
        return None;
    };

    if stack.service(service).is_none() {
        let names = || stack.services.iter().map(|service| service.name.as_str());
        problems
            .add(entry.key_span, format!("unknown service `{service}`"), "no service of this name")
            .help(suggestion(service, names, "the services"));
        return None;
    }
    Some(Listener { service: service.to_owned(), port })
}
