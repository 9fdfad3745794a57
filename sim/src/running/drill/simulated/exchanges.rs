//! The account of the requests between the services of a stack: what was asked of whom, and how it ended.
//!
//! Invariant: nothing here changes the run. Only [`resumption`](super::resumption) acts on the account.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use firedrill_world::{HostIx, Instant};

use crate::model::record::{CallerSpan, UsualRequest};
use crate::model::scenario::stack::{Section, Stack};
use crate::model::scenario::{BYTES, Listener};
use crate::running::orchestrator::{Caller, ExchangeId, Outcome, Request};

/// Further kinds are not told apart, as when a program makes up the names of its tables.
const KINDS_MAX: usize = 1_024;
/// A request that waits this long without a fault is a blocking read, whatever it looks like.
const PROMPT: Duration = Duration::from_secs(5);

/// How a service has failed a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Symptom {
    Refusal,
    Silence,
    ServerError,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Failure {
    pub(super) at: Instant,
    pub(super) server: HostIx,
    pub(super) caller: Caller,
    pub(super) symptom: Symptom,
}

/// The requests of one kind to one listener.
#[derive(Debug)]
pub(super) struct Kind {
    pub(super) listener: Listener,
    pub(super) text: String,
    /// The latest reply that was no server error.
    pub(super) answered_at: Option<Instant>,
    /// The latest failure, unless a reply has come since.
    pub(super) failure: Option<Failure>,
    /// When the first of those failures was.
    failing_since: Option<Instant>,
    /// The earlier series of failures without a reply between them, each with its first moment and its last failure.
    pub(super) ended_outages: Vec<(Instant, Failure)>,
    /// The latest `GET` that has succeeded.
    pub(super) repeatable: Option<Arc<[u8]>>,
    first_read_at: Instant,
    /// Whether the testbed has sent it again, and has had no reply since.
    is_repetition_unanswered: bool,
    /// These two describe the time before the first fault.
    usual_successes: u64,
    is_unreliable: bool,
}

/// A request that waits for its reply.
#[derive(Debug)]
pub(super) struct Open {
    /// `None` for a request that is not judged.
    pub(super) kind: Option<usize>,
    pub(super) asked_at: Instant,
    pub(super) caller: Caller,
    is_from_replica: bool,
    repeatable: Option<Arc<[u8]>>,
}

/// The requests that one host has served or sent.
#[derive(Debug, Clone, Default)]
pub(super) struct HostWork {
    /// The first and the latest of them.
    pub(super) span: Option<(Instant, Instant)>,
    /// The requests of each caller until the first fault.
    pub(super) callers: BTreeMap<HostIx, CallerSpan>,
    /// The ports on which it has received HTTP requests, other than those of its own replicas.
    pub(super) http_ports: BTreeSet<u16>,
    /// When it has answered a request with success, other than one of its own replicas.
    pub(super) served_at: Vec<Instant>,
    /// When it last did that for each caller.
    pub(super) last_served: BTreeMap<HostIx, Instant>,
    /// Its server errors, and the requests to it that got no reply.
    pub(super) failed: u64,
    /// The successes at either end since its program last started.
    pub(super) successes_in_life: u64,
}

#[derive(Debug, Default)]
pub(super) struct Exchanges {
    pub(super) kinds: Vec<Kind>,
    /// The positions in `kinds`, by the first host of the service and the port.
    index: BTreeMap<(HostIx, u16), BTreeMap<String, usize>>,
    pub(super) open: BTreeMap<(HostIx, ExchangeId), Open>,
    /// The latest refusal of each listener, unless it has replied since.
    pub(super) refusals: BTreeMap<Listener, Failure>,
    pub(super) hosts: Vec<HostWork>,
}

impl HostWork {
    fn note(&mut self, now: Instant) {
        self.span = Some((self.span.map_or(now, |(first, _)| first), now));
    }
}

/// Whether requests between these ends are the work of a service. Replicas talk in ways that change with their roles, and the history of
/// a driver is judged by its workload.
fn is_judged(stack: &Stack, server: HostIx, caller: Caller) -> bool {
    let Some(service) = stack.service_of(server).filter(|service| service.section == Section::Service) else {
        return false;
    };
    let Caller::Host(caller) = caller else { return true };

    stack
        .service_of(caller)
        .is_some_and(|other| other.section != Section::Driver && other.name != service.name)
}

impl Exchanges {
    pub(super) fn new(hosts: usize) -> Self {
        Self { hosts: vec![HostWork::default(); hosts], ..Self::default() }
    }

    pub(super) fn note_work(&mut self, now: Instant, host: HostIx, caller: Caller) {
        if let Caller::Host(caller) = caller {
            self.hosts[host.0].note(now);
            self.hosts[caller.0].note(now);
        }
    }

    /// A request or a datagram has arrived, before the first fault and the time limit.
    pub(super) fn note_caller(&mut self, now: Instant, server: HostIx, caller: HostIx) {
        let first = CallerSpan { host: caller, requests: 0, first_us: now.as_micros(), last_us: 0 };
        let span = self.hosts[server.0].callers.entry(caller).or_insert(first);
        span.requests += 1;
        span.last_us = now.as_micros();
    }

    pub(super) fn asked(
        &mut self,
        now: Instant,
        stack: &Stack,
        key: (HostIx, ExchangeId),
        request: &Request,
    ) {
        let (server, _) = key;
        self.note_work(now, server, request.caller);

        let is_judged = !request.may_block && is_judged(stack, server, request.caller);
        let kind = if is_judged { self.position(stack, server, request) } else { None };
        let caller = request.caller;
        let replicas = stack.service_of(server).map_or(&[][..], |service| &service.hosts);
        let is_from_replica = matches!(caller, Caller::Host(host) if replicas.contains(&host));

        if request.is_http && !is_from_replica {
            self.hosts[server.0].http_ports.insert(request.port);
        }
        if let Some(position) = kind.filter(|_| caller == Caller::Testbed) {
            self.kinds[position].is_repetition_unanswered = true;
        }

        let repeatable = request.repeatable.clone();
        self.open.insert(key, Open { kind, asked_at: now, caller, is_from_replica, repeatable });
    }

    fn position(&mut self, stack: &Stack, server: HostIx, request: &Request) -> Option<usize> {
        let service = stack.service_of(server)?;
        let text = request.kind.as_deref().unwrap_or(BYTES);

        let known = self.index.entry((service.hosts[0], request.port)).or_default();
        if let Some(position) = known.get(text) {
            return Some(*position);
        }
        if self.kinds.len() >= KINDS_MAX {
            return None;
        }

        known.insert(text.to_owned(), self.kinds.len());
        self.kinds.push(Kind {
            listener: Listener { service: service.name.clone(), port: request.port },
            // Every finding lists the kinds, and a path or a statement may contain a secret.
            text: stack.composed.secrets.mask(text).into_owned(),
            answered_at: None,
            failure: None,
            failing_since: None,
            ended_outages: Vec::new(),
            repeatable: None,
            first_read_at: Instant::ZERO,
            is_repetition_unanswered: false,
            usual_successes: 0,
            is_unreliable: false,
        });
        Some(self.kinds.len() - 1)
    }

    /// A request from the set-up is unknown here, and is ignored.
    pub(super) fn ended(
        &mut self,
        now: Instant,
        key: (HostIx, ExchangeId),
        outcome: Outcome,
        first_fault: Option<Instant>,
    ) {
        let Some(open) = self.open.remove(&key) else { return };
        let (server, _) = key;
        self.note_work(now, server, open.caller);

        self.hosts[server.0].failed += u64::from(outcome == Outcome::ServerError);
        if outcome == Outcome::Success {
            self.hosts[server.0].served_at.extend((!open.is_from_replica).then_some(now));
            self.hosts[server.0].successes_in_life += 1;
            if let Caller::Host(caller) = open.caller {
                self.hosts[caller.0].successes_in_life += 1;
                self.hosts[server.0].last_served.insert(caller, now);
            }
        }

        let Some(kind) = open.kind.map(|position| &mut self.kinds[position]) else { return };
        kind.is_unreliable |= first_fault.unwrap_or(now).min(now).since(open.asked_at) > PROMPT;
        if first_fault.is_none() {
            // A farewell in a protocol that is not decoded, such as that of TLS, gets no reply.
            let is_farewell = outcome == Outcome::Unanswered && kind.text == BYTES;
            kind.is_unreliable |=
                matches!(outcome, Outcome::ServerError | Outcome::Unanswered) && !is_farewell;
            kind.usual_successes += u64::from(outcome == Outcome::Success);
        }

        let symptom = match outcome {
            Outcome::Success | Outcome::Rejected => {
                kind.answered_at = Some(now);
                kind.ended_outages.extend(kind.failing_since.take().zip(kind.failure.take()));
                kind.is_repetition_unanswered &= open.caller != Caller::Testbed;
                if outcome == Outcome::Success && open.repeatable.is_some() {
                    if kind.repeatable.is_none() {
                        kind.first_read_at = now;
                    }
                    kind.repeatable = open.repeatable;
                }
                self.refusals.remove(&kind.listener);
                return;
            }
            Outcome::ServerError => Symptom::ServerError,
            Outcome::Unanswered => Symptom::Silence,
        };
        kind.failing_since.get_or_insert(now);
        kind.failure = Some(Failure { at: now, server, caller: open.caller, symptom });
    }

    pub(super) fn refused(&mut self, now: Instant, stack: &Stack, server: HostIx, caller: Caller, port: u16) {
        self.note_work(now, server, caller);
        let Some(service) = stack.service_of(server).filter(|_| is_judged(stack, server, caller)) else {
            return;
        };

        let listener = Listener { service: service.name.clone(), port };
        self.refusals.insert(listener, Failure { at: now, server, caller, symptom: Symptom::Refusal });
    }

    /// A host has gone down, and cannot report the end of its exchanges.
    pub(super) fn down(&mut self, now: Instant, host: HostIx, first_fault: Option<Instant>) {
        let lost: Vec<_> = self.open.keys().filter(|(server, _)| *server == host).copied().collect();
        for key in lost {
            self.ended(now, key, Outcome::Unanswered, first_fault);
        }
    }

    /// The kinds that a later drill can be held to. `calm_until` is the first fault, or else the end of the run.
    pub(super) fn usual(&self, calm_until: Instant) -> Vec<UsualRequest> {
        let is_waiting = |position| {
            self.open
                .values()
                .any(|open| open.kind == Some(position) && calm_until.since(open.asked_at) > PROMPT)
        };

        let mut usual = Vec::new();
        for (position, kind) in self.kinds.iter().enumerate() {
            if kind.usual_successes > 0 && !kind.is_unreliable && !is_waiting(position) {
                usual.push(UsualRequest {
                    listener: kind.listener.clone(),
                    kind: kind.text.clone(),
                    successes: kind.usual_successes,
                    is_read: kind.repeatable.is_some(),
                    first_read_us: kind.first_read_at.as_micros(),
                    fails_repetition: kind.is_repetition_unanswered,
                });
            }
        }
        usual
    }
}
