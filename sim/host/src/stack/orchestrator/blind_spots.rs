//! What a verdict says of the things that a node could not watch.

use firedrill::orchestrator::{BlindSpot, Observation};
use firedrill::scenario::STAYS_UP;
use firedrill::scenario::stack::ASSERTION;

pub(super) fn finding(host: &str, spot: &BlindSpot) -> Observation {
    match spot {
        BlindSpot::LateSuccessor(child) => Observation::Warning(
            STAYS_UP.name,
            format!(
                "the program of {host} exited with code 0, and `{child}` counts as its daemon; if that is only a helper, add `ready`"
            ),
        ),
        BlindSpot::UnfinishedChild(child) => Observation::Warning(
            "ends",
            format!(
                "{host} ended before its child `{child}`, which was killed; wait for it if it checks something"
            ),
        ),
        BlindSpot::HangingHandler(program) => {
            Observation::Warning(super::NO_CRASH.name, BlindSpot::describe_handler(host, program))
        }
        BlindSpot::BusyLoop { program, call } => Observation::Warning(
            "busy_loop",
            format!(
                "`{program}` on {host} repeats a failing or empty `{call}` without sleeping, so the simulator slowed it down"
            ),
        ),
        BlindSpot::EarlyStart => Observation::Warning(
            "depends_on",
            format!(
                "{host} failed while a service that it depends on was booting, and got a second start, which Docker would not give it; \
                 use `condition: service_healthy` or a restart policy"
            ),
        ),
        BlindSpot::SparedVolume => Observation::Warning(
            "shared_volume",
            format!(
                "{host} kept its unsynced writes on a shared volume through a power loss; they are lost only if all hosts that mount it are down"
            ),
        ),
        BlindSpot::Hung => Observation::Warning(
            "ready",
            format!(
                "{host} counts as ready and as recovered while it hangs, so only a check or a history can notice that"
            ),
        ),
        BlindSpot::RedirectedAssertions => Observation::Missed(
            ASSERTION.name,
            format!(
                "`env` of {host} replaces an ANTITHESIS_ variable, so its assertions are not read; remove that"
            ),
        ),
    }
}
