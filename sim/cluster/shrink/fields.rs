//! The numbers of a scenario, each with its place: to read and to replace.
//!
//! Absent: which values are tried, and the moments of the run, which the testbed shortens.

use firedrill::shrink::Part;
use firedrill::shrink::numbers::{COUNTS, OFFSETS, SHARES, TIMES};
use firedrill::shrink::values::{Unit, share, signed, time, visit};

use crate::scenario::model::{LinkSpec, Scenario, Start, StepIx};

/// A number of a scenario.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Field {
    /// The delay of a step that counts from another or from an event.
    Delay(StepIx),
    /// How long the fault of such a step lasts.
    Lasts(StepIx),
    /// What a step says behind a key of its verb.
    Value(StepIx, &'static str, Unit),
    /// One of the shares of the net.
    NetShare(usize),
    /// The longest latency of the net.
    NetLatency,
    /// How far off a wall clock is at the start.
    Wall(usize),
    /// How much a workload adds at a time.
    Increment(usize),
}

impl Field {
    /// Every number of the scenario.
    pub(super) fn all(scenario: &Scenario) -> Vec<Self> {
        let mut fields = Vec::new();
        for ix in (0..scenario.steps.len()).rev().map(StepIx) {
            fields.extend([Self::Delay(ix), Self::Lasts(ix)]);
            let keys = scenario.steps[ix.0].action.verb.keys.iter();
            fields.extend(keys.filter_map(|key| Some(Self::Value(ix, key.name, Unit::of(key)?))));
        }
        fields.extend((0..3).map(Self::NetShare));
        if scenario.net != LinkSpec::DEFAULT {
            fields.push(Self::NetLatency);
        }
        fields.extend((0..scenario.hosts.len()).map(Self::Wall));
        fields.extend((0..scenario.workloads.len()).map(Self::Increment));
        fields.retain(|field| field.get(scenario).is_some_and(|value| value > field.floor()));
        fields
    }

    /// Its value, where the scenario has it.
    pub(super) fn get(self, scenario: &Scenario) -> Option<u64> {
        let mut value = None;
        self.visit(&mut scenario.clone(), &mut |number| value = Some(*number));
        value
    }

    /// Replaces it.
    pub(super) fn set(self, scenario: &mut Scenario, value: u64) {
        self.visit(scenario, &mut |number| *number = value);
    }

    /// Ready to be searched.
    pub(super) fn part(self) -> Part<Scenario> {
        Part::Number {
            value: Box::new(move |scenario| self.get(scenario).unwrap_or(0)),
            floor: self.floor(),
            grains: self.grains(),
            set: Box::new(move |scenario, value| self.set(scenario, value)),
        }
    }

    /// The least value worth trying.
    const fn floor(self) -> u64 {
        match self {
            Self::Value(_, _, unit) => unit.floor(),
            Self::Increment(_) | Self::Lasts(_) => 1,
            Self::NetLatency => 1_000,
            Self::Delay(_) | Self::NetShare(_) | Self::Wall(_) => 0,
        }
    }

    /// The steps in which people count it.
    const fn grains(self) -> &'static [u64] {
        match self {
            Self::Delay(_) | Self::Lasts(_) | Self::NetLatency => TIMES,
            Self::Value(_, _, unit) => unit.grains(),
            Self::Wall(_) => OFFSETS,
            Self::NetShare(_) => SHARES,
            Self::Increment(_) => COUNTS,
        }
    }

    /// Shows the number to `change`, where there is one.
    fn visit(self, scenario: &mut Scenario, change: &mut dyn FnMut(&mut u64)) {
        match self {
            Self::Delay(ix) => match &mut scenario.steps[ix.0].start {
                Start::AfterStep(_, delay) | Start::AfterEvent(_, delay) => time(delay, change),
                Start::At(_) => {}
            },
            Self::Lasts(ix) => {
                let step = &mut scenario.steps[ix.0];
                if let (Start::AfterStep(..) | Start::AfterEvent(..), Some(lasts)) =
                    (&step.start, &mut step.lasts)
                {
                    time(lasts, change);
                }
            }
            Self::Value(ix, key, _) => {
                let value = scenario.steps[ix.0].action.args.0.get_mut(key);
                value.into_iter().for_each(|value| visit(value, change));
            }
            Self::NetShare(which) => {
                let net = &mut scenario.net;
                let shares = [&mut net.loss_ppm, &mut net.duplicate_ppm, &mut net.reorder_ppm];
                if let Some(ppm) = shares.into_iter().nth(which) {
                    share(ppm, change);
                }
            }
            Self::NetLatency => {
                time(&mut scenario.net.latency_max, change);
                scenario.net.latency_min = scenario.net.latency_min.min(scenario.net.latency_max);
            }
            Self::Wall(host) => signed(&mut scenario.hosts[host].wall_offset_us, change),
            Self::Increment(workload) => {
                if let Some(by) = scenario.workloads[workload].by_mut() {
                    change(by);
                }
            }
        }
    }
}
