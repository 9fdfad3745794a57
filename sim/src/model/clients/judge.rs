//! Hands a history to the checker of its workload. `last` are the final reads, the tail of the history.

use super::history::{Anomaly, Entry, Names, by_key};
use super::search::{self, End};
use super::{bank, cas, convergence, linearizable, lock, log, queue};
use crate::model::scenario::Workload;

/// Why a history does not pass.
#[derive(Debug)]
pub(crate) enum HistoryError {
    Broken(Box<Anomaly>),
    /// The checker cannot tell, for this reason.
    Undecided(String),
}

impl From<Box<Anomaly>> for HistoryError {
    fn from(found: Box<Anomaly>) -> Self {
        Self::Broken(found)
    }
}

pub(crate) fn judge(
    workload: Workload,
    history: &[Entry],
    last: &[Entry],
    name: Names<'_>,
) -> Result<(), HistoryError> {
    replies_fit(workload, history)?;
    match workload {
        Workload::Register | Workload::Set => linearizable::check(history, name)?,
        Workload::CasRegister => cas_registers(history, search::STEPS_MAX, name)?,
        Workload::Log => log::check(history, name)?,
        Workload::ListAppend => {
            log::check(&log::split(history), name)?;
            log::check_order_within(history, name)?;
        }
        Workload::Queue => queue::check(history, name)?,
        Workload::Bank => bank::check(history, last, name)?,
        Workload::Lock => lock::check(history, name)?,
    }
    Ok(())
}

/// Judges a system whose nodes may differ until the final reads, which every node has answered.
pub(crate) fn judge_eventual(
    workload: Workload,
    history: &[Entry],
    last: &[Entry],
    has_right_clocks: bool,
    name: Names<'_>,
) -> Result<(), HistoryError> {
    replies_fit(workload, history)?;
    match workload {
        Workload::Register | Workload::Set => {
            convergence::converged(history, last, name)?;
            convergence::nothing_invented(history, name)?;
            if has_right_clocks {
                convergence::kept_order(history, last, name)?;
            }
        }
        Workload::Log => {
            log::converged(history, last, name)?;
            convergence::nothing_invented(history, name)?;
        }
        Workload::ListAppend => {
            let steps = log::split(history);
            log::converged(&steps, &log::split(last), name)?;
            convergence::nothing_invented(&steps, name)?;
        }
        Workload::Queue => queue::at_least_once(history, name)?,
        Workload::Bank => bank::converged(history, last, name)?,
        Workload::CasRegister | Workload::Lock => {
            let why =
                "`eventual` does not apply to compare-and-set or locks, which need one order; leave it out";
            return Err(HistoryError::Undecided(why.to_owned()));
        }
    }
    Ok(())
}

/// A checker would overlook a reply of the wrong kind, and pass.
fn replies_fit(workload: Workload, history: &[Entry]) -> Result<(), HistoryError> {
    let mut served = history.iter().filter_map(|entry| Some((&entry.op, entry.served()?)));
    let Some((op, reply)) = served.find(|(op, reply)| !workload.fits(op, reply)) else { return Ok(()) };
    Err(HistoryError::Undecided(format!(
        "a reply does not fit its operation; {op:?} got {reply:?}, and the documentation of `Op` says what fits"
    )))
}

pub(super) fn cas_registers(
    history: &[Entry],
    steps_max: usize,
    name: Names<'_>,
) -> Result<(), HistoryError> {
    let mut verdict = Ok(());
    for entries in by_key(history).values() {
        cas::check_pairs(entries, name)?;
        match search::linearize(entries, steps_max) {
            End::Linearizable => {}
            End::Stuck { at, after } => return Err(cas::stuck(at, after, name).into()),
            // Another key may still show a violation.
            End::TooLarge => {
                let why = "the search for a linearization grew too large, so the result is unknown; use fewer clients or more keys";
                verdict = Err(HistoryError::Undecided(why.to_owned()));
            }
        }
    }
    verdict
}
