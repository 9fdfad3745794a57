//! Decides what becomes of a volume or a real directory that several hosts mount.
//!
//! Hosts share it live if one can write while another runs. A volume that one-shot services only prepare is copied instead: that keeps
//! the files of a database on its own disk, where a power loss reaches them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde_json::{Value as Json, json};

use super::images::Purpose;
use super::model::{Choices, Condition, Translation, VolumeCopy};
use super::project::{Project, items, text};
use super::volumes::{Mount, Source, mounts};
use crate::model::file::Value;
use crate::model::ordering::OrderByKey;

/// A service that mounts a volume.
struct User<'p> {
    service: &'p str,
    mount: Mount<'p>,
    /// The name of the volume. `None` for the real machine.
    volume: Option<String>,
    /// What it mounts of that.
    path: PathBuf,
    ends: bool,
    has_replicas: bool,
}

impl User<'_> {
    /// Whether this is where a database keeps its files.
    fn is_data_directory(&self, project: &Project) -> bool {
        let Mount { target, is_read_only, .. } = self.mount;
        let is_store =
            Purpose::of(text(&project.json["services"][self.service]["image"])) == Some(Purpose::Store);
        let is_for_data = ["/var/lib", "/var/opt", "/bitnami"].iter().any(|top| target.starts_with(top))
            || target.contains("data");

        is_store && is_for_data && !is_read_only && !self.ends && !self.path.is_file()
    }
}

pub(super) fn resolve(project: &Project, choices: &Choices<'_>, translation: &mut Translation) {
    let users = users(project, choices, translation);

    let mut groups: BTreeMap<_, Vec<&User<'_>>> = BTreeMap::new();
    for user in &users {
        groups.entry((&user.volume, top(user, &users, project, translation))).or_default().push(user);
    }

    for ((volume, top), group) in groups {
        let is_shared_with_drill = choices.shared.iter().any(|entry| match volume {
            Some(name) => entry.name == Some(name),
            None => entry.overlaps(top),
        });
        let is_one_host = group.iter().all(|user| user.service == group[0].service && !user.has_replicas);
        let is_private = is_one_host && (group.len() == 1 || group[0].volume.is_none());
        let is_constant = group.iter().all(|user| user.mount.is_read_only && user.volume.is_none());

        if is_shared_with_drill || !is_private && !is_constant && !hand_over(&group, translation) {
            share(&group, top, translation);
        } else if is_private && !is_constant {
            warn_of_copies(&group, translation);
        }

        if let Some(name) = volume
            && !top.as_os_str().is_empty()
        {
            translation.composed.warnings.push(format!(
                "no service can create the subpath {} of the volume `{name}`, so that is an empty directory",
                top.display()
            ));
        }
    }
}

/// The bind mounts of a single host are copies on its own disk. That shows only if one file has two paths.
fn warn_of_copies(users: &[&User<'_>], translation: &mut Translation) {
    for outer in users {
        for inner in users {
            let Ok(below) = inner.path.strip_prefix(&outer.path) else { continue };
            let second_path = Path::new(outer.mount.target).join(below);

            if second_path != Path::new(inner.mount.target) {
                translation.composed.warnings.push(format!(
                    "{} and {} of `{}` overlap, but are separate copies; list both in its `shared_volumes` if one has to show \
                     changes to the other",
                    outer.mount.target, inner.mount.target, outer.service
                ));
                return;
            }
        }
    }
}

/// The outermost mounted directory that contains what a user mounts.
fn top<'u>(
    user: &'u User<'_>,
    all: &'u [User<'_>],
    project: &Project,
    translation: &mut Translation,
) -> &'u Path {
    let mut around: Vec<_> = all
        .iter()
        .filter(|other| other.volume == user.volume && user.path.starts_with(&other.path))
        .collect();
    around.order_by_key(|other| &other.path);
    let outermost = around[0];

    // Many projects mount the whole checkout for its code, and keep the files of their database inside it.
    let database = around.iter().find(|other| other.volume.is_none() && other.is_data_directory(project));
    let Some(database) = database.filter(|database| database.path != outermost.path) else {
        return &outermost.path;
    };

    if std::ptr::eq(*database, user) && outermost.service != user.service {
        let target = user.mount.target;
        translation.composed.warnings.push(format!(
            "{target} of `{}` is on its own disk, so `{}` does not see it change below {}; if that is fine, add \
             separate = [\"{target}\"] to [compose]",
            user.service, outermost.service, outermost.mount.target
        ));
    }
    &database.path
}

fn users<'p>(project: &'p Project, choices: &Choices<'_>, translation: &mut Translation) -> Vec<User<'p>> {
    let mut users = Vec::new();
    let mut separate = choices.separate.clone();

    for (service, _) in project.services() {
        let Some(keys) = translation.services.get(service) else { continue };
        let ends = choices
            .overridden(service, "ends")
            .map_or(keys.contains_key("ends"), |ends| *ends == Value::Bool(true));
        let has_replicas = match choices.overridden(service, "replicas") {
            Some(count) => *count != Value::Int(Some(1)),
            None => keys.get("replicas").is_some_and(|count| *count != 1),
        };

        for mount in mounts(service, project) {
            let (volume, path) = match mount.source.clone() {
                Source::Named(name, subpath) => (Some(name), subpath),
                Source::Bind(path) => (None, path),
                Source::Anonymous | Source::Tmpfs | Source::Refused(_) => continue,
            };
            if choices.separate.contains(&mount.target) {
                separate.push(mount.written);
            }
            users.push(User { service, mount, volume, path, ends, has_replicas });
        }
    }

    for name in choices
        .separate
        .iter()
        .filter(|name| users.iter().all(|user| ![user.mount.written, user.mount.target].contains(name)))
    {
        translation.composed.warnings.push(format!(
            "`separate` has {name:?}, which is neither a volume nor a mount point of any service"
        ));
    }

    users.retain(|user| !separate.contains(&user.mount.written));
    users
}

/// Arranges for each one-shot service to leave a copy to the next user. Returns whether that is all the sharing there is.
fn hand_over(users: &[&User<'_>], translation: &mut Translation) -> bool {
    let (mut writers, others): (Vec<&User<'_>>, Vec<&User<'_>>) =
        users.iter().partition(|user| user.ends && !user.mount.is_read_only && !user.has_replicas);
    writers.order_by_key(|writer| {
        users.iter().filter(|other| waits_for(writer.service, other.service, translation)).count()
    });
    let Some(last) = writers.last() else { return false };

    let mut handovers: Vec<_> = writers.windows(2).map(|pair| (pair[0], pair[1])).collect();
    handovers.extend(others.iter().map(|reader| (*last, *reader)));

    let is_written_live =
        others.iter().any(|user| !user.mount.is_read_only && (others.len() > 1 || user.has_replicas));
    let is_too_late = writers
        .iter()
        .any(|writer| others.iter().any(|reader| waits_for(writer.service, reader.service, translation)))
        || handovers.iter().any(|(writer, reader)| writer.service == reader.service);
    if is_written_live || is_too_late || users.iter().any(|user| user.path != last.path) {
        return false;
    }

    // A job that nothing awaits may itself wait for a reader. With this condition, a reader that needs its files gets a second start.
    let is_awaited = |(writer, reader): &(&User<'_>, &User<'_>)| {
        translation.services[writer.service].contains_key("ends")
            || waits_for(reader.service, writer.service, translation)
    };
    if !handovers.iter().all(is_awaited) {
        for (writer, reader) in handovers {
            if !waits_for(reader.service, writer.service, translation) {
                add_dependency(reader.service, writer.service, Some(Condition::Started), translation);
            }
        }
        return false;
    }

    for (writer, reader) in handovers {
        add_copy(writer, reader, translation);
    }
    true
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

fn add_dependency(service: &str, other: &str, condition: Option<Condition>, translation: &mut Translation) {
    let keys = translation.services.entry(service.to_owned()).or_default();
    if let Json::Array(dependencies) = keys.entry("depends_on").or_insert(json!([])) {
        dependencies.push(other.into());
    }

    let conditions = &mut translation.composed.services.entry(service.to_owned()).or_default().conditions;
    match condition {
        Some(condition) => conditions.insert(other.to_owned(), condition),
        None => conditions.remove(other),
    };
}

fn add_copy(writer: &User<'_>, reader: &User<'_>, translation: &mut Translation) {
    add_dependency(reader.service, writer.service, None, translation);

    translation.composed.copies.push(VolumeCopy {
        writer: writer.service.to_owned(),
        source: writer.mount.target.to_owned(),
        reader: reader.service.to_owned(),
        target: reader.mount.target.to_owned(),
        may_change: !reader.mount.is_read_only,
    });
}

fn share(users: &[&User<'_>], top: &Path, translation: &mut Translation) {
    let mut places = Vec::new();

    for user in users {
        // Docker creates a missing bind source, but refuses a missing subpath. The outermost one can only be prepared outside of Compose.
        let mount = match &user.volume {
            Some(name) => {
                json!({ "name": name, "subpath": user.path.to_string_lossy(), "nocopy": user.mount.nocopy, "create": user.path == top })
            }
            None => json!({ "source": user.path.to_string_lossy(), "create": true }),
        };

        let keys = translation.services.entry(user.service.to_owned()).or_default();
        keys.entry("shared_volumes").or_insert(json!({}))[user.mount.target] = mount;
        places.push(format!("{}:{}", user.service, user.mount.target));
    }
    translation.shared.push(places.join(", "));
}
