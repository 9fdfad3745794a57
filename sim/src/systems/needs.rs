//! Which steps a failure of programs needs. That takes a run for each step, where the curves of `why` take thousands.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::drill::{BOOTS, Driver, Firing, HAS_LEFT, IS_DOWN, Judged, Options, Outcome, Player};
use crate::outcome::EntryKind;
use crate::scenario::{DrillSpec, without_steps};
use crate::shrink::Wanted;
use crate::stop::Stop;
use crate::why::Needs;

/// For each step, those whose nodes it only starts again.
#[derive(Default)]
pub(super) struct Restarts(Vec<BTreeSet<usize>>);

impl Restarts {
    pub(super) fn of(scenario: &DrillSpec, outcome: &Outcome) -> Self {
        Self((0..scenario.steps.len()).map(|step| brings_back(scenario, outcome, step)).collect())
    }

    /// The drill without some steps and their restarts: without its `kill`, a restart would cut the power all the same.
    pub(super) fn without(&self, scenario: &DrillSpec, gone: &BTreeSet<usize>) -> DrillSpec {
        let is_orphaned =
            |step: usize| self.0.get(step).is_some_and(|down| !down.is_empty() && down.is_subset(gone));
        without_steps(scenario, |step| !gone.contains(&step) && !is_orphaned(step))
    }
}

/// Leaves out one step after the other, for as long as the drill fails in the same way.
pub(super) fn needs<S: Driver>(
    system: &S,
    scenario: &DrillSpec,
    judged: &Judged,
    stop: &Stop,
) -> Option<Needs> {
    let (wanted, outcome) = (Wanted::of(scenario, judged)?, &judged.outcome);
    let steps = 0..scenario.steps.len();
    let restarts = Restarts::of(scenario, outcome);
    let Restarts(brings_back) = &restarts;
    let (mut player, mut gone, mut needs) = (Player::new(system), BTreeSet::new(), Needs::default());
    for step in steps.clone().rev().filter(|step| brings_back[*step].is_empty()) {
        gone.insert(step);
        let less = restarts.without(scenario, &gone);
        let options = Options { seed: Some(outcome.seed), ..Options::default() };
        match player.play(&less, (options, stop), Duration::ZERO, |judged| wanted.is(&less, &judged)) {
            Ok(true) => continue,
            Ok(false) | Err(_) if stop.is_due() => needs.untried.insert(0, step),
            Ok(false) | Err(_) => needs.needed.insert(0, step),
        }
        gone.remove(&step);
    }
    needs.revealing =
        steps.filter(|step| brings_back[*step].iter().any(|down| needs.needed.contains(down))).collect();
    Some(needs)
}

/// The steps whose nodes this one starts again, if it does nothing else.
fn brings_back(scenario: &DrillSpec, outcome: &Outcome, step: usize) -> BTreeSet<usize> {
    let action = &scenario.steps[step].action;
    let Some(place) = outcome.firings.iter().position(|firing| firing.step.0 == step) else {
        return BTreeSet::new();
    };
    let at_us = outcome.firings[place].at.as_micros();
    let events =
        || outcome.story.iter().filter(|entry| entry.kind == EntryKind::Event && entry.at_us <= at_us);
    let booted = events().filter(|entry| entry.at_us == at_us && entry.text == BOOTS);
    let opener = |node: &Option<String>| {
        let is_down = |text: &str| [IS_DOWN, HAS_LEFT].contains(&text);
        let down_us = events()
            .rfind(|entry| entry.node == *node && is_down(&entry.text))
            .filter(|entry| entry.at_us < at_us)?
            .at_us;
        let takes_down = |Firing { step, at, .. }: &&Firing| {
            let action = &scenario.steps[step.0].action;
            let mut named = action.args.named().peekable();
            let may_hit =
                named.peek().is_none() || named.any(|host| Some(scenario.name_of(host)) == node.as_deref());
            at.as_micros() <= down_us
                && may_hit
                && crate::fuzz::GOES_DOWN.contains(&action.verb.name)
                && !action.is("restart")
        };
        outcome.firings[..place].iter().rfind(takes_down).map(|firing| firing.step.0)
    };
    let openers: Option<BTreeSet<usize>> = booted.map(|boot| opener(&boot.node)).collect();
    openers.filter(|_| action.is_plain_restart()).unwrap_or_default()
}
