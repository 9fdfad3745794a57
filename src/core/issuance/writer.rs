//! What has to reach the disk, in order, one write at a time.
//!
//! A write is a batch of everything that was waiting. The disk's answer applies to the whole batch: all of it is
//! durable, or none; an adapter that does not know finds out before it answers. Replicated rows of a refused batch are
//! written again after a pause, and so are notes about missing rows. A sealed row is given up, since its window
//! passes, and so is a promise, which nobody has heard yet; if nothing else is waiting then, empty batches are written
//! until the disk accepts one.
//!
//! Absent: the disk.
//!
//! Spec: src/core/spec/issuance.md, Disk; Seal; Fencing.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::fence::PromiseRecord;
use super::goodbyes::is_goodbye;
use super::missing::Head;
use super::present::Vouched;
use super::row::{Origin, Stamped};
use super::window::Window;
use crate::time::{Duration, Instant};

/// The name of a write, for its answer; never reused within a boot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Token(pub u64);

/// One write: all of it becomes durable, or nothing. An empty one asks whether the disk takes writes again.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Batch {
    /// Rows to append, each under its origin and number, and each once.
    pub rows: Vec<Stamped>,
    /// What this node may have promised as an elector; replaces the record before.
    pub promised: Option<PromiseRecord>,
    /// This node has had a peer, which is never forgotten.
    pub had_peers: bool,
    /// The present when the node hands over the batch; replaces the previous one, even with none. An adapter stores it
    /// if it can tell later how long ago that was, by a clock of the machine that nothing steps.
    pub present: Option<Vouched>,
    /// From which window the rows of this disk are from the future; replaces the previous note, even with none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ahead: Option<Window>,
    /// The ends of streams whose rows are missing here; each replaces the note about the same stream.
    ///
    /// The goodbye of a holder is such a note too, about a stream without rows whose number is `u64::MAX`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub heads: BTreeMap<Origin, Head>,
}

impl Batch {
    /// Whether it contains nothing that has to last.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty() && self.promised.is_none() && !self.had_peers && self.heads.is_empty()
    }

    fn has_goodbye(&self) -> bool {
        self.heads.iter().any(|(origin, head)| is_goodbye(origin, *head))
    }
}

/// The result of a write.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Written {
    /// All of it survives a power loss.
    Durable,
    /// Nothing of it was written, and nothing will be: the disk is full or failed.
    Refused,
}

/// No more rows are requested while this many wait, about five full pages: enough for one write to be worth its sync
/// while the next is on its way.
pub(crate) const WAITING_ROWS_MAX: usize = 1024;
/// Pause before a refused batch is written again.
pub(crate) const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// The queue to one disk.
#[derive(Debug, Clone, Default)]
pub(crate) struct Writer {
    next: Token,
    waiting: Batch,
    /// The row that this node sealed, if one waits or is under way.
    sealed: Option<Stamped>,
    under_way: Option<UnderWay>,
    /// The last answer was a refusal, and nothing is written before.
    retry_at: Option<Instant>,
}

#[derive(Debug, Clone)]
struct UnderWay {
    token: Token,
    since: Instant,
    batch: Batch,
    /// Whether the sealed row is in it, as the last one.
    seals: bool,
}

/// What an answer of the disk settled.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Settled {
    pub(crate) written: Written,
    /// Replicated rows; empty when refused, for they will be written again.
    pub(crate) rows: Vec<Stamped>,
    /// The promise in it, written or given up.
    pub(crate) promised: Option<PromiseRecord>,
    /// The row sealed by this node in it, written or given up.
    pub(crate) sealed: Option<Stamped>,
}

/// The writes that a departing node waits for.
#[derive(Debug)]
pub(crate) struct LastWrites {
    pub(crate) under_way: Token,
    /// The write to start once that one is durable.
    pub(crate) next: Option<(Token, Batch)>,
}

impl Writer {
    /// Queues replicated rows.
    pub(crate) fn replicate(&mut self, rows: impl IntoIterator<Item = Stamped>) {
        self.waiting.rows.extend(rows);
    }

    /// Queues a note about the end of a stream.
    pub(crate) fn note(&mut self, origin: Origin, head: Head) {
        self.waiting.heads.insert(origin, head);
    }

    /// Queues what this node may have promised.
    pub(crate) fn promise(&mut self, record: PromiseRecord) {
        self.waiting.promised = Some(record);
    }

    /// Queues that this node has had a peer.
    pub(crate) fn note_peers(&mut self) {
        self.waiting.had_peers = true;
    }

    /// Queues the row that this node seals; there is none under way.
    pub(crate) fn seal(&mut self, row: Stamped) {
        self.sealed = Some(row);
    }

    /// The row that was sealed and is not durable yet.
    pub(crate) const fn sealing(&self) -> Option<&Stamped> {
        self.sealed.as_ref()
    }

    /// Whether there is room for rows of another page: memory stays bounded, and so does the time that one write takes.
    pub(crate) fn has_room(&self) -> bool {
        self.waiting.rows.len() < WAITING_ROWS_MAX
    }

    /// Whether the last write was not refused, and none takes longer than `patience`.
    pub(crate) fn works(&self, now: Instant, patience: Duration) -> bool {
        self.retry_at.is_none()
            && self.under_way.as_ref().is_none_or(|write| now.since(write.since) <= patience)
    }

    /// When [`Writer::start`] tries again, after a refusal.
    pub(crate) fn next_deadline(&self) -> Option<Instant> {
        self.retry_at.filter(|_| self.under_way.is_none())
    }

    /// The next write, if one is to be started now.
    pub(crate) fn start(&mut self, now: Instant) -> Option<(Token, Batch)> {
        let paused = self.retry_at.is_some_and(|at| at > now);
        // After a refusal an empty batch will do: a node that waits for the disk to work may have nothing else to
        // write.
        let asks = self.retry_at.is_some();
        if paused || self.under_way.is_some() || (self.is_idle() && !asks) {
            return None;
        }
        let mut batch = core::mem::take(&mut self.waiting);
        leave_out_joined(&mut batch.rows);
        let seals = self.sealed.is_some();
        batch.rows.extend(self.sealed.clone());
        let token = self.next;
        self.next.0 += 1;
        self.under_way = Some(UnderWay { token, since: now, batch: batch.clone(), seals });
        Some((token, batch))
    }

    /// Takes the answer to a write; `None` when it is not the one under way.
    pub(crate) fn answered(&mut self, now: Instant, token: Token, written: Written) -> Option<Settled> {
        let UnderWay { mut batch, seals, .. } = self.under_way.take_if(|write| write.token == token)?;
        let sealed = if seals { self.sealed.take() } else { None };
        if seals {
            batch.rows.pop();
        }
        match written {
            Written::Durable => {
                self.retry_at = None;
                Some(Settled { written, rows: batch.rows, promised: batch.promised, sealed })
            }
            Written::Refused => {
                self.retry_at = Some(now.after(RETRY_PAUSE));
                batch.rows.append(&mut self.waiting.rows);
                self.waiting.rows = batch.rows;
                self.waiting.had_peers |= batch.had_peers;
                // The newer notes stand.
                batch.heads.append(&mut self.waiting.heads);
                self.waiting.heads = batch.heads;
                Some(Settled { written, rows: Vec::new(), promised: batch.promised, sealed })
            }
        }
    }

    /// The writes after which every queued goodbye is durable. None if there is no such goodbye, or the disk refuses writes.
    pub(crate) fn last_writes(&self) -> Option<LastWrites> {
        let write = self.under_way.as_ref()?;
        if !self.waiting.has_goodbye() {
            return write.batch.has_goodbye().then_some(LastWrites { under_way: write.token, next: None });
        }

        // The holder's last rows go with its goodbye. A row that this node sealed does not, as no peer would receive it.
        let mut batch = self.waiting.clone();
        leave_out_joined(&mut batch.rows);
        Some(LastWrites { under_way: write.token, next: Some((self.next, batch)) })
    }

    fn is_idle(&self) -> bool {
        self.waiting.is_empty() && self.sealed.is_none()
    }
}

/// Leaves out what another record of the batch stands for: rows may have been joined, or joined to more, since they were
/// queued.
fn leave_out_joined(rows: &mut Vec<Stamped>) {
    if rows.iter().all(|row| row.repeats == 0) {
        return;
    }
    rows.sort_by(|one, other| {
        (&one.origin, one.seq, other.repeats).cmp(&(&other.origin, other.seq, one.repeats))
    });
    rows.dedup_by(|row, before| row.origin == before.origin && row.last_seq() <= before.last_seq());
}

#[cfg(test)]
mod tests {
    use super::super::support::{lease, row, stamped};
    use super::*;

    #[test]
    fn rows_that_were_joined_while_they_waited_are_written_once() {
        let single = |seq| stamped("a.1", seq, row(seq, seq + 1, 1, lease(0, "a")));
        let joined = |repeats| Stamped { repeats, ..single(1) };
        let mut writer = Writer::default();
        writer.replicate([joined(2), single(4)]);
        let (token, _) = writer.start(Instant::ZERO).unwrap();
        writer.replicate([single(5), joined(4), stamped("b.1", 1, row(1, 2, 1, lease(0, "b"))), single(6)]);
        writer.answered(Instant::ZERO, token, Written::Refused).unwrap();
        let (_, batch) = writer.start(Instant::ZERO.after(RETRY_PAUSE)).unwrap();
        let written: Vec<_> =
            batch.rows.iter().map(|row| (row.origin.node.as_str(), row.seq.0, row.repeats)).collect();
        assert_eq!(written, [("a", 1, 4), ("a", 6, 0), ("b", 1, 0)]);
    }

    #[test]
    fn a_disk_that_refused_is_asked_again_though_nothing_waits() {
        let at = |ms: u64| Instant::from_micros(ms * 1000);
        let patience = Duration::from_secs(10);
        let mut writer = Writer::default();
        writer.seal(stamped("a.1", 1, row(9, 10, 1, lease(0, "a"))));
        let (token, _) = writer.start(at(0)).unwrap();
        writer.answered(at(0), token, Written::Refused).unwrap();
        assert_eq!(writer.next_deadline(), Some(at(1000)));
        assert_eq!(writer.start(at(999)), None);
        let (token, batch) = writer.start(at(1000)).unwrap();
        assert_eq!(batch, Batch::default());
        assert!(!writer.works(at(1000), patience));
        writer.answered(at(1000), token, Written::Durable).unwrap();
        assert!(writer.works(at(1000), patience));
        assert_eq!((writer.next_deadline(), writer.start(at(5000))), (None, None));
    }
}
