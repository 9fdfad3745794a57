//! References lead somewhere: scenarios, the sources of oracles, citations of the protocol pages, the README.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use firedrill_drills::engine::EngineKind;
use firedrill_drills::oracles::RULES;
use firedrill_drills::scenario::{LoadOptions, Scenario};

use super::{File, files, is_excepted, report, root};

/// The pages that the code cites, by their headings. The first has the rules that are cited by name.
const PAGES: [&str; 3] = ["src/core/spec/gossip.md", "src/core/spec/issuance.md", "src/core/spec/netting.md"];

fn scenario_files() -> Vec<PathBuf> {
    let scenarios: Vec<_> = files(&["toml"])
        .into_iter()
        .map(|file| file.path)
        .filter(|path| path.starts_with("scenarios/"))
        .filter(|path| !path.split('/').any(|part| part.starts_with('_')))
        .map(PathBuf::from)
        .collect();
    assert!(!scenarios.is_empty(), "there are no scenarios");
    scenarios
}

#[test]
fn every_scenario_tells_its_story_under_a_name_of_its_own() {
    let mut names = BTreeSet::new();
    let mut offences = Vec::new();
    for path in scenario_files() {
        let options = LoadOptions::for_engine(EngineKind::Event);
        let scenario = match Scenario::load(&root().join(&path), options) {
            Ok(scenario) => scenario,
            Err(problems) => {
                offences.push(format!("{}: {problems}", path.display()));
                continue;
            }
        };
        if path.file_stem().is_none_or(|stem| stem != scenario.name.as_str()) {
            offences.push(format!("{}: is named {:?} inside", path.display(), scenario.name));
        }
        if scenario.about.split_whitespace().count() < 5 {
            offences.push(format!("{}: its `about` is no story", path.display()));
        }
        if !names.insert(scenario.name.clone()) {
            offences.push(format!("{}: another scenario is named {:?}", path.display(), scenario.name));
        }
    }
    report(
        &offences,
        "A scenario is found by its name: make it the file's, unique, and tell in `about` what happens and why.",
    );
}

#[test]
fn every_oracle_has_a_file_and_a_source() {
    let oracles: Vec<_> =
        files(&["rs"]).into_iter().filter(|file| file.path.starts_with("sim/cluster/oracles/")).collect();
    let mut offences = Vec::new();
    for file in &oracles {
        let oracles_inside = file.code().filter(|(_, line)| line.contains("impl Oracle for")).count();
        if oracles_inside > 1 {
            offences.push(format!("{}: holds {oracles_inside} oracles", file.path));
        }
    }
    let mut names = BTreeSet::new();
    assert!(!RULES.is_empty(), "there are no oracles");
    for oracle in RULES {
        if oracle.source.trim().is_empty() || oracle.invariant.trim().is_empty() {
            offences.push(format!("{}: lacks its invariant or its source", oracle.name));
        }
        if !names.insert(oracle.name) {
            offences.push(format!("{}: two oracles have this name", oracle.name));
        }
    }
    report(
        &offences,
        "One invariant a file, each with a name of its own, a sentence and the place it comes from.",
    );
}

/// The text of a page, and its headings, which are what may be cited.
fn page(path: &str) -> (String, BTreeSet<String>) {
    let text = fs::read_to_string(root().join(path)).expect("the page is there");
    let headings = text.lines().filter_map(|line| line.strip_prefix("## ").or(line.strip_prefix("### ")));
    let headings = headings.map(str::to_owned).collect();
    (text, headings)
}

/// Citations by number in a text: "decision" or "finding", then a digit. None of them leads anywhere.
fn cited_by_number(text: &str) -> Vec<String> {
    let text = text.to_lowercase();
    let mut cited = Vec::new();
    for word in ["decision", "finding"] {
        for (at, _) in text.match_indices(word) {
            let rest = &text[at + word.len()..];
            let rest = rest.strip_prefix('s').unwrap_or(rest);
            let number = rest.trim_start_matches([' ', '#']);
            let digits = number.bytes().take_while(u8::is_ascii_digit).count();
            if digits > 0 && number.len() < rest.len() {
                cited.push(format!("{word} {}", &number[..digits]));
            }
        }
    }
    cited
}

/// The headings that a line cites: `src/core/spec/gossip.md, Limits; Liveness (why); src/core/spec/netting.md, Store` cites two of
/// the first page.
fn cited_by_heading(line: &str, page: &str) -> Vec<String> {
    let mut cited = Vec::new();
    for tail in line.split(&format!("{page}, ")).skip(1) {
        let list = tail.split(['"', '`']).next().unwrap_or(tail);
        let list = list.split(". ").next().unwrap_or(list).trim_end().trim_end_matches(['.', ',', ';']);
        for item in list.split("; ").take_while(|item| !item.contains(".md")) {
            let name = item.split(" (").next().unwrap_or(item);
            let name = name.split(')').next().unwrap_or(name);
            if !name.is_empty() {
                cited.push(name.to_owned());
            }
        }
    }
    cited
}

/// Names in running prose: `the "refused return" rule`, `the "idle limit" and "tables forget" rules`.
fn cited_in_prose(text: &str, word: &str) -> Vec<String> {
    let mut cited = Vec::new();
    for (at, _) in text.match_indices(&format!("\" {word}")) {
        let mut before = &text[..at];
        while let Some((rest, name)) = before.rsplit_once('"') {
            cited.push(name.to_owned());
            let joint = ["\" and ", "\", "].into_iter().find_map(|joint| rest.strip_suffix(joint));
            let Some(rest) = joint else { break };
            before = rest;
        }
    }
    cited
}

/// A file as running text: what a comment says over several lines is one sentence.
fn running_text(file: &File) -> String {
    let lines = file.text.lines().map(|line| line.trim().trim_start_matches(['/', '!', '#']).trim());
    lines.collect::<Vec<_>>().join(" ")
}

#[test]
fn nothing_is_cited_by_number() {
    let mut offences = Vec::new();
    for file in files(&["rs", "toml", "snap", "md", "json", "yml", "yaml"]) {
        if is_excepted("citations", &file.path) {
            continue;
        }
        let cited = cited_by_number(&running_text(&file));
        offences.extend(cited.iter().map(|cited| format!("{}: {cited}", file.path)));
    }
    report(
        &offences,
        "Rules have names, not numbers. Cite the heading: `src/core/spec/gossip.md, Refused return`, or in \
         running prose: the \"refused return\" rule.",
    );
}

#[test]
fn every_citation_leads_to_a_heading() {
    let headings = PAGES.map(|path| page(path).1);
    let mut offences = Vec::new();
    let mut citations = 0;
    for file in files(&["rs", "toml", "snap", "md"]) {
        if is_excepted("citations", &file.path) {
            continue;
        }
        for (number, line) in file.text.lines().enumerate() {
            for (path, headings) in PAGES.iter().zip(&headings) {
                for cited in cited_by_heading(line, path) {
                    citations += 1;
                    if !headings.contains(&cited) {
                        offences.push(format!("{}:{}: {path} has no {cited:?}", file.path, number + 1));
                    }
                }
            }
        }
        for cited in cited_in_prose(&running_text(&file), "rule") {
            citations += 1;
            if !headings[0].iter().any(|heading| heading.eq_ignore_ascii_case(&cited)) {
                offences.push(format!("{}: {} has no rule {cited:?}", file.path, PAGES[0]));
            }
        }
    }
    assert!(citations > 200, "only {citations} citations: does the search still work?");
    report(
        &offences,
        "Cite headings as they stand, on one line: `src/core/spec/gossip.md, Liveness; Refused return`. In running prose: \
         the \"refused return\" rule.",
    );
}

#[test]
fn the_protocol_names_code_and_drills_that_exist() {
    let text = PAGES.map(|path| page(path).0).concat();
    let drills: Vec<_> = scenario_files();
    let is_drill = |name: &str| {
        let (stem, open) = name.strip_suffix('*').map_or((name, false), |stem| (stem, true));
        drills.iter().filter_map(|path| path.file_stem()?.to_str()).any(|drill| match open {
            true => drill.starts_with(stem),
            false => drill == stem,
        })
    };
    let exists = |path: &str| root().join(path).exists() || root().join("src/core").join(path).exists();
    let quoted = |text: &str| -> Vec<String> {
        text.split('`').skip(1).step_by(2).map(|word| word.replace('\n', " ")).collect()
    };
    let paths = quoted(&text).into_iter().filter(|word| word.ends_with(".rs") || word.ends_with(".toml"));
    let mut gone: Vec<_> = paths.filter(|path| !exists(path)).collect();
    let mut named = 0;
    for tail in text.split("Drill:").skip(1).chain(text.split("Drills:").skip(1)) {
        let list = tail.split(".\n").next().unwrap_or(tail);
        for name in quoted(list.split(". ").next().unwrap_or(list)) {
            named += 1;
            if !is_drill(&name) && !exists(&name) {
                gone.push(name);
            }
        }
    }
    assert!(named > 30, "only {named} drills are named: does the search still work?");
    report(
        &gone,
        "The protocol's description names what is not there: say where the rule stands and shows now.",
    );
}

#[test]
fn the_readme_begins_with_a_drill_and_names_the_tests() {
    let readme = fs::read_to_string(root().join("README.md")).expect("there is a README");
    let first: Vec<&str> = readme.lines().take(30).collect();
    let drill =
        "cargo run --no-default-features -- run scenarios/issuance/failover-drill.toml --engine turmoil";
    for wanted in [drill, "cargo test --workspace"] {
        assert!(first.contains(&wanted), "the first 30 lines of the README lack `{wanted}`");
    }
}

#[test]
fn the_map_of_the_readme_is_the_territory() {
    let readme = fs::read_to_string(root().join("README.md")).expect("there is a README");
    let map = readme.split("\n## Map").nth(1).expect("the README has a section `Map`");
    let map = map.split("\n## ").next().unwrap_or(map);
    let paths: Vec<_> = map.lines().filter_map(|line| line.strip_prefix("| `")?.split('`').next()).collect();
    assert!(paths.len() > 5, "the map has become small: {paths:?}");
    let gone: Vec<_> =
        paths.into_iter().filter(|path| !root().join(path).exists()).map(str::to_owned).collect();
    report(&gone, "The README's map names what is not there.");
}

#[test]
fn the_oldest_rust_is_the_same_wherever_it_is_named() {
    let text = |path: &str| fs::read_to_string(root().join(path)).expect("the file is there");
    let oldest = env!("CARGO_PKG_RUST_VERSION");
    let places = [
        ("README.md", oldest.to_owned()),
        ("CONTRIBUTING.md", oldest.to_owned()),
        ("docs/guides/tutorial.md", oldest.to_owned()),
        ("deploy/Containerfile", format!("rust:{oldest}-")),
        (".github/workflows/ci.yml", format!("rustup toolchain install {oldest} ")),
        (".github/workflows/ci.yml", format!("cargo +{oldest} check --workspace")),
    ];
    let offences: Vec<_> = places
        .iter()
        .filter(|(path, words)| !text(path).contains(words))
        .map(|(path, words)| format!("{path} does not say {words:?}"))
        .collect();
    report(
        &offences,
        "`rust-version` in Cargo.toml is what we promise: say the same here, or change it there.",
    );
}

#[test]
fn both_licences_are_there_and_every_package_names_them() {
    let licence = env!("CARGO_PKG_LICENSE");
    assert_eq!(licence, "MIT OR Apache-2.0");
    for (file, words) in [("LICENSE-MIT", "MIT License"), ("LICENSE-APACHE", "Version 2.0, January 2004")] {
        let text = fs::read_to_string(root().join(file)).expect("a licence is there");
        assert!(text.contains(words), "{file} is no such licence");
    }
    let manifests = files(&["toml"]).into_iter().filter(|file| file.path.ends_with("Cargo.toml"));
    let offences: Vec<_> = manifests
        .filter(|file| {
            !file.text.contains("\nlicense.workspace = true\n") && !is_excepted("inherited keys", &file.path)
        })
        .map(|file| file.path)
        .collect();
    report(&offences, "Take the licence of the workspace: `license.workspace = true`.");
}

#[test]
fn the_embedding_guide_quotes_its_example() {
    let sources = files(&["rs"]).into_iter().filter(|file| file.path.starts_with("examples/service/"));
    let example: String = sources.map(|file| file.text).collect();

    let guide = include_str!("../../docs/cluster/embed.md");
    let blocks = guide.split("```rust,ignore").skip(1).filter_map(|rest| rest.split("```").next());
    let quoted: Vec<&str> =
        blocks.flat_map(str::lines).map(str::trim).filter(|line| !line.starts_with("//")).collect();
    assert!(!quoted.is_empty(), "does the search still work?");

    let stale: Vec<String> =
        quoted.into_iter().filter(|line| !example.contains(line)).map(str::to_owned).collect();
    report(&stale, "These lines of docs/cluster/embed.md are not in examples/service: copy them again.");
}
