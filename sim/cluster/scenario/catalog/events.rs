//! The events that facts and steps can name. A new one is a row here, and a line of `crate::truth::pattern` that says
//! which event of the core it is.

use firedrill_core::io::{CloseReason, ResetReason};

use crate::scenario::terms::Ending;

/// What the value of an event names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum About {
    /// The member it is about; `on` says who saw it.
    Member,
    /// The host it happened on.
    Host,
    /// Why a frame was rejected; `on` says where.
    Reason,
}

/// An event, as users know it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Event {
    /// Its word.
    pub name: &'static str,
    /// What its value names.
    pub about: About,
    /// Keys that may accompany it: `reason`, `epoch`, `elapsed`.
    pub beside: &'static [&'static str],
    /// A piece to copy.
    pub example: &'static str,
    /// When it happens.
    pub doc: &'static str,
}

const fn event(name: &'static str, about: About, example: &'static str, doc: &'static str) -> Event {
    Event { name, about, beside: &[], example, doc }
}

const fn beside(beside: &'static [&'static str], event: Event) -> Event {
    Event { beside, ..event }
}

/// What happens to members and their connections.
const MEMBERSHIP: &[Event] = &[
    event("started", About::Host, "{ started = \"a\" }", "Former spelling of `boots`."),
    event("boots", About::Host, "{ boots = \"a\" }", "A node has started."),
    event("up", About::Member, "{ up = \"b\", on = \"a\" }", "A member entered a view."),
    event("suspect", About::Member, "{ suspect = \"b\", on = \"a\" }", "A member missed two pushes."),
    event(
        "recovered",
        About::Member,
        "{ recovered = \"b\", on = \"a\" }",
        "A suspected member was heard from again.",
    ),
    event(
        "down",
        About::Member,
        "{ down = \"b\", on = \"a\" }",
        "A member timed out and was removed from a view.",
    ),
    event(
        "left",
        About::Member,
        "{ left = \"b\", on = \"a\" }",
        "A member announced that it is leaving and was removed from a view.",
    ),
    event(
        "converted",
        About::Member,
        "{ converted = \"b\", on = \"a\" }",
        "A member that was silent for a tombstone's lifetime (ten suspicion timeouts) was recorded as having \
         left.",
    ),
    event(
        "reaped",
        About::Member,
        "{ reaped = \"b\", on = \"a\" }",
        "A tombstone expired. The node forgot the member, except for a note of its id and incarnation.",
    ),
    event(
        "return_answered",
        About::Member,
        "{ return_answered = \"b\", on = \"a\" }",
        "A node refused a returning member whose tombstone it had reaped, and told it how to rejoin.",
    ),
    event("refuted", About::Host, "{ refuted = \"b\" }", "A node refuted a record about itself."),
    event(
        "duplicate_node_id",
        About::Member,
        "{ duplicate_node_id = \"a\", on = \"b\" }",
        "A node saw evidence that two hosts use the same node id.",
    ),
    event(
        "outgrown",
        About::Host,
        "{ outgrown = \"a\" }",
        "A node's gossip state no longer fits into one frame, and is sent in parts.",
    ),
    event(
        "unsendable",
        About::Host,
        "{ unsendable = \"a\" }",
        "A node stopped pushing because its gossip state no longer fits into one frame. This happens only to \
         nodes that do not fold (see `folds`).",
    ),
    event(
        "round_late",
        About::Host,
        "{ round_late = \"b\" }",
        "A node's gossip round ran late by more than a suspicion timeout.",
    ),
    event(
        "rejected",
        About::Reason,
        "{ rejected = \"replay\", on = \"a\" }",
        "An incoming frame was rejected for this reason.",
    ),
    event(
        "unreachable",
        About::Host,
        "{ unreachable = \"a\" }",
        "A node has failed to connect to a peer or a seed for a suspicion timeout, and does not know it to \
         have left.",
    ),
    beside(
        &["reason"],
        event(
            "link_reset",
            About::Host,
            "{ link_reset = \"a\", reason = \"dial_timeout\" }",
            "A node abandoned an outbound connection. `reason` is optional.",
        ),
    ),
    beside(
        &["reason"],
        event(
            "inbound_closed",
            About::Host,
            "{ inbound_closed = \"a\", reason = \"idle\" }",
            "A node closed an inbound connection. `reason` is optional.",
        ),
    ),
];

/// What happens where somebody issues.
const ISSUANCE: &[Event] = &[
    beside(
        &["epoch"],
        event(
            "promoted",
            About::Host,
            "{ promoted = \"b\", epoch = 1 }",
            "A node was elected issuer. `epoch` is optional.",
        ),
    ),
    beside(
        &["epoch"],
        event(
            "promotion_lapsed",
            About::Host,
            "{ promotion_lapsed = \"b\" }",
            "A node gave up a promotion because it could not seal.",
        ),
    ),
    beside(
        &["epoch"],
        event(
            "demoted",
            About::Host,
            "{ demoted = \"a\" }",
            "A node stepped down as issuer because another node holds the lease.",
        ),
    ),
    beside(
        &["epoch", "elapsed"],
        event(
            "sealed",
            About::Host,
            "{ sealed = \"b\", epoch = 1, elapsed = 8 }",
            "A row that a node sealed became durable. `epoch` and `elapsed` (the number of windows that it \
             covers) are optional.",
        ),
    ),
    event("silent", About::Host, "{ silent = \"b\" }", "A node saw no new row for longer than `silence_z`."),
    beside(
        &["epoch"],
        event(
            "lease_moved",
            About::Member,
            "{ lease_moved = \"b\", on = \"c\" }",
            "A node saw a member take the lease. `epoch` is optional.",
        ),
    ),
    event(
        "tip_ahead_of_clock",
        About::Host,
        "{ tip_ahead_of_clock = \"a\" }",
        "A node's clock is so far behind its tip (the highest sealed window that it knows) that it would be \
         unable to seal for longer than `silence_z`.",
    ),
    event(
        "clock_ahead",
        About::Host,
        "{ clock_ahead = \"a\" }",
        "A node found that its clock is more than `silence_z` fast, judging by its peers and its uptime.",
    ),
    event(
        "clock_unconfirmed",
        About::Host,
        "{ clock_unconfirmed = \"a\" }",
        "After starting, a node found its clock far ahead of the tip, with nothing to confirm that the clock \
         is correct.",
    ),
    event(
        "set_aside",
        About::Host,
        "{ set_aside = \"b\" }",
        "A node set aside rows that are dated in the future, so that they do not advance its tip.",
    ),
    event("disk_refused", About::Host, "{ disk_refused = \"a\" }", "A disk refused writes."),
    event("rows_missing", About::Host, "{ rows_missing = \"b\" }", "A node learned that it lacks rows."),
    event("rows_complete", About::Host, "{ rows_complete = \"b\" }", "A node has all rows again."),
    beside(
        &["epoch"],
        event(
            "fence_held",
            About::Host,
            "{ fence_held = \"a\" }",
            "A node gained the support of a majority of the electors.",
        ),
    ),
    event(
        "fence_lost",
        About::Host,
        "{ fence_lost = \"a\" }",
        "A node lost the support of a majority of the electors.",
    ),
];

/// What happens where somebody nets.
const NETTING: &[Event] = &[
    event(
        "session_opened",
        About::Host,
        "{ session_opened = \"a\" }",
        "A node opened a session for a scope that it owns.",
    ),
    event(
        "settled",
        About::Host,
        "{ settled = \"b\" }",
        "A node settled a session, whichever node had written it.",
    ),
    event(
        "settle_failed",
        About::Host,
        "{ settle_failed = \"a\" }",
        "A node could not settle a session: the store did not answer or had lost part of it, or the journal was altered.",
    ),
    event("swept", About::Host, "{ swept = \"b\" }", "A node's sweep found unsettled sessions."),
    event(
        "credited",
        About::Host,
        "{ credited = \"a\" }",
        "A node credited newly issued currency to an account.",
    ),
    event(
        "nodes_set",
        About::Host,
        "{ nodes_set = \"a\" }",
        "A node switched to a new node list for assigning scopes to owners.",
    ),
];

/// Every event.
pub fn events() -> impl Iterator<Item = &'static Event> + Clone {
    [MEMBERSHIP, ISSUANCE, NETTING].into_iter().flatten()
}

/// Why an inbound connection is closed, in words.
const CLOSE_REASONS: &[(&str, Ending)] = &[
    ("oversize", Ending::Closed(CloseReason::Oversize)),
    ("strikes", Ending::Closed(CloseReason::Strikes)),
    ("idle", Ending::Closed(CloseReason::Idle)),
    ("displaced", Ending::Closed(CloseReason::Displaced)),
    ("full", Ending::Closed(CloseReason::Full)),
];

/// Why an outbound connection is given up, in words.
const RESET_REASONS: &[(&str, Ending)] = &[
    ("dial_timeout", Ending::Reset(ResetReason::DialTimeout)),
    ("write_timeout", Ending::Reset(ResetReason::WriteTimeout)),
    ("peer_silent", Ending::Reset(ResetReason::PeerSilent)),
];

/// The word for an ending.
pub fn ending_name(ending: Ending) -> &'static str {
    let mut known = CLOSE_REASONS.iter().chain(RESET_REASONS);
    known.find(|(_, known)| *known == ending).map_or("", |(name, _)| name)
}

impl Event {
    /// Whether it can happen only where somebody takes part in issuance.
    pub fn is_of_issuance(&self) -> bool {
        ISSUANCE.contains(self)
    }

    /// Whether it can happen only where somebody takes part in netting.
    pub fn is_of_netting(&self) -> bool {
        NETTING.contains(self)
    }

    /// What its optional `reason` may be; none where it takes no `reason`.
    pub fn reasons(&self) -> &'static [(&'static str, Ending)] {
        match self.name {
            "inbound_closed" => CLOSE_REASONS,
            "link_reset" => RESET_REASONS,
            _ => &[],
        }
    }
}
