//! The claim, tried on random clusters: electors and claimants whose clocks run up to 1 % fast or slow, over links
//! that lose, delay and overtake, with cuts one way, restarts that forget promises, last words that release them, waivers, and slow disks.
//! Nodes may promise for different times, and change that as they restart.
//!
//! Checked at every event: no two nodes hold at that instant, and a new holder's epoch is above the last one's.
//! A hold only ever begins at an event, so no instant is missed. After the faults: somebody holds, and keeps it.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;

use super::*;

/// The shortest fence, in microseconds of an exact clock.
const FENCE_US: u64 = 1_000_000;
/// The fences that a boot draws its own from, in percent of the shortest.
type Fences = &'static [u64];
const EQUAL: Fences = &[100];
const DIFFERENT: Fences = &[100, 150, 250];
const FAR_APART: Fences = &[100, 400];
const NAMES: [&str; 5] = ["a", "b", "c", "d", "e"];

#[derive(Clone)]
enum Event {
    Tick { node: usize, boot: u64 },
    Ask { from: usize, to: usize, request: Request },
    Tell { from: usize, to: usize, reply: Reply },
    Stored { node: usize, boot: u64, record: PromiseRecord },
    Start { node: usize },
}

struct Node {
    elector: Elector,
    claimant: Claimant,
    up: bool,
    boot: u64,
    /// What is on its disk.
    stored: Option<PromiseRecord>,
    /// Its clock's rate in millionths, and what it showed at the beginning.
    rate: u64,
    offset: u64,
    /// Whether it wants to issue at all.
    wants: bool,
    /// The epoch that it last held.
    mine: Option<Epoch>,
}

/// A rule that is replaced by another, or what restarts find on disk.
#[derive(Clone, Copy)]
struct Lack {
    rules: &'static Rules,
    found: fn(PromiseRecord) -> PromiseRecord,
    /// Whether nodes are of a version that has waivers.
    waivers: bool,
}

const NOTHING: Lack = Lack { rules: &Rules::PROTOCOL, found: |record| record, waivers: false };

struct Cluster {
    now: u64,
    order: u64,
    queue: BTreeMap<(u64, u64), Event>,
    nodes: Vec<Node>,
    cut: Vec<Vec<bool>>,
    calm: bool,
    rng: Rng,
    seed: Seed,
    fences: Fences,
    lack: Lack,
    last: Option<(usize, Epoch)>,
}

impl Cluster {
    fn new(seed: u64, spread_ppm: u64, fences: Fences, lack: Lack) -> Self {
        let seed = Seed::from_u64(seed);
        let mut rng = seed.fork("model").rng();
        let n = if rng.chance_ppm(500_000) { 3 } else { 5 };
        let mut cluster = Self {
            now: 0,
            order: 0,
            queue: BTreeMap::new(),
            nodes: Vec::new(),
            cut: (0..n).map(|_| (0..n).map(|_| false).collect()).collect(),
            calm: false,
            rng,
            seed,
            fences,
            lack,
            last: None,
        };
        for node in 0..n {
            // The extremes are where the margin is thin.
            let rate = match cluster.rng.between(0, 2) {
                0 => 1_000_000 - spread_ppm,
                1 => 1_000_000 + spread_ppm,
                _ => cluster.rng.between(1_000_000 - spread_ppm, 1_000_000 + spread_ppm),
            };
            let offset = cluster.rng.between(0, 1 << 40);
            let made = cluster.make(node, n, 0, None, Instant::from_micros(offset));
            let (elector, claimant) = made;
            let wants = node == 0;
            cluster.nodes.push(Node {
                elector,
                claimant,
                up: true,
                boot: 0,
                stored: None,
                rate,
                offset,
                wants,
                mine: None,
            });
            cluster.after(0, Event::Tick { node, boot: 0 });
        }
        cluster
    }

    fn make(
        &self,
        node: usize,
        n: usize,
        boot: u64,
        stored: Option<PromiseRecord>,
        now: Instant,
    ) -> (Elector, Claimant) {
        let electorate = electorate(&NAMES[..n]);
        let seed = self.seed.fork_index(NAMES[node], boot);
        let last = self.fences.len() as u64 - 1;
        let percent = self.fences[usize::try_from(seed.fork("length").rng().between(0, last)).unwrap()];
        let fence = Duration::from_micros(FENCE_US * percent / 100);
        let elector =
            Elector::new(id(NAMES[node]), electorate.clone(), fence, stored.map(self.lack.found), now);
        let elector = elector.with_waivers(seed.fork("waivers").rng().u64() >> 1);
        (elector, Claimant::new(electorate, fence, &seed, now, self.lack.rules))
    }

    fn local(&self, node: usize) -> Instant {
        let node = &self.nodes[node];
        Instant::from_micros(node.offset + self.now * node.rate / 1_000_000)
    }

    fn after(&mut self, wait: u64, event: Event) {
        self.order += 1;
        self.queue.insert((self.now + wait, self.order), event);
    }

    /// Sends over a link: lost, quick, or as late as three fences.
    fn send(&mut self, from: usize, to: usize, event: Event) {
        let quick = self.rng.between(1, FENCE_US / 100);
        let wait = match self.rng.between(0, 19) {
            _ if from == to => 0,
            _ if self.calm => quick,
            _ if self.cut[from][to] => return,
            0 => return,
            1 => self.rng.between(0, 3 * FENCE_US),
            2..=5 => self.rng.between(0, FENCE_US),
            _ => quick,
        };
        self.after(wait, event);
    }

    fn step(&mut self) {
        let Some(((at, _), event)) = self.queue.pop_first() else { return };
        self.now = at;
        match event {
            Event::Tick { node, boot } if self.nodes[node].up && self.nodes[node].boot == boot => {
                self.tick(node);
            }
            Event::Ask { from, to, request } if self.nodes[to].up => {
                let now = self.local(to);
                match (self.lack.rules.vote)(&mut self.nodes[to].elector, now, &id(NAMES[from]), &request) {
                    Handled::Answer(reply) => self.send(to, from, Event::Tell { from: to, to: from, reply }),
                    Handled::Store(record) => {
                        let late = if self.rng.chance_ppm(100_000) { FENCE_US } else { FENCE_US / 100 };
                        let wait = if self.calm { 0 } else { self.rng.between(0, late) };
                        let boot = self.nodes[to].boot;
                        self.after(wait, Event::Stored { node: to, boot, record });
                    }
                    Handled::Ignored | Handled::Waiting => {}
                }
            }
            Event::Tell { from, to, reply } if self.nodes[to].up => {
                self.nodes[to].claimant.answered(&id(NAMES[from]), &reply);
            }
            Event::Stored { node, boot, record } if self.nodes[node].up && self.nodes[node].boot == boot => {
                // Two writes may cross here, as they never do on a disk.
                if self.nodes[node].stored.is_none_or(|had| had.epoch <= record.epoch) {
                    self.nodes[node].stored = Some(record);
                }
                for (to, reply) in self.nodes[node].elector.stored(record) {
                    let to = NAMES.iter().position(|name| *name == to.as_str()).unwrap();
                    self.send(node, to, Event::Tell { from: node, to, reply });
                }
            }
            Event::Start { node } => self.start(node),
            Event::Tick { .. } | Event::Ask { .. } | Event::Tell { .. } | Event::Stored { .. } => {}
        }
    }

    fn tick(&mut self, node: usize) {
        if !self.calm {
            self.faults(node);
        }
        let now = self.local(node);
        let held = self.nodes[node].claimant.held(now);
        let intent = match (held, self.nodes[node].wants, self.nodes[node].mine) {
            (_, false, _) => Intent::Nothing,
            (Some(held), true, _) => {
                self.nodes[node].mine = Some(held.epoch);
                Intent::Hold(held.epoch)
            }
            (None, true, Some(mine)) => Intent::Hold(mine),
            // The configured issuer of an empty spine asks nobody's leave to begin.
            (None, true, None) if node == 0 => Intent::Hold(Epoch(0)),
            (None, true, None) => Intent::Claim(Epoch(1)),
        };
        if let Some(request) = self.nodes[node].claimant.tick(now, intent) {
            for to in 0..self.nodes.len() {
                self.send(node, to, Event::Ask { from: node, to, request });
            }
        }
        self.waive(node, now);
        if self.nodes[node].up {
            let boot = self.nodes[node].boot;
            let wait = self.rng.between(FENCE_US / 40, FENCE_US / 20);
            self.after(wait, Event::Tick { node, boot });
        }
    }

    /// Asks for waivers now and then, and gives those that are due.
    fn waive(&mut self, node: usize, now: Instant) {
        if !self.nodes[node].up || !self.lack.waivers {
            return;
        }
        for (to, name) in NAMES.iter().enumerate().take(self.nodes.len()) {
            let notice = self.nodes[node].elector.notice(now, &id(name));
            if let Some(reply) = notice.filter(|_| self.rng.chance_ppm(300_000)) {
                self.send(node, to, Event::Tell { from: node, to, reply });
            }
        }
        for (to, request) in self.nodes[node].claimant.waivers(now) {
            let to = NAMES.iter().position(|name| *name == to.as_str()).unwrap();
            self.send(node, to, Event::Ask { from: node, to, request });
        }
    }

    fn faults(&mut self, node: usize) {
        let wants = self.nodes[node].wants;
        if self.rng.chance_ppm(if wants { 20_000 } else { 60_000 }) {
            self.nodes[node].wants = !wants;
        }
        for to in 0..self.nodes.len() {
            let cut = self.cut[node][to];
            if self.rng.chance_ppm(if cut { 40_000 } else { 5_000 }) {
                self.cut[node][to] = !cut;
            }
        }
        if self.rng.chance_ppm(5_000) {
            self.nodes[node].up = false;
            // Last words may reach the others after the next boot has asked.
            let last = self.nodes[node].claimant.last_request();
            for request in last.into_iter().filter(|_| self.rng.chance_ppm(500_000)).collect::<Vec<_>>() {
                for to in (0..self.nodes.len()).filter(|to| *to != node) {
                    self.send(node, to, Event::Ask { from: node, to, request });
                }
            }
            let wait = self.rng.between(0, FENCE_US / 2);
            self.after(wait, Event::Start { node });
        }
    }

    fn start(&mut self, node: usize) {
        let (boot, stored) = (self.nodes[node].boot + 1, self.nodes[node].stored);
        let (elector, claimant) = self.make(node, self.nodes.len(), boot, stored, self.local(node));
        let was = &mut self.nodes[node];
        (was.elector, was.claimant, was.boot, was.up) = (elector, claimant, boot, true);
        self.after(0, Event::Tick { node, boot });
    }

    /// Who holds now, or what contradicts the claim. A node that is down holds nothing.
    fn check(&mut self) -> Result<Option<usize>, String> {
        let mut holder = None;
        for node in (0..self.nodes.len()).filter(|node| self.nodes[*node].up) {
            let Some(held) = self.nodes[node].claimant.held(self.local(node)) else { continue };
            if let Some(other) = holder.replace(node) {
                return Err(format!("{} and {} hold at {} us", NAMES[other], NAMES[node], self.now));
            }
            if let Some((last, epoch)) = self.last
                && (held.epoch < epoch || (last != node && held.epoch == epoch))
            {
                return Err(format!(
                    "{} holds {} after {} held {epoch}",
                    NAMES[node], held.epoch, NAMES[last]
                ));
            }
            self.last = Some((node, held.epoch));
        }
        Ok(holder)
    }

    /// Faults for 40 fences. How often the lease came to another node than before.
    fn storm(&mut self) -> Result<usize, String> {
        let mut moves = 0;
        let mut before = None;
        while self.now < 40 * FENCE_US {
            self.step();
            let holder = self.check()?;
            moves += usize::from(holder.is_some() && holder != before);
            before = holder.or(before);
        }
        Ok(moves)
    }

    /// Then two rivals in a healthy network; of five nodes one is down, so that two halves can be equal.
    fn settle(&mut self) -> Result<(), String> {
        self.calm_down();
        while self.now < 70 * FENCE_US {
            self.step();
            self.check()?;
        }
        while self.now < 80 * FENCE_US {
            self.step();
            if self.check()?.is_none() {
                return Err(format!("nobody holds at {} us", self.now));
            }
        }
        Ok(())
    }

    fn calm_down(&mut self) {
        self.calm = true;
        // Whoever is down starts now; what it left in the queue starts it no second time.
        self.queue.retain(|_, event| !matches!(event, Event::Start { .. }));
        let n = self.nodes.len();
        for node in 0..n {
            if !self.nodes[node].up {
                self.start(node);
            }
            self.nodes[node].wants = node < 2;
        }
        if n == 5 {
            self.nodes[4].up = false;
        }
    }
}

/// Clock rates within 1 %.
const SPREAD_PPM: u64 = 10_000;
const SEEDS: u64 = 400;

fn run(seed: u64, fences: Fences, lack: Lack) -> Result<usize, String> {
    let mut cluster = Cluster::new(seed, SPREAD_PPM, fences, lack);
    let moves = cluster.storm()?;
    cluster.settle()?;
    Ok(moves)
}

fn assert_one_holds(fences: Fences) {
    let mut moves = 0;
    for seed in 0..SEEDS {
        moves += run(seed, fences, NOTHING).unwrap_or_else(|broken| panic!("seed {seed}: {broken}"));
    }
    assert!(moves > 1_000, "the model must see leases change hands: {moves}");
}

#[tier::ci]
#[test]
fn two_nodes_never_hold_at_one_instant_and_in_a_healthy_network_one_does() {
    assert_one_holds(EQUAL);
}

#[tier::nightly]
#[test]
fn nor_where_every_boot_would_promise_for_another_time() {
    assert_one_holds(DIFFERENT);
}

/// How claimants ask again that do not pause.
const EAGER: (u64, u64) = (25, 25);

/// Storms among such claimants, which try the ends of promises far more often.
fn storms_broken(spread_ppm: u64, fences: Fences, found: fn(PromiseRecord) -> PromiseRecord) -> usize {
    const RULES: Rules = Rules { claim_pause_percent: EAGER, ..Rules::PROTOCOL };
    let lack = Lack { rules: &RULES, found, ..NOTHING };
    (0..SEEDS).filter(|seed| Cluster::new(*seed, spread_ppm, fences, lack).storm().is_err()).count()
}

#[tier::nightly]
#[test]
fn exclusion_depends_on_no_pause_of_the_claimants() {
    assert_eq!(storms_broken(SPREAD_PPM, EQUAL, |record| record), 0);
}

#[tier::nightly]
#[test]
fn waivers_keep_the_claim_and_each_of_them_is_needed() {
    const ALL: Rules = Rules { claim_pause_percent: EAGER, ..Rules::PROTOCOL };
    const ONE: Rules = Rules {
        vote: |elector, now, from, request| {
            if elector.is_waiver(request) {
                elector.waived.extend(NAMES.map(id));
            }
            elector.handle(now, from, request)
        },
        ..ALL
    };
    let broken = |rules, fences| {
        let lack = Lack { rules, waivers: true, ..NOTHING };
        (0..SEEDS).find_map(|seed| Cluster::new(seed, SPREAD_PPM, fences, lack).storm().err())
    };
    assert_eq!(broken(&ALL, EQUAL).or(broken(&ALL, FAR_APART)), None);
    assert!(broken(&ONE, EQUAL).is_some());
}

#[tier::nightly]
#[test]
fn the_claim_ends_where_clock_rates_differ_by_more() {
    assert!(
        storms_broken(3 * SPREAD_PPM, EQUAL, |record| record) > 0,
        "the model would not notice clocks 3 % off"
    );
}

#[tier::nightly]
#[test]
fn exclusion_needs_the_length_of_promises_stored() {
    assert_eq!(storms_broken(SPREAD_PPM, FAR_APART, |record| record), 0);
    let forgetful = |record| PromiseRecord { lasts_us: None, ..record };
    assert!(storms_broken(SPREAD_PPM, FAR_APART, forgetful) > 0);
}

/// Some seed breaks without a rule, and in this way.
fn assert_needed(lack: Lack, how: &str) {
    let broken =
        (0..SEEDS).filter_map(|seed| run(seed, EQUAL, lack).err()).any(|broken| broken.contains(how));
    assert!(broken, "no seed of {SEEDS} tells that {how:?}");
}

#[test]
fn without_the_wait_after_a_start_two_hold() {
    let found = |record| PromiseRecord { lasts_us: Some(0), ..record };
    assert_needed(Lack { found, ..NOTHING }, " hold at ");
}

#[test]
fn relied_on_for_longer_than_they_last_two_hold() {
    const RULES: Rules = Rules { relied_on_percent: 200, ..Rules::PROTOCOL };
    assert_needed(Lack { rules: &RULES, ..NOTHING }, " hold at ");
}

#[test]
fn without_pauses_two_halves_wait_for_each_other() {
    const RULES: Rules = Rules { claim_pause_percent: EAGER, ..Rules::PROTOCOL };
    assert_needed(Lack { rules: &RULES, ..NOTHING }, "nobody holds");
}

#[test]
fn without_exclusive_promises_two_hold() {
    const RULES: Rules = Rules {
        vote: |elector, now, from, request| {
            let bound = elector.promised(now).filter(|(to, _)| *to != from);
            let free = bound.map_or(now, |(_, until)| until);
            elector.handle(free, from, request)
        },
        ..Rules::PROTOCOL
    };
    assert_needed(Lack { rules: &RULES, ..NOTHING }, " hold at ");
}

#[test]
fn without_storing_first_epochs_regress() {
    const RULES: Rules = Rules {
        vote: |elector, now, from, request| {
            let handled = elector.handle(now, from, request);
            let Handled::Store(record) = handled else { return handled };
            elector.stored(record).pop().map_or(Handled::Waiting, |(_, reply)| Handled::Answer(reply))
        },
        ..Rules::PROTOCOL
    };
    assert_needed(Lack { rules: &RULES, ..NOTHING }, " after ");
}

#[test]
fn without_the_highest_epoch_epochs_regress() {
    const RULES: Rules = Rules {
        vote: |elector, now, from, request| {
            let handled = elector.handle(now, from, request);
            let Handled::Answer(Reply { verdict: Verdict::Outdated { highest }, .. }) = handled else {
                return handled;
            };
            elector.handle(now, from, &Request { epoch: highest.next(), ..*request })
        },
        ..Rules::PROTOCOL
    };
    assert_needed(Lack { rules: &RULES, ..NOTHING }, " after ");
}
