//! This node's copy of the replicated document.
//!
//! The copy is shared, not cloned, with every push that carries it; it is cloned only if it changes while a push still
//! holds it. Documents that are known to add nothing are remembered by address, so a push that repeats one costs only
//! a pointer comparison. Remembering a document keeps it alive, so an address always means one document.
//!
//! Invariant: a remembered document is below or equal to the copy. Code that removes something from the copy, or lifts
//! a refusal, calls [`Replica::forget_known`].

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cmp::Ordering;

use crate::map::SharedMap;
use crate::wire::message::{Counters, Document, Measure, Message, encode_counters};

/// How many documents that add nothing are remembered.
const KNOWN_MAX: usize = 8;

/// The document with its version.
#[derive(Debug, Clone)]
pub(crate) struct Replica {
    document: Arc<Document>,
    version: u64,
    measured: Option<(u64, Measure)>,
    /// The document without its counters, as last measured. Most changes leave that as it is.
    uncounted: Option<(Arc<Document>, Measure)>,
    known: Vec<Arc<Document>>,
    oldest_known: usize,
}

impl Replica {
    pub(crate) fn new(document: Document) -> Self {
        Self {
            document: Arc::new(document),
            version: 0,
            measured: None,
            uncounted: None,
            known: Vec::new(),
            oldest_known: 0,
        }
    }

    pub(crate) fn get(&self) -> &Document {
        &self.document
    }

    /// The document as it is now.
    pub(crate) fn shared(&self) -> Arc<Document> {
        Arc::clone(&self.document)
    }

    /// Rises with every change.
    pub(crate) fn version(&self) -> u64 {
        self.version
    }

    /// The document, to be changed.
    pub(crate) fn edit(&mut self) -> &mut Document {
        self.version += 1;
        Arc::make_mut(&mut self.document)
    }

    /// Takes over a document that says at least as much.
    pub(crate) fn adopt(&mut self, document: &Arc<Document>) {
        self.version += 1;
        self.document = Arc::clone(document);
    }

    /// The document as the message that pushes it, and how long that message is.
    pub(crate) fn push(&mut self) -> (Message, Measure) {
        let message = Message::push(Arc::clone(&self.document));
        let measure = match self.measured {
            Some((version, measure)) if version == self.version => measure,
            _ => self.measure(),
        };
        self.measured = Some((self.version, measure));
        (message, measure)
    }

    fn measure(&mut self) -> Measure {
        let now = &*self.document;
        self.uncounted.take_if(|(then, _)| !then.members.shares(&now.members) || then.folds != now.folds);
        let (_, uncounted) = self.uncounted.get_or_insert_with(|| {
            let document = Arc::new(Document { counters: Counters::new(), ..now.clone() });
            (Arc::clone(&document), Message::push(document).measure())
        });
        let mut measure = *uncounted;
        encode_counters(&now.counters, &mut measure);
        measure
    }

    /// Whether merging `document` is known to change nothing.
    pub(crate) fn knows(&self, document: &Arc<Document>) -> bool {
        Arc::ptr_eq(&self.document, document) || self.known.iter().any(|known| Arc::ptr_eq(known, document))
    }

    /// Remembers that merging `document` would change nothing from now on.
    pub(crate) fn learned(&mut self, document: &Arc<Document>) {
        if self.known.len() < KNOWN_MAX {
            self.known.push(Arc::clone(document));
        } else {
            self.known[self.oldest_known] = Arc::clone(document);
            self.oldest_known = (self.oldest_known + 1) % KNOWN_MAX;
        }
    }

    /// Something was removed, or a refusal lifted: known documents may teach again.
    pub(crate) fn forget_known(&mut self) {
        self.known.clear();
        self.oldest_known = 0;
    }
}

/// How many times longer `ours` has to be before looking keys up costs less than reading both maps.
const FEW: usize = 8;

/// Calls `visit` for every key of `theirs`, in order, with the values that each holds. Returns whether `ours` has other keys, too.
pub(crate) fn compare<K: Ord, V>(
    ours: &SharedMap<K, V>,
    theirs: &SharedMap<K, V>,
    mut visit: impl FnMut(&K, Option<&V>, &V),
) -> bool {
    let mut common = 0;
    let mut visit = |key, our: Option<&V>, their| {
        common += usize::from(our.is_some());
        visit(key, our, their);
    };
    if theirs.len() * FEW < ours.len() {
        theirs.iter().for_each(|(key, their)| visit(key, ours.get(key), their));
    } else {
        let mut ours = ours.iter();
        let mut next = ours.next();
        for (key, their) in theirs {
            let mut found = None;
            while let (None, Some((our_key, our))) = (found, next) {
                match our_key.cmp(key) {
                    Ordering::Less => {}
                    Ordering::Equal => found = Some(our),
                    Ordering::Greater => break,
                }
                next = ours.next();
            }
            visit(key, found, their);
        }
    }
    common < ours.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_key_of_theirs_is_visited_once_in_order() {
        let theirs = SharedMap::from([(2, 'x'), (3, 'y'), (9, 'z')]);
        // Whether keys are looked up or read side by side.
        for more in [0, 100] {
            let mut ours = SharedMap::from([(3, 'b')]);
            ours.extend((10..10 + more).map(|key| (key, 'c')));
            let mut seen = Vec::new();
            let has_others =
                compare(&ours, &theirs, |key, our, their| seen.push((*key, our.copied(), *their)));
            assert_eq!(seen, [(2, None, 'x'), (3, Some('b'), 'y'), (9, None, 'z')]);
            assert_eq!(has_others, more > 0);
        }
    }

    #[test]
    fn the_measure_follows_every_table() {
        let text = r#"{"members":{"a":{"incarnation":1,"status":"left"}},"counters":{"c":{"a#1":5}},"folds":{"a":1}}"#;
        let full: Document = serde_json::from_str(text).unwrap();
        let mut replica = Replica::new(Document::default());
        let edits: [&dyn Fn(&mut Document); 6] = [
            &|_| {},
            &|document| document.counters = full.counters.clone(),
            &|document| document.members = full.members.clone(),
            &|document| document.members.values_mut().for_each(|record| record.incarnation.0 = 10),
            &|document| document.folds = Some(SharedMap::new()),
            &|document| document.folds = full.folds.clone(),
        ];
        for edit in edits {
            edit(replica.edit());
            let (message, measure) = replica.push();
            assert_eq!(measure, message.measure());
        }
    }

    #[test]
    fn a_pushed_copy_is_not_changed_by_a_later_edit() {
        let mut replica = Replica::new(Document::default());
        let (Message::StatePush { state, .. }, _) = replica.push() else { panic!("a push") };
        assert!(replica.knows(&state));
        replica.edit().counters.insert(crate::id::CounterName::new("c").unwrap(), Default::default());
        assert!(state.counters.is_empty() && !replica.knows(&state));
        replica.learned(&state);
        assert!(replica.knows(&state));
        replica.forget_known();
        assert!(!replica.knows(&state));
    }
}
