//! The trait of a back end, and what it adds to the command line.

mod faults;

pub use self::faults::Repertoire;

use std::borrow::Cow;
use std::io::{self, Write};
use std::path::Path;
use std::sync::Arc;

use clap::ArgMatches;

use crate::analysis::backend::{Drill, Halt, Settings, Source};
use crate::analysis::campaign::{Generator, Report, Terms};
use crate::analysis::steer::Steering;
use crate::model::exit::Exit;
use crate::model::file::Table;
use crate::output::results::Rule;
use crate::running::stop::Stop;

/// Something that scenario files drill.
pub trait Backend: Sync {
    /// Its name in artifacts, in reports and on the command line.
    fn name(&self) -> &'static str;

    /// Whether a scenario is meant for it. The last back end of a command gets all that no other one claims.
    fn claims(&self, _file: &Table) -> bool {
        true
    }

    /// Whether it runs code that firedrill has never seen. That may not be deterministic, so the first drill is played twice; and it
    /// may be slow, so a drill counts as hung only if a single input does.
    fn is_foreign(&self) -> bool {
        true
    }

    /// Reads a scenario.
    ///
    /// # Errors
    /// What is wrong with it, or why it cannot be played with these flags.
    fn load(&self, source: &Source, settings: &Settings) -> Result<Arc<dyn Drill>, Halt>;

    /// The random drills of a campaign. Warnings go to `err`.
    ///
    /// # Errors
    /// What is wrong with the request.
    fn generator(&self, request: Request<'_>, err: &mut dyn Write) -> Result<Arc<dyn Generator>, Halt>;

    /// Sets how many runs its searches may play at a time.
    fn set_jobs(&self, _jobs: usize) {}

    /// The scenario that random drills are like when the command names none.
    fn usual_file(&self) -> Option<&Path> {
        None
    }

    /// What it knows about a report of one of its campaigns.
    fn terms(&self, _report: &Report) -> Terms {
        Terms::default()
    }

    /// Its invariants.
    fn rules(&self) -> Vec<Rule>;

    /// The JSON schema of its files.
    fn schema(&self) -> serde_json::Value;

    /// What `list` can show of its vocabulary.
    fn listings(&self) -> Vec<Listing>;

    /// What `help` can explain of it.
    fn topics(&self) -> &'static [Topic] {
        &[]
    }

    /// What `init` writes for it.
    fn starter(&self) -> Option<Starter> {
        None
    }

    /// Adds its flags and examples to the command line.
    fn extend(&self, cli: clap::Command) -> clap::Command {
        cli
    }

    /// The names of those flags. Their values are texts, and become [`Settings`].
    fn flags(&self) -> &'static [&'static str] {
        &[]
    }

    /// Why these values do not go together, if they do not.
    fn conflict(&self, _settings: &Settings) -> Option<&'static str> {
        None
    }

    /// Takes a command over, if one of its flags asks for something that no other back end has.
    fn divert(&self, _call: Call<'_>) -> Option<Result<Exit, Halt>> {
        None
    }
}

/// The random drills that a campaign asks for.
#[non_exhaustive]
pub struct Request<'a> {
    /// The scenario that they are like, and what it demands.
    pub like: Option<&'a Source>,
    /// The back end's flags.
    pub settings: &'a Settings,
    /// What becomes of drills that reach something new.
    pub steering: Steering,
    /// The files of the corpus.
    pub corpus: &'a [Source],
    /// In place of random drills: the file's own, once for each of its crash points.
    pub(crate) crash_points: bool,
    /// The values of `--faults`.
    pub(crate) faults: &'a [String],
    /// Ends the survey.
    pub(crate) stop: &'a Stop,
}

/// A command line that was parsed.
#[non_exhaustive]
pub struct Call<'a> {
    /// The subcommand.
    pub command: &'a str,
    /// Its arguments.
    pub matches: &'a ArgMatches,
    /// Those that are flags of back ends.
    pub settings: &'a Settings,
    /// How this command was called, for a shell.
    pub program: &'a str,
    /// Standard output.
    pub out: &'a mut dyn Write,
    /// Standard error.
    pub err: &'a mut dyn Write,
}

impl Call<'_> {
    /// Due once Ctrl-C was pressed.
    pub fn stop(&self) -> Stop {
        Stop::on_interrupt()
    }
}

/// Something that `list` shows.
#[derive(Debug, Clone, Copy)]
pub struct Listing {
    /// The word after `list`.
    pub name: &'static str,
    /// What it shows.
    pub about: &'static str,
    /// Writes it.
    pub write: fn(&mut dyn Write) -> io::Result<()>,
}

/// A subject of `help` that belongs to no single command.
#[derive(Debug, Clone, Copy)]
pub struct Topic {
    /// The word after `help`.
    pub name: &'static str,
    /// What the reader learns.
    pub about: &'static str,
    /// Paragraphs of one line each, which are wrapped, and lines that begin with two spaces, which stay as they are.
    pub text: &'static str,
}

/// The files to start from.
#[derive(Debug)]
pub struct Starter {
    /// The files; the first is a drill.
    pub templates: Vec<Template>,
    /// What to type next, with `DRILL` for that file, and what it does.
    pub next: &'static [(&'static str, &'static str)],
    /// The command that goes before those, if it is not this one.
    pub program: Option<&'static str>,
    /// A last sentence, or none.
    pub advice: &'static str,
}

/// A file to start from.
#[derive(Debug)]
pub struct Template {
    /// Its path below the folder.
    pub path: &'static str,
    /// What it is.
    pub about: &'static str,
    /// Its text.
    pub text: Cow<'static, str>,
}

impl Template {
    /// A file with this text.
    pub fn new(path: &'static str, about: &'static str, text: impl Into<Cow<'static, str>>) -> Self {
        Self { path, about, text: text.into() }
    }
}
