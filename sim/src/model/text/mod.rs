//! Words and numbers as messages spell them, and the two filters for text from a system under test.

pub(crate) mod inert;
pub mod say;
mod secrets;

pub use self::secrets::Secrets;
