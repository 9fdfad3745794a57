//! Programs as nodes of a drill: their configuration, their clients, and what is checked of them.

mod abridged;
pub(crate) mod agent;
mod assertion;
mod commands;
pub(crate) mod config;
pub(crate) mod dependencies;
pub(crate) mod environment;
pub(crate) mod faults;
mod health;
pub(crate) mod host;
pub(crate) mod image;
pub(crate) mod keys;
mod last_words;
pub(crate) mod orchestrator;
pub(crate) mod program;
pub(crate) mod proof;
mod stand_in;
pub(crate) mod visit;
