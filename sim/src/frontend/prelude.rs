//! What a state machine and its drills need, for one `use`.
//!
//! ```no_run
//! use firedrill::prelude::*;
//!
//! /// Greets the first host when it starts.
//! struct Node {
//!     first: std::net::SocketAddr,
//!     greetings: usize,
//! }
//!
//! impl Machine for Node {
//!     type Message = ();
//!     type Request = ();
//!     type Response = ();
//!     type Record = ();
//!     type Event = ();
//!
//!     fn handle(&mut self, _: Now, input: Input<Self>, effects: &mut Effects<Self>) {
//!         match input {
//!             Input::Boot => effects.send(self.first, ()),
//!             Input::Deliver { .. } => self.greetings += 1,
//!             _ => {}
//!         }
//!     }
//! }
//!
//! #[derive(Clone)]
//! struct Greeters;
//!
//! impl System for Greeters {
//!     type Node = Node;
//!     type Config = ();
//!
//!     fn boot(&self, boot: Boot<'_, Self>) -> Node {
//!         Node { first: boot.hosts[0], greetings: 0 }
//!     }
//!
//!     fn invariants(invariants: &mut Invariants<Self>) {
//!         invariants.always("only_first", "only the first host is greeted", |cluster| {
//!             match cluster.running().find(|(host, node)| host.0 > 0 && node.greetings > 0) {
//!                 Some((host, _)) => Err(format!("{} was greeted", cluster.name(host))),
//!                 None => Ok(()),
//!             }
//!         });
//!     }
//! }
//!
//! drills(Greeters, "scenarios")
//! ```
//!
//! A machine that ships imports its part of these from the package `firedrill-machine` instead.

#[doc(no_inline)]
pub use firedrill_world::{
    Duration, Effects, HostIx, Input, Instant, Machine, Now, RequestId, Source, Startup, Timers, WriteId,
    Written,
};

#[doc(no_inline)]
pub use crate::frontend::harness::drills;
#[doc(no_inline)]
pub use crate::model::clients::{Answer, Clients};
#[doc(no_inline)]
pub use crate::model::scenario::{Belief, Sort};
#[doc(no_inline)]
pub use crate::running::system::{About, Boot, Cluster, Engine, Invariants, System, Words};
