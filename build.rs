//! Lists the shipped scenarios for `src/main.rs`, which hands them to the profile `promises`.
//!
//! They are embedded here and not in the cluster's package, so that a new scenario rebuilds only the command.

use std::fmt::Write as _;
use std::path::Path;
use std::{env, fs, io};

/// All folders but `long`, whose drills take minutes.
const FOLDERS: [&str; 5] = ["gossip", "issuance", "netting", "node", "regressions"];

fn main() -> io::Result<()> {
    let mut files = Vec::new();
    for folder in FOLDERS {
        println!("cargo::rerun-if-changed=scenarios/{folder}");

        for entry in fs::read_dir(Path::new("scenarios").join(folder))? {
            let name = entry?.file_name().to_string_lossy().into_owned();
            if name.ends_with(".toml") && !name.starts_with('.') {
                files.push((name, folder));
            }
        }
    }
    // Ordered by name, a short run of seeds meets all folders.
    files.sort();

    let mut list = String::from("&[\n");
    for (name, folder) in files {
        let path = format!("scenarios/{folder}/{name}");
        let text = format!("include_str!(concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/\", {path:?}))");
        writeln!(list, "    ({path:?}, {text}),").expect("a string can be written");
    }
    list.push(']');

    let out = env::var_os("OUT_DIR").expect("cargo sets OUT_DIR");
    fs::write(Path::new(&out).join("shipped.rs"), list)
}
