//! For how long each node has been missing from the view of each other node.

use std::collections::BTreeMap;
use std::time::Duration;

use firedrill_core::time::Instant;

use crate::engine::Step;
use crate::scenario::model::HostIx;
use crate::truth::world::World;

/// When each host lacked each peer in its view.
#[derive(Debug, Default)]
pub(super) struct Views(BTreeMap<(HostIx, HostIx), Vec<Absence>>);

#[derive(Debug, Clone, Copy)]
struct Absence {
    from: Instant,
    /// None while it lasts.
    until: Option<Instant>,
}

impl Views {
    /// At the start of a drill, no host has heard another.
    pub(super) fn empty(hosts: usize) -> Self {
        let pairs = (0..hosts).flat_map(|host| (0..hosts).map(move |peer| (HostIx(host), HostIx(peer))));
        let never_heard = vec![Absence { from: Instant::ZERO, until: None }];
        Self(pairs.filter(|(host, peer)| host != peer).map(|pair| (pair, never_heard.clone())).collect())
    }

    /// A host has booted, or its view has changed.
    pub(super) fn update(&mut self, world: &World, step: &Step<'_>) {
        for peer in (0..world.hosts().len()).map(HostIx).filter(|peer| *peer != step.host) {
            let id = &world.host(peer).facts.id;
            let is_absent = step.node.peers_in_view().all(|(seen, _)| seen != id);

            let absences = self.0.entry((step.host, peer)).or_default();
            match absences.last_mut().filter(|last| last.until.is_none()) {
                None if is_absent => absences.push(Absence { from: step.at, until: None }),
                Some(last) if !is_absent => last.until = Some(step.at),
                Some(_) | None => {}
            }
        }
    }

    fn between(&self, one: HostIx, other: HostIx) -> impl Iterator<Item = &Absence> {
        [(one, other), (other, one)].into_iter().filter_map(|pair| self.0.get(&pair)).flatten()
    }

    /// Whether, at some time in the last `window`, a host had lacked a peer for `least`.
    pub(super) fn has_lacked(
        &self,
        host: HostIx,
        peer: HostIx,
        at: Instant,
        window: Duration,
        least: Duration,
    ) -> bool {
        self.0.get(&(host, peer)).into_iter().flatten().any(|absence| {
            let until = absence.until.unwrap_or(at);
            until.after(window) >= at && until.since(absence.from) >= least
        })
    }

    /// Whether one of two hosts has lacked the other at some time in the last `window`.
    pub(super) fn were_apart(&self, one: HostIx, other: HostIx, at: Instant, window: Duration) -> bool {
        self.between(one, other).any(|absence| absence.until.is_none_or(|until| until.after(window) >= at))
    }

    /// Whether one of two hosts has lacked the other throughout the last `window`.
    pub(super) fn stayed_apart(&self, one: HostIx, other: HostIx, at: Instant, window: Duration) -> bool {
        self.between(one, other).any(|absence| absence.until.is_none() && absence.from.after(window) <= at)
    }
}
