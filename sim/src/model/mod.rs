//! Data and pure functions: scenario files, histories, the record of a run and its verdict.

pub mod clients;
pub mod exit;
pub mod file;
pub(crate) mod ordering;
pub mod outcome;
#[doc(hidden)]
pub mod record;
pub mod scenario;
pub mod schema;
pub mod seeds;
#[doc(hidden)]
pub mod text;
#[doc(hidden)]
pub mod verdict;
