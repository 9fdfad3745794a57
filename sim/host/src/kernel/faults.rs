//! What a drill does to a machine from within: to its processes, its disk and its connections.
//!
//! The kernel prints what each fault did, as Linux would to its log.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::Path;

use firedrill::record::{KernelNote, NoteKind};
use firedrill::scenario::Operation;
use firedrill::verdict::Cause;
use firedrill_world::{DiskHealth, Duration, FaultId};
use rustix::io::Errno;

use super::process::Death;
use super::strikes::FailedCall;
use super::sync::Eviction;
use super::{End, FileUse, Kernel, Wait};
use crate::abi::{PAGE, Pid, SigInfo, Tid};
use crate::fs::{Ino, Promises};
use crate::kernel::Line;
use crate::net::arrivals::Arrivals;
use crate::net::packet::{Body, Packet, Segment};

/// A thread starves for so many milliseconds, doubled up to so many times. Most starve briefly, so that many get their turn.
const STARVES: (u64, u64) = (16, 7);
/// After so many system calls of kinds that have had their turn, all kinds get another.
const ROUND_CALLS: u32 = 200;
/// The share of messages that `reset_mid_message` cuts on new connections. If it cut all, none would get past its handshake.
const CUT_MESSAGES_PPM: u32 = 250_000;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Victim {
    All,
    /// One process of this name.
    Named(String),
    /// One that its parent has forked, and that runs the same program.
    Worker,
}

/// A fault that happens once.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Blow {
    Crash(Victim),
    /// Of a file with this in its path.
    CorruptFile(String),
    /// The same, and by how many bytes.
    TruncateFile(String, Option<u64>),
    Reset {
        port: Option<u16>,
        tells_peer: bool,
    },
}

/// A fault that lasts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ailment {
    Full,
    Lies,
    Stalls,
    FailsSyncs,
    Errors { reads: bool, writes: bool },
    Starves,
    Delays { port: Option<u16>, by: Duration },
    Pieces,
    ResetsMidMessage { port: Option<u16> },
    NoNames,
}

#[derive(Default)]
pub(crate) struct Faults {
    standing: BTreeMap<FaultId, Ailment>,
    /// Those that have had an effect in this boot.
    felt: Vec<FaultId>,
    starved: Option<Tid>,
    /// The kinds of system call after which a thread has starved in this round, and how many calls have passed since. A race may
    /// hide behind a rare call.
    starved_after: BTreeSet<u64>,
    calls_passed: u32,
    /// The own end of the connection that is delayed, and the peer's.
    delayed: Option<(SocketAddr, SocketAddr)>,
    /// The connections that were open when `reset_mid_message` began, whose next message it cuts.
    to_cut: BTreeSet<(SocketAddr, SocketAddr)>,
    pub(super) arrivals: Arrivals,
    pub(super) evictions: Vec<Eviction>,
}

impl Faults {
    pub(super) fn find(&self, wanted: impl Fn(Ailment) -> bool) -> Option<(FaultId, Ailment)> {
        self.standing.iter().map(|(id, ailment)| (*id, *ailment)).rfind(|(_, ailment)| wanted(*ailment))
    }

    pub(super) fn stands(&self, id: FaultId) -> bool {
        self.standing.contains_key(&id)
    }

    pub(super) fn of(&self, ailment: Ailment) -> Option<FaultId> {
        self.find(|standing| standing == ailment).map(|(id, _)| id)
    }
}

impl Kernel {
    pub(crate) fn log(&mut self, text: &str) {
        self.note(NoteKind::Fault, text.to_owned());
    }

    pub(crate) fn note(&mut self, kind: NoteKind, text: String) {
        self.outbox.lines.push(Line::Note(KernelNote { kind, text }));
    }

    /// A fault has an effect. The story hears of the first one.
    pub(super) fn feel(&mut self, id: FaultId, told: impl FnOnce(&Self) -> String) {
        self.feel_as(id, NoteKind::Fault, told);
    }

    pub(super) fn feel_as(&mut self, id: FaultId, kind: NoteKind, told: impl FnOnce(&Self) -> String) {
        if self.record_effect(id) {
            self.note(kind, told(self));
        }
    }

    /// Returns whether this is the first effect of the fault.
    pub(super) fn record_effect(&mut self, id: FaultId) -> bool {
        let is_first = !self.faults.felt.contains(&id);
        if is_first {
            self.faults.felt.push(id);
            self.outbox.felt.push(id);
        }
        is_first
    }

    pub(crate) fn begin_ailment(&mut self, id: FaultId, ailment: Ailment, is_booting: bool) {
        self.faults.standing.insert(id, ailment);
        if let Ailment::ResetsMidMessage { port } = ailment {
            self.faults.to_cut.extend(self.net.connections(port));
        }
        if ailment == Ailment::NoNames {
            self.install_names();
            self.log("the names of the other hosts do not resolve");
            if is_booting {
                self.strikes.started_without_names = Some(self.clock.now());
            }
        }
    }

    /// The timeline gets each error, since the requests that they answer differ.
    pub(crate) fn report_error_replies(&mut self) {
        for sent in std::mem::take(&mut self.net.error_replies.sent) {
            self.record_effect(sent.fault);
            self.note(NoteKind::Fault, sent.text);
        }
    }

    pub(crate) fn end_ailment(&mut self, id: FaultId) {
        self.net.error_replies.active.remove(&id);
        match self.faults.standing.remove(&id) {
            Some(Ailment::NoNames) => self.install_names(),
            Some(Ailment::ResetsMidMessage { .. }) => self.faults.to_cut.clear(),
            Some(Ailment::Delays { .. }) => {
                self.faults.delayed = None;
                self.faults.arrivals.hurry(self.clock.now());
            }
            Some(Ailment::Starves) => {
                let is_held = |tid: &Tid| self.threads.get(tid).is_some_and(|thread| thread.is_starving);
                self.faults.starved.take().filter(is_held).into_iter().for_each(|tid| self.make_ready(tid));
            }
            _ => {}
        }
    }

    /// The verb `disk` has changed the disk. How long a sync takes is up to the simulator.
    pub(crate) fn set_disk_health(&mut self, health: DiskHealth, id: Option<FaultId>) {
        self.faults
            .standing
            .retain(|_, ailment| !matches!(ailment, Ailment::Full | Ailment::Lies | Ailment::Stalls));
        let ailment = match health {
            DiskHealth::Answers(_) => None,
            DiskHealth::Full(_) => Some(Ailment::Full),
            DiskHealth::Unsynced(_) => Some(Ailment::Lies),
            DiskHealth::Dead => Some(Ailment::Stalls),
        };
        self.faults.standing.extend(id.zip(ailment));
        self.fs.hold_back(matches!(ailment, Some(Ailment::Lies | Ailment::Stalls)));
    }

    pub(crate) fn strike(&mut self, id: FaultId, blow: &Blow) {
        let told = match blow {
            Blow::Crash(victim) => self.crash(victim),
            Blow::CorruptFile(part) => self.damage(part, |k, ino| {
                format!("a bit flips in byte {} of {}", k.fs.flip_bit(ino, &mut k.rng), k.fs.shown_path(ino))
            }),
            Blow::TruncateFile(part, bytes) => self.damage(part, |k, ino| {
                let length = k.fs.length(ino);
                let left = length.saturating_sub(bytes.unwrap_or_else(|| k.rng.between(1, length)));
                k.fs.cut_off(ino, left);
                format!("{} is truncated from {length} bytes to {left}", k.fs.shown_path(ino))
            }),
            Blow::Reset { port, tells_peer } => self.reset_connections(*port, *tells_peer),
        };
        match (told, blow) {
            (Some(told), Blow::Crash(_)) => self.feel_as(id, NoteKind::Killed, |_| told),
            (Some(told), _) => self.feel(id, |_| told),
            (None, Blow::Crash(Victim::Named(name))) => {
                let living = self.processes.values().filter(|process| !process.is_zombie());
                let names: BTreeSet<_> =
                    living.map(|process| String::from_utf8_lossy(&process.name).into_owned()).collect();
                self.log(&format!(
                    "no process is called {name}; there are: {}",
                    Vec::from_iter(names).join(", ")
                ));
            }
            (None, Blow::Crash(Victim::Worker)) => {
                self.log("no process is a fork of its parent, so none is a worker")
            }
            (None, Blow::CorruptFile(part) | Blow::TruncateFile(part, _)) if !part.is_empty() => {
                let except = if self.fs.sharing_host.is_some() { ", except on shared volumes" } else { "" };
                self.log(&format!("no file that programs have written has {part} in its path{except}"));
            }
            (None, _) => {}
        }
    }

    /// Sends `SIGSTOP` to the processes of the program, and leaves commands running. Returns whether there were any.
    pub(crate) fn hang(&mut self, id: FaultId) -> bool {
        let living =
            self.processes.iter().filter(|(_, process)| !process.is_zombie() && process.job.is_none());
        let pids: Vec<Pid> = living.map(|(pid, _)| *pid).collect();

        for pid in &pids {
            self.signal_process(*pid, SigInfo::of_process(libc::SIGSTOP, libc::SI_USER, 0, 0, 0));
            self.feel(id, |_| "every process of the program gets SIGSTOP".to_owned());
        }
        !pids.is_empty()
    }

    fn crash(&mut self, victim: &Victim) -> Option<String> {
        let program = |pid: &Pid| Some(self.processes.get(pid)?.executable.as_ref()?.1.ino());
        let is_meant = |pid: &Pid| match (victim, &self.processes[pid]) {
            (_, process) if process.is_zombie() => false,
            (Victim::All, _) => true,
            (_, process) if process.job.is_some() => false,
            (Victim::Named(name), process) => {
                let name = name.rsplit('/').next().unwrap_or_default().as_bytes();
                process.name == name || program(pid).is_some_and(|ino| self.fs[ino].name == name)
            }
            // Nobody starts a subshell again.
            (Victim::Worker, process) => {
                program(pid) == program(&process.parent)
                    && !program(pid).is_some_and(|ino| self.fs[ino].name.ends_with(b"sh"))
            }
        };
        let meant: Vec<Pid> = self.processes.keys().copied().filter(is_meant).collect();
        let pid = *meant.get(self.rng.between(0, meant.len().saturating_sub(1) as u64) as usize)?;
        self.init.is_killed_by_fault |=
            self.init.end.is_none() && (*victim == Victim::All || pid == self.init.main);
        if *victim == Victim::All {
            self.end_node(End::Signal(libc::SIGKILL));
            return Some("every process gets SIGKILL".to_owned());
        }
        self.note_strike(pid, Cause::KilledProcess, None);
        self.kill(pid, Death::Signal(libc::SIGKILL, None));
        Some(format!("{}[{pid}] gets SIGKILL", String::from_utf8_lossy(&self.processes[&pid].name)))
    }

    fn damage(&mut self, part: &str, change: impl FnOnce(&mut Self, Ino) -> String) -> Option<String> {
        self.write_back_all_views();
        let ino = self.fs.draw_file(part, &mut self.rng)?;
        self.evict_views(ino);
        self.fs.damaged.push(ino);
        self.fs.is_damage_seen |= self.fs[ino].is_mapped;
        Some(change(self, ino))
    }

    fn reset_connections(&mut self, port: Option<u16>, tells_peer: bool) -> Option<String> {
        // A client of the drill would wait for ever.
        let is_meant =
            |(_, peer): &(SocketAddr, SocketAddr)| tells_peer || self.net.hosts.is_known(peer.ip());
        let connections: Vec<_> = self.net.resettable_connections(port).filter(is_meant).collect();
        connections.iter().for_each(|ends| self.net.break_off(*ends, tells_peer));
        let (count, unknown) =
            (connections.len(), if tells_peer { "" } else { ", and the other end is not told" });
        (count > 0).then(|| format!("resets {}{unknown}", firedrill::say::counted(count, "connection")))
    }

    /// Writes `/etc/hosts`, and keeps the lines that programs have added since the boot. Resolvers that keep it in memory look at its time.
    pub(crate) fn install_names(&mut self) {
        let path = Path::new("/etc/hosts");
        let mut added = String::new();
        if let Some(installed) = self.strikes.installed_names.take() {
            let present = self.fs.read_text(path).unwrap_or_default();
            let is_added = |line: &&str| !installed.lines().any(|ours| ours == *line);
            added.extend(present.lines().filter(is_added).flat_map(|line| [line, "\n"]));
        }

        self.net.resolves_names = self.faults.of(Ailment::NoNames).is_none();
        let mut text = self.net.hosts.names(self.net.resolves_names);
        if let Some(hostname) = self.container.as_ref().and_then(|container| container.hostname.as_ref()) {
            text.insert_str(0, &format!("{} {hostname}\n", self.net.hosts.own_address()));
        }

        // The first line with a name counts, and a program may have given a host another address.
        let ino = self.fs.install_file(path, &(added + &text));
        self.fs[ino].mtime = self.fs.now;
        self.strikes.names = ino;
        self.strikes.installed_names = Some(text);
    }

    fn note_failed_access(&mut self, fault: FaultId, ino: Ino) {
        let call = FailedCall { fault, operation: Operation::Write, ino };
        self.note_strike(self.current.pid, Cause::DiskError, Some(call));
    }

    fn refuse_access(&mut self, id: FaultId, (what, ino): (&str, Ino), error: Errno) -> Errno {
        self.note_failed_access(id, ino);
        let (kind, why) =
            if error == Errno::NOSPC { (NoteKind::Storage, "ENOSPC") } else { (NoteKind::Fault, "EIO") };
        self.feel_as(id, kind, |k| format!("{what} {} fails with {why}", k.fs.shown_path(ino)));
        error
    }

    /// Before a file is read. The files of the real machine lie on another disk.
    pub(crate) fn check_read(&mut self, ino: Ino) -> Result<(), Errno> {
        self.note_read(ino);
        self.trace_file_use(FileUse::Read, ino);
        match self.faults.find(|ailment| matches!(ailment, Ailment::Errors { reads: true, .. })) {
            Some((id, _)) if self.fs.is_written(ino) => {
                Err(self.refuse_access(id, ("reading", ino), Errno::IO))
            }
            _ => Ok(()),
        }
    }

    /// Before a file or a directory changes.
    pub(crate) fn check_write(&mut self, ino: Ino) -> Result<(), Errno> {
        match self.faults.find(|ailment| matches!(ailment, Ailment::Errors { writes: true, .. })) {
            Some((id, _)) if !self.fs[ino].is_volatile => {
                Err(self.refuse_access(id, ("writing to", ino), Errno::IO))
            }
            _ => Ok(()),
        }
    }

    /// How many of `wanted` bytes fit at an offset. A full disk has only the blocks that the file has already. Only ext4 promises
    /// that a file can grow within its last one.
    pub(crate) fn room_on_disk(&mut self, ino: Ino, at: u64, wanted: u64) -> Result<u64, Errno> {
        let Some(id) = self.faults.of(Ailment::Full).filter(|_| !self.fs[ino].is_volatile) else {
            return Ok(wanted);
        };
        match self.fs.allocated_from(ino, at) {
            0 => Err(self.refuse_access(id, ("writing to", ino), Errno::NOSPC)),
            room if room < wanted => {
                self.note_failed_access(id, ino);
                self.feel(id, |k| format!("only {room} of {wanted} bytes fit into {}", k.fs.shown_path(ino)));
                Ok(room)
            }
            _ if at + wanted > self.fs.length(ino) && self.promises == Promises::Posix => {
                Err(self.refuse_access(id, ("writing to", ino), Errno::NOSPC))
            }
            _ => Ok(wanted),
        }
    }

    /// Before a directory is made in another. An empty file needs no block.
    pub(crate) fn check_room_for_directory(&mut self, parent: Ino) -> Result<(), Errno> {
        self.room_on_disk(parent, 0, PAGE).map(drop)
    }

    pub(crate) fn free_bytes(&mut self) -> u64 {
        if self.faults.of(Ailment::Full).is_some() { 0 } else { self.fs.free_bytes() }
    }

    /// Whether the sync of a file fails that the disk has just answered.
    pub(super) fn fails_sync(&self) -> Option<FaultId> {
        let fails = |ailment| matches!(ailment, Ailment::FailsSyncs | Ailment::Errors { writes: true, .. });
        self.faults.find(fails).map(|(id, _)| id)
    }

    /// The current thread is about to return from a system call. Returns whether it gets no processor for a while.
    pub(super) fn starves(&mut self) -> bool {
        let Some(id) = self.faults.of(Ailment::Starves) else { return false };
        let is_taken = self
            .faults
            .starved
            .and_then(|tid| self.threads.get(&tid))
            .is_some_and(|thread| thread.is_starving);
        let Some(call) = self.thread_mut().last_call.take().filter(|_| !is_taken) else { return false };
        if self.rng.chance_ppm(500_000) || !self.faults.starved_after.insert(call) {
            self.faults.calls_passed += 1;
            if self.faults.calls_passed == ROUND_CALLS {
                (self.faults.starved_after, self.faults.calls_passed) = (BTreeSet::new(), 0);
            }
            return false;
        }
        self.faults.calls_passed = 0;
        let doublings = (0..3).map(|_| self.rng.between(0, STARVES.1)).min().unwrap_or(0);
        let (tid, millis) = (self.current.tid, STARVES.0 << doublings);
        let name = String::from_utf8_lossy(&self.thread().name).into_owned();
        self.outbox.felt.push(id);
        self.log(&format!(
            "{name}[{tid}] gets no processor for {millis} ms after {}",
            crate::syscall::name(call)
        ));
        self.strikes.postpone(self.current.pid, Duration::from_millis(millis));
        self.block(Wait {
            until: Some(self.clock.now().after(Duration::from_millis(millis))),
            ..Wait::uninterruptible()
        });
        (self.faults.starved, self.thread_mut().is_starving) = (Some(tid), true);
        true
    }

    /// A packet arrives. What it wakes runs with the next [`Kernel::run`].
    pub(crate) fn deliver(&mut self, packet: &Packet) {
        if self.faults.standing.is_empty() && self.faults.arrivals.is_empty() {
            return self.net.deliver(packet);
        }
        if self.cut_message(packet) {
            return;
        }

        let until = self.clock.now().after(self.delay_of(packet).unwrap_or_default());
        match self.faults.of(Ailment::Pieces) {
            Some(id) if self.faults.arrivals.keep_in_pieces(packet, until, &mut self.rng) => {
                self.feel(id, |_| "data of connections arrives in pieces".to_owned());
            }
            _ => self.faults.arrivals.keep(packet.clone(), until),
        }
    }

    /// Delivers the start of a segment and resets its connection, if a fault wants that. Returns whether it did.
    fn cut_message(&mut self, packet: &Packet) -> bool {
        let is_meant = |port: u16| [packet.to.port(), packet.from.port()].contains(&port);
        let cuts =
            |ailment| matches!(ailment, Ailment::ResetsMidMessage { port } if port.is_none_or(is_meant));
        let Some((id, _)) = self.faults.find(cuts) else { return false };
        let Body::Segment(whole) = &packet.body else { return false };

        let ends = (packet.to, packet.from);
        let length = whole.data.len();
        if length < 2 || !self.net.is_next_segment(ends, whole) {
            return false;
        }
        if !self.faults.to_cut.remove(&ends) && !self.rng.chance_ppm(CUT_MESSAGES_PPM) {
            return false;
        }

        let count = self.rng.between(1, length as u64 - 1) as usize;
        let start = Segment { data: whole.data[..count].into(), ends: false, ..whole.clone() };
        self.net.deliver(&Packet { body: Body::Segment(start), ..*packet });
        // The data itself resets a connection that its program has closed.
        if self.net.connections(None).any(|open| open == ends) {
            self.net.break_off(ends, true);
        }

        self.outbox.felt.push(id);
        self.log(&format!("resets the connection from {} after {count} of {length} bytes", packet.from));
        true
    }

    fn delay_of(&mut self, packet: &Packet) -> Option<Duration> {
        let (id, Ailment::Delays { port, by }) =
            self.faults.find(|ailment| matches!(ailment, Ailment::Delays { .. }))?
        else {
            return None;
        };
        let Body::Segment(_) = packet.body else { return None };
        if !self.net.connections(port).any(|ends| Some(ends) == self.faults.delayed) {
            // A client of the drill has a connection for one request.
            let (peers, clients): (Vec<_>, Vec<_>) =
                self.net.connections(port).partition(|(_, peer)| self.net.hosts.is_known(peer.ip()));
            let all = if peers.is_empty() { clients } else { peers };
            self.faults.delayed =
                all.get(self.rng.between(0, all.len().saturating_sub(1) as u64) as usize).copied();
        }
        (self.faults.delayed == Some((packet.to, packet.from))).then(|| {
            self.feel(id, |_| format!("what {} sends to port {} is delayed", packet.from, packet.to.port()));
            by
        })
    }
}
