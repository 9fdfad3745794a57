//! Mappings.

use std::ops::Range;

use libc::{MAP_ANONYMOUS, MAP_FIXED, MAP_FIXED_NOREPLACE, PROT_EXEC, PROT_READ, PROT_WRITE};
use rustix::io::Errno;

use super::done;
use crate::abi::{Addr, Fd, PAGE, only, require};
use crate::file::device::Special;
use crate::file::regular::Regular;
use crate::fs::{Device, Scope, Sync};
use crate::kernel::{Error, Kernel, MEMORY, SysResult};
use crate::mm::{Backing, Inherit, MappedFile, Placement, Region};
use crate::platform::{GUESTS, memory as host};

const PROTECTIONS: i32 = PROT_READ | PROT_WRITE | PROT_EXEC;
/// The end of the addresses that Linux gives to programs.
const ADDRESSES_END: u64 = 1 << 47;

/// The whole pages from `at` on. `beyond` is the error if they leave the address space.
fn pages(at: Addr, length: u64, beyond: Errno) -> Result<Range<u64>, Errno> {
    require(at.is_multiple_of(PAGE), Errno::INVAL)?;
    let end = at.checked_add(length).filter(|end| *end <= ADDRESSES_END).ok_or(beyond)?;
    Ok(at..end.next_multiple_of(PAGE))
}

fn regions(k: &Kernel, range: Range<u64>) -> Vec<Region> {
    k.memory.borrow().regions(k.current.space, range)
}

fn require_mapped(k: &Kernel, range: &Range<u64>) -> Result<(), Errno> {
    k.memory.borrow().require_mapped(k.current.space, range)
}

/// `RLIMIT_AS` and `RLIMIT_DATA`
fn check_limits(k: &Kernel, more: u64, is_data: bool) -> Result<(), Errno> {
    let used = |counts: fn(&Region) -> bool| {
        regions(k, 0..u64::MAX)
            .iter()
            .filter(|it| counts(it))
            .map(|it| it.range.end - it.range.start)
            .sum::<u64>()
    };
    let (all, data) = (k.limit(libc::RLIMIT_AS), k.limit(libc::RLIMIT_DATA));
    require(all == u64::MAX || used(|_| true) + more <= all, Errno::NOMEM)?;
    require(
        !is_data
            || data == u64::MAX
            || used(|it| !it.is_shared && it.prot & PROT_WRITE != 0 && it.role != crate::mm::Role::Stack)
                + more
                <= data,
        Errno::NOMEM,
    )
}

pub(super) fn mmap(
    k: &mut Kernel,
    at: Addr,
    length: u64,
    prot: i32,
    flags: i32,
    fd: Fd,
    offset: u64,
) -> SysResult {
    let has = |flag: i32| flags & flag != 0;
    let file = (!has(MAP_ANONYMOUS)).then(|| k.file(fd)).transpose()?;
    require(length > 0 && offset.is_multiple_of(PAGE), Errno::INVAL)?;
    let (length, prot) = (pages(0, length, Errno::NOMEM)?.end, prot & PROTECTIONS);
    let is_shared = match flags & libc::MAP_TYPE {
        libc::MAP_PRIVATE => false,
        libc::MAP_SHARED => true,
        libc::MAP_SHARED_VALIDATE if file.is_some() => true,
        _ => return Err(Errno::INVAL.into()),
    };
    // It promises durability without a sync, which only persistent memory has.
    require(!has(libc::MAP_SYNC) || file.is_none(), Errno::OPNOTSUPP)?;
    require(!has(libc::MAP_HUGETLB), if file.is_some() { Errno::INVAL } else { Errno::NOMEM })?;
    let placement = if has(MAP_FIXED | MAP_FIXED_NOREPLACE) {
        let range = pages(at, length, Errno::NOMEM)?;
        require(at >= GUESTS.start, Errno::PERM)?;
        // Allocators try random addresses in this way, and go on to the next one.
        require(range.end <= GUESTS.end || !has(MAP_FIXED_NOREPLACE), Errno::EXIST)?;
        if range.end > GUESTS.end {
            k.note_refusal(format!("wants memory at the address {at:#x}, as programs built with a sanitizer do, and cannot have that here"), false);
            return Err(Errno::NOMEM.into());
        }
        require(!has(MAP_FIXED_NOREPLACE) || regions(k, range).is_empty(), Errno::EXIST)?;
        Placement::Replace(at)
    } else if has(libc::MAP_32BIT) {
        Placement::Low
    } else {
        Placement::Near(at & !(PAGE - 1))
    };
    let is_data = !is_shared && prot & PROT_WRITE != 0;
    check_limits(k, if has(MAP_FIXED) { 0 } else { length }, is_data)?;
    let Some(file) =
        file.filter(|file| file.as_kind::<Special>().is_none_or(|special| special.device != Device::Zero))
    else {
        // The heuristic of `vm.overcommit_memory = 0`.
        require(length <= MEMORY || has(libc::MAP_NORESERVE) || !is_data && !is_shared, Errno::NOMEM)?;
        let backing = if is_shared { Backing::SharedZeros } else { Backing::Zeros };
        let mapped = k.memory.borrow_mut().map(k.current.space, placement, length, prot, backing, &mut k.fs);
        // A program may halve its reservation until it fits.
        if mapped.is_ok() && length >= MEMORY {
            k.process_mut().refused.take_if(|refusal| refusal.outlasts_work);
        }
        return mapped.map_err(|error| out_of_addresses(k, error, length));
    };
    require(
        file.is_readable() && (file.is_writable() || !is_shared || prot & PROT_WRITE == 0),
        Errno::ACCESS,
    )?;
    let pin = file.as_kind::<Regular>().ok_or(Errno::NODEV)?.pin.clone();
    require(offset.checked_add(length).is_some_and(|end| end.cast_signed() >= 0), Errno::OVERFLOW)?;
    let is_sealed =
        k.fs[pin.ino()].seals.unwrap_or(0) & (libc::F_SEAL_WRITE | libc::F_SEAL_FUTURE_WRITE) != 0;
    require(!(is_sealed && is_shared && prot & PROT_WRITE != 0), Errno::PERM)?;

    let holds_assertions = k.fs[pin.ino()].holds_assertions;
    if holds_assertions && is_shared && prot & PROT_WRITE != 0 {
        k.give_up(
            "maps a file of assertions for writing",
            "Assertions in a mapping would not be seen. Use `write`.",
        );
        return Err(Errno::NODEV.into());
    }

    let may_write = file.is_writable() && !is_sealed && !holds_assertions;
    let file = MappedFile { pin, offset, may_write, real: None };
    let mapped = k.memory.borrow_mut().map_file(
        k.current.space,
        placement,
        length,
        prot,
        (file, is_shared),
        &mut k.fs,
    );
    mapped.map_err(|error| out_of_addresses(k, error, length))
}

/// All processes share our addresses and our limit on mappings, so a program that Linux would serve can run out of them.
fn out_of_addresses(k: &mut Kernel, error: Errno, length: u64) -> Error {
    if error == Errno::NOMEM && length < MEMORY {
        let why = host::exhausted(error);
        let (what, to_do) = why.split_once('\n').unwrap_or_default();
        k.give_up(&format!("needs more mappings, and {what}"), to_do);
    } else if error == Errno::NOMEM {
        k.note_refusal(
            format!(
                "reserves {} GB of addresses, more than are left of the 80 TB that all nodes share",
                length >> 30
            ),
            false,
        );
        k.process_mut().refused.iter_mut().for_each(|refusal| refusal.outlasts_work = true);
    }
    error.into()
}

pub(super) fn munmap(k: &mut Kernel, at: Addr, length: u64) -> SysResult {
    require(length > 0, Errno::INVAL)?;
    k.memory.borrow_mut().unmap(k.current.space, pages(at, length, Errno::INVAL)?, &mut k.fs);
    Ok(0)
}

pub(super) fn mprotect(k: &mut Kernel, at: Addr, length: u64, prot: i32) -> SysResult {
    // x86 accepts it, and has no use for it.
    const PROT_SEM: i32 = 8;
    let prot = prot & !PROT_SEM;
    only(prot, PROTECTIONS | libc::PROT_GROWSDOWN)?;
    let mut range = pages(at, length, Errno::NOMEM)?;
    if prot & libc::PROT_GROWSDOWN != 0 {
        // From the start of the stack on: the dynamic linker makes it executable so.
        range.start = regions(k, 0..range.start + 1)
            .pop()
            .filter(|stack| stack.role == crate::mm::Role::Stack)
            .ok_or(Errno::INVAL)?
            .range
            .start;
    }
    if range.is_empty() {
        Ok(0)
    } else {
        done(k.memory.borrow_mut().protect(k.current.space, range, prot & PROTECTIONS))
    }
}

/// Maps what continues a region from `skipped` bytes into it on.
fn remap(
    k: &mut Kernel,
    region: &Region,
    skipped: u64,
    placement: Placement,
    length: u64,
) -> Result<u64, Errno> {
    let (mut memory, space) = (k.memory.borrow_mut(), k.current.space);
    match region.file.clone() {
        Some(file) => {
            let file = MappedFile { offset: file.offset + skipped, ..file };
            memory.map_file(space, placement, length, region.prot, (file, region.is_shared), &mut k.fs)
        }
        None => memory.map(
            space,
            placement,
            length,
            region.prot,
            if region.is_shared { Backing::SharedZeros } else { Backing::Zeros },
            &mut k.fs,
        ),
    }
}

pub(super) fn mremap(k: &mut Kernel, at: Addr, old: u64, new: u64, flags: i32, to: Addr) -> SysResult {
    let (may_move, is_fixed) = (flags & libc::MREMAP_MAYMOVE != 0, flags & libc::MREMAP_FIXED != 0);
    if flags & libc::MREMAP_DONTUNMAP != 0 {
        return Err(k.refuse("calls mremap with MREMAP_DONTUNMAP", Errno::INVAL));
    }
    require(flags & !3 == 0 && (may_move || !is_fixed) && new > 0, Errno::INVAL)?;
    let (from, new) = (pages(at, old, Errno::INVAL)?, pages(0, new, Errno::NOMEM)?.end);
    let (old, found) = (from.end - at, regions(k, at..from.end.min(at + new).max(at + 1)));
    let region = found.first().filter(|region| region.range.start == at).ok_or(Errno::FAULT)?;
    if new <= old && !is_fixed {
        k.memory.borrow_mut().unmap(k.current.space, at + new..from.end, &mut k.fs);
        return Ok(at);
    }
    let kept = old.min(new);
    require(
        require_mapped(k, &(at..at + kept)).is_ok()
            && found.iter().all(|it| (it.prot, it.is_shared) == (region.prot, region.is_shared)),
        Errno::FAULT,
    )?;
    require(old > 0 || region.is_shared, Errno::INVAL)?;
    if region.is_shared
        && region.file.is_none()
        && (old == 0 || !k.memory.borrow().is_exclusive(k.current.space, at))
    {
        return Err(k.refuse("moves or grows anonymous memory that it shares", Errno::NOMEM));
    }
    check_limits(k, new - kept, !region.is_shared && region.prot & PROT_WRITE != 0)?;
    if !is_fixed && old > 0 && k.memory.borrow().is_free(&(from.end..at + new)) {
        return Ok(remap(k, region, old, Placement::Replace(from.end), new - old).map(|_| at)?);
    }
    require(may_move, Errno::NOMEM)?;
    require(
        !is_fixed
            || pages(to, new, Errno::INVAL).is_ok_and(|target| target.end <= at || from.end <= target.start),
        Errno::INVAL,
    )?;
    let to = remap(k, region, 0, if is_fixed { Placement::Replace(to) } else { Placement::Near(0) }, new)?;
    let mut memory = k.memory.borrow_mut();
    // A view shows its file wherever it is.
    if !region.is_shared || region.file.is_none() {
        memory.relocate(k.current.space, at..at + kept, to, &mut k.fs)?;
    }
    memory.unmap(k.current.space, from, &mut k.fs);
    Ok(to)
}

pub(super) fn madvise(k: &mut Kernel, at: Addr, length: u64, advice: i32) -> SysResult {
    const MADV_COLLAPSE: i32 = 25;
    let (range, space) = (pages(at, length, Errno::INVAL)?, k.current.space);
    let is_anonymous = |region: &Region| !region.is_shared && region.file.is_none();
    let inherit =
        |k: &Kernel, inherit| done(k.memory.borrow_mut().set_inherit(space, range.clone(), inherit));
    match advice {
        libc::MADV_FREE | libc::MADV_WIPEONFORK if !regions(k, range.clone()).iter().all(is_anonymous) => {
            return Err(Errno::INVAL.into());
        }
        libc::MADV_DONTFORK => return inherit(k, Inherit::Nothing),
        libc::MADV_WIPEONFORK => return inherit(k, Inherit::Zeros),
        libc::MADV_DOFORK | libc::MADV_KEEPONFORK => return inherit(k, Inherit::Copy),
        // Pages that are free "at some time" are free at once: the real machine's moment would not repeat.
        libc::MADV_DONTNEED | libc::MADV_FREE | libc::MADV_DONTNEED_LOCKED => {
            for region in regions(k, range.clone()).iter().filter(|region| !region.is_shared) {
                if is_anonymous(region) {
                    k.memory.borrow_mut().discard(space, region.range.clone(), &mut k.fs)?;
                } else if region.prot & PROT_EXEC == 0 {
                    remap(
                        k,
                        region,
                        0,
                        Placement::Replace(region.range.start),
                        region.range.end - region.range.start,
                    )?;
                }
            }
        }
        libc::MADV_REMOVE => regions(k, range.clone()).iter().try_for_each(|region| remove(k, region))?,
        // Advice about caches, swap, huge pages and core dumps, none of which are simulated.
        libc::MADV_NORMAL..=libc::MADV_WILLNEED
        | libc::MADV_MERGEABLE..=libc::MADV_DODUMP
        | libc::MADV_COLD..=libc::MADV_POPULATE_WRITE
        | MADV_COLLAPSE => {}
        libc::MADV_HWPOISON | libc::MADV_SOFT_OFFLINE => {
            return Err(k.refuse("injects a memory error", Errno::PERM));
        }
        _ => return Err(Errno::INVAL.into()),
    }
    done(require_mapped(k, &range))
}

/// `MADV_REMOVE`
fn remove(k: &mut Kernel, region: &Region) -> Result<(), Errno> {
    require(region.is_shared || region.file.is_some(), Errno::INVAL)?;
    require(region.is_shared && region.prot & PROT_WRITE != 0, Errno::ACCESS)?;
    let Some(MappedFile { pin, offset, .. }) = &region.file else {
        return region
            .range
            .clone()
            .step_by(PAGE as usize)
            .try_for_each(|page| k.write(page, &[0_u8; PAGE as usize]));
    };
    let offsets = *offset..offset + (region.range.end - region.range.start);
    k.prepare_change(pin.ino(), offsets.clone(), k.fs.length(pin.ino()))?;
    k.fs.punch_hole(pin.ino(), offsets);
    Ok(())
}

pub(super) fn msync(k: &mut Kernel, at: Addr, length: u64, flags: i32) -> SysResult {
    only(flags, libc::MS_ASYNC | libc::MS_SYNC | libc::MS_INVALIDATE)?;
    require(flags & libc::MS_ASYNC == 0 || flags & libc::MS_SYNC == 0, Errno::INVAL)?;
    let (range, mut parts) = (pages(at, length, Errno::NOMEM)?, Vec::new());
    require_mapped(k, &range)?;
    for region in
        regions(k, range).into_iter().filter(|region| region.is_shared && flags & libc::MS_SYNC != 0)
    {
        let Some(MappedFile { pin, offset, .. }) = region.file else { continue };
        let offsets = offset..offset + (region.range.end - region.range.start);
        k.write_back_views(pin.ino(), offsets.clone());
        parts.extend(k.fs.unsynced_parts(pin.ino(), offsets, Scope::Data));
    }
    if parts.is_empty() { Ok(0) } else { k.wait_for_disk(Sync::Parts(parts), 0) }
}

pub(super) fn brk(k: &mut Kernel, end: Addr) -> SysResult {
    let current = k.memory.borrow_mut().brk(k.current.space, 0, &mut k.fs);
    let more = end.saturating_sub(current);
    if more > MEMORY || more > 0 && check_limits(k, more, true).is_err() {
        return Ok(current);
    }
    Ok(k.memory.borrow_mut().brk(k.current.space, end, &mut k.fs))
}

pub(super) fn mincore(k: &mut Kernel, at: Addr, length: u64, into: Addr) -> SysResult {
    let range = pages(at, length, Errno::NOMEM)?;
    require_mapped(k, &range)?;
    done(k.write(into, &vec![1_u8; ((range.end - at) / PAGE) as usize][..]))
}

pub(super) fn mlock(k: &Kernel, at: Addr, length: u64) -> SysResult {
    done(require_mapped(k, &pages(at & !(PAGE - 1), length.saturating_add(at % PAGE), Errno::NOMEM)?))
}
