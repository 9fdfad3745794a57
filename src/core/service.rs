//! Whether a node is in service. This serves our drivers, and may change.
//!
//! [`judge`] is the only place that decides it. Take-over, the three probes, and the metrics behind the alerts all show its result,
//! so they cannot contradict each other. The other parts of a node only report facts.
//!
//! Absent: timers. Each part decides how long a fault has to last before it reports it.
//!
//! Spec: src/core/spec/netting.md, When a node is in service.

#[cfg(test)]
mod tests;

/// What a node knows about itself, apart from take-over.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Condition {
    pub is_stopping: bool,
    /// Whether it has the counters and rows of its peers, and could succeed the issuer.
    pub has_caught_up: bool,
    /// Whether it may have started on an outdated copy of its store.
    pub holds_rollout: bool,
    /// Whether its server has a certificate with which take-over would not let it start.
    pub has_invalid_certificate: bool,
    pub ledger: Ledger,
}

impl Condition {
    /// A node with netting and without any fault.
    pub const SOUND: Self = Self {
        is_stopping: false,
        has_caught_up: true,
        holds_rollout: false,
        has_invalid_certificate: false,
        ledger: Ledger::Sound,
    };
}

/// How well a node's ledger works, and why not.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ledger {
    /// The node has no netting.
    Absent,
    /// It does not answer, fails verification, or does not commit.
    Unusable(&'static str),
    /// Payments commit, but credits have stopped or accounts are frozen.
    Impaired(&'static str),
    Sound,
}

/// What take-over says about a node. An operator's decision does not replace what the peers observe, so each has its own field.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Standing {
    pub listing: Listing,
    /// Whether calls between this node and at least one listed node have failed for the whole timeout.
    pub is_split: bool,
    pub is_evicted: bool,
}

/// Whether a node is on the list of take-over, and if not, whether the listed nodes reach it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Listing {
    /// Take-over is not active, so the configuration places the scopes.
    #[default]
    Inactive,
    Listed,
    /// It was not listed at its start, and no heartbeat has been answered yet.
    Starting,
    Reached,
    /// It is not reached now, but no path has failed for the whole timeout, as after a start or a pause.
    InDoubt,
    Unreached,
}

/// What a node does about its place on the list of take-over.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ownership {
    /// It keeps its scopes, or asks for a share after its probation.
    Claims,
    /// It keeps any scopes that it has, and asks for none. Its probation goes on.
    Waits,
    /// Its peers or an operator have removed it. It asks for no scopes, and its probation begins anew.
    Excluded,
    /// It removes itself, and its probation begins anew.
    Withdraws,
    /// It removes itself for the rest of this boot.
    HandsOver,
}

/// Why a node fails a probe.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Problem {
    NoNetting,
    Stopping,
    CatchingUp,
    HoldsRollout,
    InvalidCertificate,
    AwaitsPeers,
    Unreached,
    Evicted,
    Ledger(&'static str),
}

impl Problem {
    /// The `reason` in the response of a probe.
    pub const fn message(self) -> &'static str {
        match self {
            Self::NoNetting => "this node has no netting: set enabled and nodes in [netting]",
            Self::Stopping => "the node is stopping",
            Self::CatchingUp => "the node is catching up with its peers",
            Self::HoldsRollout => "the node may have started on an outdated copy of its database",
            Self::InvalidCertificate => {
                "callers and peers refuse this node's certificate: renew it, or correct this machine's clock"
            }
            Self::AwaitsPeers => "the node is waiting until its peers reach it",
            Self::Unreached => {
                "the nodes that own the scopes do not reach this node: if that lasts, check the network, the cluster secret, and the \
                 addresses and certificate that it publishes"
            }
            Self::Evicted => {
                "an operator has evicted this node: to undo that, POST /netting/nodes/{node}/readmit with its id"
            }
            Self::Ledger(message) => message,
        }
    }
}

/// In which respects a node is in service. A probe passes if its field is `None`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Service {
    pub ownership: Ownership,
    /// `/health/ready`.
    pub ready: Option<Problem>,
    /// `/health/commit`, and the metric `can_commit`.
    pub commit: Option<Problem>,
    /// `/health/netting`.
    pub netting: Option<Problem>,
    /// The metric `takeover_evicted`, which tells an alert that `commit` fails on purpose.
    pub is_evicted: bool,
}

/// Decides whether a node is in service. Of several problems, each probe names the first that it checks.
pub fn judge(condition: Condition, standing: Standing) -> Service {
    let stopping = condition.is_stopping.then_some(Problem::Stopping);
    let certificate = condition.has_invalid_certificate.then_some(Problem::InvalidCertificate);
    let evicted = standing.is_evicted.then_some(Problem::Evicted);
    let holds_rollout = condition.holds_rollout.then_some(Problem::HoldsRollout);
    let catching_up = (!condition.has_caught_up).then_some(Problem::CatchingUp);

    let no_netting = (condition.ledger == Ledger::Absent).then_some(Problem::NoNetting);
    let (unusable, impaired) = match condition.ledger {
        Ledger::Unusable(why) => (Some(Problem::Ledger(why)), None),
        Ledger::Impaired(why) => (None, Some(Problem::Ledger(why))),
        Ledger::Absent | Ledger::Sound => (None, None),
    };

    let unreached = match standing.listing {
        // In a split without a majority, no side is to blame until an operator picks one.
        _ if standing.is_split && standing.is_evicted => Some(Problem::Unreached),
        Listing::Inactive | Listing::Listed | Listing::Reached => None,
        // The node cannot find out without its ledger, and an outage of the database must not make all nodes unready.
        Listing::Starting if unusable.is_some() => None,
        Listing::Starting => Some(Problem::AwaitsPeers),
        Listing::InDoubt | Listing::Unreached => Some(Problem::Unreached),
    };

    let ready = certificate.or(unreached).or(stopping).or(holds_rollout).or(catching_up);
    let commit = no_netting.or(stopping).or(unusable).or(certificate).or(evicted).or(unreached);
    let netting = commit.or(impaired);

    // All nodes share the ledger, so moving scopes away from one that cannot use it would help nobody.
    let ownership = if condition.is_stopping {
        Ownership::HandsOver
    } else if condition.has_invalid_certificate {
        Ownership::Withdraws
    } else if standing.is_evicted || standing.listing == Listing::Unreached {
        Ownership::Excluded
    } else if commit.is_some() {
        Ownership::Waits
    } else {
        Ownership::Claims
    };

    Service { ownership, ready, commit, netting, is_evicted: standing.is_evicted }
}
