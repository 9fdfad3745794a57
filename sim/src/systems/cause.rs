//! What points at the cause of a failure of programs: lost data, crashes, waits, silence, and lines that a passing run lacks.

use std::collections::BTreeSet;
use std::io::sink;
use std::time::Duration;

use firedrill_world::HostIx;
use serde::Serialize;

use super::log;
use crate::clients;
use crate::drill::{Driver, Judged, Options, Outcome, Player, words};
use crate::inspect::{Aim, Evidence, Look, Loss, Moment, Process};
use crate::outcome::{Entry, EntryKind, Violation};
use crate::page::{Line, LineKind, Programs};
use crate::say::{counted, seconds, time};
use crate::scenario::{Scenario, without_steps};
use crate::stop::Stop;

/// Losses that are told. A power loss takes many pages that a database restores from its log.
const LOSSES_MAX: usize = 3;
const CRASHES_MAX: usize = 2;
/// How many other seeds, and drills with a step less, are tried for a run that passes.
const SEEDS_TRIED: u64 = 2;
const STEPS_TRIED: usize = 4;
/// A shorter silence is the gap between two heartbeats.
const SILENCE_US: u64 = 250_000;

/// What is known of one run beyond its verdict.
#[derive(Debug, Default, Serialize)]
pub(super) struct Cause {
    /// The losses that are most likely to matter.
    pub(super) losses: Vec<Loss>,
    pub(super) crashes: Vec<Process>,
    /// The processes of the nodes that do not recover.
    pub(super) waits: Vec<Process>,
    /// Whom the node that answered a read had not heard from.
    pub(super) silence: Option<String>,
    /// The passing run that the log is compared with, in words.
    pub(super) compared_with: Option<String>,
    /// The first line of each shape that it does not print.
    pub(super) unusual: Vec<Entry>,
    /// The operations that the verdict names, by their places in the history.
    #[serde(skip)]
    pub(super) named: Vec<usize>,
    /// The shapes of the lines of the passing run.
    #[serde(skip)]
    usual: Option<BTreeSet<String>>,
    #[serde(skip)]
    pub(super) evidence: Evidence,
}

impl Cause {
    /// Plays the run once more to look into it, and a few others. `None` unless the nodes are programs.
    pub(super) fn of<S: Driver>(
        system: &S,
        scenario: &Scenario,
        (outcome, history): (&Outcome, &[clients::Entry]),
        stop: &Stop,
    ) -> Option<Self> {
        S::isolation()?;
        let broken = outcome.violation.as_ref();
        let look = Look { moment: Moment::End, nodes: hanging(scenario, broken), aim: Aim::Threads };
        let streams = (&mut sink() as _, &mut sink() as _);
        let mut evidence = system.inspect(scenario, (outcome.seed, stop), &look, streams).ok()?;
        let Some(failed_us) = failed_us(outcome) else { return Some(Self { evidence, ..Self::default() }) };
        let named = broken.map(|broken| named(scenario, broken, history)).unwrap_or_default();
        let operations: Vec<&clients::Entry> = named.iter().map(|place| &history[*place]).collect();
        let (compared_with, usual) = passing_run(system, scenario, outcome.seed, stop).unzip();
        let unusual =
            usual.as_ref().map(|usual| log::unusual(scenario, &outcome.story, usual, &evidence.probes));
        let mut crashes = std::mem::take(&mut evidence.crashes);
        crashes.retain(|crash| crash.crashed_us <= Some(failed_us));
        Some(Self {
            losses: likely(&evidence.losses, failed_us, broken, &operations),
            crashes: crashes.split_off(crashes.len().saturating_sub(CRASHES_MAX)),
            waits: std::mem::take(&mut evidence.processes),
            silence: silence(scenario, outcome, history, &operations),
            compared_with,
            unusual: unusual.into_iter().flatten().filter(|line| line.at_us <= failed_us).collect(),
            named,
            usual,
            evidence,
        })
    }

    /// The story of its run, with what the machines add to it.
    pub(super) fn story(&self, outcome: &Outcome) -> Vec<Entry> {
        let mut story = outcome.story.clone();
        let added = self.evidence.interrupted.iter().filter(|entry| entry.at_us < outcome.end.as_micros());
        story.extend(added.map(|entry| Entry { text: crate::inert::line(&entry.text), ..entry.clone() }));
        story.sort_by_key(|entry| entry.at_us);
        story
    }

    /// What the page shows of it and of its run.
    pub(super) fn page<'a>(
        &'a self,
        scenario: &Scenario,
        story: &'a [Entry],
        history: &[clients::Entry],
    ) -> Programs<'a> {
        let hosts = scenario.host_names();
        let line = |entry: &'a Entry| Line {
            at_us: entry.at_us,
            lane: hosts.iter().position(|host| Some(*host) == entry.node.as_deref()),
            kind: match &self.usual {
                _ if [EntryKind::Fault, EntryKind::Violation].contains(&entry.kind) => LineKind::Fault,
                _ if !entry.is_printed() => LineKind::Simulated,
                Some(usual) if !usual.contains(&log::shape(entry, &hosts)) => LineKind::Unusual,
                Some(_) | None => LineKind::Printed,
            },
            text: &entry.text,
        };
        let mut lines: Vec<Line<'a>> = story.iter().map(line).collect();
        lines.sort_by_key(|line| line.at_us);
        let cause = serde_json::to_value(self).unwrap_or_default();
        Programs::new(&lines, (history, &self.named), &self.evidence.syncs, cause)
    }
}

fn failed_us(outcome: &Outcome) -> Option<u64> {
    outcome.failure()?;
    Some(outcome.violation.as_ref().map_or(outcome.end.as_micros(), |broken| broken.at_us))
}

/// The nodes that a failure to recover names, or all if it names none.
fn hanging(scenario: &Scenario, broken: Option<&Violation>) -> Vec<HostIx> {
    let hangs = |broken: &&Violation| {
        broken.liveness
            && ![crate::scenario::CONVERGES.name, crate::scenario::CHECKED.name].contains(&broken.oracle)
            || broken.fact.contains("does not end within")
    };
    let Some(broken) = broken.filter(hangs) else { return Vec::new() };
    let is_named =
        |host: &HostIx| broken.nodes.is_empty() || broken.nodes.contains(&scenario.hosts[host.0].name);
    (0..scenario.hosts.len()).map(HostIx).filter(is_named).collect()
}

/// Every checker names operations by their nodes and their exact times.
fn named(scenario: &Scenario, broken: &Violation, history: &[clients::Entry]) -> Vec<usize> {
    let text = format!("{} {} ", broken.fact, broken.contradiction).replace([',', ';'], " ");
    let is_told = |at: firedrill_world::Instant| {
        let at = time(Duration::from_micros(at.as_micros()));
        ["at", "by", "from", "to"].iter().any(|word| text.contains(&format!("{word} {at} ")))
    };
    let is_named = |(_, entry): &(usize, &clients::Entry)| {
        broken.nodes.iter().any(|node| node == scenario.name_of(entry.host))
            && !entry.was_refused()
            && (is_told(entry.asked) || entry.reply.as_ref().is_some_and(|(at, _)| is_told(*at)))
    };
    history.iter().enumerate().filter(is_named).map(|(place, _)| place).collect()
}

/// First the losses of what a named write stored, then of files that the verdict names, then the last ones.
fn likely(all: &[Loss], failed_us: u64, broken: Option<&Violation>, named: &[&clients::Entry]) -> Vec<Loss> {
    let rank = |loss: &Loss| {
        let (first_us, last_us) = loss.written_us;
        let has_stored = named.iter().filter(|entry| entry.has_written()).any(|write| {
            write.asked.as_micros() <= last_us
                && write.reply.as_ref().is_some_and(|(at, _)| at.as_micros() < loss.lost_us)
                && first_us <= loss.lost_us
        });
        let name = loss.path.rsplit('/').next().unwrap_or_default();
        let is_told = broken.is_some_and(|broken| name.len() > 1 && broken.fact.contains(name));
        let is_on_node = broken.is_some_and(|broken| broken.nodes.contains(&loss.node));
        (has_stored, is_told, is_on_node, loss.lost_us, last_us)
    };
    let mut losses: Vec<Loss> = all.iter().filter(|loss| loss.lost_us <= failed_us).cloned().collect();
    losses.sort_by_key(|loss| std::cmp::Reverse(rank(loss)));
    losses.truncate(LOSSES_MAX);
    losses.sort_by_key(|loss| (loss.lost_us, loss.written_us));
    losses
}

/// Who answered the last read that the verdict names, and since when that node had not heard from the other servers.
fn silence(
    scenario: &Scenario,
    outcome: &Outcome,
    history: &[clients::Entry],
    named: &[&clients::Entry],
) -> Option<String> {
    let read = named.iter().filter(|entry| entry.op.is_read()).max_by_key(|entry| entry.asked)?;
    let answered = read.reply.as_ref()?.0;
    let servers: BTreeSet<HostIx> =
        history.iter().map(|entry| entry.host).filter(|host| *host != read.host).collect();
    let silent = servers.into_iter().filter_map(|peer| {
        let arrivals = outcome.passages.iter().filter(|passage| {
            (passage.from, passage.to) == (peer, read.host)
                && !passage.lost
                && passage.bytes > 0
                && passage.ended < answered
        });
        let last_us = arrivals.map(|passage| passage.ended.as_micros()).max()?;
        let since = format!("from {} since {} s", scenario.name_of(peer), seconds(last_us));
        (answered.as_micros() - last_us >= SILENCE_US).then_some(since)
    });
    let silent = silent.collect::<Vec<_>>().join(", or ");
    let (node, at) = (scenario.name_of(read.host), seconds(answered.as_micros()));
    (!silent.is_empty())
        .then(|| format!("{node} answered the read at {at} s. It had received nothing {silent}."))
}

/// The most similar run that passes, in words, and the shapes of its lines.
fn passing_run<S: Driver>(
    system: &S,
    scenario: &Scenario,
    seed: u64,
    stop: &Stop,
) -> Option<(String, BTreeSet<String>)> {
    let steps = scenario.steps.len();
    let seeds = (1..=SEEDS_TRIED).map(|more| seed.wrapping_add(more));
    let seeds = seeds.map(|other| (format!("with seed {other}"), scenario.clone(), other));
    let fewer = (0..steps).rev().take(STEPS_TRIED).filter(|_| steps > 1).map(|step| {
        let without = format!("without {}", words::step(scenario, &scenario.steps[step]));
        (without, without_steps(scenario, |kept| kept != step), seed)
    });
    let none = (steps > 0).then(|| {
        (format!("without its {}", counted(steps, "step")), without_steps(scenario, |_| false), seed)
    });
    let mut player = Player::new(system);
    seeds.chain(fewer).chain(none).find_map(|(how, drill, seed)| {
        let options = Options { seed: Some(seed), story: true, ..Options::default() };
        // A node that stays down prints nothing, and its run says nothing of a recovery.
        let shapes = |judged: Judged| {
            (judged.outcome.failure().is_none() && judged.down == 0)
                .then(|| log::shapes(scenario, &judged.outcome.story))
        };
        Some((how, player.play(&drill, (options, stop), Duration::ZERO, shapes).ok()??))
    })
}
