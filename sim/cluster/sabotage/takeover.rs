//! Sabotages of take-over. Each changes what the store makes of a heartbeat or of an append.

use firedrill_core::netting::takeover::{Heartbeat, NodeList, Roster};
use firedrill_core::time::WallTime;

use super::row::{Sabotage, shown_in};
use crate::scenario::engines::TAKEOVER_AFTER;

const TAKEOVER: Sabotage = Sabotage { caught_by: &["reference_model"], ..Sabotage::of("takeover") };

pub(super) const TABLE: &[Sabotage] = &[
    Sabotage {
        guard: "appends_fenced",
        without: "the store accepts movements from a node that no longer owns the scope",
        drill: "pause an owner until its scopes have moved",
        shown: shown_in("takeover-paused-owner"),
        ..TAKEOVER
    },
    Sabotage {
        guard: "silent_nodes_removed",
        without: "a dead node stays in the node list, so its scopes remain unavailable",
        drill: "kill a node, and leave it down",
        shown: shown_in("takeover-dead-owner"),
        caught_by: &["reference_model", "promises"],
        ..TAKEOVER
    },
    Sabotage {
        guard: "unreachable_nodes_removed",
        without: "a node that reaches the store but no peer stays listed, so its scopes remain unavailable",
        drill: "cut a node off from its peers",
        shown: shown_in("takeover-cut-off"),
        ..TAKEOVER
    },
    Sabotage {
        guard: "outage_is_no_silence",
        without: "the first node to reconnect after a store outage removes the others from the node list",
        drill: "make the store unavailable to all nodes",
        shown: shown_in("takeover-store-away"),
        ..TAKEOVER
    },
    Sabotage {
        guard: "silence_rechecked",
        without: "a node is removed although its heartbeat has resumed",
        drill: "pause a node for about as long as the take-over timeout",
        shown: shown_in("takeover-close-call"),
        ..TAKEOVER
    },
    Sabotage {
        guard: "returning_nodes_added",
        without: "a node that returns never gets its scopes back",
        drill: "restart a node after its removal",
        shown: shown_in("takeover-flapping"),
        ..TAKEOVER
    },
    Sabotage {
        guard: "return_is_probed",
        without: "a returning node is added at its first heartbeat, so the node list flaps",
        drill: "restart a node after its removal",
        shown: shown_in("takeover-flapping"),
        ..TAKEOVER
    },
    Sabotage {
        guard: "probation_doubles",
        without: "a node that fails repeatedly is added again without a longer wait",
        drill: "kill a node again after it has rejoined the node list",
        shown: shown_in("takeover-flapping"),
        ..TAKEOVER
    },
    Sabotage {
        guard: "shutdown_hands_over",
        without: "the scopes of a node that shuts down are unavailable until the take-over timeout",
        drill: "restart the nodes one at a time",
        shown: shown_in("takeover-rollout"),
        ..TAKEOVER
    },
    Sabotage {
        guard: "hand_over_is_final",
        without: "a late heartbeat makes a node that has shut down look alive",
        drill: "stop nodes while the store is slow",
        shown: shown_in("takeover-all-stop"),
        ..TAKEOVER
    },
    Sabotage {
        guard: "last_node_stays",
        without: "the last node that shuts down deletes the node list",
        drill: "stop all nodes, and start one",
        shown: shown_in("takeover-all-stop"),
        ..TAKEOVER
    },
    Sabotage {
        guard: "takeover_needs_all",
        without: "take-over begins before every node has enabled it",
        drill: "enable take-over one node at a time",
        shown: shown_in("takeover-rollout"),
        ..TAKEOVER
    },
];

type Apply = fn(&mut Roster, WallTime, Heartbeat);

/// How the store treats take-over. The released [`Sabotage`] cannot get a field for this.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RosterRules {
    pub(crate) apply: Apply,
    pub(crate) checks_owners: bool,
}

impl RosterRules {
    pub(crate) fn of(sabotage: Option<&Sabotage>) -> Self {
        let guard = sabotage.map_or("", |sabotage| sabotage.guard);
        Self { apply: apply_without(guard), checks_owners: guard != "appends_fenced" }
    }
}

fn apply_without(guard: &str) -> Apply {
    match guard {
        "silent_nodes_removed" => {
            |roster, now, beat| roster.apply(now, &Heartbeat { silent: [].into(), ..beat })
        }
        "unreachable_nodes_removed" => {
            |roster, now, beat| roster.apply(now, &Heartbeat { live: [].into(), ..beat })
        }
        "returning_nodes_added" => |roster, now, beat| roster.apply(now, &Heartbeat { joins: None, ..beat }),
        "probation_doubles" => |roster, now, beat| roster.apply(now, &Heartbeat { is_stable: true, ..beat }),
        "shutdown_hands_over" => {
            |roster, now, beat| roster.apply(now, &Heartbeat { is_leaving: false, ..beat })
        }
        "outage_is_no_silence" => |roster, now, mut beat| {
            for (node, presence) in &roster.nodes {
                let age_ms = u128::try_from(now.unix_ms() - presence.at.unix_ms()).unwrap_or(0);
                if age_ms > TAKEOVER_AFTER.as_millis() {
                    beat.silent.insert(node.clone(), presence.at);
                }
            }
            roster.apply(now, &beat);
        },
        "silence_rechecked" => |roster, now, mut beat| {
            for (node, presence) in &roster.nodes {
                beat.silent.entry(node.clone()).and_modify(|seen| *seen = presence.at);
            }
            roster.apply(now, &beat);
        },
        "return_is_probed" => |roster, now, beat| {
            let joins = roster.list.as_ref().map(|list| list.version);
            roster.apply(now, &Heartbeat { joins, ..beat });
        },
        "hand_over_is_final" => |roster, now, beat| {
            roster.nodes.entry(beat.node.clone()).and_modify(|own| own.has_left &= beat.is_leaving);
            roster.apply(now, &beat);
        },
        "last_node_stays" => |roster, now, beat| {
            roster.apply(now, &beat);
            roster.list.take_if(|list| beat.is_leaving && list.placement.has(&beat.node));
        },
        "takeover_needs_all" => |roster, now, beat| {
            roster.apply(now, &beat);
            roster.list.get_or_insert(NodeList { version: 1, placement: beat.configured });
        },
        _ => |roster, now, beat| roster.apply(now, &beat),
    }
}
