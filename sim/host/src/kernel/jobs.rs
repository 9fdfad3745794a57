//! Jobs: processes that the drill starts beside a node's program, such as a check or a driver. They do not keep the node up.

use std::collections::BTreeSet;
use std::rc::Rc;

use rustix::io::Errno;

use super::process::Death;
use super::{End, Kernel, Launch};
use crate::abi::{Fd, Pid};
use crate::file::OpenFile;
use crate::file::device::Console;
use crate::file::pipe::{Pipe, PipeEnd};

/// The id of a job's first process. All its descendants have it too.
pub(crate) type JobId = Pid;

/// Where a console's lines go.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Outlet {
    #[default]
    Story,
    Stdout(JobId),
    Stderr(JobId),
    Assertions,
}

/// What goes to the drill, and not straight into the story.
#[derive(Debug)]
pub(crate) enum Captured {
    Line(Outlet, String),
    /// The start of a record whose writer was killed or lost power.
    InterruptedAssertion(String),
    End(JobId, End),
    Crash(super::Crash),
    Started,
    Worked(String),
    BlindSpot(firedrill::orchestrator::BlindSpot),
    Hidden(std::path::PathBuf),
    Delay(firedrill::orchestrator::Delay),
}

impl Kernel {
    /// Starts a job with the environment of the program. Returns also a pipe, which is its standard input if it `is_fed`.
    pub(crate) fn start_job(
        &mut self,
        args: &[String],
        launch: &Launch,
        is_fed: bool,
    ) -> Result<(JobId, Rc<OpenFile>), Errno> {
        let job = self.add_job();
        let pipe = Pipe::new(self);
        let [input, stdin] =
            [libc::O_WRONLY, libc::O_RDONLY].map(|flags| PipeEnd::open(self, &pipe, flags, None));
        let null = self
            .resolve_path(Fd::CWD, b"/dev/null", true)
            .and_then(|null| self.open_place(null, libc::O_RDONLY));
        let stdin = null.ok().filter(|_| !is_fed).unwrap_or(stdin);
        let standard =
            [stdin, self.open_console(Outlet::Stdout(job)), self.open_console(Outlet::Stderr(job))];
        self.exec_job(args, launch, standard).map(|()| (job, input))
    }

    /// Makes the first process of a job the current one.
    pub(crate) fn add_job(&mut self) -> JobId {
        let job = self.add_first_process(false);
        self.process_mut().job = Some(job);
        job
    }

    /// Gives that process its program, and its standard input, output and error.
    pub(crate) fn exec_job(
        &mut self,
        args: &[String],
        launch: &Launch,
        standard: [Rc<OpenFile>; 3],
    ) -> Result<(), Errno> {
        let job = self.current.pid;
        standard.into_iter().enumerate().for_each(|(fd, file)| self.install_at(fd, file, 0));
        args.iter().for_each(|arg| self.fs.temporary.show_named_in(arg));
        self.exec_words(args, launch).inspect_err(|_| self.kill_job(job))
    }

    /// Writes at most a page to a job. It is lost if the job does not read.
    pub(crate) fn feed(&mut self, input: &OpenFile, bytes: &[u8]) {
        if input.as_kind::<PipeEnd>().is_some_and(|end| end.pipe.readers.open.get() > 0) {
            let _lost = input.object.write(self, input, bytes, None);
        }
    }

    pub(crate) fn kill_job(&mut self, job: JobId) {
        let members = self.processes.iter().filter(|(_, process)| process.job == Some(job));
        for pid in members.map(|(pid, _)| *pid).collect::<Vec<_>>() {
            self.kill(pid, Death::Signal(libc::SIGKILL, None));
        }
    }

    pub(crate) fn emit(&mut self, outlet: Outlet, line: &[u8]) {
        let line = String::from_utf8_lossy(line).into_owned();
        if outlet == Outlet::Story {
            self.print(line)
        } else {
            self.outbox.captured.push(Captured::Line(outlet, line))
        }
    }

    /// What the program has printed since its last line break.
    pub(crate) fn unfinished_lines(&self) -> Vec<String> {
        let mut lines = BTreeSet::new();
        for process in self.processes.values().filter(|process| process.job.is_none()) {
            let fds = process.fds.borrow();
            lines.extend(fds.iter().filter_map(|(_, fd)| fd.file.as_kind::<Console>()?.unfinished_line()));
        }
        lines.into_iter().collect()
    }

    /// Makes everything durable at once: no fault takes a set-up back.
    pub(crate) fn flush_disk(&mut self) {
        self.write_back_all_views();
        self.fs.end_sync(self.fs.begin_sync_of_everything());
    }
}
