//! What a machine makes durable by itself as time passes, also between the end of its programs and their next start.
//!
//! Each delay is the longest that Linux has with its default settings. A power loss may find that it was faster.

use std::collections::VecDeque;

use firedrill_world::{Duration, Instant, Rng};

use super::{Fate, Journal, Loss, Moment, Promises};
use crate::fs::FileSystem;

/// The mount option `commit` of ext4.
pub(super) const COMMIT_INTERVAL: Duration = Duration::from_secs(5);
/// `vm.dirty_expire_centisecs`
const DIRTY_EXPIRE: Duration = Duration::from_secs(30);
/// `vm.dirty_writeback_centisecs`
const FLUSHER_INTERVAL: Duration = Duration::from_secs(5);
/// A page expires, the flusher comes by, and the journal commits the blocks that it has allocated.
const DATA_DELAY: Duration = DIRTY_EXPIRE.saturating_add(FLUSHER_INTERVAL).saturating_add(COMMIT_INTERVAL);

/// All changes before a moment had been made by a time.
#[derive(Clone, Copy)]
struct Mark {
    at: Instant,
    moment: Moment,
}

#[derive(Default)]
pub(super) struct Timers {
    /// The time since the machine got power.
    pub(super) now: Instant,
    /// How much of that had passed when the kernel's clock began at zero, as it does with each restart of a node.
    offset: Duration,
    last_marked: Moment,
    awaiting_commit: VecDeque<Mark>,
    awaiting_writeback: VecDeque<Mark>,
}

impl Journal {
    /// Makes durable what changed long enough ago. Returns whether a commit interval has ended.
    fn write_back_aged(&mut self) -> bool {
        if self.is_held_back {
            return false;
        }

        let timers = &mut self.timers;
        let now = timers.now;
        if timers.last_marked != self.next {
            timers.last_marked = self.next;
            timers.awaiting_commit.push_back(Mark { at: now, moment: self.next });
        }

        let mut committed = None;
        while let Some(mark) =
            timers.awaiting_commit.pop_front_if(|mark| now.since(mark.at) >= COMMIT_INTERVAL)
        {
            timers.awaiting_writeback.push_back(mark);
            committed = Some(mark.moment);
        }
        let mut written = None;
        while let Some(mark) = timers.awaiting_writeback.pop_front_if(|mark| now.since(mark.at) >= DATA_DELAY)
        {
            written = Some(mark.moment);
        }

        if let Some(moment) = committed {
            self.keep_names(moment);
            self.commit_by_timer(moment);
        }
        if let Some(moment) = written {
            self.keep_files(moment);
        }
        committed.is_some()
    }
}

impl FileSystem {
    /// Takes the time from the kernel's monotonic clock.
    pub(crate) fn set_uptime(&mut self, now: Instant) {
        self.journal.timers.now = now.after(self.journal.timers.offset);
        self.advance_volumes(now.since(Instant::ZERO));
    }

    /// Makes durable what changed long enough before `now`. Returns whether it is time to collect the dirty pages of views.
    pub(crate) fn pass_time(&mut self, now: Instant) -> bool {
        self.set_uptime(now);

        let mut has_committed = false;
        self.for_each_journal(|journal| has_committed |= journal.write_back_aged());
        has_committed
    }

    /// When [`Self::pass_time`] has to be called at the latest. Only views need a running kernel; the rest can wait for the power loss.
    pub(crate) fn next_write_back(&self) -> Option<Instant> {
        if self.journal.is_held_back || self.journal.dirty_in_memory.is_empty() {
            return None;
        }

        let timers = &self.journal.timers;
        let due = timers.awaiting_commit.front()?.at.after(COMMIT_INTERVAL);
        Some(Instant::ZERO.after(due.since(Instant::ZERO.after(timers.offset))))
    }

    /// The programs have ended, and the machine runs on.
    pub(crate) const fn shut_down(&mut self) {
        self.journal.is_vacant = true;
    }

    /// Takes that back: the next start follows a power loss.
    pub(crate) const fn stay_up(&mut self) {
        self.journal.is_vacant = false;
    }

    pub(crate) const fn is_vacant(&self) -> bool {
        self.journal.is_vacant
    }

    /// Programs start. Returns what is lost, if the power was gone.
    pub(crate) fn start(&mut self, promises: Promises, fate: Option<Fate>, rng: &mut Rng) -> Loss {
        let is_first = !std::mem::replace(&mut self.has_started, true);
        if std::mem::take(&mut self.journal.is_vacant) || is_first {
            self.journal.timers.offset = self.journal.timers.now.since(Instant::ZERO);
            self.start_volumes((promises, fate), None, rng);
            return Loss::default();
        }

        let mut loss = self.lose_power(promises, fate, rng);
        self.start_volumes((promises, fate), Some(&mut loss), rng);
        self.mount_volatile();
        loss
    }
}
