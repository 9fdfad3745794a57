//! Deterministic simulation testing for clusters of state machines.
//!
//! Implement [`Machine`] for your node, which handles one input at a time and does no I/O. Then implement [`System`], which says how a
//! node boots, which events and facts scenario files can name, and which invariants must hold. You get a [command](command::main) that
//! runs scenario files, generates random ones from seeds, shrinks each failure to a small file, and shows a run as an HTML page.
//!
//! `examples/starter` is a small system to begin with. The other examples drill crates that know nothing of this one.
//!
//! # Where to look
//!
//! Most projects need only [`prelude`], which has the first three rows. The other modules serve tools that are built on firedrill.
//!
//! | to | use |
//! |---|---|
//! | describe a node and a cluster | [`Machine`] and [`System`], as below |
//! | check that reads and writes are linearizable | [`Clients`], as below |
//! | play scenario files and random drills under `cargo test` | [`drills`] |
//! | have all commands in a binary of your own | [`command`] |
//! | play one scenario from Rust | [`drill::run_drill`], as below |
//! | play a campaign from Rust | [`fuzz`] |
//! | shrink a failure from Rust | [`shrink`] |
//!
//! For code that does its own I/O, use the package `firedrill-turmoil` or the command `firedrill` instead.
//!
//! # Example
//!
//! This store keeps its data only in memory, and a drill notices that a power loss takes acknowledged writes. In a project, pass
//! the system to [`drills`], which plays a directory of scenario files and fuzzes them.
//!
//! ```
//! use std::collections::BTreeMap;
//!
//! use firedrill::drill::{Options, run_drill};
//! use firedrill::scenario::DrillSpec;
//! use firedrill::{Answer, Boot, Clients, Effects, Input, Machine, Now, System, Words};
//!
//! #[derive(Clone)]
//! enum Request {
//!     Write(u64, u64),
//!     Read(u64),
//! }
//!
//! struct Node(BTreeMap<u64, u64>);
//!
//! impl Machine for Node {
//!     type Request = Request;
//!     type Response = Answer;
//!     type Message = ();
//!     type Record = ();
//!     type Event = ();
//!
//!     fn handle(&mut self, _: Now, input: Input<Self>, effects: &mut Effects<Self>) {
//!         let Input::Request { id, request } = input else { return };
//!         match request {
//!             Request::Read(key) => effects.respond(id, Answer::Value(self.0.get(&key).copied())),
//!             Request::Write(key, value) => {
//!                 self.0.insert(key, value);
//!                 effects.respond(id, Answer::Written);
//!             }
//!         }
//!     }
//! }
//!
//! #[derive(Clone)]
//! struct Store;
//!
//! impl System for Store {
//!     type Node = Node;
//!     type Config = ();
//!
//!     fn boot(&self, _: Boot<'_, Self>) -> Node {
//!         Node(BTreeMap::new())
//!     }
//!
//!     fn clients() -> Option<Clients<Node>> {
//!         Some(Clients::of_registers(Request::Write, Request::Read, Answer::clone))
//!     }
//! }
//!
//! let text = "
//!     nodes.count = 1
//!     step = [{ at = '3s', kill = 'a', for = '1s' }]
//! ";
//! let words = Words::<Store>::of_system();
//! let drill = DrillSpec::parse(text, "power.toml".as_ref(), &|path| std::fs::read_to_string(path), words.dialect())?;
//!
//! let outcome = run_drill(&Store, &drill, Options::default())?;
//! assert_eq!(outcome.violation.map(|violation| violation.oracle), Some("linearizable"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

// The stages. `docs/architecture.md` gives their order, and `tests/tidy` enforces it.
mod adapters;
mod analysis;
mod frontend;
mod model;
mod output;
mod running;

pub use self::analysis::{shrink, why};
pub use self::frontend::{command, prelude};
pub use self::model::{clients, exit, file, outcome, scenario, schema, seeds};
pub use self::output::page;
pub use self::running::{drill, fuzz, system};

#[doc(hidden)]
pub use self::adapters::systems;
#[doc(hidden)]
pub use self::analysis::{artifact, backend, campaign, replay, steer};
#[doc(hidden)]
pub use self::frontend::{in_test, starter};
#[doc(hidden)]
pub use self::model::text::say;
#[doc(hidden)]
pub use self::model::{record, text, verdict};
#[doc(hidden)]
pub use self::output::{results, terminal};
#[doc(hidden)]
pub use self::running::{cost, inspect, orchestrator, stall, stop};

pub use firedrill_world::{
    Duration, Effect, Effects, HostIx, Input, Instant, Machine, Now, RequestId, Rng, Seed, Source, Startup,
    Timers, WallTime, WriteId, Written,
};

pub use self::frontend::harness::drills;
pub use self::model::clients::{Answer, Clients, Op, Reply, Workload};
pub use self::model::scenario::{Belief, Severe, Sort};
pub use self::running::system::{About, Apart, Boot, Cluster, Engine, Invariants, Note, Role, System, Words};
