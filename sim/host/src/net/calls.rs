//! The whole HTTP requests that a followed service gets, and what became of each. The checks of effects count them.

use std::collections::VecDeque;
use std::sync::Arc;

use firedrill::orchestrator::{ConnectionNumber, ExchangeId};

use crate::workloads::effects::CallOutcome;
use crate::workloads::http::Request;
use crate::workloads::outside::reader::Reader;

/// The name of a visit is rarely far into a body, and an upload would cost memory for the whole run.
const KEPT_BODY_BYTES: usize = 256 * 1024;

#[derive(Debug)]
pub(crate) enum CallEvent {
    /// Until a further event, its outcome is unknown.
    Arrived(ExchangeId, Arc<Request>),
    Ended(ExchangeId, CallOutcome),
}

/// Follows the calls of one connection. Its numbers are those of the decoder.
#[derive(Debug)]
pub(super) struct CallTap {
    connection: ConnectionNumber,
    reader: Reader,
    /// How many requests have arrived in full.
    arrived: u64,
    /// The outcomes of replies that have overtaken the bodies of their requests.
    early: VecDeque<CallOutcome>,
    /// How many calls have their outcome.
    ended: u64,
}

impl CallTap {
    pub(super) fn new(connection: ConnectionNumber) -> Self {
        Self {
            connection,
            reader: Reader::cutting_at(KEPT_BODY_BYTES),
            arrived: 0,
            early: VecDeque::new(),
            ended: 0,
        }
    }

    /// Returns whether the connection can be followed further.
    pub(super) fn receive(&mut self, mut bytes: &[u8], events: &mut Vec<CallEvent>) -> bool {
        while !bytes.is_empty() {
            let Ok(read) = self.reader.read(&mut bytes) else { return false };
            let Some(request) = read else { continue };

            let id = ExchangeId(self.connection, self.arrived);
            self.arrived += 1;
            events.push(CallEvent::Arrived(id, Arc::new(request)));
            if let Some(outcome) = self.early.pop_front() {
                events.push(CallEvent::Ended(id, outcome));
            }
        }
        true
    }

    /// The call with this number has its outcome, unless it had one before.
    pub(super) fn end(&mut self, number: u64, outcome: CallOutcome, events: &mut Vec<CallEvent>) {
        if number < self.ended {
            return;
        }
        self.ended = number + 1;

        if number < self.arrived {
            events.push(CallEvent::Ended(ExchangeId(self.connection, number), outcome));
        } else {
            self.early.push_back(outcome);
        }
    }
}
