//! Stories about bytes and connections, for the full wire: strangers, corrupted frames, full pipes, dead dials.

use std::net::SocketAddr;
use std::time::Duration;

use super::{INTERVALS_MAX, Sketch};
use crate::planning::planned::one;
use crate::scenario::catalog::{action, between, on};
use crate::scenario::model::{FloodKind, HostIx, Target, Value};

/// The stories, one drawn as often as the other.
const STORIES: &[fn(&mut Sketch)] = &[
    strangers,
    strangers_that_wait,
    spoiled_frames,
    spoiled_frames,
    full_pipe,
    full_pipe,
    a_stop_beside_the_dead,
    another_port,
    captured_frame_on_every_connection,
    captured_frame_on_every_connection,
    rotated_secret,
];

const FLOODS: [FloodKind; 4] =
    [FloodKind::Silent, FloodKind::Garbage, FloodKind::Oversize, FloodKind::HalfFrame];

/// Plans one of them.
pub(super) fn tell(sketch: &mut Sketch) {
    sketch.has_wire_story = true;
    let story = sketch.draw.index(STORIES.len());
    STORIES[story](sketch);
}

/// Strangers of every kind, one after the other, while a member forges and a link corrupts.
fn strangers(sketch: &mut Sketch) {
    let mut at_ms = sketch.opening();
    for garbage in FLOODS {
        let ((from, to), connections) = (sketch.way(), sketch.draw.pick(&[5, 140]));
        let (from, to) = (one(from), one(to));
        let flood = action("flood")
            .with("to", to.clone())
            .with("connections", Value::Count(connections))
            .with("send", garbage.name());
        let forge = action("forge_frames")
            .with("sender", from.clone())
            .with("to", to.clone())
            .with("count", Value::Count(4));
        let rate_ppm = sketch.draw.percent_ppm(5, 60);
        let corrupt = between("corrupt_frames", from.clone(), to.clone()).with("rate", Value::Ppm(rate_ppm));
        let half_open = between("half_open", from, to);
        for verb in [flood, forge, corrupt, half_open] {
            if sketch.draw.one_in(2) {
                let lasts_ms = verb.is("corrupt_frames").then(|| sketch.suspicions(5, 30));
                sketch.plan(at_ms, lasts_ms, verb);
                at_ms += sketch.draw.between(0, 2 * sketch.push_ms);
            }
        }
    }
}

/// Strangers who stay for longer than a connection may say nothing, which is ten seconds at least.
fn strangers_that_wait(sketch: &mut Sketch) {
    let push_ms = 100.max(sketch.push_ms);
    let suspicion_ms = push_ms * sketch.draw.pick(&[3, 4]);
    sketch.pace(push_ms, suspicion_ms);
    let (to, at_ms) = (sketch.host(), sketch.opening().min(1_000));
    let connections = sketch.draw.pick(&[1, 5, 140]);
    let garbage = sketch.draw.pick(&[FloodKind::HalfFrame, FloodKind::HalfFrame, FloodKind::Silent]);
    sketch.plan(
        at_ms,
        None,
        action("flood")
            .with("to", one(to))
            .with("connections", Value::Count(connections))
            .with("send", garbage.name()),
    );
    sketch.limit_ms = INTERVALS_MAX * push_ms;
}

/// Bits flip on every link for most of the drill. One flip in a hundred hits what a frame says of its sender.
fn spoiled_frames(sketch: &mut Sketch) {
    let suspicion_ms = 20 * sketch.draw.pick(&[5, 8, 20]);
    sketch.pace(20, suspicion_ms);
    let at_ms = sketch.draw.between(1, 4 * sketch.push_ms);
    let rate_ppm = sketch.draw.percent_ppm(20, 60);
    sketch.limit_ms = INTERVALS_MAX * sketch.push_ms;
    let lasts_ms = sketch.limit_ms - at_ms - sketch.draw.between(1, 20 * sketch.push_ms);
    let verb = between("corrupt_frames", Target::ALL, Target::ALL).with("rate", Value::Ppm(rate_ppm));
    sketch.plan(at_ms, Some(lasts_ms), verb);
}

/// More frames than a connection takes, on a link that lets some through; when the queue behind it has begun
/// to fill, a goodbye.
fn full_pipe(sketch: &mut Sketch) {
    // A push every ten milliseconds fills the pipe before the kernel gives up on its oldest frame.
    sketch.pace(10, 400);
    let ((host, peer), at_ms) = (sketch.way(), sketch.opening());
    // A frame grows with the members in it; a third of the frames gets through.
    let hosts = sketch.hosts.len() as u64;
    let bandwidth = sketch.draw.between(10 + 2 * hosts, 13 + 2 * hosts) * 1_000;
    let narrow = between("link", one(host), one(peer)).with("bandwidth", Value::Bandwidth(bandwidth));
    sketch.plan(at_ms, None, narrow);
    sketch.limit_ms = INTERVALS_MAX * sketch.push_ms;
    let stop_ms = sketch.draw.between(95, INTERVALS_MAX - 4) * sketch.push_ms;
    sketch.plan(stop_ms, None, on("stop", one(host)));
}

/// A goodbye that one of the others cannot take, because it is dead or cut off.
fn a_stop_beside_the_dead(sketch: &mut Sketch) {
    let ((host, dead), at_ms) = (sketch.way(), sketch.opening());
    let gone = if sketch.draw.one_in(2) { on("kill", one(dead)) } else { on("isolate", one(dead)) };
    sketch.plan(at_ms, None, gone);
    let stop_ms = at_ms + sketch.draw.between(1, 2 * sketch.suspicion_ms);
    sketch.plan(stop_ms, None, on("stop", one(host)));
}

/// A host comes back at another port: its old one refuses every dial at once.
fn another_port(sketch: &mut Sketch) {
    let (host, at_ms) = (sketch.host(), sketch.opening());
    let HostIx(ix) = host;
    let own = sketch.hosts[ix].listens_at();
    let addr = Some(SocketAddr::new(own.ip(), own.port() + 1));
    let wall_step_us = sketch.draw.one_in(4).then_some(-3_600_000_000);
    sketch.plan(
        at_ms,
        None,
        on("restart", one(host))
            .with_some("wall", wall_step_us.map(Value::Offset))
            .with_some("addr", addr.map(Value::Address)),
    );
    sketch.net.latency_max =
        sketch.net.latency_max.min(Duration::from_millis(15)).max(sketch.net.latency_min);
}

/// Strangers take every connection of a host with a frame that they captured, and then a peer has to dial it anew.
fn captured_frame_on_every_connection(sketch: &mut Sketch) {
    sketch.pace(1_000, 3_000);
    let ((to, peer), at_ms) = (sketch.way(), sketch.opening());
    let flood =
        action("flood").with("connections", Value::Count(200)).with("send", FloodKind::Captured.name());
    // By then it is out of the view.
    let back_ms = at_ms + sketch.suspicions(10, 20);
    sketch.plan(at_ms - sketch.push_ms, None, on("kill", one(peer)));
    sketch.plan(at_ms, None, flood.with("to", one(to)));
    sketch.plan(back_ms, None, on("restart", one(peer)));
    sketch.limit_ms = back_ms + sketch.push_ms;
}

/// The secret is replaced in its three stages, host by host, with or without restarts.
fn rotated_secret(sketch: &mut Sketch) {
    let (mut at_ms, restarts) = (sketch.opening(), sketch.draw.one_in(2));
    for stage in ["install", "use", "remove"] {
        for host in (0..sketch.hosts.len()).map(HostIx) {
            sketch.plan(at_ms, None, on("rotate_secret", one(host)).with("stage", stage));
            if restarts && host.0 < sketch.starters() {
                sketch.plan(at_ms, None, on("restart", one(host)));
            }
            at_ms += sketch.draw.between(1, 2 * sketch.push_ms);
        }
    }
    sketch.limit_ms = sketch.limit_ms.max(at_ms).min(INTERVALS_MAX * sketch.push_ms);
}
