//! Matches the server's replies to the client's messages: see "Message Flow" in PostgreSQL's manual.
//!
//! Invariant: each open exchange has exactly one entry with `ends_exchange`, and they are in the same order.

use std::collections::VecDeque;

use super::super::codec::{Fallback, enqueue, require};
use super::super::exchange::{Exchanges, Outcome, Request};

/// A message of the client that affects what the server replies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    /// A Query, a FunctionCall or the start-up: anything may be replied, and ReadyForQuery ends it.
    Query,
    Parse,
    Bind,
    Describe,
    Execute,
    Close,
    Sync,
    /// A CopyDone or CopyFail that was sent outside a known `COPY FROM STDIN`: ahead of its start, or after its failure.
    CopyEnd,
}

#[derive(Debug)]
struct Entry {
    step: Step,
    ends_exchange: bool,
}

#[derive(Debug, Default)]
pub(super) struct Pipeline {
    /// The steps that the server has not completed, oldest first.
    entries: VecDeque<Entry>,
    /// Whether an error has arrived since the last ReadyForQuery.
    has_failed: bool,
    /// The outcome of that error, if it arrived before the request that it belongs to was complete.
    unreported_error: Option<Outcome>,
    /// Whether the server reads the data of a `COPY FROM STDIN`, during which it ignores Sync.
    is_copying: bool,
}

/// The client's messages.
impl Pipeline {
    pub(super) fn push(&mut self, step: Step) -> Result<(), Fallback> {
        enqueue(&mut self.entries, Entry { step, ends_exchange: false })
    }

    pub(super) fn ask(
        &mut self,
        step: Step,
        request: Request,
        exchanges: &mut Exchanges<'_>,
    ) -> Result<(), Fallback> {
        self.push(step)?;
        self.ask_with_last_step(request, exchanges);
        Ok(())
    }

    /// Opens an exchange that ends with the step that was pushed last, which must not have one yet.
    pub(super) fn ask_with_last_step(&mut self, request: Request, exchanges: &mut Exchanges<'_>) {
        exchanges.ask(request);
        match self.entries.back_mut() {
            Some(last) => last.ends_exchange = true,
            // The server may reply without waiting for a Flush.
            None => exchanges.end_oldest(Outcome::Success),
        }
    }

    pub(super) fn sync(&mut self) -> Result<(), Fallback> {
        if self.is_copying {
            return Ok(());
        }

        // Sync commits the implicit transaction, which can still fail or hang. So the exchange before it lasts until its reply.
        let previous = self.entries.iter_mut().rfind(|entry| entry.step != Step::Close);
        let ends_exchange = match previous {
            Some(entry) if !entry.step.ends_with_ready() => std::mem::take(&mut entry.ends_exchange),
            _ => false,
        };
        enqueue(&mut self.entries, Entry { step: Step::Sync, ends_exchange })
    }

    /// CopyDone or CopyFail.
    pub(super) fn end_copy(&mut self) -> Result<(), Fallback> {
        if std::mem::take(&mut self.is_copying) { Ok(()) } else { self.push(Step::CopyEnd) }
    }
}

/// The server's messages.
impl Pipeline {
    /// The last reply to a step of the extended protocol.
    pub(super) fn complete(&mut self, step: Step, exchanges: &mut Exchanges<'_>) -> Result<(), Fallback> {
        let current = self.current_step().ok_or(Fallback)?;
        if current == Step::Query {
            return Ok(());
        }

        require(current == step)?;
        if self.entries.pop_front().is_some_and(|entry| entry.ends_exchange) {
            exchanges.end_oldest(Outcome::Success);
        }
        Ok(())
    }

    /// ErrorResponse. It ends its exchange at once, because no ReadyForQuery follows a fatal error.
    pub(super) fn fail(&mut self, outcome: Outcome, exchanges: &mut Exchanges<'_>) {
        self.is_copying = false;
        if std::mem::replace(&mut self.has_failed, true) {
            return;
        }

        let owner = self.entries.iter_mut().find(|entry| entry.ends_exchange || entry.step.ends_with_ready());
        if owner.is_some_and(|entry| std::mem::take(&mut entry.ends_exchange)) {
            exchanges.end_oldest(outcome);
        } else {
            self.unreported_error = Some(outcome);
        }
    }

    /// The server has sent ReadyForQuery, which ends a simple query or answers a Sync.
    pub(super) fn ready(&mut self, exchanges: &mut Exchanges<'_>) -> Result<(), Fallback> {
        let has_failed = std::mem::take(&mut self.has_failed);
        let mut unreported_error = self.unreported_error.take();
        let current = self.current_step().ok_or(Fallback)?;
        require(has_failed || current.ends_with_ready())?;

        // After an error in the extended protocol, the server discards everything up to the next Sync, even a Query.
        let last = if current == Step::Query { Step::Query } else { Step::Sync };
        let outcome = if has_failed { Outcome::Rejected } else { Outcome::Success };
        loop {
            let entry = self.entries.pop_front().ok_or(Fallback)?;
            if entry.ends_exchange {
                exchanges.end_oldest(unreported_error.take().unwrap_or(outcome));
            }
            if entry.step == last {
                return Ok(());
            }
        }
    }

    /// CopyInResponse. The Sync that clients send right after their Execute will get no reply.
    pub(super) fn begin_copy(&mut self) -> Result<(), Fallback> {
        require(matches!(self.current_step(), Some(Step::Query | Step::Execute)))?;
        let mut copy = self.entries.pop_front().ok_or(Fallback)?;

        while let Some(sync) = self.entries.pop_front_if(|entry| entry.step == Step::Sync) {
            copy.ends_exchange |= sync.ends_exchange;
        }
        self.is_copying = self.entries.pop_front_if(|entry| entry.step == Step::CopyEnd).is_none();

        self.entries.push_front(copy);
        Ok(())
    }

    pub(super) fn unreported_error(&self) -> Option<Outcome> {
        self.unreported_error
    }

    /// The step that the server works on. It ignores the end of a `COPY` that is not running.
    fn current_step(&mut self) -> Option<Step> {
        while self.entries.pop_front_if(|entry| entry.step == Step::CopyEnd && !entry.ends_exchange).is_some()
        {
        }
        self.entries.front().map(|entry| entry.step)
    }
}

impl Step {
    fn ends_with_ready(self) -> bool {
        matches!(self, Self::Query | Self::Sync)
    }
}
