//! The closed types for registers and sets, and the functions on them. They convert into the open types, which do the work.

use std::collections::BTreeSet;

use firedrill_world::{HostIx, Instant};

use super::history::{Anomaly, Contradiction, Entry, Op, Reply};
use super::workload::History;
use super::{convergence, export, linearizable};
use crate::model::scenario::Workload;

/// What a client asks. A set has one key, 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Call {
    /// Put this value under this key, or into the set.
    Write(u64, u64),
    /// What is under this key, or in the set?
    Read(u64),
}

impl Call {
    /// What it is about.
    pub const fn key(self) -> u64 {
        match self {
            Self::Write(key, _) | Self::Read(key) => key,
        }
    }
}

/// What a response means.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// It was written.
    Written,
    /// This is under the key; `None` when nothing was ever written.
    Value(Option<u64>),
    /// These are in the set.
    Values(BTreeSet<u64>),
    /// Nothing was done, and nothing will be: somebody else leads, say. The client asks the next node.
    Refused,
    /// Nobody can tell whether it was done, as after an error in the middle. The client asks the next node.
    Unknown,
}

/// One request of a client. A client asks one thing at a time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Operation {
    /// Who asked. One that gives up waiting is another client from then on, as its request may still be carried out.
    pub client: usize,
    /// The node that received the request.
    pub host: HostIx,
    /// The request.
    pub call: Call,
    /// When the request was sent.
    pub asked: Instant,
    /// What came back, and when. With none, nobody knows whether it was carried out.
    pub answer: Option<(Instant, Answer)>,
}

impl Operation {
    /// Whether it was refused: it took no part in anything.
    pub fn was_refused(&self) -> bool {
        matches!(self.answer, Some((_, Answer::Refused)))
    }
}

impl From<Call> for Op {
    fn from(call: Call) -> Self {
        match call {
            Call::Write(key, value) => Self::Write { key, value },
            Call::Read(key) => Self::Read { key },
        }
    }
}

impl From<Answer> for Reply {
    fn from(answer: Answer) -> Self {
        match answer {
            Answer::Written => Self::Done,
            Answer::Value(value) => Self::Value(value),
            Answer::Values(values) => Self::Values(values),
            Answer::Refused => Self::Refused,
            Answer::Unknown => Self::Unknown,
        }
    }
}

impl From<Operation> for Entry {
    fn from(Operation { client, host, call, asked, answer }: Operation) -> Self {
        // The checkers take any reply but a refusal for an acknowledgement, so an unknown outcome must not have one.
        let known = answer.filter(|(_, answer)| *answer != Answer::Unknown);
        Self { client, host, op: call.into(), asked, reply: known.map(|(at, answer)| (at, answer.into())) }
    }
}

/// The history of a register or a set. Empty for other workloads: a part of theirs would look like a violation.
pub(crate) fn operations(history: &History) -> Vec<Operation> {
    let answer = |reply: &Reply| match reply {
        Reply::Done => Some(Answer::Written),
        Reply::Value(value) => Some(Answer::Value(*value)),
        Reply::Values(values) => Some(Answer::Values(values.clone())),
        Reply::Refused => Some(Answer::Refused),
        Reply::Unknown
        | Reply::Rejected
        | Reply::List(_)
        | Reply::Lists(_)
        | Reply::Balances(_)
        | Reply::Token(_) => None,
    };
    let operation = |Entry { client, host, op, asked, reply }: &Entry| Operation {
        client: *client,
        host: *host,
        call: op.written().map_or(Call::Read(op.key()), |value| Call::Write(op.key(), value)),
        asked: *asked,
        answer: reply.as_ref().and_then(|(at, reply)| Some((*at, answer(reply)?))),
    };
    if history.workload.is_register_or_set() {
        history.entries.iter().map(operation).collect()
    } else {
        Vec::new()
    }
}

pub(crate) fn entries(history: &[Operation]) -> Vec<Entry> {
    history.iter().cloned().map(Entry::from).collect()
}

/// Whether all calls could have been carried out one after the other, each at some moment between question and answer. `name`
/// gives the names of hosts.
///
/// # Errors
/// Two answers that rule it out.
pub fn check(history: &[Operation], name: &dyn Fn(HostIx) -> String) -> Result<(), Box<Contradiction>> {
    linearizable::check(&entries(history), name).map_err(|found| contradiction(*found))
}

/// Holds what every node answered once writes had stopped against what the others answered, and against what was acknowledged.
pub fn converged(
    history: &[Operation],
    last: &[Operation],
    name: &dyn Fn(HostIx) -> String,
) -> Result<(), Box<Contradiction>> {
    convergence::converged(&entries(history), &entries(last), name).map_err(|found| contradiction(*found))
}

fn contradiction(Anomaly { at, hosts, fact, but, key, .. }: Anomaly) -> Box<Contradiction> {
    Box::new(Contradiction { at, hosts, fact, but, key })
}

/// The history for [Elle](https://github.com/jepsen-io/elle) and Jepsen's own checkers: a map in EDN a line, each call twice, as
/// it was asked and as it ended. Registers are transactions of one read or write, for `elle.rw-register`; sets are for
/// `jepsen.checker/set-full`. Times are in nanoseconds.
pub fn elle(history: &[Operation]) -> String {
    let is_set = history.iter().any(|operation| matches!(operation.answer, Some((_, Answer::Values(_)))));
    let mut entries = entries(history);
    if is_set {
        for entry in &mut entries {
            entry.op = entry.op.written().map_or(Op::ReadAll, |value| Op::Add { value });
        }
    }
    export::edn(&History { workload: if is_set { Workload::Set } else { Workload::Register }, entries })
}

/// The history for [Porcupine](https://github.com/anishathalye/porcupine): a JSON array that decodes into its `[]Operation`.
/// Times are in nanoseconds. A call that nobody answered returns at the end of time, and one that was refused is left out.
pub fn porcupine(history: &[Operation]) -> String {
    export::json(&History { workload: Workload::Register, entries: entries(history) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_with_an_unknown_outcome_may_be_missing_or_come_late() {
        let operation = |client, call, at, answer| Operation {
            client,
            host: HostIx(0),
            call,
            asked: Instant::from_micros(at),
            answer: Some((Instant::from_micros(at + 1), answer)),
        };
        let history = |outcome| {
            [
                operation(0, Call::Write(1, 7), 0, outcome),
                operation(1, Call::Read(1), 10, Answer::Value(None)),
                operation(1, Call::Read(1), 20, Answer::Value(Some(7))),
            ]
        };

        assert!(check(&history(Answer::Unknown), &|_| "a".to_owned()).is_ok());
        assert!(check(&history(Answer::Written), &|_| "a".to_owned()).is_err());
    }
}
