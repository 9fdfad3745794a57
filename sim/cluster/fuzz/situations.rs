//! The drill of one promise: a small cluster with random settings or with those of a file, and the promise's situation.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill_core::config::{CreditConfig, Fencing, IssuanceConfig, NettingConfig};
use firedrill_core::id::CounterName;
use firedrill_core::issuance::window::Z;
use firedrill_core::netting::names::{Account, Currency};

use super::calls::with_calls;
use super::venue::Venue;
use super::{issuance, netting};
use crate::oracles::promises::row::{Issuing, Needs, Paying, Promise};
use crate::oracles::promises::settings::Platform;
use crate::oracles::promises::situation::Situation;
use crate::planning::draw::Draw;
use crate::planning::planned::takeover;
use crate::scenario::hosts::{Seeds, list_nodes, made_up, plain};
use crate::scenario::model::{Host, HostIx, LinkSpec, Scenario, Transfers, Work};
use crate::shrink::settled;

/// A promise is not tried if the settings of a file would make its drill longer than this.
const LIMIT_MAX: Duration = Duration::from_mins(20);

/// The settings that all hosts of a situation share.
struct Template {
    push_ms: u64,
    suspicion_ms: u64,
    net: LinkSpec,
    issuance: Option<IssuanceConfig>,
    netting: Option<NettingConfig>,
}

/// The drill of a promise, with the settings of `like` if there is one. None if those rule the promise out.
pub(super) fn draw(promise: &Promise, seed: u64, venue: Venue, like: Option<&Scenario>) -> Option<Scenario> {
    let mut draw = Draw::new(seed, promise.name);
    let needs = &promise.needs;
    let names = names(&mut draw, needs, like);
    let issuer = HostIx(draw.index(names.len()));

    let template = match like {
        Some(like) => of_file(like, needs, names.len())?,
        None => drawn(&mut draw, needs, &names, venue),
    };
    let hosts = hosts(&template, &names, issuer);
    let has_counters = needs.netting == Paying::None && draw.one_in(2);
    let has_payments = needs.netting != Paying::None && !draw.one_in(3);

    let tick = (venue == Venue::Turmoil).then(|| Duration::from_millis(venue.tick_ms()));
    let mut situation =
        Situation::new(draw, hosts, template.net, Platform { has_connections: venue != Venue::Fast, tick });
    if needs.netting == Paying::Takeover {
        situation.at(0, takeover());
    }
    (promise.situation)(&mut situation);

    let is_scripted = situation.is_scripted;
    if !is_scripted && !situation.has_work() {
        if has_payments {
            situation.work(Work::Transfer(Transfers { wallets: 6, ..Transfers::USUAL }), 100);
        } else if has_counters {
            let counter = CounterName::new("sightings").expect("a word is the name of a counter");
            situation.work(
                Work::Increment { counter, counters: 1, by: 1, on: Vec::new() },
                template.push_ms * 3 / 2,
            );
        }
    }

    let span = promise.span(&situation.settings);
    let mut drill = situation.scenario(seed, span);
    drill.about = format!("Drawn from seed {seed} for the promise {}.", promise.name);
    if !is_scripted && (has_payments || needs.netting == Paying::None) {
        drill = with_calls(drill, venue);
    }
    settled(drill).filter(|drill| drill.time_limit <= LIMIT_MAX)
}

fn names(draw: &mut Draw, needs: &Needs, like: Option<&Scenario>) -> Vec<String> {
    let mut fewest = *needs.nodes.start();
    let most = *needs.nodes.end();
    if like.is_some_and(|like| needs.issuance != Issuing::None && is_fenced(like.hosts[0].issuance.as_ref()))
    {
        fewest = fewest.max(3).min(most);
    }

    let count = match like {
        _ if draw.one_in(2) => fewest,
        Some(like) => like.hosts.len().clamp(fewest, most),
        None => fewest + draw.index(most - fewest + 1),
    };
    (0..count).map(|index| made_up(index, count)).collect()
}

fn is_fenced(issuance: Option<&IssuanceConfig>) -> bool {
    issuance.is_some_and(|issuance| issuance.fencing == Fencing::Majority)
}

fn fits(issuance: &IssuanceConfig, wanted: Issuing, nodes: usize) -> bool {
    let allows_fencing = nodes >= 3 && wanted != Issuing::Unfenced;
    issuance.failover && if is_fenced(Some(issuance)) { allows_fencing } else { wanted != Issuing::Fenced }
}

fn of_file(like: &Scenario, needs: &Needs, nodes: usize) -> Option<Template> {
    let first = &like.hosts[0];

    let issuance = match needs.issuance {
        Issuing::None => None,
        wanted @ (Issuing::Unfenced | Issuing::Fenced | Issuing::Any) => {
            Some(first.issuance.clone().filter(|issuance| fits(issuance, wanted, nodes))?)
        }
    };

    let has_takeover = like.steps.iter().any(|step| step.action.is("takeover"));
    let has_settings = |netting: &NettingConfig| match needs.netting {
        Paying::None | Paying::Any => true,
        Paying::Sweeps => netting.sweep.settle_older_than_ms.is_some(),
        Paying::Credits => netting.credit.is_some(),
        Paying::Takeover => has_takeover,
    };
    let netting = match needs.netting {
        Paying::None => None,
        Paying::Credits => Some(first.netting.clone().filter(has_settings)?),
        Paying::Any | Paying::Sweeps | Paying::Takeover => {
            Some(NettingConfig { credit: None, ..first.netting.clone().filter(has_settings)? })
        }
    };

    // The deadlines are for a network that delivers every frame.
    let net = LinkSpec {
        latency_min: like.net.latency_min,
        latency_max: like.net.latency_max,
        ..LinkSpec::DEFAULT
    };
    let config = &first.config;
    Some(Template {
        push_ms: config.push_interval_ms,
        suspicion_ms: config.suspicion_timeout_ms,
        net,
        issuance,
        netting,
    })
}

fn drawn(draw: &mut Draw, needs: &Needs, names: &[String], venue: Venue) -> Template {
    // Frequent pushes cost time, and only matter to the promises of gossip.
    let is_gossip_alone = needs.issuance == Issuing::None && needs.netting == Paying::None;
    let push_ms =
        if is_gossip_alone { draw.pick(&[100, 200, 500, 1_000]) } else { draw.pick(&[500, 500, 1_000]) };
    let suspicion_ms = push_ms * draw.pick(&[3, 4, 5, 5, 8]);

    let latency_min = draw.millis(1, 5);
    let latency_max = latency_min + draw.millis(0, 20);
    let net = LinkSpec { latency_min, latency_max, ..LinkSpec::DEFAULT };

    let issuance =
        (needs.issuance != Issuing::None).then(|| drawn_issuance(draw, needs.issuance, names, venue));
    let netting = (needs.netting != Paying::None).then(|| drawn_netting(draw, needs.netting, names));
    Template { push_ms, suspicion_ms, net, issuance, netting }
}

fn drawn_issuance(draw: &mut Draw, wanted: Issuing, names: &[String], venue: Venue) -> IssuanceConfig {
    let config = loop {
        let config = issuance::drawn(draw, names, HostIx(0));
        if fits(&config, wanted, names.len()) {
            break config;
        }
    };
    if venue != Venue::Fast || !draw.one_in(6) {
        return config;
    }

    // The defaults, whose timers are far apart.
    IssuanceConfig {
        width: 1,
        silence_z: Z(60),
        boot_grace_z: Z(40),
        check_z: Z(16),
        pull_z: Z(20),
        probe_timeout_ms: 2_000,
        fence_z: Z(45),
        ..config
    }
}

fn drawn_netting(draw: &mut Draw, wanted: Paying, names: &[String]) -> NettingConfig {
    let epoch_ms = draw.pick(&[1_000, 2_000, 3_000, 6_000]);
    let mut config = netting::config(draw, &plain(names, names.len(), Seeds::All, 500, 2_500), epoch_ms);

    if matches!(wanted, Paying::Sweeps | Paying::Takeover) {
        config.sweep.settle_older_than_ms.get_or_insert(2 * epoch_ms);
    } else if wanted == Paying::Credits {
        config.credit = Some(CreditConfig {
            account: Account::new("wallet:treasury").expect("it is made by the rules"),
            currency: Currency::new("ZEQ").expect("it is made by the rules"),
            places: draw.pick(&[0, 2, 6]),
        });
    }
    config
}

fn hosts(template: &Template, names: &[String], issuer: HostIx) -> Vec<Host> {
    let mut hosts = plain(names, names.len(), Seeds::All, template.push_ms, template.suspicion_ms);

    let issuance = template.issuance.clone().map(|config| {
        let electorate = hosts.iter().map(|host| host.id.clone());
        let eligible = if is_fenced(Some(&config)) { electorate.collect() } else { BTreeSet::new() };
        IssuanceConfig { issuer: hosts[issuer.0].id.clone(), eligible, ..config }
    });
    for host in &mut hosts {
        host.issuance.clone_from(&issuance);
        host.netting.clone_from(&template.netting);
    }

    list_nodes(&mut hosts);
    hosts
}
