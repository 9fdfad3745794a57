//! Drills of registers on the crate `raft`: do clients get answers that fit together?

use firedrill::prelude::*;
use raft_registers::{Ask, Peer, Protobuf, Told};
use serde::Deserialize;

#[derive(Clone)]
struct Raft;

/// `[config]` of a scenario.
#[derive(Clone, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Config {
    /// Votes and acknowledgements leave before they are on disk.
    promises_early: bool,
}

impl System for Raft {
    type Node = Peer;
    type Config = Config;

    fn boot(&self, boot: Boot<'_, Self>) -> Peer {
        Peer::new(&boot.startup(), boot.config.promises_early)
    }

    fn turmoil() -> Option<Engine<Peer>> {
        Some(firedrill_sim_driver::engine(Protobuf))
    }

    fn clients() -> Option<Clients<Peer>> {
        Some(Clients::of_registers(Ask::Write, Ask::Read, |told| match *told {
            Told::Written => Answer::Written,
            Told::Value(value) => Answer::Value(value),
            Told::NotLeader => Answer::Refused,
        }))
    }

    fn words(words: &mut Words<Self>) {
        words
            .target("leader", "Whoever believes that it leads.", Peer::leads)
            .fact("leads", "Whether a node believes that it leads.", Sort::Truth, |peer| {
                Belief::Truth(peer.leads())
            })
            .fact("term", "The term that a node is in.", Sort::Number, |peer| {
                Belief::Number(peer.raft.raft.term)
            });
    }

    fn invariants(invariants: &mut Invariants<Self>) {
        invariants.always("one_leader", "no two nodes lead the same term", |cluster| {
            let leaders = cluster.running().filter(|(_, peer)| peer.leads());
            let terms: Vec<u64> = leaders.map(|(_, peer)| peer.raft.raft.term).collect();
            let twice = (1..terms.len()).find(|ix| terms[..*ix].contains(&terms[*ix]));
            twice.map_or(Ok(()), |ix| Err(format!("two nodes lead term {}", terms[ix])))
        });
    }
}

fn main() {
    drills(Raft, "scenarios")
}
