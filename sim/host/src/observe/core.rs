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

const HEADER_BYTES: u64 = 64;
const SEGMENT_BYTES: u64 = 56;

pub(crate) struct Core {
    pub(crate) pid: Pid,
    pub(crate) command: String,
    /// The binary, and the directories of libraries that the program knows by a path that only the simulation has.
    program: PathBuf,
    directories: BTreeSet<PathBuf>,
    /// By their offsets. All else is zeros.
    parts: Vec<(u64, Vec<u8>)>,
    length: u64,
}

/// Where the real machine has a file.
fn real_path(kernel: &Kernel, ino: Ino) -> PathBuf {
    let cached = kernel.container.as_ref().and_then(|_| kernel.fs.real_path(ino));
    cached.unwrap_or_else(|| crate::fs::folder().join(kernel.fs.shown_path(ino)))
}

fn note(kind: NoteType, description: &[u8]) -> Vec<u8> {
    let mut note = [[5, description.len() as u32, kind.0].as_bytes(), b"CORE\0\0\0\0", description].concat();
    note.resize(note.len().next_multiple_of(4), 0);
    note
}

fn thread_notes(kernel: &Kernel, tid: Tid, signal: i32) -> Vec<u8> {
    let thread = &kernel.threads[&tid];
    let process = &kernel.processes[&thread.pid];
    let (saved, vectors) = thread.context.state();
    let [r8, r9, r10, r11, r12, r13, r14, r15, rdi, rsi, rbp, rbx, rdx, rax, rcx, rsp, rip, flags] = saved;
    let call = thread.call.as_ref().map_or(u64::MAX, |call| call.request.number);
    let general = [r15, r14, r13, r12, rbp, rbx, r11, r10, r9, r8, rax, rcx, rdx, rsi, rdi, call];
    let special = [rip, 0x33, flags, rsp, 0x2b, thread.context.thread_pointer(), 0, 0, 0, 0, 0];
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
    [note(NT_PRSTATUS, &status), note(NT_FPREGSET, &vectors[..512])].concat()
}

fn process_notes(kernel: &Kernel, pid: Pid, command: &str, regions: &[Region]) -> Vec<u8> {
    let process = &kernel.processes[&pid];
    let padded = |text: &[u8], room: usize| {
        text.iter().take(room - 1).copied().chain(std::iter::repeat(0)).take(room).collect::<Vec<_>>()
    };
    let ids = [pid, process.parent, process.group, process.session];
    let info =
        [&[0; 24], ids.as_bytes(), &padded(&process.name, 16), &padded(command.as_bytes(), 80)].concat();
    let (mut ranges, mut names) = (vec![0, PAGE], Vec::new());
    for (range, file) in regions.iter().filter_map(|region| Some((&region.range, region.file.as_ref()?))) {
        ranges[0] += 1;
        ranges.extend([range.start, range.end, file.offset / PAGE]);
        names.extend(real_path(kernel, file.pin.ino()).as_os_str().as_bytes().iter().chain(&[0]));
    }
    let files = [ranges.as_bytes(), &names].concat();
    [note(NT_PRPSINFO, &info), note(NT_AUXV, process.image.auxv.as_bytes()), note(NT_FILE, &files)].concat()
}

/// How much of a region goes into the file.
fn dumped(kernel: &Kernel, Region { range, prot, file, .. }: &Region) -> u64 {
    let length = if *prot == libc::PROT_NONE { 0 } else { range.end - range.start };
    match file {
        // Its first page has the build id.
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

impl Core {
    /// gdb shows the `first` thread, with its signal unless that is 0.
    pub(crate) fn of(kernel: &mut Kernel, pid: Pid, (first, signal): (Tid, i32)) -> Self {
        let command = command_line(kernel, pid);
        let process = &kernel.processes[&pid];
        let (space, regions) = (process.space, kernel.memory.borrow().regions(process.space, 0..u64::MAX));
        let mut notes =
            [thread_notes(kernel, first, signal), process_notes(kernel, pid, &command, &regions)].concat();
        notes.extend(
            process
                .threads
                .iter()
                .filter(|tid| **tid != first)
                .flat_map(|tid| thread_notes(kernel, *tid, signal)),
        );
        let program =
            process.executable.as_ref().map(|(_, pin)| real_path(kernel, pin.ino())).unwrap_or_default();
        let code = regions
            .iter()
            .filter(|region| region.prot & libc::PROT_EXEC != 0)
            .filter_map(|region| region.file.as_ref());
        let libraries = code.map(|file| real_path(kernel, file.pin.ino())).filter(|path| *path != program);
        let is_installed =
            |directory: &PathBuf| ["/usr", "/lib", "/lib64"].iter().any(|root| directory.starts_with(root));
        let directories = libraries
            .filter_map(|path| Some(path.parent()?.to_owned()))
            .filter(|it| !is_installed(it))
            .collect();

        let count = regions.len() as u64 + 1;
        let notes_at = HEADER_BYTES + count * SEGMENT_BYTES;
        // ET_CORE, EM_X86_64 and the version, then the entry and the offsets of segments and sections.
        let sizes = [0, 0, HEADER_BYTES as u16, SEGMENT_BYTES as u16, count as u16, 0, 0, 0];
        let mut head = [
            b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0",
            [4_u16, 62, 1, 0].as_bytes(),
            [0, HEADER_BYTES, 0].as_bytes(),
            sizes.as_bytes(),
        ]
        .concat();
        // PT_NOTE
        head.extend([4, notes_at, 0, 0, notes.len() as u64, 0, 4].as_bytes());
        let (mut parts, mut length) = (Vec::new(), (notes_at + notes.len() as u64).next_multiple_of(PAGE));
        for region in &regions {
            let (Region { range, prot, .. }, dumped) = (region, dumped(kernel, region));
            let flags = [(libc::PROT_EXEC, 1), (libc::PROT_WRITE, 2), (libc::PROT_READ, 4)];
            let flags: u64 = flags.iter().filter(|(bit, _)| prot & bit != 0).map(|(_, flag)| flag).sum();
            // PT_LOAD
            head.extend(
                [1 | flags << 32, length, range.start, 0, dumped, range.end - range.start, PAGE].as_bytes(),
            );
            let mut page = [0; PAGE as usize];
            for offset in (0..dumped).step_by(page.len()) {
                let read =
                    kernel.memory.borrow_mut().read(space, range.start + offset, &mut page, &mut kernel.fs);
                parts.extend(
                    (read.is_ok() && page != [0; PAGE as usize]).then(|| (length + offset, page.to_vec())),
                );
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

    pub(crate) fn gdb(&self, path: &Path) -> String {
        let directories = self
            .directories
            .iter()
            .map(|directory| directory.to_string_lossy())
            .collect::<Vec<_>>()
            .join(":");
        let (search, program, path) = (
            format!("set solib-search-path {directories}"),
            self.program.to_string_lossy(),
            path.to_string_lossy(),
        );
        let options = ["-iex", &search].into_iter().filter(|_| !directories.is_empty());
        shlex::try_join(["gdb"].into_iter().chain(options).chain([&*program, &*path])).unwrap_or_default()
    }
}
