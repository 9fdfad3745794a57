//! What an inode says of itself: its status, permissions, owner, times and extended attributes.

use libc::{AT_EMPTY_PATH, AT_SYMLINK_NOFOLLOW, R_OK, W_OK};
use rustix::io::Errno;

use super::done;
use crate::abi::{
    Addr, Fd, NAME_MAX, Nanos, PAGE, SECOND, Stat, Statfs, Statx, Timespec, Timeval, only, require, when,
};
use crate::fs::{DISK_BYTES, Ino};
use crate::kernel::capabilities::Capability;
use crate::kernel::credentials::UNCHANGED;
use crate::kernel::{Error, Kernel, Place, SysResult};

/// `XATTR_SIZE_MAX`
const XATTR_BYTES_MAX: u64 = 65_536;

/// How a call names a file.
#[derive(Clone, Copy)]
pub(super) enum Subject {
    /// From a directory, with flags such as `AT_SYMLINK_NOFOLLOW`.
    Path(Fd, Addr, i32),
    Open(Fd),
    /// A descriptor that may be one of `O_PATH`.
    Any(Fd),
}

impl Subject {
    /// `None` for a pipe, a socket or their like.
    pub(super) fn place(self, k: &mut Kernel) -> Result<Option<Place>, Errno> {
        match self {
            Self::Open(fd) => Ok(k.file(fd)?.object.place()),
            Self::Any(fd) => Ok(k.any_file(fd)?.object.place()),
            Self::Path(at, path, flags) => {
                only(flags, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH | libc::AT_NO_AUTOMOUNT)?;
                let path = k.read_path(path)?;
                if path.is_empty() && flags & AT_EMPTY_PATH != 0 {
                    return k.place_of(at);
                }
                k.resolve_path(at, &path, flags & AT_SYMLINK_NOFOLLOW == 0).map(Some)
            }
        }
    }

    fn stat(self, k: &mut Kernel) -> Result<Stat, Errno> {
        let (Self::Open(fd) | Self::Any(fd) | Self::Path(fd, ..)) = self;
        Ok(match self.place(k)? {
            Some(place) => k.stat(&place),
            None => k.any_file(fd)?.stat(k),
        })
    }

    /// The inode that a call changes. `None` for a pipe or a socket, whose attributes nobody looks at.
    fn inode(self, k: &mut Kernel) -> Result<Option<Ino>, Errno> {
        let Some(place) = self.place(k)? else { return Ok(None) };
        let ino = place.ino().ok_or(Errno::PERM)?;
        require(!k.is_read_only(&place), Errno::ROFS).map(|()| Some(ino))
    }
}

pub(super) fn stat(k: &mut Kernel, subject: Subject, into: Addr) -> SysResult {
    let stat = subject.stat(k)?;
    done(k.write(into, &stat))
}

pub(super) fn statx(k: &mut Kernel, subject: Subject, into: Addr) -> SysResult {
    let Stat { dev, ino, nlink, mode, uid, gid, rdev, size, blksize, blocks, atime, mtime, ctime, .. } =
        subject.stat(k)?;
    let [dev, rdev] = [dev, rdev].map(|device| [(device >> 8) as u32, (device & 0xff) as u32]);
    let (mask, blksize, nlink) = (libc::STATX_BASIC_STATS, blksize as u32, nlink as u32);
    done(k.write(
        into,
        &Statx {
            mask,
            blksize,
            nlink,
            uid,
            gid,
            mode,
            ino,
            size,
            blocks,
            atime,
            ctime,
            mtime,
            rdev,
            dev,
            ..Statx::default()
        },
    ))
}

pub(super) fn statfs(k: &mut Kernel, subject: Subject, into: Addr) -> SysResult {
    /// `ST_VALID`
    const HAS_FLAGS: u64 = 0x20;
    let place = subject.place(k)?;
    let is_read_only = place.as_ref().is_some_and(|place| k.is_read_only(place));
    let kind = match place.map(|place| place.ino()) {
        Some(Some(ino)) if k.fs[ino].is_volatile => libc::TMPFS_MAGIC,
        Some(Some(_)) => libc::EXT4_SUPER_MAGIC,
        _ => libc::PROC_SUPER_MAGIC,
    };
    let (blocks, free) = (DISK_BYTES / PAGE, k.free_bytes() / PAGE);
    let sizes =
        Statfs { blocks, bfree: free, bavail: free, files: blocks / 4, ffree: free / 4, ..Statfs::default() };
    let flags = HAS_FLAGS | libc::ST_RELATIME | when(is_read_only, libc::ST_RDONLY);
    done(k.write(
        into,
        &Statfs {
            kind: kind.cast_unsigned(),
            bsize: PAGE,
            frsize: PAGE,
            namelen: NAME_MAX as u64,
            fsid: 1,
            flags,
            ..sizes
        },
    ))
}

pub(super) fn access(k: &mut Kernel, at: Fd, path: Addr, wanted: i32, flags: i32) -> SysResult {
    only(wanted, 0o7)?;
    let usual = k.credentials().clone();
    if flags & libc::AT_EACCESS == 0 {
        let own = &mut k.process_mut().credentials;
        (own.user.effective, own.group.effective) = (own.user.real, own.group.real);
        own.capabilities.effective = if own.user.real == 0 { own.capabilities.permitted } else { 0 };
    }
    let found = Subject::Path(at, path, flags & !libc::AT_EACCESS).place(k);
    let result = found.and_then(|place| place.map_or(Ok(()), |place| k.check_access(&place, wanted)));
    k.process_mut().credentials = usual;
    done(result)
}

pub(super) fn truncate(k: &mut Kernel, path: Addr, length: i64) -> SysResult {
    let length = u64::try_from(length).map_err(|_| Errno::INVAL)?;
    let ino = Subject::Path(Fd::CWD, path, 0).inode(k)?.ok_or(Errno::INVAL)?;
    require(!k.fs[ino].is_directory(), Errno::ISDIR)?;
    require(k.fs[ino].kind() == libc::S_IFREG, Errno::INVAL)?;
    k.credentials().check(&k.fs[ino], W_OK)?;
    done(k.set_file_length(ino, length))
}

pub(super) fn chmod(k: &mut Kernel, subject: Subject, mode: u32) -> SysResult {
    let Some(ino) = subject.inode(k)? else { return Ok(0) };
    let own = k.credentials();
    require(k.fs[ino].kind() != libc::S_IFLNK, Errno::OPNOTSUPP)?;
    require(own.owns(&k.fs[ino]), Errno::PERM)?;
    let kept = 0o7777 & !when(!own.can(Capability::FSETID) && !own.is_in(k.fs[ino].gid), libc::S_ISGID);
    k.fs.note_attributes(ino);
    k.fs[ino].permissions = mode & kept;
    k.fs.touch_metadata(ino);
    Ok(0)
}

pub(super) fn chown(k: &mut Kernel, subject: Subject, user: u32, group: u32) -> SysResult {
    let Some(ino) = subject.inode(k)? else { return Ok(0) };
    let (own, inode) = (k.credentials(), &k.fs[ino]);
    let keeps_user = user == UNCHANGED
        || own.owns(inode) && user == inode.uid
        || inode.is_owned_by_all && user == own.user.effective;
    let may_take_group = group == UNCHANGED || own.owns(inode) && (group == inode.gid || own.is_in(group));
    require(own.can(Capability::CHOWN) || keeps_user && may_take_group, Errno::PERM)?;
    k.fs.note_attributes(ino);
    let inode = &mut k.fs[ino];
    inode.is_owned_by_all &= user == UNCHANGED;
    inode.uid = if user == UNCHANGED { inode.uid } else { user };
    inode.gid = if group == UNCHANGED { inode.gid } else { group };
    if !inode.is_directory() {
        inode.permissions &= !(libc::S_ISUID | when(inode.permissions & libc::S_IXGRP != 0, libc::S_ISGID));
    }
    k.fs.touch_metadata(ino);
    Ok(0)
}

/// Sets the times of the last access and of the last change; both to now without any.
fn set_times(k: &mut Kernel, subject: Subject, times: Option<[Timespec; 2]>) -> SysResult {
    let times = times.unwrap_or([Timespec { seconds: 0, nanos: libc::UTIME_NOW }; 2]);
    let time = |time: Timespec| match time.nanos {
        libc::UTIME_OMIT => Ok(None),
        libc::UTIME_NOW => Ok(Some(k.fs.now)),
        0..1_000_000_000 => Ok(Some(Nanos::from(time.seconds) * SECOND + Nanos::from(time.nanos))),
        _ => Err(Errno::INVAL),
    };
    let (accessed, changed) = (time(times[0])?, time(times[1])?);
    if accessed.or(changed).is_none() {
        return Ok(0);
    }
    let Some(ino) = subject.inode(k)? else { return Ok(0) };
    if !k.credentials().owns(&k.fs[ino]) {
        require(times.iter().all(|time| time.nanos == libc::UTIME_NOW), Errno::PERM)?;
        k.credentials().check(&k.fs[ino], W_OK)?;
    }
    let inode = &mut k.fs[ino];
    (inode.atime, inode.mtime) = (accessed.unwrap_or(inode.atime), changed.unwrap_or(inode.mtime));
    k.fs.touch_metadata(ino);
    Ok(0)
}

pub(super) fn utimensat(k: &mut Kernel, at: Fd, path: Addr, times: Addr, flags: i32) -> SysResult {
    let times = k.read_optional(times)?;
    set_times(k, if path == 0 { Subject::Open(at) } else { Subject::Path(at, path, flags) }, times)
}

pub(super) fn futimesat(k: &mut Kernel, at: Fd, path: Addr, times: Addr) -> SysResult {
    let times: Option<[Timeval; 2]> = k.read_optional(times)?;
    let times = times.map(|times| {
        times.map(|time| Timespec { seconds: time.seconds, nanos: time.micros.saturating_mul(1000) })
    });
    set_times(k, if path == 0 { Subject::Open(at) } else { Subject::Path(at, path, 0) }, times)
}

pub(super) fn utime(k: &mut Kernel, path: Addr, times: Addr) -> SysResult {
    let times: Option<[i64; 2]> = k.read_optional(times)?;
    set_times(
        k,
        Subject::Path(Fd::CWD, path, 0),
        times.map(|times| times.map(|seconds| Timespec { seconds, nanos: 0 })),
    )
}

/// The inode and the name of an extended attribute, if the current process has these permissions for it.
fn attribute(k: &mut Kernel, subject: Subject, name: Addr, wanted: i32) -> Result<(Ino, Vec<u8>), Error> {
    let place = subject.place(k)?.ok_or(Errno::OPNOTSUPP)?;
    let ino = place.ino().ok_or(Errno::OPNOTSUPP)?;
    let name = k.read_string(name, NAME_MAX + 1)?;
    require((1..=NAME_MAX).contains(&name.len()), Errno::RANGE)?;
    let is_of_linux =
        [&b"security."[..], b"system.", b"trusted."].iter().any(|namespace| name.starts_with(namespace));
    // Without access control lists, programs fall back on the permissions.
    require(name.starts_with(b"user.") || is_of_linux && wanted == R_OK, Errno::OPNOTSUPP)?;
    require(
        matches!(k.fs[ino].kind(), libc::S_IFREG | libc::S_IFDIR),
        if wanted == R_OK { Errno::NODATA } else { Errno::PERM },
    )?;
    k.credentials().check(&k.fs[ino], when(!is_of_linux, wanted))?;
    require(wanted == R_OK || !k.is_read_only(&place), Errno::ROFS)?;
    Ok((ino, name))
}

/// Without room, a program asks for the size.
fn give(k: &mut Kernel, bytes: &[u8], into: Addr, room: u64) -> SysResult {
    if room > 0 {
        require(bytes.len() as u64 <= room, Errno::RANGE)?;
        k.write(into, bytes)?;
    }
    Ok(bytes.len() as u64)
}

pub(super) fn getxattr(k: &mut Kernel, subject: Subject, name: Addr, into: Addr, room: u64) -> SysResult {
    let (ino, name) = attribute(k, subject, name, R_OK)?;
    let value = k.fs[ino].xattrs.get(&name).ok_or(Errno::NODATA)?.clone();
    give(k, &value, into, room)
}

pub(super) fn listxattr(k: &mut Kernel, subject: Subject, into: Addr, room: u64) -> SysResult {
    let ino = subject.place(k)?.and_then(|place| place.ino());
    let names: Vec<u8> = ino
        .iter()
        .flat_map(|ino| k.fs[*ino].xattrs.keys())
        .flat_map(|name| name.iter().copied().chain([0]))
        .collect();
    give(k, &names, into, room)
}

/// Removes the attribute if there is no value.
pub(super) fn setxattr(
    k: &mut Kernel,
    subject: Subject,
    name: Addr,
    value: Option<(Addr, u64)>,
    flags: i32,
) -> SysResult {
    only(flags, libc::XATTR_CREATE | libc::XATTR_REPLACE)?;
    let (ino, name) = attribute(k, subject, name, W_OK)?;
    require(value.is_none_or(|(_, length)| length <= XATTR_BYTES_MAX), Errno::TOOBIG)?;
    let value = value.map(|(at, length)| k.read_array::<u8>(at, length as usize)).transpose()?;
    k.fs.note_attributes(ino);
    let attributes = &mut k.fs[ino].xattrs;
    let (forbidden, error) = if attributes.contains_key(&name) {
        (libc::XATTR_CREATE, Errno::EXIST)
    } else {
        (libc::XATTR_REPLACE, Errno::NODATA)
    };
    require(flags & forbidden == 0, error)?;
    match value {
        Some(value) => attributes.insert(name, value),
        None => attributes.remove(&name),
    };
    k.fs.touch_metadata(ino);
    Ok(0)
}
