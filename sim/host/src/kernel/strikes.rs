//! Which processes the injected faults have struck. This is evidence: the verdict decides what it excuses.

use firedrill::scenario::Operation;
use firedrill::verdict::{Cause, Contact, GIVES_UP_WITHIN, Strike};
use firedrill_world::{Duration, FaultId, Instant};

use super::{Ailment, JobId, Kernel};
use crate::abi::Pid;
use crate::fs::Ino;

/// A call that a fault has failed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FailedCall {
    pub(super) fault: FaultId,
    pub(super) operation: Operation,
    pub(super) ino: Ino,
}

/// The latest effect of a fault on one process.
#[derive(Debug, Clone, Copy)]
struct Hit {
    cause: Cause,
    pid: Pid,
    /// `None` for the processes of the node's program.
    job: Option<JobId>,
    at: Instant,
    call: Option<FailedCall>,
    /// When the program first made that call again after the end of the fault.
    repeated_at: Option<Instant>,
}

/// A program that gives up may flush its files once more on the way out.
const LAST_FLUSH_WITHIN: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct Strikes {
    hits: Vec<Hit>,
    /// When the program started, if names did not resolve then. Many servers look up their peers once, and do not start without them.
    pub(super) started_without_names: Option<Instant>,
    /// `/etc/hosts`
    pub(super) names: Ino,
    /// The lines of that file that the kernel has written. None before the boot has written it.
    pub(super) installed_names: Option<String>,
}

impl Strikes {
    /// The program has ended, and its next start owes nothing to earlier faults.
    pub(super) fn forget_program(&mut self) {
        self.hits.retain(|hit| hit.job.is_some());
    }

    /// The whole node has stood still.
    pub(super) fn postpone_all(&mut self, by: Duration) {
        let moments = self.hits.iter_mut().flat_map(|hit| hit.repeated_at.iter_mut().chain([&mut hit.at]));
        for moment in moments.chain(&mut self.started_without_names) {
            *moment = moment.after(by);
        }
    }

    /// A process gets no processor for a while, so it cannot react to what struck it.
    pub(super) fn postpone(&mut self, pid: Pid, by: Duration) {
        for hit in self.hits.iter_mut().filter(|hit| hit.pid == pid) {
            hit.at = hit.at.after(by);
        }
    }
}

impl Kernel {
    pub(crate) fn note_strike(&mut self, pid: Pid, cause: Cause, call: Option<FailedCall>) {
        let Some(job) = self.processes.get(&pid).map(|process| process.job) else { return };
        let now = self.clock.now();

        let hits = &mut self.strikes.hits;
        hits.retain(|hit| hit.pid != pid && now.since(hit.at) <= GIVES_UP_WITHIN);
        hits.push(Hit { cause, pid, job, at: now, call, repeated_at: None });
    }

    /// The current process reads a file.
    pub(super) fn note_read(&mut self, ino: Ino) {
        if self.fs.damaged.contains(&ino) {
            self.fs.is_damage_seen |= self.process().job.is_none();
            self.note_strike(self.current.pid, Cause::DamagedFile, None);
        }

        if ino == self.strikes.names
            && let Some(fault) = self.faults.of(Ailment::NoNames)
        {
            self.record_effect(fault);

            let is_starting = |started| self.clock.now().since(started) <= GIVES_UP_WITHIN;
            if self.process().job.is_some() || self.strikes.started_without_names.is_some_and(is_starting) {
                self.note_strike(self.current.pid, Cause::UnresolvedNames, None);
            }
        }
    }

    /// The current process has changed or synced a file.
    #[inline]
    pub(super) fn note_success(&mut self, operation: Operation, ino: Ino) {
        if self.strikes.hits.is_empty() {
            return;
        }

        let job = self.process().job;
        let is_repeated = |call: FailedCall| {
            call.operation == operation && call.ino == ino && !self.faults.stands(call.fault)
        };
        for hit in
            self.strikes.hits.iter_mut().filter(|hit| hit.job == job && hit.call.is_some_and(is_repeated))
        {
            hit.repeated_at.get_or_insert(self.clock.now());
        }
    }

    /// The current process has failed. If a fault struck it, its parent now feels that fault too.
    pub(super) fn pass_strike_on(&mut self) {
        let own = self.strikes.hits.iter().find(|hit| hit.pid == self.current.pid).copied();
        let parent = self.process().parent;
        self.strikes.hits.extend(own.map(|hit| Hit { pid: parent, ..hit }));
    }

    /// The fault that came closest to a process of a job or of the program.
    pub(crate) fn strike_of(&self, pid: Pid, job: Option<JobId>) -> Option<Strike> {
        let now = self.clock.now();
        let strike = |hit: &Hit| {
            let contact = if hit.repeated_at.is_some_and(|at| now.since(at) > LAST_FLUSH_WITHIN) {
                Contact::Remote
            } else if hit.pid == pid {
                Contact::Process
            } else {
                Contact::Program
            };
            Strike { cause: hit.cause, contact, age: now.since(hit.at) }
        };
        let hits = self.strikes.hits.iter().filter(|hit| hit.job == job).map(strike);

        // Damage does not age: what a program has read may spread to its other files, and outlast a restart.
        let damage = (job.is_none() && !self.fs.damaged.is_empty()).then_some(Strike {
            cause: Cause::DamagedFile,
            contact: if self.fs.is_damage_seen { Contact::Process } else { Contact::Remote },
            age: Duration::ZERO,
        });

        let recent = hits.chain(damage).filter(|strike| strike.age <= GIVES_UP_WITHIN);
        recent.min_by_key(|strike| (strike.contact, strike.age))
    }
}
