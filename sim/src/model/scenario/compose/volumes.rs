//! The volumes and bind mounts of a service, in one form however the Compose file writes them.

use std::path::{Path, PathBuf};

use serde_json::Value as Json;

use super::project::{Project, items, text};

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
        "volume" if options.is_null() => Source::Named(name.to_owned(), subpath.into()),
        "volume" if is_bound => bind(&Path::new(text(&options["device"])).join(subpath)),
        "volume" => Source::Refused(format!("has `{name}`, whose `driver_opts` are not simulated")),
        kind => Source::Refused(format!("has one of the type {kind:?}, which is not simulated")),
    }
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

    // Two spellings of one directory have to be equal, even where its last components are missing.
    let canonical = path
        .ancestors()
        .find_map(|above| Some(above.canonicalize().ok()?.join(path.strip_prefix(above).ok()?)));
    Source::Bind(canonical.as_deref().unwrap_or(path).components().collect())
}
