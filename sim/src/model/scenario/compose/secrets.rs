//! Finds the values that Compose took from `.env`, an `env_file` or the shell.
//!
//! Compose does not say which those are. They are the ones that its output has and the Compose file lacks.

use std::collections::BTreeSet;
use std::path::Path;

use super::project::{Origin, Project, fields, items, text};

/// Shorter values are ports, flags and counts. Hiding them would garble every log.
const CHARS_MIN: usize = 6;

pub(super) fn find(project: &Project) -> Vec<String> {
    let mut variables = project.variables.clone();
    variables.extend(named_like_secrets(project));

    let mut values = variables.clone();
    for (_, service) in project.services() {
        values.extend(fields(&service["environment"]).map(|(_, value)| text(value).to_owned()));
        for words in [&service["command"], &service["entrypoint"], &service["healthcheck"]["test"]] {
            values.extend(items(words).iter().map(|word| text(word).to_owned()));
        }
    }
    values.extend(fields(&project.json["configs"]).map(|(_, config)| text(&config["content"]).to_owned()));

    let is_private = |part: &&str| match &project.origin {
        Origin::Resolved { public } => {
            !public.contains(part) && !public.contains(&part.replace('$', "$$")) && *part != "CMD-SHELL"
        }
        Origin::Saved => {
            variables.iter().any(|value| value.contains(part))
                && project.services().all(|(name, _)| name != *part)
        }
    };
    let mut secrets: BTreeSet<String> = parts(&values).filter(is_private).map(str::to_owned).collect();

    for (_, secret) in fields(&project.json["secrets"]) {
        let content = std::fs::read_to_string(text(&secret["file"]))
            .ok()
            .or_else(|| project.variable(secret["environment"].as_str()?));
        secrets.extend(content.iter().flat_map(|content| content.lines()).map(str::to_owned));
    }

    secrets.into_iter().filter(|secret| secret.trim().len() >= CHARS_MIN).collect()
}

/// The secrets of a project without Compose, whose programs read the variable files of the working directory themselves.
/// `public` is the text of the drill.
pub(super) fn of_working_directory(public: &str) -> Vec<String> {
    let values = super::variables::values(Path::new(""));
    let is_private = |part: &&str| part.trim().len() >= CHARS_MIN && !public.contains(part);
    parts(&values).filter(is_private).map(str::to_owned).collect()
}

/// The lines of these values and their words, because a password may be a part of a URL or of a script.
fn parts(values: &[String]) -> impl Iterator<Item = &str> {
    let is_separator = |char: char| char.is_whitespace() || ":/@=&?;,'\"".contains(char);
    let lines = values.iter().flat_map(|value| value.lines());
    lines.clone().chain(lines.flat_map(move |line| line.split(is_separator)))
}

/// Saved output does not say which variable files it came from, and those may be elsewhere.
fn named_like_secrets(project: &Project) -> impl Iterator<Item = String> {
    let variables = project.services().flat_map(|(_, service)| fields(&service["environment"]));
    let is_secret =
        |name: &str| ["PASS", "SECRET", "TOKEN", "KEY"].iter().any(|word| name.to_uppercase().contains(word));
    variables.filter(move |(name, _)| is_secret(name)).map(|(_, value)| text(value).to_owned())
}
