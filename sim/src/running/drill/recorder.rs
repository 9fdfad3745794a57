//! A history that a test's own clients write.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill_world::{HostIx, Instant};

use crate::model::clients::{Entry, History, HistoryError, Op, Reply, judge};
use crate::model::record::BrokenRule;
use crate::model::record::basis::Basis;
use crate::model::scenario::{DrillSpec, InvariantRow, LINEARIZABLE, WORKLOAD, Workload};
use crate::model::verdict::Cause;

/// Records operations, and judges them at the end of a run.
#[derive(Debug, Default)]
pub struct Recorder {
    history: History,
    now: Instant,
    /// How many client numbers are in use, and which of them have no operation under way.
    clients: usize,
    idle_clients: BTreeSet<usize>,
}

impl Recorder {
    /// The rules that a history can break.
    pub const INVARIANTS: [InvariantRow; 2] = [LINEARIZABLE, WORKLOAD];

    /// An empty history.
    pub fn new(workload: Workload) -> Self {
        Self { history: History { workload, entries: Vec::new() }, ..Self::default() }
    }

    /// Sets the time of what is recorded next.
    pub fn advance(&mut self, now: Instant) {
        self.now = self.now.max(now);
    }

    /// Checkers take operations that touch in time as concurrent, so each record gets a microsecond of its own.
    fn next_moment(&mut self) -> Instant {
        self.now = self.now.after(Duration::from_micros(1));
        self.now
    }

    /// Records a request, and returns its index.
    pub fn invoke(&mut self, host: HostIx, op: Op) -> usize {
        let client = self.idle_clients.pop_first().unwrap_or(self.clients);
        self.clients = self.clients.max(client + 1);

        let asked = self.next_moment();
        self.history.entries.push(Entry { client, host, op, asked, reply: None });
        self.history.entries.len() - 1
    }

    /// Records the reply to the request with this index.
    pub fn complete(&mut self, index: usize, reply: Reply) {
        if reply != Reply::Unknown {
            self.history.entries[index].reply = Some((self.next_moment(), reply));
            self.idle_clients.insert(self.history.entries[index].client);
        }
    }

    /// What was recorded.
    pub fn history(&self) -> History {
        self.history.clone()
    }

    /// Checks the history, and notes in `basis` whether that was possible.
    pub fn judge(&self, scenario: &DrillSpec, basis: &mut Basis) -> Option<BrokenRule> {
        let History { workload, entries } = &self.history;
        let invariant = workload.invariant();
        let name = |host| scenario.name_of(host).to_owned();

        basis.acknowledged = entries.iter().filter_map(Entry::served).count() as u64;
        basis.checked.push(invariant.name.into());
        if let Some((check, why)) = workload.unchecked(entries) {
            basis.skip(check, why);
        }

        if basis.acknowledged == 0 {
            // The clients of a test may give up before a fault is over.
            let cause = scenario.has_faults().then_some(Cause::BlockedCheck);
            basis.miss_by(invariant.name, "no operation was acknowledged".to_owned(), cause);
            return None;
        }

        match self.checker().and_then(|checker| judge(checker, entries, &[], &name)) {
            Ok(()) => None,
            Err(HistoryError::Undecided(why)) => {
                basis.miss(invariant.name, why);
                None
            }
            Err(HistoryError::Broken(found)) => Some(BrokenRule::of_history(invariant, *found, scenario)),
        }
    }

    /// The workload whose checker can judge these operations. Our own clients keep rules that those of a test may not.
    fn checker(&self) -> Result<Workload, HistoryError> {
        let History { workload, entries } = &self.history;
        let undecided = |why: String| Err(HistoryError::Undecided(why));

        if let Some(entry) = entries.iter().find(|entry| !belongs(*workload, entry)) {
            return undecided(format!(
                "{:?} or its reply is not of the workload {workload:?}; the documentation of `Workload` and `Op` says what is",
                entry.op
            ));
        }

        let mut seen = BTreeSet::new();
        let mut written = entries.iter().filter_map(|entry| Some((entry.op.key(), entry.op.written()?)));
        if written.all(|write| seen.insert(write)) {
            Ok(*workload)
        } else if matches!(workload, Workload::Register | Workload::CasRegister) {
            // Its search does not depend on unique values.
            Ok(Workload::CasRegister)
        } else {
            undecided(
                "a value was written twice; give each operation its own, and record retries as one"
                    .to_owned(),
            )
        }
    }
}

fn belongs(workload: Workload, entry: &Entry) -> bool {
    matches!(
        (workload, &entry.op, entry.served()),
        (Workload::Register, Op::Write { .. }, None | Some(Reply::Done))
            | (Workload::Register, Op::Read { .. }, None | Some(Reply::Value(_)))
            | (Workload::Set, Op::Add { .. }, None | Some(Reply::Done))
            | (Workload::Set, Op::ReadAll, None | Some(Reply::Values(_)))
            | (Workload::CasRegister, Op::Write { .. } | Op::Read { .. } | Op::Cas { .. }, _)
            | (Workload::Log, Op::Append { .. } | Op::ReadAll, _)
            | (Workload::Queue, Op::Enqueue { .. } | Op::Dequeue, _)
            | (Workload::Bank, Op::Transfer { .. } | Op::ReadAll, _)
            | (Workload::Lock, Op::Acquire { .. } | Op::Release { .. }, _)
            | (Workload::ListAppend, Op::Txn { .. }, _)
    )
}
