//! Nodes over real sockets, in one binary: each further one would be linked on its own.

mod cluster;
mod driver;
mod keys;
mod released;
mod secrets;
mod store;
mod support;
