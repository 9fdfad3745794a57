//! What firedrill has learned about a recorded visit, for the user to confirm or correct.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::model::text::say::{Fact, counted};
use crate::model::text::{Secrets, inert};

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
    /// How long a visit takes without faults, in microseconds.
    #[serde(default)]
    pub takes_us: u64,
}

/// A way in which a write can go wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WriteFault {
    /// It is acknowledged, and has no effect.
    Lost,
    /// It has only a part of its effect.
    HalfDone,
    /// It has its effect twice.
    DoneTwice,
}

impl WriteFault {
    const ALL: [Self; 3] = [Self::Lost, Self::HalfDone, Self::DoneTwice];

    fn name(&self) -> String {
        match self {
            Self::Lost => "lost",
            Self::HalfDone => "half done",
            Self::DoneTwice => "done twice",
        }
        .to_owned()
    }
}

/// A short number that a request takes from an earlier answer. Its fields are those of an entry of `carry`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TakenId {
    /// Its name in the request.
    pub field: String,
    /// The number of the request whose answer has it.
    pub from: usize,
    /// Its name in that answer.
    pub source: String,
}

/// One request of a visit.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LearnedRequest {
    /// Its method and its path.
    pub request: String,
    /// Its operation, if it is a call of GraphQL or JSON-RPC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operation: Option<String>,
    /// Its name in identities, and in `during` of a breakpoint.
    #[serde(default)]
    pub label: String,
    /// Whether it is taken to change something.
    pub is_write: bool,
    /// The recorded values that it sends first, and that differ in each visit.
    pub fresh: Vec<String>,
    /// The names of the values that later requests take from its answer.
    pub carried: Vec<String>,
    /// For a write, the numbers of the reads that show its effect.
    pub shown_by: Vec<usize>,
    /// The numbers of the earlier requests without which it cannot be sent, as it takes their values or names their objects.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub needs: Vec<usize>,
    /// The short numbers that it takes from earlier answers.
    #[serde(default)]
    pub taken: Vec<TakenId>,
    /// The names of the short numbers that it sends as recorded, although an earlier answer has them as ids.
    #[serde(default)]
    pub kept: Vec<String>,
    /// For a write, the faults of it that the reads would notice.
    #[serde(default)]
    pub noticed: Vec<WriteFault>,
    /// Whether a visit sends it again with its idempotency key after an unknown outcome.
    #[serde(default)]
    pub is_sent_again: bool,
    /// For a read, the numbers that all visits move, and that are compared with their writes.
    #[serde(default)]
    pub counted: Vec<String>,
    /// For a read, the fields that are compared after the recovery.
    pub judged: Vec<String>,
    /// For a read, the fields whose values are not.
    pub varying: Vec<String>,
    /// For a read, whether its answer is a page, in which only the visit's names are looked for.
    #[serde(default)]
    pub is_page: bool,
}

fn first_few(names: &[String]) -> String {
    let named = names[..names.len().min(NAMED_MAX)].join(", ");
    match names.len().saturating_sub(NAMED_MAX) {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}

impl LearnedRequest {
    fn name(&self) -> String {
        self.operation
            .as_ref()
            .map_or_else(|| self.request.clone(), |operation| format!("{} {operation}", self.request))
    }

    fn text(&self) -> String {
        let taken = self
            .taken
            .iter()
            .map(|TakenId { field, from, source }| format!("{field} from {source} of {from}"));
        let mut taken: Vec<String> = taken.collect();
        taken.dedup();
        let noticed: Vec<String> = self.noticed.iter().map(WriteFault::name).collect();
        let shown_by: Vec<String> = self.shown_by.iter().map(usize::to_string).collect();
        let lists = [
            ("fresh", &self.fresh),
            ("takes", &taken),
            ("keeps", &self.kept),
            ("carries", &self.carried),
            ("shown by", &shown_by),
            ("noticed if", &noticed),
            ("judges", &self.judged),
            ("counts", &self.counted),
            ("varying", &self.varying),
        ];

        let mut clauses = vec![if self.is_write { "write" } else { "read" }.to_owned()];
        for (label, names) in lists.into_iter().filter(|(_, names)| !names.is_empty()) {
            clauses.push(format!("{label} {}", first_few(names)));
        }
        if self.is_sent_again {
            clauses.push("sent again after an unknown outcome".to_owned());
        }
        if self.shown_by.is_empty() && self.judged.is_empty() && self.counted.is_empty() {
            clauses.push("not judged".to_owned());
        }
        format!("{}: {}", self.name(), clauses.join("; "))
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

        lines.into_iter().map(|line| (LABEL, inert::line(&line))).collect()
    }

    /// All requests in one line.
    pub(crate) fn summary(&self) -> String {
        let writes = self.requests.iter().filter(|request| request.is_write).count();
        let mut text =
            format!("{}, with {}", counted(self.requests.len(), "request"), counted(writes, "write"));

        if let left_out @ 1.. = self.left_out.iter().map(|(_, count)| count).sum::<usize>() {
            text += &format!("; {left_out} more left out");
        }
        text + "; --verbose shows how each is checked"
    }

    /// What no drill of this visit can notice, for the report of a campaign.
    pub(crate) fn blind_spots(&self) -> Vec<String> {
        let mut writes: BTreeMap<Vec<WriteFault>, Vec<String>> = BTreeMap::new();
        let mut fields = BTreeSet::new();
        let mut without_name = None;

        for (request, number) in self.requests.iter().zip(1..) {
            fields.extend(request.varying.iter().cloned());

            // HTTP defines these methods as idempotent.
            let is_idempotent = ["PUT ", "DELETE "].iter().any(|method| request.request.starts_with(method));
            let mut unnoticed = WriteFault::ALL.to_vec();
            unnoticed.retain(|fault| !request.noticed.contains(fault));
            unnoticed.retain(|fault| *fault != WriteFault::DoneTwice || !is_idempotent);

            if request.is_write && !unnoticed.is_empty() {
                let name = format!("request {number} (`{}`)", request.name());

                // Later writes often find their object by an id, so only a visit that has no name yet needs one.
                let has_name = self.requests[..number].iter().any(|earlier| !earlier.fresh.is_empty());
                if !has_name {
                    without_name.get_or_insert_with(|| name.clone());
                }
                writes.entry(unnoticed).or_default().push(name);
            }
        }

        let mut lines = Vec::new();
        for (faults, requests) in writes {
            let faults: Vec<String> = faults.iter().map(WriteFault::name).collect();
            lines.push(format!(
                "whether these writes are {}, as no read would show that: {}",
                faults.join(" or "),
                requests.join(", ")
            ));
        }
        if let Some(request) = without_name {
            lines.push(format!(
                "which data {request} has written, as no value of it differs between visits; in [visit], name one of its texts \
                 that firedrill may make unique for each visit, as in `fresh = [\"Acme Ltd\"]`"
            ));
        }
        if !fields.is_empty() {
            let fields = Vec::from_iter(fields).join(", ");
            lines.push(format!("the values of these fields, which vary even without faults: {fields}"));
        }
        if self.requests.iter().any(|request| request.is_page) {
            lines.push(
                "whatever a page shows beside its title and the visit's names, such as amounts".to_owned(),
            );
        }
        lines.iter().map(|line| inert::line(line)).collect()
    }

    pub(super) fn mask(&mut self, secrets: &Secrets) {
        for LearnedRequest {
            request,
            label,
            operation,
            fresh,
            carried,
            taken,
            kept,
            judged,
            counted,
            varying,
            ..
        } in &mut self.requests
        {
            secrets.mask_all(
                [fresh, carried, kept, judged, counted, varying]
                    .into_iter()
                    .flatten()
                    .chain([request, label]),
            );
            secrets.mask_all(operation);
            secrets.mask_all(taken.iter_mut().flat_map(|TakenId { field, source, .. }| [field, source]));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_that_no_value_tells_from_other_visits_gets_the_advice_to_name_one() {
        let advises = |fresh: &[&str]| {
            let fresh = fresh.iter().map(|value| (*value).to_owned()).collect();
            let write = LearnedRequest {
                request: "POST /invoices".to_owned(),
                is_write: true,
                fresh,
                ..Default::default()
            };

            let learned = Learned { requests: vec![write], ..Learned::default() };
            learned.blind_spots().iter().any(|line| line.contains("`fresh = ["))
        };

        assert!(advises(&[]));
        assert!(!advises(&["Acme Ltd"]));
    }
}
