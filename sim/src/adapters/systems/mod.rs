//! The back end of every [`Driver`](crate::running::drill::Driver): state machines, programs on the simulated machine, and tests.

mod backend;
mod controls;
mod draws;
mod drill;
mod engines;
mod faults;
mod list;
mod outcome;

pub use self::backend::{NoPrograms, Systems, programs};
pub(crate) use self::backend::{of_test, state_machines};
pub(crate) use self::draws::RandomDrills;
pub(crate) use self::outcome::{head, outcome};
