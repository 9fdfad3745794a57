//! Recently parsed payload texts.
//!
//! The documents of a converged cluster are equal, so most pushes repeat a text that was already parsed, often from
//! another sender. Comparing texts costs a fraction of parsing one, and the shared document that it returns lets the
//! replica skip the merge.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use crate::copy_on_write::CopyOnWrite;
use crate::wire::known_members::KnownMembers;
use crate::wire::message::{Document, Message};
use crate::wire::salvage::{self, BadEntries};

/// How many texts are kept: at most 4 × 64 KiB.
const RECENT_MAX: usize = 4;

/// A text with what it said.
#[derive(Debug, Clone)]
struct Entry {
    text: Arc<str>,
    state: Arc<Document>,
    bad: Option<BadEntries>,
}

/// The latest texts.
#[derive(Debug, Clone, Default)]
pub(crate) struct Recent {
    entries: CopyOnWrite<Vec<Entry>>,
    oldest: usize,
    /// The members of the last push that was parsed in full.
    members: Option<KnownMembers>,
    /// Texts read so far, known ones included.
    read: u64,
}

impl Recent {
    /// How many texts were read.
    pub(crate) const fn read(&self) -> u64 {
        self.read
    }

    /// Reads a payload text (step 7), with the entries that were left out.
    pub(crate) fn parse(&mut self, text: String) -> Result<(Message, Option<BadEntries>), serde_json::Error> {
        self.read += 1;
        if let Some(known) = self.entries.iter().find(|known| *known.text == *text) {
            let message = Message::push(Arc::clone(&known.state));
            return Ok((message, known.bad.clone()));
        }
        let (message, bad) = self.parse_new(&text)?;
        // An inventory is never the same twice.
        if let Message::StatePush { state, inventory: None } = &message {
            let entry = Entry { text: Arc::from(text), state: Arc::clone(state), bad: bad.clone() };
            if self.entries.len() < RECENT_MAX {
                self.entries.push(entry);
            } else {
                self.entries[self.oldest] = entry;
                self.oldest = (self.oldest + 1) % RECENT_MAX;
            }
        }
        Ok((message, bad))
    }

    fn parse_new(&mut self, text: &str) -> Result<(Message, Option<BadEntries>), serde_json::Error> {
        if let Some(message) = self.members.as_ref().and_then(|members| members.parse(text)) {
            return Ok((message, None));
        }

        let (message, bad) = salvage::read(text)?;
        if let Message::StatePush { state, inventory: None } = &message {
            self.members = Some(KnownMembers::new(&state.members));
        }
        Ok((message, bad))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_text_yields_the_same_document() {
        let mut recent = Recent::default();
        let state = |recent: &mut Recent, n: u64| {
            let text =
                alloc::format!(r#"{{"type":"state_push","state":{{"counters":{{"c":{{"a#1":{n}}}}}}}}}"#);
            let Ok((Message::StatePush { state, .. }, None)) = recent.parse(text) else { panic!("a push") };
            state
        };
        let first = state(&mut recent, 0);
        assert!(Arc::ptr_eq(&first, &state(&mut recent, 0)));
        for n in 1..=4 {
            assert!(!Arc::ptr_eq(&first, &state(&mut recent, n)));
        }
        assert!(!Arc::ptr_eq(&first, &state(&mut recent, 0)), "the oldest made room");
        assert!(recent.parse(String::from("{")).is_err());
    }
}
