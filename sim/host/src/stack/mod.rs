//! Programs as nodes of a drill: their configuration, their clients, and what is checked of them.

mod abridged;
mod assertion;
mod commands;
pub(crate) mod config;
mod dependencies;
mod environment;
pub(crate) mod exchange;
mod faults;
mod health;
pub(crate) mod host;
mod keys;
mod last_words;
mod linux;
mod orchestrator;
pub(crate) mod placeholders;
pub(crate) mod program;
pub(crate) mod system;
pub(crate) mod visit;
