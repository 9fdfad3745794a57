//! A service on `autumn-web` that serves its cluster's counters and members under the routes of `firedrilld`.
//!
//! Gossip is the crate's own, configured by `AUTUMN_CLUSTER__*`. `tests/live/beside_autumn.py` runs it beside real nodes.

use std::sync::Arc;

use autumn_web::cluster::ClusterHandle;
use autumn_web::prelude::*;
use serde::Deserialize;
use serde_json::{Value, json};

#[derive(Deserialize)]
struct Increment {
    by: u64,
}

fn cluster(state: &AppState) -> Arc<ClusterHandle> {
    state.extension::<ClusterHandle>().expect("AUTUMN_CLUSTER__ENABLED is true")
}

#[get("/counters/{name}")]
async fn read(State(state): State<AppState>, Path(name): Path<String>) -> Json<Value> {
    Json(json!({ "value": cluster(&state).counter(&name).get() }))
}

#[post("/counters/{name}")]
async fn increment(
    State(state): State<AppState>,
    Path(name): Path<String>,
    Query(Increment { by }): Query<Increment>,
) -> Json<Value> {
    let counter = cluster(&state).counter(&name);
    counter.increment_by(by);
    Json(json!({ "value": counter.get() }))
}

#[get("/members")]
async fn members(State(state): State<AppState>) -> Json<Value> {
    let view: Vec<Value> = cluster(&state).members().iter().map(|member| json!({ "id": member.id })).collect();
    Json(json!({ "members": view }))
}

#[autumn_web::main]
async fn main() {
    autumn_web::app().routes(routes![read, increment, members]).run().await;
}
