//! Stories of deploys: hosts restart in turn and fold their counts, also beside hosts that do not fold.

use super::{INTERVALS_MAX, Sketch};
use crate::planning::draw::Draw;
use crate::planning::planned::one;
use crate::scenario::Folding;
use crate::scenario::catalog::on;
use crate::scenario::model::{Host, HostIx};

/// Now and then a host of any drill does not fold, or not before its upgrade; rarely two.
pub(super) fn legacy_hosts(sketch: &mut Sketch) {
    let mut draw = Draw::new(sketch.seed, "legacy hosts");
    // Of two hosts with one id, nobody can tell which one folds.
    if sketch.hosts.iter().skip(1).any(|host| host.id == sketch.hosts[0].id) {
        return sketch.hosts.iter_mut().for_each(|host| fold(host, Folding::WhenFull));
    }
    // Such a node stops pushing when its document outgrows the frame, and then no view agrees.
    if sketch.workloads.len() > 2 || !draw.one_in(12) {
        return;
    }
    for _ in 0..draw.pick(&[1, 1, 1, 2]) {
        let host = draw.index(sketch.hosts.len());
        fold(&mut sketch.hosts[host], draw.pick(&[Folding::Never, Folding::AfterRestart]));
    }
}

/// Few drills fill a document, so in some the hosts fold without that: all of them, or some as during an upgrade.
pub(super) fn eager_hosts(sketch: &mut Sketch) {
    let mut draw = Draw::new(sketch.seed, "eager hosts");
    let has_legacy_host = sketch.hosts.iter().any(|host| Folding::of(&host.config).is_off(0));
    if sketch.workloads.is_empty() || draw.one_in(if has_legacy_host { 4 } else { 2 }) {
        return;
    }

    let is_mixed = draw.one_in(4);
    for host in sketch.hosts.iter_mut().filter(|host| Folding::of(&host.config) == Folding::WhenFull) {
        if !is_mixed || draw.one_in(2) {
            fold(host, Folding::Always);
        }
    }
}

/// One host after the other stops and starts, at once or when the one before has folded.
pub(super) fn rolling(sketch: &mut Sketch) {
    if sketch.draw.one_in(2) {
        return a_host_outlives_all(sketch);
    }

    let mut at_ms = begin(sketch);
    for _ in 0..sketch.draw.between(1, 3) {
        at_ms = deploy(sketch, at_ms, None);
    }
}

/// One host is away while all others lose power, count on and deploy. Only that host still has the counts from before.
fn a_host_outlives_all(sketch: &mut Sketch) {
    let host = sketch.host();
    let at_ms = begin(sketch);
    let others = sketch.others(&[host]);

    let kill_ms = at_ms + sketch.suspicion_ms;
    sketch.plan(kill_ms, None, on("kill", others.clone()));
    sketch.plan(kill_ms + sketch.push_ms, None, on("restart", others));

    let deploy_ms = kill_ms + sketch.suspicions(15, 30);
    let back_ms = deploy(sketch, deploy_ms, Some(host)) + sketch.suspicions(20, 40);
    let away = sketch.draw.pick(&["pause", "isolate"]);
    sketch.plan(at_ms, Some(back_ms - at_ms), on(away, one(host)));
}

/// The others deploy while a host that does not fold is held or cut off, for about as long as it takes to forget it.
pub(super) fn while_a_legacy_host_is_away(sketch: &mut Sketch) {
    if sketch.draw.one_in(2) {
        return a_legacy_host_outlives_all(sketch);
    }
    let (host, mut at_ms) = (legacy_host(sketch), begin(sketch));
    let lasts_ms = sketch.suspicions(180, 280);
    let away = sketch.draw.pick(&["pause", "isolate"]);
    sketch.plan(at_ms, Some(lasts_ms), on(away, one(host)));
    if sketch.draw.one_in(2) {
        // Then nobody remembers it.
        let others = sketch.others(&[host]);
        sketch.plan(at_ms, None, on("kill", others.clone()));
        sketch.plan(at_ms + sketch.push_ms, None, on("restart", others));
        at_ms += 2 * sketch.push_ms;
    }
    let mut deploy_ms = at_ms;
    for _ in 0..sketch.draw.between(0, 2) {
        deploy_ms += sketch.suspicions(0, 110);
        deploy_ms = deploy(sketch, deploy_ms, Some(host));
    }
}

/// All others restart while a host that does not fold is held, so nobody remembers it. They deploy and fold before it goes on,
/// and deploy again afterwards.
fn a_legacy_host_outlives_all(sketch: &mut Sketch) {
    let (host, at_ms) = (legacy_host(sketch), begin(sketch));
    // Its last frames have arrived by then.
    let restart_ms = at_ms + sketch.suspicion_ms;
    sketch.plan(restart_ms, None, on("restart", sketch.others(&[host])));
    let deploy_ms = restart_ms + sketch.suspicions(15, 30);
    let folded_ms = deploy(sketch, deploy_ms, Some(host)) + sketch.suspicions(20, 40);
    sketch.plan(at_ms, Some(folded_ms - at_ms), on("pause", one(host)));
    let again_ms = folded_ms + sketch.suspicions(50, 70);
    deploy(sketch, again_ms, Some(host));
}

/// The others deploy beside a host that does not fold, which is then held until they have forgotten it.
pub(super) fn until_a_legacy_host_is_forgotten(sketch: &mut Sketch) {
    let (host, at_ms) = (legacy_host(sketch), begin(sketch));
    let at_ms = deploy(sketch, at_ms, Some(host));
    let lasts_ms = sketch.suspicions(215, 260);
    sketch.plan(at_ms, Some(lasts_ms), on("pause", one(host)));
}

/// A host that does not fold leaves, the others deploy and fold, and it comes back with nothing.
pub(super) fn before_a_legacy_host_joins(sketch: &mut Sketch) {
    let (host, at_ms) = (legacy_host(sketch), begin(sketch));
    sketch.plan(at_ms, None, on("stop", one(host)));
    let deploy_ms = at_ms + sketch.suspicions(0, 120);
    deploy(sketch, deploy_ms, Some(host));
    let back_ms = at_ms + sketch.suspicions(95, 200);
    sketch.plan(back_ms, None, on("restart", one(host)));
    deploy(sketch, back_ms, Some(host));
}

/// Makes room for a long story with something to count, and says when it begins.
fn begin(sketch: &mut Sketch) -> u64 {
    sketch.pace(sketch.push_ms, 3 * sketch.push_ms);
    sketch.limit_ms = INTERVALS_MAX * sketch.push_ms;
    if sketch.workloads.is_empty() {
        sketch.counter("sightings", 2 * sketch.push_ms, Vec::new());
    }
    sketch.opening()
}

fn fold(host: &mut Host, folding: Folding) {
    folding.apply(&mut host.config).expect("a drawn host has no other facts");
}

fn legacy_host(sketch: &mut Sketch) -> HostIx {
    let host = sketch.host();
    fold(&mut sketch.hosts[host.0], Folding::Never);
    host
}

/// Stops and starts every host but the spared one, and says when that is over.
fn deploy(sketch: &mut Sketch, mut at_ms: u64, spared: Option<HostIx>) -> u64 {
    for host in (0..sketch.starters()).map(HostIx).filter(|host| Some(*host) != spared) {
        sketch.plan(at_ms, None, on("stop", one(host)));
        at_ms += sketch.draw.between(1, 2 * sketch.push_ms);
        sketch.plan(at_ms, None, on("restart", one(host)));
        at_ms += sketch.draw.between(sketch.push_ms, 2 * sketch.suspicion_ms);
    }
    at_ms
}
