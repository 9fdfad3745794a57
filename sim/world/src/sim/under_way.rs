//! What is on its way between hosts, and between them and the service.

use firedrill_machine::{Instant, Source};

use crate::service::Service;

/// A message under way.
#[derive(Debug)]
pub(super) struct Packet<T> {
    pub(super) from: Source,
    pub(super) refused: bool,
    pub(super) message: T,
}

/// A request to the service, on its way.
pub(super) struct Asked<S: Service> {
    pub(super) boot: u32,
    pub(super) id: u64,
    pub(super) request: S::Request,
    pub(super) ticket: S::Ticket,
}

/// A response of the service, on its way.
pub(super) struct Answer<S: Service> {
    pub(super) boot: u32,
    pub(super) id: u64,
    pub(super) response: S::Response,
    pub(super) ticket: S::Ticket,
    /// When it reaches the host, which may be held then.
    pub(super) at: Instant,
}
