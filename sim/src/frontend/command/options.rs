//! Options that the command of every system has, our own cluster's too, and what they are read as.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::str::FromStr;
use std::time::Duration;

use clap::builder::PossibleValue;
use clap::{Args, ValueEnum};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::analysis::steer::{self, Steering};
use crate::model::record::Drawing;
use crate::model::seeds::{Seeds, SeedsError, Shard};
use crate::output::results::Format;

/// Most simulations at a time: each is a thread of its own, and machines have hundreds of cores at most.
pub const JOBS_MAX: u16 = 1_024;
/// Bits of a commit's hash that make the first seed; they leave room for any range above it.
const COMMIT_BITS: u32 = 48;

/// Over the options that look at what drills reach.
const STEERING: &str = "Coverage";
/// Fewer drills without news say nothing.
const QUIET_MIN: u64 = 30;

/// Which seeds `fuzz` plays, on how many cores and machines, and where it keeps what it finds.
#[derive(Debug, Clone, Args)]
pub struct CampaignArgs {
    /// Stop after this much real time, such as 5min; shrinking can take as long again
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub budget: Option<Duration>,
    /// Start counting seeds from a number derived from the checked-out commit
    #[arg(long)]
    pub seed_from_commit: bool,
    /// Folder for findings
    #[arg(long, short, value_name = "FOLDER", default_value = "findings")]
    pub keep: PathBuf,
    /// Stop at the first failure
    #[arg(long)]
    pub fail_fast: bool,
    /// Print no progress
    #[arg(long, short)]
    pub quiet: bool,
    /// Make every second drill a mutation of one that added coverage
    #[arg(long, hide = true)]
    pub steer: bool,
    /// Save drills that add coverage in this folder. Its existing drills run first, regardless of the budget
    #[arg(long, help_heading = STEERING, value_name = "FOLDER")]
    pub corpus: Option<PathBuf>,
    /// Stop once N drills in a row have added no coverage; at least 30 [default N: 10000]
    #[arg(long, help_heading = STEERING, value_name = "N", value_parser = quiet_drills)]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "10000")]
    pub until_quiet: Option<u64>,
    /// Simulations to run in parallel, at most 1,024 [default: the number of cores]
    #[arg(long, short, help_heading = "Over cores and machines", value_name = "N", value_parser = jobs, allow_negative_numbers = true)]
    pub jobs: Option<u16>,
    /// Run shard I of N, counted from 1 (N is at most 10,000); use `auto` in an indexed Kubernetes Job
    #[arg(long, help_heading = "Over cores and machines", value_name = "I/N|auto")]
    pub shard: Option<ShardArg>,
}

impl CampaignArgs {
    /// The seeds to play: those that were `asked` for, or as many as the budget allows, or as many as `usual`.
    ///
    /// # Errors
    /// Why there are none.
    pub fn seeds(&self, asked: Option<Seeds>, usual: Seeds) -> Result<Seeds, String> {
        let seeds = match (asked, self.is_open_ended()) {
            (Some(seeds), _) => seeds,
            (None, true) => Seeds::ENDLESS,
            (None, false) => usual,
        };
        // Shards have to agree on their seeds, whatever each has in its corpus.
        let first = if asked.is_none() && self.shard.is_none() { self.corpus_seed()? } else { 0 };
        counted_from(first + if self.seed_from_commit { commit_seed()? } else { 0 }, seeds)
    }

    /// Another number whenever the corpus has changed; 0 without files. The seeds that filled it would be quiet at once.
    fn corpus_seed(&self) -> Result<u64, String> {
        let files = self.corpus_files()?;
        let names = files.iter().filter(|file| steer::is_generated(file)).filter_map(|file| file.file_name());
        Ok(names.fold(0, |hash, name| xxh3_64_with_seed(name.as_encoded_bytes(), hash)) >> 32)
    }

    /// Whether something else than its last seed can end a campaign in which nothing fails.
    pub const fn is_open_ended(&self) -> bool {
        self.budget.is_some() || self.until_quiet.is_some()
    }

    /// Whether the time for shrinking is used up, too.
    pub fn is_overdue(&self, took: Duration) -> bool {
        self.budget.is_some_and(|budget| took / 2 >= budget)
    }

    /// Checks that the argument for a file is not the number that belongs to `--until-quiet`.
    ///
    /// # Errors
    /// How to write it.
    pub fn check(&self, file: Option<&Path>) -> Result<(), String> {
        let number = self.until_quiet.and_then(|_| file?.to_str()?.parse::<u64>().ok());
        number.map_or(Ok(()), |number| {
            Err(format!("{number} is read as the name of a file: write --until-quiet={number}"))
        })
    }

    /// The files of `--corpus`, in order.
    ///
    /// # Errors
    /// What is wrong with the folder.
    pub fn corpus_files(&self) -> Result<Vec<PathBuf>, String> {
        self.corpus.as_deref().map_or(Ok(Vec::new()), steer::files)
    }

    /// What to do with drills that reach something new.
    pub fn steering(&self) -> Steering {
        Steering { varies: self.steer, until_quiet: self.until_quiet, folder: self.corpus.clone() }
    }

    /// The part of them that is played here.
    ///
    /// # Errors
    /// What the environment lacks that should say so.
    pub fn shard(&self) -> Result<Shard, String> {
        match self.shard {
            None => Ok(Shard::WHOLE),
            Some(ShardArg::This(shard)) => Ok(shard),
            Some(ShardArg::Auto) => shard_of_job(),
        }
    }

    /// How many simulations run at a time.
    pub fn jobs(&self) -> usize {
        self.jobs.map_or_else(cores, usize::from).min(usize::from(JOBS_MAX))
    }
}

/// A shard, as given on the command line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ShardArg {
    /// Read from the environment of an indexed Job.
    Auto,
    /// This one.
    This(Shard),
}

impl FromStr for ShardArg {
    type Err = SeedsError;

    fn from_str(text: &str) -> Result<Self, SeedsError> {
        if text == "auto" { Ok(Self::Auto) } else { text.parse().map(Self::This) }
    }
}

/// How `run` presents results.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RunFormat {
    /// As text, for any number of drills.
    Told(Format),
    /// As a drawing, for one drill.
    Drawn(Drawing),
}

impl ValueEnum for RunFormat {
    fn value_variants<'a>() -> &'a [Self] {
        &[
            Self::Told(Format::Text),
            Self::Told(Format::Json),
            Self::Told(Format::Junit),
            Self::Told(Format::Sarif),
            Self::Told(Format::Github),
            Self::Drawn(Drawing::Perfetto),
            Self::Drawn(Drawing::Mermaid),
        ]
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        match self {
            Self::Told(format) => format.to_possible_value(),
            Self::Drawn(drawing) => drawing.to_possible_value(),
        }
    }
}

impl RunFormat {
    /// The option for a drawing, which shows one run.
    pub const fn drawn(self) -> Option<&'static str> {
        match self {
            Self::Told(_) => None,
            Self::Drawn(Drawing::Perfetto) => Some("--format perfetto"),
            Self::Drawn(Drawing::Mermaid) => Some("--format mermaid"),
        }
    }
}

/// The format of one run's story.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum StoryFormat {
    /// For people
    Text,
    /// One JSON object
    Json,
}

/// Reads `--seed`.
///
/// # Errors
/// What it has to be.
pub fn seed(text: &str) -> Result<u64, String> {
    text.parse().map_err(|_| format!("a seed is a whole number from 0 to {}", u64::MAX))
}

/// Reads a duration in real time.
///
/// # Errors
/// What it has to be.
pub fn time(text: &str) -> Result<Duration, String> {
    humantime::parse_duration(text).map_err(|_| "write a number and its unit, such as 30s or 5min".to_owned())
}

/// One run to look at.
#[derive(Debug, Clone, Args)]
pub(crate) struct CaseArgs {
    /// A scenario file, or an artifact of a run that failed (*.json)
    #[arg(value_name = "FILE")]
    pub(crate) file: PathBuf,
    /// Seed of every random choice [default: the scenario's own, or the artifact's]
    #[arg(long, value_name = "N", value_parser = seed, allow_negative_numbers = true)]
    pub(crate) seed: Option<u64>,
}

/// Reads `--until-quiet`.
fn quiet_drills(text: &str) -> Result<u64, String> {
    let drills = text.parse().ok().filter(|drills| *drills >= QUIET_MIN);
    drills.ok_or_else(|| format!("it is a number of drills, at least {QUIET_MIN}; for a time, use --budget"))
}

/// How many simulations this machine runs at a time.
pub(super) fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Reads `--jobs`.
pub(super) fn jobs(text: &str) -> Result<u16, String> {
    let jobs = text.parse().ok().filter(|jobs| (1..=JOBS_MAX).contains(jobs));
    jobs.ok_or_else(|| format!("it is a whole number from 1 to {JOBS_MAX}"))
}

/// The shard of a pod in an indexed Job.
fn shard_of_job() -> Result<Shard, String> {
    let of_env = |name: &str| {
        let text = std::env::var(name).map_err(|_| {
            format!(
                "--shard auto reads {name}, which is not set; outside of an indexed Job, write --shard 1/4"
            )
        })?;
        text.parse::<u64>().map_err(|_| format!("--shard auto reads {name}, but {text:?} is not a number"))
    };
    let (index, of) = (of_env("JOB_COMPLETION_INDEX")?, of_env("FIREDRILL_SHARDS")?);
    Shard::new(index.saturating_add(1), of).map_err(|error| {
        if matches!(error, SeedsError::TooManyShards(_)) {
            return format!("--shard auto reads FIREDRILL_SHARDS, and {error}");
        }
        format!(
            "JOB_COMPLETION_INDEX is {index}, and FIREDRILL_SHARDS is {of}: the index counts from 0 and has to be smaller"
        )
    })
}

/// These seeds, counted from the commit's number.
fn counted_from(first: u64, seeds: Seeds) -> Result<Seeds, String> {
    match (seeds.from.checked_add(first), seeds.to.checked_add(first)) {
        (Some(from), Some(to)) => Ok(Seeds { from, to }),
        (Some(_) | None, Some(_) | None) => Err(format!(
            "--seed-from-commit starts at seed {first}, and {seeds} above that exceeds the largest seed, {}; use a \
             smaller --seeds",
            u64::MAX - 1
        )),
    }
}

/// A first seed that depends only on the commit, and is the same on every machine.
fn commit_seed() -> Result<u64, String> {
    let no = |why: String| {
        format!(
            "--seed-from-commit runs `git rev-parse HEAD`, and {why}; set the first seed with --seeds instead"
        )
    };
    let asked = Command::new("git").args(["rev-parse", "HEAD"]).output();
    let answer = asked.map_err(|error| no(format!("git cannot be started: {error}")))?;
    if !answer.status.success() {
        return Err(no("this is not a git repository with a commit".to_owned()));
    }
    let hash = String::from_utf8_lossy(&answer.stdout);
    let digits = hash.get(..(COMMIT_BITS / 4) as usize).unwrap_or_default();
    u64::from_str_radix(digits, 16).map_err(|_| no(format!("it answered {:?}", hash.trim())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_above_the_commits_stay_seeds_or_are_refused() {
        let first = 0xffff_ffff_ffff;
        let moved = counted_from(first, Seeds { from: 5, to: 8 });
        assert_eq!(moved, Ok(Seeds { from: first + 5, to: first + 8 }));
        let last = Seeds { from: 0, to: u64::MAX - first };
        assert_eq!(counted_from(first, last).map(|seeds| seeds.to), Ok(u64::MAX));
        for beyond in
            [Seeds { from: 0, to: u64::MAX - first + 1 }, Seeds { from: u64::MAX - 1, to: u64::MAX }]
        {
            let refused = counted_from(first, beyond).unwrap_err();
            assert!(
                refused.contains("starts at seed 281474976710655") && refused.contains("largest seed"),
                "{refused}"
            );
        }
    }
}
