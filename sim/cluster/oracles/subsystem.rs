//! The parts of a node, by which rules are grouped.

use crate::scenario::model::Host;

/// The part of a node that a rule is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Subsystem {
    /// The node as a whole, and its API.
    Node,
    /// Membership and its connections.
    Gossip,
    Counters,
    Issuance,
    Netting,
}

impl Subsystem {
    /// Whether any of these hosts runs it.
    pub(crate) fn runs_on(self, hosts: &[Host]) -> bool {
        match self {
            Self::Node | Self::Gossip | Self::Counters => true,
            Self::Issuance => hosts.iter().any(|host| host.issuance.is_some()),
            Self::Netting => hosts.iter().any(|host| host.netting.is_some()),
        }
    }
}
