//! Describes the end of a process with the last words of its node.

use firedrill::orchestrator::{Finding, Terminated};
use firedrill::scenario::InvariantRow;
use firedrill::verdict::{Process, Status};
use firedrill_world::{HostIx, Instant};

use super::{Orchestration, Sim};
use crate::kernel::KERNEL_SAYS;
use crate::stack::commands::{ADD_TO_PATH, NOT_FOUND};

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

    pub(super) fn hear_termination(&mut self, host: HostIx, terminated: Terminated, sim: &Sim) {
        let Terminated { termination, how, code, has_last_words, substitutions } = terminated;
        let is_main = termination.process != Process::Other;
        if is_main && termination.status != Status::Expected && !termination.is_restarted {
            self.gave_up.extend(termination.strike.map(|_| host));
        }

        let uptime = sim.clock(host).unwrap_or_default().instant.since(Instant::ZERO);
        let last_words = self.last_words.cause(host, sim.now(), uptime).filter(|_| has_last_words);

        let mut fact = how.clone();
        if let Some(last_words) = &last_words {
            fact = format!("{fact}: {last_words}");
            if code == Some(NOT_FOUND) && last_words.contains("/usr/bin/env") {
                fact.push_str(ADD_TO_PATH);
            }
        }
        if code.is_some() && matches!(termination.status, Status::Abort | Status::Crash) {
            fact.push_str("; it exits from the handler of a fatal signal, so it has crashed");
        }
        fact.push_str(&substitutions);

        let violation = self.violation(if is_main { STAYS_UP } else { NO_CRASH }, host, &fact);
        self.findings.push(Finding::Terminated { host, termination, violation, how, last_words });
    }
}
