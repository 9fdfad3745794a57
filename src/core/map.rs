//! The tables of a document: sorted lists that copies share.
//!
//! A document is copied, compared and walked far more often than a key is added to it, and most changes leave most of its tables as
//! they were. So a copy of a table costs a pointer, and so does finding that it has not changed.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::borrow::Borrow;
use core::{fmt, mem, ops, slice};

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Up to so many entries, reading them all is faster than a binary search.
const SCAN_MAX: usize = 8;

/// Where `key` is among entries that are sorted by key.
#[inline(always)]
pub(crate) fn position<K: Borrow<Q>, Q: Ord + ?Sized, V>(entries: &[(K, V)], key: &Q) -> Option<usize> {
    if entries.len() <= SCAN_MAX {
        entries.iter().position(|(other, _)| other.borrow() == key)
    } else {
        search(entries, key).ok()
    }
}

/// Where `key` is, or where it would be.
#[inline(never)]
pub(crate) fn search<K: Borrow<Q>, Q: Ord + ?Sized, V>(entries: &[(K, V)], key: &Q) -> Result<usize, usize> {
    entries.binary_search_by(|(other, _)| other.borrow().cmp(key))
}

/// A map in the order of its keys. Copies share their entries until one of them changes.
///
/// Adding or removing one key takes linear time, so do not do that in a loop: [`Extend`] and [`SharedMap::retain`] take many at once.
pub struct SharedMap<K, V>(Option<Arc<Vec<(K, V)>>>);

impl<K, V> SharedMap<K, V> {
    /// An empty map.
    pub const fn new() -> Self {
        Self(None)
    }

    /// Whether both are copies of the same entries. If not, they may still be equal.
    pub fn shares(&self, other: &Self) -> bool {
        self.0.as_ref().map(Arc::as_ptr) == other.0.as_ref().map(Arc::as_ptr)
    }

    /// All entries, in order.
    pub fn as_slice(&self) -> &[(K, V)] {
        self.0.as_deref().map_or(&[], Vec::as_slice)
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        self.as_slice().len()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Keys with their values, in order.
    pub fn iter(&self) -> Iter<'_, K, V> {
        Iter(self.as_slice().iter())
    }

    /// The keys, in order.
    pub fn keys(&self) -> impl Iterator<Item = &K> {
        self.iter().map(|(key, _)| key)
    }

    /// The values, in the order of their keys.
    pub fn values(&self) -> impl Iterator<Item = &V> {
        self.iter().map(|(_, value)| value)
    }

    /// The entries from the first key on that `is_before` does not hold for.
    pub fn iter_from(&self, is_before: impl Fn(&K) -> bool) -> Iter<'_, K, V> {
        let entries = self.as_slice();
        Iter(entries[entries.partition_point(|(key, _)| is_before(key))..].iter())
    }

    /// The value of a key.
    #[inline]
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let entries = self.as_slice();
        position(entries, key).map(|place| &entries[place].1)
    }

    /// Whether the key has a value.
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.get(key).is_some()
    }
}

impl<K: Ord + Clone, V: Clone> SharedMap<K, V> {
    /// The value of a key, to be changed.
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        position(self.as_slice(), key).map(|place| &mut self.edit()[place].1)
    }

    /// The value of a key, to be changed; the default if it had none.
    pub fn get_or_default(&mut self, key: K) -> &mut V
    where
        V: Default,
    {
        let entries = self.edit();
        let place = search(entries, &key).unwrap_or_else(|place| {
            entries.insert(place, (key, V::default()));
            place
        });
        &mut entries[place].1
    }

    /// The values, to be changed.
    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.edit().iter_mut().map(|(_, value)| value)
    }

    /// Sets the value of a key, and returns the one that it had.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        let entries = self.edit();
        match search(entries, &key) {
            Ok(place) => return Some(mem::replace(&mut entries[place].1, value)),
            Err(place) => entries.insert(place, (key, value)),
        }
        None
    }

    /// Removes a key, and returns its value.
    pub fn remove(&mut self, key: &K) -> Option<V> {
        position(self.as_slice(), key).map(|place| self.edit().remove(place).1)
    }

    /// Removes every entry that `keep` does not hold for.
    pub fn retain(&mut self, mut keep: impl FnMut(&K, &V) -> bool) {
        self.edit().retain(|(key, value)| keep(key, value));
    }

    /// Ends the sharing.
    fn edit(&mut self) -> &mut Vec<(K, V)> {
        Arc::make_mut(self.0.get_or_insert_default())
    }
}

/// The entries of a [`SharedMap`], in order.
#[derive(Debug, Clone)]
pub struct Iter<'a, K, V>(slice::Iter<'a, (K, V)>);

impl<'a, K, V> Iterator for Iter<'a, K, V> {
    type Item = (&'a K, &'a V);

    fn next(&mut self) -> Option<Self::Item> {
        self.0.next().map(|(key, value)| (key, value))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        self.0.size_hint()
    }
}

impl<'a, K, V> IntoIterator for &'a SharedMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Iter<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<K: Clone, V: Clone> IntoIterator for SharedMap<K, V> {
    type Item = (K, V);
    type IntoIter = alloc::vec::IntoIter<(K, V)>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.map(Arc::unwrap_or_clone).unwrap_or_default().into_iter()
    }
}

/// Of several values for one key, the last one counts.
impl<K: Ord + Clone, V: Clone> Extend<(K, V)> for SharedMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, more: I) {
        let mut more = more.into_iter().peekable();
        if more.peek().is_none() {
            return;
        }
        let entries = self.edit();
        entries.extend(more);
        sort_and_keep_last(entries);
    }
}

/// Inside `extend`, the whole sort would be compiled again for each type of iterator.
fn sort_and_keep_last<K: Ord, V>(entries: &mut Vec<(K, V)>) {
    entries.sort_by(|one, other| one.0.cmp(&other.0));
    entries.dedup_by(|later, kept| {
        let is_same = later.0 == kept.0;
        if is_same {
            mem::swap(later, kept);
        }
        is_same
    });
}

impl<K: Ord + Clone, V: Clone> FromIterator<(K, V)> for SharedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Self::new();
        map.extend(entries);
        map
    }
}

impl<K: Ord + Clone, V: Clone, const N: usize> From<[(K, V); N]> for SharedMap<K, V> {
    fn from(entries: [(K, V); N]) -> Self {
        entries.into_iter().collect()
    }
}

impl<K: Borrow<Q>, Q: Ord + ?Sized, V> ops::Index<&Q> for SharedMap<K, V> {
    type Output = V;

    fn index(&self, key: &Q) -> &V {
        self.get(key).expect("the map has this key")
    }
}

impl<K, V> Default for SharedMap<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K, V> Clone for SharedMap<K, V> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }

    fn clone_from(&mut self, source: &Self) {
        // This saves two atomic operations.
        if !self.shares(source) {
            *self = source.clone();
        }
    }
}

impl<K: Eq, V: Eq> PartialEq for SharedMap<K, V> {
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        self.shares(other) || self.as_slice() == other.as_slice()
    }
}

impl<K: Eq, V: Eq> Eq for SharedMap<K, V> {}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for SharedMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}

impl<K: Serialize, V: Serialize> Serialize for SharedMap<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self)
    }
}

impl<'de, K: Deserialize<'de> + Ord, V: Deserialize<'de>> Deserialize<'de> for SharedMap<K, V> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let sorted = BTreeMap::deserialize(deserializer)?;
        Ok(Self((!sorted.is_empty()).then(|| Arc::new(sorted.into_iter().collect()))))
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn it_behaves_as_a_tree_and_never_changes_a_copy(
            edits in vec((0..6, 0..24_u8, any::<u8>(), vec((0..24_u8, any::<u8>()), 0..6)), 0..40),
        ) {
            let (mut map, mut tree) = (SharedMap::new(), BTreeMap::new());
            for (edit, key, value, more) in edits {
                let (copy, before) = (map.clone(), tree.clone());
                let set = |old: &mut u8| mem::replace(old, value);
                match edit {
                    0 => prop_assert_eq!(map.insert(key, value), tree.insert(key, value)),
                    1 => prop_assert_eq!(map.remove(&key), tree.remove(&key)),
                    2 => prop_assert_eq!(map.get_mut(&key).map(set), tree.get_mut(&key).map(set)),
                    3 => prop_assert_eq!(set(map.get_or_default(key)), set(tree.entry(key).or_default())),
                    4 => {
                        map.retain(|other, _| other % 8 != key % 8);
                        tree.retain(|other, _| other % 8 != key % 8);
                    }
                    _ => {
                        map.extend(more.clone());
                        tree.extend(more);
                    }
                }
                prop_assert!(map.iter().eq(&tree) && copy.iter().eq(&before));
                prop_assert_eq!(map == copy, tree == before);
                prop_assert!(map.iter_from(|other| *other < key).eq(tree.range(key..)));
                prop_assert!((0..24).all(|key| map.get(&key) == tree.get(&key)));
            }
        }
    }

    #[test]
    fn an_edit_that_changes_nothing_keeps_the_sharing() {
        let mut map = SharedMap::from([(1, 'a')]);
        let copy = map.clone();
        map.extend([]);
        map.remove(&2);
        assert!(map.shares(&copy));
    }
}
