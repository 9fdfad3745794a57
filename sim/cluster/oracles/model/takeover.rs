//! Judges take-over: every append comes from the listed owner, every change of the list has a cause, and the list ends up with exactly
//! the running nodes.
//!
//! It goes by the heartbeats that the store has committed, and ignores what they propose.
//!
//! Spec: src/core/spec/netting.md, Take-over.

use std::collections::BTreeSet;
use std::time::Duration;

use firedrill_core::id::NodeId;
use firedrill_core::netting::machine::Call;
use firedrill_core::netting::store::Request;
use firedrill_core::time::Instant;

use super::check::Check;
use super::reads::owner;
use super::roster::nodes;
use super::{Invocation, Judgement, Model, broken};
use crate::engine::Transaction;
use crate::engine::api::{HeartbeatCommit, Operation};
use crate::scenario::model::HostIx;
use crate::truth::world::World;

/// A call can fail with a request that the store had refused this long before the call began.
const ANSWER_DELAY_MAX: Duration = Duration::from_secs(2);

impl Model {
    pub(super) fn heartbeat_committed(
        &mut self,
        world: &World,
        at: Instant,
        commit: &HeartbeatCommit,
    ) -> Check {
        let old = nodes(commit.before.list.as_ref());
        let new = nodes(commit.after.roster.list.as_ref());

        if !old.is_empty() && new.len() > 1 {
            new.iter()
                .filter(|node| !old.contains(node))
                .try_for_each(|node| self.check_reached(world, at, node))?;
        }

        let removed = old.iter().filter(|node| !new.contains(node));
        let unreachable: Vec<&NodeId> =
            removed.filter(|node| self.was_unreachable(world, at, old, node)).collect();
        self.takeover.committed(at, commit, &unreachable)?;
        self.check_deadline(world, at)
    }

    /// Only the listed owner of a scope may open its sessions and append to them.
    pub(crate) fn check_owner(&self, world: &World, transaction: &Transaction<'_>) -> Judgement {
        let list = self.takeover.list();
        let (Request::Open { session, .. } | Request::Accept { session, .. }) = transaction.request else {
            return Ok(());
        };
        if list.is_empty() {
            return Ok(());
        }

        let Some((host, session)) = transaction.host.zip(self.books.sessions.get(session)) else {
            return Ok(());
        };
        let owner = owner(list, &session.scope).expect("the list is not empty");
        if *owner == world.host(host).facts.id {
            return Ok(());
        }

        let fact = format!("writes to {}", session.scope);
        Err(broken(
            world,
            host,
            transaction.at,
            &fact,
            format!("the store's node list gives that scope to {owner}"),
        ))
    }

    /// Whether the store may have refused a call because another node owned its scope.
    pub(super) fn may_be_fenced(&self, world: &World, call: &Invocation) -> bool {
        let Operation::Core(Call::Record(scope, _) | Call::OpenSession(scope)) = &call.operation else {
            return false;
        };
        let node = &world.host(call.host).facts.id;

        let mut lists = self.takeover.recent_lists(call.at, ANSWER_DELAY_MAX);
        lists.any(|list| owner(list, scope).is_some_and(|owner| owner != node))
    }

    /// A node that reaches its store is off the list by the end of its shutdown, unless it is the last one.
    pub(super) fn check_hand_over(&self, world: &World, at: Instant, host: HostIx) -> Judgement {
        let node = &world.host(host).facts.id;
        let list = self.takeover.list();
        if !list.contains(node) || list.len() == 1 {
            return Ok(());
        }

        // Before its first heartbeat, the node may still be verifying its store.
        let causes = &self.causes.hosts[host.0];
        let mut processes = self.takeover.processes.values().filter(|process| process.node == *node);
        let has_begun = processes.any(|process| Some(process.beats[0].at) >= causes.booted_at);

        let stopped_at = causes.stopped_at.unwrap_or(at);
        let is_impaired = self.causes.explain_failure(world, host, stopped_at, Duration::ZERO)
            || causes.slow.overlaps(stopped_at, ANSWER_DELAY_MAX);
        if !has_begun || is_impaired {
            return Ok(());
        }
        Err(broken(
            world,
            host,
            at,
            "shut down without handing its scopes over",
            "its store was healthy".to_owned(),
        ))
    }

    /// After the faults, the list has exactly the running nodes that have take-over, and each of them goes by it.
    pub(crate) fn list_converged(&self, world: &World, at: Instant) -> Judgement {
        if !self.takeover.is_enabled {
            return Ok(());
        }

        let takes_part = |host: &HostIx| {
            let boot = &self.boots[host.0];
            let has_store =
                !boot.lists.is_empty() && !self.causes.hosts[host.0].wrong_store.overlaps(at, Duration::ZERO);
            boot.has_takeover && has_store && world.host(*host).running().is_some()
        };
        let hosts: Vec<HostIx> = (0..self.boots.len()).map(HostIx).filter(takes_part).collect();
        let running: BTreeSet<&NodeId> = hosts.iter().map(|host| &world.host(*host).facts.id).collect();

        let list = self.takeover.list();
        for host in hosts {
            let own = &self.boots[host.0].lists;
            let is_right = match list {
                [] => own[0].iter().any(|configured| !running.contains(configured)),
                _ => list.iter().eq(running.iter().copied()) && own.last().is_some_and(|own| own == list),
            };

            if !is_right {
                let fact =
                    format!("goes by the nodes {:?}, and the store lists {list:?}", own[own.len() - 1]);
                return Err(broken(
                    world,
                    host,
                    at,
                    &fact,
                    format!("both have to be the running nodes, {running:?}"),
                ));
            }
        }
        Ok(())
    }
}
