//! Every test that uses the testbed from outside, in one binary: each further one would be linked separately.
//!
//! A file is a topic: `cargo test -p firedrill-drills --test suite shrinks`.

mod drill_event;
mod event_cluster;
mod event_common;
mod event_digest;
mod event_full;
mod fuzz;
mod issuance_drills;
mod lanes;
mod netting_guards;
mod oracles;
mod replay;
mod rollouts;
mod scenario_defaults;
mod scenario_reads;
mod scenario_reports;
mod scenario_schema;
mod scenario_sense;
mod scenario_writes;
mod shrinks;
mod turmoil_agrees;
mod turmoil_cluster;
mod turmoil_replay;
mod turmoil_support;

/// Whether to play everything there is, as `.ci/nightly` does.
fn plays_all() -> bool {
    tier::is_nightly!()
}

/// Of many things to play, all where [`plays_all`] says so, and else every eighth.
fn part<T>(all: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    all.into_iter().step_by(if plays_all() { 1 } else { 8 })
}
