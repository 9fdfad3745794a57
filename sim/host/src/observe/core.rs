//! Core files, as Linux writes them on x86-64: `man 5 core`, and `struct elf_prstatus` in `linux/elfcore.h`.
//!
//! Code is left out, so gdb reads it from the binaries, without our patches of call sites.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use object::elf::{NT_AUXV, NT_FILE, NT_FPREGSET, NT_PRPSINFO, NT_PRSTATUS, NoteType};
use zerocopy::IntoBytes as _;

use super::processes::command_line;
use crate::abi::{PAGE, Pid, Tid};
use crate::fs::Ino;
use crate::kernel::Kernel;
use crate::mm::Region;

/// The size of `Elf64_Ehdr`.
const HEADER_BYTES: u64 = 64;
/// The size of `Elf64_Phdr`.
const SEGMENT_BYTES: u64 = 56;

const ET_CORE: u16 = 4;
const EM_X86_64: u16 = 62;
const PT_LOAD: u64 = 1;
const PT_NOTE: u64 = 4;

/// The selectors of the code segment and the stack segment of a 64-bit process.
const USER_CS: u64 = 0x33;
const USER_SS: u64 = 0x2b;
/// The x87 and SSE registers, in the layout of `FXSAVE`.
const FPREGSET_BYTES: usize = 512;

pub(crate) struct Core {
    pub(crate) pid: Pid,
    pub(crate) command: String,
    /// The binary on the real machine.
    program: PathBuf,
    /// The directories of libraries that the program knows by a path that only the simulation has.
    directories: BTreeSet<PathBuf>,
    /// The contents of the file, by offset. The gaps are zeros.
    parts: Vec<(u64, Vec<u8>)>,
    length: u64,
}

/// Where the real machine has a file.
fn real_path(kernel: &Kernel, ino: Ino) -> PathBuf {
    let cached = kernel.container.as_ref().and_then(|_| kernel.fs.real_path(ino));
    cached.unwrap_or_else(|| crate::fs::folder().join(kernel.fs.shown_path(ino)))
}

/// An `Elf64_Nhdr`, the name `CORE` (5 bytes with its NUL) and the description, each padded to four bytes.
fn note(kind: NoteType, description: &[u8]) -> Vec<u8> {
    let mut note = [[5, description.len() as u32, kind.0].as_bytes(), b"CORE\0\0\0\0", description].concat();
    note.resize(note.len().next_multiple_of(4), 0);
    note
}

fn thread_notes(kernel: &Kernel, tid: Tid, signal: i32) -> Vec<u8> {
    let thread = &kernel.threads[&tid];
    let process = &kernel.processes[&thread.pid];

    // The registers, in the order of `struct user_regs_struct`.
    let (saved, vectors) = thread.context.state();
    let [r8, r9, r10, r11, r12, r13, r14, r15, rdi, rsi, rbp, rbx, rdx, rax, rcx, rsp, rip, flags] = saved;
    let call = thread.call.as_ref().map_or(u64::MAX, |call| call.request.number);
    let general = [r15, r14, r13, r12, rbp, rbx, r11, r10, r9, r8, rax, rcx, rdx, rsi, rdi, call];
    let special = [rip, USER_CS, flags, rsp, USER_SS, thread.context.thread_pointer(), 0, 0, 0, 0, 0];

    // `struct elf_prstatus`. The zeros are the signal masks and the CPU times, and the last field is `pr_fpvalid`.
    let ids = [tid, process.parent, process.group, process.session];
    let status = [
        [signal, 0, 0, signal].as_bytes(),
        &[0; 16],
        ids.as_bytes(),
        &[0; 64],
        general.as_bytes(),
        special.as_bytes(),
        1_u64.as_bytes(),
    ]
    .concat();
    [note(NT_PRSTATUS, &status), note(NT_FPREGSET, &vectors[..FPREGSET_BYTES])].concat()
}

fn process_notes(kernel: &Kernel, pid: Pid, command: &str, regions: &[Region]) -> Vec<u8> {
    let process = &kernel.processes[&pid];
    let padded = |text: &[u8], room: usize| {
        text.iter().take(room - 1).copied().chain(std::iter::repeat(0)).take(room).collect::<Vec<_>>()
    };

    // `struct elf_prpsinfo`. The zeros are the state, the flags, the user and the group.
    let ids = [pid, process.parent, process.group, process.session];
    let info =
        [&[0; 24], ids.as_bytes(), &padded(&process.name, 16), &padded(command.as_bytes(), 80)].concat();

    // `NT_FILE` has the number of mappings and the page size, then three words for each mapping, then their paths.
    let mut ranges = vec![0, PAGE];
    let mut names = Vec::new();
    for (range, file) in regions.iter().filter_map(|region| Some((&region.range, region.file.as_ref()?))) {
        ranges[0] += 1;
        ranges.extend([range.start, range.end, file.offset / PAGE]);
        names.extend(real_path(kernel, file.pin.ino()).as_os_str().as_bytes().iter().chain(&[0]));
    }
    let files = [ranges.as_bytes(), &names].concat();

    [note(NT_PRPSINFO, &info), note(NT_AUXV, process.image.auxv.as_bytes()), note(NT_FILE, &files)].concat()
}

/// How much of a region goes into the file.
fn dumped_bytes(kernel: &Kernel, Region { range, prot, file, .. }: &Region) -> u64 {
    let length = if *prot == libc::PROT_NONE { 0 } else { range.end - range.start };
    match file {
        // Code is left out, except for the first page of its file, which has the build id.
        Some(file) if prot & libc::PROT_EXEC != 0 && prot & libc::PROT_WRITE == 0 => {
            if file.offset == 0 {
                PAGE
            } else {
                0
            }
        }
        Some(file) => {
            length.min(kernel.fs.length(file.pin.ino()).saturating_sub(file.offset).next_multiple_of(PAGE))
        }
        None => length,
    }
}

/// The directories of the mapped libraries, except for those of the system.
fn library_directories(kernel: &Kernel, regions: &[Region], program: &Path) -> BTreeSet<PathBuf> {
    let code = regions.iter().filter(|region| region.prot & libc::PROT_EXEC != 0);
    let files = code.filter_map(|region| region.file.as_ref());
    let libraries = files.map(|file| real_path(kernel, file.pin.ino())).filter(|path| path != program);

    let is_installed =
        |directory: &PathBuf| ["/usr", "/lib", "/lib64"].iter().any(|root| directory.starts_with(root));
    libraries.filter_map(|path| Some(path.parent()?.to_owned())).filter(|it| !is_installed(it)).collect()
}

/// The `Elf64_Ehdr` of a core file whose program headers follow it directly.
fn elf_header(segments: u64) -> Vec<u8> {
    let identification: &[u8] = b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0";
    // The version and the flags have 32 bits, and so take two elements each.
    let kind_and_version = [ET_CORE, EM_X86_64, 1, 0];
    let entry_and_offsets = [0, HEADER_BYTES, 0];
    let flags_and_sizes = [0, 0, HEADER_BYTES as u16, SEGMENT_BYTES as u16, segments as u16, 0, 0, 0];

    [identification, kind_and_version.as_bytes(), entry_and_offsets.as_bytes(), flags_and_sizes.as_bytes()]
        .concat()
}

/// The `Elf64_Phdr` of a region, of which the file has `dumped` bytes at `offset`.
fn load_segment(Region { range, prot, .. }: &Region, offset: u64, dumped: u64) -> [u64; 7] {
    // PF_X, PF_W and PF_R
    let flags = [(libc::PROT_EXEC, 1), (libc::PROT_WRITE, 2), (libc::PROT_READ, 4)];
    let flags: u64 = flags.iter().filter(|(bit, _)| prot & bit != 0).map(|(_, flag)| flag).sum();

    [PT_LOAD | flags << 32, offset, range.start, 0, dumped, range.end - range.start, PAGE]
}

impl Core {
    /// gdb shows the `first` thread, with its signal unless that is 0.
    pub(crate) fn of(kernel: &mut Kernel, pid: Pid, (first, signal): (Tid, i32)) -> Self {
        let command = command_line(kernel, pid);
        let process = &kernel.processes[&pid];
        let space = process.space;
        let regions = kernel.memory.borrow().regions(space, 0..u64::MAX);

        let mut notes =
            [thread_notes(kernel, first, signal), process_notes(kernel, pid, &command, &regions)].concat();
        for tid in process.threads.iter().filter(|tid| **tid != first) {
            notes.extend(thread_notes(kernel, *tid, signal));
        }

        let program =
            process.executable.as_ref().map(|(_, pin)| real_path(kernel, pin.ino())).unwrap_or_default();
        let directories = library_directories(kernel, &regions, &program);

        // The file has the ELF header, a program header for the notes and one for each region, the notes, and then the memory.
        let segments = regions.len() as u64 + 1;
        let notes_at = HEADER_BYTES + segments * SEGMENT_BYTES;
        let mut head = elf_header(segments);
        head.extend([PT_NOTE, notes_at, 0, 0, notes.len() as u64, 0, 4].as_bytes());

        let mut parts = Vec::new();
        let mut length = (notes_at + notes.len() as u64).next_multiple_of(PAGE);
        for region in &regions {
            let dumped = dumped_bytes(kernel, region);
            head.extend(load_segment(region, length, dumped).as_bytes());

            // A page that is unreadable or all zeros becomes a hole in the file.
            let mut page = [0; PAGE as usize];
            for offset in (0..dumped).step_by(page.len()) {
                let address = region.range.start + offset;
                let read = kernel.memory.borrow_mut().read(space, address, &mut page, &mut kernel.fs);
                if read.is_ok() && page != [0; PAGE as usize] {
                    parts.push((length + offset, page.to_vec()));
                }
            }
            length += dumped;
        }

        parts.push((0, [head, notes].concat()));
        Self { pid, command, program, directories, parts, length }
    }

    pub(crate) fn save(&self, path: &Path) -> io::Result<()> {
        let file = File::create(path)?;
        file.set_len(self.length)?;
        self.parts.iter().try_for_each(|(offset, bytes)| file.write_all_at(bytes, *offset))
    }

    /// The shell command that opens this core, once it is saved at `path`.
    pub(crate) fn gdb(&self, path: &Path) -> String {
        let directories: Vec<_> =
            self.directories.iter().map(|directory| directory.to_string_lossy()).collect();
        let directories = directories.join(":");
        let search = format!("set solib-search-path {directories}");
        let program = self.program.to_string_lossy();
        let path = path.to_string_lossy();

        let mut words = vec!["gdb"];
        if !directories.is_empty() {
            words.extend(["-iex", search.as_str()]);
        }
        words.extend([&*program, &*path]);
        shlex::try_join(words).unwrap_or_default()
    }
}
