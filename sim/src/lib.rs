//! Deterministic simulation testing for clusters of state machines.
//!
//! You bring a [`System`]: how a node boots, its words, and what must hold. You get a [command](command::main)
//! that plays scenario files, draws random ones from seeds, shrinks what fails to a small file, and draws what happened as a
//! page. The nodes are [`Machine`]s: they take one input at a time and do no I/O.
//!
//! `examples/starter` is a small system to begin with. The other examples drill crates that know nothing of this one.

#[doc(hidden)]
pub mod artifact;
#[doc(hidden)]
pub mod backend;
#[doc(hidden)]
pub mod basis;
#[doc(hidden)]
pub mod campaign;
pub mod clients;
pub mod command;
mod compat;
pub mod drill;
pub mod exit;
pub mod file;
pub mod fuzz;
mod harness;
#[doc(hidden)]
pub mod identity;
#[doc(hidden)]
pub mod in_test;
mod inert;
#[doc(hidden)]
pub mod inspect;
#[doc(hidden)]
pub mod orchestrator;
pub mod outcome;
pub mod page;
mod property;
#[doc(hidden)]
pub mod replay;
#[doc(hidden)]
pub mod results;
#[doc(hidden)]
pub mod say;
pub mod scenario;
pub mod schema;
pub mod seeds;
pub mod shrink;
#[doc(hidden)]
pub mod starter;
#[doc(hidden)]
pub mod steer;
#[doc(hidden)]
pub mod stop;
pub mod system;
#[doc(hidden)]
pub mod systems;
#[doc(hidden)]
pub mod terminal;
#[doc(hidden)]
pub mod verdict;
pub mod why;

pub use firedrill_world::{
    Duration, Effects, HostIx, Input, Instant, Machine, Now, RequestId, Rng, Seed, Source, Timers, WallTime,
    WriteId, Written,
};

pub use clients::{Answer, Clients, Op, Reply, Workload};
pub use harness::drills;
pub use scenario::{Belief, Severe, Sort};
pub use system::{About, Apart, Boot, Cluster, Invariants, Note, Role, System, Words};
