//! The verb `race`: two requests at the same time, with their serial orders as the specification.
//!
//! ```text
//! run ─► copy: a new visit up to the two requests ─┬─► copy: A, then B
//!  ▲                                               ├─► copy: B, then A
//!  │                                               └─► a copy for each point: A is held there while B runs, and the reverse
//!  └── the verdict, and the interleaving to repeat if one has failed
//! ```
//!
//! All trials of a pair begin in the same state, so their results can be compared directly. A race that passes leaves no trace in the
//! run. One that fails is repeated there, so that its timeline shows it.
//!
//! Spec: docs/reference/races.md.

mod judge;
mod pair;
mod points;
mod report;
mod trial;

use std::collections::BTreeSet;

use firedrill::record::Side;
use firedrill::scenario::NamedRequest;
use serde::{Deserialize, Serialize};

use self::judge::Judge;
use self::pair::{Pair, Placement, Variant};
use self::trial::{Order, Overlap, Trial};
use super::learn::Lesson;
use super::plan::Plan;
use super::session::Server;
use crate::interleaving::Point;
use crate::workloads::io::{Notice, RaceOrder, RaceVerdict, Task};

const SERIALISED: &str = "a pair of requests was not tested for races, because the service handled one after the other, as with one worker, \
    one connection to its store or a global lock; if production runs several workers or copies, start as many here";
const MANY_POINTS: &str =
    "only some of the ways to interleave two requests were tried; more seeds try the others";
const NO_POINTS: &str = "the requests use no other host and no file, so firedrill cannot pause one for the other; \
    the fault `overlap` sends requests at the same time instead";

/// What the trials of a pair have found.
#[derive(Serialize, Deserialize)]
struct Findings {
    verdict: RaceVerdict,
    /// The trial that has failed, or in which the run has ended.
    to_repeat: Option<(Variant, Trial)>,
    warnings: BTreeSet<String>,
    interleavings: usize,
}

impl Findings {
    const fn new(verdict: RaceVerdict) -> Self {
        Self { verdict, to_repeat: None, warnings: BTreeSet::new(), interleavings: 0 }
    }
}

/// Plays a race. `take_over` waits until the other users are idle.
pub(super) async fn play<'a>(
    server: &'a Server<'a>,
    lesson: &'a Lesson,
    order: &'a RaceOrder,
    take_over: &dyn Fn() -> Task<'a>,
) -> RaceVerdict {
    let io = server.io;
    let requests = match order.race.requests.each_ref().map(|request| find(&lesson.plan, request)) {
        [Ok(first), Ok(second)] => [first, second],
        [Err(why), _] | [_, Err(why)] => return RaceVerdict::Unplayable(why),
    };
    let prepare = async |placement| {
        take_over().await;
        Pair::prepare(server, lesson, order, requests, placement).await
    };

    let mut verdict = RaceVerdict::Unplayable("the run has ended in the visit before it".to_owned());
    for placement in Placement::all(&lesson.plan, requests, order.race.has_two_visits) {
        let work = async {
            match prepare(placement).await {
                Ok(pair) => try_variants(&pair).await,
                Err(why) => Findings::new(RaceVerdict::Unplayable(why)),
            }
        };
        let Some(findings) = io.in_copy(Box::pin(work)).await else { continue };
        verdict = findings.verdict;

        findings.warnings.into_iter().for_each(|why| io.notify(Notice::RaceWarning(why)));
        if let Some((variant, trial)) = findings.to_repeat {
            server.has_replayed_race.set(true);
            if let Ok(pair) = prepare(placement).await {
                pair.with(variant).play(trial).await;
            }
            server.replica.set(None);
            break;
        }
        if let RaceVerdict::Holds = verdict {
            let count = findings.interleavings;
            io.print(format!(
                "{}: each of {count} interleavings matches a serial order",
                order.race.describe()
            ));
        }
        if !matches!(verdict, RaceVerdict::Unplayable(_)) {
            break;
        }
    }

    if let RaceVerdict::Unplayable(why) = &mut verdict {
        *why = format!("{} was not tried: {why}", order.race.describe());
    }
    verdict
}

/// The position of a request in the visit.
fn find(plan: &Plan, NamedRequest { label, nth }: &NamedRequest) -> Result<usize, String> {
    let labels: Vec<String> = (0..plan.requests.len()).map(|index| plan.label(index)).collect();
    let matching: Vec<usize> = (0..labels.len()).filter(|index| labels[*index] == *label).collect();

    if matching.is_empty() {
        let known = Vec::from_iter(BTreeSet::from_iter(labels)).join("`, `");
        return Err(format!("the visit has no request `{label}`; write one of `{known}`"));
    }
    let found = matching.get(*nth as usize - 1).copied();
    found.ok_or_else(|| {
        let count = matching.len();
        format!("the step names `{label}` number {nth}, but the last one in the visit is number {count}")
    })
}

async fn try_variants(pair: &Pair<'_>) -> Findings {
    let mut findings = Findings::new(RaceVerdict::CannotOverlap(NO_POINTS.to_owned()));
    for variant in pair.variants() {
        try_interleavings(&pair.with(variant), &mut findings).await;
        if findings.to_repeat.is_some() || matches!(findings.verdict, RaceVerdict::Unplayable(_)) {
            break;
        }
    }
    findings
}

async fn try_interleavings(pair: &Pair<'_>, findings: &mut Findings) {
    let judge = match Judge::new(pair).await {
        Ok(judge) => judge,
        // A service with sticky sessions refuses the request on another replica, and has been tried on one.
        Err(why) if findings.interleavings > 0 => {
            let pair = pair.order.race.describe();
            findings.warnings.insert(format!("the race of {pair} was not tried in every variant: {why}"));
            return;
        }
        Err(why) => {
            findings.verdict = RaceVerdict::Unplayable(why);
            return;
        }
    };

    let mut first_hold = None;
    for trial in interleavings(pair, &judge, findings).await {
        let Some(outcome) = pair.play_in_copy(trial).await else {
            findings.verdict = RaceVerdict::Unplayable(
                "the run has ended in a copy, but not when that was repeated".to_owned(),
            );
            findings.to_repeat = Some((pair.variant, trial));
            return;
        };
        findings.interleavings += 1;

        match judge.judge(trial, &outcome).await {
            Ok(warning) => findings.warnings.extend(warning),
            Err(failure) => {
                findings.verdict = RaceVerdict::Fails(failure);
                findings.to_repeat = Some((pair.variant, trial));
                return;
            }
        }

        let Order::Interleaved { held, point, .. } = trial.order else { continue };
        match outcome.overlap(judge.steps_of(held.other())) {
            Overlap::Concurrent => findings.verdict = RaceVerdict::Holds,
            Overlap::OtherWaited => first_hold = first_hold.or(Some((held, point))),
            Overlap::NotHeld => {}
        }
    }

    if judge.lacks_a_comparison() {
        let why = "the run has ended in a serial order of the requests, so an interleaving could not be compared with it";
        findings.verdict = RaceVerdict::Unplayable(why.to_owned());
        return;
    }

    // No trial was concurrent, as the other request always waited. If it waited for a deliberate lock, the check still holds.
    if let (RaceVerdict::CannotOverlap(why), Some((held, point))) = (&mut findings.verdict, first_hold) {
        SERIALISED.clone_into(why);
        if serves_others(pair, held, point).await {
            findings.verdict = RaceVerdict::Holds;
        }
    }
}

/// The concurrent trials of a pair, the likeliest first.
async fn interleavings(pair: &Pair<'_>, judge: &Judge<'_>, findings: &mut Findings) -> Vec<Trial> {
    let offset = pair.server.io.draw(0, u32::MAX.into()).await as usize;
    let sides = if pair.is_symmetric() { &Side::BOTH[..1] } else { &Side::BOTH[..] };

    let mut orders = Vec::new();
    for &held in sides {
        let points = points::choose(judge.steps_of(held), offset);
        if points.left_out > 0 {
            findings.warnings.insert(MANY_POINTS.to_owned());
        }

        let limit = judge.hold_limit(held.other());
        orders.extend(points.chosen.into_iter().map(|point| Order::Interleaved { held, point, limit }));
    }

    // A request may also wait inside its process, for a timer or for a thread pool.
    orders.push(Order::Together);
    orders.into_iter().map(|order| judge.trial(order)).collect()
}

/// Whether the service answers a read from its data while a request is held. The other request has then waited for a lock that the
/// application takes on purpose, and not for a worker or a connection.
async fn serves_others(pair: &Pair<'_>, held: Side, point: Point) -> bool {
    let Some(probe) = pair.with_read_as(held.other()) else { return false };

    let order = Order::Interleaved { held, point, limit: judge::HOLD_MAX };
    let outcome = probe.play_in_copy(Trial::without_reads(order)).await;
    outcome.is_some_and(|outcome| outcome.has_served_other_meanwhile())
}
