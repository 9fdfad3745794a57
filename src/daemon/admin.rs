//! The admin server's routes.
//!
//! Every answer except the metrics is JSON, errors included: `{"error": what is wrong, "hint": what to do}`. Errors of
//! the netting, and of requests that `access` rejects, begin with a `code`.

use std::error::Error as _;
use std::num::NonZeroU64;
use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::rejection::{PathRejection, QueryRejection};
use axum::extract::{Path, Query, State};
use axum::http::{Method, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use firedrill_core::id::{CounterName, NodeId};
use firedrill_core::io::Refusal;
use firedrill_core::link::Dials;
use firedrill_runtime::{ClusterHandle, CommandError, Counter};
use serde::{Deserialize, Serialize};
use tokio::sync::{Semaphore, watch};

use crate::health::{Health, IssuanceHealth, Member, NettingReady, Ready, Status};
use crate::netting::{self, Netting};
use crate::routes::{Open, Routes};
use crate::verify::StoreStatus;
use crate::{exposition, issuance, openapi};

/// An answer as one line of JSON, so that a shell's prompt or the next answer begins on a line of its own.
pub(crate) struct Json<T>(pub(crate) T);

impl<T: Serialize> IntoResponse for Json<T> {
    fn into_response(self) -> Response {
        match serde_json::to_string(&self.0) {
            Ok(text) => ([(header::CONTENT_TYPE, "application/json")], text + "\n").into_response(),
            Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
        }
    }
}

/// What the handlers share.
#[derive(Debug, Clone)]
pub struct Admin {
    /// The node.
    pub cluster: ClusterHandle,
    /// Whether the process is shutting down.
    pub stopping: watch::Receiver<bool>,
    /// What the netting needs in addition; none if it is off.
    pub netting: Option<Netting>,
    /// Held by the running audit: each copies all rows, so only one runs at a time.
    pub auditing: Arc<Semaphore>,
}

/// What the verification of the store has found; none on a node without a store. [`Admin`] is exhaustive, and cannot hold it.
type Store = Extension<Option<Arc<StoreStatus>>>;

/// All routes.
pub(crate) fn routes() -> Routes {
    Routes::default()
        .get("/counters/{name}", read_counter)
        .post("/counters/{name}", add_to_counter)
        .get("/members", members)
        .get_open("/health", Open::Health, health)
        .get_open("/health/ready", Open::Health, ready)
        .get_open("/health/netting", Open::Health, netting_ready)
        .get_open("/metrics", Open::Metrics, metrics)
        .get("/openapi.json", openapi::serve)
        .and(issuance::routes())
        .and(netting::routes())
}

/// The handlers of `routes`; the caller has already checked access.
pub(crate) fn router(routes: Routes, admin: Admin) -> Router {
    routes.router.fallback(unknown_path).method_not_allowed_fallback(wrong_method).with_state(admin)
}

#[derive(Debug, Serialize)]
struct CounterAnswer {
    node: NodeId,
    counter: CounterName,
    value: u64,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Add {
    by: Option<NonZeroU64>,
}

#[derive(Debug, Serialize)]
struct Members {
    node: NodeId,
    members: Vec<Member>,
    /// Which addresses were dialled, and which cannot be reached.
    dials: Vec<Dials>,
}

async fn read_counter(
    State(admin): State<Admin>,
    name: Result<Path<String>, PathRejection>,
) -> Result<Json<CounterAnswer>, Problem> {
    let counter = counter(&admin, name)?;
    Ok(answer(&admin, &counter, counter.get()))
}

async fn add_to_counter(
    State(admin): State<Admin>,
    name: Result<Path<String>, PathRejection>,
    add: Result<Query<Add>, QueryRejection>,
    body: Bytes,
) -> Result<Json<CounterAnswer>, Problem> {
    let counter = counter(&admin, name)?;
    let hint = "the only parameter is by, a whole number from 1 to 18446744073709551615, such as ?by=5";
    let Query(add) = add.map_err(|why| Problem::of_query(&why, hint))?;

    let invalid = |error| Problem {
        status: StatusCode::BAD_REQUEST,
        error,
        hint: r#"nothing was counted; give by once, as a whole number from 1 to 18446744073709551615, such as {"by":5}"#,
    };
    let in_body = amount_in(&body).map_err(|why| invalid(format!("the body is invalid: {why}")))?;
    if let Some((query, body)) = add.by.zip(in_body).filter(|(query, body)| query != body) {
        return Err(invalid(format!("by is {query} in the parameters, but {body} in the body")));
    }

    let value = counter.add(add.by.or(in_body).map_or(1, NonZeroU64::get))?;
    Ok(answer(&admin, &counter, value))
}

/// The `by` of a JSON object or a form, whatever the content type says.
///
/// Anything else in a body is ignored: releases up to 0.1.2 accept any body, such as the payload of a webhook.
fn amount_in(body: &[u8]) -> Result<Option<NonZeroU64>, String> {
    #[derive(Deserialize)]
    struct Body {
        by: Option<NonZeroU64>,
    }

    let text = String::from_utf8_lossy(body);
    let text = text.trim_start_matches('\u{feff}').trim();
    if text.starts_with('{') {
        return serde_json::from_str::<Body>(text).map(|body| body.by).map_err(|why| why.to_string());
    }

    let mut amounts = text.split('&').filter_map(|field| field.strip_prefix("by="));
    let Some(amount) = amounts.next() else { return Ok(None) };
    if amounts.next().is_some() {
        return Err("by occurs twice".to_owned());
    }
    amount.parse().map(Some).map_err(|why| format!("by: {why}"))
}

fn counter(admin: &Admin, name: Result<Path<String>, PathRejection>) -> Result<Counter, Problem> {
    let Path(name) = name?;
    admin.cluster.counter(&name).map_err(|why| Problem {
        status: StatusCode::BAD_REQUEST,
        error: format!("the counter name {name:?} {why}"),
        hint: "use a small, fixed set of names, such as /counters/sightings",
    })
}

fn answer(admin: &Admin, counter: &Counter, value: u64) -> Json<CounterAnswer> {
    Json(CounterAnswer { node: admin.cluster.node_id().clone(), counter: counter.name().clone(), value })
}

async fn members(State(admin): State<Admin>) -> Json<Members> {
    let members = admin.cluster.members().into_iter().map(Member::from).collect();
    Json(Members { node: admin.cluster.node_id().clone(), members, dials: admin.cluster.dials() })
}

async fn health(State(admin): State<Admin>, Extension(store): Store) -> Json<Health> {
    let meter = admin.netting.as_ref().map(|netting| &*netting.meter);
    let store = store.map(|store| store.health());
    Json(Health::of(admin.cluster.view(), admin.cluster.issuance(IssuanceHealth::of), meter, store))
}

async fn ready(State(admin): State<Admin>, Extension(store): Store) -> (StatusCode, Json<Ready>) {
    let lacks_rows = admin.cluster.issuance(|issuance| issuance.missing_rows() > 0).unwrap_or(false);
    let holds_rollout = store.is_some_and(|store| store.holds_rollout());
    if *admin.stopping.borrow() || lacks_rows || holds_rollout || !admin.cluster.has_caught_up() {
        (StatusCode::SERVICE_UNAVAILABLE, Json(Ready { status: Status::OutOfService }))
    } else {
        (StatusCode::OK, Json(Ready { status: Status::Up }))
    }
}

/// Apart from [`ready`]: all nodes share the database, which would otherwise take them all out of service at once.
async fn netting_ready(State(admin): State<Admin>) -> (StatusCode, Json<NettingReady>) {
    let reason = match &admin.netting {
        None => Some("this node has no netting: set enabled and nodes in [netting]"),
        Some(_) if *admin.stopping.borrow() => Some("the node is stopping"),
        Some(netting) => netting.meter.readiness.health().unable,
    };
    match reason {
        Some(_) => {
            (StatusCode::SERVICE_UNAVAILABLE, Json(NettingReady { status: Status::OutOfService, reason }))
        }
        None => (StatusCode::OK, Json(NettingReady { status: Status::Up, reason })),
    }
}

async fn metrics(State(admin): State<Admin>, Extension(store): Store) -> impl IntoResponse {
    let mut text = exposition::render(admin.cluster.metrics().series());
    text.push_str(&exposition::folds_blocked(&admin.cluster.folds_blocked_by()));
    text.push_str(&exposition::nodes_folded(admin.cluster.nodes_folded()));
    if let Some(of_issuance) =
        admin.cluster.issuance(|issuance| exposition::render(issuance.series().into_iter()))
    {
        text.push_str(&of_issuance);
    }
    if let Some(netting) = &admin.netting {
        text.push_str(&netting.meter.render());
    }
    if let Some(store) = store {
        text.push_str(&store.health().render());
    }
    text.push_str(&exposition::build_info());
    ([(header::CONTENT_TYPE, exposition::CONTENT_TYPE)], text)
}

async fn unknown_path(uri: Uri) -> Problem {
    Problem {
        status: StatusCode::NOT_FOUND,
        error: format!("there is nothing at {}", uri.path()),
        hint: "try /counters/NAME, /members, /health, /health/ready, /metrics, /issuance/at?z=N, /replication, /lease, \
               /audit, /election or /netting/balances; GET /openapi.json has every path and its methods",
    }
}

async fn wrong_method(method: Method, uri: Uri) -> Problem {
    Problem {
        status: StatusCode::METHOD_NOT_ALLOWED,
        error: format!("{} does not take {method}", uri.path()),
        hint: "GET reads, POST does something; GET /openapi.json has every path and its methods",
    }
}

/// Why a request was refused.
#[derive(Debug)]
pub(crate) struct Problem {
    pub(crate) status: StatusCode,
    pub(crate) error: String,
    pub(crate) hint: &'static str,
}

impl From<PathRejection> for Problem {
    fn from(why: PathRejection) -> Self {
        Self {
            status: why.status(),
            error: why.body_text(),
            hint: "percent-encode the counter name as UTF-8",
        }
    }
}

impl Problem {
    /// What is wrong with the parameters of a request.
    pub(crate) fn of_query(why: &QueryRejection, hint: &'static str) -> Self {
        let told = why.source().map_or_else(|| why.to_string(), ToString::to_string);
        Self { status: why.status(), error: format!("the parameters are invalid: {told}"), hint }
    }
}

impl From<CommandError> for Problem {
    fn from(why: CommandError) -> Self {
        let (status, hint) = match &why {
            CommandError::Refused(Refusal::TooManyCounters) => {
                (StatusCode::CONFLICT, "nothing was counted; GET works for the names in use")
            }
            CommandError::Refused(Refusal::RowsArriving) => (
                StatusCode::CONFLICT,
                "nothing was given up; see missing_rows in /health, and /members for the nodes in view",
            ),
            // Errors that a later runtime may add are not the request's fault either.
            CommandError::Refused(Refusal::NoIssuance) => {
                (StatusCode::NOT_FOUND, "set enabled and issuer under [issuance] on every node")
            }
            CommandError::Refused(Refusal::Departed) | CommandError::Stopped | _ => {
                (StatusCode::SERVICE_UNAVAILABLE, "nothing was counted; try another node")
            }
        };
        Self { status, error: why.to_string(), hint }
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        #[derive(Serialize)]
        struct Body {
            error: String,
            hint: &'static str,
        }
        (self.status, Json(Body { error: self.error, hint: self.hint })).into_response()
    }
}
