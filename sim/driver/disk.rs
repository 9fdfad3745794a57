//! The disk that the driver of one host is given. What a power loss leaves of it is decided by the simulator's crash model.
//!
//! Changes go to the page cache at once, and each sync takes the latency of the disk.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::task::{Poll, Waker};

use firedrill_driver::Disk;
use firedrill_world::crash::{self, Change, Draws, Fate, File as _, Guarantees, Moment, SECTOR};
use firedrill_world::{DiskHealth, Duration, FaultId, HostIx, Instant, Seed};

use crate::world::SharedWorld;

type Inode = u64;
type Names = BTreeMap<&'static str, Inode>;

/// One directory, as its host sees it, and what is needed to undo its changes.
pub(crate) struct Drive {
    health: DiskHealth,
    /// The fault that has set `health`.
    fault: Option<FaultId>,
    /// When the last call that the disk has begun returns.
    busy_until: Instant,
    /// What `busy_until` was when `health` last changed.
    pub(crate) delayed_until: Instant,
    /// The task that waits for a stalled disk.
    stalled: Option<Waker>,
    files: BTreeMap<Inode, File>,
    names: Names,
    /// The names before each change that is not durable, oldest first.
    earlier_names: Vec<Names>,
    /// Counts changes, and also numbers new files.
    moment: Moment,
    seed: Seed,
}

#[derive(Default)]
struct File {
    contents: Contents,
    /// The changes that are not durable.
    changes: Vec<Change<CutOff>>,
}

#[derive(Default)]
struct Contents(Vec<u8>);

/// The bytes that a truncation has removed.
type CutOff = Vec<u8>;

fn index(offset: u64) -> usize {
    usize::try_from(offset).expect("the file is in memory")
}

impl crash::File for Contents {
    type Undo = CutOff;

    fn length(&self) -> u64 {
        self.0.len() as u64
    }

    fn read(&mut self, at: u64, count: usize) -> Vec<u8> {
        let rest = self.0.get(index(at)..).unwrap_or_default();
        rest[..count.min(rest.len())].to_vec()
    }

    fn write(&mut self, at: u64, bytes: &[u8]) {
        let end = index(at) + bytes.len();
        self.0.resize(end.max(self.0.len()), 0);
        self.0[index(at)..end].copy_from_slice(bytes);
    }

    fn set_length(&mut self, length: u64) {
        self.0.resize(index(length), 0);
    }

    fn undo(&mut self, change: &mut Change<CutOff>) {
        let former = if change.is_resize() { &change.undo } else { &change.bytes };
        self.write(change.written.start, former);
        self.set_length(change.length);
    }
}

impl Drive {
    pub(crate) const fn new(health: DiskHealth, seed: Seed) -> Self {
        Self {
            health,
            fault: None,
            busy_until: Instant::ZERO,
            delayed_until: Instant::ZERO,
            stalled: None,
            files: BTreeMap::new(),
            names: BTreeMap::new(),
            earlier_names: Vec::new(),
            moment: 0,
            seed,
        }
    }

    const fn is_lying(&self) -> bool {
        matches!(self.health, DiskHealth::Unsynced(_))
    }

    /// Returns the task that was waiting for the disk, which the caller has to wake.
    pub(crate) fn set_health(&mut self, health: DiskHealth, fault: FaultId) -> Option<Waker> {
        let was_lying = self.is_lying();
        self.health = health;
        self.fault = Some(fault);
        self.delayed_until = self.busy_until;

        // The disk has reported these changes as synced. Once the fault is over, a power loss must not take them back.
        if was_lying && !self.is_lying() {
            self.files.values_mut().for_each(|file| file.changes.clear());
            self.make_names_durable();
        }
        self.stalled.take()
    }

    /// Rolls back what is not durable. If the disk has lied about its syncs and had such changes, returns the fault that made it lie.
    pub(crate) fn lose_power(&mut self) -> Option<FaultId> {
        let is_lying = self.is_lying();
        let has_changes =
            !self.earlier_names.is_empty() || self.files.values().any(|file| !file.changes.is_empty());
        let seed = self.next_seed();

        let names_fate = if is_lying { Fate::Lost } else { Fate::Mixed };
        let kept = names_fate.reached(self.earlier_names.len(), &mut seed.fork("names").rng());
        if let Some(names) = self.earlier_names.get(kept) {
            self.names = names.clone();
        }
        self.make_names_durable();

        for (inode, file) in &mut self.files {
            let changes = std::mem::take(&mut file.changes);
            let mut rng = seed.fork_index("file", *inode).rng();
            let fate = if is_lying { Fate::Lost } else { Fate::draw(&changes, SECTOR, &mut rng) };
            crash::roll_back(&mut file.contents, changes, &[], Guarantees::NONE, &mut Draws::new(fate, rng));
        }

        if is_lying && has_changes { self.fault } else { None }
    }

    pub(crate) fn erase(&mut self) {
        self.names.clear();
        self.make_names_durable();
    }

    fn next_moment(&mut self) -> Moment {
        self.moment += 1;
        self.moment
    }

    fn next_seed(&mut self) -> Seed {
        let moment = self.next_moment();
        self.seed.fork_index("moment", moment)
    }

    fn make_names_durable(&mut self) {
        self.earlier_names.clear();
        self.files.retain(|inode, _| self.names.values().any(|named| named == inode));
    }

    fn names_to_change(&mut self) -> &mut Names {
        self.earlier_names.push(self.names.clone());
        &mut self.names
    }

    fn file(&mut self, name: &str) -> io::Result<&mut File> {
        let inode = self.names.get(name).ok_or(ErrorKind::NotFound)?;
        Ok(self.files.get_mut(inode).expect("a name has its file"))
    }

    fn write(&mut self, name: &'static str, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let moment = self.next_moment();
        if !self.names.contains_key(name) {
            self.names_to_change().insert(name, moment);
            self.files.insert(moment, File::default());
        }

        let File { contents, changes } = self.file(name)?;
        if !bytes.is_empty() {
            let written = offset..offset + bytes.len() as u64;
            changes.push(Change {
                moment,
                written,
                length: contents.length(),
                bytes: contents.read(offset, bytes.len()),
                undo: Vec::new(),
            });
            contents.write(offset, bytes);
        }
        Ok(())
    }

    fn truncate(&mut self, name: &str, length: u64) -> io::Result<()> {
        let moment = self.next_moment();
        let File { contents, changes } = self.file(name)?;

        let cut_off = contents.read(length, usize::MAX);
        changes.push(Change {
            moment,
            written: length..length,
            length: contents.length(),
            bytes: Vec::new(),
            undo: cut_off,
        });
        contents.set_length(length);
        Ok(())
    }
}

pub(crate) struct SimulatedDisk {
    pub(crate) world: SharedWorld,
    pub(crate) host: HostIx,
}

impl SimulatedDisk {
    fn with_drive<T>(&self, call: impl FnOnce(&mut Drive) -> T) -> T {
        call(&mut self.world.lock().hosts[self.host.0].drive)
    }

    /// Records that the present fault of the disk has had an effect.
    fn mark_fault(&self) {
        if let Some(fault) = self.with_drive(|drive| drive.fault) {
            self.world.lock().faults.mark(fault);
        }
    }

    /// Waits while the disk is stalled, and returns its latency.
    async fn wait_while_stalled(&self) -> Duration {
        poll_fn(|context| {
            if let Some(latency) = self.with_drive(|drive| drive.health.latency()) {
                return Poll::Ready(latency);
            }
            self.mark_fault();
            self.with_drive(|drive| drive.stalled = Some(context.waker().clone()));
            Poll::Pending
        })
        .await
    }

    async fn work_for(&self, latency: Duration) {
        let until = self.world.lock().now.after(latency);
        self.with_drive(|drive| drive.busy_until = until);

        self.world.sleep(self.host, latency).await;
    }

    /// Waits for as long as a sync takes. Returns false if the disk only pretends to have synced.
    async fn flush(&self) -> bool {
        let latency = self.wait_while_stalled().await;
        if !latency.is_zero() && self.with_drive(|drive| matches!(drive.health, DiskHealth::Answers(_))) {
            self.mark_fault();
        }

        self.work_for(latency).await;

        // The disk may have stalled during the sleep.
        self.wait_while_stalled().await;
        self.with_drive(|drive| !drive.is_lying())
    }
}

impl Disk for SimulatedDisk {
    fn path(&self) -> &Path {
        Path::new("data")
    }

    async fn read(&mut self, name: &'static str) -> io::Result<Vec<u8>> {
        self.with_drive(|drive| Ok(drive.file(name)?.contents.0.clone()))
    }

    async fn write(&mut self, name: &'static str, offset: u64, bytes: Vec<u8>) -> io::Result<()> {
        let is_refused = self.with_drive(|drive| {
            let length = drive.file(name).map_or(0, |file| file.contents.length());
            matches!(drive.health, DiskHealth::Full(_)) && offset + bytes.len() as u64 > length
        });
        if !is_refused {
            return self.with_drive(|drive| drive.write(name, offset, &bytes));
        }

        // A full disk may still take the beginning of a write.
        self.mark_fault();
        self.with_drive(|drive| {
            let fitting = drive.next_seed().rng().between(0, (bytes.len() as u64).saturating_sub(1));
            drive.write(name, offset, &bytes[..index(fitting)])
        })?;

        // The error takes time, or a machine that retries at once would keep simulated time from advancing.
        let latency = self.wait_while_stalled().await;
        self.work_for(latency).await;
        Err(ErrorKind::StorageFull.into())
    }

    async fn truncate(&mut self, name: &'static str, length: u64) -> io::Result<()> {
        self.with_drive(|drive| drive.truncate(name, length))
    }

    async fn sync(&mut self, name: &'static str) -> io::Result<()> {
        if self.flush().await {
            self.with_drive(|drive| drive.file(name).map(|file| file.changes.clear()))?;
        }
        Ok(())
    }

    async fn rename(&mut self, from: &'static str, to: &'static str) -> io::Result<()> {
        self.with_drive(|drive| {
            drive.file(from)?;
            let names = drive.names_to_change();
            let inode = names.remove(from).expect("the file exists");
            names.insert(to, inode);
            Ok(())
        })
    }

    async fn remove(&mut self, name: &'static str) -> io::Result<()> {
        self.with_drive(|drive| {
            drive.file(name)?;
            drive.names_to_change().remove(name);
            Ok(())
        })
    }

    async fn sync_directory(&mut self) -> io::Result<()> {
        if self.flush().await {
            self.with_drive(Drive::make_names_durable);
        }
        Ok(())
    }
}
