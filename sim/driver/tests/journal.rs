//! A system that relies on every promise of the driver: each node keeps a journal, and sends its peers messages that can be verified.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use firedrill::prelude::*;
use firedrill::{Rng, Severe};
use firedrill_sim_driver::Postcard;
use serde::{Deserialize, Serialize};

const TICK: Duration = Duration::from_millis(100);
/// A peer counts as heard for this long.
const SILENCE_MAX: Duration = Duration::from_secs(1);
/// Once faults are over, no beat may have been lost for this long.
const UNBROKEN_FOR: Duration = Duration::from_secs(2);
pub(crate) const FRAME_BYTES_MAX: usize = 50_000;

#[derive(Clone, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Config {
    /// Reports a record as durable when it hands it to the disk.
    reports_early: bool,
    /// Sends one message of this size.
    greeting_bytes: usize,
    /// Sends a message that postcard cannot decode.
    sends_untagged: bool,
    panics: bool,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Message {
    /// The text is the letter, repeated. The beats of a process are numbered.
    Beat {
        number: u64,
        letter: char,
        text: String,
    },
    Greeting(String),
    Untagged(Untagged),
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum Untagged {
    Number(u8),
}

/// The boot of a node, and a number within it.
type Entry = (u32, u64);

#[derive(Serialize, Deserialize)]
pub(crate) struct Record {
    entries: Vec<Entry>,
    /// Spreads the record over sectors.
    padding: String,
}

#[derive(Debug, Clone)]
pub(crate) enum Event {
    Recovered(u32, BTreeSet<Entry>),
    Durable(Entry),
    Heard(HostIx),
    Left(HostIx),
}

pub(crate) struct Node {
    config: Config,
    boot: u32,
    peers: Vec<SocketAddr>,
    rng: Rng,
    tick_at: Instant,
    /// Recovered, or handed to the disk.
    entries: BTreeSet<Entry>,
    writes: u64,
    beats: u64,
    heard: BTreeMap<HostIx, Heard>,
}

/// The beats of one peer.
#[derive(Clone, Copy)]
struct Heard {
    last_number: u64,
    last_at: Instant,
    unbroken_since: Instant,
}

impl Node {
    fn text(&mut self, letter: char, bytes_max: u64) -> String {
        letter.to_string().repeat(usize::try_from(self.rng.between(0, bytes_max)).expect("it is small"))
    }

    fn write(&mut self, effects: &mut Effects<Self>) {
        self.writes += 1;
        let entry = (self.boot, self.writes);
        self.entries.insert(entry);

        let padding = self.text('p', 1_200);
        if self.rng.chance_ppm(150_000) {
            effects.checkpoint(
                WriteId(self.writes),
                vec![Record { entries: self.entries.iter().copied().collect(), padding }],
            );
        } else {
            effects.persist(WriteId(self.writes), Record { entries: vec![entry], padding });
        }

        if self.config.reports_early {
            effects.event(Event::Durable(entry));
        }
    }

    fn tick(&mut self, effects: &mut Effects<Self>) {
        assert!(!self.config.panics, "the tick is broken");

        for _ in 0..self.rng.between(1, 2) {
            let bytes_max = if self.rng.chance_ppm(50_000) { 40_000 } else { 100 };
            let letter = if self.rng.chance_ppm(500_000) { 'a' } else { 'b' };
            let text = self.text(letter, bytes_max);

            self.beats += 1;
            effects.send_all(self.peers.clone().into(), Message::Beat { number: self.beats, letter, text });
        }
        for _ in 0..self.rng.between(0, 2) {
            self.write(effects);
        }
    }
}

impl Machine for Node {
    type Message = Message;
    type Request = ();
    type Response = ();
    type Record = Record;
    type Event = Event;

    fn handle(&mut self, now: Now, input: Input<Self>, effects: &mut Effects<Self>) {
        match input {
            Input::Boot => {
                effects.event(Event::Recovered(self.boot, self.entries.clone()));
                if self.config.greeting_bytes > 0 {
                    effects.send(self.peers[0], Message::Greeting("g".repeat(self.config.greeting_bytes)));
                }
                if self.config.sends_untagged {
                    effects.send(self.peers[0], Message::Untagged(Untagged::Number(1)));
                }
            }
            Input::Wake => {
                self.tick_at = now.instant.after(TICK);
                self.tick(effects);
            }
            Input::Deliver { from, message: Message::Beat { number, letter, text } } => {
                assert!(text == letter.to_string().repeat(text.len()), "a message was altered");

                let previous = self.heard.get(&from.host()).filter(|heard| heard.last_number + 1 == number);
                let unbroken_since = previous.map_or(now.instant, |heard| heard.unbroken_since);
                self.heard
                    .insert(from.host(), Heard { last_number: number, last_at: now.instant, unbroken_since });
                effects.event(Event::Heard(from.host()));
            }
            Input::Deliver { from, message: Message::Greeting(_) } => effects.event(Event::Left(from.host())),
            Input::Persisted(WriteId(write), Written::Durable) => {
                effects.event(Event::Durable((self.boot, write)))
            }
            Input::Deliver { .. } | Input::Persisted(_, Written::Refused) | Input::Request { .. } => {}
        }
    }

    fn next_wake(&self) -> Option<Instant> {
        Some(self.tick_at)
    }

    fn stop(&mut self, _: Now, effects: &mut Effects<Self>) {
        self.write(effects);
        effects.send_all(self.peers.clone().into(), Message::Greeting(String::new()));
        effects.depart();
    }

    fn frame_kind(message: &Message) -> &'static str {
        if matches!(message, Message::Beat { .. }) { "beat" } else { "greeting" }
    }
}

#[derive(Clone)]
pub(crate) struct Journal;

impl System for Journal {
    type Node = Node;
    type Config = Config;

    fn boot(&self, boot: Boot<'_, Self>) -> Node {
        let mut peers = boot.hosts.to_vec();
        peers.remove(boot.host.0);

        Node {
            config: boot.config.clone(),
            boot: boot.boot,
            peers,
            rng: boot.seed.rng(),
            tick_at: boot.now.instant,
            entries: boot.recovered.iter().flat_map(|record| record.entries.iter().copied()).collect(),
            writes: 0,
            beats: 0,
            heard: BTreeMap::new(),
        }
    }

    fn turmoil() -> Option<Engine<Node>> {
        Some(firedrill_sim_driver::engine_with(Postcard, |config| {
            config.secret("0123456789abcdef").frame_bytes_max(FRAME_BYTES_MAX)
        }))
    }

    fn survives() -> &'static [Severe] {
        &[Severe::CorruptMessages]
    }

    fn quorum(_: usize) -> usize {
        1
    }

    fn words(words: &mut Words<Self>) {
        words
            .message("beat", "Sent at each tick.")
            .message("greeting", "Sent at a stop.")
            .event("hears", "A beat has arrived.", |event| {
                if let Event::Heard(from) = event { Some(About::Host(*from)) } else { None }
            })
            .event("misses", "A peer has said goodbye.", |event| {
                if let Event::Left(from) = event { Some(About::Host(*from)) } else { None }
            })
            .event("saves", "A record is durable.", |event| {
                matches!(event, Event::Durable(_)).then_some(About::Itself)
            });
    }

    fn invariants(invariants: &mut Invariants<Self>) {
        let mut durable: BTreeMap<HostIx, BTreeSet<Entry>> = BTreeMap::new();
        let mut boots = BTreeMap::new();

        invariants.always(
            "recovers",
            "a node recovers its durable entries, under a new number",
            move |cluster| {
                for (host, event) in cluster.events() {
                    let durable = durable.entry(*host).or_default();
                    if let Event::Durable(entry) = event {
                        durable.insert(*entry);
                    } else if let Event::Recovered(boot, entries) = event {
                        if let Some(lost) = durable.difference(entries).next() {
                            return Err(format!("{} has lost {lost:?}", cluster.name(*host)));
                        }
                        if boots.insert(*host, *boot) >= Some(*boot) {
                            return Err(format!("{} repeats boot {boot}", cluster.name(*host)));
                        }
                        durable.extend(entries);
                    }
                }
                Ok(())
            },
        );

        invariants.settled("connected", "all nodes that run hear every beat of each other", |cluster| {
            for (host, node) in cluster.running() {
                let now = cluster.clock(host).instant;
                let is_steady = |heard: &Heard| {
                    now.since(heard.last_at) < SILENCE_MAX && now.since(heard.unbroken_since) >= UNBROKEN_FOR
                };
                let is_heard = |peer| node.heard.get(&peer).is_some_and(is_steady);

                if let Some((peer, _)) = cluster.running().find(|(peer, _)| *peer != host && !is_heard(*peer))
                {
                    return Err(format!("{} misses beats of {}", cluster.name(host), cluster.name(peer)));
                }
            }
            Ok(())
        });
    }
}
