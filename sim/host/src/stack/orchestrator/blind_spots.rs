//! What a verdict says of the things that a node could not watch.

use firedrill::orchestrator::{BlindSpot, Finding};
use firedrill::scenario::STAYS_UP;
use firedrill::scenario::stack::ASSERTION;

pub(super) fn finding(host: &str, spot: &BlindSpot) -> Finding {
    match spot {
        BlindSpot::LateSuccessor(child) => Finding::Warning(
            STAYS_UP.name,
            format!(
                "the program of {host} exited with code 0, and `{child}` counts as its daemon; if that is only a helper, add `ready`"
            ),
        ),
        BlindSpot::UnfinishedChild(child) => Finding::Warning(
            "ends",
            format!(
                "{host} ended before its child `{child}`, which was killed; wait for it if it checks something"
            ),
        ),
        BlindSpot::RedirectedAssertions => Finding::Missed(
            ASSERTION.name,
            format!(
                "`env` of {host} replaces an ANTITHESIS_ variable, so its assertions are not read; remove that"
            ),
        ),
    }
}
