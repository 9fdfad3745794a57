//! Sequences of events that random faults hardly ever produce; each is known to fail if a certain rule is missing.

use super::{Sketch, hosts, ms};
use crate::planning::planned::one;
use crate::scenario::catalog::{action, between, on};
use crate::scenario::model::{HostIx, Target, Value};

/// Plans one story.
pub(super) fn tell(sketch: &mut Sketch) {
    let tell = sketch.draw.pick(&[
        issuer_dies_and_returns,
        duel_at_one_epoch,
        lost_tail,
        full_disk,
        clock_ahead,
        slept_through,
        cold_start,
        lagging_catch_up,
        asks_before_it_is_known,
        asks_before_it_is_known,
        clock_wrong_alone,
        clock_wrong_alone,
    ]);
    tell(sketch);
}

/// The issuer dies at full speed, its successor takes over, it returns, perhaps without its disk or with a clock
/// that steps.
fn issuer_dies_and_returns(sketch: &mut Sketch) {
    let at_ms = sketch.settled_ms();
    let back_ms = at_ms + ms(sketch.takeover_z()) + sketch.draw.between(0, 4_000);
    let issuer = one(sketch.issuer);
    sketch.plan(at_ms, None, on("kill", issuer.clone()));
    let back = sketch.restart(issuer);
    sketch.plan(back_ms, None, back);
    sketch.lengthen(back_ms + ms(sketch.config.boot_grace_z.0));
}

/// Two sides without the issuer promote at the same epoch, while one way of a third pair is cut.
fn duel_at_one_epoch(sketch: &mut Sketch) {
    let others = sketch.others();
    let at_ms = sketch.settled_ms();
    let lasts_ms = ms(sketch.takeover_z()) + sketch.draw.between(0, 3_000);
    // With one other host there is nothing to split: it is cut off from the issuer that sleeps.
    let middle = sketch.draw.index(others.len()).max(1);
    let (one_side, other_side) = others.split_at(middle);
    let sides = [one_side, other_side].into_iter().filter(|side| !side.is_empty());
    let groups: Vec<Target> = sides.map(|side| hosts(side.iter().copied())).collect();
    let issuer = one(sketch.issuer);
    sketch.plan(at_ms, Some(lasts_ms), on("pause", issuer.clone()));
    sketch.plan(at_ms + 1, Some(lasts_ms), action("partition").with("groups", groups));
    if sketch.draw.one_in(2) {
        let (from, to) = sketch.way();
        sketch.plan(at_ms, Some(2 * lasts_ms), between("cut", one(from), one(to)));
    }
    sketch.lengthen(at_ms + 2 * lasts_ms);
}

/// A disk does not sync, its node dies and returns within a pull: its numbers must not be used twice.
fn lost_tail(sketch: &mut Sketch) {
    let at_ms = sketch.settled_ms();
    let issuer = one(sketch.issuer);
    let written_ms = ms(sketch.config.pull_z.0 + 2) + sketch.draw.between(0, 3_000);
    sketch.plan(at_ms, None, on("disk", issuer.clone()).with("state", "unsynced"));
    sketch.plan(at_ms + written_ms, None, on("kill", issuer.clone()));
    let down_ms = sketch.draw.between(1, ms(sketch.config.silence_z.0));
    let restart = on("restart", issuer);
    sketch.plan(at_ms + written_ms + down_ms, None, restart);
    sketch.lengthen(at_ms + written_ms + down_ms + ms(sketch.takeover_z()));
}

/// The issuer can be reached and cannot seal.
fn full_disk(sketch: &mut Sketch) {
    let at_ms = sketch.settled_ms();
    let state = sketch.draw.pick(&["full", "stalled"]);
    let lasts_ms = ms(sketch.takeover_z()) + sketch.lasts();
    let target = one(sketch.issuer);
    sketch.plan(at_ms, Some(lasts_ms), on("disk", target).with("state", state));
    if sketch.draw.one_in(2) {
        let heir = sketch.others()[0];
        sketch.plan(at_ms, Some(lasts_ms), on("disk", one(heir)).with("state", state));
    }
    sketch.lengthen(at_ms + lasts_ms);
}

/// The issuer's wall clock is an hour ahead, or was when it began.
fn clock_ahead(sketch: &mut Sketch) {
    let target = one(sketch.issuer);
    if sketch.draw.one_in(2) {
        let at_ms = sketch.settled_ms();
        sketch.plan(at_ms, None, on("clock_step", target).with("by", Value::Offset(3_600_000_000)));
        sketch.lengthen(at_ms + ms(sketch.takeover_z()));
    } else {
        let by_us = sketch.offset_us();
        sketch.plan(1, None, on("clock_step", target).with("by", Value::Offset(by_us)));
    }
}

/// A node is cut off, mostly the issuer, and meanwhile its wall clock is wrong: it steps, or the machine restarts with it.
/// It is set right before the node is back, or after, or never.
fn clock_wrong_alone(sketch: &mut Sketch) {
    let at_ms = sketch.settled_ms();
    let lasts_ms = ms(sketch.config.boot_grace_z.0) + sketch.lasts();
    let target = one(sketch.host());
    sketch.plan(at_ms, Some(lasts_ms), on("isolate", target.clone()));
    let wrong_ms = at_ms + sketch.draw.between(0, lasts_ms / 2);
    let by_us = sketch.offset_us();
    let verb = if sketch.draw.one_in(2) {
        let lose_disk = sketch.draw.one_in(4);
        on("restart", target.clone())
            .with("wall", Value::Offset(by_us))
            .with_some("lose_disk", lose_disk.then_some(Value::Truth(true)))
    } else {
        on("clock_step", target.clone()).with("by", Value::Offset(by_us))
    };
    sketch.plan(wrong_ms, None, verb);
    if !sketch.draw.one_in(4) {
        let right_ms = wrong_ms + sketch.draw.between(1, 2 * lasts_ms);
        sketch.plan(right_ms, None, on("clock_step", target).with("by", Value::Offset(-by_us)));
    }
    sketch.lengthen(at_ms + lasts_ms + ms(sketch.takeover_z()));
}

/// The issuer sleeps past the silence and wakes while its successor takes over.
fn slept_through(sketch: &mut Sketch) {
    let at_ms = sketch.settled_ms();
    let silence_ms = ms(sketch.config.silence_z.0);
    let lasts_ms =
        silence_ms + sketch.draw.between(0, ms(sketch.config.check_z.0 + sketch.config.pull_z.0) + 3_000);
    let target = one(sketch.issuer);
    sketch.plan(at_ms, Some(lasts_ms), on("pause", target));
    sketch.lengthen(at_ms + lasts_ms + ms(sketch.takeover_z()));
}

/// Everybody starts cut off from the issuer, or from everybody.
fn cold_start(sketch: &mut Sketch) {
    let lasts_ms = ms(sketch.takeover_z() + sketch.config.boot_grace_z.0);
    let groups = if sketch.draw.one_in(2) {
        vec![one(sketch.issuer)]
    } else {
        (0..sketch.hosts.len()).map(|host| one(HostIx(host))).collect()
    };
    sketch.plan(1, Some(lasts_ms), action("partition").with("groups", groups));
    sketch.lengthen(2 * lasts_ms);
}

/// The issuer's last rows reach nobody before it dies; they merge back after its successor caught up.
fn lagging_catch_up(sketch: &mut Sketch) {
    let at_ms = sketch.settled_ms();
    let lag_ms = ms(sketch.draw.between(1, sketch.config.silence_z.0));
    let issuer = one(sketch.issuer);
    sketch.plan(at_ms, Some(lag_ms + 1), between("cut", issuer.clone(), Target::ALL));
    sketch.plan(at_ms + lag_ms, None, on("kill", issuer.clone()));
    let back_ms = at_ms + lag_ms + ms(sketch.takeover_z());
    let restart = on("restart", issuer);
    sketch.plan(back_ms, None, restart);
    sketch.lengthen(back_ms + ms(sketch.takeover_z()));
}

/// A node restarts twice within a push interval, the second time with an older clock: requests of its first boot may
/// have arrived before any document announced that boot.
fn asks_before_it_is_known(sketch: &mut Sketch) {
    let at_ms = sketch.settled_ms();
    let target = one(sketch.host());
    let restart = |by: Option<i64>, target: &Target| {
        on("restart", target.clone()).with_some("wall", by.map(Value::Offset))
    };
    let again_ms = sketch.draw.between(20, 400);
    let back_us = i64::try_from(sketch.draw.between(again_ms, 3_000) * 1_000).unwrap_or(0);
    sketch.plan(at_ms, None, restart(None, &target));
    sketch.plan(at_ms + again_ms, None, restart(Some(-back_us), &target));
}
