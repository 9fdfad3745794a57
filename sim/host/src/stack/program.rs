//! `program`: a command line, and the file that it runs.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::Deserialize;

use crate::container::Container;
use crate::loader::{Program, elf};
use crate::placeholders::{self, Syntax};

/// The words of a command line, whose placeholders are valid.
#[derive(Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Words(pub(crate) Vec<String>);

impl TryFrom<String> for Words {
    type Error = String;

    fn try_from(line: String) -> Result<Self, String> {
        let words = shlex::split(&line).ok_or("it has an unclosed quote")?;
        for word in &words {
            placeholders::check(word, Syntax::Shell, &["node", "ip", "index", "nodes", "peers"])?;
        }
        Ok(Self(words))
    }
}

/// An executable file and its arguments.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct CommandLine {
    pub(crate) program: Arc<Program>,
    pub(crate) args: Vec<String>,
    /// The name of the file that the line names: of a script, not of its interpreter.
    pub(crate) name: String,
}

impl CommandLine {
    /// Stands for a `program` that is not written, until the image has been asked.
    pub(super) fn missing() -> Self {
        Self { program: Arc::new(Program::unopened("", None)), args: Vec::new(), name: String::new() }
    }

    /// `args` follow those of the container.
    pub(super) fn in_container(container: Container, args: Vec<String>) -> Self {
        let path = container.args.iter().chain(&args).next().cloned().unwrap_or_default();
        let name = Path::new(&path).file_name().unwrap_or_default().display().to_string();
        Self { program: Arc::new(Program::unopened(&path, Some(container))), args, name }
    }
}

impl TryFrom<String> for CommandLine {
    type Error = String;

    fn try_from(line: String) -> Result<Self, String> {
        let Words(mut args) = line.try_into()?;
        let name = args.first().ok_or("it names no program")?;
        // The lines of a stack begin so. Any other file may mean such a word literally.
        if let Some(word) = args
            .iter()
            .find(|arg| name == "/usr/bin/env" && ["&&", "||", "|", ">", ">>", "2>&1"].contains(&&***arg))
        {
            return Err(format!(
                "no shell reads this line, so {word} would be an argument; write sh -c '…; exec PROGRAM'"
            ));
        }
        let mut path = find(name)?;
        let file = path.file_name().unwrap_or_default().display().to_string();
        if !name.contains('/') {
            // Some programs look for their files beside themselves, and have no `PATH` here.
            args[0] = path.display().to_string();
        }
        for _ in 0..SCRIPTS_MAX {
            let Some(interpreter) = interpreter(&path)? else { break };
            args.splice(..1, interpreter.into_iter().chain([path.display().to_string()]));
            path = find(&args[0])?;
        }
        Ok(Self { program: Arc::new(Program::open(&path)?), args, name: file })
    }
}

/// How many scripts may be each other's interpreters: as many as Linux allows.
const SCRIPTS_MAX: usize = 4;

/// What a script says runs it, with an argument at most; nothing for other files.
fn interpreter(path: &Path) -> Result<Option<Vec<String>>, String> {
    let mut head = Vec::new();
    let file = File::open(path).map_err(|error| format!("{}: {error}", path.display()))?;
    // What cannot be read is reported by who needs more of it.
    let _ = file.take(elf::HEAD_BYTES as u64).read_to_end(&mut head);
    let Some(words) = elf::shebang(&head) else { return Ok(None) };
    let line = String::from_utf8_lossy(&words.join(&b' ')).into_owned();
    let (name, argument) =
        line.trim().split_once(' ').map_or((line.trim(), None), |(name, argument)| (name, Some(argument)));
    Ok(Some(match argument {
        // `env` would look in the node's `PATH`, and the drill means ours.
        Some(program) if name.ends_with("/env") => {
            let words = program.strip_prefix("-S").unwrap_or(program).split_whitespace().map(str::to_owned);
            let mut words: Vec<String> = words.collect();
            let first =
                words.first_mut().ok_or_else(|| format!("{}: {line} names no program", path.display()))?;
            *first = find(first)?.display().to_string();
            words
        }
        _ => [name].into_iter().chain(argument).map(str::to_owned).collect(),
    }))
}

/// Where a program lies: at its path, or in a folder of `PATH`.
fn find(name: &str) -> Result<PathBuf, String> {
    if let Some((variable, _)) = name.split_once('=').filter(|_| !Path::new(name).exists()) {
        return Err(format!("no shell reads this line; set {variable} in `env`, or write sh -c '…'"));
    }
    if name.contains('/') {
        return Ok(name.into());
    }
    let folders = std::env::var_os("PATH").unwrap_or_default();
    let mut places = std::env::split_paths(&folders).map(|folder| folder.join(name));
    places.find(|place| place.is_file()).ok_or_else(|| {
        format!("there is no program {name} on this machine; for one in this folder, write ./{name}")
    })
}
