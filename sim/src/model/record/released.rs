//! Converts between the parts of a record and the released types, which are also the JSON formats.
//!
//! Those types cannot grow, so they carry some distinctions only in their text. This file recovers them: for the
//! outcome of the built-in cluster, and for outcomes that callers of the library pass back.

use std::borrow::Cow;

use super::broken::BrokenRule;
use super::event::{Event, EventKind};
use super::expectation::{Expectation, ExpectationState};
use super::run::{Firing, Record};
use crate::outcome::{Entry, EntryKind, ExpectationResult, Failure, Verdict, Violation};
use crate::scenario::{CHECKED, StepIx};

impl Record {
    /// The violation in the released formats, where an incomplete run breaks the rule `checked`.
    pub(crate) fn reported_violation(&self) -> Option<Cow<'_, BrokenRule>> {
        let Some(missed) = self.gap() else { return self.violation.as_ref().map(Cow::Borrowed) };
        let fact = format!("`{}` did not run: {}", missed.check, missed.why);
        Some(Cow::Owned(BrokenRule { liveness: true, ..CHECKED.broken(self.end, fact) }))
    }

    /// The failure in the released formats.
    pub(crate) fn reported_failure(&self) -> Option<Failure> {
        self.failure().or_else(|| self.gap().map(|_| Failure::Invariant(CHECKED.name.to_owned())))
    }

    /// How the run ended, in the released formats.
    pub(crate) fn reported_verdict(&self) -> Verdict {
        match self.reported_violation() {
            Some(broken) if broken.liveness => Verdict::Liveness,
            Some(_) => Verdict::Safety,
            None if self.failure().is_some() => Verdict::Expectation,
            None => Verdict::Pass,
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
        EntryKind::Expectation => EventKind::Expectation,
        EntryKind::Phase => EventKind::Phase,
        EntryKind::Violation => EventKind::Violation,
    };
    Event { at_us: entry.at_us, node: entry.node.clone(), kind, text: text.to_owned() }
}

impl From<&Event> for Entry {
    fn from(event: &Event) -> Self {
        let kind = match event.kind {
            EventKind::FaultStart(..) | EventKind::FaultEnd => EntryKind::Fault,
            EventKind::Expectation => EntryKind::Expectation,
            EventKind::Phase => EntryKind::Phase,
            EventKind::Violation => EntryKind::Violation,
            EventKind::Output
            | EventKind::Debug
            | EventKind::Kernel(_)
            | EventKind::Breakpoint
            | EventKind::Boot
            | EventKind::Exit(_)
            | EventKind::Down
            | EventKind::Left => EntryKind::Event,
        };
        Self { at_us: event.at_us, node: event.node.clone(), kind, text: event.text.clone() }
    }
}

pub(crate) fn entries(events: &[Event]) -> Vec<Entry> {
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

pub(crate) fn results(expectations: &[Expectation]) -> Vec<ExpectationResult> {
    expectations.iter().map(ExpectationResult::from).collect()
}
