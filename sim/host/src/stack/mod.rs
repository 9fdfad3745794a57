//! Programs as nodes of a drill: their configuration, their clients, and what is checked of them.

pub(crate) mod config;
mod faults;
pub(crate) mod host;
mod last_words;
pub(crate) mod system;
pub(crate) mod visit;
