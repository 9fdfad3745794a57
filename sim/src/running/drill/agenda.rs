//! What is due, and in which order.
//!
//! At equal moments: expectations close, those about events open, what a `for` gave ends, steps fire in the order of the file,
//! expectations about state open, deadlines pass. So an expectation `from` the moment of a step sees the events of that step,
//! and the state after it; one `until` that moment sees neither. A system's own tasks say where they come in.

use std::collections::BTreeMap;

use firedrill_world::{HostIx, Instant};

use super::branch::Branch;
use super::standing::Token;
use crate::model::scenario::StepIx;

/// Something of a system's own that is due at a moment, such as the next request of a client.
pub trait Task {
    /// Where it comes in among what is due at the same moment.
    fn place(&self) -> Place;
}

/// No task: for systems that have none.
impl Task for std::convert::Infallible {
    fn place(&self) -> Place {
        match *self {}
    }
}

/// A place among what is due at the same moment, in this order. Tasks give their kind, and which of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Place {
    /// Another future begins.
    Branch,
    /// An expectation closes.
    Close(usize),
    /// An expectation about events opens.
    OpenEvents(usize),
    /// A standing fault ends.
    End(Token),
    /// A task that comes before steps.
    BeforeSteps(u8, usize),
    /// A step fires.
    Step(StepIx),
    /// An expectation about state opens.
    OpenState(usize),
    /// A task that comes after steps.
    AfterSteps(u8, usize),
    /// The last moment has passed at which an expectation could be met.
    Deadline(usize),
}

/// Something that the conductor does at a moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Due<T> {
    /// Another future begins.
    Branch(Branch),
    /// An expectation counts from here.
    Open(usize),
    /// An expectation counts until here.
    Close(usize),
    /// What a step let stand ends.
    End(Token, StepIx),
    /// A step fires, after an event on this host if it waited for one.
    Step(StepIx, Option<HostIx>),
    /// The system has something to do.
    Task(T),
    /// This was the last moment at which an expectation could be met.
    Deadline(usize, Instant),
}

/// Everything that is due in a run.
#[derive(Debug)]
pub struct Agenda<T> {
    /// By moment, place, and order of entry.
    items: BTreeMap<(Instant, Place, u64), Due<T>>,
    entered: u64,
}

impl<T: Task> Agenda<T> {
    pub(super) const fn new() -> Self {
        Self { items: BTreeMap::new(), entered: 0 }
    }

    /// Has the system do something at this moment.
    pub fn add(&mut self, at: Instant, task: T) {
        self.enter(at, task.place(), Due::Task(task));
    }

    pub(super) fn enter(&mut self, at: Instant, place: Place, due: Due<T>) {
        self.items.insert((at, place, self.entered), due);
        self.entered += 1;
    }

    /// When something is due next.
    pub(super) fn next_at(&self) -> Option<Instant> {
        self.items.first_key_value().map(|(key, _)| key.0)
    }

    /// Takes what is due by `now`, one at a time.
    pub(super) fn pop_due(&mut self, now: Instant) -> Option<Due<T>> {
        self.items.first_entry().filter(|entry| entry.key().0 <= now).map(|entry| entry.remove())
    }

    /// Takes out the steps that are due, with their moments.
    pub(super) fn take_steps(&mut self) -> Vec<(StepIx, Instant, Option<HostIx>)> {
        let mut steps = Vec::new();
        self.items.retain(|(at, ..), due| {
            let Due::Step(step, there) = due else { return true };
            steps.push((*step, *at, *there));
            false
        });
        steps
    }

    /// Drops everything that belongs to the drill proper; expectations go on.
    pub(super) fn end_drill(&mut self) {
        self.items.retain(|_, due| {
            matches!(due, Due::Branch(_) | Due::Open(_) | Due::Close(_) | Due::Deadline(..))
        });
    }

    /// The last deadline that is still ahead.
    pub(super) fn last_deadline(&self) -> Option<Instant> {
        self.items.iter().rev().find(|(_, due)| matches!(due, Due::Deadline(..))).map(|(key, _)| key.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, Clone, PartialEq, Eq)]
    struct Ask;

    impl Task for Ask {
        fn place(&self) -> Place {
            Place::AfterSteps(0, 0)
        }
    }

    fn enter(agenda: &mut Agenda<Ask>, at_us: u64, place: Place, due: Due<Ask>) {
        agenda.enter(Instant::from_micros(at_us), place, due);
    }

    #[test]
    fn equal_moments_keep_the_order_of_the_file_whatever_the_order_of_entry() {
        let mut agenda = Agenda::new();
        let step = |ix| (Place::Step(StepIx(ix)), Due::Step(StepIx(ix), None));
        let of_five = [
            (Place::Deadline(0), Due::Deadline(0, Instant::ZERO)),
            step(1),
            (Place::AfterSteps(0, 0), Due::Task(Ask)),
            step(0),
            (Place::End(Token(9)), Due::End(Token(9), StepIx(0))),
        ];
        of_five.into_iter().for_each(|(place, due)| enter(&mut agenda, 5, place, due));
        enter(&mut agenda, 4, Place::OpenState(0), Due::Open(0));
        let order: Vec<Due<Ask>> = std::iter::from_fn(|| agenda.pop_due(Instant::from_micros(5))).collect();
        let (first, second) = (Due::Step(StepIx(0), None), Due::Step(StepIx(1), None));
        assert_eq!(
            order,
            [
                Due::Open(0),
                Due::End(Token(9), StepIx(0)),
                first,
                second,
                Due::Task(Ask),
                Due::Deadline(0, Instant::ZERO)
            ]
        );
    }

    #[test]
    fn nothing_is_due_before_its_moment() {
        let mut agenda = Agenda::new();
        agenda.add(Instant::from_micros(5), Ask);
        assert_eq!(agenda.pop_due(Instant::from_micros(4)), None);
        assert_eq!(agenda.next_at(), Some(Instant::from_micros(5)));
    }

    #[test]
    fn after_the_drill_only_expectations_are_due() {
        let mut agenda = Agenda::new();
        agenda.add(Instant::from_micros(5), Ask);
        enter(&mut agenda, 6, Place::Deadline(2), Due::Deadline(2, Instant::ZERO));
        agenda.end_drill();
        assert_eq!(agenda.next_at(), Some(Instant::from_micros(6)));
        assert_eq!(agenda.last_deadline(), Some(Instant::from_micros(6)));
    }
}
