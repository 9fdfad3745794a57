//! Every crash point of a drill: a power loss after each call that changes a file or sends something, one in each run.
//!
//! Each point has a run for each fate of the unsynced data. Runs are numbered in passes over all points, so a campaign that ends
//! early has tried as many different points as it could.

use std::time::Duration;

use firedrill_world::{HostIx, micros};

use super::draw::at;
use crate::model::file::Table;
use crate::model::record::Call;
use crate::model::scenario::{
    Action, Breakpoint, CallFilter, Dialect, DrillSpec, FuzzOptions, Start, Step, StepIx, Target, Trigger,
    Value, VerbId,
};

/// How long a node stays down.
const DOWN_FOR: Duration = Duration::from_millis(100);
/// The values of `power_loss`, one for each pass. Only `mixed` keeps one file and loses another.
const FATES: [&str; 4] = ["mixed", "lost", "kept", "torn"];

/// A drill, and the calls that its programs make in it.
pub(crate) struct CrashPoints {
    drill: DrillSpec,
    calls: Vec<Call>,
}

impl CrashPoints {
    pub(crate) const RUNS_PER_POINT: u64 = FATES.len() as u64;

    /// The drill as it is played with a crash, which may fail a command or keep an expectation from holding.
    pub(crate) fn drill(file: &DrillSpec) -> DrillSpec {
        let mut drill = DrillSpec { expects: Vec::new(), fails: None, campaign: None, ..file.clone() };
        for step in drill.steps.iter_mut().filter(|step| step.action.does(VerbId::Run)) {
            step.action.args.0.insert("may_fail", Value::Truth(true));
        }
        drill
    }

    /// `calls` are those of a run of that drill.
    pub(crate) fn new(
        drill: DrillSpec,
        mut calls: Vec<Call>,
        spared: &[HostIx],
        tuning: &FuzzOptions,
    ) -> Self {
        let stack = &drill.stack;
        let admits = |host| {
            tuning.admits(VerbId::Kill, host)
                && stack.as_ref().map_or(!spared.contains(&host), |stack| stack.admits(VerbId::Kill, host))
        };
        calls.retain(|call| call.operation.is_output());
        calls.retain(|call| admits(HostIx(call.host)) && call.at_us < micros(drill.end_of_breakpoints()));
        Self { drill, calls }
    }

    pub(crate) const fn count(&self) -> u64 {
        self.calls.len() as u64
    }

    /// The drill of this run. Its last two steps are the power loss and the restart.
    pub(crate) fn draw(&self, run: u64, words: &Dialect) -> Option<DrillSpec> {
        let number = run.checked_rem(self.count())?;
        let fate = FATES.get(usize::try_from(run / self.count()).ok()?)?;

        let (before, rest) = self.calls.split_at_checked(usize::try_from(number).ok()?)?;
        let call = rest.first()?;
        let (operation, from) = (call.operation, Duration::from_micros(call.at_us));
        let mut point = Breakpoint {
            operation,
            object: call.object.clone(),
            filter: CallFilter::default(),
            nth: 1,
            from: Some(from),
            on: vec![call.host],
        };
        let at_once = before.iter().rev().take_while(|other| other.at_us == call.at_us);
        let counts = |other: &&Call| {
            point.watches(HostIx(other.host), other.operation) && point.matches(&other.object)
        };
        point.nth += at_once.filter(counts).count() as u64;
        let step = |start, verb| {
            let action =
                Action::new(words.find(verb)?).with("target", Target::Hosts(vec![HostIx(call.host)]));
            Some(Step { start, ..at(Duration::ZERO, action) })
        };
        let down_for = DOWN_FOR.min(self.drill.time_limit - from - Duration::from_micros(1));
        let kill = step(Start::AfterEvent(Trigger::Breakpoint(point), Duration::ZERO), VerbId::Kill)?;
        let mut restart = step(Start::AfterStep(StepIx(self.drill.steps.len()), down_for), VerbId::Restart)?;
        let config = Table::parse(&format!("power_loss = '{fate}'")).ok()?;
        restart.action = restart.action.with("config", Value::Config(config));

        let mut drill = self.drill.clone();
        drill.steps.extend([kill, restart]);
        drill.name = format!("crash-point-{number}-{fate}");
        drill.about = format!("Crash point {number} of {}, with unsynced data {fate}.", self.drill.name);
        Some(drill)
    }
}
