//! Plays each run in a process of its own.
//!
//! The test harness has threads, so it cannot be forked. It starts its binary again for the one test, which becomes a *fork server*
//! when it reaches the drill. That process has no other active thread and has played nothing, so every run starts from the same
//! statics, task ids and generators.

mod launch;
mod protocol;
mod randomness;
mod remote;
mod server;
pub mod sys;
mod threads;

pub(crate) use self::remote::{Remote, Turn};
pub(crate) use self::server::serve;
pub(crate) use self::threads::take_turn;
