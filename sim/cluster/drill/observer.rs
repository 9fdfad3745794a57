//! Observes every handled input of a run: digest, oracles, expectations, triggers, timeline.
//!
//! For most inputs (a frame that changes nothing) this only costs comparisons: no allocation, no text. The engine is
//! asked to stop if a step waits for exactly this event, if an oracle fires, or if the run is cancelled.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use firedrill::record::EventKind;
use firedrill::scenario::Action;
use firedrill_core::io::{Command, Event};
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::issuance::machine::Issuance;
use firedrill_core::netting::machine::{CallId, Netting};
use firedrill_core::placement::Placement;
use firedrill_core::time::Instant;

use super::agreement::Agreement;
use super::budget::inputs_for_calls;
use super::concessions::Concessions;
use super::expect::Expectations;
use super::happening::Lookout;
use super::options::RunOptions;
use super::takeover::Takeovers;
use super::timeline::{self, Timeline};
use super::witness::{Failed, Gone, Witness};
use super::words;
use crate::digest::Digest;
use crate::engine::api::{CallNumber, Observation, Response};
use crate::engine::{Cause, Engine, Fault, Flow, Loss, Step, Transaction, Watch};
use crate::oracles::Oracles;
use crate::oracles::model::{self, Model};
use crate::oracles::node::{no_alarm, progress};
use crate::oracles::promises::monitor::Monitor;
use crate::oracles::promises::settings::Platform;
use crate::outcome::{Violation, effort};
use crate::scenario::model::{HostIx, Scenario, Start, StepIx};
use crate::truth::pattern;
use crate::truth::reach::{CLOCK_STEPPED_CUT_OFF, INCARNATION_REUSED, MACHINE_STARTED_CUT_OFF, Reach};
use crate::truth::world::World;

/// How many inputs may pass between two checks of the cancel flag.
const CANCEL_EVERY: u32 = 1 << 12;

/// The one watcher of a run.
#[derive(Debug)]
pub(super) struct Observer<'s> {
    scenario: &'s Scenario,
    platform: Platform,
    pub(super) world: World,
    pub(super) oracles: Oracles,
    pub(super) digest: Digest,
    pub(super) expectations: Expectations<'s>,
    pub(super) timeline: Timeline<'s>,
    pub(super) agreement: Agreement,
    pub(super) takeovers: Takeovers<'s>,
    pub(super) concessions: Concessions,
    /// The first thing an oracle found.
    pub(super) violation: Option<Violation>,
    /// Whether each host's boot has had its first step.
    booted: Vec<bool>,
    /// Watermarks of each host's running boot.
    watermarks: Vec<usize>,
    /// Steps that wait for an event.
    armed: Vec<StepIx>,
    /// Steps whose event came, and when.
    triggered: Vec<(StepIx, Instant, HostIx)>,
    /// Looks out for the event that was asked about.
    pub(super) lookout: Lookout,
    /// What nodes reported so far.
    pub(super) reach: Reach,
    /// Inputs handled, bytes sent, and how much of both there may be.
    inputs: u64,
    bytes_sent: u64,
    inputs_max: u64,
    /// Movements that crashes of the store took back.
    pub(super) lost: u64,
    cancel: Option<Arc<AtomicBool>>,
    until_cancel_check: u32,
    cancelled: bool,
    /// How many reused incarnations have been reported.
    reuses_told: usize,
    witness: Option<&'s mut dyn Witness>,
    pub(super) calls: Calls,
    pub(super) promises: Option<Box<Monitor>>,
    /// Failed, and not yet shown to the witness: expectations by position, an oracle as `None`.
    unshown: Vec<Option<usize>>,
}

impl<'s> Observer<'s> {
    pub(super) fn new(
        scenario: &'s Scenario,
        world: World,
        oracles: Oracles,
        digest: Digest,
        options: &RunOptions,
        has_whole_nodes: bool,
        platform: Platform,
    ) -> Self {
        let has_model = !scenario.oracles_off.contains_key(model::RULE.name);
        let model = has_model.then(|| Box::new(Model::new(scenario.hosts.len(), has_whole_nodes)));

        Self {
            scenario,
            platform,
            world,
            oracles,
            digest,
            expectations: Expectations::new(scenario),
            timeline: Timeline::new(scenario, options.timeline),
            agreement: Agreement::new(scenario),
            takeovers: Takeovers::new(scenario, options.timeline),
            concessions: Concessions::default(),
            violation: None,
            booted: vec![false; scenario.hosts.len()],
            watermarks: vec![0; scenario.hosts.len()],
            armed: Vec::new(),
            triggered: Vec::new(),
            lookout: Lookout::new(options.tell_event),
            reach: Reach::default(),
            inputs: 0,
            bytes_sent: 0,
            lost: 0,
            inputs_max: options.inputs_max.unwrap_or(u64::MAX),
            cancel: options.cancel.clone(),
            until_cancel_check: CANCEL_EVERY,
            cancelled: false,
            reuses_told: 0,
            witness: None,
            calls: Calls::new(model),
            promises: Monitor::new(scenario, platform),
            unshown: Vec::new(),
        }
    }

    /// The same, with a witness.
    pub(super) fn before(self, witness: Option<&'s mut dyn Witness>) -> Self {
        Self { witness, ..self }
    }

    /// Informs the monitor of the promises, if there is one.
    #[inline(always)]
    pub(super) fn monitor(
        &mut self,
        inform: impl FnOnce(&mut Monitor, &World) -> Result<(), Box<Violation>>,
    ) -> Flow {
        if self.violation.is_none()
            && let Some(monitor) = &mut self.promises
            && let Err(violation) = inform(monitor, &self.world)
        {
            self.violated(*violation);
            return Flow::Stop;
        }
        Flow::Continue
    }

    /// The witness, if there is one.
    pub(super) fn witness(&mut self) -> Option<&mut (dyn Witness + 's)> {
        self.witness.as_deref_mut()
    }

    /// The drill begins or ends something.
    pub(super) fn tell_act(
        &mut self,
        at: Instant,
        step: StepIx,
        action: Option<&Action>,
        text: impl FnOnce() -> String,
    ) {
        if self.witness.is_none() && !self.timeline.is_on() {
            return;
        }
        let text = text();
        if let Some(witness) = self.witness() {
            witness.step_acts(at, step, action, &text);
        }
        let kind = match action {
            Some(action) => EventKind::FaultStart(step, action.args.named().collect()),
            None => EventKind::FaultEnd,
        };
        self.timeline.tell(at, kind, || text);
    }

    /// A fault is about to be applied.
    pub(super) fn fault_applied(&mut self, at: Instant, fault: &Fault) {
        if let Some(witness) = self.witness() {
            witness.fault(at, fault);
        }
        self.world.fault_applied(at, fault);
        self.monitor(|monitor, world| monitor.fault(world, at, fault));
        if let Some(model) = &mut self.calls.model {
            model.fault(at, fault);
        }
        if let Some((host, trace)) = clock_fault(fault)
            && self.world.is_cut_off(host)
        {
            self.reach.traces.insert(trace);
        }
        self.agreement.disturbed(at);
    }

    /// Shows the witness the frames that ended before a moment.
    pub(super) fn show_traffic(&mut self, before: Instant, engine: &mut dyn Engine) {
        if let Some(witness) = self.witness.as_deref_mut().filter(|witness| witness.follows_traffic()) {
            witness.traffic(&engine.take_traffic(before));
        }
    }

    /// Shows the witness what failed since the last call, with the cluster as it is.
    pub(super) fn show_failures(&mut self, engine: &dyn Engine) {
        let unshown = std::mem::take(&mut self.unshown);
        let Some(witness) = self.witness.as_deref_mut() else { return };
        for failed in unshown {
            let failed = match (failed, &self.violation) {
                (Some(ix), _) => Failed::Expectation(ix),
                (None, Some(violation)) => Failed::Oracle(violation),
                (None, None) => continue,
            };
            witness.failed(failed, &self.world, engine);
        }
    }

    /// A step that starts with an event waits for it from now on.
    pub(super) fn arm(&mut self, step: StepIx) {
        self.armed.push(step);
    }

    /// The steps whose event came since the last call, when and where.
    pub(super) fn take_triggered(&mut self) -> Vec<(StepIx, Instant, HostIx)> {
        std::mem::take(&mut self.triggered)
    }

    /// Whether the run is over before its time: an oracle fired, or it was cancelled.
    pub(super) const fn is_over(&self) -> bool {
        self.violation.is_some() || self.cancelled
    }

    /// Whether the run was cancelled.
    pub(super) const fn is_cancelled(&self) -> bool {
        self.cancelled
    }

    /// Checks the cancel flag now.
    pub(super) fn check_cancel(&mut self) {
        self.until_cancel_check = CANCEL_EVERY;
        self.cancelled |= self.cancel.as_ref().is_some_and(|flag| flag.load(Ordering::Relaxed));
    }

    /// An oracle fired.
    #[cold]
    pub(super) fn violated(&mut self, violation: Violation) {
        if self.violation.is_some() {
            return;
        }
        let at = Instant::from_micros(violation.at_us);
        self.timeline.tell(at, EventKind::Violation, || {
            format!("{}: {}, but {}", violation.oracle, violation.fact, violation.contradiction)
        });
        if let Some(witness) = self.witness() {
            witness.violated(&violation);
        }
        self.violation = Some(violation);
        self.unshown.push(None);
    }

    /// Whether the running boot of a host has handled its first input.
    pub(super) fn has_booted(&self, host: HostIx) -> bool {
        self.booted[host.0]
    }

    /// Puts what was decided since into the timeline.
    pub(super) fn tell_decisions(&mut self) {
        for (ix, text, held, at) in self.expectations.take_news() {
            if !held {
                self.unshown.push(Some(ix));
            }
            self.timeline.tell(at, EventKind::Expectation(Some(ix)), || text);
        }
    }

    /// Whether all running nodes agree, as the convergence oracle sees it.
    ///
    /// # Errors
    /// Which nodes disagree.
    pub(super) fn convergence(&mut self, engine: &dyn Engine) -> Result<(), String> {
        self.oracles.convergence(&self.world, engine.now(), &|host, look| engine.with_node(host, look))?;
        let mut settled = Ok(());
        engine.with_store(&mut |store| settled = self.oracles.settled(&self.world, engine.now(), store));
        if let Some(model) = &self.calls.model {
            model.calls_ended(&self.world, engine.now()).map_err(|violation| violation.fact)?;
            model.list_converged(&self.world, engine.now()).map_err(|violation| violation.fact)?;
        }
        settled
    }

    /// Whether agreement is out of reach, since nothing leads from some running nodes to the others.
    pub(super) fn is_parted(&self) -> bool {
        self.oracles.is_parted(&self.world)
    }

    /// The full check of everything, after the liveness phase.
    pub(super) fn sweep(&mut self, engine: &dyn Engine) {
        let swept =
            self.oracles.at_end(&self.world, engine.now(), &|host, look| engine.with_node(host, look));
        let is_serving =
            !self.calls.model.as_ref().is_some_and(|model| model.may_await_operator(engine.now()));

        let mut closed = swept;
        engine.with_store(&mut |store| {
            if closed.is_ok() {
                closed = match self.oracles.close_books(&self.world, engine.now(), store) {
                    Err(violation) if violation.liveness && !is_serving => Ok(()),
                    verdict => verdict,
                };
            }
        });

        if let Err(violation) = closed {
            self.violated(*violation);
        }
        self.judge(|model, world| model.calls_ended(world, engine.now()));
        if is_serving {
            self.judge(|model, world| model.list_converged(world, engine.now()));
        }
        self.monitor(|monitor, world| monitor.advance(world, engine.now()));
    }

    #[cold]
    fn booted(&mut self, step: &Step<'_>) {
        self.booted[step.host.0] = true;
        self.takeovers.booted(step.at, step.host);
        self.watermarks[step.host.0] = 0;
        self.world.booted(step.at, step.host, step.boot, step.node.boot_incarnation());
        if let Some(model) = &mut self.calls.model {
            let issuance = step.node.issuance().map(Issuance::config);
            model.booted(&self.world, step.at, step.host, issuance, self.platform);
        }
        for reuse in &self.world.reused()[self.reuses_told..] {
            self.reach.events.insert(INCARNATION_REUSED);
            let earlier = words::host_name(self.scenario, reuse.earlier);
            self.timeline.tell_node(step.at, step.host, EventKind::Output, || {
                format!(
                    "boots with incarnation {}, which boot {} of {earlier} already had",
                    reuse.incarnation, reuse.earlier_boot
                )
            });
        }
        self.reuses_told = self.world.reused().len();
    }

    /// The events of a step with news.
    #[inline(never)]
    fn news(&mut self, step: &Step<'_>) -> Flow {
        self.reach.news(step);
        let mut flow = Flow::Continue;
        // No story tells of accepted frames, and no scenario can name them.
        for event in step.events.iter().filter(|event| !matches!(event, Event::Accepted { .. })) {
            self.takeovers.event(step, event);
            if let Event::Issuance(IssuanceEvent::Sealed { window, .. }) = event {
                self.concessions.sealed(step.at, step.host, *window);
            }
            if timeline::is_told(event) {
                self.timeline.event(step.at, step.host, event);
            }
            if let Some(word) = pattern::word(event)
                && self.event(step, word, event)
            {
                flow = Flow::Stop;
            }
        }
        flow
    }

    /// An event that scenarios can name. Returns whether a step or an expectation waited for it.
    fn event(&mut self, step: &Step<'_>, word: &str, event: &Event) -> bool {
        let opened = self.expectations.event(step, word, event);
        let (scenario, triggered) = (self.scenario, &mut self.triggered);
        let before = triggered.len();
        self.armed.retain(|&ix| {
            let waits = &scenario.steps[ix.0];
            let Start::AfterEvent(wanted, _) = &waits.start else { return false };
            let hit = pattern::matches(wanted, word, event, step.host, step.node);
            if hit {
                triggered.push((ix, step.at, step.host));
            }
            !hit || waits.each_time
        });
        opened || triggered.len() > before
    }

    fn tell_agreement(&mut self, at: Instant, came: bool) {
        if came && self.timeline.is_on() {
            let ids = words::list(self.agreement.running().into_iter().map(|id| id.as_str()));
            self.timeline.tell(at, EventKind::Phase, || format!("all views agree: {ids}"));
        }
    }
}

impl Watch for Observer<'_> {
    fn observe(&mut self, step: &Step<'_>) -> Flow {
        self.digest.absorb(step);
        self.lookout.observe(step, self.scenario);
        if let Some(witness) = self.witness() {
            witness.step(step);
        }
        if let Cause::Boot = step.cause {
            self.booted(step);
        }
        for event in step.events {
            if let Event::Refuted { told, to, .. } = event {
                self.world.refuted(step.host, step.boot, *told, *to);
            }
        }
        let changed = match self.oracles.after(&self.world, step) {
            Ok(changed) => changed,
            Err(violation) => {
                self.violated(*violation);
                return Flow::Stop;
            }
        };
        let mut flow = Flow::Continue;
        if let Some(model) = &mut self.calls.model
            && let Err(violation) = model.stepped(&self.world, step, changed)
        {
            self.violated(*violation);
            return Flow::Stop;
        }
        if self.monitor(|monitor, world| monitor.stepped(world, step, changed)) == Flow::Stop {
            return Flow::Stop;
        }
        if (changed.news || !step.asks.is_empty())
            && let Some(invariant) = step.node.netting().and_then(Netting::broken_invariant)
        {
            self.violated(no_alarm::broken_invariant(step.at, self.world.name(step.host), invariant));
            return Flow::Stop;
        }
        if !step.replies.is_empty() || self.calls.current.is_some() {
            flow = self.take_core_replies(step);
        }
        let watermarks = step.node.sizes().watermarks;
        let before = std::mem::replace(&mut self.watermarks[step.host.0], watermarks);
        self.reach.step(step, before, watermarks);
        if changed.issuance {
            self.reach.votes(step);
        }
        if changed.news && self.news(step) == Flow::Stop {
            flow = Flow::Stop;
        }
        // A farewell changes who counts, whether or not it moves a version.
        let leaves = matches!(step.cause, Cause::Command(Command::Leave));
        let changed = leaves || changed.view || changed.document;
        self.expectations.step(step, changed);
        if let Cause::Boot = step.cause {
            self.expectations.booted(step.host, step.at);
        }
        if changed {
            let came = self.agreement.changed(step.host, step.node, step.at);
            self.tell_agreement(step.at, came);
        }
        if self.expectations.has_news() {
            self.tell_decisions();
        }
        self.inputs += 1;
        self.bytes_sent = self.bytes_sent.saturating_add(step.bytes_sent);
        let inputs_max = self.inputs_max.saturating_add(inputs_for_calls(self.calls.next_number));
        if effort(self.inputs, self.bytes_sent) > inputs_max {
            self.violated(progress::too_much(step.at, self.inputs, self.bytes_sent, self.scenario));
            return Flow::Stop;
        }
        // A witness sees the cluster before anything else happens to it.
        if self.witness.is_some() && !self.unshown.is_empty() {
            flow = Flow::Stop;
        }
        self.until_cancel_check -= 1;
        if self.until_cancel_check == 0 {
            self.check_cancel();
            if self.cancelled {
                return Flow::Stop;
            }
        }
        flow
    }

    fn transacted(&mut self, transaction: &Transaction<'_>) -> Flow {
        self.digest.transacted(transaction);
        if let Some(witness) = self.witness() {
            witness.transacted(transaction);
        }
        if let Err(violation) = self.oracles.transacted(&self.world, transaction) {
            self.violated(*violation);
            return Flow::Stop;
        }
        if let Some(model) = &mut self.calls.model {
            let caller = transaction.host.or(self.calls.current.map(|(host, _)| host));
            model.committed(&self.world, caller, transaction);
            if let Err(violation) = model.check_owner(&self.world, transaction) {
                self.violated(*violation);
                return Flow::Stop;
            }
        }
        if self.monitor(|monitor, world| monitor.transacted(world, transaction)) == Flow::Stop {
            return Flow::Stop;
        }
        self.inputs += 1;
        self.expectations.stored(transaction.at, transaction.store);
        if self.expectations.has_news() {
            self.tell_decisions();
        }
        // A witness sees the cluster before anything else happens to it.
        if self.witness.is_some() && !self.unshown.is_empty() { Flow::Stop } else { Flow::Continue }
    }

    fn went_back(&mut self, loss: &Loss<'_>) {
        self.digest.went_back(loss);
        let lost = loss.movements();
        self.lost += lost;
        self.reach.lost(lost);
        self.timeline.tell(loss.at, EventKind::Output, || words::lost(lost));
        if let Some(witness) = self.witness() {
            witness.went_back(loss);
        }
        if let Some(model) = &mut self.calls.model {
            model.went_back(loss);
        }
        self.monitor(|monitor, world| monitor.went_back(world, loss));
        self.oracles.had(loss.had);
        self.oracles.went_back(loss.has);
        self.expectations.stored(loss.at, loss.has);
        if self.expectations.has_news() {
            self.tell_decisions();
        }
    }

    fn received(&mut self, at: Instant, host: HostIx, observation: Observation) -> Flow {
        self.receive(at, host, observation)
    }

    fn down(&mut self, at: Instant, host: HostIx, _boot: u32, graceful: bool) {
        self.judge(|model, world| model.down(world, at, host, graceful));
        if let Some(witness) = self.witness() {
            witness.down(at, Gone { host, graceful });
        }
        self.world.went_down(at, host, graceful);
        self.oracles.down(&self.world, host);
        self.monitor(|monitor, world| monitor.down(world, at, host));
        self.booted[host.0] = false;
        self.takeovers.down(at, host);
        let kind = if graceful { EventKind::Left } else { EventKind::Down };
        self.timeline.tell_node(at, host, kind, || timeline::went_down(graceful).to_owned());
        self.expectations.down(host, at);
        let came = self.agreement.down(host, at);
        self.tell_agreement(at, came);
        if self.expectations.has_news() {
            self.tell_decisions();
        }
    }
}

/// Whose wall clock a fault sets, and what is reached by it where that host is cut off.
const fn clock_fault(fault: &Fault) -> Option<(HostIx, &'static str)> {
    if let Fault::ClockStep { host, .. } = fault {
        Some((*host, CLOCK_STEPPED_CUT_OFF))
    } else if let Fault::Start { host, wall_step_us: Some(_), .. } = fault {
        Some((*host, MACHINE_STARTED_CUT_OFF))
    } else {
        None
    }
}

/// The calls of a run.
#[derive(Debug, Default)]
pub(super) struct Calls {
    /// None if the drill turns the model off.
    pub(super) model: Option<Box<Model>>,
    pub(super) next_number: u64,
    /// The call that the drill is handing to a core or to the store right now, and its node.
    pub(super) current: Option<(HostIx, CallNumber)>,
    pub(super) in_cores: BTreeMap<(HostIx, CallId), CallNumber>,
    /// The calls whose responses belong in the timeline, in words.
    pub(super) narrated: BTreeMap<CallNumber, String>,
    /// Responses that the clients have not read yet.
    pub(super) responses: Vec<(CallNumber, Response)>,
    /// The latest node list of take-over, until the drill reads it.
    pub(super) shared_list: Option<Placement>,
}

impl Calls {
    pub(super) fn new(model: Option<Box<Model>>) -> Self {
        Self { model, ..Self::default() }
    }
}
