//! Released items that have a successor. They convert their arguments and call it, and are re-exported at their released paths.
//!
//! Nothing else in this workspace uses them.
#![expect(deprecated, reason = "this module implements the deprecated items")]

pub(crate) mod functions;
pub(crate) mod results;
pub(crate) mod scenario;
