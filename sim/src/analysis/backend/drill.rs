//! A scenario that a back end has read: it can be played, explained and shrunk.

use std::collections::BTreeMap;
use std::fmt;
use std::io::Write;
use std::ops::RangeInclusive;
use std::sync::Arc;

use serde_json::{Map, Value};

use super::halt::{ChangedFiles, Halt};
use super::outcome::Outcome;
use super::trial::Trial;
use crate::analysis::shrink::Ended;
use crate::model::file::SourceFile;
use crate::model::scenario::{Demands, FaultSet, StepIx, Variant};
use crate::model::text::say::counted;
use crate::running::inspect::{Evidence, Look};
use crate::running::stop::Stop;

/// See [`Drill::trials`].
pub type Trials<'a> = Box<dyn Iterator<Item = Result<Trial, Halt>> + 'a>;

/// A valid scenario, with the flags that it is played with.
pub trait Drill: Send + Sync {
    /// What every scenario has.
    fn head(&self) -> Head;

    /// What its file demands of the command.
    fn demands(&self) -> Demands;

    /// The scenario as one file that includes nothing.
    fn text(&self) -> String;

    /// The kinds of fault that its steps inject.
    fn faults(&self) -> FaultSet;

    /// The same drill with another seed and later steps.
    fn variant(&self, variant: Variant) -> Arc<dyn Drill>;

    /// The results of the variants numbered `0..count`, in order. The caller may stop at any of them.
    fn trials<'a>(&'a self, count: u64, variant: &'a dyn Fn(u64) -> Variant, stop: &'a Stop) -> Trials<'a> {
        let head = self.head();
        let demands = self.demands();

        Box::new((0..count).map(variant).map(move |variant| {
            let play = Play { seed: Some(variant.seed), stop: stop.clone(), ..Play::default() };
            Ok(Trial::of(self.variant(variant).play(&play)?, &head.hosts, &demands))
        }))
    }

    /// The same drill without the steps at these positions, if its back end can remove them.
    fn without_steps(&self, _steps: &[usize]) -> Option<Arc<dyn Drill>> {
        None
    }

    /// The same drill with another name, if its back end can rename it.
    fn renamed(&self, _name: &str) -> Option<Arc<dyn Drill>> {
        None
    }

    /// The text of a random drill that is kept. It may refer to the file that it was drawn from.
    fn finding(&self) -> String {
        self.text()
    }

    /// Plays it.
    ///
    /// # Errors
    /// Why there is no outcome. A drill that fails has one.
    fn play(&self, play: &Play) -> Result<Outcome, Halt>;

    /// Plays it, and tells its story.
    ///
    /// # Errors
    /// As [`Drill::play`].
    fn explain(&self, play: &Play) -> Result<(Outcome, Story), Halt>;

    /// Looks for the smallest drill whose failure has the same identity. `None` if this one passes.
    ///
    /// # Errors
    /// As [`Drill::play`]. A search that is stopped returns what it has.
    fn shrink(&self, shrink: Shrink<'_>) -> Result<Option<Shrunk>, Halt>;

    /// Plays it, and names the files that it reads and that have changed since the command began. Runs that differ for that reason
    /// say nothing about determinism.
    fn changed_files(&self, _play: &Play) -> Option<ChangedFiles> {
        None
    }

    /// The drill, if its nodes are programs.
    fn inspected(&self) -> Option<&dyn Inspected> {
        None
    }
}

/// A drill whose nodes can be looked into.
pub trait Inspected {
    /// Whether its output masks any value.
    fn has_secrets(&self) -> bool;

    /// The step with this id.
    fn step(&self, id: &str) -> Option<StepIx>;

    /// Plays it twice, and returns the first system call that differs, as each run made it.
    fn first_differing_call(&self, _play: &Play) -> Option<[String; 2]> {
        None
    }

    /// Plays it up to the moment of a look.
    ///
    /// # Errors
    /// Why there is nothing to see.
    fn look(
        &self,
        play: &Play,
        look: &Look,
        out: &mut dyn Write,
        err: &mut dyn Write,
    ) -> Result<Evidence, Halt>;
}

/// The part of a run that a story tells in full, in place of the lines that it would choose.
#[derive(Debug, Clone)]
pub struct Focus {
    /// The nodes, by name.
    pub nodes: Vec<String>,
    /// Microseconds of the run.
    pub times_us: RangeInclusive<u64>,
}

/// What every scenario has.
#[derive(Debug, Clone)]
pub struct Head {
    /// Its name.
    pub name: String,
    /// Its story.
    pub about: String,
    /// The seed, unless the command names one.
    pub seed: u64,
    /// The names of its hosts.
    pub hosts: Vec<String>,
    /// How many steps it has.
    pub steps: usize,
    /// Its files, to which spans point.
    pub files: Vec<SourceFile>,
    /// The back end's flags for a command line, each after a space.
    pub flags: String,
}

impl Head {
    /// Where it was read from.
    pub fn path(&self) -> &str {
        self.files.first().map_or("", |file| &file.path)
    }

    pub(crate) const fn size(&self) -> Size {
        Size { steps: self.steps, hosts: self.hosts.len() }
    }
}

/// How a drill is played, and what is kept of the run.
#[derive(Debug, Clone, Default)]
pub struct Play {
    /// Replaces the drill's own seed.
    pub seed: Option<u64>,
    /// Keep the timeline.
    pub story: bool,
    /// Keep what can be drawn.
    pub trace: bool,
    /// Keep the schedule and the trail.
    pub record: bool,
    /// Find out what the event with this number is.
    pub tell_event: Option<usize>,
    /// The run may be remembered, or continue from a snapshot. That pays only if similar runs are played too.
    pub may_reuse: bool,
    /// Whether the two runs of a comparison may be played at once.
    pub has_two_jobs: bool,
    /// Whether the story is for a finding that a campaign is about to save.
    pub is_for_finding: bool,
    /// Ends the further runs with which a story looks for the cause, if that is to happen before `stop`.
    pub stop_experiments: Option<Stop>,
    /// What the story is to tell.
    pub focus: Option<Focus>,
    /// Ends the run.
    pub stop: Stop,
}

impl Play {
    pub(crate) fn end_of_experiments(&self) -> &Stop {
        self.stop_experiments.as_ref().unwrap_or(&self.stop)
    }
}

/// The story of a run.
pub struct Story {
    /// For people: what follows the header.
    pub text: String,
    /// Whether that says what failed, so that only the verdict and its basis have to follow it.
    pub has_reasons: bool,
    /// For programs: fields beside those of every run.
    pub fields: Map<String, Value>,
    /// More text and fields, which take many runs.
    pub more: Option<More>,
    /// The digest of a second, independent run, if the story took one.
    pub second_digest: Option<u64>,
    /// For a finding, the files of the real machine that the second run has read, with their hashes.
    pub files: BTreeMap<String, String>,
}

/// It hands over its text piece by piece, and returns its fields.
type More = Box<dyn FnOnce(&Stop, &mut dyn FnMut(&str)) -> Map<String, Value>>;

/// A search for a smaller drill.
pub struct Shrink<'a> {
    /// Replaces the drill's own seed.
    pub seed: Option<u64>,
    /// The name of the small drill.
    pub name: &'a str,
    /// What is shrunk, for the comment of its file: `seed 7 of kv.toml`.
    pub origin: &'a str,
    /// The command that plays that file, without the back end's flags.
    pub command: &'a str,
    /// Every node stays, under its name.
    pub keep_nodes: bool,
    /// Whether the result goes into the report of a campaign, which should not depend on the machine.
    pub in_campaign: bool,
    /// Ends the search.
    pub stop: &'a Stop,
    /// If the result is to be a finding: until when its steps may be anchored to events.
    pub anchor_until: Option<&'a Stop>,
    /// Also ends the runs that describe the result, of which there is none then.
    pub abort: &'a Stop,
    /// Called after each run, with the number of runs and the size of the smallest drill so far.
    pub progress: &'a mut dyn FnMut(u64, Size),
}

/// The smallest drill that was found.
pub struct Shrunk {
    /// The drill, with the seed and the flags that it fails with.
    pub drill: Arc<dyn Drill>,
    /// Its file, with a comment on what it shows.
    pub text: String,
    /// The back end's flags that it needs, each after a space.
    pub flags: String,
    /// Runs that the search took.
    pub runs: u64,
    /// Why the search ended.
    pub ended: Ended,
}

/// How large a drill is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Size {
    /// Its steps.
    pub steps: usize,
    /// Its hosts.
    pub hosts: usize,
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, {}", counted(self.steps, "step"), counted(self.hosts, "host"))
    }
}
