//! The result of a run: verdicts, a timeline, numbers, a digest.
//!
//! Plain data, serialisable; the command turns it into text or JSON.

use std::collections::BTreeMap;

use firedrill::drill::{Change, Firing};
use firedrill::file::Span;
pub use firedrill::outcome::{
    Applied, Entry, EntryKind, ExpectationResult, Failure, Happening, Numbers, Verdict, Violation, effort,
};
use firedrill::scenario::StepIx;
use firedrill_core::issuance::audit::Audit;
use serde::Serialize;

use crate::digest::Mark;
use crate::truth::reach::Reach;

/// The whole result of one run.
#[derive(Debug, Clone, Serialize)]
pub struct Outcome {
    /// The scenario's name.
    pub scenario: String,
    /// The path it was read from.
    pub path: String,
    /// The seed that was used.
    pub seed: u64,
    /// `event` or `turmoil`.
    pub engine: &'static str,
    /// `fast` or `full` on the event engine, else `None`.
    pub wire: Option<&'static str>,
    /// The tick length on turmoil, in milliseconds: part of what a replay needs.
    pub tick_ms: Option<u64>,
    /// Pass, or how it failed.
    pub verdict: Verdict,
    /// Each expectation and its verdict, in the order of the file.
    pub expectations: Vec<ExpectationResult>,
    /// What broke an oracle; the run ends at the first safety violation.
    pub violation: Option<Violation>,
    /// Steps that never fired, in the file's words.
    pub unfired_steps: Vec<String>,
    /// Where they stand, in the same order.
    #[serde(skip)]
    pub unfired_spans: Vec<Span>,
    /// Faults that changed nothing, in the file's words, with their moment.
    pub ineffective_faults: Vec<String>,
    /// Every step that fired, in that order.
    #[serde(skip)]
    pub firings: Vec<Firing>,
    /// What [another future](crate::drill::RunOptions::branch) did to the steps.
    #[serde(skip)]
    pub changes: Vec<(StepIx, Change)>,
    /// What the run reached; for the coverage of many.
    #[serde(skip)]
    pub reach: Reach,
    /// What happened, in order.
    pub timeline: Vec<Entry>,
    /// What the issuance came to; `None` where nobody issues, and where no timeline was kept.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub issuance: Option<IssuanceReport>,
    /// What the netting came to; `None` where nobody nets.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub netting: Option<NettingReport>,
    /// The numbers.
    pub numbers: Numbers,
    /// 32 hex digits over every event of the run.
    pub digest: String,
    /// The faults as they were applied, hosts in place of symbols; kept only when asked for.
    #[serde(skip)]
    pub schedule: Vec<Applied>,
    /// A mark of each event, 8 bytes each; kept only when asked for.
    #[serde(skip)]
    pub trail: Vec<Mark>,
    /// What the event was that was asked about; `None` when none was, or the run was over before it.
    #[serde(skip)]
    pub happening: Option<Happening>,
}

impl Outcome {
    /// Why the run failed, or `None` when it passed.
    pub fn failure(&self) -> Option<Failure> {
        match (self.verdict, &self.violation) {
            (Verdict::Pass, _) => None,
            (Verdict::Safety | Verdict::Liveness, Some(violation)) => {
                Some(Failure::Invariant(violation.oracle.to_owned()))
            }
            (Verdict::Safety | Verdict::Liveness | Verdict::Expectation, _) => {
                let missed = self.expectations.iter().any(|expectation| !expectation.held);
                Some(if missed { Failure::Expectation } else { Failure::StepNeverFired })
            }
        }
    }
}

/// What a run reports about its issuance. Windows are counted from the genesis.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct IssuanceReport {
    /// Who holds the lease in the end; nobody before the first row.
    pub holder: Option<String>,
    /// At which epoch.
    pub epoch: Option<u64>,
    /// Every promotion, in the order it happened.
    pub takeovers: Vec<Takeover>,
    /// The rows of each node that runs in the end.
    pub nodes: BTreeMap<String, NodeRows>,
    /// How far the rows of these nodes agree; `None` when one of them has none.
    pub prefix: Option<Prefix>,
    /// The audit of the node with the most rows.
    pub audit: Option<Audit>,
    /// There: the windows that the rows of each issuer cover, by node id.
    pub elapsed_by: BTreeMap<String, u64>,
}

/// What the store of the netting has in the end.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct NettingReport {
    /// Movements that sessions accepted.
    pub accepted: u64,
    /// Movements that were refused when they were recorded.
    pub refused: u64,
    /// Of the accepted, those that turned out to be beyond what their wallets had left.
    pub rejected: u64,
    /// Beside these: accepted ones that crashes of an unsynced store took back.
    pub lost: u64,
    /// Sessions.
    pub sessions: u64,
    /// Of these, settled by the sums of their movements.
    pub netted: u64,
    /// Of these, settled movement by movement.
    pub replayed: u64,
    /// What the ledger took for settled sessions.
    pub postings: u64,
    /// Accounts that have, or once had, money.
    pub accounts: u64,
    /// What is reserved of all of them, in minor units.
    pub reserved: i64,
}

/// One promotion and its result.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Takeover {
    /// Who held the lease before; nobody when there was none.
    pub from: Option<String>,
    /// The promoted node.
    pub by: String,
    /// At which epoch it seals.
    pub epoch: u64,
    /// At which epoch the lease was held before.
    pub epoch_before: Option<u64>,
    /// When the former holder went down, in microseconds of the run; `None` when it was up.
    pub down_at_us: Option<u64>,
    /// When the successor was promoted, in microseconds of the run.
    pub promoted_at_us: u64,
    /// How long it had seen no new row then, in whole ticks.
    pub silence_z: u64,
    /// Its first row; `None` when it never sealed one.
    pub first_row: Option<FirstRow>,
    /// What the other nodes' last elections decided before they saw the new lease.
    pub decisions: BTreeMap<String, String>,
    /// When the former holder ran again, in microseconds of the run.
    pub returned_at_us: Option<u64>,
    /// When it stood down, in microseconds of the run.
    pub demoted_at_us: Option<u64>,
    /// Rows that it sealed at its old epoch after it was back.
    pub seals_after_return: u64,
}

/// The first row of a takeover.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FirstRow {
    /// When it was durable, in microseconds of the run.
    pub at_us: u64,
    /// Its window.
    pub window: u64,
    /// Where it resumed from.
    pub from_window: u64,
    /// How many windows it covers.
    pub elapsed: u64,
    /// At which epoch it is stamped.
    pub epoch: Option<u64>,
}

/// Counts of the rows of one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct NodeRows {
    /// Those that count.
    pub rows: u64,
    /// Different keys among them.
    pub distinct_keys: u64,
    /// Those whose key another one has.
    pub duplicates: u64,
    /// Those that lost their key to another.
    pub superseded: u64,
    /// Those that are not above the one before in their stream.
    pub rows_below_tip: u64,
}

/// How far the rows of several nodes agree.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Prefix {
    /// The highest window that all of them have rows up to.
    pub to_window: u64,
    /// The first 16 bytes of SHA-256 over the first node's rows up to there, in hexadecimal.
    pub digest: String,
    /// Whether it is the same on all of them.
    pub equal: bool,
}
