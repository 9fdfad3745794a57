//! Names the place of a crash, for its identity.

use super::stacks::{self, Binaries, Frame};
use crate::kernel::Kernel;

/// Every `abort` ends in these libraries, and many bad pointers are first used there.
const RUNTIME_LIBRARIES: [&str; 7] =
    ["libc.so", "libc-", "ld-", "libpthread", "libstdc++", "libc++", "libgcc_s"];

/// The same code in a program that is linked statically: whole names, and their beginnings.
const RUNTIME_FUNCTIONS: [&str; 6] = ["raise", "gsignal", "abort", "kill", "pthread_kill", "syscall"];
const RUNTIME_PREFIXES: [&str; 9] =
    ["__", "std::", "core::", "alloc::", "<std::", "<core::", "rust_", "panic_abort::", "runtime."];

/// The innermost function of the current process that is not part of a language's runtime. Without symbols it is a file and an address.
pub(crate) fn crash_site(kernel: &mut Kernel, registers: &[u64; 18]) -> Option<String> {
    let mut site = None;
    stacks::walk(kernel, &mut Binaries::default(), kernel.current.space, registers, |frame| {
        if let Frame::Code(binary, file, address) = frame
            && !RUNTIME_LIBRARIES.iter().any(|library| file.starts_with(library))
        {
            let name = binary.function(address).unwrap_or_else(|| format!("{file}+{address:#x}"));
            site = (!is_runtime(&name)).then(|| as_one_word(&name));
        }
        site.is_none()
    });
    site
}

fn is_runtime(function: &str) -> bool {
    RUNTIME_FUNCTIONS.contains(&function)
        || RUNTIME_PREFIXES.iter().any(|prefix| function.starts_with(prefix))
}

/// Colons and spaces separate the parts of an identity. The suffixes of GCC's clones change with its optimisations.
fn as_one_word(function: &str) -> String {
    let suffixes = [".cold", ".part.", ".isra.", ".constprop.", ".lto_priv.", ".llvm.", " [clone"];
    let end = suffixes.iter().filter_map(|suffix| function.find(suffix)).min().unwrap_or(function.len());

    let words = function[..end].split(|char: char| !char.is_ascii_alphanumeric() && !"_+-".contains(char));
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(".")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_function_of_any_language_fits_into_an_identity() {
        let names = [
            "flush.part.0.cold",
            "kv::Store::get(int const&)",
            "<kv::Log as Drop>::drop",
            "main.(*Log).Sync",
        ];

        assert_eq!(
            names.map(as_one_word),
            ["flush", "kv.Store.get.int.const", "kv.Log.as.Drop.drop", "main.Log.Sync"]
        );
    }
}
