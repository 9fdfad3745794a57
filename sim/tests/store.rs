//! One server that keeps registers, with a defect on demand.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use firedrill::{
    Answer, Belief, Boot, Clients, Effects, Input, Instant, Invariants, Machine, Now, RequestId, Sort,
    System, Words, WriteId, Written,
};
use serde::Deserialize;

/// What is wrong with the server.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Defect {
    #[default]
    None,
    /// It panics at the tenth write.
    Panics,
    /// It panics before it runs.
    PanicsAtBoot,
    /// It answers before a write is durable.
    AnswersEarly,
    /// The same, and it refuses to read what is not there.
    Forgets,
    /// What it answers depends on what ran before in the same process.
    AnswersAtRandom,
    /// It answers nobody once it has restarted.
    FallsSilent,
    /// It refuses to write once it has restarted.
    ReadsOnly,
    /// It overlooks the first request after a restart, as if the network had lost it.
    Overlooks,
    /// What it sends depends on what ran before in the same process.
    SharesState,
    /// It wants to be woken at the moment at which it is woken.
    Spins,
    /// It never returns from its tenth write.
    Loops,
    /// It ends at its tenth write, and nobody asked it to.
    Leaves,
    /// Looking at it makes an invariant panic.
    Misleads,
}

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Config {
    defect: Defect,
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Ask {
    Write(u64, u64),
    Read(u64),
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Told {
    Written,
    Value(Option<u64>),
    Nothing,
}

#[derive(Debug)]
pub(crate) struct Server {
    defect: Defect,
    boots: u32,
    registers: BTreeMap<u64, u64>,
    writes: u64,
    /// What is on its way to the disk.
    unwritten: BTreeMap<RequestId, (u64, u64)>,
}

static RUNS: AtomicU64 = AtomicU64::new(0);

impl Machine for Server {
    type Message = ();
    type Request = Ask;
    type Response = Told;
    type Record = (u64, u64);
    type Event = u64;

    fn handle(&mut self, _: Now, input: Input<Self>, effects: &mut Effects<Self>) {
        match input {
            Input::Boot if self.defect == Defect::SharesState => {
                effects.event(RUNS.fetch_add(1, Ordering::Relaxed));
            }
            Input::Request { .. } if self.defect == Defect::FallsSilent && self.boots > 0 => {}
            Input::Request { .. } if self.defect == Defect::Overlooks && self.boots > 0 => {
                self.defect = Defect::None;
            }
            Input::Request { id, request: Ask::Read(key) } => {
                let value = self.registers.get(&key).copied();
                let is_odd = self.defect == Defect::AnswersAtRandom
                    && RUNS.fetch_add(1, Ordering::Relaxed).isqrt().is_multiple_of(3);
                let refuses = self.defect == Defect::Forgets && value.is_none();
                effects.respond(
                    id,
                    if refuses { Told::Nothing } else { Told::Value(value.filter(|_| !is_odd)) },
                );
            }
            Input::Request { id, request: Ask::Write(..) }
                if self.defect == Defect::ReadsOnly && self.boots > 0 =>
            {
                effects.respond(id, Told::Nothing);
            }
            Input::Request { id, request: Ask::Write(key, value) } => {
                self.writes += 1;
                assert!(self.defect != Defect::Panics || self.writes < 10, "ten writes");
                if self.defect == Defect::Loops && self.writes == 10 {
                    loop {
                        std::thread::yield_now();
                    }
                }
                if self.defect == Defect::Leaves && self.writes == 10 {
                    return effects.depart();
                }
                effects.persist(WriteId(id.0), (key, value));
                if matches!(self.defect, Defect::AnswersEarly | Defect::Forgets) {
                    self.registers.insert(key, value);
                    effects.respond(id, Told::Written);
                } else {
                    self.unwritten.insert(id, (key, value));
                }
            }
            Input::Persisted(WriteId(id), Written::Durable) => {
                if let Some((key, value)) = self.unwritten.remove(&RequestId(id)) {
                    self.registers.insert(key, value);
                    effects.respond(RequestId(id), Told::Written);
                }
            }
            Input::Boot | Input::Wake | Input::Deliver { .. } | Input::Persisted(..) => {}
        }
    }

    fn next_wake(&self) -> Option<Instant> {
        (self.defect == Defect::Spins).then_some(Instant::ZERO)
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Store;

impl System for Store {
    type Node = Server;
    type Config = Config;

    fn boot(&self, boot: Boot<'_, Self>) -> Server {
        assert!(boot.config.defect != Defect::PanicsAtBoot, "no boot");
        let registers = boot.recovered.iter().copied().collect();
        Server {
            defect: boot.config.defect,
            boots: boot.boot,
            registers,
            writes: 0,
            unwritten: BTreeMap::new(),
        }
    }

    fn words(words: &mut Words<Self>) {
        words.fact("keys", "How many registers it has.", Sort::Number, |server| {
            Belief::Number(server.registers.len() as u64)
        });
    }

    fn invariants(invariants: &mut Invariants<Self>) {
        invariants.always("is_plain", "nobody is misled", |cluster| {
            let misleads = |(_, server): (_, &Server)| server.defect == Defect::Misleads;
            assert!(!cluster.running().any(misleads), "misled");
            Ok(())
        });
    }

    fn clients() -> Option<Clients<Server>> {
        Some(Clients::of_registers(Ask::Write, Ask::Read, |told| match *told {
            Told::Written => Answer::Written,
            Told::Value(value) => Answer::Value(value),
            Told::Nothing => Answer::Refused,
        }))
    }

    fn settles_within() -> Duration {
        Duration::from_secs(5)
    }
}
