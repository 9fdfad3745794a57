//! Patches the call sites that a process uses often, and the random device of C++.
//!
//! Code is patched in place, for all who map it. Its trampolines are a segment near it, which all of them map too.

use libc::{PROT_EXEC, PROT_READ, PROT_WRITE};

use super::segment::{Kind, Role};
use super::{Backing, Memory, Placement, Region, SegmentId, SpaceId};
use crate::abi::PAGE;
use crate::fs::FileSystem;
use crate::loader::elf;
use crate::platform::{GUESTS, memory as host, patch};

/// How many signals a site may cost before it is patched. A patch costs as much as five.
const SIGNALS_BEFORE_PATCH: u32 = 8;
const TRAMPOLINE_BYTES: u64 = 2 * PAGE;
/// How far a trampoline may be from its code: half the reach of a jump.
const REACH: u64 = 1 << 30;
/// `std::random_device::_M_getval()`
const RANDOM_DEVICE: &[u8] = b"_ZNSt13random_device9_M_getvalEv";

impl Memory {
    /// A system call came by a signal. Where no patch fits, it goes on doing so.
    pub(crate) fn note_site(&mut self, space: SpaceId, site: u64, number: u64, fs: &mut FileSystem) {
        let signals = self.spaces[space.0].sites.entry(site).or_default();
        *signals = signals.saturating_add(1);
        if *signals == SIGNALS_BEFORE_PATCH {
            self.patch(space, site, number, fs);
        }
    }

    /// Code was mapped. `std::random_device` would take real randomness from the processor, by an instruction that cannot be
    /// trapped. Searching code for that instruction is not safe, as its bytes also occur inside others.
    pub(super) fn seed_random_device(
        &mut self,
        space: SpaceId,
        start: u64,
        fs: &mut FileSystem,
    ) -> Option<()> {
        let id = self.mapping(space, start)?.1.segment;
        let Region { range, file, .. } = self.regions(space, self.segments[id].range.clone()).pop()?;
        let file = file.as_ref().filter(|file| fs[file.pin.ino()].name.starts_with(b"libstdc++.so"))?;
        let (real, length) = file.real?;
        let find = || elf::exported(&fs.peek(file.pin.ino(), 0, length as usize), RANDOM_DEVICE);
        let function = self.random_devices.entry(real).or_insert_with(find).clone()?;
        let at = range.start.checked_add(function.start.checked_sub(file.offset)?)?;
        let room = (function.end - function.start).min(range.end.checked_sub(at)?);
        (room >= patch::RANDOM_FUNCTION.len() as u64)
            .then(|| self.write_code(id, &[(at, patch::RANDOM_FUNCTION.to_vec())]))
    }

    fn patch(&mut self, space: SpaceId, site: u64, number: u64, fs: &mut FileSystem) -> Option<()> {
        let text = self.mapping(space, site)?.1.segment;
        let segment = &self.segments[text];
        // A compiler at run time may move or overwrite its code.
        let is_constant = segment.file.is_some() && segment.is_pristine;
        if !is_constant || !matches!(segment.kind, Kind::Private) || segment.has_diverged() {
            return None;
        }
        let window =
            segment.range.start.max(site - patch::WINDOW)..segment.backed_end().min(site + patch::WINDOW);
        let mut code = vec![0; (window.end - window.start) as usize];
        host::read(window.start, &mut code);
        let trampolines = self.trampolines(space, text, fs)?;
        let segment = &mut self.segments[trampolines];
        let Role::Trampolines(used) = &mut segment.role else { return None };
        let at = segment.range.start + *used;
        let patch = patch::plan(&code, window.start, site, number, at)?;
        *used = Some(*used + patch.trampoline.len().next_multiple_of(16) as u64)
            .filter(|used| *used <= TRAMPOLINE_BYTES)?;
        self.write_code(trampolines, &[(at, patch.trampoline)]);
        self.write_code(text, &patch.edits);
        Some(())
    }

    fn trampolines(&mut self, space: SpaceId, text: SegmentId, fs: &mut FileSystem) -> Option<SegmentId> {
        if let Some(at) = self.segments[text].trampolines {
            return Some(self.mapping(space, at)?.1.segment);
        }
        let range = self.segments[text].range.clone();
        let near = range.start.saturating_sub(REACH).max(GUESTS.start)..range.start;
        let at = self.gap(near, TRAMPOLINE_BYTES)?;
        let prot = PROT_READ | PROT_EXEC;
        self.map(space, Placement::Replace(at), TRAMPOLINE_BYTES, prot, Backing::Zeros, fs).ok()?;
        self.set_role(space, at..at + TRAMPOLINE_BYTES, Role::Trampolines(0));
        let id = self.mapping(space, at)?.1.segment;
        self.segments[text].trampolines = Some(at);
        for user in self.segments[text].users().into_iter().filter(|user| *user != space) {
            self.join(user, id, prot);
        }
        Some(id)
    }

    fn write_code(&self, id: SegmentId, edits: &[(u64, Vec<u8>)]) {
        // All of it, so that it stays one mapping to Linux.
        let segment = &self.segments[id];
        segment.protect(segment.range.clone(), segment.prot | PROT_WRITE);
        edits.iter().for_each(|(at, code)| host::write(*at, code));
        segment.protect(segment.range.clone(), segment.prot);
    }
}
