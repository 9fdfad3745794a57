//! `[issuance]`: its content, and the rules that relate its keys.
//!
//! Absent: what ticks are in seconds; see `issuance::window`.

pub(super) mod keys;

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::problem::{Place, Problem};
use super::read::{Provenance, Reader, Slot};
use super::value::{self, Why};
use crate::id::NodeId;
use crate::issuance::decimal::Decimal;
use crate::issuance::window::{Calendar, Z};

/// Fewest electors for which asking a majority makes sense: of two, a majority is both.
const ELECTORS_MIN: usize = 3;
/// A fence may last at most this much of the silence, in tenths.
const FENCE_TENTHS_MAX: u64 = 8;
/// The share of the silence that a fence lasts by default, in percent.
const FENCE_PERCENT: u64 = 75;
/// How many times the wait for an answer fits into a fence.
const FENCE_PROBES_MIN: u64 = 2;

/// Longest span, in ticks, and most windows of one row: about a year. More is probably a typo, and this keeps sums of
/// spans far from overflow.
const SPAN_Z_MAX: u64 = 40_000_000;
/// Longest promise, in ticks: a day. An elector promises nothing for as long after its start.
const PROMISE_Z_MAX: u64 = 111_196;
/// Longest wait for an answer, in milliseconds: a day.
const PROBE_MS_MAX: u64 = 86_400_000;
/// Latest genesis: the last millisecond of the year 9999.
const GENESIS_MS_MAX: u64 = 253_402_300_799_999;

const FENCING_WORDS: [(&str, Fencing); 2] = [("none", Fencing::None), ("majority", Fencing::Majority)];

/// `[issuance]`, enabled and checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IssuanceConfig {
    /// The node that seals first, and the only one without failover; in `eligible` unless that is empty.
    pub issuer: NodeId,
    /// Ticks in a window, at least 1.
    pub width: u64,
    /// The amount of one window, above 0.
    pub rate: Decimal,
    /// Unix milliseconds of z 0.
    pub genesis_ms: u64,
    /// Most windows that one row covers, at least 1.
    pub max_elapsed_per_seal: u64,
    /// Most windows that one row covers when catching up; 0 turns it off. A window has `width` ticks.
    pub catchup_max_z: u64,
    /// Whether another node takes over from a silent issuer.
    pub failover: bool,
    /// Whether the settings leave `failover` and `fencing` to defaults that release 0.1.6 did not have. That release reads the
    /// same settings as failover without fencing, so peers that have not been upgraded yet may be running that.
    pub has_new_defaults: bool,
    /// Silence of the spine after which its holder may be replaced.
    pub silence_z: Z,
    /// Time after a start without elections.
    pub boot_grace_z: Z,
    /// Time between elections.
    pub check_z: Z,
    /// Time between pulls.
    pub pull_z: Z,
    /// How long a probe may take to be answered, in milliseconds.
    pub probe_timeout_ms: u64,
    /// The nodes that may become issuer; all when empty.
    pub eligible: BTreeSet<NodeId>,
    /// Whether an issuer needs the consent of a majority of `eligible`.
    pub fencing: Fencing,
    /// How long a promise binds an elector.
    pub fence_z: Z,
    /// How long rows are kept one by one.
    pub detail_z: Z,
}

impl IssuanceConfig {
    /// How windows are counted.
    pub const fn calendar(&self) -> Calendar {
        Calendar::new(self.genesis_ms, self.width)
    }

    /// Most windows that one row covers: catching up is a part of failover.
    pub const fn elapsed_max(&self) -> u64 {
        elapsed_max(self.failover, self.max_elapsed_per_seal, self.catchup_max_z)
    }
}

const fn elapsed_max(failover: bool, per_seal: u64, catchup: u64) -> u64 {
    if failover && catchup > per_seal { catchup } else { per_seal }
}

/// What prevents two nodes from issuing at once.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fencing {
    /// Nothing while the network is split; the spine merges afterwards.
    None,
    /// A lease that a majority of the electorate consents to.
    Majority,
}

/// Every key of the section, read but not yet related to the others.
pub(super) struct IssuanceDraft {
    enabled: Slot<bool>,
    issuer: Slot<NodeId>,
    width: Slot<u64>,
    rate: Slot<Decimal>,
    genesis_ms: Slot<u64>,
    max_elapsed_per_seal: Slot<u64>,
    catchup_max_z: Slot<u64>,
    failover: Slot<bool>,
    silence_z: Slot<u64>,
    boot_grace_z: Slot<u64>,
    check_z: Slot<u64>,
    pull_z: Slot<u64>,
    probe_timeout_ms: Slot<u64>,
    eligible: Slot<BTreeSet<NodeId>>,
    fencing: Slot<Fencing>,
    fence_z: Slot<u64>,
    detail_z: Slot<u64>,
}

const WIDTH: u64 = 1;
const RATE: Decimal = Decimal::from_units(999_999_999_999);
const MAX_ELAPSED_PER_SEAL: u64 = 8;
/// Part of the wire, too: it stands for a `silence_z` that a pull does not name.
pub(crate) const SILENCE_Z: u64 = 60;
const CHECK_Z: u64 = 16;
const PULL_Z: u64 = 20;
const PROBE_TIMEOUT_MS: u64 = 2000;

/// Three quarters of the silence, unless the probes need more and the silence has room for it.
fn default_fence_z(silence_z: u64, probe_timeout_ms: u64) -> u64 {
    let longest = (silence_z * FENCE_TENTHS_MAX / 10).clamp(1, PROMISE_Z_MAX);
    let usual = (silence_z * FENCE_PERCENT / 100).clamp(1, longest);
    (usual..longest).find(|fence_z| outlasts_probes(*fence_z, probe_timeout_ms)).unwrap_or(longest)
}

fn outlasts_probes(fence_z: u64, probe_timeout_ms: u64) -> bool {
    Z(fence_z).duration().as_millis() >= u128::from(probe_timeout_ms) * u128::from(FENCE_PROBES_MIN)
}

impl IssuanceDraft {
    pub(super) fn read(reader: &mut Reader<'_>) -> Self {
        const YEAR: &str = "more than a year is probably a typo";
        const DAY: &str = "more than a day is probably a typo";
        const WINDOW: Why = Why { least: "a window holds one tick or more", most: YEAR };
        const COVER: Why = Why { least: "a row covers its own window", most: YEAR };
        const TIME: Why = Why { least: "with no time in between, it would do nothing else", most: YEAR };
        const PROMISE: Why = Why { most: "an elector promises nothing for as long after its start", ..TIME };
        const ANSWER: Why = Why { least: "no answer travels faster", most: DAY };
        const GENESIS: Why = Why { least: "", most: "the year 10000 begins there" };
        let mut number = |key, why| reader.number(key, why);
        let width = number(&keys::WIDTH, WINDOW);
        let genesis_ms = number(&keys::GENESIS_MS, GENESIS);
        let max_elapsed_per_seal = number(&keys::MAX_ELAPSED_PER_SEAL, COVER);
        let catchup_max_z = number(&keys::CATCHUP_MAX_Z, COVER);
        let silence_z = number(&keys::SILENCE_Z, TIME);
        let boot_grace_z = number(&keys::BOOT_GRACE_Z, TIME);
        let check_z = number(&keys::CHECK_Z, TIME);
        let pull_z = number(&keys::PULL_Z, TIME);
        let probe_timeout_ms = number(&keys::PROBE_TIMEOUT_MS, ANSWER);
        let fence_z = number(&keys::FENCE_Z, PROMISE);
        let detail_z = number(&keys::DETAIL_Z, TIME);
        Self {
            enabled: reader.slot(&keys::ENABLED, value::boolean),
            issuer: reader.slot(&keys::ISSUER, |given| value::name(given, NodeId::new)),
            rate: reader.slot(&keys::RATE, value::amount),
            failover: reader.slot(&keys::FAILOVER, value::boolean),
            eligible: reader.slot(&keys::ELIGIBLE, value::node_ids),
            fencing: reader.slot(&keys::FENCING, |given| value::choice(given, &FENCING_WORDS)),
            width,
            genesis_ms,
            max_elapsed_per_seal,
            catchup_max_z,
            silence_z,
            boot_grace_z,
            check_z,
            pull_z,
            probe_timeout_ms,
            fence_z,
            detail_z,
        }
    }

    pub(super) fn check_relations(&self, node_id: &Slot<NodeId>, problems: &mut Vec<Problem>) {
        problems.extend(self.check_issuer());
        problems.extend(self.check_node_id(node_id));
        problems.extend(self.check_issuer_eligible());
        problems.extend(self.check_amount());
        problems.extend(self.check_silence());
        problems.extend(self.check_failover());
        problems.extend(self.check_electorate());
        problems.extend(self.check_fence());
        problems.extend(self.check_fence_and_probe());
    }

    /// Issuance begins with one node that everybody knows.
    fn check_issuer(&self) -> Option<Problem> {
        let Slot::Set(true, enabled_at) = &self.enabled else { return None };
        matches!(self.issuer, Slot::Unset).then(|| Problem {
            key: keys::ISSUER.path(),
            place: Place::Missing,
            message: format!("issuance.issuer is needed, because issuance.enabled is true ({enabled_at})"),
            help: Some(String::from("name the node that seals first, the same one on every node")),
        })
    }

    /// With a new random name at each boot, the field would keep a candidate that never returns.
    fn check_node_id(&self, node_id: &Slot<NodeId>) -> Option<Problem> {
        let Slot::Set(true, enabled_at) = &self.enabled else { return None };
        matches!(node_id, Slot::Unset).then(|| Problem {
            key: String::from("cluster.node_id"),
            place: Place::Missing,
            message: format!(
                "cluster.node_id is needed, because issuance.enabled is true ({enabled_at}): leases refer to nodes \
                 by name, and a random name is lost at the next boot"
            ),
            help: Some(String::from("give this node a permanent name of its own")),
        })
    }

    /// An issuer that may not be elected could never become issuer again once it was replaced.
    fn check_issuer_eligible(&self) -> Option<Problem> {
        let (Slot::Set(issuer, place), Slot::Set(eligible, eligible_at)) = (&self.issuer, &self.eligible)
        else {
            return None;
        };
        (!eligible.is_empty() && !eligible.contains(issuer)).then(|| Problem {
            key: keys::ISSUER.path(),
            place: place.clone(),
            message: format!(
                "issuance.issuer is \"{issuer}\", which is not in issuance.eligible ({eligible_at}): once replaced, \
                 it could never become issuer again"
            ),
            help: Some(format!("add \"{issuer}\" to eligible, or name one of those as issuer")),
        })
    }

    /// Every row that may be sealed has an amount.
    fn check_amount(&self) -> Option<Problem> {
        let (rate, rate_at) = self.rate.effective(RATE)?;
        let (elapsed, _) = self.max_elapsed_per_seal.effective(MAX_ELAPSED_PER_SEAL)?;
        let (catchup, _) = self.catchup_max_z.effective(0)?;
        let (failover, _) = self.failover.effective(self.fenced_at().is_some())?;
        let most = elapsed_max(failover, elapsed, catchup);
        let Err(overflow) = rate.checked_mul(most) else { return None };
        Some(Problem {
            key: keys::RATE.path(),
            place: rate_at.cloned().unwrap_or(Place::Missing),
            message: format!(
                "issuance.rate is {rate} ({}), and times the {most} windows that one row may cover {overflow}",
                Provenance(rate_at),
            ),
            help: Some(String::from("lower the rate, max_elapsed_per_seal or catchup_max_z")),
        })
    }

    /// Rows arrive in pulls and windows take their width: a silence must outlast both.
    fn check_silence(&self) -> Option<Problem> {
        let (silence, silence_at) = self.silence_z.effective(SILENCE_Z)?;
        let (check, check_at) = self.check_z.effective(CHECK_Z)?;
        let (pull, pull_at) = self.pull_z.effective(PULL_Z)?;
        let (width, width_at) = self.width.effective(WIDTH)?;
        let [wide_check, wide_pull, wide_width] = [check, pull, width].map(u128::from);
        let above = wide_pull + wide_check;
        let least = 2 * wide_width + 2 * wide_pull;
        let needed = least.max(above + 1);
        if u128::from(silence) >= needed {
            return None;
        }
        let help = if needed <= u128::from(SPAN_Z_MAX) {
            format!("raise silence_z to {needed} or more, or lower the others")
        } else {
            String::from("lower pull_z, check_z or width")
        };
        Some(Problem {
            key: keys::SILENCE_Z.path(),
            // Reported where the silence is set, or else where one of the others is: the defaults agree.
            place: [silence_at, pull_at, check_at, width_at]
                .into_iter()
                .flatten()
                .next()
                .cloned()
                .unwrap_or(Place::Missing),
            message: format!(
                "issuance.silence_z is {silence} ({}), but it must be more than pull_z + check_z = {pull} + \
                 {check} = {above} and at least 2 x width + 2 x pull_z = 2 x {width} + 2 x {pull} = {least} \
                 (pull_z: {}; check_z: {}; width: {}): otherwise a healthy issuer is replaced between two pulls",
                Provenance(silence_at),
                Provenance(pull_at),
                Provenance(check_at),
                Provenance(width_at),
            ),
            help: Some(help),
        })
    }

    /// The setting that turns fencing on, if any: `fencing` itself, or a long enough `eligible` where neither key is set.
    fn fenced_at(&self) -> Option<&Place> {
        match (&self.fencing, &self.failover, &self.eligible) {
            (Slot::Set(Fencing::Majority, place), _, _) => Some(place),
            (Slot::Unset, Slot::Unset, Slot::Set(eligible, place)) if eligible.len() >= ELECTORS_MIN => {
                Some(place)
            }
            _ => None,
        }
    }

    /// The value of `fence_z` and its place; `None` if a key that it follows from is unusable.
    fn fence(&self) -> Option<(u64, Option<&Place>)> {
        let (silence, _) = self.silence_z.effective(SILENCE_Z)?;
        let (probe, _) = self.probe_timeout_ms.effective(PROBE_TIMEOUT_MS)?;
        self.fence_z.effective(default_fence_z(silence, probe))
    }

    /// Adds to the advice about a fence why there is one, for a user who has not asked for it.
    fn fence_help(&self, advice: String) -> Option<String> {
        Some(match &self.fencing {
            Slot::Unset => format!(
                "{advice}; fencing is on because issuance.eligible lists {ELECTORS_MIN} or more nodes and issuance.failover \
                 is not set"
            ),
            Slot::Set(..) | Slot::Broken => advice,
        })
    }

    /// Without failover nobody succeeds the issuer, so a fence could only stop it.
    fn check_failover(&self) -> Option<Problem> {
        let place = self.fenced_at()?;
        let Slot::Set(false, failover_at) = &self.failover else { return None };
        Some(Problem {
            key: keys::FENCING.path(),
            place: place.clone(),
            message: format!(
                "issuance.fencing is \"majority\", but issuance.failover is false ({failover_at}): with a single \
                 possible issuer there is nobody to fence off"
            ),
            help: Some(String::from("set failover to true, or fencing to \"none\"")),
        })
    }

    /// The electorate is fixed and large enough that a majority is not everybody.
    fn check_electorate(&self) -> Option<Problem> {
        let place = self.fenced_at()?;
        let (many, given) = match &self.eligible {
            Slot::Set(eligible, at) => (eligible.len(), at.to_string()),
            Slot::Unset => (0, Provenance(None).to_string()),
            Slot::Broken => return None,
        };
        (many < ELECTORS_MIN).then(|| Problem {
            key: keys::ELIGIBLE.path(),
            place: place.clone(),
            message: format!(
                "issuance.eligible names {many} nodes ({given}), but fencing \"majority\" needs {ELECTORS_MIN} or \
                 more: with fewer, no majority is left when one fails"
            ),
            help: Some(String::from("name the electorate in eligible, the same on every node, preferably an odd number")),
        })
    }

    /// Promises to an issuer that is gone must have expired when its successor asks.
    fn check_fence(&self) -> Option<Problem> {
        self.fenced_at()?;
        let Slot::Set(fence, fence_at) = &self.fence_z else { return None };
        let (silence, silence_at) = self.silence_z.effective(SILENCE_Z)?;

        let most = silence * FENCE_TENTHS_MAX / 10;
        (*fence > most).then(|| Problem {
            key: keys::FENCE_Z.path(),
            place: fence_at.clone(),
            message: format!(
                "issuance.fence_z is {fence} ({fence_at}), but at most 0.8 x silence_z = 0.8 x {silence} ({}) = {most} is \
                 allowed: promises to an issuer that is gone must expire before its successor asks",
                Provenance(silence_at),
            ),
            help: self.fence_help(format!("lower fence_z to {most} or less, or raise silence_z")),
        })
    }

    /// Promises must last until the election round that follows them is over, with as much time to spare.
    fn check_fence_and_probe(&self) -> Option<Problem> {
        let fenced_at = self.fenced_at()?;
        let (fence, fence_at) = self.fence()?;
        let (probe, probe_at) = self.probe_timeout_ms.effective(PROBE_TIMEOUT_MS)?;
        if outlasts_probes(fence, probe) {
            return None;
        }

        let holds = Z(fence).duration().as_millis();
        let needed = probe * FENCE_PROBES_MIN;
        let too_short = if fence_at.is_some() { "fence_z" } else { "silence_z, from which fence_z follows" };
        Some(Problem {
            key: keys::FENCE_Z.path(),
            place: fence_at.or(probe_at).unwrap_or(fenced_at).clone(),
            message: format!(
                "issuance.fence_z is {fence} ({}), which is {holds} ms, but it must last {FENCE_PROBES_MIN} x \
                 probe_timeout_ms = {FENCE_PROBES_MIN} x {probe} ({}) = {needed} ms or more: if promises expire \
                 while the silent issuer is still being asked, no node can succeed it",
                Provenance(fence_at),
                Provenance(probe_at),
            ),
            help: self.fence_help(format!("raise {too_short}, or lower probe_timeout_ms")),
        })
    }

    /// The section, unless it is off.
    pub(super) fn finish(self) -> Option<IssuanceConfig> {
        let is_fenced = self.fenced_at().is_some();
        let asks_for_fencing = matches!(self.fencing, Slot::Set(Fencing::Majority, _));
        let has_new_defaults = matches!(self.failover, Slot::Unset) && !asks_for_fencing;
        let (fence_z, _) = self.fence()?;

        let (true, Some(issuer)) = (self.enabled.or(false), self.issuer.some()) else { return None };
        Some(IssuanceConfig {
            issuer,
            width: self.width.or(WIDTH),
            rate: self.rate.or(RATE),
            genesis_ms: self.genesis_ms.or(0),
            max_elapsed_per_seal: self.max_elapsed_per_seal.or(MAX_ELAPSED_PER_SEAL),
            catchup_max_z: self.catchup_max_z.or(0),
            // Failover without a fence allows two issuers, so a user has to ask for it.
            failover: self.failover.or(is_fenced),
            has_new_defaults,
            silence_z: Z(self.silence_z.or(SILENCE_Z)),
            boot_grace_z: Z(self.boot_grace_z.or(40)),
            check_z: Z(self.check_z.or(CHECK_Z)),
            pull_z: Z(self.pull_z.or(PULL_Z)),
            probe_timeout_ms: self.probe_timeout_ms.or(PROBE_TIMEOUT_MS),
            eligible: self.eligible.or(BTreeSet::new()),
            fencing: if is_fenced { Fencing::Majority } else { Fencing::None },
            fence_z: Z(fence_z),
            detail_z: Z(self.detail_z.or(5000)),
        })
    }
}
