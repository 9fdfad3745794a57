//! Which test is running: how a shell calls it again, and where its files are.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use crate::frontend::command::{COMMAND, quoted};
use crate::model::exit::Exit;
use crate::model::text::say::counted;

/// The kept drills of a package, in a folder for each target and test.
pub(super) const KEPT: &str = "tests/drills";

/// The error for a command whose drill has not come yet. It is reported if the test's thread ends first.
struct Missing(Cell<Option<String>>);

impl Drop for Missing {
    fn drop(&mut self) {
        if let Some(what) = self.0.take() {
            let _unheard = writeln!(std::io::stderr(), "error: {what}");
            std::process::exit(Exit::Invalid.code().into());
        }
    }
}

thread_local!(static MISSING: Missing = const { Missing(Cell::new(None)) });

/// One drill of one test.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Place {
    /// The test's name, with its modules. A `main` has none.
    pub test: Option<String>,
    /// Which of its drills, from 1.
    pub number: usize,
}

impl Place {
    /// The name of the running test: the test harness gives it to the test's thread.
    pub fn of_thread() -> Option<String> {
        std::thread::current().name().filter(|name| *name != "main").map(str::to_owned)
    }

    /// The next drill of a test.
    pub fn next(test: Option<String>) -> Self {
        static DRILLS: Mutex<BTreeMap<Option<String>, usize>> = Mutex::new(BTreeMap::new());
        let mut drills = DRILLS.lock().unwrap_or_else(PoisonError::into_inner);
        let number = drills.entry(test.clone()).or_default();
        *number += 1;
        Self { test, number: *number }
    }

    /// The arguments behind this drill's marker, if the process was asked to be its command.
    pub(super) fn arguments(&self) -> Option<Vec<String>> {
        let arguments: Vec<String> = std::env::args().collect();
        let (before, after) = arguments.split_at(arguments.iter().position(|word| *word == self.marker())?);
        // The test harness takes the command's words for names of tests, and would run one that is called `fuzz`.
        let is_meant = self.test.as_ref().is_none_or(|test| before.contains(test));
        // `cargo test -q` appends this for the test harness. Only `run` and `fuzz` have such a flag, and it may stand only once.
        let has_flag = after.get(1).is_some_and(|verb| verb == "run" || verb == "fuzz");
        let conflicts = |word: &String| ["-q", "--quiet", "-v", "--verbose"].contains(&word.as_str());
        let is_cargos = after
            .split_last()
            .is_some_and(|(last, others)| last == "--quiet" && (!has_flag || others.iter().any(conflicts)));
        is_meant.then(|| after[1..after.len() - usize::from(is_cargos)].to_vec())
    }

    /// If the process was asked to be the command of a later drill of this test, it fails should the test end without that drill.
    pub(super) fn await_later_drill(&self) {
        let is_named = |test: &&String| std::env::args().any(|word| word == **test);
        let marker = std::env::args().find(|word| word.starts_with(&format!("{COMMAND}=")));
        if let Some((test, marker)) = self.test.as_ref().filter(is_named).zip(marker) {
            let drills = counted(self.number, "drill");
            let what = format!(
                "{marker} selects nothing: {test} ended after {drills}. The first is {COMMAND}, the second {COMMAND}=2"
            );
            MISSING.with(|missing| missing.0.set(Some(what)));
        }
    }

    /// The awaited drill has come. Call it before `exit`, which runs the destructors of this thread.
    pub(super) fn stop_awaiting() {
        MISSING.with(|missing| missing.0.set(None));
    }

    fn marker(&self) -> String {
        if self.number == 1 { COMMAND.to_owned() } else { format!("{COMMAND}={}", self.number) }
    }

    /// The line that makes this drill a command. Its arguments follow.
    pub(super) fn line(&self) -> String {
        // A shell looks for a bare name in PATH.
        let binary = quoted(&Path::new(".").join(short(binary())).to_string_lossy());
        let Some(test) = self.test.as_deref().map(quoted) else {
            return format!("{binary} {}", self.marker());
        };
        let harness = cargo_target().map_or(binary, |target| format!("cargo test -q {target} --"));
        format!("{harness} --include-ignored --exact {test} -- {}", self.marker())
    }

    /// The line that plays a file under nextest, which passes no arguments on.
    pub(super) fn nextest_line(&self, file: &Path) -> Option<String> {
        let (target, test) = (cargo_target()?, quoted(self.test.as_ref()?));
        let file = quoted(&file.to_string_lossy());
        Some(format!(
            "{}={file} cargo nextest run {target} --run-ignored all -- --exact {test}",
            super::FILE_VAR
        ))
    }

    /// The folder with the scenarios that every run of the test plays first.
    pub(super) fn kept(&self) -> PathBuf {
        Path::new(KEPT).join(self.folder())
    }

    /// The folder for what fails: in cargo's target directory, so that a failing test leaves the checkout clean.
    pub(super) fn findings(&self) -> PathBuf {
        let binary = binary();
        let target = target_directory(&binary).unwrap_or(Path::new(""));
        let package = std::env::var("CARGO_PKG_NAME").unwrap_or_default();
        short(target.join("findings").join(package).join(self.folder()))
    }

    fn folder(&self) -> PathBuf {
        let test = folder_name(self.test.as_deref().unwrap_or("main"));
        Path::new(&target_name()).join(if self.number == 1 {
            test
        } else {
            format!("{test}-{}", self.number)
        })
    }
}

pub(super) fn folder_name(test: &str) -> String {
    test.replace("::", ".")
}

fn binary() -> PathBuf {
    std::env::current_exe().unwrap_or_default()
}

/// The directory that holds cargo's profiles, or `None` if the binary is not where cargo puts tests and examples.
fn target_directory(binary: &Path) -> Option<&Path> {
    let folder = binary.parent()?;

    // Tests are in TARGET/PROFILE/build/PACKAGE/HASH/out, and examples in TARGET/PROFILE/examples.
    let below_profile = match folder.ancestors().nth(3) {
        Some(build) if folder.ends_with("out") && build.ends_with("build") => build,
        _ if folder.ends_with("examples") => folder,
        _ => return None,
    };
    below_profile.parent()?.parent()
}

/// A path from the working directory, if it is below that.
fn short(path: PathBuf) -> PathBuf {
    let here = std::env::current_dir().unwrap_or_default();
    path.strip_prefix(here).map(Path::to_owned).unwrap_or(path)
}

/// Cargo calls the binary of a test target NAME-HASH.
fn target_name() -> String {
    let stem = binary().file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let is_hash = |hash: &str| hash.len() == 16 && hash.chars().all(|digit| digit.is_ascii_hexdigit());
    stem.rsplit_once('-').filter(|(_, hash)| is_hash(hash)).map_or(stem.clone(), |(name, _)| name.to_owned())
}

/// The options with which cargo selects this binary; none if cargo did not start it.
fn cargo_target() -> Option<String> {
    let package = std::env::var("CARGO_PKG_NAME").ok()?;
    let root = PathBuf::from(std::env::var_os("CARGO_MANIFEST_DIR")?);
    let manifest = std::fs::read_to_string(root.join("Cargo.toml")).unwrap_or_default();
    let is_declared = |name: &String| {
        let mut tables = manifest.split("[[test]]").skip(1).filter_map(|table| table.split("\n[").next());
        tables.any(|table| table.contains(&format!("\"{name}\"")))
    };
    let is_file = |name: &String| {
        [format!("tests/{name}.rs"), format!("tests/{name}/main.rs")]
            .iter()
            .any(|file| root.join(file).exists())
    };
    // The binary's name has underscores for the target's hyphens.
    let name = target_name();
    let target = match [name.clone(), name.replace('_', "-")]
        .into_iter()
        .find(|name| is_file(name) || is_declared(name))
    {
        Some(name) => format!("--test {name}"),
        None if name == package.replace('-', "_") && !root.join("src/main.rs").exists() => "--lib".to_owned(),
        None => "--tests".to_owned(),
    };
    Some(format!("-p {package} {target}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// This asks the real cargo, whose layout is not a stable interface.
    #[test]
    fn the_target_directory_of_this_test_is_found() {
        let binary = binary();
        let target = target_directory(&binary).expect("cargo has built this test");
        let profile = binary.ancestors().find(|folder| folder.parent() == Some(target)).unwrap();

        // `CACHEDIR.TAG` would not do: cargo writes it only if no script has created the target directory before.
        assert!(profile.join(".cargo-lock").exists(), "{} is no target directory", target.display());
    }

    #[test]
    fn a_copied_binary_has_no_target_directory() {
        assert_eq!(target_directory(Path::new("/opt/a/b/c/out/suite")), None);
        assert_eq!(target_directory(Path::new("/p/target/debug/examples/kv")), Some(Path::new("/p/target")));
    }
}
