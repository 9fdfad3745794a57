//! Turmoil tests under drills, as a user writes them.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

mod commands;
mod common;
mod context;
mod crashes;
mod faults;
mod full_disk;
mod kept;
mod like_tokio;
mod options;
mod settings;
#[path = "../../examples/shop/on_turmoil.rs"]
mod shop;
mod verdicts;

use self::common::{fails, sleep};
