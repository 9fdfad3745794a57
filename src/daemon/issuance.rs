//! The admin server's routes of the issuance.
//!
//! A node without `[issuance]` answers all of them with 404 and says what to set.

use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use firedrill_core::id::{NodeId, Seq};
use firedrill_core::issuance::audit::Audit;
use firedrill_core::issuance::coverage::Coverage;
use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::issuance::election::Decision;
use firedrill_core::issuance::machine::Issuance;
use firedrill_core::issuance::row::{Lease, Origin, Row};
use firedrill_core::issuance::window::{Epoch, Window, Z};
use firedrill_runtime::NodeHandle;
use firedrill_runtime::node::{AuditFailure, LeaseStatus};
use serde::{Deserialize, Serialize};

use crate::admin::{Json, Problem};
use crate::routes::Routes;

/// The routes.
pub(crate) fn routes() -> Routes {
    Routes::default()
        .get("/issuance/at", at)
        .post("/issuance/pause", pause)
        .post("/issuance/resume", resume)
        .post("/issuance/confirm-clock", confirm_clock)
        .post("/issuance/accept-loss", accept_loss)
        .get("/replication", replication)
        .get("/lease", lease)
        .get("/audit", audit)
        .get("/election", election)
}

type Answer<T> = Result<Json<T>, Problem>;

/// Reads the issuance, if there is one.
fn look<T>(node: &NodeHandle, look: impl FnOnce(&Issuance) -> Result<T, Problem>) -> Answer<T> {
    node.cluster().issuance(look).ok_or(AuditFailure::NoIssuance)?.map(Json)
}

impl From<AuditFailure> for Problem {
    fn from(why: AuditFailure) -> Self {
        let (status, hint) = match why {
            AuditFailure::NoIssuance => {
                (StatusCode::NOT_FOUND, "set enabled and issuer under [issuance] on every node")
            }
            AuditFailure::Rows(_) => {
                (StatusCode::INTERNAL_SERVER_ERROR, "look at the rows in the store: one of them is wrong")
            }
            AuditFailure::Unfinished | _ => (StatusCode::INTERNAL_SERVER_ERROR, "the log says why"),
        };
        Self { status, error: why.to_string(), hint }
    }
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct At {
    z: u64,
}

/// A tick: what follows from the configuration, and what the rows say.
#[derive(Debug, Serialize)]
struct Tick {
    key: String,
    /// The amount of its window, by this node's configuration.
    amount: Decimal,
    z: Z,
    window: Window,
    state: &'static str,
    /// The row that issued for the window, or the one that continued after it.
    row: Option<Found>,
    #[serde(flatten)]
    beside: Option<Beside>,
}

/// The fields of the row that a tick has none of its own for: clients read them at the top level, too.
#[derive(Debug, Serialize)]
struct Beside {
    from_window: Window,
    elapsed: u64,
    rate: Decimal,
    #[serde(skip_serializing_if = "Option::is_none")]
    phase: Option<Decimal>,
    genesis_pegged: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    epoch: Option<Epoch>,
    #[serde(skip_serializing_if = "Option::is_none")]
    issuer: Option<NodeId>,
    origin: Origin,
    seq: Seq,
}

impl Beside {
    fn of(Found { row, origin, seq }: &Found) -> Self {
        Self {
            from_window: row.from_window,
            elapsed: row.elapsed,
            rate: row.rate,
            phase: row.phase,
            genesis_pegged: row.genesis_pegged,
            epoch: row.epoch(),
            issuer: row.issuer().cloned(),
            origin: origin.clone(),
            seq: *seq,
        }
    }
}

/// A row of the spine, and its number within its origin.
#[derive(Debug, Serialize)]
struct Found {
    #[serde(flatten)]
    row: Row,
    origin: Origin,
    seq: Seq,
}

async fn at(State(node): State<NodeHandle>, at: Result<Query<At>, QueryRejection>) -> Answer<Tick> {
    const HINT: &str = "name a tick, such as /issuance/at?z=2301676684";
    let Query(At { z }) = at.map_err(|why| Problem::of_query(&why, HINT))?;
    look(&node, |issuance| {
        let config = issuance.config();
        let window = Window::try_from(Window::of(Z(z), config.width).0).map_err(|why| Problem {
            status: StatusCode::BAD_REQUEST,
            error: format!("there is no such window: {why}"),
            hint: HINT,
        })?;
        let coverage = issuance.spine().coverage(window);
        let row = match &coverage {
            Coverage::Issued(entry) | Coverage::Forfeited(entry) => {
                Some(Found { row: Row::clone(&entry.row), origin: entry.origin.clone(), seq: entry.seq })
            }
            Coverage::Pending | Coverage::BeforeFirstRow => None,
        };
        let (key, amount) = (window.key().to_string(), config.rate);
        let beside = row.as_ref().map(Beside::of);
        Ok(Tick { key, amount, z: Z(z), window, state: coverage.name(), row, beside })
    })
}

/// Cursors by origin.
#[derive(Debug, Serialize)]
struct Replication {
    zeqond: Option<Z>,
    origins: Vec<Cursor>,
}

#[derive(Debug, Serialize)]
struct Cursor {
    origin_node_id: String,
    last_seq: Seq,
    updated_zeqond: Option<Z>,
}

async fn replication(State(node): State<NodeHandle>) -> Answer<Replication> {
    look(&node, |issuance| {
        let cursor = |(origin, seq): (Origin, Seq)| Cursor {
            origin_node_id: format!("{origin}#fed"),
            last_seq: seq,
            updated_zeqond: issuance.updated_z(&origin),
        };
        let origins = issuance.spine().durable_cursors().into_iter().map(cursor).collect();
        Ok(Replication { zeqond: issuance.z_at_last(), origins })
    })
}

#[derive(Debug, Serialize)]
struct LeaseAnswer {
    node: NodeId,
    role: &'static str,
    /// The holder and epoch, according to this node's rows.
    lease: Option<Lease>,
    tip: Option<Window>,
    promoted: Option<Epoch>,
    paused: bool,
    fenced_at: Option<Epoch>,
}

async fn lease(State(node): State<NodeHandle>) -> Answer<LeaseAnswer> {
    let LeaseStatus { role, lease, tip, promoted, paused, fenced_at, .. } =
        node.lease().ok_or(AuditFailure::NoIssuance)?;
    Ok(Json(LeaseAnswer {
        node: node.node_id().clone(),
        role: role.name(),
        lease,
        tip,
        promoted,
        paused,
        fenced_at,
    }))
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct UpTo {
    window: Option<u64>,
}

#[derive(Debug, Serialize)]
struct AuditAnswer {
    #[serde(flatten)]
    audit: Audit,
    /// The last window of the audited rows.
    digest_to: Option<Window>,
    /// SHA-256 of the rows that count, in hex: equal on two nodes exactly when these rows are.
    prefix_digest: Option<String>,
}

async fn audit(
    State(node): State<NodeHandle>,
    to: Result<Query<UpTo>, QueryRejection>,
) -> Answer<AuditAnswer> {
    let Query(UpTo { window }) = to.map_err(|why| {
        Problem::of_query(&why, "the only parameter is window, such as /audit?window=2301676684")
    })?;
    let report = node.audit(window.map(Window)).await?;

    let hex = |bytes: [u8; 32]| bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    Ok(Json(AuditAnswer {
        audit: report.audit,
        digest_to: report.up_to,
        prefix_digest: report.digest.map(hex),
    }))
}

#[derive(Debug, Serialize)]
struct Election {
    node: NodeId,
    /// The decision's name; none before the first.
    decision: Option<String>,
    /// The facts that decided it.
    facts: Option<Decision>,
    silence_ms: u64,
    /// Why it could not seal if it were the issuer; none if it could.
    unable: Option<String>,
}

async fn election(State(node): State<NodeHandle>) -> Answer<Election> {
    look(&node, |issuance| {
        Ok(Election {
            node: node.node_id().clone(),
            decision: issuance.decision().map(ToString::to_string),
            facts: issuance.decision().cloned(),
            silence_ms: u64::try_from(issuance.silence().as_millis()).unwrap_or(u64::MAX),
            unable: issuance.able().err().map(|why| why.to_string()),
        })
    })
}

#[derive(Debug, Serialize)]
struct Paused {
    node: NodeId,
    paused: bool,
}

/// No parameters: a call that is meant for another node must not take effect here.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Nothing {}

type NothingAsked = Result<Query<Nothing>, QueryRejection>;

async fn pause(State(node): State<NodeHandle>, asked: NothingAsked) -> Answer<Paused> {
    set_paused(&node, &asked, true)
}

async fn resume(State(node): State<NodeHandle>, asked: NothingAsked) -> Answer<Paused> {
    set_paused(&node, &asked, false)
}

fn of_this_node(asked: &NothingAsked) -> Result<(), Problem> {
    let hint = "it takes no parameters; it applies to the node that receives the call";
    asked.as_ref().map(drop).map_err(|why| Problem::of_query(why, hint))
}

fn set_paused(node: &NodeHandle, asked: &NothingAsked, paused: bool) -> Answer<Paused> {
    of_this_node(asked)?;
    node.cluster().pause_issuance(paused)?;
    Ok(Json(Paused { node: node.node_id().clone(), paused }))
}

#[derive(Debug, Serialize)]
struct Confirmed {
    node: NodeId,
    /// The window that its clock shows.
    window: Option<Window>,
}

async fn confirm_clock(State(node): State<NodeHandle>, asked: NothingAsked) -> Answer<Confirmed> {
    of_this_node(&asked)?;
    node.cluster().confirm_clock()?;
    look(&node, |issuance| Ok(Confirmed { node: node.node_id().clone(), window: issuance.window_at_last() }))
}

#[derive(Debug, Serialize)]
struct LossAccepted {
    node: NodeId,
    /// How many rows were missing.
    rows: u64,
}

async fn accept_loss(State(node): State<NodeHandle>, asked: NothingAsked) -> Answer<LossAccepted> {
    of_this_node(&asked)?;
    let rows = node.cluster().accept_loss()?;
    Ok(Json(LossAccepted { node: node.node_id().clone(), rows }))
}
