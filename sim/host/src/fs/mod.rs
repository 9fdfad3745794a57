//! The file system of a simulated machine: inodes in our heap, over the [files of the real machine](base), which never change.
//!
//! It knows no processes: the kernel walks paths and checks permissions. Every change of a name or of a file's bytes goes through
//! the [journal], so that a power loss can take it back.

mod base;
mod bytecode;
mod damage;
mod data;
mod inode;
mod journal;
mod layout;
pub(crate) mod locks;
mod lower;
mod mounts;
mod position;
mod records;
mod shared;
mod temporary;
mod tree;
mod trust;

use std::collections::BTreeSet;
use std::fmt;
use std::fs::File;
use std::io;
use std::ops::{Index, IndexMut, Range};
use std::path::Path;
use std::sync::Arc;

use rustix::io::Errno;

use self::base::Base;
pub(crate) use self::base::{forget_opened, hash_opened, note_image, note_opened};
pub(crate) use self::data::{Data, Page};
pub(crate) use self::inode::{Body, Device, Directory, Ino, Inode, Name, Pin};
use self::journal::Journal;
pub(crate) use self::journal::{Fate, Loss, Lost, LostKind, Promises, Protection, Scope, Sync};
pub(crate) use self::layout::{ALIASES, ASSERTIONS, USER, folder, working_directory};
pub(crate) use self::position::{MountId, Position};
use self::records::Records;
pub(crate) use self::records::Writer;
pub(crate) use self::shared::{KernelState, Volumes};
use crate::abi::{Nanos, PAGE, Stat, require};
use crate::net::TimeWait;

/// An open file of the real machine, and what tells it from all others.
pub(crate) type RealFile = (Arc<File>, (u64, u64));

/// The size of a disk. Zeros and holes take none of our memory.
pub(crate) const DISK_BYTES: u64 = 256 << 30;
/// The longest file of ext4.
const FILE_BYTES_MAX: u64 = 16 << 40;

/// What a host has on its disk.
#[derive(Default)]
pub struct Disk {
    /// A running kernel has taken it.
    pub(crate) fs: FileSystem,
    /// Like the page cache, it outlasts the programs for as long as the machine has power.
    pub(crate) time_wait: TimeWait,
    /// It stays here while the host runs.
    pub(crate) stand_in: crate::workloads::outside::Memory,
}

impl Disk {
    /// A disk without changes. It lives in memory, so nothing is written to `parent`.
    ///
    /// # Errors
    /// None.
    pub fn new(_parent: &Path) -> io::Result<Self> {
        Ok(Self::default())
    }
}

impl fmt::Debug for Disk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Disk").field("used", &self.fs.used).finish_non_exhaustive()
    }
}

/// A change that inotify reports.
#[derive(Clone)]
pub(crate) struct Event {
    pub(crate) ino: Ino,
    pub(crate) mask: u32,
    /// Of an entry, if `ino` is its directory.
    pub(crate) name: Name,
    pub(crate) cookie: u32,
}

#[derive(Default)]
pub(crate) struct FileSystem {
    inodes: Vec<Option<Box<Inode>>>,
    base: Base,
    mounts: mounts::Mounts,
    /// The index of its host, if that mounts a shared volume.
    pub(crate) sharing_host: Option<usize>,
    /// `Some` while they are attached.
    pub(crate) volumes: Option<Box<Volumes>>,
    /// What lies below the disk of a container, in place of the real machine.
    pub(crate) root: Option<crate::container::Root>,
    /// The files of its image that have several names.
    hard_links: std::collections::BTreeMap<firedrill_image::NodeId, Pin>,
    pub(crate) temporary: temporary::Temporary,
    journal: Journal,
    pub(crate) protection: Protection,
    /// Inodes without a link, which end with their last pin.
    orphans: BTreeSet<Ino>,
    /// How many there were after the last sweep.
    orphans_kept: usize,
    last_number: u64,
    /// Bytes that programs have allocated, less what they have freed of the real machine's files.
    used: i64,
    /// The user whom the real machine's files belong to.
    owner: u32,
    /// The working directory of the drill and those above it, as [`ALIASES`] names them.
    pub(crate) aliased: Vec<Ino>,
    /// The wall clock.
    pub(crate) now: Nanos,
    /// The last process ID of the machine, so that no boot finds its own in a stale pid file.
    pub(crate) last_pid: i32,
    has_started: bool,
    /// The files that a drill has damaged, and whether the program has read or mapped one since.
    pub(crate) damaged: Vec<Ino>,
    pub(crate) is_damage_seen: bool,
    /// Whether `setup` has succeeded on this disk.
    pub(crate) is_set_up: bool,
    /// Whether a database may have stored that it is read-only, so that a later boot has to undo that.
    pub(crate) may_be_read_only: bool,
    /// Whether bundles of CA certificates get the authority of outside services.
    pub(crate) trusts_authority: bool,
    /// `Some` while somebody watches.
    pub(crate) events: Option<Vec<Event>>,
    last_cookie: u32,
    /// They outlast a power loss, so that the next boot can report them.
    pub(crate) records: Records,
}

impl Index<Ino> for FileSystem {
    type Output = Inode;

    fn index(&self, ino: Ino) -> &Inode {
        let slot = match &self.volumes {
            Some(volumes) if ino.is_shared() => &volumes.inodes[ino.0 - Ino::SHARED],
            _ => &self.inodes[ino.0],
        };
        slot.as_ref().expect("it is linked or pinned")
    }
}

impl IndexMut<Ino> for FileSystem {
    fn index_mut(&mut self, ino: Ino) -> &mut Inode {
        slot(&mut self.inodes, &mut self.volumes, ino).as_mut().expect("it is linked or pinned")
    }
}

/// Takes the fields and not the file system, so that callers can borrow its other fields.
fn slot<'f>(
    inodes: &'f mut [Option<Box<Inode>>],
    volumes: &'f mut Option<Box<Volumes>>,
    ino: Ino,
) -> &'f mut Option<Box<Inode>> {
    match volumes {
        Some(volumes) if ino.is_shared() => &mut volumes.inodes[ino.0 - Ino::SHARED],
        _ => &mut inodes[ino.0],
    }
}

impl FileSystem {
    pub(crate) const ROOT: Ino = Ino(0);

    /// Adds an inode without a link. Unless it gets one, it lives while the pin does.
    pub(crate) fn add(&mut self, mut inode: Inode) -> Pin {
        if self.orphans.len() > 2 * self.orphans_kept + 16 {
            self.sweep();
        }

        let (inodes, mark) = match inode.volume {
            Some(_) => {
                (&mut self.volumes.as_mut().expect("the host has attached its volumes").inodes, Ino::SHARED)
            }
            None => (&mut self.inodes, 0),
        };

        let ino = Ino(inodes.len() | mark);
        inode.pin = Pin(Arc::new(ino));
        let pin = inode.pin();
        inodes.push(Some(Box::new(inode)));
        self.orphans.insert(ino);
        pin
    }

    /// Frees files that have neither a link nor a pin. Directories stay, as working directories and parents have no pins.
    fn sweep(&mut self) {
        self.orphans.retain(|ino| {
            let slot = slot(&mut self.inodes, &mut self.volumes, *ino);
            let Some(inode) = slot.as_ref().filter(|inode| inode.links == 0 && !inode.is_directory()) else {
                return false;
            };
            if Arc::strong_count(&inode.pin.0) > 1 {
                return true;
            }
            if let Body::File(data) = &inode.body {
                self.used -= data.allocated.size().cast_signed();
            }
            let volume = inode.volume;
            *slot = None;
            match volume.zip(self.volumes.as_mut()) {
                Some((volume, volumes)) => volumes.journals.forget(volume, *ino),
                None => self.journal.forget(*ino),
            }
            false
        });
        self.orphans_kept = self.orphans.len();
    }

    pub(crate) fn free_bytes(&mut self) -> u64 {
        self.sweep();
        DISK_BYTES.saturating_sub(self.used.max(0).cast_unsigned())
    }

    pub(crate) fn stat(&mut self, ino: Ino) -> Stat {
        if self[ino].number == 0 {
            let last = match &mut self.volumes {
                Some(volumes) if ino.is_shared() => &mut volumes.last_number,
                _ => &mut self.last_number,
            };
            *last += 1;
            self[ino].number = *last + 1;
        }
        self[ino].stat()
    }

    fn directory(&mut self, ino: Ino) -> Option<&mut Directory> {
        if let Body::Directory(directory) = &mut self[ino].body { Some(directory) } else { None }
    }

    /// Changes an entry that was looked up, without the journal. Returns what it was.
    fn set_entry(&mut self, parent: Ino, name: &[u8], new: Option<Ino>) -> Option<Ino> {
        assert!(
            new.is_none_or(|new| new.is_shared() == parent.is_shared()),
            "only a mount leads to another device"
        );

        let directory = self.directory(parent)?;
        let old = if new.is_none() && directory.lower.is_none() {
            directory.entries.remove(name)
        } else {
            directory.entries.insert(name.to_vec(), new)
        };
        if let Some(new) = new {
            let is_volatile = self[parent].is_volatile;
            let inode = &mut self[new];
            (inode.links, inode.parent, inode.name) = (inode.links + 1, parent, name.to_vec());
            inode.is_volatile |= is_volatile;
            self.orphans.remove(&new);
        }
        let old = old.flatten()?;
        self[old].links -= 1;
        if self[old].links == 0 {
            self.orphans.insert(old);
        }
        Some(old)
    }

    /// Changes entries in one step. `told` describes that, should a power loss undo it.
    fn set_entries(&mut self, entries: &[(Ino, &[u8], Option<Ino>)], told: String) {
        let mut undo = Vec::new();
        for (parent, name, new) in entries {
            let old = self.set_entry(*parent, name, *new);
            undo.push((*parent, name.to_vec(), old.map(|old| self[old].pin())));
            (self[*parent].mtime, self[*parent].ctime) = (self.now, self.now);
            old.into_iter().chain(*new).for_each(|ino| self[ino].ctime = self.now);
        }
        if self[entries[0].0].is_journaled() {
            self.note_names(undo, entries[entries.len() - 1].2, told);
        }
    }

    /// Gives an inode a name that is free.
    pub(crate) fn link(&mut self, parent: Ino, name: &[u8], ino: Ino) {
        if self[ino].links > 0 {
            self.report_own(ino, libc::IN_ATTRIB);
        }
        self.set_entries(&[(parent, name, Some(ino))], format!("made {}", shown(name)));
        self.report_entry(parent, name, ino, libc::IN_CREATE, 0);
    }

    pub(crate) fn unlink(&mut self, parent: Ino, name: &[u8], ino: Ino) {
        self.set_entries(&[(parent, name, None)], format!("removed {}", shown(name)));
        self.report_unlinked(ino);
        self.report_entry(parent, name, ino, libc::IN_DELETE, 0);
    }

    /// Moves an entry over another, or exchanges the two. Both were looked up.
    pub(crate) fn rename(&mut self, from: (Ino, &[u8]), to: (Ino, &[u8]), exchanges: bool) {
        let (Some(moved), replaced) =
            (self.lookup_unmounted(from.0, from.1), self.lookup_unmounted(to.0, to.1))
        else {
            return;
        };
        let (old, new) = (shown(from.1), shown(to.1));
        let told =
            if exchanges { format!("exchanged {old} and {new}") } else { format!("renamed {old} to {new}") };
        self.set_entries(
            &[(from.0, from.1, replaced.filter(|_| exchanges)), (to.0, to.1, Some(moved))],
            told,
        );
        let back = replaced.filter(|_| exchanges).map(|replaced| (to, from, replaced));
        for (from, to, ino) in [(from, to, moved)].into_iter().chain(back) {
            self.last_cookie += 1;
            self.report_entry(from.0, from.1, ino, libc::IN_MOVED_FROM, self.last_cookie);
            self.report_entry(to.0, to.1, ino, libc::IN_MOVED_TO, self.last_cookie);
            self.report_own(ino, libc::IN_MOVE_SELF);
        }
        replaced.into_iter().filter(|_| !exchanges).for_each(|replaced| self.report_unlinked(replaced));
    }

    /// What programs have made or changed on the disk, each directory before its entries. A path counts from the working directory,
    /// or from the root if it lies outside of that, which the flag says.
    pub(crate) fn changed(&self) -> Vec<(Vec<Name>, bool, Ino)> {
        let (mut changed, mut left) = (Vec::new(), vec![(Vec::new(), true, Self::ROOT)]);
        let mut seen = BTreeSet::new();
        while let Some((path, is_outside, ino)) = left.pop() {
            let (path, is_outside) =
                if ino == self.aliased[0] { (Vec::new(), false) } else { (path, is_outside) };
            if !self[ino].is_volatile && seen.insert(ino) {
                for (name, entry) in self.known_entries(ino) {
                    left.push(([&path[..], &[name]].concat(), is_outside, entry));
                }
            }
            // Installed files have their real times, which may be any.
            let is_real = self.data(ino).is_some_and(|data| data.real.is_some() && !data.is_changed);
            if self[ino].ctime != base::age() && !is_real && !self[ino].is_volatile {
                changed.push((path, is_outside, ino));
            }
        }
        changed
    }

    /// Whether `ino` is `ancestor` or lies below it.
    pub(crate) fn is_within(&self, mut ino: Ino, ancestor: Ino) -> bool {
        while ino != ancestor && ino != Self::ROOT {
            ino = self.location(ino).0;
        }
        ino == ancestor
    }

    fn data(&self, ino: Ino) -> Option<&Data> {
        if let Body::File(data) = &self[ino].body { Some(data) } else { None }
    }

    /// Changes the bytes of a regular file.
    fn edit<T: Default>(&mut self, ino: Ino, change: impl FnOnce(&mut Data, &mut Base) -> T) -> T {
        let Some(Inode { body: Body::File(data), .. }) =
            slot(&mut self.inodes, &mut self.volumes, ino).as_deref_mut()
        else {
            return T::default();
        };
        let before = data.allocated.size();
        let result = change(data, &mut self.base);
        self.used += data.allocated.size().cast_signed() - before.cast_signed();
        result
    }

    pub(crate) fn length(&self, ino: Ino) -> u64 {
        self.data(ino).map_or(0, |data| data.length)
    }

    /// The real file with its identity, as long as a file is just that.
    ///
    /// # Errors
    /// When we may not read it.
    pub(crate) fn real_file(&mut self, ino: Ino) -> Result<Option<RealFile>, Errno> {
        let Some(Inode { body: Body::File(Data { real: Some(real), is_changed: false, .. }), .. }) =
            slot(&mut self.inodes, &mut self.volumes, ino).as_deref()
        else {
            return Ok(None);
        };
        Ok(Some((self.base.open(real)?, real.id)))
    }

    /// Reads without a trace.
    pub(crate) fn peek(&mut self, ino: Ino, at: u64, count: usize) -> Vec<u8> {
        self.edit(ino, |data, base| data.read(at, count, base))
    }

    pub(crate) fn read(&mut self, ino: Ino, at: u64, count: usize) -> Vec<u8> {
        let bytes = self.peek(ino, at, count);
        if !bytes.is_empty() {
            self.report(ino, libc::IN_ACCESS);
        }
        bytes
    }

    /// Visits the pages within a range that may hold more than zeros.
    pub(crate) fn for_each_page(&mut self, ino: Ino, range: Range<u64>, mut visit: impl FnMut(u64, &[u8])) {
        for offset in self.edit(ino, |data, _| data.filled(range)) {
            visit(offset, &self.peek(ino, offset, PAGE as usize));
        }
    }

    fn reserve(&mut self, range: &Range<u64>) -> Result<(), Errno> {
        require(range.end <= FILE_BYTES_MAX, Errno::FBIG)?;
        let length = range.end - range.start;
        require(
            self.used + length.cast_signed() < DISK_BYTES.cast_signed() || length <= self.free_bytes(),
            Errno::NOSPC,
        )
    }

    pub(crate) fn write(&mut self, ino: Ino, at: u64, bytes: &[u8]) -> Result<(), Errno> {
        self.reserve(&(at..at.saturating_add(bytes.len() as u64)))?;
        self.overwrite(ino, at, bytes);
        self.touch(ino);
        Ok(())
    }

    /// Takes a dirty page from a view.
    pub(crate) fn store_page(&mut self, ino: Ino, offset: u64, page: &Page) {
        self.redirty(ino, offset..offset + PAGE);
        let count = self.length(ino).saturating_sub(offset).min(PAGE) as usize;
        if self.peek(ino, offset, count) != page[..count] {
            self.overwrite(ino, offset, &page[..count]);
        }
    }

    pub(crate) fn set_length(&mut self, ino: Ino, length: u64) -> Result<(), Errno> {
        require(length <= FILE_BYTES_MAX, Errno::FBIG)?;
        if length != self.length(ino) {
            self.resize(ino, length);
        }
        self.touch(ino);
        Ok(())
    }

    /// Gives a range blocks, without changing what it holds.
    pub(crate) fn allocate(&mut self, ino: Ino, range: Range<u64>) -> Result<(), Errno> {
        self.reserve(&range)?;
        self.edit(ino, |data, _| data.allocate(range));
        Ok(())
    }

    /// Fills a range with zeros, and frees its whole blocks.
    pub(crate) fn punch_hole(&mut self, ino: Ino, range: Range<u64>) {
        let end = range.end.min(self.length(ino));
        for offset in self.edit(ino, |data, _| data.filled(range.clone())) {
            let (from, to) = (offset.max(range.start), end.min(offset + PAGE));
            self.overwrite(ino, from, &vec![0; to.saturating_sub(from) as usize]);
        }
        let whole = range.start.next_multiple_of(PAGE)..range.end & !(PAGE - 1);
        self.edit(ino, |data, _| {
            data.pages.retain(|offset, _| !whole.contains(offset) || *offset < data.real_length);
            data.allocated.remove(whole);
        });
        self.touch(ino);
    }

    /// How many bytes from an offset on have blocks.
    pub(crate) fn allocated_from(&self, ino: Ino, at: u64) -> u64 {
        let extent = self.data(ino).and_then(|data| data.allocated.at_or_after(at));
        extent.filter(|extent| extent.start <= at).map_or(0, |extent| extent.end - at)
    }

    /// `SEEK_DATA` and `SEEK_HOLE`
    pub(crate) fn next_extent(&self, ino: Ino, at: u64, wants_hole: bool) -> Option<u64> {
        let data = self.data(ino).filter(|data| at < data.length)?;
        match data.allocated.at_or_after(at) {
            Some(extent) if wants_hole && extent.start <= at => Some(extent.end.min(data.length)),
            _ if wants_hole => Some(at),
            extent => Some(extent?.start.max(at)).filter(|start| *start < data.length),
        }
    }

    fn touch(&mut self, ino: Ino) {
        (self[ino].mtime, self[ino].ctime) = (self.now, self.now);
        self.report(ino, libc::IN_MODIFY);
    }

    /// Its permissions, owner, times or attributes have changed. That is durable at once.
    pub(crate) fn touch_metadata(&mut self, ino: Ino) {
        self[ino].ctime = self.now;
        self.report(ino, libc::IN_ATTRIB);
    }

    /// Tells the watchers of an inode and of its directory.
    pub(crate) fn report(&mut self, ino: Ino, mask: u32) {
        if self.events.is_some() || ino.is_shared() {
            let (parent, name) = (self[ino].parent, self[ino].name.clone());
            if ino != Self::ROOT && !name.is_empty() {
                self.report_entry(parent, &name, ino, mask, 0);
            }
            self.report_own(ino, mask | self.directory_bit(ino));
        }
    }

    fn directory_bit(&self, ino: Ino) -> u32 {
        if self[ino].is_directory() { libc::IN_ISDIR } else { 0 }
    }

    fn report_own(&mut self, ino: Ino, mask: u32) {
        self.emit(ino, mask, &[], 0);
    }

    fn report_entry(&mut self, parent: Ino, name: &[u8], ino: Ino, mask: u32, cookie: u32) {
        let mask = mask | self.directory_bit(ino);
        self.emit(parent, mask, name, cookie);
    }

    fn emit(&mut self, ino: Ino, mask: u32, name: &[u8], cookie: u32) {
        let event = || Event { ino, mask, name: name.to_vec(), cookie };

        if let Some(events) = &mut self.events {
            events.push(event());
        }
        if ino.is_shared()
            && let Some((host, volumes)) = self.sharing_host.zip(self.volumes.as_mut())
        {
            volumes.broadcast(host, &event());
        }
    }

    fn report_unlinked(&mut self, ino: Ino) {
        if !self[ino].is_directory() {
            self.report_own(ino, libc::IN_ATTRIB);
        }
        if self[ino].links == 0 {
            self.report_own(ino, libc::IN_DELETE_SELF);
        }
    }
}

fn shown(name: &[u8]) -> std::borrow::Cow<'_, str> {
    String::from_utf8_lossy(name)
}
