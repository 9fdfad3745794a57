//! What a node accepts was really sent: by that node, in that incarnation, with that number, in this cluster.
//!
//! Nodes report how far they have numbered their frames; accepted numbers have to be below that. A frame that was
//! altered on the way, made by a stranger, or sent by the node itself does not qualify. Neither does one that was signed
//! with a secret that the receiver has removed, or has not installed yet.

use std::ops::Range;

use firedrill_core::id::{ClusterName, Incarnation, NodeId, Seq};
use firedrill_core::io::Event;

use crate::engine::Cause;
use crate::oracles::rule::{Oracle, Rule, When};
use crate::scenario::model::HostIx;
use crate::truth::broken::Broken;
use crate::truth::look::{Accepted, Subject};
use crate::truth::peer::PeerIx;
use crate::truth::sight::Sight;
use crate::truth::world::World;

/// The most messages that one input makes a node send to one peer: one of each kind.
const MESSAGES_PER_PEER: u64 = 8;

/// Consecutive frames of one incarnation that were signed with the same secret.
#[derive(Debug, Clone)]
struct Frames {
    incarnation: Incarnation,
    first: Seq,
    /// The number after the last of them.
    next: Seq,
    /// The versions of the sender's secrets that may have signed them.
    secrets: Range<usize>,
}

impl Frames {
    #[inline(always)]
    fn contains(&self, (incarnation, seq): (Incarnation, Seq)) -> bool {
        self.incarnation == incarnation && self.first.0 <= seq.0 && seq.0 < self.next.0
    }
}

/// How far one host has numbered its frames, over all its boots.
#[derive(Debug, Clone, Default)]
struct Sent {
    /// The place of its cluster in [`FramesAuthentic::clusters`].
    cluster: usize,
    /// All its frames, oldest first.
    minted: Vec<Frames>,
}

/// Holds every accepted frame against what its sender sent.
#[derive(Debug)]
pub(crate) struct FramesAuthentic {
    hosts: Vec<Sent>,
    clusters: Vec<ClusterName>,
}

impl FramesAuthentic {
    pub(crate) fn new(world: &World) -> Self {
        Self { hosts: vec![Sent::default(); world.hosts().len()], clusters: Vec::new() }
    }
}

impl Oracle for FramesAuthentic {
    const RULE: Rule = Rule {
        name: "frames_authentic",
        invariant: "every accepted frame was sent unchanged by another node of the cluster, and signed with \
                    a secret that the receiver accepts",
        why: "Anyone who can forge a member's frames can make it leave, move it to another address or count in its \
         name. So a frame counts only if its sender is who it claims to be, is in this cluster, and not a byte was \
         changed.",
        source: "src/core/spec/gossip.md, Wire and envelope; Receive path (steps 3 to 5)",
        liveness: false,
    };
    const WHEN: When = When::Active;

    fn after<S: Subject>(&mut self, sight: &Sight<'_, S>) -> Result<(), Box<Broken>> {
        let sent = &mut self.hosts[sight.look.host.0];
        if sight.changed.news {
            let name = sight.look.node.cluster();
            sent.cluster = self.clusters.iter().position(|known| known == name).unwrap_or_else(|| {
                self.clusters.push(name.clone());
                self.clusters.len() - 1
            });
        }
        sent.note(sight);
        for (event, peer) in sight.news_by_peer() {
            if let Event::Accepted { sender, incarnation, seq } = event {
                self.judge(sight, sender, peer, (*incarnation, *seq))?;
            }
        }
        Ok(())
    }

    #[inline(always)]
    fn accepted<S: Subject>(&mut self, sight: &Sight<'_, S>, frame: Accepted) -> Result<(), Box<Broken>> {
        self.judge(sight, sight.world.id(frame.peer), Some(frame.peer), (frame.incarnation, frame.seq))
    }
}

impl Sent {
    fn note<S: Subject>(&mut self, sight: &Sight<'_, S>) {
        let node = sight.look.node;
        let incarnation = node.incarnation();
        let next = node.next_seq();
        let secrets = sight.world.secrets().versions(sight.look.host, sight.look.at);

        let mut first = Seq(0);
        if let Some(last) = self.minted.last_mut()
            && last.incarnation == incarnation
            && !sight.changed.boot
        {
            if last.secrets == secrets {
                last.next = next;
                return;
            }
            first = last.next;
        }
        self.note_before_refutation(sight, &secrets);
        self.minted.push(Frames { incarnation, first, next, secrets });
    }

    /// One read may hold several frames, so a node may answer some at its old incarnation and then refute it, all in one step.
    /// The last number of that incarnation is then never visible, and only an upper bound is known.
    fn note_before_refutation<S: Subject>(&mut self, sight: &Sight<'_, S>, secrets: &Range<usize>) {
        let events = sight.look.events;
        let Some(refuted) = events.iter().position(|event| matches!(event, Event::Refuted { .. })) else {
            return;
        };
        let Some(&Frames { incarnation, next: first, .. }) = self.minted.last() else { return };

        // Each frame has at least one event, and the last frame caused the refutation.
        let earlier_frames = refuted.saturating_sub(1) as u64;
        let next = Seq(first.0 + earlier_frames * MESSAGES_PER_PEER * sight.world.hosts().len() as u64);
        self.minted.push(Frames { incarnation, first, next, secrets: secrets.clone() });
    }

    fn covers(&self, frame: (Incarnation, Seq)) -> bool {
        self.minted.iter().rev().any(|frames| frames.contains(frame))
    }
}

impl FramesAuthentic {
    #[inline(always)]
    fn judge<S: Subject>(
        &self,
        sight: &Sight<'_, S>,
        sender: &NodeId,
        peer: Option<PeerIx>,
        frame: (Incarnation, Seq),
    ) -> Result<(), Box<Broken>> {
        let ours = &self.hosts[sight.look.host.0].cluster;
        let bearers = peer.map_or(&[][..], |peer| sight.world.hosts_of(peer));
        let mut sent = bearers.iter().map(|host| &self.hosts[host.0]).filter(|sent| sent.covers(frame));
        let source = sent.next();
        if sender != sight.look.node.id() && source.is_some_and(|source| source.cluster == *ours) {
            return if sight.world.secrets().vary() {
                self.check_secret(sight, sender, bearers, frame)
            } else {
                Ok(())
            };
        }
        Err(broken(sight, sender, frame, source.is_some()))
    }

    #[inline(never)]
    fn check_secret<S: Subject>(
        &self,
        sight: &Sight<'_, S>,
        sender: &NodeId,
        bearers: &[HostIx],
        frame: (Incarnation, Seq),
    ) -> Result<(), Box<Broken>> {
        // The fast wire carries values, which are not signed.
        if let Cause::Frame(_) = sight.look.cause {
            return Ok(());
        }

        // Several boots, or hosts with one id, may have used the same incarnation and number.
        let secrets = sight.world.secrets();
        for &host in bearers {
            let mut sources = self.hosts[host.0].minted.iter().rev().filter(|frames| frames.contains(frame));
            if sources.any(|frames| {
                secrets.may_accept(sight.look.host, sight.look.at, host, frames.secrets.clone())
            }) {
                return Ok(());
            }
        }

        let why = format!("{sender} signed it with a secret that {} has removed, or never had", sight.name());
        Err(wrongly_accepted(sight, sender, frame, why))
    }
}

#[cold]
fn broken<S: Subject>(
    sight: &Sight<'_, S>,
    sender: &NodeId,
    frame: (Incarnation, Seq),
    was_sent: bool,
) -> Box<Broken> {
    let why = if sender == sight.look.node.id() {
        String::from("that is its own id, and no node hears itself")
    } else if was_sent {
        format!("{sender} belongs to another cluster")
    } else {
        format!("{sender} sent no such frame")
    };
    wrongly_accepted(sight, sender, frame, why)
}

fn wrongly_accepted<S: Subject>(
    sight: &Sight<'_, S>,
    sender: &NodeId,
    frame: (Incarnation, Seq),
    why: String,
) -> Box<Broken> {
    let (incarnation, Seq(seq)) = frame;
    Broken::new(
        vec![sight.name(), sender.to_string()],
        format!("{} accepted a frame of {sender}: incarnation {incarnation}, number {seq}", sight.name()),
        why,
    )
}

#[cfg(test)]
mod tests {
    use firedrill_core::config::Secret;

    use super::*;
    use crate::engine::{Fault, OwnFault};
    use crate::oracles::testing::{Bench, ms};

    /// b has sent frames 0 to 4.
    fn bench() -> Bench {
        let mut bench = Bench::strict(&["a", "b"]);
        bench.nodes[1].next_seq = Seq(5);
        bench.wake(1, 10).unwrap();
        bench
    }

    #[test]
    fn a_frame_that_was_sent_is_authentic_and_one_that_was_not_fires() {
        bench().hear(0, 20, 1, 4).unwrap();
        let broken = bench().hear(0, 20, 1, 5).unwrap_err();
        assert_eq!(broken.oracle, "frames_authentic");
        assert!(broken.contradiction.contains("no such frame"), "{broken:?}");
        let mut altered = bench();
        altered.nodes[1].incarnation = altered.nodes[1].incarnation.next();
        assert_eq!(altered.hear(0, 20, 1, 1).unwrap_err().oracle, "frames_authentic");
    }

    #[test]
    fn a_frame_of_an_earlier_boot_was_sent_too() {
        let mut bench = bench();
        let old = bench.accepted(1, 3);
        bench.boot(1, 15, 1015).unwrap();
        bench.events(0, 20, &[old]).unwrap();
    }

    #[test]
    fn a_frame_in_ones_own_name_and_one_of_another_cluster_fire() {
        let mut own = bench();
        own.nodes[0].next_seq = Seq(5);
        own.wake(0, 15).unwrap();
        let echo = own.accepted(0, 1);
        assert!(own.events(0, 20, &[echo]).unwrap_err().contradiction.contains("hears itself"));
        let mut foreign = bench();
        foreign.turn_off("incarnation_rises");
        foreign.turn_off("cell_follows_boot");
        foreign.nodes[1].cluster = ClusterName::new("other").unwrap();
        foreign.nodes[1].incarnation = Incarnation(1016);
        foreign.nodes[1].next_seq = Seq(1);
        foreign.wake(1, 16).unwrap();
        assert!(foreign.hear(0, 20, 1, 0).unwrap_err().contradiction.contains("another cluster"));
    }

    #[test]
    fn a_frame_of_nobody_in_the_drill_fires() {
        let sender = NodeId::new("nobody").unwrap();
        let forged = Event::Accepted { sender, incarnation: Incarnation(1), seq: Seq(0) };
        assert_eq!(bench().events(0, 20, &[forged]).unwrap_err().oracle, "frames_authentic");
    }

    #[test]
    fn a_frame_needs_a_secret_that_its_receiver_still_has() {
        let give = |bench: &mut Bench, at, host, signs: &str, accepts: &[&str]| {
            let accepts = accepts.iter().map(|secret| Secret::new(secret)).collect();
            let fault = OwnFault::Secrets { host: HostIx(host), signs: Secret::new(signs), accepts };
            bench.world.fault_applied(ms(at), &Fault::Own(fault));
        };
        // b signs frames 0 to 4 with the old secret, and frame 5 with the new one.
        let hears = |seq, signs: &str, accepts: &[&str]| {
            let mut bench = bench();
            give(&mut bench, 0, 1, "old", &[]);
            give(&mut bench, 11, 1, "new", &[]);
            bench.nodes[1].next_seq = Seq(6);
            bench.wake(1, 12).unwrap();

            give(&mut bench, 13, 0, "old", &["new"]);
            give(&mut bench, 14, 0, signs, accepts);
            bench.hear(0, 20, 1, seq).map_err(|broken| broken.oracle)
        };

        assert_eq!(hears(4, "new", &["old"]), Ok(()));
        assert_eq!(hears(5, "new", &[]), Ok(()));
        assert_eq!(hears(4, "new", &[]), Err("frames_authentic"));
        assert_eq!(hears(5, "old", &[]), Err("frames_authentic"));
    }
}
