//! The facts of an expectation.

use std::fmt;

use firedrill::scenario::{Belief, CLAIM, Sort};
use firedrill_core::node::Node;

use super::kinds::ON;
pub use super::kinds::VIEW;
use super::{Key, Kind, key, kinds, need};
use crate::scenario::terms::{AuditFigure, PhaseName};

/// Which fact.
#[derive(Debug, Clone, Copy)]
#[expect(missing_docs, reason = "each is described in FACTS, one by one")]
pub enum FactName {
    /// What a node holds for true, of this sort; none where it takes no part. Such a fact is a row and nothing more.
    Belief(Sort, fn(&Node) -> Option<Belief>),
    View,
    Counter,
    Event,
    Metric,
    Lease,
    SealedBy,
    Decision,
    Audit,
    Balance,
    Session,
}

/// A fact, as users know it.
#[derive(Clone, Copy)]
pub struct Fact {
    /// Which.
    pub fact: FactName,
    /// Its word.
    pub name: &'static str,
    /// What its value looks like.
    pub kind: Kind,
    /// A line to copy.
    pub example: &'static str,
    /// What it says.
    pub doc: &'static str,
}

impl Fact {
    /// What a node holds for true of it; none where it takes no part, and for facts of another kind.
    pub fn believed(&self, node: &Node) -> Option<Belief> {
        if let FactName::Belief(_, read) = self.fact { read(node) } else { None }
    }
}

impl fmt::Debug for Fact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

impl PartialEq for Fact {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Eq for Fact {}

const EQUALS: Key = key(
    "equals",
    kinds::NUMBER_OR_TRUTH,
    "The exact value; \"truth\" is the total that the workload has added so far.",
);
const EQUALS_NUMBER: Key = key("equals", Kind::count(0, i64::MAX.unsigned_abs()), "The exact value.");
const AT_LEAST: Key = key("at_least", Kind::count(0, i64::MAX.unsigned_abs()), "The minimum value.");
const AT_MOST: Key = key("at_most", Kind::count(0, i64::MAX.unsigned_abs()), "The maximum value.");

/// The keys of `counter`.
pub const COUNTER: &[Key] =
    &[need("name", kinds::COUNTER_NAME, "The name of the counter."), EQUALS, AT_LEAST, AT_MOST, ON];
/// The labels by which a metric has several series.
pub const METRIC_LABELS: [&str; 5] = ["reason", "table", "decision", "verdict", "key"];
/// The keys of `metric`.
pub const METRIC: &[Key] = &[
    need("name", Kind::TEXT, "The Prometheus name of the metric."),
    key(METRIC_LABELS[0], Kind::TEXT, "Selects a series by its `reason` label."),
    key(METRIC_LABELS[1], Kind::TEXT, "Selects a series by its `table` label."),
    key(METRIC_LABELS[2], Kind::TEXT, "Selects a series by its `decision` label."),
    key(METRIC_LABELS[3], Kind::TEXT, "Selects a series by its `verdict` label."),
    key(
        METRIC_LABELS[4],
        Kind::TEXT,
        "Selects a series by its `key` label, which names a configuration key.",
    ),
    EQUALS_NUMBER,
    AT_LEAST,
    AT_MOST,
    ON,
];

/// The keys of `lease`.
pub const LEASE: &[Key] = &[
    key("holder", Kind::HOST, "The holder [default: any]."),
    key("epoch", EPOCH, "The epoch [default: any]."),
    ON,
];
/// The keys of `decision`.
pub const DECISION: &[Key] = &[need("is", kinds::DECISION_NAME, "The expected decision."), ON];
/// The keys of `audit`.
pub const AUDIT: &[Key] = &[
    need("figure", Kind::choice(AUDIT_WORDS), "The audit figure to compare."),
    key("equals", kinds::NUMBER_OR_AMOUNT, "The exact value."),
    key("at_least", kinds::NUMBER_OR_AMOUNT, "The minimum value."),
    key("at_most", kinds::NUMBER_OR_AMOUNT, "The maximum value."),
    ON,
];

/// The keys of `balance`.
pub const BALANCE: &[Key] = &[
    need("account", Kind::TEXT, "The account, such as \"wallet:0\" of the workload `transfer`."),
    key("currency", Kind::TEXT, "The currency [default: EUR, which the workload uses]."),
    key("reserved", Kind::BOOL, "Compares the reserved amount instead of the balance."),
    key("equals", kinds::MINOR, "The exact value, in minor units."),
    key("at_least", kinds::MINOR, "The minimum value."),
    key("at_most", kinds::MINOR, "The maximum value."),
];
/// The keys of `session`.
pub const SESSION: &[Key] = &[
    need(
        "phase",
        Kind::choice(PHASE_WORDS),
        "The phase of the sessions; unsettled means every phase except settled.",
    ),
    key("scope", Kind::TEXT, "Counts only sessions of this scope [default: all scopes]."),
    key("writer", Kind::HOST, "Counts only sessions opened by this host [default: all hosts]."),
    EQUALS_NUMBER,
    AT_LEAST,
    AT_MOST,
];

/// Phases of sessions, in the order of `PHASES`.
const PHASE_WORDS: &[&str] = &["open", "netting", "replaying", "settled", "unsettled"];
/// The phases that `PHASE_WORDS` name.
pub(in crate::scenario) const PHASES: [PhaseName; 5] =
    [PhaseName::Open, PhaseName::Netting, PhaseName::Replaying, PhaseName::Settled, PhaseName::Unsettled];

/// The word for a phase.
pub fn phase_name(phase: PhaseName) -> &'static str {
    let mut known = PHASES.into_iter().zip(PHASE_WORDS);
    known.find(|(known, _)| *known == phase).map_or("", |(_, word)| word)
}

/// What an epoch is.
const EPOCH: Kind = Kind::count(0, i64::MAX.unsigned_abs());

/// Roles in the issuance.
const ROLES: &[&str] = &["issuer", "replica"];

/// Figures of the audit, in the order of `AUDIT_FIGURES`.
const AUDIT_WORDS: &[&str] = &[
    "rows",
    "distinct_keys",
    "duplicates",
    "superseded",
    "rows_below_tip",
    "elapsed_sum",
    "amount_sum",
    "span",
    "forfeited",
    "overlap",
    "under_issued",
    "supply",
];
/// The figures that `AUDIT_WORDS` name.
pub(in crate::scenario) const AUDIT_FIGURES: [AuditFigure; 12] = [
    AuditFigure::Rows,
    AuditFigure::DistinctKeys,
    AuditFigure::Duplicates,
    AuditFigure::Superseded,
    AuditFigure::RowsBelowTip,
    AuditFigure::ElapsedSum,
    AuditFigure::AmountSum,
    AuditFigure::Span,
    AuditFigure::Forfeited,
    AuditFigure::Overlap,
    AuditFigure::UnderIssued,
    AuditFigure::Supply,
];

/// The word for a figure of the audit.
pub fn figure_name(figure: AuditFigure) -> &'static str {
    let mut known = AUDIT_FIGURES.into_iter().zip(AUDIT_WORDS);
    known.find(|(known, _)| *known == figure).map_or("", |(_, word)| word)
}

/// The only belief that a node without issuance has too.
pub(crate) const READY: &str = "ready";

/// Every fact.
pub const FACTS: &[Fact] = &[
    Fact {
        fact: FactName::View,
        name: "view",
        kind: kinds::MEMBERS,
        example: "view = [\"a\", \"b\"]",
        doc: "The views of all running hosts (or of those in `on`) are exactly these members.",
    },
    Fact {
        fact: FactName::Counter,
        name: "counter",
        kind: Kind::table(COUNTER),
        example: "counter = { name = \"sightings\", equals = \"truth\" }",
        doc: "A counter's value on all running hosts (or on those in `on`).",
    },
    Fact {
        fact: FactName::Event,
        name: "event",
        kind: Kind::EVENT,
        example: "event = { down = \"b\", on = \"a\" }",
        doc: "An event occurred.",
    },
    Fact {
        fact: FactName::Metric,
        name: "metric",
        kind: Kind::table(METRIC),
        example: "metric = { name = \"firedrill_cluster_frames_rejected_total\", reason = \"mac\", \
                  at_least = 1 }",
        doc: "A metric's value on all running hosts (or on those in `on`), as /metrics shows it.",
    },
    Fact {
        fact: FactName::Lease,
        name: "lease",
        kind: Kind::table(LEASE),
        example: "lease = { holder = \"b\", epoch = 1 }",
        doc: "The lease holder, the lease's epoch, or both, according to the rows known to each running host \
              (or to those in `on`).",
    },
    Fact {
        fact: FactName::Belief(Sort::Word(ROLES), |node| {
            let role = node.issuance()?.role_at_last();
            Some(Belief::Text(ROLES[usize::from(!role.is_issuer())].to_owned()))
        }),
        name: "role",
        kind: Kind::table(CLAIM),
        example: "role = { on = \"a\", is = \"replica\" }",
        doc: "The issuance role of all running hosts (or of those in `on`): issuer or replica.",
    },
    Fact {
        fact: FactName::Belief(Sort::Number, |node| Some(Belief::Number(node.issuance()?.missing_rows()))),
        name: "missing_rows",
        kind: Kind::table(CLAIM),
        example: "missing_rows = { on = \"c\", is = 0 }",
        doc: "The number of rows that each running host (or each in `on`) knows it is missing.",
    },
    Fact {
        fact: FactName::Belief(Sort::Truth, |node| {
            let issues =
                node.issuance().is_none_or(|issuance| issuance.stands_by() && issuance.missing_rows() == 0);
            Some(Belief::Truth(node.has_caught_up() && issues))
        }),
        name: READY,
        kind: Kind::table(CLAIM),
        example: "ready = { on = \"c\", is = true }",
        doc: "Whether all running hosts (or those in `on`) are ready, as /health/ready reports it. A rolling \
              deploy may then stop the next node.",
    },
    Fact {
        fact: FactName::SealedBy,
        name: "sealed_by",
        kind: Kind::HOST_OR_ANY,
        example: "sealed_by = \"a\"",
        doc: "This host sealed a row, which is now durable on its disk. Short for event = { sealed = \"a\" \
              }.",
    },
    Fact {
        fact: FactName::Decision,
        name: "decision",
        kind: Kind::table(DECISION),
        example: "decision = { on = \"c\", is = \"successor_is_b\" }",
        doc: "The decision of the last election on all running hosts (or on those in `on`): disabled, \
              is_holder, boot_grace, spine_empty_bootstrap_only, field_of_one, tip_advancing, \
              holder_reachable, spine_behind, no_fit_candidate, successor_is (or successor_is_HOST for a \
              specific host), no_majority or promote.",
    },
    Fact {
        fact: FactName::Audit,
        name: "audit",
        kind: Kind::table(AUDIT),
        example: "audit = { figure = \"under_issued\", at_most = 54 }",
        doc: "A figure of the audit over the durable rows of all running hosts (or of those in `on`). All figures \
              count rows or windows, except amount_sum and supply, which are amounts.",
    },
    Fact {
        fact: FactName::Balance,
        name: "balance",
        kind: Kind::table(BALANCE),
        example: "balance = { account = \"wallet:0\", reserved = true, equals = 0 }",
        doc: "The balance of an account in the netting store, in minor units, or its reserved amount.",
    },
    Fact {
        fact: FactName::Session,
        name: "session",
        kind: Kind::table(SESSION),
        example: "session = { phase = \"unsettled\", writer = \"c\", equals = 0 }",
        doc: "The number of sessions in the netting store.",
    },
];
