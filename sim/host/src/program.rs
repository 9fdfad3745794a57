//! A program as it lies on disk, and how a process begins with it: its segments, its loader, and the first words on its stack.

use std::fs::File;
use std::os::fd::AsFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use object::LittleEndian as Little;
use object::elf;
use object::read::ReadCache;
use object::read::elf::{FileHeader, ProgramHeader};
use rustix::io::Errno;

use crate::cpu::Context;
use crate::space::{Constant, IMAGE_AT, PAGE, Space};
use crate::vdso;

const STACK: u64 = 8 << 20;

/// Part of a file that belongs in memory.
#[derive(Debug, Clone, Copy)]
struct Segment {
    address: u64,
    offset: u64,
    in_file: u64,
    in_memory: u64,
    access: i32,
}

/// An executable file that can run as a host.
#[derive(Debug)]
pub struct Program {
    /// Where it lies, without links on the way: its libraries may be beside it.
    path: PathBuf,
    /// What it was called.
    name: PathBuf,
    file: Arc<File>,
    /// What the machine calls the file: its device, and its number there.
    file_number: (u64, u64),
    entry: u64,
    /// Where its program headers are in memory, and how many.
    headers: (u64, u64),
    segments: Vec<Segment>,
    /// Whether it was built for certain addresses, and is of no use at others.
    is_fixed: bool,
    /// Whether it runs code on its stack, as nested functions of GCC do.
    runs_on_stack: bool,
    /// What loads its libraries; none for a static program.
    loader: Option<Box<Program>>,
}

/// What a process is started with.
pub(crate) struct Start<'a> {
    pub(crate) args: &'a [String],
    pub(crate) environment: &'a [(String, String)],
    pub(crate) random: [u8; 16],
}

impl Program {
    /// Reads the headers of an executable file.
    ///
    /// # Errors
    /// Why it cannot run in a simulation, and what to do.
    pub fn open(path: &Path) -> Result<Self, String> {
        crate::cpu::check()?;
        let shown = path.display();
        let file = File::open(path).map_err(|error| format!("{shown} cannot be read: {error}"))?;
        let file_number = file.metadata().map(|file| (file.dev(), file.ino())).unwrap_or_default();
        let file = Arc::new(file);
        let cache = ReadCache::new(&*file);
        let strange =
            |_| format!("{shown} is neither an x86-64 Linux program nor a script that names its interpreter");
        let header = elf::FileHeader64::<Little>::parse(&cache).map_err(strange)?;
        let endian = header.endian().map_err(strange)?;
        if header.e_machine(endian) != elf::EM_X86_64 {
            return Err(format!("{shown} is for another architecture; simulated programs need x86-64"));
        }
        let headers = header.program_headers(endian, &cache).map_err(strange)?;
        let mut segments = Vec::new();
        let (mut loader, mut runs_on_stack) = (None, false);
        for header in headers {
            match header.p_type(endian) {
                elf::PT_LOAD => segments.push(Segment {
                    address: header.p_vaddr(endian),
                    offset: header.p_offset(endian),
                    in_file: header.p_filesz(endian),
                    in_memory: header.p_memsz(endian),
                    access: access(header.p_flags(endian)),
                }),
                elf::PT_GNU_STACK => runs_on_stack = access(header.p_flags(endian)) & libc::PROT_EXEC != 0,
                elf::PT_INTERP => {
                    let name = header.data(endian, &cache).unwrap_or_default();
                    let name = String::from_utf8_lossy(name).trim_end_matches('\0').to_owned();
                    loader = Some(Box::new(Self::open(Path::new(&name))?));
                }
                _ => {}
            }
        }
        let first = segments.first().map_or(0, |first| first.address.wrapping_sub(first.offset));
        let headers = (first.wrapping_add(header.e_phoff(endian)), headers.len() as u64);
        let (entry, is_fixed) = (header.e_entry(endian), header.e_type(endian) == elf::ET_EXEC);
        let (name, path) = (path.to_owned(), path.canonicalize().unwrap_or_else(|_| path.to_owned()));
        Ok(Self { path, name, file, file_number, entry, headers, segments, is_fixed, runs_on_stack, loader })
    }

    /// Where it lies on disk.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Whether it was built for certain addresses.
    pub(crate) const fn is_fixed(&self) -> bool {
        self.is_fixed
    }

    /// Loads it, and gives the thread that runs it.
    pub(crate) fn start(&self, space: &mut Space, start: &Start<'_>) -> Result<Context, Errno> {
        let free = space.start() + IMAGE_AT;
        let base = if self.is_fixed { 0 } else { free };
        let end = self.map(space, base)?.max(free);
        let (first, loader) = match &self.loader {
            Some(loader) => {
                let at = end.next_multiple_of(PAGE) + PAGE;
                loader.map(space, at)?;
                (at + loader.entry, at)
            }
            None => (base + self.entry, 0),
        };
        let library = map_library(space)?;
        let stack = self.stack(space, start, [base, loader, library])?;
        Ok(Context::new(first, stack))
    }

    /// Maps every segment, and says where the last one ends.
    fn map(&self, space: &mut Space, base: u64) -> Result<u64, Errno> {
        let mut last = base;
        for segment in &self.segments {
            let before = segment.address % PAGE;
            let at = base + segment.address - before;
            let (in_file, in_memory) = (before + segment.in_file, before + segment.in_memory);
            last = last.max(at + in_memory);
            if self.is_fixed && segment.access & libc::PROT_WRITE == 0 {
                space.map_constant(Constant {
                    at,
                    length: in_file.next_multiple_of(PAGE),
                    access: segment.access,
                    file: Arc::clone(&self.file),
                    file_number: self.file_number,
                    offset: segment.offset - before,
                })?;
                continue;
            }
            if in_memory > in_file {
                space.map(Some(at), in_memory, segment.access, libc::MAP_PRIVATE, None)?;
            }
            if segment.in_file > 0 {
                let backing = Some((self.file.as_fd(), segment.offset - before));
                space.map(Some(at), in_file, segment.access, libc::MAP_PRIVATE, backing)?;
            }
            if in_memory > in_file {
                let rest = (PAGE - in_file % PAGE) % PAGE;
                space.bytes_mut(at + in_file, rest)?.fill(0);
            }
        }
        Ok(last)
    }

    /// Maps a stack with what a program finds there: arguments, environment, and what the kernel knows.
    fn stack(
        &self,
        space: &mut Space,
        start: &Start<'_>,
        [base, loader, library]: [u64; 3],
    ) -> Result<u64, Errno> {
        let runs = if self.runs_on_stack { libc::PROT_EXEC } else { 0 };
        let access = libc::PROT_READ | libc::PROT_WRITE | runs;
        let bottom = space.map(None, STACK, access, libc::MAP_PRIVATE | libc::MAP_NORESERVE, None)?;
        let mut top = bottom + STACK;
        space.stack = bottom..top;
        let mut place = |text: &[u8]| -> Result<u64, Errno> {
            top -= text.len() as u64 + 1;
            space.bytes_mut(top, text.len() as u64)?.copy_from_slice(text);
            Ok(top)
        };
        let random = place(&start.random)?;
        let platform = place(b"x86_64")?;
        let name = place(self.name.as_os_str().as_bytes())?;
        let args = start.args.iter().map(|arg| place(arg.as_bytes())).collect::<Result<Vec<_>, _>>()?;
        let environment =
            start.environment.iter().map(|(name, value)| place(format!("{name}={value}").as_bytes()));
        let environment = environment.collect::<Result<Vec<_>, _>>()?;
        let facts = [
            (libc::AT_PHDR, base + self.headers.0),
            (libc::AT_PHENT, 56),
            (libc::AT_PHNUM, self.headers.1),
            (libc::AT_PAGESZ, PAGE),
            (libc::AT_BASE, loader),
            (libc::AT_ENTRY, base + self.entry),
            (libc::AT_UID, USER),
            (libc::AT_EUID, USER),
            (libc::AT_GID, USER),
            (libc::AT_EGID, USER),
            (libc::AT_SECURE, 0),
            (libc::AT_CLKTCK, 100),
            (libc::AT_RANDOM, random),
            (libc::AT_PLATFORM, platform),
            (libc::AT_SYSINFO_EHDR, library),
            (libc::AT_EXECFN, name),
            (libc::AT_NULL, 0),
        ];
        let mut words = vec![args.len() as u64];
        words.extend(args.into_iter().chain([0]).chain(environment).chain([0]));
        words.extend(facts.into_iter().flat_map(|(name, value)| [name, value]));
        let stack = (top - words.len() as u64 * 8) & !15;
        let words: Vec<u8> = words.into_iter().flat_map(u64::to_le_bytes).collect();
        space.bytes_mut(stack, words.len() as u64)?.copy_from_slice(&words);
        Ok(stack)
    }
}

/// Maps the library for clocks. Where it is; 0 when there is none.
fn map_library(space: &mut Space) -> Result<u64, Errno> {
    let Some(library) = vdso::library() else { return Ok(0) };
    let access = libc::PROT_READ | libc::PROT_EXEC;
    let at = space.map(None, library.len() as u64, access, libc::MAP_PRIVATE, None)?;
    space.rewrite(at, library)?;
    Ok(at)
}

/// The user and the group that simulated programs run as.
pub(crate) const USER: u64 = 1000;

fn access(flags: elf::ProgramFlags) -> i32 {
    let bit = |flag, access| if flags.contains(flag) { access } else { 0 };
    bit(elf::PF_R, libc::PROT_READ) | bit(elf::PF_W, libc::PROT_WRITE) | bit(elf::PF_X, libc::PROT_EXEC)
}
