//! Puts a program into a new address space: its segments, its dynamic linker, the vDSO and its first stack.

pub(crate) mod elf;

use std::fs::File;
use std::io::Read;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use libc::{PROT_EXEC, PROT_NONE, PROT_READ, PROT_WRITE};
use rustix::io::Errno;
use zerocopy::IntoBytes;

use self::elf::Elf;
use crate::abi::PAGE;
use crate::container::Container;
use crate::fs::{FileSystem, Ino};
use crate::mm::{Backing, MappedFile, Memory, Placement, Role, SpaceId};
use crate::platform::vdso;

/// Linux keeps this much free below a stack, so that an overflow faults.
const STACK_GUARD: u64 = 1 << 20;

/// An executable file that can run as a host.
#[derive(Debug)]
pub struct Program {
    /// Where it lies, without links on the way.
    path: PathBuf,
    /// What it was called.
    pub(crate) name: PathBuf,
    /// With one, the node itself looks for the program.
    pub(crate) container: Option<Arc<Container>>,
}

impl Program {
    /// A program that is not on the real machine.
    pub(crate) fn unopened(name: &str, container: Option<Container>) -> Self {
        Self { path: name.into(), name: name.into(), container: container.map(Arc::new) }
    }

    /// Reads the headers of an executable file.
    ///
    /// # Errors
    /// Why it cannot run in a simulation, and what to do.
    pub fn open(path: &Path) -> Result<Self, String> {
        crate::platform::check()?;
        let (shown, mut head) = (path.display(), Vec::new());
        let read = File::open(path).and_then(|file| file.take(elf::HEAD_BYTES as u64).read_to_end(&mut head));
        read.map_err(|error| format!("{shown} cannot be read: {error}"))?;
        Elf::parse(&head).map_err(|problem| format!("{shown} {problem}"))?;
        Ok(Self {
            path: path.canonicalize().unwrap_or_else(|_| path.to_owned()),
            name: path.to_owned(),
            container: None,
        })
    }

    /// Where it lies on disk.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

/// What a program starts with.
pub(crate) struct Start<'a> {
    pub(crate) program: (Ino, &'a Elf),
    pub(crate) linker: Option<(Ino, &'a Elf)>,
    pub(crate) name: &'a [u8],
    pub(crate) args: &'a [Vec<u8>],
    pub(crate) environment: &'a [Vec<u8>],
    pub(crate) random: Vec<u8>,
    /// Real and effective user, then group.
    pub(crate) ids: [u32; 4],
    pub(crate) stack_bytes: u64,
}

/// Where things are in a program that is loaded.
#[derive(Clone, Default)]
pub(crate) struct Image {
    pub(crate) entry: u64,
    pub(crate) stack_pointer: u64,
    pub(crate) args: Range<u64>,
    pub(crate) environment: Range<u64>,
    pub(crate) auxv: Vec<u64>,
}

pub(crate) struct Loader<'k> {
    pub(crate) memory: &'k mut Memory,
    pub(crate) fs: &'k mut FileSystem,
    pub(crate) space: SpaceId,
}

impl Loader<'_> {
    pub(crate) fn load(&mut self, start: &Start<'_>) -> Result<Image, Errno> {
        let (ino, program) = start.program;
        let top = self.map_stack(start.stack_bytes, program.runs_on_stack)?;
        let base = self.map_elf(ino, program)?;
        let linker = start
            .linker
            .map(|(ino, linker)| self.map_elf(ino, linker).map(|base| (base, base + linker.entry)))
            .transpose()?;
        let vdso = self.map_vdso()?;

        // As on Linux the strings follow each other upwards, which programs that set their title rely on.
        let joined = |strings: &[Vec<u8>]| {
            strings.iter().flat_map(|string| [string, &[0][..]]).flatten().copied().collect::<Vec<u8>>()
        };
        let mut at = top - 8;
        let mut push = |bytes: &[u8]| {
            at -= bytes.len() as u64;
            self.memory
                .write(self.space, at, bytes, self.fs)
                .map(|()| at..at + bytes.len() as u64)
                .map_err(|_| Errno::TOOBIG)
        };
        let name = push(&[start.name, &[0]].concat())?;
        let (environment, args) = (push(&joined(start.environment))?, push(&joined(start.args))?);
        let (platform, random) = (push(b"x86_64\0")?, push(&start.random)?);
        let [uid, euid, gid, egid] = start.ids.map(u64::from);
        let auxv = [
            [libc::AT_SYSINFO_EHDR, vdso],
            [libc::AT_PAGESZ, PAGE],
            [libc::AT_CLKTCK, 100],
            [libc::AT_PHDR, base.wrapping_add(program.headers.0)],
            [libc::AT_PHENT, 56],
            [libc::AT_PHNUM, program.headers.1],
            [libc::AT_BASE, linker.map_or(0, |(base, _)| base)],
            [libc::AT_ENTRY, base.wrapping_add(program.entry)],
            [libc::AT_UID, uid],
            [libc::AT_EUID, euid],
            [libc::AT_GID, gid],
            [libc::AT_EGID, egid],
            [libc::AT_SECURE, (uid != euid || gid != egid).into()],
            [libc::AT_RANDOM, random.start],
            [libc::AT_EXECFN, name.start],
            [libc::AT_PLATFORM, platform.start],
            [libc::AT_NULL, 0],
        ]
        .concat();
        let mut words = vec![start.args.len() as u64];
        for (strings, mut next) in [(start.args, args.start), (start.environment, environment.start)] {
            for string in strings {
                words.push(next);
                next += string.len() as u64 + 1;
            }
            words.push(0);
        }
        words.extend(&auxv);
        let stack_pointer = (random.start - 8 * words.len() as u64) & !15;
        self.memory.write(self.space, stack_pointer, words.as_bytes(), self.fs).map_err(|_| Errno::TOOBIG)?;
        let entry = linker.map_or(base.wrapping_add(program.entry), |(_, entry)| entry);
        Ok(Image { entry, stack_pointer, args, environment, auxv })
    }

    fn map_zeros(&mut self, placement: Placement, length: u64, prot: i32) -> Result<u64, Errno> {
        self.memory.map(self.space, placement, length, prot, Backing::Zeros, self.fs)
    }

    /// Returns its top.
    fn map_stack(&mut self, bytes: u64, is_executable: bool) -> Result<u64, Errno> {
        let bottom = self.map_zeros(Placement::Near(0), STACK_GUARD + bytes, PROT_NONE)? + STACK_GUARD;
        let prot = PROT_READ | PROT_WRITE | if is_executable { PROT_EXEC } else { 0 };
        self.memory.protect(self.space, bottom..bottom + bytes, prot)?;
        self.memory.set_role(self.space, bottom..bottom + bytes, Role::Stack);
        Ok(bottom + bytes)
    }

    /// Returns what is added to its addresses.
    fn map_elf(&mut self, ino: Ino, elf: &Elf) -> Result<u64, Errno> {
        let end = elf
            .segments
            .iter()
            .map(|segment| segment.address + segment.in_memory)
            .max()
            .ok_or(Errno::NOEXEC)?;
        let base = if elf.is_fixed {
            0
        } else {
            self.map_zeros(Placement::Near(0), end.next_multiple_of(PAGE) + elf.align - PAGE, PROT_NONE)?
                .next_multiple_of(elf.align)
        };
        for segment in &elf.segments {
            let (start, before) = (base + segment.address, segment.address % PAGE);
            let (file_end, end) =
                (start + segment.in_file, (start + segment.in_memory).next_multiple_of(PAGE));
            let zeros_from =
                if segment.in_file == 0 { start - before } else { file_end.next_multiple_of(PAGE) };
            if segment.in_file > 0 {
                let file = MappedFile {
                    pin: self.fs[ino].pin(),
                    offset: segment.offset - before,
                    may_write: true,
                    real: None,
                };
                let (at, length) = (start - before, zeros_from - (start - before));
                self.memory.map_file(
                    self.space,
                    Placement::Replace(at),
                    length,
                    segment.prot,
                    (file, false),
                    self.fs,
                )?;
                if segment.in_memory > segment.in_file && segment.prot & PROT_WRITE != 0 {
                    self.memory.write(
                        self.space,
                        file_end,
                        &vec![0; (zeros_from - file_end) as usize],
                        self.fs,
                    )?;
                }
            }
            if end > zeros_from {
                self.map_zeros(Placement::Replace(zeros_from), end - zeros_from, segment.prot)?;
            }
        }
        Ok(base)
    }

    /// Returns where it is.
    fn map_vdso(&mut self) -> Result<u64, Errno> {
        let library = vdso::image();
        let at = self.map_zeros(Placement::Near(0), library.len() as u64, PROT_READ | PROT_WRITE)?;
        self.memory.write(self.space, at, library, self.fs)?;
        self.memory.set_role(self.space, at..at + library.len() as u64, Role::Vdso);
        self.memory.protect(self.space, at..at + library.len() as u64, PROT_READ | PROT_EXEC)?;
        Ok(at)
    }
}
