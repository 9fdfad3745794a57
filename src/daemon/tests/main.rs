//! The production node from outside: real processes, real stores, its page. One binary, since each further one would be
//! linked on its own.
//!
//! A file is a topic: `cargo test -p firedrill-daemon --test suite startup`.

#[cfg(unix)]
mod access;
#[cfg(unix)]
mod accidents;
mod altered;
#[cfg(unix)]
mod archive_files;
mod archived;
mod errors;
#[cfg(unix)]
mod failover;
mod ledger;
#[cfg(unix)]
mod netting;
#[cfg(unix)]
mod operate;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod outside;
#[cfg(unix)]
mod own_token;
mod page;
mod patience;
#[cfg(unix)]
mod recovery;
#[cfg(unix)]
mod released;
mod sabotage;
mod secrets;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod simulated;
mod startup;
mod store;
mod support;
#[cfg(unix)]
mod tls;
#[cfg(unix)]
mod walk;
mod years;
