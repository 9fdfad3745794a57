//! A line of a timeline, as the terminal lays it out.

use crate::model::outcome::{Entry, EntryKind};
use crate::model::record::{Event, EventKind};

/// An event of a record, or an entry of a released timeline.
pub trait Line {
    /// The time, in microseconds of the run.
    fn at_us(&self) -> u64;

    /// The node, or `None` for the drill itself.
    fn node(&self) -> Option<&str>;

    /// How it is marked.
    fn category(&self) -> EntryKind;

    /// What happened.
    fn text(&self) -> &str;

    /// Whether a folded timeline keeps it, although it is an event of a node.
    fn is_landmark(&self) -> bool;
}

impl Line for Event {
    fn at_us(&self) -> u64 {
        self.at_us
    }

    fn node(&self) -> Option<&str> {
        self.node.as_deref()
    }

    fn category(&self) -> EntryKind {
        self.kind.category()
    }

    fn text(&self) -> &str {
        &self.text
    }

    fn is_landmark(&self) -> bool {
        self.kind == EventKind::Landmark
    }
}

impl Line for Entry {
    fn at_us(&self) -> u64 {
        self.at_us
    }

    fn node(&self) -> Option<&str> {
        self.node.as_deref()
    }

    fn category(&self) -> EntryKind {
        self.kind
    }

    fn text(&self) -> &str {
        &self.text
    }

    fn is_landmark(&self) -> bool {
        false
    }
}
