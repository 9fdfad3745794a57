//! The admin server's routes of the netting.
//!
//! A scope, a key and a session are segments of the path, percent-encoded if they contain a `/`. Every error in a
//! request is found before any of it is passed on, so nothing is reserved then, and nothing is lost.
//!
//! A caller that hangs up changes nothing: the call is completed all the same, and repeating it shows the result.
//!
//! Absent: forwarding a call to the owner of its scope. The caller is told where the owner is.
//!
//! Spec: docs/cluster/netting.md, Refusals.

mod ending;
mod inspection;
mod meter;
mod read;
mod refusal;
mod retention;
mod series;
mod settled;
mod statement;
mod upkeep;

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::extract::rejection::PathRejection;
use axum::extract::{Path, State};
use axum::http::Uri;
use firedrill_core::id::NodeId;
use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::{ANSWER_PATIENCE, Call, Reply};
use firedrill_core::netting::names::{Account, Key, Scope, SessionId};
use firedrill_core::netting::store::{
    ACCOUNTS_MAX, Accounts, Answer as Answered, Balances, Outcome, Phase, Post, Reason, Report, Request,
    Unavailable, Unsettled, Verdict,
};
use firedrill_runtime::Ledger;
use serde::Serialize;
use tracing::warn;

pub(crate) use self::ending::settle_all;
pub(crate) use self::inspection::inspect;
use self::meter::Operation;
pub(crate) use self::meter::{Meter, Metered, Watch};
use self::read::Asked;
pub(crate) use self::read::{BODY_BYTES_MAX, BODY_HINT};
use self::refusal::{Attempt, Refusal};
pub(crate) use self::retention::retain;
use crate::admin::{Admin, Json};
use crate::routes::Routes;
use crate::serve::HTTP;
use crate::store::LedgerError;

/// What the routes need besides the node.
#[derive(Clone)]
pub struct Netting {
    /// Where the admin server of each node is, for those that the configuration has an address of.
    pub(crate) nodes: Arc<BTreeMap<NodeId, Option<SocketAddr>>>,
    /// For operations outside of netting.
    pub(crate) ledger: Arc<dyn Ledger>,
    /// What is counted.
    pub(crate) meter: Arc<Meter>,
    /// For what the contract of the store has no request for.
    pub(crate) store: Arc<crate::store::Ledger>,
}

impl fmt::Debug for Netting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Netting").field("nodes", &self.nodes).finish_non_exhaustive()
    }
}

/// The routes.
pub(crate) fn routes() -> Routes {
    Routes::default()
        .post("/netting/scopes/{scope}/session", open_session)
        .post("/netting/scopes/{scope}/movements", record)
        .post("/netting/scopes/{scope}/batch", record_all)
        .get("/netting/scopes/{scope}/movements/{key}", result)
        .post("/netting/scopes/{scope}/settle", settle)
        .get("/netting/scopes/{scope}/owner", owner)
        .get("/netting/nodes", nodes)
        .post("/netting/nodes", set_nodes)
        .get("/netting/orphans", orphans)
        .post("/netting/sweep", sweep)
        .post("/netting/sessions/{session}/recover", recover)
        .post("/netting/reconcile", upkeep::reconcile)
        .post("/netting/confirm-clock", upkeep::confirm_clock)
        .get("/netting/balances", balances)
        .get("/netting/statement", statement::statement)
        .get("/netting/settled", settled::settled)
        .get("/netting/sessions/{session}/movements", statement::movements)
        .post("/netting/transfers", transfer)
}

type Answer<T> = Result<Json<T>, Refusal>;
type Segment = Result<Path<String>, PathRejection>;
type Segments = Result<Path<(String, String)>, PathRejection>;

/// What the netting needs; an error if it is off.
fn on(admin: &Admin) -> Result<&Netting, Refusal> {
    admin.netting.as_ref().ok_or_else(|| Refusal::of(&NettingError::Off))
}

/// Reads from the store, past the node: nobody's turn depends on it.
async fn read_ledger(admin: &Admin, operation: Operation, request: Request) -> Result<Answered, Refusal> {
    let netting = on(admin)?;
    let attempt = Attempt::begin(admin);
    let answer = match tokio::time::timeout(ANSWER_PATIENCE, netting.ledger.handle(request)).await {
        Ok(Ok(Answered::Altered(account))) => Err(Refusal::of(&NettingError::Altered(account))),
        Ok(Ok(answer)) => Ok(answer),
        Ok(Err(_)) | Err(_) => Err(attempt.explain(Refusal::of(&NettingError::Unavailable))),
    };
    netting.meter.called(operation, answer.as_ref().map_or_else(|why| why.code, |_| meter::ACCEPTED));
    answer
}

/// Waits for what the store is asked outside of its contract.
async fn answered<T>(
    admin: &Admin,
    asking: impl Future<Output = Result<T, LedgerError>>,
) -> Result<T, Refusal> {
    let attempt = Attempt::begin(admin);
    let answer = tokio::time::timeout(ANSWER_PATIENCE, asking).await.ok();
    let answer = answer
        .and_then(|answer| answer.inspect_err(|why| warn!(%why, "the netting store does not answer")).ok());
    answer.ok_or_else(|| attempt.explain(Refusal::of(&NettingError::Unavailable)))
}

/// The refusal of a movement. An altered one conflicts with its own retry, whose caller must not pay again under another key.
async fn not_recorded(admin: &Admin, scope: &Scope, why: &NettingError) -> Refusal {
    let (NettingError::Conflict(key), Some(netting)) = (why, &admin.netting) else { return Refusal::of(why) };
    let result = netting.ledger.handle(Request::Result { scope: scope.clone(), key: key.clone() });
    match tokio::time::timeout(ANSWER_PATIENCE, result).await {
        Ok(Ok(Answered::Verdicts(found))) if found == [Verdict::Conflict] => {
            Refusal::altered_movement(scope, key)
        }
        Ok(Ok(_)) => Refusal::of(why),
        Ok(Err(Unavailable)) | Err(_) => Refusal::of(&NettingError::Unavailable),
    }
}

/// The result of `read` for a request; refusals here are counted here, because they never become calls.
fn at_the_door<T>(
    admin: &Admin,
    operation: Operation,
    read: impl FnOnce() -> Result<T, Refusal>,
) -> Result<T, Refusal> {
    let netting = on(admin)?;
    read().inspect_err(|why| netting.meter.called(operation, why.code))
}

/// Makes a call. If the scope belongs to another node, the refusal says where that is.
async fn call(admin: &Admin, uri: &Uri, call: Call) -> Result<Reply, Refusal> {
    let recording = if let Call::Record(scope, _) = &call { Some(scope.clone()) } else { None };
    let attempt = Attempt::begin(admin);
    let why = match admin.cluster.call(call).await {
        Ok(reply) => return Ok(reply),
        Err(why) => why,
    };
    let refusal = match recording {
        Some(scope) => not_recorded(admin, &scope, &why).await,
        None => Refusal::of(&why),
    };
    let NettingError::Misrouted { owner, .. } = why else { return Err(attempt.explain(refusal)) };
    let address = address_of(admin, on(admin)?, &owner);
    Err(refusal.for_the_owner(owner, address, uri))
}

/// Where the admin server of a node is, as the configuration says or else the node itself.
fn address_of(admin: &Admin, netting: &Netting, node: &NodeId) -> Option<SocketAddr> {
    netting.nodes.get(node).copied().flatten().or_else(|| {
        let member = admin.cluster.members().into_iter().find(|member| member.id == *node)?;
        member.facts.get(HTTP)?.parse().ok()
    })
}

/// A reply that does not belong to its call.
fn confused() -> Refusal {
    Refusal::of(&NettingError::Confused)
}

#[derive(Debug, Serialize)]
struct Session {
    session: SessionId,
}

async fn open_session(State(admin): State<Admin>, scope: Segment, asked: Asked) -> Answer<Session> {
    let scope = at_the_door(&admin, Operation::OpenSession, || {
        asked.nothing_more()?;
        read::scope(scope)
    })?;
    let Reply::Opened(session) = call(&admin, &asked.uri, Call::OpenSession(scope)).await? else {
        return Err(confused());
    };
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
    fn accepted(session: SessionId, seq: u64, outcome: Option<Outcome>) -> Self {
        let (outcome, reason) = match outcome {
            None => (None, None),
            Some(Outcome::Posted) => (Some("posted"), None),
            Some(Outcome::Rejected(reason)) => (Some("rejected"), Some(reason)),
        };
        Self { session: Some(session), seq: Some(seq), outcome, reason }
    }

    fn refused(reason: Reason) -> Self {
        Self { session: None, seq: None, outcome: Some("rejected"), reason: Some(reason) }
    }
}

async fn record(State(admin): State<Admin>, scope: Segment, asked: Asked) -> Answer<Fate> {
    let (scope, movement) = at_the_door(&admin, Operation::Record, || {
        asked.no_parameters()?;
        Ok((read::scope(scope)?, asked.movement()?))
    })?;
    let Reply::Recorded { session, seq, outcome } =
        call(&admin, &asked.uri, Call::Record(scope, movement)).await?
    else {
        return Err(confused());
    };
    Ok(Json(Fate::accepted(session, seq, outcome)))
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
async fn record_all(State(admin): State<Admin>, scope: Segment, asked: Asked) -> Answer<Batch> {
    static NEXT_BATCH: AtomicU64 = AtomicU64::new(0);

    let (scope, movements) = at_the_door(&admin, Operation::Record, || {
        asked.no_parameters()?;
        Ok((read::scope(scope)?, asked.movements()?))
    })?;
    let keys: Vec<Key> = movements.iter().map(|movement| movement.key().clone()).collect();
    let calls = Call::batch(NEXT_BATCH.fetch_add(1, Ordering::Relaxed), &scope, &movements);
    let attempt = Attempt::begin(&admin);
    let replies = admin.cluster.call_all(calls).await;
    // Then the whole list belongs elsewhere.
    if replies.iter().all(|reply| matches!(reply, Err(NettingError::Misrouted { .. })))
        && let Some(Err(NettingError::Misrouted { owner, .. })) = replies.first()
        && let Some(Err(why)) = replies.first()
    {
        let address = address_of(&admin, on(&admin)?, owner);
        return Err(Refusal::of(why).for_the_owner(owner.clone(), address, &asked.uri));
    }
    let mut results = Vec::with_capacity(keys.len());
    for (key, reply) in keys.into_iter().zip(replies) {
        let Refusal { code, error, hint, .. } = match reply {
            Ok(Reply::Recorded { session, seq, outcome }) => {
                results.push(Entry { key, fate: Some(Fate::accepted(session, seq, outcome)), refusal: None });
                continue;
            }
            Ok(_) => confused(),
            Err(why) => attempt.explain(not_recorded(&admin, &scope, &why).await),
        };
        results.push(Entry { key, fate: None, refusal: Some(Why { code, error, hint }) });
    }
    Ok(Json(Batch { results }))
}

#[derive(Debug, Serialize)]
struct Nodes {
    nodes: Vec<NodeId>,
}

async fn nodes(State(admin): State<Admin>, asked: Asked) -> Answer<Nodes> {
    on(&admin)?;
    asked.nothing_more()?;
    let nodes = admin.cluster.netting(|netting| netting.placement().nodes().to_vec());
    Ok(Json(Nodes { nodes: nodes.ok_or_else(|| Refusal::of(&NettingError::Departed))? }))
}

/// Until the node restarts: then its configuration says where scopes are.
async fn set_nodes(State(admin): State<Admin>, asked: Asked) -> Answer<Nodes> {
    let placement = at_the_door(&admin, Operation::SetNodes, || {
        asked.no_parameters()?;
        asked.nodes()
    })?;
    let nodes = placement.nodes().to_vec();
    let reply = call(&admin, &asked.uri, Call::SetNodes(placement)).await?;
    if reply == Reply::NodesSet { Ok(Json(Nodes { nodes })) } else { Err(confused()) }
}

async fn result(State(admin): State<Admin>, segments: Segments, asked: Asked) -> Answer<Fate> {
    let (scope, key) = at_the_door(&admin, Operation::Result, || {
        asked.nothing_more()?;
        read::scope_and_key(segments)
    })?;
    let found = call(&admin, &asked.uri, Call::Result(scope.clone(), key.clone())).await?;
    let Reply::Result(verdict) = found else { return Err(confused()) };
    match verdict {
        Some(Verdict::Accepted { session, seq, outcome }) => Ok(Json(Fate::accepted(session, seq, outcome))),
        Some(Verdict::Rejected(reason)) => Ok(Json(Fate::refused(reason))),
        Some(Verdict::Conflict) => Err(Refusal::altered_movement(&scope, &key)),
        Some(Verdict::Closed | Verdict::Pending | Verdict::Altered(_)) => Err(confused()),
        None => Err(Refusal::unknown_movement(&scope, &key)),
    }
}

/// How a session ended; both none if there was nothing to settle.
#[derive(Debug, Serialize)]
struct Settled {
    session: Option<SessionId>,
    report: Option<Report>,
}

async fn settle(State(admin): State<Admin>, scope: Segment, asked: Asked) -> Answer<Settled> {
    let scope = at_the_door(&admin, Operation::Settle, || {
        asked.nothing_more()?;
        read::scope(scope)
    })?;
    settled(call(&admin, &asked.uri, Call::Settle(scope)).await?)
}

async fn recover(State(admin): State<Admin>, session: Segment, asked: Asked) -> Answer<Settled> {
    let session = at_the_door(&admin, Operation::Recover, || {
        asked.nothing_more()?;
        read::session(session)
    })?;
    settled(call(&admin, &asked.uri, Call::Recover(session)).await?)
}

fn settled(reply: Reply) -> Answer<Settled> {
    if reply == Reply::Nothing {
        return Ok(Json(Settled { session: None, report: None }));
    }
    let Reply::Settled(session, report) = reply else { return Err(confused()) };
    Ok(Json(Settled { session: Some(session), report: Some(report) }))
}

#[derive(Debug, Serialize)]
struct Owner {
    scope: Scope,
    owner: NodeId,
    address: Option<SocketAddr>,
    /// Whether that is the node that received the call.
    here: bool,
}

async fn owner(State(admin): State<Admin>, scope: Segment, asked: Asked) -> Answer<Owner> {
    let netting = on(&admin)?;
    asked.nothing_more()?;
    let scope = read::scope(scope)?;
    let found = admin.cluster.netting(|netting| (netting.owner_of(&scope).clone(), netting.owns(&scope)));
    let (owner, here) = found.ok_or_else(|| Refusal::of(&NettingError::Departed))?;
    let address = address_of(&admin, netting, &owner);
    Ok(Json(Owner { scope, owner, address, here }))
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

async fn orphans(State(admin): State<Admin>, asked: Asked) -> Answer<Orphans> {
    at_the_door(&admin, Operation::ListOrphans, || asked.nothing_more())?;
    let Reply::Orphans(listed) = call(&admin, &asked.uri, Call::ListOrphans).await? else {
        return Err(confused());
    };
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

async fn sweep(State(admin): State<Admin>, asked: Asked) -> Answer<Swept> {
    at_the_door(&admin, Operation::Sweep, || asked.nothing_more())?;
    let Reply::Swept(report) = call(&admin, &asked.uri, Call::Sweep).await? else { return Err(confused()) };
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

#[derive(Debug, Serialize)]
struct BalancesAnswer {
    balances: Balances,
    /// The last account, if there may be more: ask for those after it.
    #[serde(skip_serializing_if = "Option::is_none")]
    next: Option<Account>,
}

async fn balances(State(admin): State<Admin>, asked: Asked) -> Answer<BalancesAnswer> {
    let accounts = at_the_door(&admin, Operation::Balances, || {
        asked.no_body()?;
        asked.accounts()
    })?;
    let is_page = matches!(accounts, Accounts::After(_));
    let Reply::Balances(balances) = call(&admin, &asked.uri, Call::Balances(accounts)).await? else {
        return Err(confused());
    };
    let is_full = is_page && balances.len() >= ACCOUNTS_MAX;
    let next = balances.last_key_value().filter(|_| is_full).map(|(last, _)| last.clone());
    Ok(Json(BalancesAnswer { balances, next }))
}

#[derive(Debug, Serialize)]
struct Transferred {
    outcome: &'static str,
}

/// Bypasses the netting and goes to the store: reservations do not block it.
async fn transfer(State(admin): State<Admin>, asked: Asked) -> Answer<Transferred> {
    let movement = at_the_door(&admin, Operation::Transfer, || {
        asked.no_parameters()?;
        asked.movement()
    })?;
    let Netting { ledger, meter, .. } = on(&admin)?.clone();
    let key = movement.key().clone();
    let attempt = Attempt::begin(&admin);
    // A task of its own, like the requests of the netting: a caller that hangs up does not interrupt a transaction.
    let done = tokio::spawn(async move {
        let asking = tokio::spawn(async move { ledger.handle(Request::Transfer(movement)).await });
        let answer = tokio::time::timeout(ANSWER_PATIENCE, asking).await;
        let done = match answer {
            Ok(Ok(Ok(Answered::Post(Post::Posted)))) => Ok("posted"),
            Ok(Ok(Ok(Answered::Post(Post::Already)))) => Ok("already"),
            Ok(Ok(Ok(Answered::Post(Post::Refused)))) => {
                Err(Refusal::of(&NettingError::InsufficientFunds { key }))
            }
            Ok(Ok(Ok(Answered::NameTaken))) => Err(Refusal::of(&NettingError::Conflict(key))),
            Ok(Ok(Ok(Answered::Overflow))) => Err(Refusal::too_much(&key)),
            Ok(Ok(Ok(Answered::Altered(account)))) => Err(Refusal::of(&NettingError::Altered(account))),
            Ok(Ok(Ok(_))) => Err(Refusal::of(&NettingError::Confused)),
            Ok(Ok(Err(Unavailable)) | Err(_)) | Err(_) => Err(Refusal::of(&NettingError::Unavailable)),
        };
        meter.called(Operation::Transfer, done.as_ref().map_or_else(|why| why.code, |_| meter::ACCEPTED));
        done
    });
    let outcome = done.await.unwrap_or_else(|_| Err(Refusal::of(&NettingError::Unavailable)));
    Ok(Json(Transferred { outcome: outcome.map_err(|refusal| attempt.explain(refusal))? }))
}
