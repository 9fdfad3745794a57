//! What was worked out for each counter of a document, kept for as long as its cells are the same.
//!
//! A document of a large cluster has thousands of cells, and an event changes few of them.

use firedrill_core::wire::message::Cells;

/// One result for each counter, in the order of their names.
#[derive(Debug, Clone, Default)]
pub(crate) struct Memo<T>(Vec<(Cells, T)>);

impl<T: Copy> Memo<T> {
    /// The result for the counter at `place`, which `work` finds out if its cells are new.
    pub(crate) fn of(&mut self, place: usize, cells: &Cells, work: impl FnOnce() -> T) -> T {
        match self.0.get_mut(place) {
            Some((known, result)) if known.shares(cells) => *result,
            known => {
                let result = work();
                match known {
                    Some(known) => *known = (cells.clone(), result),
                    // Places are asked for in their order.
                    None => self.0.push((cells.clone(), result)),
                }
                result
            }
        }
    }
}
