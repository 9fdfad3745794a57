//! The promises, by the page that makes them.
//!
//! Each row is followed by its situation and by the function that says what is due. A deadline repeats the manual's numbers, and
//! takes none from the code that it judges.

pub(super) mod counters;
pub(super) mod failover;
pub(super) mod gossip;
pub(super) mod health;
pub(super) mod issuance;
pub(super) mod netting;
mod refusals;
pub(super) mod shutdown;
pub(super) mod takeover;
pub(super) mod verification;
