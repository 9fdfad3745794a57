//! A server: starts openraft on its storage, and answers peers and clients.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io;
use std::rc::{Rc, Weak};
use std::sync::Arc;

use openraft::{Config, Raft, SnapshotPolicy};
use turmoil::net::{TcpListener, TcpStream};

use crate::log_store::LogStore;
use crate::network::Network;
use crate::protocol::{NODES, PORT, Request, Status, Types, receive, send};
use crate::state_machine::StateMachine;

#[derive(Clone, Default)]
pub struct Node {
    id: u64,
    log: LogStore,
    machine: StateMachine,
    /// Weak, so that a crashed node does not count as a leader.
    running: Rc<RefCell<Weak<Raft<Types>>>>,
}

impl Node {
    pub fn new(id: u64) -> Self {
        Self { id, ..Self::default() }
    }

    pub fn is_leader(&self) -> bool {
        self.running.borrow().upgrade().is_some_and(|raft| raft.metrics().borrow().state.is_leader())
    }

    pub async fn serve(self) -> turmoil::Result {
        let config = Arc::new(config().validate()?);
        let raft = Rc::new(Raft::new(self.id, config, Network, self.log, self.machine.clone()).await?);
        self.running.replace(Rc::downgrade(&raft));

        if !raft.is_initialized().await? {
            raft.initialize(BTreeSet::from(NODES)).await?;
        }

        let listener = TcpListener::bind(("0.0.0.0", PORT)).await?;
        loop {
            let (stream, _) = listener.accept().await?;
            tokio::task::spawn_local(answer(stream, raft.clone(), self.machine.clone()));
        }
    }
}

fn config() -> Config {
    Config {
        // The heartbeat interval is also the timeout of a call, which takes up to 300 ms without faults.
        heartbeat_interval: 400,
        election_timeout_min: 1000,
        election_timeout_max: 2000,
        install_snapshot_timeout: 1000,
        // The bug needs a fully purged log. The defaults, 5,000 and 1,000 entries, never lead to one.
        snapshot_policy: SnapshotPolicy::LogsSinceLast(1),
        max_in_snapshot_log_to_keep: 0,
        ..Config::default()
    }
}

async fn answer(mut stream: TcpStream, raft: Rc<Raft<Types>>, machine: StateMachine) -> io::Result<()> {
    let stream = &mut stream;

    match receive(stream).await? {
        Request::Append(request) => send(stream, raft.append_entries(request).await).await,
        Request::Snapshot(request) => send(stream, raft.install_snapshot(request).await).await,
        Request::Vote(request) => send(stream, raft.vote(request).await).await,
        Request::Write(write) => {
            let written = raft.client_write(write).await;
            send(stream, written.map(|reply| reply.log_id.index).map_err(|error| error.to_string())).await
        }
        Request::Read { key } => {
            let confirmed = raft.ensure_linearizable().await;
            send(stream, confirmed.map(|_| machine.read(key)).map_err(|error| error.to_string())).await
        }
        Request::Status => send(stream, status(&raft)).await,
    }
}

fn status(raft: &Raft<Types>) -> Status {
    let metrics = raft.metrics().borrow().clone();
    let unmatched = metrics.replication.map(|progress| {
        progress.into_iter().filter_map(|(id, matching)| matching.is_none().then_some(id)).collect()
    });

    Status {
        applied: metrics.last_applied.map(|id| id.index),
        last: metrics.last_log_index,
        purged: metrics.purged.map(|id| id.index),
        unmatched,
    }
}
