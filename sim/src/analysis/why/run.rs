//! One run, of whatever system, as far as the search looks at it.

use serde::{Deserialize, Serialize};

use super::answer::{Event, EventKind};
use crate::model::ordering::OrderByKey;
use crate::model::outcome::{Entry, EntryKind, ExpectationResult, Violation};
use crate::model::record::trace::{Fate, Request, Trace};
use crate::model::record::{BrokenRule, Change, Expectation, ExpectationState, Firing, Record};
use crate::model::scenario::StepIx;
use crate::model::text::say::time;

/// How a run ended, and, where that was asked for, what happened in it.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Run {
    /// The gravest first.
    pub(super) symptoms: Vec<Symptom>,
    pub(super) changes: Vec<(StepIx, Change)>,
    /// Every step that fired, and when.
    pub(super) fired: Vec<(StepIx, u64)>,
    pub(super) events: Vec<Event>,
    pub(super) messages: Vec<Message>,
}

/// One way in which a run failed.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Symptom {
    pub(super) of: Broken,
    pub(super) at_us: u64,
    pub(super) text: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Broken {
    Invariant(String),
    /// One that never began to count is missed for another reason than one that did.
    Expectation {
        place: usize,
        has_opened: bool,
    },
    Step(String),
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Message {
    pub(super) kind: String,
    pub(super) from: String,
    pub(super) to: String,
    pub(super) sent_us: u64,
    /// `None` if it was lost.
    pub(super) arrived_us: Option<u64>,
}

impl Run {
    /// How a run ended. `unfired` has the steps in words that had not fired by `time_limit_us`.
    pub fn new(
        violation: Option<&Violation>,
        expectations: &[ExpectationResult],
        (unfired, time_limit_us): (&[String], u64),
        changes: &[(StepIx, Change)],
    ) -> Self {
        let record = Record {
            violation: violation.map(BrokenRule::from),
            expectations: expectations.iter().map(Expectation::from).collect(),
            changes: changes.to_vec(),
            ..Record::default()
        };
        Self::of_record(&record, unfired, time_limit_us)
    }

    /// The same from a record.
    #[doc(hidden)]
    pub fn of_record(record: &Record, unfired: &[String], time_limit_us: u64) -> Self {
        let broken = record.reported_violation().map(|broken| Symptom {
            of: Broken::Invariant(broken.oracle.to_owned()),
            at_us: broken.at_us,
            text: format!("{}: {}", broken.oracle, broken.fact),
        });
        let missed =
            record.expectations.iter().enumerate().filter(|(_, expectation)| !expectation.has_held());
        let missed = missed.map(|(place, Expectation { text, at_us, seen, state, .. })| Symptom {
            of: Broken::Expectation { place, has_opened: *state != ExpectationState::NeverOpened },
            at_us: *at_us,
            text: format!("expected {text}; {}", seen.as_deref().unwrap_or("it did not hold")),
        });
        let mut missed: Vec<Symptom> = missed.collect();
        missed.order_by_key(|symptom| symptom.at_us);
        let unfired = unfired.iter().map(|step| Symptom {
            of: Broken::Step(step.clone()),
            at_us: time_limit_us,
            text: format!("{step} never fired"),
        });
        let symptoms = broken.into_iter().chain(missed).chain(unfired).collect();
        Self { symptoms, changes: record.changes.clone(), ..Self::default() }
    }

    /// The same with what happened: the steps that fired and their lines in a timeline, what a trace has, and `more`.
    #[must_use]
    pub fn with_story(self, firings: &[Firing], timeline: &[Entry], trace: &Trace, more: Vec<Event>) -> Self {
        let name = |lane: usize| trace.lanes[lane].name.clone();
        let steps = timeline.iter().filter(|entry| entry.kind == EntryKind::Fault);
        let steps =
            steps.map(|step| Event { at_us: step.at_us, kind: EventKind::Step, text: step.text.clone() });
        let marks = trace.marks.iter().map(|mark| Event {
            at_us: mark.at_us,
            kind: EventKind::Node,
            text: format!("{}: {}", name(mark.lane), mark.text),
        });
        // A delay is drawn at both moments: that of the request, and that of its answer.
        let requests = trace.requests.iter().map(|&Request { at_us, from, kind, is_done }| {
            let text = if is_done {
                format!("the store carries out {kind} for {}", name(from))
            } else {
                format!("{} sends {kind} to the store", name(from))
            };
            Event { at_us, kind: EventKind::Sent, text }
        });
        let mut events: Vec<Event> = steps.chain(marks).chain(requests).chain(more).collect();
        events.order_by_key(|event| event.at_us);
        let messages = trace.messages.iter().map(|message| Message {
            kind: if message.copy { format!("{} (a copy)", message.kind) } else { message.kind.to_owned() },
            from: name(message.from),
            to: name(message.to),
            sent_us: message.sent_us,
            arrived_us: (message.fate != Fate::Lost).then_some(message.ended_us),
        });
        let fired = firings.iter().map(|firing| (firing.step, firing.at.as_micros())).collect();
        Self { fired, events, messages: messages.collect(), ..self }
    }

    /// Whether an invariant broke, an expectation was missed, or a step never fired.
    pub fn has_failed(&self) -> bool {
        !self.symptoms.is_empty()
    }

    /// How it failed, if it did like the original. Any broken invariant counts: it ends the run, and one defect often breaks
    /// several. Other expectations do not: they describe the drill as written.
    pub(super) fn failure(&self, original: &Broken) -> Option<&Broken> {
        let mut all = self.symptoms.iter().map(|symptom| &symptom.of);
        all.find(|of| matches!(of, Broken::Invariant(_)) || *of == original)
    }

    /// Forgets what happened outside of a stretch, and all messages but the first: a hundred runs are kept at a time.
    pub(super) fn trim(&mut self, from_us: u64, until_us: u64) {
        const MESSAGES_MAX: usize = 200;
        self.events.retain(|event| (from_us..=until_us).contains(&event.at_us));
        self.messages.retain(|message| (from_us..=until_us).contains(&message.sent_us));
        self.messages.truncate(MESSAGES_MAX);
        self.messages.shrink_to_fit();
    }

    /// Every moment at which something happened.
    pub(super) fn moments(&self) -> impl Iterator<Item = u64> {
        let of_messages =
            self.messages.iter().flat_map(|message| [Some(message.sent_us), message.arrived_us]);
        self.events.iter().map(|event| event.at_us).chain(of_messages.flatten())
    }

    /// What happened from one moment on and before another.
    pub(super) fn between(&self, from_us: u64, until_us: u64) -> Vec<Event> {
        let is_in = |at_us: &u64| (from_us..until_us).contains(at_us);
        let mut events: Vec<Event> =
            self.events.iter().filter(|event| is_in(&event.at_us)).cloned().collect();
        for Message { kind, from, to, sent_us, arrived_us } in &self.messages {
            if is_in(sent_us) {
                let takes =
                    |at_us: u64| time(std::time::Duration::from_micros(at_us.saturating_sub(*sent_us)));
                let fate = arrived_us
                    .map_or_else(|| "is lost".to_owned(), |at_us| format!("takes {}", takes(at_us)));
                let text = format!("{from} sends {kind} to {to}, which {fate}");
                events.push(Event { at_us: *sent_us, kind: EventKind::Sent, text });
            }
            if let Some(at_us) = arrived_us.filter(is_in) {
                let text = format!("{to} receives {kind} from {from}");
                events.push(Event { at_us, kind: EventKind::Input, text });
            }
        }
        events
    }
}
