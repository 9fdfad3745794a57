//! What a run of programs watches beside its invariants: work, crash loops, pauses, hanging handlers and the kernel's notes.

use std::borrow::Cow;
use std::collections::BTreeSet;

use firedrill_world::{Fault, HostIx, HostState, Instant};

use super::Simulated;
use super::restarts::Lives;
use super::work::Work;
use crate::model::record::basis::Basis;
use crate::model::record::{BrokenRule, KernelNote, NoteKind};
use crate::model::scenario::{
    Breakpoint, CHECKED, DrillSpec, Fact, LOG, Moment, Operation, STAYS_UP, Start, Subject, Trigger,
    WORK_LIMIT,
};
use crate::model::text::inert;
use crate::model::text::say::line_has;
use crate::running::drill::levers::Levers as _;
use crate::running::orchestrator::{BlindSpot, NodeReport};
use crate::running::system::System;

/// What is tracked for one host.
#[derive(Debug, Clone, Default)]
pub(super) struct Tracked {
    pub(super) lives: Lives,
    pub(super) work: Work,
    /// When the drill paused it, by its own clock.
    paused_at: Option<Instant>,
}

impl<S: System> Simulated<'_, S> {
    pub(super) fn track_report(&mut self, host: HostIx, report: &NodeReport) {
        if let NodeReport::Started = report {
            self.tracked[host.0].lives.started = Some(self.now());
            self.exchanges.hosts[host.0].successes_in_life = 0;
        } else if let NodeReport::Traffic(traffic) = report {
            traffic.iter().for_each(|traffic| self.note_traffic(host, traffic));
        } else if let NodeReport::Worked(program) = report {
            self.count_work(host, program);
        } else if let NodeReport::Requested = report {
            self.requests.note_request(host, self.now());
        } else if let NodeReport::Served = report {
            self.requests.note_reply(host, self.now());
        } else if let NodeReport::Kernel(note) = report {
            self.warn_of_patterns(note);
        }
    }

    fn count_work(&mut self, host: HostIx, program: &str) {
        // A waiver must not turn a run that was stopped into a pass, so it lets the run go on.
        if self.is_abandoned || !self.is_on(WORK_LIMIT) || !self.is_on(CHECKED) {
            return;
        }

        let now = self.now();
        let Some(busiest) = self.tracked[host.0].work.add(program, now, self.first_fault) else { return };
        let why = format!(
            "the drill was stopped, because {} did many times its usual work, most of it in `{}`; look for a loop that retries \
             without a pause, or turn off `{}` in [oracles.off]",
            self.scenario.name_of(host),
            inert::line(busiest),
            WORK_LIMIT.name
        );
        self.basis.miss(WORK_LIMIT.name, why);
        self.is_abandoned = true;
    }

    /// A timeline shows notes beside output, so users copy from both.
    fn warn_of_patterns(&mut self, note: &KernelNote) {
        let line = note.line();
        for text in log_patterns(self.scenario) {
            if !text.is_empty()
                && line.contains(text)
                && !note.matches(text)
                && note.kind != NoteKind::EarlyExit
            {
                let prefix = note.prefix();
                self.basis.warn(
                    LOG,
                    format!(
                        "{text:?} matches only output; for the simulator's note, write \"{prefix} {text}\""
                    ),
                );
            }
        }
    }

    /// Programs redact their logs with `***` too, and a drill may be there to test that.
    pub(super) fn warn_of_masked_matches(basis: &mut Basis, scenario: &DrillSpec, line: &str) {
        let Cow::Owned(masked) = scenario.secrets().mask(line) else { return };
        for text in log_patterns(scenario) {
            if line_has(&masked, text) && !line_has(line, text) {
                basis.warn(LOG, format!("{text:?} matches only through firedrill's mask; the program printed the secret itself"));
            }
        }
    }

    /// When a program last started.
    pub(in crate::running::drill) fn last_start(&self) -> Option<Instant> {
        self.tracked.iter().filter_map(|tracked| tracked.lives.started).max()
    }

    /// A fault is about to be applied.
    pub(super) fn track_fault(&mut self, fault: &Fault) {
        let Some(linux) = S::linux() else { return };

        if let Fault::Kill(host) | Fault::Start { host, .. } = *fault {
            self.tracked[host.0].paused_at = None;
            self.warn_of_hanging_handlers(host);
        } else if let Fault::Pause(host) = *fault
            && self.sim.state(host) == HostState::Up
        {
            self.tracked[host.0].paused_at = self.sim.clock(host).map(|now| now.instant);
        } else if let Fault::Resume(host) | Fault::Stop(host) = *fault
            && let Some(since) = self.tracked[host.0].paused_at.take()
            && let Some(now) = self.sim.clock(host)
            && let Some(node) = self.sim.event().machine_mut(host)
        {
            linux.resume(node, now.instant.since(since));
        }
    }

    pub(super) fn warn_of_hanging_handlers(&mut self, host: HostIx) {
        let Some((linux, node)) = S::linux().zip(self.sim.machine(host)) else { return };
        for program in linux.hanging_handlers(node) {
            self.basis.warn(
                "no_crash",
                inert::line(&BlindSpot::describe_handler(self.scenario.name_of(host), &program)),
            );
        }
    }

    /// The hosts whose programs have failed so recently that they may be in a crash loop.
    pub(in crate::running::drill) fn on_probation(&self) -> Vec<HostIx> {
        // A loop of short lives breaks `ready`, so a file that accepts loops has turned that off.
        if !self.is_on(STAYS_UP) || self.scenario.off.contains_key("ready") {
            return Vec::new();
        }
        self.up()
            .into_iter()
            .filter(|host| {
                self.tracked[*host].lives.is_on_probation(self.now()) || self.is_unproven(HostIx(*host))
            })
            .map(HostIx)
            .collect()
    }

    pub(in crate::running::drill) fn crash_loop(
        &self,
        host: HostIx,
        deadline: Instant,
    ) -> Option<BrokenRule> {
        self.tracked[host.0].lives.crash_loop(host, self.scenario.name_of(host), deadline)
    }
}

/// The texts that the expectations and steps of a drill look for in logs.
fn log_patterns(scenario: &DrillSpec) -> BTreeSet<&str> {
    let mut patterns = Vec::new();
    for expect in &scenario.expects {
        if let Fact::Event(pattern) = &expect.fact {
            patterns.push(pattern);
        }
        for moment in expect.from.iter().chain(&expect.until) {
            if let Moment::Event(pattern) = moment {
                patterns.push(pattern);
            }
        }
    }

    let mut texts = BTreeSet::new();
    for step in &scenario.steps {
        if let Start::AfterEvent(Trigger::Event(pattern), _) = &step.start {
            patterns.push(pattern);
        } else if let Some(Breakpoint { operation: Operation::Log, object, .. }) = Breakpoint::of_step(step) {
            texts.insert(object.as_str());
        }
    }

    for pattern in patterns {
        if let (LOG, Subject::Text(text)) = (pattern.event, &pattern.about) {
            texts.insert(text);
        }
    }
    texts
}
