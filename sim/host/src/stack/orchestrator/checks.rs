//! `[[check]]`: some run again and again, and all run once the stack has recovered, one after the other.

use std::collections::{BTreeMap, BTreeSet};

use firedrill::orchestrator::{Ending, Observation, Phase, Task};
use firedrill::record::BrokenRule;
use firedrill::say::time;
use firedrill::scenario::stack::{BuiltInCheck, CHECK, Check, Section};
use firedrill::verdict::Cause;
use firedrill_world::{Duration, HostIx, Instant};

use super::{Orchestration, Sim, instruct};
use crate::stack::commands::Command;
use crate::stack::host::{Host, Instruction};

/// `EX_TEMPFAIL`: the check cannot tell yet.
const TRY_AGAIN: i32 = 75;
const TRY_AGAIN_AFTER: Duration = Duration::from_secs(1);
/// A pause is this many times as long as the wait before it, which gives seven tries in 20 minutes.
const PAUSE_FACTOR: u32 = 3;
/// The least pause between two runs of a periodic check during a long silence.
const PAUSE_IN_SILENCE: Duration = Duration::from_secs(30);
/// A check that still says the same after this long is not waiting for a slow system.
const HOPELESS_AFTER: Duration = Duration::from_secs(600);

#[derive(Default)]
pub(super) struct Progress {
    /// When the phase began, or the present check.
    pub(super) since: Option<Instant>,
    /// How many checks have been started after the recovery, and how many are over.
    started: usize,
    over: usize,
    pub(super) faults_end: Option<Instant>,
    /// When each was last due, and those that have had an answer about the time of the faults.
    due: BTreeMap<usize, Instant>,
    answered: BTreeSet<usize>,
    /// How the previous try of the present check ended.
    last_words: Option<String>,
    /// Whether a long silence is in effect.
    pub(super) is_silent: bool,
}

impl Orchestration {
    fn run_check(&mut self, place: usize, is_last: bool, delay: Duration, sim: &mut Sim) {
        self.checks.due.insert(place, sim.now().after(delay));
        let Check { command, host, .. } = &self.stack.checks[place];
        let command = Command { delay, ..Command::new(Task::Check(place, is_last), command, self.timeout) };
        instruct(sim, *host, Instruction::Run(command));
    }

    /// When the drill begins, and after each boot.
    pub(super) fn begin_checks_on(&mut self, host: HostIx, sim: &mut Sim) {
        for (place, check) in
            self.stack.checks.clone().into_iter().enumerate().filter(|(_, check)| check.host == host)
        {
            let cannot_fail = |check| {
                check == BuiltInCheck::CountEffects || self.built_in.unjudged.contains(&(host, check))
            };
            if check.built_in.is_some_and(cannot_fail) {
                continue;
            }
            self.observations.push(Observation::Property {
                name: check.name.clone(),
                holds: None,
                required: true,
            });
            check.every.into_iter().for_each(|every| self.run_check(place, false, every, sim));
        }
    }

    fn waited(&self, sim: &Sim) -> Duration {
        self.checks.since.map_or(Duration::ZERO, |since| sim.now().since(since))
    }

    /// The pause before a check that cannot tell is tried again. Each try starts a process, which may cost as much as minutes of
    /// an idle stack.
    fn pause_after(&self, waited: Duration) -> Duration {
        if !self.stack.services.iter().any(|service| service.is_dependency) {
            return TRY_AGAIN_AFTER;
        }

        // One try falls just within the usual time, so that only a slow recovery gets a warning.
        let usual = self.timeout - TRY_AGAIN_AFTER * 2;
        let deadline = if waited < usual && self.patience > self.timeout { usual } else { self.patience };

        let pause = waited * PAUSE_FACTOR;
        let is_near_deadline = (waited + pause) * 2 > deadline;
        TRY_AGAIN_AFTER.max(if is_near_deadline { deadline - waited } else { pause })
    }

    pub(super) fn advance_checks(&mut self, sim: &mut Sim) -> bool {
        let clients = self.stack.services.iter().filter(|service| service.section == Section::Client);
        let is_running = |host: &&HostIx| sim.machine(**host).is_some_and(Host::is_running);
        // A client may have checks of its own at its end.
        if let Some(client) = clients.flat_map(|client| &client.hosts).find(is_running) {
            let is_overdue = self.waited(sim) >= self.timeout;
            let why = format!("{} does not end on SIGTERM, and the checks wait for it", self.names[client.0]);
            self.observations.extend(is_overdue.then_some(Observation::Missed(CHECK.name, why)));
            return is_overdue;
        }
        if self.hosts().any(|host| sim.machine(host).is_some_and(Host::is_changing_mode)) {
            return false;
        }

        let Some(check @ Check { name, host, .. }) = self.stack.checks.get(self.checks.over) else {
            return true;
        };
        let lost = self.lost_members(sim);
        let is_unjudged =
            check.built_in.is_some_and(|check| self.built_in.unjudged.contains(&(*host, check)));
        if is_unjudged || lost.contains(host) && self.stack.runs_without(check, &lost) {
            self.checks.over += 1;
            return false;
        }
        if check.built_in.is_some() && self.built_in.rebooted.contains(host) {
            let why = format!(
                "{name:?} cannot run, as a step has restarted {}; do not aim faults at it",
                self.names[host.0]
            );
            self.observations.push(Observation::Missed(CHECK.name, why));
            self.checks.over += 1;
            return false;
        }

        let Some(node) = sim.machine(*host).filter(|node| !node.is_departing()) else {
            let why = format!(
                "{name:?} cannot run, as {} is down; add a step restart = \"down\"",
                self.names[host.0]
            );
            self.observations.push(Observation::Unreachable(CHECK.name, why));
            self.checks.over += 1;
            return false;
        };
        if self.checks.started <= self.checks.over && !node.is_checking(self.checks.over) {
            (self.checks.started, self.checks.since) = (self.checks.over + 1, Some(sim.now()));
            match check.built_in {
                Some(built_in) => self.start_built_in_check(built_in, *host, sim),
                None => self.run_check(self.checks.over, true, Duration::ZERO, sim),
            }
        }
        false
    }

    /// Returns the name of the check that has ended.
    pub(super) fn end_present_check(&mut self) -> String {
        self.checks.over += 1;
        self.stack.checks[self.checks.over - 1].name.clone()
    }

    /// A check has had its answer. A failure says nothing while a service is down that was allowed to give up.
    pub(super) fn conclude_check(&mut self, name: String, violations: Vec<BrokenRule>, sim: &Sim) {
        let holds = violations.is_empty();

        // The first one that is not known ends the run.
        for violation in violations {
            let is_down = |host: &&HostIx| sim.machine(**host).is_none_or(Host::is_departing);
            if let Some(down) = self.gave_up.iter().find(is_down) {
                let why = format!(
                    "{name:?} fails, but {} has given up after a fault and is still down",
                    self.names[down.0]
                );
                return self.observations.push(Observation::Unreachable(CHECK.name, why));
            }
            self.observations.push(Observation::Broken(self.with_first_error(violation)));
        }

        self.observations.push(Observation::Checked(CHECK.name));
        self.observations.push(Observation::Property { name, holds: Some(holds), required: true });
    }

    pub(super) fn hear_check(&mut self, place: usize, is_last: bool, ending: &Ending, sim: &mut Sim) {
        let Check { name, host, every, .. } = self.stack.checks[place].clone();
        let cannot_tell = ending.code == Some(TRY_AGAIN) || ending.is_killed;
        let is_of_drill = self.checks.faults_end.is_none_or(|end| self.checks.due[&place] < end);
        let waited = self.waited(sim);
        let has_progressed = self.checks.last_words.as_ref().is_some_and(|words| *words != ending.how);
        if is_last && cannot_tell && waited < self.patience {
            self.checks.last_words = Some(ending.how.clone());
            return self.run_check(place, true, self.pause_after(waited), sim);
        }
        if is_last && ending.is_success() && self.patience > self.timeout && waited > self.timeout {
            let minutes = waited.as_secs().div_ceil(60);
            let why = format!(
                "{name:?} held only after up to {minutes} minutes; to fail on that, set `settle_within` in [liveness]"
            );
            self.observations.push(Observation::Warning("recovery", why));
        }
        if let Some(every) = every.filter(|_| self.phase < Phase::Checks) {
            let pause = if self.checks.is_silent { every.max(PAUSE_IN_SILENCE) } else { every };
            self.run_check(place, false, pause, sim);
        }
        // It is judged again in the end.
        if !is_last && (cannot_tell || ending.is_late) {
            let why = format!(
                "{name:?} ran into its timeout during the drill; let it exit with 75 when it cannot tell"
            );
            return self.observations.push(match ending.is_late {
                true => Observation::Stalled(CHECK.name, why),
                false => {
                    Observation::Warning(CHECK.name, format!("{name:?} could not tell during the drill"))
                }
            });
        }

        let mut failure = ending.failure();
        if cannot_tell || ending.is_late {
            let limit = if cannot_tell { self.patience } else { self.timeout };
            failure += &format!("; the check is still undecided after {}", time(limit));
            if limit < HOPELESS_AFTER || has_progressed {
                failure += ": if the system only needs more time, raise `settle_within` in [liveness]";
            }
        }

        if !is_last && !ending.is_success() {
            return self.observations.push(Observation::FailedCheck {
                violation: self.with_first_error(BrokenRule {
                    detail: ending.detail(),
                    ..self.violation_of(CHECK, &name, host, &failure)
                }),
                name,
                has_answered: !ending.has_not_started(),
                strike: ending.strike,
            });
        }
        self.checks.over += usize::from(is_last);
        if ending.has_not_started() {
            return self.observations.push(Observation::Missed(CHECK.name, format!("{name:?} {failure}")));
        }
        self.checks.answered.extend(is_of_drill.then_some(place));
        if ending.is_success() && every.is_some() && !self.checks.answered.contains(&place) {
            let why = format!("{name:?} holds in the end, but never had an answer during the drill");
            return self.observations.extend(is_last.then_some(Observation::Prevented(
                CHECK.name,
                why,
                Cause::BlockedCheck,
            )));
        }

        let violation = (!ending.is_success()).then(|| BrokenRule {
            detail: ending.detail(),
            ..self.violation_of(CHECK, &name, host, &failure)
        });
        self.conclude_check(name, Vec::from_iter(violation), sim);
    }
}
