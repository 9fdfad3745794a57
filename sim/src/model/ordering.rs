//! Sorting that is cheap to compile, for code outside of the simulation's inner loop.
//!
//! std instantiates its whole sort for each closure, and again for each iterator that is collected into a B-tree. Every user of this
//! package would have to compile about a hundred copies.

use std::cmp::Ordering;

pub(crate) trait OrderByKey<T> {
    /// As `sort_by_key`: equal items keep their order.
    fn order_by_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K);
}

impl<T> OrderByKey<T> for [T] {
    fn order_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        for (one, other) in
            sorting_swaps(self.len(), &mut |one, other| key(&self[one]).cmp(&key(&self[other])))
        {
            self.swap(one, other);
        }
    }
}

/// The swaps that sort a slice, whose items are compared by their indices.
fn sorting_swaps(length: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<(usize, usize)> {
    let mut sources: Vec<usize> = (0..length).collect();
    sources.sort_by(|one, other| compare(*one, *other));

    // Follows each cycle of the permutation, and marks a finished place as its own source.
    let mut swaps = Vec::new();
    for start in 0..length {
        let mut place = start;
        loop {
            let source = std::mem::replace(&mut sources[place], place);
            if source == start {
                break;
            }
            swaps.push((place, source));
            place = source;
        }
    }
    swaps
}

pub(crate) trait Gather: Iterator + Sized {
    /// As `collect` for a map or a set, but inserts the items one by one.
    fn gather<C: Default + Extend<Self::Item>>(self) -> C {
        let mut collection = C::default();
        collection.extend(self);
        collection
    }
}

impl<I: Iterator> Gather for I {}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::OrderByKey;

    proptest! {
        #[test]
        fn the_order_is_that_of_the_stable_sort_of_std(mut items: Vec<u16>) {
            let mut expected = items.clone();
            expected.sort_by_key(|item| item % 16);

            items.order_by_key(|item| item % 16);
            prop_assert_eq!(items, expected);
        }
    }
}
