//! The driver on real sockets and files. `sim/driver` tests it under faults of the network and the power.

mod log;
mod network;
mod released;
mod support;
