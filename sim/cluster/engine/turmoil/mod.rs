//! The turmoil engine: the production `Node` of `firedrill-runtime` on turmoil's simulated network.
//!
//! Everything between a node and the wire is the code that ships: tasks, channels, framing, back-pressure, the order
//! in which effects are carried out. So are the typed API, health, name lookups, store verification and shutdown.
//! The simulated parts are around it:
//!
//! - **Sockets and scheduling** are turmoil's: connections, segments, windows, resets, paused tokio time.
//! - **Links** use the model of the event engine (`event::network`), which is asked once per whole frame on the way
//!   into turmoil and once on the way out. So latency, loss, duplication, reordering, bandwidth, holds, cuts and
//!   corruption mean the same on both engines, separately for each direction. turmoil's own partition would lose
//!   single segments, after which a connection is dead for ever; real TCP retransmits.
//! - **A kernel** for each host, as small as possible (`pipe`): it holds what the driver has written until it is due,
//!   and keeps running while the process is paused or has just ended.
//! - **Clocks** are injected: a wall clock with offset, step, rate and freeze, and a monotonic one.
//! - **Death**: power loss is silent (turmoil's crash is polite, so it happens behind a cut), a pause stops
//!   every task of the host, a restart is a new boot on the same network address.
//!
//! Addresses in configurations and events are the scenario's; turmoil's own are private to this module.
//!
//! # Time
//! A run advances in ticks of [`TurmoilOptions::tick_ms`], and leaps over those in which nothing happens (`idle`). The tick length
//! changes the trace, so a replay needs it. Within a tick, hosts run one after another. What they did is collected, sorted by time and
//! shown to the watch when the tick ends, each step with the node as it was then. If the watch says [`super::Flow::Stop`],
//! the rest of the tick stays unseen until the next call; reactions to what it saw happen at the end of the tick.
//!
//! # Where this engine differs from `event`
//! - Power loss also destroys what the host's kernel has not yet put on the wire: frames that are not due yet, and
//!   held ones.
//! - If the sender's kernel has given up a connection, the frames of it that a hold keeps are lost too.
//! - A new monotonic rate applies to a sleeping host from its next wake-up. Timers outside of the core ignore it.
//! - A node with netting verifies its store before it serves, and settles its sessions before it leaves.
//! - A command reaches a host at the earliest in the tick after its start.
//!
//! Determinism: turmoil's seed and epoch are always set, and every `select!` is biased, so tokio's own randomness decides
//! nothing; one thread per run, any number of runs in parallel.
//!
//! Panics: a panic in a host leaves [`super::Engine::run_until`] as a panic, with its own message; so does one in
//! any task that the host spawned. A host that cannot start does the same.

mod activation;
mod clients;
mod database;
mod database_state;
mod engine;
mod fabric;
mod host;
mod idle;
mod link_faults;
mod net;
mod options;
mod pipe;
mod pipe_state;
mod probes;
mod record;
mod strangers;
#[cfg(test)]
mod tests;
mod timers;
mod visit;

pub use engine::TurmoilEngine;

pub use self::options::TurmoilOptions;
