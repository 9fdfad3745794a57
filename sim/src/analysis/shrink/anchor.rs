//! Makes a shrunk drill fail with more seeds, so that it still fails once the system's timing has changed.
//!
//! Shrinking leaves every time at the edge of what still fails. This pass tries to tie each fault to the system call or event that
//! came before it, and to give it more time. It keeps the edits with which more [variants](Variant) fail.
//!
//! No edit adds a fault or goes beyond the original time limit, so the result asks no more of a system than its campaign does.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use super::cause::Wanted;
use super::plainer::is_valid;
use super::tie::{Traces, can_be_tied, has_requests, wait_for};
use crate::model::ordering::OrderByKey;
use crate::model::record::{Call, Record};
use crate::model::scenario::{
    Breakpoint, CallFilter, DrillSpec, JITTER, Pattern, Start, Step, Subject, Target, Trigger, Variant,
    VerbId, earliest_with_breakpoints, without_steps,
};
use crate::running::drill::{Driver, Options, recovery};
use crate::running::fuzz::{Recovery, shape};
use crate::running::pool::{Lookahead, Pool, RunRequest};
use crate::running::stop::Stop;

/// The variants that a drill is scored with, in each pass. The second is for failures that are too rare to show a gain in the first.
const SAMPLES: [u64; 2] = [12, 36];
/// A smaller gain may be chance.
const GAIN_MIN: u64 = 3;
/// The anchors that are tried for one step.
const ANCHORS_MAX: usize = 12;
/// A call that a run makes this rarely is counted from the start.
const RARE_MAX: usize = 4;
/// How much later than now the event of a step may come.
const ROOM: Duration = Duration::from_secs(1);

/// A drill that fails as `small` does, and more reliably; `None` if no edit helps. It stays within `time_limit_max`.
pub(super) fn anchor<S: Driver>(
    pool: &Pool<S>,
    small: &DrillSpec,
    time_limit_max: Duration,
    stop: &Stop,
) -> Option<DrillSpec> {
    if small.steps.is_empty() {
        return None;
    }
    let traced = pool
        .play(&RunRequest::new(small.clone()).with(Options { trace: true, ..Options::default() }), stop)
        .ok()?;

    let mut search = Search {
        runs: Lookahead::new(pool, stop),
        wanted: Wanted::of(small, &traced)?,
        recovery: recovery(&pool.system, small),
        time_limit_max,
        stop,
        best: small.clone(),
        played: BTreeMap::new(),
        next_edits: Vec::new(),
        samples: 0,
        score: 0,
    };

    let plain = with_outages_as_one_step(small);
    let finished = search.finished(&plain);
    if search.fails_before(&finished, &mut variants(&finished, 1..=SAMPLES[0])) {
        search.best = plain;
    }

    let has_requests = has_requests(small);
    let is_expensive = traced.cost.is_expensive();
    for samples in SAMPLES {
        search.samples = samples;
        search.score = search.sample(&search.finished(&search.best), 0).0;
        if has_requests {
            search.tie_steps(pool);
        }

        // `run` then needs a few dozen seeds at most, and each further edit would take a dozen runs.
        if is_expensive && search.score * 2 >= samples {
            search.drop_steps();
            break;
        }

        // An edit with which every sample fails ends the search, and most others are ruled out for that by a single run.
        for needed in [Needed::All, Needed::Gain] {
            search.count_from_start(needed);
            search.lengthen_faults(needed);
            search.anchor_steps(small, &traced, needed);
        }

        search.drop_steps();
        if search.score * 4 >= samples {
            break;
        }
    }
    if has_requests {
        search.tie_steps(pool);
    }
    search.forget_file_names();

    let best = search.finished(&search.best);
    (best.to_toml("") != small.to_toml("")).then_some(best)
}

/// How many samples have to fail with an edit.
#[derive(Clone, Copy)]
enum Needed {
    All,
    /// Clearly more than without it.
    Gain,
}

struct Search<'a, S> {
    /// Whether each drill that was played fails, by its text.
    played: BTreeMap<String, bool>,
    /// The anchors that follow, with their steps, if the current one will probably take a single run.
    next_edits: Vec<(usize, Trigger)>,
    runs: Lookahead<'a, S>,
    wanted: Wanted,
    recovery: Recovery,
    time_limit_max: Duration,
    stop: &'a Stop,
    /// It has yet to be [finished](Self::finished).
    best: DrillSpec,
    samples: u64,
    /// How many of its samples fail.
    score: u64,
}

impl<S: Driver> Search<'_, S> {
    /// Ties each fault to a request, unless fewer samples fail then.
    fn tie_steps(&mut self, pool: &Pool<S>) {
        for index in 0..self.best.steps.len() {
            if !can_be_tied(&self.best.steps[index]) {
                continue;
            }

            let Some(traces) = Traces::of(pool, &self.finished(&self.best), self.stop) else { return };
            let mut tied = self.best.clone();
            if traces.tie_step(&mut tied, index) {
                self.try_edit(self.score, |drill| *drill = tied);
            }
        }
    }

    /// A call that comes once is missed by a breakpoint that begins to count too late.
    fn count_from_start(&mut self, needed: Needed) {
        for index in 0..self.best.steps.len() {
            if Breakpoint::of_step(&self.best.steps[index])
                .is_some_and(|point| point.from > Some(Duration::ZERO))
            {
                let from_start = |point: &mut Breakpoint| point.from = Some(Duration::ZERO);
                self.try_edit(self.threshold(needed), |drill| {
                    Breakpoint::edit(&mut drill.steps[index], from_start)
                });
            }
        }
    }

    /// A breakpoint without the name of a file survives a rename, which is worth some more seeds.
    fn forget_file_names(&mut self) {
        for index in 0..self.best.steps.len() {
            if Breakpoint::of_step(&self.best.steps[index]).is_some_and(Breakpoint::names_file) {
                let needed = self.score.min(self.samples / 3);
                self.try_edit(needed, |drill| {
                    Breakpoint::edit(&mut drill.steps[index], Breakpoint::forget_file)
                });
            }
        }
    }

    /// Gives the system time to gather some state, and its timeouts time to expire.
    fn lengthen_faults(&mut self, needed: Needed) {
        let left = self.time_limit_max.saturating_sub(self.best.time_limit);
        let more = self.best.time_limit.min(left);
        if more.is_zero() {
            return;
        }

        self.try_edit(self.threshold(needed), |drill| {
            drill.time_limit += more;
            for lasts in drill.steps.iter_mut().filter_map(|step| step.lasts.as_mut()) {
                *lasts += more.min(*lasts);
            }
        });
    }

    fn anchor_steps(&mut self, small: &DrillSpec, traced: &Record, needed: Needed) {
        for index in 0..self.best.steps.len() {
            let step = self.best.steps[index].clone();
            let is_repair = step.action.args.targets().any(|target| *target == Target::DOWN);
            let mut firings = traced.firings.iter();
            let Some(firing) = firings.find(|firing| small.steps[firing.step.0].action == step.action) else {
                continue;
            };
            if is_repair || Breakpoint::of_step(&step).is_some_and(|point| point.filter.during.is_some()) {
                continue;
            }

            let triggers = if self.recovery.dialect.capabilities.breakpoints {
                calls_before(&traced.calls, firing.at.as_micros(), &step)
            } else {
                events(traced, &self.recovery, &step)
            };
            for (position, trigger) in triggers.iter().enumerate() {
                if let Needed::All = needed {
                    self.next_edits =
                        triggers[position + 1..].iter().map(|later| (index, later.clone())).collect();
                }
                self.try_edit(self.threshold(needed), |drill| wait_for(drill, index, trigger.clone()));
            }
        }
    }

    /// Steps that only put a race in place are not needed once it has an anchor.
    fn drop_steps(&mut self) {
        for index in (0..self.best.steps.len()).rev() {
            if self.best.steps.len() > 1 {
                self.try_edit(self.score, |drill| *drill = without_steps(drill, |other| other != index));
            }
        }
    }

    fn threshold(&self, needed: Needed) -> u64 {
        match needed {
            Needed::All => self.samples.max(self.score + GAIN_MIN),
            Needed::Gain => self.score + GAIN_MIN,
        }
    }

    /// Keeps an edit if at least `needed` samples fail with it.
    fn try_edit(&mut self, needed: u64, edit: impl FnOnce(&mut DrillSpec)) {
        let mut edited = self.best.clone();
        edit(&mut edited);

        let finished = self.finished(&edited);
        let (score, Some(failing)) = self.sample(&finished, needed) else { return };
        if score < needed {
            return;
        }

        // The file has to fail with its own seed.
        if !self.fails(&finished) {
            edited = edited.variant(failing);
            if !self.fails(&self.finished(&edited)) {
                return;
            }
        }
        self.best = edited;
        self.score = score;
    }

    /// How many samples fail, and the first of them. Gives up once fewer than `needed` can.
    fn sample(&mut self, drill: &DrillSpec, needed: u64) -> (u64, Option<Variant>) {
        let mut failed = 0;
        let mut first = None;

        for played in 0..self.samples {
            // If the first third all end alike, the others are assumed to.
            let is_screened = played * 3 == self.samples;
            if failed + (self.samples - played) < needed || is_screened && failed == 0 {
                break;
            }
            if is_screened && failed == played {
                return (self.samples, first);
            }

            let variant = Variant::new(drill.seed, played + 1, JITTER);
            let of_next_edits = if played == 0 { self.first_samples_of_next_edits() } else { Vec::new() };
            let later = variants(drill, played + 2..=self.samples);
            // If the screening succeeds, the drill is next played with its own seed.
            let own = (failed == played && (played + 1) * 3 == self.samples).then(|| drill.clone());
            if self
                .fails_before(&drill.variant(variant), &mut of_next_edits.into_iter().chain(own).chain(later))
            {
                failed += 1;
                first.get_or_insert(variant);
            }
        }
        (failed, first)
    }

    fn first_samples_of_next_edits(&self) -> Vec<DrillSpec> {
        let first_sample = |(index, trigger): &(usize, Trigger)| {
            let mut edited = self.best.clone();
            wait_for(&mut edited, *index, trigger.clone());
            self.finished(&edited).variant(Variant::new(edited.seed, 1, JITTER))
        };
        self.next_edits.iter().map(first_sample).collect()
    }

    fn fails(&mut self, drill: &DrillSpec) -> bool {
        self.fails_before(drill, &mut std::iter::empty())
    }

    /// `later` are the drills that will probably be played next.
    fn fails_before(&mut self, drill: &DrillSpec, later: &mut dyn Iterator<Item = DrillSpec>) -> bool {
        if self.stop.is_due() || !is_valid(drill, &self.recovery.dialect) {
            return false;
        }

        let text = drill.to_toml("");
        if let Some(fails) = self.played.get(&text) {
            return *fails;
        }

        let later = later.filter(|drill| {
            is_valid(drill, &self.recovery.dialect) && !self.played.contains_key(&drill.to_toml(""))
        });
        let request = RunRequest::new(drill.clone());
        let record = self.runs.play(&request, &mut later.map(RunRequest::new));

        let fails = record.is_ok_and(|record| self.wanted.is_like(&request.scenario, &record));
        self.played.insert(text, fails);
        fails
    }

    /// The drill with room for events that come later, and with the restart that it may need.
    fn finished(&self, drill: &DrillSpec) -> DrillSpec {
        let mut drill = drill.clone();
        if drill.steps.iter().any(|step| matches!(step.start, Start::AfterEvent(..))) {
            drill.time_limit = (drill.time_limit + ROOM).min(self.time_limit_max).max(drill.time_limit);
        }
        self.recovery.complete(&drill)
    }
}

/// The samples of a drill with these offsets from its own seed.
fn variants(drill: &DrillSpec, offsets: RangeInclusive<u64>) -> impl Iterator<Item = DrillSpec> {
    offsets.map(|offset| drill.variant(Variant::new(drill.seed, offset, JITTER)))
}

/// Writes a `kill` and its `restart` as one step with `for`, and leaves out a restart that only ends the drill.
fn with_outages_as_one_step(drill: &DrillSpec) -> DrillSpec {
    let moments = earliest_with_breakpoints(&drill.steps);
    let mut merged = drill.clone();
    let mut gone = BTreeSet::new();

    for (index, pair) in drill.steps.windows(2).enumerate() {
        let [fault, restart] = pair else { continue };
        if !restart.action.is_plain_restart() || matches!(restart.start, Start::AfterEvent(..)) {
            continue;
        }

        let is_for_down = restart.action.args.targets().any(|target| *target == Target::DOWN);
        let ends_it = is_for_down || restart.action.args == fault.action.args;
        let lasts = moments[index + 1].saturating_sub(moments[index]);

        if fault.action.does(VerbId::Kill) && fault.lasts.is_none() && ends_it && !lasts.is_zero() {
            merged.steps[index].lasts = Some(lasts);
            gone.insert(index + 1);
        } else if is_for_down && moments[index + 1] >= drill.end_of_breakpoints() {
            gone.insert(index + 1);
        }
    }
    without_steps(&merged, |index| !gone.contains(&index))
}

/// A breakpoint for each kind of call that came shortly before a step.
fn calls_before(calls: &[Call], at_us: u64, step: &Step<Trigger>) -> Vec<Trigger> {
    let kind = |call: &Call| (call.host, call.operation, shape(call));
    let mut seen = BTreeSet::new();
    let before = calls.iter().rev().filter(|call| call.at_us <= at_us && call.operation.is_output());
    let mut recent: Vec<&Call> = before.filter(|call| seen.insert(kind(call))).take(ANCHORS_MAX).collect();
    // The calls of the host that the step strikes come first.
    recent.order_by_key(|call| step.action.args.named().all(|host| host.0 != call.host));

    let breakpoint = |call: &Call| {
        let (host, operation, object) = kind(call);
        let alike: Vec<&Call> = calls.iter().filter(|other| kind(other) == kind(call)).collect();

        let from_us = if alike.len() <= RARE_MAX { 0 } else { call.at_us - call.at_us % 1_000 };
        let nth = alike.iter().filter(|other| (from_us..=call.at_us).contains(&other.at_us)).count() as u64;
        let from = Some(Duration::from_micros(from_us));
        Trigger::Breakpoint(Breakpoint {
            operation,
            object,
            filter: CallFilter::default(),
            nth,
            from,
            on: vec![host],
        })
    };
    recent.into_iter().map(breakpoint).collect()
}

/// Each kind of event that the run had, on the host that the step strikes.
fn events(traced: &Record, recovery: &Recovery, step: &Step<Trigger>) -> Vec<Trigger> {
    let on = step.action.args.named().next();
    let rows = traced.events.iter().filter_map(|name| recovery.dialect.event(name));

    let patterns = rows.take(ANCHORS_MAX).map(|row| {
        let about = if row.has_text { Subject::Text(String::new()) } else { Subject::Any };
        Pattern { event: row.name, about, on }
    });
    patterns.map(Trigger::Event).collect()
}
