//! One fault of a given kind: its target and its duration.

use std::time::Duration;

use Kind::{
    AddNode, ClockRate, ClockStep, CrashStore, Kill, Partition, Pause, RemoveNode, Restart, Stop,
    StoreAmbiguous, StoreAway, StoreClock, StoreFull, StoreSlow, StoreUnsynced, Tamper,
};

use super::kinds::Kind;
use super::{Sketch, hosts};
use crate::planning::planned::{one, store};
use crate::scenario::catalog::{action, on};
use crate::scenario::model::{HostIx, StoreSpec, StoreState, Target, Value, owner};

impl Sketch {
    /// Plans one fault of this kind, and what belongs to it.
    pub(super) fn fault(&mut self, kind: Kind, at_ms: u64) {
        let lasts_ms = self.lasts();
        let lasts = Some(lasts_ms);
        let some = self.some();
        match kind {
            Kill | Stop => {
                if !self.draw.one_in(4) {
                    let back = on("restart", some.clone());
                    self.plan(at_ms + lasts_ms, None, back);
                }
                self.plan(at_ms, None, if kind == Kill { on("kill", some) } else { on("stop", some) });
            }
            Restart => {
                let wall_step_us = self.draw.one_in(4).then(|| self.offset_us());
                let verb = on("restart", some).with_some("wall", wall_step_us.map(Value::Offset));
                self.plan(at_ms, None, verb);
            }
            Pause => self.plan(at_ms, lasts, on("pause", some)),
            ClockStep => {
                let by_us = self.offset_us();
                self.plan(at_ms, None, on("clock_step", some).with("by", Value::Offset(by_us)));
            }
            ClockRate => {
                let rate_ppm = self.draw.pick(&[500_000, 900_000, 1_100_000, 2_000_000]);
                self.plan(at_ms, lasts, on("clock_rate", some).with("rate", Value::Ppm(rate_ppm)));
            }
            StoreSlow => {
                let latency = self.draw.millis(1, 2_000);
                self.store(at_ms, lasts_ms, StoreSpec { latency, ..StoreSpec::GOOD });
            }
            StoreAway => {
                self.store(at_ms, lasts_ms, StoreSpec { state: StoreState::Away, ..StoreSpec::GOOD })
            }
            StoreFull => {
                self.store(at_ms, lasts_ms, StoreSpec { state: StoreState::Full, ..StoreSpec::GOOD })
            }
            StoreAmbiguous => {
                let share_ppm = self.draw.percent_ppm(1, 60);
                let latency = if self.draw.one_in(3) { self.draw.millis(1, 300) } else { Duration::ZERO };
                self.store(at_ms, lasts_ms, StoreSpec { latency, state: StoreState::Ambiguous, share_ppm });
            }
            StoreUnsynced => {
                self.store(at_ms, lasts_ms, StoreSpec { state: StoreState::Unsynced, ..StoreSpec::GOOD });
                for _ in 0..self.draw.between(1, 2) {
                    let within = self.draw.between(0, lasts_ms);
                    self.plan(at_ms + within, None, action("crash_store").with("crash", Value::Truth(true)));
                }
            }
            CrashStore => {
                for n in 0..self.draw.between(1, 4) {
                    let apart = self.draw.between(0, self.epoch_ms);
                    self.plan(
                        at_ms + n * apart,
                        None,
                        action("crash_store").with("crash", Value::Truth(true)),
                    );
                }
            }
            StoreClock => {
                let by_us = self.offset_us();
                self.plan(at_ms, None, action("store_clock_step").with("by", Value::Offset(by_us)));
            }
            Tamper if self.draw.one_in(3) => {
                self.plan(at_ms, lasts, action("tamper_balance").with("account", "wallet:0"))
            }
            Tamper => {
                let scope = self.scope();
                self.plan(at_ms, None, action("tamper_journal").with("scope", scope.as_str()));
            }
            AddNode => {
                if let Some(host) = self.later.pop() {
                    self.plan(at_ms, None, on("add_node", one(host)));
                }
            }
            RemoveNode => {
                let host = self.host();
                self.plan(at_ms, None, on("remove_node", one(host)));
            }
            Partition => {
                let side = hosts((0..self.hosts.len()).map(HostIx).filter(|host| host.0 % 2 == 0));
                self.plan(at_ms, lasts, action("partition").with("groups", vec![side]));
            }
        }
    }

    fn store(&mut self, at_ms: u64, lasts_ms: u64, spec: StoreSpec) {
        let on = if self.draw.one_in(3) { self.some() } else { Target::ALL };
        self.plan(at_ms, Some(lasts_ms), store(on, spec));
    }

    /// How long a fault lasts: near the times of sessions and sweeps.
    pub(super) fn lasts(&mut self) -> u64 {
        let (epoch, sweep) = (self.epoch_ms, self.sweep_ms);
        match self.draw.between(0, 9) {
            0..=2 => self.draw.between(1, 200),
            3..=5 => self.draw.between(1, epoch),
            6..=7 => self.draw.between(epoch, 2 * epoch + sweep),
            _ => self.draw.between(2 * epoch, 5 * epoch),
        }
    }

    /// The target of a fault: mostly one host, often the writer of a scope.
    pub(super) fn some(&mut self) -> Target {
        match self.draw.between(0, 9) {
            0 => Target::ANY,
            1 => Target::ALL,
            2..=5 => owner(&self.scope()),
            _ => one(self.host()),
        }
    }

    /// How far a clock steps, in microseconds.
    fn offset_us(&mut self) -> i64 {
        let epoch = self.epoch_ms;
        let by_ms = match self.draw.between(0, 3) {
            0 => self.draw.between(1, epoch),
            1 | 2 => self.draw.between(epoch, 8 * epoch),
            _ => 3_600_000,
        };
        let by_us = i64::try_from(by_ms * 1_000).unwrap_or(i64::MAX);
        if self.draw.one_in(2) { by_us } else { -by_us }
    }
}
