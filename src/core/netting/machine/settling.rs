//! Settles under way: each session once, whoever wants it, a few at a time.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;

use super::{Asked, CallId, Netting, NettingEvent, NettingOutput, Reply, SETTLES_MAX, reply};
use crate::io::Outbox;
use crate::netting::error::NettingError;
use crate::netting::names::{Scope, SessionId};
use crate::netting::settle::{Next, Settle};
use crate::netting::store::{Answer, Unavailable};
use crate::time::Instant;

/// Who wants to know how a settle ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Waiter {
    /// A call.
    Call(CallId),
    /// The sweep.
    Sweep,
    /// It is this node's own duty: it is repeated until the store has answered, has kept what it answered, and its accounts are
    /// as they were written.
    Nobody,
}

/// Settles that run, wait for their turn, or rest.
#[derive(Debug, Clone, Default)]
pub(super) struct Settling {
    running: BTreeMap<SessionId, Running>,
    waiting: VecDeque<Wanted>,
    resting: VecDeque<(Instant, SessionId)>,
}

#[derive(Debug, Clone)]
struct Running {
    settle: Settle,
    older_than_ms: Option<u64>,
    waiters: Vec<Waiter>,
}

#[derive(Debug, Clone)]
struct Wanted {
    session: SessionId,
    older_than_ms: Option<u64>,
    waiters: Vec<Waiter>,
}

/// How a settle ended for those who waited.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum End {
    Settled,
    Young,
    Failed(NettingError),
}

impl Settling {
    /// Wants a session settled; with `older_than_ms` only if its newest movement is older.
    pub(super) fn add(&mut self, session: SessionId, older_than_ms: Option<u64>, waiter: Waiter) {
        // A settle that may answer "young" does not serve callers that want it whatever its age.
        let serves = |bound: Option<u64>| bound.is_none() || bound == older_than_ms;
        if let Some(running) = self.running.get_mut(&session).filter(|running| serves(running.older_than_ms))
        {
            return running.waiters.push(waiter);
        }
        let wanted = self.waiting.iter_mut().find(|one| one.session == session && serves(one.older_than_ms));
        match wanted {
            Some(wanted) => wanted.waiters.push(waiter),
            None => self.waiting.push_back(Wanted { session, older_than_ms, waiters: [waiter].into() }),
        }
    }

    /// The calls that wait for a settle.
    pub(super) fn callers(&self) -> impl Iterator<Item = CallId> {
        let running = self.running.values().flat_map(|running| &running.waiters);
        let waiters = running.chain(self.waiting.iter().flat_map(|wanted| &wanted.waiters));
        waiters.filter_map(|waiter| match waiter {
            Waiter::Call(id) => Some(*id),
            Waiter::Sweep | Waiter::Nobody => None,
        })
    }

    /// The newest session of a scope that is still to be settled.
    pub(super) fn last_of(&self, scope: &Scope) -> Option<SessionId> {
        let running = self.running.keys().chain(self.waiting.iter().map(|wanted| &wanted.session));
        let all = running.chain(self.resting.iter().map(|(_, session)| session));
        all.filter(|session| session.is_of(scope)).max().cloned()
    }

    /// The sessions that this node keeps trying to settle.
    pub(super) fn duties(&self) -> BTreeSet<&SessionId> {
        let running = self.running.iter().map(|(session, running)| (session, &running.waiters));
        let wanted = running.chain(self.waiting.iter().map(|wanted| (&wanted.session, &wanted.waiters)));

        let own = wanted.filter(|(_, waiters)| waiters.contains(&Waiter::Nobody)).map(|(session, _)| session);
        own.chain(self.resting.iter().map(|(_, session)| session)).collect()
    }

    /// How many have a request under way.
    pub(super) fn running(&self) -> usize {
        self.running.len()
    }

    /// When the next one has rested.
    pub(super) fn next_retry(&self) -> Option<Instant> {
        self.resting.front().map(|(at, _)| *at)
    }
}

impl Netting {
    /// Starts what may start.
    pub(super) fn run_settles(&mut self, now: Instant, out: &mut Outbox<NettingOutput>) {
        while let Some((_, session)) = self.settling.resting.pop_front_if(|(at, _)| *at <= now) {
            self.settling.add(session, None, Waiter::Nobody);
        }
        while self.settling.running.len() < SETTLES_MAX {
            // A request to close a session could overtake the one that opens it, find nothing, and leave the session open.
            let free = |one: &Wanted| {
                !self.settling.running.contains_key(&one.session) && !self.is_being_opened(&one.session)
            };

            let Some(place) = self.settling.waiting.iter().position(free) else { return };
            let Some(Wanted { session, older_than_ms, waiters }) = self.settling.waiting.remove(place) else {
                return;
            };
            let (settle, request) = Settle::begin(session.clone(), self.config.chunk_width, older_than_ms);
            self.settling.running.insert(session.clone(), Running { settle, older_than_ms, waiters });
            self.ask(now, Asked::Settling(session), request, out);
        }
    }

    fn is_being_opened(&self, session: &SessionId) -> bool {
        self.asks.values().any(|(_, asked)| matches!(asked, Asked::Opening(_, opened) if opened == session))
    }

    pub(super) fn settle_answered(
        &mut self,
        now: Instant,
        session: &SessionId,
        answer: Result<Answer, Unavailable>,
        out: &mut Outbox<NettingOutput>,
    ) {
        let Some(running) = self.settling.running.get_mut(session) else { return };
        let (end, settled) = match running.settle.answered(answer) {
            Next::Ask(request) => return self.ask(now, Asked::Settling(session.clone()), request, out),
            Next::Settled(report) => (End::Settled, Some(report)),
            Next::Young => (End::Young, None),
            Next::Failed(why) => (End::Failed(why), None),
        };
        let Some(Running { waiters, .. }) = self.settling.running.remove(session) else { return };
        match (&end, &settled) {
            (_, Some(report)) => {
                self.settling.resting.retain(|(_, resting)| resting != session);
                let (session, report) = (session.clone(), report.clone());
                out.push(NettingOutput::Event(NettingEvent::Settled { session, report }));
            }
            (End::Failed(why), None) => {
                let (session, why) = (session.clone(), why.clone());
                out.push(NettingOutput::Event(NettingEvent::NotSettled { session, why }));
            }
            (End::Settled | End::Young, None) => {}
        }
        for waiter in waiters {
            match (waiter, &end) {
                (Waiter::Call(id), End::Failed(why)) => reply(id, Err(why.clone()), out),
                (Waiter::Call(id), _) => {
                    let settled = settled.clone().ok_or(NettingError::Confused);
                    reply(id, settled.map(|report| Reply::Settled(session.clone(), report)), out);
                }
                (Waiter::Sweep, end) => self.swept_one(session, end, out),
                (
                    Waiter::Nobody,
                    End::Failed(NettingError::Unavailable | NettingError::Lost(_) | NettingError::Altered(_)),
                ) => {
                    self.settling.resting.push_back((now.after(self.patience.retry), session.clone()));
                }
                (Waiter::Nobody, _) => {}
            }
        }
    }
}
