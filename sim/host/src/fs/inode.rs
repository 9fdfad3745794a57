//! Inodes: files, directories and what else has a name.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use super::data::Data;
use crate::abi::{Nanos, PAGE, Stat, Timespec};

/// Our index of an inode, which is never used again. Programs see another number.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Ino(pub(super) usize);

impl Ino {
    /// Marks the indexes of inodes on shared volumes, which are the same for all hosts.
    pub(super) const SHARED: usize = 1 << 62;

    pub(crate) const fn is_shared(self) -> bool {
        self.0 & Self::SHARED != 0
    }
}

/// One component of a path.
pub(crate) type Name = Vec<u8>;

/// Keeps an inode alive after its last link is gone.
#[derive(Debug, Clone)]
pub(crate) struct Pin(pub(super) Arc<Ino>);

impl Pin {
    pub(crate) fn ino(&self) -> Ino {
        *self.0
    }

    /// Tells it from the inodes of all disks. Differs between runs, so nothing may be ordered by it.
    pub(crate) fn key(&self) -> usize {
        Arc::as_ptr(&self.0) as usize
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Device {
    Null,
    Zero,
    Full,
    Random,
    /// `/dev/tty`: no process has a terminal.
    Terminal,
    /// `/dev/ptmx`
    Pseudoterminals,
    /// A device of the real machine, which others use.
    Absent,
}

impl Device {
    pub(crate) const fn number(self) -> u64 {
        match self {
            Self::Null => 0x103,
            Self::Zero => 0x105,
            Self::Full => 0x107,
            Self::Random => 0x109,
            Self::Terminal => 0x500,
            Self::Pseudoterminals => 0x502,
            Self::Absent => 0,
        }
    }
}

#[derive(Clone, Default)]
pub(crate) struct Directory {
    /// `None` for a name that is known not to be there, whatever the real directory has.
    pub(super) entries: BTreeMap<Name, Option<Ino>>,
    /// The directory below it, until all its names are in `entries`.
    pub(super) lower: Option<Lower>,
}

/// A read-only directory that shows through one of a disk.
#[derive(Clone)]
pub(super) enum Lower {
    Real(Arc<Path>),
    Image(firedrill_image::NodeId),
}

impl Directory {
    pub(crate) fn over(real: Option<Arc<Path>>) -> Self {
        Self { entries: BTreeMap::new(), lower: real.map(Lower::Real) }
    }
}

#[derive(Clone)]
pub(crate) enum Body {
    File(Data),
    Directory(Directory),
    Symlink(Vec<u8>),
    Device(Device),
    Fifo,
    Socket,
    /// Where `/proc` or `/sys` is mounted.
    Generated,
}

pub(crate) struct Inode {
    pub(crate) body: Body,
    pub(crate) permissions: u32,
    /// Those that executing it grants. Only the files of images have any.
    pub(crate) capabilities: u64,
    pub(crate) uid: u32,
    pub(crate) gid: u32,
    /// Whether every user has the rights of its owner. That holds for bind mounts until `chown`, as on Docker Desktop: the real
    /// owner differs between machines, and must not decide a run.
    pub(crate) is_owned_by_all: bool,
    /// The number of the shared volume that it is on.
    pub(crate) volume: Option<u32>,
    pub(crate) atime: Nanos,
    pub(crate) mtime: Nanos,
    pub(crate) ctime: Nanos,
    pub(crate) xattrs: BTreeMap<Vec<u8>, Vec<u8>>,
    /// Those of `memfd_create`; `None` for other files.
    pub(crate) seals: Option<i32>,
    /// Whether it has had a shared mapping.
    pub(crate) is_mapped: bool,
    /// Whether it lives in memory only, as on tmpfs.
    pub(crate) is_volatile: bool,
    /// Whether it is the directory of assertions, or lies within it.
    pub(crate) holds_assertions: bool,
    pub(crate) failed_syncs: u32,
    /// How many directory entries lead to it.
    pub(crate) links: u32,
    /// Where it was linked last.
    pub(crate) parent: Ino,
    pub(crate) name: Name,
    /// `st_ino`, given when a program first asks: so it does not depend on what else we have looked up.
    pub(super) number: u64,
    pub(super) pin: Pin,
}

impl Inode {
    pub(crate) fn new(body: Body, permissions: u32, (uid, gid): (u32, u32), time: Nanos) -> Self {
        Self {
            body,
            permissions,
            capabilities: 0,
            is_owned_by_all: false,
            volume: None,
            uid,
            gid,
            atime: time,
            mtime: time,
            ctime: time,
            xattrs: BTreeMap::new(),
            seals: None,
            is_mapped: false,
            is_volatile: false,
            holds_assertions: false,
            failed_syncs: 0,
            links: 0,
            parent: Ino::default(),
            name: Name::new(),
            number: 0,
            pin: Pin(Arc::default()),
        }
    }

    /// `S_IFREG` and its like.
    pub(crate) const fn kind(&self) -> u32 {
        match self.body {
            Body::File(_) => libc::S_IFREG,
            Body::Directory(_) | Body::Generated => libc::S_IFDIR,
            Body::Symlink(_) => libc::S_IFLNK,
            Body::Device(_) => libc::S_IFCHR,
            Body::Fifo => libc::S_IFIFO,
            Body::Socket => libc::S_IFSOCK,
        }
    }

    pub(crate) const fn is_directory(&self) -> bool {
        self.kind() == libc::S_IFDIR
    }

    pub(crate) fn pin(&self) -> Pin {
        self.pin.clone()
    }

    /// Whether a power loss can take its changes back.
    pub(super) const fn is_journaled(&self) -> bool {
        !self.is_volatile
    }

    /// `st_dev`: nothing can be renamed or linked from one device to another.
    pub(crate) const fn device(&self) -> u64 {
        if let Some(volume) = self.volume {
            return 0x810 + volume as u64;
        }

        match (self.holds_assertions, self.is_volatile) {
            (true, _) => 0x18,
            (false, true) => 0x17,
            (false, false) => 0x801,
        }
    }

    pub(super) fn stat(&self) -> Stat {
        let (size, allocated, rdev) = match &self.body {
            Body::File(data) => (data.length, data.allocated.size(), 0),
            Body::Directory(_) => (PAGE, PAGE, 0),
            Body::Symlink(target) => (target.len() as u64, 0, 0),
            Body::Device(device) => (0, 0, device.number()),
            Body::Fifo | Body::Socket | Body::Generated => (0, 0, 0),
        };
        Stat {
            dev: self.device(),
            ino: self.number,
            // A directory has 1, as on btrfs and overlayfs, which do not count subdirectories either.
            nlink: self.links.into(),
            mode: self.kind() | self.permissions,
            uid: self.uid,
            gid: self.gid,
            rdev,
            size,
            blksize: PAGE,
            blocks: allocated / 512,
            atime: Timespec::of(self.atime),
            mtime: Timespec::of(self.mtime),
            ctime: Timespec::of(self.ctime),
            ..Stat::default()
        }
    }
}
