//! A drill under construction: the generators plan its steps in milliseconds and in any order.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::scenario::catalog::action;
use crate::scenario::model::{
    Action, HostIx, LinkSpec, Moment, Scenario, Span, Start, Step, StoreSpec, StoreState, Target, Value,
};

/// A place for drawn values, which are in no file.
pub(crate) const NOWHERE: Span = Span { file: 0, start: 0, end: 0 };

/// A step to be.
pub(crate) struct Planned {
    pub(crate) at_ms: u64,
    /// How long its fault lasts; without it, until it is ended otherwise, or for good.
    pub(crate) lasts_ms: Option<u64>,
    pub(crate) action: Action,
}

impl Planned {
    /// The step, in a drill of `limit_ms`: a fault that would outlast the drill lasts until the drill ends it.
    fn step(self, limit_ms: u64) -> Step {
        let verb = self.action.verb;
        let takes_for = verb.lasts() || verb.name == "kill";
        assert!(self.lasts_ms.is_none() || takes_for, "no file can give `{}` a `for`", verb.name);

        let lasts_ms = self.lasts_ms.filter(|lasts| self.at_ms + lasts < limit_ms);
        Step {
            id: None,
            start: Start::At(Duration::from_millis(self.at_ms)),
            action: self.action,
            lasts: lasts_ms.map(Duration::from_millis),
            each_time: false,
            every: None,
            until: None,
            span: NOWHERE,
        }
    }
}

/// The steps of a drill of `limit_ms`, in order.
pub(crate) fn steps(limit_ms: u64, mut planned: Vec<Planned>) -> Vec<Step> {
    // What would fire at the end or after it is not part of the drill.
    planned.retain(|planned| planned.at_ms < limit_ms);
    planned.sort_by_key(|planned| planned.at_ms);
    planned.into_iter().map(|planned| planned.step(limit_ms)).collect()
}

/// The drill that a profile drew from a seed, as far as its steps go: its hosts, its net and its clients are the profile's.
pub(crate) fn drill(profile: &str, seed: u64, limit_ms: u64, planned: Vec<Planned>) -> Scenario {
    Scenario {
        name: format!("{profile}-{seed}"),
        about: format!("Drawn by the {profile} profile from seed {seed}."),
        seed,
        time_limit: Duration::from_millis(limit_ms),
        needs_full: false,
        hosts: Vec::new(),
        net: LinkSpec::DEFAULT,
        workloads: Vec::new(),
        steps: steps(limit_ms, planned),
        expects: Vec::new(),
        oracles_off: BTreeMap::new(),
        settle_within: None,
        same_millisecond: false,
        seeds_by_name: false,
        files: Vec::new(),
    }
}

/// This host.
pub(crate) fn one(host: HostIx) -> Target {
    Target::Hosts(vec![host])
}

/// Hosts reach the store of the netting so.
pub(crate) fn store(on: Target, spec: StoreSpec) -> Action {
    let state = match spec.state {
        StoreState::Works => None,
        StoreState::Away => Some("away"),
        StoreState::Ambiguous => Some("ambiguous"),
        StoreState::Full => Some("full"),
        StoreState::Unsynced => Some("unsynced"),
    };
    let share = (spec.state == StoreState::Ambiguous).then_some(Value::Ppm(spec.share_ppm));
    let latency = (!spec.latency.is_zero()).then_some(spec.latency);
    let store = action("store").with_some("state", state).with_some("share", share);
    store.with_some("latency", latency).with("on", on)
}

/// A step that makes one call.
pub(crate) fn call(op: &str) -> Action {
    action("call").with("op", op)
}

/// A step that enables take-over.
pub(crate) fn takeover() -> Action {
    action("takeover").with("enable", Value::Truth(true))
}

pub(crate) fn limit_ms(drill: &Scenario) -> u64 {
    u64::try_from(drill.time_limit.as_millis()).unwrap_or(u64::MAX)
}

/// Adds a step that repeats until shortly before `end_ms`.
pub(crate) fn repeat(drill: &mut Scenario, action: Action, at_ms: u64, every_ms: u64, end_ms: u64) {
    for step in steps(end_ms.saturating_sub(every_ms), vec![Planned { at_ms, lasts_ms: None, action }]) {
        let every = Some(Duration::from_millis(every_ms));
        insert(drill, Step { every, until: Some(Duration::from_millis(end_ms - 1)), ..step });
    }
}

/// Adds a step with a fixed time in its place.
pub(crate) fn insert(drill: &mut Scenario, step: Step) {
    let time = |step: &Step| if let Start::At(at) = step.start { Some(at) } else { None };
    let index = drill.steps.iter().position(|other| time(other) > time(&step)).unwrap_or(drill.steps.len());

    for other in &mut drill.steps {
        if let Start::AfterStep(earlier, _) = &mut other.start
            && earlier.0 >= index
        {
            earlier.0 += 1;
        }
    }
    for moment in drill.expects.iter_mut().flat_map(|expect| [&mut expect.from, &mut expect.until]) {
        if let Some(Moment::Step(named)) = moment
            && named.0 >= index
        {
            named.0 += 1;
        }
    }
    drill.steps.insert(index, step);
}
