//! Finds the replies that a server has written and its caller never got, for the timeline.

use std::collections::BTreeMap;

use firedrill_world::HostIx;

use crate::running::orchestrator::{Caller, ConnectionNumber, ExchangeId, Outcome, Traffic};

/// No reply stays in transit for this many further exchanges of a run, in practice.
const REMEMBERED_MAX: usize = 4_096;

/// A decoded request, and where its reply ends in the connection once that is written.
#[derive(Debug)]
struct Exchange {
    caller: HostIx,
    kind: String,
    reply_end: Option<u64>,
    /// Its position among all exchanges of the run.
    age: usize,
}

#[derive(Debug, Default)]
pub(super) struct LostReplies {
    exchanges: BTreeMap<ExchangeId, Exchange>,
    asked: usize,
    /// The bytes that each broken connection has brought to its caller.
    broken: BTreeMap<ConnectionNumber, u64>,
}

impl LostReplies {
    /// Returns the caller and the kind of each request whose reply this shows to be lost.
    pub(super) fn note(&mut self, traffic: &Traffic) -> Vec<(HostIx, String)> {
        match *traffic {
            Traffic::Asked(id, ref request) => {
                if let (Caller::Host(caller), Some(kind)) = (request.caller, request.kind.clone()) {
                    self.remember(id, Exchange { caller, kind, reply_end: None, age: self.asked });
                }
                Vec::new()
            }
            Traffic::Ended(id, Outcome::Unanswered, _) => {
                self.exchanges.remove(&id);
                Vec::new()
            }
            Traffic::Ended(id, _, written) => {
                self.exchanges.entry(id).and_modify(|exchange| exchange.reply_end = Some(written));
                self.take_lost(id.0)
            }
            Traffic::Broken(connection, received) => {
                self.broken.insert(connection, received);
                self.take_lost(connection)
            }
            Traffic::Refused(..) | Traffic::Failed(_) | Traffic::Datagram(_) => Vec::new(),
        }
    }

    fn remember(&mut self, id: ExchangeId, exchange: Exchange) {
        self.exchanges.insert(id, exchange);
        self.asked += 1;

        if self.exchanges.len() >= 2 * REMEMBERED_MAX {
            let oldest = self.asked - REMEMBERED_MAX;
            self.exchanges.retain(|_, exchange| exchange.age >= oldest);
        }
    }

    fn take_lost(&mut self, connection: ConnectionNumber) -> Vec<(HostIx, String)> {
        let Some(&received) = self.broken.get(&connection) else { return Vec::new() };

        let all = ExchangeId(connection, 0)..=ExchangeId(connection, u64::MAX);
        let lost = self.exchanges.extract_if(all, |_, exchange| exchange.reply_end > Some(received));
        lost.map(|(_, exchange)| (exchange.caller, exchange.kind)).collect()
    }
}
