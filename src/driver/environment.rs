//! Everything that a driver takes from the world around it.

use std::io;
use std::path::Path;
use std::sync::Arc;

use firedrill_io::{Net, TokioNet};
use firedrill_machine::Seed;

use crate::clock::{Clock, SystemClock};
use crate::disk::{Directory, Disk};
use crate::error::Error;

/// The network, the disk, the clock and the randomness of a driver.
pub struct Environment<N = TokioNet, D = Directory> {
    pub(crate) net: N,
    pub(crate) disk: D,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) seed: Seed,
}

impl Environment {
    /// Real sockets and clocks, a seed from the operating system, and a log in this directory.
    ///
    /// The directory is created if it is missing. A node with an empty one starts without records.
    ///
    /// # Errors
    ///
    /// Those of [`Directory::open`], and [`Error::Seed`].
    pub fn open(directory: impl AsRef<Path>) -> Result<Self, Error> {
        let mut bytes = [0; 32];
        getrandom::fill(&mut bytes).map_err(|error| Error::Seed(io::Error::other(error.to_string())))?;

        Ok(Self::new(TokioNet, Directory::open(directory)?, SystemClock::default(), Seed::from_bytes(bytes)))
    }
}

impl<N: Net, D: Disk> Environment<N, D> {
    /// An environment of your own parts, such as a network with TLS.
    ///
    /// The seed must differ for each node and each start. The ids of requests come from it, and so does the protection against replay.
    pub fn new(net: N, disk: D, clock: impl Clock, seed: Seed) -> Self {
        Self { net, disk, clock: Arc::new(clock), seed }
    }
}
