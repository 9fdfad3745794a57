//! What a new disk has in place of the real machine's devices, accounts, names and time zone.

use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use super::base::age;
use super::{Body, Data, Device, Directory, FileSystem, Ino, Inode, Pin, Position};
use crate::net::dns;

/// The user and the group that programs run as, unless the drill asks for root.
pub(crate) const USER: u32 = 1000;

/// Programs run in `/drill/_3/_2/_1/_cwd`, wherever firedrill was called: the length of that path moves their heap. Each of these
/// names is a second way to a real directory, from the working directory upwards, so `..` leads where it does outside.
pub(crate) const ALIASES: [&str; 5] = ["_cwd", "_1", "_2", "_3", "drill"];

pub(crate) fn working_directory() -> String {
    ALIASES.iter().rev().fold(String::new(), |path, name| format!("{path}/{name}"))
}

/// Where programs write their assertions.
pub(crate) const ASSERTIONS: &str = "/dev/assertions/sdk.jsonl";

const DEVICES: [(&str, Device); 7] = [
    ("null", Device::Null),
    ("zero", Device::Zero),
    ("full", Device::Full),
    ("random", Device::Random),
    ("urandom", Device::Random),
    ("tty", Device::Terminal),
    ("ptmx", Device::Pseudoterminals),
];
const LINKS: [(&str, &str); 5] = [
    ("/dev/fd", "/proc/self/fd"),
    ("/dev/stdin", "/proc/self/fd/0"),
    ("/dev/stdout", "/proc/self/fd/1"),
    ("/dev/stderr", "/proc/self/fd/2"),
    ("/etc/mtab", "/proc/self/mounts"),
];
const TEXTS: [(&str, &str); 2] = [
    ("/etc/timezone", "Etc/UTC\n"),
    ("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n"),
];

impl FileSystem {
    pub(crate) fn is_formatted(&self) -> bool {
        !self.inodes.is_empty()
    }

    /// Sets up an empty disk for a node that runs as `owner`, with `folder` as its working directory.
    pub(crate) fn format(&mut self, owner: u32, folder: &Path) {
        self.owner = owner;
        self.add(Inode::new(
            Body::Directory(Directory::over(Some(Path::new("/").into()))),
            0o755,
            (owner, owner),
            age(),
        ));
        self[Self::ROOT].links = 1;
        // First, so that the working directory is on the disk even if it lies below what is mounted next.
        let folder = folder.canonicalize().unwrap_or_else(|_| folder.to_owned());
        self.temporary.show_working_directory(&folder);
        let mut directory = self.make_directories(&folder);
        for _ in ALIASES {
            self.aliased.push(directory);
            directory = self[directory].parent;
        }
        self.mount_kernel();
        self.mount_volatile();
        self.install(
            Path::new("/etc/localtime"),
            Body::Symlink(b"/usr/share/zoneinfo/Etc/UTC".into()),
            0o777,
        );
        let home = working_directory();
        let passwd = accounts("/etc/passwd") + &format!("drill:x:{USER}:{USER}::{home}:/bin/sh\n");
        let group = accounts("/etc/group") + &format!("drill:x:{USER}:\n");
        for (path, text) in TEXTS.into_iter().chain([("/etc/passwd", &*passwd), ("/etc/group", &*group)]) {
            self.install_file(Path::new(path), text);
        }
    }

    /// What every node has in place of the files below its disk.
    pub(super) fn mount_kernel(&mut self) {
        for path in ["/proc", "/sys"] {
            self.install(Path::new(path), Body::Generated, 0o555);
        }
        self.install(Path::new("/dev"), Body::Directory(Directory::default()), 0o755);
        for (name, device) in DEVICES {
            self.install(&Path::new("/dev").join(name), Body::Device(device), 0o666);
        }
        self.mount_assertions();
        for (path, target) in LINKS {
            self.install(Path::new(path), Body::Symlink(target.into()), 0o777);
        }
        self.install_file(
            Path::new("/etc/resolv.conf"),
            &format!("nameserver {}\noptions attempts:1 timeout:1\n", dns::SERVER.ip()),
        );
        // For a machine that cannot trap `cpuid`.
        self.install_file(Path::new("/etc/gcrypt/hwf.deny"), "intel-rdrand\n");
    }

    /// The directory of assertions is a file system in memory, so no fault of the disk reaches it.
    fn mount_assertions(&mut self) {
        let file = self.install(Path::new(ASSERTIONS), Body::File(Data::default()), 0o666);
        let directory = self[file].parent;
        self[directory].permissions = 0o777;

        for ino in [directory, file] {
            self[ino].is_volatile = true;
            self[ino].holds_assertions = true;
        }
    }

    /// The file systems in memory, as they are when the machine or the container starts.
    pub(crate) fn mount_volatile(&mut self) {
        let shared_memory = Path::new("/dev/shm");
        let Some(root) = self.root.clone() else {
            for (path, permissions) in [(shared_memory, 0o1777), (Path::new("/run"), 0o755)] {
                self.mount_tmpfs(path, Directory::over(Some(path.into())), permissions);
            }
            return;
        };

        self.remount_tmpfs(&root);
    }

    pub(super) fn mount_tmpfs(&mut self, path: &Path, directory: Directory, permissions: u32) {
        let (parent, name) = self.mount_point(path);
        if let Some(old) = self.enter(parent, &name).map(|old| old.ino).filter(|old| self[*old].is_volatile) {
            let names: Vec<_> =
                self.directory(old).into_iter().flat_map(|old| old.entries.keys().cloned()).collect();
            names.iter().for_each(|name| _ = self.set_entry(old, name, None));
        }

        let ino = self.install_in(parent, &name, Body::Directory(directory), permissions);
        self[ino].is_volatile = true;
    }

    pub(crate) fn read_text(&mut self, path: &Path) -> Option<String> {
        let ino = self.find(path)?;
        let length = self.data(ino)?.length;
        Some(String::from_utf8_lossy(&self.peek(ino, 0, length as usize)).into_owned())
    }

    /// Puts a durable file on the disk, with the directories above it. A script is executable.
    pub(crate) fn install_file(&mut self, path: &Path, text: &str) -> Ino {
        self.temporary.show_named_in(&path.to_string_lossy());
        self.temporary.show_named_in(text);

        let ino = self.install(
            path,
            Body::File(Data::default()),
            if text.starts_with("#!") { 0o755 } else { 0o644 },
        );
        self.edit(ino, |data, base| data.write(0, text.as_bytes(), base));
        ino
    }

    fn install(&mut self, path: &Path, body: Body, permissions: u32) -> Ino {
        let parent = self.make_directories(path.parent().unwrap_or(path));
        self.install_in(
            Position::of(parent),
            path.file_name().unwrap_or_default().as_bytes(),
            body,
            permissions,
        )
    }

    pub(super) fn install_in(&mut self, parent: Position, name: &[u8], body: Body, permissions: u32) -> Ino {
        let pin = self.add(Inode::new(body, permissions, (self.owner, self.owner), age()));
        self.place(parent, name, pin.ino());
        pin.ino()
    }

    /// Makes a directory on the device of its parent.
    pub(super) fn make_directory(&mut self, parent: Ino, name: &[u8]) -> Ino {
        let pin = self.new_directory(parent);
        self.set_entry(parent, name, Some(pin.ino()));
        pin.ino()
    }

    /// An empty directory that can be linked into `parent`.
    pub(super) fn new_directory(&mut self, parent: Ino) -> Pin {
        let mut inode =
            Inode::new(Body::Directory(Directory::default()), 0o755, (self.owner, self.owner), age());
        inode.volume = self[parent].volume;
        inode.is_owned_by_all = self[parent].is_owned_by_all;

        self.add(inode)
    }

    /// The directory with a path, which is absolute or from the working directory. What is missing is made.
    pub(super) fn make_directories(&mut self, path: &Path) -> Ino {
        self.locate_or_make(path).ino
    }

    pub(super) fn locate_or_make(&mut self, path: &Path) -> Position {
        self.walk(path, true).expect("what is missing is made")
    }

    /// What such a path leads to, whatever its permissions are.
    pub(crate) fn find(&mut self, path: &Path) -> Option<Ino> {
        self.locate(path).map(|found| found.ino)
    }

    pub(crate) fn locate(&mut self, path: &Path) -> Option<Position> {
        self.walk(path, false)
    }

    fn walk(&mut self, path: &Path, makes_directories: bool) -> Option<Position> {
        const LINKS_MAX: u32 = 40;
        let parts =
            |path: &[u8]| path.split(|byte| *byte == b'/').rev().map(<[u8]>::to_vec).collect::<Vec<_>>();
        let mut at = Position::of(if path.is_absolute() { Self::ROOT } else { self.aliased[0] });
        let (mut left, mut links) = (parts(path.as_os_str().as_bytes()), 0);
        while let Some(name) = left.pop() {
            let found = match &*name {
                b"" | b"." => Some(at),
                b".." => Some(self.parent_of(at).0),
                name => self.enter(at, name),
            };
            match found.map(|found| (found, &self[found.ino].body)) {
                Some((found, Body::Directory(_))) => at = found,
                Some((_, Body::Symlink(target))) if links < LINKS_MAX => {
                    at = if target.starts_with(b"/") { Position::of(Self::ROOT) } else { at };
                    left.extend(parts(target));
                    links += 1;
                }
                _ if !makes_directories => return found.filter(|_| left.is_empty()),
                _ => at.ino = self.make_directory(at.ino, &name),
            }
        }
        Some(at)
    }
}

/// The accounts of services in a real `passwd` or `group`, without those of people.
fn accounts(path: &str) -> String {
    const NOBODY: u32 = 65_534;
    let is_of_a_service = |line: &&str| {
        let id = line.split(':').nth(2).and_then(|id| id.parse::<u32>().ok());
        id.is_some_and(|id| id < USER || id == NOBODY)
    };
    let real = std::fs::read_to_string(path).unwrap_or_default();
    real.lines().filter(is_of_a_service).flat_map(|line| [line, "\n"]).collect()
}

/// The folder where programs run: that of this command, so that they find what is beside it.
pub(crate) fn folder() -> PathBuf {
    std::env::current_dir().unwrap_or_else(|_| Path::new("/").to_owned())
}
