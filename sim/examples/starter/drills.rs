//! Drills of this cluster: `cargo test --test drills`.

pub mod registers;

use firedrill::prelude::*;
use registers::{Ask, Node, Told};

/// What firedrill has to know of the system.
#[derive(Clone)]
struct Registers;

impl System for Registers {
    type Node = Node;
    type Config = ();

    fn boot(&self, boot: Boot<'_, Self>) -> Node {
        Node::new(&boot.startup())
    }

    /// Drills also run on turmoil then, with the driver and the codec of the binary `node`.
    fn turmoil() -> Option<Engine<Node>> {
        Some(firedrill_sim_driver::engine(firedrill_sim_driver::Postcard))
    }

    /// Every drill has clients then. No answer may contradict another, and nothing that was acknowledged may be lost.
    fn clients() -> Option<Clients<Node>> {
        Some(Clients::of_registers(Ask::Write, Ask::Read, |told| match *told {
            Told::Written => Answer::Written,
            Told::Value(value) => Answer::Value(value),
        }))
    }

    /// Nobody is answered without the first node. The default is a majority, which suits a cluster that acknowledges a write
    /// only once a majority has it.
    fn quorum(nodes: usize) -> usize {
        nodes
    }

    /// What scenario files can speak of beside hosts and faults.
    fn words(words: &mut Words<Self>) {
        words.fact("keys", "How many registers a node has.", Sort::Number, |node| {
            Belief::Number(node.keys() as u64)
        });
    }
}

fn main() {
    drills(Registers, "examples/starter/scenarios")
}
