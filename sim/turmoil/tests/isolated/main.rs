//! Turmoil tests with `isolate!`.
#![cfg(target_os = "linux")]
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]
#![expect(
    clippy::disallowed_types,
    clippy::disallowed_methods,
    reason = "isolation makes hash maps and clocks repeat"
)]

mod clocks;
#[path = "../common.rs"]
mod common;
mod digests;
mod faults;
mod inputs;
mod inside;
mod ledger;
mod logs;
#[path = "../../../examples/registers/mod.rs"]
mod registers;
mod released;
mod repeats;
mod situations;
mod threads;

firedrill_turmoil::isolate!();
