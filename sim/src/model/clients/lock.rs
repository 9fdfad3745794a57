//! Whether the fencing tokens of each lock are unique, and rise in real-time order.
//!
//! Absent: mutual exclusion. A lease may expire without its holder knowing, so two holders at once prove nothing.

use std::collections::BTreeMap;

use super::history::{Checked, Entry, Names, Reply, by_key, found, inversion};

pub(super) fn check(history: &[Entry], name: Names<'_>) -> Checked {
    for (key, entries) in by_key(history) {
        let stale = |[(before, earlier), (token, later)]: [(u64, &Entry); 2]| {
            let fact = format!("lock {key} is granted with the stale token {token} {}", later.place(name));
            found(&[later, earlier], fact, format!("it was granted with {before} {}", earlier.place(name)))
        };
        let mut grants = BTreeMap::new();
        for entry in entries {
            if let Some(&Reply::Token(token)) = entry.served()
                && let Some(other) = grants.insert(token, entry)
            {
                return Err(stale([(token, other), (token, entry)]));
            }
        }
        if let Some(pair) = inversion(grants.into_iter().collect()) {
            return Err(stale(pair));
        }
    }
    Ok(())
}
