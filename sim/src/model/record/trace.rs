//! One run as it can be drawn: lanes, what happened on them, and what went between them.
//!
//! A [`Trace`] knows nothing of pages, colours or pixels, so that any writer can be made from it. All times are
//! microseconds of the run; every list is in the order of time unless it says otherwise; a lane is named by its position
//! in [`Trace::lanes`]. The same run gives the same trace.
//!
//! | to draw | take |
//! |---|---|
//! | a slice of time | [`Trace::spans`]: faults, [`Lane::bands`]: what a lane was, [`Trace::sessions`] |
//! | a moment | [`Trace::marks`] |
//! | an arrow | [`Trace::messages`] |
//! | a counter | [`Trace::charts`] |
//! | what a node held for true at a moment | [`Lane::beliefs`], by [`Lane::believed`] |
//!
//! Absent: verdicts.

use std::collections::BTreeMap;

use serde::Serialize;

/// The state of a lane that does not run.
pub const DOWN: &str = "down";

/// Everything there is to see of one run.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Trace {
    /// When the run ended.
    pub end_us: u64,
    /// When the drill was over and the liveness phase began; `None` when it never came to that.
    pub settling_us: Option<u64>,
    /// The hosts in the order of the file, then what they share, if there is anything.
    pub lanes: Vec<Lane>,
    /// Frames between hosts, by the moment they were sent.
    pub messages: Vec<Message>,
    /// What was done to the cluster and lasted.
    pub spans: Vec<Span>,
    /// What happened at one moment.
    pub marks: Vec<Mark>,
    /// What one lane began and the same or another one ended, by the moment it began.
    pub sessions: Vec<Session>,
    /// Numbers over time.
    pub charts: Vec<Chart>,
    /// Requests to a store that the hosts share. They are too many to draw, but one of them may decide a failure.
    pub requests: Vec<Request>,
}

/// A request to a shared store leaves its host, or is carried out.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Request {
    /// The simulated time, in microseconds.
    pub at_us: u64,
    /// The lane that asks.
    pub from: usize,
    /// What it asks for.
    pub kind: &'static str,
    /// Whether this is the moment at which the store carries it out.
    pub is_done: bool,
}

/// One line of life.
#[derive(Debug, Clone, Serialize)]
pub struct Lane {
    /// The host's name, or what else it is called.
    pub name: String,
    /// The id it goes by in the cluster.
    pub id: String,
    /// What it is: `node`, or something that nodes share.
    pub kind: &'static str,
    /// What it was, one band after the other; where there is none it had not started yet.
    pub bands: Vec<Band>,
    /// What it held for true, by subject: each change, with the moment it was true from.
    pub beliefs: BTreeMap<&'static str, Vec<(u64, String)>>,
    /// How far its wall clock was ahead of true time, in microseconds, wherever that changed course.
    pub clock: Vec<(u64, i64)>,
}

impl Lane {
    /// What it held for true of a subject just before, and at, a moment.
    pub fn believed(&self, subject: &str, at_us: u64) -> (Option<&str>, Option<&str>) {
        let changes = self.beliefs.get(subject).map_or(&[][..], Vec::as_slice);
        let last = |count: usize| count.checked_sub(1).map(|ix| changes[ix].1.as_str());
        let before = changes.partition_point(|(from, _)| *from < at_us);
        let after = changes.partition_point(|(from, _)| *from <= at_us);
        (last(before), last(after))
    }
}

/// What a lane was for a while.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Band {
    /// From when.
    pub from_us: u64,
    /// Until when.
    pub until_us: u64,
    /// What.
    pub state: &'static str,
    /// In which term it leads, where it does.
    pub epoch: Option<u64>,
}

/// A frame from one host to another.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Message {
    /// The lane it left.
    pub from: usize,
    /// The lane it went to.
    pub to: usize,
    /// When it was sent.
    pub sent_us: u64,
    /// When it arrived, or would have; when it was sent for one that vanished on the way.
    pub ended_us: u64,
    /// Bytes of its body.
    pub bytes: usize,
    /// What it said.
    pub kind: &'static str,
    /// What became of it.
    pub fate: Fate,
    /// A fault kept it on the way.
    pub held: bool,
    /// It is the second copy of a frame.
    pub copy: bool,
}

/// What became of a frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Fate {
    /// Its node took it.
    Delivered,
    /// It arrived, and its node refused it.
    Refused,
    /// It never arrived.
    Lost,
}

/// A fault, from its beginning to its end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Span {
    /// From when.
    pub from_us: u64,
    /// Until when; the end of the run for one that never ended.
    pub until_us: u64,
    /// The fault in the words of the file.
    pub text: String,
    /// The first word of it.
    pub verb: String,
    /// The lanes that it touched.
    pub lanes: Vec<usize>,
    /// It was there for a moment only: what it did lasts by itself.
    pub momentary: bool,
}

/// Something that happened at one moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Mark {
    /// The simulated time, in microseconds.
    pub at_us: u64,
    /// On which lane.
    pub lane: usize,
    /// The lane that made it happen, where that is another one.
    pub by: Option<usize>,
    /// What sort of thing.
    pub kind: &'static str,
    /// Whether frames around it are worth keeping where there are too many.
    #[serde(skip)]
    pub matters: bool,
    /// What, in words that follow the name of the lane.
    pub text: String,
}

/// Something that lasts between lanes, such as a transaction, from its beginning to its end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Session {
    /// From when.
    pub from_us: u64,
    /// Until when; the end of the run for one that nobody ended.
    pub until_us: u64,
    /// Its name.
    pub id: String,
    /// What it is about.
    pub scope: String,
    /// The lane that began it.
    pub lane: usize,
    /// The lane that ended it.
    pub settled_by: Option<usize>,
}

/// Numbers over time that belong together.
#[derive(Debug, Clone, Serialize)]
pub struct Chart {
    /// What is counted.
    pub title: String,
    /// In what.
    pub unit: &'static str,
    /// Whether each number stands until the next, rather than for the time since the one before.
    pub steps: bool,
    /// The lines.
    pub series: Vec<Series>,
}

/// One line of a chart.
#[derive(Debug, Clone, Serialize)]
pub struct Series {
    /// Whose.
    pub name: String,
    /// The lane that it belongs to; `None` for what is true of the whole cluster.
    pub lane: Option<usize>,
    /// Moments and numbers; `None` where there is none from then on.
    pub points: Vec<(u64, Option<f64>)>,
}
