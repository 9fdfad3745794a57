//! One issuer, exactly once: a lease in the log, a deterministic failover, exact amounts.
//!
//! From the bottom up:
//! [`decimal`] and [`window`] are arithmetic; [`row`] is what is sealed; [`spine`] holds all rows, merges them and folds them into one lease; [`audit`] adds them up, [`coverage`] finds the row for a window; [`present`] knows the time; [`seal`], [`election`] and [`fence`]
//! decide, as pure functions or small machines.
//!
//! Spec: src/core/spec/issuance.md, Role.

pub mod audit;
pub mod coverage;
pub mod decimal;
pub mod election;
pub mod event;
pub mod fence;
mod goodbyes;
pub mod machine;
pub mod message;
pub mod missing;
pub mod present;
mod replication;
pub mod row;
pub mod seal;
pub mod shared;
pub mod spine;
pub mod standstill;
#[cfg(test)]
mod support;
pub mod window;
pub mod writer;
