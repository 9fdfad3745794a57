//! The shell commands of one node, and the processes of a driver.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use firedrill::orchestrator::{Ending, NodeReport, Task};
use firedrill_world::{Duration, FaultId, HostIx, Instant};

use super::assertion::quoted;
use super::last_words::LastWords;
use crate::file::OpenFile;
use crate::kernel::{End, JobId, Kernel, Launch};

/// How long a command may take, unless its step says otherwise.
pub(super) const TIMEOUT: Duration = Duration::from_secs(60);
/// By this code a shell says that there is no such program.
pub(super) const NOT_FOUND: i32 = 127;
pub(super) const ADD_TO_PATH: &str = "; if it is installed, add its directory to `path`";

#[derive(Debug)]
pub(crate) struct Command {
    pub(super) task: Task,
    pub(super) text: String,
    /// The command line, unless a shell reads the text.
    pub(super) args: Option<Vec<String>>,
    /// What was replaced in the text, for the message of a failure.
    pub(super) substitutions: String,
    /// Whether the drill goes on if its program cannot be started. It then never ends.
    pub(super) may_be_missing: bool,
    pub(super) delay: Duration,
    pub(super) timeout: Duration,
    /// The step that has an effect if it succeeds, or fails the drill.
    pub(super) step: Option<FaultId>,
    /// Whether it waits until the host's earlier procedures have ended.
    pub(super) is_procedure: bool,
}

impl Command {
    pub(super) fn new(task: Task, text: &str, timeout: Duration) -> Self {
        Self {
            task,
            text: text.to_owned(),
            args: None,
            may_be_missing: false,
            substitutions: String::new(),
            delay: Duration::ZERO,
            timeout,
            step: None,
            is_procedure: false,
        }
    }
}

/// The first line of a command.
pub(super) fn title(text: &str) -> String {
    text.trim().split_once('\n').map_or_else(|| text.trim().to_owned(), |(first, _)| format!("{first} …"))
}

/// What a job or a program has printed.
#[derive(Default)]
pub(super) struct Printed {
    last_words: LastWords,
    last_line: Option<String>,
}

impl Printed {
    pub(super) fn note(&mut self, line: &str, now: Instant) {
        self.last_words.note(HostIx(0), now, line);
        if !line.trim().is_empty() {
            self.last_line = Some(line.trim().to_owned());
        }
    }

    pub(super) fn ending(self, how: &str, code: Option<i32>, now: Instant) -> Ending {
        let cause = self.last_words.cause(HostIx(0), now, Duration::MAX).or(self.last_line);
        let cause = cause.map_or_else(String::new, |cause| format!(": {}", quoted(&cause)));
        let hint = if code == Some(NOT_FOUND) { ADD_TO_PATH } else { "" };
        Ending { how: format!("{how}{cause}{hint}"), code, ..Ending::default() }
    }
}

struct Running {
    command: Command,
    /// `None` once it has been killed for taking too long.
    deadline: Option<Instant>,
    printed: Printed,
    output: String,
}

/// The process of one client. It has one request at a time.
struct Driver {
    client: usize,
    input: Rc<OpenFile>,
    request: Option<u64>,
    printed: Printed,
}

#[derive(Default)]
pub(crate) struct Commands {
    waiting: Vec<(Instant, Command)>,
    running: BTreeMap<JobId, Running>,
    /// The procedures behind the one that waits or runs.
    queued: VecDeque<Command>,
    drivers: BTreeMap<JobId, Driver>,
}

fn command_line(text: &str, kernel: &mut Kernel) -> Vec<String> {
    const SHELL: &str = "/bin/sh";
    let lacks_shell = kernel.container.is_some() && kernel.fs.find(SHELL.as_ref()).is_none();
    if lacks_shell
        && !text.trim().contains(|char| "|&;<>()$`*\n".contains(char))
        && let Some(words) = shlex::split(text).filter(|words| !words.is_empty())
    {
        return words;
    }

    // A line that fails in the middle of a check must not pass.
    [SHELL, "-ec", text].map(str::to_owned).into()
}

fn start(
    args: &[String],
    is_fed: bool,
    launch: &Launch,
    kernel: &mut Kernel,
) -> Option<(JobId, Rc<OpenFile>)> {
    let started = kernel.start_job(args, launch, is_fed);
    let to_do = if kernel.container.is_some() {
        "Its image lacks that program. Without a shell, a command has to be one program with its arguments; run others on a client."
    } else {
        "Check that it runs outside of a drill."
    };
    started.inspect_err(|error| kernel.give_up(&format!("cannot start {}: {error}", args[0]), to_do)).ok()
}

impl Commands {
    pub(super) fn add(&mut self, command: Command, now: Instant) {
        if command.is_procedure && self.all().any(|earlier| earlier.is_procedure) {
            self.queued.push_back(command);
        } else {
            self.waiting.push((now.after(command.delay), command));
        }
    }

    /// Those that wait or run.
    pub(super) fn all(&self) -> impl Iterator<Item = &Command> {
        self.waiting
            .iter()
            .map(|(_, command)| command)
            .chain(self.running.values().map(|running| &running.command))
            .chain(&self.queued)
    }

    pub(super) fn is_running(&self, task: Task) -> bool {
        self.running.values().any(|running| running.command.task == task)
    }

    /// Ends those of a task without a report.
    pub(super) fn cancel(&mut self, task: Task, kernel: &mut Kernel) {
        self.waiting.retain(|(_, command)| command.task != task);
        self.running
            .extract_if(.., |_, running| running.command.task == task)
            .for_each(|(job, _)| kernel.kill_job(job));
    }

    #[inline]
    pub(super) fn next_wake(&self) -> Option<Instant> {
        if self.waiting.is_empty() && self.running.is_empty() {
            return None;
        }
        let deadlines = self.running.values().filter_map(|running| running.deadline);
        self.waiting.iter().map(|(due, _)| *due).chain(deadlines).min()
    }

    /// Starts what is due, and kills what is overdue.
    pub(super) fn pass_time(&mut self, launch: &Launch, kernel: &mut Kernel) {
        let now = kernel.clock.now();
        for (_, command) in self.waiting.extract_if(.., |(due, _)| *due <= now) {
            let args = command.args.clone().unwrap_or_else(|| command_line(&command.text, kernel));
            let started = if command.may_be_missing {
                kernel.start_job(&args, launch, false).ok()
            } else {
                start(&args, false, launch, kernel)
            };
            let Some((job, _)) = started else { continue };
            let deadline = Some(now.after(command.timeout));
            self.running.insert(
                job,
                Running { command, deadline, printed: Printed::default(), output: String::new() },
            );
        }
        for (job, running) in &mut self.running {
            if running.deadline.take_if(|deadline| *deadline <= now).is_some() {
                kernel.kill_job(*job);
            }
        }
    }

    /// Gives a client a new process, unless it has one that is free.
    pub(super) fn start_driver(&mut self, client: usize, launch: &Launch, kernel: &mut Kernel) {
        // Its client has given up waiting.
        let stuck =
            self.drivers.extract_if(.., |_, driver| driver.client == client && driver.request.is_some());
        stuck.for_each(|(job, _)| kernel.kill_job(job));
        if self.drivers.values().all(|driver| driver.client != client)
            && let Some((job, input)) = start(&launch.args, true, launch, kernel)
        {
            self.drivers.insert(job, Driver { client, input, request: None, printed: Printed::default() });
        }
    }

    pub(super) fn request(&mut self, client: usize, id: u64, line: &str, kernel: &mut Kernel) {
        if let Some(driver) = self.drivers.values_mut().find(|driver| driver.client == client) {
            driver.request = Some(id);
            kernel.feed(&driver.input, format!("{line}\n").as_bytes());
        }
    }

    /// The request that a line on the standard output of a job answers, if it is a driver's reply. Libraries print too.
    pub(super) fn answered_request(&mut self, job: JobId, line: &str) -> Option<u64> {
        self.drivers.get_mut(&job)?.request.take_if(|_| line.starts_with('{'))
    }

    /// A job has printed a line. Returns what the node says for it: probes stay out of the story.
    pub(super) fn hear(&mut self, job: JobId, line: String, is_stdout: bool, now: Instant) -> Option<String> {
        if let Some(driver) = self.drivers.get_mut(&job) {
            driver.printed.note(&line, now);
        } else if let Some(Running { command, printed, output, .. }) = self.running.get_mut(&job) {
            printed.note(&line, now);
            if is_stdout && matches!(command.task, Task::Role(_) | Task::BuiltIn(_)) {
                output.extend([&line, "\n"]);
            }
            return (!matches!(command.task, Task::Ready | Task::Role(_) | Task::BuiltIn(_))).then_some(line);
        }
        Some(line)
    }

    /// The first process of a job has ended. Returns also the step that has had its effect by that.
    pub(super) fn end(
        &mut self,
        job: JobId,
        end: &End,
        now: Instant,
    ) -> Option<(NodeReport, Option<FaultId>)> {
        let code = end.code();
        if let Some(Driver { request, printed, .. }) = self.drivers.remove(&job) {
            return Some((
                NodeReport::DriverEnded(request, printed.ending(&end.to_string(), code, now)),
                None,
            ));
        }
        let Running { command, deadline, printed, output } = self.running.remove(&job)?;
        if command.is_procedure {
            self.waiting.extend(self.queued.pop_front().map(|next| (now, next)));
        }

        let how = match deadline {
            Some(_) => end.to_string(),
            None => format!("does not end within {}", firedrill::say::time(command.timeout)),
        };
        let (is_late, is_killed) =
            (deadline.is_none(), deadline.is_some() && *end == End::Signal(libc::SIGKILL));
        let ending = Ending {
            is_late,
            is_killed,
            command: title(&command.text),
            substitutions: command.substitutions,
            output,
            ..printed.ending(&how, code, now)
        };
        Some((
            NodeReport::Ended(command.task, ending),
            command
                .step
                .filter(|_| code == Some(0) || !is_killed && command.task == Task::Step { may_fail: false }),
        ))
    }
}
