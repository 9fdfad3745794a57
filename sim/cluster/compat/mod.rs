//! Released functions and types that wrap the campaigns and replays of the testbed. Nothing else in this package uses them.

#[doc(hidden)]
pub mod campaign;
#[doc(hidden)]
pub mod finding;
pub mod page;
#[doc(hidden)]
pub mod replay;
#[doc(hidden)]
pub mod report;
pub mod sabotage;
