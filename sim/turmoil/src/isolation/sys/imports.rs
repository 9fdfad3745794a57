//! Redirects calls of glibc's functions, by rewriting the global offset table of each loaded object.
//!
//! A definition of the symbol would not link beside one in the test. A function that the binary defines is not imported, so it stays.

use std::ffi::{CStr, c_char, c_int, c_void};
use std::ops::Range;
use std::slice;
use std::sync::atomic::AtomicPtr;
use std::sync::atomic::Ordering::Relaxed;

/// Defines replacements for functions of libc, and a function `hook` that installs them. `real::NAME` calls the original.
macro_rules! hooks {
    ($($(#[$doc:meta])* fn $name:ident($($argument:ident: $type:ty),* $(,)?) -> $result:ty $body:block)*) => {
        $($(#[$doc])* unsafe extern "C" fn $name($($argument: $type),*) -> $result $body)*

        #[expect(non_upper_case_globals, reason = "each has the name of its function")]
        mod originals {
            use std::sync::atomic::AtomicPtr;

            $(pub(super) static $name: AtomicPtr<std::ffi::c_void> = AtomicPtr::new(std::ptr::null_mut());)*
        }

        #[allow(dead_code, reason = "some replacements do not call their original")]
        mod real {
            use super::*;

            $(pub(super) unsafe fn $name($($argument: $type),*) -> $result {
                type Function = unsafe extern "C" fn($($type),*) -> $result;

                // SAFETY: the pointer is set before the hook is installed, and never changes. The caller keeps the function's contract.
                unsafe { (*originals::$name.as_ptr().cast::<Function>())($($argument),*) }
            })*
        }

        /// Must run before `main`, while the process has one thread.
        pub(super) fn hook() {
            let hooks = [$(super::imports::Hook {
                name: std::ffi::CStr::from_bytes_with_nul(concat!(stringify!($name), "\0").as_bytes()).expect("it ends with one NUL"),
                replacement: $name as *mut std::ffi::c_void,
                original: &originals::$name,
            }),*];

            // SAFETY: each replacement has the signature and the contract of its original.
            unsafe { super::imports::install(&hooks) }
        }
    };
}
pub(super) use hooks;

pub(super) struct Hook {
    pub(super) name: &'static CStr,
    pub(super) replacement: *mut c_void,
    pub(super) original: &'static AtomicPtr<c_void>,
}

/// Whether hooks work on this target. They assume ELF64, and that variadic integers are passed like named ones.
pub(super) const IS_SUPPORTED: bool = cfg!(all(
    target_env = "gnu",
    target_pointer_width = "64",
    not(target_feature = "crt-static"),
    any(target_arch = "x86_64", target_arch = "aarch64")
));
/// The relocation types `GLOB_DAT` and `JUMP_SLOT`.
const SLOT_TYPES: [u32; 2] = if cfg!(target_arch = "aarch64") { [1025, 1026] } else { [6, 7] };

const DT_PLTRELSZ: usize = 2;
const DT_STRTAB: usize = 5;
const DT_SYMTAB: usize = 6;
const DT_RELA: usize = 7;
const DT_RELASZ: usize = 8;
const DT_JMPREL: usize = 23;
const DT_RELACOUNT: usize = 0x6fff_fff9;

/// `Elf64_Rela`, in little-endian order.
#[repr(C)]
struct Relocation {
    offset: usize,
    kind: u32,
    symbol: u32,
    addend: isize,
}

/// # Safety
/// Each replacement must be able to stand in for its original, and no other thread may be running.
pub(super) unsafe fn install(mut hooks: &[Hook]) {
    unsafe extern "C" fn visit(info: *mut libc::dl_phdr_info, _: usize, hooks: *mut c_void) -> c_int {
        // SAFETY: the loader describes a loaded object, and passes our argument on.
        unsafe { Object::new(&*info).redirect(*hooks.cast::<&[Hook]>()) };
        0
    }

    if !IS_SUPPORTED {
        return;
    }

    // SAFETY: all names are C strings, and `hooks` outlives the iteration.
    unsafe {
        // Before glibc 2.36, `RTLD_NEXT` would find the oldest version of a symbol. This also finds a preloaded allocator.
        for hook in hooks {
            hook.original.store(libc::dlsym(libc::RTLD_DEFAULT, hook.name.as_ptr()), Relaxed);
        }
        libc::dl_iterate_phdr(Some(visit), (&raw mut hooks).cast());
    }
}

/// The executable or a shared library.
struct Object {
    base: usize,
    /// The tags and values of its dynamic section.
    dynamic: &'static [[usize; 2]],
    /// The pages that the loader has made read-only after relocating them.
    read_only: Range<usize>,
}

impl Object {
    #[expect(clippy::cast_possible_truncation, reason = "these fields have the width of a pointer")]
    unsafe fn new(info: &libc::dl_phdr_info) -> Self {
        let base = info.dlpi_addr as usize;
        let mut object = Self { base, dynamic: &[], read_only: 0..0 };

        // SAFETY: the program headers and the segments that they describe are mapped.
        unsafe {
            let page = libc::sysconf(libc::_SC_PAGESIZE).cast_unsigned() as usize;
            for header in slice::from_raw_parts(info.dlpi_phdr, info.dlpi_phnum.into()) {
                let start = base.wrapping_add(header.p_vaddr as usize);
                let bytes = header.p_memsz as usize;

                if header.p_type == libc::PT_DYNAMIC {
                    object.dynamic =
                        slice::from_raw_parts(start as *const _, bytes / size_of::<[usize; 2]>());
                } else if header.p_type == libc::PT_GNU_RELRO {
                    // `_dl_protect_relro` rounds both ends down.
                    object.read_only = start / page * page..(start + bytes) / page * page;
                }
            }
        }
        object
    }

    fn value(&self, tag: usize) -> usize {
        self.dynamic.iter().find(|entry| entry[0] == tag).map_or(0, |entry| entry[1])
    }

    /// glibc relocates the pointers of a dynamic section only if it is writable.
    fn pointer<T>(&self, tag: usize) -> *const T {
        let value = self.value(tag);
        (if value < self.base { self.base + value } else { value }) as *const T
    }

    fn relocations(&self, table: usize, size: usize) -> &[Relocation] {
        let count = self.value(size) / size_of::<Relocation>();

        // SAFETY: the dynamic section gives the address and the size of the table.
        if count == 0 { &[] } else { unsafe { slice::from_raw_parts(self.pointer(table), count) } }
    }

    unsafe fn redirect(&self, hooks: &[Hook]) {
        let symbols = self.pointer::<libc::Elf64_Sym>(DT_SYMTAB);
        let names = self.pointer::<c_char>(DT_STRTAB);

        // Relative relocations come first, and a test binary has tens of thousands.
        let eager = self.relocations(DT_RELA, DT_RELASZ).iter().skip(self.value(DT_RELACOUNT));
        let slots = eager.chain(self.relocations(DT_JMPREL, DT_PLTRELSZ));

        for slot in slots.filter(|slot| SLOT_TYPES.contains(&slot.kind)) {
            // SAFETY: the loader has used the same indices, and has written to the same slot.
            unsafe {
                let symbol = &*symbols.add(slot.symbol as usize);
                let name = CStr::from_ptr(names.add(symbol.st_name as usize));

                // Without PIE, an import whose address is taken has a value. Its "original" would lead back to this slot.
                let is_import = symbol.st_shndx == 0 && symbol.st_value == 0;
                let is_wanted = |hook: &&Hook| hook.name == name && !hook.original.load(Relaxed).is_null();
                if is_import && let Some(hook) = hooks.iter().find(is_wanted) {
                    self.write(self.base + slot.offset, hook.replacement);
                }
            }
        }
    }

    unsafe fn write(&self, slot: usize, function: *mut c_void) {
        // SAFETY: the pages hold data, and get their protection back.
        let protect = |protection| unsafe {
            libc::mprotect(self.read_only.start as *mut _, self.read_only.len(), protection) == 0
        };

        // A sealed mapping keeps its original function.
        if !self.read_only.contains(&slot) || protect(libc::PROT_READ | libc::PROT_WRITE) {
            // SAFETY: the slot is writable, and holds a pointer to a function of this type.
            unsafe { (slot as *mut *mut c_void).write(function) };
            protect(libc::PROT_READ);
        }
    }
}
