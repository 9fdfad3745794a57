//! Files of tokens and secrets, which the runtime reads.

pub use firedrill_runtime::LinesError;
pub(crate) use firedrill_runtime::files::{follow, lines};
