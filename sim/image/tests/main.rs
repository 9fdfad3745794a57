//! The tests of this package, in one binary. None needs a registry or a container engine.

// Some compare with GNU tar and with Linux's file semantics.
#![cfg(target_os = "linux")]
#![expect(clippy::unwrap_used, reason = "a helper that fails should fail its test")]

mod cache;
mod config;
mod damage;
mod engines;
mod fixture;
mod layers;
mod limits;
mod reference;
mod sources;
