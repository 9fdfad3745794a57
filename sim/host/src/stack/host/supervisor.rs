//! What a node does around its program: `setup` before it, commands beside it, and a new start after it.

use std::collections::VecDeque;
use std::net::Ipv4Addr;

use firedrill::HostIx;
use firedrill::orchestrator::{Ending, Fragment, NodeReport, Task};
use firedrill::say::without_numbers;
use firedrill::scenario::stack::Section;
use firedrill_world::{Duration, Effects, Instant, Now};

use super::{Host, PROBE_EVERY, PROBE_READY_EVERY, Seen};
use crate::kernel::{Captured, End, Outlet};
use crate::stack::assertion;
use crate::stack::commands::{Command, Printed, title};
use crate::stack::config::{Place, Probe, Restart};
use crate::stack::visit::Purpose;

/// Tells clients that faults are over.
const DRILL_OVER: &str = "/run/drill-over";
/// Tells checks when faults struck.
const DRILL_FAULTS: &str = "/run/drill-faults";
/// How long a restart in the set-up waits for a program whose `stop_grace` is unlimited.
const SETUP_STOP_GRACE: Duration = Duration::from_secs(30);
pub(in crate::stack) const RESTART_AFTER: Duration = Duration::from_secs(1);
/// The delays of Docker's restart manager. A program that has run for long enough begins with the first one again.
const BACKOFF_FIRST: Duration = Duration::from_millis(100);
const BACKOFF_MAX: Duration = Duration::from_secs(60);
const BACKOFF_RESETS_AFTER: Duration = Duration::from_secs(10);
const PROBE_TIMEOUT: Duration = Duration::from_secs(10);
/// The orchestrator watches the first set-up, and the time for recovery limits a later one.
const SETUP_TIMEOUT: Duration = Duration::from_secs(86_400);

/// What the orchestrator tells a node.
#[derive(Debug)]
pub(crate) enum Instruction {
    /// Runs `setup` if the disk is new.
    Prepare,
    /// Then starts the program: of a driver, a process for each client.
    Start {
        clients: usize,
        keeps_probing: bool,
    },
    /// Whether a service that it depends on is still booting.
    SetEarly(bool),
    /// Its optional probe has not succeeded in the set-up, and so says nothing about recovery.
    DropProbe,
    BeginDrill,
    EndFaults,
    /// Another host has failed over to this address.
    Moved(HostIx, Ipv4Addr),
    /// These replicas stay down, so load balancers no longer choose them.
    Lost(Vec<HostIx>),
    /// Sets the least pause before a failed probe or program is tried again.
    BackOff(Duration),
    /// Moves the restart that the program is waiting for.
    RestartIn(Duration),
    /// A long silence begins or ends.
    Silence(bool),
    /// For a client that does not end by itself.
    StopProgram,
    /// Stops the program during the set-up, until the next `Start`.
    StopForRestart,
    /// The text of `/run/drill-faults`.
    PublishFaults(String),
    Run(Command),
    /// Sends these bytes to a port.
    Repeat(u16, std::sync::Arc<[u8]>),
    /// Starts the command of a look.
    Invite(Vec<String>),
    /// By the name of a role, and the number of the question.
    AskRole(String, u64),
    Request {
        client: usize,
        id: u64,
        line: String,
    },
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Life {
    #[default]
    Unstarted,
    Running,
    RestartsAt(Instant),
    Ended,
}

#[derive(Default)]
pub(super) struct Supervisor {
    /// The unfinished assertions that were reported last.
    fragments: Vec<Fragment>,
    pub(super) life: Life,
    pub(super) instructions: Vec<Instruction>,
    /// What runs before the program, one after the other: `setup`, and the steps that found the node down.
    pub(super) prelude: VecDeque<Command>,
    pub(super) may_prepare: bool,
    pub(super) may_start: bool,
    /// Whether a command for `ready` is run again after its success. That costs as much as many a server does.
    pub(super) keeps_probing: bool,
    /// What the last such command said, while the one after the drill has yet to end.
    was_ready: bool,
    pub(super) is_stopping_program: bool,
    /// See [`Instruction::StopForRestart`].
    pub(super) is_stopping_for_restart: bool,
    /// Of a program that is restarted, and how it last ended.
    pub(super) printed: Printed,
    pub(super) last_end: String,
    /// How often in a row it has ended like that.
    identical_ends: u32,
    /// Whether the node has sent a packet to another host.
    pub(super) has_used_network: bool,
    pub(super) kills_at: Option<Instant>,
    clients: usize,
    failed_probes: u32,
    started_at: Option<Instant>,
    /// Whether faults are over. The interval of a health check must not use up the time for recovery.
    is_recovering: bool,
    /// See [`Instruction::BackOff`].
    pub(super) backoff: Duration,
    pub(super) is_in_silence: bool,
    /// The last delay under `restart_backoff`.
    restart_delay: Duration,
    /// The restarts that count against `restart_limit`.
    restarts: u32,
    /// Whether SIGKILL has ended the program since the host booted.
    was_killed: bool,
    /// See [`Instruction::SetEarly`].
    is_early: bool,
    /// Whether the program has failed while it was early, and waits for another start.
    pub(super) is_held: bool,
}

/// A program that ends in the same way after each restart.
pub(in crate::stack) struct CrashLoop<'a> {
    pub(in crate::stack) exits: u32,
    /// How it ended last, with its last words.
    pub(in crate::stack) how: &'a str,
    pub(in crate::stack) has_used_network: bool,
}

impl Host {
    /// `None` unless the program is waiting for its restart.
    pub(in crate::stack) fn crash_loop(&self) -> Option<CrashLoop<'_>> {
        let Supervisor { life, last_end, identical_ends, has_used_network, .. } = &self.supervisor;
        let crash_loop =
            CrashLoop { exits: *identical_ends, how: last_end, has_used_network: *has_used_network };
        // With a back-off, all attempts until the deadline cost little.
        (matches!(life, Life::RestartsAt(_)) && !self.config.restart_backoff).then_some(crash_loop)
    }

    pub(crate) fn instruct(&mut self, instruction: Instruction) {
        self.supervisor.instructions.push(instruction);
    }

    pub(in crate::stack) const fn was_killed(&self) -> bool {
        self.supervisor.was_killed
    }

    pub(in crate::stack) fn is_running(&self) -> bool {
        self.supervisor.life == Life::Running
    }

    /// Whether it runs a server, rather than a program that ends by itself.
    pub(in crate::stack) fn may_restart_in_setup(&self) -> bool {
        self.is_running() && !self.config.ends
    }

    pub(in crate::stack) const fn is_stopping_for_restart(&self) -> bool {
        self.supervisor.is_stopping_for_restart
    }

    pub(in crate::stack) const fn is_disposable(&self) -> bool {
        self.config.disposable
    }

    pub(in crate::stack) const fn has_ready_command(&self) -> bool {
        matches!(self.config.ready, Some(Probe::Run(_)))
    }

    /// The fact `ready`, which changes only with the result of a probe.
    pub(crate) fn was_last_ready(&self) -> bool {
        self.is_ready() || self.supervisor.was_ready && self.is_running()
    }

    pub(in crate::stack) fn is_checking(&self, place: usize) -> bool {
        self.commands.is_running(Task::Check(place, false))
    }

    pub(in crate::stack) fn listens_only_on_loopback(&self) -> bool {
        self.kernel.net.listens_only_on_loopback()
    }

    pub(in crate::stack) fn has_step(&self) -> bool {
        self.commands.all().any(|command| command.step.is_some()) || self.is_changing_mode()
    }

    /// The command of `setup` or of a step that has yet to end.
    pub(in crate::stack) fn unfinished(&self) -> Option<String> {
        let mut all = self.commands.all().chain(&self.supervisor.prelude);
        all.find(|command| matches!(command.task, Task::Setup | Task::Step { .. }))
            .map(|command| title(&command.text))
    }

    pub(in crate::stack) fn is_client(&self) -> bool {
        self.section() == Some(Section::Client)
    }

    fn section(&self) -> Option<Section> {
        self.config.member.as_ref().map(|member| member.section)
    }

    pub(super) fn plan_setup(&mut self) {
        let setup = self.config.setup.as_ref().filter(|_| !self.kernel.fs.is_set_up);
        self.supervisor.prelude.extend(setup.map(|text| Command::new(Task::Setup, text, SETUP_TIMEOUT)));
    }

    pub(super) fn add_command(&mut self, command: Command) {
        let place = Place::of(&self.launch.hosts, &self.config);
        let text = place.fill(&command.text);
        let substitutions = place.substitutions(&command.text);
        self.commands.add(Command { text, substitutions, ..command }, self.kernel.clock.now());
    }

    pub(super) fn follow(&mut self, instruction: Instruction, now: Now, effects: &mut Effects<Self>) {
        match instruction {
            Instruction::Prepare => self.supervisor.may_prepare = true,
            Instruction::Start { clients, keeps_probing } => {
                let it = &mut self.supervisor;
                (it.may_prepare, it.may_start, it.clients, it.keeps_probing) =
                    (true, true, clients, keeps_probing);
            }
            Instruction::Moved(host, to) => {
                self.addresses[host.0].set_ip(to.into());
                self.launch.hosts.move_host(host, to);
                self.kernel.net.hosts.move_host(host, to);
                self.kernel.install_names();
            }
            Instruction::Lost(hosts) => self.kernel.net.hosts.stop_balancing(&hosts),
            Instruction::SetEarly(is_early) => {
                self.supervisor.is_early = is_early;
                self.supervisor.is_held &= is_early;
            }
            Instruction::DropProbe => self.drop_probe(),
            Instruction::BeginDrill => self.kernel.draw_turns(),
            Instruction::BackOff(pause) => self.supervisor.backoff = pause,
            Instruction::RestartIn(delay) => {
                if let Life::RestartsAt(at) = &mut self.supervisor.life {
                    *at = now.instant.after(delay.max(self.supervisor.backoff));
                }
            }
            Instruction::Silence(is_silent) => self.supervisor.is_in_silence = is_silent,
            Instruction::EndFaults => {
                self.supervisor.is_recovering = true;
                if let Life::RestartsAt(at) = &mut self.supervisor.life
                    && self.config.restart_backoff
                {
                    *at = now.instant.after(RESTART_AFTER).min(*at);
                }
                self.kernel.fs.install_file(DRILL_OVER.as_ref(), "");
                self.built_in().iter().for_each(|io| io.mailbox().is_drill_over = true);
                // A probe that hangs by now must not count by its last success.
                if self.is_running() && self.has_ready_command() {
                    self.supervisor.was_ready = self.is_ready;
                    self.probe_by_command(Duration::ZERO);
                }
            }
            // A built-in client ends by itself, once its request has timed out.
            Instruction::StopProgram if self.agent.is_some() => {}
            Instruction::StopProgram if self.is_running() => {
                self.supervisor.is_stopping_program = true;
                self.kernel.stop();
            }
            Instruction::StopProgram => self.supervisor.life = Life::Ended,
            Instruction::StopForRestart => {
                let grace = self.config.stop_grace().unwrap_or(SETUP_STOP_GRACE);
                self.supervisor.kills_at = Some(now.instant.after(grace));
                self.supervisor.may_start = false;
                self.supervisor.is_stopping_for_restart = true;
                self.kernel.stop();
            }
            Instruction::PublishFaults(text) => _ = self.kernel.fs.install_file(DRILL_FAULTS.as_ref(), &text),
            Instruction::Run(command) => {
                if let Task::Check(place, true) = command.task {
                    self.commands.cancel(Task::Check(place, false), &mut self.kernel);
                }
                self.add_command(command);
            }
            Instruction::Repeat(port, request) => self.repeat(now, port, &request),
            Instruction::Invite(args) => self.start_guest(&args),
            Instruction::AskRole(name, number) => {
                match self.config.member.as_ref().and_then(|member| member.roles.get(&name)).cloned() {
                    Some(Probe::Run(text)) => {
                        self.add_command(Command::new(Task::Role(number), &text, PROBE_TIMEOUT))
                    }
                    Some(Probe::Request(exchange))
                        if self.visit(now, Purpose::Role(number), &exchange).is_ok() => {}
                    Some(Probe::Request(_) | Probe::Port(_) | Probe::Listener) | None => {
                        self.report(NodeReport::Ended(Task::Role(number), Ending::default()), effects)
                    }
                }
            }
            Instruction::Request { client, id, line } => {
                self.commands.start_driver(client, &self.launch, &mut self.kernel);
                self.commands.request(client, id, &line, &mut self.kernel);
            }
        }
    }

    pub(super) fn kill_if_overdue(&mut self, now: Instant, effects: &mut Effects<Self>) {
        if self.supervisor.kills_at.take_if(|at| *at <= now).is_some() && self.is_running() {
            self.kernel.end_node(End::Signal(libc::SIGKILL));
            if !self.supervisor.is_stopping_for_restart {
                self.report(NodeReport::Unstopped, effects);
            }
        }
    }

    /// Starts what is due. Returns whether there was anything.
    #[inline]
    pub(super) fn supervise(&mut self, now: Instant) -> bool {
        let has_started = !self.is_running() && self.start_next(now);
        self.follow_read_only();
        let is_due = self.commands.next_wake().is_some_and(|due| due <= now);
        if is_due {
            self.commands.pass_time(&self.launch, &mut self.kernel);
        }
        has_started || is_due
    }

    fn start_next(&mut self, now: Instant) -> bool {
        match self.supervisor.life {
            Life::Unstarted => {
                let is_busy = self
                    .commands
                    .all()
                    .any(|command| matches!(command.task, Task::Setup | Task::Step { .. }));
                if is_busy || !self.supervisor.may_prepare {
                    return false;
                }
                if let Some(command) = self.supervisor.prelude.pop_front() {
                    self.kernel.resolve_shared_mounts();
                    self.add_command(command);
                    return true;
                }
                if !self.supervisor.may_start || self.supervisor.is_held {
                    return false;
                }
            }
            Life::RestartsAt(at) if at <= now => {}
            Life::RestartsAt(_) | Life::Running | Life::Ended => return false,
        }
        self.start_program();
        true
    }

    pub(super) fn start_program(&mut self) {
        (self.supervisor.life, self.supervisor.failed_probes) = (Life::Running, 0);
        if self.section() == Some(Section::Driver) {
            (0..self.supervisor.clients)
                .for_each(|client| self.commands.start_driver(client, &self.launch, &mut self.kernel));
        } else if self.agent.is_some() {
            self.start_agent();
        } else {
            self.kernel.start_program(&self.launch);
        }
        self.supervisor.was_ready = false;
        self.is_ready = self.config.ready.is_none();
        self.is_hung = false;
        self.read_only.is_entered = false;
        self.read_only.failures = 0;
        self.supervisor.started_at = Some(self.kernel.clock.now());
        self.probe_by_command(self.health_pause().unwrap_or(PROBE_EVERY));
    }

    /// The pause before the next run of a health check that has not succeeded.
    fn health_pause(&self) -> Option<Duration> {
        let health = self.config.health.as_ref().filter(|_| !self.supervisor.is_recovering)?;
        Some(health.pause(self.kernel.clock.now().since(self.supervisor.started_at?)))
    }

    /// If `ready` is a command, the node is not ready until that has succeeded once more.
    fn probe_by_command(&mut self, delay: Duration) {
        if let Some(Probe::Run(text)) = &self.config.ready {
            let health = self.config.health.as_ref();
            let timeout = health.map_or(PROBE_TIMEOUT, |health| health.timeout);
            let args = health.map(|health| health.args.clone());
            let may_be_missing = health.is_some_and(|health| health.is_optional);
            let command = Command { delay, args, may_be_missing, ..Command::new(Task::Ready, text, timeout) };
            self.commands.cancel(Task::Ready, &mut self.kernel);
            self.add_command(command);
            self.is_ready = false;
        }
    }

    fn next_restart_delay(&mut self, now: Instant) -> Duration {
        let supervisor = &mut self.supervisor;

        // The back-off must not use up the time for recovery.
        if !self.config.restart_backoff || supervisor.is_recovering {
            return RESTART_AFTER.max(supervisor.backoff);
        }

        if supervisor.started_at.is_some_and(|started| now.since(started) >= BACKOFF_RESETS_AFTER) {
            supervisor.restart_delay = Duration::ZERO;
        }
        supervisor.restart_delay = (supervisor.restart_delay * 2).clamp(BACKOFF_FIRST, BACKOFF_MAX);
        supervisor.restart_delay
    }

    /// Counts a failure that no fault explains. Returns whether `restart_limit` allows no further restart.
    pub(super) fn exceeds_restart_limit(&mut self) -> bool {
        // Programs start much faster here than under Docker, and would use up their attempts while a database boots.
        if self.supervisor.is_early {
            return false;
        }

        self.supervisor.restarts += 1;
        self.config.restart_limit.is_some_and(|limit| self.supervisor.restarts > limit)
    }

    /// The program has ended. Returns whether it is started again.
    pub(super) fn restarts(&mut self, end: &End, is_final: bool, now: Instant) -> bool {
        let restarts = match (self.config.restart, end) {
            _ if is_final || self.is_asked_to_stop || self.supervisor.is_stopping_program => false,
            (Restart::No, _) | (_, End::Unsupported(_)) => false,
            (restart, End::Exit(0)) => restart != Restart::OnFailure && !self.config.ends,
            (_, End::Exit(_) | End::Signal(_) | End::Crash(_)) => true,
        };

        // Under Docker this is a race, and a user who loses it runs `up` again.
        self.supervisor.is_held = !restarts && self.supervisor.is_early && matches!(end, End::Exit(1..));

        self.supervisor.life = match (restarts, self.supervisor.life) {
            _ if self.supervisor.is_held => Life::Unstarted,
            (false, _) => Life::Ended,
            (true, Life::Unstarted) => Life::Unstarted,
            (true, _) => Life::RestartsAt(now.after(self.next_restart_delay(now))),
        };
        self.commands.cancel(Task::Ready, &mut self.kernel);

        // Times and process ids differ from one attempt to the next.
        let supervisor = &mut self.supervisor;
        let how = std::mem::take(&mut supervisor.printed).ending(&end.to_string(), end.code(), now).how;
        // A fault sends that signal, and may do so in one start after the other.
        let is_killed = *end == End::Signal(libc::SIGKILL);
        let is_identical = !is_killed && without_numbers(&how) == without_numbers(&supervisor.last_end);
        supervisor.was_killed |= is_killed;
        supervisor.identical_ends = if is_identical { supervisor.identical_ends + 1 } else { 1 };
        supervisor.last_end = how;

        restarts || supervisor.is_held
    }

    /// The node may be down when the run ends, so the orchestrator keeps track of what it has not finished.
    pub(super) fn report_unfinished_assertions(&mut self, effects: &Effects<Self>) {
        let Some(records) = self.kernel.fs.records.unfinished_if_changed() else { return };
        let fragments: Vec<_> =
            records.map(|record| assertion::fragment(&String::from_utf8_lossy(&record.bytes))).collect();

        if fragments != self.supervisor.fragments {
            self.supervisor.fragments.clone_from(&fragments);
            self.report(NodeReport::Unfinished(fragments), effects);
        }
    }

    pub(super) fn hear(&mut self, captured: Captured, now: Instant, effects: &mut Effects<Self>) {
        match captured {
            Captured::Line(outlet @ (Outlet::Stdout(job) | Outlet::Stderr(job)), line) => {
                if outlet == Outlet::Stdout(job)
                    && let Some(id) = self.commands.answered_request(job, &line)
                {
                    return self.report(NodeReport::Reply(id, line), effects);
                }
                let line = self.commands.hear(job, line, outlet == Outlet::Stdout(job), now);
                line.into_iter().for_each(|line| effects.event(Seen::Line(line)));
            }
            Captured::Line(Outlet::Assertions | Outlet::Story, line) => match assertion::parse(&line) {
                Ok(all) => all
                    .into_iter()
                    .for_each(|assertion| self.report(NodeReport::Assertion(assertion), effects)),
                Err(why) => self.report(NodeReport::Malformed(why), effects),
            },
            Captured::Started => self.report(NodeReport::Started, effects),
            Captured::Worked(program) => self.report(NodeReport::Worked(program), effects),
            Captured::Hidden(path) => self.report(NodeReport::Hidden(path), effects),
            Captured::Delay(delay) => self.report(NodeReport::Delay(delay), effects),
            Captured::BlindSpot(spot) => self.report(NodeReport::BlindSpot(spot), effects),
            Captured::Crash(crash) => self.report_crash(crash, effects),
            Captured::InterruptedAssertion(start) => {
                self.report(NodeReport::Interrupted(assertion::fragment(&start)), effects);
            }
            Captured::End(job, end) => {
                if let Some(guest) = self.guest.as_mut().filter(|guest| guest.job == job) {
                    guest.end.get_or_insert_with(|| end.clone());
                }
                let Some((mut ended, step)) = self.commands.end(job, &end, now) else { return };
                step.into_iter().for_each(|step| effects.feel(step));
                if let NodeReport::Ended(Task::Ready, ending) = &ended {
                    return self.note_probe(ending);
                }
                if let NodeReport::Ended(Task::ReadOnly(enters), ending) = &ended {
                    return self.note_mode_change(*enters, ending, effects);
                }
                if let (NodeReport::Ended(Task::BuiltIn(id), ending), Some(agent)) = (&ended, &mut self.agent)
                {
                    return agent.end_command(*id, ending.clone());
                }
                if let NodeReport::Ended(Task::Setup, ending) = &ended {
                    self.note_setup(ending);
                }
                if let NodeReport::Ended(_, ending) = &mut ended {
                    ending.strike = self.kernel.strike_of(job, Some(job)).filter(|_| !ending.is_success());
                }
                self.report(ended, effects);
            }
        }
    }

    fn note_setup(&mut self, ending: &Ending) {
        if ending.is_success() {
            self.kernel.fs.is_set_up = true;
            self.kernel.flush_disk();
        } else if ending.is_killed {
            self.plan_setup();
        } else {
            self.supervisor.life = Life::Ended;
        }
    }

    fn note_probe(&mut self, ending: &Ending) {
        self.supervisor.was_ready = false;
        self.supervisor.failed_probes += u32::from(!ending.is_success());
        if !ending.is_success() {
            let backoff = (PROBE_EVERY * self.supervisor.failed_probes).min(PROBE_READY_EVERY * 2);
            self.probe_by_command(self.health_pause().unwrap_or(backoff).max(self.supervisor.backoff));
        } else if self.supervisor.keeps_probing {
            self.probe_by_command(
                self.config.health.as_ref().map_or(PROBE_READY_EVERY, |health| health.interval),
            );
        }
        (self.is_ready, self.probed) =
            (ending.is_success(), format!("it {}{}", ending.how, ending.substitutions));
    }
}
