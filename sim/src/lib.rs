//! Deterministic simulation testing for clusters of state machines.
//!
//! You bring a [`System`]: how a node boots, its words, and what must hold. You get a [command](command::main)
//! that plays scenario files, draws random ones from seeds, shrinks what fails to a small file, and draws what happened as a
//! page. The nodes are [`Machine`]s: they take one input at a time and do no I/O.
//!
//! `examples/starter` is a small system to begin with. The other examples drill crates that know nothing of this one.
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
pub mod stall;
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
