//! What a promise consists of.

use std::ops::RangeInclusive;
use std::time::Duration;

use firedrill_core::io::Event;
use firedrill_core::time::Instant;

use super::facts::Facts;
use super::settings::Settings;
use super::situation::Situation;
use crate::oracles::rule::Rule;
use crate::oracles::subsystem::Subsystem;
use crate::scenario::model::HostIx;

/// The rule under which a missed deadline is reported.
pub(crate) const RULE: Rule = Rule {
    name: "promises",
    invariant: "whenever the conditions of a documented promise hold, it is kept by its deadline",
    why: "Operators set timeouts, alerts and rollouts by these deadlines. A cluster that recovers much later is down for them.",
    source: "docs/cluster/promises.md, How promises are checked",
    liveness: false,
};

/// One promise of the manual.
#[derive(Debug)]
pub(crate) struct Promise {
    pub(crate) name: &'static str,
    /// The conditions, and what a caller gets.
    pub(crate) claim: &'static str,
    /// The page and the heading that make the promise.
    pub(crate) source: &'static str,
    pub(crate) needs: Needs,
    /// Plans the steps that meet its conditions, on a healthy cluster.
    pub(crate) situation: fn(&mut Situation),
    pub(super) check: Check,
}

/// The cluster on which the situation of a promise is played. Its check applies to any cluster.
#[derive(Debug, Clone)]
pub(crate) struct Needs {
    pub(crate) subsystem: Subsystem,
    /// The smallest number is used most often, because peers can hide a broken defence.
    pub(crate) nodes: RangeInclusive<usize>,
    pub(crate) issuance: Issuing,
    pub(crate) netting: Paying,
    pub(crate) engine: Simulates,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Issuing {
    None,
    Unfenced,
    Fenced,
    /// Failover with fencing or without.
    Any,
    /// With any failover, or without.
    Always,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Paying {
    None,
    /// Netting with a fixed node list.
    Any,
    /// With `sweep.settle_older_than_ms`.
    Sweeps,
    /// With `[netting.credit]`.
    Credits,
    Takeover,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Simulates {
    Core,
    Connections,
    WholeNode,
}

impl Needs {
    pub(super) const fn gossip(nodes: RangeInclusive<usize>) -> Self {
        Self {
            subsystem: Subsystem::Gossip,
            nodes,
            issuance: Issuing::None,
            netting: Paying::None,
            engine: Simulates::Core,
        }
    }

    pub(super) const fn issuance(nodes: RangeInclusive<usize>, issuance: Issuing) -> Self {
        Self { subsystem: Subsystem::Issuance, issuance, ..Self::gossip(nodes) }
    }

    pub(super) const fn netting(nodes: RangeInclusive<usize>, netting: Paying) -> Self {
        let issuance = if matches!(netting, Paying::Credits) { Issuing::Unfenced } else { Issuing::None };
        Self { subsystem: Subsystem::Netting, issuance, netting, ..Self::gossip(nodes) }
    }

    pub(super) const fn on(self, engine: Simulates) -> Self {
        Self { engine, ..self }
    }
}

#[derive(Debug)]
pub(super) enum Check {
    /// Something has to be true in time, and stay true while the conditions hold.
    Within(Timed),
    /// Something has to happen at least this often.
    Every(Timed),
    /// Something has to be true throughout. The span says how long the conditions have to last for a drill to count.
    Always(Timed),
    /// An invariant judges it after every event. A drill counts if it has this evidence.
    Invariant { rule: &'static str, evidence: Evidence },
}

#[derive(Debug)]
pub(super) struct Timed {
    /// The span as the manual writes it.
    pub(super) formula: &'static str,
    pub(super) span: fn(&Settings) -> Duration,
    /// What is due for a host now; none unless the conditions hold.
    pub(super) due: fn(&Facts, HostIx) -> Option<Due>,
}

/// What shows that the conditions of a promise were met.
#[derive(Debug)]
pub(super) enum Evidence {
    Event(fn(&Event) -> bool),
    /// A caller has received this code.
    Code(&'static str),
    State(fn(&Facts) -> bool),
}

/// One occasion on which a promise has to be kept.
#[derive(Debug, Clone, Copy)]
pub(super) struct Due {
    /// When the time began to run. For a recurring promise, that is when it was last kept.
    pub(super) since: Instant,
    /// What the manual adds to the deadline in these circumstances.
    pub(super) extra: Duration,
    pub(super) holds: bool,
}

impl Due {
    pub(super) const fn new(since: Instant, holds: bool) -> Self {
        Self { since, extra: Duration::ZERO, holds }
    }

    pub(super) fn plus(self, extra: Duration) -> Self {
        Self { extra: self.extra + extra, ..self }
    }
}

impl Promise {
    pub(super) const fn timed(&self) -> Option<&Timed> {
        match &self.check {
            Check::Within(timed) | Check::Every(timed) | Check::Always(timed) => Some(timed),
            Check::Invariant { .. } => None,
        }
    }

    /// How long its situation has to go on after the last step.
    pub(crate) fn span(&self, settings: &Settings) -> Duration {
        self.timed().map_or(Duration::ZERO, |timed| (timed.span)(settings))
    }

    /// Whether an invariant judges it, instead of a deadline.
    pub(crate) const fn is_left_to_invariant(&self) -> bool {
        self.timed().is_none()
    }

    /// The deadline for people.
    pub(crate) fn deadline(&self) -> String {
        match &self.check {
            Check::Within(timed) => format!("within {}", timed.formula),
            Check::Every(timed) => format!("every {}", timed.formula),
            Check::Always(_) => "always".to_owned(),
            Check::Invariant { rule, .. } => format!("judged by `{rule}`"),
        }
    }
}
