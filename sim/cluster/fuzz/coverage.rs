//! Coverage of a campaign: what its drills reached, and what they never did.
//!
//! A name is counted once per drill, however often it occurred. Counting is commutative, so shards and threads add up
//! in any order. The rules that it names are in src/core/spec/gossip.md, Rules for hard cases.

use std::collections::BTreeMap;

use firedrill::campaign as shared;
pub use firedrill::campaign::GOALS_FROM_SEEDS;
use serde::{Deserialize, Serialize};

use super::{Mix, Venue};
use crate::scenario::catalog::verbs;
use crate::truth::reach::{EVENTS, Reach, TRACES};

/// Drills that reached something, by its name. What no drill reached is there with 0.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coverage {
    /// Events that nodes reported.
    pub events: BTreeMap<String, u64>,
    /// Verbs that fired.
    pub verbs: BTreeMap<String, u64>,
    /// Verbs that changed something.
    pub effective: BTreeMap<String, u64>,
    /// Traces that no event reports, but the state of nodes shows.
    #[serde(default)]
    pub traces: BTreeMap<String, u64>,
    /// `kill, partition`: the second close upon the first.
    pub pairs: BTreeMap<String, u64>,
}

impl Coverage {
    /// Nothing reached yet.
    pub fn new() -> Self {
        let zero = |names: &mut dyn Iterator<Item = &'static str>| {
            names.map(|name| (name.to_owned(), 0)).collect::<BTreeMap<_, _>>()
        };
        let verbs = zero(&mut verbs().iter().map(|verb| verb.name));
        Self {
            events: zero(&mut EVENTS.iter().copied()),
            effective: verbs.clone(),
            verbs,
            traces: zero(&mut TRACES.iter().copied()),
            pairs: BTreeMap::new(),
        }
    }

    /// Adds what one drill reached.
    pub fn add(&mut self, reach: &Reach) {
        self.change(|coverage| coverage.add(&reach.shared()));
    }

    /// Adds what other drills reached.
    pub fn merge(&mut self, other: &Self) {
        self.change(|coverage| coverage.merge(&crate::convert::convert(other)));
    }

    fn change(&mut self, change: impl FnOnce(&mut shared::Coverage)) {
        let mut coverage = crate::convert::convert(self);
        change(&mut coverage);
        *self = crate::convert::convert(&coverage);
    }

    /// In how many drills this happened.
    fn drills(&self, what: What) -> u64 {
        let count = |map: &BTreeMap<String, u64>, name: &str| map.get(name).copied().unwrap_or(0);
        match what {
            What::Event(name) => count(&self.events, name),
            What::Trace(name) => count(&self.traces, name),
            What::Effect(verb) => count(&self.effective, verb),
            What::Pair(first, second) => count(&self.pairs, &format!("{first}, {second}")),
        }
    }

    /// The goals that the campaign's venues can reach, each with the drills that did.
    pub fn goals(&self, goals: &[Goal], mix: Mix) -> Vec<(&'static str, u64)> {
        let can = |goal: &&Goal| goal.venues.iter().any(|&venue| mix.reaches(venue));
        goals.iter().filter(can).map(|goal| (goal.name, self.drills(goal.what))).collect()
    }

    /// The goals that no drill reached, of those that the campaign's venues can reach.
    pub fn missed<'g>(&self, goals: &'g [Goal], mix: Mix) -> Vec<&'g Goal> {
        goals
            .iter()
            .filter(|goal| goal.venues.iter().any(|&venue| mix.reaches(venue)))
            .filter(|goal| self.drills(goal.what) == 0)
            .collect()
    }
}

impl Default for Coverage {
    fn default() -> Self {
        Self::new()
    }
}

/// Something that has to happen in some drill of a campaign.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Goal {
    /// In words.
    pub name: &'static str,
    /// What.
    pub what: What,
    /// Where it can happen at all.
    pub venues: &'static [Venue],
}

/// What can be reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum What {
    /// An event of [`EVENTS`].
    Event(&'static str),
    /// A trace of [`TRACES`].
    Trace(&'static str),
    /// A verb that changed something.
    Effect(&'static str),
    /// The second verb close upon the first.
    Pair(&'static str, &'static str),
}

const ANYWHERE: &[Venue] = &[Venue::Fast, Venue::Full, Venue::Turmoil];
const WITH_BYTES: &[Venue] = &[Venue::Full];

const fn goal(name: &'static str, what: What) -> Goal {
    Goal { name, what, venues: ANYWHERE }
}

const fn with_bytes(name: &'static str, what: What) -> Goal {
    Goal { name, what, venues: WITH_BYTES }
}

/// What a campaign of issuance drills has to have reached.
pub const ISSUANCE_GOALS: &[Goal] = &[
    goal("a successor promotes itself", What::Event("promoted")),
    goal("an issuer stands down", What::Event("demoted")),
    goal("a promotion lapses unsealed", What::Event("promotion_lapsed")),
    goal("the lease moves", What::Event("lease_moved")),
    goal("a tip falls silent", What::Event("silent")),
    goal("a row loses its window to another", What::Event("sealed duplicate")),
    goal("a disk refuses a row", What::Event("seal_refused")),
    goal("a tip is far ahead of a clock", What::Event("tip_ahead_of_clock")),
    goal("a clock far ahead of the others does not seal", What::Event("clock_ahead")),
    goal("a majority supports an issuer", What::Event("fence_held")),
    goal("a majority no longer does", What::Event("fence_lost")),
    goal("an election finds failover off", What::Event("decided disabled")),
    goal("an election finds this node the issuer", What::Event("decided is_holder")),
    goal("an election comes too soon after a start", What::Event("decided boot_grace")),
    goal("an election finds an empty spine", What::Event("decided spine_empty_bootstrap_only")),
    goal("an election finds a field of one", What::Event("decided field_of_one")),
    goal("an election finds the tip advancing", What::Event("decided tip_advancing")),
    goal("an election finds the holder there", What::Event("decided holder_reachable")),
    goal("an election finds somebody who knows more", What::Event("decided spine_behind")),
    goal("an election finds nobody fit", What::Event("decided no_fit_candidate")),
    goal("an election finds another successor", What::Event("decided successor_is")),
    goal("an election lacks a majority", What::Event("decided no_majority")),
    goal("an election promotes", What::Event("decided promote")),
    goal("a disk does something to a write", What::Effect("disk")),
    goal("a partition changes something", What::Effect("partition")),
    goal("a pause changes something", What::Effect("pause")),
    goal("a clock step changes something", What::Effect("clock_step")),
    goal("the clock of a node steps that is cut off", What::Trace("clock_stepped_cut_off")),
    goal("a machine that is cut off starts with a wrong clock", What::Trace("machine_started_cut_off")),
    goal("a kill close upon a disk fault", What::Pair("disk", "kill")),
    goal("a kill close upon a cut", What::Pair("cut", "kill")),
    goal("a partition close upon a pause", What::Pair("pause", "partition")),
];

/// What a campaign of drills of the fence has to have reached.
pub const FENCING_GOALS: &[Goal] = &[
    goal("a majority supports an issuer", What::Event("fence_held")),
    goal("a majority no longer does", What::Event("fence_lost")),
    goal("a successor promotes itself", What::Event("promoted")),
    goal("an issuer stands down", What::Event("demoted")),
    goal("a promotion lapses unsealed", What::Event("promotion_lapsed")),
    goal("an election lacks a majority", What::Event("decided no_majority")),
    goal("an elector promises", What::Trace("vote_promised")),
    goal("an elector has just started", What::Trace("vote_starting")),
    goal("an elector is bound to another", What::Trace("vote_bound")),
    goal("an elector knows a later epoch", What::Trace("vote_outdated")),
    goal("a disk refuses writes", What::Event("disk_refused")),
    goal("a cut one way changes something", What::Effect("cut")),
    goal("a pause changes something", What::Effect("pause")),
    goal("a hold changes something", What::Effect("hold")),
    goal("a clock rate changes something", What::Effect("clock_rate")),
    goal("a restart close upon a cut", What::Pair("cut", "restart")),
    goal("a kill close upon a disk fault", What::Pair("disk", "kill")),
    goal("a pause close upon a cut", What::Pair("cut", "pause")),
];

/// What a campaign of drills of money has to have reached.
pub const NETTING_GOALS: &[Goal] = &[
    goal("a session is netted", What::Event("settled netted")),
    goal("a session is replayed, and all of it posted", What::Event("settled replayed")),
    goal("a movement is rejected late", What::Event("settled rejected")),
    goal("the opening of a session closes another", What::Event("session_superseded")),
    goal("orphans are swept", What::Event("orphans_swept")),
    goal("a settle is not answered", What::Event("settle_unanswered")),
    goal("a broken chain is found", What::Event("chain_broken")),
    goal("scopes are placed anew", What::Event("nodes_set")),
    goal("a store fault changes something", What::Effect("store")),
    goal("a crash of the store changes something", What::Effect("crash_store")),
    goal("the store loses what it had accepted", What::Trace("accepted_lost")),
    goal("a step of the store's clock changes something", What::Effect("store_clock_step")),
    goal("a journal is altered", What::Effect("tamper_journal")),
    goal("a pause changes something", What::Effect("pause")),
    goal("a kill close upon a store fault", What::Pair("store", "kill")),
    goal("a restart close upon a store fault", What::Pair("store", "restart")),
];

/// What a campaign with take-over has to have reached.
pub(super) const TAKEOVER_GOALS: &[Goal] = &[
    goal("scopes move to other nodes", What::Event("nodes_set")),
    goal("a node is cut off", What::Effect("isolate")),
    goal("an operator evicts a node", What::Effect("evict")),
    goal("a new owner closes the session of the former one", What::Event("session_superseded")),
    goal("orphans are swept", What::Event("orphans_swept")),
    goal("a pause changes something", What::Effect("pause")),
    goal("a graceful stop", What::Effect("stop")),
    goal("a store fault changes something", What::Effect("store")),
    goal("a step of the store's clock changes something", What::Effect("store_clock_step")),
    goal("the store loses what it had accepted", What::Trace("accepted_lost")),
];

/// What a campaign of everything at once has to have reached.
pub const ALL_GOALS: &[Goal] = &[
    goal("a session is netted", What::Event("settled netted")),
    goal("orphans are swept", What::Event("orphans_swept")),
    goal("a settle is not answered", What::Event("settle_unanswered")),
    goal("a successor promotes itself", What::Event("promoted")),
    goal("an issuer stands down", What::Event("demoted")),
    goal("a silent member is dropped", What::Event("down")),
    goal("a node refutes a record about itself", What::Event("refuted")),
    goal("a store fault changes something", What::Effect("store")),
    goal("a partition changes something", What::Effect("partition")),
    goal("a partition close upon a store fault", What::Pair("store", "partition")),
];

/// What a campaign of gossip drills has to have reached.
pub const GOSSIP_GOALS: &[Goal] = &[
    goal("a member becomes suspect", What::Event("suspect")),
    goal("a suspect is heard again", What::Event("recovered")),
    goal("a silent member is dropped", What::Event("down")),
    goal("a member leaves by its own word", What::Event("left")),
    goal("a silent member is buried", What::Event("converted")),
    goal("a tombstone is reaped", What::Event("reaped")),
    goal("a refused return is answered (rule: Refused return)", What::Event("return_answered")),
    goal("a node refutes a record about itself", What::Event("refuted")),
    goal("nodes agree while each hears of itself (rule: Echo exemption)", What::Trace("settled")),
    goal("a refutation keeps the counter cell (rule: New counter cell)", What::Trace("cell_kept")),
    goal("a refutation begins a new counter cell (rule: New counter cell)", What::Trace("cell_renewed")),
    goal("a watermark is forgotten with its member (rule: Tables forget)", What::Trace("watermark_freed")),
    goal("two nodes alone agree (rule: Any number of nodes)", What::Trace("settled_two")),
    goal("more than five nodes agree (rule: Any number of nodes)", What::Trace("settled_crowd")),
    goal("a full table refuses what comes (rule: Bounds before the merge)", What::Trace("admission_refused")),
    goal("two hosts share an id and say so (rule: Duplicate id)", What::Event("duplicate_node_id")),
    goal("a document outgrows the frame", What::Event("outgrown")),
    goal("a round is late by a suspicion timeout (rule: Hearsay hides nobody)", What::Event("round_late")),
    goal("a boot reuses an incarnation (rule: Boots a millisecond apart)", What::Event("incarnation_reused")),
    goal("a frame is rejected as a replay (rule: Unmoved watermark)", What::Event("rejected replay")),
    goal("a frame of one's own id is rejected", What::Event("rejected self_origin")),
    with_bytes(
        "another cluster's frame is charged (rule: Charged stranger)",
        What::Event("rejected cluster"),
    ),
    with_bytes("a forged frame is rejected", What::Event("rejected mac")),
    with_bytes("a broken envelope is rejected", What::Event("rejected malformed")),
    with_bytes("a length above the cap is rejected", What::Event("rejected oversize")),
    with_bytes("three refusals close a connection", What::Event("inbound_closed strikes")),
    with_bytes("an idle connection is closed (rule: Idle limit)", What::Event("inbound_closed idle")),
    with_bytes(
        "a stranger makes room (rule: Oldest stranger makes room)",
        What::Event("inbound_closed displaced"),
    ),
    with_bytes("a dial times out", What::Event("link_reset dial_timeout")),
    with_bytes(
        "a link to a silent peer is dialled anew (rule: Redial the silent)",
        What::Event("link_reset peer_silent"),
    ),
    goal("a kill", What::Effect("kill")),
    goal("a graceful stop", What::Effect("stop")),
    goal("a restart", What::Effect("restart")),
    goal("a pause", What::Effect("pause")),
    goal("a partition", What::Effect("partition")),
    goal("an isolation", What::Effect("isolate")),
    goal("a heal before the end", What::Effect("heal")),
    goal("a cut one way", What::Effect("cut")),
    goal("frames held", What::Effect("hold")),
    goal("a link made worse", What::Effect("link")),
    goal("a clock step", What::Effect("clock_step")),
    goal("a clock that runs wrong", What::Effect("clock_rate")),
    goal("a clock that stands", What::Effect("clock_freeze")),
    goal("old frames replayed", What::Effect("replay_frames")),
    goal("a latecomer", What::Effect("add_node")),
    goal("a host removed for good", What::Effect("remove_node")),
    with_bytes("a connection half open", What::Effect("half_open")),
    with_bytes("bits flipped on the way", What::Effect("corrupt_frames")),
    with_bytes("frames forged", What::Effect("forge_frames")),
    with_bytes("a flood of strangers", What::Effect("flood")),
    goal("a kill during a partition", What::Pair("partition", "kill")),
    goal("a kill during a pause", What::Pair("pause", "kill")),
    goal("a clock step during a restart", What::Pair("kill", "clock_step")),
    goal("a restart during a partition", What::Pair("partition", "restart")),
    goal("a pause during a partition", What::Pair("partition", "pause")),
    goal("a second partition over the first", What::Pair("partition", "partition")),
    goal("a replay upon a restart", What::Pair("restart", "replay_frames")),
    goal("a stop over held links", What::Pair("hold", "stop")),
];

#[cfg(test)]
mod tests {
    use super::*;

    fn reach(events: &[&'static str], effective: &[&'static str]) -> Reach {
        Reach {
            events: events.iter().copied().collect(),
            effective: effective.iter().copied().collect(),
            ..Reach::default()
        }
    }

    #[test]
    fn a_goal_speaks_of_something_that_can_be_reached() {
        for goal in GOSSIP_GOALS {
            let verb = |name: &str| verbs().iter().any(|verb| verb.name == name);
            let known = match goal.what {
                What::Event(name) => EVENTS.contains(&name),
                What::Trace(name) => TRACES.contains(&name),
                What::Effect(name) => verb(name),
                What::Pair(first, second) => verb(first) && verb(second),
            };
            assert!(known, "{}", goal.name);
        }
    }

    /// Rules that no goal is about, and what shows them instead.
    const ELSEWHERE: &[(&str, &str)] = &[
        ("Optional fields", "whoever holds the secret sends whole messages: the parser's tests show it"),
        (
            "Leave without a record",
            "only the oracle farewell_heard knows who heard a leave and held no record",
        ),
        (
            "What counts as heard",
            "a frame that does not count leaves no trace but silence: drill deaf-return",
        ),
        ("Two replays", "drill replay-does-not-blind"),
        ("Two notes and no seed", "drill two-notes-and-no-seed"),
        ("Clock back at a new address", "drill new-address"),
        ("Goodbye to a stranger", "drill goodbye-to-a-stranger"),
        ("Colliding refutations", "drill refutes-to-the-same-incarnation"),
        ("Half open one way", "drill half-open-one-way"),
        ("One-way cut over TCP", "drill one-way-cut"),
    ];

    #[test]
    fn every_rule_for_hard_cases_has_a_goal_or_is_shown_elsewhere() {
        let page = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../src/core/spec/gossip.md");
        let page = std::fs::read_to_string(page).expect("the page is there");
        let (_, rules) = page.split_once("\n## Rules for hard cases\n").expect("the page has the rules");
        let rules: Vec<_> = rules.lines().filter_map(|line| line.strip_prefix("### ")).collect();
        assert!(rules.len() >= 17, "{rules:?}");
        for rule in rules {
            let name = format!("(rule: {rule})");
            let has_goal = GOSSIP_GOALS.iter().any(|goal| goal.name.contains(&name));
            let elsewhere = ELSEWHERE.iter().any(|(other, _)| *other == rule);
            assert_ne!(has_goal, elsewhere, "{rule}");
        }
    }

    #[test]
    fn what_was_never_reached_is_missed_unless_no_venue_could() {
        let mut coverage = Coverage::new();
        let all = coverage.missed(GOSSIP_GOALS, Mix::ALL).len();
        assert_eq!(all, GOSSIP_GOALS.len());
        coverage.add(&reach(&["suspect"], &["kill"]));
        assert_eq!(coverage.missed(GOSSIP_GOALS, Mix::ALL).len(), all - 2);
        let fast = coverage.missed(GOSSIP_GOALS, Mix::only(Venue::Fast));
        assert!(fast.iter().all(|goal| goal.venues != WITH_BYTES) && !fast.is_empty());
    }

    #[test]
    fn shards_add_up_in_any_order() {
        let drills = [reach(&["up"], &[]), reach(&["up", "down"], &["kill"]), reach(&[], &["kill"])];
        let sum = |drills: &[Reach]| {
            let mut coverage = Coverage::new();
            drills.iter().for_each(|drill| coverage.add(drill));
            coverage
        };
        let whole = sum(&drills);
        let mut merged = sum(&drills[2..]);
        merged.merge(&sum(&drills[..2]));
        assert_eq!(merged, whole);
        assert_eq!((whole.events["up"], whole.effective["kill"], whole.events["reaped"]), (2, 2, 0));
    }
}
