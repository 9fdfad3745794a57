//! Stories that need a cluster of a certain kind: each changes the settings that were drawn, and is known to fail if a certain rule is
//! missing.
//!
//! Each also exists as a hand-written drill (`firedrill list sabotages` names it); here its times and its size are random.

use firedrill_core::issuance::decimal::Decimal;
use firedrill_core::issuance::window::Z;

use super::{Sketch, deploys, hosts, ms};
use crate::planning::planned::one;
use crate::scenario::catalog::{between, on};
use crate::scenario::model::{HOLDER, HostIx, Target, Value};

type Story = fn(&mut Sketch);

/// For any cluster.
const OF_TWO: &[Story] =
    &[sealed_ahead_alone, alone_with_a_list, silence_stepped_over, new_and_behind, last_one_reboots];
/// For three nodes or more.
const OF_THREE: &[Story] = &[
    deploys::back_after_the_handover,
    deploys::back_during_the_handover,
    deploys::back_unheard,
    other_calendar,
    other_rate,
    last_owner_dies,
    last_owner_dies,
    dies_while_one_catches_up,
    first_in_rank_is_behind,
    former_issuer_is_back,
];

const HOUR_US: i64 = 3_600_000_000;
/// Rows that fit into a page, roughly.
const PAGE_ROWS: u64 = 210;
/// How long pages take, so that the issuer can die between two of them.
const PAGE_MS: u64 = 2_000;

/// Plans one story.
pub(super) fn tell(sketch: &mut Sketch) {
    let larger = if sketch.hosts.len() > 2 { OF_THREE } else { &[] };
    let tell = sketch.draw.pick(&[OF_TWO, larger].concat());
    tell(sketch);
}

/// The issuer begins alone with a clock that is an hour ahead. It is set right, and the others start.
fn sealed_ahead_alone(sketch: &mut Sketch) {
    let (issuer, others) = (one(sketch.issuer), hosts(sketch.others()));
    sketch.plan(1, None, on("kill", others.clone()));
    sketch.plan(1, None, on("clock_step", issuer.clone()).with("by", Value::Offset(HOUR_US)));
    let right_ms = sketch.settled_ms();
    sketch.plan(right_ms, None, on("clock_step", issuer).with("by", Value::Offset(-HOUR_US)));
    let joined_ms = right_ms + sketch.lasts();
    sketch.plan(joined_ms, None, on("restart", others));
    sketch.lengthen(joined_ms + ms(sketch.takeover_z()));
}

/// Everybody dies, and one replica returns, with a list of the others in its configuration.
fn alone_with_a_list(sketch: &mut Sketch) {
    sketch.unfence();
    let everybody: Vec<_> = sketch.hosts.iter().map(|host| host.id.clone()).collect();
    sketch.configure(|config| config.eligible.extend(everybody.iter().cloned()));
    let at_ms = sketch.settled_ms();
    sketch.plan(at_ms, None, on("kill", Target::ALL));
    let (replica, back_ms) = (sketch.replica(), at_ms + sketch.lasts());
    sketch.plan(back_ms, None, on("restart", one(replica)));
    sketch.lengthen(back_ms + ms(sketch.config.boot_grace_z.0 + sketch.takeover_z()));
}

/// The issuer dies, and the clocks of the others step forward by most of a silence.
fn silence_stepped_over(sketch: &mut Sketch) {
    sketch.unfence();
    sketch.slow_down();
    let at_ms = sketch.settled_ms();
    sketch.plan(at_ms, None, on("kill", one(sketch.issuer)));
    let by_us = ms(sketch.config.silence_z.0) * sketch.draw.between(500, 900);
    let by = Value::Offset(i64::try_from(by_us).unwrap_or(0));
    let stepped_ms = at_ms + ms(sketch.config.pull_z.0);
    sketch.plan(stepped_ms, None, on("clock_step", hosts(sketch.others())).with("by", by));
    sketch.lengthen(at_ms + ms(sketch.takeover_z()));
}

/// A replica begins cut off, with a clock that is an hour behind, and trusts it before it meets the others.
fn new_and_behind(sketch: &mut Sketch) {
    let (replica, met_ms) = (one(sketch.replica()), sketch.settled_ms());
    sketch.plan(1, Some(met_ms), on("isolate", replica.clone()));
    sketch.plan(1, None, on("clock_step", replica).with("by", Value::Offset(-HOUR_US)));
    sketch.lengthen(met_ms + ms(sketch.takeover_z()));
}

/// The power fails, and only the issuer's machine boots again: nobody can confirm its clock.
fn last_one_reboots(sketch: &mut Sketch) {
    sketch.unfence();
    let at_ms = sketch.settled_ms();
    sketch.plan(at_ms, None, on("kill", Target::ALL));
    let back_ms = at_ms + ms(2 * sketch.config.silence_z.0) + sketch.draw.between(0, 5_000);
    sketch.plan(back_ms, None, on("restart", one(sketch.issuer)).with("wall", Value::Offset(0)));
    sketch.lengthen(back_ms + 1_000);
}

/// A node of another issuance, with the same secret, seals alone and then meets the others.
fn other_calendar(sketch: &mut Sketch) {
    sketch.unfence();
    let stranger = sketch.replica();
    let (id, genesis_ms) =
        (sketch.hosts[stranger.0].id.clone(), sketch.draw.between(1, 1_700_000) * 1_000_000);
    sketch.configure_one(stranger, |config| (config.issuer, config.genesis_ms) = (id.clone(), genesis_ms));
    let met_ms = sketch.settled_ms();
    sketch.plan(1, Some(met_ms), on("isolate", one(stranger)));
    sketch.lengthen(met_ms + ms(sketch.takeover_z()));
    sketch.is_complete = true;
}

/// A node that was forgotten when a new rate was rolled out is cut off, and hears a silence.
fn other_rate(sketch: &mut Sketch) {
    sketch.unfence();
    let forgotten = sketch.replica();
    sketch.configure_one(forgotten, |config| config.rate = Decimal::from_units(500_000_000_000));
    let (at_ms, lasts_ms) = (sketch.settled_ms(), ms(sketch.takeover_z()) + sketch.lasts());
    sketch.plan(at_ms, Some(lasts_ms), on("isolate", one(forgotten)));
    sketch.lengthen(at_ms + lasts_ms);
    sketch.is_complete = true;
}

/// The replicas return to a spine of three pages, and the issuer dies before they have the last. They may restart, and an operator may
/// give the rest up.
fn last_owner_dies(sketch: &mut Sketch) {
    let others = hosts(sketch.others());
    let mut at_ms = dies_between_pages(sketch, &sketch.others(), 2);
    if !sketch.draw.one_in(3) {
        at_ms += 2 * PAGE_MS + sketch.draw.between(0, 5_000);
        sketch.plan(at_ms, None, on("restart", others.clone()));
    }
    at_ms += ms(sketch.config.boot_grace_z.0 + sketch.takeover_z());
    if sketch.draw.one_in(2) {
        sketch.plan(at_ms, None, on("accept_loss", others));
    }
    sketch.last_until(at_ms + 1_000);
}

/// One replica returns to a spine of two pages, and the issuer dies after the first, with rows that nobody has asked for.
fn dies_while_one_catches_up(sketch: &mut Sketch) {
    let replica = sketch.replica();
    let at_ms = dies_between_pages(sketch, &[replica], 1);
    sketch.last_until(at_ms + ms(sketch.takeover_z()));
}

/// Keeps hosts down while the issuer seals more than so many pages, and kills it when it has sent them that many; returns when.
fn dies_between_pages(sketch: &mut Sketch, away: &[HostIx], pages: u64) -> u64 {
    let present = hosts((0..sketch.hosts.len()).map(HostIx).filter(|host| !away.contains(host)));
    let away = hosts(away.iter().copied());
    sketch.unfence();
    sketch.slow_down();
    // Rows that are joined fit into any page.
    sketch.configure(|config| (config.width, config.detail_z) = (1, Z(5_000)));
    let issuer = one(sketch.issuer);
    sketch.plan(1, None, on("kill", away.clone()));
    let back_ms = sketch.settled_ms() + ms(pages * PAGE_ROWS + sketch.draw.between(40, 80));
    let latency = std::time::Duration::from_millis(PAGE_MS);
    let slow = between("link", present, away.clone()).with("latency", Value::Range(latency, latency));
    sketch.plan(back_ms, Some(4 * PAGE_MS), slow);
    sketch.plan(back_ms, None, on("restart", away));
    let at_ms = back_ms + pages * PAGE_MS + sketch.draw.between(PAGE_MS / 2, PAGE_MS);
    sketch.plan(at_ms, None, on("kill", issuer));
    at_ms
}

/// No page reaches the first in rank any more, and then the issuer dies: the others answer that they know more.
fn first_in_rank_is_behind(sketch: &mut Sketch) {
    sketch.unfence();
    let at_ms = sketch.settled_ms();
    let lag_ms = ms(2 * sketch.config.pull_z.0 + sketch.config.width);
    let lasts_ms = lag_ms + ms(sketch.takeover_z());
    let first = one(sketch.others()[0]);
    sketch.drop_pages(at_ms, lasts_ms, Target::ALL, first);
    sketch.plan(at_ms + lag_ms, None, on("kill", one(sketch.issuer)));
    sketch.lengthen(at_ms + lasts_ms);
}

/// The last in rank issues for long, is replaced and returns. Then its successor dies.
fn former_issuer_is_back(sketch: &mut Sketch) {
    sketch.unfence();
    sketch.issuer = HostIx(sketch.hosts.len() - 1);
    let id = sketch.hosts[sketch.issuer.0].id.clone();
    sketch.configure(|config| config.issuer = id.clone());
    let (at_ms, away_ms) = (sketch.settled_ms(), ms(sketch.takeover_z()));
    sketch.plan(at_ms, Some(away_ms), on("isolate", one(sketch.issuer)));
    let died_ms = at_ms + away_ms + ms(2 * sketch.config.pull_z.0) + sketch.draw.between(3_000, 6_000);
    sketch.plan(died_ms, None, on("kill", HOLDER));
    sketch.lengthen(died_ms + away_ms);
}
