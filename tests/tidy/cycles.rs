//! The files of the testbed and of the cluster's harness use each other in no circle.

use std::collections::BTreeSet;

use super::{File, files, report};

/// The file that a path of `use` leads to, from a file of the same package, both as modules: `scenario::read`.
fn used(from: &str, path: &str, modules: &BTreeSet<String>) -> Option<String> {
    let parent =
        |module: &str| module.rsplit_once("::").map_or(String::new(), |(parent, _)| parent.to_owned());
    let (mut at, mut rest) = match path.split_once("::")? {
        ("crate", rest) => (String::new(), rest),
        ("super", rest) => (parent(from), rest),
        ("self", rest) => (from.to_owned(), rest),
        _ => return None,
    };
    while let Some(above) = rest.strip_prefix("super::") {
        (at, rest) = (parent(&at), above);
    }
    // As deep as there are files; what is left names an item.
    for part in rest.split("::") {
        let deeper = if at.is_empty() { part.to_owned() } else { format!("{at}::{part}") };
        if !modules.contains(&deeper) {
            break;
        }
        at = deeper;
    }
    Some(at).filter(|at| at != from)
}

/// Every path that a `use` names: `a::{b, c::{d, e}}` has three.
pub(super) fn paths(tree: &str) -> Vec<String> {
    let (mut found, mut prefixes, mut path) = (Vec::new(), Vec::new(), String::new());
    for char in tree.chars().filter(|char| !char.is_whitespace()).chain([',']) {
        match char {
            '{' => prefixes.push(std::mem::take(&mut path)),
            ',' | '}' => {
                found.extend((!path.is_empty()).then(|| prefixes.concat() + &std::mem::take(&mut path)));
                prefixes.truncate(prefixes.len() - usize::from(char == '}'));
            }
            _ => path.push(char),
        }
    }
    found
}

/// Which module uses which, of these modules of one package. Who passes on what a child has does not use it.
fn uses(modules: &[(String, &File)]) -> Vec<(String, String)> {
    let names: BTreeSet<String> = modules.iter().map(|(name, _)| name.clone()).collect();
    let mut uses = Vec::new();
    for (from, file) in modules {
        let code: String = file.code().map(|(_, line)| format!("\n{line}")).collect();
        let trees = code.split("\nuse ").skip(1).filter_map(|rest| Some(rest.split_once(';')?.0));
        let to = trees.flat_map(paths).filter_map(|path| used(from, &path, &names));
        uses.extend(to.collect::<BTreeSet<_>>().into_iter().map(|to| (from.clone(), to)));
    }
    uses
}

/// The uses that are part of a circle.
fn circles(mut uses: Vec<(String, String)>) -> Vec<String> {
    loop {
        let before = uses.len();
        let (users, used): (BTreeSet<String>, BTreeSet<String>) = uses.iter().cloned().unzip();
        uses.retain(|(from, to)| users.contains(to) && used.contains(from));
        if uses.len() == before {
            return uses.iter().map(|(from, to)| format!("{from} uses {to}")).collect();
        }
    }
}

#[test]
fn files_of_the_testbed_use_each_other_one_way() {
    let all = files(&["rs"]);
    for package in ["sim/src/", "sim/world/src/", "sim/cluster/"] {
        let module = |path: &str| {
            path.strip_suffix("/mod.rs").or(path.strip_suffix(".rs")).map(|path| path.replace('/', "::"))
        };
        let own = all.iter().filter_map(|file| Some((module(file.path.strip_prefix(package)?)?, file)));
        let uses = uses(&own.filter(|(name, _)| name != "lib").collect::<Vec<_>>());
        assert!(uses.len() > 20, "only {} uses in {package}: does the search still work?", uses.len());
        report(&circles(uses), "Move what both need into a file of its own, below them.");
    }
}

#[test]
fn a_circle_is_found_behind_braces_and_line_breaks() {
    let file = |text: &str| File { path: String::new(), text: text.to_owned() };
    let (one, other) =
        (file("use super::{\n    third,\n    other::{A, B},\n};\n"), file("use crate::all::one::C;\n"));
    let all = file("");
    let modules =
        [("all".to_owned(), &all), ("all::one".to_owned(), &one), ("all::other".to_owned(), &other)];
    assert_eq!(circles(uses(&modules)), ["all::one uses all::other", "all::other uses all::one"]);
}
