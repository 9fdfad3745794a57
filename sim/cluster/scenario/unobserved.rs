//! Expectations that would hold only because a run cannot see what they are about.

use super::catalog::calls::OperationRow;
use super::catalog::properties::{Needs, Omission, Properties};
use super::model::{EventPattern, Expect, Fact, Host, Moment, Start, Step, Transfers};

const CONNECTION_EVENTS: [&str; 3] = ["unreachable", "link_reset", "inbound_closed"];
const CONNECTION_METRICS: [&str; 3] = ["dials_total", "dials_failed_total", "targets_unreachable"];

/// Whether a drill looks at connections, which the fast wire does not have.
pub(crate) fn watches_connections(steps: &[Step], expects: &[Expect]) -> bool {
    let is_about = |pattern: &EventPattern| CONNECTION_EVENTS.contains(&pattern.event.name);
    let waits = |step: &Step| matches!(&step.start, Start::AfterEvent(event, _) if is_about(event));

    let looks = |Expect { fact, from, until, .. }: &Expect| {
        [from, until].iter().any(|moment| matches!(moment, Some(Moment::Event(event)) if is_about(event)))
            || matches!(fact, Fact::Event(event) if is_about(event))
            || matches!(fact, Fact::Metric { name, .. } if CONNECTION_METRICS.iter().any(|it| name.ends_with(it)))
    };
    steps.iter().any(waits) || expects.iter().any(looks)
}

/// The currency of an expected balance, if nothing can be booked in it.
pub(crate) fn unused_currency<'e>(expect: &'e Expect, hosts: &[Host], steps: &[Step]) -> Option<&'e str> {
    let Fact::Balance { currency, .. } = &expect.fact else { return None };
    let mut credits = hosts.iter().filter_map(|host| host.netting.as_ref()?.credit.as_ref());
    let may_change = steps.iter().any(|step| step.action.args.config("config").is_some());

    let is_used =
        currency.as_str() == Transfers::CURRENCY || credits.any(|credit| credit.currency == *currency);
    (!is_used && !may_change).then_some(currency.as_str())
}

/// What a step is meant to test, if only turmoil runs that.
pub(crate) fn needs_whole_node(step: &Step) -> Option<(&'static str, Omission)> {
    if let Needs::WholeNode(omission) = Properties::of(step.action.verb).needs {
        return Some(("store verification", omission));
    }
    OperationRow::of(&step.action).filter(|row| row.needs_whole_node).map(|row| (row.name, Omission::Call))
}
