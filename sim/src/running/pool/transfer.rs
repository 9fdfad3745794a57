//! The options and the record of a run, in a form that can be sent between two processes of one binary.

use std::collections::BTreeMap;

use firedrill_world::{HostIx, Instant, Passage, RequestId, Stats, Trigger, Written};
use serde::{Deserialize, Serialize};

use crate::model::clients::{self, History, Op, Reply};
use crate::model::ordering::Gather;
use crate::model::record::basis::Basis;
use crate::model::record::{
    BrokenRule, Call, Change, ClientWork, Event, Expectation, Firing, Mark, NominalCost, ProcessExit, Record,
    ServiceWork, UsualRequest, intern,
};
use crate::model::scenario::{DrillSpec, StepIx};
use crate::running::drill::{Branch, Options};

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

/// A [`Record`] for another process, without what points into its files: `void`, and the places of expectations. The built-in
/// cluster never sends one, so its own fields are left out too.
#[derive(Debug, Serialize, Deserialize)]
pub struct SentRecord {
    seed: u64,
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
    other_kinds: BTreeMap<usize, Vec<String>>,
    idle: Vec<usize>,
    firings: Vec<(StepIx, Instant, bool)>,
    changes: Vec<(StepIx, Change)>,
    recovered_us: Option<u64>,
    recovers_within_us: u64,
    end: Instant,
    drill_end: Option<Instant>,
    stats: [u64; 4],
    digest: u64,
    marks: Vec<(Instant, usize, SentTrigger, u64, u64)>,
    /// Reports leave these two out of the JSON of their types.
    unmasked: Option<String>,
    are_asked_for: Vec<bool>,
    exits: Vec<ProcessExit>,
    culprit: Option<HostIx>,
    kind: String,
    identity: Option<String>,
    down: usize,
    work: Option<ClientWork>,
    services: Vec<ServiceWork>,
    usual_requests: Vec<UsualRequest>,
    kinder: Option<String>,
    cost: NominalCost,
    beliefs: Vec<BTreeMap<String, Vec<(u64, String)>>>,
    calls: Vec<Call>,
    story: Vec<Event>,
    passages: Vec<SentPassage>,
}

#[derive(Debug, Serialize, Deserialize)]
struct SentPassage([usize; 3], String, [Instant; 2], [bool; 4]);

/// `None` stands for [`Op::ReadAll`], whose JSON has the same tag as [`Op::Read`].
#[derive(Debug, Serialize, Deserialize)]
struct SentOperation([usize; 2], Option<Op>, Instant, Option<(Instant, Reply)>);

#[derive(Debug, Serialize, Deserialize)]
struct SentTrigger(#[serde(with = "TriggerShape")] Trigger);

#[derive(Serialize, Deserialize)]
#[serde(remote = "Trigger")]
enum TriggerShape {
    Boot,
    Wake,
    Deliver,
    Request(#[serde(with = "RequestIdShape")] RequestId),
    Stop,
    Persisted(#[serde(with = "WrittenShape")] Written),
    Answered(u64),
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "RequestId")]
struct RequestIdShape(u64);

#[derive(Serialize, Deserialize)]
#[serde(remote = "Written")]
enum WrittenShape {
    Durable,
    Refused,
}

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
            unmasked: run.violation.as_ref().and_then(|broken| broken.unmasked.clone()),
            are_asked_for: run.basis.skipped.iter().map(|skipped| skipped.is_asked_for).collect(),
            exits: run.exits,
            culprit: run.culprit,
            kind: run.kind,
            identity: run.identity,
            down: run.down,
            work: run.work,
            services: run.services,
            usual_requests: run.usual_requests,
            kinder: run.kinder.map(str::to_owned),
            cost: run.cost,
            calls: run.calls,
            beliefs: run
                .beliefs
                .into_iter()
                .map(|of_host| {
                    of_host.into_iter().map(|(subject, changes)| (subject.to_owned(), changes)).gather()
                })
                .collect(),
            workload: run.history.workload,
            operations: run.history.entries.into_iter().map(operation).collect(),
            expectations: run.expectations,
            violation: run.violation,
            basis: run.basis,
            is_abandoned: run.is_abandoned,
            events: run.events.into_iter().map(str::to_owned).collect(),
            labels: run.labels,
            unfired: run.unfired,
            other_kinds: run.other_kinds,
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
            marks: run
                .marks
                .iter()
                .map(|it| (it.at, it.host, SentTrigger(it.trigger), it.frames, it.digest))
                .collect(),
            story: run.story,
            passages: run.passages.into_iter().map(passage).collect(),
        }
    }

    /// Whether the run broke an invariant.
    pub const fn has_violation(&self) -> bool {
        self.violation.is_some()
    }

    /// Unpacks a run of this scenario.
    pub fn open_for(self, scenario: &DrillSpec) -> Record {
        let mut record = self.open();
        for (expectation, expect) in record.expectations.iter_mut().zip(&scenario.expects) {
            expectation.span = expect.span;
        }
        record
    }

    /// Unpacks the run.
    pub fn open(mut self) -> Record {
        for (skipped, is_asked_for) in self.basis.skipped.iter_mut().zip(self.are_asked_for) {
            skipped.is_asked_for = is_asked_for;
        }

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
            violation: self.violation.map(|broken| BrokenRule { unmasked: self.unmasked, ..broken }),
            basis: self.basis,
            is_abandoned: self.is_abandoned,
            events: self.events.iter().map(|name| intern(name)).collect(),
            labels: self.labels,
            unfired: self.unfired,
            other_kinds: self.other_kinds,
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
                .map(|(at, host, SentTrigger(trigger), frames, digest)| Mark {
                    at,
                    host,
                    trigger,
                    frames,
                    digest,
                })
                .collect(),
            story: self.story,
            passages: self.passages.into_iter().map(passage).collect(),
            beliefs: self
                .beliefs
                .into_iter()
                .map(|of_host| {
                    of_host.into_iter().map(|(subject, changes)| (intern(&subject), changes)).gather()
                })
                .collect(),
            exits: self.exits,
            culprit: self.culprit,
            kind: self.kind,
            identity: self.identity,
            down: self.down,
            work: self.work,
            services: self.services,
            usual_requests: self.usual_requests,
            kinder: self.kinder.as_deref().map(intern),
            cost: self.cost,
            calls: self.calls,
            ..Record::default()
        }
    }
}
