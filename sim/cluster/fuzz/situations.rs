//! The drill of one promise: its situation on a small cluster, with some clients.

use std::time::Duration;

use firedrill_core::id::CounterName;

use super::calls::with_calls;
use super::deployments::{self, Source};
use super::venue::Venue;
use crate::oracles::promises::row::{Paying, Promise};
use crate::oracles::promises::settings::Platform;
use crate::oracles::promises::situation::{Lack, Situation};
use crate::planning::draw::Draw;
use crate::scenario::model::{Scenario, Transfers, Work};
use crate::shrink::settled;

/// A promise is not tried if the settings of a file would make its drill longer than this.
const LIMIT_MAX: Duration = Duration::from_mins(20);

pub(super) fn draw(promise: &Promise, seed: u64, venue: Venue, source: Source<'_>) -> Result<Scenario, Lack> {
    let mut draw = Draw::new(seed, promise.name);
    let deployment = deployments::draw(&mut draw, &promise.needs, source, venue)?;

    let push_ms = deployment.hosts[0].config.push_interval_ms;
    let has_netting = deployment.hosts[0].netting.is_some();
    let has_payments = has_netting && !draw.one_in(3);
    let has_counters = promise.needs.netting == Paying::None && draw.one_in(2);

    let tick = (venue == Venue::Turmoil).then(|| Duration::from_millis(venue.tick_ms()));
    let mut situation =
        Situation::new(draw, deployment, Platform { has_connections: venue != Venue::Fast, tick });
    if promise.needs.netting == Paying::None && !situation.settings.has_prompt_network() {
        return Err("a lower latency");
    }
    (promise.situation)(&mut situation);

    let is_scripted = situation.is_scripted;
    if !is_scripted && !situation.has_work() {
        if has_payments {
            situation.work(Work::Transfer(Transfers { wallets: 6, ..Transfers::USUAL }), 100);
        }
        if has_counters {
            let counter = CounterName::new("sightings").expect("a word is the name of a counter");
            situation.work(Work::Increment { counter, counters: 1, by: 1, on: Vec::new() }, push_ms * 3 / 2);
        }
    }

    let span = promise.span(&situation.settings);
    let mut drill = situation.scenario(seed, span)?;
    drill.about = format!("Drawn from seed {seed} for the promise {}.", promise.name);
    if let Source::File(file) = source {
        drill.oracles_off.clone_from(&file.oracles_off);
        drill.settle_within = file.settle_within;
        drill.same_millisecond = file.same_millisecond;
    }

    if !is_scripted && (has_payments || !has_netting) {
        drill = with_calls(drill, venue);
    }
    if drill.time_limit > LIMIT_MAX {
        return Err("shorter timers");
    }
    settled(drill).ok_or("other settings")
}
