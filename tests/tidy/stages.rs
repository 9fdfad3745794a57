//! A module of the testbed, of the cluster's harness or of the back end for programs uses only what comes before it in the order of the stages.
//!
//! A use counts for the module that defines the item, whatever re-exports lie between. So a released path may lead to a later stage,
//! but only code outside the package takes it.

use std::collections::{BTreeMap, BTreeSet};

use super::cycles::paths;
use super::{File, files, report};

/// The source folder of a package, and its modules in order.
struct Package {
    folder: &'static str,
    /// The modules of each stage, with the folder that they share. Modules that are joined by `+` may use each other.
    stages: &'static [(&'static str, &'static str)],
}

const TESTBED: Package = Package {
    folder: "sim/src/",
    stages: &[
        ("model", "ordering verdict text file seeds outcome exit scenario schema clients record"),
        ("running", "cost stop progress stall inspect orchestrator system fuzz drill pool"),
        ("analysis", "artifact shrink steer why explain backend replay campaign"),
        ("output", "terminal results promises survival page story"),
        ("adapters", "interface systems"),
        ("frontend", "starter command library variables harness in_test compat prelude"),
    ],
};

const CLUSTER: Package = Package {
    folder: "sim/cluster/",
    stages: &[
        ("", "convert memo scenario"),
        ("", "planning sabotage engine"),
        ("", "truth"),
        ("oracles", "subsystem rule node gossip counters issuance netting promises model set all"),
        ("", "outcome digest drill"),
        ("", "explain report why shrink fuzz"),
        ("", "artifact backend compat"),
    ],
};

const PROGRAMS: Package = Package {
    folder: "sim/host/src/",
    stages: &[
        ("", "abi id_map placeholders platform protocols interleaving tls"),
        ("", "workloads"),
        ("", "container+file+fs+kernel+loader+mm+net+observe+syscall"),
        ("", "stack"),
        ("", "inspect"),
        ("", "programs sim"),
    ],
};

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

fn parse(file: &File) -> Module {
    let mut lines = file.code().map(|(_, line)| line.trim());

    let mut module = Module::default();
    while let Some(line) = lines.next() {
        let declaration = line
            .split_once("use ")
            .filter(|(before, _)| ["", "pub ", "pub(crate) ", "pub(super) "].contains(before))
            // A line of a long string may begin with that word too.
            .filter(|(_, tree)| tree.starts_with(|char: char| char.is_alphabetic() || char == '{'));
        let Some((visibility, start)) = declaration else {
            let words = line.split(|char: char| !char.is_alphanumeric() && !"_:".contains(char));
            module
                .uses
                .extend(words.filter(|word| word.contains("::") && !word.starts_with("clippy::")).map(split));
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

/// The module that a path spells out, if it starts at the root or at a parent.
fn spelled(modules: &BTreeMap<Path, Module>, from: &[String], path: &[String]) -> Option<Path> {
    let mut at = from.to_vec();
    for (position, name) in path.iter().enumerate() {
        let child = [&at[..], std::slice::from_ref(name)].concat();
        match name.as_str() {
            "crate" => at.clear(),
            "super" => drop(at.pop()),
            _ if position == 0 => return None,
            _ if modules.contains_key(&child) => at = child,
            _ => break,
        }
    }
    Some(at)
}

/// The offences in these files, and the number of uses between different modules.
fn check(package: &Package, files: &[File]) -> (Vec<String>, usize) {
    let mut modules = BTreeMap::new();
    for file in files {
        let Some(path) = file.path.strip_prefix(package.folder) else { continue };
        let path = path.trim_end_matches(".rs").split('/').filter(|part| !["mod", "lib"].contains(part));
        modules.insert(path.map(str::to_owned).collect::<Path>(), parse(file));
    }

    let mut order: Vec<Vec<Path>> = Vec::new();
    for (folder, groups) in package.stages {
        let path_of = |name| split(format!("{folder}::{name}").trim_start_matches(':'));
        order.extend(groups.split(' ').map(|group| group.split('+').map(path_of).collect()));
    }
    let rank = |module: &Path| order.iter().position(|group| group.iter().any(|it| module.starts_with(it)));

    let mut offences = Vec::new();
    let mut uses = 0;
    for (from, module) in &modules {
        let name = from.join("::");
        let is_product =
            !from.iter().any(|part| ["tests", "testing", "benches", "examples"].contains(&part.as_str()));
        let is_stage = from.is_empty() || package.stages.iter().any(|(folder, _)| *folder == name);
        if !is_product || name.ends_with("drill::windows") || (is_stage && module.uses.is_empty()) {
            continue;
        }
        let Some(own) = rank(from) else {
            offences.push(format!("{name} is in no stage"));
            continue;
        };

        for path in &module.uses {
            let written = path.join("::");
            let defined = resolve(&modules, from, path).as_ref().and_then(rank);
            uses += usize::from(defined.is_some_and(|used| used != own));

            let is_alias = spelled(&modules, from, path).is_some_and(|spelled| {
                let is_facade = rank(&spelled).is_none() && !spelled.is_empty() && spelled.len() < path.len();
                spelled.is_empty() || (defined.is_some() && !is_facade && rank(&spelled) != defined)
            });
            match defined {
                Some(used) if used > own => {
                    let group: Vec<String> = order[used].iter().map(|module| module.join("::")).collect();
                    offences.push(format!("{name} uses {written}, which is in {}", group.join("+")));
                }
                _ if is_alias => offences.push(format!("{name} uses the alias {written}")),
                _ => {}
            }
        }
    }
    (offences, uses)
}

#[test]
fn imports_follow_the_order_of_the_stages() {
    let files = files(&["rs"]);
    for (package, uses_min) in [(TESTBED, 1_000), (CLUSTER, 1_000), (PROGRAMS, 300)] {
        let (offences, uses) = check(&package, &files);

        assert!(uses > uses_min, "only {uses} uses in {}: does the search still work?", package.folder);
        report(
            &offences,
            "Import an item from its own stage. Move it to an earlier stage, or its user to a later one. \
             docs/architecture.md describes the stages.",
        );
    }
}

#[test]
fn a_re_export_hides_no_use() {
    let files = [
        ("lib", "pub use self::frontend::library;\npub use self::running::drill;"),
        ("running/mod", ""),
        ("running/drill", "pub use crate::library::{\n    Inner as Outcome,\n};"),
        ("analysis/why", "use crate::running::drill::{self, Options};\nfn f(_: drill::Outcome) {}"),
        ("analysis/steer", "use crate::drill::Options;"),
        ("frontend/mod", ""),
        ("frontend/library", ""),
        ("stray", ""),
    ];
    let files = files.map(|(path, text)| File { path: format!("sim/src/{path}.rs"), text: text.to_owned() });

    assert_eq!(
        check(&TESTBED, &files).0,
        [
            "analysis::steer uses the alias crate::drill::Options",
            "analysis::why uses drill::Outcome, which is in frontend::library",
            "stray is in no stage"
        ]
    );
}
