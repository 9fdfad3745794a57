//! The drill of one promise while it is planned: a healthy cluster, and the steps that meet the conditions.

use std::time::Duration;

use firedrill_core::config::NettingConfig;
use firedrill_core::time::micros;

use super::ledger::SILENT;
use super::settings::{Platform, Settings};
use crate::planning::draw::Draw;
use crate::planning::planned::{self, NOWHERE, Planned, call, one, repeat, takeover};
use crate::scenario::catalog::{action, on};
use crate::scenario::hosts::{add_latecomer, list_nodes};
use crate::scenario::model::{
    Action, Host, HostIx, LinkSpec, Scenario, Target, Transfers, Value, Work, Workload,
};

pub(super) fn ms(span: Duration) -> u64 {
    micros(span).div_ceil(1_000)
}

/// A payment that is always funded.
pub(super) fn deposit(op: &str) -> Action {
    call(op).with("payer", Transfers::BANK).with("payee", "wallet:0").with("amount", Value::Count(5))
}

pub(super) fn store(state: &str) -> Action {
    match state {
        "silent" => action("store").with("latency", Value::Duration(SILENT)),
        _ => action("store").with("state", state),
    }
}

pub(super) fn offset(ms: u64, is_forward: bool) -> Value {
    let us = (ms * 1_000).cast_signed();
    Value::Offset(if is_forward { us } else { -us })
}

/// What a campaign would need in order to try a promise, such as "fencing".
pub(crate) type Lack = &'static str;

/// Where the settings of a cluster come from, which decides what a situation may do to them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Origin {
    /// Nothing may change.
    File,
    /// A situation may turn on what its promise is about.
    Defaults,
    /// It may also change numbers, to reach its point sooner.
    Random,
}

/// A cluster with its settings, including those for which a scenario has steps.
pub(crate) struct Deployment {
    pub(crate) origin: Origin,
    pub(crate) hosts: Vec<Host>,
    pub(crate) net: LinkSpec,
    pub(crate) has_takeover: bool,
    pub(crate) has_state_folders: bool,
    pub(crate) has_seed_names: bool,
}

pub(crate) struct Situation {
    pub(super) draw: Draw,
    pub(super) hosts: Vec<Host>,
    pub(crate) settings: Settings,
    origin: Origin,
    pub(super) has_takeover: bool,
    has_state_folders: bool,
    has_seed_names: bool,
    /// From when on the operator accepts the losses that nodes with a state folder report.
    pub(super) accepts_losses_ms: Option<u64>,
    /// The first setting that the situation needs, and may not change.
    lack: Option<Lack>,
    /// Whether random calls would disturb it.
    pub(crate) is_scripted: bool,
    net: LinkSpec,
    planned: Vec<Planned>,
    /// Steps that go on until the end: the action, its first time, and its interval.
    repeated: Vec<(Action, u64, u64)>,
    workloads: Vec<Workload>,
    /// The end of the last step, or of the last wait.
    end_ms: u64,
}

impl Situation {
    pub(crate) fn new(draw: Draw, deployment: Deployment, platform: Platform) -> Self {
        let Deployment { origin, hosts, net, has_takeover, has_state_folders, has_seed_names } = deployment;

        Self {
            draw,
            settings: Settings::new(&hosts, &net, platform),
            hosts,
            origin,
            has_takeover,
            has_state_folders,
            has_seed_names,
            accepts_losses_ms: None,
            lack: None,
            is_scripted: false,
            net,
            planned: Vec::new(),
            repeated: Vec::new(),
            workloads: Vec::new(),
            end_ms: 0,
        }
    }

    /// Gives up on the settings of a file, unless they have what the promise is about. The caller then sets that in any case.
    pub(super) fn require(&mut self, is_set: bool, lack: Lack) {
        if !is_set && self.origin == Origin::File {
            self.lack.get_or_insert(lack);
        }
    }

    pub(super) fn require_state_folders(&mut self) {
        self.require(self.has_state_folders, "a step with state_folder = \"all\" at 0s");
        self.has_state_folders = true;
    }

    pub(super) fn require_seed_names(&mut self) {
        self.require(self.has_seed_names, "nodes.seeds_by_name");
        self.has_seed_names = true;
    }

    pub(super) const fn netting(&self) -> &NettingConfig {
        self.settings.netting.as_ref().expect("the promise needs netting")
    }

    /// Changes the netting of all hosts, after [`Self::require`].
    pub(super) fn configure(&mut self, change: impl Fn(&mut NettingConfig)) {
        let configs = self.hosts.iter_mut().filter_map(|host| host.netting.as_mut());
        configs.chain(&mut self.settings.netting).for_each(change);
    }

    /// Changes random settings. The situation has to cope with all others as they are.
    pub(super) fn tune(&mut self, change: impl Fn(&mut NettingConfig)) {
        if self.origin == Origin::Random {
            self.configure(change);
        }
    }

    /// A moment at which the cluster has started, in a random phase of its timers.
    pub(super) fn calm_ms(&mut self) -> u64 {
        let settings = &self.settings;
        let ready = (settings.round() + settings.delay) * if settings.is_large() { 20 } else { 6 };
        let issuing = settings.grace() + settings.probe() * 2 + settings.pull() + settings.window() * 2;
        let verified = if settings.netting.is_some() { Duration::from_millis(2_500) } else { Duration::ZERO };

        let phase = settings.round().max(settings.pull() + settings.check()).max(verified);
        ms(ready + issuing + verified) + self.draw.between(0, ms(phase))
    }

    pub(crate) fn at(&mut self, at_ms: u64, action: Action) {
        self.planned.push(Planned { at_ms, lasts_ms: None, action });
        self.wait_until(at_ms);
    }

    /// Plans a fault that ends, and returns when.
    pub(super) fn during(&mut self, at_ms: u64, lasts_ms: u64, action: Action) -> u64 {
        self.planned.push(Planned { at_ms, lasts_ms: Some(lasts_ms), action });
        self.wait_until(at_ms + lasts_ms);
        at_ms + lasts_ms
    }

    /// Plans a step for the healthy cluster, and returns its time.
    pub(super) fn when_calm(&mut self, action: Action) -> u64 {
        let at_ms = self.calm_ms();
        self.at(at_ms, action);
        at_ms
    }

    pub(super) fn repeat(&mut self, from_ms: u64, every_ms: u64, action: Action) {
        self.repeated.push((action, from_ms, every_ms));
    }

    pub(super) fn wait_until(&mut self, at_ms: u64) {
        self.end_ms = self.end_ms.max(at_ms);
    }

    /// Goes on for this long after everything that is planned.
    pub(super) const fn wait_for(&mut self, span_ms: u64) {
        self.end_ms += span_ms;
    }

    pub(super) fn host(&mut self) -> HostIx {
        HostIx(self.draw.index(self.hosts.len()))
    }

    /// Applies a verb to a random host of the healthy cluster.
    pub(super) fn strike(&mut self, verb: &str) -> (HostIx, u64) {
        let host = self.host();
        (host, self.when_calm(on(verb, one(host))))
    }

    pub(super) fn issuer(&self) -> HostIx {
        let issuer = &self.settings.issuance.as_ref().expect("the promise needs an issuance").issuer;
        HostIx(self.hosts.iter().position(|host| host.id == *issuer).expect("the issuer is a host"))
    }

    /// Makes this host the configured issuer of all hosts.
    pub(super) fn name_issuer(&mut self, issuer: HostIx) {
        let id = self.hosts[issuer.0].id.clone();
        let configs = self.hosts.iter_mut().flat_map(Host::issuances_mut);

        for config in configs.chain(&mut self.settings.issuance) {
            config.issuer = id.clone();
        }
    }

    pub(super) fn others(&self, host: HostIx) -> Vec<HostIx> {
        (0..self.hosts.len()).map(HostIx).filter(|other| *other != host).collect()
    }

    /// A random partition in two.
    pub(super) fn partition(&mut self) -> Action {
        let first = self.host();
        let mut side = self.others(first).split_off(1);
        side.retain(|_| self.draw.one_in(2));
        side.push(first);
        side.sort_unstable();
        action("partition").with("groups", vec![Target::Hosts(side)])
    }

    /// Makes the last host a latecomer, which no other host has as a seed or in its node list.
    pub(super) fn hold_back_last(&mut self) -> HostIx {
        let last = HostIx(self.hosts.len() - 1);
        let address = self.hosts[last.0].listens_at();

        self.name_issuer(HostIx(0));
        self.hosts[last.0].from_start = false;
        self.hosts[last.0].issued = 0;
        for host in &mut self.hosts {
            host.config.seed_peers.retain(|seed| *seed != address);
        }
        list_nodes(&mut self.hosts);
        last
    }

    /// A latecomer that is not an elector.
    pub(super) fn newcomer(&mut self) -> HostIx {
        if self.settings.issuance.as_ref().is_none_or(|issuance| issuance.eligible.is_empty()) {
            return self.hold_back_last();
        }

        add_latecomer(&mut self.hosts);
        self.settings.hosts = self.hosts.len();
        HostIx(self.hosts.len() - 1)
    }

    pub(crate) fn work(&mut self, work: Work, every_ms: u64) {
        let every = Duration::from_millis(every_ms);
        self.workloads.push(Workload { work, every, from: every, until: None, span: NOWHERE });
    }

    pub(crate) const fn has_work(&self) -> bool {
        !self.workloads.is_empty()
    }

    /// Lets the reference model judge the health of all nodes, and the payments that they take from this moment on.
    pub(super) fn watch_from(&mut self, at_ms: u64) {
        let every_ms = self.draw.between(300, 1_200);
        let first_ms = at_ms + self.draw.between(1, every_ms);
        self.repeat(first_ms, every_ms, deposit("transfer").with("on", Target::ALL));
        self.repeat(first_ms, 2_900, call("status").with("on", Target::ALL));
    }

    /// The drill, which goes on for `span` after its last step.
    pub(crate) fn scenario(self, seed: u64, span: Duration) -> Result<Scenario, Lack> {
        if let Some(lack) = self.lack {
            return Err(lack);
        }

        let mut planned = Vec::new();
        if self.has_takeover {
            planned.push(Planned { at_ms: 0, lasts_ms: None, action: takeover() });
        }
        if self.has_state_folders {
            planned.push(Planned {
                at_ms: 0,
                lasts_ms: self.accepts_losses_ms,
                action: on("state_folder", Target::ALL),
            });
        }
        planned.extend(self.planned);

        // The deadline has to pass within the drill, since its end undoes the faults.
        let limit_ms = self.end_ms + ms(span) + 1_000;

        let drill = planned::drill("promises", seed, limit_ms, planned);
        let mut drill = Scenario {
            hosts: self.hosts,
            net: self.net,
            workloads: self.workloads,
            seeds_by_name: self.has_seed_names,
            ..drill
        };
        drill.workloads.retain(|workload| workload.from <= drill.time_limit);
        for (action, from_ms, every_ms) in self.repeated {
            repeat(&mut drill, action, from_ms, every_ms, limit_ms);
        }
        Ok(drill)
    }
}
