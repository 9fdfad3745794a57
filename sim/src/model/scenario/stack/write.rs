//! A stack in a file that is written: as a copy, or by the name of its own file.

use crate::model::file::{OF_A_DRILL, Page, SourceFile, Table, Value, Written, bare};

pub(in crate::model::scenario) fn write_sections(sections: &Table, page: &mut Page) {
    let mut write = |header: String, keys: &Value| {
        let Value::Table(keys) = keys else { return };
        page.section(&header);
        keys.entries.iter().for_each(|entry| page.entry(&bare(&entry.key), &Written::of(&entry.node.value)));
    };
    for section in &sections.entries {
        let (key, value) = (&section.key, &section.node.value);
        if let Value::List(tables) = value {
            tables.iter().for_each(|table| write(format!("[[{key}]]"), &table.value));
        } else if let (Value::Table(named), false) =
            (value, ["driver", "compose", "visit", "jobs"].contains(&&**key))
        {
            named
                .entries
                .iter()
                .for_each(|one| write(format!("[{key}.{}]", bare(&one.key)), &one.node.value));
        } else {
            write(format!("[{key}]"), value);
        }
    }
}

/// The first of a scenario's files that says more than a finding does. None for the scenario of an artifact.
pub(in crate::model::scenario) fn source(files: &[SourceFile]) -> Option<&str> {
    let is_of_a_finding =
        |key: &str| OF_A_DRILL.contains(&key) || ["name", "about", "time_limit", "stack"].contains(&key);
    let says_more = |file: &&SourceFile| {
        Table::parse(&file.text).is_ok_and(|top| top.entries.iter().any(|entry| !is_of_a_finding(&entry.key)))
    };
    files.iter().find(says_more).map(|file| &*file.path).filter(|path| path.ends_with(".toml"))
}
