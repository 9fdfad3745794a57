//! How clients reach a machine, and how the driver finds them again for the response.

use std::collections::BTreeMap;
use std::fmt;

use firedrill_machine::{Machine, RequestId, Seed};
use tokio::sync::{mpsc, oneshot};

/// How many requests wait for the machine before callers have to wait too.
const REQUESTS_WAITING: usize = 256;

/// Sends requests to a running machine, and stops it. Dropping all handles does not stop it.
pub struct Handle<M: Machine> {
    requests: mpsc::Sender<Submitted<M>>,
    stop: mpsc::Sender<()>,
}

/// Why a request has no response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RequestError {
    /// The driver had ended before. The request had no effect.
    #[error("the node is not running")]
    NotRunning,
    /// The driver ended while the request was waiting. It may have had its effect.
    #[error("the node stopped before it answered, so the outcome is unknown")]
    Unanswered,
}

pub(crate) struct Submitted<M: Machine> {
    pub(crate) request: M::Request,
    pub(crate) caller: oneshot::Sender<M::Response>,
}

/// The driver's side of its handles.
pub(crate) struct Callers<M: Machine> {
    pub(crate) requests: mpsc::Receiver<Submitted<M>>,
    pub(crate) stop: mpsc::Receiver<()>,
    waiting: BTreeMap<RequestId, oneshot::Sender<M::Response>>,
    /// The size of `waiting` at which callers that have given up are removed.
    sweep_at: usize,
    next_id: u64,
}

impl<M: Machine> Handle<M> {
    /// Hands a request to the machine, and waits for its response.
    ///
    /// A machine may never respond, for example if a message is lost, so put a timeout around this call. A request whose future was
    /// dropped may still have its effect.
    ///
    /// # Errors
    ///
    /// If the driver ends first.
    pub async fn request(&self, request: M::Request) -> Result<M::Response, RequestError> {
        let (caller, response) = oneshot::channel();
        self.requests.send(Submitted { request, caller }).await.map_err(|_| RequestError::NotRunning)?;
        response.await.map_err(|_| RequestError::Unanswered)
    }

    /// Has the driver call [`Machine::stop`]. [`Driver::run`](crate::Driver::run) returns once the machine has departed.
    pub fn stop(&self) {
        // If the channel is full or closed, a stop is under way or over.
        let _ = self.stop.try_send(());
    }
}

impl<M: Machine> Clone for Handle<M> {
    fn clone(&self) -> Self {
        Self { requests: self.requests.clone(), stop: self.stop.clone() }
    }
}

impl<M: Machine> fmt::Debug for Handle<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Handle").finish_non_exhaustive()
    }
}

impl<M: Machine> Callers<M> {
    pub(crate) fn new(seed: &Seed) -> (Self, Handle<M>) {
        let (submit, requests) = mpsc::channel(REQUESTS_WAITING);
        let (ask_to_stop, stop) = mpsc::channel(1);

        // Machines put ids into messages and records, so the ids of another node or an earlier start must not come again.
        // A random first id makes that improbable without any coordination, and half of the range is left for counting.
        let next_id = seed.rng().u64() >> 1;

        let callers = Self { requests, stop, waiting: BTreeMap::new(), sweep_at: REQUESTS_WAITING, next_id };
        (callers, Handle { requests: submit, stop: ask_to_stop })
    }

    pub(crate) fn register(&mut self, caller: oneshot::Sender<M::Response>) -> RequestId {
        if self.waiting.len() >= self.sweep_at {
            self.waiting.retain(|_, caller| !caller.is_closed());

            // Doubling keeps the cost of sweeps constant for each request.
            self.sweep_at = REQUESTS_WAITING.max(2 * self.waiting.len());
        }

        let id = RequestId(self.next_id);
        self.next_id += 1;
        self.waiting.insert(id, caller);
        id
    }

    /// A response to a request of an earlier start, or to one whose caller has given up, goes nowhere.
    pub(crate) fn respond(&mut self, id: RequestId, response: M::Response) {
        if let Some(caller) = self.waiting.remove(&id) {
            let _ = caller.send(response);
        }
    }
}
