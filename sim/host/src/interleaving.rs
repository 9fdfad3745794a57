//! Follows the steps that services take for a request, and holds that request at one of them.
//!
//! The recorded visit and all kernels of a run share one [`Interleaving`]. The kernels report steps and carry out the hold, and the
//! client decides when it begins and ends.
//!
//! Invariant: a hold stops one connection or one thread, and never a host.
//!
//! Absent: the knowledge which request a step belongs to. The client sends a request alone to learn its steps, and a copy of the same
//! run repeats them in the same order.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use serde::{Deserialize, Serialize};

use crate::abi::Tid;
use crate::protocols::Access;

/// A request that takes more steps than this is in a loop, such as the wait for a lock.
const STEPS_MAX: usize = 2_000;

/// What a step is done on, and what is stopped to hold it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Lane {
    Connection(u32),
    Thread { host: usize, tid: Tid },
}

/// An exchange with another host, or a file operation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Step {
    pub(crate) lane: Lane,
    pub(crate) access: Access,
    /// The table or the file, if it is known.
    pub(crate) subject: Option<String>,
    /// The step without its literals, such as `db: SELECT a FROM t WHERE id = ?`.
    pub(crate) text: String,
}

impl Step {
    pub(crate) const fn is_exchange(&self) -> bool {
        matches!(self.lane, Lane::Connection(_))
    }
}

/// Where a request is held, by the position of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Point {
    /// The request of that exchange does not leave its host.
    Before(usize),
    /// The reply of that exchange does not leave its host, or the thread of that file operation does not go on.
    After(usize),
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Hold {
    #[default]
    None,
    /// The request will be held when it reaches this point.
    Armed(Point),
    /// The server on this host has the request, and has yet to write its reply.
    AwaitsReply(usize, Lane),
    /// This host has stopped the lane.
    Holding(usize, Lane),
}

#[derive(Debug, Default)]
struct State {
    /// The hosts that get the requests of the visit.
    entries: BTreeSet<usize>,
    /// The hosts of databases and other dependencies. Their internal work is no step of a request.
    dependencies: BTreeSet<usize>,
    /// The entries, and the services that they have called since the trace began. Empty while nothing is traced.
    actors: BTreeSet<usize>,
    steps: Vec<Step>,
    hold: Hold,
    /// Whether a hold has begun since the client last ran.
    has_news: bool,
    /// The host whose hold has ended since it last ran.
    released: Option<usize>,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Interleaving(Rc<RefCell<State>>);

/// The side of the orchestrator.
impl Interleaving {
    pub(crate) fn new(entries: BTreeSet<usize>, dependencies: BTreeSet<usize>) -> Self {
        Self(Rc::new(RefCell::new(State { entries, dependencies, ..State::default() })))
    }

    pub(crate) fn take_news_for_client(&self) -> bool {
        std::mem::take(&mut self.0.borrow_mut().has_news)
    }

    pub(crate) fn take_released_host(&self) -> Option<usize> {
        self.0.borrow_mut().released.take()
    }
}

/// The side of the client.
impl Interleaving {
    /// Begins a new trace.
    pub(crate) fn begin(&self, point: Option<Point>) {
        let state = &mut *self.0.borrow_mut();
        assert_eq!(state.hold, Hold::None, "the last trace has ended");

        state.actors.clone_from(&state.entries);
        state.steps.clear();
        state.hold = point.map_or(Hold::None, Hold::Armed);
    }

    pub(crate) fn end(&self) -> Vec<Step> {
        self.release();

        let state = &mut *self.0.borrow_mut();
        state.actors.clear();
        std::mem::take(&mut state.steps)
    }

    pub(crate) fn count_steps(&self) -> usize {
        self.0.borrow().steps.len()
    }

    pub(crate) fn held_lane(&self) -> Option<Lane> {
        if let Hold::Holding(_, lane) = self.0.borrow().hold { Some(lane) } else { None }
    }

    pub(crate) fn release(&self) {
        let state = &mut *self.0.borrow_mut();
        if let Hold::Holding(host, _) = std::mem::take(&mut state.hold) {
            state.released = Some(host);
        }
    }
}

/// The side of the kernels.
impl Interleaving {
    pub(crate) fn follows(&self, host: usize) -> bool {
        self.0.borrow().actors.contains(&host)
    }

    /// A request of an actor has reached `server`.
    pub(crate) fn note_exchange(&self, server: usize, step: Step) {
        let state = &mut *self.0.borrow_mut();
        if !state.dependencies.contains(&server) {
            state.actors.insert(server);
        }

        let lane = step.lane;
        if state.add(step) {
            state.hold = Hold::AwaitsReply(server, lane);
        }
    }

    /// A thread of an actor has used a file. Consecutive calls of one kind, such as the writes of several pages, are one step.
    pub(crate) fn note_file_operation(&self, host: usize, step: Step) {
        let state = &mut *self.0.borrow_mut();
        let lane = step.lane;
        if state.steps.last() != Some(&step) && state.add(step) {
            state.begin_hold(host, lane);
        }
    }

    /// A host is about to send data on a connection, which it has opened if `is_caller`.
    pub(crate) fn note_data(&self, host: usize, lane: Lane, is_caller: bool) {
        let state = &mut *self.0.borrow_mut();
        let is_awaited_request = is_caller
            && state.actors.contains(&host)
            && state.hold == Hold::Armed(Point::Before(state.steps.len()));

        if is_awaited_request || state.hold == Hold::AwaitsReply(host, lane) {
            state.begin_hold(host, lane);
        }
    }

    pub(crate) fn holds(&self, host: usize, lane: Lane) -> bool {
        self.0.borrow().hold == Hold::Holding(host, lane)
    }
}

impl State {
    /// Returns whether the request is to be held after this step.
    fn add(&mut self, step: Step) -> bool {
        let is_awaited = self.hold == Hold::Armed(Point::After(self.steps.len()));
        if self.steps.len() < STEPS_MAX {
            self.steps.push(step);
        }
        is_awaited
    }

    fn begin_hold(&mut self, host: usize, lane: Lane) {
        self.hold = Hold::Holding(host, lane);
        self.has_news = true;
    }
}
