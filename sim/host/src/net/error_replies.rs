//! The verb `error_reply`: which HTTP requests get an error from the [gateway](super::gateway) instead of the server's reply.

use std::collections::BTreeMap;

use firedrill_world::FaultId;

use crate::workloads::http::Response;

const TOO_MANY_REQUESTS: u16 = 429;
/// Short enough for a client that obeys it to go on within the drill.
const RETRY_AFTER_SECONDS: &str = "1";

/// The keys of one step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ErrorReply {
    pub(crate) status: u16,
    /// Whether the server carries the request out first.
    pub(crate) is_after_effect: bool,
    /// `None` stands for all kinds.
    pub(crate) kind: Option<String>,
    /// How many more requests it answers. `None` if there is no limit.
    pub(crate) times: Option<u64>,
}

/// An error that was sent.
#[derive(Debug)]
pub(crate) struct Sent {
    pub(crate) fault: FaultId,
    /// For the timeline.
    pub(crate) text: String,
}

#[derive(Debug, Default)]
pub(crate) struct ErrorReplies {
    pub(crate) active: BTreeMap<FaultId, ErrorReply>,
    /// The errors that the kernel has yet to report.
    pub(crate) sent: Vec<Sent>,
}

impl ErrorReplies {
    /// The bytes of the error for a request of this kind, if a fault wants one at this moment.
    pub(super) fn take(&mut self, kind: &str, is_after_effect: bool) -> Option<Vec<u8>> {
        let applies = |error: &ErrorReply| {
            error.is_after_effect == is_after_effect
                && error.times != Some(0)
                && error.kind.as_ref().is_none_or(|own| own == kind)
        };
        let (fault, error) = self.active.iter_mut().find(|(_, error)| applies(error))?;
        error.times = error.times.map(|times| times - 1);

        let moment = if is_after_effect { "after it has taken effect" } else { "without taking effect" };
        self.sent
            .push(Sent { fault: *fault, text: format!("`{kind}` gets status {} {moment}", error.status) });

        let mut response = Response::error(error.status, "firedrill has injected this error");
        if error.status == TOO_MANY_REQUESTS {
            response.headers.0.push(("Retry-After".to_owned(), RETRY_AFTER_SECONDS.to_owned()));
        }
        Some(response.to_bytes(kind.starts_with("HEAD "), true))
    }
}
