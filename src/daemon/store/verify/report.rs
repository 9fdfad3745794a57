//! The result of a verification, and its progress in the log.

use std::pin::pin;
use std::time::Duration;

use firedrill_runtime::StoreError;
use tokio::time::{Instant, timeout};
use tracing::info;

use crate::store::columns::{Done, Failure};

/// Most damaged rows that a report names, so that memory does not grow with the damage.
const NAMED_MAX: usize = 20;
/// The time between two lines of progress.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// What was found in one store.
#[derive(Default)]
pub(in crate::store) struct Report {
    facts: Vec<String>,
    unchecked: Vec<String>,
    errors: Vec<String>,
    damaged: Vec<String>,
    has_more_damage: bool,
    progress_at: Option<Instant>,
}

impl Report {
    pub(in crate::store) fn fact(&mut self, text: String) {
        self.facts.push(text);
    }

    /// Notes a check that cannot be made, and why. The store can still pass.
    pub(in crate::store) fn unchecked(&mut self, text: &str) {
        add_once(&mut self.unchecked, text);
    }

    /// Fails the store for a reason that includes its remedy.
    pub(in crate::store) fn error(&mut self, text: &str) {
        add_once(&mut self.errors, text);
    }

    /// Fails the store for a row that is altered or missing.
    pub(in crate::store) fn damaged(&mut self, row: &str) {
        add_once(&mut self.damaged, row);
        self.has_more_damage |= self.damaged.len() > NAMED_MAX;
        self.damaged.truncate(NAMED_MAX);
    }

    /// Records a check that has stopped at a damaged row, so that the other checks still run.
    pub(in crate::store) fn catch<T>(&mut self, result: Done<T>) -> Done<Option<T>> {
        if let Err(Failure::Untrue(row)) = &result {
            self.damaged(row);
            return Ok(None);
        }
        result.map(Some)
    }

    pub(in crate::store) fn progress(&mut self, table: &str, rows: u64, of: u64) {
        if self.progress_at.is_none_or(|at| at.elapsed() >= PROGRESS_INTERVAL) {
            info!(table, rows, of, "verifying");
            self.progress_at = Some(Instant::now());
        }
    }

    /// The text for the operator, which is an error unless the store has passed.
    pub(super) fn finish(self, store: &str) -> Result<String, StoreError> {
        let has_passed = self.errors.is_empty() && self.damaged.is_empty();
        let verdict = match (has_passed, self.unchecked.is_empty()) {
            (false, _) => "failed verification",
            (true, false) => "passed the checks that were possible",
            (true, true) => "passed verification",
        };

        let mut lines = self.facts;
        lines.extend(self.unchecked.iter().map(|text| format!("not checked: {text}")));
        lines.extend(self.errors.iter().map(|text| format!("error: {text}")));
        lines.extend(self.damaged.iter().map(|text| format!("altered or missing: {text}")));
        if self.has_more_damage {
            lines.push(format!("only the first {NAMED_MAX} findings are listed"));
        }
        if !self.damaged.is_empty() {
            lines.push(
                "keep this store and its earlier backups; docs/cluster/recovery.md says how to repair it"
                    .to_owned(),
            );
        }

        let mut text = format!("{store} {verdict}");
        for line in lines {
            // A forged row must not hide findings with a terminal's control sequences.
            text.push_str("\n  ");
            text.push_str(&line.replace(char::is_control, "\u{fffd}"));
        }
        if has_passed { Ok(text + "\n") } else { Err(StoreError(text)) }
    }
}

fn add_once(list: &mut Vec<String>, text: &str) {
    if !list.iter().any(|known| known == text) {
        list.push(text.to_owned());
    }
}

/// Keeps logging during a single statement, which cannot say how far it has come.
pub(in crate::store) async fn with_progress<T>(what: &str, statement: impl Future<Output = T>) -> T {
    let began = Instant::now();
    let mut statement = pin!(statement);
    loop {
        info!(elapsed_s = began.elapsed().as_secs(), "{what}");
        if let Ok(result) = timeout(PROGRESS_INTERVAL, &mut statement).await {
            return result;
        }
    }
}
