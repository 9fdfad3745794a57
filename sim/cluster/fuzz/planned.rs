//! A drill under construction: the generators plan its steps in milliseconds and in any order.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::scenario::catalog::action;
use crate::scenario::model::{
    Action, HostIx, LinkSpec, Scenario, Span, Start, Step, StoreSpec, StoreState, Target, Value,
};

/// A place for drawn values, which are in no file.
pub(super) const NOWHERE: Span = Span { file: 0, start: 0, end: 0 };

/// A step to be.
pub(super) struct Planned {
    pub(super) at_ms: u64,
    /// How long its fault lasts; without it, until it is ended otherwise, or for good.
    pub(super) lasts_ms: Option<u64>,
    pub(super) action: Action,
}

impl Planned {
    /// The step, in a drill of `limit_ms`: a fault that would outlast the drill lasts until the drill ends it.
    fn step(self, limit_ms: u64) -> Step {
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
pub(super) fn steps(limit_ms: u64, mut planned: Vec<Planned>) -> Vec<Step> {
    // What would fire at the end or after it is not part of the drill.
    planned.retain(|planned| planned.at_ms < limit_ms);
    planned.sort_by_key(|planned| planned.at_ms);
    planned.into_iter().map(|planned| planned.step(limit_ms)).collect()
}

/// The drill that a profile drew from a seed, as far as its steps go: its hosts, its net and its clients are the profile's.
pub(super) fn drill(profile: &str, seed: u64, limit_ms: u64, planned: Vec<Planned>) -> Scenario {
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
pub(super) fn one(host: HostIx) -> Target {
    Target::Hosts(vec![host])
}

/// Hosts reach the store of the netting so.
pub(super) fn store(on: Target, spec: StoreSpec) -> Action {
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
