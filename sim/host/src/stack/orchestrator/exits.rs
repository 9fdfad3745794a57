//! Describes the end of a process with the last words of its node.

use firedrill::orchestrator::{Finding, Terminated};
use firedrill::scenario::InvariantRow;
use firedrill::verdict::{Process, Status};
use firedrill_world::{HostIx, Instant};

use super::{Orchestration, Sim};
use crate::kernel::KERNEL_SAYS;
use crate::stack::commands::{ADD_TO_PATH, NOT_FOUND};
use crate::stack::dependencies::dependencies;
use crate::stack::last_words::is_routine;

pub(in crate::stack) const STAYS_UP: InvariantRow = InvariantRow {
    name: "stays_up",
    demands: "a program ends only when it is asked to, or with success where it `ends`",
};
pub(in crate::stack) const NO_CRASH: InvariantRow =
    InvariantRow { name: "no_crash", demands: "no process brings a fatal signal on itself" };

impl Orchestration {
    pub(super) fn hear_line(&mut self, host: HostIx, line: &str, sim: &Sim) {
        let is_printed = !line.starts_with(KERNEL_SAYS);
        if is_printed {
            self.compare_with_forbidden(host, line);
        }
        if is_printed || line.contains("crashes") {
            self.last_words.note(host, sim.now(), line);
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
        let Terminated { termination, how, code, has_last_words, substitutions } = terminated;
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
        fact.push_str(&substitutions);
        fact.extend(self.dependency_that_is_down(host, sim));

        let violation = self.violation(if is_main { STAYS_UP } else { NO_CRASH }, host, &fact);
        self.findings.push(Finding::Terminated { host, termination, violation, how, last_words });
    }
}
