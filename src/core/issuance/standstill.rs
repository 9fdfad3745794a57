//! Why nobody issues, as far as one node can tell, and what an operator can do about it.
//!
//! Absent: when issuance counts as standing still; the machine knows the times.
//!
//! Spec: src/core/spec/issuance.md, Standstill.

use core::fmt;

use super::election::Unfit;

/// Why no row has come for longer than a failover takes. Displays as the reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Standstill {
    /// This node may issue, and could not seal.
    Unable(Unfit),
    /// This node would issue, and no majority of the electorate supports it.
    NoMajority,
    /// Only the configured issuer may seal: failover is off, or there is no row yet.
    IssuerAway,
    /// This node has heard of no other candidate since its start, and does not elect itself.
    NoOtherCandidate,
    /// It is up to another node.
    Elsewhere,
}

impl Standstill {
    /// What an operator can do.
    pub const fn remedy(self) -> &'static str {
        match self {
            Self::Unable(
                Unfit::ClockAhead | Unfit::ClockBehind | Unfit::ClockUnconfirmed | Unfit::ClockBehindTip,
            ) => {
                "correct the clocks of all nodes; if this node's clock is right, POST /issuance/confirm-clock here"
            }
            Self::Unable(Unfit::Paused) => "POST /issuance/resume here",
            Self::Unable(Unfit::DiskFails | Unfit::Stalled) => {
                "make room on the disk of [store] url, or repair it"
            }
            Self::Unable(Unfit::Outvoted) => {
                "give every node the same [issuance] settings; /health lists those that differ"
            }
            Self::Unable(Unfit::LacksRows) => {
                "start the node that has the rows, or run `firedrilld --restore-rows` if they are in a copy; only if they are on no disk \
                 any more, POST /issuance/accept-loss here"
            }
            Self::Unable(Unfit::OlderPeers) => "upgrade the remaining nodes, or see their /health",
            Self::NoMajority => "start and connect more than half of the nodes in issuance.eligible",
            Self::IssuerAway => {
                "start and connect the node that issuance.issuer names; if it runs, see its /health"
            }
            Self::NoOtherCandidate => "start and connect another node that may issue",
            Self::Elsewhere => {
                "see /health on the nodes that may issue, and start one if none runs; if one seals, correct the clocks of all nodes"
            }
        }
    }
}

impl fmt::Display for Standstill {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unable(unfit) => write!(f, "this node cannot seal: {unfit}"),
            Self::NoMajority => f.write_str("no majority of the electorate supports this node"),
            Self::IssuerAway => f.write_str("only the configured issuer may seal, and no row of it arrives"),
            Self::NoOtherCandidate => {
                f.write_str("this node has heard of no other candidate since its start")
            }
            Self::Elsewhere => f.write_str("it is up to another node, and no new row of it arrives"),
        }
    }
}
