//! Contests for the promises of electors: combinations that have to occur at the right moment before a fence that
//! lacks one of its rules fails.
//!
//! Each also exists as a hand-written drill (`firedrill list sabotages` names it); here its times are random.

use std::time::Duration;

use firedrill_core::config::IssuanceConfig;
use firedrill_core::issuance::window::Z;

use super::{Sketch, hosts, ms};
use crate::planning::planned::one;
use crate::scenario::catalog::{between, on};
use crate::scenario::model::{HostIx, Target};

/// Plans one contest.
pub(super) fn tell(sketch: &mut Sketch) {
    let tell = sketch.draw.pick(&[
        late_promise,
        late_promise,
        restarted_elector,
        restarted_elector,
        power_after_promise,
        taking_turns,
        two_halves,
        longer_fence,
    ]);
    tell(sketch);
}

impl Sketch {
    /// As many electors as make a majority with the issuer, and all others.
    fn just_a_majority(&mut self) -> (Target, Target) {
        let mut others = self.others();
        let first = self.draw.index(others.len());
        others.rotate_left(first);
        let (electors, others) = others.split_at(self.hosts.len() / 2);
        (hosts(electors.iter().copied()), hosts(others.iter().copied()))
    }

    /// Cuts both ways between two sides.
    fn cut_off(&mut self, at_ms: u64, lasts_ms: u64, one: &Target, other: &Target) {
        for (from, to) in [(one, other), (other, one)] {
            let verb = between("cut", from.clone(), to.clone());
            self.plan(at_ms, Some(lasts_ms), verb);
        }
    }
}

/// The answers of just enough electors are held up for most of a fence, while the issuer's questions no longer reach
/// them. When the answers arrive, their promises have almost expired, and the electors support another node next.
fn late_promise(sketch: &mut Sketch) {
    let (electors, others) = sketch.just_a_majority();
    let (silence_ms, fence_ms) = (ms(sketch.config.silence_z.0), ms(sketch.config.fence_z.0));
    let issuer = one(sketch.issuer);
    let at_ms = sketch.settled_ms();
    let apart_ms = 3 * silence_ms + ms(sketch.takeover_z());
    sketch.cut_off(at_ms, apart_ms, &issuer, &others);
    let held_ms = fence_ms * sketch.draw.between(60, 100) / 100;
    sketch.plan(at_ms, Some(held_ms), between("hold", electors.clone(), issuer.clone()));
    let asked_ms = fence_ms * sketch.draw.between(5, 40) / 100;
    sketch.plan(at_ms + asked_ms, Some(apart_ms), between("cut", issuer.clone(), electors));
    sketch.plan(at_ms + held_ms + 100, Some(apart_ms - held_ms), on("isolate", issuer));
    sketch.lengthen(at_ms + apart_ms);
}

/// An issuer holds with just enough promises and its rows reach nobody, so the others see a silence. Its electors restart as the issuer
/// is cut off, perhaps with a shorter fence, and others ask for what they have forgotten.
fn restarted_elector(sketch: &mut Sketch) {
    sketch.slow_down();
    if sketch.draw.one_in(2) {
        let fence_z = Z(sketch.fence_least_z());
        for host in &mut sketch.hosts {
            host.restarted = host.issuance.clone().map(|config| IssuanceConfig { fence_z, ..config });
        }
    }
    let (electors, others) = sketch.just_a_majority();
    let (silence_ms, fence_ms) = (ms(sketch.config.silence_z.0), ms(sketch.config.fence_z.0));
    let issuer = one(sketch.issuer);
    let at_ms = sketch.settled_ms() + fence_ms;
    let wait_ms = ms(sketch.takeover_z()) + sketch.draw.between(0, 2 * fence_ms);
    let apart_ms = wait_ms + 2 * silence_ms;
    sketch.drop_pages(at_ms, apart_ms, issuer.clone(), electors.clone());
    sketch.cut_off(at_ms, apart_ms, &issuer, &others);
    // Nobody waits for them to take over. The restart ends the pause.
    sketch.plan(at_ms, None, on("pause_issuance", electors.clone()));
    sketch.plan(at_ms + wait_ms, Some(2 * silence_ms), on("isolate", issuer));
    sketch.plan(at_ms + wait_ms, None, on("restart", electors));
    sketch.lengthen(at_ms + apart_ms);
}

/// The issuer still has a long fence when everybody else has a short one, and is cut off.
fn longer_fence(sketch: &mut Sketch) {
    sketch.configure_one(sketch.issuer, |config| (config.silence_z, config.fence_z) = (Z(60), Z(45)));
    let at_ms = sketch.settled_ms() + ms(60);
    let lasts_ms = ms(sketch.takeover_z() + 2 * sketch.config.fence_z.0);
    sketch.plan(at_ms, Some(lasts_ms), on("isolate", one(sketch.issuer)));
    sketch.lengthen(at_ms + lasts_ms);
}

/// Disks are slow when the issuer dies, and the power of its electors fails right after they promised its successor an
/// epoch. The issuer is back with those that forgot.
fn power_after_promise(sketch: &mut Sketch) {
    let others = sketch.others();
    let at_ms = sketch.settled_ms();
    let (silence_ms, check_ms) = (ms(sketch.config.silence_z.0), ms(sketch.config.check_z.0));
    let slow_ms = (check_ms * sketch.draw.between(50, 95) / 100).max(1);
    let voted_ms = silence_ms + sketch.draw.between(0, check_ms + slow_ms);
    let slow_for_ms = 2 * voted_ms + ms(sketch.takeover_z());
    let slow = on("disk", hosts(others.iter().copied())).with("latency", Duration::from_millis(slow_ms));
    sketch.plan(at_ms, Some(slow_for_ms), slow);
    let died_ms = at_ms + slow_ms;
    let issuer = sketch.issuer;
    sketch.plan(died_ms, None, on("kill", one(issuer)));
    sketch.plan(died_ms + voted_ms, None, on("kill", hosts(others.iter().copied())));
    let back: Vec<HostIx> = std::iter::once(issuer).chain(others.into_iter().skip(1)).collect();
    let restart = on("restart", hosts(back));
    let back_ms = died_ms + voted_ms + sketch.draw.between(1, 2_000);
    sketch.plan(back_ms, None, restart);
    sketch.lengthen(died_ms + voted_ms + 2 * silence_ms);
}

/// Claimants take turns: each loses the majority that it had, to others who have not heard of its epoch.
fn taking_turns(sketch: &mut Sketch) {
    let mut at_ms = sketch.settled_ms();
    for _ in 0..3 {
        let away = one(HostIx(sketch.draw.index(sketch.hosts.len())));
        let lasts_ms = ms(sketch.takeover_z()) + sketch.draw.between(0, ms(sketch.config.fence_z.0));
        sketch.plan(at_ms, Some(lasts_ms), on("isolate", away));
        at_ms += lasts_ms + sketch.draw.between(0, ms(sketch.config.check_z.0));
    }
    sketch.lengthen(at_ms);
}

/// Two sides share the electors in between and claim at once.
fn two_halves(sketch: &mut Sketch) {
    let at_ms = sketch.settled_ms();
    let lasts_ms = 2 * ms(sketch.takeover_z()) + sketch.draw.between(0, ms(sketch.config.silence_z.0));
    let others = sketch.others();
    let issuer = one(sketch.issuer);
    sketch.plan(at_ms, Some(lasts_ms), on("isolate", issuer));
    let (low, high) = (one(others[0]), one(others[1]));
    sketch.cut_off(at_ms, lasts_ms, &low, &high);
    sketch.lengthen(at_ms + lasts_ms);
}
