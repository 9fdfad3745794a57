//! What sets one group of futures apart from another.
//!
//! These are correlations: a difference may be what saved a future, or a consequence of that. Of equally strong ones the earliest
//! comes first, as causes do.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::answer::{Difference, EventKind};
use super::run::Run;
use crate::model::ordering::{Gather, OrderByKey};
use crate::model::record::Change;
use crate::model::scenario::StepIx;
use crate::model::text::say::{exact_seconds, without_numbers};

/// How many differences are reported.
const DIFFERENCES_MAX: usize = 3;
/// Standard deviations by which a change to a step has to stand out. There are few of them.
const DEVIATIONS_OF_STEPS: f64 = 3.0;
/// The same for an event. Hundreds are tried, each with many deadlines.
const DEVIATIONS_OF_EVENTS: f64 = 4.0;
/// That something happens at all is easier to grasp than when. It is preferred unless it is weaker by more percentage points.
const PLAIN_BONUS: usize = 10;

/// In how many futures of how many something holds, in one group and in the other.
#[derive(Debug, Clone, Copy)]
struct Contrast([(usize, usize); 2]);

impl Contrast {
    fn of<T>(groups: [&[T]; 2], holds: impl Fn(&T) -> bool) -> Self {
        Self(groups.map(|group| (group.iter().filter(|one| holds(one)).count(), group.len())))
    }

    fn percents(self) -> [usize; 2] {
        self.0.map(|(some, all)| some * 100 / all.max(1))
    }

    /// By how many percentage points it is more common in the first group.
    fn strength(self) -> usize {
        let [first, second] = self.percents();
        first.saturating_sub(second)
    }

    /// The two-proportion z-test.
    fn is_real(self, deviations: f64) -> bool {
        let [(some, of), (others, of_others)] = self.0.map(|(some, all)| (some as f64, all as f64));
        let share = (some + others) / (of + of_others);
        let deviation = (share * (1.0 - share) * (1.0 / of + 1.0 / of_others)).sqrt();
        some / of - others / of_others > deviations * deviation
    }

    fn difference(self, text: String) -> Difference {
        let [survived_percent, failed_percent] = self.percents();
        Difference { text, survived_percent, failed_percent }
    }
}

fn changes(groups: [&[&Run]; 2]) -> Vec<(StepIx, Change, Contrast)> {
    let all: BTreeSet<_> = groups[0].iter().flat_map(|run| &run.changes).gather();
    let contrast = |change: &(StepIx, Change)| {
        (change.0, change.1, Contrast::of(groups, |run| run.changes.contains(change)))
    };
    all.into_iter().map(contrast).filter(|(.., contrast)| contrast.is_real(DEVIATIONS_OF_STEPS)).collect()
}

/// The changes to steps that are typical of the first group, one for each step. A step that repeats may be both left out and
/// shortened, and then the fault that stood is what matters.
pub(super) fn typical_changes(groups: [&[&Run]; 2]) -> BTreeMap<StepIx, Change> {
    let mut changes = changes(groups);
    changes.retain(|(.., contrast)| contrast.percents()[0] >= 40);
    changes.order_by_key(|(_, change, _)| *change == Change::Shortened);
    changes.into_iter().map(|(step, change, _)| (step, change)).gather()
}

/// What futures that survived did to the steps, and those that failed did not. Only steps that came before the failure count: a run
/// that breaks an invariant ends, so only survivors get to the others.
pub(super) fn of_steps(
    groups: [&[&Run]; 2],
    steps: &[String],
    came_before: impl Fn(StepIx) -> bool,
) -> Vec<Difference> {
    let tell = |(step, change, contrast): (StepIx, Change, Contrast)| {
        let how = match change {
            Change::LeftOut => "is left out",
            Change::Earlier => "comes earlier",
            Change::Later => "comes later",
            Change::Shortened => "ends sooner",
        };
        contrast.difference(format!("{} {how}", steps[step.0]))
    };
    changes(groups).into_iter().filter(|(step, ..)| came_before(*step)).map(tell).collect()
}

/// Something that can happen in a future.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    /// The next message of a kind on a link arrives.
    Message(String),
    /// A node reports something, whatever the numbers in it.
    Event(String),
}

impl Subject {
    fn say(&self, happens: bool, by_us: Option<u64>) -> String {
        let by = by_us.map_or_else(String::new, |by_us| format!(" by {} s", exact_seconds(by_us)));
        match (self, happens) {
            (Self::Message(message), true) => format!("{message} arrives{by}"),
            (Self::Message(message), false) => format!("{message} does not arrive{by}"),
            (Self::Event(event), true) => format!("\"{event}\" happens{by}"),
            (Self::Event(event), false) => format!("\"{event}\" does not happen{by}"),
        }
    }
}

/// When each thing happens first in a future; `None` for a message that is lost.
fn firsts(run: &Run) -> BTreeMap<Subject, Option<u64>> {
    let events = run.events.iter().filter(|event| event.kind == EventKind::Node);
    let events = events.map(|event| (Subject::Event(without_numbers(&event.text)), Some(event.at_us)));
    let messages = run.messages.iter().map(|message| {
        let text = format!("the next {} from {} to {}", message.kind, message.from, message.to);
        (Subject::Message(text), message.arrived_us)
    });
    // Of equal keys a map keeps the last.
    events.chain(messages).rev().gather()
}

/// What happened in futures that survived and not in those that failed, or the other way round, the earliest first.
pub(super) fn of_events(groups: [&[&Run]; 2]) -> Vec<Difference> {
    let groups = groups.map(|runs| runs.iter().map(|run| firsts(run)).collect::<Vec<_>>());
    let subjects: BTreeSet<&Subject> = groups.iter().flatten().flat_map(BTreeMap::keys).gather();
    let best = |subject: &Subject| {
        let when = |firsts: &BTreeMap<Subject, Option<u64>>| firsts.get(subject).copied().flatten();
        let [survived, failed] = groups.each_ref().map(|group| group.iter().map(when).collect::<Vec<_>>());
        let moments: BTreeSet<u64> = survived.iter().chain(&failed).flatten().copied().collect();
        let contrast = |happens: bool, by_us: Option<u64>| {
            let is_in_time = |at_us: u64| by_us.is_none_or(|by_us| at_us <= by_us);
            (
                happens,
                by_us,
                Contrast::of([&survived, &failed], |at_us| at_us.is_some_and(is_in_time) == happens),
            )
        };
        let deadlines = moments.iter().copied().map(Some).chain([None]);
        let (happens, by_us, contrast) = deadlines
            .flat_map(|by_us| [contrast(true, by_us), contrast(false, by_us)])
            .filter(|(.., contrast)| contrast.is_real(DEVIATIONS_OF_EVENTS))
            .max_by_key(|(_, by_us, contrast)| {
                contrast.strength() + if by_us.is_none() { PLAIN_BONUS } else { 0 }
            })?;
        Some((moments.first().copied(), contrast.difference(subject.say(happens, by_us))))
    };
    let mut found: Vec<_> = subjects.into_iter().filter_map(best).collect();
    found.order_by_key(|(first_us, _)| *first_us);
    found.into_iter().map(|(_, difference)| difference).collect()
}

/// The strongest few. Steps always have their place: they are causes for certain, as they were varied at random.
pub(super) fn strongest(of_steps: Vec<Difference>, of_events: Vec<Difference>) -> Vec<Difference> {
    let sorted = |mut all: Vec<Difference>| {
        all.order_by_key(|one| Reverse(one.survived_percent.saturating_sub(one.failed_percent)));
        all
    };
    sorted(sorted(of_steps).into_iter().chain(sorted(of_events)).take(DIFFERENCES_MAX).collect())
}
