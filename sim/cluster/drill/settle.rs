//! After the drill: the liveness phase, and the verdict over the whole run.
//!
//! Once every fault has ended and no client is left, the nodes have to agree within the bound that the spec sets for
//! what was done to them, and to keep agreeing for one push interval. Agreement is checked every quarter of a push
//! interval, and only if a node changed since (the oracle remembers what it saw). With fencing, the bound grows
//! with every collision of claims during this phase.

use std::time::Duration;

use firedrill::drill::Run;
use firedrill::record::EventKind;
use firedrill_core::issuance::fence::Verdict;
use firedrill_core::issuance::window::Epoch;
use firedrill_core::time::Instant;

use super::cluster::{Cluster, Drill};
use super::words;
use crate::engine::clocks;
use crate::oracles::all::rules_of;
use crate::scenario::model::HostIx;
use crate::truth::bounds::{Bound, FailedClaims, FaultHistory, liveness_bound};

/// How many suspicion timeouts nodes that never agree are watched for after the drill.
const PARTED_FOR: u32 = 10;

/// What the liveness phase came to.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Settled {
    /// Whether frames travel over connections that have to be dialled: every engine but the fast mode.
    pub(super) connections: bool,
    /// When the faults ended, if the run got that far.
    pub(super) drill_end: Option<Instant>,
    /// Whether the run got to its last check.
    pub(super) is_finished: bool,
    /// How long agreement took, from the end of the last fault.
    pub(super) convergence: Option<Duration>,
    /// How long it was given, from the end of the drill.
    pub(super) bound: Duration,
}

/// The liveness phase, then the final check of everything.
pub(super) fn settle(conductor: &mut Drill<'_, '_>, settled: &mut Settled) -> Run {
    let cluster = &mut conductor.levers;
    let began = cluster.engine.now();
    settled.drill_end = Some(began);
    let push = cluster.push_longest();
    let mut history = cluster.observer.world.history(began);
    let mut claims = FailedClaims::new(&history);
    let mut refused = if claims.are_possible() { cluster.claims_refused() } else { 0 };
    let mut bound = allow(cluster, began, &history, &claims, settled);

    let patience = cluster.suspicion_longest().saturating_mul(PARTED_FOR);
    let slice = (push / 4).max(Duration::from_millis(1));
    // Views then fall apart between two looks, and some rounds come in time by luck.
    let is_flapping = cluster.has_rounds_beyond_suspicion();
    let steady = if is_flapping { push.saturating_mul(10) } else { push };
    let mut agreed_since: Option<Instant> = None;
    let mut parted_since: Option<Instant> = None;
    loop {
        let cluster = &mut conductor.levers;
        let now = cluster.engine.now();
        let verdict = cluster.observer.convergence(&*cluster.engine);
        agreed_since = if verdict.is_ok() { agreed_since.or(Some(now)) } else { None };
        if is_flapping {
            agreed_since =
                agreed_since.zip(cluster.observer.agreement.since()).map(|(seen, exact)| seen.max(exact));
        }
        if agreed_since.is_some_and(|since| now >= since.after(steady)) {
            break;
        }
        if let Err(why) = verdict {
            let in_vain = cluster.demands_no_agreement() || cluster.observer.is_parted();
            parted_since = if in_vain { parted_since.or(Some(now)) } else { None };
            // Nobody has to find the others, or can: nothing is gained by watching them until the deadline.
            let enough = parted_since.is_some_and(|since| now >= since.after(patience));

            if claims.are_possible() {
                let before = std::mem::replace(&mut refused, cluster.claims_refused());
                if refused > before {
                    claims.collided(now);
                }
            }
            if now >= began.after(settled.bound) {
                // Refutations may lead two boots to one incarnation after the drill, too.
                history.same_millisecond |= cluster.observer.world.history(began).same_millisecond;
                bound = allow(cluster, began, &history, &claims, settled);
            }
            if now >= began.after(settled.bound) || enough {
                cluster.did_not_settle(settled.bound, &bound, &why);
                break;
            }
        }

        // The end of the drill has cleared the agenda, but nodes go on looking up their seeds.
        for host in (0..cluster.scenario.hosts.len()).map(HostIx) {
            cluster.look_up_seeds(host, &mut conductor.agenda);
        }
        conductor.run_to(clocks::world_instant(now.after(slice)))?;
    }
    if let Some(seen) = agreed_since {
        let cluster = &mut conductor.levers;
        let agreement = &cluster.observer.agreement;
        let since = agreement.since().unwrap_or(seen);
        let took = agreement.took(cluster.last_fault, cluster.last_count);
        settled.convergence = Some(took.unwrap_or_else(|| since.since(cluster.last_fault)));
        cluster.observer.timeline.tell(cluster.engine.now(), EventKind::Phase, || {
            format!("settled: views and counters agree since {}", words::moment(since))
        });
    }
    conductor.pass_deadlines()?;
    conductor.levers.finish();
    settled.is_finished = true;
    Run::Continue(())
}

/// The bound after such faults, which `settled` and the witness learn, too.
fn allow(
    cluster: &mut Cluster<'_, '_>,
    began: Instant,
    history: &FaultHistory,
    claims: &FailedClaims,
    settled: &mut Settled,
) -> Bound {
    let mut bound = liveness_bound(history, settled.connections);
    claims.add_to(&mut bound, cluster.scenario.net.loss_ppm);

    settled.bound = bound.within.saturating_add(cluster.scenario.settle_within.unwrap_or_default());
    if let Some(witness) = cluster.observer.witness() {
        witness.settling(began, settled.bound, &bound);
    }
    bound
}

impl Cluster<'_, '_> {
    /// How many claims the running electors have refused because they had promised their vote, or that epoch, already.
    fn claims_refused(&self) -> u64 {
        let outdated = Verdict::Outdated { highest: Epoch(0) };
        let mut refused = 0;
        for host in (0..self.scenario.hosts.len()).map(HostIx) {
            self.engine.with_node(host, &mut |node| {
                if let Some(issuance) = node.issuance() {
                    let votes = issuance.metrics().votes;
                    refused += votes[Verdict::Bound.index()] + votes[outdated.index()];
                }
            });
        }
        refused
    }

    /// Whether the scenario turns off every rule that asks for agreement.
    fn demands_no_agreement(&self) -> bool {
        let mut rules = rules_of(&self.scenario.hosts).filter(|rule| rule.liveness);
        rules.all(|rule| self.scenario.oracles_off.contains_key(rule.name))
    }

    /// The full sweep, and what the file expects of the end.
    fn finish(&mut self) {
        let now = self.engine.now();
        if self.observer.violation.is_none() {
            self.observer.sweep(&*self.engine);
        }
        self.observer.show_failures(&*self.engine);
        self.observer.expectations.end_run(now, &*self.engine);
        self.observer.tell_decisions();
        self.observer.show_failures(&*self.engine);
    }

    /// The bound is exceeded. The final oracles examine the same beliefs, and say which rule is violated and which
    /// nodes disagree. Rules that the scenario turned off are not required (nodes with different secrets never agree),
    /// and none is required if neither seeds nor records lead from some nodes to the others.
    fn did_not_settle(&mut self, within: Duration, bound: &Bound, why: &str) {
        let now = self.engine.now();
        self.observer.timeline.tell(now, EventKind::Phase, || {
            format!("not settled within {} ({}): {why}", words::time(within), bound.because)
        });
        if self.observer.is_parted() {
            self.observer.timeline.tell(now, EventKind::Phase, || {
                "no seed and no record leads from some nodes to the others, so agreement is not required"
                    .to_owned()
            });
        }
        self.observer.sweep(&*self.engine);
        self.observer.show_failures(&*self.engine);
    }
}
