//! Acts across the nodes of a run: by [instructions](Instruction) to them, on their [reports](NodeReport).

mod assertions;
mod backoff;
mod blind_spots;
mod built_in;
mod checks;
mod exits;
mod first_error;
mod forbidden;
mod outside;
mod races;
mod setup;
mod storms;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use firedrill::clients::{parse_reply, request_line};
use firedrill::orchestrator::{
    ClientCall, Ending, Forked, Fragment, InjectedFault, NodeReport, Observation, Orchestrator, Phase, Task,
};
use firedrill::record::BrokenRule;
use firedrill::scenario::stack::{ASSERTION, COMMAND, Role, SETUP, Section, Stack};
use firedrill::scenario::{DrillSpec, Expect, Fact, InvariantRow, Race, VerbId};
use firedrill::verdict::{Cause, Process, Status};
use firedrill::{Op, Reply};
use firedrill_world::{Duration, HostIx, HostState, Instant, RequestId};

use self::backoff::RestartBackoff;
pub(crate) use self::exits::{NO_CRASH, STAYS_UP};
use self::forbidden::Forbidden;
use super::assertion::quoted;
use super::commands::TIMEOUT;
use super::host::{Host, Instruction, Seen};
use super::last_words::LastWords;
use crate::fs::Volumes;
use crate::interleaving::Interleaving;

type Sim = firedrill_world::Sim<Host>;

pub(crate) const DRIVER: InvariantRow =
    InvariantRow { name: "driver", demands: "the driver answers each operation as its workload says" };

/// A node that takes longer to answer does not have the role.
const ROLE_WITHIN: Duration = Duration::from_secs(2);

/// Who has a role, while the nodes are asked.
struct Question {
    number: u64,
    asked: Instant,
    contains: String,
    unanswered: Vec<HostIx>,
    found: Vec<HostIx>,
}

pub(crate) struct Orchestration {
    /// Empty if the file has only `[nodes]`.
    stack: Stack,
    names: Vec<String>,
    clients: usize,
    /// Whether an expectation looks at `ready`.
    keeps_probing: bool,
    /// How long a check may take.
    timeout: Duration,
    /// How long a check that cannot tell is tried again.
    patience: Duration,
    /// Whether a step runs a command, which may use the services as a client does.
    runs_commands: bool,
    /// Whether a step fires in the set-up.
    interrupts_setup: bool,
    phase: Phase,
    /// Whether clients are kept from learning that faults are over.
    holds_clients: bool,
    setup: setup::Progress,
    checks: checks::Progress,
    built_in: built_in::Progress,
    outside: outside::Progress,
    storms: storms::Storms,
    /// The day on which the set-up begins.
    date: String,
    /// That of the last race.
    interleaving: Interleaving,
    /// When the set-up ended, by the clock of the simulator.
    drill_began: Instant,
    /// Empty until the checks begin.
    faults: Vec<InjectedFault>,
    questions: BTreeMap<String, Question>,
    requests: BTreeMap<u64, (HostIx, Op)>,
    /// Of questions and requests.
    last_number: u64,
    /// Who has ended after a fault had struck it.
    gave_up: Vec<HostIx>,
    /// Whose program has done its work, as a migration does.
    finished: BTreeSet<HostIx>,
    last_words: LastWords,
    first_error: first_error::FirstError,
    restart_backoff: RestartBackoff,
    forbidden: Vec<Forbidden>,
    /// Whether the first assertion of each name was a `sometimes`.
    assertions: BTreeMap<String, bool>,
    has_met_malformed: bool,
    /// The assertions that each host has begun to write.
    fragments: BTreeMap<HostIx, Vec<Fragment>>,
    has_dequeued: bool,
    /// What the driver last said of a dequeue with an unknown outcome. Each excuses a lost element.
    unknown_dequeue: Option<String>,
    observations: Vec<Observation>,
}

fn check_timeout(scenario: &DrillSpec) -> Duration {
    scenario.settle_within.unwrap_or_default().max(TIMEOUT)
}

fn check_patience(scenario: &DrillSpec) -> Duration {
    scenario.slow_recovery_limit().or(scenario.settle_within).unwrap_or_default().max(TIMEOUT)
}

fn runs_commands(scenario: &DrillSpec) -> bool {
    scenario.steps.iter().any(|step| step.action.does(VerbId::Run))
}

fn instruct(sim: &mut Sim, host: HostIx, instruction: Instruction) -> bool {
    sim.change_machine(host, |node| node.instruct(instruction))
}

impl Orchestration {
    pub(crate) fn new(scenario: &DrillSpec) -> Self {
        let stack = scenario.stack.clone().unwrap_or_default();
        let is_on_ready =
            |expect: &Expect| matches!(&expect.fact, Fact::Claim(claim) if claim.subject == "ready");
        let warnings =
            stack.composed.warnings.iter().map(|warning| Observation::Warning("compose", warning.clone()));
        Self {
            names: scenario.hosts.iter().map(|host| host.name.clone()).collect(),
            clients: scenario.clients.count,
            keeps_probing: scenario.expects.iter().any(is_on_ready),
            timeout: check_timeout(scenario),
            patience: check_patience(scenario),
            runs_commands: runs_commands(scenario),
            interrupts_setup: scenario.steps_in_setup() > 0,
            phase: if stack.has_setup { Phase::Setup } else { Phase::Drill },
            holds_clients: false,
            setup: setup::Progress::new(&stack),
            checks: checks::Progress::default(),
            built_in: built_in::Progress::default(),
            outside: outside::Progress::default(),
            storms: storms::Storms::default(),
            date: scenario.date().0.to_owned(),
            interleaving: Interleaving::default(),
            drill_began: Instant::ZERO,
            faults: Vec::new(),
            questions: BTreeMap::new(),
            requests: BTreeMap::new(),
            last_number: 0,
            gave_up: Vec::new(),
            finished: BTreeSet::new(),
            last_words: LastWords::default(),
            first_error: first_error::FirstError::default(),
            restart_backoff: RestartBackoff::default(),
            forbidden: Forbidden::all(scenario, &stack),
            assertions: BTreeMap::new(),
            has_met_malformed: false,
            fragments: BTreeMap::new(),
            has_dequeued: false,
            unknown_dequeue: None,
            observations: [Observation::Checked(NO_CRASH.name)].into_iter().chain(warnings).collect(),
            stack,
        }
    }

    fn hosts(&self) -> impl Iterator<Item = HostIx> + use<> {
        (0..self.stack.hosts.len()).map(HostIx)
    }

    const fn start(&self) -> Instruction {
        Instruction::Start { clients: self.clients, keeps_probing: self.keeps_probing }
    }

    fn lost_members(&self, sim: &Sim) -> Vec<HostIx> {
        self.stack.lost_members(|host| sim.state(host) == HostState::Down && !sim.is_vacant(host))
    }

    fn end_faults_on(&self, host: HostIx, sim: &mut Sim) {
        let lost = self.lost_members(sim);
        sim.change_machine(host, |node| {
            node.instruct(Instruction::Lost(lost));
            if !(self.holds_clients && node.is_client()) {
                node.instruct(Instruction::EndFaults);
            }
        });
    }

    /// The fact follows the name of the host.
    fn violation(&self, row: InvariantRow, host: HostIx, fact: &str) -> BrokenRule {
        row.broken(Instant::ZERO, format!("{} {fact}", self.names[host.0])).by(host)
    }

    fn fail(&mut self, row: InvariantRow, host: HostIx, fact: &str) {
        self.observations.push(Observation::Broken(self.violation(row, host, fact)));
    }

    fn fail_command(&mut self, row: InvariantRow, host: HostIx, ending: &Ending) {
        let violation = self.violation(row, host, &ending.failure());
        self.observations.push(Observation::Broken(BrokenRule { detail: ending.detail(), ..violation }));
    }

    /// A check or an assertion fails under its own name.
    fn violation_of(&self, row: InvariantRow, name: &str, host: HostIx, fact: &str) -> BrokenRule {
        // A violation wants a name that lasts, and it usually ends the run.
        let demands = name.replace(char::is_control, " ").leak();
        self.violation(InvariantRow { demands, ..row }, host, fact)
    }

    fn hear(&mut self, host: HostIx, report: NodeReport, sim: &mut Sim) {
        let name = &self.names[host.0];
        match report {
            NodeReport::Booted if self.phase == Phase::Setup => self.start_after_fault(host, sim),
            NodeReport::Started if self.phase == Phase::Setup => self.note_start(host, sim),
            NodeReport::Booted => {
                // Its client would have to learn again, and has forgotten what was acknowledged.
                if self.stack.built_in_on(host).is_some() {
                    self.built_in.rebooted.insert(host);
                    sim.change_machine(host, Host::abandon_agent);
                }
                if self.setup.unprobed.contains(&host) {
                    instruct(sim, host, Instruction::DropProbe);
                }
                instruct(sim, host, self.start());
                if self.phase > Phase::Drill {
                    self.end_faults_on(host, sim);
                }
                self.begin_checks_on(host, sim);
            }
            NodeReport::Restarts
            | NodeReport::Kernel(_)
            | NodeReport::Started
            | NodeReport::Worked(_)
            | NodeReport::Requested
            | NodeReport::VolumeChanged
            | NodeReport::Served => {}
            NodeReport::Traffic(traffic) if self.phase == Phase::Drill => {
                self.watch_for_storms(host, &traffic, sim.now())
            }
            NodeReport::Traffic(_) => {}
            NodeReport::Calls => self.hear_calls(host, sim),
            NodeReport::Outside(trouble) => self.hear_trouble(host, trouble),
            NodeReport::Terminated(terminated) => {
                if terminated.termination.is_restarted && terminated.termination.status != Status::Expected {
                    self.restart_backoff.note_failure(host, sim);
                }
                self.hear_termination(host, terminated, sim);
            }
            NodeReport::Hidden(path) => {
                let why = format!(
                    "{name} did not find {}, as your temporary files are hidden; if it needs that, name the path in `env`",
                    path.display()
                );
                self.observations.push(Observation::Warning("hidden", why));
            }
            NodeReport::Delay(delay) => {
                self.observations.push(Observation::Warning("delayed", delay.describe(name)))
            }
            NodeReport::BlindSpot(spot) => self.observations.push(blind_spots::finding(name, &spot)),
            NodeReport::Unstopped => self
                .observations
                .push(Observation::Warning("stop", format!("{name} did not end on SIGTERM, and was killed"))),
            NodeReport::Assertion(assertion) => self.hear_assertion(host, assertion),
            NodeReport::Unfinished(fragments) => _ = self.fragments.insert(host, fragments),
            NodeReport::Interrupted(fragment) => {
                self.fragments.entry(host).or_default().retain(|known| *known != fragment);
                self.miss_fragment(host, &fragment, true);
            }
            NodeReport::Malformed(_) if self.has_met_malformed => {}
            NodeReport::Malformed(why) => {
                self.has_met_malformed = true;
                self.observations.push(Observation::Missed(
                    ASSERTION.name,
                    format!("{name} wrote a line that is no assertion: {why}"),
                ));
            }
            NodeReport::Ended(task, ending) => self.hear_end(host, task, &ending, sim),
            NodeReport::Reply(id, line) => self.hear_reply(host, id, &line, sim),
            NodeReport::DriverEnded(_, Ending { how, .. }) if self.phase == Phase::Setup => {
                self.fail(
                    SETUP,
                    host,
                    &format!("{how}; it has to read operations from its standard input, a line each"),
                );
            }
            NodeReport::DriverEnded(id, Ending { how, .. }) => {
                let how_in_general =
                    firedrill::record::identity::words(&self.stack.composed.secrets.mask(&how), &[]);
                let why =
                    format!("a process of it ended, so its operation counts as unknown: {how_in_general}");
                self.observations.push(Observation::Warning(DRIVER.name, why));
                id.into_iter().for_each(|id| self.reply(id, Reply::Unknown, &how, sim));
            }
        }
    }

    fn hear_end(&mut self, host: HostIx, task: Task, ending: &Ending, sim: &mut Sim) {
        let command = &ending.command;
        let failure = ending.failure();
        match task {
            Task::Check(place, is_last) => self.hear_check(place, is_last, ending, sim),
            Task::ReadOnly(_) => self
                .observations
                .push(Observation::Missed("read_only", format!("{} {}", self.names[host.0], ending.how))),
            Task::Role(number) => {
                let question = self.questions.iter_mut().find(|(_, question)| question.number == number);
                let Some((role, question)) = question else { return };
                question.unanswered.retain(|other| *other != host);
                question.found.extend(
                    (ending.is_success() && ending.output.contains(&question.contains)).then_some(host),
                );
                if ending.has_not_started() {
                    self.observations.push(Observation::Missed("role", format!("`{role}` {failure}")));
                }
            }
            Task::Bootstrap if ending.is_success() => self.setup.note_bootstrap(host),
            Task::Step { .. } if ending.is_success() => {
                self.observations.push(Observation::Checked(COMMAND.name))
            }
            Task::Step { may_fail } if may_fail && !ending.has_not_started() || ending.is_killed => {
                self.observations.push(Observation::Warning(
                    COMMAND.name,
                    format!("`{command}` did not succeed, which a fault may cause"),
                ));
            }
            Task::Step { .. } => self.fail_command(COMMAND, host, ending),
            Task::Setup | Task::Bootstrap
                if !ending.is_success() && (self.phase == Phase::Setup || !ending.is_killed) =>
            {
                self.fail_command(SETUP, host, ending)
            }
            Task::Setup | Task::Bootstrap | Task::Ready | Task::BuiltIn(_) => {}
        }
    }

    fn hear_reply(&mut self, host: HostIx, id: u64, line: &str, sim: &mut Sim) {
        let Some((driver, (_, op))) = self.stack.driver.as_ref().zip(self.requests.get(&id)) else { return };
        match parse_reply(driver.workload, op, line) {
            Ok(reply) => self.reply(id, reply, &format!("says {}", quoted(line)), sim),
            Err(why) => self.fail(DRIVER, host, &format!("gives a reply that cannot be read; {why}")),
        }
    }

    fn reply(&mut self, id: u64, reply: Reply, how: &str, sim: &mut Sim) {
        let Some((server, op)) = self.requests.remove(&id) else { return };
        match (&op, &reply) {
            (Op::Dequeue, Reply::Value(Some(_))) => self.has_dequeued = true,
            (Op::Dequeue, Reply::Unknown) => self.unknown_dequeue = Some(how.to_owned()),
            _ => {}
        }
        let is_served = !matches!(reply, Reply::Refused | Reply::Unknown);
        note_unserved(sim, server, &op, (!is_served).then_some(how));
        let is_taken = is_served || sim.machine(server).is_none_or(Host::can_refuse);
        self.observations.push(Observation::Reply { server, id: RequestId(id), reply, is_taken });
    }
}

/// For the verdict, if nobody is served.
fn note_unserved(sim: &mut Sim, server: HostIx, op: &Op, how: Option<&str>) {
    if let Some(node) = sim.machine_mut(server) {
        node.unserved =
            how.map(|how| (format!("was asked {}, and the driver {how}", request_line(op)), true));
    }
}

impl Orchestrator<Host> for Orchestration {
    fn enter(&mut self, phase: Phase, sim: &mut Sim) {
        self.phase = phase;
        self.checks.since = Some(sim.now());
        if phase == Phase::Recovery {
            self.checks.faults_end = Some(sim.now());
            self.warn_of_silence();
        } else if phase == Phase::Checks {
            self.return_volumes(sim);
            self.publish_faults(sim);
            self.miss_unjudged_deliveries();
        }
        if let Some(how) =
            self.unknown_dequeue.as_ref().filter(|_| phase == Phase::Checks && !self.has_dequeued)
        {
            self.observations.push(Observation::Missed(
                "read_back",
                format!("no dequeue ever returned an element; the driver {how}"),
            ));
        }
        for host in self.hosts() {
            let is_client =
                self.stack.service_of(host).is_some_and(|service| service.section == Section::Client);
            match phase {
                Phase::Drill => {
                    if sim.machine(host).is_some_and(Host::listens_only_on_loopback) {
                        let why = format!(
                            "{} listens only on loopback, so no other host reaches it",
                            self.names[host.0]
                        );
                        self.observations.push(Observation::Warning("network", why));
                    }
                    setup::make_durable(sim, host);
                    instruct(sim, host, Instruction::BeginDrill);
                    instruct(sim, host, self.start());
                    self.begin_checks_on(host, sim);
                }
                Phase::Recovery => self.end_faults_on(host, sim),
                Phase::Checks if is_client => _ = instruct(sim, host, Instruction::StopProgram),
                Phase::Checks | Phase::Setup => {}
            }
        }

        if phase == Phase::Drill {
            self.drill_began = sim.now();
            Volumes::end_setup();
        } else {
            self.restart_backoff.reset(false, sim);
        }

        // Nodes without a stack need no orders, except to prove once more that they are ready.
        for host in (self.stack.hosts.len()..self.names.len()).map(HostIx) {
            if phase == Phase::Recovery && sim.machine(host).is_some_and(|node| node.has_ready_command()) {
                instruct(sim, host, Instruction::EndFaults);
            }
        }
    }

    fn adopt(&mut self, scenario: &DrillSpec) {
        self.timeout = check_timeout(scenario);
        self.patience = check_patience(scenario);
        self.runs_commands = runs_commands(scenario);
    }

    fn begin_faults(&mut self) {
        self.first_error.has_faults = true;
    }

    fn note_faults(&mut self, faults: Vec<InjectedFault>) {
        self.faults = faults;
    }

    fn volume_sharers(&self, writer: HostIx) -> Vec<HostIx> {
        Volumes::sharers_of(writer.0).into_iter().map(HostIx).collect()
    }

    fn end_slow_recovery(&mut self) {
        self.patience = self.timeout;
    }

    fn hold_clients(&mut self) {
        self.holds_clients = true;
    }

    fn release_clients(&mut self, sim: &mut Sim) {
        if !std::mem::take(&mut self.holds_clients) {
            return;
        }
        for host in self.hosts() {
            if sim.machine(host).is_some_and(Host::is_client) {
                instruct(sim, host, Instruction::EndFaults);
            }
        }
    }

    fn repeat(&mut self, host: HostIx, port: u16, request: Arc<[u8]>, sim: &mut Sim) {
        instruct(sim, host, Instruction::Repeat(port, request));
    }

    fn back_off(&mut self, pause: Duration, sim: &mut Sim) {
        for host in self.hosts() {
            instruct(sim, host, Instruction::BackOff(pause));
        }
    }

    fn reset_restart_backoff(&mut self, sim: &mut Sim) {
        // The steps during a silence only pause its clients.
        if self.phase == Phase::Drill && !self.checks.is_silent {
            self.restart_backoff.reset(true, sim);
        }
    }

    fn set_silence(&mut self, is_silent: bool, sim: &mut Sim) {
        self.checks.is_silent = is_silent;
        for host in self.hosts() {
            instruct(sim, host, Instruction::Silence(is_silent));
        }
    }

    fn begin_race(&mut self, race: Race, sim: &mut Sim) -> bool {
        self.order_race(race, sim)
    }

    fn next_client_call(&mut self, sim: &mut Sim) -> Option<ClientCall> {
        self.take_client_call(sim)
    }

    fn answer_fork(&mut self, forked: Forked, sim: &mut Sim) {
        self.tell_fork(forked, sim);
    }

    fn advance(&mut self, sim: &mut Sim) -> bool {
        self.hear_built_in_clients(sim);

        // The command of a step may still do harm. Each has a timeout.
        let is_at_work = |host| sim.machine(HostIx(host)).is_some_and(Host::has_step);
        match self.phase {
            Phase::Setup => self.advance_setup(sim),
            Phase::Drill | Phase::Recovery => !(0..self.names.len()).any(is_at_work),
            Phase::Checks => {
                let is_over = self.advance_checks(sim);
                if is_over {
                    self.miss_unfinished_assertions();
                }
                is_over
            }
        }
    }

    fn look(
        &mut self,
        events: &[(HostIx, Seen)],
        mut reports: Vec<(usize, HostIx, NodeReport)>,
        sim: &mut Sim,
    ) -> Vec<Observation> {
        self.hear_lines(events, &reports, sim);
        self.note_errors(events);
        self.blame_date(events);

        // If a crash also ends the program or fails a check, that names the failure.
        reports.sort_by_key(|(.., report)| {
            matches!(report, NodeReport::Terminated(ended) if ended.termination.process == Process::Other)
        });
        for (_, host, report) in reports {
            self.hear(host, report, sim);
        }
        self.attribute_crashes();

        for host in Volumes::take_hosts_to_wake() {
            sim.change_machine(HostIx(host), |_| {});
        }
        std::mem::take(&mut self.observations)
    }

    fn find(&mut self, role: &Role, sim: &mut Sim) -> Option<Vec<HostIx>> {
        let question = self.questions.entry(role.name.clone()).or_insert_with(|| {
            self.last_number += 1;
            let (number, mut unanswered) = (self.last_number, role.hosts.clone());
            unanswered.retain(|host| {
                sim.state(*host) == HostState::Up
                    && instruct(sim, *host, Instruction::AskRole(role.name.clone(), number))
            });
            Question {
                number,
                asked: sim.now(),
                contains: role.contains.clone(),
                unanswered,
                found: Vec::new(),
            }
        });
        question.unanswered.retain(|host| sim.state(*host) == HostState::Up);
        if !question.unanswered.is_empty() && sim.now().since(question.asked) < ROLE_WITHIN {
            return None;
        }
        let (name, holds) = (format!("some host is `{}`", role.name), question.found.first().map(|_| true));
        self.observations.push(Observation::Property { name, holds, required: true });
        if question.found.is_empty() {
            let why = format!("no host was `{}` when a step asked", role.name);
            self.observations.push(Observation::Prevented("role", why, Cause::VacantRole));
        }
        self.questions.remove(&role.name).map(|question| question.found)
    }

    fn request(&mut self, client: usize, host: HostIx, op: &Op, sim: &mut Sim) -> Option<RequestId> {
        let (driver, server) = (self.stack.driver.as_ref()?.host, sim.machine(host)?);
        if server.unserved.is_none() {
            note_unserved(
                sim,
                host,
                op,
                Some("says nothing: it waits for the server, or has not flushed its reply"),
            );
        }
        self.last_number += 1;
        let (id, fields) = (self.last_number, request_line(op));
        let line = format!("{{\"node\":\"{}\",{}", self.names[host.0], &fields[1..]);
        self.requests.insert(id, (host, op.clone()));
        instruct(sim, driver, Instruction::Request { client, id, line }).then_some(RequestId(id))
    }
}
