//! Sends the calls of clients to nodes, and passes the responses to the reference model and back to the clients.
//!
//! A whole node is called through its public handle. The event engine has only the core, so there the operations that bypass the core
//! go straight to the store.

use firedrill::record::EventKind;
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::Call;
use firedrill_core::netting::movement::Movement;
use firedrill_core::netting::names::Scope;
use firedrill_core::netting::store::{Answer, Post, Request};
use firedrill_core::time::Instant;
use firedrill_runtime::node::backend::in_memory;
use firedrill_runtime::node::{CallError, Cursor, StatementQuery};

use super::cluster::Cluster;
use super::observer::Observer;
use super::witness::Called;
use super::words;
use crate::engine::api::{CallNumber, ClientAction, Observation, Operation, Reply, Response};
use crate::engine::{Cause, Flow, HostState, Step, call_words};
use crate::oracles::model::{Invocation, Judgement, Model};
use crate::scenario::model::HostIx;
use crate::truth::world::World;

/// How a step makes its call. Workloads use the default.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct CallOptions<'a> {
    pub(super) is_narrated: bool,
    pub(super) hangs_up: bool,
    pub(super) returns: Option<&'a str>,
}

impl Observer<'_> {
    /// Runs a check of the model, if there is one.
    pub(super) fn judge(&mut self, check: impl FnOnce(&mut Model, &World) -> Judgement) {
        if let Some(model) = &mut self.calls.model
            && let Err(violation) = check(model, &self.world)
        {
            self.violated(*violation);
        }
    }

    /// Passes on the replies of a core that the drill has called directly.
    #[inline(never)]
    pub(super) fn take_core_replies(&mut self, step: &Step<'_>) -> Flow {
        if let (Cause::Call(id, _), Some((host, number))) = (step.cause, self.calls.current) {
            self.calls.in_cores.insert((host, id), number);
        }

        let mut flow = Flow::Continue;
        for (id, reply) in step.replies {
            if let Some(number) = self.calls.in_cores.remove(&(step.host, *id)) {
                let response = reply.clone().map(Reply::Core).map_err(CallError::from);
                flow = self.receive(step.at, step.host, Observation::Response(number, response));
            }
        }
        flow
    }

    /// A client has received something. The engine stops if a client may react to it.
    pub(super) fn receive(&mut self, at: Instant, host: HostIx, observation: Observation) -> Flow {
        if let Observation::Response(number, response) = &observation
            && let Some(call) = self.calls.narrated.remove(number)
        {
            let text = || format!("answers {call}: {}", call_words::response(response, None));
            self.timeline.tell_node(at, host, EventKind::Output, text);
        } else if let Observation::Status(status) = &observation {
            self.timeline.tell_node(at, host, EventKind::Output, || call_words::status(status));
        } else if let Observation::Heartbeat(commit) = &observation
            && let Some(list) = &commit.after.roster.list
            && commit.after.roster.list != commit.before.list
        {
            self.timeline.tell_node(at, host, EventKind::Landmark, || {
                let nodes = words::list(list.placement.nodes().iter().map(|node| node.as_str()));
                format!("writes version {} of the node list: {nodes}", list.version)
            });
        }

        // An eviction or a crash can also change the list, between two heartbeats.
        if let Observation::Heartbeat(commit) = &observation {
            self.calls.shared_list = commit.after.roster.list.as_ref().map(|list| list.placement.clone());
            if let Some(witness) = self.witness() {
                witness.heartbeat(at, host, commit);
            }
        }

        if let (Some(witness), Observation::Response(number, response)) = (self.witness(), &observation) {
            witness.answered(at, *number, response);
        }
        self.judge(|model, world| model.observe(world, at, host, &observation));
        self.monitor(|monitor, world| monitor.observe(world, at, host, &observation));

        if let Observation::Ready(is_ready) = observation {
            self.expectations.readiness(host, at, is_ready);
            self.tell_decisions();
        } else if let Observation::Response(number, response) = observation {
            self.calls.responses.push((number, response));
            return Flow::Stop;
        }
        if self.is_over() { Flow::Stop } else { Flow::Continue }
    }
}

impl Cluster<'_, '_> {
    /// Whether a client can reach this host now.
    pub(super) fn takes_calls(&mut self, host: HostIx) -> bool {
        self.engine.flush(&mut self.observer);
        self.engine.state(host) == HostState::Up && self.observer.has_booted(host)
    }

    /// Makes a call; none if the host takes no calls.
    pub(super) fn call(
        &mut self,
        host: HostIx,
        operation: Operation,
        options: CallOptions<'_>,
    ) -> Option<CallNumber> {
        if !self.takes_calls(host) {
            return None;
        }

        let number = self.register(host, &operation, None, options);
        if !self.engine.runs_whole_nodes() {
            self.call_without_handle(host, number, operation);
        } else if options.hangs_up {
            self.engine.submit(host, ClientAction::HangUp(number, operation));
        } else {
            self.engine.submit(host, ClientAction::Await(number, operation));
        }
        Some(number)
    }

    /// Records a batch on a host that takes calls.
    pub(super) fn call_batch(
        &mut self,
        host: HostIx,
        scope: Scope,
        movements: Vec<Movement>,
        options: CallOptions<'_>,
    ) {
        let first = CallNumber(self.observer.calls.next_number);
        for movement in &movements {
            self.register(
                host,
                &Operation::Core(Call::Record(scope.clone(), movement.clone())),
                Some(first),
                options,
            );
        }

        if self.engine.runs_whole_nodes() {
            return self.engine.submit(host, ClientAction::Batch(first, scope, movements));
        }
        for (number, call) in (first.0..).zip(Call::batch(first.0, &scope, &movements)) {
            self.call_without_handle(host, CallNumber(number), Operation::Core(call));
        }
    }

    fn register(
        &mut self,
        host: HostIx,
        operation: &Operation,
        batch: Option<CallNumber>,
        options: CallOptions<'_>,
    ) -> CallNumber {
        let at = self.engine.now();
        let number = CallNumber(self.observer.calls.next_number);
        if let Some(witness) = self.observer.witness() {
            witness.called(at, host, Called { number, batch, operation });
        }

        let awaits = (batch.is_none() && !options.hangs_up).then_some(number);
        self.observer.monitor(|monitor, world| monitor.called(world, at, host, operation, awaits));

        let calls = &mut self.observer.calls;
        calls.next_number += 1;

        if options.is_narrated && !options.hangs_up && self.observer.timeline.is_on() {
            calls.narrated.insert(number, call_words::operation(operation));
        }
        if let Some(model) = &mut calls.model {
            let returns = options.returns.map(str::to_owned);
            model.begin(
                number,
                Invocation {
                    host,
                    at,
                    operation: operation.clone(),
                    batch,
                    hangs_up: options.hangs_up,
                    returns,
                },
            );
        }
        number
    }

    fn call_without_handle(&mut self, host: HostIx, number: CallNumber, operation: Operation) {
        self.observer.calls.current = Some((host, number));

        if let Operation::Core(call) = operation {
            self.engine.call(host, call, &mut self.observer);
        } else {
            let response = self.call_store(host, &operation);
            self.observer.receive(self.engine.now(), host, Observation::Response(number, response));
        }
        self.observer.calls.current = None;
    }

    fn call_store(&mut self, host: HostIx, operation: &Operation) -> Response {
        if self.scenario.hosts[host.0].netting.is_none() {
            return Err(NettingError::Off.into());
        }
        if !self.engine.reaches_store(host, matches!(operation, Operation::Transfer(_))) {
            return Err(NettingError::Unavailable.into());
        }

        let request = match operation.clone() {
            Operation::Transfer(movement) => Request::Transfer(movement),
            Operation::Statement(StatementQuery { account, currency, until_ms, before, limit, .. }) => {
                Request::Statement { account, currency, until_ms, before, limit }
            }
            Operation::Journal(session) => Request::Journal { session },
            Operation::Settlements(cursor) => Request::Settled { after: cursor.number() },
            Operation::FindTransfer(key) => {
                let mut found = None;
                self.engine.with_store(&mut |store| found = in_memory::find_transfer(store, &key));
                return Ok(Reply::Transfer(found.map(|found| (found.legs, found.is_posted))));
            }
            Operation::Core(_) | Operation::Owner(_) | Operation::ConfirmStoreClock => {
                unreachable!("{operation:?} needs a node")
            }
        };

        let answer = self.engine.at_store(&request, &mut self.observer).ok_or(NettingError::Off)?;
        response_of(request, answer)
    }
}

fn response_of(request: Request, answer: Answer) -> Response {
    match (request, answer) {
        (_, Answer::Post(post @ (Post::Posted | Post::Already))) => {
            Ok(Reply::Transferred { is_repeat: post == Post::Already })
        }
        (Request::Transfer(movement), Answer::Post(Post::Refused)) => {
            Err(NettingError::InsufficientFunds { key: movement.key().clone() }.into())
        }
        (Request::Transfer(movement), Answer::NameTaken) => {
            Err(NettingError::Conflict(movement.key().clone()).into())
        }
        (Request::Transfer(movement), Answer::Overflow) => {
            Err(CallError::TransferOverflow(movement.key().clone()))
        }
        (_, Answer::Altered(account)) => Err(NettingError::Altered(account).into()),
        (_, Answer::Statement(lines)) => {
            let next = lines.last().map(|line| line.number).filter(|number| *number > 1);
            Ok(Reply::Statement { lines, next })
        }
        (_, Answer::Journal(journal)) => Ok(Reply::Journal(journal)),
        (Request::Journal { session }, Answer::UnknownSession) => {
            Err(NettingError::UnknownSession(session).into())
        }
        (Request::Settled { after }, Answer::Settled(sessions)) => {
            let next = Cursor::after(sessions.last().map_or(after, |last| last.number));
            Ok(Reply::Settlements { sessions, skipped: 0, next })
        }
        _ => Err(NettingError::Confused.into()),
    }
}
