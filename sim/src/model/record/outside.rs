//! What a run has found out about the outside services of its stack.

use serde::{Deserialize, Serialize};

use crate::model::scenario::stack::Delivery;
use crate::model::text::say::Fact;
use crate::model::text::{Secrets, inert};

/// How a user makes a reported effect a failure.
pub(crate) const HOW_TO_JUDGE: &str =
    "to fail on that, set `delivery` for the service; \"best-effort\" accepts it";

/// How calls are ascribed to the write that has caused them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Tie {
    /// The calls contain a fresh name from the write's visit, or the id of its job.
    Name,
    /// The calls contain an id that the write's visit has received in an answer.
    Id,
    /// The calls are made while the write is in flight.
    Time,
    /// No write can be found for the calls, so they are not judged.
    None,
}

/// A kind of call that the set-up has seen.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LearnedEffect {
    /// The service that receives the call.
    pub service: String,
    /// Such as `POST /v1/charges`.
    pub kind: String,
    /// The write that causes the call.
    pub write: Option<String>,
    /// How many such calls that write causes.
    pub times: usize,
    /// How those calls are ascribed to the write.
    pub tie: Tie,
    /// The `delivery` of the service.
    pub delivery: Option<Delivery>,
}

/// A lost, repeated or orphaned effect on a service without a `delivery`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportedEffect {
    /// The write, the call and what went wrong. It is the same in each drill that has this defect.
    pub summary: String,
    /// What happened in this run.
    pub fact: String,
}

/// Lines that a section of the file lacks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MissingLines {
    /// Such as `[outside.stripe]`.
    pub header: String,
    /// In TOML.
    pub lines: Vec<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct OutsideFacts {
    pub(crate) effects: Vec<LearnedEffect>,
    pub(crate) reported: Vec<ReportedEffect>,
    pub(crate) missing: Vec<MissingLines>,
}

impl LearnedEffect {
    fn text(&self) -> String {
        let Self { service, kind, times, .. } = self;
        let by = match self.tie {
            Tie::Name => "recognised by a name or job id that the client sent",
            Tie::Id => "recognised by an id that the client received",
            Tie::Time => "recognised by coming during that request",
            Tie::None => return format!("{kind} of {service}: not judged, as no write seems to cause it"),
        };

        let write = self.write.as_deref().unwrap_or_default();
        let times = if *times == 1 { "once".to_owned() } else { format!("{times} times") };
        let demand = self.delivery.map_or("only reported, as the service has no `delivery`", Delivery::name);
        format!("{kind} of {service}: {times} for {write} ({by}); {demand}")
    }
}

impl OutsideFacts {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(crate) fn add_missing(&mut self, new: MissingLines) {
        /// A client that makes up its paths would otherwise propose a route for each call.
        const LINES_MAX: usize = 20;

        let Some(section) = self.missing.iter_mut().find(|section| section.header == new.header) else {
            return self.missing.push(new);
        };
        for line in new.lines {
            if section.lines.len() < LINES_MAX && !section.lines.contains(&line) {
                section.lines.push(line);
            }
        }
    }

    pub(super) fn facts(&self) -> impl Iterator<Item = Fact> {
        let effects = self.effects.iter().map(|effect| ("effect", inert::line(&effect.text())));
        let reported = self.reported.iter().map(|it| {
            let fact = it.fact.strip_prefix("finds ").unwrap_or(&it.fact);
            ("reported", inert::line(&format!("{fact}; {HOW_TO_JUDGE}")))
        });
        effects.chain(reported)
    }

    /// What no drill can notice, for the report of a campaign.
    pub(super) fn blind_spots(&self) -> impl Iterator<Item = String> {
        let untied = self.effects.iter().filter(|effect| effect.tie == Tie::None);
        untied.map(|it| inert::line(&format!("{} of {}, which no write seems to cause", it.kind, it.service)))
    }

    pub(super) fn mask(&mut self, secrets: &Secrets) {
        for LearnedEffect { kind, write, .. } in &mut self.effects {
            secrets.mask_all(write.iter_mut().chain([kind]));
        }
        secrets.mask_all(self.reported.iter_mut().flat_map(|it| [&mut it.summary, &mut it.fact]));
        secrets.mask_all(self.missing.iter_mut().flat_map(|section| &mut section.lines));
    }
}
