//! What the verdict of a run rests on. A check that the file asks for and that did not run is no pass.

use std::collections::BTreeSet;
use std::sync::PoisonError;

use firedrill_world::{HostIx, HostState};

use super::Simulated;
use crate::model::clients::Entry;
use crate::model::record::{BrokenRule, NoteKind};
use crate::model::scenario::stack::Section;
use crate::model::scenario::{
    ANSWERS_CLIENTS, CONVERGES, Claim, ClientLoad, DrillSpec, Fact, LINEARIZABLE, NO_PANIC, STAYS_UP,
    TIME_GOES_ON, VerbId, Window, shared_boot,
};
use crate::model::verdict::Cause;
use crate::running::orchestrator::NodeReport;
use crate::running::system::{Note, Role, System, When};

/// The name of the check that clients read every key once more.
pub(super) const READ_BACK: &str = "read_back";

/// The claims of a scenario's expectations, before any node has run.
pub(super) fn claims(scenario: &DrillSpec) -> Vec<(Claim, &'static str)> {
    let claim = |fact: &Fact| if let Fact::Claim(claim) = fact { Some((claim.clone(), "")) } else { None };
    scenario.expects.iter().filter_map(|expect| claim(&expect.fact)).collect()
}

fn note_of(report: &NodeReport) -> Option<Note> {
    let NodeReport::Kernel(note) = report else { return None };
    match note.kind {
        NoteKind::Storage => Some(Note::BY_POSIX),
        NoteKind::Refused => Some(Note::Refused(note.text.clone())),
        NoteKind::Killed | NoteKind::Fault | NoteKind::Crash | NoteKind::EarlyExit => None,
    }
}

impl<S: System> Simulated<'_, S> {
    /// What a host is for, by its configuration of now.
    pub(super) fn role(&self, host: HostIx) -> Role {
        S::role(&self.settings.configs.lock().unwrap_or_else(PoisonError::into_inner)[host.0])
    }

    /// Takes note of the events that bear on the verdict.
    pub(super) fn note_basis(&mut self) {
        self.unobserved.retain_mut(|(claim, why)| {
            let hosts = (0..self.booted.len())
                .map(HostIx)
                .filter(|host| claim.on.is_empty() || claim.on.contains(host));
            let mut nodes = hosts.filter_map(|host| self.sim.machine(host));
            nodes.all(|node| {
                S::linux()
                    .and_then(|linux| linux.unobserved(node, claim.subject))
                    .inspect(|now| *why = now)
                    .is_some()
            })
        });

        let of_events = self.watch.events.iter().map(|(host, event)| (host, S::note(event)));
        let of_reports = self.watch.reports.iter().map(|(_, host, report)| (host, note_of(report)));
        for (host, note) in of_events.chain(of_reports) {
            match note {
                // Many programs exit with 0 when they are asked to stop.
                Some(Note::Finished) if !self.stopping.contains(host) => {
                    self.finished.insert(*host);
                    self.awaited.remove(host);
                }
                Some(Note::Refused(call)) => {
                    let call = crate::model::text::inert::line(&call);
                    if !self.basis.refused_calls.contains(&call) {
                        self.basis.refused_calls.push(call);
                    }
                }
                Some(Note::Strict(setting)) => self.kinder = Some(setting),
                Some(Note::Excused(check)) => {
                    let why =
                        format!("{} gave up after a fault, which is allowed", self.scenario.name_of(*host));
                    self.basis.warn(check, why);
                }
                Some(Note::Finished) | None => {}
            }
        }
    }

    /// A node that does not end when it is asked to has not shown that it can.
    pub(super) fn note_unstopped(&mut self, host: HostIx) {
        if self.stopping.contains(&host) && self.sim.state(host) != HostState::Down {
            let why = format!("{} was asked to stop, and did not end", self.scenario.name_of(host));
            self.basis.warn("stop", why);
        }
    }

    /// The nodes that ran and are down now, except for lost members and those that end by themselves.
    pub(super) fn missing(&self) -> Vec<HostIx> {
        let lost = self.lost_members();
        let is_missing = |host: &HostIx| {
            self.booted[host.0]
                && !lost.contains(host)
                && self.sim.state(*host) == HostState::Down
                && !self.role(*host).ends
        };
        (0..self.booted.len()).map(HostIx).filter(is_missing).collect()
    }

    /// Why a check could not run, and what to do.
    pub(super) fn who_is_down(&self) -> String {
        let missing = self.missing();
        let are = if missing.len() > 1 { "are" } else { "is" };
        format!(
            "{} {are} down when the drill ends; add a step restart = \"down\"",
            self.scenario.names_of(&missing)
        )
    }

    /// Gives up an invariant that may not hold for want of a node. Whether it is one.
    pub(in crate::running::drill) fn excuse(&mut self, broken: &BrokenRule) -> bool {
        let place = self.invariants.iter().position(|rule| rule.needs_all && rule.row.name == broken.oracle);
        let Some(place) = place.filter(|_| !self.missing().is_empty()) else { return false };
        self.invariants.remove(place);
        self.miss_for_outage(broken.oracle, format!("it does not hold, but {}", self.who_is_down()));
        true
    }

    /// The run is over: notes what was checked, and ends a run that missed a check.
    pub(in crate::running::drill) fn close_basis(&mut self, has_recovered: bool) {
        let history = self.traffic.as_ref().map_or(&[][..], |traffic| traffic.history());
        self.basis.acknowledged = history.iter().filter_map(Entry::served).count() as u64;
        let own = self.invariants.iter().filter(|rule| match rule.when {
            When::Always => true,
            When::Settled => has_recovered,
            When::Supported => false,
        });
        let own = own.filter(|rule| self.settings.all.iter().any(|(_, config)| (rule.applies)(config)));
        let rows = [NO_PANIC, TIME_GOES_ON].into_iter().chain(self.judges_exits.then_some(STAYS_UP));
        let rows = rows.chain(own.map(|rule| rule.row));
        self.basis.checked.splice(..0, rows.map(|row| row.name.into()));
        for (name, reason) in &self.scenario.off {
            self.basis.skip(name, format!("the file turns it off: {reason}"));
        }
        (0..self.booted.len()).for_each(|host| self.warn_of_hanging_handlers(HostIx(host)));
        if self.events.violation.is_some() || self.is_abandoned {
            return;
        }
        (0..self.booted.len()).for_each(|host| self.note_unstopped(HostIx(host)));
        if S::linux().and(shared_boot(self.scenario)) == Some(self.scenario.time_limit) {
            self.basis.warn(
                "seeds",
                "`shared_boot` lasts as long as the drill, so eight seeds give one run".to_owned(),
            );
        }
        self.note_lost_members();
        self.warn_of_idle_clients();
        self.miss_unfinished();
        self.miss_unasked();
        self.miss_clients();
        self.miss_expected_hosts();
        for (claim, why) in self.unobserved.iter().filter(|(_, why)| !why.is_empty()) {
            self.basis.miss(&format!("expectation on {}", claim.subject), (*why).to_owned());
        }
        self.miss_services_that_gave_up();
    }

    /// The stack that `init --compose` writes passes before anyone has filled it in.
    fn warn_of_idle_clients(&mut self) {
        let Some(stack) = &self.scenario.stack else { return };
        let clients = || stack.services.iter().filter(|service| service.section != Section::Service);
        let has_program =
            clients().any(|client| client.table.get("program").or(client.table.get("image")).is_some());

        let has_command = self.scenario.steps.iter().any(|step| step.action.does(VerbId::Run));
        let has_checks =
            !stack.checks.is_empty() || !self.scenario.expects.is_empty() || self.traffic.is_some();
        if clients().next().is_some() && !(has_program || has_command || has_checks) {
            let why =
                "no client or check looks at the data; give the client a `program`, and add a [[check]]";
            self.basis.warn("check", why.to_owned());
        }
    }

    /// A program that checks something says so by its exit code.
    fn miss_unfinished(&mut self) {
        let is_unfinished = |host: &HostIx| self.role(*host).ends && !self.finished.contains(host);
        let unfinished: Vec<HostIx> = (0..self.booted.len()).map(HostIx).filter(is_unfinished).collect();
        if !unfinished.is_empty() && !self.scenario.off.contains_key("ends") {
            let who = self.scenario.names_of(&unfinished);
            self.basis.miss("ends", format!("{who} never ran to its end; restart it, or spare it the fault"));
        }
    }

    /// An invariant about single nodes says nothing of those that are down.
    fn miss_unasked(&mut self) {
        let missing = self.missing();
        let mut unasked = Vec::new();
        for rule in self.invariants.iter().filter(|rule| rule.needs_all) {
            let about = || self.settings.all.iter().filter(|(_, config)| (rule.applies)(config));
            if about().any(|(host, _)| missing.contains(host)) {
                unasked.push((rule.row.name, about().all(|(host, _)| missing.contains(host))));
            }
        }
        for (name, is_all) in unasked {
            let why = self.who_is_down();
            if is_all {
                self.miss_for_outage(name, why)
            } else {
                self.basis.miss_by(name, why, Some(Cause::NodeDown))
            }
        }
    }

    /// An expectation asks only those of its hosts that run.
    fn miss_expected_hosts(&mut self) {
        for expect in self.scenario.expects.iter().filter(|expect| expect.window == Window::AtEnd) {
            let Fact::Claim(claim) = &expect.fact else { continue };
            let mut down = self.missing();
            down.retain(|host| claim.on.contains(host));

            if !down.is_empty() {
                let why = format!("it names {}, down at the end", self.scenario.names_of(&down));
                self.basis.miss_by(&format!("expectation on {}", claim.subject), why, Some(Cause::NodeDown));
            }
        }
    }

    /// Why what clients are told says nothing of the system, if a configuration is to blame.
    pub(super) fn lacks(&self) -> Option<String> {
        let lacks = |(host, config): &(HostIx, _)| {
            Some(format!("{} {}", self.scenario.name_of(*host), S::role(config).lacks?))
        };
        self.settings.all.iter().find_map(lacks)
    }

    fn miss_clients(&mut self) {
        let load = self.scenario.clients;
        if S::clients().is_none() {
            return;
        }
        if load.count == 0 {
            return self.basis.skip("clients", "the file has none");
        }
        if let Some(why) = self.lacks() {
            let is_judged = self.is_on(LINEARIZABLE) && self.is_on(CONVERGES);
            return if is_judged { self.basis.miss("clients", why) } else { self.basis.skip("clients", why) };
        }
        let Some(traffic) = &self.traffic else {
            let why = "no service has the keys `write` and `read`".to_owned();
            // A stack may bring its own.
            if load == ClientLoad::USUAL
                && self.settings.stack.services.iter().any(|it| it.section == Section::Client)
            {
                return;
            }
            return if load == ClientLoad::USUAL {
                self.basis.skip("clients", why)
            } else {
                self.basis.miss("clients", format!("the file has [clients], but {why}"))
            };
        };
        let history = traffic.invariant();
        if self.basis.acknowledged == 0 && self.is_on(history) {
            self.basis.miss(history.name, "no operation was acknowledged".to_owned());
        } else if !traffic.history().iter().any(Entry::has_written) {
            self.basis.checked.retain(|check| check != READ_BACK);
            self.basis.warn(READ_BACK, "no write was acknowledged, so none could be lost".to_owned());
        }
        if !self.has_quorum() && self.is_on(ANSWERS_CLIENTS) {
            self.basis.miss_by(ANSWERS_CLIENTS.name, self.who_is_down(), Some(Cause::NodeDown));
        }
        self.miss_servers();
    }

    /// The kinds of the nodes that a violation is about.
    pub(super) fn kind_of(&self, broken: &BrokenRule) -> String {
        let is_concerned = |host: &HostIx| {
            broken.culprit == Some(*host) || broken.nodes.contains(&self.scenario.hosts[host.0].name)
        };
        let hosts = (0..self.booted.len()).map(HostIx).filter(is_concerned);
        let kinds: BTreeSet<String> = hosts.map(|host| self.role(host).kind).collect();
        Vec::from_iter(kinds).join("+")
    }
}
