//! What a machine is made from, in a drill and in production.

use std::net::SocketAddr;

use crate::ids::HostIx;
use crate::rng::Seed;
use crate::time::Now;

/// What a new process knows. `R` is the machine's [`Record`](crate::Machine::Record).
#[derive(Debug)]
#[non_exhaustive]
pub struct Startup<'a, R> {
    /// The position of this host in `hosts`.
    pub host: HostIx,
    /// The addresses to which messages for the hosts of the cluster are sent.
    pub hosts: &'a [SocketAddr],
    /// 0 at the first start of this host, and higher at each later one. In production it begins at 0 again on an empty disk.
    pub boot: u32,
    /// Both clocks of the host.
    pub now: Now,
    /// The randomness of this process.
    pub seed: Seed,
    /// The durable records, in order.
    pub recovered: &'a [R],
}

impl<'a, R> Startup<'a, R> {
    /// The first start of a host, at time zero, with a fixed seed and an empty disk. Assign to the fields to change that.
    ///
    /// # Panics
    ///
    /// If `host` is not a position in `hosts`.
    pub fn new(host: HostIx, hosts: &'a [SocketAddr]) -> Self {
        assert!(host.0 < hosts.len(), "host {} is not among {} hosts", host.0, hosts.len());
        Self { host, hosts, boot: 0, now: Now::default(), seed: Seed::from_bytes([0; 32]), recovered: &[] }
    }
}
