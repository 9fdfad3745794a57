//! The processor that programs see, where Linux can trap `cpuid`.
//!
//! It is a Haswell with two cores: the level x86-64-v3, with AES and carry-less multiplication. It lacks all that would not repeat:
//! RDRAND and RDSEED, RDPID, transactional memory, and timed waits. A feature that the real processor lacks is missing too.

use std::arch::x86_64::__cpuid_count;
use std::sync::OnceLock;

/// EAX, EBX, ECX and EDX.
type Answer = [u32; 4];

const EBX: usize = 1;
const ECX: usize = 2;
const EDX: usize = 3;
const EXTENDED: u32 = 0x8000_0000;

pub(crate) const VENDOR: &str = "GenuineIntel";
pub(crate) const MODEL: u32 = 0x3f;
/// Libraries take the rate of the time stamp counter from this.
pub(crate) const BRAND: &str = "Simulated CPU @ 1.00GHz";
pub(crate) const CORES: u32 = 2;
/// The standard `xsave` area up to PKRU. Programs save the real processor's AVX-512 registers too, without asking for them.
const XSAVE_BYTES: u32 = 2696;

/// A register of feature bits, each with its name in `/proc/cpuinfo`.
struct Features {
    leaf: u32,
    register: usize,
    bits: &'static [(u32, &'static str)],
}

#[rustfmt::skip]
const FEATURES: [Features; 5] = [
    Features { leaf: 1, register: EDX, bits: &[
        (0, "fpu"), (4, "tsc"), (8, "cx8"), (15, "cmov"), (19, "clflush"), (23, "mmx"), (24, "fxsr"), (25, "sse"), (26, "sse2"),
    ] },
    Features { leaf: 1, register: ECX, bits: &[
        (0, "pni"), (1, "pclmulqdq"), (9, "ssse3"), (12, "fma"), (13, "cx16"), (19, "sse4_1"), (20, "sse4_2"), (22, "movbe"),
        (23, "popcnt"), (25, "aes"), (26, "xsave"), (27, "osxsave"), (28, "avx"), (29, "f16c"),
    ] },
    Features { leaf: 7, register: EBX, bits: &[(3, "bmi1"), (5, "avx2"), (8, "bmi2")] },
    Features { leaf: EXTENDED + 1, register: ECX, bits: &[(0, "lahf_lm"), (5, "abm")] },
    Features { leaf: EXTENDED + 1, register: EDX, bits: &[(11, "syscall"), (20, "nx"), (27, "rdtscp"), (29, "lm")] },
];

/// The bits of each row of [`FEATURES`] that the real processor has. The first call must come before `cpuid` is trapped.
pub(super) fn available() -> &'static [u32; FEATURES.len()] {
    static AVAILABLE: OnceLock<[u32; FEATURES.len()]> = OnceLock::new();
    AVAILABLE.get_or_init(|| {
        FEATURES.map(|features| {
            let real = __cpuid_count(features.leaf, 0);
            let wanted: u32 = features.bits.iter().map(|(bit, _)| 1 << bit).sum();
            [real.eax, real.ebx, real.ecx, real.edx][features.register] & wanted
        })
    })
}

/// The line `flags` of `/proc/cpuinfo`.
pub(crate) fn flags() -> String {
    let mut names = Vec::new();
    for (features, available) in FEATURES.iter().zip(available()) {
        names
            .extend(features.bits.iter().filter(|(bit, _)| available >> bit & 1 == 1).map(|(_, name)| *name));
    }
    names.join(" ")
}

/// What `cpuid` returns. The signal handler calls this, so it neither allocates nor uses thread-locals.
pub(super) fn answer(leaf: u32, subleaf: u32) -> Answer {
    // These two need nothing of the real processor: that it has several cores, and that `rep movsb` is fast.
    const HTT: u32 = 1 << 28;
    const ERMS: u32 = 1 << 9;

    let mut answer = match (leaf, subleaf) {
        (0, _) => [0xd, word(VENDOR, 0), word(VENDOR, 2), word(VENDOR, 1)],
        // Family 6, stepping 2; always the first core, and cache lines of 64 bytes.
        (1, _) => [MODEL >> 4 << 16 | 6 << 8 | (MODEL & 0xf) << 4 | 2, CORES << 16 | 8 << 8, 0, HTT],
        // The caches of leaf 4 as descriptors. Otherwise glibc asks that leaf dozens of times in each program.
        (2, _) => [0x2130_2c01, 0xe4, 0, 0],
        (4, _) => cache(subleaf),
        (7, 0) => [0, ERMS, 0, 0],
        (7, _) => return [0; 4],
        // The topology: a thread in each core, and the cores in one package.
        (0xb, 0) => [0, 1, 0x100, 0],
        (0xb, 1) => [1, CORES, 0x201, 0],
        (0xb, _) => [0, 0, subleaf & 0xff, 0],
        // The state of x87, SSE and AVX, and where `xsave` puts the last.
        (0xd, 0) => [7, XSAVE_BYTES, XSAVE_BYTES, 0],
        (0xd, 2) => [256, 576, 0, 0],
        (EXTENDED, _) => [EXTENDED + 8, 0, 0, 0],
        (0x8000_0002..=0x8000_0004, _) => {
            [0, 1, 2, 3].map(|index| word(BRAND, (leaf - EXTENDED - 2) * 4 + index))
        }
        // The second-level cache once more.
        (0x8000_0006, _) => [0, 0, 256 << 16 | 6 << 12 | 64, 0],
        // The time stamp counter is not called invariant. Libraries then prefer the vDSO, which costs us no signal.
        (0x8000_0007, _) => [0; 4],
        // The widths of virtual and physical addresses.
        (0x8000_0008, _) => [48 << 8 | 46, 0, 0, 0],
        _ => [0; 4],
    };

    for (features, available) in
        FEATURES.iter().zip(available()).filter(|(features, _)| features.leaf == leaf)
    {
        answer[features.register] |= available;
    }
    answer
}

/// Four bytes of a text that is padded with zeros.
fn word(text: &str, index: u32) -> u32 {
    let byte = |offset: usize| text.as_bytes().get(index as usize * 4 + offset).copied().unwrap_or(0);
    u32::from_le_bytes([0, 1, 2, 3].map(byte))
}

/// Leaf 4.
fn cache(index: u32) -> Answer {
    const DATA: u32 = 1;
    const CODE: u32 = 2;
    const UNIFIED: u32 = 3;
    const LINE_BYTES: u32 = 64;

    let (kind, level, kilobytes, ways, sharers) = match index {
        0 => (DATA, 1, 32, 8, 1),
        1 => (CODE, 1, 32, 8, 1),
        2 => (UNIFIED, 2, 256, 8, 1),
        3 => (UNIFIED, 3, 8192, 16, CORES),
        _ => return [0; 4],
    };
    let sets = kilobytes * 1024 / ways / LINE_BYTES;
    [
        (CORES - 1) << 26 | (sharers - 1) << 14 | 1 << 8 | level << 5 | kind,
        (ways - 1) << 22 | (LINE_BYTES - 1),
        sets - 1,
        0,
    ]
}
