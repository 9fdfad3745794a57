//! Campaigns of random drills, and the smallest drill that shows each kind of failure.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::Duration;

use serde_json::{Value, json};

use super::called::name;
use super::refused::{Refused, render};
use super::text::{kept, now, path, seen};
use crate::drill::{Options, Outcome, run, run_twice};
use crate::exit::Exit;
use crate::file::Report;
use crate::fuzz::{self, Found, Generator, Limits, Pace, Played, Progress};
use crate::outcome::Failure;
use crate::say::counted;
use crate::scenario::Scenario;
use crate::seeds::{Seeds, Shard};
use crate::shrink::{ShrinkLimits, shrink};
use crate::steer::{Corpus, Drills as _, Summary};
use crate::system::System;

/// How long each failure is made smaller in a campaign without a budget: most are as small as they get within a second.
const SHRINKS_FOR: Duration = Duration::from_secs(60);

/// A campaign that takes longer says so before it begins.
const TAKES_ITS_TIME: Duration = Duration::from_secs(10);

/// What came of a campaign.
#[derive(Debug)]
pub(crate) struct Campaign {
    /// The seeds, and the part of them that was to be played here.
    pub(super) seeds: Seeds,
    pub(super) shard: Shard,
    /// How many were played.
    pub(crate) played: u64,
    pub(crate) findings: Vec<Finding>,
    /// Why the run of a seed says nothing of the system.
    pub(crate) refused: Option<Report>,
    /// What it reached, if anybody looked.
    pub(super) corpus: Option<Summary>,
}

/// A kind of failure, and the smallest drill that shows it.
#[derive(Debug)]
pub(crate) struct Finding {
    pub(super) failure: Failure,
    /// The seeds that failed so.
    pub(super) seeds: Vec<u64>,
    /// The files of the corpus that took the place of some of them.
    pub(super) corpus_files: Vec<String>,
    scenario: Scenario,
    pub(super) outcome: Outcome,
    runs: u64,
    /// Whether the search for a smaller drill came to its end.
    is_small: bool,
    /// The drill as a file, and where that is kept.
    pub(crate) text: String,
    pub(crate) file: PathBuf,
}

/// The command that plays a seed as a campaign did.
pub(super) fn again(seed: u64, like: Option<&Scenario>) -> String {
    let like = like.map_or_else(String::new, |like| format!(" --like {}", path(like)));
    format!("{} fuzz --seeds {seed}{like}", name())
}

/// Says how far a campaign is: what prints nothing for a while looks as if it hung.
#[expect(clippy::print_stderr, reason = "libtest shows the output of tests only where they end")]
pub(crate) fn progress(progress: Progress<'_>) {
    match progress {
        Progress::Goes(Pace { played, a_minute, left: None }) => {
            eprintln!("  … {played} random drills so far, {a_minute} a minute");
        }
        Progress::Goes(Pace { played: 0, a_minute, left: Some(left) }) => {
            eprintln!("  … about {a_minute} random drills a minute: this takes about {}", rounded(left));
        }
        Progress::Goes(Pace { played, a_minute, left: Some(left) }) => {
            eprintln!("  … {played} random drills so far, {a_minute} a minute: about {} left", rounded(left));
        }
        Progress::Fails(Found { seed, failure }) => {
            eprintln!("  ✗ seed {seed} fails: {failure}; the smallest drill that does comes at the end");
        }
        Progress::Shrinks(seed) => eprintln!("  … shrinking seed {seed}"),
    }
}

/// A time as exact as an estimate is: `45s`, `3h 20m`.
fn rounded(time: Duration) -> String {
    let seconds = time.as_secs().max(1);
    let seconds = if seconds < 120 { seconds } else { seconds / 60 * 60 };
    humantime::format_duration(Duration::from_secs(seconds)).to_string()
}

/// Plays the drills of seeds, and makes the first of each kind of failure small. The folder has its drill before and after that.
pub(crate) fn campaign<S: System>(
    system: &S,
    seeds: Seeds,
    like: Option<&Scenario>,
    limits: Limits,
    corpus: &Corpus<Scenario>,
    keep: &Path,
) -> Result<Campaign, Refused> {
    let generator = Generator::new(system, like);
    let draw = |seed| corpus.drill(&generator, limits.shard.place(seeds, seed), seed);
    let first = generator.draw(limits.shard.nth(seeds, 0).unwrap_or(seeds.from));
    let began = now();
    run_twice(system, &first, Options::default())??;
    // Two drills on one core say how long the others take.
    let drill = began.elapsed() / 2 / u32::try_from(limits.jobs()).unwrap_or(u32::MAX);
    let pace = limits.pace(seeds, 0, drill, Duration::ZERO);
    let progress = limits.progress.unwrap_or(|_| ());
    if pace.left >= Some(TAKES_ITS_TIME) {
        progress(Progress::Goes(pace));
    }
    let Played { seeds: played, found, refused } = fuzz::campaign_with(system, seeds, like, limits, corpus);
    // The report has to be made again, as it may come from another process.
    let refused = refused.and_then(|seed| run(system, &draw(seed), Options::default()).err());
    let kinds = found.iter().map(|found| &found.failure).collect::<BTreeSet<_>>().len();
    let began = now();
    let mut findings: Vec<Finding> = Vec::new();
    for Found { seed, failure } in &found {
        let corpus_file =
            corpus.file(limits.shard.place(seeds, *seed)).map(|(file, _)| file.display().to_string());
        if let Some(known) = findings.iter_mut().find(|known| known.failure == *failure) {
            known.seeds.push(*seed);
            known.corpus_files.extend(corpus_file);
            continue;
        }
        let origin = match &corpus_file {
            Some(file) => file.clone(),
            None if corpus.steers() => format!("{} in a steered campaign", origin(*seed, like)),
            None => origin(*seed, like),
        };
        let name = format!("{}-{seed}", failure.to_string().replace([' ', '_'], "-"));
        let (name, file) = place(keep, &name, &origin);
        let scenario = Scenario { name, about: format!("Drawn from {origin}."), ..draw(*seed) };
        // Shrinking may take minutes, and whoever interrupts it has the drill.
        let is_known = file.exists();
        if !is_known {
            write(&file, &scenario.to_toml(""))?;
        }
        let is_stopped = limits.stop.is_some_and(|stop| stop.load(Ordering::Relaxed));
        let budget = match limits.budget {
            _ if is_stopped => Duration::from_secs(1),
            // All of them together take as long as the campaign at most.
            Some(budget) => {
                let left = u32::try_from(kinds - findings.len()).unwrap_or(u32::MAX);
                budget.saturating_sub(began.elapsed()) / left
            }
            None => SHRINKS_FOR,
        };
        progress(Progress::Shrinks(*seed));
        let small = ShrinkLimits { budget: Some(budget), ..ShrinkLimits::default() };
        let shrunk = shrink(system, &scenario, failure, Options::default(), small)?;
        let Some(shrunk) = shrunk else {
            // It failed a moment ago. Two runs that differ say where; otherwise it is too rare for that.
            if !is_known {
                let _ = std::fs::remove_file(&file);
            }
            run_twice(system, &scenario, Options::default())??;
            return Err(Refused::FailedOnce(*seed, failure.clone()));
        };
        let scenario = Scenario { about: format!("Shrunk from {origin}."), ..shrunk.scenario };
        let text = kept(scenario.clone(), &shrunk.outcome);
        write(&file, &text)?;
        findings.push(Finding {
            failure: failure.clone(),
            seeds: vec![*seed],
            corpus_files: corpus_file.into_iter().collect(),
            text,
            file,
            scenario,
            outcome: shrunk.outcome,
            runs: shrunk.runs,
            is_small: shrunk.finished,
        });
    }
    Ok(Campaign { seeds, shard: limits.shard, played, findings, refused, corpus: corpus.summary(played) })
}

/// Where a random drill comes from: `seed 7 of kv.toml`.
fn origin(seed: u64, like: Option<&Scenario>) -> String {
    like.map_or_else(|| format!("seed {seed}"), |like| format!("seed {seed} of {}", path(like)))
}

/// The name and the file of a finding. It replaces what an earlier campaign found in the same way, and nothing else: the folder may
/// have findings of other programs.
fn place(folder: &Path, name: &str, origin: &str) -> (String, PathBuf) {
    let is_free = |file: &Path| {
        let Ok(text) = std::fs::read_to_string(file) else { return !file.exists() };
        let about = text.parse::<toml::Table>().ok().and_then(|mut drill| drill.remove("about"));
        about.is_some_and(|about| {
            about.as_str().is_some_and(|about| about.ends_with(&format!(" from {origin}.")))
        })
    };
    let (mut own, mut number) = (name.to_owned(), 1);
    loop {
        let file = folder.join(format!("{own}.toml"));
        if is_free(&file) {
            return (own, file);
        }
        number += 1;
        own = format!("{name}-{number}");
    }
}

/// Writes a drill, into a folder that may not be there yet.
fn write(file: &Path, text: &str) -> Result<(), Refused> {
    let folder = file.parent().map_or(Ok(()), std::fs::create_dir_all);
    folder.and_then(|()| std::fs::write(file, text)).map_err(|error| Refused::File(file.to_owned(), error))
}

impl Campaign {
    /// How the command ends: by the most severe failure.
    pub(super) fn exit(&self) -> Exit {
        let worst = self.findings.iter().map(|finding| Exit::from(finding.outcome.verdict()));
        let worst = worst.chain(self.refused.as_ref().map(|_| Exit::Invalid)).max();
        worst.unwrap_or(if self.played == 0 { Exit::NothingRan } else { Exit::Pass })
    }

    /// The result in a line.
    pub(super) fn headline(&self) -> String {
        let played = format!("{} {}", many_seeds(self.played), self.seeds.source());
        match self.findings.len() {
            0 => format!("{played}: every invariant held"),
            kinds => {
                let failed = self.findings.iter().map(|finding| finding.seeds.len()).sum();
                format!("{played}: {} failed for {}", counted(failed, "seed"), counted(kinds, "reason"))
            }
        }
    }

    /// A campaign for programs.
    pub(super) fn object(&self) -> Value {
        let failures = self.findings.iter().map(|finding| {
            json!({
                "failure": finding.failure,
                "seeds": finding.seeds,
                "corpus_files": finding.corpus_files,
                "violation": finding.outcome.violation,
                "file": finding.file,
                "scenario": finding.text,
            })
        });
        json!({
            "seeds": self.seeds,
            "shard": self.shard,
            "played": self.played,
            "corpus": self.corpus,
            "exit_code": self.exit().code(),
            "refused": self.refused.as_ref().map(render),
            "failures": failures.collect::<Vec<_>>(),
        })
    }
}

fn many_seeds(number: u64) -> String {
    counted(usize::try_from(number).unwrap_or(usize::MAX), "seed")
}

impl Finding {
    /// How small it became.
    pub(super) fn size(&self) -> String {
        let Scenario { steps, hosts, .. } = &self.scenario;
        format!("{} and {}", counted(steps.len(), "step"), counted(hosts.len(), "host"))
    }

    /// What failed, how often, and how small it became.
    pub(crate) fn told(&self, played: u64) -> String {
        let Self { failure, seeds, outcome, runs, .. } = self;
        let goes_on = if self.is_small {
            String::new()
        } else {
            let file = self.file.display();
            format!(", and the search was cut short: {} shrink {file} --out {file}", name())
        };
        let facts = outcome.violation.as_ref().map_or_else(String::new, |broken| {
            format!("    rule  {}\n{}", broken.invariant, seen(broken, "    "))
        });
        let files: String =
            self.corpus_files.iter().flat_map(|file| ["    in the corpus: ", file, "\n"]).collect();
        format!(
            "\n  ✗ {failure}, {} of {}, the first is {}\n{files}{facts}    {} are left after {runs} runs{goes_on}\n",
            seeds.len(),
            many_seeds(played),
            seeds[0],
            self.size(),
        )
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU64, Ordering};

    use firedrill_world::{Effects, Input, Instant, Machine, Now};

    use super::*;
    use crate::system::{Boot, Invariants};

    /// A node that does nothing, in the run with this number.
    struct Idle(u64);

    impl Machine for Idle {
        type Message = ();
        type Request = ();
        type Response = ();
        type Record = ();
        type Event = ();

        fn handle(&mut self, _now: Now, _input: Input<Self>, _effects: &mut Effects<Self>) {}

        fn next_wake(&self) -> Option<Instant> {
            None
        }
    }

    /// Counts its runs, and fails in the third.
    #[derive(Clone, Default)]
    struct FailsOnce(Arc<AtomicU64>);

    impl System for FailsOnce {
        type Node = Idle;
        type Config = ();

        fn boot(&self, boot: Boot<'_, Self>) -> Idle {
            let is_first = boot.boot == 0 && boot.host.0 == 0;
            Idle(if is_first { self.0.fetch_add(1, Ordering::Relaxed) } else { u64::MAX })
        }

        fn invariants(invariants: &mut Invariants<Self>) {
            invariants.always("repeats", "every run is alike", |cluster| {
                let fails = cluster.running().any(|(_, node)| node.0 == 2);
                if fails { Err("this is the third run".to_owned()) } else { Ok(()) }
            });
        }
    }

    /// Fails for one of several reasons, and takes its time.
    #[derive(Clone)]
    struct FailsSlowly;

    const REASONS: [&str; 4] = ["one", "two", "three", "four"];
    const TAKES: Duration = Duration::from_millis(50);

    impl System for FailsSlowly {
        type Node = Idle;
        type Config = ();

        fn boot(&self, boot: Boot<'_, Self>) -> Idle {
            if boot.host.0 > 0 || boot.boot > 0 {
                return Idle(u64::MAX);
            }
            std::thread::sleep(TAKES);
            Idle(boot.seed.rng().between(0, 3))
        }

        fn invariants(invariants: &mut Invariants<Self>) {
            for (reason, name) in (0..).zip(REASONS) {
                invariants.always(name, "nobody is idle", move |cluster| {
                    let fails = cluster.running().any(|(_, node)| node.0 == reason);
                    if fails { Err("it is idle".to_owned()) } else { Ok(()) }
                });
            }
        }
    }

    #[test]
    fn shrinking_everything_takes_as_long_as_the_campaign_at_most() {
        let budget = Duration::from_secs(1);
        let limits = Limits { jobs: Some(1), budget: Some(budget), ..Limits::default() };
        let folder = std::env::temp_dir().join(format!("firedrill-slowly-{}", std::process::id()));
        let seeds = Seeds { from: 0, to: 1_000 };
        let found = campaign(&FailsSlowly, seeds, None, limits, &Corpus::default(), &folder)
            .expect("each fails again");
        std::fs::remove_dir_all(&folder).expect("the drills are kept");
        let runs: u64 = found.findings.iter().map(|finding| finding.runs).sum();
        let kinds = u32::try_from(found.findings.len()).expect("few");
        assert!(kinds > 1, "{found:?}");
        // Each failure is played twice before its search begins, and a step of that has up to two runs.
        let most = budget + TAKES * 3 * kinds;
        assert!(TAKES * u32::try_from(runs).expect("few") <= most, "{runs} runs for {kinds} failures");
        let told: String = found.findings.iter().map(|finding| finding.told(found.played)).collect();
        assert!(told.contains("the search was cut short"), "{told}");
    }

    #[test]
    fn a_failure_that_does_not_come_again_is_reported_as_such() {
        // Two runs compare the first seed with itself. The third is the first of the campaign.
        let limits = Limits { jobs: Some(1), ..Limits::default() };
        let folder = std::env::temp_dir().join("firedrill-fails-once");
        let found = campaign(
            &FailsOnce::default(),
            Seeds { from: 0, to: 3 },
            None,
            limits,
            &Corpus::default(),
            &folder,
        );
        let refused = found.expect_err("a failure that nobody can replay is no finding");
        assert!(matches!(refused, Refused::FailedOnce(0, _)), "{refused}");
        assert!(!folder.join("repeats-0.toml").exists(), "and no drill of it is kept");
    }
}
