//! `[netting]`, `[netting.sweep]`, `[netting.credit]` and `[netting.archive]`: their content, and the rules that relate their keys.

pub(super) mod keys;

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::net::SocketAddr;

use super::problem::{Place, Problem};
use super::read::{Provenance, Reader, Slot};
use super::value::{self, Why};
use crate::id::NodeId;
use crate::netting::names::{Account, Currency};
use crate::placement::Placement;
use crate::time::Duration;

const EPOCH_MAX_AGE_MS_MIN: u64 = 1_000;
/// A day.
const SPAN_MS_MAX: u64 = 86_400_000;
/// Most movements that a batch may be configured to hold.
pub const BATCH_MAX_MAX: u64 = 1_024;
const CHUNK_WIDTH_MAX: u64 = 256;
const LIMIT_MAX: u64 = 100_000;
/// The sweep's bound is at least this many times the age of a session.
const EPOCHS_MIN: u64 = 2;

const EPOCH_MAX_AGE_MS: u64 = 60_000;

/// `[netting]`, enabled and checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NettingConfig {
    /// All nodes that net, with the address of the admin server of those that do not tell it themselves.
    pub nodes: BTreeMap<NodeId, Option<SocketAddr>>,
    /// Which of them writes a scope.
    pub placement: Placement,
    /// How long a session takes movements, in milliseconds.
    pub epoch_max_age_ms: u64,
    /// Most movements of a transaction, from 1 to 1024.
    pub batch_max: u16,
    /// Most positions of a chunk, from 1 to 256.
    pub chunk_width: u16,
    /// How long a node may be silent or unreachable before its scopes move. None keeps the node list fixed.
    pub takeover_after_ms: Option<u64>,
    /// How long a shutdown may settle sessions.
    pub shutdown_settle_max_ms: u64,
    /// Who settles sessions that were left behind.
    pub sweep: SweepConfig,
    /// Who gets what is issued.
    pub credit: Option<CreditConfig>,
    /// When something leaves the ledger.
    pub archive: Option<ArchiveConfig>,
}

impl NettingConfig {
    /// The default of `shutdown_settle_max_ms`.
    pub const SHUTDOWN_SETTLE_MAX_MS: u64 = 40_000;

    /// How long a session takes movements.
    pub const fn epoch_max_age(&self) -> Duration {
        Duration::from_millis(self.epoch_max_age_ms)
    }

    /// The age in milliseconds above which a session is reported as an orphan.
    pub(crate) fn orphan_age_ms(&self) -> u64 {
        self.sweep.settle_older_than_ms.unwrap_or(self.epoch_max_age_ms * EPOCHS_MIN)
    }
}

/// `[netting.sweep]`, checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SweepConfig {
    /// The age above which a session is settled, in milliseconds of the store's clock; none only reports orphans.
    pub settle_older_than_ms: Option<u64>,
    /// Most sessions of one sweep, at least 1.
    pub limit: u32,
    /// Time between sweeps, in milliseconds.
    pub every_ms: u64,
}

/// `[netting.credit]`, checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CreditConfig {
    /// Who gets what is issued.
    pub account: Account,
    /// In what.
    pub currency: Currency,
    /// Decimal places of a minor unit, at most 12.
    pub places: u8,
}

/// `[netting.archive]`, checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ArchiveConfig {
    /// How old it is then, in days; at least 1.
    pub after_days: u32,
    /// Where it is written before.
    pub folder: Option<String>,
}

/// Every key of the sections, read but not yet related to the others.
pub(super) struct NettingDraft {
    enabled: Slot<bool>,
    nodes: Slot<BTreeMap<NodeId, Option<SocketAddr>>>,
    epoch_max_age_ms: Slot<u64>,
    batch_max: Slot<u64>,
    chunk_width: Slot<u64>,
    takeover_after_ms: Slot<u64>,
    shutdown_settle_max_ms: Slot<u64>,
    settle_older_than_ms: Slot<u64>,
    limit: Slot<u64>,
    every_ms: Slot<u64>,
    account: Slot<Account>,
    currency: Slot<Currency>,
    places: Slot<u64>,
    after_days: Slot<u64>,
    folder: Slot<String>,
}

impl NettingDraft {
    pub(super) fn read(reader: &mut Reader<'_>) -> Self {
        const DAY: &str = "more than a day is probably a typo";
        const EPOCH: Why =
            Why { least: "shorter sessions would do little besides opening and settling", most: DAY };
        const BATCH: Why =
            Why { least: "a batch has at least one movement", most: "a transaction must end soon" };
        const CHUNK: Why =
            Why { least: "a chunk has at least one position", most: "a transaction must end soon" };
        const TAKEOVER: Why = Why {
            least: "a brief outage of the database would look like a dead node",
            most: "more than ten minutes is probably a typo",
        };
        const SETTLE: Why =
            Why { least: "every shutdown would leave orphans", most: "more than an hour is probably a typo" };
        const BOUND: Why = Why { least: "", most: DAY };
        const LIMIT: Why =
            Why { least: "a sweep looks at one session or more", most: "a sweep must end soon" };
        const EVERY: Why = Why { least: "it would do nothing else", most: DAY };
        const DAYS: Why =
            Why { least: "callers repeat calls for a while", most: "more than a century is probably a typo" };
        const PLACES: Why = Why { least: "", most: "amounts are exact to 12 places" };
        Self {
            enabled: reader.slot(&keys::ENABLED, value::boolean),
            nodes: reader.slot(&keys::NODES, value::node_addrs),
            epoch_max_age_ms: reader.number(&keys::EPOCH_MAX_AGE_MS, EPOCH),
            batch_max: reader.number(&keys::BATCH_MAX, BATCH),
            chunk_width: reader.number(&keys::CHUNK_WIDTH, CHUNK),
            takeover_after_ms: reader.number(&keys::TAKEOVER_AFTER_MS, TAKEOVER),
            shutdown_settle_max_ms: reader.number(&keys::SHUTDOWN_SETTLE_MAX_MS, SETTLE),
            settle_older_than_ms: reader.number(&keys::SETTLE_OLDER_THAN_MS, BOUND),
            limit: reader.number(&keys::LIMIT, LIMIT),
            every_ms: reader.number(&keys::EVERY_MS, EVERY),
            account: reader.slot(&keys::ACCOUNT, value::account),
            currency: reader.slot(&keys::CURRENCY, value::currency),
            places: reader.number(&keys::PLACES, PLACES),
            after_days: reader.number(&keys::AFTER_DAYS, DAYS),
            folder: reader.slot(&keys::FOLDER, value::file_path),
        }
    }

    pub(super) fn check_relations(&self, node_id: &Slot<NodeId>, problems: &mut Vec<Problem>) {
        problems.extend(self.check_credit());
        problems.extend(self.check_archive());
        problems.extend(self.check_node_id(node_id));
        problems.extend(self.check_bound());
        problems.extend(self.check_nodes());
    }

    /// A folder alone would stay empty, and nobody would notice.
    fn check_archive(&self) -> Option<Problem> {
        let (Slot::Set(_, place), Slot::Unset) = (&self.folder, &self.after_days) else { return None };
        Some(Problem {
            key: keys::AFTER_DAYS.path(),
            place: Place::Missing,
            message: format!(
                "netting.archive.after_days is needed, because netting.archive.folder is set ({place}): without it, \
                 nothing is ever archived"
            ),
            help: Some(String::from(
                "say after how many days, such as 90; keys can be used again from then on",
            )),
        })
    }

    /// An amount has a currency.
    fn check_credit(&self) -> Option<Problem> {
        let (Slot::Set(account, place), Slot::Unset) = (&self.account, &self.currency) else { return None };
        Some(Problem {
            key: keys::CURRENCY.path(),
            place: Place::Missing,
            message: format!(
                "netting.credit.currency is needed, because netting.credit.account is \"{account}\" ({place})"
            ),
            help: Some(String::from("name the currency of what is issued, such as \"ZEQ\"")),
        })
    }

    /// A node that is not in the list would own nothing, and callers that were sent to it would not know why.
    fn check_node_id(&self, node_id: &Slot<NodeId>) -> Option<Problem> {
        let Slot::Set(true, enabled_at) = &self.enabled else { return None };
        match (node_id, &self.nodes) {
            (Slot::Unset, _) => Some(Problem {
                key: String::from("cluster.node_id"),
                place: Place::Missing,
                message: format!(
                    "cluster.node_id is needed, because netting.enabled is true ({enabled_at}): scopes are placed on \
                     nodes by name"
                ),
                help: Some(String::from("give this node the name that it has in netting.nodes")),
            }),
            (Slot::Set(me, place), Slot::Set(nodes, nodes_at))
                if !nodes.is_empty() && !nodes.contains_key(me) =>
            {
                let known: Vec<&str> = nodes.keys().map(NodeId::as_str).collect();
                Some(Problem {
                    key: String::from("cluster.node_id"),
                    place: place.clone(),
                    message: format!(
                        "cluster.node_id is \"{me}\", which is not among the {} of netting.nodes ({nodes_at}): it \
                         would write no scope",
                        nodes.len()
                    ),
                    help: Some(format!("add it to nodes, or name one of them: {}", known.join(", "))),
                })
            }
            _ => None,
        }
    }

    /// Below twice the age of a session, a sweep could settle one that a living node still fills.
    fn check_bound(&self) -> Option<Problem> {
        let Slot::Set(bound, bound_at) = &self.settle_older_than_ms else { return None };
        let (epoch, epoch_at) = self.epoch_max_age_ms.effective(EPOCH_MAX_AGE_MS)?;
        let least = epoch.saturating_mul(EPOCHS_MIN);
        (*bound < least).then(|| Problem {
            key: keys::SETTLE_OLDER_THAN_MS.path(),
            place: bound_at.clone(),
            message: format!(
                "netting.sweep.settle_older_than_ms is {bound} ({bound_at}), but at least {EPOCHS_MIN} x \
                 netting.epoch_max_age_ms = {EPOCHS_MIN} x {epoch} ({}) = {least} is needed: below that, a sweep \
                 could settle a session that a live node is still filling",
                Provenance(epoch_at),
            ),
            help: Some(if least <= SPAN_MS_MAX {
                format!("raise settle_older_than_ms to {least} or more, or lower epoch_max_age_ms to {} or less", bound / EPOCHS_MIN)
            } else {
                String::from("lower epoch_max_age_ms")
            }),
        })
    }

    /// Every scope needs a writer.
    fn check_nodes(&self) -> Option<Problem> {
        let Slot::Set(true, enabled_at) = &self.enabled else { return None };
        let place = match &self.nodes {
            Slot::Unset => Place::Missing,
            Slot::Set(nodes, place) if nodes.is_empty() => place.clone(),
            Slot::Set(..) | Slot::Broken => return None,
        };
        Some(Problem {
            key: keys::NODES.path(),
            place,
            message: format!(
                "netting.nodes names no node, but netting.enabled is true ({enabled_at}): every scope needs a writer"
            ),
            help: Some(String::from("name every node, such as [\"a\", \"b\"], the same list everywhere")),
        })
    }

    /// The sections, unless netting is off.
    pub(super) fn finish(self) -> Option<NettingConfig> {
        let (true, Some(nodes)) = (self.enabled.or(false), self.nodes.some()) else { return None };
        // The list was checked as it was read: it is not empty, and each name stands once and without a line break.
        let placement = Placement::new(nodes.keys().cloned()).ok()?;
        let small = |number: u64| u16::try_from(number).unwrap_or(u16::MAX);
        Some(NettingConfig {
            placement,
            nodes,
            epoch_max_age_ms: self.epoch_max_age_ms.or(EPOCH_MAX_AGE_MS),
            batch_max: small(self.batch_max.or(512)),
            chunk_width: small(self.chunk_width.or(16)),
            takeover_after_ms: self.takeover_after_ms.some(),
            shutdown_settle_max_ms: self.shutdown_settle_max_ms.or(NettingConfig::SHUTDOWN_SETTLE_MAX_MS),
            sweep: SweepConfig {
                settle_older_than_ms: self.settle_older_than_ms.some(),
                limit: u32::try_from(self.limit.or(100)).unwrap_or(u32::MAX),
                every_ms: self.every_ms.or(60_000),
            },
            credit: self.account.some().zip(self.currency.some()).map(|(account, currency)| CreditConfig {
                account,
                currency,
                places: u8::try_from(self.places.or(2)).unwrap_or(u8::MAX),
            }),
            archive: self.after_days.some().map(|days| ArchiveConfig {
                after_days: u32::try_from(days).unwrap_or(u32::MAX),
                folder: self.folder.some(),
            }),
        })
    }
}
