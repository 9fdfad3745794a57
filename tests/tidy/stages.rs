//! A module of the testbed uses only what comes before it in the order of the stages.
//!
//! A use counts for the module that defines the item, whatever re-exports lie between. So a released path may lead to a later stage,
//! as long as no earlier one takes it.

use std::collections::{BTreeMap, BTreeSet};

use super::cycles::paths;
use super::{File, files, report};

/// The folders of `sim/src`, each with its modules.
const STAGES: [(&str, &str); 6] = [
    ("model", "ordering verdict text file seeds outcome exit scenario schema clients record"),
    ("running", "cost stop progress stall inspect orchestrator system fuzz drill pool"),
    ("analysis", "artifact shrink steer why explain backend replay campaign"),
    ("output", "terminal results survival page story"),
    ("adapters", "interface systems"),
    ("frontend", "starter command library variables harness in_test compat"),
];

type Path = Vec<String>;

#[derive(Default)]
struct Module {
    /// The paths of all its `use` declarations, by the names that they bind.
    imports: BTreeMap<String, Path>,
    /// The paths that its own code takes.
    uses: BTreeSet<Path>,
}

fn split(path: &str) -> Path {
    path.trim_end_matches("::self").split("::").map(str::to_owned).collect()
}

fn parse(text: &str) -> Module {
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    let mut lines = code.lines().map(str::trim).filter(|line| !line.starts_with("//"));

    let mut module = Module::default();
    while let Some(line) = lines.next() {
        let declaration = line
            .split_once("use ")
            .filter(|(before, _)| ["", "pub ", "pub(crate) ", "pub(super) "].contains(before));
        let Some((visibility, start)) = declaration else {
            let words = line.split(|char: char| !char.is_alphanumeric() && !"_:".contains(char));
            module.uses.extend(words.filter(|word| word.contains("::")).map(split));
            continue;
        };

        let mut tree = start.to_owned();
        while !tree.ends_with(';') {
            tree.push_str(lines.next().expect("a declaration has an end"));
        }
        for import in paths(&tree.trim_end_matches(';').replace(" as ", "=")) {
            let (path, alias) = import.split_once('=').unzip();
            let path = split(path.unwrap_or(&import));
            module.uses.extend(visibility.is_empty().then(|| path.clone()));
            module.imports.insert(alias.unwrap_or(&path[path.len() - 1]).to_owned(), path);
        }
    }
    module
}

/// The module that defines what a path names. `None` for an item of another crate.
fn resolve(modules: &BTreeMap<Path, Module>, from: &[String], path: &[String]) -> Option<Path> {
    let mut at = from.to_vec();
    for (position, name) in path.iter().enumerate() {
        let child = [&at[..], std::slice::from_ref(name)].concat();
        let import =
            modules.get(&at).and_then(|module| module.imports.get(name)).filter(|import| import[0] != *name);
        match (name.as_str(), import) {
            ("crate", _) => at.clear(),
            ("super", _) => drop(at.pop()),
            ("self", _) => {}
            _ if modules.contains_key(&child) => at = child,
            (_, Some(import)) => return resolve(modules, &at, &[import, &path[position + 1..]].concat()),
            (_, None) => return (position > 0).then_some(at),
        }
    }
    Some(at)
}

/// The offences in these files, and the number of uses between different modules.
fn check(files: &[File]) -> (Vec<String>, usize) {
    let mut modules = BTreeMap::new();
    for file in files {
        let Some(path) = file.path.strip_prefix("sim/src/") else { continue };
        let path = path.trim_end_matches(".rs").split('/').filter(|part| !["mod", "lib"].contains(part));
        modules.insert(path.map(str::to_owned).collect::<Path>(), parse(&file.text));
    }

    let order = STAGES
        .iter()
        .flat_map(|(stage, names)| names.split(' ').map(move |name| split(&format!("{stage}::{name}"))));
    let order: Vec<Path> = order.collect();
    let rank = |module: &Path| order.iter().position(|listed| module.starts_with(listed));

    let mut offences = Vec::new();
    let mut uses = 0;
    for (from, module) in &modules {
        let name = from.join("::");
        let is_test = name.contains("::tests") || name.ends_with("drill::windows");
        if is_test || from.is_empty() || STAGES.iter().any(|(stage, _)| *stage == name) {
            continue;
        }
        let Some(own) = rank(from) else {
            offences.push(format!("{name} is in no stage"));
            continue;
        };

        for path in &module.uses {
            let Some(used) = resolve(&modules, from, path).as_ref().and_then(rank) else { continue };
            uses += usize::from(used != own);
            if used > own {
                offences.push(format!(
                    "{name} uses {}, which is in {}",
                    path.join("::"),
                    order[used].join("::")
                ));
            }
        }
    }
    (offences, uses)
}

#[test]
fn imports_follow_the_order_of_the_stages() {
    let (offences, uses) = check(&files(&["rs"]));

    assert!(uses > 1_000, "only {uses} uses: does the search still work?");
    report(
        &offences,
        "Move the item to an earlier stage, or its user to a later one. docs/architecture.md describes the stages.",
    );
}

#[test]
fn a_re_export_hides_no_use() {
    let files = [
        ("lib", "pub use self::running::drill;\nuse self::frontend::library;"),
        ("running/mod", ""),
        ("running/drill", "pub use crate::library::{\n    Inner as Outcome,\n};"),
        ("analysis/why", "use crate::drill::{self, Options};\nfn f(_: drill::Outcome) {}"),
        ("frontend/mod", ""),
        ("frontend/library", ""),
        ("stray", ""),
    ];
    let files = files.map(|(path, text)| File { path: format!("sim/src/{path}.rs"), text: text.to_owned() });

    assert_eq!(
        check(&files).0,
        ["analysis::why uses drill::Outcome, which is in frontend::library", "stray is in no stage"]
    );
}
