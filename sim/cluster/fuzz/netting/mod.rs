//! Two profiles with money:
//! `netting`, with nodes, their store, and everything that loses or repeats a movement; and `all`, in which one
//! cluster also gossips and issues, and the faults of each part affect the others.
//!
//! A seed draws the sizes and times of a netting, small ones; clients, with wallets that many scopes use; then faults
//! of processes, of the store and its clock, of journals and of the list of nodes, singly and in bursts, and
//! occasionally as [`stories`] that random faults hardly ever produce.

mod faults;
mod incidents;
mod kinds;
mod stories;
mod takeover;

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_core::config::{CreditConfig, NettingConfig, SweepConfig};
use firedrill_core::netting::names::{Account, Currency};
use firedrill_core::placement::Placement;

use self::kinds::Kind;
pub(super) use self::takeover::Takeover;
use super::calls::with_surroundings;
use super::coverage::{ALL_GOALS, Goal, NETTING_GOALS};
use super::profile::Profile;
use super::{Venue, issuance};
use crate::planning::draw::Draw;
use crate::planning::planned::{self, NOWHERE, Planned, one};
use crate::scenario::catalog::{action, on};
use crate::scenario::hosts::{Seeds, list_nodes, made_up, plain};
use crate::scenario::model::{
    Action, Host, HostIx, LinkSpec, Scenario, Target, Transfers, Value, Work, Workload,
};

/// Longest drill, in milliseconds.
const LIMIT_MS_MAX: u64 = 90_000;
/// Of most drills, and of one in twenty.
const HOSTS_MAX: u64 = 4;
const HOSTS_MAX_RARE: u64 = 8;

/// The time between two payments of busy clients.
const BUSY_MS: u64 = 20;

/// Money alone.
#[derive(Debug)]
pub struct Netting;

impl Profile for Netting {
    fn name(&self) -> &'static str {
        "netting"
    }

    fn about(&self) -> &'static str {
        "one writer a scope, and money: crashes, a store that is away, slow or ambiguous, lists that change"
    }

    fn draw(&self, seed: u64, venue: Venue) -> Scenario {
        incidents::draw(seed, venue)
            .unwrap_or_else(|| with_surroundings(Sketch::new(seed, Theme::Netting).scenario(seed), venue))
    }

    fn sometimes(&self) -> &'static [Goal] {
        NETTING_GOALS
    }
}

/// Everything on one cluster.
#[derive(Debug)]
pub struct All;

impl Profile for All {
    fn name(&self) -> &'static str {
        "all"
    }

    fn about(&self) -> &'static str {
        "gossip, issuance and netting on one cluster at once, with faults across them"
    }

    fn draw(&self, seed: u64, venue: Venue) -> Scenario {
        with_surroundings(Sketch::new(seed, Theme::All).scenario(seed), venue)
    }

    fn sometimes(&self) -> &'static [Goal] {
        ALL_GOALS
    }
}

/// Which profile a drill is drawn for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Theme {
    Netting,
    All,
    Takeover,
}

impl Theme {
    const fn name(self) -> &'static str {
        match self {
            Self::Netting => "netting",
            Self::All => "all",
            Self::Takeover => "takeover",
        }
    }
}

/// A drill to be.
struct Sketch {
    draw: Draw,
    theme: Theme,
    epoch_ms: u64,
    sweep_ms: u64,
    scopes: u16,
    hosts: Vec<Host>,
    net: LinkSpec,
    workloads: Vec<Workload>,
    limit_ms: u64,
    kinds: Vec<Kind>,
    planned: Vec<Planned>,
    /// Hosts of `nodes.later` that nothing has added yet.
    later: Vec<HostIx>,
}

impl Sketch {
    fn new(seed: u64, theme: Theme) -> Self {
        let mut draw = Draw::new(seed, theme.name());
        let kinds = Kind::swarm(&mut draw, theme != Theme::Netting);
        let rare = draw.one_in(20);
        let starters =
            if rare { draw.between(HOSTS_MAX + 1, HOSTS_MAX_RARE) } else { draw.between(2, HOSTS_MAX) };
        let starters = usize::try_from(starters).unwrap_or(2);
        let later = usize::from(kinds.contains(&Kind::AddNode));
        let names: Vec<String> = (0..starters + later).map(|ix| made_up(ix, starters + later)).collect();
        let push_ms = draw.pick(&[500, 500, 1000]);
        let mut hosts = plain(&names, starters, Seeds::All, push_ms, 5 * push_ms);
        let issuer = HostIx(draw.index(starters));
        if theme == Theme::All {
            let config = issuance::drawn(&mut draw, &names[..starters], issuer);
            hosts.iter_mut().for_each(|host| host.issuance = Some(config.clone()));
        }
        let epoch_ms = draw.pick(&[1_000, 1_000, 2_000, 3_000, 6_000]);
        let config = config(&mut draw, &hosts, epoch_ms);
        let config = NettingConfig { credit: credit(seed).filter(|_| theme == Theme::All), ..config };
        let sweep_ms = config.sweep.every_ms;
        for host in &mut hosts {
            host.netting = Some(config.clone());
        }
        list_nodes(&mut hosts);
        let limit_ms = draw.between(5, 12) * epoch_ms + config.sweep.settle_older_than_ms.unwrap_or(0);
        let mut sketch = Self {
            theme,
            epoch_ms,
            sweep_ms,
            scopes: 1,
            net: net(&mut draw),
            hosts,
            workloads: Vec::new(),
            limit_ms: limit_ms.clamp(8_000, LIMIT_MS_MAX),
            kinds,
            planned: Vec::new(),
            later: (starters..starters + later).map(HostIx).collect(),
            draw,
        };
        sketch.widths();
        sketch.clients();
        if theme == Theme::Takeover {
            takeover::plan(&mut sketch);
        } else if sketch.draw.one_in(3) {
            stories::tell(&mut sketch);
        }
        if sketch.planned.is_empty() || sketch.draw.one_in(2) {
            sketch.faults();
        }
        // Latecomers start.
        while let Some(host) = sketch.later.pop() {
            sketch.plan(sketch.limit_ms / 2, None, on("add_node", one(host)));
        }
        sketch
    }

    /// Now and then nodes are configured with widths of their own: the session's is what counts.
    fn widths(&mut self) {
        if !self.draw.one_in(4) {
            return;
        }
        for host in &mut self.hosts {
            if let Some(netting) = &mut host.netting {
                netting.chunk_width = self.draw.pick(&[1, 2, 3, 16]);
            }
        }
    }

    /// Lets each node plan chunks of one of these widths, and busy clients fill the first sessions of this many scopes.
    fn settles(&mut self, widths: &[u16], scopes: u16) {
        for netting in self.hosts.iter_mut().filter_map(|host| host.netting.as_mut()) {
            netting.chunk_width = self.draw.pick(widths);
        }
        self.scopes = scopes;
        for workload in &mut self.workloads {
            if let Work::Transfer(spec) = &mut workload.work {
                spec.scopes = scopes;
            }
            workload.every = Duration::from_millis(BUSY_MS);
        }

        let count = Value::Count(self.epoch_ms / BUSY_MS);
        let interval = Duration::from_millis(BUSY_MS);
        self.plan(BUSY_MS, None, action("burst").with("count", count).with("interval", interval));
    }

    fn clients(&mut self) {
        let usual = Transfers::USUAL;
        self.scopes = self.draw.pick(&[1, 2, 4, 4, 8]);
        let every_ms = self.draw.pick(&[20, 50, 50, 100, 200]);
        let fund = self.draw.pick(&[200, 1_000, 1_000, 100_000]);
        let spec = Transfers {
            scopes: self.scopes,
            wallets: self.draw.pick(&[2, 3, 6, 12, 24]),
            hot_ppm: self.draw.percent_ppm(0, 60),
            fund,
            most: self.draw.pick(&[10, 100, 100, 300]),
            repeats_ppm: self.draw.percent_ppm(0, 30),
            conflicts_ppm: self.draw.percent_ppm(0, 60),
            withdrawals_ppm: if self.draw.one_in(3) {
                self.draw.percent_ppm(1, 20)
            } else {
                usual.withdrawals_ppm
            },
        };
        let every = Duration::from_millis(every_ms);
        let work = Work::Transfer(spec);
        self.workloads.push(Workload { work, every, from: every, until: None, span: NOWHERE });
    }

    /// Faults that come singly or in bursts.
    fn faults(&mut self) {
        let mut at_ms = self.draw.between(1, 2 * self.epoch_ms);
        for _ in 0..self.draw.between(1, 8) {
            if at_ms >= self.limit_ms {
                break;
            }
            let kind = self.kinds[self.draw.index(self.kinds.len())];
            self.fault(kind, at_ms);
            at_ms += match self.draw.between(0, 9) {
                0..=2 => self.draw.between(0, 20),
                3..=5 => self.draw.between(1, self.epoch_ms),
                _ => self.draw.between(self.epoch_ms / 2, 3 * self.epoch_ms),
            };
        }
    }

    fn plan(&mut self, at_ms: u64, lasts_ms: Option<u64>, action: Action) {
        self.planned.push(Planned { at_ms, lasts_ms, action });
    }

    /// A scope that movements have.
    fn scope(&mut self) -> firedrill_core::netting::names::Scope {
        let scope = self.draw.between(0, u64::from(self.scopes) - 1);
        firedrill_core::netting::names::Scope::new(&format!("s{scope}")).expect("it is made by the rules")
    }

    fn host(&mut self) -> HostIx {
        let starters = self.hosts.iter().filter(|host| host.from_start).count();
        HostIx(self.draw.index(starters))
    }

    fn scenario(self, seed: u64) -> Scenario {
        let drill = planned::drill(self.theme.name(), seed, self.limit_ms, self.planned);
        Scenario { hosts: self.hosts, net: self.net, workloads: self.workloads, ..drill }
    }
}

/// Short times and small batches, in every relation that is allowed.
pub(super) fn config(draw: &mut Draw, hosts: &[Host], epoch_ms: u64) -> NettingConfig {
    let every_ms = draw.pick(&[500, 1_000, 1_000, 3_000]);
    let bound = 2 * epoch_ms + draw.pick(&[0, 0, 500, 3_000]);
    NettingConfig {
        nodes: BTreeMap::new(),
        placement: Placement::new(hosts.iter().map(|host| host.id.clone()))
            .expect("hosts have names of their own"),
        epoch_max_age_ms: epoch_ms,
        batch_max: draw.pick(&[1, 2, 8, 64]),
        chunk_width: draw.pick(&[1, 2, 3, 16]),
        sweep: SweepConfig {
            settle_older_than_ms: (!draw.one_in(12)).then_some(bound),
            limit: if every_ms > 1_000 { 100 } else { draw.pick(&[1, 2, 5, 100]) },
            every_ms,
        },
        takeover_after_ms: None,
        shutdown_settle_max_ms: NettingConfig::SHUTDOWN_SETTLE_MAX_MS,
        credit: None,
        archive: None,
    }
}

/// To whom what is issued is credited, in half of the drills: a wallet that also pays, or one of its own. Drawn apart from
/// everything else.
fn credit(seed: u64) -> Option<CreditConfig> {
    let mut draw = Draw::new(seed, "credit");
    let (account, currency) = draw.pick(&[("wallet:0", Transfers::CURRENCY), ("wallet:treasury", "ZEQ")]);
    let places = draw.pick(&[0, 2, 2, 6]);
    draw.one_in(2).then(|| CreditConfig {
        account: Account::new(account).expect("it is made by the rules"),
        currency: Currency::new(currency).expect("it is made by the rules"),
        places,
    })
}

/// A network that fools nobody by itself.
fn net(draw: &mut Draw) -> LinkSpec {
    let latency_min = draw.millis(1, 10);
    let latency_max = latency_min + draw.millis(0, 40);
    LinkSpec { latency_min, latency_max, ..LinkSpec::DEFAULT }
}

/// These hosts.
fn hosts(hosts: impl IntoIterator<Item = HostIx>) -> Target {
    Target::Hosts(hosts.into_iter().collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_keep_the_rules_of_the_configuration() {
        for seed in 0..1_000 {
            let scenario = Netting.draw(seed, Venue::Fast);
            assert!(scenario.time_limit <= Duration::from_millis(LIMIT_MS_MAX), "seed {seed}");
            for netting in scenario.hosts.iter().filter_map(|host| host.netting.as_ref()) {
                let bound = netting.sweep.settle_older_than_ms;
                assert!(bound.is_none_or(|bound| bound >= 2 * netting.epoch_max_age_ms), "seed {seed}");
            }
        }
    }
}
