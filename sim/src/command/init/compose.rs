//! `init --compose`: a drill that refers to a Compose file.

use std::io::{self, Write};

use serde_json::{Map, Value};

use crate::backend::{Starter, Template};
use crate::exit::Exit;
use crate::file::bare;
use crate::scenario::compose::{Choices, Obstacle, Project, Translation, translate};
use crate::terminal::style::{BAD, paint};

pub(super) const DRILL: &str = "stack.toml";

pub(super) fn starter(file: &str) -> Result<(Starter, Translation), String> {
    let project = Project::load(file)?;
    let translation = translate(&project, &Choices::default());

    // A worker often names the image that another service builds.
    let image = |name: &str| &translation.services[name]["image"];
    let built: Vec<_> = project
        .services()
        .filter(|(_, service)| !service["build"].is_null())
        .map(|(name, _)| image(name))
        .collect();
    let servers =
        translation.services.iter().filter(|(_, keys)| !keys.contains_key("ends")).map(|(name, _)| name);
    let is_own = |name: &str| built.contains(&image(name)) || runs_mounted_code(&translation.services[name]);
    let dependencies: Vec<_> = servers.clone().filter(|name| !is_own(name)).collect();

    let marks: String =
        dependencies.iter().map(|name| format!("[service.{}]\ndependency = true\n\n", bare(name))).collect();
    let victim = dependencies.first().copied().or(servers.clone().next()).map_or("any", String::as_str);
    let quoted = |text: &str| toml::Value::String(text.to_owned()).to_string();
    let text =
        format!(include_str!("compose.txt"), file = quoted(file), marks = marks, victim = quoted(victim));

    let starter = Starter {
        templates: vec![Template::new(
            DRILL,
            "a drill of your services, with a client and a check to fill in",
            text,
        )],
        next: &[
            ("run DRILL", "brings the stack up, and cuts the power of one service"),
            ("fuzz DRILL", "random drills of it"),
        ],
        program: None,
        advice: "Run `docker compose pull` and `docker compose build` first, also in the workflow: firedrill only reads images.\n\
                 Services that the project does not build have `dependency = true`, and are restarted after any exit.\n\
                 Remove that line from those that run your own code.\n\
                 No data is checked until you fill in the client and the check. Until then, drills find only crashes and services that stay down.",
    };
    Ok((starter, translation))
}

/// Whether a service starts from a bind-mounted directory, as an application on the stock image of its language does. As a dependency
/// it would be restarted, which hides its crashes.
fn runs_mounted_code(keys: &Map<String, Value>) -> bool {
    let text = |key: &str| keys.get(key).and_then(Value::as_str).unwrap_or_default();
    let start = format!("{}/ {} {}", text("working_dir"), text("entrypoint"), text("program"));

    let mut targets = keys.get("mounts").and_then(Value::as_object).into_iter().flat_map(Map::keys);
    targets.any(|target| start.split([' ', '\'', '"']).any(|word| word.starts_with(&format!("{target}/"))))
}

/// Says what the drill does without, and what keeps it from running.
pub(super) fn report(translation: &Translation, out: &mut dyn Write) -> io::Result<Exit> {
    if !translation.harmless.is_empty() {
        let keys = Vec::from_iter(translation.harmless.iter().map(String::as_str)).join(", ");
        writeln!(out, "\nThese keys of the Compose file have no effect in a drill: {keys}.")?;
    }
    for warning in &translation.composed.warnings {
        writeln!(out, "Note: {warning}.")?;
    }
    if translation.obstacles.is_empty() {
        return Ok(Exit::Pass);
    }

    writeln!(out, "\n{}", paint(BAD, format!("{DRILL} does not run until you settle this:")))?;
    for Obstacle { what, help } in &translation.obstacles {
        writeln!(out, "  {what}\n      {help}")?;
    }
    Ok(Exit::Invalid)
}
