//! The pool of runs. Each stage of a command asks it for the records that it needs.
//!
//! For programs, the pool keeps snapshots in worker processes and remembers recent records. Other systems are cheap to start, so they
//! are played on the calling thread. Either way, a record does not depend on how it was obtained, or on the number of jobs.

mod batch;
mod lookahead;
mod memory;
mod order;
mod request;
mod server;
mod shared;
mod transfer;
mod worker;
mod workers;

pub(crate) use self::batch::{all_at_once, in_order, side_by_side};
pub(crate) use self::lookahead::Lookahead;
pub(crate) use self::request::{Reuse, RunRequest};
pub(crate) use self::shared::Pool;
pub use self::transfer::{SentOptions, SentRecord};
