//! One fault of a given kind: its target and its duration.

use std::time::Duration;

use Kind::{
    ClockFreeze, ClockRate, ClockStep, Cut, Disk, Hold, Isolate, Kill, Link, Operator, Partition, Pause,
    Restart, Stop,
};

use super::kinds::Kind;
use super::{Sketch, Theme, hosts, ms};
use crate::planning::planned::one;
use crate::scenario::catalog::{action, between, on};
use crate::scenario::model::{Action, HOLDER, HostIx, SUCCESSOR, Target, Value};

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
            Partition => {
                let groups = self.groups();
                self.plan(at_ms, lasts, action("partition").with("groups", groups));
            }
            Isolate => self.plan(at_ms, lasts, on("isolate", some)),
            Cut => {
                let to = if self.draw.one_in(3) { Target::ALL } else { to };
                self.plan(at_ms, lasts, between("cut", from, to));
            }
            Hold => {
                let to = if self.draw.one_in(3) { Target::ALL } else { to };
                self.plan(at_ms, lasts, between("hold", from, to));
            }
            Link => {
                let verb = self.link(from, to);
                self.plan(at_ms, lasts, verb);
            }
            ClockStep => {
                let by_us = self.offset_us();
                self.plan(at_ms, None, on("clock_step", some).with("by", Value::Offset(by_us)));
            }
            ClockRate => {
                // Within one percent the fence must hold; beyond it nothing is promised.
                let beyond = if self.theme == Theme::Fencing { 1_002_000 } else { 1_100_000 };
                let rate_ppm = self.draw.pick(&[990_000, 1_010_000, 990_000, 1_010_000, beyond]);
                self.plan(at_ms, lasts, on("clock_rate", some).with("rate", Value::Ppm(rate_ppm)));
            }
            ClockFreeze => self.plan(at_ms, lasts, on("clock_freeze", some)),
            Operator => {
                // If an operator stopped a node, an operator lets it continue: nothing else would.
                let host = one(self.host());
                self.plan(at_ms, None, on("pause_issuance", host.clone()));
                self.plan(at_ms + lasts_ms, None, on("resume_issuance", host));
            }
            Disk => {
                let disk = self.disk(some);
                self.plan(at_ms, lasts, disk);
            }
        }
    }

    /// How long a fault lasts: near the protocol's own times.
    pub(super) fn lasts(&mut self) -> u64 {
        let (pull, check, silence) = (self.config.pull_z.0, self.config.check_z.0, self.config.silence_z.0);
        let z = match self.draw.between(0, 9) {
            0 | 1 => self.draw.between(0, pull),
            2..=4 => self.draw.between(pull, silence),
            5..=7 => self.draw.between(silence, silence + 3 * (pull + check)),
            _ => self.draw.between(2 * silence, 5 * silence),
        };
        (ms(z) + self.draw.between(0, 776)).max(1)
    }

    /// The target of a fault: mostly one host.
    fn some(&mut self) -> Target {
        match self.draw.between(0, 11) {
            0 => Target::MINORITY,
            1 => Target::ALL,
            2 => Target::ANY,
            3 | 4 => HOLDER,
            5 => SUCCESSOR,
            _ => one(self.host()),
        }
    }

    pub(super) fn restart(&mut self, target: Target) -> Action {
        let wall_step_us = self.draw.one_in(5).then(|| self.offset_us());
        let lose_disk = self.draw.one_in(4);
        on("restart", target)
            .with_some("wall", wall_step_us.map(Value::Offset))
            .with_some("lose_disk", lose_disk.then_some(Value::Truth(true)))
    }

    pub(super) fn disk(&mut self, target: Target) -> Action {
        let states = [None, Some("full"), Some("full"), Some("stalled"), Some("unsynced"), Some("unsynced")];
        let state = self.draw.pick(&states);
        let latency = (state.is_none() || self.draw.one_in(3)).then(|| self.draw.millis(1, 3_000));
        on("disk", target).with_some("state", state).with_some("latency", latency)
    }

    pub(super) fn groups(&mut self) -> Vec<Target> {
        let mut groups: [Vec<HostIx>; 3] = Default::default();
        let last = if self.draw.one_in(4) { 3 } else { 2 };
        for host in 0..self.hosts.len() {
            let group = self.draw.index(last);
            groups[group].push(HostIx(host));
        }
        let groups: Vec<Target> = groups.into_iter().filter(|group| !group.is_empty()).map(hosts).collect();
        // Hosts in no group form one more.
        if groups.len() < 2 { vec![one(self.issuer)] } else { groups }
    }

    fn link(&mut self, from: Target, to: Target) -> Action {
        let (mut latency, mut loss_ppm) = (None, None);
        if self.draw.one_in(2) {
            let most = self.draw.millis(2, 4_000);
            latency = Some((Duration::from_millis(1), most));
        } else {
            loss_ppm = Some(self.draw.percent_ppm(10, 100));
        }
        let to = if self.draw.one_in(2) { Target::ALL } else { to };
        between("link", from, to)
            .with_some("latency", latency.map(|(low, high)| Value::Range(low, high)))
            .with_some("loss", loss_ppm.map(Value::Ppm))
    }

    /// How far a wall clock steps, in microseconds.
    pub(super) fn offset_us(&mut self) -> i64 {
        let silence_ms = ms(self.config.silence_z.0);
        let by_ms = match self.draw.between(0, 4) {
            0 => self.draw.between(1, 2_000),
            1 | 2 => self.draw.between(1, 2 * silence_ms),
            3 => self.draw.between(silence_ms, 6 * silence_ms),
            _ => 3_600_000,
        };
        let by_us = i64::try_from(by_ms * 1_000).unwrap_or(i64::MAX);
        if self.draw.one_in(2) { by_us } else { -by_us }
    }
}
