//! The keys of a service that has an `image`.

use std::collections::BTreeMap;
use std::num::NonZeroU16;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use firedrill::scenario::stack::canonical_source;
use firedrill_image::Image;
use serde::Deserialize;

use super::account::Account;
use super::cache;
use crate::container::{Container, Root, SharedMount, Volume};
use crate::fs::FileSystem;
use crate::kernel::capabilities::{ALL, Capability};
use crate::kernel::credentials::Credentials;
use crate::stack::program::Words;

/// The keys that mean nothing without an image.
pub(crate) const NAMES: [&str; 16] = [
    "image",
    "entrypoint",
    "user",
    "working_dir",
    "hostname",
    "init",
    "mounts",
    "volumes",
    "tmpfs",
    "shared_volumes",
    "read_only_paths",
    "expose",
    "wait_for_listener",
    "group_add",
    "cap_add",
    "cap_drop",
];

/// What Docker grants by default.
const DEFAULT_CAPABILITIES: [Capability; 14] = [
    Capability::AUDIT_WRITE,
    Capability::CHOWN,
    Capability::DAC_OVERRIDE,
    Capability::FOWNER,
    Capability::FSETID,
    Capability::KILL,
    Capability::MKNOD,
    Capability::NET_BIND_SERVICE,
    Capability::NET_RAW,
    Capability::SETFCAP,
    Capability::SETGID,
    Capability::SETPCAP,
    Capability::SETUID,
    Capability::SYS_CHROOT,
];

/// In the order of their numbers.
const SIGNALS: &str = "HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP TSTP TTIN TTOU \
                       URG XCPU XFSZ VTALRM PROF WINCH IO PWR SYS";

#[derive(Deserialize)]
pub(crate) struct Keys {
    image: Source,
    entrypoint: Option<Words>,
    program: Option<Words>,
    user: Option<String>,
    working_dir: Option<String>,
    hostname: Option<String>,
    stop_signal: Option<String>,
    #[serde(default)]
    init: bool,
    #[serde(default)]
    mounts: BTreeMap<String, RealPath>,
    #[serde(default)]
    volumes: Vec<String>,
    #[serde(default)]
    tmpfs: Vec<String>,
    #[serde(default)]
    shared_volumes: BTreeMap<String, SharedKeys>,
    #[serde(default)]
    read_only_paths: Vec<PathBuf>,
    #[serde(default)]
    expose: Vec<NonZeroU16>,
    #[serde(default)]
    wait_for_listener: bool,
    #[serde(default)]
    group_add: Vec<String>,
    #[serde(default)]
    cap_add: Vec<String>,
    #[serde(default)]
    cap_drop: Vec<String>,
}

#[derive(Deserialize)]
#[serde(try_from = "String")]
struct Source(String, Arc<Image>);

impl TryFrom<String> for Source {
    type Error = String;

    fn try_from(source: String) -> Result<Self, String> {
        crate::platform::check()?;
        cache::open(&source).map(|image| Self(source, image))
    }
}

#[derive(Deserialize)]
#[serde(try_from = "String")]
struct RealPath(PathBuf);

impl TryFrom<String> for RealPath {
    type Error = String;

    fn try_from(written: String) -> Result<Self, String> {
        let path = Path::new(&written)
            .canonicalize()
            .map_err(|error| format!("{written} cannot be mounted: {error}"))?;
        let is_of_kernel = ["/proc", "/sys"].iter().any(|directory| path.starts_with(directory));

        if is_of_kernel || path.parent().is_none() || !path.is_file() && !path.is_dir() {
            return Err(format!(
                "{written} cannot be mounted: a drill has no access to the real kernel, sockets or devices"
            ));
        }
        Ok(Self(path))
    }
}

/// An entry of `shared_volumes`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table such as { name = \"media\" }")]
struct SharedKeys {
    name: Option<String>,
    source: Option<String>,
    #[serde(default)]
    subpath: PathBuf,
    #[serde(default)]
    nocopy: bool,
    #[serde(default)]
    create: bool,
}

impl SharedKeys {
    fn into_mount(self) -> Result<SharedMount, String> {
        let (volume, base) = match (self.name, self.source) {
            (Some(name), None) => (Volume::Name(name), PathBuf::new()),
            // This host or another one may create it during the drill.
            (None, Some(source)) if !Path::new(&source).exists() => {
                (Volume::Machine, canonical_source(Path::new(&source)))
            }
            (None, Some(source)) => (Volume::Machine, RealPath::try_from(source)?.0),
            _ => return Err("each entry of `shared_volumes` needs either `name` or `source`".to_owned()),
        };

        let components = base.components().skip(1).chain(self.subpath.components());
        let subpath: PathBuf = components.filter(|component| *component != Component::CurDir).collect();
        if !subpath.components().all(|component| matches!(component, Component::Normal(_))) {
            return Err(format!(
                "the `subpath` {} leaves its volume; write a relative path without `..`",
                subpath.display()
            ));
        }
        Ok(SharedMount { volume, subpath, nocopy: self.nocopy, create: self.create })
    }
}

impl Keys {
    /// Returns also the rest of the command line, which has placeholders.
    pub(crate) fn into_container(self) -> Result<(Container, Vec<String>), String> {
        let Source(source, image) = self.image;
        let config = &image.config;

        // As in Docker, another entry point discards the command of the image, and one empty word stands for no entry point.
        let entrypoint = if config.entrypoint == [""] { &[] } else { &config.entrypoint[..] };
        let args = match (&self.entrypoint, &self.program) {
            (Some(Words(words)), None) if words.is_empty() => config.cmd.clone(),
            (Some(_), _) => Vec::new(),
            (None, Some(_)) => entrypoint.to_vec(),
            (None, None) => [entrypoint, &config.cmd].concat(),
        };
        let own_args: Vec<String> = [self.entrypoint.filter(|words| words.0 != [""]), self.program]
            .into_iter()
            .flatten()
            .flat_map(|words| words.0)
            .collect();
        if args.is_empty() && own_args.is_empty() {
            return Err(format!("the image {source} has no command; name one in `program`"));
        }

        let mounts = self.mounts.into_iter().map(|(target, real)| Ok((mount_point(&target)?, real.0)));
        let shared = self
            .shared_volumes
            .into_iter()
            .map(|(target, keys)| Ok((mount_point(&target)?, keys.into_mount()?)));
        let root = Root {
            shared: shared.collect::<Result<_, String>>()?,
            read_only: self.read_only_paths,
            image: Arc::clone(&image),
            working_dir: Path::new("/")
                .join(self.working_dir.as_ref().or(config.working_dir.as_ref()).map_or("", String::as_str)),
            mounts: mounts.collect::<Result<_, String>>()?,
            volumes: config
                .volumes
                .iter()
                .chain(&self.volumes)
                .map(|path| Path::new("/").join(path))
                .collect(),
            tmpfs: self.tmpfs.iter().map(|path| mount_point(path)).collect::<Result<_, _>>()?,
        };

        if let Some(path) = root.read_only.iter().find(|path| path.is_relative()) {
            return Err(format!(
                "`read_only_paths` has {}; write an absolute path in the container",
                path.display()
            ));
        }

        for path in &root.read_only {
            if let Some(mount) = root.mount_points().into_iter().rfind(|mount| path.starts_with(mount))
                && mount != path
                && root.shared.contains_key(mount)
            {
                return Err(format!(
                    "`read_only_paths` has {}, which is only a part of the shared volume at {}; mount that part too, with `subpath`",
                    path.display(),
                    mount.display()
                ));
            }
        }

        let mut files = FileSystem::default();
        files.format_container(&root, 0);
        let [passwd, group] =
            ["/etc/passwd", "/etc/group"].map(|path| files.read_text(Path::new(path)).unwrap_or_default());
        let user = self.user.as_ref().or(config.user.as_ref());
        let Account { uid, gid, mut groups, home } =
            Account::find(user.map_or("", String::as_str), &passwd, &group)?;
        for name in &self.group_add {
            groups.push(Account::find(&format!("0:{name}"), &passwd, &group)?.gid);
        }

        let mut awaited_ports = if self.wait_for_listener {
            self.expose.iter().map(|port| port.get()).chain(config.exposed_ports.clone()).collect()
        } else {
            Vec::new()
        };
        awaited_ports.sort_unstable();
        awaited_ports.dedup();

        let stop_signal = self.stop_signal.as_ref().or(config.stop_signal.as_ref());
        let container = Container {
            source,
            root,
            args,
            credentials: Credentials::new(uid, gid, groups, bounding_set(&self.cap_add, &self.cap_drop)?),
            home,
            hostname: self.hostname,
            stop_signal: stop_signal.map_or(Ok(libc::SIGTERM), |name| signal(name))?,
            has_init: self.init,
            awaited_ports,
        };
        Ok((container, own_args))
    }
}

fn mount_point(written: &str) -> Result<PathBuf, String> {
    let path = Path::new(written);
    let climbs = path.components().any(|component| component == Component::ParentDir);
    let is_of_kernel = path == Path::new("/dev")
        || ["/proc", "/sys", "/dev/assertions"].iter().any(|directory| path.starts_with(directory));

    if path.is_relative() || path.parent().is_none() || climbs || is_of_kernel {
        return Err(format!(
            "nothing can be mounted at {written:?}; write an absolute path in the container, such as \"/data\""
        ));
    }
    Ok(path.to_owned())
}

pub(crate) fn signal(written: &str) -> Result<i32, String> {
    const RTMIN: u8 = 34;
    let upper = written.to_ascii_uppercase();
    let name = upper.strip_prefix("SIG").unwrap_or(&upper);

    let standard = (1..).zip(SIGNALS.split(' ')).find(|(_, known)| *known == name).map(|(number, _)| number);
    let real_time = || RTMIN.checked_add(name.strip_prefix("RTMIN+")?.parse().ok()?);
    let number =
        standard.or_else(real_time).or_else(|| name.parse().ok()).filter(|number| (1..=64).contains(number));
    number
        .map(i32::from)
        .ok_or_else(|| format!("{written:?} is no signal; set `stop_signal` to one such as \"SIGINT\""))
}

fn bounding_set(added: &[String], dropped: &[String]) -> Result<u64, String> {
    let added = capabilities(added)?;
    let dropped = capabilities(dropped)?;
    let default = Capability::from_iter(DEFAULT_CAPABILITIES).bits();
    Ok(if added == ALL { ALL & !dropped } else { default & !dropped | added })
}

fn capabilities(names: &[String]) -> Result<u64, String> {
    names.iter().try_fold(0, |set, written| {
        let upper = written.to_ascii_uppercase();
        match Capability::from_name(upper.strip_prefix("CAP_").unwrap_or(&upper)) {
            Some(capability) => Ok(set | capability.bits()),
            None if upper == "ALL" => Ok(ALL),
            None => {
                Err(format!("{written:?} is no capability; write a name such as \"NET_ADMIN\", or \"ALL\""))
            }
        }
    })
}
