//! Sessions of the netting as stretches of time, from what the store carried out.

use std::collections::BTreeMap;

use firedrill::page::trace::Session;
use firedrill_core::netting::names::SessionId;
use firedrill_core::netting::store::memory::LedgerState;
use firedrill_core::netting::store::{Answer, Phase, Request};

use crate::engine::Transaction;

/// Sessions so far, by name, and in the order of their openings.
#[derive(Debug, Default)]
pub(super) struct Sessions {
    places: BTreeMap<SessionId, usize>,
    all: Vec<Session>,
}

impl Sessions {
    pub(super) fn transacted(&mut self, transaction: &Transaction<'_>) {
        let at_us = transaction.at.as_micros();
        match (transaction.request, transaction.answer, transaction.host) {
            (Request::Open { session, scope, .. }, Answer::Opened { .. }, Some(host)) => {
                // Asked again after a lost answer, it is the same session.
                let place = *self.places.entry(session.clone()).or_insert(self.all.len());
                if place == self.all.len() {
                    let (id, scope) = (session.to_string(), scope.to_string());
                    let settled_by = None;
                    self.all.push(Session {
                        from_us: at_us,
                        until_us: at_us,
                        id,
                        scope,
                        lane: host.0,
                        settled_by,
                    });
                }
            }
            (Request::Finish { session, .. }, Answer::Finished { .. }, host) => {
                let known = self.places.get(session).map(|place| &mut self.all[*place]);
                if let Some(known) = known.filter(|known| known.settled_by.is_none()) {
                    (known.until_us, known.settled_by) = (at_us, host.map(|host| host.0));
                }
            }
            _ => {}
        }
    }

    /// The store has no more than this: what was settled since is not, and what was opened since never was.
    pub(super) fn went_back(&mut self, at_us: u64, store: &LedgerState) {
        for (id, place) in &self.places {
            let known = &mut self.all[*place];
            match store.sessions.get(id) {
                Some(session) if session.phase != Phase::Settled => known.settled_by = None,
                None => known.until_us = at_us,
                Some(_) => {}
            }
        }
        self.places.retain(|id, _| store.sessions.contains_key(id));
    }

    /// All of them; those that nobody settled last until the end.
    pub(super) fn finish(mut self, end_us: u64) -> Vec<Session> {
        for place in self.places.values() {
            let known = &mut self.all[*place];
            if known.settled_by.is_none() {
                known.until_us = end_us;
            }
        }
        self.all
    }
}
