//! The sweep: finds and reports orphans, and settles them if it has a bound for their age.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::settling::{End, Waiter};
use super::{Asked, CallId, Netting, NettingEvent, NettingOutput, Reply, reply};
use crate::config::NettingConfig;
use crate::io::Outbox;
use crate::netting::error::NettingError;
use crate::netting::names::SessionId;
use crate::netting::store::{Answer, Request, Unavailable, Unsettled};
use crate::time::{Duration, Instant};

/// What a sweep found and did.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SweepReport {
    /// Sessions that are not settled and that it looked at.
    pub scanned: u64,
    /// Of these, the ones older than the bound; all of them where there is no bound.
    pub orphans: Vec<Unsettled>,
    /// Of these, the ones that it settled.
    pub settled: u64,
    /// Those that it could not settle.
    pub failed: Vec<Failure>,
}

/// A session that was not settled.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failure {
    /// Which.
    pub session: SessionId,
    /// Why.
    pub why: NettingError,
}

/// The one sweep of a node.
#[derive(Debug, Clone)]
pub(super) struct Sweep {
    every: Duration,
    /// Without a bound nothing is settled.
    older_than_ms: Option<u64>,
    due_at: Instant,
    under_way: Option<UnderWay>,
}

#[derive(Debug, Clone, Default)]
struct UnderWay {
    callers: Vec<CallId>,
    report: SweepReport,
    left: BTreeSet<SessionId>,
}

impl Sweep {
    pub(super) fn new(config: &NettingConfig, now: Instant) -> Self {
        let older_than_ms = config.sweep.settle_older_than_ms;
        let every = Duration::from_millis(config.sweep.every_ms);
        Self { every, older_than_ms, due_at: now.after(every), under_way: None }
    }

    /// The calls that wait for it.
    pub(super) fn into_callers(self) -> Vec<CallId> {
        self.under_way.map_or_else(Vec::new, |under_way| under_way.callers)
    }

    /// When the next one is due.
    pub(super) fn next(&self) -> Option<Instant> {
        self.under_way.is_none().then_some(self.due_at)
    }
}

impl Netting {
    pub(super) fn sweep_if_due(&mut self, now: Instant, out: &mut Outbox<NettingOutput>) {
        if self.sweep.next().is_some_and(|due_at| due_at <= now) {
            self.begin_sweep(now, Vec::new(), out);
        }
    }

    /// Sweeps for a caller that waits for the report; callers that arrive during a sweep wait for that one.
    pub(super) fn sweep_now(&mut self, now: Instant, id: CallId, out: &mut Outbox<NettingOutput>) {
        match &mut self.sweep.under_way {
            Some(under_way) => under_way.callers.push(id),
            None => self.begin_sweep(now, [id].into(), out),
        }
    }

    fn begin_sweep(&mut self, now: Instant, callers: Vec<CallId>, out: &mut Outbox<NettingOutput>) {
        self.sweep.due_at = now.after(self.sweep.every);
        self.sweep.under_way = Some(UnderWay { callers, ..UnderWay::default() });
        self.ask(
            now,
            Asked::Listing,
            Request::ListUnsettled { limit: self.config.sweep.limit, takes_turn: true },
            out,
        );
    }

    pub(super) fn listed(
        &mut self,
        _now: Instant,
        answer: Result<Answer, Unavailable>,
        out: &mut Outbox<NettingOutput>,
    ) {
        let Some(under_way) = &mut self.sweep.under_way else { return };
        let listed = match answer {
            Ok(Answer::Unsettled(listed)) => listed,
            Ok(_) | Err(Unavailable) => {
                let why = if answer.is_ok() { NettingError::Confused } else { NettingError::Unavailable };
                let callers = core::mem::take(&mut under_way.callers);
                self.sweep.under_way = None;
                return callers.into_iter().for_each(|id| reply(id, Err(why.clone()), out));
            }
        };
        under_way.report.scanned = listed.len() as u64;
        let bound = self.sweep.older_than_ms;
        let is_orphan = |one: &Unsettled| bound.is_none_or(|bound| one.age_ms > bound);
        under_way.report.orphans = listed.into_iter().filter(is_orphan).collect();
        if bound.is_some() {
            for Unsettled { session, .. } in &under_way.report.orphans {
                under_way.left.insert(session.clone());
                self.settling.add(session.clone(), bound, Waiter::Sweep);
            }
        }
        self.end_sweep_if_done(out);
    }

    pub(super) fn swept_one(&mut self, session: &SessionId, end: &End, out: &mut Outbox<NettingOutput>) {
        let Some(under_way) = &mut self.sweep.under_way else { return };
        if !under_way.left.remove(session) {
            return;
        }
        match end {
            End::Settled => under_way.report.settled += 1,
            // A movement came since it was listed.
            End::Young => under_way.report.orphans.retain(|one| one.session != *session),
            End::Failed(why) => {
                under_way.report.failed.push(Failure { session: session.clone(), why: why.clone() });
            }
        }
        self.end_sweep_if_done(out);
    }

    fn end_sweep_if_done(&mut self, out: &mut Outbox<NettingOutput>) {
        let Some(UnderWay { callers, mut report, .. }) =
            self.sweep.under_way.take_if(|sweep| sweep.left.is_empty())
        else {
            return;
        };
        if report.settled > 0 && report.scanned >= self.config.sweep.limit.into() {
            // There may be more: their money stays reserved until they are settled.
            self.sweep.due_at = Instant::ZERO;
        }
        for id in callers {
            reply(id, Ok(Reply::Swept(report.clone())), out);
        }

        // A caller sees every session with its age. Logs and metrics must not raise an alarm about those that are in use.
        report.orphans.retain(|orphan| orphan.age_ms > self.config.orphan_age_ms());
        out.push(NettingOutput::Event(NettingEvent::Swept(report)));
    }
}
