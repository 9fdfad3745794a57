//! The parts of a scenario: hosts, steps and expectations.

use std::time::Duration;

use firedrill_world::HostIx;
use serde::{Deserialize, Serialize};

use super::action::Action;
use super::claim::Claim;
use crate::model::file::Span;

/// `[fuzz]`: random drills on the nodes, configuration, clients and network of a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Campaign {
    /// How many seeds are played.
    pub seeds: u64,
    /// The invariant that one of them has to break; all of them have to pass when `None`.
    pub finds: Option<String>,
}

/// One host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Host {
    /// Its name.
    pub name: String,
    /// Whether it runs from the start; otherwise an `add_node` step starts it.
    pub from_start: bool,
    /// How far its wall clock is off at the start, in microseconds.
    pub wall_offset_us: i64,
}

/// A step, by its position in the drill.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct StepIx(pub usize);

/// One step of the drill: one verb at one moment. `E` is what it can wait for.
#[derive(Debug, Clone)]
pub struct Step<E = Pattern> {
    /// The id that other steps and expectations use.
    pub id: Option<String>,
    /// When it fires.
    pub start: Start<E>,
    /// What it does.
    pub action: Action,
    /// The fault ends after this long.
    pub lasts: Option<Duration>,
    /// Fires at every such event, not only at the first …
    pub each_time: bool,
    /// … or again after each such time …
    pub every: Option<Duration>,
    /// … until this moment of the run.
    pub until: Option<Duration>,
    /// Where it stands.
    pub span: Span,
}

/// When a step fires.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Start<E = Pattern> {
    /// At this time from the start.
    At(Duration),
    /// This long after another step fired for the first time.
    AfterStep(StepIx, Duration),
    /// This long after the first such event since the step before this one.
    AfterEvent(E, Duration),
}

/// Which events are meant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pattern {
    /// Of this name.
    pub event: &'static str,
    /// What it is about.
    pub about: Subject,
    /// Seen on this host; on any when `None`.
    pub on: Option<HostIx>,
}

/// What an event is about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Subject {
    /// Any host.
    Any,
    /// This host.
    Host(HostIx),
    /// A line with this in it.
    Text(String),
}

/// What an expectation demands, and when. `F` is what it can demand, `E` which events begin and end it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Expect<F = Fact, E = Pattern> {
    /// When the fact must hold.
    pub window: Window,
    /// Not before this.
    pub from: Option<Moment<E>>,
    /// Only before this.
    pub until: Option<Moment<E>>,
    /// The fact.
    pub fact: F,
    /// Where it stands.
    pub span: Span,
}

/// When a fact must hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Window {
    /// At some moment no later than this.
    By(Duration),
    /// At some moment no later than this after `from`.
    Within(Duration),
    /// At every moment.
    Always,
    /// An event: again and again, never this long without one.
    Every(Duration),
    /// At no moment.
    Never,
    /// Once the cluster has recovered.
    AtEnd,
    /// At some moment of the run.
    Sometimes,
}

impl Window {
    /// The time that it gives, where that does not count from the start of the run.
    pub const fn length_mut(&mut self) -> Option<&mut Duration> {
        match self {
            Self::Within(length) | Self::Every(length) => Some(length),
            Self::By(_) | Self::Always | Self::Never | Self::AtEnd | Self::Sometimes => None,
        }
    }
}

/// A moment of the run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Moment<E = Pattern> {
    /// From the start.
    At(Duration),
    /// When this step fired first.
    Step(StepIx),
    /// When such an event happened first.
    Event(E),
}

impl<E> Moment<E> {
    /// When it can come first, as far as the file tells. `steps` holds the same for every step.
    pub fn earliest(&self, steps: &[Duration]) -> Option<Duration> {
        match self {
            Self::At(at) => Some(*at),
            Self::Step(step) => steps.get(step.0).copied(),
            Self::Event(_) => None,
        }
    }
}

/// What is true of the cluster, or not.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fact {
    /// Such an event has happened.
    Event(Pattern),
    /// Nodes hold this for true.
    Claim(Claim),
}
