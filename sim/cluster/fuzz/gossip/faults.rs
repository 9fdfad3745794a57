//! One fault of a given kind: its target and its duration.

use std::net::SocketAddr;
use std::time::Duration;

use Kind::{
    AddNode, ClockFreeze, ClockRate, ClockStep, Corrupt, Cut, Flood, Forge, HalfOpen, Heal, Hold, Isolate,
    Kill, Link, Partition, Pause, RemoveNode, Replay, Restart, Resume, Stop,
};

use super::Sketch;
use super::kinds::Kind;
use crate::planning::planned::one;
use crate::scenario::catalog::{action, between, on};
use crate::scenario::model::{Action, FloodKind, HostIx, Target, Value};

impl Sketch {
    /// Plans one fault of this kind, and what belongs to it.
    pub(super) fn fault(&mut self, kind: Kind, at_ms: u64) {
        let lasts_ms = self.lasts();
        let lasts = Some(lasts_ms);
        let some = self.some();
        let (from, to) = self.way();
        let (from, to) = (one(from), one(to));
        match kind {
            Kill | Stop => {
                // What goes down mostly comes back.
                if !self.draw.one_in(4) {
                    let back = self.restart(some.clone());
                    self.plan(at_ms + lasts_ms, None, back);
                }
                self.plan(at_ms, None, if kind == Kill { on("kill", some) } else { on("stop", some) });
            }
            Restart => {
                let verb = self.restart(some);
                self.plan(at_ms, None, verb);
            }
            Pause => self.plan(at_ms, lasts, on("pause", some)),
            Resume => self.plan(at_ms, None, on("resume", some)),
            Partition => {
                let groups = self.groups();
                self.plan(at_ms, lasts, action("partition").with("groups", groups));
            }
            Isolate => self.plan(at_ms, lasts, on("isolate", some)),
            Heal => self.plan(at_ms, None, action("heal").with("everything", Value::Truth(true))),
            Cut => self.plan(at_ms, lasts, between("cut", from, to)),
            Hold => {
                let to = if self.draw.one_in(2) { Target::ALL } else { to };
                self.plan(at_ms, lasts, between("hold", from, to));
            }
            Link => {
                let verb = self.link(from, to);
                self.plan(at_ms, lasts, verb);
            }
            HalfOpen => self.plan(at_ms, None, between("half_open", from, to)),
            ClockStep => {
                let by_us = self.offset_us();
                self.plan(at_ms, None, on("clock_step", some).with("by", Value::Offset(by_us)));
            }
            ClockRate => {
                let rate_ppm = self.draw.pick(&[500_000, 800_000, 990_000, 1_010_000, 1_300_000, 2_000_000]);
                self.plan(at_ms, lasts, on("clock_rate", some).with("rate", Value::Ppm(rate_ppm)));
            }
            ClockFreeze => self.plan(at_ms, lasts, on("clock_freeze", some)),
            Replay => {
                let verb = self.replay(from, to, at_ms);
                self.plan(at_ms, None, verb);
            }
            Corrupt => {
                let rate_ppm = self.draw.percent_ppm(1, 30);
                self.plan(
                    at_ms,
                    lasts,
                    between("corrupt_frames", from, to).with("rate", Value::Ppm(rate_ppm)),
                );
            }
            Forge => {
                let count = self.draw.pick(&[1, 3, 20]);
                self.plan(
                    at_ms,
                    None,
                    action("forge_frames")
                        .with("sender", from)
                        .with("to", to)
                        .with("count", Value::Count(count)),
                );
            }
            Flood => {
                let garbage = self.draw.pick(&[
                    FloodKind::Silent,
                    FloodKind::Garbage,
                    FloodKind::Oversize,
                    FloodKind::HalfFrame,
                ]);
                let connections = self.draw.pick(&[1, 20, 130, 200]);
                self.plan(
                    at_ms,
                    None,
                    action("flood")
                        .with("to", to)
                        .with("connections", Value::Count(connections))
                        .with("send", garbage.name()),
                );
            }
            // Latecomers are planned once, whatever else the drill does.
            AddNode => {}
            RemoveNode => {
                let host = self.host();
                self.plan(at_ms, None, on("remove_node", one(host)));
            }
        }
    }

    /// How long a fault lasts: mostly near the protocol's own times, now and then beyond its memory.
    fn lasts(&mut self) -> u64 {
        let (p, s) = (self.push_ms, self.suspicion_ms);
        match self.draw.between(0, 19) {
            0..=4 => self.draw.between(1, 2 * p),
            5..=10 => self.draw.between(p, 2 * s),
            11..=14 => self.draw.between(s, 6 * s),
            15..=17 => self.draw.between(9 * s, 13 * s),
            18 => self.draw.between(19 * s, 23 * s),
            _ => self.draw.between(28 * s, 33 * s),
        }
    }

    /// The target of a fault: mostly one host, occasionally a symbol.
    fn some(&mut self) -> Target {
        match self.draw.between(0, 9) {
            0 => Target::ANY,
            1 => Target::MINORITY,
            2 => Target::ALL,
            _ => one(self.host()),
        }
    }

    pub(super) fn restart(&mut self, target: Target) -> Action {
        let wall_step_us = self.draw.one_in(3).then(|| self.offset_us());
        let alone = matches!(&target, Target::Hosts(hosts) if hosts.len() == 1) || target == Target::ANY;
        let addr = (alone && self.draw.one_in(5)).then(|| self.new_addr());
        on("restart", target)
            .with_some("wall", wall_step_us.map(Value::Offset))
            .with_some("addr", addr.map(Value::Address))
    }

    /// An address that no other host of this drill ever has.
    pub(super) fn new_addr(&mut self) -> SocketAddr {
        self.moves += 1;
        SocketAddr::from(([192, 168, 9, self.moves], 7946))
    }

    fn groups(&mut self) -> Vec<Target> {
        let mut groups: [Vec<HostIx>; 3] = Default::default();
        let last = if self.draw.one_in(4) { 3 } else { 2 };
        let starters = self.starters();
        for host in 0..starters {
            let group = self.draw.index(last);
            groups[group].push(HostIx(host));
        }
        let groups: Vec<Target> =
            groups.into_iter().filter(|group| !group.is_empty()).map(Target::Hosts).collect();
        // Hosts in no group form one more.
        if groups.len() < 2 { vec![one(HostIx(0))] } else { groups }
    }

    fn link(&mut self, from: Target, to: Target) -> Action {
        let to = if self.draw.one_in(2) { Target::ALL } else { to };
        let (mut latency, mut loss_ppm, mut duplicate_ppm, mut reorder_ppm, mut bandwidth) =
            (None, None, None, None, None);
        match self.draw.between(0, 3) {
            0 => {
                let most = self.draw.millis(2, 2 * self.suspicion_ms);
                latency = Some((Duration::from_millis(1), most));
            }
            1 => loss_ppm = Some(self.draw.percent_ppm(1, 90)),
            2 => {
                reorder_ppm = Some(self.draw.percent_ppm(1, 50));
                duplicate_ppm = Some(self.draw.percent_ppm(1, 50));
            }
            _ => bandwidth = Some(self.draw.between(10, 1_000) * 1_000),
        }
        between("link", from, to)
            .with_some("latency", latency.map(|(low, high)| Value::Range(low, high)))
            .with_some("loss", loss_ppm.map(Value::Ppm))
            .with_some("duplicate", duplicate_ppm.map(Value::Ppm))
            .with_some("reorder", reorder_ppm.map(Value::Ppm))
            .with_some("bandwidth", bandwidth.map(Value::Bandwidth))
    }

    fn replay(&mut self, from: Target, to: Target, at_ms: u64) -> Action {
        let count = self.draw.pick(&[1, 2, 10, 100]);
        let captured_until = self.draw.one_in(2).then(|| self.draw.millis(1, at_ms.saturating_sub(1).max(1)));
        let captured = captured_until.map(|until| Value::Range(Duration::ZERO, until));
        between("replay_frames", from, to).with_some("captured", captured).with("count", Value::Count(count))
    }
}
