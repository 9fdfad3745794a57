//! The back end of every [`System`](crate::System): state machines, and programs on the simulated machine.

mod backend;
mod draws;
mod drill;
mod list;
mod outcome;
mod story;

pub(crate) use self::backend::state_machines;
pub use self::backend::{NoPrograms, Systems, programs};
pub(crate) use self::draws::RandomDrills;
pub(crate) use self::outcome::{head, outcome};
