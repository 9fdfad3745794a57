//! What the verdict of a run rests on: the oracles that judged it, and what it could not check.

use firedrill::record::basis::Basis;

use crate::oracles::all::rules_of;
use crate::scenario::catalog::properties::Omission;
use crate::scenario::model::{Scenario, Step};
use crate::scenario::unobserved::{needs_whole_node, unused_currency};

/// How much of the cluster a run has exercised.
#[derive(Debug, Clone, Copy)]
pub(super) struct Extent {
    /// Whether the engine runs the production node around the core.
    pub(super) has_whole_nodes: bool,
    /// Whether no node runs at the end.
    pub(super) is_deserted: bool,
    /// Whether a violation ended the run before the recovery was checked.
    pub(super) is_cut_off: bool,
}

pub(super) fn basis(scenario: &Scenario, extent: Extent) -> Basis {
    let mut basis = Basis::default();

    if extent.is_deserted {
        let why = "no node runs at the end, so no invariant of a recovered cluster was checked";
        basis.excuse_for_outage("recovery", why.to_owned());
    }
    for expect in &scenario.expects {
        if let Some(currency) = unused_currency(expect, &scenario.hosts, &scenario.steps) {
            let why = format!(
                "nothing is booked in the currency `{currency}`, so its balances are always 0; transfers use `EUR`"
            );
            basis.warn("expectation", why);
        }
    }
    if !extent.has_whole_nodes {
        note_omissions(scenario, &mut basis);
    }

    let has_recovery = !extent.is_deserted && !extent.is_cut_off;
    let asked = rules_of(&scenario.hosts).filter(|rule| has_recovery || !rule.liveness);
    basis.checked = asked
        .filter(|rule| !scenario.oracles_off.contains_key(rule.name))
        .map(|rule| rule.name.into())
        .collect();

    for (name, reason) in &scenario.oracles_off {
        basis.skip(name, format!("the drill turns it off: {reason}"));
    }
    basis
}

/// Notes the steps that the event engine leaves out, or replaces by a milder fault.
fn note_omissions(scenario: &Scenario, basis: &mut Basis) {
    let requires = |step: &Step| ["returns", "shows"].iter().any(|key| step.action.args.0.contains_key(key));
    let has_requirement = !scenario.expects.is_empty() || scenario.steps.iter().any(requires);

    for step in &scenario.steps {
        let Some((check, omission)) = needs_whole_node(step) else { continue };
        let why = "only turmoil runs this part of a node; use --engine turmoil".to_owned();

        let is_missed = match omission {
            Omission::Call => requires(step),
            // Any requirement may hold only because the substitute is milder than the fault.
            Omission::Substituted => has_requirement,
            Omission::Skipped => true,
        };
        if is_missed {
            basis.miss(check, why);
        } else {
            basis.warn(check, why);
        }
    }
}
