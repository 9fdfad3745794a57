//! Processes as a debugger would show them: what each thread waits for, and where.

use firedrill::inspect::{Process, Thread};
use firedrill::record::{Event, EventKind, NoteKind};
use firedrill_world::{HostIx, Instant, micros};

use super::core::Core;
use super::recording::{Recording, record};
use super::stacks::{self, Binaries};
use crate::abi::{Pid, Tid};
use crate::kernel::process::{Death, State};
use crate::kernel::{Channel, End, Kernel};
use crate::net::{Address, SocketId};

/// The signals after which Linux writes a core.
const DUMPING: [(i32, &str); 8] = [
    (libc::SIGQUIT, "SIGQUIT"),
    (libc::SIGILL, "SIGILL"),
    (libc::SIGTRAP, "SIGTRAP"),
    (libc::SIGABRT, "SIGABRT"),
    (libc::SIGBUS, "SIGBUS"),
    (libc::SIGFPE, "SIGFPE"),
    (libc::SIGSEGV, "SIGSEGV"),
    (libc::SIGSYS, "SIGSYS"),
];
/// Of the things that one `poll` waits for.
const OBJECTS_MAX: usize = 3;
const STUCK_US: u64 = 5_000_000;
const COMMAND_CHARS_MAX: usize = 200;

pub(crate) fn command_line(kernel: &mut Kernel, pid: Pid) -> String {
    let args = kernel.read_generated(&format!("/proc/{pid}/cmdline")).unwrap_or_default();
    let args = String::from_utf8_lossy(&args).replace('\0', " ");
    let line = args.split_whitespace().collect::<Vec<_>>().join(" ");
    let line = if line.is_empty() {
        String::from_utf8_lossy(&kernel.processes[&pid].name).into_owned()
    } else {
        line
    };
    firedrill::say::shortened(&line, COMMAND_CHARS_MAX)
}

/// The processes of a node that have not ended, the main one first.
pub(crate) fn living(kernel: &Kernel) -> Vec<Pid> {
    let mut pids: Vec<Pid> =
        kernel.processes.iter().filter(|(_, process)| !process.is_zombie()).map(|(pid, _)| *pid).collect();
    pids.sort_by_key(|pid| *pid != kernel.main_process());
    pids
}

fn process(kernel: &mut Kernel, pid: Pid, threads: Vec<Thread>) -> Process {
    let node = kernel.net.hosts.own_name().to_owned();
    Process { node, pid, command: command_line(kernel, pid), crashed_us: None, threads }
}

fn thread(
    kernel: &mut Kernel,
    binaries: &mut Binaries,
    tid: Tid,
    state: String,
    waited_us: Option<u64>,
) -> Thread {
    let name = String::from_utf8_lossy(&kernel.threads[&tid].name).into_owned();
    let needs_another = match &kernel.threads[&tid].state {
        State::Waiting { tickets, until: None, .. } => match tickets[..] {
            [(Channel::Socket(id), _)] => server(kernel, id).is_some(),
            [(Channel::Locks(_), _)] => true,
            _ => kernel.sync_of(tid).is_some(),
        },
        State::Waiting { .. } | State::Running | State::Ready | State::Stopped => false,
    };
    let is_stuck = needs_another && waited_us >= Some(STUCK_US);
    Thread { tid, name, state, waited_us, is_stuck, stack: stacks::of(kernel, binaries, tid) }
}

/// The living processes of a machine, whose clock shows `now`.
pub(crate) fn running(kernel: &mut Kernel, now: Instant) -> Vec<Process> {
    let mut binaries = record(|recording| std::mem::take(&mut recording.binaries)).unwrap_or_default();

    let mut all = Vec::new();
    for pid in living(kernel) {
        let tids = kernel.processes[&pid].threads.clone();
        let told = |tid| {
            let (state, waited_us) = wait(kernel, tid, now);
            thread(kernel, &mut binaries, tid, state, waited_us)
        };
        let threads = tids.into_iter().map(told).collect();
        all.push(process(kernel, pid, threads));
    }

    record(|recording| recording.binaries = binaries);
    all
}

/// What a thread waits for, and for how long it has.
fn wait(kernel: &Kernel, tid: Tid, now: Instant) -> (String, Option<u64>) {
    let thread = &kernel.threads[&tid];
    let (State::Waiting { tickets, until, .. }, Some(call)) = (&thread.state, &thread.call) else {
        let state = if matches!(thread.state, State::Stopped) { "is stopped" } else { "runs" };
        return (state.to_owned(), None);
    };
    let object = |(channel, _): &(Channel, u64)| match channel {
        Channel::Socket(id) => Some(socket(kernel, *id)),
        Channel::Locks(ino) => {
            let holder = kernel.processes[&thread.pid].blocked_by.map(|(host, pid)| {
                if host == kernel.net.hosts.own_index() {
                    format!(" that process {pid} holds")
                } else {
                    format!(" that process {pid} of {} holds", kernel.net.hosts.name(host))
                }
            });
            Some(format!("a lock on {}{}", kernel.fs.shown_path(*ino), holder.unwrap_or_default()))
        }
        Channel::Futex(_) => Some("a mutex or a condition".to_owned()),
        Channel::Children(_) => Some("a child".to_owned()),
        Channel::Ipc(_) => Some("a semaphore or a message queue".to_owned()),
        Channel::Object(_) => {
            call.held.as_ref().map(|(_, file)| file.object.name()).filter(|name| name.starts_with("pipe"))
        }
        Channel::Never | Channel::Timer(_) | Channel::Signals(_) | Channel::Exit(_) | Channel::WallClock => {
            None
        }
    };
    let disk = kernel.sync_of(tid).map(|path| format!("the disk to sync {path}"));
    let objects: Vec<String> =
        disk.into_iter().chain(tickets.iter().filter_map(object)).take(OBJECTS_MAX).collect();
    let objects = if objects.is_empty() { String::new() } else { format!(" for {}", objects.join(" or ")) };
    let timeout = if until.is_some() { ", with a timeout" } else { "" };
    let name = crate::syscall::name(call.request.number);
    (format!("waits in {name}{objects}{timeout}"), Some(micros(now.since(call.began))))
}

/// The other end of a connection that this node has made.
fn server(kernel: &Kernel, id: SocketId) -> Option<String> {
    let net = &kernel.net;
    let (Address::Inet(peer), Address::Inet(own)) = (net.peer_address(id, true)?, net.local_address(id))
    else {
        return None;
    };
    (!net.listens_on(own.port())).then(|| format!("{}:{}", net.hosts.name_at(peer.ip()), peer.port()))
}

fn socket(kernel: &Kernel, id: SocketId) -> String {
    let net = &kernel.net;
    server(kernel, id).unwrap_or_else(|| match (net.peer_address(id, true), net.local_address(id)) {
        (Some(Address::Inet(peer)), _) => format!("its client on {}", net.hosts.name_at(peer.ip())),
        (None, Address::Inet(own)) => format!("port {}", own.port()),
        _ => "a local socket".to_owned(),
    })
}

/// A process is about to be killed, or to lose power. A request or a sync that it waits for is work that it leaves half done.
pub(crate) fn note_interruption(kernel: &Kernel, pid: Pid) {
    record(|recording| {
        let process =
            kernel.processes.get(&pid).filter(|process| process.job.is_none() && process.killed.is_none());
        let awaited = process.into_iter().flat_map(|process| &process.threads).filter_map(|tid| {
            let State::Waiting { tickets, .. } = &kernel.threads[tid].state else { return None };
            match tickets[..] {
                [(Channel::Socket(id), _)] => Some(format!("an answer from {}", server(kernel, id)?)),
                _ => Some(format!("the sync of {}", kernel.sync_of(*tid)?)),
            }
        });
        let (now, node) = (recording.now(), kernel.net.hosts.own_name());
        recording.interrupted.extend(awaited.map(|what| (now, node.to_owned(), what)));
        recording.interrupted.dedup();
    });
}

pub(crate) fn interrupted(recording: &Recording) -> Vec<Event> {
    let told = |(at, node, what): &(_, String, String)| Event {
        at_us: recording.micros(*at),
        node: Some(node.clone()),
        kind: EventKind::Kernel(NoteKind::Fault),
        text: format!("kernel: it was waiting for {what}"),
    };
    recording.interrupted.iter().map(told).collect()
}

/// The current process is about to end. If it crashes or the program fails, its stack and its core are kept.
pub(crate) fn examine_the_dying(kernel: &mut Kernel, death: &Death) {
    let Some((killer, dumps)) = record(|recording| (recording.killer, recording.dumps)) else { return };
    let pid = kernel.current.pid;
    let tid = if kernel.process().threads.contains(&killer) { killer } else { kernel.current.tid };
    let (signal, how) = match death {
        Death::Signal(signal, Some(why)) => (*signal, Some(End::Crash(why.clone()).to_string())),
        Death::Signal(signal, None) => (
            *signal,
            DUMPING
                .iter()
                .find(|(number, _)| number == signal)
                .map(|(_, name)| format!("is ended by {name}")),
        ),
        Death::Exit(_) => (0, None),
    };
    let has_failed = matches!(death, Death::Exit(code) if *code != 0) && pid == kernel.main_process();
    if (how.is_some() || has_failed) && dumps == Some(HostIx(kernel.net.hosts.own_index())) {
        let core = Core::of(kernel, pid, (tid, signal));
        record(|recording| recording.core = Some(core));
    }
    if let Some(how) = how {
        let mut binaries = record(|recording| std::mem::take(&mut recording.binaries)).unwrap_or_default();
        let threads = vec![thread(kernel, &mut binaries, tid, how, None)];
        let crash = process(kernel, pid, threads);
        record(|recording| {
            recording.binaries = binaries;
            recording.crashes.push((recording.now(), crash));
        });
    }
}

pub(crate) fn crashes(recording: &Recording) -> Vec<Process> {
    let timed =
        |(at, crash): &(_, Process)| Process { crashed_us: Some(recording.micros(*at)), ..crash.clone() };
    recording.crashes.iter().map(timed).collect()
}
