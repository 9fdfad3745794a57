//! The sentences of an answer.

use std::collections::BTreeMap;
use std::time::Duration;

use super::answer::{Curve, Jump, Needs, Point, Varied, Why};
use crate::model::text::say::{counted, names, seconds, span};

/// From this chance on, little is left to decide.
const NEARLY_ALL_PERCENT: usize = 90;

/// `all 50 futures`, `17 of 50 futures`.
fn share(Point { futures, failed, .. }: Point) -> String {
    match failed {
        0 => format!("none of {futures} futures"),
        _ if failed == futures => format!("all {futures} futures"),
        _ => format!("{failed} of {futures} futures"),
    }
}

/// A jump in a sentence.
pub(super) fn jump(before: Point, after: Point) -> String {
    let (from, until) = (seconds(before.at_us), seconds(after.at_us));
    let then = if from == until { "from then on".to_owned() } else { format!("from {until} s on") };
    let failed =
        if after.failed == after.futures { "all did".to_owned() } else { format!("{} did", after.failed) };
    format!("Until {from} s, {} failed; {then}, {failed}.", share(before))
}

/// Which of these steps the failure needs.
pub(super) fn needs(Needs { needed, revealing, untried }: &Needs, steps: &[String]) -> Vec<String> {
    let said = |some: &[usize]| some.iter().map(|step| &*steps[*step]).collect::<Vec<_>>().join(" and ");
    let others = steps.len() - needed.len() - revealing.len() - untried.len();
    let first = match (needed.is_empty(), others) {
        (true, _) if untried.is_empty() => {
            Some("It needs no step: it fails in the same way without any.".to_owned())
        }
        (true, _) => None,
        (false, 0) => Some(format!("It needs {}.", said(needed))),
        (false, _) => {
            Some(format!("It needs {}, and fails without {}.", said(needed), counted(others, "other step")))
        }
    };
    let revealing =
        (!revealing.is_empty()).then(|| format!("What that did only shows after {}.", said(revealing)));
    let untried =
        (!untried.is_empty()).then(|| format!("There was no time to try it without {}.", said(untried)));
    first.into_iter().chain(revealing).chain(untried).collect()
}

/// What each curve says. If it is known which steps are needed, that of the steps adds only their moment. At
/// `restarts_us`, nodes come back from the faults that are needed.
pub(super) fn summary(why: &Why, knows_needs: bool, restarts_us: &[u64]) -> Vec<String> {
    let tell = |curve: &Curve| {
        let jumps: Vec<&Jump> = why.jumps.iter().filter(|jump| jump.varied == curve.varied).collect();
        let start = *curve.points.first()?;
        Some(match curve.varied {
            Varied::Luck => of_luck(why, start, &jumps, restarts_us),
            Varied::Steps if knows_needs && (jumps.is_empty() || takes_luck(why)) => return None,
            Varied::Steps => of_steps(why, start, &jumps),
        })
    };
    why.curves.iter().filter_map(tell).collect()
}

fn of_luck(why: &Why, start: Point, jumps: &[&Jump], restarts_us: &[u64]) -> String {
    let fail = format!("as the drill is written, {} fail", share(start));
    match jumps.last() {
        Some(last) if last.before.at_us == 0 => format!(
            "It takes bad luck: {fail}. The luck is in what the nodes drew as they started, such as the phases of their timers."
        ),
        // What a power loss keeps is drawn only when somebody looks.
        Some(last)
            if restarts_us.iter().any(|at_us| (last.before.at_us..=last.after.at_us).contains(at_us)) =>
        {
            format!(
                "It takes bad luck: {fail}. The luck is in what the fault left on the disk, or in how the node recovers from it; the restart only shows it."
            )
        }
        Some(last) => format!("It takes bad luck: {fail}. {}", too_late(why, last)),
        None if start.percent() == 100 => format!("It fails whatever the network does: {fail}."),
        None if start.percent() >= NEARLY_ALL_PERCENT => format!("Luck hardly matters: {fail}."),
        None => {
            format!("It takes bad luck: {fail}. The bad luck has no single moment: the chance creeps up.")
        }
    }
}

fn of_steps(why: &Why, start: Point, jumps: &[&Jump]) -> String {
    let Some(last) = jumps.last() else {
        let fail = format!("when steps are left out, moved or shortened, {} fail", share(start));
        return match start.percent() {
            100 => format!("No step decided it: {fail}. Look at the configuration, and at what is demanded."),
            _ => format!("No single step stands out: {fail}. Shrink the drill, and ask again."),
        };
    };
    let mut steps: Vec<&str> = Vec::new();
    for step in jumps.iter().flat_map(|jump| &jump.steps) {
        if !steps.contains(&step.text.as_str()) {
            steps.push(&step.text);
        }
    }
    let steps = steps.join(" and ");
    if takes_luck(why) {
        format!("It also takes {steps}.")
    } else {
        format!("It was decided by {steps}. {}", too_late(why, last))
    }
}

fn takes_luck(why: &Why) -> bool {
    why.jumps.iter().any(|jump| jump.varied == Varied::Luck && jump.before.at_us > 0)
}

/// What the last jump of a curve means.
fn too_late(why: &Why, Jump { after, .. }: &Jump) -> String {
    let before = match why.failed_us.saturating_sub(after.at_us) {
        0 => "just as the failure showed".to_owned(),
        early_us => format!("{} before the failure showed", span(Duration::from_micros(early_us))),
    };
    let at = seconds(after.at_us);
    match after.percent() {
        100 => format!("It was too late at {at} s, {before}."),
        NEARLY_ALL_PERCENT.. => format!("It was all but certain at {at} s, {before}."),
        percent => {
            format!("The chance jumped to {percent}% at {at} s, {before}; no single moment decided the rest.")
        }
    }
}

/// What the numbers hide.
pub(super) fn caveats(others: &BTreeMap<&str, usize>, unplayable: usize) -> impl Iterator<Item = String> {
    let others = (!others.is_empty()).then(|| {
        let futures = counted(others.values().sum(), "future");
        format!("Counted as failing, too: {futures} that broke {} instead.", names(others.keys().copied()))
    });
    let unplayable = (unplayable > 0).then(|| {
        format!("Not counted: {} that the simulation could not play.", counted(unplayable, "future"))
    });
    others.into_iter().chain(unplayable)
}
