//! Turns a scenario and a seed into a record.

#[doc(hidden)]
pub mod cost;
pub mod drill;
pub mod fuzz;
#[doc(hidden)]
pub mod inspect;
#[doc(hidden)]
pub mod orchestrator;
pub(crate) mod pool;
pub(crate) mod progress;
#[doc(hidden)]
pub mod stall;
#[doc(hidden)]
pub mod stop;
pub mod system;
