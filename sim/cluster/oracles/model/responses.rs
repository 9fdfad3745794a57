//! Judges the response to a call of the netting.
//!
//! Spec: src/core/spec/netting.md, Refusals; Batches; Results; Orphans.

use std::time::Duration;

use firedrill_core::id::NodeId;
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::{self as netting, Call, SweepReport, WAITING_MAX};
use firedrill_core::netting::names::{Scope, SessionId};
use firedrill_core::netting::store::{Phase, Unsettled};
use firedrill_core::time::Instant;
use firedrill_runtime::node::{CallError, Cursor, Retry, SETTLE_LIMIT};

use super::reads::owner;
use super::{InFlight, Invocation, Judgement, Model, broken};
use crate::engine::api::{CallNumber, FEED_WAIT, Operation, Reply, Response};
use crate::engine::call_words;
use crate::truth::world::World;

/// A response under judgement.
struct Case<'a> {
    model: &'a Model,
    world: &'a World,
    at: Instant,
    call: &'a Invocation,
    right: &'a [Response],
    /// The node lists that were in force during the call.
    lists: &'a [Vec<NodeId>],
    /// Whether an earlier movement of the same batch stayed undecided.
    is_held_up: bool,
}

impl Model {
    /// A client has received a response.
    pub(crate) fn respond(
        &mut self,
        world: &World,
        at: Instant,
        number: CallNumber,
        response: &Response,
    ) -> Judgement {
        let Some(InFlight { call, right, first_list }) = self.take_call(number) else { return Ok(()) };

        let stalled = call.batch.and_then(|batch| self.stalled_batches.get(&batch));
        let is_held_up = stalled.is_some_and(|first| *first < number);
        let lists = &self.boots[call.host.0].lists[first_list..];
        let case = Case { model: self, world, at, call: &call, right: &right, lists, is_held_up };
        let mut judgement = case.judge(response);
        if judgement.is_ok() && response.is_ok() && call.moves_money() {
            let new_transfer = match (&call.operation, response) {
                (Operation::Transfer(movement), Ok(Reply::Transferred { is_repeat: false })) => {
                    Some(movement.key())
                }
                _ => None,
            };
            judgement = self.causes.paid(call.host, call.at, at, new_transfer);
        }
        if let Err(contradiction) = judgement {
            let fact = format!(
                "answers {} with {}",
                call_words::operation(&call.operation),
                call_words::response(response, right.last())
            );
            return Err(broken(world, call.host, at, &fact, contradiction));
        }

        if let Some(batch) = call.batch
            && !is_decision(response)
            && !is_held_up
        {
            self.stalled_batches.insert(batch, number);
        }
        if let (Operation::Settlements(asked), Ok(Reply::Settlements { sessions, next, .. })) =
            (&call.operation, response)
            && self.has_whole_nodes
            && self.causes.rolled_back_at < Some(call.at)
        {
            // After an empty response, the follower is still at the session that it saw last.
            let earlier = self.cursors.iter().find(|(known, _)| known == asked);
            let seen =
                sessions.last().map(|last| &last.session).or_else(|| earlier.map(|(_, seen)| seen)).cloned();
            if let Some(seen) = seen
                && !self.cursors.iter().any(|(known, _)| known == next)
            {
                self.cursors.push((*next, seen));
            }
        }

        let boot = &mut self.boots[call.host.0];
        if let (Operation::Transfer(movement), Ok(_)) = (&call.operation, response) {
            boot.confirmed.push(movement.key().clone());
        }
        boot.tally.responded(&call.operation, response);
        Ok(())
    }
}

fn is_decision(response: &Response) -> bool {
    matches!(
        response,
        Ok(_) | Err(CallError::Netting(NettingError::InsufficientFunds { .. } | NettingError::Conflict(_)))
    )
}

/// Whether an error tells its caller to do what the table of refusals says.
fn gives_right_advice(error: &CallError) -> bool {
    let (retry, is_unknown) = match error.code() {
        "SESSION.MISROUTED" => (Retry::AtOwner, false),
        "STORE.UNAVAILABLE" => (Retry::SameKey, *error == NettingError::Unavailable.into()),
        "STORE.LOST" => (Retry::SameKey, true),
        "FUNDS.PENDING" | "SESSION.SETTLED" | "NODE.DEPARTED" => (Retry::SameKey, false),
        "CHAIN.BROKEN" | "STORE.CONFUSED" => (Retry::Never, true),
        _ => (Retry::Never, false),
    };
    error.retry() == retry && error.is_outcome_unknown() == is_unknown
}

impl Case<'_> {
    /// The error says what contradicts the response.
    fn judge(&self, response: &Response) -> Result<(), String> {
        if let Some(required) =
            self.call.returns.as_ref().filter(|required| *required != call_words::code(response))
        {
            return Err(format!("the step requires {required}"));
        }
        if self.is_held_up && is_decision(response) {
            return Err("an earlier movement of its batch is undecided".to_owned());
        }

        let is_right = match response {
            Ok(reply) => self.is_right(reply),
            Err(error) if !gives_right_advice(error) => {
                return Err("`retry` or `is_outcome_unknown` does not fit that code".to_owned());
            }
            Err(error) => self.right.contains(response) || self.has_cause(error),
        };
        if is_right {
            return Ok(());
        }

        Err(match self.right.last() {
            Some(right) => format!("the model expects {}", call_words::response(right, Some(response))),
            None if self.model.causes.hosts[self.call.host.0]
                .wrong_store
                .overlaps(self.call.at, Duration::ZERO) =>
            {
                "that answer comes from the wrong store".to_owned()
            }
            None if response.is_ok() => "nothing in the ledger justifies that".to_owned(),
            None => "no fault explains that".to_owned(),
        })
    }

    fn is_right(&self, reply: &Reply) -> bool {
        match (&self.call.operation, reply) {
            (Operation::Core(call), Reply::Core(core)) if self.is_right_about_sessions(call, core) => true,
            (Operation::Settlements(from), Reply::Settlements { sessions, skipped, next }) => {
                let unmarked = Reply::Settlements {
                    sessions: sessions.clone(),
                    skipped: *skipped,
                    next: Cursor::after(next.number()),
                };
                let must_wait =
                    sessions.is_empty() && self.model.has_whole_nodes && self.stopped_at().is_none();
                let is_early = must_wait && self.at.since(self.call.at) < FEED_WAIT;

                self.right.contains(&Ok(unmarked)) && !is_early && !self.is_outdated(*from)
            }
            // A node that is stopping refuses new lists.
            (Operation::Owner(_), Reply::Owner { .. }) if self.stopped_at().is_some() => true,
            (Operation::Owner(scope), Reply::Owner { node, is_self, among }) => {
                self.lists.contains(among)
                    && owner(among, scope) == Some(node)
                    && *is_self == (node == self.node())
            }
            (Operation::ConfirmStoreClock, Reply::StoreClock(now_ms)) => {
                self.model.causes.store_clock_showed(*now_ms, self.call.at, self.at)
            }
            // Only a whole node checks the chain of a journal that it returns.
            (Operation::Journal(id), Reply::Journal(_))
                if !self.model.has_whole_nodes && self.model.causes.tampered.contains_key(id) =>
            {
                true
            }
            _ => self.right.iter().any(|right| right.as_ref() == Ok(reply)) || self.repeats_tampered_key(),
        }
    }

    fn is_right_about_sessions(&self, call: &Call, reply: &netting::Reply) -> bool {
        let Model { books, reports, .. } = self.model;
        let boot = &self.model.boots[self.call.host.0];
        let was_reported = |id, report| reports.get(id).is_some_and(|reports| reports.contains(report));
        let is_of = |id: &SessionId, scope| id.as_str().starts_with(&format!("sess:{scope}:"));

        match (call, reply) {
            (Call::OpenSession(scope), netting::Reply::Opened(id)) => {
                let exists = books.sessions.contains_key(id) || self.model.causes.rolled_back_at.is_some();
                self.may_own(scope) && is_of(id, scope) && boot.opened.contains(id) && exists
            }
            (Call::Settle(scope), netting::Reply::Settled(id, report)) => {
                self.may_own(scope) && is_of(id, scope) && was_reported(id, report)
            }
            (Call::Settle(scope), netting::Reply::Nothing) => {
                let is_in_use = |id: &SessionId| {
                    let session = &books.sessions[id];
                    session.scope == *scope
                        && session.phase == Phase::Open
                        && !session.entries.is_empty()
                        && boot.opened.contains(id)
                };
                self.may_own(scope)
                    && (!books.unsettled.iter().any(is_in_use) || self.model.causes.rolled_back_at.is_some())
            }
            (Call::Recover(asked), netting::Reply::Settled(id, report)) => {
                asked == id && was_reported(id, report)
            }
            (Call::Sweep, netting::Reply::Swept(report)) => self.is_right_sweep(report, &boot.swept),
            _ => false,
        }
    }

    fn is_right_sweep(&self, report: &SweepReport, listed: &[Unsettled]) -> bool {
        let netting = self.world.host(self.call.host).facts.netting.as_ref();
        let bound = netting.and_then(|netting| netting.sweep.settle_older_than_ms);
        // A listing that timed out, even in an earlier boot, can reach the store after the one that this sweep used.
        let is_listing_known = self.model.causes.hosts[self.call.host.0].is_prompt();

        let Some(bound) = bound else {
            let lists_all = report.scanned == report.orphans.len() as u64
                && (!is_listing_known || report.orphans == listed);
            return lists_all && report.settled == 0 && report.failed.is_empty();
        };

        let is_handled =
            |orphan: &Unsettled| match report.failed.iter().find(|failed| failed.session == orphan.session) {
                Some(failed) => {
                    failed.why == NettingError::Unavailable || self.has_cause(&failed.why.clone().into())
                }
                None => self.model.reports.contains_key(&orphan.session),
            };
        let is_listed = report.scanned == listed.len() as u64
            && report.orphans.iter().all(|orphan| listed.contains(orphan));

        (is_listed || !is_listing_known)
            && report.orphans.iter().all(|orphan| orphan.age_ms > bound && is_handled(orphan))
            && report.settled + report.failed.len() as u64 == report.orphans.len() as u64
    }

    /// Whether something besides the books explains an error.
    fn has_cause(&self, error: &CallError) -> bool {
        let Model { causes, books, .. } = self.model;
        let operation = &self.call.operation;
        let settles = matches!(operation, Operation::Core(Call::Settle(_) | Call::Recover(_) | Call::Sweep));
        let has_lost = causes.rolled_back_at.is_some();

        let CallError::Netting(error) = error else {
            return (matches!(error, CallError::StoreRefused(_)) && self.is_store_impaired())
                || (matches!(error, CallError::HistoryChanged { .. }) && has_lost);
        };

        #[expect(clippy::wildcard_enum_match_arm, reason = "any other error has to follow from the books")]
        match error {
            NettingError::Unavailable => {
                self.is_store_impaired()
                    || self.is_cut_short()
                    || self.model.may_be_fenced(self.world, self.call)
            }
            NettingError::Departed => self.stopped_at().is_some(),
            NettingError::Off => self.lists.is_empty(),
            NettingError::Busy(_) => self.model.calls.len() >= WAITING_MAX,
            NettingError::Pending(_) => self.is_held_up,
            NettingError::Settled(_) => {
                self.is_held_up
                    || self
                        .right
                        .iter()
                        .any(|right| matches!(right, Err(CallError::Netting(NettingError::Settled(_)))))
            }
            NettingError::Conflict(_) => self.repeats_tampered_key(),
            NettingError::Misrouted { scope, owner: named, node } => {
                let is_asked = matches!(operation, Operation::Core(Call::Record(asked, _) | Call::OpenSession(asked) | Call::Settle(asked)) if asked == scope);
                is_asked
                    && node == self.node()
                    && named != node
                    && self.lists.iter().any(|list| owner(list, scope) == Some(named))
            }
            NettingError::UnknownSession(id) => {
                settles && (!books.sessions.contains_key(id) || has_lost || self.is_store_impaired())
            }
            NettingError::Lost(_) => settles && has_lost,
            NettingError::Altered(account) => settles && causes.ever_frozen.contains(account),
            NettingError::ChainBroken { session, .. } => causes.tampered.contains_key(session),
            _ => false,
        }
    }

    fn is_store_impaired(&self) -> bool {
        self.model.causes.explain_failure(self.world, self.call.host, self.call.at, Duration::ZERO)
    }

    /// Whether the node has left without having to wait for this call.
    fn is_cut_short(&self) -> bool {
        let is_awaited = self.model.has_whole_nodes && self.call.moves_money();
        self.stopped_at().is_some_and(|stopped_at| !is_awaited || self.at.since(stopped_at) >= SETTLE_LIMIT)
    }

    /// Whether the session that a follower saw last had been lost before the call.
    fn is_outdated(&self, cursor: Cursor) -> bool {
        let Model { cursors, books, causes, .. } = self.model;
        let Some((_, seen)) = cursors.iter().find(|(known, _)| *known == cursor) else { return false };

        let is_in_feed = (1..).zip(&books.feed).any(|(number, id)| number == cursor.number() && id == seen);
        !is_in_feed && causes.rolled_back_at < Some(self.call.at)
    }

    /// The store compares a repeated payment with the altered row.
    fn repeats_tampered_key(&self) -> bool {
        self.call.index_key().1.is_some_and(|key| self.model.causes.is_tampered(&key))
    }

    fn may_own(&self, scope: &Scope) -> bool {
        self.lists.iter().any(|list| owner(list, scope) == Some(self.node()))
    }

    fn node(&self) -> &NodeId {
        &self.world.host(self.call.host).facts.id
    }

    fn stopped_at(&self) -> Option<Instant> {
        self.model.causes.hosts[self.call.host.0].stopped_at
    }
}
