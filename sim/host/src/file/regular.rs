//! Files that are opened by a path: regular ones, directories, those of `/proc`, and `O_PATH`.

use std::cell::{Cell, RefCell};
use std::ops::Range;

use firedrill::scenario::Operation;
use rustix::io::Errno;

use super::{File, OpenFile, Style};
use crate::abi::{PAGE, SigInfo, require};
use crate::fs::{FileSystem, Ino, Name, Pin};
use crate::kernel::{Kernel, Place};

/// Moves an offset as `lseek` does.
fn seek(offset: &Cell<u64>, by: i64, whence: i32, length: u64) -> Result<u64, Errno> {
    let from = match whence {
        libc::SEEK_SET => 0,
        libc::SEEK_CUR => offset.get(),
        libc::SEEK_END => length,
        _ => return Err(Errno::INVAL),
    };
    let to = from.cast_signed().checked_add(by).and_then(|to| u64::try_from(to).ok()).ok_or(Errno::INVAL)?;
    offset.set(to);
    Ok(to)
}

pub(crate) struct Regular {
    pub(crate) pin: Pin,
    place: Place,
    pub(crate) offset: Cell<u64>,
    is_writer: bool,
    /// How many failed syncs of the file it knows of. Linux reports one once to each file that was open then.
    failed_syncs: Cell<u32>,
}

impl Regular {
    pub(crate) fn new(pin: Pin, place: Place, is_writer: bool, fs: &FileSystem) -> Self {
        let failed_syncs = Cell::new(fs[pin.ino()].failed_syncs);
        Self { pin, place, offset: Cell::new(0), is_writer, failed_syncs }
    }

    /// Whether a sync of its file has failed since it was last told so.
    pub(crate) fn take_failure(&self, fs: &FileSystem) -> bool {
        let failed = fs[self.pin.ino()].failed_syncs;
        self.failed_syncs.replace(failed) != failed
    }
}

impl Kernel {
    /// Before these offsets of a file are read or synced.
    pub(crate) fn write_back_views(&mut self, ino: Ino, offsets: Range<u64>) {
        if self.fs[ino].is_mapped {
            self.memory.borrow_mut().write_back(&self.fs[ino].pin(), offsets, &mut self.fs);
        }
    }

    /// Before these offsets of a file change. Fails where a seal or the limit on its size forbids that.
    pub(crate) fn prepare_change(
        &mut self,
        ino: Ino,
        offsets: Range<u64>,
        new_length: u64,
    ) -> Result<(), Errno> {
        let (seals, length) = (self.fs[ino].seals.unwrap_or(0), self.fs.length(ino));
        let forbidden = match new_length.cmp(&length) {
            std::cmp::Ordering::Less => libc::F_SEAL_SHRINK,
            std::cmp::Ordering::Equal => 0,
            std::cmp::Ordering::Greater => libc::F_SEAL_GROW,
        };
        let writes = if offsets.is_empty() { 0 } else { libc::F_SEAL_WRITE | libc::F_SEAL_FUTURE_WRITE };
        require(seals & (forbidden | writes) == 0, Errno::PERM)?;
        if new_length > length.max(self.file_size_limit(ino)) {
            return Err(self.exceed_file_size());
        }
        self.check_write(ino)?;
        if self.fs[ino].is_mapped {
            let resized = if new_length == length { 0..0 } else { new_length.min(length)..u64::MAX };
            for offsets in [offsets, resized].into_iter().filter(|offsets| !offsets.is_empty()) {
                self.memory.borrow_mut().invalidate(&self.fs[ino].pin(), offsets, &mut self.fs);
            }
        }
        Ok(())
    }

    /// The SDKs ignore errors, so a write of an assertion must not fail.
    fn file_size_limit(&self, ino: Ino) -> u64 {
        if self.fs[ino].holds_assertions { u64::MAX } else { self.limit(libc::RLIMIT_FSIZE) }
    }

    fn exceed_file_size(&mut self) -> Errno {
        self.raise(SigInfo::of_kernel(libc::SIGXFSZ));
        Errno::FBIG
    }

    pub(crate) fn set_file_length(&mut self, ino: Ino, length: u64) -> Result<(), Errno> {
        self.prepare_change(ino, 0..0, length)?;
        self.fs.set_length(ino, length).inspect(|()| self.did(Operation::Truncate, ino))
    }
}

impl File for Regular {
    fn style(&self) -> Style {
        Style::Seekable
    }

    fn read(&self, k: &mut Kernel, file: &OpenFile, room: usize, at: Option<u64>) -> Result<Vec<u8>, Errno> {
        let (ino, from) = (self.pin.ino(), at.unwrap_or(self.offset.get()));
        k.check_read(ino)?;
        if file.has(libc::O_DIRECT) {
            k.evict_stale_pages(ino, from / PAGE * PAGE..from.saturating_add(room as u64));
        }
        k.write_back_views(ino, from..from.saturating_add(room as u64));
        let bytes = k.fs.read(ino, from, room);
        if at.is_none() {
            self.offset.set(from + bytes.len() as u64);
        }
        // `relatime`
        if k.fs[ino].atime <= k.fs[ino].mtime && !file.has(libc::O_NOATIME) {
            k.fs[ino].atime = k.fs.now;
        }
        Ok(bytes)
    }

    fn write(&self, k: &mut Kernel, file: &OpenFile, data: &[u8], at: Option<u64>) -> Result<usize, Errno> {
        let (ino, length) = (self.pin.ino(), k.fs.length(self.pin.ino()));
        // As on Linux, `O_APPEND` wins over the offset of `pwrite`.
        let from = if file.has(libc::O_APPEND) { length } else { at.unwrap_or(self.offset.get()) };
        let room = k.file_size_limit(ino).saturating_sub(from);
        if room == 0 {
            return Err(k.exceed_file_size());
        }
        let data = &data[..k.room_on_disk(ino, from, room.min(data.len() as u64))? as usize];
        let end = from.saturating_add(data.len() as u64);
        k.prepare_change(ino, from..end, length.max(end))?;
        k.fs.write(ino, from, data)?;
        if k.fs[ino].holds_assertions {
            k.capture_assertions(ino, from, data);
        }
        k.did(Operation::Write, ino);
        if at.is_none() {
            self.offset.set(end);
        }
        Ok(data.len())
    }

    fn seek(&self, k: &mut Kernel, offset: i64, whence: i32) -> Result<u64, Errno> {
        let ino = self.pin.ino();
        if !matches!(whence, libc::SEEK_DATA | libc::SEEK_HOLE) {
            return seek(&self.offset, offset, whence, k.fs.length(ino));
        }
        k.write_back_views(ino, 0..u64::MAX);
        let found =
            k.fs.next_extent(ino, offset.cast_unsigned(), whence == libc::SEEK_HOLE).ok_or(Errno::NXIO)?;
        self.offset.set(found);
        Ok(found)
    }

    fn unread(&self, k: &Kernel) -> Option<usize> {
        Some(k.fs.length(self.pin.ino()).saturating_sub(self.offset.get()) as usize)
    }

    fn place(&self) -> Option<Place> {
        Some(self.place.clone())
    }

    fn release(&self, k: &mut Kernel) {
        k.fs.note_close(self.pin.ino());
        k.fs.report(
            self.pin.ino(),
            if self.is_writer { libc::IN_CLOSE_WRITE } else { libc::IN_CLOSE_NOWRITE },
        );
    }
}

/// A name in a directory, with its inode number and its `S_IFMT` bits.
pub(crate) type Entry = (Name, u64, u32);

pub(crate) struct Directory {
    place: Place,
    /// As they were when reading began.
    pub(crate) entries: RefCell<Option<Vec<Entry>>>,
    pub(crate) offset: Cell<u64>,
}

impl Directory {
    pub(crate) const fn new(place: Place) -> Self {
        Self { place, entries: RefCell::new(None), offset: Cell::new(0) }
    }
}

impl File for Directory {
    fn style(&self) -> Style {
        Style::Seekable
    }

    fn read(&self, _: &mut Kernel, _: &OpenFile, _: usize, _: Option<u64>) -> Result<Vec<u8>, Errno> {
        Err(Errno::ISDIR)
    }

    fn seek(&self, _: &mut Kernel, offset: i64, whence: i32) -> Result<u64, Errno> {
        if (offset, whence) == (0, libc::SEEK_SET) {
            self.entries.take();
        }
        seek(&self.offset, offset, whence, i64::MAX.cast_unsigned())
    }

    fn place(&self) -> Option<Place> {
        Some(self.place.clone())
    }
}

/// A file of `/proc` or `/sys`.
pub(crate) struct Generated {
    path: String,
    /// As it was when reading began.
    text: RefCell<Vec<u8>>,
    offset: Cell<u64>,
}

impl Generated {
    pub(crate) const fn new(path: String) -> Self {
        Self { path, text: RefCell::new(Vec::new()), offset: Cell::new(0) }
    }
}

impl File for Generated {
    fn style(&self) -> Style {
        Style::Seekable
    }

    fn read(&self, k: &mut Kernel, _: &OpenFile, room: usize, at: Option<u64>) -> Result<Vec<u8>, Errno> {
        let from = at.unwrap_or(self.offset.get());
        if from == 0 || self.text.borrow().is_empty() {
            self.text.replace(k.read_generated(&self.path).ok_or(Errno::SRCH)?);
        }
        let bytes: Vec<u8> = self.text.borrow().iter().skip(from as usize).take(room).copied().collect();
        if at.is_none() {
            self.offset.set(from + bytes.len() as u64);
        }
        Ok(bytes)
    }

    fn write(&self, k: &mut Kernel, _: &OpenFile, data: &[u8], _: Option<u64>) -> Result<usize, Errno> {
        k.write_generated(&self.path, data).map(|()| data.len())
    }

    fn seek(&self, _: &mut Kernel, offset: i64, whence: i32) -> Result<u64, Errno> {
        seek(&self.offset, offset, whence, 0)
    }

    fn place(&self) -> Option<Place> {
        Some(Place::Generated(self.path.clone()))
    }
}

/// `O_PATH`
pub(crate) struct PathOnly {
    pub(crate) place: Place,
    pub(crate) _pin: Option<Pin>,
}

impl File for PathOnly {
    fn style(&self) -> Style {
        Style::Seekable
    }

    fn place(&self) -> Option<Place> {
        Some(self.place.clone())
    }
}
