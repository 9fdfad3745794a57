//! The library that Linux puts into every process, with which programs read clocks without a system call.
//!
//! Ours is the same on every machine. It reads the clocks from the [`Anchor`], and enters the simulated kernel where that is not
//! enough. Without a vDSO, old Go programs would read the real time at an address where nothing can stop them.

use std::arch::global_asm;
use std::mem::offset_of;

use super::runner::Anchor;
use crate::abi::PAGE;

/// How far each reading advances a node's clocks. Runtimes calibrate themselves by repeating work until it takes more than a
/// microsecond. It is no round number, so that all digits of a reading vary.
pub(crate) const READING_NANOS: u64 = 1237;

global_asm!(
    include_str!("vdso.s"),
    image = sym IMAGE,
    page = const PAGE,
    reading = const READING_NANOS,
    clocks = const offset_of!(Anchor, clocks),
    lead = const offset_of!(Anchor, lead),
    lead_limit = const offset_of!(Anchor, lead_limit),
    leave = const offset_of!(Anchor, leave),
    clock_gettime = const libc::SYS_clock_gettime,
    clock_getres = const libc::SYS_clock_getres,
    gettimeofday = const libc::SYS_gettimeofday,
    getcpu = const libc::SYS_getcpu,
    time = const libc::SYS_time,
);

// SAFETY: `vdso.s` defines it with this size, in a read-only section.
unsafe extern "C" {
    #[link_name = "firedrill_vdso_image"]
    safe static IMAGE: [u8; PAGE as usize];
}

/// The library as an ELF file.
#[inline(never)]
pub(crate) fn image() -> &'static [u8] {
    &IMAGE
}
