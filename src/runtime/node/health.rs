//! The health document: the process, `cluster:membership`, and what is on of `cluster:issuance`, `netting`, `netting:archive` and `store`.
//!
//! Always UP: a node that is alone in its view is healthy, and a probe must never kill a survivor for it. A node that
//! cannot seal, net or archive reports that in its details, and still serves. A node that has just started is not ready until it has caught up
//! with its peers, or nobody answers for the suspicion timeout. A node that lacks rows which a peer has or had reports how many,
//! and is not ready.

use std::collections::BTreeMap;

use firedrill_core::config::ArchiveConfig;
use firedrill_core::facts::Facts;
use firedrill_core::id::{ClusterName, Incarnation, NodeId};
use firedrill_core::issuance::machine::Issuance;
use firedrill_core::issuance::row::Lease;
use firedrill_core::issuance::shared::Difference;
use firedrill_core::issuance::window::Window;
use firedrill_core::node::{MemberStatus, MemberView, NodeView};
use firedrill_core::wire::message::Addr;
use serde::Serialize;

use super::takeover::TakeoverHealth;
use crate::node::meter::Meter;
use crate::node::readiness::NettingHealth;
use crate::node::verify::StoreHealth;

/// The health of a node. It serialises to the document that `GET /health` returns.
#[derive(Debug, Serialize)]
pub struct Health {
    status: Status,
    components: Components,
}

/// Whether a node serves.
#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Status {
    /// It does.
    Up,
    /// It does not yet, or no longer.
    OutOfService,
}

#[derive(Debug, Serialize)]
struct Components {
    #[serde(rename = "cluster:membership")]
    membership: Component<Details>,
    #[serde(rename = "cluster:issuance", skip_serializing_if = "Option::is_none")]
    issuance: Option<Component<IssuanceHealth>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    netting: Option<Component<NettingHealth>>,
    #[serde(rename = "netting:archive", skip_serializing_if = "Option::is_none")]
    archive: Option<Component<ArchiveHealth>>,
    #[serde(rename = "netting:takeover", skip_serializing_if = "Option::is_none")]
    takeover: Option<Component<TakeoverHealth>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    store: Option<Component<StoreHealth>>,
}

#[derive(Debug, Serialize)]
struct Component<T> {
    status: Status,
    #[serde(skip_serializing_if = "Option::is_none")]
    details: Option<T>,
}

impl<T> Component<T> {
    const fn up(details: T) -> Self {
        Self { status: Status::Up, details: Some(details) }
    }

    fn without_details(self) -> Self {
        Self { details: None, ..self }
    }
}

#[derive(Debug, Serialize)]
struct Details {
    node_id: NodeId,
    cluster: ClusterName,
    local_addr: String,
    member_count: usize,
    members: Vec<Member>,
}

/// The state of the issuance on this node.
#[derive(Debug, Serialize)]
pub(crate) struct IssuanceHealth {
    role: &'static str,
    lease: Option<Lease>,
    tip: Option<Window>,
    silence_ms: u64,
    /// Why it could not seal if it were the issuer; none if it could.
    unable: Option<String>,
    /// Settings that differ on a peer and should not.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    differing: Vec<Differs>,
    /// Rows that a peer has or had and this node lacks, by the node that sealed them.
    missing_rows: BTreeMap<NodeId, u64>,
    /// Why nobody issues, once that has lasted longer than a failover takes.
    #[serde(skip_serializing_if = "Option::is_none")]
    standstill: Option<Standstill>,
}

/// Why issuance stands still, and what an operator can do.
#[derive(Debug, Serialize)]
struct Standstill {
    reason: String,
    remedy: &'static str,
}

/// A setting that differs on a peer.
#[derive(Debug, Serialize)]
struct Differs {
    peer: NodeId,
    #[serde(flatten)]
    difference: Difference,
}

impl IssuanceHealth {
    pub(crate) fn of(issuance: &Issuance) -> Self {
        let fold = issuance.spine().fold();
        let differing = issuance.differing().iter().flat_map(|(peer, differences)| {
            differences
                .iter()
                .map(|difference| Differs { peer: peer.clone(), difference: difference.clone() })
        });
        Self {
            role: issuance.role_at_last().name(),
            lease: fold.lease.clone(),
            tip: fold.tip,
            silence_ms: u64::try_from(issuance.silence().as_millis()).unwrap_or(u64::MAX),
            unable: issuance.able().err().map(|why| why.to_string()),
            differing: differing.collect(),
            missing_rows: issuance.missing_of(),
            standstill: issuance
                .standstill()
                .map(|why| Standstill { reason: why.to_string(), remedy: why.remedy() }),
        }
    }
}

/// The state of the archive on this node, since its start.
#[derive(Debug, Clone, Default, Serialize)]
pub struct ArchiveHealth {
    /// None if nothing ever leaves the ledger.
    after_days: Option<u32>,
    /// None if old records are deleted without a copy.
    folder: Option<String>,
    /// Why the last pass failed; none if it did not.
    pub(crate) unable: Option<String>,
    pub(crate) last_success_ms: Option<i64>,
    pub(crate) failures: u64,
    /// Files that were finished.
    pub files: u64,
    /// Records that are in these files.
    pub archived_records: u64,
    /// Records that were deleted without a copy.
    pub deleted_records: u64,
}

impl ArchiveHealth {
    pub(crate) fn of(config: &ArchiveConfig) -> Self {
        Self { after_days: Some(config.after_days), folder: config.folder.clone(), ..Self::default() }
    }

    /// A pass has ended. Returns why the one before failed, if it did.
    pub fn passed(&mut self, failure: Option<String>, now_ms: i64) -> Option<String> {
        match failure {
            Some(_) => self.failures += 1,
            None => self.last_success_ms = Some(now_ms),
        }
        std::mem::replace(&mut self.unable, failure)
    }
}

/// A member as the admin server shows it.
#[derive(Debug, Serialize)]
pub struct Member {
    id: NodeId,
    addr: Addr,
    status: MemberStatus,
    incarnation: Incarnation,
    facts: Facts,
}

impl From<MemberView> for Member {
    fn from(MemberView { id, addr, status, incarnation, facts }: MemberView) -> Self {
        Self { id, addr, status, incarnation, facts }
    }
}

impl Health {
    /// Only the status of the node and of each component, for callers who must not learn the members.
    #[must_use]
    pub fn without_details(self) -> Self {
        let Components { membership, issuance, netting, archive, takeover, store } = self.components;
        let components = Components {
            membership: membership.without_details(),
            issuance: issuance.map(Component::without_details),
            netting: netting.map(Component::without_details),
            archive: archive.map(Component::without_details),
            takeover: takeover.map(Component::without_details),
            store: store.map(Component::without_details),
        };
        Self { components, ..self }
    }

    pub(crate) fn of(
        view: NodeView,
        issuance: Option<IssuanceHealth>,
        netting: Option<NettingHealth>,
        meter: Option<&Meter>,
        store: Option<StoreHealth>,
    ) -> Self {
        let details = Details {
            node_id: view.node_id,
            cluster: view.cluster,
            local_addr: view.local_addr.to_string(),
            member_count: view.members.len(),
            members: view.members.into_iter().map(Member::from).collect(),
        };
        let membership = Component::up(details);
        let issuance = issuance.map(Component::up);
        let netting = netting.map(Component::up);
        let archive = meter.map(|meter| meter.archived(|health| health.clone()));
        let archive = archive.filter(|archive| archive.after_days.is_some());
        let archive = archive.map(Component::up);
        let takeover = meter.and_then(|meter| meter.look().takeover.clone());
        let takeover = takeover.map(Component::up);
        let store = store.map(Component::up);
        Self {
            status: Status::Up,
            components: Components { membership, issuance, netting, archive, takeover, store },
        }
    }
}

#[cfg(test)]
mod tests {
    use firedrill_core::issuance::window::Epoch;

    use super::*;

    #[test]
    fn the_document_has_the_published_shape() {
        let member = |id: &str, port: u16, status, incarnation| MemberView {
            id: NodeId::new(id).unwrap(),
            addr: Addr::new(&format!("127.0.0.1:{port}")),
            status,
            incarnation: Incarnation(incarnation),
            facts: Facts::new([("zone".to_owned(), id.to_owned())].into()).unwrap(),
        };
        let view = NodeView {
            node_id: NodeId::new("node-b").unwrap(),
            cluster: ClusterName::new("firedrill").unwrap(),
            local_addr: "127.0.0.1:7947".parse().unwrap(),
            incarnation: Incarnation(17),
            members: vec![
                member("node-b", 7947, MemberStatus::Alive, 17),
                member("node-a", 7946, MemberStatus::Suspect, 4),
            ],
            counters: BTreeMap::new(),
        };
        let issuance = IssuanceHealth {
            role: "replica",
            lease: Some(Lease { epoch: Epoch(2), holder: NodeId::new("node-a").unwrap() }),
            tip: Some(Window(9)),
            silence_ms: 700,
            unable: Some("its disk fails".to_owned()),
            differing: vec![Differs {
                peer: NodeId::new("node-a").unwrap(),
                difference: Difference {
                    key: "rate".to_owned(),
                    here: "1".to_owned(),
                    there: "10".to_owned(),
                },
            }],
            missing_rows: BTreeMap::from([(NodeId::new("node-a").unwrap(), 4100)]),
            standstill: None,
        };
        let text = serde_json::to_string(&Health::of(view, Some(issuance), None, None, None)).unwrap();
        assert_eq!(
            text,
            concat!(
                r#"{"status":"UP","components":{"cluster:membership":{"status":"UP","details":{"#,
                r#""node_id":"node-b","cluster":"firedrill","local_addr":"127.0.0.1:7947","member_count":2,"members":["#,
                r#"{"id":"node-b","addr":"127.0.0.1:7947","status":"alive","incarnation":17,"facts":{"zone":"node-b"}},"#,
                r#"{"id":"node-a","addr":"127.0.0.1:7946","status":"suspect","incarnation":4,"facts":{"zone":"node-a"}}]}},"#,
                r#""cluster:issuance":{"status":"UP","details":{"role":"replica","lease":{"epoch":2,"holder":"node-a"},"#,
                r#""tip":9,"silence_ms":700,"unable":"its disk fails","differing":["#,
                r#"{"peer":"node-a","key":"rate","here":"1","there":"10"}],"missing_rows":{"node-a":4100}}}}}"#
            )
        );
    }
}
