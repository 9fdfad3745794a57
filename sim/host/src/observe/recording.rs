//! What kernels note of a run that is looked into. In any other run, each place that could note something reads one flag.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::net::SocketAddr;

use firedrill::inspect::{Look, Process, Repair};
use firedrill_world::HostIx;

use super::connections::Endpoints;
use super::core::Core;
use super::messages::{self, Mentions};
use super::stacks::Binaries;
use crate::abi::Tid;
use crate::fs::{Ino, Lost, Protection};
use crate::net::packet::{Hosts, Packet};

thread_local! {
    static IS_ON: Cell<bool> = const { Cell::new(false) };
    static RECORDING: RefCell<Recording> = RefCell::default();
}

/// A time of the drill, by its place in [`Recording::times_us`]. A node knows only its own clocks, which steps can change.
/// The second number orders what happens at one time.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Stamp(usize, u64);

#[derive(Default)]
pub(crate) struct Recording {
    /// Whether system calls and packets are kept.
    pub(crate) exports: bool,
    /// Whose crashes leave a core.
    pub(crate) dumps: Option<HostIx>,
    /// Whether nodes boot without their programs.
    pub(crate) holds_programs: bool,
    pub(crate) hosts: Option<Hosts>,
    pub(crate) times_us: Vec<u64>,
    stamps: Cell<u64>,
    /// These two since the last tick.
    pub(crate) calls: Vec<(usize, String)>,
    pub(crate) packets: Vec<Packet>,
    pub(super) mentions: Mentions,
    pub(crate) endpoints: Endpoints,
    repair: Option<Repair>,
    /// Each with its host, and the moment if that is a failed sync.
    pub(crate) losses: Vec<(usize, Lost, Option<Stamp>)>,
    pub(crate) syncs: Vec<Sync>,
    /// What the node that runs has just sent: from which port, and to whom.
    pub(crate) sent: Vec<(Stamp, u16, SocketAddr)>,
    /// What hosts sent from a port that they listen on.
    pub(crate) answers: Vec<(usize, Stamp, u16)>,
    /// What hosts have sent as clients, and to which host.
    pub(crate) requests: Vec<(usize, Stamp, usize)>,
    /// When machines went down.
    pub(crate) ends: Vec<(usize, Stamp)>,
    /// The thread that last got a fatal signal, or sent one.
    pub(crate) killer: Tid,
    pub(super) crashes: Vec<(Stamp, Process)>,
    /// What programs were waiting for when they were killed, with their nodes.
    pub(super) interrupted: Vec<(Stamp, String, String)>,
    /// Of the last process that crashed or failed.
    pub(crate) core: Option<Core>,
    pub(crate) probes: BTreeSet<String>,
    pub(super) binaries: Binaries,
}

pub(crate) struct Sync {
    pub(crate) host: usize,
    /// The number that the disk answers with.
    pub(crate) number: u64,
    /// `None` for a sync of everything.
    pub(crate) ino: Option<Ino>,
    pub(crate) path: String,
    /// It covers the changes before this one.
    pub(crate) covers: u64,
    pub(crate) began: Stamp,
    pub(crate) ended: Option<(Stamp, Synced)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Synced {
    Done,
    Failed,
    /// The disk has reported it without doing it.
    Pretended,
}

impl Recording {
    pub(crate) fn new(exports: bool, dumps: Option<HostIx>, look: &Look) -> Self {
        Self {
            exports,
            dumps,
            mentions: Mentions::of(&look.ids),
            repair: look.repair.clone(),
            ..Self::default()
        }
    }

    /// What the disk of a node must not lose in this run.
    pub(crate) fn protection(&self, node: &str) -> Protection {
        let Some(Repair::KeepData { except }) = &self.repair else { return Protection::Nothing };
        Protection::AllExcept(
            except.iter().filter(|(own, _)| own == node).map(|(_, path)| path.clone()).collect(),
        )
    }

    pub(crate) fn now(&self) -> Stamp {
        Stamp(self.times_us.len(), self.stamps.replace(self.stamps.get() + 1))
    }

    pub(crate) fn micros(&self, Stamp(place, _): Stamp) -> u64 {
        self.times_us.get(place).or(self.times_us.last()).copied().unwrap_or_default()
    }

    /// When a host next went down, from a moment on.
    pub(crate) fn next_end(&self, host: usize, from: Stamp) -> Option<Stamp> {
        self.ends.iter().find(|(own, end)| *own == host && *end >= from).map(|(_, end)| *end)
    }
}

/// Notes something, if this run is looked into.
#[inline]
pub(crate) fn record<T>(note: impl FnOnce(&mut Recording) -> T) -> Option<T> {
    IS_ON.get().then(|| RECORDING.with_borrow_mut(note))
}

#[inline]
pub(crate) fn stamp() -> Stamp {
    record(|recording| recording.now()).unwrap_or_default()
}

#[inline]
pub(crate) fn capture(packet: &Packet) {
    record(|recording| {
        messages::note(recording, packet);
        recording.packets.extend(recording.exports.then(|| packet.clone()));
    });
}

/// Records for as long as it lives.
pub(crate) struct Recorder(());

impl Recorder {
    pub(crate) fn start(recording: Recording) -> Self {
        RECORDING.set(recording);
        IS_ON.set(true);
        Self(())
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        IS_ON.set(false);
        RECORDING.take();
    }
}
