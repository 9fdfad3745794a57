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

/// What a campaign would need in order to try a promise, such as "fencing".
pub(crate) type Lack = &'static str;

/// The drill of a promise, with the settings of `like` if there is one.
pub(super) fn draw(
    promise: &Promise,
    seed: u64,
    venue: Venue,
    like: Option<&Scenario>,
) -> Result<Scenario, Lack> {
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
    if needs.netting == Paying::None && !situation.settings.has_prompt_network() {
        return Err("a lower latency");
    }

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
    if drill.time_limit > LIMIT_MAX {
        return Err("shorter timers");
    }
    settled(drill).ok_or("other settings")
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

fn check_issuance(issuance: &IssuanceConfig, wanted: Issuing, nodes: usize) -> Result<(), Lack> {
    let allows_fencing = nodes >= 3 && wanted != Issuing::Unfenced;

    match is_fenced(Some(issuance)) {
        _ if !issuance.failover => Err("failover"),
        true if !allows_fencing => Err("issuance without fencing"),
        false if wanted == Issuing::Fenced => Err("fencing"),
        true | false => Ok(()),
    }
}

fn issuance_of_file(like: &Scenario, wanted: Issuing, nodes: usize) -> Result<IssuanceConfig, Lack> {
    let config = like.hosts[0].issuance.clone().ok_or("[config.issuance]")?;
    check_issuance(&config, wanted, nodes)?;
    Ok(config)
}

fn netting_of_file(like: &Scenario, wanted: Paying) -> Result<NettingConfig, Lack> {
    let config = like.hosts[0].netting.clone().ok_or("[config.netting]")?;
    let has_takeover = like.steps.iter().any(|step| step.action.is("takeover"));

    match wanted {
        Paying::Sweeps if config.sweep.settle_older_than_ms.is_none() => Err("sweep.settle_older_than_ms"),
        Paying::Takeover if !has_takeover => Err("a step with takeover = true at 0s"),
        Paying::Credits if config.credit.is_none() => Err("an account in [config.netting.credit]"),
        Paying::Credits => Ok(config),
        Paying::None | Paying::Any | Paying::Sweeps | Paying::Takeover => {
            Ok(NettingConfig { credit: None, ..config })
        }
    }
}

/// The settings of a file that the drills of promises do not get, because no deadline is documented for them.
pub(crate) fn left_out(like: &Scenario) -> Vec<&'static str> {
    let first = &like.hosts[0];
    let netting = |host: &Host| {
        let netting = host.netting.as_ref()?;
        Some((netting.epoch_max_age_ms, netting.batch_max, netting.chunk_width, netting.sweep))
    };
    let is_like_first = |host: &Host| {
        host.config.timing() == first.config.timing()
            && host.issuance == first.issuance
            && netting(host) == netting(first)
    };

    let settings = [
        (like.net.loss_ppm > 0, "its loss of frames"),
        (like.net.reorder_ppm > 0, "its reordering of frames"),
        (like.net.bandwidth.is_some(), "its bandwidth"),
        (!like.hosts.iter().all(is_like_first), "the settings in which other hosts differ from its first"),
    ];
    settings.into_iter().filter_map(|(is_set, setting)| is_set.then_some(setting)).collect()
}

fn of_file(like: &Scenario, needs: &Needs, nodes: usize) -> Result<Template, Lack> {
    let first = &like.hosts[0];

    let issuance = (needs.issuance != Issuing::None)
        .then(|| issuance_of_file(like, needs.issuance, nodes))
        .transpose()?;
    let netting =
        (needs.netting != Paying::None).then(|| netting_of_file(like, needs.netting)).transpose()?;

    // The deadlines are for a network that delivers every frame.
    let net = LinkSpec {
        latency_min: like.net.latency_min,
        latency_max: like.net.latency_max,
        ..LinkSpec::DEFAULT
    };
    let config = &first.config;
    Ok(Template {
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
        if check_issuance(&config, wanted, names.len()).is_ok() {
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
