//! Last words count: a node that accepts the final push or the leave of a member records it as departed, and removes
//! it from its view.
//!
//! A departing node uses its last numbers in the step that says goodbye: those of its last two frames are its last words, and
//! an issuer hands over before. Exceptions: ids that several hosts have, and members that the receiver has reaped at
//! that incarnation or above: their frames are refused.
//!
//! The final push has to be sent, and a node that accepts it holds every increment of the departed boot. Documents that have outgrown
//! a frame are exempt from both.

use firedrill_core::id::{Cell, Incarnation, Seq};
use firedrill_core::io::{Command, Event};
use firedrill_core::limits::{COUNTERS_MAX, FRAME_BYTES_MAX};
use firedrill_core::wire::message::RecordStatus;

use crate::engine::Cause;
use crate::oracles::rule::{Oracle, Rule, When};
use crate::truth::broken::Broken;
use crate::truth::folds::holds;
use crate::truth::look::{Accepted, Subject};
use crate::truth::peer::PeerIx;
use crate::truth::sight::Sight;
use crate::truth::tracker::Held;
use crate::truth::world::World;

/// The last push, and the leave.
const LAST_WORDS: u64 = 2;

/// The goodbye of one boot.
#[derive(Debug, Clone, Copy)]
struct Goodbye {
    who: PeerIx,
    incarnation: Incarnation,
    first: Seq,
    /// The cell whose increments the frame `first` has to carry.
    final_cell: Option<Incarnation>,
}

/// Knows every goodbye, and which node has reaped which.
#[derive(Debug)]
pub(crate) struct FarewellHeard {
    goodbyes: Vec<Goodbye>,
    /// The number of each host's next frame, as of its last step.
    next_seq: Vec<Seq>,
    /// The highest incarnation reaped in this boot, by host and peer.
    reaped: Vec<Vec<Option<Incarnation>>>,
}

impl FarewellHeard {
    pub(crate) fn new(world: &World) -> Self {
        let (hosts, ids) = (world.hosts().len(), world.ids().len());
        Self { goodbyes: Vec::new(), next_seq: vec![Seq(0); hosts], reaped: vec![vec![None; ids]; hosts] }
    }
}

impl Oracle for FarewellHeard {
    const RULE: Rule = Rule {
        name: "farewell_heard",
        invariant: "a goodbye includes the member's final counts, and a node that accepts it removes that \
                    member from its view",
        why: "A member says goodbye so that it gets no more work at once. If a farewell is heard but ignored, \
         callers talk to nobody until the silence has been long enough.",
        source: "src/core/spec/gossip.md, Departure; View; Leave without a record",
        liveness: false,
    };
    const WHEN: When = When::Active;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let host = sight.look.host;
        let node = sight.look.node;
        let before = std::mem::replace(&mut self.next_seq[host.0], node.next_seq());
        if sight.changed.boot {
            self.reaped[host.0].fill(None);
            // Two boots may refute their way to one incarnation, and number their frames alike.
            let who = sight.host().peer;
            self.goodbyes.retain(|bye| bye.who != who);
        }
        if let Cause::Command(Command::Leave) = sight.look.cause
            && node.has_departed()
        {
            let fits_frame = node.metrics().document_bytes <= FRAME_BYTES_MAX as u64;
            // A node that has nobody to tell sends nothing at all.
            if fits_frame && node.next_seq().0.saturating_sub(before.0) == 1 {
                return Err(Broken::new(
                    vec![sight.name()],
                    format!("{} stopped cleanly, and sent only one message", sight.name()),
                    String::from("it has to send its final document, and then a leave"),
                ));
            }

            let who = sight.host().peer;
            // An earlier boot that began with the same incarnation numbered its frames alike.
            let incarnation = node.incarnation();
            let boots = sight.host().boots.iter().filter(|boot| boot.incarnation == incarnation).count();
            if sight.world.hosts_of(who).len() == 1 && boots <= 1 {
                // An issuer sends its last rows before.
                let first = before.max(Seq(node.next_seq().0.saturating_sub(LAST_WORDS)));
                let final_cell = fits_frame.then(|| node.cell_incarnation());
                self.goodbyes.push(Goodbye { who, incarnation, first, final_cell });
            }
        }
        // Those of this step first: a node that was held hears last words and reaps their record in one step.
        for (event, peer) in sight.news_by_peer() {
            if let (Event::MemberReaped { incarnation, .. }, Some(peer)) = (event, peer) {
                let reaped = &mut self.reaped[host.0][peer.0];
                *reaped = (*reaped).max(Some(*incarnation));
            }
        }
        for (event, peer) in sight.news_by_peer() {
            if let (Event::Accepted { incarnation, seq, .. }, Some(peer)) = (event, peer) {
                self.judge(sight, peer, *incarnation, *seq)?;
            }
        }
        Ok(())
    }

    #[inline(always)]
    fn accepted<S: Subject>(&mut self, sight: &Sight<'_, S>, frame: Accepted) -> Result<(), Box<Broken>> {
        if self.goodbyes.is_empty() {
            return Ok(());
        }
        self.judge(sight, frame.peer, frame.incarnation, frame.seq)
    }
}

impl FarewellHeard {
    fn judge<S: Subject>(
        &self,
        sight: &Sight<'_, S>,
        peer: PeerIx,
        incarnation: Incarnation,
        seq: Seq,
    ) -> Result<(), Box<Broken>> {
        let is_last_word =
            |bye: &&Goodbye| bye.who == peer && bye.incarnation == incarnation && seq >= bye.first;
        let Some(goodbye) = self.goodbyes.iter().find(is_last_word) else { return Ok(()) };
        let refused = self.reaped[sight.look.host.0][peer.0].is_some_and(|reaped| incarnation <= reaped);
        if refused {
            return Ok(());
        }
        let id = sight.world.id(peer);
        let record = sight.told().pairs[peer.0].record;
        let heard = format!(
            "{} accepted the last words of {id}: incarnation {incarnation}, number {}",
            sight.name(),
            seq.0
        );
        let nodes = vec![sight.name(), id.to_string()];
        if record.is_none_or(|held| held < Held { incarnation, status: RecordStatus::Left }) {
            let holds = record.map_or("holds no record of it", |_| "holds a record that says otherwise");
            return Err(Broken::new(nodes, heard, format!("it {holds}")));
        }
        let outlived = record.is_some_and(|held| held.incarnation > incarnation);
        if sight.told().view.contains(&peer) && !outlived {
            return Err(Broken::new(nodes, heard, format!("it still has {id} in its view")));
        }

        if seq == goodbye.first
            && let Some(incarnation) = goodbye.final_cell
            && let Some(missing) = missing_increments(sight, &Cell { node: id.clone(), incarnation })
        {
            return Err(Broken::new(nodes, heard, missing));
        }
        Ok(())
    }
}

/// Describes the first counter of which the node holds less in this cell than clients wrote into it.
fn missing_increments<S: Subject>(sight: &Sight<'_, S>, cell: &Cell) -> Option<String> {
    let document = sight.look.node.document();
    if holds(document.folds(), cell) || sight.world.counters().len() > COUNTERS_MAX {
        return None;
    }

    sight.world.counters().iter().find_map(|(name, truth)| {
        let written = truth.cells.get(cell)?;
        let (host, boot) = written.writer;
        // After a clock went back, an earlier boot may have written into the same cell.
        if written.shared || sight.world.host(host).boots.last()?.boot != boot {
            return None;
        }

        let held = document.counters.get(name).and_then(|cells| cells.get(cell)).copied().unwrap_or(0);
        (held < written.value).then(|| {
            format!("it holds {held} of the {} that {} added to counter {name}", written.value, cell.node)
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::oracles::testing::{Bench, calm_net, node_id};

    /// a knows b, which says goodbye with frames 5 and 6.
    fn parted() -> Bench {
        parted_on(Bench::new(&["a", "b"]))
    }

    fn parted_on(mut bench: Bench) -> Bench {
        bench.hear(0, 10, 1, 3).unwrap();
        bench.nodes[1].next_seq = Seq(5);
        bench.wake(1, 11).unwrap();
        bench.nodes[1].next_seq = Seq(7);
        bench.nodes[1].departed = true;
        bench.command(1, 12, &Command::Leave, &[]).unwrap();
        bench
    }

    #[test]
    fn last_words_without_effect_fire() {
        let broken = parted().hear_only(0, 20, 1, 6).unwrap_err();
        assert_eq!(broken.oracle, "farewell_heard");
        assert!(broken.contradiction.contains("says otherwise"), "{broken:?}");
        parted().hear_only(0, 20, 1, 4).unwrap();
    }

    #[test]
    fn who_holds_it_as_departed_must_not_show_it() {
        let mut bench = parted();
        bench.nodes[0].set_record("b", 1001, RecordStatus::Left);
        assert!(bench.hear_only(0, 20, 1, 5).unwrap_err().contradiction.contains("in its view"));
        let mut bench = parted();
        bench.nodes[0].set_record("b", 1001, RecordStatus::Left);
        bench.nodes[0].hide("b");
        bench.hear_only(0, 20, 1, 5).unwrap();
    }

    #[test]
    fn frames_of_a_later_boot_are_no_last_words_even_at_the_same_incarnation_and_number() {
        let mut bench = parted_on(Bench::with(&["a", "b"], calm_net(), true));
        bench.leave(1, 13);
        bench.boot(1, 14, 1001).unwrap();
        bench.hear_only(0, 20, 1, 6).unwrap();
        // Another node's boot does not make any of them forgotten.
        let mut bench = parted_on(Bench::new(&["a", "b", "c"]));
        bench.boot(2, 14, 1014).unwrap();
        assert_eq!(bench.hear_only(0, 20, 1, 6).unwrap_err().oracle, "farewell_heard");
    }

    #[test]
    fn the_words_of_a_stranger_are_recorded_unless_it_was_reaped() {
        let mut bench = parted();
        bench.boot(0, 15, 1015).unwrap();
        assert!(bench.hear_only(0, 20, 1, 6).unwrap_err().contradiction.contains("no record"));
        let mut bench = parted();
        bench.boot(0, 15, 1015).unwrap();
        let reaped = Event::MemberReaped { id: node_id("b"), incarnation: Incarnation(1001) };
        bench.events(0, 16, &[reaped]).unwrap();
        bench.hear_only(0, 20, 1, 6).unwrap();
    }

    #[test]
    fn a_leave_without_the_final_push_fires() {
        let mut bench = Bench::new(&["a", "b"]);
        bench.nodes[1].next_seq = Seq(1);
        bench.nodes[1].departed = true;
        assert_eq!(bench.command(1, 12, &Command::Leave, &[]).unwrap_err().oracle, "farewell_heard");
    }

    #[test]
    fn the_final_push_has_to_carry_the_last_increment() {
        let after_frame = |seq, held| {
            let mut bench = Bench::new(&["a", "b"]);
            bench.increment(1, 5, "c", 3).unwrap();
            let mut bench = parted_on(bench);

            bench.nodes[0].set_record("b", 1001, RecordStatus::Left);
            bench.nodes[0].hide("b");
            bench.set_cell(0, "c", "b", held);
            bench.hear_only(0, 20, 1, seq).map_err(|broken| broken.oracle)
        };

        assert_eq!(after_frame(5, 3), Ok(()));
        assert_eq!(after_frame(5, 2), Err("farewell_heard"));
        assert_eq!(after_frame(6, 2), Ok(()), "the push may have been lost");
    }
}
