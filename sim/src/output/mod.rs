//! Lays out records and reports as text, pages and the formats of CI.

pub mod page;
pub(crate) mod promises;
#[doc(hidden)]
pub mod results;
pub(crate) mod story;
pub(crate) mod survival;
#[doc(hidden)]
pub mod terminal;
