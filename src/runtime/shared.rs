//! The one piece of state that the driver and all handles share, behind a lock.
//!
//! Invariant: a caller of [`State::handle`] holds the lock until its outputs are sorted, so the queue has effects in
//! the order in which the core pushed them, whether a command or the network caused them.
//!
//! The effect queue needs no limit of its own: the core has at most one dial and one write under way per link and one
//! request per scope or settle, and every other effect answers an input that came through a bounded channel.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use firedrill_core::endpoint::Endpoint;
use firedrill_core::id::NodeId;
use firedrill_core::io::{
    Command, EndpointInput, EndpointOutput, Event, InboundId, LinkId, Outbox, Refusal, Reply,
};
use firedrill_core::issuance::writer::{Batch, Token};
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::{self as netting, AskId, Call, CallId};
use firedrill_core::netting::store::Request;
use tokio::sync::{Notify, broadcast, oneshot};

use crate::clock::Clock;
use crate::driver::Observer;
use crate::handle::{CommandError, Departure, MemberEvent};
use crate::journal::Journal;
use crate::watched::Watched;

/// How many membership events a slow subscriber may fall behind before it misses some.
const EVENTS_KEPT: usize = 256;
/// tokio's timer counts whole milliseconds; a shorter sleep would end at once, and the loop would spin.
const TIMER_GRAIN: Duration = Duration::from_millis(1);

/// The result of a call.
pub(crate) type CallReply = Result<netting::Reply, NettingError>;

/// An action that the core requests on the network, or from a store.
#[derive(Debug)]
pub(crate) enum Effect {
    Dial { link: LinkId, addr: SocketAddr },
    Write { link: LinkId, frame: Bytes },
    CloseLink { link: LinkId },
    CloseInbound { inbound: InboundId },
    Accept(bool),
    Departed { flushed: bool },
    Persist { token: Token, batch: Batch },
    Ask { ask: AskId, request: Request },
}

/// Shared by the driver and all handles.
pub(crate) struct Shared {
    pub(crate) node_id: NodeId,
    pub(crate) local_addr: SocketAddr,
    state: Mutex<State>,
    /// A command was handled outside the driver: there may be effects, and a new wake-up time.
    pub(crate) changed: Notify,
    /// How the node ended, once it has.
    ended: Watched<Option<Departure>>,
    /// Seeds to dial, too, that the driver has not taken yet.
    joined: Mutex<Vec<String>>,
}

impl Shared {
    pub(crate) fn new(
        endpoint: Endpoint,
        clock: Box<dyn Clock>,
        observer: Box<dyn Observer>,
        local_addr: SocketAddr,
    ) -> Self {
        let node_id = endpoint.node().id().clone();
        let mut journal = Journal::new(node_id.clone());
        // No layer of the core reports its own boot, so the code that boots it does.
        let incarnation = endpoint.node().boot_incarnation();
        journal.event(clock.now().instant, &Event::Started { incarnation });
        let state = State {
            journal,
            endpoint,
            clock,
            named_seeds: None,
            observer,
            outbox: Outbox::new(),
            effects: VecDeque::new(),
            events: Some(broadcast::Sender::new(EVENTS_KEPT)),
            calls: BTreeMap::new(),
            next_call: CallId(0),
        };
        let ended = Watched::new(None);
        Self {
            node_id,
            local_addr,
            state: Mutex::new(state),
            changed: Notify::new(),
            ended,
            joined: Mutex::default(),
        }
    }

    /// The state, for reading. After a panic in the core, it is what the core last left behind.
    pub(crate) fn look(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The state, for changing it; `None` once the node has ended or the core has panicked.
    pub(crate) fn drive(&self) -> Option<MutexGuard<'_, State>> {
        if self.has_ended() {
            return None;
        }
        self.state.lock().ok()
    }

    /// Applies a command at once and notifies the driver.
    pub(crate) fn command(&self, command: Command) -> Result<Reply, CommandError> {
        let reply = self.drive().and_then(|mut state| state.handle(EndpointInput::Command(command)));
        self.changed.notify_one();
        Ok(reply.ok_or(CommandError::Stopped)??)
    }

    /// Tells the issuance that the node is about to stop, and notifies the driver. Repeating it changes nothing.
    pub(crate) fn announce_stop(&self) {
        let Some(mut state) = self.drive() else { return };
        let now = state.clock.now();
        if state.endpoint.announce_stop(now.instant) {
            state.handle(EndpointInput::Wake);
            self.changed.notify_one();
        }
    }

    /// Leaves a seed for the driver and notifies it.
    pub(crate) fn join(&self, seed: String) {
        self.joined.lock().unwrap_or_else(PoisonError::into_inner).push(seed);
        self.changed.notify_one();
    }

    pub(crate) fn take_joined(&self) -> Vec<String> {
        std::mem::take(&mut *self.joined.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Submits a call and notifies the driver. Returns its number, and a receiver for the reply, which never arrives
    /// if the node ends first.
    pub(crate) fn call(&self, call: Call) -> (CallId, oneshot::Receiver<CallReply>) {
        let (caller, reply) = oneshot::channel();
        let id = match self.drive() {
            Some(mut state) => state.call(call, caller),
            None => {
                // The waiting caller has the other end.
                let _ = caller.send(Err(NettingError::Departed));
                CallId(u64::MAX)
            }
        };
        self.changed.notify_one();
        (id, reply)
    }

    /// Marks the node as ended: handles are refused from now on, and event streams end.
    pub(crate) fn end(&self, how: Departure) {
        let mut state = self.look();
        state.events = None;
        state.calls.clear();
        drop(state);
        self.ended.update(|_| Some(how));
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.ended.get().is_some()
    }

    /// Waits until the node has ended.
    pub(crate) async fn ended(&self) -> Departure {
        let how = self.ended.wait_for(|how| how.is_some()).await;
        how.unwrap_or(Departure::Cut)
    }
}

/// The core, and the data around a call to it.
pub(crate) struct State {
    pub(crate) endpoint: Endpoint,
    pub(crate) clock: Box<dyn Clock>,
    /// The addresses of the seeds that have names; none until the first lookup has ended.
    pub(crate) named_seeds: Option<Vec<SocketAddr>>,
    observer: Box<dyn Observer>,
    journal: Journal,
    /// Empty between calls; kept to reuse its allocation.
    outbox: Outbox<EndpointOutput>,
    /// Actions that the driver has yet to carry out.
    effects: VecDeque<Effect>,
    /// `None` once the node has ended.
    events: Option<broadcast::Sender<MemberEvent>>,
    /// The callers that wait for a reply of the netting.
    calls: BTreeMap<CallId, oneshot::Sender<CallReply>>,
    next_call: CallId,
}

impl State {
    fn call(&mut self, call: Call, caller: oneshot::Sender<CallReply>) -> CallId {
        let id = self.next_call;
        self.next_call.0 += 1;
        self.calls.insert(id, caller);
        self.handle(EndpointInput::Call { id, call });
        id
    }

    /// Passes one input to the core and sorts its outputs; returns the reply if it was a command.
    pub(crate) fn handle(&mut self, input: EndpointInput) -> Option<Result<Reply, Refusal>> {
        if let EndpointInput::Command(Command::Seeds(addrs)) = &input {
            self.named_seeds = Some(addrs.clone());
        }

        let now = self.clock.now();
        self.endpoint.handle(now, input.clone(), &mut self.outbox);
        self.observer.handled(&self.endpoint, now, &input, self.outbox.as_slice());
        let mut answer = None;
        for output in self.outbox.drain() {
            self.effects.push_back(match output {
                EndpointOutput::Dial { link, addr } => Effect::Dial { link, addr },
                EndpointOutput::Write { link, frame } => Effect::Write { link, frame },
                EndpointOutput::CloseLink { link } => Effect::CloseLink { link },
                EndpointOutput::CloseInbound { inbound } => Effect::CloseInbound { inbound },
                EndpointOutput::PauseAccept => Effect::Accept(false),
                EndpointOutput::ResumeAccept => Effect::Accept(true),
                EndpointOutput::Departed { flushed } => Effect::Departed { flushed },
                EndpointOutput::Persist { token, batch } => Effect::Persist { token, batch },
                EndpointOutput::Ask { ask, request } => Effect::Ask { ask, request },
                EndpointOutput::Called { id, reply } => {
                    if let Some(caller) = self.calls.remove(&id) {
                        // A caller that hung up wants no reply.
                        let _ = caller.send(reply);
                    }
                    continue;
                }
                EndpointOutput::Reply(reply) => {
                    answer = Some(reply);
                    continue;
                }
                EndpointOutput::Alarm(alarm) => {
                    self.journal.alarm(&alarm);
                    continue;
                }
                EndpointOutput::Event(event) => {
                    self.journal.event(now.instant, &event);
                    if let (Some(events), Some(event)) = (&self.events, MemberEvent::of(&event)) {
                        // If nobody subscribes, nobody misses it.
                        let _ = events.send(event);
                    }
                    continue;
                }
            });
        }
        self.journal.folding(self.endpoint.node());
        self.journal.standstill(now.instant, self.endpoint.node());
        answer
    }

    /// The oldest action that the driver has not carried out yet.
    pub(crate) fn next_effect(&mut self) -> Option<Effect> {
        self.effects.pop_front()
    }

    /// How long the driver may sleep, in whole milliseconds and at least one; `None` for ever.
    pub(crate) fn sleep(&self) -> Option<Duration> {
        let (wake, _) = self.endpoint.next_wake()?;
        let span = self.clock.timer(wake.since(self.clock.now().instant));
        Some(whole_grains(span))
    }

    /// A subscription to events from now on; already ended if the node has.
    pub(crate) fn subscribe(&self) -> Option<broadcast::Receiver<MemberEvent>> {
        self.events.as_ref().map(broadcast::Sender::subscribe)
    }
}

/// `span` rounded up to the timer's resolution, and never zero.
fn whole_grains(span: Duration) -> Duration {
    let grains = span.as_nanos().div_ceil(TIMER_GRAIN.as_nanos()).max(1);
    TIMER_GRAIN.saturating_mul(u32::try_from(grains).unwrap_or(u32::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sleep_is_whole_milliseconds_rounded_up_and_never_none() {
        let rounded = |micros| whole_grains(Duration::from_micros(micros)).as_micros();
        assert_eq!([0, 1, 1_000, 1_001].map(rounded), [1_000, 1_000, 1_000, 2_000]);
        assert!(whole_grains(Duration::MAX) >= Duration::from_secs(3600));
    }
}
