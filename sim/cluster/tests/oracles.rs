//! The oracles with real nodes: silent when every guard is on, and firing when one is missing.
//!
//! A small message-level cluster, so that the oracles are tested without any engine: frames travel as values, with one
//! latency for all and manual faults.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on panics where it stands")]

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use firedrill_core::config::{ClusterConfig, Secret};
use firedrill_core::endpoint::LinkSizes;
use firedrill_core::facts::Facts;
use firedrill_core::id::{ClusterName, CounterName, NodeId};
use firedrill_core::io::{Command, Event, NodeInput, NodeOutput, Outbox, Outgoing, Reply};
use firedrill_core::node::{Node, Recovered};
use firedrill_core::rng::{Rng, Seed};
use firedrill_core::rules::Rules;
use firedrill_core::time::{Instant, Now, WallTime};
use firedrill_core::wire::Header;
use firedrill_core::wire::message::Payload;
use firedrill_drills::engine::{Cause, Counts, Fault, Step};
use firedrill_drills::oracles::bounds::liveness_bound;
use firedrill_drills::oracles::world::HostFacts;
use firedrill_drills::oracles::{Oracles, World};
use firedrill_drills::outcome::Violation;
use firedrill_drills::sabotage::SABOTAGE;
use firedrill_drills::scenario::model::{HostIx, LinkSpec};

const PUSH_MS: u64 = 100;
/// S, in milliseconds.
const S: u64 = 500;
const LATENCY_MS: (u64, u64) = (1, 20);
/// The wall clock at the start of a run.
const EPOCH_MS: i64 = 1_700_000_000_000;

struct Machine {
    config: ClusterConfig,
    node: Option<Node>,
    boot: u32,
    wall_offset_ms: i64,
    paused: bool,
    backlog: Vec<(Header, Payload)>,
}

struct Cluster {
    now_us: u64,
    machines: Vec<Machine>,
    /// By moment and order: to whom, what.
    frames: BTreeMap<(u64, u64), (usize, Header, Payload)>,
    order: u64,
    /// Every frame ever sent and its sender, to replay.
    captured: Vec<(usize, Header, Payload)>,
    blocked: BTreeSet<(usize, usize)>,
    rules: &'static Rules,
    seed: Seed,
    rng: Rng,
    world: World,
    oracles: Oracles,
    broken: Option<Violation>,
}

impl Cluster {
    /// Hosts with these ids, each with all others as seeds.
    fn new(ids: &[&str], off: &[&str], rules: &'static Rules, seed: u64) -> Self {
        let machines: Vec<Machine> = (0..ids.len()).map(|ix| machine(ix, ids.len(), ids[ix])).collect();
        let facts = machines.iter().enumerate().map(|(ix, machine)| HostFacts {
            issuance: Vec::new(),
            netting: None,
            name: Arc::from(format!("{}{ix}", ids[ix])),
            id: machine.config.node_id.clone().unwrap(),
            timing: machine.config.timing(),
            addr: machine.config.advertised(),
            seeds: machine.config.seed_peers.clone(),
        });
        let net = LinkSpec {
            latency_min: Duration::from_millis(LATENCY_MS.0),
            latency_max: Duration::from_millis(LATENCY_MS.1),
            loss_ppm: 0,
            duplicate_ppm: 0,
            reorder_ppm: 0,
            bandwidth: None,
        };
        let world = World::of(facts.collect(), net, 1, false);
        let off = off.iter().map(|name| ((*name).to_owned(), "the drill breaks it".to_owned())).collect();
        let oracles = Oracles::new(&world, &off).unwrap();
        let seed = Seed::from_u64(seed);
        let mut cluster = Self {
            now_us: 0,
            machines,
            frames: BTreeMap::new(),
            order: 0,
            captured: Vec::new(),
            blocked: BTreeSet::new(),
            rules,
            rng: seed.fork("net").rng(),
            seed,
            world,
            oracles,
            broken: None,
        };
        (0..ids.len()).for_each(|ix| cluster.boot(ix, 0));
        cluster
    }

    fn at(&self) -> Instant {
        Instant::from_micros(self.now_us)
    }

    fn clocks(&self, ix: usize) -> Now {
        let wall = WallTime::from_unix_ms(EPOCH_MS + self.machines[ix].wall_offset_ms);
        Now { instant: self.at(), wall: wall.offset_micros(i64::try_from(self.now_us).unwrap()) }
    }

    fn boot(&mut self, ix: usize, wall_step_ms: i64) {
        self.machines[ix].wall_offset_ms += wall_step_ms;
        let now = self.clocks(ix);
        let machine = &mut self.machines[ix];
        let seed = self.seed.fork_index("boot", u64::from(machine.boot) * 100 + ix as u64);
        let node =
            Node::with_rules(&machine.config.clone().into(), seed, Recovered::default(), now, self.rules);
        let (boot, incarnation) = (machine.boot, node.boot_incarnation());
        machine.node = Some(node);
        self.world.booted(self.at(), HostIx(ix), boot, incarnation);
        self.judge(ix, Cause::Boot, &[], (0, 0));
    }

    fn fault(&mut self, fault: &Fault) {
        self.world.fault_applied(self.at(), fault);
    }

    fn kill(&mut self, ix: usize) {
        self.fault(&Fault::Kill(HostIx(ix)));
        self.down(ix, false);
    }

    fn stop(&mut self, ix: usize) {
        self.fault(&Fault::Stop(HostIx(ix)));
        self.command(ix, Command::Leave);
        self.down(ix, true);
    }

    fn down(&mut self, ix: usize, graceful: bool) {
        let machine = &mut self.machines[ix];
        machine.node = None;
        machine.boot += 1;
        machine.paused = false;
        machine.backlog.clear();
        self.world.went_down(self.at(), HostIx(ix), graceful);
        self.oracles.down(&self.world, HostIx(ix));
    }

    fn restart(&mut self, ix: usize, wall_step_ms: i64) {
        self.fault(&Fault::Start {
            host: HostIx(ix),
            wall_step_us: Some(wall_step_ms * 1000),
            addr: None,
            lose_disk: false,
        });
        self.boot(ix, wall_step_ms);
    }

    fn pause(&mut self, ix: usize) {
        self.fault(&Fault::Pause(HostIx(ix)));
        self.machines[ix].paused = true;
    }

    fn resume(&mut self, ix: usize) {
        self.fault(&Fault::Resume(HostIx(ix)));
        self.machines[ix].paused = false;
        for (header, payload) in std::mem::take(&mut self.machines[ix].backlog) {
            self.input(ix, NodeInput::Frame { header, payload });
        }
    }

    fn cut(&mut self, pairs: &[(usize, usize)]) {
        self.fault(&Fault::Block(pairs.iter().map(|&(from, to)| (HostIx(from), HostIx(to))).collect()));
        self.blocked.extend(pairs);
    }

    fn heal(&mut self) {
        let pairs = self.blocked.iter().map(|&(from, to)| (HostIx(from), HostIx(to))).collect();
        self.fault(&Fault::Unblock(pairs));
        self.blocked.clear();
    }

    /// Sends a host's earliest captured frames to another once more.
    fn replay(&mut self, from: usize, to: usize, count: usize) {
        let captured = (Duration::ZERO, Duration::MAX);
        self.fault(&Fault::Replay { from: HostIx(from), to: HostIx(to), captured, only: Vec::new(), count });
        let again: Vec<_> =
            self.captured.iter().filter(|frame| frame.0 == from).take(count).cloned().collect();
        for (_, header, payload) in again {
            self.fly(to, header, payload);
        }
    }

    fn increment(&mut self, ix: usize, counter: &str, by: u64) {
        let counter = CounterName::new(counter).unwrap();
        self.command(ix, Command::Increment { counter, by });
    }

    fn command(&mut self, ix: usize, command: Command) {
        if !self.machines[ix].paused {
            self.input(ix, NodeInput::Command(command));
        }
    }

    fn run_for(&mut self, ms: u64) {
        let until = self.now_us + ms * 1000;
        while self.broken.is_none() {
            let frame = self.frames.first_key_value().map(|((at, _), _)| *at);
            let awake = self.machines.iter().enumerate().filter(|(_, machine)| !machine.paused);
            let wake =
                awake.filter_map(|(ix, m)| Some((m.node.as_ref()?.next_wake()?.0.as_micros(), ix))).min();
            let next = frame.into_iter().chain(wake.map(|(at, _)| at)).min().unwrap_or(u64::MAX);
            if next > until {
                break;
            }
            self.now_us = self.now_us.max(next);
            match wake.filter(|(at, _)| *at == next) {
                Some((_, ix)) => self.input(ix, NodeInput::Wake),
                None => self.deliver(),
            }
        }
        self.now_us = self.now_us.max(until);
    }

    fn deliver(&mut self) {
        let Some((_, (to, header, payload))) = self.frames.pop_first() else { return };
        let machine = &mut self.machines[to];
        if machine.paused {
            machine.backlog.push((header, payload));
        } else {
            self.input(to, NodeInput::Frame { header, payload });
        }
    }

    fn input(&mut self, ix: usize, input: NodeInput) {
        let now = self.clocks(ix);
        let Some(node) = &mut self.machines[ix].node else { return };
        let mut out = Outbox::new();
        node.handle(now, input.clone(), &mut out);
        let (mut events, mut sent, mut reply) = (Vec::new(), (0, 0), None);
        for output in out.drain() {
            match output {
                NodeOutput::Event(event) => events.push(event),
                NodeOutput::Send(outgoing) => {
                    sent.0 += outgoing.targets.len() as u64;
                    sent.1 += (outgoing.targets.len() * outgoing.body_bytes) as u64;
                    self.send(ix, &outgoing);
                }
                NodeOutput::Reply(told) => reply = Some(told),
                NodeOutput::Departed
                | NodeOutput::Persist { .. }
                | NodeOutput::Ask { .. }
                | NodeOutput::Called { .. } => {}
                NodeOutput::Alarm(alarm) => panic!("{alarm}"),
            }
        }
        let cause = match &input {
            NodeInput::Wake
            | NodeInput::Persisted { .. }
            | NodeInput::Call { .. }
            | NodeInput::Answered { .. } => Cause::Wake,
            NodeInput::Frame { header, .. } => Cause::Frame(header),
            NodeInput::Command(command) => Cause::Command(command),
        };
        self.judge(ix, cause, &events, sent);
        if let NodeInput::Command(Command::Increment { counter, by }) = &input
            && let Some(Ok(Reply::Incremented { .. })) = reply
            && let Some(node) = &self.machines[ix].node
        {
            self.world.incremented(HostIx(ix), counter, *by, node.cell_incarnation());
        }
    }

    fn send(&mut self, from: usize, outgoing: &Outgoing) {
        for target in outgoing.targets.iter() {
            let to = self.machines.iter().position(|machine| machine.config.advertised() == *target);
            let Some(to) = to else { continue };
            let payload = Payload::Value(outgoing.message.clone());
            if self.captured.len() < 4000 {
                self.captured.push((from, outgoing.header.clone(), payload.clone()));
            }
            if !self.blocked.contains(&(from, to)) {
                self.fly(to, outgoing.header.clone(), payload);
            }
        }
    }

    fn fly(&mut self, to: usize, header: Header, payload: Payload) {
        let due = self.now_us + self.rng.between(LATENCY_MS.0 * 1000, LATENCY_MS.1 * 1000);
        self.order += 1;
        self.frames.insert((due, self.order), (to, header, payload));
    }

    fn judge(&mut self, ix: usize, cause: Cause<'_>, events: &[Event], (frames, bytes): (u64, u64)) {
        let machine = &self.machines[ix];
        let Some(node) = &machine.node else { return };
        let step = Step {
            asks: &[],
            replies: &[],
            at: self.at(),
            now: self.clocks(ix),
            host: HostIx(ix),
            boot: machine.boot,
            cause,
            node,
            counts: Counts::Node,
            events,
            frames_sent: frames,
            bytes_sent: bytes,
            links: LinkSizes::default(),
            alarms: &[],
        };
        if let Err(violation) = self.oracles.after(&self.world, &step) {
            self.broken.get_or_insert(*violation);
        }
    }

    /// The liveness phase: the faults are over, and the bound decides.
    fn settle(&mut self) -> Option<Violation> {
        self.heal();
        for ix in 0..self.machines.len() {
            if self.machines[ix].paused {
                self.resume(ix);
            }
        }
        let bound = liveness_bound(&self.world.history(self.at()), false);
        self.run_for(u64::try_from(bound.within.as_millis()).unwrap() + 1);
        if self.broken.is_none() {
            let machines = &self.machines;
            let look = |host: HostIx, see: &mut dyn FnMut(&Node)| {
                if let Some(node) = &machines[host.0].node {
                    see(node);
                }
            };
            let at = Instant::from_micros(self.now_us);
            self.broken = self.oracles.at_end(&self.world, at, &look).err().map(|violation| *violation);
        }
        self.broken.take()
    }
}

fn machine(ix: usize, count: usize, id: &str) -> Machine {
    let addr = |ix: usize| SocketAddr::from(([10, 0, 0, u8::try_from(ix).unwrap() + 1], 7946));
    let config = ClusterConfig {
        enabled: true,
        secret: Secret::new("sixteen bytes or more"),
        accepted_secrets: Vec::new(),
        secrets_file: None,
        cluster_name: ClusterName::new("firedrill").unwrap(),
        node_id: Some(NodeId::new(id).unwrap()),
        bind_addr: addr(ix),
        advertise_addr: None,
        seed_peers: (0..count).filter(|other| *other != ix).map(addr).collect(),
        seed_names: Vec::new(),
        facts: Facts::default(),
        push_interval_ms: PUSH_MS,
        suspicion_timeout_ms: S,
    };
    let wall_offset_ms = i64::try_from(ix).unwrap() * 10;
    Machine { config, node: None, boot: 0, wall_offset_ms, paused: false, backlog: Vec::new() }
}

/// A story in which a guard matters, as short as it gets.
struct Drill {
    guard: &'static str,
    ids: &'static [&'static str],
    off: &'static [&'static str],
    story: fn(&mut Cluster),
}

const TRIO: &[&str] = &["a", "b", "c"];

const fn of(guard: &'static str, story: fn(&mut Cluster)) -> Drill {
    Drill { guard, ids: TRIO, off: &[], story }
}

/// Kills the second host and brings it back after `away` with a clock two hours back.
fn back_with_an_old_clock(c: &mut Cluster, away: u64) {
    c.kill(1);
    c.run_for(away);
    c.restart(1, -7_200_000);
}

const DRILLS: &[Drill] = &[
    of("refutation", |c| back_with_an_old_clock(c, 2 * S)),
    of("echo_exempt", |c| c.run_for(20 * S)),
    of("push_jitter", |c| c.run_for(20 * S)),
    of("left_beats_alive", |c| {
        for _ in 0..4 {
            c.stop(1);
            c.run_for(2 * S);
            c.restart(1, 0);
            c.run_for(2 * S);
        }
    }),
    of("reap_memory", |c| {
        c.kill(1);
        c.run_for(25 * S);
        c.replay(1, 0, 5);
        c.run_for(S);
    }),
    of("watermark_reaped", |c| back_with_an_old_clock(c, 25 * S)),
    of("refused_return_answered", |c| back_with_an_old_clock(c, 25 * S)),
    of("silent_converted", |c| {
        c.kill(1);
        c.run_for(15 * S);
    }),
    of("suspicion", |c| {
        c.kill(1);
        c.run_for(5 * S);
    }),
    of("replay_check", |c| {
        c.replay(1, 0, 20);
        c.run_for(S);
    }),
    of("cell_per_boot", |c| {
        c.increment(1, "x", 5);
        c.run_for(S);
        c.kill(1);
        c.run_for(2 * S);
        c.restart(1, 0);
        c.run_for(2 * S);
        c.increment(1, "x", 2);
    }),
    of("cells_merge_by_max", |c| {
        c.increment(0, "x", 1);
        c.increment(1, "x", 5);
        c.run_for(4 * S);
    }),
    of("heard_outranks_hearsay", |c| {
        // The third is heard but deaf.
        c.cut(&[(0, 2), (1, 2)]);
        c.run_for(15 * S);
    }),
    of("late_round_restarts", |c| {
        c.pause(1);
        c.run_for(12 * S);
        c.resume(1);
    }),
    Drill {
        guard: "refutation_limited",
        ids: &["a", "b", "b"],
        off: &["views_agree", "documents_agree", "counters_exact"],
        story: |c| c.run_for(20 * S),
    },
    of("bounds", |c| {
        (0..80).for_each(|n| c.increment(n / 40, &format!("counter {n}"), 1));
        c.run_for(S);
    }),
];

fn play(drill: &Drill, rules: &'static Rules, seed: u64) -> Option<Violation> {
    let mut cluster = Cluster::new(drill.ids, drill.off, rules, seed);
    cluster.run_for(4 * S);
    (drill.story)(&mut cluster);
    cluster.settle()
}

#[test]
fn with_every_guard_standing_no_drill_breaks_anything() {
    for drill in DRILLS {
        for seed in 1..=3 {
            assert_eq!(play(drill, &Rules::PROTOCOL, seed), None, "{}, seed {seed}", drill.guard);
        }
    }
}

#[test]
fn a_missing_guard_is_noticed_by_an_oracle_that_the_table_names() {
    let mut missed = Vec::new();
    for drill in DRILLS {
        let row = SABOTAGE.iter().find(|row| row.guard == drill.guard).unwrap();
        let found = (1..=5).find_map(|seed| play(drill, &row.rules, seed)).map(|violation| violation.oracle);
        if !found.is_some_and(|oracle| row.caught_by.contains(&oracle)) {
            missed.push((row.guard, found));
        }
    }
    assert!(missed.is_empty(), "guards off and not noticed as expected: {missed:?}");
}

/// Faults drawn at random: kills, departures, restarts with any clock, pauses, cuts, replays, increments.
fn storm(seed: u64) -> Option<Violation> {
    let mut c = Cluster::new(&["a", "b", "c", "d"], &[], &Rules::PROTOCOL, seed);
    let mut rng = Seed::from_u64(seed).fork("storm").rng();
    let mut host = move || usize::try_from(rng.between(0, 3)).unwrap();
    let mut rng = Seed::from_u64(seed).fork("kinds").rng();
    c.run_for(2 * S);
    for _ in 0..12 {
        let (ix, other) = (host(), host());
        let (runs, paused) = (c.machines[ix].node.is_some(), c.machines[ix].paused);
        match rng.between(0, 7) {
            0 if runs => c.kill(ix),
            1 if runs && !paused => c.stop(ix),
            2 if runs && !paused => c.pause(ix),
            0..=2 if runs => c.resume(ix),
            0..=2 => c.restart(ix, i64::try_from(rng.between(0, 20_000)).unwrap() - 10_000),
            3 => c.heal(),
            4 => c.cut(&[(ix, other)]),
            5 => c.cut(&[(ix, other), (other, ix)]),
            6 => c.replay(ix, other, 5),
            _ => c.increment(ix, "x", 1),
        }
        c.run_for(rng.between(1, 8 * S));
    }
    c.settle()
}

#[tier::ci]
#[test]
fn random_storms_over_a_sound_core_break_nothing() {
    let seeds: u64 = std::env::var("STORMS").ok().and_then(|n| n.parse().ok()).unwrap_or(40);
    let broken: Vec<_> = (0..seeds).filter_map(|seed| Some((seed, storm(seed)?))).collect();
    let names: Vec<_> = broken.iter().map(|(seed, violation)| (seed, violation.oracle)).collect();
    assert!(broken.is_empty(), "{names:?} of {seeds}; the first: {:#?}", broken[0]);
}
