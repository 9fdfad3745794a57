//! The options and the record of a run, in a form that can be sent between two processes of one test binary.
//!
//! Absent: beliefs and the triggers of marks, which only the event engine has.

use firedrill_world::{HostIx, Instant, Passage, Stats};
use serde::{Deserialize, Serialize};

use crate::clients::{self, History, Op, Reply};
use crate::drill::{Beliefs, Branch, Change, Firing, Mark, Options, Outcome};
use crate::record::basis::Basis;
use crate::record::{BrokenRule, Event, Expectation, Record, intern};
use crate::scenario::StepIx;

/// [`Options`] for another process.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct SentOptions {
    seed: Option<u64>,
    story: bool,
    trace: bool,
    marks: bool,
    inputs_max: Option<u64>,
    branch: Option<(Instant, u64, Option<Instant>)>,
}

impl From<Options> for SentOptions {
    fn from(Options { seed, story, trace, marks, inputs_max, branch }: Options) -> Self {
        let branch = branch.map(|branch| (branch.at, branch.future, branch.varies_steps_until));
        Self { seed, story, trace, marks, inputs_max, branch }
    }
}

impl From<SentOptions> for Options {
    fn from(SentOptions { seed, story, trace, marks, inputs_max, branch }: SentOptions) -> Self {
        let branch = branch.map(|(at, future, varies_steps_until)| Branch { at, future, varies_steps_until });
        Self { seed, story, trace, marks, inputs_max, branch }
    }
}

/// A [`Record`] that has yet to be closed, for another process. The places of expectations in their file are not sent.
#[derive(Debug, Serialize, Deserialize)]
pub struct SentRecord {
    seed: u64,
    hosts: usize,
    workload: clients::Workload,
    operations: Vec<SentOperation>,
    expectations: Vec<Expectation>,
    violation: Option<BrokenRule>,
    /// What the verdict rests on.
    pub basis: Basis,
    is_abandoned: bool,
    events: Vec<String>,
    labels: Vec<String>,
    unfired: Vec<usize>,
    idle: Vec<usize>,
    firings: Vec<(StepIx, Instant, bool)>,
    changes: Vec<(StepIx, Change)>,
    recovered_us: Option<u64>,
    recovers_within_us: u64,
    end: Instant,
    drill_end: Option<Instant>,
    stats: [u64; 4],
    digest: u64,
    marks: Vec<(Instant, usize, u64)>,
    story: Vec<Event>,
    passages: Vec<SentPassage>,
}

#[derive(Debug, Serialize, Deserialize)]
struct SentPassage([usize; 3], String, [Instant; 2], [bool; 4]);

/// `None` stands for [`Op::ReadAll`], whose JSON has the same tag as [`Op::Read`].
#[derive(Debug, Serialize, Deserialize)]
struct SentOperation([usize; 2], Option<Op>, Instant, Option<(Instant, Reply)>);

impl SentRecord {
    /// Packs a run.
    pub fn new(run: Record) -> Self {
        let operation = |it: clients::Entry| {
            let op = Some(it.op).filter(|op| *op != Op::ReadAll);
            SentOperation([it.client, it.host.0], op, it.asked, it.reply)
        };
        let passage = |it: Passage| {
            let flags = [it.lost, it.held, it.copy, it.corrupted];
            SentPassage([it.from.0, it.to.0, it.bytes], it.kind.into(), [it.sent, it.ended], flags)
        };

        Self {
            seed: run.seed,
            hosts: run.beliefs.len(),
            workload: run.history.workload,
            operations: run.history.entries.into_iter().map(operation).collect(),
            expectations: run.expectations,
            violation: run.violation,
            basis: run.basis,
            is_abandoned: run.is_abandoned,
            events: run.events.into_iter().map(str::to_owned).collect(),
            labels: run.labels,
            unfired: run.unfired,
            idle: run.idle,
            firings: run.firings.iter().map(|it| (it.step, it.at, it.acted)).collect(),
            changes: run.changes,
            recovered_us: run.recovered_us,
            recovers_within_us: run.recovers_within_us,
            end: run.end,
            drill_end: run.drill_end,
            stats: [
                run.stats.events,
                run.stats.frames_delivered,
                run.stats.frames_lost,
                run.stats.bytes_sent,
            ],
            digest: run.digest,
            marks: run.marks.iter().map(|it| (it.at, it.host, it.digest)).collect(),
            story: run.story,
            passages: run.passages.into_iter().map(passage).collect(),
        }
    }

    /// Packs as much of a record as an outcome has.
    pub fn of(outcome: &Outcome) -> Self {
        Self::new(outcome.record(&[]))
    }

    /// Whether the run broke an invariant.
    pub const fn has_violation(&self) -> bool {
        self.violation.is_some()
    }

    /// Unpacks the run.
    pub fn open(self) -> Record {
        let operation = |SentOperation([client, host], op, asked, reply)| clients::Entry {
            client,
            host: HostIx(host),
            op: op.unwrap_or(Op::ReadAll),
            asked,
            reply,
        };
        let passage = |SentPassage([from, to, bytes], kind, [sent, ended], [lost, held, copy, corrupted])| {
            let [from, to] = [from, to].map(HostIx);
            Passage { from, to, kind: intern(&kind), bytes, sent, ended, lost, held, copy, corrupted }
        };
        let entries = self.operations.into_iter().map(operation).collect();
        let history = History { workload: self.workload, entries };
        let [events, frames_delivered, frames_lost, bytes_sent] = self.stats;

        Record {
            seed: self.seed,
            history,
            expectations: self.expectations,
            violation: self.violation,
            basis: self.basis,
            is_abandoned: self.is_abandoned,
            events: self.events.iter().map(|name| intern(name)).collect(),
            labels: self.labels,
            unfired: self.unfired,
            idle: self.idle,
            firings: self.firings.into_iter().map(|(step, at, acted)| Firing { step, at, acted }).collect(),
            changes: self.changes,
            recovered_us: self.recovered_us,
            recovers_within_us: self.recovers_within_us,
            end: self.end,
            drill_end: self.drill_end,
            stats: Stats { events, frames_delivered, frames_lost, bytes_sent },
            digest: self.digest,
            marks: self
                .marks
                .into_iter()
                .map(|(at, host, digest)| Mark::new(at, HostIx(host), digest))
                .collect(),
            story: self.story,
            passages: self.passages.into_iter().map(passage).collect(),
            beliefs: vec![Beliefs::new(); self.hosts],
            ..Record::default()
        }
    }
}
