//! What came of the negative controls of a campaign.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::model::outcome::Failure;
use crate::model::record::{Record, identity};
use crate::model::scenario::DrillSpec;
use crate::model::scenario::stack::{ASSERTION, CHECK, COMMAND};
use crate::running::fuzz::{Control, Extent, Harm, clients};

/// A check that exits with 75 is tried again for at least this long.
const CHECK_PATIENCE_MIN: Duration = Duration::from_secs(60);

/// A control that was played.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ControlResult {
    #[serde(flatten)]
    pub(crate) control: Control,
    /// Whether its drill failed in a way that counts as noticing the harm.
    pub(crate) noticed: bool,
    /// The rule by which its drill failed, or the name of the check. `None` if it did not fail.
    pub(crate) failure: Option<String>,
}

impl ControlResult {
    /// `record` is `None` if the drill could not be played to its end.
    pub(crate) fn new(control: Control, extent: Extent, drill: &DrillSpec, record: Option<&Record>) -> Self {
        let record = record.filter(|record| record.void.is_none());
        let failure = record.and_then(Record::failure).filter(|failure| *failure != Failure::StepNeverFired);
        let Some((record, failure)) = record.zip(failure) else {
            return Self { control, noticed: false, failure: None };
        };

        // After the loss of everything, a check that only sends a new request may wait in vain for a service that lacks its tables.
        let waited = record.drill_end.map_or(Duration::ZERO, |drill_end| record.end.since(drill_end));
        if extent == Extent::AllWrites
            && identity::rule(&failure) == CHECK.name
            && waited >= CHECK_PATIENCE_MIN
        {
            return Self { control, noticed: false, failure: None };
        }

        // A service that fails on an empty disk would not notice that a single write is missing.
        let rule = identity::rule(&failure);
        let is_own_rule = [CHECK.name, ASSERTION.name].contains(&rule);
        let looks_at_data = is_own_rule
            || rule == COMMAND.name
            || failure == Failure::Expectation
            || identity::is_of_history(&failure)
            || record.culprit.is_some_and(|host| clients(drill).contains(&host));

        let name = match &record.violation {
            Some(broken) if is_own_rule => broken.invariant,
            _ => rule,
        };
        Self { noticed: looks_at_data || control.harm == Harm::Hang, control, failure: Some(name.to_owned()) }
    }

    /// What happened, and what to do about a control that was not noticed.
    pub(crate) fn describe(&self) -> String {
        let service = &self.control.service;
        let harm = match self.control.harm {
            Harm::DataLoss => format!("{service} lost its data"),
            Harm::Hang => format!("{service} hung"),
        };

        match (&self.failure, self.control.harm) {
            (Some(failure), _) if self.noticed => format!("`{failure}` noticed that {harm}"),
            (Some(failure), _) => format!(
                "the control in which {harm} broke `{failure}` before any check could notice; if {service} may lose its data, add \
                 `disposable = true` to it"
            ),
            (None, Harm::DataLoss) => format!(
                "no check noticed the control in which {harm}; add a [[check]] that reads back each accepted write, or \
                 `disposable = true` if {service} may lose its data"
            ),
            (None, Harm::Hang) => format!(
                "no check noticed the control in which {harm}; add a [[check]] that gives {service} new work, and exits with 75 until \
                 that is done"
            ),
        }
    }
}
