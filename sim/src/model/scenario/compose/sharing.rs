//! Volumes that several hosts mount. Each host has a disk of its own, so nobody sees what another one writes later.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use super::model::{Choices, Obstacle, Translation, VolumeCopy};
use super::project::{Project, items, text};
use crate::file::Value;
use crate::model::ordering::OrderByKey;

/// A service that mounts a volume.
struct User<'p> {
    service: &'p str,
    target: &'p str,
    is_bind: bool,
    may_write: bool,
    ends: bool,
    has_replicas: bool,
}

pub(super) fn resolve(project: &Project, choices: &Choices<'_>, translation: &mut Translation) {
    for (source, users) in users_by_source(project, choices, translation) {
        let is_separate = choices
            .separate
            .iter()
            .any(|name| *name == source || users.iter().any(|user| user.target == *name));
        if is_separate {
            continue;
        }

        let (mut writers, others): (Vec<&User<'_>>, Vec<_>) =
            users.iter().partition(|user| user.ends && user.may_write && !user.has_replicas);
        let is_shared_live =
            others.iter().any(|user| user.may_write && (others.len() > 1 || user.has_replicas));

        // Each writer hands the volume on to the next one.
        writers.order_by_key(|writer| {
            users.iter().filter(|other| waits_for(writer.service, other.service, translation)).count()
        });
        let mut handovers: Vec<_> = writers.windows(2).map(|pair| (pair[0], pair[1])).collect();
        handovers
            .extend(writers.last().into_iter().flat_map(|last| others.iter().map(|reader| (*last, *reader))));

        let mut is_too_late = false;
        for (writer, reader) in handovers {
            is_too_late |= !add_copy(writer, reader, translation);
        }
        if is_shared_live || is_too_late {
            report_sharing(source, &users, translation);
        }
    }
}

fn users_by_source<'p>(
    project: &'p Project,
    choices: &Choices<'_>,
    translation: &Translation,
) -> BTreeMap<&'p str, Vec<User<'p>>> {
    let mut users: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (service, definition) in project.services() {
        let Some(keys) = translation.services.get(service) else { continue };
        let ends = choices
            .overridden(service, "ends")
            .map_or(keys.contains_key("ends"), |ends| *ends == Value::Bool(true));
        let has_replicas = match choices.overridden(service, "replicas") {
            Some(count) => *count != Value::Int(Some(1)),
            None => keys.get("replicas").is_some_and(|count| *count != 1),
        };

        for volume in items(&definition["volumes"]) {
            let Some(source) = volume["source"].as_str() else { continue };
            users.entry(source).or_default().push(User {
                service,
                target: text(&volume["target"]),
                is_bind: volume["type"] == "bind",
                may_write: volume["read_only"] != true,
                ends,
                has_replicas,
            });
        }
    }
    users
}

/// Whether a service is the other one, or starts after it.
fn waits_for(service: &str, other: &str, translation: &Translation) -> bool {
    let mut found = vec![service];
    let mut next = 0;
    while let Some(name) = found.get(next) {
        let dependencies = translation.services.get(*name).and_then(|keys| keys.get("depends_on"));
        for dependency in dependencies.map_or(&[][..], items).iter().map(text) {
            if !found.contains(&dependency) {
                found.push(dependency);
            }
        }
        next += 1;
    }
    found.contains(&other)
}

/// Returns whether the reader can wait for the writer.
fn add_copy(writer: &User<'_>, reader: &User<'_>, translation: &mut Translation) -> bool {
    if waits_for(writer.service, reader.service, translation) {
        return false;
    }

    let keys = translation.services.entry(reader.service.to_owned()).or_default();
    if let Json::Array(dependencies) = keys.entry("depends_on").or_insert(json!([])) {
        dependencies.push(writer.service.into());
    }
    translation.composed.copies.push(VolumeCopy {
        writer: writer.service.to_owned(),
        source: writer.target.to_owned(),
        reader: reader.service.to_owned(),
        target: reader.target.to_owned(),
    });
    true
}

/// A shared bind mount is mostly source code that nobody writes to, so it only gets a warning.
fn report_sharing(source: &str, users: &[User<'_>], translation: &mut Translation) {
    let name = |user: &User<'_>| {
        format!("{}`{}`", if user.has_replicas { "the replicas of " } else { "" }, user.service)
    };
    let names = users.iter().map(name).collect::<Vec<_>>().join(", ");

    if let Some(User { target, .. }) = users.iter().find(|user| user.is_bind) {
        translation.composed.warnings.push(format!(
            "{names} each have their own copy of the bind mount {target}; if none reads what another writes there, add \
             separate = [\"{target}\"] to [compose]"
        ));
    } else {
        translation.obstacles.push(Obstacle {
            what: format!("{names} share the writable volume `{source}` while they run, which is not simulated"),
            help: format!(
                "if one only fills it, give that service `ends = true`, and mount it read-only in the others; or write \
                 separate = [\"{source}\"] in [compose] to give each its own; or `omit` all but one"
            ),
        });
    }
}
