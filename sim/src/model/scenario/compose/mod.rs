//! `[compose]`: the services of a Compose file, as a front end of a stack.
//!
//! Compose itself resolves the file. Its output becomes `[service.NAME]` tables, below those of the drill. They hold values of `.env`,
//! so they exist only in memory: a drill that is written again has `[compose]` in their place.

mod images;
mod model;
mod project;
mod secrets;
mod service;
mod sharing;
mod variables;
mod volumes;

use serde_json::Value as Json;

pub(crate) use self::images::Purpose;
use self::model::says_what_to_run;
pub(crate) use self::model::{Choices, Obstacle, Translation};
pub use self::model::{Composed, Condition, VolumeCopy};
pub(crate) use self::project::Project;
pub use self::volumes::canonical_source;
pub(super) use self::volumes::{mount_warnings, refuse_unshared};
use crate::model::file::{
    Entry, Fields, Key, Kind, Node, Problems, Span, Table, Value, Written, key, need, suggestion, texts,
};
use crate::model::text::Secrets;

pub(super) const KEYS: &[Key] = &[
    need("file", Kind::TEXT, "A Compose file, or the saved output of `docker compose config --format json`."),
    key(
        "omit",
        Kind::TEXTS,
        "Services to leave out. To replace one, define a [service.NAME] with the same name.",
    ),
    key(
        "ignore",
        Kind::TEXTS,
        "Compose keys to ignore because they are not simulated, each written as \"SERVICE.KEY\".",
    ),
    key(
        "separate",
        Kind::TEXTS,
        "Shared volumes, or targets of shared bind mounts, of which each host gets a separate copy on its own disk.",
    ),
];

pub(crate) fn translate(project: &Project, choices: &Choices<'_>) -> Translation {
    let mut translation = Translation::default();
    for (name, definition) in project.services().filter(|(name, _)| choices.keeps(name, project)) {
        service::translate(name, definition, project, choices, &mut translation);
    }

    let unset = project
        .unset
        .iter()
        .map(|name| format!("the variable {name} is not set, so Compose has left it blank"));
    translation.composed.warnings.extend(unset);

    service::drop_ambiguous_aliases(&mut translation);
    sharing::resolve(project, choices, &mut translation);
    translation.composed.secrets = Secrets::new(secrets::find(project));
    translation
}

/// The secrets of a drill that has no Compose file. What these tables of the drill contain is public.
pub(super) fn secrets_without_compose<'t>(tables: impl IntoIterator<Item = &'t Table>) -> Secrets {
    let public: String = tables.into_iter().map(|table| Written::of_table(table).flat()).collect();
    Secrets::new(secrets::of_working_directory(&public))
}

/// Lays the services of a stack's sections over those of its Compose file, if it has one.
pub(super) fn expand(sections: &mut Table, problems: &mut Problems) -> Option<Composed> {
    let Some(entry) = sections.get("compose") else { return Some(Composed::default()) };
    let Value::Table(table) = &entry.node.value else {
        problems
            .add(entry.node.span, "`compose` is a table", "here")
            .help("write [compose], and below it file = \"compose.yaml\"");
        return None;
    };

    let fields = Fields::open(table, KEYS, "[compose]", entry.key_span, problems);
    let file = fields.text("file", problems)?;
    let span = fields.entry("file")?.node.span;
    let project = Project::load(file).map_err(|why| _ = problems.add(span, why, "this Compose file")).ok()?;

    let lists = ["omit", "ignore", "separate"].map(|key| {
        fields.entry(key).and_then(|list| texts(list, Kind::TEXTS, false, problems)).unwrap_or_default()
    });
    let known = || project.services().map(|(name, _)| name);
    for (name, span) in lists[0].iter().filter(|(name, _)| known().all(|known| known != *name)) {
        problems.add(*span, format!("{file} has no service `{name}`"), "here").help(suggestion(
            name,
            known,
            "its services",
        ));
    }

    let [omit, ignore, separate] = lists.map(|list| list.into_iter().map(|(name, _)| name).collect());
    let overrides = sections
        .get("service")
        .and_then(|entry| if let Value::Table(all) = &entry.node.value { Some(all) } else { None });
    for entry in overrides.iter().flat_map(|all| &all.entries).filter(|entry| !says_what_to_run(entry)) {
        if known().map(|known| strsim::osa_distance(known, &entry.key)).min() == Some(1) {
            problems
                .add(
                    entry.key_span,
                    format!("{file} has no service `{}`", entry.key),
                    "has no `program` either",
                )
                .help(suggestion(&entry.key, known, "its services"));
        }
    }

    let translation = translate(
        &project,
        &Choices { omit, ignore, separate, overrides, shared: volumes::shared_entries(sections) },
    );
    for Obstacle { what, help, .. } in translation.obstacles {
        problems.add(span, what, "in this Compose file").help(help);
    }

    let services = node(&serde_json::json!(translation.services), span);
    let mut expanded =
        Table { span, entries: vec![Entry { key: "service".to_owned(), key_span: span, node: services }] };
    expanded.merge(std::mem::take(sections));
    *sections = expanded;
    drop_overrides_of_omitted(sections, &project, &translation.composed);

    Some(translation.composed)
}

/// `init` has written keys for services that the user may omit later. Only a table that says what to run replaces such a service.
fn drop_overrides_of_omitted(sections: &mut Table, project: &Project, composed: &Composed) {
    let services = sections.entries.iter_mut().find(|entry| entry.key == "service");
    let Some(Value::Table(services)) = services.map(|entry| &mut entry.node.value) else { return };

    let is_omitted = |name: &str| {
        !composed.services.contains_key(name) && project.services().any(|(known, _)| known == name)
    };
    services.entries.retain(|entry| !is_omitted(&entry.key) || says_what_to_run(entry));
}

/// A value that stands in no file. Messages about it point to `span`.
pub(super) fn node(json: &Json, span: Span) -> Node {
    let value = match json {
        Json::Null => Value::Text(String::new()),
        Json::Bool(truth) => Value::Bool(*truth),
        Json::Number(number) => Value::Int(number.as_i128()),
        Json::String(text) => Value::Text(text.clone()),
        Json::Array(items) => Value::List(items.iter().map(|item| node(item, span)).collect()),
        Json::Object(fields) => {
            let entries = fields.iter().map(|(key, value)| Entry {
                key: key.clone(),
                key_span: span,
                node: node(value, span),
            });
            Value::Table(Table { span, entries: entries.collect() })
        }
    };
    Node { span, value }
}
