//! Checks the promises during a drill.
//!
//! Conditions are evaluated whenever a fact has changed, and when a deadline passes. Nothing here sends calls or adds timers, so a
//! run is the same with and without it.

use std::time::Duration;

use firedrill::campaign::{PromiseOutcome, PromiseResult, Timing};
use firedrill::outcome::Violation;
use firedrill_core::netting::machine::Call;
use firedrill_core::time::Instant;

use super::facts::Facts;
use super::facts::steps::Affected;
use super::host_set::{HOSTS_MAX, HostSet};
use super::ledger::{STEADY, Silence};
use super::observed;
use super::row::{Check, Due, Evidence, Paying, Promise, RULE, Simulates, Timed};
use super::settings::{Platform, is_common_seed};
use super::table::promises;
use crate::engine::api::{CallNumber, Observation, Operation};
use crate::engine::{ExtraFault, Fault, Loss, OwnFault, Step, Transaction, call_words};
use crate::oracles::rule::{Rule, violation};
use crate::oracles::subsystem::Subsystem;
use crate::scenario::Folding;
use crate::scenario::model::{HostIx, Scenario};
use crate::truth::broken::{Broken, clock, span};
use crate::truth::look::Changed;
use crate::truth::world::World;

type Judgement = Result<(), Box<Violation>>;

#[cfg(test)]
thread_local! {
    /// Makes the monitors of this thread ignore [`Affected`], so that a test can compare their results.
    pub(crate) static EVALUATES_EVERY_STEP: std::cell::Cell<bool> = const { std::cell::Cell::new(false) };
}

/// An occasion of a promise that has not been kept yet.
#[derive(Debug, Clone, Copy)]
struct Pending {
    since: Instant,
    deadline: Duration,
}

/// One promise in one drill.
#[derive(Debug)]
struct Watched {
    promise: &'static Promise,
    /// By host.
    pending: Vec<Option<Pending>>,
    is_kept: bool,
    is_broken: bool,
    /// How often the conditions ended while a deadline was running.
    excluded: u64,
    slowest: Option<Timing>,
}

#[derive(Debug)]
pub(crate) struct Monitor {
    facts: Facts,
    timed: Vec<Watched>,
    /// The promises that invariants judge, by whether the drill has met their conditions.
    untried: Vec<&'static Promise>,
    tried: Vec<&'static Promise>,
    /// No deadline passes before this.
    wake_at: Instant,
}

impl Monitor {
    /// None if the drill turns the promises off, or its cluster is too large.
    pub(crate) fn new(scenario: &Scenario, platform: Platform) -> Option<Box<Self>> {
        let hosts = &scenario.hosts;
        if scenario.oracles_off.contains_key(RULE.name) || hosts.is_empty() || hosts.len() > HOSTS_MAX {
            return None;
        }

        let has_takeover = scenario.steps.iter().any(|step| step.action.is("takeover"));
        let can_apply = |promise: &&Promise| {
            let needs = &promise.needs;
            needs.subsystem.runs_on(&hosts[..1])
                && (needs.netting != Paying::Takeover || has_takeover)
                && (needs.engine != Simulates::WholeNode || platform.tick.is_some())
        };
        let is_judged = |promise: &&Promise| match promise.check {
            Check::Invariant { rule, .. } => !scenario.oracles_off.contains_key(rule),
            Check::Within(_) | Check::Every(_) | Check::Always(_) => false,
        };
        let watch = |promise| Watched {
            promise,
            pending: vec![None; hosts.len()],
            is_kept: false,
            is_broken: false,
            excluded: 0,
            slowest: None,
        };

        Some(Box::new(Self {
            facts: Facts::new(scenario, platform),
            timed: promises()
                .filter(can_apply)
                .filter(|promise| promise.timed().is_some())
                .map(watch)
                .collect(),
            untried: promises().filter(can_apply).filter(is_judged).collect(),
            tried: Vec::new(),
            wake_at: Instant::FAR_FUTURE,
        }))
    }

    /// What the drill has shown. If it has failed, the invariants have not judged all that happened.
    pub(crate) fn results(&self, broken_rule: Option<&str>) -> Vec<PromiseResult> {
        let mut results = Vec::new();
        for &Watched { promise, is_kept, is_broken, excluded, slowest, .. } in &self.timed {
            if is_broken {
                results.push(PromiseResult::new(promise.name, PromiseOutcome::Broken));
            } else if is_kept {
                results.push(PromiseResult::new(promise.name, PromiseOutcome::Kept(slowest)));
            }
            if excluded > 0 {
                results.push(PromiseResult::new(promise.name, PromiseOutcome::Excluded(excluded)));
            }
        }

        if let Some(broken_rule) = broken_rule {
            // An invariant that judges several promises does not say which of them it found broken.
            let is_judged_by_it = |promise: &&Promise| matches!(promise.check, Check::Invariant { rule, .. } if rule == broken_rule);
            let mut judged = promises().filter(is_judged_by_it);
            if let (Some(promise), None) = (judged.next(), judged.next()) {
                results.push(PromiseResult::new(promise.name, PromiseOutcome::Broken));
            }
        } else {
            let has_state = |promise: &&&Promise| matches!(promise.check, Check::Invariant { evidence: Evidence::State(holds), .. } if holds(&self.facts));
            let tried = self.tried.iter().chain(self.untried.iter().filter(has_state));
            results.extend(tried.map(|promise| PromiseResult::new(promise.name, PromiseOutcome::Exercised)));
        }
        results
    }

    /// Moves time on. A deadline that has passed is judged by the facts from before.
    #[inline(always)]
    pub(crate) fn advance(&mut self, world: &World, at: Instant) -> Judgement {
        self.facts.now = self.facts.now.max(at);
        if self.facts.now > self.wake_at { self.evaluate(world, Affected::All) } else { Ok(()) }
    }

    #[inline(always)]
    pub(crate) fn stepped(&mut self, world: &World, step: &Step<'_>, changed: Changed) -> Judgement {
        self.advance(world, step.at)?;

        let is_new = self.facts.is_new_boot(step, changed);
        let affected = self.facts.stepped(step, changed);
        if is_new {
            self.facts.ledger.booted(self.facts.now, step.host, &self.facts.settings);
            self.follow_silences(HostSet::default());
        }
        if changed.news {
            self.find_evidence(
                |evidence| matches!(evidence, Evidence::Event(is_it) if step.events.iter().any(is_it)),
            );
        }

        #[cfg(test)]
        let affected = if EVALUATES_EVERY_STEP.get() { Affected::All } else { affected };
        if affected == Affected::None { Ok(()) } else { self.evaluate(world, affected) }
    }

    /// The world knows of the fault already.
    pub(crate) fn fault(&mut self, world: &World, at: Instant, fault: &Fault) -> Judgement {
        self.advance(world, at)?;
        self.find_states();
        let steady = self.steady();

        let facts = &mut self.facts;
        facts.fault(world, fault);
        if let Fault::Own(OwnFault::Store(fault)) = fault {
            facts.ledger.fault(facts.now, fault, &facts.settings);
        } else if let Fault::Pause(host) | Fault::Resume(host) = fault {
            facts.ledger.paused_or_resumed(facts.now, *host, &facts.settings);
        }

        self.follow_silences(steady);
        // A kill is over only when the engine reports it, at the same instant.
        if matches!(fault, Fault::Kill(_)) { Ok(()) } else { self.evaluate(world, Affected::All) }
    }

    pub(crate) fn extra_fault(&mut self, world: &World, at: Instant, fault: &ExtraFault) -> Judgement {
        self.advance(world, at)?;

        let evicted =
            if let ExtraFault::Eviction { node, .. } = fault { self.facts.host_of(node) } else { None };
        self.facts.has_failed_lookups |= matches!(fault, ExtraFault::FailLookups(_));
        self.facts.ledger.extra_fault(self.facts.now, fault, evicted);
        self.evaluate(world, Affected::All)
    }

    pub(crate) fn down(&mut self, world: &World, at: Instant, host: HostIx) -> Judgement {
        self.advance(world, at)?;
        let steady = self.steady();

        self.facts.down(host);
        self.facts.ledger.down(host);
        self.follow_silences(steady);
        self.evaluate(world, Affected::All)
    }

    pub(crate) fn transacted(&mut self, world: &World, transaction: &Transaction<'_>) -> Judgement {
        self.advance(world, transaction.at)?;

        let facts = &mut self.facts;
        let awake = facts.running.filter(|host| !facts.is_paused(host));
        if !facts.ledger.transacted(transaction, awake, &facts.settings) {
            return Ok(());
        }

        let netting = Affected::Only(Subsystem::Netting);
        self.evaluate(world, netting)?;
        if self.facts.ledger.forget_settled() { self.evaluate(world, netting) } else { Ok(()) }
    }

    pub(crate) fn went_back(&mut self, world: &World, loss: &Loss<'_>) -> Judgement {
        self.facts.ledger.went_back(loss, &self.facts.settings);
        self.evaluate(world, Affected::All)
    }

    /// A client has made a call, and `awaits` its response alone.
    pub(crate) fn called(
        &mut self,
        world: &World,
        at: Instant,
        host: HostIx,
        operation: &Operation,
        awaits: Option<CallNumber>,
    ) -> Judgement {
        self.advance(world, at)?;

        let is_payment = matches!(operation, Operation::Core(Call::Record(..)) | Operation::Transfer(_));
        let payment = awaits.filter(|_| is_payment);
        self.facts.ledger.called(self.facts.now, host, payment);

        let is_followed =
            self.facts.ledger.clients[host.0].payment.is_some_and(|followed| followed.at == self.facts.now);
        if is_followed { self.evaluate(world, Affected::Only(Subsystem::Netting)) } else { Ok(()) }
    }

    pub(crate) fn observe(
        &mut self,
        world: &World,
        at: Instant,
        host: HostIx,
        observation: &Observation,
    ) -> Judgement {
        self.advance(world, at)?;
        let facts = &mut self.facts;

        let has_changed = match observation {
            Observation::Response(number, response) => {
                let code = call_words::code(response);
                let is_followed =
                    facts.ledger.answered(facts.now, host, *number, code == "STORE.UNAVAILABLE");
                if response.is_err() {
                    self.find_evidence(
                        |evidence| matches!(evidence, Evidence::Code(wanted) if *wanted == code),
                    );
                }
                is_followed
            }
            Observation::Health(health) => {
                let process = &mut facts.hosts[host.0].process;
                let could_commit =
                    process.health.replace(health.clone()).is_some_and(|before| before.can_commit);
                let client = &mut facts.ledger.clients[host.0];
                client.was_ready |= health.is_ready && health.can_commit;
                if health.can_commit && !could_commit {
                    client.verified(facts.now);
                }
                true
            }
            Observation::Heartbeat(commit) => {
                if commit.heartbeat.is_leaving {
                    facts.ledger.clients[host.0].rejoins = 0;
                }

                let nodes = commit.after.roster.list.iter().flat_map(|list| list.placement.nodes());
                let list: HostSet = nodes.filter_map(|node| facts.host_of(node)).collect();
                let is_new = list != facts.ledger.list;
                facts.ledger.listed(facts.now, list);
                is_new
            }
            Observation::Status(_)
            | Observation::Subscription { .. }
            | Observation::JobPolled { .. }
            | Observation::JobWithdrawn { .. }
            | Observation::Ready(_)
            | Observation::Draining { .. }
            | Observation::ListRestored(_) => false,
        };

        if has_changed { self.evaluate(world, Affected::Only(Subsystem::Netting)) } else { Ok(()) }
    }

    /// The nodes whose peers have seen their heartbeats.
    fn steady(&self) -> HostSet {
        let facts = &self.facts;
        facts.active().filter(|host| {
            let client = &facts.ledger.clients[host.0];
            client.is_unimpaired() && client.usable_from.after(STEADY) <= facts.now
        })
    }

    /// Notes which nodes have stopped or resumed their heartbeats. `steady` is from before the change.
    fn follow_silences(&mut self, steady: HostSet) {
        let list = self.facts.ledger.list;
        let active = self.facts.active();
        let since = self.facts.now;

        for (host, client) in (0..).map(HostIx).zip(&mut self.facts.ledger.clients) {
            if active.contains(host) && !client.cannot_write() {
                client.silence = None;
            } else if client.silence.is_none() && list.contains(host) {
                client.silence =
                    Some(Silence { since, was_steady: steady.contains(host), was_last: list.len() == 1 });
            }
        }
    }

    fn find_evidence(&mut self, is_found: impl Fn(&Evidence) -> bool) {
        let is_tried = |promise: &mut &Promise| matches!(&promise.check, Check::Invariant { evidence, .. } if is_found(evidence));
        self.tried.extend(self.untried.extract_if(.., is_tried));
    }

    /// Looks for the states that the next fault may end.
    fn find_states(&mut self) {
        let facts = &self.facts;
        let is_tried = |promise: &mut &Promise| matches!(promise.check, Check::Invariant { evidence: Evidence::State(holds), .. } if holds(facts));
        self.tried.extend(self.untried.extract_if(.., is_tried));
    }

    #[inline(never)]
    fn evaluate(&mut self, world: &World, affected: Affected) -> Judgement {
        if affected == Affected::All {
            self.wake_at = Instant::FAR_FUTURE;
        }

        for watched in &mut self.timed {
            let promise = watched.promise;
            if affected != Affected::All && affected != Affected::Only(promise.needs.subsystem) {
                continue;
            }

            let timed = promise.timed().expect("only promises with a deadline are watched");
            for host in (0..self.facts.hosts.len()).map(HostIx) {
                let Some(due) = (timed.due)(&self.facts, host) else {
                    watched.excluded += u64::from(watched.pending[host.0].take().is_some());
                    continue;
                };

                match watched.judge(&self.facts, timed, host, due) {
                    Ok(wake_at) => self.wake_at = self.wake_at.min(wake_at),
                    Err(missed) => {
                        watched.is_broken = true;
                        return Err(broken(world, &self.facts, promise, host, missed));
                    }
                }
            }
        }
        Ok(())
    }
}

impl Watched {
    /// Returns when to look again, or the occasion that was missed.
    fn judge(&mut self, facts: &Facts, timed: &Timed, host: HostIx, due: Due) -> Result<Instant, Pending> {
        let now = facts.now;
        let deadline = (timed.span)(&facts.settings) + due.extra + facts.settings.lag();
        let current = Pending { since: due.since, deadline };
        let ends_at = due.since.after(deadline);
        let before = self.pending[host.0].take();

        if let Check::Always(_) = self.promise.check {
            if !due.holds {
                return Err(current);
            }
            self.is_kept |= now > ends_at;
            return Ok(if self.is_kept { Instant::FAR_FUTURE } else { ends_at });
        }

        let recurs = matches!(self.promise.check, Check::Every(_));
        let is_done = |before: &Pending| if recurs { before.since < due.since } else { due.holds };
        if let Some(before) = before.filter(is_done) {
            self.is_kept = true;
            let timing = Timing::new(now.since(before.since), before.deadline);
            self.slowest = Timing::slower(self.slowest, Some(timing));
        }

        if due.holds {
            Ok(Instant::FAR_FUTURE)
        } else if now > ends_at {
            Err(current)
        } else {
            self.pending[host.0] = Some(current);
            Ok(ends_at)
        }
    }
}

/// A setting of a drill that the conditions of many promises exclude.
pub(crate) fn excluded_setting(drill: &Scenario) -> Option<&'static str> {
    let hosts = &drill.hosts;
    let settings = [
        (drill.oracles_off.contains_key(RULE.name), "the invariant `promises` turned off"),
        (drill.net.loss_ppm > 0, "loss of frames"),
        (drill.net.reorder_ppm > 0, "reordering of frames"),
        (drill.net.bandwidth.is_some(), "a limit of bandwidth"),
        (drill.same_millisecond, "boots in the same millisecond"),
        (Folding::of(&hosts[0].config).is_off(0), "folds turned off"),
        (
            hosts.iter().any(|host| host.from_start && !is_common_seed(hosts, host)),
            "nodes that are not seeds of all others",
        ),
    ];
    settings.into_iter().find_map(|(is_set, setting)| is_set.then_some(setting))
}

#[cold]
fn broken(
    world: &World,
    facts: &Facts,
    promise: &'static Promise,
    host: HostIx,
    missed: Pending,
) -> Box<Violation> {
    let name = world.name(host);
    let since = clock(missed.since);

    let demand = if let Check::Always(_) = promise.check {
        format!("its conditions have held since {since}")
    } else {
        let formula = promise.deadline().replace('`', "");
        format!("the manual allows only {} from {since}: {formula}", span(missed.deadline))
    };
    let observed = observed::describe(world, facts, promise.needs.subsystem, host);
    let contradiction = format!("{demand}; observed: {observed}");
    let fact = format!("the promise {} is not kept for {name}", promise.name);

    let rule = Rule { invariant: promise.claim, source: promise.source, ..RULE };
    violation(rule, Broken { nodes: vec![name.to_owned()], fact, contradiction }, facts.now)
}
