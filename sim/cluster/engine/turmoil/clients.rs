//! The service that embeds a node: it uses the public handle, and reports what it receives.

use std::future::ready;

use firedrill_core::netting::machine::{self as netting, Call};
use firedrill_core::netting::store::Verdict;
use firedrill_runtime::NodeHandle;
use firedrill_runtime::node::{
    CallError, HeldLease, MovementStatus, Outcome, Reconciled, Recorded, Settlement, Settlements, Statement,
};
use firedrill_runtime::task::{sleep, spawn, timeout};
use firedrill_world::{Duration, HostIx};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::task::unconstrained;
use tokio::time::Instant;

use super::fabric::Fabric;
use crate::engine::api::{
    CallNumber, ClientAction, FEED_WAIT, Observation, Operation, Reply, Response, Status,
};

/// How long a subscription or a job under the lease lasts.
const WATCH_FOR: Duration = Duration::from_secs(5);
/// A larger audit runs on a real thread, which would make the run depend on real time.
const AUDIT_ROWS_MAX: u64 = 5_000;

#[derive(Clone)]
pub(super) struct Service {
    pub(super) fabric: Fabric,
    pub(super) host: HostIx,
    pub(super) node: NodeHandle,
}

impl Service {
    /// Starts a task for each action, in the order of submission.
    pub(super) async fn serve(self, mut actions: UnboundedReceiver<ClientAction>) {
        while let Some(action) = actions.recv().await {
            spawn(self.clone().act(action));
        }
    }

    fn report(&self, observation: Observation) {
        self.fabric.lock().observe(self.host, observation);
    }

    async fn act(self, action: ClientAction) {
        match action {
            ClientAction::Await(number, operation) => {
                self.report(Observation::Response(number, call(&self.node, operation).await));
            }
            ClientAction::HangUp(number, operation) => {
                if let Some(response) = poll_once(call(&self.node, operation)).await {
                    self.report(Observation::Response(number, response));
                }
            }
            ClientAction::Batch(first, scope, movements) => {
                for (number, result) in (first.0..).zip(self.node.record_all(&scope, &movements).await) {
                    self.report(Observation::Response(
                        CallNumber(number),
                        result.map(recorded).map(Reply::Core),
                    ));
                }
            }
            ClientAction::Status(required) => {
                self.report(Observation::Status(Box::new(status(&self.node, required).await)));
            }
            ClientAction::Subscribe => self.subscribe().await,
            ClientAction::LeaseJob => {
                let began = Instant::now();
                let _elapsed = timeout(WATCH_FOR, self.node.run_under_lease(|lease| self.job(lease))).await;

                sleep(WATCH_FOR.saturating_sub(began.elapsed())).await;
                self.report(Observation::JobWithdrawn { after: WATCH_FOR });
            }
        }
    }

    async fn subscribe(&self) {
        let before = self.node.members();
        let mut subscription = self.node.cluster().events();
        sleep(WATCH_FOR).await;

        let mut events = Vec::new();
        while let Some(Some(event)) = poll_once(subscription.next()).await {
            events.push(event);
        }
        self.report(Observation::Subscription { before, events, after: self.node.members() });
    }

    /// A job that returns after two seconds, so that the node has to start it again.
    async fn job(&self, lease: HeldLease) {
        for _ in 0..20 {
            self.report(Observation::JobPolled {
                epoch: lease.epoch(),
                core: self.node.cluster().snapshot(),
            });
            sleep(Duration::from_millis(100)).await;
        }
    }
}

async fn poll_once<F: Future>(future: F) -> Option<F::Output> {
    tokio::select! {
        biased;
        output = unconstrained(future) => Some(output),
        () = ready(()) => None,
    }
}

async fn status(node: &NodeHandle, required: Option<String>) -> Status {
    let is_small = node.cluster().issuance(|issuance| issuance.spine().durable_rows() <= AUDIT_ROWS_MAX);
    let audit = if is_small == Some(true) { node.audit(None).await.ok() } else { None };

    let core = node.cluster().snapshot();
    let counters = core.document().counters.keys().filter_map(|name| node.counter(name.as_str()).ok());
    let counters = counters.map(|counter| (counter.name().clone(), counter.get())).collect();

    Status {
        core,
        members: node.members(),
        counters,
        health: serde_json::to_value(node.health()).expect("health is a JSON document"),
        metrics: node.metrics(),
        is_ready: node.is_ready(),
        commit_problem: node.commit_problem(),
        netting_problem: node.netting_problem(),
        lease: node.lease(),
        audit,
        required,
    }
}

async fn call(node: &NodeHandle, operation: Operation) -> Response {
    Ok(match operation {
        Operation::Core(call) => Reply::Core(call_core(node, call).await?),
        Operation::Transfer(movement) => {
            Reply::Transferred { is_repeat: node.transfer(through_json(&movement)).await?.is_repeat }
        }
        Operation::FindTransfer(key) => {
            Reply::Transfer(node.find_transfer(&key).await?.map(|found| (found.legs, found.is_posted)))
        }
        Operation::Statement(query) => {
            let Statement { lines, next, .. } = node.statement(query).await?;
            Reply::Statement { lines, next }
        }
        Operation::Journal(session) => Reply::Journal(through_json(&node.journal(&session).await?)),
        Operation::Settlements(cursor) => {
            let Settlements { sessions, skipped, next, .. } = node.settlements(cursor, FEED_WAIT).await?;
            Reply::Settlements { sessions, skipped, next }
        }
        Operation::Owner(scope) => Reply::Owner {
            node: node.owner(&scope)?.node,
            is_self: node.owns(&scope),
            among: node.netting_nodes()?,
        },
        Operation::ConfirmStoreClock => Reply::StoreClock(node.confirm_store_clock().await?),
    })
}

/// Uses the typed method for a call, and converts its result to the form that the event engine returns.
async fn call_core(node: &NodeHandle, call: Call) -> Result<netting::Reply, CallError> {
    let settled = |Settlement { session, report, .. }| netting::Reply::Settled(session, report);

    Ok(match call {
        Call::Record(scope, movement) => recorded(node.record(&scope, movement).await?),
        Call::OpenSession(scope) => netting::Reply::Opened(node.open_session(&scope).await?),
        Call::Settle(scope) => node.settle(&scope).await?.map_or(netting::Reply::Nothing, settled),
        Call::Recover(session) => settled(node.recover(&session).await?),
        Call::ListOrphans => netting::Reply::Orphans(node.orphans().await?),
        Call::Sweep => netting::Reply::Swept(node.sweep().await?),
        Call::Reconcile => {
            let Reconciled { accounts, adjusted, open, .. } = node.reconcile().await?;
            netting::Reply::Reconciled { accounts, adjusted, open }
        }
        Call::Balances(accounts) => netting::Reply::Balances(node.balances(accounts).await?),
        Call::Result(scope, key) => {
            netting::Reply::Result(node.find_movement(&scope, &key).await?.map(verdict))
        }
        Call::SetNodes(placement) => {
            node.set_netting_nodes(through_json(&placement)).await?;
            netting::Reply::NodesSet
        }
    })
}

/// A value as it arrives at the other end of a service's own API.
fn through_json<T: Serialize + DeserializeOwned>(value: &T) -> T {
    crate::convert::convert(value)
}

fn recorded(Recorded { session, seq, outcome, .. }: Recorded) -> netting::Reply {
    netting::Reply::Recorded { session, seq, outcome }
}

fn verdict(status: MovementStatus) -> Verdict {
    match status {
        MovementStatus { session: Some(session), seq: Some(seq), outcome, .. } => {
            Verdict::Accepted { session, seq, outcome }
        }
        MovementStatus { session: None, seq: None, outcome: Some(Outcome::Rejected(reason)), .. } => {
            Verdict::Rejected(reason)
        }
        MovementStatus { .. } => {
            panic!("find_movement returned neither an accepted nor a refused movement: {status:?}")
        }
    }
}
