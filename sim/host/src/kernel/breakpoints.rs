//! Reports the calls that steps can wait for, and holds the machine still where one does.

use std::collections::BTreeMap;

use firedrill::scenario::Operation;
use firedrill::system::{CallWatch, Watched};
use firedrill_world::{Duration, Instant};
use rustix::io::Errno;

use super::{FileUse, Kernel};
use crate::fs::Ino;
use crate::net::{Address, Control, SocketId};
use crate::syscall;

/// How many words of a stack are searched for the caller.
const STACK_WORDS: u64 = 48;
/// Runtimes read clocks all the time, so a run keeps only one such call in this time for each system call.
const READINGS_SAMPLED_EVERY: Duration = Duration::from_millis(100);

/// What the current call has done.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Effect {
    File(Operation, Ino),
    /// With the address of a datagram.
    Sent(SocketId, Option<std::net::SocketAddr>),
}

#[derive(Default)]
pub(crate) struct Breakpoints {
    pub(crate) watch: Option<CallWatch>,
    /// The last one counts, so a write with `O_DSYNC` is a sync.
    pub(crate) effect: Option<Effect>,
    /// No thread runs until the next input.
    pub(crate) is_hit: bool,
    watched: Watched,
    /// When repeated readings after each system call were last reported.
    sampled_at: BTreeMap<u64, Instant>,
}

/// How often a thread has read a clock since its last other system call.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Readings {
    follow: Option<u64>,
    pub(super) count: u64,
}

impl Breakpoints {
    /// Comes before each input.
    pub(super) fn renew(&mut self) {
        self.is_hit = false;
        self.watched = self.watch.as_ref().map(CallWatch::watched).unwrap_or_default();
    }

    /// Whether the readings of this thread have to enter the kernel, because a step may stop it between two.
    pub(super) fn traps(&self, readings: Readings) -> bool {
        let is_named = |name: &String| {
            readings.follow.is_some_and(|call| name.is_empty() || name == syscall::name(call))
        };
        self.watched.readings_after.iter().any(is_named)
    }
}

/// glibc, its two files before 2.34, and musl.
const C_LIBRARIES: [&str; 4] = ["libc.so", "libc-2.", "libpthread-2.", "ld-musl-"];

impl Kernel {
    pub(crate) fn did(&mut self, operation: Operation, ino: Ino) {
        self.note_success(operation, ino);
        self.trace_file_use(FileUse::Change(operation), ino);
        self.breakpoints.effect = Some(Effect::File(operation, ino));
    }

    /// After a call that had an effect.
    pub(super) fn report_call(&mut self, effect: Effect) -> Option<()> {
        let watch = self.breakpoints.watch.as_ref()?;
        let (operation, object) = match effect {
            Effect::File(operation, ino) if watch.wants(operation) && !self.fs[ino].is_volatile => {
                (operation, self.fs.shown_path(ino))
            }
            Effect::Sent(socket, to) if watch.wants(Operation::Answer) || watch.wants(Operation::Send) => {
                let inet = |address| if let Address::Inet(address) = address { Some(address) } else { None };
                let peer = to.or_else(|| inet(self.net.peer_address(socket, true)?));
                let peer = peer.filter(|peer| !self.net.hosts.is_own(peer.ip()))?;
                let own = inet(self.net.local_address(socket))?.port();
                match to.is_none() && (self.net.listens_on(own) || self.net.has_gateway(socket)) {
                    true => (Operation::Answer, own.to_string()),
                    false => (Operation::Send, peer.port().to_string()),
                }
            }
            Effect::File(..) | Effect::Sent(..) => return None,
        };
        let now = self.clock.now();
        self.breakpoints.is_hit |=
            watch.clone().report(now, operation, object, || self.call_site().unwrap_or_default());
        Some(())
    }

    /// A send of a stand-in. Steps can wait for it as for that of a program.
    pub(crate) fn send_without_process(&mut self, socket: SocketId, data: &[u8]) -> Result<usize, Errno> {
        let taken = self.net.send(socket, data, None, &Control::default())?;

        if let Some(watch) = self.breakpoints.watch.as_ref().filter(|watch| watch.wants(Operation::Answer))
            && let Address::Inet(own) = self.net.local_address(socket)
        {
            self.breakpoints.is_hit |=
                watch.report(self.clock.now(), Operation::Answer, own.port().to_string(), String::new);
        }
        self.report_messages();
        Ok(taken)
    }

    /// Reports the requests that have arrived and the replies that were written since the last time.
    pub(super) fn report_messages(&mut self) {
        self.trace_requests();

        let Some(watch) = self.breakpoints.watch.as_ref().filter(|_| self.breakpoints.watched.exchanges)
        else {
            return self.net.messages.clear();
        };

        let now = self.clock.now();
        for message in self.net.messages.drain(..) {
            if watch.report_exchange(
                now,
                message.operation,
                message.caller,
                message.port,
                message.kind.clone(),
            ) {
                self.breakpoints.is_hit = true;
                self.net.held_message = Some(message);
            }
        }
    }

    /// The current thread is about to make this system call, which may read a clock.
    pub(super) fn report_readings(&mut self, number: u64) {
        let reads_clock = [libc::SYS_clock_gettime, libc::SYS_gettimeofday].contains(&number.cast_signed());
        let thread = self.thread_mut();
        let before = thread.readings;
        thread.readings = if reads_clock {
            Readings { count: before.count + 1, ..before }
        } else {
            Readings { follow: Some(number), count: 0 }
        };

        let Some(follows) = before.follow.filter(|_| before.count + u64::from(reads_clock) >= 2) else {
            return;
        };
        let now = self.clock.now();
        let is_reported =
            if self.breakpoints.traps(before) { reads_clock } else { self.takes_sample(follows, now) };

        if is_reported && let Some(watch) = &self.breakpoints.watch {
            self.breakpoints.is_hit |=
                watch.report(now, Operation::Clock, syscall::name(follows).to_owned(), String::new);
        }
    }

    fn takes_sample(&mut self, follows: u64, now: Instant) -> bool {
        let Breakpoints { watched, sampled_at, .. } = &mut self.breakpoints;
        let is_due = watched.samples_readings
            && sampled_at.get(&follows).is_none_or(|at| now.since(*at) >= READINGS_SAMPLED_EVERY);
        if is_due {
            sampled_at.insert(follows, now);
        }
        is_due
    }

    /// The first return address on the stack outside the C library, as file and offset. Few binaries have frame pointers, so this is
    /// a guess; it only has to be the same for the same caller.
    fn call_site(&mut self) -> Option<String> {
        let stack = self.thread().context.stack();
        for at in (0..STACK_WORDS).map(|word| stack + word * 8) {
            let address: u64 = self.read(at).ok()?;
            let region =
                self.memory.borrow().regions(self.current.space, address..address.saturating_add(1)).pop();
            let Some(file) =
                region.filter(|region| region.prot & libc::PROT_EXEC != 0).and_then(|code| code.file)
            else {
                continue;
            };
            let name = String::from_utf8_lossy(&self.fs[file.pin.ino()].name);
            if !C_LIBRARIES.iter().any(|library| name.starts_with(library)) {
                return Some(format!("{name}+{:#x}", file.offset));
            }
        }
        None
    }
}
