//! The interface of a back end, and its implementation for every driver.

pub(crate) mod interface;
#[doc(hidden)]
pub mod systems;
