//! With fencing no two nodes are able to seal at the same moment of true time, and only a node that is able to seals.
//!
//! Judged by the rows, which anybody can see: once a node has sealed at an epoch, no other node seals at an earlier
//! one. Also judged by what each node says it could do, which catches two that could have sealed and happened not to.
//!
//! Between two steps a node can only lose the ability, when promises expire by its own clock; so each step shows until
//! when it lasts. A clock that ever ran fast is assumed to run fast, which gives the earliest such moment: whatever
//! this oracle reports did happen. The guarantee holds while clocks run within 1 % of true time.

use std::time::Duration;

use firedrill_core::config::Fencing;
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::issuance::window::Epoch;
use firedrill_core::time::{Instant, micros};

use crate::oracles::rule::{Oracle, Rule, When};
use crate::scenario::model::HostIx;
use crate::truth::broken::{Broken, clock};
use crate::truth::look::Subject;
use crate::truth::sight::Sight;
use crate::truth::world::{Host, RATE_RIGHT_PPM, World};

/// How far clock rates may be off, in millionths.
const RATE_OFF_MAX_PPM: u32 = 10_000;

/// Keeps since when and until when each host is able to seal, in true time.
#[derive(Debug)]
pub(crate) struct FenceExcludes {
    able: Vec<Option<(Instant, Instant)>>,
    /// The highest epoch at which anybody sealed, and who.
    sealed: Option<(Epoch, HostIx)>,
}

impl FenceExcludes {
    pub(crate) fn new(world: &World) -> Self {
        Self { able: vec![None; world.hosts().len()], sealed: None }
    }

    /// A host seals at this epoch; another one that sealed at a later epoch before, whatever either believes.
    fn seals<S: Subject>(&mut self, sight: &Sight<'_, S>, epoch: Option<Epoch>) -> Option<(Epoch, HostIx)> {
        // Where promises were lost, epochs may have been as well.
        let epoch = epoch.filter(|_| !sight.world.promises_lost())?;
        let host = sight.look.host;
        let later = self.sealed.filter(|(sealed, other)| *sealed > epoch && *other != host);
        self.sealed = self.sealed.max(Some((epoch, host)));
        later
    }

    /// A host is able to seal from now until then, or not; another one that is, too.
    fn note(
        &mut self,
        world: &World,
        host: HostIx,
        at: Instant,
        until: Option<Instant>,
    ) -> Option<(HostIx, Instant)> {
        let since = self.able[host.0].filter(|(_, until)| *until > at).map_or(at, |(since, _)| since);
        self.able[host.0] = until.map(|until| (since, until));
        until?;
        let other = |(position, able): (usize, &Option<(Instant, Instant)>)| {
            let (since, until) = (*able)?;
            // One that is leaving has given up its lease.
            let counts = position != host.0 && !world.host(HostIx(position)).departs;
            (counts && until > at).then_some((HostIx(position), since))
        };
        self.able.iter().enumerate().find_map(other)
    }
}

impl Oracle for FenceExcludes {
    const RULE: Rule = Rule {
        name: "fence_excludes",
        invariant: "with fencing and clock drift below 1 %, at most one node holds the fence at a time, and \
                    only that node seals",
        why: "This is the purpose of the fence: some services cannot tolerate two issuers, not even for a moment. A \
         single overlap makes the promise worthless.",
        source: "src/core/spec/issuance.md, Fencing",
        liveness: false,
    };
    const WHEN: When = When::Turn;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let Some(turn) = sight.turn() else { return Ok(()) };
        if turn.issuance.config().fencing != Fencing::Majority
            || !clocks_close(sight.world)
            || length_lost(sight.world)
        {
            return Ok(());
        }
        let sealing = turn.events().find_map(|event| {
            if let IssuanceEvent::Sealing { window, epoch, .. } = event {
                Some((window, *epoch))
            } else {
                None
            }
        });
        if let Some((epoch, other)) = sealing.and_then(|(_, epoch)| self.seals(sight, epoch)) {
            return Err(Broken::new(
                vec![sight.name(), sight.world.name(other).to_owned()],
                format!("{} seals a row at {}", sight.name(), clock(sight.look.at)),
                format!("{} has sealed one at epoch {epoch}, a later one, before", sight.world.name(other)),
            ));
        }

        // One read can bring two replies of an elector. If the second promises this node a later epoch, the majority of the first one
        // ends within the step that has used it.
        let from_seal = turn.events().skip_while(|event| !matches!(event, IssuanceEvent::Sealing { .. }));
        let is_lost_after_seal = from_seal.skip(1).any(|event| matches!(event, IssuanceEvent::FenceLost {}));
        let until = turn.issuance.could_seal_until().or(is_lost_after_seal.then_some(sight.look.now.instant));

        if let Some((window, _)) = sealing.filter(|_| until.is_none()) {
            return Err(Broken::new(
                vec![sight.name()],
                format!("{} seals window {window}", sight.name()),
                String::from("no majority supports it at that epoch"),
            ));
        }
        let at = sight.look.at;
        let until = until.map(|until| at.after(in_true_time(sight, until.since(sight.look.now.instant))));
        let Some((other, since)) = self.note(sight.world, sight.look.host, at, until) else { return Ok(()) };
        Err(Broken::new(
            vec![sight.name(), sight.world.name(other).to_owned()],
            format!("{} is able to seal at {}", sight.name(), clock(at)),
            format!("{} has been so since {}, without interruption", sight.world.name(other), clock(since)),
        ))
    }

    fn down(&mut self, _world: &World, host: HostIx) {
        self.able[host.0] = None;
    }
}

/// How long a span of the host's own clock lasts at the least.
fn in_true_time<S: Subject>(sight: &Sight<'_, S>, own: Duration) -> Duration {
    let fastest = u64::from(sight.host().fastest_rate_ppm.max(1));
    Duration::from_micros(micros(own).saturating_mul(u64::from(RATE_RIGHT_PPM)) / fastest)
}

/// Whether an elector may have lost the length of its promises with its disk, and started with a shorter `fence_z`.
fn length_lost(world: &World) -> bool {
    let shortens =
        |host: &Host| host.facts.issuance.windows(2).any(|boots| boots[1].fence_z < boots[0].fence_z);
    world.promises_lost() && world.hosts().iter().any(|host| host.boots.len() > 1 && shortens(host))
}

/// Whether the claim holds: every clock has run within 1 % of true time.
fn clocks_close(world: &World) -> bool {
    let close = |rate: u32| rate.abs_diff(RATE_RIGHT_PPM) <= RATE_OFF_MAX_PPM;
    world.hosts().iter().all(|host| close(host.slowest_rate_ppm) && close(host.fastest_rate_ppm))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::oracles::testing::{Bench, ms};

    #[test]
    fn two_that_are_able_at_once_are_told_and_two_in_turn_are_not() {
        let bench = Bench::new(&["a", "b"]);
        let mut fence = FenceExcludes::new(&bench.world);
        assert_eq!(fence.note(&bench.world, HostIx(0), ms(5), Some(ms(50))), None);
        assert_eq!(fence.note(&bench.world, HostIx(1), ms(50), Some(ms(90))), None);
        assert_eq!(fence.note(&bench.world, HostIx(0), ms(89), Some(ms(99))), Some((HostIx(1), ms(50))));
        fence.down(&bench.world, HostIx(1));
        assert_eq!(fence.note(&bench.world, HostIx(0), ms(89), Some(ms(99))), None);
        assert_eq!(fence.note(&bench.world, HostIx(1), ms(90), None), None);
    }

    #[test]
    fn a_clock_beyond_one_percent_ends_the_claim() {
        let mut bench = Bench::new(&["a"]);
        assert!(clocks_close(&bench.world));
        let fault = crate::engine::Fault::ClockRate { host: HostIx(0), rate_ppm: 1_010_001 };
        bench.world.fault_applied(ms(1), &fault);
        assert!(!clocks_close(&bench.world));
    }
}
