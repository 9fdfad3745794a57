//! Runs ordinary Linux programs, unmodified, as hosts of a deterministic simulation.
//!
//! A program lies on disk as its authors built it: a server in any language, with its libraries. Its system calls come to a kernel
//! in this package (`process`), which gives it time, randomness, files and a network from the simulator. Several programs share
//! one process of ours, each in addresses of its own, so a run takes milliseconds and memory comes back with every death.
//!
//! [`Programs`] is the system that scenario files drill: `[config]` names the command line, and how clients speak with it.
//!
//! Absent: a sandbox, other processors than x86-64, and child processes. Elsewhere this package is empty.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod alone;
mod config;
mod contents;
mod cpu;
mod disk;
mod last_words;
mod machine;
mod names;
mod net;
mod process;
mod program;
mod scratch;
mod sim;
mod space;
mod system;
mod tcp;
mod vdso;
mod visit;

pub use config::Config;
pub use disk::Disk;
pub use machine::{Ask, Host, Seen, SharedDisk};
pub use net::{Hosts, Packet};
pub use process::{End, Launch};
pub use program::Program;
pub use sim::Sim;
pub use system::Programs;
pub use visit::Told;
