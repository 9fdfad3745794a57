//! The end of a node's program, and the crashes of its other processes: what is reported, and what becomes of the node.

use firedrill::orchestrator::BlindSpot;
use firedrill::orchestrator::{NodeReport, Task, Terminated};
use firedrill::record::{KernelNote, NoteKind};
use firedrill::verdict::{
    Cause, Contact, Evidence, Process, Ruling, Status, Strike, Termination, Waivers, judge,
};
use firedrill_world::{Duration, Effects, Instant};

use super::supervisor::Life;
use super::{Host, Seen};
use crate::kernel::{Crash, End};
use crate::stack::commands::Commands;
use crate::stack::config::Place;
use crate::stack::config::Restart;
use crate::stack::proof::Proof;

/// How long a machine goes on sending what its programs wrote before they ended. For one that has finished its work that is
/// Linux's time; any other is about to be restarted.
const LINGER_FINISHED: Duration = Duration::from_secs(100);
const LINGER: Duration = Duration::from_secs(1);

impl Host {
    pub(super) fn end_program(&mut self, end: End, now: Instant, effects: &mut Effects<Self>) {
        if std::mem::take(&mut self.supervisor.is_stopping_for_restart) {
            self.supervisor.life = Life::Unstarted;
            self.supervisor.kills_at = None;
            self.commands.cancel(Task::Ready, &mut self.kernel);
            return self.kernel.stay_up();
        }

        let is_cut_short =
            end == End::Exit(0) && self.proof.as_ref().is_some_and(|proof| !proof.has_returned());
        let has_succeeded = (self.config.ends || self.is_client()) && end == End::Exit(0) && !is_cut_short;
        let has_finished = has_succeeded || self.supervisor.is_stopping_program && self.has_obeyed_stop(&end);

        // The story and the supervisor follow the ruling of a file without waivers.
        let mut termination = self.termination(&end, has_finished);
        let rule_on = |termination| judge(Evidence::Termination(termination), &Waivers::default());
        let ruling = rule_on(termination);
        let is_own = matches!(ruling, Ruling::Counts(_));

        // Another attempt of a client could pass, and hide what this one found.
        let is_final = is_own
            && (termination.process == Process::Client
                || self.config.restart == Restart::AfterFault
                || self.exceeds_restart_limit());
        termination.is_restarted = self.restarts(&end, is_final, now);
        if self.supervisor.is_held && termination.status == Status::Failure {
            // It gets a warning of its own.
            termination.status = Status::Expected;
        }

        if !termination.is_restarted {
            if matches!(ruling, Ruling::Excused(cause) if cause != Cause::Stopped) {
                let text = "it gives up, as it may after that fault".to_owned();
                self.report(NodeReport::Kernel(KernelNote { kind: NoteKind::Fault, text }), effects);
            }
            if is_cut_short && !self.is_asked_to_stop {
                let text = "the process exits before its function has returned".to_owned();
                self.report(NodeReport::Kernel(KernelNote { kind: NoteKind::EarlyExit, text }), effects);
            }
        }

        let terminated = Terminated {
            termination,
            how: end.to_string(),
            code: end.code(),
            site: self.kernel.circumstances().site.clone(),
            has_last_words: true,
            substitutions: self.substitutions(),
        };
        let was_meant = !matches!(rule_on(termination), Ruling::Counts(_));
        effects.event(Seen::End(end, was_meant));
        self.report(NodeReport::Terminated(terminated), effects);

        if termination.is_restarted {
            if self.supervisor.is_held {
                self.report(NodeReport::BlindSpot(BlindSpot::EarlyStart), effects);
            } else if is_own && was_meant {
                self.report(NodeReport::Restarts, effects);
            }
            self.kernel.stay_up();
        } else {
            self.leave(has_finished, now);
        }
    }

    /// Whether the stop signal itself has ended the program, or the child of its shell.
    fn has_obeyed_stop(&self, end: &End) -> bool {
        let signal = self.config.stop_signal();
        end.is_terminated() || [End::Signal(signal), End::Exit(128 + signal)].contains(end)
    }

    fn termination(&self, end: &End, has_finished: bool) -> Termination {
        let circumstances = self.kernel.circumstances();
        let is_clean = self.has_obeyed_stop(end) || [End::Exit(0), End::Signal(libc::SIGKILL)].contains(end);

        let status = if self.proof.as_ref().is_some_and(Proof::has_panicked) {
            Status::Panic
        } else if self.is_crash_reported && circumstances.crash.is_some() {
            Status::Expected
        } else if let Some(crash) = circumstances.crash {
            crash
        } else if has_finished || self.kernel.is_killed_by_fault() || self.is_asked_to_stop && is_clean {
            Status::Expected
        } else {
            Status::Failure
        };

        let silence = Strike { cause: Cause::LongSilence, contact: Contact::Program, age: Duration::ZERO };
        let strike = if self.supervisor.is_in_silence && status == Status::Failure {
            Some(silence)
        } else {
            circumstances.strike
        };

        Termination {
            process: if self.is_test() { Process::Client } else { Process::Service },
            status,
            // No fault is the reason for what the simulation lacks.
            strike: strike.filter(|_| !matches!(end, End::Unsupported(_))),
            is_stopped: self.is_asked_to_stop,
            is_restarted: false,
        }
    }

    /// Whether the exit code of the program is the result of a test. A service that `ends`, such as a migration, may try again.
    pub(super) fn is_test(&self) -> bool {
        self.is_client() || self.config.ends && self.config.is_shorthand()
    }

    /// What was replaced in the command line of a test, which is often a script. For a server that would be noise.
    fn substitutions(&self) -> String {
        if !self.is_test() {
            return String::new();
        }
        Place::of(&self.launch.hosts, &self.config).substitutions(&self.config.program.args.join(" "))
    }

    fn leave(&mut self, has_finished: bool, now: Instant) {
        self.next_probe = None;

        // Checks read its files.
        if has_finished && self.config.keeps_host_up() && !self.is_asked_to_stop {
            self.is_ready = true;
            return self.kernel.stay_up();
        }

        self.commands = Commands::default();
        self.departs_by = Some(now.after(if has_finished { LINGER_FINISHED } else { LINGER }));
    }

    pub(super) fn report_crash(
        &mut self,
        Crash { name, end, status, strike, site, is_main }: Crash,
        effects: &Effects<Self>,
    ) {
        // Each death is reported once: with the end of the program if that has come, and otherwise now.
        if is_main && self.kernel.outbox.end.is_some() {
            return;
        }
        self.is_crash_reported |= is_main && self.is_asked_to_stop;

        let terminated = Terminated {
            termination: Termination {
                process: Process::Other,
                status,
                strike,
                is_stopped: false,
                is_restarted: false,
            },
            how: format!("runs {name}, which {end}"),
            code: end.code(),
            site,
            has_last_words: !matches!(end, End::Crash(_)),
            substitutions: String::new(),
        };
        self.report(NodeReport::Terminated(terminated), effects);
    }
}
