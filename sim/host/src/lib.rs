//! Runs ordinary Linux programs, unmodified, as hosts of a deterministic simulation.
//!
//! A program lies on disk as its authors built it: a server in any language, with its libraries and its child processes. Its system
//! calls come to a kernel in this package, which gives it time, randomness, files and a network from the simulator. All processes of
//! all nodes share one process of ours, so a run takes milliseconds and memory comes back with every death.
//!
//! [`Programs`] is the system that scenario files drill: `[config]` names the command line, and how clients speak with it.
//!
//! Absent: a sandbox, and other processors than x86-64. Elsewhere this package is empty.
//!
//! # Example
//!
//! ```
//! # #[cfg(all(target_os = "linux", target_arch = "x86_64"))] {
//! use firedrill::Words;
//! use firedrill::drill::{Options, run_drill};
//! use firedrill::scenario::DrillSpec;
//! use firedrill_host::Programs;
//!
//! let text = "
//!     service.idle.program = 'sleep 1000'
//!     step = [{ at = '3s', kill = 'idle', for = '1s' }]
//! ";
//! let words = Words::<Programs>::of_system();
//! let drill = DrillSpec::parse(text, "idle.toml".as_ref(), &|path| std::fs::read_to_string(path), words.dialect())?;
//!
//! assert_eq!(run_drill(&Programs, &drill, Options::default())?.failure(), None);
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]
#![expect(
    clippy::cast_possible_truncation,
    reason = "`usize` has 64 bits here, and Linux cuts arguments to their types"
)]

mod abi;
mod container;
mod file;
mod fs;
mod id_map;
mod inspect;
mod interleaving;
mod kernel;
mod loader;
mod mm;
mod net;
mod observe;
mod placeholders;
mod platform;
mod programs;
mod protocols;
mod sim;
mod stack;
mod syscall;
mod tls;
mod workloads;

pub use fs::Disk;
pub use kernel::{End, Launch};
pub use loader::Program;
pub use net::packet::{Hosts, Packet};
#[doc(hidden)]
pub use platform::restart_with_limited_stack;
pub use programs::Programs;
#[doc(hidden)]
pub use programs::backend;
pub use sim::Sim;
pub use stack::config::Config;
pub use stack::host::{Ask, Host, Seen, SharedDisk};
pub use stack::visit::Told;
// For the test that generates the reference page.
#[doc(hidden)]
pub use syscall::{Support, Syscall, all as system_calls};
