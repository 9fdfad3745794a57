//! Lets a random drill run all its checks: programs that have to end are spared, and whoever went down comes back.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill_world::{HostIx, Seed};

use super::draw::{at, may_lose_quorum};
use crate::model::scenario::{
    Action, Dialect, DrillSpec, Start, Step, Target, Trigger, VerbId, without_steps,
};

/// Aims the faults that end a program away from the `spared` hosts. Targets become names, so that the drill is still a file.
pub(crate) fn spare(drill: &mut DrillSpec, spared: &[HostIx], words: &Dialect) {
    let Some(restart) =
        words.find(VerbId::Restart).filter(|_| !drill.is_stack() && drill.ends_after.is_none())
    else {
        return;
    };
    let hosts = drill.hosts.len();
    let last = |target| {
        at(
            drill.time_limit.saturating_sub(Duration::from_millis(1)),
            Action::new(restart).with("target", target),
        )
    };
    if spared.is_empty() {
        let is_back = drill.steps.last().is_some_and(|step| step.start == last(Target::DOWN).start);
        if !is_back && may_lack_quorum(drill, words) {
            drill.steps.push(last(Target::DOWN));
        }
        return;
    }
    let others: Vec<HostIx> = (0..hosts).map(HostIx).filter(|host| !spared.contains(host)).collect();
    let mut rng = Seed::from_u64(drill.seed).fork("spare").rng();
    // A host is `unsure` if nobody knows when it goes down.
    let (mut down, mut unsure) = (BTreeSet::new(), BTreeSet::new());
    let retarget = |step: &mut Step<Trigger>| {
        let verb = step.action.verb.id();
        let Some(target) =
            step.action.args.targets_mut().next().filter(|_| verb == VerbId::Restart || verb.may_take_down())
        else {
            return true;
        };
        let mut struck: Vec<HostIx> = match &*target {
            Target::Hosts(named) => named.iter().copied().filter(|host| others.contains(host)).collect(),
            all if *all == Target::ALL => others.clone(),
            _ if verb == VerbId::Restart => down.union(&unsure).copied().collect(),
            _ => Vec::new(),
        };
        if struck.is_empty() && verb != VerbId::Restart {
            let any = rng.between(0, others.len().saturating_sub(1) as u64);
            struck.extend(usize::try_from(any).ok().and_then(|any| others.get(any)));
        }
        if let Start::AfterEvent(trigger, _) = &mut step.start
            && *target == Target::THERE
            && let Some(host) = struck.first()
        {
            trigger.watch_only(*host);
        }
        match (verb, matches!(step.start, Start::At(_))) {
            (VerbId::Restart, true) => down.retain(|host| !struck.contains(host)),
            (VerbId::Restart, false) => {}
            (VerbId::Kill, true) => down.extend(&struck),
            _ => unsure.extend(&struck),
        }
        *target = Target::Hosts(struck.clone());
        !struck.is_empty()
    };
    let has_target: Vec<bool> = drill.steps.iter_mut().map(retarget).collect();
    let missing: Vec<HostIx> = down.union(&unsure).copied().collect();
    let end = last(Target::Hosts(missing.clone()));

    // Later steps count from earlier ones by their positions.
    *drill = without_steps(drill, |index| has_target[index]);
    if !missing.is_empty() && drill.steps.last().is_none_or(|step| step.start != end.start) {
        drill.steps.push(end);
    }
}

/// Whether too few hosts may run at the end, unless a last step starts them.
pub(super) fn may_lack_quorum(drill: &DrillSpec, words: &Dialect) -> bool {
    let hosts = drill.hosts.len();
    let needs_all = (words.quorum)(hosts) == hosts;
    let gives_up = |action: &Action| {
        // A host that is still on its way out misses the restart that was drawn for it.
        let lingers = action.does(VerbId::Stop) || action.does(VerbId::Crash);
        lingers || action.verb.id().may_give_up() && (needs_all || action.args.text("state") == Some("full"))
    };
    may_lose_quorum(drill, words, gives_up)
}
