//! The request of a visit or of a job that a failed check is about.

use serde::{Deserialize, Serialize};

use super::shown_race::ShownRace;
use crate::model::text::say::{Fact, shortened};
use crate::model::text::{Secrets, inert};

/// How much of a request or of an answer is shown.
const SHOWN_CHARS_MAX: usize = 400;

/// What tells two failures of one built-in check apart, and what shows the failure.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedRequest {
    /// The request without its ids, such as `POST /orders/*/pay`.
    pub label: String,
    /// The field that is wrong, or what came instead of the usual answer, such as `status 409`.
    pub symptom: String,
    /// The writes and the read that were compared, in their order.
    pub exchanges: Vec<ShownExchange>,
    /// The interleaving, if the failure is a race.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub race: Option<ShownRace>,
}

/// The part that a request plays in a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ExchangeRole {
    /// The write that went wrong.
    Write,
    /// The read that shows the failure.
    Read,
    /// An earlier attempt at that write, whose outcome is unknown.
    Attempt,
    /// A call to an outside service that the write has caused.
    Call,
}

impl ExchangeRole {
    const fn name(self) -> &'static str {
        match self {
            Self::Write => "write",
            Self::Read => "read",
            Self::Attempt => "attempt",
            Self::Call => "call",
        }
    }
}

/// A request with its answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShownExchange {
    /// The part that the request plays in the failure.
    pub role: ExchangeRole,
    /// The method, the target and the body.
    pub request: String,
    /// The status and the body, or why there is no answer.
    pub answer: String,
    /// A word that stays visible when a long answer is shortened.
    #[serde(skip)]
    pub focus: String,
}

impl FailedRequest {
    /// Masks secrets, and only then cuts long texts, so that no part of a secret remains.
    #[must_use]
    pub fn for_output(mut self, secrets: &Secrets) -> Self {
        let shorten = |text: &mut String, focus: &str| {
            let line = secrets.mask(text).split_whitespace().collect::<Vec<_>>().join(" ");
            *text = inert::line(&excerpt(&line, focus));
        };

        shorten(&mut self.label, "");
        shorten(&mut self.symptom, "");
        for ShownExchange { request, answer, focus, .. } in &mut self.exchanges {
            shorten(request, "");
            shorten(answer, &std::mem::take(focus));
        }
        for text in self.race.iter_mut().flat_map(ShownRace::texts_mut) {
            shorten(text, "");
        }
        self
    }
}

/// The beginning of a text, or its first word and the part around `focus` if the beginning lacks that.
fn excerpt(text: &str, focus: &str) -> String {
    let beginning = shortened(text, SHOWN_CHARS_MAX);
    if beginning.contains(focus) {
        return beginning;
    }
    let Some(at) = text.find(focus) else { return beginning };

    // The first word is the status of an answer.
    let first_word = text.split(' ').next().unwrap_or_default();
    let start = text.ceil_char_boundary(at.saturating_sub(SHOWN_CHARS_MAX / 3));
    shortened(&format!("{first_word} …{}", &text[start..]), SHOWN_CHARS_MAX)
}

impl ShownExchange {
    /// Two lines for each exchange, with their labels.
    pub(crate) fn facts(exchanges: &[Self]) -> Vec<Fact> {
        exchanges
            .iter()
            .flat_map(|it| [(it.role.name(), it.request.clone()), ("answer", it.answer.clone())])
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_answer_is_shown_where_the_visit_is_in_it() {
        let answer = format!("200 {0}Milkzq00007{0}", "ä".repeat(1_000));

        let shown = excerpt(&answer, "zq00007");

        assert!(shown.starts_with("200 …ä") && shown.contains("äMilkzq00007ä"), "{shown}");
        assert!(excerpt(&answer, "zq00008").starts_with("200 ä"));
    }
}
