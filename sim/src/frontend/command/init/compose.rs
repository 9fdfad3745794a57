//! `init --compose`: a drill that refers to a Compose file, and the steps that get its images in CI.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::Path;
use std::rc::Rc;

use super::super::shell::quoted;
use super::compose_roles::{Role, guess};
use super::web::Workload;
use crate::adapters::interface::{Starter, Template};
use crate::frontend::command::cli::InitArgs;
use crate::model::exit::Exit;
use crate::model::file::bare;
use crate::model::scenario::compose::{Choices, Obstacle, Project, Translation, translate};
use crate::output::terminal::style::{BAD, paint};

pub(super) const DRILL: &str = "stack.toml";

/// What `init` has made of a Compose file.
pub(super) struct Plan {
    file: String,
    project: Rc<Project>,
    translation: Translation,
    roles: BTreeMap<String, Role>,
}

impl Plan {
    pub(super) fn new(file: &str) -> Result<Self, String> {
        let project = Project::load(file)?;
        let translation = translate(&project, &Choices::default());
        let roles = guess(&project, &translation);

        Ok(Self { file: file.to_owned(), project, translation, roles })
    }

    fn named(&self, wanted: &[Role]) -> Vec<&str> {
        self.roles.iter().filter(|(_, role)| wanted.contains(role)).map(|(name, _)| name.as_str()).collect()
    }

    /// The service under test that most likely takes the requests of users, and its port.
    fn entrance(&self, port: Option<u16>) -> Result<(&str, u16), String> {
        let ports = |name: &str| {
            let exposed = self.translation.services.get(name).and_then(|keys| keys.get("expose")?.as_array());
            exposed
                .into_iter()
                .flatten()
                .filter_map(|port| u16::try_from(port.as_u64()?).ok())
                .collect::<Vec<_>>()
        };
        let tested = self.named(&[Role::UnderTest]);

        let with_port = tested.iter().find_map(|name| {
            Some((*name, ports(name).into_iter().find(|own| port.is_none_or(|port| port == *own))?))
        });
        with_port.or(tested.first().copied().zip(port)).ok_or_else(|| {
            format!("no service under test in {} has `ports` or `expose`; name the port of your web service with --port", self.file)
        })
    }

    pub(super) fn starter(&self, args: &InitArgs) -> Result<Starter, String> {
        let workload = Workload::of(args);
        let entrance = workload.map(|_| self.entrance(args.port)).transpose()?;

        let mut marks = String::new();
        for (name, role) in &self.roles {
            let keys = match role {
                Role::Dependency => "dependency = true\n# failover = true",
                Role::Tool => "dependency = true\nfaults = []",
                Role::OneShot => "ends = true\nfaults = []",
                Role::UnderTest | Role::DeclaredOneShot => continue,
            };
            marks += &format!("[service.{}]\n{keys}\n\n", bare(name));
        }

        // A service with an obstacle may well be omitted.
        let mut victims = [self.named(&[Role::Dependency]), self.named(&[Role::UnderTest])].concat();
        victims.retain(|name| self.translation.obstacles.iter().all(|obstacle| obstacle.service != *name));

        let text = format!(
            include_str!("compose.txt"),
            file = toml::Value::from(self.file.as_str()),
            tools = toml::Value::from(self.named(&[Role::Tool])),
            marks = marks,
            workload = match workload.zip(entrance) {
                Some((workload, (service, port))) => workload.sections(service, port),
                None => format!(
                    include_str!("compose-client.txt"),
                    client = if self.roles.contains_key("tester") { "drill-tester" } else { "tester" },
                ),
            },
            victim = toml::Value::from(victims.first().copied().unwrap_or("any")),
        );

        if let Some((workload, (service, port))) = workload.zip(entrance) {
            let mut templates =
                vec![Template::new(DRILL, "a drill of your services, with its workload", text)];
            templates.extend(workload.script(service, port));

            let advice =
                "Run `docker compose build` and `docker compose pull` first: firedrill only reads images.";
            return Ok(Starter { templates, next: workload.next(), program: None, advice });
        }

        Ok(Starter {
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
            advice: "Run `docker compose build` and `docker compose pull` first: firedrill only reads images.\n\
                     No data is checked until you fill in the client and the check. Until then, drills find only crashes and services that stay down.\n\
                     For a web service, --visit or --jobs writes a drill that needs neither.",
        })
    }

    /// The steps of the workflow that provide the variable files and the images.
    pub(super) fn workflow_steps(&self) -> String {
        let mut steps = String::new();

        for path in self.project.variable_files() {
            let file = in_checkout(&path);
            let mut templates = ["example", "sample", "template", "dist"]
                .into_iter()
                .map(|suffix| format!("{file}.{suffix}"));
            let fallback = match templates.find(|template| Path::new(template).is_file()) {
                Some(template) => format!("cp {} \"$file\"", quoted(&template)),
                None => "echo \"::error::$file is missing: commit it, or store its content in the secret @SECRET@\" && exit 1".to_owned(),
            };

            steps += &include_str!("variables.yml")
                .replace("@FALLBACK@", &fallback)
                .replace("@SECRET@", &secret_name(&file))
                .replace("@FILE@", &quoted(&file));
        }

        let files: String =
            self.project.files.iter().map(|file| format!(" --file {}", quoted(&in_checkout(file)))).collect();
        steps + &include_str!("images.yml").replace("@FILES@", &files)
    }

    /// Says what was decided, what the drill does without, and what keeps it from running.
    pub(super) fn report(&self, out: &mut dyn Write) -> io::Result<Exit> {
        let translation = &self.translation;

        for path in self.project.variable_files() {
            let file = in_checkout(&path);
            writeln!(
                out,
                "Unless {file} is committed, store its content in the repository's secret {}.",
                secret_name(&file)
            )?;
        }

        writeln!(out, "\nCheck these guesses, and correct them in {DRILL}:")?;
        for (roles, heading) in [
            (&[Role::UnderTest][..], "under test"),
            (&[Role::Dependency], "dependencies, whose crashes only warn"),
            (&[Role::OneShot, Role::DeclaredOneShot], "run once, before the drill"),
            (&[Role::Tool], "tools, which you can `omit` for faster drills"),
        ] {
            let names = self.named(roles);
            if !names.is_empty() {
                writeln!(out, "  {heading}: {}", names.join(", "))?;
            }
        }

        writeln!(out)?;
        for places in &translation.shared {
            writeln!(out, "These share their files: {places}.")?;
        }
        if !translation.harmless.is_empty() {
            let keys = Vec::from_iter(translation.harmless.iter().map(String::as_str)).join(", ");
            writeln!(out, "These keys of the Compose file have no effect in a drill: {keys}.")?;
        }
        for warning in &translation.composed.warnings {
            writeln!(out, "Note: {warning}.")?;
        }
        if translation.obstacles.is_empty() {
            return Ok(Exit::Pass);
        }

        writeln!(out, "\n{}", paint(BAD, format!("{DRILL} does not run until you settle this:")))?;
        for Obstacle { what, help, .. } in &translation.obstacles {
            writeln!(out, "  {what}\n      {help}")?;
        }
        Ok(Exit::Invalid)
    }
}

/// A path as the runner has it, whose working directory is the checkout.
fn in_checkout(path: &Path) -> String {
    let current = std::env::current_dir().unwrap_or_default();
    path.strip_prefix(&current).or(path.strip_prefix(".")).unwrap_or(path).display().to_string()
}

fn secret_name(file: &str) -> String {
    let words = file.split(|char: char| !char.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    format!("DRILL_{}", words.collect::<Vec<_>>().join("_").to_uppercase())
}
