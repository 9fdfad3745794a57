//! The headers of an executable file, and the first line of a script.

use std::fmt;
use std::ops::Range;

use object::read::elf::{FileHeader, ProgramHeader, SectionHeader, Sym};
use object::{LittleEndian, elf};

use crate::abi::{PAGE, when};
use crate::platform::GUESTS;

/// How much of a file holds its headers.
pub(crate) const HEAD_BYTES: usize = 4096;
/// How much of a script Linux reads for its interpreter.
const SHEBANG_BYTES: usize = 256;

/// Part of a file that belongs in memory.
#[derive(Debug, Clone, Copy)]
pub(super) struct Segment {
    pub(super) address: u64,
    pub(super) offset: u64,
    pub(super) in_file: u64,
    pub(super) in_memory: u64,
    pub(super) prot: i32,
}

#[derive(Debug, Default)]
pub(crate) struct Elf {
    pub(super) entry: u64,
    /// Where its program headers are in memory, and how many.
    pub(super) headers: (u64, u64),
    pub(super) segments: Vec<Segment>,
    pub(super) align: u64,
    /// Whether it was built for certain addresses.
    pub(super) is_fixed: bool,
    /// Whether it runs code on its stack, as nested functions of GCC do.
    pub(super) runs_on_stack: bool,
    /// Where the file names its dynamic linker.
    pub(crate) linker: Option<Range<u64>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Problem {
    NoProgram,
    OtherArchitecture,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NoProgram => "is neither an x86-64 Linux program nor a script that names its interpreter",
            Self::OtherArchitecture => "is for another architecture; simulated programs need x86-64",
        })
    }
}

impl Elf {
    pub(crate) fn parse(head: &[u8]) -> Result<Self, Problem> {
        if head.starts_with(b"\x7fELF\x01") {
            return Err(Problem::OtherArchitecture);
        }
        let (endian, strange) = (LittleEndian, |_| Problem::NoProgram);
        let header = elf::FileHeader64::<LittleEndian>::parse(head).map_err(strange)?;
        if header.e_machine(endian) != elf::EM_X86_64 {
            return Err(Problem::OtherArchitecture);
        }
        let headers = header.program_headers(endian, head).map_err(strange)?;
        let is_fixed = header.e_type(endian) == elf::ET_EXEC;
        let mut parsed = Self { entry: header.e_entry(endian), is_fixed, align: PAGE, ..Self::default() };
        for header in headers {
            let bit = |flag, prot| when(header.p_flags(endian).contains(flag), prot);
            let prot = bit(elf::PF_R, libc::PROT_READ)
                | bit(elf::PF_W, libc::PROT_WRITE)
                | bit(elf::PF_X, libc::PROT_EXEC);
            let (offset, in_file) = header.file_range(endian);
            match header.p_type(endian) {
                elf::PT_LOAD => {
                    let align = header.p_align(endian);
                    parsed.align = parsed.align.max(when(align.is_power_of_two() && align < 1 << 30, align));
                    parsed.segments.push(Segment {
                        address: header.p_vaddr(endian),
                        offset,
                        in_file,
                        in_memory: header.p_memsz(endian),
                        prot,
                    });
                }
                elf::PT_GNU_STACK => parsed.runs_on_stack = prot & libc::PROT_EXEC != 0,
                elf::PT_INTERP => parsed.linker = Some(offset..offset.saturating_add(in_file.min(PAGE))),
                _ => {}
            }
        }
        let is_sound = |segment: &Segment| {
            let Segment { address, offset, in_file, in_memory, .. } = *segment;
            [address, offset, in_memory, parsed.entry].iter().all(|number| *number < GUESTS.end)
                && in_file <= in_memory
                && address % PAGE == offset % PAGE
        };
        let first = parsed
            .segments
            .first()
            .filter(|_| parsed.segments.iter().all(is_sound))
            .ok_or(Problem::NoProgram)?;
        parsed.headers = (
            first.address.wrapping_sub(first.offset).wrapping_add(header.e_phoff(endian)),
            headers.len() as u64,
        );
        Ok(parsed)
    }
}

/// The offsets in a library's file of a function that it exports.
pub(crate) fn exported(file: &[u8], name: &[u8]) -> Option<Range<u64>> {
    let endian = LittleEndian;
    let sections = elf::FileHeader64::<LittleEndian>::parse(file).ok()?.sections(endian, file).ok()?;
    let symbols = sections.symbols(endian, file, elf::SHT_DYNSYM).ok()?;
    let (index, symbol) =
        symbols.enumerate().find(|(_, symbol)| symbols.symbol_name(endian, symbol) == Ok(name))?;
    let section = sections.section(symbols.symbol_section(endian, symbol, index).ok()??).ok()?;
    let start = symbol
        .st_value(endian)
        .checked_sub(section.sh_addr(endian))?
        .checked_add(section.sh_offset(endian))?;
    Some(start..start.checked_add(symbol.st_size(endian))?)
}

/// The interpreter that a script names, and its one argument, if it has that. Empty for a script that names none.
pub(crate) fn shebang(head: &[u8]) -> Option<Vec<Vec<u8>>> {
    let line = head[..head.len().min(SHEBANG_BYTES)]
        .strip_prefix(b"#!")?
        .split(|byte| matches!(byte, b'\n' | 0))
        .next()?;
    let is_blank = |byte: &u8| matches!(byte, b' ' | b'\t');
    let trim = |text: &'_ [u8]| {
        let start = text.iter().position(|byte| !is_blank(byte)).unwrap_or(text.len());
        text[start..text.iter().rposition(|byte| !is_blank(byte)).map_or(start, |last| last + 1)].to_vec()
    };
    Some(trim(line).splitn(2, is_blank).map(trim).filter(|word| !word.is_empty()).collect())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_script_names_an_interpreter_and_at_most_one_argument() {
        let words = |line: &str| shebang(line.as_bytes()).map(|words| words.join(&b'|'));
        assert_eq!(words("#! /bin/sh \t -e  -x \nrest"), Some(b"/bin/sh|-e  -x".to_vec()));
        assert_eq!(
            (words("#!/bin/sh\r\n"), words("#! \n"), words("# sh")),
            (Some(b"/bin/sh\r".to_vec()), Some(Vec::new()), None)
        );
    }

    proptest! {
        #[test]
        fn a_damaged_header_is_refused_or_has_sound_segments(damage in prop::collection::vec((0..800_usize, any::<u8>()), 1..8)) {
            let mut head = std::fs::read("/bin/true").unwrap()[..HEAD_BYTES].to_vec();
            damage.into_iter().for_each(|(at, byte)| head[at] = byte);
            for segment in Elf::parse(&head).iter().flat_map(|elf| &elf.segments) {
                prop_assert!(segment.offset >= segment.address % PAGE && segment.address.checked_add(segment.in_memory).is_some());
            }
        }
    }
}
