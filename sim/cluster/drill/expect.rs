//! How our cluster evaluates the expectations of a scenario.
//!
//! The [`Expectations`](firedrill::drill::Expectations) that every system has decide what a fact has to be, and when.
//! A fact's truth is stored per host and checked again only when that host's view or document changed, so a handled
//! input that changes nothing costs a comparison. A node that has said goodbye is not asked.

use std::collections::{BTreeMap, BTreeSet};

use firedrill::drill::{self, Decision, Demand, Witnesses};
use firedrill::record::Expectation;
use firedrill::scenario::Belief;
use firedrill_core::id::{CounterName, NodeId};
use firedrill_core::io::Event;
use firedrill_core::metrics::Metrics;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::node::Node;
use firedrill_core::time::Instant;

use super::belief::{SharedAudit, meets};
use super::{belief, stored, timeline, words};
use crate::engine::{Engine, HostState, Step, clocks};
use crate::scenario::catalog;
use crate::scenario::model::{Bound, EventPattern, Fact, HostIx, Scenario, Window};
use crate::truth::pattern;

/// What each host says of a fact, the store where that is asked; none where it does not run, or is not asked.
type Says = Vec<Option<bool>>;

/// What facts depend on besides the state of cores.
#[derive(Debug, Default)]
pub(super) struct Truth {
    /// What the workload added, by counter.
    added: BTreeMap<CounterName, u64>,
    /// The readiness of the hosts whose handle reports it. It overrides that of the core.
    readiness: BTreeMap<HostIx, bool>,
}

/// A node to be asked, and its counts for when a fact is about those.
#[derive(Clone, Copy)]
struct Witness<'a> {
    host: HostIx,
    node: &'a Node,
    metrics: &'a dyn Fn() -> Metrics,
    audit: &'a SharedAudit,
}

/// The whole cluster, for queries.
struct Everybody<'a> {
    scenario: &'a Scenario,
    pub(super) truth: &'a Truth,
    engine: &'a dyn Engine,
}

/// Expectations that are open and undecided, by what may decide them.
#[derive(Debug)]
struct Open {
    /// Facts about views and counters, per host.
    on_change: Vec<Vec<usize>>,
    /// Facts about metrics and issuance, per host.
    on_step: Vec<Vec<usize>>,
    /// Facts about the store of the netting.
    on_store: Vec<usize>,
    /// Facts that compare with the workload's increments.
    on_truth: Vec<usize>,
}

/// All expectations of a run.
#[derive(Debug)]
pub(super) struct Expectations<'s> {
    scenario: &'s Scenario,
    /// For facts about audits: which rows of each host were added up last.
    audited: Vec<Vec<Option<u64>>>,
    pub(super) truth: Truth,
    verdicts: Verdicts<'s>,
}

/// What is known so far, and the results.
#[derive(Debug)]
struct Verdicts<'s> {
    scenario: &'s Scenario,
    all: drill::Expectations<'s, Fact>,
    says: Vec<Says>,
    /// The hosts that run, and cannot be asked yet.
    booting: BTreeSet<HostIx>,
    open: Open,
}

impl Demand for Fact {
    type Event = EventPattern;

    fn event(&self) -> Option<&EventPattern> {
        if let Self::Event(event) = self { Some(event) } else { None }
    }
}

impl<'s> Expectations<'s> {
    pub(super) fn new(scenario: &'s Scenario) -> Self {
        let (expects, hosts) = (scenario.expects.len(), scenario.hosts.len());
        Self {
            scenario,
            audited: vec![vec![None; hosts]; expects],
            truth: Truth::default(),
            verdicts: Verdicts {
                scenario,
                all: drill::Expectations::new(&scenario.expects),
                says: vec![Says::new(); expects],
                booting: BTreeSet::new(),
                open: Open {
                    on_change: vec![Vec::new(); hosts],
                    on_step: vec![Vec::new(); hosts],
                    on_store: Vec::new(),
                    on_truth: Vec::new(),
                },
            },
        }
    }

    /// An expectation begins to count.
    pub(super) fn open(&mut self, ix: usize, at: Instant, engine: &dyn Engine) {
        let Verdicts { all, open, .. } = &mut self.verdicts;
        all.open(ix, clocks::world_instant(at));
        let expect = &self.scenario.expects[ix];
        if !all.is_open(ix) || expect.fact.is_event() || expect.window == Window::AtEnd {
            return;
        }
        let lists = match expect.fact {
            Fact::View { .. } | Fact::Counter { .. } => &mut open.on_change,
            Fact::Metric { .. }
            | Fact::Lease { .. }
            | Fact::Claim(..)
            | Fact::Decision { .. }
            | Fact::Audit { .. }
            // Nobody is asked about these.
            | Fact::Balance { .. }
            | Fact::Session { .. }
            | Fact::Event(_) => &mut open.on_step,
        };
        for host in asked(self.scenario, &expect.fact) {
            lists[host.0].push(ix);
        }
        if expect.fact.is_of_store() {
            open.on_store.push(ix);
        }
        if matches!(expect.fact, Fact::Counter { value: Bound::Truth, .. }) {
            open.on_truth.push(ix);
        }
        self.ask_everybody(ix, at, engine);
    }

    /// A node reported an event that scenarios can name. Tells whether everybody has to be asked about what it opened.
    pub(super) fn event(&mut self, step: &Step<'_>, word: &str, event: &Event) -> bool {
        let is = |wanted: &EventPattern| pattern::matches(wanted, word, event, step.host, step.node);
        let seen = || {
            let name = words::host_name(self.scenario, step.host);
            match timeline::seal(event) {
                Some(seal) => format!("{name} {seal}"),
                None => format!("it happened on {name}"),
            }
        };
        self.verdicts.all.event(clocks::world_instant(step.at), is, seen);
        if self.verdicts.all.has_news() {
            self.verdicts.close_decided();
        }
        self.verdicts.all.has_opened()
    }

    /// The expectations that an event has opened since the last call, and when.
    pub(super) fn take_opened(&mut self) -> Vec<(usize, firedrill_world::Instant)> {
        self.verdicts.all.take_opened()
    }

    /// An expectation counts no more.
    pub(super) fn close(&mut self, ix: usize, at: Instant) {
        let was_open = self.verdicts.all.is_open(ix);
        self.verdicts.all.close(ix, clocks::world_instant(at));
        if was_open {
            self.verdicts.note_unasked(ix);
        }
        self.verdicts.open.close(ix);
    }

    /// A node handled an input. `changed` says whether its view or document did.
    #[inline]
    pub(super) fn step(&mut self, step: &Step<'_>, changed: bool) {
        if changed && !self.verdicts.open.on_change[step.host.0].is_empty() {
            self.ask(|open| &open.on_change, step);
        }
        if !self.verdicts.open.on_step[step.host.0].is_empty() {
            self.ask(|open| &open.on_step, step);
        }
    }

    /// What the store of the netting has may have changed.
    pub(super) fn stored(&mut self, at: Instant, store: &LedgerState) {
        for ix in self.verdicts.open.on_store.clone() {
            let fact = &self.scenario.expects[ix].fact;
            let says = stored::holds(fact, store);
            if self.verdicts.says[ix] != [says] {
                self.verdicts.says[ix] = vec![says];
                self.verdicts.weigh(ix, at, || vec![stored::testify(fact, store)]);
            }
        }
    }

    #[inline(never)]
    fn ask(&mut self, by_host: fn(&Open) -> &[Vec<usize>], step: &Step<'_>) {
        let audit = &SharedAudit::new();
        for ix in by_host(&self.verdicts.open)[step.host.0].clone() {
            let fact = &self.scenario.expects[ix].fact;
            if let Fact::Audit { .. } = fact {
                let rows = belief::rows_version(step.node);
                let audited = &mut self.audited[ix][step.host.0];
                if std::mem::replace(audited, rows) == rows {
                    continue;
                }
            }
            let witness = Witness { host: step.host, node: step.node, metrics: &|| step.metrics(), audit };
            let says = says(fact, witness, &self.truth);
            if std::mem::replace(&mut self.verdicts.says[ix][step.host.0], says) != says {
                let told = || vec![testify(self.scenario, step.host, fact, witness, &self.truth)];
                self.verdicts.weigh(ix, step.at, told);
            }
        }
    }

    /// A host was started. On turmoil, its node exists only from the next tick on.
    pub(super) fn started(&mut self, host: HostIx, engine: &dyn Engine) {
        let mut exists = false;
        engine.with_node(host, &mut |_| exists = true);
        if !exists && engine.state(host) != HostState::Down {
            self.verdicts.booting.insert(host);
        }
    }

    /// A host has taken its first step, so the facts that waited for it can be decided.
    pub(super) fn booted(&mut self, host: HostIx, at: Instant) {
        if self.verdicts.booting.remove(&host) {
            for ix in self.verdicts.open.of(host) {
                self.verdicts.weigh(ix, at, Vec::new);
            }
        }
    }

    /// The handle of a host reports another readiness.
    pub(super) fn readiness(&mut self, host: HostIx, at: Instant, is_ready: bool) {
        self.truth.readiness.insert(host, is_ready);

        for ix in self.verdicts.open.of(host) {
            let fact = &self.scenario.expects[ix].fact;
            if let Fact::Claim(_, claim) = fact
                && fact.is_readiness()
                && let Some(says) = &mut self.verdicts.says[ix][host.0]
            {
                *says = claim.is_met_by(&Belief::Truth(is_ready));
                let name = words::host_name(self.scenario, host);
                self.verdicts.weigh(ix, at, || vec![format!("{name} has ready {is_ready}")]);
            }
        }
    }

    /// A host went down: it is not asked any more, and what the others say counts alone.
    pub(super) fn down(&mut self, host: HostIx, at: Instant) {
        self.verdicts.booting.remove(&host);
        for ix in self.verdicts.open.of(host) {
            self.verdicts.says[ix][host.0] = None;
            self.audited[ix][host.0] = None;
            self.verdicts.weigh(ix, at, Vec::new);
        }
    }

    /// The workload added to a counter.
    pub(super) fn incremented(&mut self, counter: &CounterName, by: u64, at: Instant, engine: &dyn Engine) {
        let sum = self.truth.added.entry(counter.clone()).or_default();
        *sum = sum.saturating_add(by);
        for ix in self.verdicts.open.on_truth.clone() {
            self.ask_everybody(ix, at, engine);
        }
    }

    /// The last moment has passed at which an expectation could be met; the next such moment, if it goes on.
    pub(super) fn deadline(
        &mut self,
        ix: usize,
        at: firedrill_world::Instant,
        engine: &dyn Engine,
    ) -> Option<firedrill_world::Instant> {
        let Self { scenario, truth, verdicts, .. } = self;
        let next = verdicts.all.deadline(ix, at, &Everybody { scenario, truth, engine });
        verdicts.close_decided();
        next
    }

    /// The time limit: what had to hold all the time has stood its test.
    pub(super) fn end_drill(&mut self, at: Instant, engine: &dyn Engine) {
        let Self { scenario, truth, verdicts, .. } = self;
        let open: Vec<usize> = verdicts.all.open_ones().map(|(ix, _)| ix).collect();
        verdicts.all.end_drill(clocks::world_instant(at), &Everybody { scenario, truth, engine });
        open.into_iter().for_each(|ix| verdicts.note_unasked(ix));
        verdicts.close_decided();
    }

    /// After the liveness phase: everything else is decided.
    pub(super) fn end_run(&mut self, at: Instant, engine: &dyn Engine) {
        let Self { scenario, truth, verdicts, .. } = self;
        let everybody = Everybody { scenario, truth, engine };
        let open: Vec<_> = verdicts.all.open_ones().collect();

        verdicts.all.end_run(clocks::world_instant(at), &everybody);
        for (ix, fact) in open {
            verdicts.all.note_unasked(ix, || unasked(scenario, fact, &everybody.survey(fact)));
        }
        verdicts.close_decided();
    }

    /// The run ended early: what was not decided by then did not hold.
    pub(super) fn abandon(&mut self, at: Instant) {
        self.verdicts.all.abandon(clocks::world_instant(at));
    }

    /// What was decided since the last call, in words: which, the expectation, whether it held, when.
    pub(super) fn take_news(&mut self) -> Vec<(usize, String, bool, Instant)> {
        let tell = |(ix, Decision { held, at, seen })| {
            let expect = words::expect(self.scenario, &self.scenario.expects[ix]);
            let seen = seen.map_or_else(String::new, |seen| format!(", {seen}"));
            let text = format!("{expect}: {}{seen}", if held { "holds" } else { "does not hold" });
            (ix, text, held, clocks::instant(at))
        };
        self.verdicts.all.take_news().into_iter().map(tell).collect()
    }

    /// Whether something was decided since the last call of [`Expectations::take_news`].
    pub(super) const fn has_news(&self) -> bool {
        self.verdicts.all.has_news()
    }

    /// The verdicts, in the order of the file.
    pub(super) fn results(&self) -> Vec<Expectation> {
        self.verdicts.all.recorded(|expect| words::expect(self.scenario, expect))
    }

    /// Holds an expectation against what everybody says now.
    fn ask_everybody(&mut self, ix: usize, at: Instant, engine: &dyn Engine) {
        let Self { scenario, truth, verdicts, .. } = self;
        let (everybody, fact) = (Everybody { scenario, truth, engine }, &scenario.expects[ix].fact);
        verdicts.says[ix] = everybody.survey(fact);
        verdicts.weigh(ix, at, || everybody.testify(fact));
    }
}

impl Verdicts<'_> {
    /// Decides an expectation about nodes if what they say now does so.
    fn weigh(&mut self, ix: usize, at: Instant, testify: impl FnOnce() -> Vec<String>) {
        let expect = &self.scenario.expects[ix];
        let says = &self.says[ix];

        // What must never be so must not be so on any node.
        let holds =
            if expect.window == Window::Never { says.iter().copied().max().flatten() } else { verdict(says) };
        // One host can refute that all agree, but a host that is still booting has not agreed.
        let is_refuted = holds == Some(expect.window == Window::Never);
        if !is_refuted && self.booting.iter().any(|host| self.open.of(*host).contains(&ix)) {
            return;
        }

        self.all.weigh(ix, clocks::world_instant(at), holds, testify);
        self.note_unasked(ix);
        if !self.all.is_open(ix) {
            self.open.close(ix);
        }
    }

    /// If an expectation has just been met, notes the hosts that it names and that could not be asked.
    fn note_unasked(&mut self, ix: usize) {
        self.all.note_unasked(ix, || unasked(self.scenario, &self.scenario.expects[ix].fact, &self.says[ix]));
    }

    fn close_decided(&mut self) {
        let Self { all, says, open, .. } = self;
        (0..says.len()).filter(|ix| !all.is_open(*ix)).for_each(|ix| open.close(ix));
    }
}

impl Open {
    /// The expectations that ask this host.
    fn of(&self, host: HostIx) -> Vec<usize> {
        self.on_change[host.0].iter().chain(&self.on_step[host.0]).copied().collect()
    }

    /// An expectation is decided.
    fn close(&mut self, ix: usize) {
        let Self { on_change, on_step, on_store, on_truth } = self;
        let lists = on_change.iter_mut().chain(on_step).chain([on_store, on_truth]);
        lists.for_each(|list| list.retain(|open| *open != ix));
    }
}

impl Everybody<'_> {
    /// What every host a fact names says, or the store.
    fn survey(&self, fact: &Fact) -> Says {
        if fact.is_of_store() {
            let mut says = None;
            self.engine.with_store(&mut |store| says = stored::holds(fact, store));
            return vec![says];
        }
        let mut all = vec![None; self.scenario.hosts.len()];
        self.ask(fact, &mut |host, witness| all[host.0] = says(fact, witness, self.truth));
        all
    }

    /// Asks every host that a fact names and that runs.
    fn ask(&self, fact: &Fact, ask: &mut dyn FnMut(HostIx, Witness<'_>)) {
        for host in asked(self.scenario, fact) {
            if self.engine.state(host) != HostState::Down {
                let metrics = || self.engine.metrics(host).unwrap_or_default();
                let audit = &SharedAudit::new();
                self.engine
                    .with_node(host, &mut |node| ask(host, Witness { host, node, metrics: &metrics, audit }));
            }
        }
    }
}

impl Witnesses<Fact> for Everybody<'_> {
    fn holds(&self, fact: &Fact) -> Option<bool> {
        verdict(&self.survey(fact))
    }

    fn testify(&self, fact: &Fact) -> Vec<String> {
        let mut told = Vec::new();
        if fact.is_of_store() {
            self.engine.with_store(&mut |store| told.push(stored::testify(fact, store)));
        }
        self.ask(fact, &mut |host, witness| {
            told.push(testify(self.scenario, host, fact, witness, self.truth));
        });
        told
    }
}

/// The hosts a fact asks.
fn asked(scenario: &Scenario, fact: &Fact) -> Vec<HostIx> {
    match fact.on() {
        [] if fact.is_event() || fact.is_of_store() => Vec::new(),
        [] => (0..scenario.hosts.len()).map(HostIx).collect(),
        named => named.to_vec(),
    }
}

/// The hosts that a fact names, and that say nothing.
fn unasked<'s>(scenario: &'s Scenario, fact: &Fact, says: &[Option<bool>]) -> Vec<&'s str> {
    let silent = fact.on().iter().filter(|host| says.get(host.0) == Some(&None));
    silent.map(|host| words::host_name(scenario, *host)).collect()
}

/// The value of a fact, given what each host says.
fn verdict(says: &[Option<bool>]) -> Option<bool> {
    says.iter().flatten().copied().reduce(|all, one| all && one)
}

fn believed(row: &catalog::Fact, witness: Witness<'_>, truth: &Truth) -> Option<Belief> {
    match truth.readiness.get(&witness.host) {
        Some(is_ready) if row.name == catalog::READY => Some(Belief::Truth(*is_ready)),
        Some(_) | None => row.believed(witness.node),
    }
}

/// What one node says of a fact.
fn says(fact: &Fact, witness: Witness<'_>, truth: &Truth) -> Option<bool> {
    let node = witness.node;
    if node.has_departed() {
        return None;
    }
    match fact {
        Fact::View { members, .. } => Some(view_is(node, members)),
        Fact::Counter { name, value, .. } => Some(meets(*value, node.counter(name), truth.added.get(name))),
        Fact::Metric { name, label, value, .. } => {
            let reading = metric(witness, name, label.as_ref());
            Some(reading.is_some_and(|reading| meets(*value, reading, None)))
        }
        Fact::Claim(row, claim) => believed(row, witness, truth).map(|belief| claim.is_met_by(&belief)),
        Fact::Lease { .. } | Fact::Decision { .. } | Fact::Audit { .. } => {
            belief::holds(fact, node, witness.audit)
        }
        Fact::Event(_) | Fact::Balance { .. } | Fact::Session { .. } => None,
    }
}

/// What one node has to show, in words.
fn testify(scenario: &Scenario, host: HostIx, fact: &Fact, witness: Witness<'_>, truth: &Truth) -> String {
    let node = witness.node;
    let name = words::host_name(scenario, host);
    match fact {
        Fact::View { .. } => {
            let mut ids: Vec<&str> = node.peers_in_view().map(|(id, _)| id.as_str()).collect();
            ids.push(node.id().as_str());
            ids.sort_unstable();
            format!("{name} sees {}", words::list(ids))
        }
        Fact::Counter { name: counter, value: Bound::Truth, .. } => {
            let added = truth.added.get(counter).copied().unwrap_or_default();
            format!("{name} reads {} of {added}", node.counter(counter))
        }
        Fact::Counter { name: counter, .. } => format!("{name} reads {}", node.counter(counter)),
        Fact::Metric { name: series, label, .. } => match metric(witness, series, label.as_ref()) {
            Some(reading) => format!("{name} has {reading}"),
            None => format!("{name} has no such series"),
        },
        Fact::Claim(row, claim) => match believed(row, witness, truth) {
            Some(belief) => {
                let belief = belief.say(|host| words::host_name(scenario, host));
                format!("{name} has {} {belief}", claim.subject)
            }
            None => format!("{name} takes no part in it"),
        },
        Fact::Lease { .. } | Fact::Decision { .. } | Fact::Audit { .. } => belief::testify(fact, node, name),
        Fact::Event(_) | Fact::Balance { .. } | Fact::Session { .. } => String::new(),
    }
}

/// Whether a node's view is exactly these ids, in whatever order they are given.
fn view_is(node: &Node, members: &[NodeId]) -> bool {
    let mut peers = 0;
    for (id, _) in node.peers_in_view() {
        if !members.contains(id) {
            return false;
        }
        peers += 1;
    }
    peers + 1 == members.len() && members.contains(node.id())
}

fn metric(witness: Witness<'_>, name: &str, label: Option<&(String, String)>) -> Option<u64> {
    let metrics = (witness.metrics)();
    let wanted = label.map(|(label, value)| (label.as_str(), value.as_str()));
    let issuance = witness.node.issuance().map(|issuance| issuance.metrics().series());
    let mut series = metrics.series().chain(issuance.into_iter().flatten());
    series.find(|series| series.name == name && series.label == wanted).map(|series| series.value)
}
