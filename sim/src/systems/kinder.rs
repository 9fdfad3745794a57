//! Whether a failure needs the strictest reading of what a machine promises.

use firedrill_world::HostIx;

use crate::drill::{Driver, Judged, Options};
use crate::file::Table;
use crate::scenario::stack::Section;
use crate::scenario::{CHECKED, DrillSpec};
use crate::shrink::Wanted;
use crate::stop::Stop;

/// Plays a failed run again with the [kinder setting](crate::Note::Strict), if it has met one. Says how that ends.
pub(super) fn with_kinder_setting<S: Driver>(
    system: &S,
    scenario: &DrillSpec,
    judged: &Judged,
    stop: &Stop,
) -> Option<String> {
    if judged.outcome.violation.as_ref().is_some_and(|broken| broken.oracle == CHECKED.name) {
        return None;
    }
    let (setting, wanted) = (judged.kinder?, Wanted::of(scenario, judged).filter(|_| judged.void.is_none())?);
    let (mut kinder, line) = (scenario.clone(), Table::parse(setting).ok()?);
    let stack = &scenario.stack;
    let has_it = |host: HostIx| {
        let mut config = scenario.config.clone();
        stack.iter().for_each(|stack| stack.configure(host, &mut config));
        config.merge(scenario.config_for.get(scenario.name_of(host)).cloned().unwrap_or_default());
        line.entries
            .iter()
            .all(|wanted| config.get(&wanted.key).is_some_and(|entry| entry.node.value == wanted.node.value))
    };
    let serves = |host: &HostIx| {
        stack
            .as_ref()
            .and_then(|stack| stack.service_of(*host))
            .is_none_or(|it| it.section == Section::Service)
    };
    if (0..scenario.hosts.len()).map(HostIx).filter(serves).all(has_it) {
        return None;
    }
    for config in kinder.config_for.values_mut().chain([&mut kinder.config]) {
        config.merge(line.clone());
    }
    let again = system
        .judge(&kinder, Options { seed: Some(judged.outcome.seed), ..Options::default() }, stop)
        .ok()?;
    let ends = match again.outcome.failure() {
        _ if wanted.is(&kinder, &again) => "fails in the same way",
        Some(_) => "fails in another way",
        None if again.outcome.idle.len() > judged.outcome.idle.len() => {
            "passes, perhaps only because a fault then has no effect"
        }
        None if scenario.is_stack() => "passes, perhaps only because its timing differs",
        None => "passes",
    };
    Some(format!("{setting} in [config], this seed {ends}"))
}
