//! A run with all its messages and beliefs, from which pages and traces are drawn.

use serde::Serialize;

use crate::analysis::why::{Replay, Run, Why};
use crate::model::record::legend::Legend;
use crate::model::record::trace::Trace;
use crate::model::record::{BrokenRule, Conclusion, Expectation};
use crate::model::text::say::Fact;
use crate::running::stop::Stop;

/// A run that was traced.
pub trait Traced: Send {
    /// Its lanes, and the back end's names for what is on them.
    fn lanes(&self) -> (&Trace, &Legend);

    /// Its page.
    fn page(&self, summary: &RunSummary, why: Option<Why>) -> String;

    /// The drill, ready to be given other futures, and the run as the search for the deciding moment reads it.
    fn futures(&self, stop: &Stop) -> (Box<dyn Replay + '_>, Run);
}

/// What a page or a trace says of a run, beside what happened in it. The scripts of a page read these names.
#[derive(Debug, Clone, Serialize)]
pub struct RunSummary {
    pub(crate) name: String,
    pub(crate) path: String,
    pub(crate) about: String,
    pub(crate) seed: u64,
    pub(crate) engine: String,
    pub(crate) wire: Option<String>,
    #[serde(flatten)]
    pub(crate) conclusion: Conclusion,
    /// What the verdict rests on, with its warnings, as the terminal shows it.
    pub(crate) basis: Vec<Fact>,
    pub(crate) digest: String,
    pub(crate) events: u64,
    pub(crate) delivered: u64,
    pub(crate) lost: u64,
    pub(crate) bytes: u64,
    /// How long the system took to recover, in microseconds.
    pub(crate) convergence: Option<u64>,
    pub(crate) convergence_bound: u64,
    pub(crate) unfired: Vec<String>,
    pub(crate) ineffective: Vec<String>,
    pub(crate) sabotage: Option<String>,
    /// The command that shows the run again.
    pub(crate) reproduce: String,
    #[serde(skip)]
    pub(crate) expectations: Vec<Expectation>,
    #[serde(skip)]
    pub(crate) violation: Option<BrokenRule>,
}

impl RunSummary {
    /// The moments at which something failed.
    pub(crate) fn failures(&self) -> Vec<u64> {
        let missed = self.expectations.iter().filter(|expectation| !expectation.has_held());
        missed.map(|missed| missed.at_us).chain(self.violation.iter().map(|broken| broken.at_us)).collect()
    }
}
