//! The contract of a sans-IO state machine.
//!
//! A [`Machine`] is one process without I/O. It takes one [`Input`] at a time, leaves what it wants done in [`Effects`], and says
//! when to wake it. The package `firedrill` drills such a machine, and `firedrill-driver` runs it in production. A unit test needs
//! neither:
//!
//! ```
//! use firedrill_machine::{Effect, Effects, HostIx, Input, Machine, Now, Source, WriteId, Written};
//!
//! /// Votes for the first host that asks, and tells it once the vote is durable.
//! #[derive(Default)]
//! struct Voter {
//!     vote: Option<HostIx>,
//! }
//!
//! impl Machine for Voter {
//!     type Message = &'static str;
//!     type Record = HostIx;
//!     type Request = ();
//!     type Response = ();
//!     type Event = ();
//!
//!     fn handle(&mut self, _: Now, input: Input<Self>, effects: &mut Effects<Self>) {
//!         match (input, self.vote) {
//!             (Input::Deliver { from, .. }, None) => {
//!                 self.vote = Some(from.host());
//!                 effects.persist(WriteId(0), from.host());
//!             }
//!             (Input::Persisted(_, Written::Durable), Some(vote)) => effects.reply(Source::of(vote), "granted"),
//!             _ => {}
//!         }
//!     }
//! }
//!
//! let mut voter = Voter::default();
//! let mut effects = Effects::default();
//!
//! let request = Input::Deliver { from: Source::of(HostIx(2)), message: "vote for me" };
//! voter.handle(Now::default(), request, &mut effects);
//! assert!(matches!(effects.drain()[..], [Effect::Persist { record: HostIx(2), .. }]));
//!
//! voter.handle(Now::default(), Input::Persisted(WriteId(0), Written::Durable), &mut effects);
//! assert!(matches!(effects.drain()[..], [Effect::Reply { to: Source(2), message: "granted" }]));
//! ```
//!
//! Absent: any way to read a clock, open a socket or get randomness from the operating system.

mod effects;
mod ids;
mod machine;
mod rng;
#[doc(hidden)]
pub mod simulation;
mod startup;
mod time;
mod timers;

pub use effects::{Effect, Effects};
#[doc(hidden)]
pub use effects::{To, Write};
pub use ids::{HostIx, RequestId, Source, WriteId};
pub use machine::{Input, Machine, Written};
pub use rng::{Rng, Seed};
pub use startup::Startup;
pub use time::{Duration, Instant, Now, WallTime, micros};
pub use timers::Timers;
