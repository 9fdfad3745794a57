//! A deterministic simulator for state machines without I/O.
//!
//! You write one process as a [`Machine`]: it takes an input, leaves what it wants done in [`Effects`], and says when to
//! wake it. A [`Sim`] runs many of them as hosts. It owns time, the network, the clocks and the disks, and breaks them when
//! you say so. Time jumps from one event to the next, so a quiet hour costs nothing.
//!
//! ```
//! use firedrill_world::{Effects, Fault, Flow, Handled, HostIx, HostSpec, Input, Instant, LinkSpec, Machine, Now, Observer, Seed, Sim};
//!
//! /// Sends a ping to its neighbour every second, and counts what it hears.
//! struct Pinger { peer: std::net::SocketAddr, next: Instant, heard: u32 }
//!
//! impl Machine for Pinger {
//!     type Message = &'static str;
//!     type Request = ();
//!     type Response = ();
//!     type Record = ();
//!     type Event = ();
//!
//!     fn handle(&mut self, now: Now, input: Input<Self>, effects: &mut Effects<Self>) {
//!         if let Input::Deliver { .. } = input {
//!             self.heard += 1;
//!         }
//!         if now.instant >= self.next {
//!             effects.send(self.peer, "ping");
//!             self.next = now.instant.after(std::time::Duration::from_secs(1));
//!         }
//!     }
//!
//!     fn next_wake(&self) -> Option<Instant> {
//!         Some(self.next)
//!     }
//! }
//!
//! struct Nobody;
//! impl Observer<Pinger> for Nobody {}
//!
//! let hosts = HostSpec::cluster(2);
//! let peers = [hosts[1].addr, hosts[0].addr];
//! let mut sim = Sim::new(&hosts, &LinkSpec::default(), &Seed::from_u64(1), move |boot| {
//!     Pinger { peer: peers[boot.host.0], next: Instant::ZERO, heard: 0 }
//! });
//! sim.run_until(Instant::ZERO.after(std::time::Duration::from_secs(10)), &mut Nobody);
//! let cut = sim.apply(&Fault::Block(vec![(HostIx(0), HostIx(1))]), &mut Nobody);
//! sim.run_until(Instant::ZERO.after(std::time::Duration::from_secs(20)), &mut Nobody);
//! let heard = |host| sim.machine(HostIx(host)).map(|pinger| pinger.heard);
//! assert_eq!((heard(0), heard(1)), (Some(20), Some(10)));
//! assert!(sim.had_effect(cut));
//! ```
//!
//! Determinism: no hash map, no clock, no thread. All randomness is forked by label from one [`Seed`]: one generator for
//! each direction of a link, one seed for each boot of a host. The same seed and the same calls give the same run, in any
//! process and on any thread.
//!
//! Absent: what a message means, scenario files, invariants. Panics are not caught: the caller decides what one means.

mod capture;
mod clock;
#[doc(hidden)]
pub mod crash;
mod directory;
mod disk;
mod fault_log;
mod faults;
mod host;
mod machine;
mod network;
mod observer;
mod queue;
#[doc(hidden)]
pub mod quirks;
mod service;
mod sim;
mod traffic;

pub use capture::{Capture, FRAMES_KEPT};
pub use clock::{HostClock, Uptime};
pub use directory::{Directory, Hop};
pub use disk::Disk;
pub use fault_log::FaultLog;
pub use faults::{Fault, Way};
#[doc(inline)]
pub use firedrill_machine::simulation::{DiskHealth, FaultId};
#[doc(hidden)]
pub use firedrill_machine::simulation::{OutputSummary, Vacancy};
#[doc(inline)]
pub use firedrill_machine::{
    Duration, Effect, Effects, HostIx, Input, Instant, Machine, Now, RequestId, Rng, Seed, Source, Startup,
    Timers, WallTime, WriteId, Written, micros,
};
pub use host::{HostSpec, HostState};
pub use machine::{Boot, Trigger};
pub use network::{Fate, LinkSpec, Network, Sieve};
pub use observer::{Flow, Handled, Observer};
pub use service::{Arrival, NoService, Service, Uses};
pub use sim::{Sim, Stats};
pub use traffic::{Passage, Traffic};
