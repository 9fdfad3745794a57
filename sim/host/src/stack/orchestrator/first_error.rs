//! The first error that a service under test prints after a fault, and that it never printed before.
//!
//! Two bugs often fail the same check, and this tells them apart. A lost connection says only which fault came first, so such an
//! error is quoted, but is no part of an identity.

use std::collections::{BTreeMap, BTreeSet};

use firedrill::record::{BrokenRule, identity};
use firedrill::say::shortened;
use firedrill::scenario::stack::Section;
use firedrill_world::{Duration, HostIx, Instant};

use super::Orchestration;
use crate::stack::host::Seen;
use crate::stack::last_words::{LastWords, is_routine};

const ALARMS: [&str; 5] = ["error", "exception", "fail", "fatal", "panic"];
/// What client libraries and databases say of a connection, or of a server that is on its way down or up.
const CONNECTION_WORDS: [&str; 22] = [
    "connect",
    "econn",
    "socket",
    "timeout",
    "timed out",
    "etimedout",
    "broken pipe",
    "epipe",
    "reset by",
    "eof",
    "closed",
    "unreachable",
    "no route",
    "name resolution",
    "getaddrinfo",
    "no such host",
    "shutting down",
    "shutdown",
    "starting up",
    "recovery mode",
    "loading the dataset",
    "gone away",
];

/// A service that prints more kinds of error without a fault has none that are new.
const USUAL_MAX: usize = 1_000;
const QUOTED_MAX: usize = 200;
const IDENTITY_WORDS_MAX: usize = 12;

#[derive(Debug, Default)]
pub(super) struct FirstError {
    pub(super) has_faults: bool,
    /// The errors before the first fault, without what differs from one to the next.
    usual: BTreeSet<String>,
    own: Option<(HostIx, String)>,
    of_connection: Option<(HostIx, String)>,
}

fn has_any(line: &str, words: &[&str]) -> bool {
    let line = line.to_lowercase();
    words.iter().any(|word| line.contains(word))
}

impl Orchestration {
    /// Takes the lines that hosts have printed at one moment. Those of one host count as one report, with its stack trace.
    pub(super) fn note_errors(&mut self, events: &[(HostIx, Seen)]) {
        if self.stack.checks.is_empty() || self.first_error.own.is_some() {
            return;
        }

        let mut reports: BTreeMap<HostIx, Vec<&str>> = BTreeMap::new();
        for (host, seen) in events {
            if let Seen::Line(line) = seen
                && self
                    .stack
                    .service_of(*host)
                    .is_some_and(|it| it.section == Section::Service && !it.is_dependency)
            {
                reports.entry(*host).or_default().push(line);
            }
        }

        for (host, lines) in reports {
            if lines.iter().any(|line| has_any(line, &ALARMS)) {
                self.note_report(host, &lines);
            }
        }
    }

    fn note_report(&mut self, host: HostIx, lines: &[&str]) {
        let mut last_words = LastWords::default();
        lines.iter().for_each(|line| last_words.note(host, Instant::ZERO, line));
        let cause = last_words.cause(host, Instant::ZERO, Duration::ZERO);
        let Some(cause) = cause.filter(|cause| has_any(cause, &ALARMS) && !is_routine(cause)) else { return };

        let cause = self.stack.composed.secrets.mask(&cause).into_owned();
        let general = self.general_words(&cause);
        let first = &mut self.first_error;
        if !first.has_faults {
            first.usual.extend((first.usual.len() < USUAL_MAX).then_some(general));
            return;
        }
        if first.usual.len() == USUAL_MAX || first.usual.contains(&general) {
            return;
        }

        // The frames of a stack trace name files such as `connection.py`, whatever the error is.
        let mut messages = lines.iter().filter(|line| !line.starts_with([' ', '\t']));
        if messages.any(|line| has_any(line, &CONNECTION_WORDS)) {
            first.of_connection.get_or_insert((host, cause));
        } else {
            first.own.get_or_insert((host, cause));
        }
    }

    fn general_words(&self, line: &str) -> String {
        let hosts: Vec<&str> = self.names.iter().map(String::as_str).collect();
        let words = identity::words(line, &hosts);
        words.split(' ').take(IDENTITY_WORDS_MAX).collect::<Vec<_>>().join(" ")
    }

    /// Adds the first error to the failure of a check.
    pub(super) fn with_first_error(&self, mut violation: BrokenRule) -> BrokenRule {
        let FirstError { own, of_connection, .. } = &self.first_error;

        if let Some((host, line)) = own.as_ref().or(of_connection.as_ref()) {
            let quoted = shortened(line, QUOTED_MAX);
            violation.own_fact = Some(violation.fact.clone());
            violation.fact += &format!("; the first new error of {} was: {quoted}", self.names[host.0]);
        }
        violation.first_error = own.as_ref().map(|(_, line)| self.general_words(line));
        violation
    }
}
