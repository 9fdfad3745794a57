//! An ordered map for threads, processes and sockets: a system call looks the same one up a dozen times.

use std::cell::Cell;

/// Sorted by its keys. It remembers where it last found one.
pub(crate) struct IdMap<K, V> {
    entries: Vec<(K, Box<V>)>,
    last: Cell<usize>,
}

impl<K: Ord + Copy, V> IdMap<K, V> {
    pub(crate) const fn new() -> Self {
        Self { entries: Vec::new(), last: Cell::new(0) }
    }

    #[inline]
    fn find(&self, key: K) -> Result<usize, usize> {
        match self.entries.get(self.last.get()) {
            Some((found, _)) if *found == key => Ok(self.last.get()),
            _ => self.search(key),
        }
    }

    #[inline(never)]
    fn search(&self, key: K) -> Result<usize, usize> {
        self.entries.binary_search_by_key(&key, |(key, _)| *key).inspect(|at| self.last.set(*at))
    }

    #[inline]
    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        self.find(*key).ok().map(|at| &*self.entries[at].1)
    }

    #[inline]
    pub(crate) fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.find(*key).ok().map(|at| &mut *self.entries[at].1)
    }

    pub(crate) fn contains_key(&self, key: &K) -> bool {
        self.find(*key).is_ok()
    }

    pub(crate) fn insert(&mut self, key: K, value: Box<V>) {
        match self.find(key) {
            Ok(at) => self.entries[at].1 = value,
            Err(at) => self.entries.insert(at, (key, value)),
        }
    }

    pub(crate) fn remove(&mut self, key: &K) -> Option<Box<V>> {
        self.find(*key).ok().map(|at| self.entries.remove(at).1)
    }

    pub(crate) const fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = (&K, &V)> {
        self.entries.iter().map(|(key, value)| (key, &**value))
    }

    pub(crate) fn keys(&self) -> impl DoubleEndedIterator<Item = &K> {
        self.iter().map(|(key, _)| key)
    }

    pub(crate) fn values(&self) -> impl DoubleEndedIterator<Item = &V> {
        self.iter().map(|(_, value)| value)
    }
}

impl<K: Ord + Copy, V> std::ops::Index<&K> for IdMap<K, V> {
    type Output = V;

    #[inline]
    fn index(&self, key: &K) -> &V {
        self.get(key).expect("it exists")
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn it_is_an_ordered_map(edits in prop::collection::vec((0..3, 0..8_u8, any::<u8>()), 0..60)) {
            let (mut map, mut model) = (IdMap::new(), BTreeMap::new());
            for (edit, key, value) in edits {
                match edit {
                    0 => _ = (map.insert(key, Box::new(value)), model.insert(key, value)),
                    1 => prop_assert_eq!(map.remove(&key).map(|value| *value), model.remove(&key)),
                    _ => prop_assert_eq!(map.get(&key), model.get(&key)),
                }
            }
            prop_assert!(map.iter().eq(model.iter()));
        }
    }
}
