//! The faults of a drill without their times and values. Failures that need the same ones count as one cause.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use firedrill_world::HostIx;
use serde::{Deserialize, Serialize};

use super::args::Target;
use super::model::{Start, Step};
use super::verb_table::VerbId;
use crate::model::ordering::Gather;

/// The keys of `restart` that are faults of their own, and the names of those.
const RESTART_KEYS: [(&str, &str); 2] = [("wall", VerbId::ClockStep.name()), ("lose_disk", LOSE_DISK)];
pub(super) const LOSE_DISK: &str = "lose_disk";
/// Takes the place of the verb in the class of a procedure.
pub(super) const PROCEDURE: &str = "procedure";

/// One kind of fault on one kind of host, such as `kill db`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct FaultClass {
    pub(crate) verb: String,
    /// A service, or the name of a procedure. Empty if all hosts are alike, or if any will do.
    pub(crate) target: String,
}

impl FaultClass {
    fn new(verb: &str, target: &str) -> Self {
        let verb = VerbId::of(verb).properties().counts_as.map_or(verb, |other| other.name());
        Self { verb: verb.to_owned(), target: target.to_owned() }
    }

    fn covers(&self, other: &Self) -> bool {
        self.verb == other.verb && (self.target.is_empty() || self.target == other.target)
    }
}

impl fmt::Display for FaultClass {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(format!("{} {}", self.verb, self.target).trim_end())
    }
}

/// A set of faults, written `kill db and partition web`.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct FaultSet(pub(crate) BTreeSet<FaultClass>);

impl FaultSet {
    /// The caller checks the verbs and targets.
    pub(super) fn parse(text: &str) -> Self {
        let class = |text: &str| {
            let (verb, target) = text.split_once(' ').unwrap_or((text, ""));
            FaultClass::new(verb, target.trim())
        };
        Self(text.split(" and ").map(str::trim).map(class).gather())
    }

    /// Whether it has no fault.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The text of the set, followed by the meaning of its verbs: `kill db and reset web (a power loss; a reset of open connections)`.
    pub(crate) fn explained(&self) -> String {
        let meaning = |class: &FaultClass| VerbId::of(&class.verb).properties().meaning;
        let mut meanings: Vec<&str> = self.0.iter().map(meaning).filter(|text| !text.is_empty()).collect();
        meanings.dedup();

        if meanings.is_empty() { self.to_string() } else { format!("{self} ({})", meanings.join("; ")) }
    }

    /// Whether it has no fault other than this verb on this service.
    pub(crate) fn is_only(&self, verb: VerbId, service: &str) -> bool {
        self.0.len() == 1 && self.covers(&FaultClass::new(verb.name(), service))
    }

    /// Only its procedures.
    pub(crate) fn procedures(&self) -> Self {
        Self(self.0.iter().filter(|class| class.verb == PROCEDURE).cloned().collect())
    }

    /// Whether `other` has each of these faults.
    pub(crate) fn is_within(&self, other: &Self) -> bool {
        self.0.iter().all(|own| other.0.iter().any(|class| own.covers(class)))
    }

    fn covers(&self, class: &FaultClass) -> bool {
        self.0.iter().any(|own| own.covers(class))
    }
}

impl fmt::Display for FaultSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_empty() {
            return f.write_str("no fault");
        }

        f.write_str(&self.0.iter().map(FaultClass::to_string).collect::<Vec<_>>().join(" and "))
    }
}

type Resolver<'a, E> = Box<dyn Fn(&Step<E>, &Target) -> Vec<HostIx> + 'a>;

/// Sorts the steps of a back end into classes of faults.
pub struct Classifier<'a, E> {
    pub(crate) is_fault: fn(&str) -> bool,
    /// The kind of each host. Empty if all are alike.
    pub(crate) kinds: Vec<&'a str>,
    /// The hosts that are soon up again after a `crash`, so that a later `restart` is a power loss.
    pub(crate) supervised: Vec<HostIx>,
    /// The hosts that a target may mean.
    pub(crate) resolve: Resolver<'a, E>,
}

impl<E> Classifier<'_, E> {
    /// For hosts that are all alike.
    pub fn new(is_fault: fn(&str) -> bool) -> Self {
        Self {
            is_fault,
            kinds: Vec::new(),
            supervised: Vec::new(),
            resolve: Box::new(|_, target| target.hosts().to_vec()),
        }
    }

    /// The faults of these steps.
    pub fn faults(&self, steps: &[Step<E>]) -> FaultSet {
        let mut faults = BTreeSet::new();
        for (step, ended) in steps.iter().zip(outages_ended(steps, &self.supervised)) {
            let is_fault = ended.is_none() && (self.is_fault)(step.action.verb.name);
            if is_fault || step.action.procedure().is_some() {
                faults.extend(self.classes(step.action.verb.name, step));
            }
            for (_, verb) in restart_keys(step) {
                faults.extend(self.classes(verb, step));
            }
        }
        FaultSet(faults)
    }

    /// Takes faults out of the steps that have others too. Returns the indices of the steps to keep.
    pub fn remove(&self, steps: &mut [Step<E>], gone: &FaultSet) -> Vec<usize> {
        let mut kept: Vec<usize> = Vec::new();
        for (index, ended) in outages_ended(steps, &self.supervised).into_iter().enumerate() {
            let outages = ended.iter().flatten().filter(|outage| kept.contains(*outage));
            let down: Vec<HostIx> = outages.flat_map(|outage| steps[*outage].action.args.named()).collect();

            let step = &mut steps[index];
            let verb = step.action.verb.name;
            let is_gone =
                |verb, step: &Step<E>| self.classes(verb, step).iter().any(|class| gone.covers(class));

            for (key, verb) in restart_keys(step) {
                if is_gone(verb, step) {
                    step.action.args.0.remove(key);
                }
            }

            let follows_removed =
                matches!(step.start, Start::AfterStep(before, _) if !kept.contains(&before.0));
            let is_still_struck = |host: &HostIx| !gone.covers(&FaultClass::new(verb, self.kind(*host)));
            let stays = match ended {
                Some(_) if follows_removed => false,
                // Without its outage, a restart would be a power loss.
                Some(outages) => outages.is_empty() || retain_hosts(step, |host| down.contains(host)),
                None => !is_gone(verb, step) || retain_hosts(step, is_still_struck),
            };
            kept.extend(stays.then_some(index));
        }
        kept
    }

    fn classes(&self, verb: &str, step: &Step<E>) -> Vec<FaultClass> {
        if let Some(name) = step.action.procedure() {
            return vec![FaultClass::new(PROCEDURE, name)];
        }

        // A link between one host and all others is a fault of that host.
        let has_named_end = step.action.args.targets().any(|target| *target != Target::ALL);
        let targets = step.action.args.targets().filter(|target| !has_named_end || **target != Target::ALL);

        let hosts = targets.flat_map(|target| (self.resolve)(step, target));
        let classes: Vec<_> = hosts.map(|host| FaultClass::new(verb, self.kind(host))).collect();
        if classes.is_empty() { vec![FaultClass::new(verb, "")] } else { classes }
    }

    fn kind(&self, host: HostIx) -> &str {
        self.kinds.get(host.0).copied().unwrap_or_default()
    }
}

/// Narrows the hosts that a step names. Returns whether any is left.
fn retain_hosts<E>(step: &mut Step<E>, keeps: impl Fn(&HostIx) -> bool) -> bool {
    let mut hosts = step.action.args.hosts("target").to_vec();
    hosts.retain(keeps);
    if hosts.is_empty() {
        return false;
    }

    step.action.args.0.insert("target", Target::Hosts(hosts).into());
    true
}

fn restart_keys<E>(step: &Step<E>) -> Vec<(&'static str, &'static str)> {
    let is_set = |key| step.action.does(VerbId::Restart) && step.action.args.0.contains_key(key);
    RESTART_KEYS.into_iter().filter(|(key, _)| is_set(*key)).collect()
}

/// For each restart that only starts hosts which are down: the steps that took them down, as far as it names them.
fn outages_ended<E>(steps: &[Step<E>], supervised: &[HostIx]) -> Vec<Option<Vec<usize>>> {
    let mut down = BTreeMap::new();
    let mut ended = vec![None; steps.len()];

    for (index, Step { action, lasts, .. }) in steps.iter().enumerate() {
        let hosts = action.args.hosts("target");
        #[expect(clippy::wildcard_enum_match_arm, reason = "other verbs neither begin nor end an outage")]
        match action.verb.id() {
            verb if verb.takes_down() && lasts.is_none() => {
                let stays_down = |host: &&HostIx| !action.does(VerbId::Crash) || !supervised.contains(host);
                down.extend(hosts.iter().filter(stays_down).map(|host| (*host, index)));
            }
            VerbId::Restart if action.args.targets().any(|target| *target == Target::DOWN) => {
                down.clear();
                ended[index] = Some(Vec::new());
            }
            VerbId::Restart if !hosts.is_empty() => {
                let outages: Vec<usize> = hosts.iter().filter_map(|host| down.remove(host)).collect();
                ended[index] = (outages.len() == hosts.len()).then_some(outages);
            }
            _ => {}
        }
    }
    ended
}
