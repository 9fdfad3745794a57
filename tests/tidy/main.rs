//! House rules as tests: what compiler and lints cannot check.
//!
//! Each rule is one test. It collects every offence before it fails, and its message says what to do. An exception is
//! a line in [`EXCEPTIONS`] with its reason.

mod cycles;
mod features;
mod pages;
mod stages;
mod tiers;

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

/// Longest source file: about 600 lines, the last function included.
const LINES_MAX: usize = 620;
/// Files that a rule does not apply to: rule, path, reason.
const EXCEPTIONS: &[(&str, &str, &str)] = &[
    ("machine paths", "tests/tidy/main.rs", "names what it forbids"),
    ("hash maps", "tests/tidy/main.rs", "names what it forbids"),
    ("hash maps", "sim/turmoil/src/driver.rs", "names them in its advice"),
    ("hash maps", "sim/turmoil/tests/verdicts.rs", "looks for that advice"),
    ("hash maps", "sim/turmoil/tests/isolated/repeats.rs", "shows that `isolate!` makes them repeat"),
    ("hash maps", "sim/turmoil/tests/isolated/inputs.rs", "shows that `isolate!` makes them repeat"),
    ("hash maps", "tests/live/turmoil/tests/digests.rs", "shows that `isolate!` makes them repeat"),
    ("hash maps", "sim/examples/registers/protocol.rs", "runs under `isolate!`"),
    ("hash maps", "sim/turmoil/tests/isolated/digests.rs", "runs under `isolate!`"),
    ("inherited keys", "examples/service/Cargo.toml", "is copied out of the workspace"),
    ("inherited keys", ".cargo/features/Cargo.toml", "has no code, and uses none of its dependencies"),
    ("hash maps", "clippy.toml", "forbids them"),
    ("leftovers", "tests/tidy/main.rs", "names what it forbids"),
    ("citations", "tests/tidy/pages.rs", "names what it looks for"),
];

/// A text file of the repository.
struct File {
    /// From the root, with `/`.
    path: String,
    text: String,
}

impl File {
    /// Lines of code with their numbers: no comments, and no inline test module. Clippy keeps that at the end of its file.
    fn code(&self) -> impl Iterator<Item = (usize, &str)> {
        let tests = self.text.find("#[cfg(test)]\nmod tests {").unwrap_or(self.text.len());
        let lines = self.text[..tests].lines().enumerate();
        lines.filter(|(_, line)| !line.trim_start().starts_with("//")).map(|(index, line)| (index + 1, line))
    }
}

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Every text file with one of these extensions, sorted; build output and hidden folders excepted.
fn files(extensions: &[&str]) -> Vec<File> {
    let mut found = Vec::new();
    let mut folders = vec![root().to_path_buf()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).expect("a folder of the repository can be read") {
            let path = entry.expect("an entry can be read").path();
            let name = path.file_name().expect("an entry has a name").to_string_lossy().into_owned();
            // Examples install their servers into `opt`.
            let is_ours = !(name.starts_with('.') && name != ".ci" && name != ".cargo")
                && name != "target"
                && name != "opt";
            if path.is_dir() && is_ours {
                folders.push(path);
            } else if path.is_file() && is_ours && has_extension(&path, extensions) {
                let text = fs::read_to_string(&path).expect("a text file is UTF-8");
                let relative = path.strip_prefix(root()).expect("found below the root");
                found.push(File { path: relative.to_string_lossy().replace('\\', "/"), text });
            }
        }
    }
    assert!(!found.is_empty(), "no files with the extensions {extensions:?}: does the walk still work?");
    found.sort_by(|one, other| one.path.cmp(&other.path));
    found
}

fn has_extension(path: &Path, extensions: &[&str]) -> bool {
    path.extension().is_some_and(|found| extensions.iter().any(|wanted| found == *wanted))
}

fn is_excepted(rule: &str, path: &str) -> bool {
    EXCEPTIONS.iter().any(|(of, file, _)| *of == rule && *file == path)
}

/// Fails with every offence and the remedy.
#[track_caller]
fn report(offences: &[String], remedy: &str) {
    assert!(offences.is_empty(), "\n\n{}\n\n{remedy}\n", offences.join("\n"));
}

#[test]
fn code_goes_on_after_the_declaration_of_a_test_module() {
    let text = "#[cfg(test)]\nmod tests;\n// Why.\nuse a::B;\n#[cfg(test)]\nmod tests {\n    use c::D;\n}\n";
    let file = File { path: String::new(), text: text.to_owned() };

    let code: Vec<_> = file.code().collect();
    assert_eq!(code, [(1, "#[cfg(test)]"), (2, "mod tests;"), (4, "use a::B;")]);
}

#[test]
fn every_exception_names_a_file_that_exists() {
    let gone: Vec<_> = EXCEPTIONS
        .iter()
        .filter(|(_, path, reason)| !root().join(path).exists() || reason.is_empty())
        .map(|(rule, path, _)| format!("{rule}: {path}"))
        .collect();
    report(&gone, "Remove the exception: its file is gone, or it has no reason.");
}

#[test]
fn no_file_is_longer_than_a_reader_can_hold() {
    let long: Vec<_> = files(&["rs"])
        .iter()
        .filter(|file| file.text.lines().count() > LINES_MAX && !is_excepted("length", &file.path))
        .map(|file| format!("{}: {} lines", file.path, file.text.lines().count()))
        .collect();
    report(&long, "Above 600 lines a file is asking to be two: split it along a seam that has a name.");
}

#[test]
fn property_tests_have_a_fixed_seed() {
    // `proptest!` reads the variable after any configuration of its own, so this holds for every such test.
    let seed = std::env::var("PROPTEST_RNG_SEED").unwrap_or_default();
    assert!(
        seed.parse::<u64>().is_ok(),
        "Set PROPTEST_RNG_SEED to a number under [env] in .cargo/config.toml."
    );
}

#[test]
fn every_module_begins_with_what_it_is_for() {
    let bare: Vec<_> = files(&["rs"])
        .iter()
        .filter(|file| !file.text.starts_with("//! "))
        .map(|file| file.path.clone())
        .collect();
    report(&bare, "Begin the file with `//!`: what it is for, its invariants, what is absent on purpose.");
}

#[test]
fn the_core_names_no_clock_socket_or_thread() {
    let mut offences = Vec::new();
    for file in files(&["rs"]).iter().filter(|file| file.path.starts_with("src/core/")) {
        if ["src/core/tests/", "src/core/benches/"].iter().any(|tests| file.path.starts_with(tests)) {
            continue;
        }
        for (number, line) in file.code() {
            if ["std::", "extern crate std", "tokio", "turmoil"].iter().any(|word| line.contains(word)) {
                offences.push(format!("{}:{number}: {}", file.path, line.trim()));
            }
        }
    }
    report(
        &offences,
        "The core is no_std: take time, randomness and bytes as inputs, and leave effects in an Outbox.",
    );
}

#[test]
fn the_core_is_no_std() {
    let lib = fs::read_to_string(root().join("src/core/lib.rs")).expect("the core has a lib.rs");
    assert!(
        lib.contains("#![no_std]"),
        "src/core/lib.rs must keep `#![no_std]`: it is the fence of the core"
    );
}

/// Names of the packages that `package` is built from.
fn dependencies(package: &str) -> BTreeSet<String> {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--offline", "--locked", "-p", package, "-e", "normal", "--prefix", "none"])
        .current_dir(root())
        .output()
        .expect("cargo runs");
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "cargo tree failed:\n{errors}");
    let names = String::from_utf8_lossy(&output.stdout);
    let names: BTreeSet<_> =
        names.lines().filter_map(|line| line.split_whitespace().next()).map(str::to_owned).collect();
    assert!(names.contains(package), "cargo tree does not list {package} itself: did its format change?");
    names
}

#[test]
fn the_core_pulls_in_no_runtime() {
    let forbidden = [
        "tokio",
        "turmoil",
        "mio",
        "socket2",
        "async-std",
        "smol",
        "futures",
        "hyper",
        "axum",
        "rand",
        "getrandom",
        "tracing",
        "firedrill-runtime",
        "firedrill-drills",
        "firedrill-daemon",
    ];
    let found = dependencies("firedrill-core");
    let found: Vec<_> =
        forbidden.into_iter().filter(|name| found.contains(*name)).map(str::to_owned).collect();
    report(
        &found,
        "The core must not depend on these (`cargo tree -p firedrill-core -e normal -i NAME` shows why it does).",
    );
}

#[test]
fn the_simulator_knows_nobody() {
    let found = dependencies("firedrill-world");
    let ours = |name: &&String| {
        name.starts_with("firedrill") && !["firedrill-world", "firedrill-machine"].contains(&name.as_str())
    };
    let runtimes = ["tokio", "turmoil", "mio", "getrandom", "rand"];
    let found: Vec<_> =
        found.iter().filter(|name| ours(name) || runtimes.contains(&name.as_str())).cloned().collect();
    report(
        &found,
        "People drill state machines of their own on it: it needs no runtime, no flag and nothing of our cluster.",
    );
}

#[test]
fn a_machine_in_production_pulls_in_nothing_of_the_testbed() {
    let mut found = dependencies("firedrill-driver");
    found
        .retain(|name| name.starts_with("firedrill") || ["turmoil", "clap", "toml"].contains(&name.as_str()));
    assert_eq!(Vec::from_iter(found), ["firedrill-driver", "firedrill-io", "firedrill-machine"]);
    assert!(!dependencies("firedrill-machine").contains("tokio"));
}

#[test]
fn the_driver_sets_its_timers_through_its_clock() {
    let mut offences = Vec::new();
    for file in files(&["rs"]).iter().filter(|file| file.path.starts_with("src/driver/")) {
        if file.path != "src/driver/clock.rs" && !file.path.contains("/tests/") {
            let direct = file.code().filter(|(_, line)| line.contains("tokio::time"));
            offences.extend(direct.map(|(number, line)| format!("{}:{number}: {}", file.path, line.trim())));
        }
    }
    report(
        &offences,
        "Use src/driver/clock.rs: the turmoil engine leaps over a timer that it does not know.",
    );
}

#[test]
fn the_command_pulls_in_neither_a_web_server_nor_a_database() {
    let forbidden = [
        "axum",
        "hyper",
        "tower",
        "sqlx",
        "sqlx-core",
        "rusqlite",
        "libsqlite3-sys",
        "tokio-postgres",
        "diesel",
        "firedrill-daemon",
    ];
    let found = dependencies("firedrill-cli");
    let found: Vec<_> =
        forbidden.into_iter().filter(|name| found.contains(*name)).map(str::to_owned).collect();
    report(&found, "A newcomer would wait minutes longer for the first drill: keep these in the daemon.");
}

/// Whether a file has `unsafe` code. A child module needs no attribute of its own for that, so this looks for the keyword.
fn has_unsafe(file: &File) -> bool {
    let is_keyword = |line: &str| {
        ["{", "fn", "impl", "extern", "trait"].iter().any(|next| line.contains(&["unsafe", next].join(" ")))
    };
    file.text.contains("unsafe")
        && file.text.lines().any(|line| !line.trim_start().starts_with("//") && is_keyword(line))
}

#[test]
fn unsafe_code_has_one_folder_to_itself() {
    let found = files(&["rs"]).into_iter().filter(has_unsafe).map(|file| file.path);
    let (at_home, elsewhere): (Vec<_>, Vec<_>) = found.partition(|path| {
        ["sim/host/src/platform/", "sim/turmoil/src/isolation/sys/", "tests/live/turmoil/"]
            .iter()
            .any(|folder| path.starts_with(folder))
    });
    assert!(!at_home.is_empty(), "does the search still work?");
    report(
        &elsewhere,
        "Running simulated programs needs `unsafe`, in sim/host/src/platform, and isolating a turmoil test, in its folder sys and the tests of that. Nothing else does.",
    );
}

#[test]
fn packages_depend_only_downwards() {
    let allowed: &[(&str, &[&str])] = &[
        ("src/core", &[]),
        ("src/io", &[]),
        ("src/machine", &[]),
        ("src/driver", &["firedrill-io", "firedrill-machine"]),
        ("src/runtime", &["firedrill-core", "firedrill-io"]),
        ("src/daemon", &["firedrill-core", "firedrill-runtime"]),
        ("sim/world", &["firedrill-machine"]),
        (
            "sim/driver",
            &["firedrill", "firedrill-driver", "firedrill-io", "firedrill-machine", "firedrill-world"],
        ),
        ("sim", &["firedrill-world"]),
        ("sim/image", &[]),
        ("sim/host", &["firedrill", "firedrill-image", "firedrill-world"]),
        ("sim/turmoil", &["firedrill", "firedrill-world"]),
        (
            "sim/cluster",
            &[
                "firedrill",
                "firedrill-core",
                "firedrill-runtime",
                "firedrill-sim-node",
                "firedrill-turmoil",
                "firedrill-world",
            ],
        ),
        ("sim/node", &["firedrill-core", "firedrill-runtime", "firedrill-turmoil"]),
        ("compat/sim", &["firedrill-core", "firedrill-drills", "firedrill-world"]),
        (".", &["firedrill", "firedrill-drills"]),
    ];
    let mut offences = Vec::new();
    for (folder, allowed) in allowed {
        let manifest =
            fs::read_to_string(root().join(folder).join("Cargo.toml")).expect("a package has a manifest");
        let section = manifest.split("\n[dependencies]\n").nth(1).unwrap_or("");
        let lines = section.lines().take_while(|line| !line.starts_with('['));
        for name in lines.filter_map(|line| line.split(['.', ' ', '=']).next()) {
            if name.starts_with("firedrill") && !allowed.contains(&name) {
                offences.push(format!("{folder}: {name}"));
            }
        }
    }
    report(
        &offences,
        "The arrows between packages are drawn at the top of docs/architecture.md. There are no others.",
    );
}

#[test]
fn no_package_has_features_and_every_package_takes_the_house_lints() {
    let mut offences = Vec::new();
    for file in files(&["toml"]).iter().filter(|file| file.path.ends_with("Cargo.toml")) {
        // The one feature of the testbed only adds a harness and decoration. No package can depend on the command.
        let text = file.text.replace("[features]\ndefault = [\"standalone\"]", "");
        if text.contains("[features]") && file.path != "Cargo.toml" {
            offences.push(format!("{}: has features; they unify across the workspace", file.path));
        }
        if !file.text.contains("[lints]\nworkspace = true") && !is_excepted("inherited keys", &file.path) {
            offences.push(format!("{}: lacks `[lints] workspace = true`", file.path));
        }
    }
    report(&offences, "Select by type or value instead of a feature, and take the lints of the workspace.");
}

#[test]
fn production_never_turns_a_guard_off() {
    let mut offences = Vec::new();
    for file in files(&["rs"]) {
        let is_production =
            ["src/daemon/", "src/runtime/"].iter().any(|folder| file.path.starts_with(folder));
        if !is_production || file.path.contains("/tests/") {
            continue;
        }
        for (number, line) in file.text.lines().enumerate() {
            let words = ["sabotage", "core::rules", "with_rules"];
            let names = words.iter().any(|word| line.to_lowercase().contains(word));
            if names {
                offences.push(format!("{}:{}: {}", file.path, number + 1, line.trim()));
            }
        }
    }
    for package in ["daemon", "runtime"] {
        let manifest =
            files(&["toml"]).into_iter().find(|file| file.path == format!("src/{package}/Cargo.toml"));
        let manifest = manifest.expect("the package has a manifest");
        if manifest.text.contains("firedrill-drills") {
            offences.push(format!(
                "{}: depends on the testbed, which has nodes without their guards",
                manifest.path
            ));
        }
    }
    report(&offences, "Nodes go by other rules in simulations only; a production node is built by `new`.");
}

#[test]
fn nothing_iterates_in_an_order_that_differs_from_run_to_run() {
    let mut offences = Vec::new();
    for file in files(&["rs"]).iter().filter(|file| !is_excepted("hash maps", &file.path)) {
        for (number, line) in file.text.lines().enumerate() {
            if line.contains("HashMap") || line.contains("HashSet") {
                offences.push(format!("{}:{}: {}", file.path, number + 1, line.trim()));
            }
        }
    }
    report(&offences, "Use BTreeMap or BTreeSet: the same seed has to give the same run.");
}

#[test]
fn a_node_uses_only_tasks_and_timers_that_a_simulation_controls() {
    let mut offences = Vec::new();
    for file in files(&["rs"]).iter().filter(|file| file.path.starts_with("src/runtime/node/")) {
        for (number, line) in file.code() {
            let names_tokio = |item: &&str| line.contains("tokio::") && line.contains(item);
            let is_direct = ["sleep", "timeout", "interval", "spawn(", "watch"].iter().any(names_tokio);
            if is_direct || (line.contains(".spawn(") && !line.contains("inherit(")) {
                offences.push(format!("{}:{number}: {}", file.path, line.trim()));
            }
        }
    }
    report(&offences, "Use src/runtime/task.rs and src/runtime/watched.rs, which say why.");
}

#[test]
fn nothing_speaks_of_the_machine_it_was_written_on() {
    let paths = ["/work/", "/root/", "/home/", "/Users/", "/tmp/", "C:\\"];
    let mut offences = Vec::new();
    for file in files(&["rs", "toml", "md", "snap", "json", "yml", "yaml"]) {
        if is_excepted("machine paths", &file.path) {
            continue;
        }
        for (number, line) in file.text.lines().enumerate() {
            if paths.iter().any(|path| line.contains(path)) {
                offences.push(format!("{}:{}: {}", file.path, number + 1, line.trim()));
            }
        }
    }
    report(&offences, "Write paths relative to the repository: nobody else has this machine.");
}

#[test]
fn no_work_is_left_lying_about() {
    let mut offences = Vec::new();
    for file in files(&["rs", "md", "toml"]).iter().filter(|file| !is_excepted("leftovers", &file.path)) {
        for (number, line) in file.text.lines().enumerate() {
            let leftover = ["TODO", "FIXME", "XXX", "unimplemented!(", "#[ignore]"];
            if leftover.iter().any(|word| line.contains(word)) {
                offences.push(format!("{}:{}: {}", file.path, number + 1, line.trim()));
            }
        }
    }
    report(&offences, "Do it, or say in the module's header that it is absent; `#[ignore]` needs a reason.");
}

#[test]
fn every_test_file_is_part_of_a_binary() {
    let text = |path: &str| fs::read_to_string(root().join(path)).expect("the file can be read");
    let (mut offences, mut seen) = (Vec::new(), 0);
    for file in files(&["rs"]) {
        let Some((package, name)) = file.path.split_once("tests/") else { continue };
        let ends = ["/mod.rs", "/main.rs", ".rs"];
        let name = ends.iter().find_map(|end| name.strip_suffix(end)).unwrap_or(name);
        let is_package = root().join(package).join("Cargo.toml").exists();
        if !is_package || name == "main" || name.contains('/') {
            continue;
        }
        seen += 1;
        let is_module = || text(&format!("{package}tests/main.rs")).contains(&format!("\nmod {name};\n"));
        let is_target =
            text(&format!("{package}Cargo.toml")).contains(&format!("[[test]]\nname = \"{name}\"\n"));
        if !is_target && !is_module() {
            offences.push(file.path);
        }
    }
    assert!(seen > 30, "only {seen} test files: does the search still work?");
    report(&offences, "Nothing runs these tests: add `mod NAME;` to the main.rs beside the file.");
}

#[test]
fn every_limit_says_what_it_limits() {
    let limits =
        fs::read_to_string(root().join("src/core/limits.rs")).expect("the core has its limits in one file");
    let lines: Vec<_> = limits.lines().collect();
    let mut offences = Vec::new();
    let mut count = 0;
    for (index, line) in lines.iter().enumerate().filter(|(_, line)| line.starts_with("pub const ")) {
        count += 1;
        let documented = index > 0 && lines[index - 1].starts_with("/// ");
        let name = line.trim_start_matches("pub const ").split(':').next().unwrap_or(line);
        if !documented {
            offences.push(name.to_owned());
        }
    }
    assert!(count > 10, "limits.rs holds {count} limits: did they move?");
    report(&offences, "Give the limit its unit, its reason and its source.");
}
