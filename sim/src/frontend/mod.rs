//! The ways in: the command line, `#[test]`, and the functions of the library.

pub mod command;
pub(crate) mod compat;
pub(crate) mod harness;
#[doc(hidden)]
pub mod in_test;
pub(crate) mod library;
pub mod prelude;
#[doc(hidden)]
pub mod starter;
mod variables;
