//! A Compose project, as `docker compose config` prints it.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::rc::Rc;

use serde_json::Value as Json;

use crate::model::file::refusal;

/// The ways to call Compose. None of them needs a running engine.
const COMMANDS: [&[&str]; 2] = [&["docker", "compose"], &["docker-compose"]];

const DEFAULT_FILES: [&str; 4] = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];

/// In the order in which Compose looks for them, however the main file is spelt.
const OVERRIDE_FILES: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];

thread_local! {
    /// A folder of findings names the same file again and again.
    static LOADED: RefCell<BTreeMap<String, Rc<Project>>> = const { RefCell::new(BTreeMap::new()) };
}

pub(crate) struct Project {
    pub(super) json: Json,
    pub(super) origin: Origin,
    /// The Compose file and its override. Empty for saved output.
    pub(crate) files: Vec<PathBuf>,
    /// The variables of the shell and of `.env`, if a secret or a config comes from one.
    environment: BTreeMap<String, String>,
    /// The values of its variable files.
    pub(super) variables: Vec<String>,
    /// The variables that Compose has replaced by nothing.
    pub(super) unset: BTreeSet<String>,
}

/// What there is to tell public values from private ones.
pub(super) enum Origin {
    /// The text of the Compose files.
    Resolved { public: String },
    /// Saved output, of which only the values of variable files are private.
    Saved,
}

impl Project {
    pub(crate) fn load(file: &str) -> Result<Rc<Self>, String> {
        if let Some(project) = LOADED.with_borrow(|loaded| loaded.get(file).cloned()) {
            return Ok(project);
        }

        let project = Rc::new(Self::read(Path::new(file))?);
        LOADED.with_borrow_mut(|loaded| loaded.insert(file.to_owned(), Rc::clone(&project)));
        Ok(project)
    }

    fn read(path: &Path) -> Result<Self, String> {
        let mut text = fs::read_to_string(path).map_err(|error| refusal::reading(path, &error))?;
        let mut files = Vec::new();
        let ((output, unset), origin) = if path.extension().is_some_and(|extension| extension == "json") {
            ((text, BTreeSet::new()), Origin::Saved)
        } else {
            files.push(path.to_owned());
            files.extend(override_file(path));
            text.extend(files.get(1).and_then(|file| fs::read_to_string(file).ok()));
            (resolve(&files, "--format=json")?, Origin::Resolved { public: text })
        };

        // Compose doubles every dollar sign, so that its output can be read again.
        let not_output = |why: &str| {
            format!("{} gives no output of `docker compose config --format json`: {why}", path.display())
        };
        let json = serde_json::from_str(&output.trim_start_matches('\u{feff}').replace("$$", "$"));
        let mut project = Self {
            files,
            environment: BTreeMap::new(),
            json: json.map_err(|error| not_output(&error.to_string()))?,
            origin,
            unset,
            variables: super::variables::values(path.parent().unwrap_or(path)),
        };
        if project.services().next().is_none() {
            return Err(not_output("there is no service; if all have a profile, set COMPOSE_PROFILES"));
        }

        let needs_variables = ["secrets", "configs"]
            .iter()
            .any(|key| fields(&project.json[key]).any(|(_, file)| file["environment"].is_string()));
        // An older Compose lacks this flag. Such a variable then has to be exported.
        if needs_variables
            && !project.files.is_empty()
            && let Ok((lines, _)) = resolve(&project.files, "--environment")
        {
            project.environment = parse_environment(&lines);
        }

        Ok(project)
    }

    pub(super) fn variable(&self, name: &str) -> Option<String> {
        std::env::var(name).ok().or_else(|| self.environment.get(name).cloned())
    }

    /// The variable files that Compose has read, which a checkout often lacks.
    pub(crate) fn variable_files(&self) -> BTreeSet<PathBuf> {
        let Origin::Resolved { public } = &self.origin else { return BTreeSet::new() };

        let names = super::variables::named_files(public).into_iter().chain([".env"]);
        names
            .map(|name| self.files[0].with_file_name(name.trim_start_matches("./")))
            .filter(|path| path.is_file())
            .collect()
    }

    pub(crate) fn services(&self) -> impl Iterator<Item = (&str, &Json)> {
        fields(&self.json["services"])
    }
}

/// The file that `docker compose up` would merge into this one.
fn override_file(path: &Path) -> Option<PathBuf> {
    let is_default = DEFAULT_FILES.iter().any(|name| path.ends_with(name));

    let mut candidates = Vec::new();
    if is_default {
        candidates.extend(OVERRIDE_FILES.map(|name| path.with_file_name(name)));
    }
    candidates.extend(["override.yaml", "override.yml"].map(|extension| path.with_extension(extension)));
    candidates.into_iter().find(|file| file.is_file())
}

/// Reads lines of `NAME=value`. Compose does not quote values, so one that seems to go on in the next line is left out.
fn parse_environment(text: &str) -> BTreeMap<String, String> {
    let mut variables = BTreeMap::new();
    let mut lines = text.lines().peekable();

    while let Some(line) = lines.next() {
        if let Some((name, value)) = line.split_once('=')
            && lines.peek().is_none_or(|next| next.contains('='))
        {
            variables.insert(name.to_owned(), value.to_owned());
        }
    }
    variables
}

/// Returns the output of Compose, and the variables that it has missed.
fn resolve(files: &[PathBuf], flag: &str) -> Result<(String, BTreeSet<String>), String> {
    let call = |words: &[&str]| {
        let mut command = Command::new(words[0]);
        command.args(&words[1..]).stdin(Stdio::null());
        command
    };
    let is_installed =
        |words: &&[&str]| call(words).arg("version").output().is_ok_and(|output| output.status.success());
    let words = COMMANDS.into_iter().find(is_installed).ok_or(
        "neither `docker compose` nor `docker-compose` is installed; install one, or name a .json file with the output of \
         `docker compose config --format json`",
    )?;

    let mut command = call(words);
    for file in files {
        command.arg("--file").arg(file);
    }
    let output = command
        .args(["config", flag])
        .output()
        .map_err(|error| format!("{} does not start: {error}", words[0]))?;
    let said = String::from_utf8_lossy(&output.stderr);
    let (warnings, errors): (Vec<&str>, Vec<&str>) =
        said.lines().partition(|line| line.contains("level=warning"));

    if !output.status.success() {
        let mut why = errors.join(" ");
        // About a file of variables, Compose quotes the value after the number of its line.
        if let Some((start, rest)) = why
            .split_once(": line ")
            .filter(|(start, _)| start.contains("failed to read") || start.contains("env file"))
        {
            why = format!("{start}: line {} is malformed", rest.split(':').next().unwrap_or_default());
        }
        return Err(format!("Compose cannot resolve {}: {}", files[0].display(), why.trim()));
    }

    let unset =
        warnings.iter().filter_map(|line| line.split_once("\\\" variable is not set")?.0.rsplit('"').next());
    Ok((String::from_utf8_lossy(&output.stdout).into_owned(), unset.map(str::to_owned).collect()))
}

/// The fields of an object, without those that are not set.
pub(super) fn fields(object: &Json) -> impl Iterator<Item = (&str, &Json)> {
    let all = object.as_object().into_iter().flatten();
    all.filter(|(_, value)| !value.is_null()).map(|(key, value)| (key.as_str(), value))
}

pub(super) fn items(list: &Json) -> &[Json] {
    list.as_array().map_or(&[], Vec::as_slice)
}

pub(super) fn text(value: &Json) -> &str {
    value.as_str().unwrap_or_default()
}
