//! The payload of an outgoing frame. A quiet node pushes the same document in every round, and encodes it only once.

use alloc::string::String;
use alloc::sync::{Arc, Weak};

use crate::wire::message::{Document, Message, Sink as _};

/// A payload as it is signed, and as it stands in an envelope.
#[derive(Debug, Default)]
pub(crate) struct Encoded {
    text: String,
    literal: String,
    /// The document that the text pushes. While this reference exists, an edit moves the document to another address, and no other
    /// document can take this one.
    pushed: Weak<Document>,
}

impl Encoded {
    pub(crate) fn from_text(text: &str) -> Self {
        let mut literal = String::new();
        literal.string(text);
        Self { text: text.into(), literal, pushed: Weak::new() }
    }

    /// Replaces the payload, unless it is that message already.
    pub(crate) fn set(&mut self, message: &Message) {
        if let Message::StatePush { state, inventory: None } = message {
            if self.pushed.as_ptr() == Arc::as_ptr(state) {
                return;
            }
            self.pushed = Arc::downgrade(state);
        } else {
            self.pushed = Weak::new();
        }

        self.text.clear();
        message.encode(&mut self.text);
        self.literal.clear();
        self.literal.string(&self.text);
    }

    pub(crate) fn text(&self) -> &str {
        &self.text
    }

    /// The text as a JSON string, with its quotes.
    pub(crate) fn literal(&self) -> &str {
        &self.literal
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::message::Folds;

    #[test]
    fn a_payload_is_never_stale() {
        let mut encoded = Encoded::default();
        let mut check = |message: Message| {
            encoded.set(&message);
            assert_eq!(encoded.text(), message.to_text());
            assert_eq!(encoded.literal(), serde_json::to_string(encoded.text()).unwrap());
        };

        let mut state = Arc::<Document>::default();
        check(Message::push(Arc::clone(&state)));
        check(Message::push(Arc::clone(&state)));

        Arc::make_mut(&mut state).folds = Some(Folds::new());
        check(Message::push(Arc::clone(&state)));
        check(Message::StatePush { state: Arc::clone(&state), inventory: Some(Arc::default()) });
        check(Message::push(state));
    }
}
