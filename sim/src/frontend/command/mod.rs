//! The command: everything that firedrill does, for any [back ends](crate::analysis::backend).
//!
//! A test target has it already: see [`drills`](super::harness::drills). A binary of its own is one line:
//!
//! ```no_run
//! # use firedrill::{Boot, Effects, Input, Machine, Now, System};
//! # struct Node;
//! # impl Machine for Node {
//! #     type Message = (); type Request = (); type Response = (); type Record = (); type Event = ();
//! #     fn handle(&mut self, _: Now, _: Input<Self>, _: &mut Effects<Self>) {}
//! # }
//! # #[derive(Clone)]
//! # struct MySystem;
//! # impl System for MySystem {
//! #     type Node = Node; type Config = ();
//! #     fn boot(&self, _: Boot<'_, Self>) -> Node { Node }
//! # }
//! fn main() -> std::process::ExitCode {
//!     firedrill::command::main(&MySystem)
//! }
//! ```

mod accept;
mod bar;
mod called;
mod cases;
mod cli;
mod context;
mod determinism;
mod dispatch;
mod explain;
mod files;
mod findings;
mod folder;
mod for_library;
mod fuzz;
mod init;
mod json;
mod keep;
mod list;
mod look;
mod merge;
mod options;
mod pace;
mod played;
mod replay;
mod run;
mod seeds;
mod shell;
mod shrink;
mod text;
mod topics;
mod usage;
pub(crate) mod warnings;
mod why;

pub(crate) use self::called::{COMMAND, as_test, divergence_advice};
pub(crate) use self::dispatch::of_process;
pub use self::dispatch::{main, run};
#[doc(hidden)]
pub use self::dispatch::{of_backends, perform, quiet_panics};
#[doc(hidden)]
pub use self::files::{find, put};
pub(crate) use self::folder::numbered;
pub(crate) use self::for_library::{story_of, summary_of, verdict_of};
#[doc(hidden)]
pub use self::options::{CampaignArgs, JOBS_MAX, RunFormat, ShardArg, StoryFormat, seed, time};
#[doc(hidden)]
pub use self::pace::Meter;
#[doc(hidden)]
pub use self::shell::quoted;
#[doc(hidden)]
pub use self::why::SearchArgs;
#[expect(deprecated, reason = "released items keep their paths")]
pub use super::compat::functions::told;
pub use super::library::story;
pub use crate::output::terminal::render;
