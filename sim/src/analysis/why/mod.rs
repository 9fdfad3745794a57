//! When did a failure become inevitable?
//!
//! A failing drill is replayed up to many moments. From each, it gets many [other futures](crate::running::drill::Branch), and the share of
//! them that still fail is the chance of failure at that moment. Where the chance jumps, something was decided.
//!
//! There are two curves. On one only luck varies, which shows a race sharply. On the other the remaining steps vary too, which shows
//! what decides a drill that fails whatever the network does.
//!
//! The same drill and [`Effort`] give the same answer, on any number of cores.

mod answer;
mod differences;
mod futures;
mod jumps;
mod run;
mod text;

use std::collections::BTreeSet;

#[doc(hidden)]
pub use self::answer::Needs;
pub use self::answer::{Curve, Decider, Difference, Event, EventKind, Jump, Point, Varied, Why};
use self::futures::Futures;
pub use self::futures::Replay;
use self::jumps::{CERTAIN, GRAIN_US, LIKELY, Rise, Search, Stretch};
pub use self::run::Run;
use crate::model::ordering::OrderByKey;
use crate::model::record::Change;
use crate::model::scenario::StepIx;
use crate::model::text::say::{seconds, without_numbers};
pub use crate::output::terminal::why::told;
use crate::running::stop::Stop;

/// How many events of a jump are reported.
const EVENTS_MAX: usize = 5;
/// Where many small things add up, some of them come in a row. That is no moment to point at unless the chance rises by so much.
const LUCK_MIN_PERCENT: usize = 20;
/// Fewer futures are no group to compare with.
const GROUP_MIN: usize = 5;

/// How closely to look.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Effort {
    /// Moments on each curve, before the search closes in on jumps.
    pub moments: usize,
    /// Futures of each moment. Both ends of a jump get twice as many.
    pub futures: usize,
    /// Simulations at a time.
    pub jobs: usize,
}

/// Finds out when the failure of a run became inevitable. `original` is that run [with its story](Run::with_story). `None` if it
/// passed.
pub fn why(drill: &dyn Replay, original: &Run, effort: Effort) -> Option<Why> {
    until(drill, (original, drill.needs()), effort, (usize::MAX, &Stop::default()), &|_| ())
}

/// The same with at most `futures_max` futures, and none after `stop` is due. `progress` is told how many there are so far.
pub(crate) fn until(
    drill: &dyn Replay,
    (original, needs): (&Run, Option<Needs>),
    effort: Effort,
    (futures_max, stop): (usize, &Stop),
    progress: &dyn Fn(usize),
) -> Option<Why> {
    let symptom = original.symptoms.first()?;
    let cuts: BTreeSet<u64> = original.moments().flat_map(|at_us| [at_us, at_us + 1]).collect();
    let mut inquiry = Inquiry {
        futures: Futures::new(drill, symptom, effort.jobs, futures_max, stop, progress),
        original,
        steps: drill.steps(),
        cuts: cuts.into_iter().collect(),
        end_us: symptom.at_us + 1,
        effort,
    };
    let varied: &[Varied] =
        if inquiry.steps.is_empty() { &[Varied::Luck] } else { &[Varied::Luck, Varied::Steps] };
    let mut jumps: Vec<Jump> = varied.iter().flat_map(|varied| inquiry.jumps(*varied)).collect();
    jumps.retain(|jump| match jump.varied {
        Varied::Luck => jump.after.percent() >= jump.before.percent() + LUCK_MIN_PERCENT,
        // Without a step it is luck, which the other curve shows better.
        Varied::Steps => !jump.steps.is_empty(),
    });
    jumps.order_by_key(|jump| jump.before.at_us);
    let Inquiry { futures, steps, .. } = inquiry;
    let needs = needs.filter(|_| !steps.is_empty());
    let mut why = Why {
        failure: symptom.text.clone(),
        failed_us: symptom.at_us,
        summary: needs.iter().flat_map(|needs| text::needs(needs, &steps)).collect(),
        curves: varied.iter().map(|&varied| Curve { varied, points: futures.points(varied) }).collect(),
        jumps,
        runs: futures.all().count(),
    };
    if futures.is_cut_short() {
        why.runs = futures.all().flatten().count();
        why.curves.iter_mut().for_each(|curve| curve.points.retain(|point| point.futures > 0));
        why.curves.retain(|curve| !curve.points.is_empty());
        let helps = "A longer --budget or a shrunk drill helps.";
        why.summary.push(format!("The search was cut short, so jumps may be missing. {helps}"));
        return Some(why);
    }
    let is_revealing = |step: &StepIx| needs.as_ref().is_some_and(|needs| needs.revealing.contains(&step.0));
    let restarts_us: Vec<u64> =
        original.fired.iter().filter(|(step, _)| is_revealing(step)).map(|(_, at_us)| *at_us).collect();
    why.summary.extend(text::summary(&why, needs.is_some(), &restarts_us));
    why.summary
        .extend(text::caveats(&futures.other_failures(), futures.all().filter(Option::is_none).count()));
    Some(why)
}

struct Inquiry<'a> {
    futures: Futures<'a>,
    original: &'a Run,
    steps: Vec<String>,
    cuts: Vec<u64>,
    end_us: u64,
    effort: Effort,
}

impl Inquiry<'_> {
    /// Measures a curve.
    fn jumps(&mut self, varied: Varied) -> Vec<Jump> {
        let fail = &mut |at_us| self.futures.fail(varied, at_us, self.effort.futures, None);
        // A curve that begins at the top has nowhere to jump to.
        let moments = if fail(0).contains(&Some(false)) { self.effort.moments } else { 2 };
        let mut found = Search { fail, cuts: &self.cuts, end_us: self.end_us }.run(moments);
        found.retain(|stretch| self.confirm(varied, *stretch));
        found.into_iter().map(|stretch| self.describe(varied, stretch)).collect()
    }

    /// Whether as many new futures show the same jump. These are played with their stories.
    fn confirm(&mut self, varied: Varied, (from, until): Stretch) -> bool {
        let known = self.effort.futures;
        let [before, after] =
            [from, until].map(|at_us| self.futures.fail(varied, at_us, 2 * known, Some(from)));
        Rise::between(&before[known..], &after[known..]).is_real(LIKELY)
            && Rise::between(&before, &after).is_real(CERTAIN)
    }

    fn describe(&self, varied: Varied, (from, until): Stretch) -> Jump {
        let [before, after] = [from, until].map(|at_us| self.futures.point(varied, at_us));
        let mut events = self.original.between(from, until);
        events.order_by_key(|event| event.kind);
        events.truncate(EVENTS_MAX);
        // A node gets an input first, and then acts.
        events.order_by_key(|event| (event.at_us, event.kind != EventKind::Input));
        let is_silent = events.iter().all(|event| event.kind > EventKind::Node);
        Jump {
            varied,
            before,
            after,
            text: text::jump(before, after),
            steps: self.deciders(varied, (from, until)),
            events,
            next: if is_silent { self.next(varied, (from, until)) } else { None },
            differences: self.differences(varied, (from, until)),
        }
    }

    /// The first report of a node after a jump that hardly any of the surviving futures has.
    fn next(&self, varied: Varied, (from, until): Stretch) -> Option<Event> {
        let told = self.futures.of(varied, from)[self.effort.futures..].iter().flatten();
        let reports = |run: &Run| run.events.iter().map(|event| without_numbers(&event.text)).collect();
        let survivors: Vec<BTreeSet<String>> =
            told.filter(|run| !self.futures.fails(run)).map(reports).collect();
        let is_avoided = |text: String| {
            survivors.iter().filter(|reports| reports.contains(&text)).count() * 4 < survivors.len()
        };
        let mut later =
            self.original.events.iter().filter(|event| (until..self.end_us).contains(&event.at_us));
        later.find(|event| event.kind == EventKind::Node && is_avoided(without_numbers(&event.text))).cloned()
    }

    /// The steps whose change saved a future before a jump, and no longer after it.
    fn deciders(&self, varied: Varied, (from, until): Stretch) -> Vec<Decider> {
        let (mut too_late, mut others) = (Vec::new(), Vec::new());
        for pair in self.futures.of(varied, from).iter().zip(self.futures.of(varied, until)) {
            let (Some(before), Some(after)) = pair else { continue };
            let is_too_late = !self.futures.fails(before) && self.futures.fails(after);
            if is_too_late { &mut too_late } else { &mut others }.push(before);
        }
        let changes = differences::typical_changes([&too_late, &others]).into_iter();
        changes.filter_map(|(step, change)| self.decider(step, change, until)).collect()
    }

    /// `None` for a step that had not fired yet. Such a step stands out, too, if it would do the same damage later.
    fn decider(&self, step: StepIx, change: Change, until: u64) -> Option<Decider> {
        let firings = || self.original.fired.iter().filter(|(fired, _)| *fired == step);
        // Turmoil fires up to a tick late.
        let (_, at_us) = firings().rfind(|(_, at_us)| *at_us < until + GRAIN_US)?;
        let which = if firings().count() > 1 {
            format!(" as it fired at {} s", seconds(*at_us))
        } else {
            String::new()
        };
        Some(Decider {
            step: step.0,
            text: format!("{}{which}", self.steps[step.0]),
            lasted: change == Change::Shortened,
        })
    }

    fn differences(&self, varied: Varied, (from, until): Stretch) -> Vec<Difference> {
        let groups = |at_us, first: usize| -> (Vec<&Run>, Vec<&Run>) {
            self.futures.of(varied, at_us)[first..].iter().flatten().partition(|run| !self.futures.fails(run))
        };
        let (survived, failed) = groups(from, 0);
        let came_before =
            |step| self.original.fired.iter().any(|&(fired, at_us)| fired == step && at_us < self.end_us);
        let of_steps = differences::of_steps([&survived, &failed], &self.steps, came_before);
        // Only those that confirmed the jump have a story.
        let (survived, mut failed) = groups(from, self.effort.futures);
        // Before a rare race hardly any future fails.
        if failed.len() < GROUP_MIN {
            failed.extend(groups(until, self.effort.futures).1);
        }
        differences::strongest(of_steps, differences::of_events([&survived, &failed]))
    }
}
