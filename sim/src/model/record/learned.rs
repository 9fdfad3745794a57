//! What firedrill has learned about a recorded visit, for the user to confirm or correct.

use serde::{Deserialize, Serialize};

use crate::model::text::Secrets;
use crate::model::text::say::Fact;

const LABEL: &str = "learned";
/// More fields are counted.
const NAMED_MAX: usize = 6;

/// A visit as it is played and judged.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Learned {
    /// The requests in their order.
    pub requests: Vec<LearnedRequest>,
    /// How many recorded requests are not played, for each reason.
    pub left_out: Vec<(String, usize)>,
}

/// One request of a visit.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LearnedRequest {
    /// Its method and its path.
    pub request: String,
    /// Whether it is taken to change something.
    pub is_write: bool,
    /// The recorded values that it sends first, and that differ in each visit.
    pub fresh: Vec<String>,
    /// The names of the values that later requests take from its answer.
    pub carried: Vec<String>,
    /// For a write, the numbers of the reads that show its effect.
    pub shown_by: Vec<usize>,
    /// For a read, the fields that are compared after the recovery.
    pub judged: Vec<String>,
    /// For a read, the fields whose values are not.
    pub varying: Vec<String>,
}

fn first_few(names: &[String]) -> String {
    let named = names[..names.len().min(NAMED_MAX)].join(", ");
    match names.len().saturating_sub(NAMED_MAX) {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}

impl LearnedRequest {
    fn text(&self) -> String {
        let shown_by: Vec<String> = self.shown_by.iter().map(usize::to_string).collect();
        let lists = [
            ("fresh", &self.fresh),
            ("carries", &self.carried),
            ("shown by", &shown_by),
            ("judges", &self.judged),
            ("varying", &self.varying),
        ];

        let mut clauses = vec![if self.is_write { "write" } else { "read" }.to_owned()];
        for (label, names) in lists.into_iter().filter(|(_, names)| !names.is_empty()) {
            clauses.push(format!("{label} {}", first_few(names)));
        }
        if self.shown_by.is_empty() && self.judged.is_empty() {
            clauses.push("not judged".to_owned());
        }
        format!("{}: {}", self.request, clauses.join("; "))
    }
}

impl Learned {
    /// A line for each request.
    pub(crate) fn facts(&self) -> Vec<Fact> {
        let numbered = self.requests.iter().zip(1..);
        let mut lines: Vec<String> =
            numbered.map(|(it, number)| format!("{number}. {}", it.text())).collect();

        let left_out: Vec<String> =
            self.left_out.iter().map(|(why, count)| format!("{why} ({count})")).collect();
        lines.extend((!left_out.is_empty()).then(|| format!("left out: {}", left_out.join(", "))));

        lines.into_iter().map(|line| (LABEL, crate::model::text::inert::line(&line))).collect()
    }

    pub(super) fn mask(&mut self, secrets: &Secrets) {
        for LearnedRequest { request, fresh, carried, judged, varying, .. } in &mut self.requests {
            secrets.mask_all([fresh, carried, judged, varying].into_iter().flatten().chain([request]));
        }
    }
}
