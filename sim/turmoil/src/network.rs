//! All [links](crate::link) of a run.

use firedrill_world::{Fault, FaultId, HostIx, Instant, LinkSpec, Passage, Way};
use turmoil::Sim;

use crate::hosts::Host;
use crate::link::{Direction, Link, Scan, Shared};
use crate::own_faults::{OwnLink, Pair};
use crate::packet::passage;

pub(crate) struct Network {
    /// In turmoil's order.
    links: Vec<Link>,
    /// Whether the setup has run the simulation, so that a link may have connections that we never saw.
    has_unseen_traffic: bool,
    pub(crate) shared: Shared,
}

impl Network {
    /// `None` if the simulation has other hosts than these.
    pub(crate) fn new(
        sim: &Sim<'_>,
        hosts: &[Host],
        net: LinkSpec,
        own: &[OwnLink],
        shared: Shared,
    ) -> Option<Self> {
        let mut pairs = Vec::new();
        sim.links(|links| pairs.extend(links.map(|link| link.pair())));

        let host = |ip| hosts.iter().position(|host| host.ip == ip).map(HostIx);
        let link = |pair: Pair| {
            let reserved = own.iter().find(|link| link.pair == pair).copied();
            Some(Link::new(pair, (host(pair.0)?, host(pair.1)?), net, reserved))
        };
        let links: Vec<Link> = pairs.into_iter().map(link).collect::<Option<_>>()?;

        let has_unseen_traffic = !sim.elapsed().is_zero();
        (links.len() == hosts.len() * (hosts.len() - 1) / 2).then_some(Self {
            links,
            has_unseen_traffic,
            shared,
        })
    }

    /// Applies a fault of the network, and ignores any other.
    pub(crate) fn apply(&mut self, sim: &mut Sim<'_>, fault: &Fault) -> FaultId {
        let id = self.shared.faults.add();
        let mut change = |ways: &[Way], change: &dyn Fn(&mut Direction)| {
            for link in self.links.iter_mut().filter(|link| link.reserved.is_none()) {
                for direction in link.ways.iter_mut().filter(|direction| ways.contains(&direction.way)) {
                    change(direction);
                    // The fault before this one is over, or hidden by it.
                    direction.unmet.retain(|_| matches!(fault, Fault::Block(_) | Fault::Hold(_)));
                    direction.unmet.push(id);
                    link.has_changed = true;
                }
            }
        };
        #[expect(
            clippy::wildcard_enum_match_arm,
            reason = "the reader refuses the verbs of all other faults"
        )]
        match fault {
            Fault::Block(ways) => change(ways, &|way| way.is_cut = true),
            Fault::Unblock(ways) => change(ways, &|way| way.is_cut = false),
            Fault::Hold(ways) => change(ways, &|way| way.is_held = true),
            Fault::Release(ways) => change(ways, &|way| way.is_held = false),
            Fault::Link(ways, spec) => change(ways, &|way| way.spec = *spec),
            _ => {}
        }
        self.tell(sim);
        id
    }

    /// turmoil has held a packet, or dropped it at once. A dropped one is never seen on its link.
    pub(crate) fn stopped(&mut self, (from, to): Pair, is_dropped: bool) {
        let Some(link) = self.links.iter_mut().find(|link| link.pair == (from.min(to), from.max(to))) else {
            return;
        };
        link.own_faults.stopped(usize::from(from > to), is_dropped);

        if is_dropped {
            let direction = &mut link.ways[usize::from(from > to)];
            direction.unmet.drain(..).for_each(|fault| self.shared.faults.mark(fault));
            self.shared
                .trail
                .passed(Passage { lost: true, ..passage(direction.way, "packet", 0, self.shared.now) });
        }
    }

    /// Looks at every link, and keeps its faults up.
    pub(crate) fn scan(&mut self, sim: &mut Sim<'_>, scan: Scan, now: Instant) {
        self.shared.now = now;
        sim.links(|in_turmoil| {
            for (link, packets) in self.links.iter_mut().zip(in_turmoil) {
                link.scan(packets, scan, &mut self.shared);
            }
        });
        self.tell(sim);
    }

    fn tell(&mut self, sim: &mut Sim<'_>) {
        if !self.links.iter().any(|link| link.has_changed) {
            return;
        }

        for link in self.links.iter_mut().filter(|link| link.has_changed) {
            link.tell(sim, &mut self.shared);
        }
        sim.links(|in_turmoil| {
            for (link, packets) in self.links.iter_mut().zip(in_turmoil).filter(|(link, _)| link.has_changed)
            {
                link.dispatch(packets, &mut self.shared);
            }
        });
    }

    /// Catches what the destructors of a host send until the next [scan](Self::scan). After a power loss, nothing of it arrives.
    pub(crate) fn before_crash(&mut self, sim: &Sim<'_>, host: HostIx, is_power_loss: bool) {
        self.shared.window.has_closed = true;

        for link in self.links.iter_mut().filter(|link| link.reserved.is_none()) {
            let Some(outgoing) = link.ways.iter().position(|direction| direction.way.0 == host) else {
                continue;
            };
            if is_power_loss {
                link.silence(outgoing, sim, &mut self.shared);
            } else if link.has_traffic() || self.has_unseen_traffic {
                link.intercept(sim, &mut self.shared);
            }
        }
    }

    pub(crate) fn remove_fail_rate(&self, sim: &mut Sim<'_>) {
        for link in &self.links {
            sim.set_link_fail_rate(link.pair.0, link.pair.1, 0.0);
        }
    }

    pub(crate) fn has_all_links(&self, sim: &Sim<'_>) -> bool {
        let mut count = 0;
        sim.links(|links| count = links.count());
        count == self.links.len()
    }

    /// In a run without faults: the links that the test has closed itself.
    pub(crate) fn own_links(&self) -> Vec<OwnLink> {
        self.links.iter().filter_map(|link| link.own_faults.summary(link.pair)).collect()
    }

    /// The links that have taken no fault for that reason.
    pub(crate) fn reserved(&self) -> impl Iterator<Item = Way> {
        self.links.iter().filter(|link| link.reserved.is_some()).map(|link| link.ways[0].way)
    }
}
