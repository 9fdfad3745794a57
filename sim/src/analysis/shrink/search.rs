//! A thing on its way to the smallest that still fails.
//!
//! A [`Search`] proposes one smaller thing after the other. Whoever drives it says of each whether it still fails, by
//! [`simplify`](Search::simplify) if it does and [`complicate`](Search::complicate) if not, until there is nothing left to
//! propose; then the current one is the smallest that failed.

use std::ops::ControlFlow;

/// Proposes smaller things.
pub trait Search {
    /// What it makes smaller.
    type Value;

    /// What is proposed; at the end, the smallest that failed.
    fn current(&self) -> Self::Value;

    /// The proposal fails: goes on from there. Whether there is another.
    fn simplify(&mut self) -> bool;

    /// The proposal does not fail: goes back and tries something else. Whether there is another.
    fn complicate(&mut self) -> bool;
}

/// Drives a search from `whole`, and returns the smallest value that fails.
///
/// `fails` gets a candidate and the smallest value so far. If it breaks, the search ends early, and the reason is returned too.
#[doc(hidden)]
pub fn minimize<S: Search, B>(
    mut search: S,
    whole: S::Value,
    mut fails: impl FnMut(&S::Value, &S::Value) -> ControlFlow<B, bool>,
) -> (S::Value, Option<B>) {
    let mut least = whole;
    let mut has_candidate = search.simplify();

    while has_candidate {
        let candidate = search.current();
        has_candidate = match fails(&candidate, &least) {
            ControlFlow::Break(reason) => return (least, Some(reason)),
            ControlFlow::Continue(false) => search.complicate(),
            ControlFlow::Continue(true) => {
                least = candidate;
                search.simplify()
            }
        };
    }
    (least, None)
}
