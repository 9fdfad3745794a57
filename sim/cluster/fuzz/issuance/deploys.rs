//! Deploys: nodes stop and return within seconds, sooner than any interval of the issuance, and some take a new secret with them.

use std::time::Duration;

use super::{Sketch, hosts, ms};
use crate::fuzz::Venue;
use crate::planning::planned::one;
use crate::scenario::catalog::{between, on};
use crate::scenario::model::{HOLDER, HostIx, Target};

/// The stages of replacing a secret, in their order.
const STAGES: [&str; 3] = ["install", "use", "remove"];

/// One node after the other, once or twice. Where frames are signed, half of these deploys replace the secret, a stage in each of three
/// passes.
pub(super) fn rolling(sketch: &mut Sketch) {
    let rotates = sketch.venue != Venue::Fast && sketch.draw.one_in(2);
    let passes = if rotates { STAGES.len() } else { 1 + sketch.draw.index(2) };
    let mut order: Vec<HostIx> = (0..sketch.hosts.len()).map(HostIx).collect();
    let first = sketch.draw.index(order.len());
    order.rotate_left(first);
    if sketch.draw.one_in(2) {
        order.reverse();
    }
    let mut at_ms = issuing_ms(sketch);
    for stage in STAGES.into_iter().take(passes) {
        for host in order.iter().copied() {
            if rotates {
                sketch.plan(at_ms - 1, None, on("rotate_secret", one(host)).with("stage", stage));
            }
            at_ms = bounce(sketch, at_ms, one(host)) + sketch.draw.between(500, 6_000);
        }
    }
    sketch.lengthen(at_ms + ms(sketch.config.pull_z.0));
}

/// The secret is replaced while the nodes run, and while whatever else happens.
pub(super) fn rotation(sketch: &mut Sketch) {
    let mut at_ms = sketch.draw.between(1, ms(sketch.limit_z) / 2);
    for stage in STAGES {
        for host in (0..sketch.hosts.len()).map(HostIx) {
            sketch.plan(at_ms, None, on("rotate_secret", one(host)).with("stage", stage));
            at_ms += sketch.draw.between(1, 1_000);
        }
    }
    sketch.lengthen(at_ms);
}

/// Again and again, the issuer is back before everybody has pulled from its successor. Whom it hears first is chance.
pub(super) fn back_after_the_handover(sketch: &mut Sketch) {
    let mut at_ms = calm_stop(sketch);
    for _ in 0..8 {
        let back_ms = at_ms + sketch.draw.between(800, 1_500);
        sketch.plan(back_ms, None, on("restart", Target::DOWN));
        at_ms = back_ms + sketch.draw.between(6_000, 9_000);
        sketch.plan(at_ms, None, on("stop", HOLDER));
    }
    sketch.lengthen(at_ms);
}

/// The issuer is back while the first row of its successor waits for a slow disk.
pub(super) fn back_during_the_handover(sketch: &mut Sketch) {
    let at_ms = calm_stop(sketch);
    let slow = on("disk", hosts(sketch.others())).with("latency", Duration::from_millis(2_900));
    sketch.plan(at_ms + 500, Some(10_000), slow);
    let back_ms = at_ms + sketch.draw.between(600, 1_500);
    sketch.plan(back_ms, None, on("restart", one(sketch.issuer)));
    sketch.lengthen(back_ms + ms(sketch.config.boot_grace_z.0));
}

/// The issuer is back at once, and the first in rank does not hear that. It gets the new rows from a third node, and is fit only then.
pub(super) fn back_unheard(sketch: &mut Sketch) {
    let at_ms = calm_stop(sketch);
    let (issuer, first) = (one(sketch.issuer), one(sketch.others()[0]));
    let unfit_ms = ms(sketch.config.boot_grace_z.0 + 3 * sketch.config.pull_z.0);
    let lasts_ms = unfit_ms + ms(sketch.takeover_z());
    sketch.plan(at_ms - 1, None, on("pause_issuance", first.clone()));
    sketch.plan(at_ms + 300, Some(lasts_ms), between("cut", issuer.clone(), first.clone()));
    // Everybody else has to have heard it before they would elect.
    let others = hosts(sketch.others().into_iter().skip(1));
    sketch.plan(at_ms - 1, None, on("pause_issuance", others.clone()));
    let back_ms = at_ms + sketch.draw.between(310, 2_000);
    sketch.plan(back_ms, None, on("restart", issuer));
    sketch.plan(back_ms + 4_000, None, on("resume_issuance", others));
    sketch.plan(at_ms + unfit_ms, None, on("resume_issuance", first));
    sketch.lengthen(at_ms + lasts_ms);
}

/// A moment when somebody issues, with a fence too.
fn issuing_ms(sketch: &mut Sketch) -> u64 {
    sketch.settled_ms() + ms(sketch.config.fence_z.0)
}

/// Stops the issuer of a cluster without a fence, on a network that loses nothing; returns when.
fn calm_stop(sketch: &mut Sketch) -> u64 {
    sketch.unfence();
    sketch.slow_down();
    sketch.net.loss_ppm = 0;
    let at_ms = sketch.settled_ms();
    sketch.plan(at_ms, None, on("stop", one(sketch.issuer)));
    at_ms
}

/// Stops a host and starts it again: before the others elect, while they do, or later. Returns when it is back.
fn bounce(sketch: &mut Sketch, at_ms: u64, host: Target) -> u64 {
    let (least_ms, most_ms) = sketch.draw.pick(&[(260, 700), (260, 1_500), (1_000, 8_000)]);
    let back_ms = at_ms + sketch.draw.between(least_ms, most_ms);
    sketch.plan(at_ms, None, on("stop", host.clone()));
    sketch.plan(back_ms, None, on("restart", host));
    back_ms
}
