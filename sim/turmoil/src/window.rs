//! Tells when turmoil's TCP window may have stalled a run.
//!
//! The window counts writes and not bytes. A writer that has filled it is never woken when its connection is reset, and a FIN that
//! arrives behind a full window is never delivered. Linux has neither fault, so such a run is played again with a wider window.
//! That is not the default, because a test may rely on backpressure.

use serde::{Deserialize, Serialize};

/// turmoil's default, in segments.
pub(crate) const USUAL: u16 = 64;
/// turmoil's cost grows with the square of the packets on a link.
pub(crate) const WIDE: u16 = 16_384;

/// What the connections of a run have sent.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct WindowUse {
    /// The most segments in one direction of one connection.
    longest: u64,
    /// Whether a connection was reset, or closed after a whole window.
    pub(crate) has_closed: bool,
}

impl WindowUse {
    pub(crate) fn sent(&mut self, kind: &str, seq: u64) {
        match kind {
            "data" => self.longest = self.longest.max(seq),
            "fin" => self.has_closed |= seq > USUAL.into(),
            "rst" => self.has_closed = true,
            _ => {}
        }
    }

    pub(crate) fn may_have_filled(self, window: u16) -> bool {
        self.longest >= window.into()
    }
}
