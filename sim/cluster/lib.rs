//! The cluster of firedrill as a system under test: its scenario files, engines, oracles and verdicts.
//!
//! A [`scenario::Scenario`] is read from a file, and is valid if it exists. An [`engine::Engine`] runs the cluster core with its
//! faults; [`drill`] plays steps, workload and expectations on any engine; [`oracles`] judge every event. [`run`](drill::run) ties
//! them together and returns an [`outcome::Outcome`].
//!
//! Campaigns, artifacts and replay are those of the testbed. The hidden modules of these names wrap them in released types.
//!
//! # Example
//!
//! ```
//! use firedrill_drills::drill::{RunOptions, run};
//! use firedrill_drills::engine::EngineKind;
//! use firedrill_drills::outcome::Verdict;
//! use firedrill_drills::scenario::{LoadOptions, Scenario};
//!
//! let text = "
//!     nodes.count = 3
//!     step = [{ at = '5s', isolate = 'a', for = '10s' }]
//! ";
//! let options = LoadOptions::for_engine(EngineKind::Event);
//! let scenario = Scenario::parse(text, "split.toml".as_ref(), &|path| std::fs::read_to_string(path), options)?;
//!
//! assert_eq!(run(&scenario, &RunOptions::default())?.verdict, Verdict::Pass);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#[doc(hidden)]
pub mod artifact;
#[doc(hidden)]
pub mod backend;
mod compat;
mod convert;
pub mod digest;
pub mod drill;
pub mod engine;
pub mod explain;
pub mod fuzz;
mod memo;
pub mod oracles;
pub mod outcome;
mod planning;
pub mod report;
pub mod sabotage;
pub mod scenario;
pub mod shrink;
mod truth;
pub mod why;

pub use firedrill_runtime::refusal;

#[doc(hidden)]
pub use self::compat::replay;
