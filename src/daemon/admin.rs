//! The admin server's routes.
//!
//! Every answer except the metrics is JSON, errors included: `{"error": what is wrong, "hint": what to do}`. Errors of
//! the netting, and of requests that `access` rejects, begin with a `code`.

use std::error::Error as _;
use std::num::NonZeroU64;
use std::sync::Arc;

use axum::Router;
use axum::body::Bytes;
use axum::extract::rejection::{PathRejection, QueryRejection};
use axum::extract::{Extension, Path, Query, State};
use axum::http::{Method, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use firedrill_core::id::{CounterName, NodeId};
use firedrill_core::io::Refusal;
use firedrill_core::link::Dials;
use firedrill_core::service;
use firedrill_runtime::node::Health;
use firedrill_runtime::node::backend::{METRICS_CONTENT_TYPE, Member, Status};
use firedrill_runtime::{CommandError, Counter, NodeHandle};
use serde::{Deserialize, Serialize};

use crate::access::Caller;
#[expect(deprecated, reason = "its released path")]
pub use crate::compat::Admin;
use crate::routes::{Open, Routes};
use crate::tls::Tls;
use crate::{issuance, netting, openapi};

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

/// All routes.
pub(crate) fn routes() -> Routes {
    health_routes().and(metrics_routes()).and(api_routes())
}

pub(crate) fn health_routes() -> Routes {
    Routes::default()
        .get_open("/health", Open::Health, health)
        .get_open("/health/ready", Open::Health, ready)
        .get_open("/health/netting", Open::Health, netting_ready)
        .get_open("/health/commit", Open::Health, can_commit)
}

pub(crate) fn metrics_routes() -> Routes {
    Routes::default().get_open("/metrics", Open::Metrics, metrics)
}

pub(crate) fn api_routes() -> Routes {
    Routes::default()
        .get("/counters/{name}", read_counter)
        .post("/counters/{name}", add_to_counter)
        .get("/members", members)
        .get("/openapi.json", openapi::serve)
        .and(issuance::routes())
        .and(netting::routes())
}

/// Answers in JSON where no route matches. A service that mounts routes has its own fallback.
pub(crate) fn with_fallbacks(router: Router) -> Router {
    router.fallback(unknown_path).method_not_allowed_fallback(wrong_method)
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
    State(node): State<NodeHandle>,
    name: Result<Path<String>, PathRejection>,
) -> Result<Json<CounterAnswer>, Problem> {
    let counter = counter(&node, name)?;
    Ok(answer(&node, &counter, counter.get()))
}

async fn add_to_counter(
    State(node): State<NodeHandle>,
    name: Result<Path<String>, PathRejection>,
    add: Result<Query<Add>, QueryRejection>,
    body: Bytes,
) -> Result<Json<CounterAnswer>, Problem> {
    let counter = counter(&node, name)?;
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
    Ok(answer(&node, &counter, value))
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

fn counter(node: &NodeHandle, name: Result<Path<String>, PathRejection>) -> Result<Counter, Problem> {
    let Path(name) = name?;
    node.counter(&name).map_err(|why| Problem {
        status: StatusCode::BAD_REQUEST,
        error: format!("the counter name {name:?} {why}"),
        hint: "use a small, fixed set of names, such as /counters/sightings",
    })
}

fn answer(node: &NodeHandle, counter: &Counter, value: u64) -> Json<CounterAnswer> {
    Json(CounterAnswer { node: node.node_id().clone(), counter: counter.name().clone(), value })
}

async fn members(State(node): State<NodeHandle>) -> Json<Members> {
    let members = node.members().into_iter().map(Member::from).collect();
    Json(Members { node: node.node_id().clone(), members, dials: node.cluster().dials() })
}

async fn health(State(node): State<NodeHandle>, caller: Option<Extension<Caller>>) -> Json<Health> {
    let is_reader = matches!(caller, Some(Extension(Caller::Reader)));
    let health = node.health();
    Json(if is_reader || node.http_policy().is_health_detailed { health } else { health.without_details() })
}

async fn ready(State(node): State<NodeHandle>) -> Response {
    use service::Problem::{AwaitsPeers, InvalidCertificate, Unreached};

    // For the other problems, the released response has no `reason`.
    let problem = node.rollout_problem();
    let shown = problem.filter(|problem| matches!(problem, AwaitsPeers | InvalidCertificate | Unreached));
    readiness(problem.is_none(), shown.map(service::Problem::message))
}

async fn netting_ready(State(node): State<NodeHandle>) -> Response {
    let problem = node.netting_problem();
    readiness(problem.is_none(), problem)
}

async fn can_commit(State(node): State<NodeHandle>) -> Response {
    let problem = node.commit_problem();
    readiness(problem.is_none(), problem)
}

fn readiness(is_ready: bool, reason: Option<&'static str>) -> Response {
    #[derive(Serialize)]
    struct Body {
        status: Status,
        #[serde(skip_serializing_if = "Option::is_none")]
        reason: Option<&'static str>,
    }

    if is_ready {
        Json(Body { status: Status::Up, reason }).into_response()
    } else {
        (StatusCode::SERVICE_UNAVAILABLE, Json(Body { status: Status::OutOfService, reason })).into_response()
    }
}

async fn metrics(State(node): State<NodeHandle>, tls: Option<Extension<Arc<Tls>>>) -> impl IntoResponse {
    let of_tls = tls.map(|tls| tls.metrics()).unwrap_or_default();
    ([(header::CONTENT_TYPE, METRICS_CONTENT_TYPE)], node.metrics() + &of_tls)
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
