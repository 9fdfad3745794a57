//! A tombstone is kept for 10 S from when this node first saw it at its incarnation, and longer while its subject is
//! heard. Without the first part, peers that prune early learn about the dead again from those that prune late.
//! Without the second, a member that cannot be informed about its tombstone leaves a view although it is heard.
//!
//! After that the next round prunes it, or departed members would fill the table.

use firedrill_core::id::Incarnation;
use firedrill_core::io::Event;
use firedrill_core::time::Instant;
use firedrill_core::wire::message::RecordStatus;

use super::late_round::longest_interval;
use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::{Broken, span};
use crate::truth::look::{Accepted, Subject};
use crate::truth::peer::PeerIx;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// What one node knows of one member, on its own clock.
#[derive(Debug, Clone, Copy, Default)]
struct Row {
    /// The tombstone's incarnation, and when it was first seen at that.
    left: Option<(Incarnation, Instant)>,
    /// The last frame at or above the record.
    heard: Option<Instant>,
    /// Since when it has been out of the view.
    absent: Option<Instant>,
    /// The highest incarnation reaped: frames up to it may be refused by the reap memory, and are no sign of life.
    reaped: Option<Incarnation>,
}

impl Row {
    #[inline(always)]
    fn hear<S: Subject>(&mut self, sight: &Sight<'_, S>, peer: PeerIx, incarnation: Incarnation) {
        let record = sight.told().pairs[peer.0].record;
        let refused = self.reaped.is_some_and(|reaped| incarnation <= reaped);
        // Last words are no sign of life: a node that accepts them removes the member from its view.
        let lives = sight.told().pairs[peer.0].in_view;
        if record.is_some_and(|held| held.incarnation <= incarnation) && !refused {
            self.heard = lives.then_some(sight.look.now.instant);
        }
    }
}

/// Keeps the age of every tombstone.
#[derive(Debug)]
pub(crate) struct TombstonesKept {
    rows: Vec<Vec<Row>>,
}

impl TombstonesKept {
    pub(crate) fn new(world: &World) -> Self {
        Self { rows: vec![vec![Row::default(); world.ids().len()]; world.hosts().len()] }
    }
}

impl Oracle for TombstonesKept {
    const RULE: Rule = Rule {
        name: "tombstones_kept",
        invariant: "a tombstone is kept for ten suspicion timeouts from when it was first seen at its incarnation, and while its subject is heard; then the next round prunes it",
        why: "The tombstone tells late comers, and the member itself, that it was recorded as left. If it is dropped \
         too early, an old record revives a dead member, or a live one never learns that it was buried.",
        source: "src/core/spec/gossip.md, Tombstones and reap memory",
        liveness: false,
    };
    const WHEN: When = When::News;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let rows = &mut self.rows[sight.look.host.0];
        if sight.changed.boot {
            rows.fill(Row::default());
        }
        let now = sight.look.now.instant;
        for (event, peer) in sight.news_by_peer() {
            let Some(peer) = peer else { continue };
            let row = &mut rows[peer.0];
            if let Event::Accepted { incarnation, .. } = event {
                row.hear(sight, peer, *incarnation);
            } else if let Event::MemberLeft { .. } = event {
                row.heard = None;
            } else if let Event::MemberReaped { incarnation, .. } = event {
                pruned(sight, peer, row, *incarnation)?;
                *row = Row { reaped: row.reaped.max(Some(*incarnation)), ..Row::default() };
            }
        }
        for &(peer, _, after) in sight.records() {
            let row = &mut rows[peer.0];
            row.left = after.filter(|held| held.status == RecordStatus::Left).map(|held| match row.left {
                Some((seen, at)) if seen == held.incarnation => (seen, at),
                Some(_) | None => (held.incarnation, now),
            });
        }

        for (position, row) in rows.iter_mut().enumerate() {
            row.absent = (!sight.told().pairs[position].in_view).then(|| row.absent.unwrap_or(now));
            kept(sight, PeerIx(position), row)?;
        }
        Ok(())
    }

    #[inline(always)]
    fn accepted<S: Subject>(&mut self, sight: &Sight<'_, S>, frame: Accepted) -> Result<(), Box<Broken>> {
        self.rows[sight.look.host.0][frame.peer.0].hear(sight, frame.peer, frame.incarnation);
        Ok(())
    }
}

/// Checks that a tombstone which is still there is not overdue.
fn kept<S: Subject>(sight: &Sight<'_, S>, peer: PeerIx, row: &Row) -> Result<(), Box<Broken>> {
    let (Some((_, seen_at)), Some(absent)) = (row.left, row.absent) else { return Ok(()) };
    let timing = &sight.host().facts.timing;
    let now = sight.look.now.instant;
    let due = seen_at.after(timing.tombstone).max(absent).after(longest_interval(timing.push));
    if now <= due || sight.look.node.has_departed() {
        return Ok(());
    }

    let id = sight.world.id(peer);
    Err(Broken::new(
        vec![sight.name(), id.to_string()],
        format!("{} has kept the tombstone of {id} for {}", sight.name(), span(now.since(seen_at))),
        format!("it does not hear that member, and a tombstone is pruned after {}", span(timing.tombstone)),
    ))
}

/// A tombstone was pruned: was it time?
fn pruned<S: Subject>(
    sight: &Sight<'_, S>,
    peer: PeerIx,
    row: &Row,
    incarnation: Incarnation,
) -> Result<(), Box<Broken>> {
    let (timing, now) = (sight.host().facts.timing, sight.look.now.instant);
    let age = row.left.filter(|(seen, _)| *seen == incarnation).map(|(_, at)| now.since(at));
    let silence = row.heard.map(|heard| now.since(heard));
    let why = if let Some(age) = age.filter(|age| *age <= timing.tombstone) {
        format!(
            "it first saw that tombstone {} before, and keeps it for {}",
            span(age),
            span(timing.tombstone)
        )
    } else if let Some(silence) = silence.filter(|silence| *silence <= timing.suspicion) {
        format!("it heard that member {} before, which will refute", span(silence))
    } else {
        return Ok(());
    };
    let id = sight.world.id(peer);
    Err(Broken::new(
        vec![sight.name(), id.to_string()],
        format!("{} pruned {id} at incarnation {incarnation}", sight.name()),
        why,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::oracles::testing::{Bench, node_id};

    fn buried() -> Bench {
        let mut bench = Bench::new(&["a", "b"]);
        for other in ["view_no_down", "silent_buried", "late_round", "no_false_suspicion"] {
            bench.turn_off(other);
        }
        bench.hear(0, 10, 1, 0).unwrap();
        bench.nodes[0].set_record("b", 1001, RecordStatus::Left);
        bench.wake(0, 100).unwrap();
        bench
    }

    fn prune(bench: &mut Bench, at: u64, incarnation: u64) -> Option<&'static str> {
        bench.nodes[0].drop_record("b");
        let event = Event::MemberReaped { id: node_id("b"), incarnation: Incarnation(incarnation) };
        bench.events(0, at, &[event]).err().map(|broken| broken.oracle)
    }

    #[test]
    fn a_tombstone_has_its_own_time_at_every_incarnation() {
        assert_eq!(prune(&mut buried(), 25_100, 1001), Some("tombstones_kept"));
        assert_eq!(prune(&mut buried(), 25_101, 1001), None);
        let mut again = buried();
        again.nodes[0].set_record("b", 1005, RecordStatus::Left);
        again.wake(0, 20_000).unwrap();
        assert_eq!(prune(&mut again, 25_101, 1005), Some("tombstones_kept"));
    }

    #[test]
    fn a_subject_that_is_heard_keeps_its_tombstone() {
        let mut bench = buried();
        bench.hear_only(0, 29_000, 1, 1).unwrap();
        assert_eq!(prune(&mut bench, 31_500, 1001), Some("tombstones_kept"));
        let mut bench = buried();
        bench.hear_only(0, 29_000, 1, 1).unwrap();
        assert_eq!(prune(&mut bench, 31_501, 1001), None);
    }

    #[test]
    fn last_words_are_no_sign_of_life() {
        let mut bench = buried();
        bench.nodes[0].view.remove(&node_id("b"));
        bench.nodes[0].view_version += 1;
        bench.hear_only(0, 25_050, 1, 1).unwrap();
        assert_eq!(prune(&mut bench, 25_101, 1001), None);
    }

    #[test]
    fn a_tombstone_that_outlasts_its_time_by_a_round_fires() {
        let mut bench = buried();
        let mut look = |at| {
            bench.nodes[0].hide("b");
            bench.wake(0, at).err().map(|broken| broken.oracle)
        };
        assert_eq!([look(5_000), look(25_700), look(25_800)], [None, None, Some("tombstones_kept")]);
    }
}
