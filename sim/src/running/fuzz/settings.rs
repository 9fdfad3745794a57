//! The settings of each host that decide which faults it can get.

use firedrill_world::HostIx;

use crate::model::file::Value;
use crate::model::scenario::stack::Section;
use crate::model::scenario::{Action, DrillSpec, VerbId};

/// What `[config]` and `[config_for]` say about one host.
pub(super) struct HostSettings<'a> {
    /// Whether its program has to finish, as a test does.
    pub(super) ends: bool,
    /// The severe faults that it claims to survive.
    pub(super) survives: Vec<&'a str>,
    /// Whether it may lose all its data.
    pub(super) is_disposable: bool,
    /// Whether the file says what a power loss does to its unsynced data.
    pub(super) sets_power_loss: bool,
}

impl<'a> HostSettings<'a> {
    pub(super) fn of_all(scenario: &'a DrillSpec) -> impl Iterator<Item = Self> {
        scenario.hosts.iter().enumerate().map(|(index, host)| {
            let value = |key| {
                let own = scenario.config_for.get(&host.name).and_then(|config| config.get(key));
                own.or(scenario.config.get(key)).map(|entry| &entry.node.value)
            };

            let listed = if let Some(Value::List(faults)) = value("survives") { &faults[..] } else { &[] };
            let survives = listed.iter().filter_map(|node| {
                if let Value::Text(name) = &node.value { Some(name.as_str()) } else { None }
            });
            let service = scenario.stack.as_ref().and_then(|stack| stack.service_of(HostIx(index)));
            let of_service_or_host = |key| {
                let of_service = service.and_then(|service| service.table.get(key));
                of_service.map(|entry| &entry.node.value).or(value(key))
            };

            Self {
                ends: value("ends") == Some(&Value::Bool(true)),
                survives: survives.collect(),
                is_disposable: of_service_or_host("disposable") == Some(&Value::Bool(true)),
                sets_power_loss: of_service_or_host("power_loss").is_some(),
            }
        })
    }
}

/// Whether any host claims to survive a severe fault.
pub(super) fn survives(scenario: &DrillSpec, fault: &str) -> bool {
    HostSettings::of_all(scenario).any(|host| host.survives.contains(&fault))
}

/// The hosts that may get this action, if it is a severe fault that only some of them claim to survive.
pub(super) fn sole_survivors(scenario: &DrillSpec, action: &Action) -> Option<Vec<HostIx>> {
    let fault = if action.does(VerbId::Disk) { action.args.text("state")? } else { action.verb.name };
    let hosts = (0..).map(HostIx).zip(HostSettings::of_all(scenario));
    let survivors: Vec<HostIx> =
        hosts.filter(|(_, settings)| settings.survives.contains(&fault)).map(|(host, _)| host).collect();
    (1..scenario.hosts.len()).contains(&survivors.len()).then_some(survivors)
}

/// The hosts that make the load: clients, the driver, and nodes that are a test of the others.
pub(crate) fn clients(scenario: &DrillSpec) -> Vec<HostIx> {
    let is_client = |host, settings: &HostSettings<'_>| match scenario
        .stack
        .as_ref()
        .and_then(|stack| stack.service_of(host))
    {
        Some(service) if !service.is_shorthand => service.section != Section::Service,
        Some(_) | None => settings.ends,
    };

    let hosts = (0..).map(HostIx).zip(HostSettings::of_all(scenario));
    hosts.filter(|(host, settings)| is_client(*host, settings)).map(|(host, _)| host).collect()
}
