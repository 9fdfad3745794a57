//! Converts between the parts of a record and the released types, which are also the JSON formats.
//!
//! The verdict of a run never passes through them. They cannot grow, so they carry some distinctions only in their text, and this file
//! has to recover those when a caller of the library hands an outcome back.

use super::broken::BrokenRule;
use super::event::{Event, EventKind};
use super::expectation::{Expectation, ExpectationState};
use super::run::{Firing, Record};
use crate::model::outcome::{Entry, EntryKind, ExpectationResult, Failure, Numbers, Verdict, Violation};
use crate::model::scenario::{CHECKED, StepIx};

impl Record {
    /// The violation in the released formats, where an incomplete run breaks the rule `checked`.
    pub fn reported_violation(&self) -> Option<Violation> {
        self.named_rule().as_deref().or(self.violation.as_ref()).map(Violation::from)
    }

    /// The failure in the released formats.
    pub fn reported_failure(&self) -> Option<Failure> {
        self.failure().or_else(|| self.gap().map(|_| Failure::Invariant(CHECKED.name.to_owned())))
    }

    /// How the run ended, in the released formats.
    pub fn reported_verdict(&self) -> Verdict {
        match self.named_rule() {
            Some(broken) if broken.liveness => Verdict::Liveness,
            Some(_) => Verdict::Safety,
            None if self.failure().is_some() => Verdict::Expectation,
            None => Verdict::Pass,
        }
    }

    /// The counts and times, in the released formats.
    pub const fn numbers(&self) -> Numbers {
        Numbers {
            convergence_us: self.recovered_us,
            convergence_bound_us: self.recovers_within_us,
            simulated_us: self.end.as_micros(),
            events: self.stats.events,
            frames_delivered: self.stats.frames_delivered,
            frames_lost: self.stats.frames_lost,
            bytes_sent: self.stats.bytes_sent,
            increments: self.increments,
        }
    }

    /// Restores the timeline from its lines. `hosts` are the names that the line of a step may contain.
    pub(crate) fn restore_story(&mut self, story: &[Entry], hosts: &[&str]) {
        let mut firings = self.firings.iter();
        self.story = story.iter().map(|entry| restored(entry, &mut firings, hosts)).collect();
    }
}

fn restored<'f>(entry: &Entry, firings: &mut impl Iterator<Item = &'f Firing>, hosts: &[&str]) -> Event {
    let text = entry.text.as_str();
    let kind = match entry.kind {
        EntryKind::Event => {
            let mut fixed = [EventKind::Boot, EventKind::Down, EventKind::Left].into_iter();
            fixed.find(|kind| kind.fixed_text() == Some(text)).unwrap_or(EventKind::Output)
        }
        EntryKind::Fault if text.starts_with("end of ") => EventKind::FaultEnd,
        EntryKind::Fault => {
            let words: Vec<&str> =
                text.split(": ").take(1).flat_map(|head| head.split([' ', ',', '[', ']'])).collect();
            let named =
                (0..hosts.len()).filter(|host| words.contains(&hosts[*host])).map(firedrill_world::HostIx);
            EventKind::FaultStart(
                firings.next().map_or(StepIx(usize::MAX), |firing| firing.step),
                named.collect(),
            )
        }
        EntryKind::Expectation => EventKind::Expectation(None),
        EntryKind::Phase => EventKind::Phase,
        EntryKind::Violation => EventKind::Violation,
    };
    Event { at_us: entry.at_us, node: entry.node.clone(), kind, text: text.to_owned() }
}

impl EventKind {
    /// The kind of its line in a timeline.
    pub(crate) const fn category(&self) -> EntryKind {
        match self {
            Self::FaultStart(..) | Self::FaultEnd => EntryKind::Fault,
            Self::Expectation(_) => EntryKind::Expectation,
            Self::Phase => EntryKind::Phase,
            Self::Violation => EntryKind::Violation,
            Self::Output
            | Self::Landmark
            | Self::Debug
            | Self::Kernel(_)
            | Self::Breakpoint
            | Self::Boot
            | Self::Exit(_)
            | Self::Down
            | Self::Left => EntryKind::Event,
        }
    }
}

impl From<&Event> for Entry {
    fn from(event: &Event) -> Self {
        Self {
            at_us: event.at_us,
            node: event.node.clone(),
            kind: event.kind.category(),
            text: event.text.clone(),
        }
    }
}

/// A timeline in the released formats.
pub fn entries(events: &[Event]) -> Vec<Entry> {
    events.iter().map(Entry::from).collect()
}

impl From<&BrokenRule> for Violation {
    fn from(broken: &BrokenRule) -> Self {
        let BrokenRule { oracle, invariant, source, at_us, nodes, fact, contradiction, liveness, .. } =
            broken.clone();
        Self { oracle, invariant, source, at_us, nodes, fact, contradiction, liveness }
    }
}

impl From<&Violation> for BrokenRule {
    fn from(violation: &Violation) -> Self {
        let Violation { oracle, invariant, source, at_us, nodes, fact, contradiction, liveness } =
            violation.clone();
        Self { oracle, invariant, source, at_us, nodes, fact, contradiction, liveness, ..Self::default() }
    }
}

impl From<&Expectation> for ExpectationResult {
    fn from(expectation: &Expectation) -> Self {
        let Expectation { text, at_us, seen, span, .. } = expectation.clone();
        Self { text, held: expectation.has_held(), at_us, seen, span }
    }
}

impl From<&ExpectationResult> for Expectation {
    fn from(result: &ExpectationResult) -> Self {
        let ExpectationResult { text, held, at_us, seen, span } = result.clone();
        let mut unchecked = [ExpectationState::NeverOpened, ExpectationState::Undecided].into_iter();
        let state = match unchecked.find(|state| state.reason() == seen.as_deref()) {
            _ if held => ExpectationState::Held,
            Some(state) => state,
            None => ExpectationState::Missed,
        };
        Self { text, state, at_us, seen, span }
    }
}

/// Expectations in the released formats.
pub fn results(expectations: &[Expectation]) -> Vec<ExpectationResult> {
    expectations.iter().map(ExpectationResult::from).collect()
}
