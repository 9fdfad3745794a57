//! `firedrill init`: writes files to start from, and prints what to do with them.
//!
//! An existing file stays as it is and is named, unless `--force` is given. Each file is written completely, or the
//! command ends with the error; files written until then stay, and are reported.

mod driver;

use std::collections::BTreeMap;
use std::fs::{self, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::path::Path;

use serde::Deserialize;
use serde::de::IgnoredAny;

use super::cli::InitArgs;
use super::context::Context;
use super::shell::quoted;
use crate::backend::{Halt, Starter, Template};
use crate::exit::Exit;
use crate::file::refusal;
use crate::starter;
use crate::terminal::style::{ASKED, BAD, FAINT, GOOD, STRONG, paint};
use crate::terminal::wrap::padded;

const REPOSITORY: &str = env!("CARGO_PKG_REPOSITORY");

/// Drills of a system of the reader's own.
fn of_a_system() -> Starter {
    Starter {
        templates: vec![
            Template::new("scenarios/power-loss.toml", "a first drill", starter::SCENARIO),
            Template::new("tests/drills.rs", "a small system to replace with yours", starter::target()),
            Template::new(".cargo/config.toml", "`cargo drill`, the command of your system", ALIAS),
        ],
        next: &[
            ("test --test drills", "plays every drill, and 200 random ones"),
            ("drill run", "tells what happens in each"),
            ("drill report scenarios/power-loss.toml", "draws one as a page"),
            ("drill list", "the keys, verbs, facts and events of scenario files"),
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
        advice: "The workflow has a place for the step that builds your program.",
    }
}

/// The workflow that plays the drills of a system, a program, or a back end's folder `scenarios`.
fn workflow(args: &InitArgs) -> Template {
    let url = args.from.as_deref().filter(|from| is_url(from)).unwrap_or(REPOSITORY);
    let install = include_str!("init/install.yml").replace("REPOSITORY", url);
    let steps = match &args.program {
        _ if args.driver.is_some() => {
            install + &include_str!("init/program.yml").replace("first-drill", "stack")
        }
        Some(_) => install + include_str!("init/program.yml"),
        None if args.system => include_str!("init/system.yml").to_owned(),
        None => install + include_str!("init/scenarios.yml"),
    };
    let text = include_str!("init/drills.yml").to_owned() + &steps;
    Template::new(".github/workflows/drills.yml", "every drill on every push, for GitHub Actions", text)
}

fn is_url(from: &str) -> bool {
    from.contains("://")
}

/// The key of a dependency on firedrill, and its value: `path` or `git`.
fn dependency(from: Option<&str>) -> Result<(&'static str, String), String> {
    let own = Path::new(env!("CARGO_MANIFEST_DIR"));
    // Cargo may delete the checkouts that it made for `cargo install --git`.
    let is_lasting = own.exists() && !own.ancestors().any(|folder| folder.ends_with("git/checkouts"));
    let package = match from {
        Some(url) if is_url(url) => return Ok(("git", url.to_owned())),
        Some(checkout) => Path::new(checkout).join("sim"),
        None if is_lasting => own.to_owned(),
        None => return Ok(("git", REPOSITORY.to_owned())),
    };
    let found = package.canonicalize().ok().filter(|package| package.join("Cargo.toml").exists());
    let found = found.ok_or_else(|| {
        let from = from.unwrap_or_default();
        format!("--from {from} is no checkout of firedrill, as it has no sim/Cargo.toml; name such a folder, or a git URL with its scheme")
    })?;
    Ok(("path", found.display().to_string()))
}

/// How the command of a system is called.
const ALIAS: &str = "[alias]\ndrill = \"test --quiet --test drills -- --drill\"\n";

/// What a package needs for its drills: a test target, and firedrill.
const TARGET: &str = "\n[[test]]\nname = \"drills\"\nharness = false\n";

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
    let Starter { mut templates, next, program, advice } = match (&args.driver, &args.program) {
        (Some(workload), program) => driver::starter(workload, program.as_deref()),
        (None, Some(command)) => of_a_program(command),
        (None, None) => {
            context.default_backend().starter().filter(|_| !args.system).unwrap_or_else(of_a_system)
        }
    };
    if let Some(from) = args.from.as_deref().filter(|from| !is_url(from) && !args.system) {
        let why = "the workflow installs firedrill from it, so it has to be a git URL with its scheme, such as ssh://git@host/repo";
        return Err(format!("--from {from}: {why}").into());
    }
    templates.push(workflow(args));
    let cells = templates.iter().map(|template| template.path.len()).max().unwrap_or(0);
    let (folder, out) = (args.folder.as_deref().unwrap_or(Path::new("")), &mut *context.out);
    if args.system {
        add_target(&folder.join("Cargo.toml"), dependency(args.from.as_deref())?, out)?;
    }
    let mut is_kept = false;
    for Template { path, about, text } in &templates {
        let file = folder.join(path);
        let became = write(&file, text, args.force).map_err(|error| refusal::writing(&file, &error))?;
        is_kept |= became == Became::Kept;
        let (style, word) = match became {
            Became::Written => (GOOD, "wrote"),
            Became::Replaced => (BAD, "replaced"),
            Became::Kept => (STRONG, "kept"),
            Became::Same => (FAINT, "is there"),
        };
        writeln!(out, "  {}  {}  {about}", paint(style, padded(word, 8)), padded(path, cells))?;
    }
    if is_kept {
        writeln!(out, "\nThe kept files differ from what this command would write; --force replaces them.")?;
    }
    let (program, drill) =
        (program.unwrap_or(&context.program), quoted(&folder.join(templates[0].path).to_string_lossy()));
    writeln!(out, "\nNext:")?;
    for (command, about) in next {
        writeln!(
            out,
            "  {}\n      {about}",
            paint(ASKED, format!("{program} {}", command.replace("DRILL", &drill)))
        )?;
    }
    if !advice.is_empty() {
        writeln!(out, "\n{advice}")?;
    }
    if args.from.is_none() && !args.system {
        writeln!(out, "\nThe workflow installs firedrill from {REPOSITORY}; --from names another git URL.")?;
    }
    Ok(Exit::Pass)
}

/// Adds the test target `drills` and its dependency to a package, as far as they are missing.
fn add_target(manifest: &Path, (key, from): (&str, String), out: &mut dyn Write) -> Result<(), String> {
    let shown = manifest.display();
    let text = fs::read_to_string(manifest).map_err(|error| {
        format!("{shown} cannot be read: {error}. The drills of a system are a test of its package: run `cargo init` first")
    })?;
    let package: Package = toml::from_str(&text).map_err(|error| format!("{shown} is not valid: {error}"))?;
    if package.package.is_none() {
        return Err(format!(
            "{shown} has no [package]: run this in the folder of the package that you want to drill"
        ));
    }
    let mut changed = text.trim_end().to_owned() + "\n";
    let before = changed.len();
    if !package.test.iter().any(|test| test.name.as_deref() == Some("drills")) {
        changed += TARGET;
    }
    if !package.dev_dependencies.contains_key("firedrill") {
        changed +=
            &format!("\n[dev-dependencies.firedrill]\n{key} = {}\n", toml::Value::String(from.clone()));
    }
    if changed.len() == before {
        return Ok(());
    }
    fs::write(manifest, changed).map_err(|error| format!("{shown} cannot be written: {error}"))?;
    let _ = writeln!(
        out,
        "  {}  {shown}: the test target `drills`, and firedrill from {from}\n{:12}--from names another folder or a git URL, which CI needs",
        paint(GOOD, padded("changed", 8)),
        ""
    );
    Ok(())
}

/// What a manifest says about drills.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Package {
    package: Option<IgnoredAny>,
    #[serde(default)]
    test: Vec<Target>,
    #[serde(default)]
    dev_dependencies: BTreeMap<String, IgnoredAny>,
}

#[derive(Deserialize)]
struct Target {
    name: Option<String>,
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
