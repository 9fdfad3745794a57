//! Keys that a service gets unless it has its own: those of a ready-made service, and those of a dependency.

use std::io::{self, Write};

use crate::model::file::{Kind, Problems, Span, Table, Value, suggestion, text};

const READY_MADE: [(&str, &str); 7] = [
    ("etcd", include_str!("defaults/etcd.toml")),
    ("mariadb", include_str!("defaults/mariadb.toml")),
    ("nats", include_str!("defaults/nats.toml")),
    ("postgresql", include_str!("defaults/postgresql.toml")),
    ("rabbitmq", include_str!("defaults/rabbitmq.toml")),
    ("redis", include_str!("defaults/redis.toml")),
    ("valkey", include_str!("defaults/valkey.toml")),
];
pub(super) const DEPENDENCY: &str = include_str!("defaults/dependency.toml");

/// `list services`
pub(crate) fn list_ready_made(out: &mut dyn Write) -> io::Result<()> {
    for (name, keys) in READY_MADE {
        writeln!(out, "[service.{name}]\n# use = \"{name}\" stands for these keys.\n{keys}")?;
    }
    writeln!(out, "# dependency = true stands for these keys.")?;
    DEPENDENCY.lines().try_for_each(|line| writeln!(out, "#   {line}"))
}

pub(super) fn expand(sections: &mut Table, problems: &mut Problems) {
    let services = sections.entries.iter_mut().find(|entry| entry.key == "service");
    let Some(Value::Table(services)) = services.map(|entry| &mut entry.node.value) else { return };

    for service in &mut services.entries {
        let Value::Table(keys) = &mut service.node.value else { continue };
        if let Some((defaults, span)) = ready_made(keys, problems) {
            lay_under(keys, defaults, span);
        }
        if let Some(mark) = keys.get("dependency").filter(|mark| mark.node.value == Value::Bool(true)) {
            lay_under(keys, DEPENDENCY, mark.key_span);
        }
    }
}

fn ready_made(keys: &Table, problems: &mut Problems) -> Option<(&'static str, Span)> {
    let entry = keys.get("use")?;
    let name = text(entry, Kind::TEXT, problems)?;
    let span = entry.node.span;

    if keys.get("image").is_some() {
        problems
            .add(span, "a ready-made service runs a server of this machine, and this one has an `image`", "here")
            .help("remove one of the two; to replace a service of a Compose file, add it to `omit` in [compose]");
        return None;
    }

    let found = READY_MADE.iter().find(|(known, _)| *known == name);
    if found.is_none() {
        let known = || READY_MADE.iter().map(|(known, _)| *known);
        problems.add(span, format!("there is no ready-made service `{name}`"), "here").help(suggestion(
            name,
            known,
            "the services",
        ));
    }
    Some((found?.1, span))
}

/// Messages about a default point to the key that has asked for it.
pub(super) fn lay_under(keys: &mut Table, defaults: &str, span: Span) {
    let defaults = toml::from_str(defaults).expect("a test reads all of them");
    if let Value::Table(mut merged) = crate::model::scenario::compose::node(&defaults, span).value {
        merged.merge(std::mem::take(keys));
        *keys = merged;
    }
}
