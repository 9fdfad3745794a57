//! The stack of a thread, by the call frame information of its binaries, with their symbols and lines.
//!
//! Code without that information, as Go's and a JIT compiler's, is followed by its frame pointers. Separate or compressed debug
//! information is not read: gdb does that with a [core file](super::core).

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use gimli::{
    BaseAddresses, CfaRule, CieOrFde, EhFrame, EndianRcSlice, FrameDescriptionEntry, LittleEndian,
    RegisterRule, UnwindContext, UnwindSection as _,
};
use object::read::elf::ElfFile64;
use object::{Object as _, ObjectSection as _, ObjectSegment as _, ObjectSymbol as _, SymbolKind};

use crate::abi::Tid;
use crate::kernel::Kernel;
use crate::mm::SpaceId;

const FRAMES_MAX: usize = 64;
/// DWARF's numbers of registers.
const RBP: usize = 6;
const RSP: usize = 7;
const RIP: usize = 16;
/// Where `struct sigcontext` has each of those.
const IN_SIGCONTEXT: [usize; 17] = [13, 12, 14, 11, 9, 8, 10, 15, 0, 1, 2, 3, 4, 5, 6, 7, 16];
/// Where `struct ucontext` has that.
const SIGCONTEXT_AT: u64 = 40;

type Registers = [u64; 17];
type Reader = EndianRcSlice<LittleEndian>;

/// By their paths and lengths; `None` for a file that is no ELF.
#[derive(Default)]
pub(super) struct Binaries(BTreeMap<(String, u64), Option<Binary>>);

pub(super) struct Binary {
    /// Offsets in the file, and the address of the first.
    segments: Vec<(Range<u64>, u64)>,
    /// These two in the order of their addresses.
    functions: Vec<(Range<u64>, String)>,
    entries: Vec<FrameDescriptionEntry<Reader>>,
    eh_frame: EhFrame<Reader>,
    bases: BaseAddresses,
    lines: Option<addr2line::Context<Reader>>,
}

impl Binary {
    fn parse(bytes: &[u8]) -> Option<Self> {
        let elf = ElfFile64::<object::Endianness>::parse(bytes).ok()?;
        let section = |name: &str| {
            let data = elf.section_by_name(name).and_then(|section| section.uncompressed_data().ok());
            Reader::new(Rc::from(data.unwrap_or_default()), LittleEndian)
        };
        let address = |name: &str| elf.section_by_name(name).map_or(0, |section| section.address());
        let segments = elf.segments().map(|segment| {
            let (offset, length) = segment.file_range();
            (offset..offset.saturating_add(length), segment.address())
        });
        let symbols = elf
            .symbols()
            .chain(elf.dynamic_symbols())
            .filter(|it| it.kind() == SymbolKind::Text && it.size() > 0);
        let mut functions: Vec<_> = symbols
            .filter_map(|it| {
                Some((it.address()..it.address().saturating_add(it.size()), it.name().ok()?.to_owned()))
            })
            .collect();
        // Of several names, the last one counts: `read`, and not `__read`.
        functions.sort_by_key(|(range, name)| (range.start, std::cmp::Reverse(name.len())));
        let eh_frame = EhFrame::from(section(".eh_frame"));
        let bases = BaseAddresses::default().set_eh_frame(address(".eh_frame")).set_text(address(".text"));
        let (mut all, mut entries) = (eh_frame.entries(&bases), Vec::new());
        while let Ok(Some(entry)) = all.next() {
            if let CieOrFde::Fde(entry) = entry {
                entries.extend(entry.parse(EhFrame::cie_from_offset));
            }
        }
        entries.sort_by_key(FrameDescriptionEntry::initial_address);
        let dwarf = gimli::Dwarf::load(|id| Ok::<_, ()>(section(id.name())));
        let lines = dwarf.ok().and_then(|dwarf| addr2line::Context::from_dwarf(dwarf).ok());
        Some(Self { segments: segments.collect(), functions, entries, eh_frame, bases, lines })
    }

    fn address(&self, offset: u64) -> Option<u64> {
        let (offsets, first) = self.segments.iter().find(|(offsets, _)| offsets.contains(&offset))?;
        Some(first.wrapping_add(offset - offsets.start))
    }

    /// The symbol of the function at an address.
    pub(super) fn function(&self, address: u64) -> Option<String> {
        let before = self.functions.partition_point(|(range, _)| range.start <= address);
        let (_, name) = self.functions[..before].last().filter(|(range, _)| range.contains(&address))?;
        Some(addr2line::demangle_auto(name.into(), None).into_owned())
    }

    /// The functions at an address, the inlined ones first. Without lines, each has the name of the binary.
    fn frames(&self, address: u64, binary: &str) -> Vec<String> {
        let symbol = self.function(address);
        let mut frames = Vec::new();
        let mut found =
            self.lines.as_ref().and_then(|lines| lines.find_frames(address).skip_all_loads().ok());
        while let Some(frame) = found.as_mut().and_then(|found| found.next().ok()?) {
            let function = frame.function.and_then(|function| Some(function.demangle().ok()?.into_owned()));
            let place = frame.location.and_then(|place| Some(format!("at {}:{}", place.file?, place.line?)));
            let function = function.or_else(|| symbol.clone()).unwrap_or_else(|| "?".to_owned());
            frames.push(format!("{function} {}", place.unwrap_or_else(|| format!("in {binary}"))));
        }
        if frames.is_empty() {
            frames.push(
                symbol.map_or_else(
                    || format!("{binary}+{address:#x}"),
                    |symbol| format!("{symbol} in {binary}"),
                ),
            );
        }
        frames
    }

    fn entry(&self, address: u64) -> Option<&FrameDescriptionEntry<Reader>> {
        let before = self.entries.partition_point(|entry| entry.initial_address() <= address);
        self.entries[..before].last().filter(|entry| entry.contains(address))
    }

    /// The registers of the caller.
    fn unwind(
        &self,
        address: u64,
        registers: &Registers,
        read: &mut dyn FnMut(u64) -> Option<u64>,
    ) -> Option<Registers> {
        let mut context = UnwindContext::new();
        let row = self
            .entry(address)?
            .unwind_info_for_address(&self.eh_frame, &self.bases, &mut context, address)
            .ok()?;
        let CfaRule::RegisterAndOffset { register, offset } = row.cfa() else { return None };
        let frame = registers.get(usize::from(register.0))?.wrapping_add_signed(*offset);
        let mut caller = *registers;
        (caller[RSP], caller[RIP]) = (frame, 0);
        for (register, rule) in row.registers() {
            if let (Some(value), RegisterRule::Offset(offset)) =
                (caller.get_mut(usize::from(register.0)), rule)
            {
                *value = read(frame.wrapping_add_signed(*offset))?;
            }
        }
        Some(caller)
    }
}

impl Binaries {
    /// The binary that an address of a process lies in, its name, and the address by the binary's count.
    fn at(&mut self, kernel: &mut Kernel, space: SpaceId, at: u64) -> Option<(&Binary, String, u64)> {
        let file = kernel.memory.borrow().regions(space, at..at.saturating_add(1)).pop()?.file?;
        let (ino, fs) = (file.pin.ino(), &mut kernel.fs);
        let (name, length) = (String::from_utf8_lossy(&fs[ino].name).into_owned(), fs.length(ino));
        let binary = self
            .0
            .entry((fs.shown_path(ino), length))
            .or_insert_with(|| Binary::parse(&fs.peek(ino, 0, length as usize)));
        binary.as_ref().and_then(|binary| Some((binary, name, binary.address(file.offset)?)))
    }
}

/// One level of a stack.
pub(super) enum Frame<'a> {
    /// The kernel has called a signal handler here.
    Signal,
    /// An address in a binary, with the name of that.
    Code(&'a Binary, &'a str, u64),
    /// An address in no binary.
    Unknown(u64),
}

pub(super) fn of(kernel: &mut Kernel, binaries: &mut Binaries, tid: Tid) -> Vec<String> {
    let thread = &kernel.threads[&tid];
    let (space, saved) = (kernel.processes[&thread.pid].space, thread.context.sigcontext());

    let mut frames = Vec::new();
    walk(kernel, binaries, space, &saved, |frame| {
        match frame {
            Frame::Signal => frames.push("the handler of a signal".to_owned()),
            Frame::Code(binary, name, address) => frames.extend(binary.frames(address, name)),
            Frame::Unknown(address) => frames.push(format!("{address:#x}")),
        }
        frames.len() < FRAMES_MAX
    });
    frames
}

/// Visits the frames from the innermost one outwards, for as long as `visit` returns true.
pub(super) fn walk(
    kernel: &mut Kernel,
    binaries: &mut Binaries,
    space: SpaceId,
    saved: &[u64; 18],
    mut visit: impl FnMut(Frame<'_>) -> bool,
) {
    let mut registers = IN_SIGCONTEXT.map(|place| saved[place]);
    let mut is_return_address = false;
    for _ in 0..FRAMES_MAX {
        // A return address may lie behind the function that has the call.
        let place = binaries.at(kernel, space, registers[RIP] - u64::from(is_return_address));
        let mut read = |at: u64| {
            let mut word = [0; 8];
            kernel
                .memory
                .borrow_mut()
                .read(space, at, &mut word, &mut kernel.fs)
                .ok()
                .map(|()| u64::from_le_bytes(word))
        };
        let entry = place.as_ref().and_then(|(binary, _, address)| binary.entry(*address));
        let is_signal = entry.is_some_and(FrameDescriptionEntry::is_signal_trampoline);
        let frame = match &place {
            _ if is_signal => Frame::Signal,
            Some((binary, name, address)) => Frame::Code(binary, name, *address),
            None => Frame::Unknown(registers[RIP]),
        };
        if !visit(frame) {
            break;
        }

        let caller = match &place {
            _ if is_signal => Some(IN_SIGCONTEXT.map(|place| {
                read(registers[RSP].wrapping_add(SIGCONTEXT_AT + 8 * place as u64)).unwrap_or(0)
            })),
            Some((binary, _, address)) => binary
                .unwind(*address, &registers, &mut read)
                .or_else(|| by_frame_pointer(&registers, &mut read)),
            // A call through a bad pointer has pushed nothing but its return address.
            None if !is_return_address && read(registers[RIP]).is_none() => {
                read(registers[RSP]).map(|to| returned(registers, to, registers[RSP].wrapping_add(8)))
            }
            None => by_frame_pointer(&registers, &mut read),
        };
        // A handler may have a stack of its own.
        let Some(caller) =
            caller.filter(|caller| is_signal || caller[RIP] != 0 && caller[RSP] > registers[RSP])
        else {
            break;
        };
        (registers, is_return_address) = (caller, !is_signal);
    }
}

const fn returned(mut registers: Registers, to: u64, stack: u64) -> Registers {
    (registers[RIP], registers[RSP]) = (to, stack);
    registers
}

fn by_frame_pointer(registers: &Registers, read: &mut dyn FnMut(u64) -> Option<u64>) -> Option<Registers> {
    let frame = registers[RBP];
    let mut caller = returned(*registers, read(frame.checked_add(8)?)?, frame.checked_add(16)?);
    caller[RBP] = read(frame)?;
    Some(caller)
}
