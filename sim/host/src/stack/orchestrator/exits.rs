//! Describes the end of a process with the last words of its node.

use std::collections::BTreeMap;

use firedrill::orchestrator::{NodeReport, Observation, Terminated};
use firedrill::record::{BrokenRule, NoteKind};
use firedrill::scenario::InvariantRow;
use firedrill::scenario::stack::ASSERTION;
use firedrill::verdict::{Process, Status};
use firedrill_world::{HostIx, Instant};

use super::{Orchestration, Sim};
use crate::stack::commands::{ADD_TO_PATH, NOT_FOUND};
use crate::stack::dependencies::dependencies;
use crate::stack::host::Seen;
use crate::stack::last_words::is_routine;

pub(crate) const STAYS_UP: InvariantRow = InvariantRow {
    name: "stays_up",
    demands: "a program ends only when it is asked to, or with success where it `ends`",
};
pub(crate) const NO_CRASH: InvariantRow =
    InvariantRow { name: "no_crash", demands: "no process brings a fatal signal on itself" };

impl Orchestration {
    /// Takes in the output of programs and the notes of kernels, in their order.
    pub(super) fn hear_lines(
        &mut self,
        events: &[(HostIx, Seen)],
        reports: &[(usize, HostIx, NodeReport)],
        sim: &Sim,
    ) {
        let mut reports = reports.iter().peekable();
        for position in 0..=events.len() {
            while let Some((_, host, report)) = reports.next_if(|(before, ..)| *before <= position) {
                if let NodeReport::Kernel(note) = report
                    && matches!(note.kind, NoteKind::Crash | NoteKind::Refused | NoteKind::EarlyExit)
                {
                    self.last_words.note(*host, sim.now(), &note.line());
                }
            }

            if let Some((host, Seen::Line(line))) = events.get(position) {
                self.compare_with_forbidden(*host, line);
                self.last_words.note(*host, sim.now(), line);
            }
        }
    }

    /// A shell or a check that fails at the moment when a process of its host crashes takes the function of that crash.
    pub(super) fn attribute_crashes(&mut self) {
        let mut sites = BTreeMap::new();
        for observation in self.observations.iter_mut().rev() {
            let (Observation::Broken(violation)
            | Observation::Terminated { violation, .. }
            | Observation::FailedCheck { violation, .. }) = observation
            else {
                continue;
            };

            if let Some(site) = &violation.site {
                sites.insert(violation.culprit, site.clone());
            } else if violation.oracle != ASSERTION.name {
                violation.site = sites.get(&violation.culprit).cloned();
            }
        }
    }

    /// A clause that names the deepest dependency of a host of which no replica runs.
    pub(super) fn dependency_that_is_down(&self, host: HostIx, sim: &Sim) -> Option<String> {
        let is_down = |host: &HostIx| {
            !self.finished.contains(host) && sim.machine(*host).is_none_or(|node| !node.is_running())
        };

        let down =
            dependencies(&self.stack, host).into_iter().find(|service| service.hosts.iter().all(is_down))?;
        Some(format!("; it depends on {}, which is down", down.name))
    }

    pub(super) fn hear_termination(&mut self, host: HostIx, terminated: Terminated, sim: &Sim) {
        let Terminated { termination, how, code, site, has_last_words, substitutions } = terminated;
        let is_main = termination.process != Process::Other;
        if is_main && termination.status != Status::Expected && !termination.is_restarted {
            self.gave_up.extend(termination.strike.map(|_| host));
        }
        if is_main && termination.status == Status::Expected && code == Some(0) && !termination.is_stopped {
            self.finished.insert(host);
        }

        let uptime = sim.clock(host).unwrap_or_default().instant.since(Instant::ZERO);
        let last_words = self.last_words.cause(host, sim.now(), uptime).filter(|_| has_last_words);

        let mut fact = how.clone();
        if let Some(last_words) = &last_words {
            fact = format!("{fact}: {last_words}");
            if code == Some(NOT_FOUND) && last_words.contains("/usr/bin/env") {
                fact.push_str(ADD_TO_PATH);
            }
            if is_routine(last_words) {
                fact.push_str("; that is only its last line, and may not be the reason");
            }
        }
        if code.is_some() && matches!(termination.status, Status::Abort | Status::Crash) {
            fact.push_str("; it exits from the handler of a fatal signal, so it has crashed");
        }
        if is_main && code == Some(0) && self.stack.has_setup && !self.is_set_up() {
            fact.push_str("; if it runs only once, as a migration does, give its service `ends = true` and `faults = []`");
        }
        if is_main
            && code == Some(0)
            && termination.status == Status::Failure
            && self.stack.is_composed(host)
            && self.is_set_up()
        {
            let name = &self.names[host.0];
            let advice = format!(
                "{name} exited with code 0; if it runs only once, give it `ends = true` and `faults = []`"
            );
            self.observations.push(Observation::Warning("compose", advice));
        }
        fact.push_str(&substitutions);
        fact.extend(self.dependency_that_is_down(host, sim));

        let violation = self.violation(if is_main { STAYS_UP } else { NO_CRASH }, host, &fact);
        let violation = BrokenRule { site, ..violation };
        self.observations.push(Observation::Terminated {
            host,
            termination,
            violation,
            code,
            how,
            last_words,
        });
    }
}
