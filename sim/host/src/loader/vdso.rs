//! The library that Linux puts into every process, with which programs read clocks without a system call.
//!
//! Simulated programs get the one of this machine, whose functions make the system calls instead: those come to us, and are rewritten
//! like any other. Without it, old programs of Go would read the real time at an address where nothing can stop them.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::sync::OnceLock;

use object::read::elf::ElfFile64;
use object::{Object, ObjectSymbol};

/// What a function that we do not know says: that it does not exist.
const MISSING: i32 = -libc::ENOSYS;
const CALLS: [(&str, i64); 5] = [
    ("clock_gettime", libc::SYS_clock_gettime),
    ("clock_getres", libc::SYS_clock_getres),
    ("gettimeofday", libc::SYS_gettimeofday),
    ("getcpu", libc::SYS_getcpu),
    ("time", libc::SYS_time),
];

/// The library as programs get it; nothing on a machine that has none.
pub(crate) fn library() -> Option<&'static [u8]> {
    static LIBRARY: OnceLock<Option<Vec<u8>>> = OnceLock::new();
    LIBRARY.get_or_init(|| with_calls(of_this_process()?)).as_deref()
}

fn of_this_process() -> Option<Vec<u8>> {
    let maps = fs::read_to_string("/proc/self/maps").ok()?;
    let (start, end) =
        maps.lines().find(|line| line.ends_with("[vdso]"))?.split(' ').next()?.split_once('-')?;
    let (start, end) = (u64::from_str_radix(start, 16).ok()?, u64::from_str_radix(end, 16).ok()?);
    let mut library = vec![0; usize::try_from(end - start).ok()?];
    File::open("/proc/self/mem").ok()?.read_exact_at(&mut library, start).ok()?;
    Some(library)
}

/// Has every function make its system call.
fn with_calls(mut library: Vec<u8>) -> Option<Vec<u8>> {
    let elf: ElfFile64<'_> = ElfFile64::parse(&*library).ok()?;
    let functions = elf.dynamic_symbols().filter(|symbol| symbol.size() > 0).filter_map(|symbol| {
        let name = symbol.name().ok()?.trim_start_matches("__vdso_");
        let call = CALLS.iter().find(|(known, _)| *known == name).map(|(_, number)| *number);
        Some((usize::try_from(symbol.address()).ok()?, call))
    });
    for (at, call) in functions.collect::<Vec<_>>() {
        let result = call.and_then(|number| i32::try_from(number).ok()).unwrap_or(MISSING);
        let mut code = vec![0xb8]; // mov eax, the number of a call or an error
        code.extend(result.to_le_bytes());
        code.extend(if call.is_some() { &[0x0f, 0x05, 0xc3][..] } else { &[0xc3] }); // syscall; ret
        library.get_mut(at..at + code.len())?.copy_from_slice(&code);
    }
    Some(library)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_is_read_by_a_system_call() {
        let library = library().expect("this machine has one");
        let elf: ElfFile64<'_> = ElfFile64::parse(library).unwrap();
        let symbol =
            elf.dynamic_symbols().find(|symbol| symbol.name() == Ok("__vdso_clock_gettime")).unwrap();
        let at = usize::try_from(symbol.address()).unwrap();
        assert_eq!(library[at..at + 8], [0xb8, 228, 0, 0, 0, 0x0f, 0x05, 0xc3]);
    }
}
