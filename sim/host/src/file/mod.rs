//! Open files: the one interface behind every file descriptor, and its kinds.

pub(crate) mod device;
pub(crate) mod epoll;
pub(crate) mod event;
pub(crate) mod inotify;
pub(crate) mod pipe;
pub(crate) mod regular;
pub(crate) mod socket;
pub(crate) mod table;

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};

use rustix::io::Errno;

use crate::abi::{IN, OUT, PAGE, Pid, Stat};
use crate::fs::Ino;
use crate::kernel::{Channel, Kernel, Place};

/// How a file cuts what is read and written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Style {
    /// It has an offset, and never blocks.
    Seekable,
    Stream,
    /// One call moves one message.
    Messages,
}

/// What a kind of file does. No method blocks: one that would fails with `EAGAIN`, and the [channel](File::channel) says when to try
/// again.
pub(crate) trait File: Any {
    fn style(&self) -> Style;

    /// What `/proc/PID/fd` shows, if it has no [place](File::place).
    fn name(&self) -> String {
        String::new()
    }

    /// Reads at most `room` bytes; from `at`, if that is given, and not from its offset.
    fn read(
        &self,
        _k: &mut Kernel,
        _file: &OpenFile,
        _room: usize,
        _at: Option<u64>,
    ) -> Result<Vec<u8>, Errno> {
        Err(Errno::INVAL)
    }

    fn write(
        &self,
        _k: &mut Kernel,
        _file: &OpenFile,
        _data: &[u8],
        _at: Option<u64>,
    ) -> Result<usize, Errno> {
        Err(Errno::INVAL)
    }

    /// Its events, as `poll` reports them.
    fn poll(&self, _k: &Kernel) -> u32 {
        IN | OUT
    }

    /// Where changes of its events are announced. `None` for a file that is always ready.
    fn channel(&self, _k: &Kernel) -> Option<Channel> {
        None
    }

    fn seek(&self, _k: &mut Kernel, _offset: i64, _whence: i32) -> Result<u64, Errno> {
        Ok(0)
    }

    /// `FIONREAD`
    fn unread(&self, _k: &Kernel) -> Option<usize> {
        None
    }

    /// Where it was opened.
    fn place(&self) -> Option<Place> {
        None
    }

    /// Its type and inode number, if it has no place.
    fn identity(&self) -> (u32, u64) {
        (0, 1)
    }

    /// Its last file descriptor is closed.
    fn release(&self, _k: &mut Kernel) {}
}

type Released = Rc<RefCell<Vec<(u64, Rc<dyn File>)>>>;

/// An open file description: what `dup`, `fork` and `SCM_RIGHTS` share.
pub(crate) struct OpenFile {
    pub(crate) id: u64,
    pub(crate) object: Rc<dyn File>,
    /// The access mode and the status flags.
    pub(crate) flags: Cell<i32>,
    /// `F_SETOWN`
    pub(crate) owner: Cell<Pid>,
    released: Released,
}

impl Drop for OpenFile {
    fn drop(&mut self) {
        // Releasing needs the kernel, which is not at hand wherever a reference ends.
        self.released.borrow_mut().push((self.id, Rc::clone(&self.object)));
    }
}

impl OpenFile {
    pub(crate) fn has(&self, flag: i32) -> bool {
        self.flags.get() & flag != 0
    }

    pub(crate) fn is_readable(&self) -> bool {
        matches!(self.flags.get() & libc::O_ACCMODE, libc::O_RDONLY | libc::O_RDWR)
    }

    pub(crate) fn is_writable(&self) -> bool {
        matches!(self.flags.get() & libc::O_ACCMODE, libc::O_WRONLY | libc::O_RDWR)
    }

    pub(crate) fn as_kind<T: File>(&self) -> Option<&T> {
        (&*self.object as &dyn Any).downcast_ref()
    }

    pub(crate) fn ino(&self) -> Option<Ino> {
        self.object.place()?.ino()
    }

    pub(crate) fn stat(&self, k: &mut Kernel) -> Stat {
        if let Some(place) = self.object.place() {
            return k.stat(&place);
        }
        let ((kind, ino), owner) = (self.object.identity(), &k.process().credentials);
        let permissions = if kind == libc::S_IFSOCK { 0o777 } else { 0o600 };
        let (uid, gid, dev) = (owner.user.effective, owner.group.effective, u64::from(kind >> 12) + 2);
        Stat { dev, ino, nlink: 1, mode: kind | permissions, uid, gid, blksize: PAGE, ..Stat::default() }
    }
}

/// What the open files of a machine have in common.
#[derive(Default)]
pub(crate) struct Files {
    last_id: u64,
    released: Released,
    pub(crate) watchers: epoll::Watchers,
    /// Files with `O_ASYNC`.
    pub(crate) signalling: BTreeMap<Channel, Weak<OpenFile>>,
    pub(crate) fifos: BTreeMap<Ino, Weak<pipe::Pipe>>,
    pub(crate) inotifies: Vec<Weak<inotify::Inotify>>,
}

impl Files {
    pub(crate) const fn new_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    pub(crate) fn open(&mut self, object: Rc<dyn File>, flags: i32) -> Rc<OpenFile> {
        let flags = Cell::new(
            flags & !(libc::O_CLOEXEC | libc::O_CREAT | libc::O_EXCL | libc::O_NOCTTY | libc::O_TRUNC),
        );
        Rc::new(OpenFile {
            id: self.new_id(),
            object,
            flags,
            owner: Cell::new(0),
            released: Rc::clone(&self.released),
        })
    }

    pub(crate) fn has_released(&self) -> bool {
        !self.released.borrow().is_empty()
    }

    /// The files whose last reference has ended since the last call.
    pub(crate) fn take_released(&self) -> Vec<(u64, Rc<dyn File>)> {
        self.released.take()
    }
}
