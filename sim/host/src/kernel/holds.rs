//! Reports the steps of a request to the [`Interleaving`] of a race, and holds the connection or the thread that it names.

use firedrill::scenario::{Operation, file_kind};

use super::{Kernel, Wait};
use crate::abi::Tid;
use crate::fs::Ino;
use crate::interleaving::{Interleaving, Lane, Step};
use crate::net::packet::{Body, Packet};
use crate::protocols::{Access, Protocol, table_of};

#[derive(Default)]
pub(crate) struct Holds {
    /// `None` until the first race of a run.
    pub(crate) interleaving: Option<Interleaving>,
    /// The packets that the held connection has sent during the hold, oldest first.
    packets: Vec<Packet>,
    thread: Option<Tid>,
}

/// What a thread does with a file.
#[derive(Debug, Clone, Copy)]
pub(crate) enum FileUse {
    Read,
    Lock,
    Change(Operation),
}

impl FileUse {
    const fn verb_and_access(self) -> (&'static str, Access) {
        match self {
            Self::Read => ("read", Access::Read),
            Self::Lock => ("lock", Access::Control),
            Self::Change(Operation::Sync) => ("sync", Access::Change),
            Self::Change(Operation::Create) => ("create", Access::Change),
            Self::Change(Operation::Rename) => ("rename to", Access::Change),
            Self::Change(Operation::Remove) => ("remove", Access::Change),
            Self::Change(Operation::Truncate) => ("truncate", Access::Change),
            Self::Change(_) => ("write", Access::Change),
        }
    }
}

fn lane_of(packet: &Packet) -> Option<Lane> {
    if let Body::Segment(segment) = &packet.body { Some(Lane::Connection(segment.stream)) } else { None }
}

impl Kernel {
    fn thread_lane(&self, tid: Tid) -> Lane {
        Lane::Thread { host: self.net.hosts.own_index(), tid }
    }

    /// The current thread has used a file.
    #[inline]
    pub(crate) fn trace_file_use(&self, file_use: FileUse, ino: Ino) {
        let Some(interleaving) = &self.holds.interleaving else { return };
        let host = self.net.hosts.own_index();

        // A probe or a check is no part of a request, and neither is the loading of code.
        let is_data = !matches!(file_use, FileUse::Read) || self.fs.is_written(ino);
        if !interleaving.follows(host) || self.process().job.is_some() || !is_data {
            return;
        }

        let (verb, access) = file_use.verb_and_access();
        let path = self.fs.shown_path(ino);
        let kind = file_kind(&path);
        let text = format!("{verb} {kind}");

        // The locks of two accounts differ only in an id, and their order matters.
        let file = if matches!(file_use, FileUse::Lock) { path } else { kind };
        let step = Step { lane: self.thread_lane(self.current.tid), access, subject: Some(file), text };
        interleaving.note_file_operation(host, step);
    }

    /// Comes before the requests that have arrived are handed to breakpoints.
    pub(super) fn trace_requests(&self) {
        let Some(interleaving) = &self.holds.interleaving else { return };
        let hosts = &self.net.hosts;

        for message in self.net.messages.iter().filter(|message| interleaving.follows(message.caller.0)) {
            let Some(request) = &message.request else { continue };
            let text = if request.protocol == Protocol::Bytes {
                format!("{}: a request to port {}", hosts.own_name(), message.port)
            } else {
                format!("{}: {}", hosts.own_name(), request.kind)
            };

            let lane = Lane::Connection(message.connection.0);
            let step = Step { lane, access: Access::of(request), subject: table_of(request), text };
            interleaving.note_exchange(hosts.own_index(), step);
        }
    }

    /// Takes the packets of a connection that is held out of those that are about to leave.
    pub(crate) fn withhold_packets(&mut self) {
        let Some(interleaving) = &self.holds.interleaving else { return };
        let host = self.net.hosts.own_index();

        for packet in self.net.outgoing.iter().filter(|packet| packet.bytes() > 0) {
            if let Some(lane) = lane_of(packet) {
                interleaving.note_data(host, lane, !self.net.listens_on(packet.from.port()));
            }
        }

        let is_held =
            |packet: &mut Packet| lane_of(packet).is_some_and(|lane| interleaving.holds(host, lane));
        self.holds.packets.extend(self.net.outgoing.extract_if(.., is_held));
    }

    /// The current thread is about to go on. Returns whether it is held instead.
    #[inline]
    pub(super) fn holds_thread(&mut self) -> bool {
        let Some(interleaving) = &self.holds.interleaving else { return false };
        let tid = self.current.tid;
        if !interleaving.holds(self.net.hosts.own_index(), self.thread_lane(tid)) {
            return false;
        }

        self.holds.thread = Some(tid);
        self.block(Wait::uninterruptible());
        true
    }

    /// Once the hold has ended, sends the withheld packets ahead of newer ones, and wakes the held thread.
    pub(super) fn end_holds(&mut self) {
        let Some(interleaving) = &self.holds.interleaving else { return };
        if interleaving.held_lane().is_some() {
            return;
        }

        self.net.outgoing.splice(..0, self.holds.packets.drain(..));
        if let Some(tid) = self.holds.thread.take() {
            self.make_ready(tid);
        }
    }
}
