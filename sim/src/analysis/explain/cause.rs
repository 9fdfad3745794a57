//! What points at the cause of a failure of programs: lost data, dead connections, crashes, waits and unusual lines.

use std::collections::{BTreeMap, BTreeSet};
use std::io::sink;

use firedrill_world::HostIx;
use serde::Serialize;

use super::log;
use super::suspects::{Certainty, Experiment, Suspect, Symptoms};
use crate::model::clients;
use crate::model::ordering::OrderByKey;
use crate::model::outcome::Entry;
use crate::model::record::{BrokenRule, Detail, Event, EventKind, NoteKind, Record};
use crate::model::scenario::{CONVERGES, DrillSpec, describe, without_steps};
use crate::model::text::say::{counted, seconds};
use crate::running::drill::{Driver, Options};
use crate::running::inspect::{Aim, Evidence, HalfOpen, Look, Loss, Moment, Process, Sync};
use crate::running::pool::{Lookahead, Pool, RunRequest};
use crate::running::stop::Stop;

const CRASHES_MAX: usize = 2;
/// How many other seeds, and drills with a step less, are tried for a run that passes.
const SEEDS_TRIED: u64 = 2;
const STEPS_TRIED: usize = 4;
/// A shorter silence is the gap between two heartbeats.
const SILENCE_US: u64 = 250_000;

/// What is known of one run beyond its verdict.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Diagnosis {
    /// What may have caused the failure, the surest first.
    pub(crate) suspects: Vec<Suspect>,
    /// The connections that processes waited on in vain.
    half_open: Vec<HalfOpen>,
    /// The likeliest losses that no replay has shown to be harmless.
    pub(crate) losses: Vec<Loss>,
    pub(crate) crashes: Vec<Process>,
    /// Who went down without a sync after a write that is lost.
    pub(crate) unsynced: Option<String>,
    /// The threads that are stuck, or those of the nodes that do not recover.
    pub(crate) waits: Vec<Process>,
    /// Whom the node that answered a read had not heard from.
    pub(crate) silence: Option<String>,
    /// What nodes sent each other with an id that the verdict names.
    pub(crate) messages: Vec<Entry>,
    /// The passing run that the log is compared with, in words.
    pub(crate) compared_with: Option<String>,
    /// The first line of each shape that it does not print.
    pub(crate) unusual: Vec<Entry>,
    /// The operations that the verdict names, by their places in the history.
    #[serde(skip)]
    pub(crate) named: Vec<usize>,
    /// The shapes of the lines of the passing run.
    #[serde(skip)]
    pub(crate) usual: Option<BTreeSet<String>>,
    #[serde(skip)]
    pub(crate) evidence: Evidence,
    /// For a finding, the files of the real machine that the run has read, with their hashes.
    #[serde(skip)]
    pub(crate) files: BTreeMap<String, String>,
}

impl Diagnosis {
    /// Plays the run once more to look into it, and a few others until `stop_experiments`. `None` unless the nodes are programs.
    pub(crate) fn of<S: Driver>(
        pool: &Pool<S>,
        scenario: &DrillSpec,
        record: &Record,
        is_for_finding: bool,
        stop: &Stop,
        stop_experiments: &Stop,
    ) -> Option<Self> {
        S::isolation()?;
        let history = &record.history.entries;
        let broken = record.violation.as_ref();
        let nodes = (0..scenario.hosts.len()).map(HostIx).filter(|_| !record.has_passed()).collect();
        let ids = broken.map(|broken| log::ids(broken, &scenario.host_names())).unwrap_or_default();
        let look = Look { moment: Moment::End, nodes, aim: Aim::Threads, ids, repair: None };
        let streams = (&mut sink() as _, &mut sink() as _);
        let mut evidence = pool.system.inspect(scenario, (record.seed, stop), &look, streams).ok()?;
        let files = if is_for_finding { S::files_of_last_run() } else { BTreeMap::new() };
        let Some(failed_us) = failed_us(record) else {
            return Some(Self { evidence, files, ..Self::default() });
        };
        let named = broken.map(|broken| named(broken, history)).unwrap_or_default();
        let operations: Vec<&clients::Entry> = named.iter().map(|place| &history[*place]).collect();
        let (compared_with, usual) =
            passing_run(pool, scenario, record, is_for_finding, stop_experiments).unzip();
        let unusual =
            usual.as_ref().map(|usual| log::unusual(scenario, &record.story, usual, &evidence.probes));
        let mut crashes = std::mem::take(&mut evidence.crashes);
        crashes.retain(|crash| crash.crashed_us <= Some(failed_us));

        let replay = |repair| {
            Some(Symptoms::of(&pool.system.play_repaired(
                scenario,
                (record.seed, stop_experiments),
                repair,
            )?))
        };
        let syncs_of_write = syncs_of_write(&evidence.syncs, &operations);
        let experiment = Experiment { scenario, record, failed_us, syncs_of_write, replay: &replay };
        let mut losses = ranked(&evidence.losses, failed_us, broken, &operations);
        let mut half_open = std::mem::take(&mut evidence.half_open);
        let unsynced = unsynced(scenario, record, &evidence, &operations);
        let silence = silence(scenario, record, history, &operations);

        let guess =
            |what, note: &String| Suspect::new(Certainty::Guess, what, Vec::new(), vec![note.clone()]);
        let mut suspects = experiment.test_losses(&mut losses);
        suspects
            .extend(unsynced.iter().map(|note| guess("a write was acknowledged before it was synced", note)));
        suspects.extend(silence.iter().map(|note| guess("a node that was cut off answered a read", note)));
        suspects.extend(experiment.test_connections(&mut half_open));

        // Beside a confirmed cause, guesses only distract.
        suspects.order_by_key(|suspect| suspect.certainty);
        if suspects.first().is_some_and(|first| first.certainty == Certainty::Confirmed) {
            suspects.retain(|suspect| suspect.certainty <= Certainty::Trigger);
        }

        // The exchanges of a failed request say more than a guess about a connection.
        if broken.is_some_and(|broken| broken.request().is_some()) {
            suspects.retain(|suspect| suspect.certainty <= Certainty::Trigger);
        }

        Some(Self {
            suspects,
            half_open,
            losses,
            crashes: crashes.split_off(crashes.len().saturating_sub(CRASHES_MAX)),
            waits: waiting(std::mem::take(&mut evidence.processes), broken),
            unsynced,
            silence,
            messages: (evidence.messages.iter().filter(|message| message.at_us <= failed_us))
                .map(|message| Entry {
                    text: crate::model::text::inert::line(&message.text),
                    ..message.clone()
                })
                .collect(),
            compared_with,
            unusual: unusual.into_iter().flatten().filter(|line| line.at_us <= failed_us).collect(),
            named,
            usual,
            evidence,
            files,
        })
    }

    /// The story of its run, with what the machines add to it.
    pub(crate) fn story(&self, record: &Record) -> Vec<Event> {
        let mut story = record.story.clone();
        let added = self.evidence.interrupted.iter().filter(|entry| entry.at_us < record.end.as_micros());
        story.extend(
            added.map(|entry| Event { text: crate::model::text::inert::line(&entry.text), ..entry.clone() }),
        );
        story.order_by_key(|entry| entry.at_us);
        story
    }
}

fn failed_us(record: &Record) -> Option<u64> {
    record.reported_failure()?;
    Some(record.violation.as_ref().map_or(record.end.as_micros(), |broken| broken.at_us))
}

/// Threads that are stuck; if there are none, all of the nodes that a failure to recover names, or of all nodes if it names none.
fn waiting(mut processes: Vec<Process>, broken: Option<&BrokenRule>) -> Vec<Process> {
    if processes.iter().flat_map(|process| &process.threads).any(|thread| thread.is_stuck) {
        processes.iter_mut().for_each(|process| process.threads.retain(|thread| thread.is_stuck));
        processes.retain(|process| !process.threads.is_empty());
        return processes;
    }
    let hangs = |broken: &&BrokenRule| {
        broken.liveness && broken.oracle != CONVERGES.name
            || matches!(broken.detail, Detail::Command { is_late: true, .. })
    };
    let Some(broken) = broken.filter(hangs) else { return Vec::new() };
    processes.retain(|process| broken.nodes.is_empty() || broken.nodes.contains(&process.node));
    processes
}

/// A write that only reached the memory of a program leaves no trace on its disk. That the node synced nothing after it does.
fn unsynced(
    scenario: &DrillSpec,
    record: &Record,
    evidence: &Evidence,
    named: &[&clients::Entry],
) -> Option<String> {
    let write = named.iter().find(|entry| entry.has_written())?;
    let (asked_us, answered_us) = (write.asked.as_micros(), write.reply.as_ref()?.0.as_micros());
    let last_us = named.iter().map(|entry| entry.asked.as_micros()).max()?;
    let ends = record.story.iter().filter(|entry| {
        (answered_us..=last_us).contains(&entry.at_us)
            && matches!(entry.kind, EventKind::Down | EventKind::Kernel(NoteKind::Killed))
    });
    let mut told: Vec<String> = ends
        .filter_map(|end| {
            let node = end.node.as_deref()?;
            let mut syncs =
                evidence.syncs.iter().filter(|sync| scenario.hosts[sync.host].name == node).peekable();
            // A node that never syncs may hold no data at all.
            if syncs.peek().is_none() && node != scenario.name_of(write.host) {
                return None;
            }
            let has_synced = syncs
                .any(|sync| sync.flaw.is_none() && sync.from_us >= asked_us && sync.until_us <= end.at_us);
            (!has_synced).then(|| format!("{node} went down at {} s", seconds(end.at_us)))
        })
        .collect();
    told.dedup();
    let (asked, answered) = (seconds(asked_us), seconds(answered_us));
    (!told.is_empty()).then(|| format!("The write was sent at {asked} s, and acknowledged at {answered} s. {}, with no sync completed since it was sent.", told.join(", and ")))
}

/// The syncs between the request and the reply of the write that a failure names, on the node that took it.
fn syncs_of_write<'a>(syncs: &'a [Sync], named: &[&clients::Entry]) -> Option<Vec<&'a Sync>> {
    let write = named.iter().find(|entry| entry.has_written())?;
    let asked_us = write.asked.as_micros();
    let answered_us = write.reply.as_ref()?.0.as_micros();

    let completed = syncs.iter().filter(|sync| sync.host == write.host.0 && sync.flaw.is_none());
    Some(completed.filter(|sync| asked_us <= sync.from_us && sync.until_us <= answered_us).collect())
}

/// The positions in the history of the operations that contradict each other.
fn named(broken: &BrokenRule, history: &[clients::Entry]) -> Vec<usize> {
    let is_named = |entry: &clients::Entry| broken.operations.contains(&entry.id()) && !entry.was_refused();
    (0..history.len()).filter(|place| is_named(&history[*place])).collect()
}

/// First the losses of what a named write stored, then of files that the verdict names, then the last ones.
fn ranked(all: &[Loss], failed_us: u64, broken: Option<&BrokenRule>, named: &[&clients::Entry]) -> Vec<Loss> {
    let rank = |loss: &Loss| {
        let (_, last_us) = loss.written_us;
        let has_stored = named.iter().filter(|entry| entry.has_written()).any(|write| {
            write.asked.as_micros() <= last_us
                && write.reply.as_ref().is_some_and(|(at, _)| at.as_micros() < loss.lost_us)
        });
        let name = loss.path.rsplit('/').next().unwrap_or_default();
        let is_told = broken.is_some_and(|broken| name.len() > 1 && broken.fact.contains(name));
        let is_on_node = broken.is_some_and(|broken| broken.nodes.contains(&loss.node));
        (has_stored, is_told, is_on_node, loss.lost_us, last_us)
    };
    let mut losses: Vec<Loss> = all.iter().filter(|loss| loss.lost_us <= failed_us).cloned().collect();
    losses.order_by_key(|loss| std::cmp::Reverse(rank(loss)));
    losses
}

/// Who answered the last read that the verdict names, and since when that node had not heard from the other servers.
fn silence(
    scenario: &DrillSpec,
    record: &Record,
    history: &[clients::Entry],
    named: &[&clients::Entry],
) -> Option<String> {
    let read = named.iter().filter(|entry| entry.op.is_read()).max_by_key(|entry| entry.asked)?;
    let answered = read.reply.as_ref()?.0;
    let missed_us = named.iter().map(|entry| entry.asked.as_micros()).min()?;
    let servers: BTreeSet<HostIx> =
        history.iter().map(|entry| entry.host).filter(|host| *host != read.host).collect();
    let silent = servers.into_iter().filter_map(|peer| {
        let arrivals = record.passages.iter().filter(|passage| {
            (passage.from, passage.to) == (peer, read.host)
                && !passage.lost
                && passage.bytes > 0
                && passage.ended < answered
        });
        let mut times: Vec<u64> =
            arrivals.map(|passage| passage.ended.as_micros()).chain([answered.as_micros()]).collect();
        times.sort_unstable();
        // A node may answer just after its links have come back, before it has caught up.
        let gaps = times.windows(2).filter(|gap| gap[1] >= missed_us && gap[1] - gap[0] >= SILENCE_US);
        let gap = gaps.max_by_key(|gap| gap[1] - gap[0])?;
        let (peer, from) = (scenario.name_of(peer), seconds(gap[0]));
        Some(match gap[1] == answered.as_micros() {
            true => format!("from {peer} since {from} s"),
            false => format!("from {peer} between {from} s and {} s", seconds(gap[1])),
        })
    });
    let silent = silent.collect::<Vec<_>>().join(", or ");
    let (node, at) = (scenario.name_of(read.host), seconds(answered.as_micros()));
    (!silent.is_empty())
        .then(|| format!("{node} answered the read at {at} s. It had received nothing {silent}."))
}

/// A finding was chosen to fail with most seeds, and its file says with how many.
pub(crate) fn is_worth_other_seeds(scenario: &DrillSpec, record: &Record, is_for_finding: bool) -> bool {
    let is_finding = scenario.finding.is_some() || is_for_finding;
    !is_finding || !record.cost.is_expensive()
}

/// The most similar run that passes, in words, and the shapes of its lines.
fn passing_run<S: Driver>(
    pool: &Pool<S>,
    scenario: &DrillSpec,
    record: &Record,
    is_for_finding: bool,
    stop: &Stop,
) -> Option<(String, BTreeSet<String>)> {
    let seed = record.seed;
    let steps = scenario.steps.len();
    let seeds = (1..=SEEDS_TRIED)
        .filter(|_| is_worth_other_seeds(scenario, record, is_for_finding))
        .map(|offset| scenario.neighbour(seed, offset));
    let seeds = seeds.map(|other| (format!("with seed {}", other.seed), other));
    let fewer = (0..steps).rev().take(STEPS_TRIED).filter(|_| steps > 1).map(|step| {
        let without = format!("without the step \"{}\"", describe::step(scenario, &scenario.steps[step]));
        (without, without_steps(scenario, |kept| kept != step).with_seed(seed))
    });
    let none = (steps > 0).then(|| {
        (
            format!("without its {}", counted(steps, "step")),
            without_steps(scenario, |_| false).with_seed(seed),
        )
    });

    let (descriptions, drills): (Vec<_>, Vec<_>) = seeds.chain(fewer).chain(none).unzip();
    let options = Options { story: true, ..Options::default() };
    let runs = Lookahead::new(pool, stop)
        .batch(drills.into_iter().map(|drill| RunRequest::new(drill).with(options)));

    runs.zip(descriptions).find_map(|((_, played), how)| {
        // A node that stays down prints nothing, and its run says nothing of a recovery.
        let record = played.ok().filter(|record| record.has_passed() && record.down == 0)?;
        Some((how, log::shapes(scenario, &record.story)))
    })
}
