//! A node that has just started seals only when it knows what it missed: the grace of its boot is over, or it knows
//! every row that the members in its view had durable when it booted. If all have left since, one of them has to have
//! sent it everything.
//!
//! Where nodes only stop and start on a prompt network, its view is no excuse either: its first row is not of an epoch that another
//! node had ended before the two met.

use std::collections::BTreeMap;

use firedrill_core::id::NodeId;
use firedrill_core::io::Event;
use firedrill_core::issuance::event::IssuanceEvent;
use firedrill_core::issuance::window::Epoch;
use firedrill_core::time::Instant;

use crate::oracles::rule::{Oracle, Rule, When};
use crate::scenario::model::HostIx;
use crate::truth::all_rows::epoch_told;
use crate::truth::broken::{Broken, clock, span};
use crate::truth::look::Subject;
use crate::truth::peer::PeerIx;
use crate::truth::sight::{Sight, Turn};
use crate::truth::world::{Host, World};

/// Checks every row that is sealed in the grace of a boot.
#[derive(Debug)]
pub(crate) struct SealsCaughtUp {
    boots: Vec<Boot>,
}

/// What the present boot of a host has done.
#[derive(Debug, Clone, Default)]
struct Boot {
    /// When each member first came into view.
    met: BTreeMap<NodeId, Instant>,
    has_stamped: bool,
    /// The epoch at which it stamps rows, and since when; none after the disk refused one.
    stamps: Option<(Option<Epoch>, Instant)>,
}

impl SealsCaughtUp {
    pub(crate) fn new(world: &World) -> Self {
        Self { boots: vec![Boot::default(); world.hosts().len()] }
    }

    /// Takes a turn in. Returns the epoch of the boot's first row, if that was stamped in it.
    fn follow<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Option<Epoch> {
        let (boot, at) = (&mut self.boots[sight.look.host.0], sight.look.at);
        if sight.changed.boot {
            *boot = Boot::default();
        }
        let mut first = None;
        for event in sight.look.events {
            if let Event::MemberUp { id, .. } = event {
                boot.met.entry(id.clone()).or_insert(at);
            } else if let Event::Issuance(IssuanceEvent::SealRefused { .. }) = event {
                boot.stamps = None;
            } else if let Event::Issuance(IssuanceEvent::Sealing { epoch, .. }) = event {
                first = first.or(epoch.filter(|_| !boot.has_stamped));
                boot.has_stamped = true;
                boot.stamps = boot.stamps.filter(|(before, _)| before == epoch).or(Some((*epoch, at)));
            }
        }
        first
    }

    /// A host that this one can reach, and that stamped a row of a later epoch before the two met; that epoch, and when.
    fn successor<S: Subject>(
        &self,
        sight: &Sight<'_, S>,
        turn: &Turn<'_>,
        epoch: Epoch,
    ) -> Option<(HostIx, Option<Epoch>, Instant)> {
        let (world, me) = (sight.world, &sight.host().facts);
        let booted_at = sight.host().running().filter(|_| world.is_polite())?.at;
        (0..self.boots.len()).map(HostIx).find_map(|other| {
            let (host, (later, since)) = (world.host(other), self.boots[other.0].stamps?);
            let was_up = host.running().is_some_and(|boot| boot.at < booted_at) && !host.departs;
            let is_seed = me.seeds.contains(&host.facts.addr) || host.facts.seeds.contains(&me.addr);
            // Otherwise it may belong to another cluster, or to another issuance.
            let mut held = turn.all_rows.holdings(other).held.iter();
            let follows = held.any(|held| turn.all_rows.streams()[held.stream].origin.node == me.id);
            let before = self.boots[sight.look.host.0].met.get(&host.facts.id).is_none_or(|met| since < *met);
            (later > Some(epoch) && was_up && is_seed && follows && before).then_some((other, later, since))
        })
    }
}

impl Oracle for SealsCaughtUp {
    const RULE: Rule = Rule {
        name: "seals_caught_up",
        invariant: "during its boot grace, a node seals only after it has fetched its peers' rows, and never \
                    at an epoch that it has handed over",
        why: "A node that comes back remembers the lease as it was. If it seals before it has asked, it seals at an \
         epoch that is over.",
        source: "src/core/spec/issuance.md, Seal",
        liveness: false,
    };
    const WHEN: When = When::Turn;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let Some(turn) = sight.turn() else { return Ok(()) };
        let first = self.follow(sight);
        let seals = |event: &IssuanceEvent| matches!(event, IssuanceEvent::Sealing { .. });
        let up = sight.look.now.instant.since(turn.holdings.booted_at);
        if up >= turn.issuance.config().boot_grace_z.duration() || !turn.events().any(seals) {
            return Ok(());
        }
        let broken = |contradiction: String, others: Vec<String>| {
            let mut nodes = vec![sight.name()];
            nodes.extend(others);
            Err(Broken::new(
                nodes,
                format!("{} seals {} after its boot", sight.name(), span(up)),
                contradiction,
            ))
        };
        if let Some((other, epoch, since)) = first.and_then(|epoch| self.successor(sight, &turn, epoch)) {
            let other = sight.world.name(other);
            let ended =
                format!("{other} has sealed at {}, a later one, since {}", epoch_told(epoch), clock(since));
            return broken(ended, vec![other.to_owned()]);
        }
        // What a member had when this node booted, and this node does not know.
        let unknown = |peer: &PeerIx| {
            // Of two hosts with one id nobody can say which one answered.
            let [host] = sight.world.hosts_of(*peer) else { return None };
            // A member that lost its disk since then answered without those rows, even if it has them again now.
            let booted_at = |host: &Host| host.boots.last().map(|boot| boot.at);
            if sight.world.promises_lost() && booted_at(sight.world.host(*host)) >= booted_at(sight.host()) {
                return None;
            }
            let theirs = turn.all_rows.holdings(*host);
            turn.holdings.at_boot.get(host.0)?.iter().find_map(|(stream, rows)| {
                let (known, _) = turn.holdings.of(*stream);
                let lasting = theirs.of(*stream).1.min(*rows);
                (known < lasting).then(|| {
                    let (origin, other) = (&turn.all_rows.streams()[*stream].origin, sight.world.name(*host));
                    let had =
                        format!("{other} had {lasting} rows of {origin} by then, of which it knows {known}");
                    (had, vec![other.to_owned()])
                })
            })
        };
        let view = &sight.told().view;
        let left = || turn.holdings.heard.iter().filter_map(|id| sight.world.peer(id));
        if view.is_empty() && !left().any(|peer| unknown(&peer).is_none()) {
            return broken(
                String::from("it is in its boot grace, and has not learned yet what it missed"),
                vec![],
            );
        }
        match view.iter().find_map(unknown) {
            Some((had, other)) => broken(had, other),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::testing::{Bench, mint, row, sealing, stamped};

    #[test]
    fn a_row_sealed_without_knowing_what_a_member_in_view_had_fires() {
        let theirs =
            || vec![stamped("a.1", 1, row(9, 10, 1, 0, "a")), stamped("b.7", 1, row(10, 11, 1, 0, "a"))];
        let mut bench = Bench::new(&["a", "b"]);
        bench.turn_off("view_no_down");
        bench.take(1, 2, mint("b", theirs())).unwrap();
        bench.wake(1, 2).unwrap();
        bench.kill(0, 3);
        bench.boot_with(0, 10, 2000, Some(mint("a", theirs()[..1].to_vec()))).unwrap();
        bench.nodes[0].show("b");
        let told = bench.events(0, 11, &[sealing(12, 0)]).unwrap_err();
        assert_eq!(told.oracle, "seals_caught_up");
        assert!(told.contradiction.starts_with("b had 1 rows of b.7"), "{}", told.contradiction);
    }

    #[test]
    fn alone_a_node_waits_for_its_grace() {
        let mut bench = Bench::new(&["a"]);
        bench.take(0, 2, mint("a", vec![])).unwrap();
        assert_eq!(bench.events(0, 5, &[sealing(12, 0)]).unwrap_err().oracle, "seals_caught_up");
        let mut bench = Bench::new(&["a"]);
        bench.turn_off("late_round");
        bench.take(0, 2, mint("a", vec![])).unwrap();
        bench.events(0, 32_000, &[sealing(12, 0)]).unwrap();
    }
}
