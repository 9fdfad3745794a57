//! What a program last answered to a request of `state`.

/// One request may go unanswered because the node was paused while it was under way.
const UNANSWERED_MAX: u8 = 2;

#[derive(Debug, Clone, Default)]
pub(super) struct StateAnswer {
    /// Empty until the first request has had a result.
    pub(super) text: String,
    pub(super) has_succeeded: bool,
    unanswered: u8,
}

impl StateAnswer {
    /// An old answer must not stand for a program that has stopped answering.
    pub(super) fn ask(&mut self) {
        if self.unanswered < UNANSWERED_MAX {
            self.unanswered += 1;
        } else if !self.text.is_empty() {
            "(no answer)".clone_into(&mut self.text);
        }
    }

    pub(super) fn succeed(&mut self, text: String) {
        self.has_succeeded |= !text.is_empty();
        self.text = text;
        self.unanswered = 0;
    }

    pub(super) fn fail(&mut self, how: &str) {
        self.text = format!("({how})");
        self.unanswered = 0;
    }
}
