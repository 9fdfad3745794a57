//! Every test runs somewhere. The attributes of `.cargo/tier` ensure that, so these rules are about the tests that do without them.

use std::fs;

use super::{files, report, root};

/// Files with a plain `ignore` attribute, each with the text in `.ci/nightly` that runs those tests. None means that another test does.
const IGNORED: &[(&str, Option<&str>)] = &[
    ("sim/examples/registers/mod.rs", Some("selected ::planted_ ")),
    ("sim/examples/shop/on_sim.rs", Some("selected shop::a_retry ")),
    ("sim/examples/shop/on_turmoil.rs", Some("selected shop::a_retry ")),
    ("sim/host/src/fs/journal/tests/real_ext4.rs", Some("selected real_ext4 ")),
    ("sim/src/model/clients/tests/etcd.rs", Some("selected public_histories ")),
    ("sim/examples/raft/kills.rs", Some("--test kills -- --ignored")),
    ("sim/host/tests/proof.rs", None),
    ("sim/tests/command.rs", None),
];
/// It ignores the tests of users, on systems other than Linux.
const PRODUCT: &str = "sim/turmoil/src/no_isolation.rs";

fn script(name: &str) -> String {
    fs::read_to_string(root().join(".ci").join(name)).expect("the script can be read")
}

#[test]
fn an_ignored_test_runs_somewhere() {
    let nightly = script("nightly");

    let mut offences = Vec::new();
    for file in files(&["rs"]) {
        let has_ignore = file.text.lines().any(|line| line.trim_start().starts_with("#[ignore"));
        let listed = IGNORED.iter().find(|(path, _)| *path == file.path);
        let is_run = listed.is_some_and(|(_, text)| text.is_none_or(|text| nightly.contains(text)));
        if has_ignore && !is_run && file.path != PRODUCT {
            offences.push(file.path);
        }
    }
    report(
        &offences,
        "Nothing runs these tests: write #[tier::ci] or #[tier::nightly] in place of the `ignore`.",
    );
}

/// A library or a command without unit tests has `test = false`, which saves building an empty binary.
#[test]
fn a_target_that_cargo_does_not_test_has_no_tests() {
    let sources = files(&["rs"]);

    let mut checked = 0;
    let mut offences = Vec::new();
    for file in files(&["toml"]).iter().filter(|file| file.path.ends_with("Cargo.toml")) {
        let manifest: toml::Table = file.text.parse().expect("a manifest is TOML");
        let package = file.path.trim_end_matches("Cargo.toml");
        let is_untested = |target: &&toml::Value| target.get("test") == Some(&false.into());

        let commands = manifest.get("bin").and_then(toml::Value::as_array).into_iter().flatten();
        let path_of = |command: &toml::Value| {
            let path = command.get("path").and_then(toml::Value::as_str);
            format!("{package}{}", path.unwrap_or("src/main.rs"))
        };
        let commands: Vec<String> = commands.filter(is_untested).map(path_of).collect();

        let has_untested_library = manifest.get("lib").filter(is_untested).is_some();
        let is_in_library = |path: &str| {
            let inside = path.strip_prefix(package).filter(|_| has_untested_library);
            inside.is_some_and(|path| !path.starts_with("tests/") && !path.starts_with("examples/"))
        };

        for source in
            sources.iter().filter(|source| commands.contains(&source.path) || is_in_library(&source.path))
        {
            checked += 1;
            if source.text.lines().any(|line| ["#[test]", "#[cfg(test)]"].contains(&line.trim())) {
                offences.push(source.path.clone());
            }
        }
    }

    assert!(checked > 0, "no library or command has `test = false`: does the search still work?");
    report(&offences, "Nothing runs these tests: remove `test = false` from their target in Cargo.toml.");
}

#[test]
fn a_test_binary_that_cargo_leaves_out_runs_somewhere() {
    let scripts = script("run") + &script("nightly");
    let is_run = |name: &str| {
        let mut commands = scripts.lines().filter(|line| !line.contains("clippy"));
        commands.any(|line| line.contains(&format!("--test {name}")))
    };

    let mut left_out = Vec::new();
    for file in files(&["toml"]).iter().filter(|file| file.path.ends_with("Cargo.toml")) {
        let manifest: toml::Table = file.text.parse().expect("a manifest is TOML");
        let targets = manifest.get("test").and_then(toml::Value::as_array).into_iter().flatten();
        for target in targets.filter(|target| target.get("test") == Some(&false.into())) {
            left_out.push(target["name"].as_str().expect("a target has a name").to_owned());
        }
    }
    assert!(!left_out.is_empty(), "no target has `test = false`: does the search still work?");

    left_out.retain(|name| !is_run(name));
    report(&left_out, "Nothing runs these test binaries: name them in .ci/run or .ci/nightly.");
}
