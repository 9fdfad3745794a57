//! The volumes and bind mounts of a service, in one form however the Compose file writes them.

use std::path::{Path, PathBuf};

use serde_json::Value as Json;

use super::project::{Project, fields, items, text};
use crate::model::file::{Entry, Problems, Span, Table, Value};

/// Every container has these anyway.
const USUAL_DEVICES: [&str; 4] = ["/dev/null", "/dev/random", "/dev/urandom", "/dev/shm"];

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Source {
    /// A named volume, and the subpath within it.
    Named(String, PathBuf),
    Anonymous,
    /// A real path, which need not exist.
    Bind(PathBuf),
    Tmpfs,
    /// Why it is not simulated, as a clause that follows `volumes`.
    Refused(String),
}

pub(super) struct Mount<'p> {
    pub(super) source: Source,
    /// The source as Compose prints it.
    pub(super) written: &'p str,
    pub(super) target: &'p str,
    pub(super) is_read_only: bool,
    pub(super) nocopy: bool,
}

pub(super) fn mounts<'p>(service: &str, project: &'p Project) -> Vec<Mount<'p>> {
    let mut mounts = Vec::new();

    for volume in items(&project.json["services"][service]["volumes"]) {
        let written = text(&volume["source"]);
        let target = text(&volume["target"]);
        if USUAL_DEVICES.contains(&written) && USUAL_DEVICES.contains(&target) {
            continue;
        }

        mounts.push(Mount {
            source: source(volume, project),
            written,
            target,
            is_read_only: volume["read_only"] == true,
            nocopy: volume["volume"]["nocopy"] == true,
        });
    }
    mounts
}

fn source(volume: &Json, project: &Project) -> Source {
    let name = text(&volume["source"]);
    let subpath = text(&volume["volume"]["subpath"]);
    let options = &project.json["volumes"][name]["driver_opts"];
    let is_bound = text(&options["o"]).split(',').any(|option| option == "bind");

    match text(&volume["type"]) {
        "tmpfs" => Source::Tmpfs,
        "bind" => bind(Path::new(name)),
        "volume" if name.is_empty() => Source::Anonymous,
        "volume" if options.is_null() => Source::Named(first_key(name, project).to_owned(), subpath.into()),
        "volume" if is_bound => bind(&Path::new(text(&options["device"])).join(subpath)),
        "volume" => Source::Refused(format!("has `{name}`, whose `driver_opts` are not simulated")),
        kind => Source::Refused(format!("has one of the type {kind:?}, which is not simulated")),
    }
}

/// Several keys of `volumes` may have the same `name`.
fn first_key<'p>(key: &'p str, project: &'p Project) -> &'p str {
    let name = &project.json["volumes"][key]["name"];
    fields(&project.json["volumes"])
        .find(|(_, other)| !name.is_null() && other["name"] == *name)
        .map_or(key, |(first, _)| first)
}

/// An entry of `shared_volumes`.
pub(super) struct SharedEntry<'t> {
    pub(super) name: Option<&'t str>,
    pub(super) source: Option<PathBuf>,
    span: Span,
    has_replicas: bool,
}

impl SharedEntry<'_> {
    /// Whether its source contains this local path, or is inside it.
    pub(super) fn overlaps(&self, path: &Path) -> bool {
        self.source.as_ref().is_some_and(|source| source.starts_with(path) || path.starts_with(source))
    }
}

fn entries(entry: &Entry) -> &[Entry] {
    if let Value::Table(table) = &entry.node.value { &table.entries } else { &[] }
}

fn get<'t>(entry: &'t Entry, key: &str) -> Option<&'t Entry> {
    entries(entry).iter().find(|inner| inner.key == key)
}

fn string<'t>(entry: &'t Entry, key: &str) -> Option<&'t str> {
    if let Value::Text(text) = &get(entry, key)?.node.value { Some(text) } else { None }
}

/// The tables of all services and clients, and of the driver.
fn hosts(sections: &Table) -> impl Iterator<Item = &Entry> {
    let named = ["service", "client"].into_iter().filter_map(|key| sections.get(key)).flat_map(entries);
    named.chain(sections.get("driver"))
}

/// Those of all services and clients, and of the driver.
pub(super) fn shared_entries(sections: &Table) -> Vec<SharedEntry<'_>> {
    let mut found = Vec::new();
    for service in hosts(sections) {
        for mount in get(service, "shared_volumes").into_iter().flat_map(entries) {
            found.push(SharedEntry {
                name: string(mount, "name"),
                source: string(mount, "source").map(|source| canonical_source(Path::new(source))),
                span: mount.node.span,
                has_replicas: get(service, "replicas").is_some(),
            });
        }
    }
    found
}

/// A misspelt name or source would give a check an empty volume, in which it finds nothing wrong.
pub(in crate::model::scenario) fn refuse_unshared(sections: &Table, problems: &mut Problems) {
    let all = shared_entries(sections);

    for entry in all.iter().filter(|entry| !entry.has_replicas) {
        if let Some(name) = entry.name
            && all.iter().filter(|other| other.name == entry.name).count() == 1
        {
            problems
                .add(
                    entry.span,
                    format!("nothing else mounts the shared volume `{name}`"),
                    "would not be shared",
                )
                .help("correct the name, or use `volumes` for a directory of this host alone");
        }

        if let Some(source) = &entry.source
            && all.iter().filter(|other| other.overlaps(source)).count() == 1
        {
            problems
                .add(entry.span, format!("nothing else shares the directory {}", source.display()), "would not be shared")
                .help("correct the path, or add it to `shared_volumes` of the other hosts; `mounts` gives a host its own copy");
        }
    }
}

/// Warnings about mounts in the drill file that probably do not do what its author expects. `expanded` also has those of Compose.
pub(in crate::model::scenario) fn mount_warnings(written: &Table, expanded: &Table) -> Vec<String> {
    let shared = shared_entries(expanded);
    let mut warnings = Vec::new();

    for host in hosts(written) {
        let name = &host.key;
        for mount in get(host, "mounts").into_iter().flat_map(entries) {
            let Value::Text(source) = &mount.node.value else { continue };
            if shared.iter().any(|entry| entry.overlaps(&canonical_source(Path::new(source)))) {
                warnings.push(format!(
                    "{} of `{name}` is a copy, without what other hosts write in {source}; to see that, use `shared_volumes` \
                     instead of `mounts`",
                    mount.key
                ));
            }
        }

        let complete = hosts(expanded).find(|other| other.key == *name).unwrap_or(host);
        let mount_points =
            ["mounts", "shared_volumes", "volumes", "tmpfs"].map(|key| paths(complete, key)).concat();
        for path in paths(host, "read_only_paths") {
            if path != Path::new("/") && !mount_points.contains(&path) {
                warnings.push(format!(
                    "`read_only_paths` of `{name}` has {}, where the drill mounts nothing; check its spelling",
                    path.display()
                ));
            }
        }
    }
    warnings
}

/// The paths in the container that a key of a host has, as a list or as the keys of a table.
fn paths<'t>(host: &'t Entry, key: &str) -> Vec<&'t Path> {
    let Some(entry) = get(host, key) else { return Vec::new() };
    let Value::List(items) = &entry.node.value else {
        return entries(entry).iter().map(|mount| Path::new(&mount.key)).collect();
    };

    items
        .iter()
        .filter_map(|item| if let Value::Text(text) = &item.value { Some(Path::new(text)) } else { None })
        .collect()
}

fn bind(path: &Path) -> Source {
    let is_socket = path.extension().is_some_and(|extension| extension == "sock");
    if is_socket
        || path.parent().is_none()
        || ["/proc", "/sys", "/dev"].iter().any(|top| path.starts_with(top))
    {
        return Source::Refused(format!(
            "mounts {}, but a drill has no access to the real machine",
            path.display()
        ));
    }

    Source::Bind(canonical_source(path))
}

/// Makes two spellings of one local directory equal, even where its last components are missing.
pub fn canonical_source(path: &Path) -> PathBuf {
    let absolute = std::path::absolute(path);
    let path = absolute.as_deref().unwrap_or(path);

    let canonical = path
        .ancestors()
        .find_map(|above| Some(above.canonicalize().ok()?.join(path.strip_prefix(above).ok()?)));
    canonical.as_deref().unwrap_or(path).components().collect()
}
