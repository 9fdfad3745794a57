//! Stories that random faults hardly ever produce.

use std::time::Duration;

use firedrill_core::config::SweepConfig;

use super::Sketch;
use crate::planning::planned::store;
use crate::scenario::catalog::{action, on};
use crate::scenario::model::{StoreSpec, StoreState, Target, Value, owner};

/// Adds one of them.
pub(super) fn tell(sketch: &mut Sketch) {
    match sketch.draw.between(0, 6) {
        0 => dies_settling(sketch),
        1 => swept_alive(sketch),
        2 => lost_answers(sketch),
        3 => forgotten_chunk(sketch),
        4 => forgotten_movements(sketch),
        5 => orphaned_in_the_future(sketch),
        _ => crossed_settles(sketch),
    }
}

/// A slow store, and the writer of a scope dies just when its sessions are replaced.
fn dies_settling(sketch: &mut Sketch) {
    let epochs = sketch.draw.between(1, 3);
    let latency = sketch.draw.millis(10, 300);
    let at_ms = epochs * sketch.epoch_ms + sketch.draw.between(0, 1_000);
    let whom = owner(&sketch.scope());
    let lasts = sketch.lasts();
    sketch.plan(1, Some(at_ms + 2_000), store(Target::ALL, StoreSpec { latency, ..StoreSpec::GOOD }));
    sketch.plan(at_ms, None, on("kill", whom.clone()));
    if sketch.draw.one_in(2) {
        let back = on("restart", Target::ANY);
        sketch.plan(at_ms + lasts, None, back);
    }
}

/// The store's clock leaps, so sessions are swept whose writers live.
fn swept_alive(sketch: &mut Sketch) {
    let at_ms = sketch.draw.between(sketch.epoch_ms, 4 * sketch.epoch_ms);
    for n in 0..sketch.draw.between(1, 4) {
        let by_us = i64::try_from(sketch.draw.between(3, 20) * sketch.epoch_ms * 1_000).unwrap_or(0);
        let by_us = if sketch.draw.one_in(3) { -by_us } else { by_us };
        let apart = sketch.draw.between(1, sketch.epoch_ms);
        sketch.plan(at_ms + n * apart, None, action("store_clock_step").with("by", Value::Offset(by_us)));
    }
}

/// A writer dies for good, and the store's clock goes back by an hour: its sessions seem not to have begun.
fn orphaned_in_the_future(sketch: &mut Sketch) {
    let at_ms = sketch.draw.between(sketch.epoch_ms, 4 * sketch.epoch_ms);
    let whom = owner(&sketch.scope());
    sketch.plan(at_ms, None, on("kill", whom));
    let back_ms = at_ms + sketch.draw.between(1, sketch.epoch_ms);
    sketch.plan(back_ms, None, action("store_clock_step").with("by", Value::Offset(-3_600_000_000)));
}

/// Nearly every answer is lost, and writers die in between.
fn lost_answers(sketch: &mut Sketch) {
    let at_ms = sketch.draw.between(1, 2 * sketch.epoch_ms);
    let share_ppm = sketch.draw.percent_ppm(40, 90);
    let lasts = sketch.draw.between(sketch.epoch_ms, 4 * sketch.epoch_ms);
    let spec = StoreSpec { latency: Duration::ZERO, state: StoreState::Ambiguous, share_ppm };
    sketch.plan(at_ms, Some(lasts), store(Target::ALL, spec));
    let whom = sketch.some();
    let back = on("restart", whom);
    let within = sketch.draw.between(1, lasts);
    sketch.plan(at_ms + within, None, back);
}

/// A writer is held while it settles, is swept by another, and continues where it was.
fn crossed_settles(sketch: &mut Sketch) {
    let latency = sketch.draw.millis(5, 200);
    let at_ms = sketch.draw.between(sketch.epoch_ms, 4 * sketch.epoch_ms);
    let whom = owner(&sketch.scope());
    let held_ms = 3 * sketch.epoch_ms + 3 * sketch.sweep_ms + sketch.draw.between(0, 3_000);
    let spec = StoreSpec { latency, ..StoreSpec::GOOD };
    sketch.plan(1, Some(at_ms + held_ms), store(Target::ALL, spec));
    sketch.plan(at_ms, Some(held_ms), on("pause", whom));
}

/// The store loses answers to writers that are held in the middle of their settles, and is back before they continue.
fn forgotten_chunk(sketch: &mut Sketch) {
    // Few steps, so that each is often the last.
    sketch.settles(&[16], 4);
    let latency_ms = sketch.draw.between(30, 60);
    // Sessions are exchanged for the first time.
    let held_at_ms = sketch.epoch_ms + sketch.draw.between(latency_ms, 5 * latency_ms);
    let lost_ms = sketch.draw.between(1, 2 * latency_ms);
    forgotten(sketch, Duration::from_millis(latency_ms), held_at_ms - lost_ms, (held_at_ms, Target::ALL));
}

/// The same from before the session was closed, with many steps; and the store's clock jumps, so others settle it by
/// the time the writer continues.
fn forgotten_movements(sketch: &mut Sketch) {
    sketch.epoch_ms = 3_000;
    sketch.settles(&[1], 8);

    for netting in sketch.hosts.iter_mut().filter_map(|host| host.netting.as_mut()) {
        netting.epoch_max_age_ms = 3_000;
        netting.sweep = SweepConfig { every_ms: 1_000, limit: 100, settle_older_than_ms: Some(6_000) };
    }
    let latency = sketch.draw.millis(40, 120);
    let held_at_ms = sketch.epoch_ms + sketch.draw.between(300, 700);
    let from_ms = sketch.epoch_ms - sketch.draw.between(0, 200);
    let whom = owner(&sketch.scope());
    let crash_ms = forgotten(sketch, latency, from_ms, (held_at_ms, whom));
    sketch.plan(crash_ms, None, action("store_clock_step").with("by", Value::Offset(3_600_000_000)));
}

/// Lets a slow store be unsynced from a moment on, holds somebody, and crashes the store; yields when.
fn forgotten(sketch: &mut Sketch, latency: Duration, from_ms: u64, held: (u64, Target)) -> u64 {
    let (held_at_ms, whom) = held;
    let slow = StoreSpec { latency, ..StoreSpec::GOOD };
    let unsynced = StoreSpec { state: StoreState::Unsynced, ..slow };
    let held_ms = sketch.draw.between(1_500, 2_500);
    let crash_ms = held_at_ms + sketch.draw.between(10, 200);
    let until_ms = held_at_ms + held_ms;
    sketch.plan(1, Some(sketch.limit_ms), store(Target::ALL, slow));
    sketch.plan(from_ms, Some(until_ms - from_ms), store(Target::ALL, unsynced));
    sketch.plan(held_at_ms, Some(held_ms), on("pause", whom));
    sketch.plan(crash_ms, None, action("crash_store").with("crash", Value::Truth(true)));
    crash_ms
}
