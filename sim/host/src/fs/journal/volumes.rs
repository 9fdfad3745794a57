//! The journals of [shared volumes](crate::fs::shared).
//!
//! The containers that mount a volume run on one machine and have one page cache. So the volume loses unsynced changes only if a host
//! boots after a power loss while none of the others has a process.
//!
//! Absent: failed syncs, whose stale pages would have to leave the mappings of other kernels.

use std::collections::{BTreeMap, BTreeSet};

use firedrill_world::{Duration, Instant, Rng};

use super::{Fate, Journal, Loss, Promises};
use crate::fs::{FileSystem, Ino};

/// What the configuration of a host says about its power losses.
type LossPolicy = (Promises, Option<Fate>);

/// What is not durable on one volume. Hosts are known by their index.
#[derive(Default)]
pub(in crate::fs) struct VolumeJournal {
    journal: Journal,
    pub(in crate::fs) mounted_by: BTreeSet<usize>,
    /// The hosts that have changed the volume since the set-up.
    written_by: BTreeSet<usize>,
    /// The hosts whose disk writes nothing for now.
    held_back_by: BTreeSet<usize>,
    /// The writers whose last power loss has left the volume alone.
    spared_by: BTreeSet<usize>,
}

/// The journals of all volumes of a run, by the number of the volume.
#[derive(Default)]
pub(in crate::fs) struct VolumeJournals {
    pub(in crate::fs) all: Vec<VolumeJournal>,
    /// The time of their writeback. No kernel knows the simulator's time, so this follows the one that is furthest ahead.
    now: Instant,
    /// For each host, that time at its boot, and its policy.
    boots: BTreeMap<usize, (Instant, LossPolicy)>,
}

impl VolumeJournals {
    /// No fault takes the set-up back.
    pub(in crate::fs) fn end_setup(&mut self) {
        for volume in &mut self.all {
            volume.journal.keep_everything(volume.journal.next);
            volume.written_by.clear();
        }
    }

    /// The other hosts that mount a volume which this one has changed.
    pub(in crate::fs) fn sharers_of(&self, writer: usize) -> BTreeSet<usize> {
        let written = self.all.iter().filter(|volume| volume.written_by.contains(&writer));
        written.flat_map(|volume| &volume.mounted_by).copied().filter(|host| *host != writer).collect()
    }

    pub(in crate::fs) fn forget(&mut self, volume: u32, ino: Ino) {
        self.all[volume as usize].journal.forget(ino);
    }
}

impl FileSystem {
    fn volume(&mut self, number: usize) -> &mut VolumeJournal {
        &mut self.volumes.as_mut().expect("the host has attached its volumes").journals.all[number]
    }

    /// The numbers of the volumes that this host mounts. There are none while the volumes are detached.
    fn mounted_volumes(&self) -> Vec<usize> {
        let Some((host, volumes)) = self.sharing_host.zip(self.volumes.as_ref()) else { return Vec::new() };
        let all = &volumes.journals.all;
        (0..all.len()).filter(|number| all[*number].mounted_by.contains(&host)).collect()
    }

    /// The journal that notes the changes of an inode.
    pub(super) fn journal_of(&mut self, ino: Ino) -> &mut Journal {
        if !ino.is_shared() {
            return &mut self.journal;
        }

        let number = self[ino].volume.expect("a shared inode is on a volume");
        &mut self.volume(number as usize).journal
    }

    /// The same for a caller that is about to note a change.
    pub(super) fn journal_for_change(&mut self, ino: Ino) -> &mut Journal {
        if ino.is_shared()
            && let Some((host, number)) = self.sharing_host.zip(self[ino].volume)
        {
            self.volume(number as usize).written_by.insert(host);
        }
        self.journal_of(ino)
    }

    /// Visits the journal of this host's disk, and then those of the volumes that it mounts.
    pub(super) fn for_each_journal(&mut self, mut visit: impl FnMut(&mut Journal)) {
        visit(&mut self.journal);
        self.for_each_volume_journal(visit);
    }

    pub(super) fn for_each_volume_journal(&mut self, mut visit: impl FnMut(&mut Journal)) {
        for number in self.mounted_volumes() {
            visit(&mut self.volume(number).journal);
        }
    }

    /// `uptime` is the time since this host's kernel booted.
    pub(super) fn advance_volumes(&mut self, uptime: Duration) {
        let Some((host, volumes)) = self.sharing_host.zip(self.volumes.as_mut()) else { return };
        let journals = &mut volumes.journals;

        let booted_at = journals.boots.get(&host).map_or(Instant::ZERO, |(at, _)| *at);
        journals.now = journals.now.max(booted_at.after(uptime));
        for volume in &mut journals.all {
            volume.journal.timers.now = journals.now;
        }
    }

    /// A volume writes nothing while the disk of any of its hosts does.
    pub(super) fn hold_back_volumes(&mut self, is_held_back: bool) {
        let Some(host) = self.sharing_host else { return };

        for number in self.mounted_volumes() {
            let volume = self.volume(number);
            if is_held_back {
                volume.held_back_by.insert(host);
            } else {
                volume.held_back_by.remove(&host);
            }

            let postponed = volume.journal.hold_back(!volume.held_back_by.is_empty());
            postponed.into_iter().for_each(|sync| self.end_sync(sync));
        }
    }

    /// This host boots, with a healthy disk. `loss` is `None` unless its power was gone.
    pub(super) fn start_volumes(&mut self, policy: LossPolicy, loss: Option<&mut Loss>, rng: &mut Rng) {
        let Some((host, volumes)) = self.sharing_host.zip(self.volumes.as_mut()) else { return };
        volumes.journals.boots.insert(host, (volumes.journals.now, policy));

        if let Some(loss) = loss {
            for number in self.mounted_volumes() {
                self.cut_power_of_volume(number, host, loss, rng);
            }
        }
        self.hold_back_volumes(false);
    }

    /// Whether unsynced writes on a volume have outlasted the last power loss of this host. Hosts that one step restarts boot in turn,
    /// so that is known only when the program starts.
    pub(crate) fn take_spared_volume(&mut self) -> bool {
        let Some(host) = self.sharing_host else { return false };

        let mut is_spared = false;
        for number in self.mounted_volumes() {
            is_spared |= self.volume(number).spared_by.remove(&host);
        }
        is_spared
    }

    fn cut_power_of_volume(&mut self, number: usize, host: usize, loss: &mut Loss, rng: &mut Rng) {
        let volumes = self.volumes.as_ref().expect("the host has attached its volumes");
        let volume = &volumes.journals.all[number];
        let has_written = volume.written_by.contains(&host);

        let is_running =
            |other: &usize| volumes.kernels.get(other).is_some_and(|kernel| kernel.has_processes);
        if volume.mounted_by.iter().any(is_running) {
            if has_written && !volume.journal.files.is_empty() {
                self.volume(number).spared_by.insert(host);
            }
            return;
        }

        // A database that is promised whole writes must not get torn ones because its backup job boots first.
        let writer = if has_written { host } else { volume.written_by.first().copied().unwrap_or(host) };
        let (_, (promises, fate)) = volumes.journals.boots[&writer];

        self.volume(number).spared_by.clear();

        // `lose_power` works on the journal of the host's own disk, and leaves it empty.
        let journal = std::mem::take(&mut self.volume(number).journal);
        let own_journal = std::mem::replace(&mut self.journal, journal);
        let Loss { names, files, details } = self.lose_power(promises, fate, rng);
        self.journal = own_journal;

        loss.names.extend(names);
        loss.files.extend(files);
        loss.details.extend(details);
    }
}
