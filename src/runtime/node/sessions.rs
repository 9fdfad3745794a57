//! Movements, and the sessions in which they are netted.

use std::net::SocketAddr;
use std::sync::atomic::Ordering;

use firedrill_core::id::NodeId;
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::{ANSWER_PATIENCE, Call, Netting, Reply, SweepReport};
use firedrill_core::netting::movement::Movement;
use firedrill_core::netting::names::{Key, Scope, SessionId};
use firedrill_core::netting::store::{Answer, Outcome, Report, Request, Unsettled, Verdict};
use firedrill_core::placement::Placement;

use super::error::{CONFUSED, CallError, UNAVAILABLE};
use super::handle::NodeHandle;
use super::meter::Operation;
use super::store_calls::{Attempt, names_in};
use crate::task::timeout;

/// The name of the fact in `cluster.facts` that says where a node answers HTTP, as in `http=10.0.1.7:8080`.
pub const HTTP_FACT: &str = "http";

/// The node that writes a scope.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Owner {
    /// Its id.
    pub node: NodeId,
    /// Where it answers HTTP, according to `netting.nodes` or else to its [fact](HTTP_FACT).
    pub address: Option<SocketAddr>,
    /// Whether it is in this node's view, and so has shown that it knows the cluster's secret.
    pub is_member: bool,
}

/// A movement that is durable, and whose money is reserved.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Recorded {
    /// The session that has it.
    pub session: SessionId,
    /// Its number in that session, from 1.
    pub seq: u64,
    /// Its final result, once the session is settled.
    pub outcome: Option<Outcome>,
}

/// What became of a movement.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct MovementStatus {
    /// The session that has it; none if it was rejected at once.
    pub session: Option<SessionId>,
    /// Its number in that session.
    pub seq: Option<u64>,
    /// Its final result, once there is one.
    pub outcome: Option<Outcome>,
}

/// A settled session.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Settlement {
    /// Its id.
    pub session: SessionId,
    /// What was posted, and what was rejected.
    pub report: Report,
}

/// Ownership of scopes.
impl NodeHandle {
    /// Whether this node writes the scope. Ownership follows `netting.nodes`, and moves only with `netting.takeover_after_ms`.
    pub fn owns(&self, scope: &Scope) -> bool {
        self.assert_owns(scope).is_ok()
    }

    /// Fails with `SESSION.MISROUTED` unless this node writes the scope.
    pub fn assert_owns(&self, scope: &Scope) -> Result<(), CallError> {
        Ok(self.with_netting(|netting| netting.assert_owns(scope))??)
    }

    /// The node that writes the scope.
    pub fn owner(&self, scope: &Scope) -> Result<Owner, CallError> {
        let node = self.with_netting(|netting| netting.owner_of(scope).clone())?;
        self.locate(node)
    }

    /// Where a node answers, whether or not it owns a scope. This serves `firedrill-daemon`, and may change.
    #[doc(hidden)]
    pub fn locate(&self, node: NodeId) -> Result<Owner, CallError> {
        let member = self.members().into_iter().find(|member| member.id == node);

        let configured = self.netting()?.addresses.get(&node).copied().flatten();
        let address = configured.or_else(|| member.as_ref()?.facts.get(HTTP_FACT)?.parse().ok());
        Ok(Owner { node, address, is_member: member.is_some() })
    }

    /// The nodes among which this node places scopes.
    pub fn netting_nodes(&self) -> Result<Vec<NodeId>, CallError> {
        self.with_netting(|netting| netting.placement().nodes().to_vec())
    }

    /// Places scopes among other nodes, until this node restarts. Make the same call on every node.
    ///
    /// Fails with `LIST.MANAGED` while take-over is active.
    pub async fn set_netting_nodes(&self, placement: Placement) -> Result<(), CallError> {
        if self.meter().look().takeover.as_ref().is_some_and(|takeover| takeover.version.is_some()) {
            return Err(CallError::ListManaged);
        }

        let reply = self.call(Call::SetNodes(placement)).await?;
        if reply == Reply::NodesSet { Ok(()) } else { Err(CONFUSED) }
    }

    fn with_netting<T>(&self, read: impl FnOnce(&Netting) -> T) -> Result<T, CallError> {
        self.netting()?;
        Ok(self.cluster().netting(read).ok_or(NettingError::Departed)?)
    }
}

/// Movements and sessions. Only the owner of a scope opens its sessions and records its movements.
impl NodeHandle {
    /// Returns the scope's open session, which is opened if there is none. [`record`](Self::record) does that by itself.
    pub async fn open_session(&self, scope: &Scope) -> Result<SessionId, CallError> {
        self.check_names(Operation::OpenSession, [scope.as_str()])?;

        let Reply::Opened(session) = self.call(Call::OpenSession(scope.clone())).await? else {
            return Err(CONFUSED);
        };
        Ok(session)
    }

    /// Makes a movement durable and reserves its money. It is posted when its session is settled.
    ///
    /// A key counts once in a scope, so a repeated call returns the result of the first.
    pub async fn record(&self, scope: &Scope, movement: Movement) -> Result<Recorded, CallError> {
        self.check_movement(scope, &movement)?;

        let attempt = self.attempt()?;
        let reply = self.cluster().call(Call::Record(scope.clone(), movement)).await;
        recorded(&attempt, scope, reply).await
    }

    /// Records movements in their order, and returns a result for each.
    ///
    /// One that is refused for good holds up no other. One that stays undecided holds up all that follow it, so repeat the whole
    /// batch while any result asks for a retry.
    pub async fn record_all(
        &self,
        scope: &Scope,
        movements: &[Movement],
    ) -> Vec<Result<Recorded, CallError>> {
        let attempt = match self.attempt() {
            Ok(attempt) => attempt,
            Err(why) => return vec![Err(why); movements.len()],
        };
        let batch = self.0.next_batch.fetch_add(1, Ordering::Relaxed);

        let checks: Vec<_> = movements.iter().map(|movement| self.check_movement(scope, movement)).collect();
        let passed = movements.iter().zip(&checks).filter(|(_, check)| check.is_ok());
        let passed: Vec<Movement> = passed.map(|(movement, _)| movement.clone()).collect();
        let mut replies = self.cluster().call_all(Call::batch(batch, scope, &passed)).await.into_iter();

        let mut results = Vec::with_capacity(movements.len());
        for check in checks {
            results.push(match check {
                Ok(()) => recorded(&attempt, scope, replies.next().expect("each call has a reply")).await,
                Err(why) => Err(why),
            });
        }
        results
    }

    fn check_movement(&self, scope: &Scope, movement: &Movement) -> Result<(), CallError> {
        self.check_names(Operation::Record, names_in(movement).chain([scope.as_str()]))
    }

    /// Looks a movement up on any node. `None` does not rule out an attempt that is still under way.
    pub async fn find_movement(&self, scope: &Scope, key: &Key) -> Result<Option<MovementStatus>, CallError> {
        self.check_names(Operation::Result, [scope.as_str(), key.as_str()])?;

        let Reply::Result(verdict) = self.call(Call::Result(scope.clone(), key.clone())).await? else {
            return Err(CONFUSED);
        };

        match verdict {
            None => Ok(None),
            Some(Verdict::Accepted { session, seq, outcome }) => {
                Ok(Some(MovementStatus { session: Some(session), seq: Some(seq), outcome }))
            }
            Some(Verdict::Rejected(reason)) => Ok(Some(MovementStatus {
                session: None,
                seq: None,
                outcome: Some(Outcome::Rejected(reason)),
            })),
            Some(Verdict::Conflict) => {
                Err(CallError::MovementAltered { scope: scope.clone(), key: key.clone() })
            }
            Some(Verdict::Closed | Verdict::Pending | Verdict::Altered(_)) => Err(CONFUSED),
        }
    }

    /// Ends the scope's session and posts it, without waiting for `epoch_max_age_ms`. `None` if this node has none.
    pub async fn settle(&self, scope: &Scope) -> Result<Option<Settlement>, CallError> {
        let reply = self.call(Call::Settle(scope.clone())).await?;
        if reply == Reply::Nothing { Ok(None) } else { settlement(reply).map(Some) }
    }

    /// Settles a session, whichever node wrote it. Nothing is posted twice if that node is still alive.
    pub async fn recover(&self, session: &SessionId) -> Result<Settlement, CallError> {
        self.check_names(Operation::Recover, [session.as_str()])?;
        settlement(self.call(Call::Recover(session.clone())).await?)
    }

    /// Lists sessions of all nodes that are not settled, at most `netting.sweep.limit`.
    pub async fn orphans(&self) -> Result<Vec<Unsettled>, CallError> {
        let Reply::Orphans(orphans) = self.call(Call::ListOrphans).await? else { return Err(CONFUSED) };
        Ok(orphans)
    }

    /// Runs the orphan sweep now. Without `netting.sweep.settle_older_than_ms`, it settles nothing, and lists sessions of any age.
    pub async fn sweep(&self) -> Result<SweepReport, CallError> {
        let Reply::Swept(report) = self.call(Call::Sweep).await? else { return Err(CONFUSED) };
        Ok(report)
    }
}

fn settlement(reply: Reply) -> Result<Settlement, CallError> {
    let Reply::Settled(session, report) = reply else { return Err(CONFUSED) };
    Ok(Settlement { session, report })
}

async fn recorded(
    attempt: &Attempt,
    scope: &Scope,
    reply: Result<Reply, NettingError>,
) -> Result<Recorded, CallError> {
    let key = match reply {
        Ok(Reply::Recorded { session, seq, outcome }) => return Ok(Recorded { session, seq, outcome }),
        Ok(_) => return Err(CONFUSED),
        Err(NettingError::Conflict(key)) => key,
        Err(why) => return Err(attempt.explain(why.into())),
    };

    // An altered movement conflicts with its own retry, whose caller must not pay again under another key.
    let stored = attempt.netting.ledger.handle(Request::Result { scope: scope.clone(), key: key.clone() });
    Err(match timeout(ANSWER_PATIENCE, stored).await {
        Ok(Ok(Answer::Verdicts(found))) if found == [Verdict::Conflict] => {
            CallError::MovementAltered { scope: scope.clone(), key }
        }
        Ok(Ok(_)) => NettingError::Conflict(key).into(),
        Ok(Err(_)) | Err(_) => attempt.explain(UNAVAILABLE),
    })
}
