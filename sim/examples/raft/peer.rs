//! Registers on the crate `raft`: a state machine without I/O.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use firedrill_machine::{Effects, Input, Instant, Machine, Now, RequestId, Rng, Startup, WriteId, Written};
use raft::prelude::{Config, Entry, HardState, Message};
use raft::storage::MemStorage;
use raft::{GetEntriesContext, RawNode, StateRole, Storage as _};

const TICK: Duration = Duration::from_millis(50);
/// Every so many writes, one record replaces the log. That drops the votes and entries which later ones have overwritten.
const CHECKPOINT_EVERY: u64 = 100;
/// How many bytes of entries one message may carry.
const APPEND_BYTES_MAX: u64 = 64 << 10;

/// What a client asks.
#[derive(Debug, Clone, Copy)]
pub enum Ask {
    Write(u64, u64),
    Read(u64),
}

/// What it is told.
#[derive(Debug, Clone, Copy)]
pub enum Told {
    Written,
    Value(Option<u64>),
    NotLeader,
}

/// What is written to disk at a time.
#[derive(Debug, Clone)]
pub struct Record {
    pub(crate) vote: Option<HardState>,
    pub(crate) entries: Vec<Entry>,
}

/// One node.
pub struct Peer {
    pub raft: RawNode<MemStorage>,
    registers: BTreeMap<u64, u64>,
    peers: BTreeMap<u64, SocketAddr>,
    tick_at: Instant,
    rng: Rng,
    /// Messages that may leave once a write is durable.
    held: Vec<(u64, Vec<Message>)>,
    /// Whether messages leave before that: a defect.
    promises_early: bool,
    has_lost_a_write: bool,
}

impl Peer {
    pub fn new(boot: &Startup<'_, Record>, promises_early: bool) -> Self {
        let peers: BTreeMap<u64, SocketAddr> = (1..).zip(boot.hosts.iter().copied()).collect();
        let id = boot.host.0 as u64 + 1;
        let store = MemStorage::new_with_conf_state((peers.keys().copied().collect::<Vec<_>>(), vec![]));
        boot.recovered.iter().for_each(|record| keep(&store, record));
        let config = Config {
            id,
            election_tick: 10,
            heartbeat_tick: 2,
            max_size_per_msg: APPEND_BYTES_MAX,
            ..Config::default()
        };
        let silent = slog::Logger::root(slog::Discard, slog::o!());
        Self {
            raft: RawNode::new(&config, store, &silent).expect("the configuration is valid"),
            registers: BTreeMap::new(),
            peers,
            tick_at: boot.now.instant.after(TICK),
            rng: boot.seed.rng(),
            held: Vec::new(),
            promises_early,
            has_lost_a_write: false,
        }
    }

    pub fn leads(&self) -> bool {
        self.raft.raft.state == StateRole::Leader
    }

    /// Whether it has departed because its disk refused a write.
    pub fn has_lost_a_write(&self) -> bool {
        self.has_lost_a_write
    }

    /// The vote and all entries, including those that are not durable yet.
    fn whole_log(&self) -> Record {
        let store = self.raft.store();
        let end = store.last_index().expect("memory does not fail") + 1;

        let mut entries = Vec::new();
        if end > 1 {
            entries =
                store.entries(1, end, None, GetEntriesContext::empty(false)).expect("no entry is compacted");
        }
        Record { vote: Some(store.rl().hard_state().clone()), entries }
    }

    fn send(&self, messages: Vec<Message>, effects: &mut Effects<Self>) {
        messages.into_iter().for_each(|message| effects.send(self.peers[&message.to], message));
    }

    /// Carries out what a majority has.
    fn apply(&mut self, entries: Vec<Entry>, effects: &mut Effects<Self>) {
        for entry in entries.iter().filter(|entry| !entry.data.is_empty()) {
            let numbers: Vec<u64> = entry
                .data
                .chunks(8)
                .map(|bytes| u64::from_le_bytes(bytes.try_into().expect("8 bytes")))
                .collect();
            let told = match numbers[2..] {
                [key, value] => {
                    self.registers.insert(key, value);
                    Told::Written
                }
                _ => Told::Value(self.registers.get(&numbers[2]).copied()),
            };
            // Who proposed it answers.
            if numbers[0] == self.raft.raft.id {
                effects.respond(RequestId(numbers[1]), told);
            }
        }
    }
}

fn keep(store: &MemStorage, Record { vote, entries }: &Record) {
    store.wl().append(entries).expect("entries follow one another");
    vote.iter().for_each(|vote| store.wl().set_hardstate(vote.clone()));
}

impl Machine for Peer {
    type Message = Message;
    type Request = Ask;
    type Response = Told;
    type Record = Record;
    type Event = ();

    fn handle(&mut self, now: Now, input: Input<Self>, effects: &mut Effects<Self>) {
        match input {
            Input::Boot => {}
            Input::Wake => {
                self.raft.tick();
                self.tick_at = now.instant.after(TICK);
            }
            // What raft refuses is late or a stranger's.
            Input::Deliver { message, .. } => drop(self.raft.step(message)),
            Input::Request { id, request } => {
                let numbers = match request {
                    Ask::Write(key, value) => vec![self.raft.raft.id, id.0, key, value],
                    Ask::Read(key) => vec![self.raft.raft.id, id.0, key],
                };
                let data = numbers.iter().flat_map(|number| number.to_le_bytes()).collect();
                if !self.leads() || self.raft.propose(Vec::new(), data).is_err() {
                    effects.respond(id, Told::NotLeader);
                }
            }
            Input::Persisted(WriteId(number), Written::Durable) => {
                self.raft.on_persist_ready(number);
                let free: Vec<_> = self.held.extract_if(.., |(write, _)| *write <= number).collect();
                free.into_iter().for_each(|(_, messages)| self.send(messages, effects));
            }
            // A node that cannot write must not promise anything.
            Input::Persisted(_, Written::Refused) => {
                self.has_lost_a_write = true;
                return effects.depart();
            }
        }
        while self.raft.has_ready() {
            let mut ready = self.raft.ready();
            self.send(ready.take_messages(), effects);
            self.apply(ready.take_committed_entries(), effects);
            let record = Record { vote: ready.hs().cloned(), entries: ready.take_entries() };
            keep(self.raft.store(), &record);
            let (number, promises) = (ready.number(), ready.take_persisted_messages());
            if self.promises_early {
                self.send(promises, effects);
            } else {
                self.held.push((number, promises));
            }
            if number % CHECKPOINT_EVERY == 0 {
                effects.checkpoint(WriteId(number), vec![self.whole_log()]);
            } else {
                effects.persist(WriteId(number), record);
            }
            self.raft.advance_append_async(ready);
        }
        // The crate draws it from the operating system.
        let timeout = usize::try_from(self.rng.between(10, 19)).unwrap_or(10);
        self.raft.raft.set_randomized_election_timeout(timeout);
    }

    fn next_wake(&self) -> Option<Instant> {
        Some(self.tick_at)
    }
}
