//! Syncs between a thread's call and the answer of the disk, and the page cache after a sync has failed or the programs have ended.

use std::ops::Range;

use firedrill::record::NoteKind;
use firedrill::scenario::Operation;
use firedrill::verdict::Cause;
use firedrill_world::{DiskHealth, Duration, Instant, Vacancy};
use rustix::io::Errno;

use super::faults::Ailment;
use super::strikes::FailedCall;
use super::{Kernel, SysResult, Wait};
use crate::abi::Tid;
use crate::fs::{Disk, FileSystem, Ino, Sync};
use crate::net::TimeWait;
use crate::observe::recording::{self, Synced, record};

/// Memory pressure evicts the pages of every second failed sync: after a millisecond, doubled up to so many times.
const EVICTION_DOUBLINGS_MAX: u64 = 10;

/// When the pages of a failed sync leave the cache.
pub(super) struct Eviction {
    pub(super) ino: Ino,
    due: Instant,
}

/// A sync that the disk works on.
pub(super) struct Syncing {
    sync: Sync,
    tid: Tid,
    /// What the call returns.
    value: u64,
    /// The file, and how many of its syncs had failed before.
    failures: Option<(crate::fs::Pin, u32)>,
}

impl Disk {
    /// The machine has run until now, and no kernel of ours has watched it.
    pub(crate) fn catch_up(&mut self, vacancy: Vacancy) {
        self.fs.attach_volumes();
        self.fs.hold_back(matches!(vacancy.health, DiskHealth::Unsynced(_) | DiskHealth::Dead));
        self.fs.pass_time(vacancy.now);
        self.fs.detach_volumes();

        if vacancy.cuts_power && self.fs.is_vacant() {
            self.fs.stay_up();
            record(|recording| recording.ends.push((vacancy.host.0, recording.now())));
        }

        if self.fs.is_vacant() {
            self.time_wait.restart_clock(vacancy.now);
        } else {
            self.time_wait = TimeWait::default();
        }
    }
}

impl Kernel {
    /// From now on, programs read what the disk has where a sync has failed.
    pub(crate) fn evict_stale_pages(&mut self, ino: Ino, offsets: Range<u64>) {
        if !self.fs.has_stale_pages(ino) {
            return;
        }

        self.evict_views(ino);
        if !self.fs.evict(ino, offsets).is_empty() {
            self.log(&format!("the pages of the failed sync of {} leave the cache", self.fs.shown_path(ino)));
        }
    }

    /// Needs no timer, as only a running program can notice an eviction.
    pub(super) fn evict_due_pages(&mut self) {
        while let Some(index) = self.faults.evictions.iter().position(|it| it.due <= self.clock.now()) {
            let Eviction { ino, .. } = self.faults.evictions.swap_remove(index);
            self.evict_stale_pages(ino, 0..u64::MAX);
        }
    }

    fn plan_eviction(&mut self, ino: Ino) {
        if self.rng.chance_ppm(500_000) {
            let delay = Duration::from_millis(1 << self.rng.between(0, EVICTION_DOUBLINGS_MAX));
            self.faults.evictions.push(Eviction { ino, due: self.clock.now().after(delay) });
        }
    }

    pub(crate) fn write_back_all_views(&mut self) {
        for file in self.fs.take_dirty_in_memory() {
            self.write_back_views(file.ino(), 0..u64::MAX);
        }
    }

    /// Before the bytes of a file change behind the backs of programs.
    pub(super) fn evict_views(&mut self, ino: Ino) {
        if self.fs[ino].is_mapped {
            self.memory.borrow_mut().invalidate(&self.fs[ino].pin(), 0..u64::MAX, &mut self.fs);
        }
    }

    /// Blocks the current thread until the disk has done a sync. Then its call returns `value`.
    pub(crate) fn wait_for_disk(&mut self, sync: Sync, value: u64) -> SysResult {
        self.did(Operation::Sync, sync.ino().unwrap_or(FileSystem::ROOT));
        let number = self.files.new_id();
        let failures = sync.ino().map(|ino| (self.fs[ino].pin(), self.fs[ino].failed_syncs));
        record(|recording| {
            let (host, ino, began) = (self.net.hosts.own_index(), sync.ino(), recording.now());
            let path = self.path_of_sync(&sync);
            recording.syncs.push(recording::Sync {
                host,
                number,
                ino,
                path,
                covers: sync.began(),
                began,
                ended: None,
            });
        });
        self.syncs.insert(number, Syncing { sync, tid: self.current.tid, value, failures });
        self.outbox.syncs.push(number);
        Err(Wait::uninterruptible().into())
    }

    fn path_of_sync(&self, sync: &Sync) -> String {
        sync.ino().map_or_else(|| "everything".to_owned(), |ino| self.fs.shown_path(ino))
    }

    /// What a thread waits for the disk to sync.
    pub(crate) fn sync_of(&self, tid: Tid) -> Option<String> {
        self.syncs.values().find(|syncing| syncing.tid == tid).map(|syncing| self.path_of_sync(&syncing.sync))
    }

    /// The disk has answered.
    pub(crate) fn synced(&mut self, number: u64) {
        let Some(Syncing { sync, tid, value, failures }) = self.syncs.remove(&number) else { return };
        let ino = failures.as_ref().map(|(pin, _)| pin.ino());
        // Another sync has given up pages that this one was to write.
        let mut has_failed =
            failures.as_ref().is_some_and(|(pin, before)| self.fs[pin.ino()].failed_syncs != *before);
        let (host, mut how) = (self.net.hosts.own_index(), Synced::Done);
        // `sync` cannot report a failure.
        if let Some((ino, id)) = ino.filter(|ino| !ino.is_shared()).zip(self.fails_sync()) {
            self.evict_views(ino);
            let (sectors, lost) = self.fs.fail_sync(&sync);
            self.plan_eviction(ino);
            record(|recording| recording.losses.extend(lost.map(|lost| (host, lost, Some(recording.now())))));
            let dropped = match sectors {
                0 => String::new(),
                sectors => format!(", and leaves {} unwritten", firedrill::say::counted(sectors, "sector")),
            };
            self.feel_as(id, NoteKind::Storage, |k| {
                format!("a sync of {} fails with EIO{dropped}", k.fs.shown_path(ino))
            });
            has_failed = true;
        } else if let Some(id) = self.faults.of(Ailment::Lies) {
            self.feel(id, |_| "the disk reports a sync that it has not done".to_owned());
            self.fs.postpone_sync(sync);
            how = Synced::Pretended;
        } else {
            self.fs.end_sync(sync);
        }
        record(|recording| {
            let ended = Some((recording.now(), if has_failed { Synced::Failed } else { how }));
            recording
                .syncs
                .iter_mut()
                .rfind(|sync| (sync.host, sync.number) == (host, number))
                .map(|sync| sync.ended = ended)
        });
        if let Some((_, file)) = self.threads.get(&tid).and_then(|thread| thread.call.as_ref()?.held.as_ref())
        {
            file.as_kind::<crate::file::regular::Regular>().map(|file| file.take_failure(&self.fs));
        }
        if let Some(pid) = self.threads.get(&tid).map(|thread| thread.pid).filter(|_| has_failed) {
            let call = |(fault, ino)| FailedCall { fault, operation: Operation::Sync, ino };
            self.note_strike(pid, Cause::DiskError, self.fails_sync().zip(ino).map(call));
        }
        self.complete(tid, if has_failed { Err(Errno::IO) } else { Ok(value) });
    }
}
