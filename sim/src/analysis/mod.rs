//! Decides which runs to ask for, and compares their records.

#[doc(hidden)]
pub mod artifact;
#[doc(hidden)]
pub mod backend;
#[doc(hidden)]
pub mod campaign;
pub(crate) mod explain;
#[doc(hidden)]
pub mod replay;
pub mod shrink;
#[doc(hidden)]
pub mod steer;
pub mod why;
