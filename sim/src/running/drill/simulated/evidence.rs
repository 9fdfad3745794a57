//! Hands the evidence of a run to the [verdict](crate::model::verdict) as it comes, and acts on each ruling.

use std::time::Duration;

use firedrill_world::HostIx;

use super::Simulated;
use crate::model::record::basis::brief::SUPERVISED;
use crate::model::record::{BrokenRule, ProcessExit, identity};
use crate::model::scenario::CHECKED;
use crate::model::scenario::STAYS_UP;
use crate::model::scenario::stack::{ASSERTION, CHECK, COMMAND};
use crate::model::text::inert;
use crate::model::verdict::{
    Breach, Cause, Contact, Evidence, Process, Ruling, Status, Strike, Termination, Verdict, judge,
};
use crate::running::drill::levers::Levers as _;
use crate::running::orchestrator::Observation;
use crate::running::system::System;

impl<S: System> Simulated<'_, S> {
    /// Something broke: the run is over. Of several violations at once, the first one counts that is not a known defect.
    pub(in crate::running::drill) fn break_off(&mut self, violation: BrokenRule) {
        let gives_way = |first: &BrokenRule| self.is_known(first) && !self.follows_from(&violation, first);
        if self.events.violation.as_ref().is_some_and(gives_way) && !self.is_known(&violation) {
            self.events.violation = None;
        }
        self.events.violated(self.now(), self.mention_slow_recovery(violation));
    }

    /// Whether a violation is only another view of a known one.
    fn follows_from(&self, later: &BrokenRule, first: &BrokenRule) -> bool {
        if first.culprit.is_none() || first.culprit != later.culprit {
            return false;
        }

        // A shell exits because its child has crashed. Only a pattern that names the function covers that crash.
        if first.site.is_some() && first.site == later.site {
            return !self.is_known(&BrokenRule { site: None, ..first.clone() });
        }

        // Programs often exit with an error right after a failed assertion.
        first.oracle == ASSERTION.name && [CHECK.name, COMMAND.name, STAYS_UP.name].contains(&later.oracle)
    }

    /// Whether `fails` names a violation, or else `known` does.
    pub(super) fn is_known(&self, violation: &BrokenRule) -> bool {
        let mut waivers = self.scenario.waivers();
        waivers.names = self.basis.properties.names();
        if waivers.known.is_empty() {
            waivers.known.extend(self.scenario.fuzz.known.iter().map(|known| known.pattern.as_str()));
        }

        let kind = self.kind_of(violation);
        let mut violation = violation.clone();
        violation.mask(self.scenario.secrets());
        matches!(judge(Evidence::Violation(violation.breach(&kind)), &waivers), Ruling::Known(_))
    }

    /// The pattern of a known assertion may be the whole name of another one, which this run never reached.
    pub(super) fn warn_of_partial_name(&mut self) {
        let Some(broken) = self.events.violation.as_ref().filter(|it| it.oracle == ASSERTION.name) else {
            return;
        };
        let known = self.scenario.fuzz.known.iter().map(|known| &known.pattern);
        let mut names = self.scenario.fails.iter().chain(known).map(|pattern| identity::parts(pattern).2);

        let whole = identity::words(&self.scenario.secrets().mask(broken.invariant), &[]);
        if self.is_known(broken) && !names.any(|name| name.is_empty() || identity::words(name, &[]) == whole)
        {
            let why =
                format!("{:?} counts as known by a part of its name; write the whole name", broken.invariant);
            self.basis.warn(ASSERTION.name, why);
        }
    }

    fn ruling(&self, evidence: Evidence<'_>) -> Ruling {
        judge(evidence, &self.scenario.waivers())
    }

    fn break_off_now(&mut self, violation: BrokenRule) {
        self.break_off(BrokenRule { at_us: self.now().as_micros(), ..violation });
    }

    pub(super) fn hear_orchestrator(&mut self) {
        let reports = std::mem::take(&mut self.watch.reports);
        for (_, host, report) in &reports {
            self.track_report(*host, report);
        }

        let Some(orchestrator) = &mut self.orchestrator else { return };

        for observation in orchestrator.look(&self.watch.events, reports, self.sim.event()) {
            self.record(observation);
        }
    }

    fn record(&mut self, observation: Observation) {
        match observation {
            Observation::Broken(violation) => {
                let breach = Breach { has_ended_run: false, ..violation.breach("") };
                if self.ruling(Evidence::Violation(breach)) == Ruling::Waived {
                    return;
                }
                if violation.oracle == CHECK.name && self.is_known(&violation) {
                    self.known_check.get_or_insert(BrokenRule { at_us: self.now().as_micros(), ..violation });
                } else {
                    self.break_off_now(violation);
                }
            }
            Observation::Terminated { host, termination, violation, code, how, last_words } => {
                // Ends with the same cause are counted together.
                let hosts = self.scenario.host_names();
                let reason = last_words.map(|words| {
                    format!(": {}", identity::words(&self.scenario.secrets().mask(&words), &hosts))
                });
                let how = inert::line(&(how + &reason.unwrap_or_default()));
                self.track_exit(host, termination, code, &how);
                self.judge_termination(host, termination, violation, &how);
            }
            Observation::FailedCheck { name, has_answered, strike, violation } => {
                self.judge_check(&name, Evidence::FailedCheck { has_answered, strike }, violation);
            }
            Observation::Property { name, holds, required } => {
                // A file that accepts checks that did not run also accepts one that ran in no drill.
                let is_check = self
                    .scenario
                    .stack
                    .iter()
                    .flat_map(|stack| &stack.checks)
                    .any(|check| check.name == name);
                let is_waived = is_check && self.scenario.off.contains_key(CHECKED.name);
                self.basis.properties.note(&name, holds, required && !is_waived);
            }
            Observation::Checked(name) => {
                if !self.scenario.off.contains_key(name) && !self.basis.checked.contains(&name.into()) {
                    self.basis.checked.push(name.into());
                }
            }
            Observation::Stalled(name, why) => {
                self.basis.miss_by(
                    name,
                    inert::line(&why),
                    self.scenario.has_faults().then_some(Cause::StalledCheck),
                );
            }
            Observation::Warning(name, why) => self.basis.warn(name, inert::line(&why)),
            Observation::Missed(name, why) => self.basis.miss(name, inert::line(&why)),
            Observation::Unreachable(name, why) => self.miss_for_outage(name, inert::line(&why)),
            Observation::Prevented(name, why, cause) => {
                self.basis.miss_by(name, inert::line(&why), Some(cause))
            }
            Observation::FirstStartBegun(host) => self.calls.set_starting(host, true),
            Observation::FirstStartOver(host) => self.calls.set_starting(host, false),
            Observation::Learned(learned) => self.basis.learned = Some(Box::new(learned)),
            Observation::LearnedEffects(effects) => self.basis.outside.effects.extend(effects),
            Observation::ReportedEffect(effect) => self.basis.outside.reported.push(effect),
            Observation::MissingLines(lines) => self.basis.outside.add_missing(lines),
            Observation::Reply { server, id, reply, is_taken } => self.answered(server, id, reply, is_taken),
        }
    }

    fn track_exit(&mut self, host: HostIx, ended: Termination, code: Option<i32>, how: &str) {
        if ended.process == Process::Other {
            return;
        }

        let now = self.now();
        let is_waived = self.ruling(Evidence::Termination(ended)) == Ruling::Waived;
        let lives = &mut self.tracked[host.0].lives;
        if is_waived && ended.is_restarted && code != Some(0) {
            lives.fail(now, self.last_fault, how);
        } else {
            lives.end();
        }
    }

    /// A state machine has ended by itself.
    pub(super) fn judge_departure(&mut self, host: HostIx) {
        let is_stopped = self.stopping.contains(&host);
        let refusal = Strike { cause: Cause::DiskError, contact: Contact::Process, age: Duration::ZERO };
        let termination = Termination {
            process: Process::Service,
            status: if is_stopped { Status::Expected } else { Status::Failure },
            strike: self.watch.refused.contains(&host).then_some(refusal),
            is_stopped,
            is_restarted: false,
        };

        let fact = format!("{} exited without being asked to", self.scenario.name_of(host));
        self.judge_termination(host, termination, STAYS_UP.broken(self.now(), fact).by(host), "exits");
    }

    fn judge_termination(&mut self, host: HostIx, ended: Termination, violation: BrokenRule, how: &str) {
        let name = self.scenario.name_of(host);
        let check = violation.oracle;

        let ruling = self.ruling(Evidence::Termination(ended));
        if matches!(ruling, Ruling::Waived | Ruling::Excused(_)) {
            let is_supervised = ruling == Ruling::Waived && ended.is_restarted;
            let supervised = is_supervised.then(|| format!("{} {how}", self.role(host).kind));
            self.exits.push(ProcessExit { termination: ended, supervised });
        }

        match ruling {
            Ruling::Harmless => {}
            Ruling::Waived if ended.is_restarted => {
                let why = format!("{name} ended by itself, and {SUPERVISED}: it {how}");
                self.basis.warn(check, why);
            }
            Ruling::Waived => self.basis.warn(check, format!("{name} {how}")),
            Ruling::Excused(Cause::Stopped) => {
                self.basis.excused(check, format!("{name} {how}"), Cause::Stopped)
            }
            Ruling::Excused(cause) if ended.process == Process::Other => {
                self.basis.excused(check, format!("a process of {name} aborted after a fault"), cause);
            }
            Ruling::Excused(cause) => {
                self.gave_up.extend((!ended.is_restarted).then_some((host, cause)));
                self.basis.excused(check, format!("{name} gave up after a fault"), cause);
            }
            Ruling::Counts(Verdict::Incomplete) => {
                let why = format!(
                    "{name} {how}; a fault came before, but the program had gone on, so the drill cannot tell whether that is the \
                     reason; play it without that fault"
                );
                self.basis.miss(check, why);
            }
            Ruling::Known(_) | Ruling::Counts(_) => self.break_off_now(violation),
        }
    }

    fn judge_check(&mut self, name: &str, evidence: Evidence<'_>, violation: BrokenRule) {
        let check = violation.oracle;

        match self.ruling(evidence) {
            Ruling::Excused(cause) => {
                self.basis.excused(
                    check,
                    format!("{name:?} failed as a fault struck its own command"),
                    cause,
                );
            }
            Ruling::Counts(Verdict::Incomplete) => {
                self.basis.miss(check, inert::line(&format!("{name:?} has no answer: {}", violation.fact)));
            }
            Ruling::Harmless | Ruling::Waived => self.basis.properties.note(name, Some(false), true),
            Ruling::Known(_) | Ruling::Counts(_) => {
                self.record(Observation::Checked(check));
                self.basis.properties.note(name, Some(false), true);
                self.break_off_now(violation);
            }
        }
    }

    /// A check cannot run, because hosts are down. No restart brings back those that refuse their damaged files.
    pub(super) fn miss_for_outage(&mut self, check: &str, why: String) {
        let is_damaged = |host: &HostIx| self.gave_up.get(host) == Some(&Cause::DamagedFile);
        let is_by_damage = self.gave_up.keys().any(is_damaged) && self.missing().iter().all(is_damaged);
        self.basis.miss_by(check, why, is_by_damage.then_some(Cause::DamagedFile));
    }

    /// A service of which no node is left has not shown that it survives the fault at which it gave up.
    pub(super) fn miss_services_that_gave_up(&mut self) {
        let missing = self.missing();
        let is_left = |host: &HostIx| {
            self.booted[host.0]
                && !self.role(*host).ends
                && !missing.contains(host)
                && !self.gave_up.contains_key(host)
        };
        let left = (0..self.booted.len()).map(HostIx).filter(is_left);
        let kinds: Vec<String> = left.map(|host| self.role(host).kind).collect();

        let last: Vec<HostIx> =
            self.gave_up.keys().copied().filter(|host| !kinds.contains(&self.role(*host).kind)).collect();
        if !last.is_empty() {
            let names = self.scenario.names_of(&last);
            let why =
                format!("{names} gave up, and no node of its kind is left; add a step restart = \"down\"");
            self.miss_for_outage("recovery", why);
        }
    }
}
