//! Whether the history of registers or of a set is linearizable, key by key.

use firedrill_world::HostIx;

use super::history::{Anomaly, Entry, Reply, by_key};
use super::{register, set};

/// The replies tell which of the two a key is.
pub(super) fn check(history: &[Entry], name: &dyn Fn(HostIx) -> String) -> Result<(), Box<Anomaly>> {
    by_key(history).values().try_for_each(|operations| {
        let is_set = |operation: &&Entry| matches!(operation.reply, Some((_, Reply::Values(_))));
        if operations.iter().any(is_set) {
            set::check(operations, name)
        } else {
            register::check(operations, name)
        }
    })
}
