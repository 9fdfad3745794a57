//! A node folds its earlier boots only after it heard every member that it knows: one of them may hold a count that the
//! others lack, and a fold without it would lose it.

use firedrill_core::id::Incarnation;
use firedrill_core::io::Event;

use crate::oracles::rule::{Oracle, Rule, When};
use crate::scenario::model::HostIx;
use crate::truth::broken::Broken;
use crate::truth::look::Subject;
use crate::truth::peer::PeerIx;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// Remembers how far each id is folded, by [`PeerIx`].
#[derive(Debug)]
pub(crate) struct FoldedWhenTold {
    folds: Vec<Option<Incarnation>>,
    /// By host, its latest boot and the incarnation that this began with, if that does not fold.
    legacy: Vec<Option<(u32, Incarnation)>>,
    /// By host, the boots that do not fold and that have been in the view of its present boot.
    met: Vec<Vec<(HostIx, u32)>>,
}

impl FoldedWhenTold {
    pub(crate) fn new(world: &World) -> Self {
        let hosts = world.hosts().len();
        Self { folds: vec![None; world.ids().len()], legacy: vec![None; hosts], met: vec![Vec::new(); hosts] }
    }

    /// Follows which boots do not fold, and who sees them.
    fn meet<S: Subject>(&mut self, sight: &Sight<'_, S>) {
        let (host, node) = (sight.look.host.0, sight.look.node);
        if sight.changed.boot {
            self.legacy[host] =
                node.document().folds.is_none().then(|| (sight.look.boot, node.incarnation()));
            self.met[host].clear();
        }
        for event in sight.news() {
            let Event::MemberUp { id, incarnation, .. } = event else { continue };
            // Two hosts with one id speak for each other.
            let Some(&[other]) = sight.world.peer(id).map(|peer| sight.world.hosts_of(peer)) else {
                continue;
            };
            let legacy = self.legacy[other.0].filter(|(_, began)| began == incarnation);
            self.met[host].extend(legacy.map(|(boot, _)| (other, boot)));
        }
    }
}

impl Oracle for FoldedWhenTold {
    const RULE: Rule = Rule {
        name: "folded_when_told",
        invariant: "a node folds the cells of its earlier boots only after it has heard from every known \
                    member, and only if all running members support folding",
        why: "A boot that was killed may have told its last counts to a single member. If its node folds before that \
         member has spoken, these counts are lost, though somebody had them.",
        source: "src/core/spec/gossip.md, Folded boots; Peers that do not fold",
        liveness: false,
    };
    const WHEN: When = When::News;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        self.meet(sight);
        let node = sight.look.node;
        if node.document().folds().is_empty() {
            return Ok(());
        }
        let own = sight.host().peer;
        let fold = node.document().folds().get(node.id()).copied();
        // What others had before was folded by an earlier boot.
        if fold <= self.folds[own.0] {
            return Ok(());
        }
        self.folds[own.0] = fold;
        let still_runs = |(host, boot): &&(HostIx, u32)| {
            let host = sight.world.host(*host);
            // With a clock that went back, the goodbye of an earlier boot may pass for its own.
            host.running().is_some_and(|running| running.boot == *boot)
                && !host.departs
                && host.came_back_lower().is_none()
        };
        if let Some((other, _)) = self.met[sight.look.host.0].iter().find(still_runs) {
            let other = sight.world.name(*other);
            return Err(Broken::new(
                vec![sight.name(), other.to_owned()],
                format!("{} folded the counts of its earlier boots", sight.name()),
                format!("it has seen {other}, which does not fold and still runs"),
            ));
        }
        let pairs = sight.told().pairs.iter().enumerate().map(|(ix, pair)| (PeerIx(ix), pair));
        let unheard = |(peer, pair): &(PeerIx, &crate::truth::tracker::Pair)| {
            *peer != own && pair.record.is_some() && pair.heard.is_none()
        };
        let Some((peer, _)) = pairs.into_iter().find(unheard) else { return Ok(()) };
        let id = sight.world.id(peer);
        Err(Broken::new(
            vec![sight.name(), id.to_string()],
            format!("{} folded the counts of its earlier boots", sight.name()),
            format!("it has a record of {id}, and has not heard it since it started"),
        ))
    }
}

#[cfg(test)]
mod tests {
    use firedrill_core::wire::message::Folds;

    use super::*;
    use crate::oracles::testing::{Bench, node_id};

    fn fold(bench: &mut Bench, at: u64) -> Option<&'static str> {
        bench.nodes[0].document.folds = Some(Folds::from([(node_id("a"), Incarnation(9))]));
        bench.nodes[0].document_version += 1;
        bench.wake(0, at).err().map(|broken| broken.oracle)
    }

    #[test]
    fn folding_before_a_member_was_heard_fires() {
        let mut bench = Bench::new(&["a", "b"]);
        bench.nodes[0].set_record("b", 7, firedrill_core::wire::message::RecordStatus::Alive);
        bench.wake(0, 10).unwrap();
        assert_eq!(fold(&mut bench, 20), Some("folded_when_told"));

        let mut bench = Bench::new(&["a", "b"]);
        bench.hear(0, 10, 1, 0).unwrap();
        assert_eq!(fold(&mut bench, 20), None);
    }
}
