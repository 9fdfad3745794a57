//! The registers and their latest snapshot, in memory that outlives a crash.

use std::collections::BTreeMap;
use std::io::Cursor;
use std::sync::{Arc, Mutex, MutexGuard};

use openraft::storage::RaftStateMachine;
use openraft::{
    EmptyNode, Entry, EntryPayload, LogId, RaftSnapshotBuilder, Snapshot, SnapshotMeta, StoredMembership,
};
use serde::{Deserialize, Serialize};

use crate::protocol::{StorageResult, Types, Write};

type Members = StoredMembership<u64, EmptyNode>;
type Bytes = Box<Cursor<Vec<u8>>>;

#[derive(Clone, Default, Serialize, Deserialize)]
struct State {
    applied: Option<LogId<u64>>,
    members: Members,
    registers: BTreeMap<u64, u64>,
    /// The latest sequence number of each writer.
    sequences: BTreeMap<u64, u64>,
}

impl State {
    fn apply(&mut self, entry: Entry<Types>) {
        self.applied = Some(entry.log_id);

        match entry.payload {
            EntryPayload::Blank => {}
            EntryPayload::Normal(write) => self.write(&write),
            EntryPayload::Membership(members) => self.members = Members::new(self.applied, members),
        }
    }

    fn write(&mut self, write: &Write) {
        if self.sequences.get(&write.writer).is_none_or(|&latest| latest < write.sequence) {
            self.sequences.insert(write.writer, write.sequence);
            self.registers.insert(write.key, write.value);
        }
    }

    fn to_snapshot(&self) -> Snapshot<Types> {
        let bytes = serde_json::to_vec(self).expect("the state is plain data");
        let meta = SnapshotMeta {
            last_log_id: self.applied,
            last_membership: self.members.clone(),
            // Snapshots at the same log id have the same bytes, so they can share an id.
            snapshot_id: self.applied.unwrap_or_default().to_string(),
        };

        Snapshot { meta, snapshot: Box::new(Cursor::new(bytes)) }
    }
}

#[derive(Default)]
struct Disk {
    state: State,
    snapshot: Option<State>,
}

#[derive(Clone, Default)]
pub struct StateMachine(Arc<Mutex<Disk>>);

impl StateMachine {
    pub fn read(&self, key: u64) -> Option<u64> {
        self.disk().state.registers.get(&key).copied()
    }

    fn disk(&self) -> MutexGuard<'_, Disk> {
        self.0.lock().expect("a panic ends the drill")
    }
}

impl RaftSnapshotBuilder<Types> for StateMachine {
    async fn build_snapshot(&mut self) -> StorageResult<Snapshot<Types>> {
        let mut disk = self.disk();
        disk.snapshot = Some(disk.state.clone());
        Ok(disk.state.to_snapshot())
    }
}

impl RaftStateMachine<Types> for StateMachine {
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> StorageResult<(Option<LogId<u64>>, Members)> {
        let disk = self.disk();
        Ok((disk.state.applied, disk.state.members.clone()))
    }

    async fn apply<I: IntoIterator<Item = Entry<Types>>>(&mut self, entries: I) -> StorageResult<Vec<()>> {
        let mut disk = self.disk();
        Ok(entries.into_iter().map(|entry| disk.state.apply(entry)).collect())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> StorageResult<Bytes> {
        Ok(Bytes::default())
    }

    async fn install_snapshot(
        &mut self,
        _: &SnapshotMeta<u64, EmptyNode>,
        bytes: Bytes,
    ) -> StorageResult<()> {
        let state: State = serde_json::from_slice(bytes.get_ref()).expect("a snapshot arrives intact");
        *self.disk() = Disk { snapshot: Some(state.clone()), state };
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> StorageResult<Option<Snapshot<Types>>> {
        Ok(self.disk().snapshot.as_ref().map(State::to_snapshot))
    }
}
