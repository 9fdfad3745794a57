//! Netting: one writer per scope accepts movements of money, and posts many of them as few.
//!
//! Absent: the store itself, and who talks to it over which wire.
//!
//! Spec: src/core/spec/netting.md.

pub mod error;
pub mod machine;
pub mod movement;
pub mod names;
pub mod plan;
pub mod settle;
pub mod store;
#[cfg(test)]
mod support;
#[doc(hidden)]
pub mod takeover;
