//! The part of a run that concerns [faults inside I/O](crate::io) and barriers.

use std::time::Duration;

use firedrill::drill::{Token, Trace};
use firedrill::record::EventKind;
use firedrill::scenario::{Action, DrillSpec, Start, Step, StepIx, Target, Trigger, VerbId};
use firedrill::system::CallWatch;
use firedrill_world::{HostIx, Instant};

use super::{Cluster, Life};
use crate::barriers::Suspensions;
use crate::hosts::Host;
use crate::io::disk::Outage;
use crate::io::{Ailment, End, Role, RunIo};
use crate::words::{POWER_LOSS, STAYS_UP, UNTIL_OVERTAKEN};

/// How long a host that has given up stays down at least, as under a supervisor.
const RESTARTS_AFTER: Duration = Duration::from_millis(100);

pub(crate) struct Inside {
    pub(super) io: RunIo,
    pub(super) suspensions: Suspensions,
    /// Whether a crash that is no power loss keeps unsynced data.
    crash_keeps_data: bool,
    /// The hosts that have given up, each with the earliest time of its restart.
    restarts: Vec<(HostIx, Instant)>,
    /// Whether a fault has made a host fail.
    pub(super) has_excused: bool,
}

impl Inside {
    pub(crate) const fn new(io: RunIo, suspensions: Suspensions, crash_keeps_data: bool) -> Self {
        Self { io, suspensions, crash_keeps_data, restarts: Vec::new(), has_excused: false }
    }

    pub(super) fn assign_roles(&self, scenario: &DrillSpec, hosts: &[Host], watches: Vec<CallWatch>) {
        for (index, (host, watch)) in hosts.iter().zip(watches).enumerate() {
            let steps = (0..scenario.steps.len()).map(StepIx);
            let is_fatal =
                |step: &StepIx| !host.is_client && cuts_power_at_once(&scenario.steps[step.0], HostIx(index));

            let role =
                Role { watch, power_losses: steps.filter(is_fatal).collect(), is_client: host.is_client };
            self.io.assign(HostIx(index), role);
        }
    }

    pub(super) const fn outage(&self, is_power_loss: bool) -> Outage {
        if is_power_loss {
            Outage::Power
        } else if self.crash_keeps_data {
            Outage::Process
        } else {
            Outage::Total
        }
    }

    pub(super) fn will_restart(&self, host: HostIx) -> bool {
        self.restarts.iter().any(|(own, _)| *own == host)
    }

    /// A step has taken over the life of this host.
    pub(super) fn cancel_restart(&mut self, host: HostIx) {
        self.restarts.retain(|(own, _)| *own != host);
    }

    pub(super) fn end_fault(&mut self, token: Token) {
        self.io.end_ailments(token);
        self.suspensions.release(Some(token));
    }
}

fn cuts_power_at_once(step: &Step<Trigger>, host: HostIx) -> bool {
    let is_meant =
        |target: &Target| [Target::THERE, Target::ALL].contains(target) || target.hosts().contains(&host);
    let is_at_once = matches!(step.start, Start::AfterEvent(_, Duration::ZERO));
    is_at_once && step.action.args.truth(POWER_LOSS.name) && step.action.args.targets().any(is_meant)
}

impl Cluster<'_> {
    /// Before a tick: lets held tasks go on, crashes the hosts that have given up, and restarts those whose time has come.
    /// Returns whether a host has gone down or come up.
    pub(super) fn prepare_hosts(&mut self) -> bool {
        self.events.advance_breakpoints(self.now);
        self.inside.suspensions.release(None);

        let ended = self.inside.io.begin_tick(self.now);
        if ended.is_empty() && self.inside.restarts.is_empty() {
            return false;
        }

        for (host, end) in &ended {
            self.crash_after_failure(*host, end);
        }

        let Inside { io, restarts, .. } = &mut self.inside;
        let is_due = |(host, at): &mut (HostIx, Instant)| *at <= self.now && io.has_working_disk(*host);
        let due: Vec<(HostIx, Instant)> = restarts.extract_if(.., is_due).collect();
        due.iter().for_each(|(host, _)| self.start(*host));

        !ended.is_empty() || !due.is_empty()
    }

    /// After a tick: takes the tasks that barriers have suspended, and releases those that were overtaken.
    pub(super) fn tend_barriers(&mut self) {
        let Inside { io, suspensions, .. } = &mut self.inside;
        if !suspensions.is_watching() {
            return;
        }

        for host in io.take_passed_barriers() {
            if suspensions.release_overtaken(host) {
                let text = || "lets the delayed task go on, as another has passed a barrier".to_owned();
                self.events.tell(self.now, Some(host), EventKind::Landmark, text);
            }
        }
        suspensions.collect(io.take_barriers());
    }

    /// A race shows only after the delayed task has gone on.
    pub(super) fn warn_of_held_task(&mut self) {
        if self.inside.suspensions.holds_a_task() && self.events.violation.is_none() {
            self.basis.warn("delay_task", "the clients ended while the task was still held".to_owned());
        }
    }

    /// Applies an outage to the disk of a host that is down, and puts what is lost into the story.
    pub(super) fn lose_unsynced(&mut self, host: HostIx, outage: Outage) {
        for loss in self.inside.io.suffer(host, outage) {
            self.events.tell(self.now, Some(host), EventKind::Landmark, || loss.to_string());
        }
    }

    fn crash_after_failure(&mut self, host: HostIx, end: &End) {
        assert!(self.lives[host.0] == Life::Runs, "only a host that runs can fail");

        if let End::GaveUp(how) = end {
            self.events.tell(self.now, Some(host), EventKind::Landmark, || format!("gives up: it {how}"));
            let why = format!("{} gave up after a fault", self.hosts[host.0].name);
            self.basis.excuse_for_disk_error(STAYS_UP.name, why);
        }

        self.crash(host, false);
        self.inside.restarts.push((host, self.now.after(RESTARTS_AFTER)));
    }

    /// Begins a fault of one of this package's own verbs.
    pub(super) fn begin_own_fault(&mut self, action: &Action, token: Token) -> Vec<Trace> {
        let hosts = action.args.hosts("target").iter().copied();
        #[expect(clippy::wildcard_enum_match_arm, reason = "only the verbs of this package get here")]
        let ailment = match action.verb.id() {
            VerbId::Reset => return hosts.map(|host| Trace::Acted(self.inside.io.reset(host))).collect(),
            VerbId::ShortReads => Ailment::ShortReads,
            VerbId::ShortWrites => Ailment::ShortWrites,
            VerbId::ResetMidMessage => Ailment::ResetsMidMessage,
            VerbId::FailSync => Ailment::FailsSyncs,
            VerbId::DelayTask => {
                let until_overtaken = action.args.truth(UNTIL_OVERTAKEN.name);
                let delay = |host| Trace::Acted(self.inside.suspensions.delay(host, token, until_overtaken));
                return hosts.map(delay).collect();
            }
            _ => unreachable!("{} is not in the table", action.verb.name),
        };

        let fault = self.network.shared.faults.add();
        hosts.for_each(|host| self.inside.io.begin_ailment(host, ailment, token, fault));
        vec![Trace::Fault(fault)]
    }

    /// A real process would have taken its mutex with it, so whoever trips over the poison is not to blame.
    pub(super) fn excuse_poisoned_mutex(&mut self) {
        let is_poisoned = |broken: &mut firedrill::record::BrokenRule| broken.fact.contains("PoisonError");
        if self.inside.has_excused && self.events.violation.take_if(is_poisoned).is_some() {
            let why = "a host has panicked on an injected error of its disk, and poisoned a mutex that it shares with the test; \
                       return the error instead, or lock with `unwrap_or_else(PoisonError::into_inner)`";
            self.basis.miss("the rest of the drill", why.to_owned());
            self.is_abandoned = true;
        }
    }
}
