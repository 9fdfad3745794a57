//! End-to-end tests: the command, shipped drills, pages. One binary, since each further one would be linked
//! separately.
//!
//! Each file is a topic: `cargo test --test suite replay`. Two have their own binary, so that they can be run alone
//! and often: `determinism` and `tidy`.

mod backends;
mod ci;
mod cli;
mod common;
mod concessions;
mod debuggers;
mod engines;
mod errors;
mod explain;
mod fuzz;
mod pages;
mod promises;
mod released;
mod replay;
mod report;
mod scenarios;
mod settings;
mod stacks;
mod surroundings;
mod teeth;
mod verdict_table;
mod verdicts;
mod why;
mod workflows;
