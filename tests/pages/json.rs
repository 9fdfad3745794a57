//! `docs/reference/json.md`, generated from what the command prints for a failing drill of each back end.
//!
//! Names and types are those of the output. A field that `json.txt` does not describe fails the test, as does a description of a
//! field that is gone. A section of that file whose heading begins with `###` describes nested or optional fields, which the samples
//! may lack, so it is only copied.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use serde_json::Value;

use super::commands::printed;

const HEAD: &str = "\
# JSON

<!-- Generated from tests/pages/json.txt: UPDATE_DOCS=1 cargo test --test suite the_reference_of -- --include-ignored -->

With `--format json`, a command prints one object per line. Times are simulated microseconds since the start of the drill, except
for `real_us`. A field that does not apply is `null` or absent. Later releases add fields, so ignore those that you do not know. Former
spellings of fields are still printed, but not listed here. A file that cannot be run gives `path`, `verdict`, `exit_code` and `problems`.
";

/// The description of a field that is only printed for scripts written against a release.
const FORMER: &str = "former";

/// The documents of each command, for the cluster and for a program.
fn documents() -> BTreeMap<&'static str, Vec<Value>> {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("pages-json");
    let _absent = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).unwrap();
    let mut documents: BTreeMap<_, Vec<Value>> = BTreeMap::new();
    for (name, top) in [("cluster", ""), ("program", "config.program = '/bin/sleep 1000'\n")] {
        let path = |name: &str| folder.join(name).display().to_string();
        let (file, found, corpus) =
            (path(&format!("{name}.toml")), path(name), path(&format!("{name}-corpus")));
        let drill = "about = '-'\ntime_limit = '5s'\nnodes.count = 2\n[[step]]\nat = '2s'\nrestart = 'a'\n\
                     [[expect]]\nfrom = '1s'\nnever = { event = { boots = 'a' } }\nin_fuzz = 'every'\n";
        fs::write(&file, format!("name = '{name}'\n{top}{drill}")).unwrap();
        let mut call = |command: &'static str, arguments: &[&str]| {
            let document: Value =
                serde_json::from_str(&printed(&[&[command, "--format", "json"], arguments].concat()))
                    .unwrap();
            documents.entry(command).or_default().push(document.clone());
            document
        };
        call("run", &[&file, "--twice"]);
        call("explain", &[&file]);
        call("why", &[&file, "--moments", "2", "--futures", "20"]);
        let report = call(
            "fuzz",
            &[&file, "--faults=kill", "--seeds", "0..20", "--keep", &found, "--corpus", &corpus],
        );
        call(
            "replay",
            &[&format!("{found}/{}.json", report["failures"][0]["found"]["name"].as_str().unwrap())],
        );
    }
    documents
}

fn kind(value: &Value) -> Option<&'static str> {
    match value {
        Value::Null => None,
        Value::Bool(_) => Some("boolean"),
        Value::Number(_) => Some("number"),
        Value::String(_) => Some("string"),
        Value::Array(_) => Some("array"),
        Value::Object(_) => Some("object"),
    }
}

fn type_of(command: &str, name: &str, documents: &[Value]) -> String {
    let seen: BTreeSet<_> = documents.iter().filter_map(|document| kind(&document[name])).collect();
    if !seen.is_empty() {
        return Vec::from_iter(seen).join(" or ");
    }

    // These are null in every sample.
    let declared = match (command, name) {
        (_, "tick_ms" | "parted_us") | ("run", "first_different_event") => "number",
        (_, "sabotage" | "renew" | "change" | "note" | "refused") => "string",
        (_, "first_different_nodes" | "runs") => "array",
        (_, "violation" | "rule" | "first_different_fault" | "first_different_event") => "object",
        _ => panic!("declare the type of `{name}` in `{command}` here"),
    };
    declared.to_owned()
}

#[tier::ci]
#[test]
fn the_reference_of_json_has_every_field_that_is_printed() {
    let (documents, mut page) = (documents(), HEAD.to_owned());
    let fields = |command: &str| -> BTreeSet<&str> {
        documents[command].iter().flat_map(|it| it.as_object().unwrap().keys().map(String::as_str)).collect()
    };
    for section in include_str!("json.txt").split("\n\n") {
        let mut lines = section.lines().map(|line| line.split_once(": ").unwrap());
        let (command, about) = lines.next().unwrap();
        if command.starts_with("###") {
            page += &format!("\n{command}\n\n{about}\n\n| field | meaning |\n|---|---|\n");
            for (names, doc) in lines {
                page += &format!("| `{}` | {doc} |\n", names.replace(' ', "`, `"));
            }
            continue;
        }

        page += &format!("\n## `{command}`\n\n{about}\n\n| field | type | meaning |\n|---|---|---|\n");
        let mut described = if command == "explain" { fields("run") } else { BTreeSet::new() };
        described.remove("real_us");
        for (names, doc) in lines {
            described.extend(names.split(' '));
            if doc != FORMER {
                let mut types: Vec<_> =
                    names.split(' ').map(|name| type_of(command, name, &documents[command])).collect();
                if types.iter().all(|other| *other == types[0]) {
                    types.truncate(1);
                }
                page += &format!("| `{}` | {} | {doc} |\n", names.replace(' ', "`, `"), types.join(", "));
            }
        }
        assert_eq!(fields(command), described, "describe the fields of `{command}` in tests/pages/json.txt");
    }
    super::reference::compare("docs/reference/json.md", &page);
}
