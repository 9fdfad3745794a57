//! Programs as nodes of a drill: their configuration, their clients, and what is checked of them.

mod abridged;
mod assertion;
mod commands;
pub(crate) mod config;
mod dependencies;
mod environment;
mod faults;
pub(crate) mod host;
mod health;
mod keys;
pub(crate) mod program;
mod last_words;
mod orchestrator;
mod placeholders;
pub(crate) mod system;
pub(crate) mod visit;
