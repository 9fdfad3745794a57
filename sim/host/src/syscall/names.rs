//! Names: opening, making, linking, removing and listing them.

use firedrill::scenario::Operation;
use libc::{O_CREAT, O_DIRECTORY, O_EXCL, O_PATH, O_TRUNC, R_OK, S_IFDIR, W_OK, X_OK};
use rustix::io::Errno;

use super::attributes::Subject;
use super::done;
use crate::abi::{ANY, Addr, Fd, only, require, when};
use crate::file::pipe::PipeEnd;
use crate::file::regular::Directory;
use crate::fs::{self, Body, Data, Ino, Inode, Pin};
use crate::kernel::capabilities::Capability;
use crate::kernel::{Follow, Kernel, Lookup, Place, SysResult, Wait};

/// The bit that `O_TMPFILE` has beside `O_DIRECTORY`.
const UNNAMED: i32 = libc::O_TMPFILE & !O_DIRECTORY;
/// `EXT4_LINK_MAX`
const LINKS_MAX: u32 = 65_000;

fn lookup(k: &mut Kernel, (at, path): (Fd, Addr)) -> Result<Lookup, Errno> {
    let path = k.read_path(path)?;
    k.lookup(at, &path, Follow::No)
}

/// A directory whose entries the current process may change.
fn changeable(k: &mut Kernel, directory: &Place) -> Result<Ino, Errno> {
    let ino = directory.ino().ok_or(Errno::ACCESS)?;
    require(k.fs[ino].links > 0, Errno::NOENT)?;
    require(!k.is_read_only(directory), Errno::ROFS)?;
    k.credentials().check(&k.fs[ino], W_OK | X_OK)?;
    k.check_write(ino).map(|()| ino)
}

/// A new inode that is to be linked into a directory.
fn new_inode(k: &mut Kernel, parent: Ino, body: Body, mode: u32) -> Pin {
    let (own, directory) = (k.ucred(), &k.fs[parent]);
    let inherits = directory.permissions & libc::S_ISGID != 0;
    let permissions = match body {
        Body::Symlink(_) => 0o777,
        Body::Directory(_) => mode & 0o1777 & !k.process().umask | when(inherits, libc::S_ISGID),
        Body::File(_) | Body::Device(_) | Body::Fifo | Body::Socket | Body::Generated => {
            mode & 0o7777 & !k.process().umask
        }
    };
    let mut inode =
        Inode::new(body, permissions, (own.uid, if inherits { directory.gid } else { own.gid }), k.fs.now);
    (inode.parent, inode.is_volatile) = (parent, directory.is_volatile);
    inode.holds_assertions = directory.holds_assertions;
    inode.volume = directory.volume;
    k.fs.add(inode)
}

/// Makes something under a name that has to be free.
pub(super) fn create(k: &mut Kernel, lookup: &Lookup, body: Body, mode: u32) -> Result<Place, Errno> {
    require(lookup.found.is_none(), Errno::EXIST)?;
    require(!lookup.wants_directory || matches!(body, Body::Directory(_)), Errno::NOENT)?;
    let parent = changeable(k, &lookup.parent)?;
    if matches!(body, Body::Directory(_)) {
        k.check_room_for_directory(parent)?;
    } else if k.fs[parent].holds_assertions && !matches!(body, Body::File(_)) {
        k.give_up(
            "creates a symbolic link or a special file in the directory of assertions",
            "Assertions that are written to it would not be seen. Use a regular file.",
        );
        return Err(Errno::PERM);
    }
    let pin = new_inode(k, parent, body, mode);
    k.fs.link(parent, &lookup.name, pin.ino());
    k.did(Operation::Create, pin.ino());
    Ok(lookup.parent.with(pin.ino()))
}

pub(super) fn openat(k: &mut Kernel, at: Fd, path: Addr, mut flags: i32, mode: u32) -> SysResult {
    if k.call.is_retry {
        return finish_opening_fifo(k, flags);
    }
    if flags & O_PATH != 0 {
        flags &= O_PATH | O_DIRECTORY | libc::O_NOFOLLOW | libc::O_CLOEXEC;
    }
    let has = |flag: i32| flags & flag == flag;
    let (reads, writes) =
        (flags & libc::O_ACCMODE != libc::O_WRONLY, flags & libc::O_ACCMODE != libc::O_RDONLY);
    require(!has(O_CREAT | O_DIRECTORY) && (!has(UNNAMED) || has(O_DIRECTORY) && writes), Errno::INVAL)?;
    let path = k.read_path(path)?;
    k.free_fd(0)?;
    let follows = match (has(O_CREAT), has(libc::O_NOFOLLOW)) {
        (true, false) if !has(O_EXCL) => Follow::ToCreate,
        (false, is_refused) if !is_refused || path.ends_with(b"/") => Follow::Yes,
        _ => Follow::No,
    };
    let lookup = k.lookup(at, &path, follows)?;
    require(!has(O_CREAT) || !lookup.wants_directory, Errno::ISDIR)?;
    let Some(mut place) = lookup.found.clone().filter(|_| !has(O_CREAT | O_EXCL)) else {
        require(has(O_CREAT), Errno::NOENT)?;
        let place = create(k, &lookup, Body::File(Data::default()), mode)?;
        let file = k.open_place(place, flags)?;
        return k.install(file, flags);
    };
    let kind = k.kind(&place);
    require(kind == S_IFDIR || !has(O_DIRECTORY) && !lookup.wants_directory, Errno::NOTDIR)?;
    let mut unnamed = None;
    if has(UNNAMED) {
        let parent = changeable(k, &place)?;
        place = place.with(unnamed.insert(new_inode(k, parent, Body::File(Data::default()), mode)).ino());
    } else if !has(O_PATH) && kind != libc::S_IFLNK {
        require(kind != S_IFDIR || !(writes || has(O_CREAT) || has(O_TRUNC)), Errno::ISDIR)?;
        k.check_access(&place, when(reads, R_OK) | when(writes || has(O_TRUNC), W_OK))?;
    }
    let file = k.open_place(place, flags)?;
    if let Some(ino) = file.ino().filter(|_| has(O_TRUNC) && kind == libc::S_IFREG) {
        k.set_file_length(ino, 0)?;
    }
    if file.as_kind::<PipeEnd>().is_some()
        && file.ino().is_some()
        && reads != writes
        && !has(libc::O_NONBLOCK)
    {
        k.call.held = Some((Fd(-1), file));
        return finish_opening_fifo(k, flags);
    }
    k.install(file, flags)
}

/// Opening a FIFO waits until its other side is open, or has been since.
fn finish_opening_fifo(k: &mut Kernel, flags: i32) -> SysResult {
    let file = k.any_file(Fd(-1))?;
    let pipe = &file.as_kind::<PipeEnd>().ok_or(Errno::BADF)?.pipe;
    let other = if file.is_readable() { &pipe.writers } else { &pipe.readers };
    if !k.call.is_retry {
        k.call.progress = other.openings.get();
    }
    if other.open.get() == 0 && other.openings.get() == k.call.progress {
        return Err(Wait::on(pipe.channel(), ANY, None).into());
    }
    k.install(file, flags)
}

pub(super) fn mkdirat(k: &mut Kernel, at: Fd, path: Addr, mode: u32) -> SysResult {
    let lookup = lookup(k, (at, path))?;
    done(create(k, &lookup, Body::Directory(fs::Directory::default()), mode).map(drop))
}

pub(super) fn mknodat(k: &mut Kernel, at: Fd, path: Addr, mode: u32) -> SysResult {
    let body = match mode & libc::S_IFMT {
        0 | libc::S_IFREG => Body::File(Data::default()),
        libc::S_IFIFO => Body::Fifo,
        libc::S_IFSOCK => Body::Socket,
        libc::S_IFCHR | libc::S_IFBLK if k.credentials().can(Capability::MKNOD) => {
            return Err(k.refuse("makes a device", Errno::PERM));
        }
        libc::S_IFCHR | libc::S_IFBLK | S_IFDIR => return Err(Errno::PERM.into()),
        _ => return Err(Errno::INVAL.into()),
    };
    let lookup = lookup(k, (at, path))?;
    done(create(k, &lookup, body, mode).map(drop))
}

pub(super) fn symlinkat(k: &mut Kernel, target: Addr, at: Fd, path: Addr) -> SysResult {
    let target = k.read_path(target)?;
    require(!target.is_empty(), Errno::NOENT)?;
    let lookup = lookup(k, (at, path))?;
    done(create(k, &lookup, Body::Symlink(target), 0).map(drop))
}

pub(super) fn linkat(k: &mut Kernel, old: (Fd, Addr), new: (Fd, Addr), flags: i32) -> SysResult {
    only(flags, libc::AT_SYMLINK_FOLLOW | libc::AT_EMPTY_PATH)?;
    let flags =
        flags & libc::AT_EMPTY_PATH | when(flags & libc::AT_SYMLINK_FOLLOW == 0, libc::AT_SYMLINK_NOFOLLOW);
    let (old, new) = (Subject::Path(old.0, old.1, flags).place(k)?, lookup(k, new)?);
    require(new.found.is_none(), Errno::EXIST)?;
    require(!new.wants_directory, Errno::NOENT)?;
    let parent = changeable(k, &new.parent)?;
    let ino =
        old.filter(|old| k.is_same_mount(old, &new.parent)).and_then(|old| old.ino()).ok_or(Errno::XDEV)?;
    require(!k.fs[ino].is_directory(), Errno::PERM)?;
    // Only a file of `O_TMPFILE` has never had a name.
    require(k.fs[ino].links > 0 || k.fs[ino].name.is_empty(), Errno::NOENT)?;
    require(k.fs[ino].links < LINKS_MAX, Errno::MLINK)?;
    k.fs.link(parent, &new.name, ino);
    k.did(Operation::Create, ino);
    Ok(0)
}

/// The directory and the inode of an entry that the current process may remove.
fn removable(k: &mut Kernel, lookup: &Lookup) -> Result<(Ino, Ino), Errno> {
    let found = lookup.found.as_ref().ok_or(Errno::NOENT)?;
    let (parent, own) = (changeable(k, &lookup.parent)?, k.credentials());
    // An alias, `/proc` and `/dev/shm` are mount points.
    let is_mounted = |ino: &Ino| {
        k.fs[*ino].is_directory()
            && (k.fs[*ino].name != lookup.name || k.fs[*ino].is_volatile != k.fs[parent].is_volatile)
    };
    let ino = found.ino().filter(|ino| !is_mounted(ino)).ok_or(Errno::BUSY)?;
    require(!k.fs.is_mount_point(parent, &lookup.name) && !k.is_read_only(found), Errno::BUSY)?;
    let is_protected =
        k.fs[parent].permissions & libc::S_ISVTX != 0 && !own.owns(&k.fs[parent]) && !own.owns(&k.fs[ino]);
    require(!is_protected, Errno::PERM).map(|()| (parent, ino))
}

fn is_dots(lookup: &Lookup) -> bool {
    matches!(&*lookup.name, b"" | b"." | b"..")
}

pub(super) fn unlinkat(k: &mut Kernel, at: Fd, path: Addr, flags: i32) -> SysResult {
    only(flags, libc::AT_REMOVEDIR)?;
    let (lookup, wants_directory) = (lookup(k, (at, path))?, flags != 0);
    match &*lookup.name {
        b"" | b"." | b".." if !wants_directory => return Err(Errno::ISDIR.into()),
        b"" => return Err(Errno::BUSY.into()),
        b"." => return Err(Errno::INVAL.into()),
        b".." => return Err(Errno::NOTEMPTY.into()),
        _ => {}
    }
    let (parent, ino) = removable(k, &lookup)?;
    if k.fs[ino].is_directory() {
        require(wants_directory, Errno::ISDIR)?;
        require(k.fs.list(ino).is_empty(), Errno::NOTEMPTY)?;
    } else {
        require(!wants_directory && !lookup.wants_directory, Errno::NOTDIR)?;
    }
    k.fs.unlink(parent, &lookup.name, ino);
    k.did(Operation::Remove, ino);
    Ok(0)
}

pub(super) fn renameat(k: &mut Kernel, old: (Fd, Addr), new: (Fd, Addr), flags: u32) -> SysResult {
    if flags & !libc::RENAME_NOREPLACE == libc::RENAME_WHITEOUT {
        return Err(k.refuse("renames with RENAME_WHITEOUT", Errno::INVAL));
    }
    require(matches!(flags, 0 | libc::RENAME_NOREPLACE | libc::RENAME_EXCHANGE), Errno::INVAL)?;
    let (old, new, exchanges) = (lookup(k, old)?, lookup(k, new)?, flags == libc::RENAME_EXCHANGE);
    require(k.is_same_mount(&old.parent, &new.parent), Errno::XDEV)?;
    require(!is_dots(&old), Errno::BUSY)?;
    require(!is_dots(&new), if flags == libc::RENAME_NOREPLACE { Errno::EXIST } else { Errno::BUSY })?;
    let is_directory = k.kind(old.found.as_ref().ok_or(Errno::NOENT)?) == S_IFDIR;
    let replaces_directory = new.found.as_ref().map(|found| k.kind(found) == S_IFDIR);
    require(flags != libc::RENAME_NOREPLACE || new.found.is_none(), Errno::EXIST)?;
    require(!exchanges || new.found.is_some(), Errno::NOENT)?;
    let is_new_directory = if exchanges { replaces_directory == Some(true) } else { is_directory };
    require(
        (is_directory || !old.wants_directory) && (is_new_directory || !new.wants_directory),
        Errno::NOTDIR,
    )?;
    let ((from, moved), to) = (removable(k, &old)?, changeable(k, &new.parent)?);
    require(!k.fs.is_within(to, moved), Errno::INVAL)?;
    if new.found.is_some() {
        let (_, replaced) = removable(k, &new)?;
        require(!k.fs.is_within(from, replaced), if exchanges { Errno::INVAL } else { Errno::NOTEMPTY })?;
        if replaced == moved {
            return Ok(0);
        }
        if !exchanges {
            require(
                replaces_directory == Some(is_directory),
                if is_directory { Errno::NOTDIR } else { Errno::ISDIR },
            )?;
            require(k.fs.list(replaced).is_empty(), Errno::NOTEMPTY)?;
        }
    }
    // Its entry `..` changes.
    if is_directory && from != to {
        k.credentials().check(&k.fs[moved], W_OK)?;
    }
    k.fs.rename((from, &old.name), (to, &new.name), exchanges);
    k.did(Operation::Rename, moved);
    Ok(0)
}

pub(super) fn readlinkat(k: &mut Kernel, at: Fd, path: Addr, into: Addr, room: i32) -> SysResult {
    require(room > 0, Errno::INVAL)?;
    let is_named = k.read::<u8>(path)? != 0;
    let place = Subject::Path(at, path, libc::AT_SYMLINK_NOFOLLOW | libc::AT_EMPTY_PATH).place(k)?;
    let mut target = place.and_then(|place| k.link_target(&place)).ok_or(if is_named {
        Errno::INVAL
    } else {
        Errno::NOENT
    })?;
    target.truncate(room as usize);
    Ok(k.write(into, &target[..]).map(|()| target.len() as u64)?)
}

/// `getdents64`, or the older call, which has the type behind the name.
pub(super) fn getdents(k: &mut Kernel, fd: Fd, into: Addr, room: u32, has_type_first: bool) -> SysResult {
    let file = k.file(fd)?;
    let (directory, place) = file.as_kind::<Directory>().zip(file.object.place()).ok_or(Errno::NOTDIR)?;
    require(place.ino().is_none_or(|ino| k.fs[ino].links > 0), Errno::NOENT)?;
    let mut entries = directory.entries.borrow_mut();
    let entries = entries.get_or_insert_with(|| k.entries(&place));
    let (mut bytes, mut next) = (Vec::new(), directory.offset.get());
    while let Some((name, ino, kind)) = entries.get(next as usize) {
        let (length, kind) = ((20 + name.len()).next_multiple_of(8), (kind >> 12) as u8);
        let end = bytes.len() + length;
        if end > room as usize {
            require(!bytes.is_empty(), Errno::INVAL)?;
            break;
        }
        next += 1;
        bytes.extend([&ino.to_le_bytes()[..], &next.to_le_bytes(), &(length as u16).to_le_bytes()].concat());
        bytes.extend(has_type_first.then_some(kind).iter().chain(name));
        bytes.resize(end - 1, 0);
        bytes.push(when(!has_type_first, kind));
    }
    k.write(into, &bytes[..])?;
    directory.offset.set(next);
    Ok(bytes.len() as u64)
}

pub(super) fn getcwd(k: &mut Kernel, into: Addr, room: u64) -> SysResult {
    let cwd = &k.process().cwd;
    require(cwd.ino().is_none_or(|ino| k.fs[ino].links > 0), Errno::NOENT)?;
    let path = [k.path_of(cwd), vec![0]].concat();
    require(path.len() <= crate::abi::PATH_MAX, Errno::NAMETOOLONG)?;
    require(path.len() as u64 <= room, Errno::RANGE)?;
    Ok(k.write(into, &path[..]).map(|()| path.len() as u64)?)
}

fn enterable(k: &mut Kernel, subject: Subject) -> Result<Place, Errno> {
    let place = subject.place(k)?.filter(|place| k.kind(place) == S_IFDIR).ok_or(Errno::NOTDIR)?;
    k.check_access(&place, X_OK).map(|()| place)
}

pub(super) fn chdir(k: &mut Kernel, subject: Subject) -> SysResult {
    k.process_mut().cwd = enterable(k, subject)?;
    Ok(0)
}

pub(super) fn chroot(k: &mut Kernel, path: Addr) -> SysResult {
    let root = enterable(k, Subject::Path(Fd::CWD, path, 0))?;
    require(k.credentials().can(Capability::SYS_CHROOT), Errno::PERM)?;
    k.process_mut().root = root;
    Ok(0)
}
