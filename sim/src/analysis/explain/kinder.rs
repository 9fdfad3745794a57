//! Whether a failure needs the strictest reading of what a machine promises.

use firedrill_world::HostIx;

use crate::analysis::shrink::Wanted;
use crate::model::file::Table;
use crate::model::record::Record;
use crate::model::scenario::DrillSpec;
use crate::model::scenario::stack::Section;
use crate::running::drill::Driver;
use crate::running::pool::{Pool, Reuse, RunRequest};
use crate::running::stop::Stop;

/// Plays a failed run again with the [kinder setting](crate::running::system::Note::Strict), if it has met one. Says how that ends.
pub(crate) fn with_kinder_setting<S: Driver>(
    pool: &Pool<S>,
    scenario: &DrillSpec,
    record: &Record,
    stop: &Stop,
) -> Option<String> {
    if record.gap().is_some() {
        return None;
    }
    let setting = record.kinder?;
    let wanted = Wanted::of(scenario, record).filter(|_| record.void.is_none())?;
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
    let again = pool
        .play(&RunRequest::new(kinder.clone().with_seed(record.seed)).reusing(Reuse::Record), stop)
        .ok()?;
    let ends = match again.reported_failure() {
        _ if wanted.is(&kinder, &again) => "fails in the same way",
        Some(_) => "fails in another way",
        None if again.idle.len() > record.idle.len() => {
            "passes, perhaps only because a fault then has no effect"
        }
        None if scenario.is_stack() => "passes, perhaps only because its timing differs",
        None => "passes",
    };
    Some(format!("{setting} in [config], this seed {ends}"))
}
