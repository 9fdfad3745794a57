//! A marketplace on three nodes: it counts visits, takes payments, and publishes a report from one node at a time.
//!
//! It is given its node and its listener, so the same code runs in production and in a drill. A real service would also
//! authenticate its customers.

use std::fmt::{Debug, Display};
use std::io;
use std::time::Duration;

use axum::extract::{Path, State};
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use axum::serve::Listener;
use axum::{Json, Router};
use firedrill_daemon::routers::{self, error_response};
use firedrill_runtime::node::{Account, Currency, Epoch, HeldLease, Key, Leg, Movement, Retry, Scope};
use firedrill_runtime::{Counter, Node, NodeHandle};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::sleep;

const REPORT_EVERY: Duration = Duration::from_secs(2);
const DRAIN_LIMIT: Duration = Duration::from_secs(5);

type Answer = axum::response::Result<Json<Value>>;

/// The routes of the service, with the node's health and metrics.
pub fn routes(node: &NodeHandle) -> Router {
    Router::new()
        .route("/visits", post(visit))
        .route("/deposits", post(deposit))
        .route("/shops/{shop}/payments", post(pay))
        .route("/wallets/{name}", get(wallet))
        .with_state(node.clone())
        .merge(routers::health(node))
        .merge(routers::metrics(node))
}

/// Serves until `stop` completes. Then requests drain, sessions are settled, and the node leaves.
pub async fn serve(
    node: Node,
    listener: impl Listener<Addr: Debug>,
    app: Router,
    stop: impl Future<Output = ()>,
) -> io::Result<()> {
    let handle = node.handle();
    let server = axum::serve(listener, app).with_graceful_shutdown(async move { handle.stopping().await });
    let deadline = async {
        stop.await;
        node.begin_shutdown();
        sleep(DRAIN_LIMIT).await;
    };

    tokio::select! {
        biased;
        _ = node.cluster().ended() => return Err(io::Error::other("the node has stopped; its log says why")),
        served = server => served?,
        () = deadline => tracing::warn!("requests are still running"),
    }

    node.shutdown().await;
    Ok(())
}

/// What the job publishes. Its receiver should refuse an epoch below the highest that it has seen.
#[derive(Debug, Clone)]
pub struct Report {
    pub node: String,
    pub epoch: Epoch,
    pub visits: u64,
}

/// Every node runs this, and the one that holds the lease publishes.
pub async fn report(node: NodeHandle, publish: impl Fn(Report)) {
    let job = async |lease: HeldLease| {
        loop {
            publish(Report {
                node: node.node_id().to_string(),
                epoch: lease.epoch(),
                visits: visits(&node).get(),
            });
            sleep(REPORT_EVERY).await;
        }
    };
    node.run_under_lease(job).await;
}

fn visits(node: &NodeHandle) -> Counter {
    node.counter("visits").expect("the name is valid")
}

async fn visit(State(node): State<NodeHandle>) -> Answer {
    let total =
        visits(&node).increment().map_err(|why| (StatusCode::SERVICE_UNAVAILABLE, why.to_string()))?;
    Ok(Json(json!({ "visits": total })))
}

/// The caller chooses the key, and keeps it when it retries.
#[derive(Deserialize)]
struct Order {
    key: Key,
    customer: String,
    cents: u32,
}

/// A transfer is posted at once, on any node.
async fn deposit(State(node): State<NodeHandle>, Json(order): Json<Order>) -> Answer {
    let movement = order.movement("external:bank", &format!("wallet:{}", order.customer))?;

    let transferred = node.transfer(movement).await.map_err(error_response)?;
    Ok(Json(json!({ "repeated": transferred.is_repeat })))
}

/// The payments to a shop are netted by one node, and posted together when their session ends.
async fn pay(
    State(node): State<NodeHandle>,
    Path(shop): Path<Scope>,
    uri: Uri,
    Json(order): Json<Order>,
) -> Answer {
    let movement = order.movement(&format!("wallet:{}", order.customer), &format!("wallet:{shop}"))?;

    match node.record(&shop, movement).await {
        Ok(recorded) => Ok(Json(json!({ "session": recorded.session, "outcome": recorded.outcome }))),
        Err(why) if why.retry() == Retry::AtOwner => Err(to_owner(&node, &shop, &uri).into()),
        Err(why) => Err(error_response(why).into()),
    }
}

fn to_owner(node: &NodeHandle, shop: &Scope, uri: &Uri) -> Response {
    match node.owner(shop).map(|owner| owner.address) {
        Ok(Some(address)) => Redirect::temporary(&format!("http://{address}{}", uri.path())).into_response(),
        Ok(None) => {
            (StatusCode::SERVICE_UNAVAILABLE, "the node of this shop is down; retry with the same key")
                .into_response()
        }
        Err(why) => error_response(why),
    }
}

async fn wallet(State(node): State<NodeHandle>, Path(name): Path<String>) -> Answer {
    let balance =
        node.balance(&account(&format!("wallet:{name}"))?, &euro()).await.map_err(error_response)?;
    Ok(Json(json!({ "cents": balance.minor, "reserved": balance.reserved })))
}

impl Order {
    fn movement(&self, from: &str, to: &str) -> Result<Movement, (StatusCode, String)> {
        let minor = i64::from(self.cents);
        let legs = vec![
            Leg { account: account(from)?, currency: euro(), minor: -minor },
            Leg { account: account(to)?, currency: euro(), minor },
        ];
        Movement::new(self.key.clone(), legs).map_err(bad_request)
    }
}

fn account(name: &str) -> Result<Account, (StatusCode, String)> {
    Account::new(name).map_err(|why| bad_request(format!("the account {name:?} {why}")))
}

fn euro() -> Currency {
    Currency::new("EUR").expect("the name is valid")
}

fn bad_request(why: impl Display) -> (StatusCode, String) {
    (StatusCode::BAD_REQUEST, why.to_string())
}
