//! A campaign strikes at the messages, writes and timers of a state machine, and tries pairs of faults: an election with three ordinary bugs.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use firedrill::drill::{Options, run_drill};
use firedrill::fuzz::aimed_campaign;
use firedrill::outcome::Failure;
use firedrill::scenario::DrillSpec;
use firedrill::seeds::Seeds;
use firedrill::{
    Boot, Cluster, Effects, Input, Instant, Invariants, Machine, Now, Rng, System, Words, WriteId, Written,
};

const BEAT: Duration = Duration::from_millis(100);
/// A node that has answered a beat votes for nobody during this time.
const PROMISE: Duration = Duration::from_millis(600);
/// Shorter than the promise, since clocks may run at different rates.
const LEASE: Duration = Duration::from_millis(450);

#[derive(Clone, Copy, PartialEq)]
enum Election {
    Correct,
    VotesBeforeWriting,
    ForgetsItsPromise,
    CountsLeaseFromAnswers,
}

#[derive(Clone, Copy)]
enum Message {
    Ask,
    Vote,
    Beat(Instant),
    Ack(Instant),
}

struct Node {
    variant: Election,
    me: usize,
    hosts: Vec<SocketAddr>,
    rng: Rng,
    term: u64,
    /// Who gets the vote once the term is durable.
    choice: Option<usize>,
    votes: Vec<usize>,
    /// While it leads, the last beat that each node has answered.
    acks: Option<BTreeMap<usize, Instant>>,
    promised_until: Instant,
    wake: Instant,
}

impl Node {
    fn has_lease(&self, now: Instant) -> bool {
        let recent = self.acks.iter().flatten().filter(|(_, sent)| now < sent.after(LEASE));
        recent.count() > self.hosts.len() / 2
    }

    fn follow(&mut self, term: u64, now: Instant) {
        self.term = term;
        self.choice = None;
        self.acks = None;
        self.votes.clear();
        self.wake = now.after(PROMISE + Duration::from_millis(self.rng.between(1, 600)));
    }

    fn choose(&mut self, term: u64, choice: usize, now: Instant, effects: &mut Effects<Self>) {
        self.follow(term, now);
        self.choice = Some(choice);
        effects.persist(WriteId(term), term);

        if self.variant == Election::VotesBeforeWriting {
            self.vote(effects);
        }
    }

    fn vote(&mut self, effects: &mut Effects<Self>) {
        match self.choice.take() {
            Some(choice) if choice == self.me => {
                self.votes.push(self.me);
                self.broadcast(Message::Ask, effects);
            }
            Some(choice) => self.send(choice, Message::Vote, effects),
            None => {}
        }
    }

    fn send(&self, to: usize, message: Message, effects: &mut Effects<Self>) {
        effects.send(self.hosts[to], (self.me, self.term, message));
    }

    fn broadcast(&self, message: Message, effects: &mut Effects<Self>) {
        (0..self.hosts.len()).filter(|to| *to != self.me).for_each(|to| self.send(to, message, effects));
    }

    fn receive(
        &mut self,
        now: Instant,
        (from, term, message): (usize, u64, Message),
        effects: &mut Effects<Self>,
    ) {
        let is_candidate = self.votes.contains(&self.me) && self.acks.is_none();

        match message {
            Message::Ask if term > self.term && now >= self.promised_until => {
                self.choose(term, from, now, effects)
            }
            Message::Vote if term == self.term && is_candidate && !self.votes.contains(&from) => {
                self.votes.push(from);
                if self.votes.len() > self.hosts.len() / 2 {
                    self.acks = Some(BTreeMap::new());
                    self.wake = now;
                    effects.event(term);
                }
            }
            Message::Beat(sent) => {
                if term >= self.term {
                    self.follow(term, now);
                    self.promised_until = now.after(PROMISE);
                }
                self.send(from, Message::Ack(sent), effects);
            }
            Message::Ack(_) if term > self.term => self.follow(term, now),
            Message::Ack(sent) if term == self.term => {
                let since = if self.variant == Election::CountsLeaseFromAnswers { now } else { sent };
                if let Some(acks) = &mut self.acks {
                    acks.insert(from, since);
                }
            }
            Message::Ask | Message::Vote | Message::Ack(_) => {}
        }
    }
}

impl Machine for Node {
    /// With its sender and the sender's term.
    type Message = (usize, u64, Message);
    type Request = ();
    type Response = ();
    type Record = u64;
    /// It has won this term.
    type Event = u64;

    fn handle(&mut self, now: Now, input: Input<Self>, effects: &mut Effects<Self>) {
        let now = now.instant;

        if let Input::Deliver { message, .. } = input {
            self.receive(now, message, effects);
        } else if matches!(input, Input::Persisted(WriteId(term), Written::Durable) if term == self.term) {
            self.vote(effects);
        } else if now >= self.wake {
            let Some(acks) = &mut self.acks else { return self.choose(self.term + 1, self.me, now, effects) };
            acks.insert(self.me, now);
            self.wake = now.after(BEAT);
            self.promised_until = now.after(PROMISE);
            self.broadcast(Message::Beat(now), effects);
        }
    }

    fn next_wake(&self) -> Option<Instant> {
        Some(self.wake)
    }

    fn frame_kind((_, _, message): &Self::Message) -> &'static str {
        match message {
            Message::Ask => "ask",
            Message::Vote => "vote",
            Message::Beat(_) => "beat",
            Message::Ack(_) => "ack",
        }
    }
}

impl System for Election {
    type Node = Node;
    type Config = ();

    fn boot(&self, boot: Boot<'_, Self>) -> Node {
        let now = boot.now.instant;
        let mut node = Node {
            variant: *self,
            me: boot.host.0,
            hosts: boot.hosts.to_vec(),
            rng: boot.seed.rng(),
            term: 0,
            choice: None,
            votes: Vec::new(),
            acks: None,
            promised_until: if *self == Self::ForgetsItsPromise { now } else { now.after(PROMISE) },
            wake: now,
        };
        node.follow(boot.recovered.last().copied().unwrap_or(0), now);
        node
    }

    fn words(words: &mut Words<Self>) {
        words.target("leader", "A node that leads.", |node| node.acks.is_some());
    }

    fn invariants(invariants: &mut Invariants<Self>) {
        let mut winners = BTreeMap::new();
        invariants.always("one_winner", "a term has one winner", move |cluster| {
            let has_second =
                cluster.events().iter().any(|(host, term)| winners.entry(*term).or_insert(*host) != host);
            if has_second { Err("a term has two winners".to_owned()) } else { Ok(()) }
        });

        invariants.always("one_lease", "one node holds the lease", |cluster: &Cluster<'_, Self>| {
            let holders =
                cluster.running().filter(|(host, node)| node.has_lease(cluster.clock(*host).instant));
            if holders.count() > 1 { Err("two nodes hold the lease".to_owned()) } else { Ok(()) }
        });
    }
}

fn read(steps: &str) -> DrillSpec {
    let none = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
    let text = format!("time_limit = '30s'\nnodes.count = 3\n{steps}");
    let words = Words::<Election>::of_system();
    DrillSpec::parse(&text, Path::new("election.toml"), &none, words.dialect())
        .unwrap_or_else(|report| panic!("{report}"))
}

fn broken(invariant: &str) -> Failure {
    Failure::Invariant(invariant.to_owned())
}

#[test]
fn a_step_fires_between_a_message_and_its_answers() {
    let failure = |when: &str| {
        let drill =
            read(&format!("step = [{{ when = {{ {when}, from = '5s' }}, pause = 'there', for = '3s' }}]"));
        run_drill(&Election::CountsLeaseFromAnswers, &drill, Options::default()).unwrap().failure()
    };

    assert_eq!(failure("call = 'message', kind = 'beat'"), Some(broken("one_lease")));
    assert_eq!(failure("call = 'timer'"), Some(broken("one_lease")));
    assert_eq!(failure("call = 'message', follows = 'message'"), None, "that pauses a follower");
    assert_eq!(failure("call = 'message', kind = 'beat', follows = 'write'"), Some(Failure::StepNeverFired));
    assert_eq!(failure("call = 'write'"), Some(Failure::StepNeverFired), "only an election writes");
}

#[test]
fn the_links_from_all_hosts_to_a_role_can_be_cut() {
    let drill = read("step = [{ at = '5s', cut = { from = 'all', to = 'leader' }, for = '2s' }]");
    let outcome =
        run_drill(&Election::Correct, &drill, Options { story: true, ..Options::default() }).unwrap();

    let cut = outcome.story.iter().find(|entry| entry.text.starts_with("cut a, b, c -> ")).unwrap();
    assert!(!cut.text.contains("nobody"), "{}", cut.text);
}

#[tier::ci]
#[test]
fn a_default_campaign_finds_each_bug_and_passes_the_correct_election() {
    let failures = |variant| {
        let played = aimed_campaign(&variant, Seeds { from: 0, to: 600 }, &read(""));
        assert_eq!(played.seeds, 600);
        played.found.into_iter().map(|found| found.failure).collect::<Vec<_>>()
    };

    assert_eq!(failures(Election::Correct), []);
    assert!(failures(Election::VotesBeforeWriting).contains(&broken("one_winner")));
    assert!(failures(Election::ForgetsItsPromise).contains(&broken("one_lease")));
    assert!(failures(Election::CountsLeaseFromAnswers).contains(&broken("one_lease")));
}
