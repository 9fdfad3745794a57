//! Machines on one roster, with any pattern of broken paths. Drills cover gossip; only these cover probes and earlier releases.

use alloc::format;
use alloc::string::String;
use alloc::vec;

use super::*;
use crate::rng::Seed;

const TIMEOUT: Duration = Duration::from_millis(TIMEOUT_MS_MIN);

/// The index of a sender and of a receiver.
type Way = (usize, usize);

struct Cluster {
    now: Instant,
    names: Vec<NodeId>,
    machines: Vec<Takeover>,
    conditions: Vec<Condition>,
    roster: Roster,
    gossip_cut: Vec<Way>,
    forwarding_cut: Vec<Way>,
    /// These send heartbeats without a report.
    old: Vec<usize>,
    is_store_up: bool,
}

impl Cluster {
    fn new(probing: &[Probing]) -> Self {
        let names: Vec<NodeId> =
            (0..probing.len()).map(|node| NodeId::new(&format!("{node}")).unwrap()).collect();
        let configured = Placement::new(names.clone()).unwrap();
        let machines = (0..).zip(&names).zip(probing).map(|((boot, name), &probing)| {
            let setup = Setup { timeout: TIMEOUT, list: None, probing };
            Takeover::new(name.clone(), boot, configured.clone(), setup, Instant::ZERO)
        });

        Self {
            now: Instant::ZERO,
            machines: machines.collect(),
            conditions: vec![Condition::SOUND; names.len()],
            names,
            roster: Roster::default(),
            gossip_cut: Vec::new(),
            forwarding_cut: Vec::new(),
            old: Vec::new(),
            is_store_up: true,
        }
    }

    fn forwarding(nodes: usize) -> Self {
        let mut cluster = Self::new(&vec![Probing::SendsAndAnswers; nodes]);
        cluster.run(5);
        cluster
    }

    /// Returns the list afterwards.
    fn run(&mut self, seconds: u32) -> String {
        for _ in 0..2 * seconds {
            self.now = self.now.after(INTERVAL);
            (0..self.machines.len()).for_each(|node| self.beat(node));
        }
        self.roster.list.iter().flat_map(|list| list.placement.nodes()).map(NodeId::as_str).collect()
    }

    fn beat(&mut self, node: usize) {
        let hears = |peer: &usize| !self.gossip_cut.contains(&(*peer, node));
        let heard: Vec<NodeId> =
            (0..self.names.len()).filter(hears).map(|peer| self.names[peer].clone()).collect();
        let machine = &mut self.machines[node];
        let in_force = machine.configured.clone();
        let surroundings =
            Surroundings { in_force: &in_force, heard: &heard, condition: self.conditions[node] };

        let mut out = Outbox::new();
        for target in machine.probe_targets() {
            if !self.forwarding_cut.contains(&(node, target.node.as_str().parse().unwrap())) {
                machine.handle(self.now, Input::Probed(target), surroundings, &mut out);
            }
        }
        machine.handle(self.now, Input::Wake, surroundings, &mut out);

        for output in out.drain() {
            let Output::Send(number, mut heartbeat) = output else { continue };
            let at = WallTime::from_unix_ms((self.now.as_micros() / 1_000).cast_signed());

            if self.old.contains(&node) {
                heartbeat.live.clear();
            }
            if self.is_store_up {
                self.roster.apply(at, &heartbeat);
            }
            if self.old.contains(&node) {
                self.roster.reports.remove(&heartbeat.node);
            }

            let snapshot = self.is_store_up.then(|| Snapshot { at, roster: self.roster.clone() });
            machine.handle(self.now, Input::Answered(number, snapshot), surroundings, &mut Outbox::new());
        }
    }

    fn version(&self) -> u64 {
        self.roster.list.as_ref().unwrap().version
    }
}

#[test]
fn a_node_whose_api_no_peer_reaches_leaves_after_the_timeout_and_returns_after_its_probation() {
    let mut cluster = Cluster::forwarding(3);
    cluster.forwarding_cut = vec![(0, 2), (1, 2)];
    assert_eq!(cluster.run(4), "012");
    assert_eq!(cluster.run(3), "01");
    assert_eq!(cluster.machines[2].standing().listing, Listing::Unreached);

    // An outage of the store makes it neither look reached nor return.
    cluster.is_store_up = false;
    cluster.run(4);
    cluster.is_store_up = true;
    for _ in 0..60 {
        assert_eq!(cluster.run(1), "01");
        assert!(matches!(cluster.machines[2].standing().listing, Listing::InDoubt | Listing::Unreached));
    }

    cluster.forwarding_cut.clear();
    assert_eq!(cluster.run(4), "01");
    assert_eq!(cluster.machines[2].standing().listing, Listing::Reached);
    assert_eq!(cluster.run(3), "012");
}

#[test]
fn a_path_that_keeps_failing_doubles_the_probation_although_heartbeats_are_stable() {
    let mut cluster = Cluster::forwarding(3);
    cluster.run(700);

    for probation_s in [5, 10, 20, 40, 40] {
        cluster.forwarding_cut = vec![(0, 2), (1, 2)];
        assert_eq!(cluster.run(8), "01");
        cluster.forwarding_cut.clear();
        assert_eq!(cluster.run(probation_s - 1), "01");
        assert_eq!(cluster.run(3), "012");
    }
}

#[test]
fn a_split_without_a_majority_removes_nobody_and_is_reported() {
    let across = |sides: &[u8]| -> Vec<Way> {
        let ways = (0..sides.len()).flat_map(|from| (0..sides.len()).map(move |to| (from, to)));
        ways.filter(|(from, to)| sides[*from] != sides[*to]).collect()
    };

    for (nodes, cut) in
        [(2, across(b"ab")), (3, vec![(0, 2), (2, 0)]), (3, across(b"abc")), (4, across(b"aabb"))]
    {
        let mut cluster = Cluster::forwarding(nodes);
        cluster.gossip_cut.clone_from(&cut);
        cluster.run(60);

        assert_eq!(cluster.version(), 1, "{cut:?}");
        assert!(cluster.machines[0].unreachable().contains(&cluster.names[nodes - 1]), "{cut:?}");
        assert!(cluster.machines.iter().all(|machine| machine.standing().listing == Listing::Listed));
    }
}

#[test]
fn the_last_node_to_recover_from_a_total_split_gets_the_whole_timeout() {
    let mut cluster = Cluster::forwarding(3);
    let around_last = vec![(0, 2), (2, 0), (1, 2), (2, 1)];
    cluster.gossip_cut = [around_last.clone(), vec![(0, 1), (1, 0)]].concat();
    cluster.run(20);

    cluster.gossip_cut = around_last;
    assert_eq!(cluster.run(4), "012");
    assert_eq!(cluster.run(3), "01", "now the others have been together for the timeout");
}

#[test]
fn only_nodes_that_forward_probe_and_only_nodes_with_a_server_are_probed() {
    use Probing::{Answers, None, SendsAndAnswers};

    for probing in [[Answers; 3], [SendsAndAnswers, SendsAndAnswers, None]] {
        let mut cluster = Cluster::new(&probing);
        cluster.forwarding_cut = vec![(0, 2), (1, 2)];
        assert_eq!(cluster.run(30), "012");

        cluster.gossip_cut = vec![(0, 2), (1, 2)];
        assert_eq!(cluster.run(7), "01");
    }
}

#[test]
fn a_node_of_the_previous_release_neither_removes_a_peer_nor_is_removed() {
    for old in [0, 2] {
        let mut cluster = Cluster::new(&[Probing::SendsAndAnswers; 3]);
        cluster.old = vec![old];
        cluster.gossip_cut = vec![(0, 2), (2, 0), (1, 2), (2, 1)];
        cluster.run(30);

        assert_eq!(cluster.version(), 1);
        assert_eq!(cluster.roster.set_evicted(&cluster.names[old], true), Err(EvictionError::EarlierRelease));
    }
}

#[test]
fn a_majority_takes_the_list_from_a_node_that_it_cannot_reach() {
    let mut cluster = Cluster::forwarding(3);
    cluster.gossip_cut = vec![(0, 2), (2, 0), (1, 2), (2, 1)];
    cluster.roster.list =
        Some(NodeList { version: 2, placement: Placement::new([cluster.names[2].clone()]).unwrap() });
    assert_eq!(cluster.run(10), "01");
}

#[test]
fn an_eviction_lasts_until_it_is_undone_and_never_empties_the_list() {
    let mut cluster = Cluster::forwarding(2);
    let [first, second] = [0, 1].map(|node| cluster.names[node].clone());
    let stranger = NodeId::new("stranger").unwrap();

    assert_eq!(cluster.roster.set_evicted(&stranger, true), Err(EvictionError::UnknownNode));
    assert_eq!(cluster.roster.set_evicted(&second, true), Ok(()));
    assert_eq!(cluster.roster.set_evicted(&first, true), Err(EvictionError::LastNode));
    assert_eq!(cluster.run(60), "0");
    assert_eq!(
        cluster.machines[1].standing(),
        Standing { listing: Listing::Reached, is_split: false, is_evicted: true }
    );

    // It does not even replace the last node.
    cluster.conditions[0].is_stopping = true;
    assert_eq!(cluster.run(60), "0");
    assert_eq!(cluster.roster.set_evicted(&second, false), Ok(()));
    assert_eq!(cluster.run(1), "1");
}

#[test]
fn an_eviction_hides_no_broken_path() {
    for (cut, listing) in [
        (vec![(0, 2), (1, 2)], Listing::Unreached),
        (vec![(0, 2)], Listing::Reached),
        (vec![(2, 0), (2, 1)], Listing::Reached),
    ] {
        let mut cluster = Cluster::forwarding(3);
        cluster.forwarding_cut = cut;
        cluster.run(10);

        assert_eq!(cluster.roster.set_evicted(&cluster.names[2], true), Ok(()));
        assert_eq!(cluster.run(10), "01");
        assert_eq!(cluster.machines[2].standing(), Standing { listing, is_split: true, is_evicted: true });
    }
}

#[test]
fn a_node_with_an_invalid_certificate_needs_no_majority_to_leave_and_returns_after_its_probation() {
    let mut cluster = Cluster::new(&[Probing::Answers; 2]);
    assert_eq!(cluster.run(5), "01");

    cluster.conditions[1].has_invalid_certificate = true;
    assert_eq!(cluster.run(1), "0");
    assert_eq!(cluster.run(60), "0");
    assert_eq!(cluster.version(), 2);

    cluster.conditions[1] = Condition::SOUND;
    assert_eq!(cluster.run(4), "0");
    assert_eq!(cluster.run(2), "01");
}

#[test]
fn if_all_certificates_are_invalid_the_last_node_stays_listed_until_another_has_a_valid_one() {
    let mut cluster = Cluster::forwarding(3);
    for condition in &mut cluster.conditions {
        condition.has_invalid_certificate = true;
    }
    assert_eq!(cluster.run(60), "2");
    assert_eq!(cluster.version(), 3);

    cluster.conditions[0] = Condition::SOUND;
    assert_eq!(cluster.run(7), "0");
}

#[test]
fn a_node_that_cannot_commit_keeps_its_scopes_but_is_not_added() {
    let mut cluster = Cluster::forwarding(2);
    cluster.conditions[1].ledger = service::Ledger::Unusable("payments fail");
    assert_eq!(cluster.run(30), "01");

    for is_evicted in [true, false] {
        assert_eq!(cluster.roster.set_evicted(&cluster.names[1], is_evicted), Ok(()));
    }
    assert_eq!(cluster.run(30), "0");

    cluster.conditions[1] = Condition::SOUND;
    assert_eq!(cluster.run(1), "01");
}

#[tier::ci]
#[test]
fn the_list_comes_to_rest_under_any_steady_fault_and_is_whole_again_afterwards() {
    let seeds = if tier::is_nightly!() { 200 } else { 50 };

    for seed in 0..seeds {
        let mut rng = Seed::from_u64(seed).rng();
        let nodes = usize::try_from(rng.between(2, 6)).unwrap();
        let mut cluster = Cluster::forwarding(nodes);

        for _ in 0..2 {
            let share_ppm = u32::try_from(rng.between(1, 4) * 100_000).unwrap();
            let mut draw = || -> Vec<Way> {
                let ways = (0..nodes).flat_map(|from| (0..nodes).map(move |to| (from, to)));
                ways.filter(|_| rng.chance_ppm(share_ppm)).collect()
            };
            cluster.gossip_cut = draw();
            cluster.forwarding_cut = draw();

            cluster.run(60);
            let version = cluster.version();
            cluster.run(45);
            assert_eq!(cluster.version(), version, "seed {seed}");
        }

        cluster.gossip_cut.clear();
        cluster.forwarding_cut.clear();
        assert_eq!(cluster.run(45).len(), nodes, "seed {seed}");
    }
}
