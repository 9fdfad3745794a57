//! Exchanges of an unknown protocol: a request begins with the first request bytes after a reply, and any reply bytes answer it.
//!
//! Invariant: at most one such exchange is open.

use super::exchange::{Exchanges, Outcome, Protocol, Request};

/// The end that connected has sent bytes.
pub(super) fn request(exchanges: &mut Exchanges<'_>) {
    if !exchanges.has_open() {
        exchanges.ask(Request::new(Protocol::Bytes, "", false));
    }
}

/// The end that accepted has sent bytes.
pub(super) fn reply(exchanges: &mut Exchanges<'_>) {
    exchanges.end_oldest(Outcome::Success);
}
