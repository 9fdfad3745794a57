//! The README's two commands share one build.

use std::collections::BTreeSet;
use std::process::Command;

use super::{report, root};

/// Every package of a build with its features: `name version [features]`.
fn features(selection: &[&str]) -> BTreeSet<String> {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--offline", "--locked", "--prefix", "none", "--format", "{p} [{f}]"])
        .args(selection)
        .current_dir(root())
        .output()
        .expect("cargo runs");
    assert!(output.status.success(), "cargo tree failed:\n{}", String::from_utf8_lossy(&output.stderr));
    let packages = String::from_utf8_lossy(&output.stdout);
    packages.lines().filter_map(|line| line.split_inclusive(']').next()).map(str::to_owned).collect()
}

#[test]
fn the_tests_compile_nothing_again_that_the_command_compiled() {
    let mut of_command = features(&["--edges", "normal,build", "--no-default-features"]);
    of_command.retain(|package| !package.starts_with("firedrill-cli "));

    let of_tests = features(&["--edges", "normal,build,dev", "--workspace"]);
    assert!(of_command.len() > 50, "only {} packages: did the format change?", of_command.len());
    let offences: Vec<String> = of_command
        .difference(&of_tests)
        .map(|package| {
            let name = package.split_inclusive('[').next().unwrap_or_default();
            let wanted: Vec<_> = of_tests.iter().filter_map(|other| other.strip_prefix(name)).collect();
            format!("{package}, but for the tests [{}", wanted.join(" or ["))
        })
        .collect();
    report(&offences, "Turn the missing features on in .cargo/features/Cargo.toml.");
}
