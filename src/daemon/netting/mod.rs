//! The admin server's routes of the netting.
//!
//! A scope, a key and a session are segments of the path, percent-encoded if they contain a `/`. Every error in a
//! request is found before any of it is passed on, so nothing is reserved then, and nothing is lost.
//!
//! A caller that hangs up changes nothing: the call is completed all the same, and repeating it shows the result.
//!
//! Spec: src/core/spec/netting.md, Refusals.

mod books;
mod read;
mod refusal;

use std::net::SocketAddr;

use axum::extract::rejection::PathRejection;
use axum::extract::{Path, State};
use firedrill_core::id::NodeId;
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::names::{Key, Scope, SessionId};
use firedrill_core::netting::store::{Outcome, Phase, Reason, Report, Unsettled};
use firedrill_runtime::NodeHandle;
use firedrill_runtime::node::backend::Operation;
use firedrill_runtime::node::{CallError, Recorded, Retry, Settlement};
use serde::Serialize;

use self::read::Asked;
pub(crate) use self::read::{BODY_BYTES_MAX, BODY_HINT};
pub(crate) use self::refusal::Refusal;
use crate::admin::Json;
use crate::endpoint::Endpoint;
use crate::routes::Routes;

/// The routes.
pub(crate) fn routes() -> Routes {
    Routes::default()
        .post_owned("/netting/scopes/{scope}/session", open_session)
        .post_owned("/netting/scopes/{scope}/movements", record)
        .post_owned("/netting/scopes/{scope}/batch", record_all)
        .get("/netting/scopes/{scope}/movements/{key}", result)
        .post_owned("/netting/scopes/{scope}/settle", settle)
        .get("/netting/scopes/{scope}/owner", owner)
        .get("/netting/nodes", nodes)
        .post("/netting/nodes", set_nodes)
        .post("/netting/nodes/{node}/evict", evict)
        .post("/netting/nodes/{node}/readmit", readmit)
        .get("/netting/orphans", orphans)
        .post("/netting/sweep", sweep)
        .post("/netting/sessions/{session}/recover", recover)
        .post("/netting/reconcile", books::reconcile)
        .post("/netting/confirm-clock", books::confirm_clock)
        .get("/netting/balances", books::balances)
        .get("/netting/statement", books::statement)
        .get("/netting/settled", books::settled)
        .get("/netting/sessions/{session}/movements", books::movements)
        .post("/netting/transfers", books::transfer)
        .get("/netting/transfers/{key}", books::find_transfer)
}

type Answer<T> = Result<Json<T>, Refusal>;
type Segment = Result<Path<String>, PathRejection>;
type Segments = Result<Path<(String, String)>, PathRejection>;

fn require_netting(node: &NodeHandle) -> Result<(), CallError> {
    if node.has_netting() { Ok(()) } else { Err(NettingError::Off.into()) }
}

/// The result of `read` for a request; refusals here are counted here, because they never become calls.
fn at_the_door<T>(
    node: &NodeHandle,
    operation: Operation,
    read: impl FnOnce() -> Result<T, Refusal>,
) -> Result<T, Refusal> {
    require_netting(node)?;
    read().inspect_err(|why| node.meter().called(operation, why.code))
}

/// The refusal of a call for a scope. If that belongs to another node, it says where that is.
fn refusal_in_scope(node: &NodeHandle, asked: &Asked, why: CallError) -> Refusal {
    let CallError::Netting(NettingError::Misrouted { scope, owner, .. }) = why.clone() else {
        return why.into();
    };

    let endpoint =
        node.owner(&scope).ok().filter(|now| now.node == owner).map(|now| Endpoint::of(node, &now));
    let address = endpoint.as_ref().and_then(|endpoint| endpoint.address);
    let location = endpoint.and_then(|endpoint| endpoint.location(node, &asked.uri));
    Refusal::from(why).for_the_owner(owner, address, location)
}

#[derive(Debug, Serialize)]
struct Session {
    session: SessionId,
}

async fn open_session(State(node): State<NodeHandle>, scope: Segment, asked: Asked) -> Answer<Session> {
    let scope = at_the_door(&node, Operation::OpenSession, || {
        asked.nothing_more()?;
        read::scope(scope)
    })?;
    let session = node.open_session(&scope).await.map_err(|why| refusal_in_scope(&node, &asked, why))?;
    Ok(Json(Session { session }))
}

/// What happened to a movement.
#[derive(Debug, Serialize)]
struct Fate {
    /// The session that contains it; none if it was refused at once.
    session: Option<SessionId>,
    /// Its number there.
    seq: Option<u64>,
    /// Its final result, once there is one.
    outcome: Option<&'static str>,
    /// Why it was rejected.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<Reason>,
}

impl Fate {
    fn new(session: Option<SessionId>, seq: Option<u64>, outcome: Option<Outcome>) -> Self {
        let (outcome, reason) = match outcome {
            None => (None, None),
            Some(Outcome::Posted) => (Some("posted"), None),
            Some(Outcome::Rejected(reason)) => (Some("rejected"), Some(reason)),
        };
        Self { session, seq, outcome, reason }
    }
}

impl From<Recorded> for Fate {
    fn from(recorded: Recorded) -> Self {
        Self::new(Some(recorded.session), Some(recorded.seq), recorded.outcome)
    }
}

async fn record(State(node): State<NodeHandle>, scope: Segment, asked: Asked) -> Answer<Fate> {
    let (scope, movement) = at_the_door(&node, Operation::Record, || {
        asked.no_parameters()?;
        Ok((read::scope(scope)?, asked.movement()?))
    })?;
    let recorded = node.record(&scope, movement).await.map_err(|why| refusal_in_scope(&node, &asked, why))?;
    Ok(Json(recorded.into()))
}

/// The answer to one movement of a list: its fate, or why nothing of it was accepted.
#[derive(Debug, Serialize)]
struct Entry {
    key: Key,
    #[serde(flatten)]
    fate: Option<Fate>,
    #[serde(flatten)]
    refusal: Option<Why>,
}

#[derive(Debug, Serialize)]
struct Why {
    code: &'static str,
    error: String,
    hint: &'static str,
}

#[derive(Debug, Serialize)]
struct Batch {
    /// In the order of the request.
    results: Vec<Entry>,
}

/// A movement that is refused for good holds up no other. One that stays undecided holds up all that follow it.
async fn record_all(State(node): State<NodeHandle>, scope: Segment, asked: Asked) -> Answer<Batch> {
    let (scope, movements) = at_the_door(&node, Operation::Record, || {
        asked.no_parameters()?;
        Ok((read::scope(scope)?, asked.movements()?))
    })?;
    let results = node.record_all(&scope, &movements).await;

    // Then the whole list belongs elsewhere.
    let mut routed = results.iter().filter(|result| !matches!(result, Err(CallError::Unstorable { .. })));
    if routed.clone().all(|result| result.as_ref().is_err_and(|why| why.retry() == Retry::AtOwner))
        && let Some(Err(why)) = routed.next()
    {
        return Err(refusal_in_scope(&node, &asked, why.clone()));
    }

    let entries = movements.iter().zip(results).map(|(movement, result)| {
        let key = movement.key().clone();
        match result.map_err(Refusal::from) {
            Ok(recorded) => Entry { key, fate: Some(recorded.into()), refusal: None },
            Err(Refusal { code, error, hint, .. }) => {
                Entry { key, fate: None, refusal: Some(Why { code, error, hint }) }
            }
        }
    });
    Ok(Json(Batch { results: entries.collect() }))
}

#[derive(Debug, Serialize)]
struct Nodes {
    nodes: Vec<NodeId>,
}

async fn nodes(State(node): State<NodeHandle>, asked: Asked) -> Answer<Nodes> {
    require_netting(&node)?;
    asked.nothing_more()?;
    Ok(Json(Nodes { nodes: node.netting_nodes()? }))
}

/// Until the node restarts: then its configuration says where scopes are.
async fn set_nodes(State(node): State<NodeHandle>, asked: Asked) -> Answer<Nodes> {
    let placement = at_the_door(&node, Operation::SetNodes, || {
        asked.no_parameters()?;
        asked.nodes()
    })?;
    let nodes = placement.nodes().to_vec();
    node.set_netting_nodes(placement).await?;
    Ok(Json(Nodes { nodes }))
}

#[derive(Debug, Serialize)]
struct Evictions {
    nodes: Vec<NodeId>,
    evicted: Vec<NodeId>,
}

async fn evict(State(node): State<NodeHandle>, name: Segment, asked: Asked) -> Answer<Evictions> {
    require_netting(&node)?;
    asked.nothing_more()?;
    let after = node.evict_node(&read::node(name)?).await?;
    Ok(Json(Evictions { nodes: after.nodes, evicted: after.evicted }))
}

async fn readmit(State(node): State<NodeHandle>, name: Segment, asked: Asked) -> Answer<Evictions> {
    require_netting(&node)?;
    asked.nothing_more()?;
    let after = node.readmit_node(&read::node(name)?).await?;
    Ok(Json(Evictions { nodes: after.nodes, evicted: after.evicted }))
}

async fn result(State(node): State<NodeHandle>, segments: Segments, asked: Asked) -> Answer<Fate> {
    let (scope, key) = at_the_door(&node, Operation::Result, || {
        asked.nothing_more()?;
        read::scope_and_key(segments)
    })?;
    let found =
        node.find_movement(&scope, &key).await?.ok_or_else(|| Refusal::unknown_movement(&scope, &key))?;
    Ok(Json(Fate::new(found.session, found.seq, found.outcome)))
}

/// How a session ended; both none if there was nothing to settle.
#[derive(Debug, Serialize)]
struct Settled {
    session: Option<SessionId>,
    report: Option<Report>,
}

async fn settle(State(node): State<NodeHandle>, scope: Segment, asked: Asked) -> Answer<Settled> {
    let scope = at_the_door(&node, Operation::Settle, || {
        asked.nothing_more()?;
        read::scope(scope)
    })?;
    node.settle(&scope).await.map(settled).map_err(|why| refusal_in_scope(&node, &asked, why))
}

async fn recover(State(node): State<NodeHandle>, session: Segment, asked: Asked) -> Answer<Settled> {
    let session = at_the_door(&node, Operation::Recover, || {
        asked.nothing_more()?;
        read::session(session)
    })?;
    Ok(settled(Some(node.recover(&session).await?)))
}

fn settled(settlement: Option<Settlement>) -> Json<Settled> {
    let (session, report) = settlement.map(|settlement| (settlement.session, settlement.report)).unzip();
    Json(Settled { session, report })
}

#[derive(Debug, Serialize)]
struct Owner {
    scope: Scope,
    owner: NodeId,
    address: Option<SocketAddr>,
    /// Whether that is the node that received the call.
    here: bool,
}

async fn owner(State(node): State<NodeHandle>, scope: Segment, asked: Asked) -> Answer<Owner> {
    require_netting(&node)?;
    asked.nothing_more()?;
    let scope = read::scope(scope)?;
    let owner = node.owner(&scope)?;
    let address = Endpoint::of(&node, &owner).address;
    Ok(Json(Owner { scope, here: owner.node == *node.node_id(), owner: owner.node, address }))
}

/// A session that is not settled.
#[derive(Debug, Serialize)]
struct Orphan {
    session: SessionId,
    phase: Phase,
    age_ms: u64,
}

impl From<Unsettled> for Orphan {
    fn from(Unsettled { session, phase, age_ms }: Unsettled) -> Self {
        Self { session, phase, age_ms }
    }
}

#[derive(Debug, Serialize)]
struct Orphans {
    orphans: Vec<Orphan>,
}

async fn orphans(State(node): State<NodeHandle>, asked: Asked) -> Answer<Orphans> {
    at_the_door(&node, Operation::ListOrphans, || asked.nothing_more())?;
    let listed = node.orphans().await?;
    Ok(Json(Orphans { orphans: listed.into_iter().map(Orphan::from).collect() }))
}

#[derive(Debug, Serialize)]
struct Swept {
    scanned: u64,
    orphans: Vec<Orphan>,
    settled: u64,
    failed: Vec<Failed>,
}

#[derive(Debug, Serialize)]
struct Failed {
    session: SessionId,
    code: &'static str,
    error: String,
}

async fn sweep(State(node): State<NodeHandle>, asked: Asked) -> Answer<Swept> {
    at_the_door(&node, Operation::Sweep, || asked.nothing_more())?;
    let report = node.sweep().await?;
    Ok(Json(Swept {
        scanned: report.scanned,
        orphans: report.orphans.into_iter().map(Orphan::from).collect(),
        settled: report.settled,
        failed: report
            .failed
            .into_iter()
            .map(|one| Failed { session: one.session, code: one.why.code(), error: one.why.to_string() })
            .collect(),
    }))
}
