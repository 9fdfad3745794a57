//! The command of `firedrill look` on its node. Pipes carry its bytes as they are.

use std::rc::Rc;

use super::{Host, Instruction};
use crate::file::OpenFile;
use crate::file::pipe::{Pipe, PipeEnd};
use crate::kernel::process::State;
use crate::kernel::{End, JobId};

pub(crate) struct Guest {
    pub(super) job: JobId,
    pub(crate) end: Option<End>,
    /// Its standard input, output and error.
    pipes: [Rc<Pipe>; 3],
    /// Our ends of those. That of the input closes with ours.
    ends: [Option<Rc<OpenFile>>; 3],
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Awaits {
    OnlyInput,
    InputOrMore,
}

impl Guest {
    pub(crate) fn has_output(&self) -> bool {
        self.pipes[1..].iter().any(|pipe| pipe.length() > 0)
    }
}

impl Host {
    /// Runs a command line, also where the program has ended.
    pub(crate) fn invite(&mut self, args: Vec<String>) {
        if self.departs_by.take().is_some() {
            self.kernel.stay_up();
        }
        self.instruct(Instruction::Invite(args));
    }

    pub(super) fn start_guest(&mut self, args: &[String]) {
        let kernel = &mut self.kernel;
        let pipes = [(); 3].map(|()| Pipe::new(kernel));
        let mut open =
            |flags: [i32; 3]| [0, 1, 2].map(|fd| PipeEnd::open(kernel, &pipes[fd], flags[fd], None));
        let ends = open([libc::O_WRONLY, libc::O_RDONLY, libc::O_RDONLY]).map(Some);
        let standard = open([libc::O_RDONLY, libc::O_WRONLY, libc::O_WRONLY]);
        let job = kernel.add_job();
        let failure = kernel.exec_job(args, &self.launch, standard).err();
        let end = failure.map(|error| End::Unsupported(format!("cannot start {}: {error}", args[0])));
        self.guest = Some(Guest { job, end, pipes, ends });
    }

    pub(crate) const fn guest(&self) -> Option<&Guest> {
        self.guest.as_ref()
    }

    /// Whether a thread waits for the standard input of the command.
    pub(crate) fn guest_awaits(&self) -> Option<Awaits> {
        let input = self
            .guest
            .as_ref()
            .filter(|guest| guest.ends[0].is_some() && guest.pipes[0].length() == 0)?
            .pipes[0]
            .channel();
        self.kernel.threads.values().find_map(|thread| {
            let State::Waiting { tickets, .. } = &thread.state else { return None };
            let awaits = if tickets.len() == 1 { Awaits::OnlyInput } else { Awaits::InputOrMore };
            tickets.iter().any(|(channel, _)| *channel == input).then_some(awaits)
        })
    }

    pub(crate) fn take_guest_output(&mut self) -> [Vec<u8>; 2] {
        let Some(guest) = &self.guest else { return Default::default() };
        [1, 2].map(|fd| {
            let bytes = guest.pipes[fd].peek(usize::MAX).unwrap_or_default();
            guest.pipes[fd].consume(&mut self.kernel, bytes.len());
            bytes
        })
    }

    /// No bytes are the end of the input.
    pub(crate) fn feed_guest(&mut self, bytes: &[u8]) {
        let Some(guest) = &mut self.guest else { return };
        guest.ends[0].take_if(|_| bytes.is_empty());
        guest.ends[0].iter().for_each(|input| self.kernel.feed(input, bytes));
    }
}
