//! A state machine to start from. It keeps registers on the first node, and the others forward what clients ask.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use firedrill_machine::{
    Effects, Input, Instant, Machine, Now, RequestId, Source, Startup, WriteId, Written,
};
use serde::{Deserialize, Serialize};

/// What a client asks.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub enum Ask {
    /// Sets a key to a value.
    Write(u64, u64),
    /// Reads a key.
    Read(u64),
}

/// What a client is told.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub enum Told {
    /// The write is durable.
    Written,
    /// The value of the key, if it has one.
    Value(Option<u64>),
}

/// What nodes send each other.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub enum Message {
    /// A request, forwarded to the first node.
    Ask(RequestId, Ask),
    /// The answer to it.
    Told(RequestId, Told),
}

/// What is written to disk.
#[derive(Debug, Serialize, Deserialize)]
pub struct Record {
    request: RequestId,
    key: u64,
    value: u64,
}

/// Who waits for an answer: a client of this node, or another node.
#[derive(Clone, Copy)]
enum Asker {
    Client(RequestId),
    Node(Source, RequestId),
}

/// One process: it takes an input at a time, and leaves in `effects` what it wants done. It reads no clock and opens no socket.
pub struct Node {
    /// Where the first node listens; none on the first node itself.
    first: Option<SocketAddr>,
    registers: BTreeMap<u64, u64>,
    /// Requests that have written: the network may deliver one twice.
    done: BTreeSet<RequestId>,
    /// Writes that are not on disk yet.
    writing: BTreeMap<u64, (Asker, u64, u64)>,
    writes: u64,
}

impl Node {
    /// Starts a node, in a drill or in production.
    pub fn new(startup: &Startup<'_, Record>) -> Self {
        Self {
            first: (startup.host.0 > 0).then(|| startup.hosts[0]),
            registers: startup.recovered.iter().map(|record| (record.key, record.value)).collect(),
            done: startup.recovered.iter().map(|record| record.request).collect(),
            writing: BTreeMap::new(),
            writes: 0,
        }
    }

    /// How many registers it has.
    pub fn keys(&self) -> usize {
        self.registers.len()
    }

    fn ask(&mut self, asker: Asker, ask: Ask, effects: &mut Effects<Self>) {
        let (Asker::Client(id) | Asker::Node(_, id)) = asker;
        match ask {
            Ask::Read(key) => tell(asker, Told::Value(self.registers.get(&key).copied()), effects),
            Ask::Write(key, value) if self.done.insert(id) => {
                self.writes += 1;
                self.writing.insert(self.writes, (asker, key, value));
                effects.persist(WriteId(self.writes), Record { request: id, key, value });
            }
            Ask::Write(..) => {}
        }
    }
}

fn tell(asker: Asker, told: Told, effects: &mut Effects<Node>) {
    match asker {
        Asker::Client(id) => effects.respond(id, told),
        Asker::Node(node, id) => effects.reply(node, Message::Told(id, told)),
    }
}

impl Machine for Node {
    type Message = Message;
    type Request = Ask;
    type Response = Told;
    type Record = Record;
    type Event = ();

    fn handle(&mut self, _now: Now, input: Input<Self>, effects: &mut Effects<Self>) {
        match input {
            Input::Request { id, request } => match self.first {
                Some(first) => effects.send(first, Message::Ask(id, request)),
                None => self.ask(Asker::Client(id), request, effects),
            },
            Input::Deliver { from, message: Message::Ask(id, ask) } => {
                self.ask(Asker::Node(from, id), ask, effects)
            }
            Input::Deliver { message: Message::Told(id, told), .. } => effects.respond(id, told),
            Input::Persisted(WriteId(write), Written::Durable) => {
                if let Some((asker, key, value)) = self.writing.remove(&write) {
                    self.registers.insert(key, value);
                    tell(asker, Told::Written, effects);
                }
            }
            Input::Persisted(_, Written::Refused) | Input::Boot | Input::Wake => {}
        }
    }

    /// When `handle` has to be called at the latest.
    fn next_wake(&self) -> Option<Instant> {
        None
    }

    /// Random drills aim their faults at each kind of message.
    fn frame_kind(message: &Message) -> &'static str {
        match message {
            Message::Ask(..) => "ask",
            Message::Told(..) => "told",
        }
    }
}
