//! What the model knows about take-over: the lists in the store, and the heartbeats of each process.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use firedrill_core::id::NodeId;
use firedrill_core::netting::takeover::{Heartbeat, NodeList, Presence};
use firedrill_core::time::{Instant, WallTime};

use super::causes::Period;
use super::check::{Check, same};
use super::views::Views;
use crate::engine::api::HeartbeatCommit;
use crate::scenario::engines::TAKEOVER_AFTER;
use crate::truth::broken::span;

#[derive(Debug, Default)]
pub(super) struct TakeoverModel {
    pub(super) is_enabled: bool,
    /// Each list of the store, and when it began. An empty one stands for none.
    pub(super) lists: Vec<(Instant, Vec<NodeId>)>,
    /// By the id that a process sends in its heartbeats.
    pub(super) processes: BTreeMap<u64, Process>,
    /// How often each node was added since its last clean shutdown or stable period.
    additions: BTreeMap<NodeId, u32>,
    evictions: BTreeMap<NodeId, Period>,
    pub(super) views: Views,
}

#[derive(Debug)]
pub(super) struct Process {
    pub(super) node: NodeId,
    pub(super) beats: Vec<Beat>,
    /// The time since its last interruption.
    steady: Duration,
    /// The versions of the list that it has waited long enough to join.
    may_join: BTreeSet<u64>,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Beat {
    pub(super) at: Instant,
    wall: WallTime,
    /// The time since the previous one; zero after an interruption.
    elapsed: Duration,
}

impl Process {
    fn add_beat(&mut self, at: Instant, wall: WallTime) {
        // A node cannot tell a small step of the store's clock from time that has passed, so the longer reading counts.
        let elapsed = self.beats.last().and_then(|last| {
            let by_store =
                u64::try_from(wall.unix_ms() - last.wall.unix_ms()).ok().map(Duration::from_millis);
            by_store.into_iter().chain([at.since(last.at)]).filter(|gap| *gap <= GAP_MAX).max()
        });

        self.steady = elapsed.map_or(Duration::ZERO, |elapsed| self.steady + elapsed);
        self.beats.push(Beat { at, wall, elapsed: elapsed.unwrap_or_default() });
    }
}

pub(super) fn nodes(list: Option<&NodeList>) -> &[NodeId] {
    list.map_or(&[], |list| list.placement.nodes())
}

impl TakeoverModel {
    pub(super) fn list(&self) -> &[NodeId] {
        self.lists.last().map_or(&[], |(_, list)| list)
    }

    pub(super) fn list_age(&self, at: Instant) -> Duration {
        self.lists.last().map_or(Duration::ZERO, |(since, _)| at.since(*since))
    }

    /// The lists that the store has had in the last `window`.
    pub(super) fn recent_lists(&self, at: Instant, window: Duration) -> impl Iterator<Item = &[NodeId]> {
        let first = self.lists.iter().rposition(|(since, _)| since.after(window) < at).unwrap_or(0);
        self.lists[first..].iter().map(|(_, list)| list.as_slice())
    }

    pub(super) fn was_listed(&self, node: &NodeId, at: Instant, window: Duration) -> bool {
        self.recent_lists(at, window).any(|list| list.contains(node))
    }

    pub(super) fn was_unlisted(&self, node: &NodeId, at: Instant, window: Duration) -> bool {
        self.recent_lists(at, window).any(|list| !list.is_empty() && !list.contains(node))
    }

    pub(super) fn was_evicted(&self, node: &NodeId, at: Instant, window: Duration) -> bool {
        self.evictions.get(node).is_some_and(|eviction| eviction.overlaps(at, window))
    }

    /// The store has accepted an eviction or a readmission.
    pub(super) fn set_evicted(&mut self, at: Instant, node: &NodeId, is_evicted: bool) {
        self.evictions.entry(node.clone()).or_default().set(at, is_evicted);
        if is_evicted && self.list().contains(node) {
            let others = self.list().iter().filter(|other| *other != node).cloned().collect();
            self.lists.push((at, others));
        }
    }

    /// The store has gone back to this list.
    pub(super) fn roll_back(&mut self, at: Instant, list: Option<&NodeList>) {
        self.lists.push((at, nodes(list).to_vec()));
        self.additions.clear();
    }

    /// `unreachable` has the nodes that the commit removes, and that a majority could not reach.
    pub(super) fn committed(
        &mut self,
        at: Instant,
        commit: &HeartbeatCommit,
        unreachable: &[&NodeId],
    ) -> Check {
        let HeartbeatCommit { heartbeat, before, after } = commit;
        let Heartbeat { node, boot, .. } = heartbeat;

        let has_left = before.nodes.get(node).is_some_and(|own| own.boot == *boot && own.has_left);
        if has_left && after.roster != *before {
            return Err((
                "is marked alive by a late heartbeat".to_owned(),
                "that process has handed over".to_owned(),
            ));
        }

        let new = || Process {
            node: node.clone(),
            beats: Vec::new(),
            steady: Duration::ZERO,
            may_join: BTreeSet::new(),
        };
        let process = self.processes.entry(*boot).or_insert_with(new);
        process.add_beat(at, after.at);
        if heartbeat.is_leaving || process.steady >= Duration::from_secs(600) {
            self.additions.remove(node);
        }

        if after.roster.list != before.list {
            self.check_change(commit, unreachable)?;
            self.lists.push((at, nodes(after.roster.list.as_ref()).to_vec()));
        }

        let probation = self.probation(node);
        if let Some((process, list)) = self.processes.get_mut(boot).zip(after.roster.list.as_ref())
            && process.steady >= probation
        {
            process.may_join.insert(list.version);
        }
        Ok(())
    }

    fn probation(&self, node: &NodeId) -> Duration {
        TAKEOVER_AFTER * 2_u32.saturating_pow(self.additions.get(node).copied().unwrap_or(0)).min(8)
    }

    fn check_change(
        &mut self,
        HeartbeatCommit { heartbeat, before, after }: &HeartbeatCommit,
        unreachable: &[&NodeId],
    ) -> Check {
        let version = before.list.as_ref().map_or(0, |list| list.version);
        same(
            "the version of a new node list",
            after.roster.list.as_ref().map(|list| list.version),
            Some(version + 1),
        )?;

        let old = if version == 0 { heartbeat.configured.nodes() } else { nodes(before.list.as_ref()) };
        if let Some(node) =
            old.iter().find(|node| self.processes.values().all(|process| process.node != **node))
        {
            return Err((
                "activates take-over".to_owned(),
                format!("{node} has not enabled it, and would ignore the list"),
            ));
        }

        let new = nodes(after.roster.list.as_ref());
        for node in old.iter().filter(|node| !new.contains(node)) {
            if !unreachable.contains(&node) && !before.evicted.contains(node) {
                self.check_removal(heartbeat.boot, node, after.roster.nodes[node])?;
            }
        }

        if let Some(node) = new.iter().find(|node| before.evicted.contains(*node)) {
            return Err((
                format!("writes {node} into the node list"),
                "an operator has evicted it".to_owned(),
            ));
        }

        for node in new.iter().filter(|node| !old.contains(node)) {
            let has_waited = self.processes[&heartbeat.boot].may_join.contains(&version);
            if *node != heartbeat.node || heartbeat.is_leaving || !(has_waited || new.len() == 1) {
                let why = format!("{node} has to send heartbeats for {} first", span(self.probation(node)));
                return Err((format!("adds {node} to the node list"), why));
            }
            *self.additions.entry(node.clone()).or_default() += 1;
        }
        Ok(())
    }

    fn check_removal(&self, remover: u64, node: &NodeId, last: Presence) -> Check {
        if last.has_left {
            return Ok(());
        }

        let beat = self.processes[&last.boot].beats.iter().find(|beat| beat.wall == last.at);
        let silent_since = beat.expect("the model has seen every heartbeat").at;
        let beats_since = self.processes[&remover].beats.iter().filter(|beat| beat.at >= silent_since);

        let silence: Duration = beats_since.map(|beat| beat.elapsed).sum();
        if silence >= TAKEOVER_AFTER {
            return Ok(());
        }
        Err((
            format!("removes {node} from the node list"),
            format!(
                "{node} was silent for only {} while the store worked, and no majority had lost it",
                span(silence)
            ),
        ))
    }
}

/// A longer gap between two heartbeats is an interruption.
pub(super) const GAP_MAX: Duration = Duration::from_secs(2);
