//! The modelled disk of one host: a list of records, whose appends and checkpoints become durable in order.
//!
//! A record is durable when its write is complete, and only then is it reported. Power loss drops what is not
//! durable, except that of the writes under way the first few may have made it: how many is drawn, and the process
//! never hears of it. A process that ends by itself has flushed, so nothing is lost then. A disk that does not sync
//! reports what a power loss takes back.
//!
//! Absent: reads (a machine gets everything durable at boot), records cut in half (a write is a transaction).

use std::collections::VecDeque;

use firedrill_machine::simulation::{DiskHealth, FaultId};
use firedrill_machine::{Instant, Rng, Write, WriteId, Written};

use crate::clock::Uptime;

/// One host's disk.
#[derive(Debug)]
pub struct Disk<R> {
    durable: Vec<R>,
    /// When each was written, by the machine's own clock.
    written: Vec<Uptime>,
    /// How many of `durable` survive a power loss.
    synced: usize,
    /// How many of `written` do. A checkpoint has one entry there for all its records.
    synced_writes: usize,
    /// What survives it instead, after a checkpoint that was not synced.
    replaced: Option<(Vec<R>, Vec<Uptime>)>,
    pending: VecDeque<(WriteId, Write<R>, Uptime)>,
    /// How many of `pending`, from the front, have a completion under way.
    under_way: usize,
    last_completion: Instant,
    /// When the last write completes that began before `health` changed.
    pub(crate) delayed_until: Instant,
    health: DiskHealth,
    /// Which fault made it so.
    fault: Option<FaultId>,
    rng: Rng,
}

impl<R> Disk<R> {
    /// An empty disk.
    pub fn new(health: DiskHealth, rng: Rng) -> Self {
        Self {
            durable: Vec::new(),
            written: Vec::new(),
            synced: 0,
            synced_writes: 0,
            replaced: None,
            pending: VecDeque::new(),
            under_way: 0,
            last_completion: Instant::ZERO,
            delayed_until: Instant::ZERO,
            health,
            fault: None,
            rng,
        }
    }

    /// The same disk with records that were written long ago.
    #[must_use]
    pub fn with(self, records: Vec<R>) -> Self {
        Self { synced: records.len(), durable: records, ..self }
    }

    /// What a boot finds.
    pub fn durable(&self) -> &[R] {
        &self.durable
    }

    /// When the last of that was written, by the machine's own clock.
    pub fn written(&self) -> Option<Uptime> {
        self.written.last().copied()
    }

    /// The disk is replaced by an empty one. True when there was anything on it.
    pub fn lose(&mut self) -> bool {
        self.synced = 0;
        self.synced_writes = 0;
        self.replaced = None;
        self.written.clear();
        !std::mem::take(&mut self.durable).is_empty()
    }

    /// Accepts a write; a completion is due at the moment returned, if at all. Names the fault that treats it
    /// otherwise than a good disk would.
    pub fn write(
        &mut self,
        (now, uptime): (Instant, Uptime),
        token: WriteId,
        record: R,
    ) -> (Option<Instant>, Option<FaultId>) {
        self.change((now, uptime), token, Write::Append(record))
    }

    /// As [`write`](Self::write), also for a checkpoint.
    pub(crate) fn change(
        &mut self,
        (now, uptime): (Instant, Uptime),
        token: WriteId,
        change: Write<R>,
    ) -> (Option<Instant>, Option<FaultId>) {
        self.pending.push_back((token, change, uptime));
        let felt = match self.health {
            DiskHealth::Answers(latency) => !latency.is_zero(),
            DiskHealth::Full(_) | DiskHealth::Dead => true,
            // Felt when a power loss takes it back.
            DiskHealth::Unsynced(_) => false,
        };
        (self.next_completion(now), self.fault.filter(|_| felt))
    }

    /// Changes the health; the completions now due of writes that waited.
    pub fn set_health(&mut self, now: Instant, health: DiskHealth, fault: Option<FaultId>) -> Vec<Instant> {
        (self.health, self.fault) = (health, fault);
        self.delayed_until = self.last_completion;
        self.sync();
        std::iter::from_fn(|| self.next_completion(now)).collect()
    }

    /// A completion came due for the oldest write, unless the disk died meanwhile.
    pub fn complete(&mut self) -> Option<(WriteId, Written)> {
        self.under_way = self.under_way.saturating_sub(1);
        if self.health == DiskHealth::Dead {
            return None;
        }
        let (token, record, uptime) = self.pending.pop_front()?;
        if matches!(self.health, DiskHealth::Full(_)) {
            return Some((token, Written::Refused));
        }
        self.keep(record, uptime);
        Some((token, Written::Durable))
    }

    fn keep(&mut self, change: Write<R>, uptime: Uptime) {
        match change {
            Write::Append(record) => self.durable.push(record),
            Write::Replace(records) => {
                let old_records = std::mem::replace(&mut self.durable, records);
                let old_times = std::mem::take(&mut self.written);
                self.replaced.get_or_insert((old_records, old_times));
            }
        }
        self.written.push(uptime);
        self.sync();
    }

    fn sync(&mut self) {
        if !matches!(self.health, DiskHealth::Unsynced(_)) {
            self.synced = self.durable.len();
            self.synced_writes = self.written.len();
            self.replaced = None;
        }
    }

    /// The process is gone; with `flush` what was written is kept. Names the fault that took something back.
    pub fn end(&mut self, flush: bool) -> Option<FaultId> {
        let under_way = std::mem::take(&mut self.under_way);
        let mut pending = std::mem::take(&mut self.pending);
        match self.health {
            DiskHealth::Answers(_) | DiskHealth::Unsynced(_) if flush => {
                pending.drain(..).for_each(|(_, record, uptime)| self.keep(record, uptime));
            }
            DiskHealth::Answers(_) if under_way > 0 => {
                let made_it = self.rng.between(0, under_way as u64);
                let made_it = usize::try_from(made_it).unwrap_or(0);
                let made_it = pending.drain(..made_it.min(pending.len()));
                made_it.for_each(|(_, record, uptime)| self.keep(record, uptime));
            }
            DiskHealth::Unsynced(_) => {
                let torn = self.replaced.is_some() || self.durable.len() > self.synced;
                if let Some(before) = self.replaced.take() {
                    (self.durable, self.written) = before;
                }
                self.durable.truncate(self.synced);
                self.written.truncate(self.synced_writes);
                return self.fault.filter(|_| torn);
            }
            DiskHealth::Answers(_) | DiskHealth::Full(_) | DiskHealth::Dead => {}
        }
        None
    }

    fn next_completion(&mut self, now: Instant) -> Option<Instant> {
        let latency = self.health.latency()?;
        if self.under_way == self.pending.len() {
            return None;
        }
        self.under_way += 1;
        self.last_completion = now.after(latency).max(self.last_completion);
        Some(self.last_completion)
    }
}

#[cfg(test)]
mod tests {
    use firedrill_machine::Duration;

    use super::*;
    use firedrill_machine::Seed;

    const MS: Duration = Duration::from_millis(1);

    fn disk(seed: u64) -> Disk<u64> {
        Disk::new(DiskHealth::GOOD, Seed::from_u64(seed).rng())
    }

    fn write(disk: &mut Disk<u64>, number: u64) -> (Option<Instant>, Option<FaultId>) {
        disk.write((Instant::ZERO, Uptime::default()), WriteId(number), number)
    }

    #[test]
    fn a_write_is_durable_when_it_completes_and_not_before() {
        let mut disk = disk(1);
        disk.set_health(Instant::ZERO, DiskHealth::Answers(MS), Some(FaultId(7)));
        assert_eq!(write(&mut disk, 1), (Some(Instant::ZERO.after(MS)), Some(FaultId(7))));
        assert!(disk.durable().is_empty());
        assert_eq!(disk.complete(), Some((WriteId(1), Written::Durable)));
        assert_eq!(disk.durable(), [1]);
    }

    #[test]
    fn a_full_disk_refuses_and_keeps_nothing() {
        let mut disk = disk(1);
        disk.set_health(Instant::ZERO, DiskHealth::Full(MS), Some(FaultId(0)));
        assert_eq!(write(&mut disk, 1).1, Some(FaultId(0)));
        assert_eq!(disk.complete(), Some((WriteId(1), Written::Refused)));
        assert_eq!(disk.end(false), None);
        assert!(disk.durable().is_empty());
    }

    #[test]
    fn power_loss_keeps_some_of_the_writes_under_way_in_order() {
        let left = |seed| {
            let mut disk = disk(seed);
            (1..=3).for_each(|number| {
                write(&mut disk, number);
            });
            disk.end(false);
            disk.durable().to_vec()
        };
        let seen: std::collections::BTreeSet<Vec<u64>> = (0..64).map(left).collect();
        assert_eq!(seen, [vec![], vec![1], vec![1, 2], vec![1, 2, 3]].into());
    }

    #[test]
    fn power_loss_takes_back_what_was_reported_but_not_synced() {
        let mut disk = disk(1);
        write(&mut disk, 1);
        disk.complete();
        disk.set_health(Instant::ZERO, DiskHealth::Unsynced(Duration::ZERO), Some(FaultId(3)));
        assert_eq!(write(&mut disk, 2).1, None);
        assert_eq!(disk.complete(), Some((WriteId(2), Written::Durable)));
        assert_eq!(disk.end(false), Some(FaultId(3)));
        assert_eq!(disk.durable(), [1]);
        assert_eq!(disk.end(false), None, "there is nothing left to take");
    }

    fn checkpoint(disk: &mut Disk<u64>, records: &[u64]) {
        disk.change((Instant::ZERO, Uptime::default()), WriteId(0), Write::Replace(records.to_vec()));
    }

    #[test]
    fn power_loss_keeps_a_checkpoint_whole_or_not_at_all() {
        let left = |seed| {
            let mut disk = disk(seed);
            write(&mut disk, 1);
            checkpoint(&mut disk, &[7, 8]);
            write(&mut disk, 2);
            disk.end(false);
            disk.durable().to_vec()
        };
        let seen: std::collections::BTreeSet<Vec<u64>> = (0..64).map(left).collect();
        assert_eq!(seen, [vec![], vec![1], vec![7, 8], vec![7, 8, 2]].into());
    }

    #[test]
    fn power_loss_takes_back_checkpoints_that_were_not_synced() {
        let mut disk = disk(1).with(vec![1, 2]);
        disk.set_health(Instant::ZERO, DiskHealth::Unsynced(Duration::ZERO), Some(FaultId(3)));
        write(&mut disk, 3);
        checkpoint(&mut disk, &[7]);
        checkpoint(&mut disk, &[8]);
        while disk.complete().is_some() {}
        assert_eq!(disk.durable(), [8]);

        assert_eq!(disk.end(false), Some(FaultId(3)));
        assert_eq!(disk.durable(), [1, 2]);
    }

    #[test]
    fn a_graceful_end_keeps_everything_and_a_lost_disk_nothing() {
        let mut disk = disk(1);
        (1..=3).for_each(|number| {
            write(&mut disk, number);
        });
        disk.end(true);
        assert_eq!(disk.durable(), [1, 2, 3]);
        assert!(disk.lose());
        assert!(!disk.lose());
        assert!(disk.durable().is_empty());
    }
}
