//! Draws faults of given verbs for any cluster, with durations near the timeouts of that cluster.

use std::time::Duration;

use firedrill_core::config::{Fencing, IssuanceConfig};

use crate::planning::draw::Draw;
use crate::planning::planned::{Planned, one};
use crate::scenario::catalog::{action, between, on};
use crate::scenario::model::{Action, HOLDER, HostIx, Scenario, Target, Value, Work};

/// The times of a cluster that faults are measured against, in milliseconds.
pub(super) struct Pace {
    /// The longest push interval.
    pub(super) push_ms: u64,
    /// When the nodes know each other, and one of them issues.
    pub(super) ready_ms: u64,
    /// How long it takes to replace a holder that is cut off; zero without an issuance.
    pub(super) failover_ms: u64,
    /// The timeouts that a fault may or may not outlast.
    timeouts_ms: Vec<u64>,
}

impl Pace {
    pub(super) fn of(cluster: &Scenario) -> Self {
        let push_ms = cluster.hosts.iter().map(|host| host.config.push_interval_ms).max().unwrap_or(1);
        let mut pace = Self { push_ms, ready_ms: 5 * push_ms, failover_ms: 0, timeouts_ms: Vec::new() };

        for host in &cluster.hosts {
            pace.timeouts_ms.push(host.config.suspicion_timeout_ms);
            pace.timeouts_ms.extend(host.netting.as_ref().map(|netting| netting.epoch_max_age_ms));
            if let Some(issuance) = &host.issuance {
                pace.timeouts_ms.push(millis(issuance.silence_z.duration()));
                let first_rows = issuance.boot_grace_z.duration() + issuance.pull_z.duration();
                pace.ready_ms = pace.ready_ms.max(millis(first_rows));
                pace.failover_ms = pace.failover_ms.max(failover_ms(issuance));
            }
        }
        pace
    }

    pub(super) fn longest_timeout_ms(&self) -> u64 {
        self.timeouts_ms.iter().copied().max().unwrap_or_default()
    }
}

/// An election after a silence, and with fencing one claim that is refused.
fn failover_ms(issuance: &IssuanceConfig) -> u64 {
    let mut failover =
        issuance.silence_z.duration() + issuance.check_z.duration() + 2 * issuance.pull_z.duration();
    if issuance.fencing == Fencing::Majority {
        failover += 2 * issuance.fence_z.duration();
    }
    millis(failover) + issuance.probe_timeout_ms
}

pub(super) fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Plans the faults of one drill.
pub(super) struct Planner<'a> {
    pub(super) draw: Draw,
    pub(super) cluster: &'a Scenario,
    pub(super) pace: Pace,
    /// The verbs that may be drawn; never empty.
    pub(super) verbs: &'a [&'static str],
    /// The hosts that faults strike, if not all.
    pub(super) targets: Option<&'a [HostIx]>,
    /// No step begins at this time or later.
    pub(super) end_ms: u64,
    pub(super) planned: Vec<Planned>,
}

impl Planner<'_> {
    /// Plans this many faults, singly and in bursts.
    pub(super) fn plan(mut self, faults: u64) -> Vec<Planned> {
        let end_ms = self.end_ms;
        let push_ms = self.pace.push_ms;

        // The first fault meets a healthy cluster and outlasts its heartbeats, so that it has an effect.
        let earliest_ms = self.pace.ready_ms.min(end_ms / 4);
        let first_ms = self.draw.between(earliest_ms, 2 * earliest_ms);

        // In half of the drills of an issuance, it is the only fault until a failover has had its time.
        let alone_ms = if self.issues() && self.draw.one_in(2) { self.pace.failover_ms } else { 0 };
        let lasts_ms = alone_ms + self.duration_ms().max(3 * push_ms);
        self.fault(first_ms, lasts_ms);

        let mut at_ms = first_ms + alone_ms.min((end_ms - first_ms) / 4 * 3);
        for _ in 1..faults {
            let gap_ms = if self.draw.one_in(3) { self.draw.between(1, push_ms) } else { self.duration_ms() };
            at_ms += gap_ms.min((end_ms - at_ms) / 2);
            let lasts_ms = self.duration_ms();
            self.fault(at_ms, lasts_ms);
        }

        self.planned.retain(|planned| planned.at_ms < end_ms);
        self.planned
    }

    fn fault(&mut self, at_ms: u64, lasts_ms: u64) {
        // The end of a drill undoes what stands, but neither restarts a host nor completes a rotation.
        let left_ms = self.end_ms - at_ms;

        let verb = self.draw.pick(self.verbs);
        match verb {
            "kill" | "stop" => self.outage(verb, at_ms, lasts_ms.min(left_ms - left_ms / 4)),
            // A host is added once, and a drill has only one new secret.
            "add_node" | "rotate_secret" if self.planned.iter().any(|planned| planned.action.is(verb)) => {}
            "rotate_secret" if self.draw.one_in(2) => self.hasty_rotation(at_ms, lasts_ms.min(left_ms / 4)),
            "rotate_secret" => {
                for (number, stage) in (0..).zip(["install", "use", "remove"]) {
                    self.push(
                        at_ms + number * lasts_ms.min(left_ms / 3),
                        None,
                        on(verb, Target::ALL).with("stage", stage),
                    );
                }
            }
            _ => {
                let action = self.action(verb);
                self.push(at_ms, action.verb.ends.map(|_| lasts_ms), action);
            }
        }
    }

    /// Some hosts remove the old secret while the others still sign with it.
    fn hasty_rotation(&mut self, at_ms: u64, stage_ms: u64) {
        let hasty = self.named_hosts();
        let stages =
            [("install", Target::ALL), ("use", hasty.clone()), ("remove", hasty), ("remove", Target::ALL)];
        for (number, (stage, target)) in (0..).zip(stages) {
            self.push(at_ms + number * stage_ms, None, on("rotate_secret", target).with("stage", stage));
        }
    }

    /// Takes hosts down, and mostly restarts them.
    fn outage(&mut self, verb: &str, at_ms: u64, lasts_ms: u64) {
        // A second restart of a host that is already waiting for one would kill it.
        let mut hosts = self.named_hosts().hosts().to_vec();
        for later in self.planned.iter().filter(|later| later.at_ms >= at_ms && later.action.is("restart")) {
            hosts.retain(|host| !later.action.args.hosts("target").contains(host));
        }
        if hosts.is_empty() {
            return;
        }

        let target = Target::Hosts(hosts);
        self.push(at_ms, None, on(verb, target.clone()));
        if !self.draw.one_in(4) {
            let restart = self.restart(target);
            self.push(at_ms + lasts_ms, None, restart);
        }
    }

    fn push(&mut self, at_ms: u64, lasts_ms: Option<u64>, action: Action) {
        self.planned.push(Planned { at_ms, lasts_ms, action });
    }

    fn action(&mut self, verb: &str) -> Action {
        let target = self.target();
        let (from, to) = self.direction();

        match verb {
            "pause" | "isolate" | "clock_freeze" | "pause_issuance" => on(verb, target),
            "restart" => self.restart(target),
            "remove_node" => on(verb, one(self.host())),
            "add_node" => on(verb, one(HostIx(self.starters().len()))),
            "partition" => action(verb).with("groups", self.groups()),
            "cut" | "hold" | "half_open" => between(verb, from, to),
            "link" => self.degrade(between(verb, from, to)),
            "corrupt_frames" => between(verb, from, to).with("rate", self.share(20, 90)),
            "replay_frames" => between(verb, from, to).with("count", self.count(&[1, 2, 10, 100])),
            "forge_frames" => {
                action(verb).with("sender", from).with("to", to).with("count", self.count(&[1, 3, 20]))
            }
            "flood" => action(verb)
                .with("to", one(self.host()))
                .with("connections", self.count(&[1, 20, 130, 200]))
                .with("send", self.draw.pick(&["silent", "garbage", "oversize", "half_frame"])),
            "clock_step" => on(verb, target).with("by", self.offset()),
            "clock_rate" => on(verb, target).with("rate", self.rate()),
            "disk" => self.slow_or(on(verb, target), &["full", "stalled", "unsynced"]),
            "store" => {
                self.slow_or(action(verb).with("on", target), &["away", "ambiguous", "full", "unsynced"])
            }
            "crash_store" => action(verb).with("crash", Value::Truth(true)),
            "store_clock_step" => action(verb).with("by", self.offset()),
            "tamper_journal" => action(verb).with("scope", self.scope().as_str()),
            unknown => unreachable!("`{unknown}` is listed as a fault, and nothing draws it"),
        }
    }

    /// A restart changes the clock or the disk only if faults of those were chosen, too.
    fn restart(&mut self, target: Target) -> Action {
        let steps_clock = self.verbs.contains(&"clock_step") && self.draw.one_in(4);
        let loses_disk = self.verbs.contains(&"disk") && self.draw.one_in(4);
        on("restart", target)
            .with_some("wall", steps_clock.then(|| self.offset()))
            .with_some("lose_disk", loses_disk.then_some(Value::Truth(true)))
    }

    fn degrade(&mut self, link: Action) -> Action {
        match self.draw.between(0, 3) {
            0 => {
                let most = self.draw.millis(2, 8 * self.pace.push_ms);
                link.with("latency", Value::Range(Duration::from_millis(1), most))
            }
            1 => link.with("loss", self.share(10, 90)),
            2 => link.with("reorder", self.share(1, 50)).with("duplicate", self.share(1, 50)),
            _ => link.with("bandwidth", Value::Bandwidth(self.draw.between(10, 1_000) * 1_000)),
        }
    }

    fn slow_or(&mut self, action: Action, states: &[&str]) -> Action {
        if self.draw.one_in(4) {
            action.with("latency", self.draw.millis(1, 2_000))
        } else {
            action.with("state", self.draw.pick(states))
        }
    }

    /// Mostly near a timeout, and sometimes long enough for the nodes to forget each other.
    fn duration_ms(&mut self) -> u64 {
        let timeout_ms = self.draw.pick(&self.pace.timeouts_ms);
        match self.draw.between(0, 9) {
            0 | 1 => self.draw.between(1, timeout_ms / 2),
            2..=5 => self.draw.between(timeout_ms / 2, 2 * timeout_ms),
            6..=8 => self.draw.between(timeout_ms, 6 * timeout_ms),
            _ => self.draw.between(9 * timeout_ms, 23 * timeout_ms),
        }
    }

    fn offset(&mut self) -> Value {
        let by_ms = if self.draw.one_in(4) { 3_600_000 } else { self.duration_ms() };
        let by_us = i64::try_from(by_ms.saturating_mul(1_000)).unwrap_or(i64::MAX);
        Value::Offset(if self.draw.one_in(2) { by_us } else { -by_us })
    }

    fn rate(&mut self) -> Value {
        // A fence only holds while clocks are within one percent.
        let rates: &[u32] =
            if self.issues() { &[990_000, 1_010_000] } else { &[500_000, 900_000, 1_100_000, 2_000_000] };
        Value::Ppm(self.draw.pick(rates))
    }

    fn share(&mut self, least_percent: u64, most_percent: u64) -> Value {
        Value::Ppm(self.draw.percent_ppm(least_percent, most_percent))
    }

    fn count(&mut self, counts: &[u64]) -> Value {
        Value::Count(self.draw.pick(counts))
    }

    fn scope(&mut self) -> String {
        let scopes = self.cluster.workloads.iter().filter_map(|workload| match &workload.work {
            Work::Transfer(transfers) => Some(usize::from(transfers.scopes)),
            Work::Increment { .. } => None,
        });
        format!("s{}", self.draw.index(scopes.max().unwrap_or(1)))
    }

    fn issues(&self) -> bool {
        self.cluster.hosts.iter().any(|host| host.issuance.is_some())
    }

    fn starters(&self) -> Vec<HostIx> {
        (0..self.cluster.hosts.iter().filter(|host| host.from_start).count()).map(HostIx).collect()
    }

    fn candidates(&self) -> Vec<HostIx> {
        self.targets.map_or_else(|| self.starters(), <[HostIx]>::to_vec)
    }

    fn host(&mut self) -> HostIx {
        self.draw.pick(&self.candidates())
    }

    /// Mostly one host, and sometimes several.
    fn named_hosts(&mut self) -> Target {
        let first = self.host();
        let has_more = self.draw.one_in(4);

        let mut hosts = self.candidates();
        hosts.retain(|host| *host == first || has_more && !self.draw.one_in(3));
        Target::Hosts(hosts)
    }

    fn target(&mut self) -> Target {
        // The lease may have no holder yet when the first fault begins.
        let may_follow_lease = self.targets.is_none() && self.issues() && !self.planned.is_empty();
        if may_follow_lease && self.draw.one_in(3) { HOLDER } else { self.named_hosts() }
    }

    /// A sender and a receiver, of which at least one is a target.
    fn direction(&mut self) -> (Target, Target) {
        let host = self.host();
        let mut peers = self.starters();
        peers.retain(|peer| *peer != host);

        let is_all = peers.is_empty() || self.draw.one_in(3);
        let peers = if is_all { Target::Hosts(peers) } else { one(self.draw.pick(&peers)) };
        if self.draw.one_in(2) { (one(host), peers) } else { (peers, one(host)) }
    }

    /// One or two groups of targets. At least one host is left for the group that the others form.
    fn groups(&mut self) -> Vec<Target> {
        let first = self.host();
        let mut others = self.starters();
        others.retain(|host| *host != first);
        let outsider = self.draw.pick(&others);

        let sides = if self.draw.one_in(4) { 3 } else { 2 };
        let mut groups = vec![Vec::new(); sides];
        for host in self.candidates().into_iter().filter(|host| *host != outsider) {
            let side = if host == first { 0 } else { self.draw.index(sides) };
            groups[side].push(host);
        }

        groups.pop();
        groups.into_iter().filter(|group| !group.is_empty()).map(Target::Hosts).collect()
    }
}
