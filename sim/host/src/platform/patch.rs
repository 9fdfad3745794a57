//! Machine code that takes a call site to the kernel without a signal, which is thirty times faster.
//!
//! The instruction after `syscall` stays where it is, and the address of `syscall` still makes the call: blocked threads return
//! to the one, and restarted calls to the other.

use std::mem::offset_of;

use super::runner::Anchor;

/// How many bytes on each side of a call site [`plan`] looks at: the reach of a short jump.
pub(crate) const WINDOW: u64 = 126;
const SYSCALL: [u8; 2] = [0x0f, 0x05];
const JUMP_BYTES: usize = 5;
/// Instructions that prepare a call without naming its number: glibc's `syscall()`, and Go's `Syscall6`.
const PREPARATIONS: [&[u8]; 2] = [&[0x4c, 0x8b, 0x4c, 0x24, 0x08], &[0x48, 0x89, 0xce, 0x48, 0x89, 0xdf]];
/// What assemblers put behind a `ret` to align the next instruction, where that has room for a jump.
const PADDINGS: [&[u8]; 7] = [
    &[0x0f, 0x1f, 0x44, 0, 0],
    &[0x66, 0x0f, 0x1f, 0x44, 0, 0],
    &[0x0f, 0x1f, 0x80, 0, 0, 0, 0],
    &[0x0f, 0x1f, 0x84, 0, 0, 0, 0, 0],
    &[0x66, 0x0f, 0x1f, 0x84, 0, 0, 0, 0, 0],
    &[0x66, 0x2e, 0x0f, 0x1f, 0x84, 0, 0, 0, 0, 0],
    &[0xcc; 8],
];

/// A function that returns four bytes of `getrandom`.
pub(crate) const RANDOM_FUNCTION: &[u8] = &[
    0x50, 0x48, 0x89, 0xe7, // push rax; mov rdi, rsp
    0xbe, 4, 0, 0, 0, 0x31, 0xd2, // mov esi, 4; xor edx, edx
    0xb8, 0x3e, 1, 0, 0, 0x0f, 0x05, // mov eax, SYS_getrandom; syscall
    0x8b, 0x04, 0x24, 0x59, 0xc3, // mov eax, [rsp]; pop rcx; ret
];

/// What to write where.
pub(crate) struct Patch {
    pub(crate) trampoline: Vec<u8>,
    pub(crate) edits: Vec<(u64, Vec<u8>)>,
}

/// How to patch the call at `site`, given the `code` around it from `start` on, and where its trampoline will be.
pub(crate) fn plan(code: &[u8], start: u64, site: u64, number: u64, trampoline: u64) -> Option<Patch> {
    let (before, after) = code.split_at_checked((site - start) as usize)?;
    if !after.starts_with(&SYSCALL) {
        return None;
    }
    let jump = |from: u64| {
        let distance = i32::try_from(trampoline.cast_signed() - from.cast_signed() - JUMP_BYTES as i64);
        Some((from, [&[0xe9], &distance.ok()?.to_le_bytes()[..]].concat()))
    };
    let immediate = (number as u32).to_le_bytes();
    // mov eax, NUMBER and mov rax, NUMBER
    let moves = [[&[0xb8], &immediate[..]].concat(), [&[0x48, 0xc7, 0xc0], &immediate[..]].concat()];
    let mut known = moves.iter().map(Vec::as_slice).chain(PREPARATIONS);
    if let Some(replaced) = known.find(|known| before.ends_with(known)) {
        let trampoline = [replaced, &enter_kernel(site)].concat();
        return Some(Patch { trampoline, edits: vec![jump(site - replaced.len() as u64)?] });
    }
    let is_padding = |at: &usize| {
        let ends_aligned = |padding: &[u8]| (start + (at + padding.len()) as u64).is_multiple_of(8);
        let fits = |padding: &&[u8]| {
            code[*at..].starts_with(padding) && (padding[0] == 0xcc || ends_aligned(padding))
        };
        code[at - 1] == 0xc3 && PADDINGS.iter().any(fits)
    };
    let padding = start + (1..code.len()).find(is_padding)? as u64;
    let hop = i8::try_from(padding.cast_signed() - site.cast_signed() - 2).ok()?;
    let edits = vec![jump(padding)?, (site, vec![0xeb, hop.cast_unsigned()])];
    Some(Patch { trampoline: enter_kernel(site), edits })
}

fn in_anchor(offset: usize) -> [u8; 4] {
    (offset as u32).to_le_bytes()
}

/// `mov rcx, NEXT`, as `syscall` does.
fn load_return(site: u64) -> Vec<u8> {
    [&[0x48, 0xb9], &(site + 2).to_le_bytes()[..]].concat()
}

fn enter_kernel(site: u64) -> Vec<u8> {
    // jmp gs:[leave]
    [&load_return(site), &[0x65, 0xff, 0x24, 0x25][..], &in_anchor(offset_of!(Anchor, leave))].concat()
}
