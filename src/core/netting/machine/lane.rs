//! Lanes: how the movements of a scope reach its session, one batch at a time.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use super::batch::Batches;
use super::settling::Waiter;
use super::{Asked, CallId, Netting, NettingEvent, NettingOutput, Reply, SESSION_FULL, WAITING_MAX, reply};
use crate::io::Outbox;
use crate::netting::error::NettingError;
use crate::netting::movement::Movement;
use crate::netting::names::{Scope, SessionId};
use crate::netting::store::{Answer, Request, Unavailable, Verdict};
use crate::time::Instant;

/// What this node writes of one scope.
#[derive(Debug, Clone, Default)]
pub(super) struct Lane {
    session: Option<Held>,
    /// Calls that want a session.
    opening: Vec<CallId>,
    waiting: VecDeque<Recording>,
    /// The movements in the request under way.
    batch: Vec<Recording>,
    busy: bool,
}

/// The session of a lane.
#[derive(Debug, Clone)]
struct Held {
    id: SessionId,
    /// Whether the store confirmed that it is open. It may be open without that: then the next attempt is for the same
    /// session, and if nobody makes one in time, the session is settled.
    is_open: bool,
    /// Since when it is known to be open, or without an answer.
    since: Instant,
}

/// A movement and who waits for its reply.
#[derive(Debug, Clone)]
pub(super) struct Recording {
    pub(super) call: CallId,
    pub(super) movement: Movement,
    tries: u8,
}

impl Lane {
    /// How many movements have no reply yet.
    fn pending(&self) -> usize {
        self.waiting.len() + self.batch.len()
    }

    /// Replies to all who wait.
    pub(super) fn end(self, out: &mut Outbox<NettingOutput>) {
        for recording in self.batch {
            reply(recording.call, Err(NettingError::Unavailable), out);
        }
        let waiting = self.waiting.into_iter().map(|recording| recording.call);
        for id in waiting.chain(self.opening) {
            reply(id, Err(NettingError::Departed), out);
        }
    }

    /// Fails every call that has not been sent to the store.
    fn fail_waiting(&mut self, why: &NettingError, batches: &mut Batches, out: &mut Outbox<NettingOutput>) {
        for recording in self.waiting.drain(..) {
            batches.reply(&recording, Err(why.clone()), out);
        }
        for id in self.opening.drain(..) {
            reply(id, Err(why.clone()), out);
        }
    }

    /// Whether a request of it is under way.
    pub(super) const fn is_busy(&self) -> bool {
        self.busy
    }

    /// Whether somebody wants something of it.
    pub(super) fn is_wanted(&self) -> bool {
        !self.waiting.is_empty() || !self.opening.is_empty()
    }
}

impl Netting {
    pub(super) fn record(
        &mut self,
        now: Instant,
        id: CallId,
        scope: Scope,
        movement: Movement,
        out: &mut Outbox<NettingOutput>,
    ) {
        let recording = Recording { call: id, movement, tries: 0 };
        if let Err(why) = self.assert_owns(&scope) {
            return self.batches.reply(&recording, Err(why), out);
        }
        let lane = self.lanes.entry(scope.clone()).or_default();
        if lane.pending() >= WAITING_MAX {
            return self.batches.reply(&recording, Err(NettingError::Busy(WAITING_MAX)), out);
        }
        lane.waiting.push_back(recording);
        self.advance(now, scope, out);
    }

    pub(super) fn open_session(
        &mut self,
        now: Instant,
        id: CallId,
        scope: Scope,
        out: &mut Outbox<NettingOutput>,
    ) {
        if let Err(why) = self.assert_owns(&scope) {
            return reply(id, Err(why), out);
        }
        self.lanes.entry(scope.clone()).or_default().opening.push(id);
        self.advance(now, scope, out);
    }

    /// Ends the session of a scope for somebody who waits for its settle.
    pub(super) fn settle_scope(
        &mut self,
        now: Instant,
        id: CallId,
        scope: &Scope,
        out: &mut Outbox<NettingOutput>,
    ) {
        if let Err(why) = self.assert_owns(scope) {
            return reply(id, Err(why), out);
        }
        let is_open = |lane: &Lane| lane.session.as_ref().is_some_and(|held| held.is_open);
        match self.lanes.get(scope).is_some_and(is_open).then(|| self.end_session(scope)).flatten() {
            Some(session) => {
                // Whether or not the caller gets the answer, this node has to settle it.
                self.settling.add(session.clone(), None, Waiter::Nobody);
                self.settling.add(session, None, Waiter::Call(id));
            }
            None => match self.settling.last_of(scope) {
                Some(session) => self.settling.add(session, None, Waiter::Call(id)),
                None => reply(id, Ok(Reply::Nothing), out),
            },
        }
        self.advance(now, scope.clone(), out);
    }

    /// Takes the session from a lane; it then has to be settled. A session that is being opened is not taken before
    /// the answer.
    fn end_session(&mut self, scope: &Scope) -> Option<SessionId> {
        let lane = self.lanes.get_mut(scope)?;
        let held = lane.session.take_if(|held| held.is_open || !lane.busy)?;
        self.due.remove(&(held.since.after(self.patience.session), scope.clone()));
        Some(held.id)
    }

    /// Whatever becomes of a lane, its session ends in time.
    fn end_in_time(&mut self, now: Instant, scope: &Scope) {
        self.due.insert((now.after(self.patience.session), scope.clone()));
    }

    /// Replaces sessions whose time is over.
    pub(super) fn rotate_due(&mut self, now: Instant, out: &mut Outbox<NettingOutput>) {
        while let Some((_, scope)) = self.due.first().filter(|(at, _)| *at <= now).cloned() {
            if let Some(session) = self.end_session(&scope) {
                self.settling.add(session, None, Waiter::Nobody);
            }
            self.advance(now, scope, out);
        }
    }

    /// Performs the next possible step of a lane.
    pub(super) fn advance(&mut self, now: Instant, scope: Scope, out: &mut Outbox<NettingOutput>) {
        if let Err(why) = self.assert_owns(&scope) {
            return self.retire(&scope, &why, out);
        }
        let Some(lane) = self.lanes.get_mut(&scope).filter(|lane| !lane.busy) else { return };
        if let Some(Held { id: session, is_open: true, .. }) = &lane.session {
            for id in lane.opening.drain(..) {
                reply(id, Ok(Reply::Opened(session.clone())), out);
            }
            while lane.batch.len() < usize::from(self.config.batch_max)
                && let Some(recording) = lane.waiting.pop_front()
            {
                match self.batches.obstacle(&recording.movement) {
                    Some(why) => self.batches.reply(&recording, Err(why), out),
                    None => lane.batch.push(recording),
                }
            }
            if lane.batch.is_empty() {
                return;
            }
            lane.busy = true;
            let movements = lane.batch.iter().map(|recording| recording.movement.clone()).collect();
            let request = Request::Accept { session: session.clone(), movements };
            self.ask(now, Asked::Accepting(scope), request, out);
        } else if lane.is_wanted() {
            let session = match &lane.session {
                Some(held) => {
                    self.due.remove(&(held.since.after(self.patience.session), scope.clone()));
                    held.id.clone()
                }
                None => {
                    self.opened += 1;
                    SessionId::of(&scope, self.nonce, self.opened)
                }
            };
            lane.session = Some(Held { id: session.clone(), is_open: false, since: now });
            lane.busy = true;
            let request =
                Request::Open { session: session.clone(), scope: scope.clone(), node: self.me.clone() };
            self.ask(now, Asked::Opening(scope, session), request, out);
        } else if lane.session.is_none() {
            self.lanes.remove(&scope);
        }
    }

    /// Ends a lane that another node owns now. It waits for a request under way, which may have been accepted.
    fn retire(&mut self, scope: &Scope, why: &NettingError, out: &mut Outbox<NettingOutput>) {
        if let Some(session) = self.end_session(scope) {
            self.settling.add(session, None, Waiter::Nobody);
        }
        let Some(lane) = self.lanes.get_mut(scope) else { return };
        lane.fail_waiting(why, &mut self.batches, out);
        if !lane.busy {
            self.lanes.remove(scope);
        }
    }

    pub(super) fn opened(
        &mut self,
        now: Instant,
        scope: Scope,
        session: SessionId,
        answer: Result<Answer, Unavailable>,
        out: &mut Outbox<NettingOutput>,
    ) {
        let Some(lane) = self.lanes.get_mut(&scope) else { return };
        lane.busy = false;
        let why = match answer {
            Ok(Answer::Opened { superseded }) => {
                lane.session = Some(Held { id: session.clone(), is_open: true, since: now });
                self.end_in_time(now, &scope);
                if let Some(before) = &superseded {
                    self.settling.add(before.clone(), None, Waiter::Nobody);
                }
                out.push(NettingOutput::Event(NettingEvent::Opened { session, superseded }));
                return self.advance(now, scope, out);
            }
            Ok(_) => {
                lane.session = None;
                NettingError::Confused
            }
            Err(Unavailable) => {
                lane.session = Some(Held { id: session, is_open: false, since: now });
                self.end_in_time(now, &scope);
                NettingError::Unavailable
            }
        };
        let Some(lane) = self.lanes.get_mut(&scope) else { return };
        lane.fail_waiting(&why, &mut self.batches, out);
        self.advance(now, scope, out);
    }

    pub(super) fn accepted(
        &mut self,
        now: Instant,
        scope: Scope,
        answer: Result<Answer, Unavailable>,
        out: &mut Outbox<NettingOutput>,
    ) {
        let Some(lane) = self.lanes.get_mut(&scope) else { return };
        lane.busy = false;
        let batch = core::mem::take(&mut lane.batch);
        let verdicts = match answer {
            Ok(Answer::Verdicts(verdicts)) if verdicts.len() == batch.len() => verdicts,
            // A store that lost its unsynced tail may have lost the session with it.
            Ok(Answer::UnknownSession) => batch.iter().map(|_| Verdict::Closed).collect(),
            Ok(_) | Err(Unavailable) => {
                let why = if answer.is_ok() { NettingError::Confused } else { NettingError::Unavailable };
                for recording in batch {
                    self.batches.reply(&recording, Err(why.clone()), out);
                }
                return self.advance(now, scope, out);
            }
        };
        let mut again = Vec::new();
        let own = lane.session.as_ref().map(|held| &held.id);
        let is_full = verdicts.iter().any(|verdict| {
            let Verdict::Accepted { session, seq, .. } = verdict else { return false };
            Some(session) == own && *seq >= SESSION_FULL
        });
        for (mut recording, verdict) in batch.into_iter().zip(verdicts) {
            let key = recording.movement.key();
            let said = match verdict {
                Verdict::Accepted { session, seq, outcome } => Ok(Reply::Recorded { session, seq, outcome }),
                Verdict::Rejected(reason) => Err(NettingError::rejected(key, reason)),
                Verdict::Altered(account) => Err(NettingError::Altered(account)),
                Verdict::Pending => Err(NettingError::Pending(key.clone())),
                Verdict::Conflict => Err(NettingError::Conflict(key.clone())),
                Verdict::Closed => {
                    recording.tries += 1;
                    again.push(recording);
                    continue;
                }
            };
            self.batches.reply(&recording, said, out);
        }
        if !again.is_empty() {
            self.record_again(&scope, again, out);
        } else if let Some(session) = is_full.then(|| self.end_session(&scope)).flatten() {
            self.settling.add(session, None, Waiter::Nobody);
        }
        self.advance(now, scope, out);
    }

    /// The session had been closed, by a sweep or by another writer: it is settled, and the next one gets the
    /// movements that it did not accept.
    fn record_again(&mut self, scope: &Scope, again: Vec<Recording>, out: &mut Outbox<NettingOutput>) {
        let closed = self.end_session(scope);
        let Some(lane) = self.lanes.get_mut(scope) else { return };
        for recording in again.into_iter().rev() {
            match &closed {
                Some(session) if recording.tries > self.patience.tries => {
                    self.batches.reply(&recording, Err(NettingError::Settled(session.clone())), out);
                }
                _ => lane.waiting.push_front(recording),
            }
        }
        if let Some(session) = closed {
            self.settling.add(session, None, Waiter::Nobody);
        }
    }
}
