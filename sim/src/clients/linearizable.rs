//! Whether a history is linearizable, key by key.

use firedrill_world::HostIx;

use super::history::{Answer, Contradiction, Operation, by_key};
use super::{register, set};

/// Whether all calls could have been carried out one after the other, each at some moment between question and answer. `name`
/// gives the names of hosts.
///
/// # Errors
/// Two answers that rule it out.
pub fn check(history: &[Operation], name: &dyn Fn(HostIx) -> String) -> Result<(), Box<Contradiction>> {
    by_key(history).values().try_for_each(|operations| {
        let is_set = |operation: &&Operation| matches!(operation.answer, Some((_, Answer::Values(_))));
        if operations.iter().any(is_set) {
            set::check(operations, name)
        } else {
            register::check(operations, name)
        }
    })
}
