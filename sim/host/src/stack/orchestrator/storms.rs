//! Warns of a service that retries without a pause. That never fails a drill, since a count cannot show what is a retry.

use std::collections::BTreeMap;

use firedrill::orchestrator::{Caller, ExchangeId, Observation, Outcome, Traffic};
use firedrill::scenario::stack::Section;
use firedrill_world::{Duration, HostIx, Instant};

use super::Orchestration;

/// The window in which failures are counted.
const WINDOW: Duration = Duration::from_secs(1);
/// A loop that pauses for 20 ms stays below this, and so does a pool that loses all its connections at once.
const FAILURES_MIN: u32 = 50;
/// Each request that the caller serves explains this many failures: an attempt and the usual retries.
const FAILURES_PER_REQUEST: u32 = 10;
/// Windows in a row that make a storm. A backlog that fails once does not last that long.
const WINDOWS_MIN: u32 = 2;

#[derive(Debug, Clone, Copy)]
struct Window {
    began_at: Instant,
    failures: u32,
    /// How many requests the caller had received when the window began.
    served: u64,
    /// How many consecutive windows before this one have had too many failures.
    stormy_before: u32,
}

#[derive(Default)]
pub(super) struct Storms {
    /// The caller of each HTTP request without a reply, by its server.
    callers: BTreeMap<(HostIx, ExchangeId), HostIx>,
    /// How many requests each host has received.
    served: BTreeMap<HostIx, u64>,
    /// By the caller and the server.
    windows: BTreeMap<(HostIx, HostIx), Window>,
}

impl Storms {
    /// Returns whether this failure makes the series a storm.
    fn fail(&mut self, caller: HostIx, server: HostIx, now: Instant) -> bool {
        let served = self.served.get(&caller).copied().unwrap_or_default();
        let empty = Window { began_at: now, failures: 0, served, stormy_before: 0 };
        let window = self.windows.entry((caller, server)).or_insert(empty);

        let is_stormy = |window: &Window| {
            let explained = (served - window.served) * u64::from(FAILURES_PER_REQUEST);
            u64::from(window.failures) >= u64::from(FAILURES_MIN) + explained
        };

        let age = now.since(window.began_at);
        let mut is_storm = false;
        if age >= WINDOW {
            // After a whole window without a failure, the series begins anew.
            let stormy_before =
                if is_stormy(window) && age < WINDOW * 2 { window.stormy_before + 1 } else { 0 };
            is_storm = stormy_before == WINDOWS_MIN;
            *window = Window { stormy_before, ..empty };
        }
        window.failures += 1;
        is_storm
    }
}

impl Orchestration {
    pub(super) fn watch_for_storms(&mut self, host: HostIx, traffic: &[Traffic], now: Instant) {
        for traffic in traffic {
            let storms = &mut self.storms;
            let failed = match traffic {
                Traffic::Asked(id, request) => {
                    *storms.served.entry(host).or_default() += 1;
                    if let Caller::Host(caller) = request.caller
                        && request.is_http
                    {
                        storms.callers.insert((host, *id), caller);
                    }
                    None
                }
                Traffic::Ended(id, outcome, _) => {
                    let caller = storms.callers.remove(&(host, *id));
                    if *outcome == Outcome::ServerError { caller.map(|caller| (caller, host)) } else { None }
                }
                Traffic::Failed(server) => Some((host, *server)),
                Traffic::Refused(..) | Traffic::Broken(..) | Traffic::Datagram(_) => None,
            };
            let Some((caller, server)) = failed else { continue };

            let Some(service) = self.stack.service_of(caller) else { continue };
            let is_tested = service.section == Section::Service && !service.is_dependency;
            if is_tested && self.storms.fail(caller, server, now) {
                let why = format!(
                    "{} seems to retry without a pause: more than {FAILURES_MIN} of its requests to {} failed in each second; \
                     add a back-off",
                    self.names[caller.0], self.names[server.0]
                );
                self.observations.push(Observation::Warning("retries", why));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How many storms are reported for four seconds of failures.
    fn storms(every_ms: u64, requests_per_failure: u64) -> usize {
        let mut storms = Storms::default();
        let is_storm = |at_ms: &u64| {
            *storms.served.entry(HostIx(0)).or_default() += requests_per_failure;
            storms.fail(HostIx(0), HostIx(1), Instant::from_micros(at_ms * 1_000))
        };
        (0..4_000 / every_ms).map(|number| number * every_ms).filter(is_storm).count()
    }

    #[test]
    fn only_failures_without_a_pause_and_without_new_requests_are_a_storm() {
        assert_eq!(storms(6, 0), 1);
        assert_eq!(storms(25, 0), 0);
        assert_eq!(storms(6, 1), 0);
    }
}
