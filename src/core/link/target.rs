//! One push target: its connection, its queue, its last words.
//!
//! A connection is dialled when there is something to write, and then kept. Without a connection, frames wait. A frame
//! that is being written when the connection breaks is lost, since nobody knows how much of it arrived. Later pushes
//! carry the same data again.
//!
//! Invariants: at most one write at a time; at most [`SEND_QUEUE_FRAMES`](crate::limits::SEND_QUEUE_FRAMES) and
//! [`FAREWELL_FRAMES`] frames wait.
//!
//! Absent: any notion of the peer being up or down. An unheard peer is dialled again, never given up.
//!
//! Spec: src/core/spec/gossip.md, Connection policy; Limits; Redial the silent.

use alloc::collections::VecDeque;
use core::net::SocketAddr;

use bytes::Bytes;

use crate::io::{EndpointOutput, Event, Lane, LinkId, Outbox, ResetReason};
use crate::limits::{
    DIAL_BACKOFF_MIN, DIAL_JITTER_PERCENT, DIAL_TIMEOUT, FAREWELL_FRAMES, UNREACHABLE_PAUSE, WRITE_TIMEOUT,
};
use crate::link::{DialError, Dials};
use crate::rng::Rng;
use crate::rules::Rules;
use crate::time::{Duration, Instant, micros};

/// Dials that fail without one that succeeded in between.
#[derive(Debug, Clone, Copy)]
struct Failing {
    /// When the first of them began.
    since: Instant,
    /// What became of the last.
    why: DialError,
    /// Since when no known departure explains it.
    puzzling_since: Option<Instant>,
    /// When this was last told.
    told_at: Option<Instant>,
}

/// The machine of one target address.
#[derive(Debug)]
pub(crate) struct Target {
    addr: SocketAddr,
    phase: Phase,
    queue: VecDeque<Bytes>,
    farewell: VecDeque<Bytes>,
    dials: u64,
    dials_failed: u64,
    failing: Option<Failing>,
    /// The pause after the next failure, before jitter and without its bound.
    pause: Duration,
    rng: Rng,
    /// When the last frame was handed over.
    sent_at: Instant,
}

/// What a target needs from outside during one call.
pub(crate) struct Turn<'a> {
    pub(crate) now: Instant,
    /// S: how long a peer may be unheard before its connection is dialled anew.
    pub(crate) suspicion: Duration,
    pub(crate) rules: &'static Rules,
    /// Hands out a number for a dial; never the same twice.
    pub(crate) next_link: &'a mut LinkId,
    pub(crate) losses: &'a mut Losses,
    pub(crate) dials: &'a mut DialCounts,
    pub(crate) out: &'a mut Outbox<EndpointOutput>,
}

/// Frames that were never reported as written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Losses {
    /// On either lane.
    pub(crate) frames: u64,
    /// Whether one of them was a farewell.
    pub(crate) farewell: bool,
}

/// Dials to all targets, the present ones and those of old.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct DialCounts {
    pub(crate) made: u64,
    /// By [`DialError`].
    pub(crate) failed: [u64; DialError::ALL.len()],
}

impl Losses {
    fn add(&mut self, lane: Lane, frames: usize) {
        self.frames = self.frames.saturating_add(frames as u64);
        self.farewell |= lane == Lane::Farewell && frames > 0;
    }
}

#[derive(Debug)]
enum Phase {
    /// No connection, and none is dialled before `not_before`.
    Down { not_before: Instant },
    /// The driver is connecting.
    Dialling { link: LinkId, since: Instant },
    /// Connected at `since`. `unheard_since` is the later of that and the peer's last frame known here.
    Up { link: LinkId, since: Instant, unheard_since: Instant, writing: Option<Writing> },
}

#[derive(Debug, Clone, Copy)]
struct Writing {
    since: Instant,
    lane: Lane,
}

impl Target {
    pub(crate) fn new(addr: SocketAddr, rng: Rng, now: Instant) -> Self {
        Self {
            addr,
            phase: Phase::Down { not_before: now },
            queue: VecDeque::new(),
            farewell: VecDeque::new(),
            dials: 0,
            dials_failed: 0,
            failing: None,
            pause: DIAL_BACKOFF_MIN,
            rng,
            sent_at: now,
        }
    }

    /// Whether nothing was sent for longer than this, and nothing waits.
    pub(crate) fn rests(&self, now: Instant, long: Duration) -> bool {
        now.since(self.sent_at) > long && self.queue.is_empty() && self.farewell.is_empty()
    }

    /// The connection that reports are expected from.
    pub(crate) const fn link(&self) -> Option<LinkId> {
        match self.phase {
            Phase::Down { .. } => None,
            Phase::Dialling { link, .. } | Phase::Up { link, .. } => Some(link),
        }
    }

    /// How the dials fare so far.
    pub(crate) fn dials(&self) -> Dials {
        let failing = self.failing.map(|failing| failing.why);
        Dials { addr: self.addr, made: self.dials, failed: self.dials_failed, failing }
    }

    /// Frames that wait on the send queue.
    pub(crate) fn queued(&self) -> usize {
        self.queue.len()
    }

    /// Frames that wait on the farewell lane.
    #[cfg(test)]
    pub(crate) fn last_words(&self) -> usize {
        self.farewell.len()
    }

    /// Whether last words still wait or are being written.
    pub(crate) fn farewell_pending(&self) -> bool {
        let writing = match self.phase {
            Phase::Up { writing: Some(writing), .. } => writing.lane == Lane::Farewell,
            Phase::Up { writing: None, .. } | Phase::Down { .. } | Phase::Dialling { .. } => false,
        };
        writing || !self.farewell.is_empty()
    }

    /// Since when the peer is unheard, on a connection that stands. `heard` as in [`Target::wake`].
    pub(crate) fn unheard_since(&self, heard: impl FnOnce() -> Option<Instant>) -> Option<Instant> {
        match self.phase {
            Phase::Up { unheard_since, .. } => {
                Some(heard().map_or(unheard_since, |at| at.max(unheard_since)))
            }
            Phase::Down { .. } | Phase::Dialling { .. } => None,
        }
    }

    /// When the write of a queued frame began while last words wait.
    pub(crate) fn farewell_overtaken_at(&self) -> Option<Instant> {
        match self.phase {
            Phase::Up { writing: Some(Writing { since, lane: Lane::Normal }), .. } => {
                (!self.farewell.is_empty()).then_some(since)
            }
            Phase::Up { .. } | Phase::Down { .. } | Phase::Dialling { .. } => None,
        }
    }

    /// When [`Target::wake`] has something to do at the latest.
    pub(crate) fn deadline(&self, suspicion: Duration) -> Option<Instant> {
        match self.phase {
            Phase::Down { .. } if self.queue.is_empty() && self.farewell.is_empty() => None,
            Phase::Down { not_before } => Some(not_before),
            Phase::Dialling { since, .. } => Some(since.after(DIAL_TIMEOUT)),
            Phase::Up { unheard_since, writing, .. } => {
                let silent = exceeds_at(unheard_since, suspicion);
                Some(writing.map_or(silent, |writing| silent.min(writing.since.after(WRITE_TIMEOUT))))
            }
        }
    }

    /// Whether somebody there may wait for a farewell. Not a peer that could not be reached for a suspicion timeout,
    /// since it has dropped this node by now; nor a peer that left itself, unless it has accepted a connection since.
    pub(crate) fn awaits_farewell(&self, left_since: Option<Instant>, turn: &Turn<'_>) -> bool {
        let unreached = self.failing.is_some_and(|failing| turn.now.since(failing.since) > turn.suspicion);
        let connected_at = if let Phase::Up { since, .. } = self.phase { Some(since) } else { None };
        !unreached && left_since.is_none_or(|left| connected_at.is_some_and(|connected| connected > left))
    }

    /// Queues a frame; the newest is dropped when its lane is full, as an older copy is on its way.
    pub(crate) fn send(&mut self, lane: Lane, frame: Bytes, turn: &mut Turn<'_>) {
        self.sent_at = turn.now;
        let (queue, room) = match lane {
            Lane::Normal | Lane::Direct | Lane::Gossip => (&mut self.queue, turn.rules.send_queue_frames),
            Lane::Farewell => (&mut self.farewell, FAREWELL_FRAMES),
        };
        if queue.len() < room {
            queue.push_back(frame);
            self.advance(turn);
        } else {
            turn.losses.add(lane, 1);
        }
    }

    /// The dial succeeded.
    pub(crate) fn connected(&mut self, turn: &mut Turn<'_>) {
        if let Phase::Dialling { link, .. } = self.phase {
            self.phase = Phase::Up { link, since: turn.now, unheard_since: turn.now, writing: None };
            self.pause = DIAL_BACKOFF_MIN;
            self.failing = None;
            self.advance(turn);
        }
    }

    /// The write under way is done.
    pub(crate) fn written(&mut self, turn: &mut Turn<'_>) {
        if let Phase::Up { writing, .. } = &mut self.phase {
            *writing = None;
            self.advance(turn);
        }
    }

    /// The dial failed.
    pub(crate) fn dial_failed(&mut self, why: DialError, turn: &mut Turn<'_>) {
        let began = if let Phase::Dialling { since, .. } = self.phase { since } else { turn.now };
        let first = Failing { since: began, why, puzzling_since: None, told_at: None };
        self.failing = Some(Failing { why, ..self.failing.unwrap_or(first) });
        self.dials_failed += 1;
        turn.dials.failed[why as usize] += 1;
        // Whoever answers there one day must not be sent the counts of long ago: they may have been folded since.
        if self.failing.is_some_and(|failing| turn.now.since(failing.since) > turn.suspicion) {
            let stale = self.queue.len().saturating_sub(1);
            self.queue.drain(..stale);
            turn.losses.add(Lane::Normal, stale);
        }
        self.broken(turn);
    }

    /// The connection broke, or was never made.
    pub(crate) fn broken(&mut self, turn: &mut Turn<'_>) {
        self.lose_write(turn.losses);
        let (low, high) = DIAL_JITTER_PERCENT;
        let percent = self.rng.between(low, high);
        let pause = micros(self.pause.min(turn.rules.dial_backoff_max)).saturating_mul(percent) / 100;
        self.pause = self.pause.saturating_mul(2);
        self.phase = Phase::Down { not_before: turn.now.after(Duration::from_micros(pause)) };
    }

    /// Does what is due. `heard` is when a frame of whoever lives there was last accepted.
    pub(crate) fn wake(&mut self, heard: impl FnOnce() -> Option<Instant>, turn: &mut Turn<'_>) {
        match &mut self.phase {
            Phase::Down { .. } => {
                self.tell_unreachable(heard, turn);
                self.advance(turn);
            }
            Phase::Dialling { since, .. } => {
                if turn.now >= since.after(DIAL_TIMEOUT) {
                    self.reset(ResetReason::DialTimeout, turn);
                    self.dial_failed(DialError::TimedOut, turn);
                }
            }
            Phase::Up { writing: Some(writing), .. } if turn.now >= writing.since.after(WRITE_TIMEOUT) => {
                self.reset(ResetReason::WriteTimeout, turn);
                self.broken(turn);
            }
            Phase::Up { unheard_since, .. } => {
                // Asked even when nothing is due: all targets then come due together, at one wake-up.
                *unheard_since = heard().map_or(*unheard_since, |heard| heard.max(*unheard_since));
                if turn.now >= exceeds_at(*unheard_since, turn.suspicion) {
                    self.reset(ResetReason::PeerSilent, turn);
                    self.lose_write(turn.losses);
                    self.dial(turn);
                }
            }
        }
    }

    /// Reports that nobody could be reached here for a suspicion timeout, and repeats that from time to time. If a
    /// member fell silent or left, that explains it and was already reported.
    fn tell_unreachable(&mut self, heard: impl FnOnce() -> Option<Instant>, turn: &mut Turn<'_>) {
        let Some(failing) = &mut self.failing else { return };
        if heard().is_some_and(|heard| turn.now.since(heard) > turn.suspicion) {
            failing.puzzling_since = None;
            return;
        }
        let since = *failing.puzzling_since.get_or_insert(turn.now);
        let due = failing.told_at.is_none_or(|told_at| turn.now.since(told_at) > UNREACHABLE_PAUSE);
        if due && turn.now.since(since) > turn.suspicion {
            failing.told_at = Some(turn.now);
            turn.out.push(EndpointOutput::Event(Event::Unreachable { addr: self.addr, why: failing.why }));
        }
    }

    /// Ends the target: its connection closes, and what waits is lost.
    pub(crate) fn close(mut self, turn: &mut Turn<'_>) {
        if let Some(link) = self.link() {
            turn.out.push(EndpointOutput::CloseLink { link });
        }
        self.lose_write(turn.losses);
        turn.losses.add(Lane::Normal, self.queue.len());
        turn.losses.add(Lane::Farewell, self.farewell.len());
    }

    /// Takes the next step towards an empty queue, if one is possible now.
    fn advance(&mut self, turn: &mut Turn<'_>) {
        match &mut self.phase {
            Phase::Down { not_before } => {
                if turn.now >= *not_before && !(self.queue.is_empty() && self.farewell.is_empty()) {
                    self.dial(turn);
                }
            }
            Phase::Up { link, writing: writing @ None, .. } => {
                let mut first = |lane| match lane {
                    Lane::Farewell => self.farewell.pop_front(),
                    Lane::Normal | Lane::Direct | Lane::Gossip => self.queue.pop_front(),
                };
                let next = turn.rules.lanes.into_iter().find_map(|lane| Some((lane, first(lane)?)));
                if let Some((lane, frame)) = next {
                    *writing = Some(Writing { since: turn.now, lane });
                    turn.out.push(EndpointOutput::Write { link: *link, frame });
                }
            }
            Phase::Dialling { .. } | Phase::Up { writing: Some(_), .. } => {}
        }
    }

    fn dial(&mut self, turn: &mut Turn<'_>) {
        let link = *turn.next_link;
        turn.next_link.0 += 1;
        self.dials += 1;
        turn.dials.made += 1;
        self.phase = Phase::Dialling { link, since: turn.now };
        turn.out.push(EndpointOutput::Dial { link, addr: self.addr });
    }

    fn reset(&self, reason: ResetReason, turn: &mut Turn<'_>) {
        if let Some(link) = self.link() {
            turn.out.push(EndpointOutput::CloseLink { link });
            turn.out.push(EndpointOutput::Event(Event::LinkReset { addr: self.addr, reason }));
        }
    }

    fn lose_write(&mut self, losses: &mut Losses) {
        if let Phase::Up { writing, .. } = &mut self.phase
            && let Some(lost) = writing.take()
        {
            losses.add(lost.lane, 1);
        }
    }
}

/// The first moment at which an age counted from `since` is strictly above `limit`.
pub(crate) const fn exceeds_at(since: Instant, limit: Duration) -> Instant {
    since.after(limit).after(Duration::from_micros(1))
}

#[cfg(test)]
mod tests;
