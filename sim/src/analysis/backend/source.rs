//! The text of a scenario before a back end reads it, and the flags that it is read for.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use crate::model::file::{self, Entry, Files, Problem, Problems, Report, SourceFile, Table, Value, nearest};

/// The values of a back end's own flags, by name. An artifact keeps them.
pub type Settings = BTreeMap<String, serde_json::Value>;

/// A scenario as text.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Source {
    /// What messages call it.
    pub path: PathBuf,
    /// Its text.
    pub text: String,
    /// The path and the text of the artifact that holds it, if one does.
    pub artifact: Option<(String, String)>,
}

impl Source {
    /// Reads a scenario file.
    ///
    /// # Errors
    /// Why it cannot be read.
    pub fn read(path: &Path) -> Result<Self, Report> {
        match file::read(path) {
            Ok(text) => Ok(Self { path: path.to_owned(), text, artifact: None }),
            Err(error) => {
                let help = "a scenario is a TOML file; `firedrill list scenarios` lists those that are here";
                Err(problem(path, file::unreadable(path, &error), help))
            }
        }
    }

    /// Reads a file that it includes.
    ///
    /// # Errors
    /// Why that cannot be read.
    pub fn include(&self, path: &Path) -> io::Result<String> {
        match self.artifact {
            Some(_) => Err(io::Error::other("the scenario of an artifact includes nothing")),
            None => file::read(path),
        }
    }

    /// A problem with the scenario as a whole.
    pub fn problem(&self, message: String, help: &str) -> Report {
        problem(&self.path, message, help)
    }

    /// Its tables, with what it includes; none if it is no TOML.
    pub(crate) fn table(&self) -> Table {
        let mut problems = Problems::default();
        let files = Files::gather(&self.path, self.text.clone(), &|path| self.include(path), &mut problems);
        if problems.is_empty() { files.merge(&files.documents()) } else { Table::default() }
    }
}

fn problem(path: &Path, message: String, help: &str) -> Report {
    let mut problems = Problems::default();
    problems.push(Problem::without_place(message)).help(help);
    let files = [SourceFile { path: path.display().to_string(), text: "".into() }];
    problems.finish::<()>(&files, None).expect_err("there is a problem")
}

/// Whether a scenario names a program to run, for all nodes or for one. A misspelt key counts, and so does a request without a
/// program, so that its own back end says what is wrong.
pub fn names_program(file: &Table) -> bool {
    fn entries(entry: &Entry) -> &[Entry] {
        if let Value::Table(table) = &entry.node.value { &table.entries } else { &[] }
    }
    let of_hosts = file.get("config_for").into_iter().flat_map(entries);
    let mut keys = file.get("config").into_iter().chain(of_hosts).flat_map(entries);
    ["service", "services", "outside", "stack", "compose"].iter().any(|key| file.get(key).is_some())
        || keys.any(|entry| {
            matches!(entry.node.value, Value::Text(_))
                && nearest(&entry.key, ["program", "image", "write", "read", "ready"]).is_some()
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_is_found_under_any_host_and_with_a_typo() {
        let names = |text: &str| names_program(&Table::parse(text).unwrap());
        assert!(names("config.program = './kv'") && names("config.programm = './kv'"));
        assert!(names("config_for.b.program = './kv'") && names("config.write = 'PUT /'"));
        assert!(
            !names("config.cluster.push_interval_ms = 500")
                && !names("config_for.program.cluster.secret = 's'")
        );
    }
}
