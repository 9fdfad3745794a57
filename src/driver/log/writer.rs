//! The task that writes the log, and the driver's side of it.
//!
//! Invariants: writes complete in the order in which they were submitted. After a refused write, every later write is refused too,
//! until the machine has learned of the refusal. So the log gets no gap that the machine has not chosen.

use std::collections::VecDeque;
use std::task::{Context, Poll, ready};

use firedrill_machine::{WriteId, Written};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tracing::Instrument as _;

use super::Log;
use crate::disk::Disk;
use crate::error::Error;

/// While this much waits for the disk, the machine gets no messages and no requests.
const BACKLOG_BYTES_MAX: usize = 64 << 20;
/// What a waiting write costs beside its bytes.
const OVERHEAD_BYTES: usize = 64;

/// A write, with its records encoded.
pub(crate) enum Change {
    Append(Vec<u8>),
    Replace(Vec<Vec<u8>>),
}

struct Submission {
    change: Change,
    generation: Generation,
}

/// Counts the refusals that the machine had learned of when it submitted a write.
type Generation = u64;

struct Pending {
    write: WriteId,
    /// In bytes.
    cost: usize,
    generation: Generation,
}

pub(crate) struct Writer {
    /// Both channels hold at most the entries of `pending`, which [`Self::is_backlogged`] bounds.
    changes: mpsc::UnboundedSender<Submission>,
    completions: mpsc::UnboundedReceiver<Written>,
    /// The writes that have not been reported.
    pending: VecDeque<Pending>,
    pending_bytes: usize,
    generation: Generation,
    /// A set of one task, because dropping a set aborts its tasks.
    task: JoinSet<Result<(), Error>>,
}

impl Writer {
    pub(crate) fn spawn(log: Log<impl Disk>) -> Self {
        let (changes, submitted) = mpsc::unbounded_channel();
        let (completed, completions) = mpsc::unbounded_channel();

        let mut task = JoinSet::new();
        task.spawn(write_all(log, submitted, completed).in_current_span());
        Self { changes, completions, pending: VecDeque::new(), pending_bytes: 0, generation: 0, task }
    }

    pub(crate) fn submit(&mut self, write: WriteId, change: Change) {
        let bytes = match &change {
            Change::Append(record) => record.len(),
            Change::Replace(records) => records.iter().map(Vec::len).sum(),
        };
        let cost = bytes + OVERHEAD_BYTES;
        self.pending.push_back(Pending { write, cost, generation: self.generation });
        self.pending_bytes += cost;

        // If the task has failed, `poll_completion` says so.
        let _ = self.changes.send(Submission { change, generation: self.generation });
    }

    pub(crate) const fn is_backlogged(&self) -> bool {
        self.pending_bytes > BACKLOG_BYTES_MAX
    }

    pub(crate) fn poll_completion(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Result<(WriteId, Written), Error>> {
        let Some(written) = ready!(self.completions.poll_recv(context)) else {
            let ended = ready!(poll_end(&mut self.task, context));
            return Poll::Ready(Err(ended.expect_err("the task ends by itself only after an error")));
        };

        let Pending { write, cost, generation } =
            self.pending.pop_front().expect("each completion has its write");
        self.pending_bytes -= cost;
        if written == Written::Refused {
            self.generation = self.generation.max(generation + 1);
        }
        Poll::Ready(Ok((write, written)))
    }

    /// Waits until every submitted write has completed.
    pub(crate) async fn close(self) -> Result<(), Error> {
        let Self { changes, mut task, .. } = self;
        drop(changes);
        std::future::poll_fn(|context| poll_end(&mut task, context)).await
    }
}

fn poll_end(task: &mut JoinSet<Result<(), Error>>, context: &mut Context<'_>) -> Poll<Result<(), Error>> {
    match ready!(task.poll_join_next(context)).expect("the task is joined once") {
        Ok(ended) => Poll::Ready(ended),
        Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        // The runtime is shutting down, and drops the driver next.
        Err(_) => Poll::Pending,
    }
}

/// The appends that come in during one sync share the next.
async fn write_all(
    mut log: Log<impl Disk>,
    mut submitted: mpsc::UnboundedReceiver<Submission>,
    completed: mpsc::UnboundedSender<Written>,
) -> Result<(), Error> {
    let mut first_accepted: Generation = 0;
    let mut waiting = Vec::new();

    while submitted.recv_many(&mut waiting, usize::MAX).await > 0 {
        let mut submissions = waiting.drain(..).peekable();

        while let Some(Submission { change, generation }) = submissions.next() {
            // Generations never fall, so by this bound all appends of a batch have the generation of its first.
            debug_assert!(
                generation <= first_accepted,
                "the machine learns of a refusal only after this task"
            );

            let mut count = 1;
            let written = match change {
                _ if generation < first_accepted => Written::Refused,
                Change::Replace(records) => log.replace(&records).await?,
                Change::Append(first) => {
                    let mut records = vec![first];
                    while let Some(Submission { change: Change::Append(record), .. }) =
                        submissions.next_if(|next| matches!(next.change, Change::Append(_)))
                    {
                        records.push(record);
                    }
                    count = records.len();
                    log.append(&records).await?
                }
            };

            if written == Written::Refused {
                first_accepted = first_accepted.max(generation + 1);
            }
            for _ in 0..count {
                // After the machine has departed, nobody listens.
                let _ = completed.send(written);
            }
        }
    }
    Ok(())
}
