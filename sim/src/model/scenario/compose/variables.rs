//! Reads the values of a project's variable files.
//!
//! Compose shows only those that reach a container's settings. A program can also read such a file itself, from a mount or its image.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// Such files are committed, and hold placeholders.
const TEMPLATES: [&str; 4] = ["example", "sample", "template", "dist"];

/// The values of all variable files of the project in a folder: those with a usual name, and those that a Compose file there names.
pub(super) fn values(folder: &Path) -> Vec<String> {
    let folder = Path::new(".").join(folder);
    let chosen = std::env::var("COMPOSE_ENV_FILES").unwrap_or_default();
    let mut files: BTreeSet<PathBuf> = chosen.split(',').map(PathBuf::from).collect();

    for path in fs::read_dir(&folder).into_iter().flatten().flatten().map(|entry| entry.path()) {
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let parts: Vec<&str> = name.split('.').collect();
        if matches!(parts[..], ["", "env", ..] | [_, .., "env"])
            && !parts.iter().any(|part| TEMPLATES.contains(part))
        {
            files.insert(path);
        } else if matches!(parts[..], [.., "yaml" | "yml"]) {
            files.extend(named_files(&read(&path)).into_iter().map(|file| folder.join(file)));
        }
    }

    files.iter().flat_map(|file| parse(&read(file))).collect()
}

fn read(path: &Path) -> String {
    // `.env` may be a Python environment, or a pipe that blocks.
    let bytes = if path.is_file() { fs::read(path).unwrap_or_default() } else { Vec::new() };
    String::from_utf8_lossy(&bytes).into_owned()
}

/// The words below each `env_file` of a Compose file. Most of those that are no path name no file either.
pub(super) fn named_files(yaml: &str) -> Vec<&str> {
    let mut found = Vec::new();
    let mut block = None;
    for line in yaml.lines().filter(|line| !line.trim().is_empty() && !line.trim_start().starts_with('#')) {
        let indent = line.len() - line.trim_start_matches([' ', '-']).len();
        if let Some((_, rest)) = line.split_once("env_file:") {
            block = Some(indent);
            let end = if rest.trim_start().starts_with('[') { ']' } else { ',' };
            found.extend(rest.split(end).next());
        } else if block.is_some_and(|block| indent > block) {
            found.push(line);
        } else {
            block = None;
        }
    }

    let words = found.into_iter().flat_map(|text| text.split([' ', ',', '[', '{', '}', '"', '\'']));
    words.filter(|word| !word.is_empty()).collect()
}

/// The values of a file in Compose's syntax: `NAME=value` or `NAME: value`, perhaps quoted over several lines.
fn parse(mut text: &str) -> Vec<String> {
    let mut values = Vec::new();
    while !text.is_empty() {
        let (line, mut rest) = text.split_once('\n').unwrap_or((text, ""));
        let is_comment = line.trim_start_matches(['\u{feff}', ' ', '\t']).starts_with('#');
        if !is_comment && let Some(separator) = line.find(['=', ':']) {
            if let Some((value, after)) = quoted(text[separator + 1..].trim_start_matches([' ', '\t'])) {
                values.push(value);
                rest = after;
            } else {
                values.extend(line[separator + 1..].split(" #").next().map(|value| value.trim().to_owned()));
            }
        } else if !is_comment && line.trim().contains(|char: char| !char.is_alphanumeric() && char != '_') {
            // It is no name, so it is probably the rest of a value.
            values.push(line.trim().to_owned());
        }
        text = rest;
    }
    values
}

/// The content of the quotation at the start of a text, and what follows it.
fn quoted(text: &str) -> Option<(String, &str)> {
    let mut chars = text.chars();
    let quote = chars.next().filter(|first| ['"', '\''].contains(first))?;

    let mut value = String::new();
    loop {
        match chars.next()? {
            end if end == quote => return Some((value, chars.as_str())),
            '\\' => match (quote, chars.next()?) {
                ('"', 'n') => value.push('\n'),
                ('"', escaped @ ('"' | '\\' | '$')) | ('\'', escaped @ '\'') => value.push(escaped),
                (_, other) => value.extend(['\\', other]),
            },
            other => value.push(other),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn every_spelling_of_a_value_is_read() {
        let file = "\u{feff}# A=no\r\nexport A=one # note\r\nB = 'tw#o'\nC: three\nD=\"fo\\\"ur\nfive\" # E=no\nF\nG=a=b";

        assert_eq!(parse(file), ["one", "tw#o", "three", "fo\"ur\nfive", "a=b"]);
    }

    #[test]
    fn every_spelling_of_env_file_is_found() {
        let yaml = "a: { env_file: one, image: no }\nb:\n  env_file:\n  - two\n  - path: 'three'\n  image: no\n  env_file: [four, five]";

        assert_eq!(named_files(yaml), ["one", "-", "two", "-", "path:", "three", "four", "five"]);
    }

    proptest! {
        #[test]
        fn any_text_can_be_read(text in "(env_file:|[aß=:#'\"\\\\ \n\\[-]){0,40}") {
            prop_assert!(parse(&text).concat().len() <= text.len());
            prop_assert!(named_files(&text).iter().all(|word| !word.contains('\n')));
        }
    }
}
