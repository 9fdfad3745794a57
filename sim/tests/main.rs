//! The testbed, as somebody uses it who brings a system of their own.

mod command;
mod election;
mod eventual;
mod findings;
mod released;
mod store;
mod why;
