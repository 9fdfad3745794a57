//! The state of one dialled connection in the kernel of its sender.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::task::Waker;

use bytes::Bytes;
use firedrill_core::limits::{FRAME_BYTES_MAX, FRAME_PREFIX_BYTES};
use firedrill_world::quirks::Quirks;
use firedrill_world::{FaultId, HostIx, Instant};
use tokio::sync::Notify;

/// Frames that the kernels of both sides hold for one connection before a write waits.
pub(super) const WINDOW_FRAMES: usize = 64;

/// A dialled connection of the run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PipeId(pub(super) u64);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    Open,
    /// The driver has closed it; what is due goes out first.
    Closing,
    /// The peer has reset it.
    Broken,
}

/// One dialled connection.
pub(super) struct Pipe {
    pub(super) from: HostIx,
    pub(super) to: HostIx,
    pub(super) phase: Phase,
    /// Frames by the time at which they arrive, then in the order in which they were scheduled.
    pub(super) due: BTreeMap<(Instant, u64), Bytes>,
    pub(super) scheduled: u64,
    /// Written bytes that are not a whole frame yet. The link model decides about whole frames.
    pub(super) partial: Vec<u8>,
    pub(super) quirks: Quirks,
    /// Frames that a hold keeps.
    pub(super) held: usize,
    /// Frames in a row that nothing has acknowledged, because a fault keeps them or their acknowledgements.
    pub(super) unanswered: usize,
    /// Since when; after [`WRITE_TIMEOUT`] the kernel gives the connection up, as in production.
    pub(super) unanswered_since: Option<Instant>,
    /// The fault that made it carry nothing.
    pub(super) black_hole: Option<FaultId>,
    /// The peer has closed its end, after which it reads nothing more.
    pub(super) ended: bool,
    /// The write that waits for room.
    pub(super) writer: Option<Waker>,
    /// The read that waits for the end.
    pub(super) reader: Option<Waker>,
    /// The kernel's task has something to do.
    pub(super) work: Arc<Notify>,
}

impl Pipe {
    pub(super) fn take_frame(&mut self) -> Option<Bytes> {
        let body_bytes = u32::from_be_bytes(*self.partial.first_chunk()?) as usize;
        // A stream that has lost its framing is passed on as it is, for the peer to reject.
        let length =
            if body_bytes > FRAME_BYTES_MAX { self.partial.len() } else { FRAME_PREFIX_BYTES + body_bytes };
        if self.partial.len() < length {
            return None;
        }

        let rest = self.partial.split_off(length);
        Some(std::mem::replace(&mut self.partial, rest).into())
    }

    pub(super) fn schedule(&mut self, at: Instant, frame: Bytes) {
        self.due.insert((at, self.scheduled), frame);
        self.scheduled += 1;
    }

    pub(super) fn wake_writer(&mut self) {
        if let Some(writer) = self.writer.take() {
            writer.wake();
        }
    }

    /// One more frame that nothing acknowledges.
    pub(super) fn count_unanswered(&mut self, now: Instant) {
        self.unanswered += 1;
        self.unanswered_since.get_or_insert(now);
        self.work.notify_one();
    }

    pub(super) fn answered(&mut self) {
        self.unanswered = 0;
        self.unanswered_since = None;
    }

    pub(super) fn wake_reader(&mut self) {
        if let Some(reader) = self.reader.take() {
            reader.wake();
        }
    }
}
