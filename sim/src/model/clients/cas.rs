//! The violations of a register with compare-and-set that need no search, and the words for those that do.

use std::collections::{BTreeMap, BTreeSet};

use super::history::{Anomaly, Checked, Entry, Names, Op, Reply, found};
use super::register;

/// Looks for two operations on one key that contradict each other. It finds none if a value is written twice.
pub(super) fn check_pairs(entries: &[&Entry], name: Names<'_>) -> Checked {
    let mut written = BTreeSet::new();
    if !entries.iter().filter_map(|entry| entry.op.written()).all(|value| written.insert(value)) {
        return Ok(());
    }
    let (mut plain, mut replaced) = (Vec::new(), BTreeMap::new());
    for &entry in entries {
        if let (&Op::Cas { key, from, .. }, Some(Reply::Done)) = (&entry.op, entry.served()) {
            if let Some(other) = replaced.insert(from, entry) {
                let fact = format!("two compare-and-sets replace {from} in key {key}");
                let but =
                    format!("it was written only once: {}, and {}", said(other, name), said(entry, name));
                return Err(found(&[other, entry], fact, but));
            }
            plain.push(entry.part(Op::Read { key }, Reply::Value(Some(from))));
        }
        let is_rejected = entry.served() == Some(&Reply::Rejected);
        plain.push(if is_rejected { entry.part(entry.op.clone(), Reply::Refused) } else { entry.clone() });
    }
    register::check(&plain.iter().collect::<Vec<_>>(), name)
}

/// No order gets past `at`. In the longest one, `after` is the last write.
pub(super) fn stuck(at: &Entry, after: Option<&Entry>, name: Names<'_>) -> Box<Anomaly> {
    let fact =
        format!("no order explains the operations on key {}; none gets past {}", at.op.key(), said(at, name));
    let but = after.map_or_else(
        || "nothing is written before it in the longest order".to_owned(),
        |write| format!("the last write before it in the longest order is {}", said(write, name)),
    );
    found(&[at, after.unwrap_or(at)], fact, but)
}

fn said(entry: &Entry, name: Names<'_>) -> String {
    let what = match (&entry.op, entry.served()) {
        (Op::Cas { from, .. }, Some(Reply::Rejected)) => {
            format!("the compare-and-set that does not find {from}")
        }
        (Op::Cas { from, to, .. }, _) => format!("the compare-and-set of {from} to {to}"),
        (_, Some(Reply::Value(value))) => format!("the read of {}", register::said(*value)),
        (op, _) => format!("the write of {}", register::said(op.written())),
    };
    format!("{what} {}", entry.place(name))
}
