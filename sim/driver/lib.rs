//! The turmoil engine for state machines: drills that run the production driver too.
//!
//! Each host of a drill runs [`firedrill_driver::Driver`] on [turmoil]'s runtime and sockets, with a simulated clock and disk. Scenario
//! files, invariants, clients, shrinking and reports are those of the event engine. Add one function to your `System`:
//!
//! ```
//! use firedrill::prelude::*;
//! # struct Node;
//! # impl Machine for Node {
//! #     type Message = (); type Request = (); type Response = (); type Record = (); type Event = ();
//! #     fn handle(&mut self, _: Now, _: Input<Self>, _: &mut Effects<Self>) {}
//! # }
//! # #[derive(Clone)]
//! # struct MySystem;
//!
//! impl System for MySystem {
//!     # type Node = Node; type Config = ();
//!     # fn boot(&self, _: Boot<'_, Self>) -> Node { Node }
//!     fn turmoil() -> Option<Engine<Self::Node>> {
//!         Some(firedrill_sim_driver::engine(firedrill_sim_driver::Postcard))
//!     }
//! }
//! ```
//!
//! `docs/guides/state-machines.md` lists where the two engines differ.
//!
//! # Design
//!
//! ```text
//! your machine ⇄ probe ⇄ driver ⇄ net ⇄ turmoil's TCP
//!                  │        ├───► disk, clock
//!              messages     └───► tcp: when bytes may be read
//! ```
//!
//! True time belongs to `world`, and a step of turmoil only runs each host until it is idle. The driver sets every timer through the
//! injected clock, so the engine knows when a host has work next, and takes no step before that.

mod clock;
mod disk;
mod faults;
mod host;
mod messages;
mod net;
mod probe;
mod simulator;
mod tcp;
mod world;

use std::sync::Arc;

use firedrill::Engine;
#[doc(no_inline)]
pub use firedrill_driver::Postcard;
use firedrill_driver::{Codec, Config};
use firedrill_machine::Machine;

use self::simulator::Turmoil;

/// The engine for `System::turmoil`. Pass the codec that your production binary uses.
pub fn engine<M: Machine + 'static>(codec: impl Codec<M>) -> Engine<M> {
    engine_with(codec, |config| config)
}

/// As [`engine`], with the limits and the secret that `configure` sets for each node.
pub fn engine_with<M: Machine + 'static>(codec: impl Codec<M>, configure: fn(Config) -> Config) -> Engine<M> {
    let codec: Arc<dyn Codec<M>> = Arc::new(codec);
    Engine::new(move |plan| Box::new(Turmoil::new(plan, codec, configure)))
}
