//! `firedrill init`: writes files to start from, and prints what to do with them.
//!
//! An existing file stays as it is and is named, unless `--force` is given. Each file is written completely, or the
//! command ends with the error; files written until then stay, and are reported.

mod compose;
mod compose_roles;
mod driver;
mod package;
mod source;
pub(super) mod web;
mod workflow;

use std::fs::{self, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::path::Path;

use self::package::{LocalDependency, Package};
use self::source::{Git, Source};
use self::workflow::{Subject, workflow};
use super::cli::InitArgs;
use super::context::Context;
use super::shell::quoted;
use crate::adapters::interface::{Starter, Template};
use crate::analysis::backend::Halt;
use crate::frontend::starter;
use crate::model::exit::Exit;
use crate::model::file::refusal;
use crate::model::scenario::with_backend;
use crate::output::terminal::style::{ASKED, BAD, FAINT, GOOD, STRONG, paint};
use crate::output::terminal::wrap::padded;

/// Drills of a system of the reader's own.
fn of_a_system(library: &str) -> Starter {
    Starter {
        templates: vec![
            Template::new(
                "scenarios/power-loss.toml",
                "a first drill",
                with_backend(starter::SCENARIO, "system"),
            ),
            Template::new(
                "src/registers.rs",
                "a small state machine to replace with yours",
                starter::MACHINE,
            ),
            Template::new("src/bin/node.rs", "a server that runs it", starter::binary(library)),
            Template::new("tests/drills.rs", "its clients and invariants", starter::drills(library)),
            Template::new(".cargo/config.toml", "`cargo drill`, the command of your system", ALIAS),
        ],
        next: &[
            ("test --test drills", "plays every drill on both engines, and 200 random ones"),
            ("drill run", "tells what happens in each"),
            ("drill report scenarios/power-loss.toml", "draws one as a page"),
            ("drill list", "the keys, verbs, facts and events of scenario files"),
            ("run --bin node a data/a 127.0.0.1:8001 a=127.0.0.1:7001", "starts a real cluster of one node"),
        ],
        program: Some("cargo"),
        advice: "",
    }
}

/// A drill of a program.
fn of_a_program(command: &str) -> Starter {
    let command = toml::Value::String(command.to_owned()).to_string();
    let text = include_str!("init/program.toml").replace("PROGRAM", &command);
    Starter {
        templates: vec![Template::new(
            "first-drill.toml",
            "a drill with comments: one of three nodes loses power",
            text,
        )],
        next: &[
            ("run DRILL", "what happens, and what your program prints"),
            ("fuzz DRILL", "random drills of it"),
            ("list programs", "the other keys, verbs, facts and events"),
        ],
        program: None,
        advice: "For a web service, add --visit or --jobs, and --database. Those drills check data without a client of yours.\n\
                 The workflow has a place for the step that builds your program.",
    }
}

/// The tests are the user's own, so there is only the workflow to write.
const fn of_turmoil_tests() -> Starter {
    Starter {
        templates: Vec::new(),
        next: &[("test", "plays the random drills of each test, and the findings that you kept")],
        program: Some("cargo"),
        advice: "In each test, replace turmoil's builder with `firedrill_turmoil::drill(|sim| …)`, and `sim.run()` with `.fuzz(0..200)`.",
    }
}

/// How the command of a system is called.
const ALIAS: &str = "[alias]\ndrill = \"test --quiet --test drills -- --drill\"\n";

/// What happened to a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Became {
    Written,
    Kept,
    /// It already existed with the same content.
    Same,
    Replaced,
}

/// Writes the files and prints what to do next.
pub(super) fn init(context: &mut Context<'_>, args: &InitArgs) -> Result<Exit, Halt> {
    let plan = args.compose.as_deref().map(compose::Plan::new).transpose()?;
    if let Some(Some(file)) = &args.visit {
        super::files::exists(&args.folder.as_deref().unwrap_or(Path::new("")).join(file))?;
    }

    let folder = args.folder.as_deref().unwrap_or(Path::new(""));
    let (starter, subject) = match &plan {
        Some(plan) => (plan.starter(args)?, Subject::Programs(compose::DRILL)),
        None => choose(context, args, folder)?,
    };
    let Starter { mut templates, next, program, advice } = starter;
    let out = &mut *context.out;

    let is_package = args.system || args.turmoil.is_some();
    if let Some(from) = args.from.as_deref().filter(|from| !from.contains("://") && !is_package) {
        let why = "the workflow installs firedrill from it, so it has to be a git URL with its scheme, such as ssh://git@host/repo";
        return Err(format!("--from {from}: {why}").into());
    }
    let source = args.from.as_deref().map_or_else(|| Ok(Source::of_this_binary()), Source::named)?;

    // First, so that nothing is written beside a package that cannot use it.
    let package = match &args.turmoil {
        Some(target) => Some(Package::for_turmoil(folder, target, &source)?),
        None if matches!(subject, Subject::StateMachine) => {
            Some(Package::for_state_machine(folder, &source)?)
        }
        None => None,
    };
    if let Some(Package { path, added, .. }) = package.as_ref().filter(|package| !package.added.is_empty()) {
        writeln!(out, "  {}  {}: {}", paint(GOOD, padded("changed", 8)), path.display(), added.join(", "))?;
    }
    if let Some(package) = package.as_ref().filter(|_| matches!(subject, Subject::StateMachine))
        && let Some(path) = package.declare_module(starter::MODULE)?
    {
        writeln!(
            out,
            "  {}  {}: the module `{}`",
            paint(GOOD, padded("changed", 8)),
            path.display(),
            starter::MODULE
        )?;
    }

    let workflow =
        workflow(subject, source.git(), plan.as_ref().map(compose::Plan::workflow_steps).as_deref());
    let workflow_path = workflow.path;
    templates.push(workflow);
    let kept = write_all(&templates, folder, args.force, out)?;

    let program = program.unwrap_or(&context.program);
    let drill = quoted(&folder.join(templates[0].path).to_string_lossy());
    writeln!(out, "\nNext:")?;
    for (command, about) in next {
        let command = format!("{program} {}", command.replace("DRILL", &drill));
        writeln!(out, "  {}\n      {about}", paint(ASKED, command))?;
    }
    if !advice.is_empty() {
        writeln!(out, "\n{advice}")?;
    }

    if kept.contains(&workflow_path) {
        writeln!(out, "\n{workflow_path} was not changed, so CI may not run these drills.")?;
        writeln!(out, "To have both workflows, rename that file and repeat this command.")?;
    } else {
        writeln!(out, "\nThe workflow plays the findings that you keep in {}.", subject.regressions())?;
    }
    for note in package.iter().flat_map(|package| &package.notes) {
        writeln!(out, "{note}")?;
    }
    if let Some(note) = note_on_source(source.git(), package.as_ref()) {
        writeln!(out, "{note}")?;
    }
    if let Some(note) = note_on_location(folder) {
        writeln!(out, "{note}")?;
    }
    Ok(plan.map_or(Ok(Exit::Pass), |plan| plan.report(out))?)
}

fn choose<'a>(
    context: &Context<'_>,
    args: &'a InitArgs,
    folder: &Path,
) -> Result<(Starter, Subject<'a>), String> {
    let with_first_drill = |starter: Starter, subject: fn(&'a str) -> Subject<'a>| {
        let drill = starter.templates[0].path;
        (starter, subject(drill))
    };

    Ok(if let Some(target) = &args.turmoil {
        (of_turmoil_tests(), Subject::Turmoil(target))
    } else if let Some(workload) = &args.driver {
        with_first_drill(driver::starter(workload, args.program.as_deref()), Subject::Programs)
    } else if let Some(workload) = web::Workload::of(args) {
        with_first_drill(web::starter(args, workload), Subject::Programs)
    } else if let Some(command) = &args.program {
        with_first_drill(of_a_program(command), Subject::Programs)
    } else if let Some(starter) = context.default_backend().starter().filter(|_| !args.system) {
        // The last drill is the one that exercises most of the system.
        let last = starter.templates.iter().rfind(|template| template.path.starts_with("scenarios/"));
        let drill = last.unwrap_or(&starter.templates[0]).path;
        (starter, Subject::Cluster(drill))
    } else {
        (of_a_system(&Package::library_name(folder)?), Subject::StateMachine)
    })
}

/// Where CI gets firedrill from, or what the user has to do so that it can.
fn note_on_source(git: Option<&Git>, package: Option<&Package>) -> Option<String> {
    let to_do = paint(STRONG, "Before you push:");

    Some(match (package, git) {
        (Some(package), _) if package.local_dependencies.is_empty() => return None,
        (Some(package), _) => {
            let url = git.map_or("URL", |git| &git.url);
            let mut note = format!(
                "{to_do} CI cannot read the folder that firedrill comes from. Name a repository that has it:"
            );

            for LocalDependency { name, is_dev } in &package.local_dependencies {
                let flag = if *is_dev { " --dev" } else { "" };
                note += &format!("\n  cargo add{flag} {name} --git {url}");
            }
            note
        }
        (None, Some(Git { url, rev })) => {
            let rev = rev.as_ref().map(|rev| format!(" at {rev}")).unwrap_or_default();
            format!("It installs firedrill from {url}{rev}.")
        }
        (None, None) => format!(
            "{to_do} it needs a git URL to install firedrill from, and this binary knows none. Set the variable\n\
             FIREDRILL_GIT of your repository on GitHub, or delete the workflow and repeat this command with --from URL."
        ),
    })
}

/// GitHub silently ignores a workflow in a subfolder of the repository, such as a workspace member.
fn note_on_location(folder: &Path) -> Option<String> {
    let folder = Path::new(".").join(folder).canonicalize().ok()?;
    let root = folder.ancestors().find(|folder| folder.join(".git").exists())?;
    if root == folder {
        return None;
    }

    let to_do = paint(STRONG, "Before you push:");
    let relative = folder.strip_prefix(root).ok()?.display();
    Some(format!(
        "{to_do} GitHub runs the workflow only if it is in .github/workflows at the root of the repository. Move it there,\n\
         add `working-directory: {relative}` beside `shell: bash`, and change the upload's `path` to {relative}/findings."
    ))
}

/// Writes the files, and lists what became of each. Returns the paths of those that differ and were kept.
fn write_all(
    templates: &[Template],
    folder: &Path,
    force: bool,
    out: &mut dyn Write,
) -> Result<Vec<&'static str>, Halt> {
    let cells = templates.iter().map(|template| template.path.len()).max().unwrap_or(0);
    let mut kept = Vec::new();

    for Template { path, about, text } in templates {
        let file = folder.join(path);
        let became = write(&file, text, force).map_err(|error| refusal::writing(&file, &error))?;
        if became == Became::Kept {
            kept.push(*path);
        }

        let (style, word) = match became {
            Became::Written => (GOOD, "wrote"),
            Became::Replaced => (BAD, "replaced"),
            Became::Kept => (STRONG, "kept"),
            Became::Same => (FAINT, "is there"),
        };
        writeln!(out, "  {}  {}  {about}", paint(style, padded(word, 8)), padded(path, cells))?;
    }

    if !kept.is_empty() {
        writeln!(out, "\nThe kept files differ from what this command would write; --force replaces them.")?;
    }
    Ok(kept)
}

/// Writes a file if there is none, or if it may be replaced.
fn write(file: &Path, text: &str, force: bool) -> io::Result<Became> {
    if let Some(folder) = file.parent() {
        fs::create_dir_all(folder)?;
    }
    match OpenOptions::new().write(true).create_new(true).open(file) {
        Ok(mut new) => new.write_all(text.as_bytes()).map(|()| Became::Written),
        Err(error) if error.kind() == ErrorKind::AlreadyExists => match fs::read(file) {
            Ok(there) if there == text.as_bytes() => Ok(Became::Same),
            Ok(_) | Err(_) if !force => Ok(Became::Kept),
            Ok(_) | Err(_) => fs::write(file, text).map(|()| Became::Replaced),
        },
        Err(error) => Err(error),
    }
}
