//! `init --compose`: a drill that refers to a Compose file.

use std::io::{self, Write};

use serde_json::{Map, Value};

use crate::backend::{Starter, Template};
use crate::exit::Exit;
use crate::file::bare;
use crate::scenario::compose::{Choices, Obstacle, Project, Translation, translate};
use crate::terminal::style::{BAD, paint};

pub(super) const DRILL: &str = "stack.toml";

/// Official images that hold a language runtime and no server, so the code that runs in them comes from the project.
const RUNTIME_IMAGES: &[&str] = &[
    "amazoncorretto",
    "aspnet",
    "bun",
    "deno",
    "eclipse-temurin",
    "elixir",
    "erlang",
    "golang",
    "gradle",
    "maven",
    "node",
    "openjdk",
    "perl",
    "php",
    "pypy",
    "python",
    "ruby",
    "rust",
];

pub(super) fn starter(file: &str) -> Result<(Starter, Translation), String> {
    let project = Project::load(file)?;
    let translation = translate(&project, &Choices::default());

    let servers: Vec<_> = translation
        .services
        .iter()
        .filter(|(_, keys)| !keys.contains_key("ends"))
        .map(|(name, _)| name)
        .collect();
    let dependencies = dependencies(&project, &translation, &servers);

    let marks: String = dependencies
        .iter()
        .map(|name| format!("[service.{}]\ndependency = true\n# failover = true\n\n", bare(name)))
        .collect();
    let victim = dependencies.first().or(servers.first()).copied().map_or("any", String::as_str);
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
                 Services that look like third-party servers have `dependency = true`, and are restarted after any exit.\n\
                 Remove that line from those that run your own code.\n\
                 No data is checked until you fill in the client and the check. Until then, drills find only crashes and services that stay down.",
    };
    Ok((starter, translation))
}

/// The servers that do not run the project's own code. A dependency is restarted after a crash, so a wrong mark hides bugs.
fn dependencies<'a>(project: &Project, translation: &Translation, servers: &[&'a String]) -> Vec<&'a String> {
    // A worker often names the image that another service builds.
    let image = |name: &str| &translation.services[name]["image"];
    let built: Vec<_> = project
        .services()
        .filter(|(_, service)| !service["build"].is_null())
        .map(|(name, _)| image(name))
        .collect();
    let is_own = |name: &str| {
        built.contains(&image(name))
            || image(name).as_str().is_some_and(is_runtime_image)
            || runs_mounted_code(&translation.services[name])
    };

    let mut dependencies = servers.to_vec();
    dependencies.retain(|name| !is_own(name));

    // Nothing would be under test, so the application must be among the prebuilt images. Only the bottom of the stack is marked.
    if dependencies.len() == servers.len() {
        let edges: Vec<_> = project
            .services()
            .flat_map(|(user, service)| {
                let used = service["depends_on"].as_object().into_iter().flat_map(Map::keys);
                used.map(move |used| (user.to_owned(), used))
            })
            .collect();
        dependencies.retain(|name| {
            edges.iter().any(|(_, used)| used == name) && edges.iter().all(|(user, _)| user != *name)
        });
    }
    dependencies
}

fn is_runtime_image(reference: &str) -> bool {
    let tagged = reference.rsplit('/').next().unwrap_or_default();
    let name = tagged.split([':', '@']).next().unwrap_or_default();
    RUNTIME_IMAGES.contains(&name)
}

/// Whether a service's command or working directory is inside a bind mount.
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
