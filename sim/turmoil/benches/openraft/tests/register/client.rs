//! The workload: rounds of concurrent writes and reads, after each of which all replicas must catch up.

use std::time::Duration;

use firedrill_turmoil::{Context, History, Op, Reply, Workload};
use serde::de::DeserializeOwned;
use tokio::time::{sleep, timeout};

use crate::protocol::{NODES, Request, Status, Write, call};

const ROUNDS: u64 = 8;
const TIMEOUT: Duration = Duration::from_secs(1);
const RETRY_DELAY: Duration = Duration::from_millis(100);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

pub fn workload(context: &mut Context) -> impl Future<Output = turmoil::Result> + use<> {
    let history = context.history(Workload::Register);
    let mut rng = context.rng();

    async move {
        let mut first = Client { id: 1, target: 0, history: history.clone() };
        let mut second = Client { id: 2, target: 1, history };

        for round in 0..ROUNDS {
            let indexes = tokio::join!(
                first.write_and_read(round, rng.between(0, 2)),
                second.write_and_read(round, rng.between(0, 2)),
            );
            await_replicas(indexes.0.max(indexes.1)).await;
        }

        Ok(())
    }
}

struct Client {
    id: u64,
    /// The position in `NODES` of the presumed leader.
    target: usize,
    history: History,
}

impl Client {
    /// Returns the log index of the write.
    async fn write_and_read(&mut self, sequence: u64, key: u64) -> u64 {
        let value = self.id * ROUNDS + sequence;
        let write = self.history.invoke(Op::Write { key, value });
        let index = self.ask_leader(Request::Write(Write { writer: self.id, sequence, key, value })).await;
        write.complete(Reply::Done);

        let read = self.history.invoke(Op::Read { key });
        read.complete(Reply::Value(self.ask_leader(Request::Read { key }).await));

        index
    }

    async fn ask_leader<T: DeserializeOwned>(&mut self, request: Request) -> T {
        loop {
            if let Some(Ok(reply)) = ask::<Result<T, String>>(NODES[self.target], &request).await {
                return reply;
            }

            self.target = (self.target + 1) % NODES.len();
            sleep(RETRY_DELAY).await;
        }
    }
}

/// Has no deadline: only firedrill knows when the faults end, and it fails a client that hangs after that.
async fn await_replicas(index: u64) {
    for node in NODES {
        while status(node).await.is_none_or(|status| status.applied < Some(index)) {
            report_lag(node, index).await;
            sleep(POLL_INTERVAL).await;
        }
    }
}

/// The script `run` identifies the bug by this line.
async fn report_lag(lagging: u64, index: u64) {
    for node in NODES {
        if let Some(Status { last, purged, unmatched: Some(unmatched), .. }) = status(node).await {
            tracing::info!(
                "node{lagging} lacks {index}; leader has last={last:?} purged={purged:?} unmatched={unmatched:?}"
            );
        }
    }
}

async fn status(node: u64) -> Option<Status> {
    ask(node, &Request::Status).await
}

async fn ask<T: DeserializeOwned>(node: u64, request: &Request) -> Option<T> {
    timeout(TIMEOUT, call(node, request)).await.ok()?.ok()
}
