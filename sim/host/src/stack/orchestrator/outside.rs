//! What the orchestrator does for outside services: it hands their calls to the built-in clients, and says what the file lacks.

use std::collections::{BTreeMap, BTreeSet};

use firedrill::orchestrator::{ExchangeId, Observation, OutsideTrouble};
use firedrill::record::{LearnedEffect, MissingLines, ReportedEffect, Tie};
use firedrill::scenario::stack::{CHECK, Delivery, OUTSIDE};
use firedrill_world::HostIx;

use super::{Orchestration, Sim};
use crate::net::calls::CallEvent;
use crate::stack::host::{Host, Seen};
use crate::tls::authority;
use crate::workloads::effects::{Call, CallOutcome};
use crate::workloads::io::Failure;

/// What OpenSSL, Node.js, Go, Java and rustls say of a certificate whose time has not come, in lower case and without separators.
const NOT_YET_VALID: [&str; 3] = ["notyetvalid", "notvalidyet", "certificateisnotvalidbefore"];
/// Labels that say nothing about a provider.
const GENERIC_LABELS: [&str; 4] = ["api", "www", "app", "hooks"];

#[derive(Default)]
pub(super) struct Progress {
    /// The position in a client's journal of each call that has no outcome yet, by server, exchange and client.
    open_calls: BTreeMap<(HostIx, ExchangeId, HostIx), usize>,
    /// The services with an effect that some client judges.
    judged: BTreeSet<String>,
    /// The name of the section that was proposed for each unresolved host name.
    proposed: BTreeMap<String, String>,
    /// What has gone wrong in the set-up, which may fail because of it.
    troubles: Vec<String>,
    has_blamed_date: bool,
}

impl Orchestration {
    pub(super) fn hear_calls(&mut self, host: HostIx, sim: &mut Sim) {
        let calls = sim.machine_mut(host).map(Host::take_calls).unwrap_or_default();

        for client in self.stack.built_in.iter().map(|client| client.host).collect::<Vec<_>>() {
            self.hand_over_calls(host, &calls, client, sim);
        }
    }

    /// The client is not woken: it looks at its journal only when it learns or checks.
    fn hand_over_calls(&mut self, server: HostIx, events: &[CallEvent], client: HostIx, sim: &Sim) {
        let Some(service) = self.stack.service_of(server) else { return };
        let Some((io, now)) = sim.machine(client).and_then(Host::built_in).zip(sim.clock(client)) else {
            return;
        };

        let journal = &mut io.mailbox().journal;
        if journal.ignored.contains(&service.name) {
            return;
        }

        for event in events {
            match event {
                CallEvent::Arrived(id, request) => {
                    self.outside.open_calls.insert((server, *id, client), journal.calls.len());
                    journal.calls.push(Call {
                        service: service.name.clone(),
                        request: request.clone(),
                        at: now.instant,
                        outcome: CallOutcome::Unknown,
                    });
                }
                CallEvent::Ended(id, outcome) => {
                    let position = self.outside.open_calls.remove(&(server, *id, client));
                    if let Some(call) = position.and_then(|position| journal.calls.get_mut(position)) {
                        call.outcome = *outcome;
                    }
                }
            }
        }
    }

    pub(super) fn hear_trouble(&mut self, host: HostIx, trouble: OutsideTrouble) {
        let own = self.names[host.0].clone();
        let service = self.stack.service_of(host).map_or_else(|| own.clone(), |service| service.name.clone());

        let why = match trouble {
            // A name without a dot is a service that the stack lacks, and no provider.
            OutsideTrouble::Unresolved(name) if !name.contains('.') => {
                return self.note_for_setup(format!(
                    "{own} could not resolve {name}; name a service like that, or add it to `aliases`"
                ));
            }
            OutsideTrouble::Unresolved(name) => {
                let section = self.propose_section(&name);
                self.propose(&section, format!("host = {name:?}"));
                format!(
                    "{own} could not resolve {name}; a drill has no internet, so declare it as an outside service"
                )
            }
            OutsideTrouble::NoRoute { kind, route } => {
                self.propose(&service, format!("answer.{route:?} = '{{\"id\": \"{{id}}\"}}'"));
                format!("{own} has no answer for `{kind}`, and replied with 404; add one to its section")
            }
            OutsideTrouble::NoField { kind, field } => {
                format!("the answer of {own} to `{kind}` takes `{field}`, which a request lacks")
            }
            OutsideTrouble::Unreadable(why) => {
                format!(
                    "{own} has closed a connection, as {why}; give the section a `program` that is a real server"
                )
            }
            OutsideTrouble::Rejected(caller) => format!(
                "{caller} has rejected the certificate of {own}; a program with a trust store of its own or a pinned certificate has to trust {}",
                authority::PATH
            ),
            OutsideTrouble::Tls { caller, why } => {
                format!("TLS between {caller} and {own} has failed: {why}")
            }
        };

        self.note_for_setup(why.clone());
        self.observations.push(Observation::Warning(OUTSIDE, why));
    }

    fn note_for_setup(&mut self, why: String) {
        /// A message has room for no more.
        const TROUBLES_MAX: usize = 4;

        let troubles = &mut self.outside.troubles;
        if troubles.len() < TROUBLES_MAX && !troubles.contains(&why) {
            troubles.push(why);
        }
    }

    /// Clauses for the failure of a set-up: a service that cannot reach an outside host fails the requests that need it.
    pub(super) fn troubles_with_outside(&self) -> String {
        self.outside.troubles.iter().map(|why| format!("; {why}")).collect()
    }

    fn propose(&mut self, section: &str, line: String) {
        let header = format!("[{OUTSIDE}.{section}]");
        self.observations.push(Observation::MissingLines(MissingLines { header, lines: vec![line] }));
    }

    /// A name for the section of a host, such as `stripe` for `api.stripe.com`, that nothing else has.
    fn propose_section(&mut self, host: &str) -> String {
        if let Some(known) = self.outside.proposed.get(host) {
            return known.clone();
        }

        let is_telling = |label: &&str| {
            !GENERIC_LABELS.contains(label) && label.starts_with(|char: char| char.is_ascii_lowercase())
        };
        let label = host.split('.').find(is_telling).unwrap_or("provider");
        let stem: String = label.chars().filter(char::is_ascii_alphanumeric).collect();

        let is_taken = |name: &String| {
            self.names.contains(name) || self.outside.proposed.values().any(|other| other == name)
        };
        let mut candidates =
            std::iter::once(stem.clone()).chain((2..).map(|number| format!("{stem}{number}")));
        let section = candidates.find(|name| !is_taken(name)).expect("there are more numbers than names");

        self.outside.proposed.insert(host.to_owned(), section.clone());
        section
    }

    /// Names the date of the drill if a program complains about a certificate from the future.
    pub(super) fn blame_date(&mut self, events: &[(HostIx, Seen)]) {
        for (host, seen) in events {
            let Seen::Line(line) = seen else { continue };

            // A cheap search for a part of "valid" discards most lines before they are copied.
            if self.outside.has_blamed_date || !["alid", "ALID"].iter().any(|part| line.contains(part)) {
                continue;
            }

            let letters: String =
                line.chars().filter(char::is_ascii_alphabetic).collect::<String>().to_lowercase();
            if NOT_YET_VALID.iter().any(|words| letters.contains(words)) {
                let why = format!(
                    "{} says that something is not yet valid; the drill begins on {}, so set a later `date` in [config]",
                    self.names[host.0], self.date
                );
                self.outside.has_blamed_date = true;
                self.note_for_setup(why.clone());
                self.observations.push(Observation::Warning("date", why));
            }
        }
    }

    pub(super) fn hear_learned_effects(&mut self, effects: Vec<LearnedEffect>) {
        for LearnedEffect { service, kind, tie, delivery, .. } in &effects {
            if *tie == Tie::None && delivery.is_some_and(|delivery| delivery != Delivery::BestEffort) {
                let why = format!(
                    "`{kind}` of {service} is not judged, as its calls cannot be tied to a write; if they carry a value of the \
                     visit, list that in `fresh` of [visit]; if they change nothing, list the route in `no_effect`"
                );
                self.observations.push(Observation::Warning(OUTSIDE, why));
            }
        }

        let tied = effects.iter().filter(|effect| effect.tie != Tie::None);
        self.outside.judged.extend(tied.map(|effect| effect.service.clone()));
        self.observations.push(Observation::LearnedEffects(effects));
    }

    pub(super) fn hear_reported_effect(&mut self, failure: Failure) {
        let request = failure.request.for_output(&self.stack.composed.secrets);
        let summary = format!("{}: {}", request.label, request.symptom);
        self.observations.push(Observation::ReportedEffect(ReportedEffect { summary, fact: failure.fact }));
    }

    /// A `delivery` that no check can hold the application to must not pass.
    pub(super) fn miss_unjudged_deliveries(&mut self) {
        for service in &self.stack.services {
            let is_demanding =
                service.effects.delivery.is_some_and(|delivery| delivery != Delivery::BestEffort);
            if is_demanding && !self.outside.judged.contains(&service.name) {
                let why = format!(
                    "the `delivery` of {} is not judged, as none of its calls could be tied to a write; record a write that calls it \
                     over HTTP, or remove that key",
                    service.name
                );
                self.observations.push(Observation::Missed(CHECK.name, why));
            }
        }
    }
}
