//! Three judges that hear each other's claims one round late. A store counts as activated unless a test says otherwise, as a snapshot
//! of the disk would.

use firedrill_core::rng::Seed;

use super::*;
use crate::node::backend::{Acceptance, AcceptanceId, Instance, Lineage};

const ROUND: Duration = Duration::from_millis(500);
const PATIENCE: Duration = Duration::from_millis(2_500);

const ORIGINAL: Store = Store {
    ledger: 1,
    lineage: Lineage(1),
    instance: Instance(1),
    position: 10,
    acceptance: AcceptanceId(0),
};
const STANDBY: Store = Store { instance: Instance(2), position: 7, ..ORIGINAL };
const COPY: Store = Store { lineage: Lineage(3), instance: Instance(3), ..ORIGINAL };
const OLD_COPY: Store = Store { lineage: Lineage(4), instance: Instance(4), position: 9, ..ORIGINAL };
const EMPTY: Store = Store { ledger: 5, lineage: Lineage(5), instance: Instance(5), position: 0, ..ORIGINAL };
const FOREIGN: Store =
    Store { ledger: 6, lineage: Lineage(6), instance: Instance(6), position: 99, ..ORIGINAL };
const ACCEPTED: Store = Store { acceptance: AcceptanceId(7), ..OLD_COPY };

const SERVES: Verdict = Verdict::Serve { lost: 0 };
const BEHIND: Verdict = Verdict::Refuse(Fault::LedgerBehind);
const DIFFER: Verdict = Verdict::Refuse(Fault::PeersDiffer);

fn acceptances_of(store: Store) -> Acceptances {
    let first = AcceptanceId::default();
    if store.acceptance == first {
        return Acceptances::default();
    }

    let node = "0".to_owned();
    let accepted = vec![Acceptance {
        id: store.acceptance,
        parent: first,
        position: 0,
        node,
        node_acceptance: first,
        node_position: 9,
        given_up: Vec::new(),
    }];
    Acceptances { accepted, reported: Vec::new() }
}

struct Nodes {
    now: Instant,
    judges: [Judge; 3],
    /// The store that each node reaches.
    stores: [Option<Store>; 3],
    /// A node that neither hears nor is heard.
    isolated: Option<usize>,
    /// The store that has not been activated.
    copy: Option<Store>,
    lost: [u64; 3],
}

impl Nodes {
    fn serving() -> Self {
        let now = Instant::now();
        let judges = [(); 3].map(|()| Judge::new(PATIENCE, now));
        let mut nodes =
            Self { now, judges, stores: [Some(ORIGINAL); 3], isolated: None, copy: None, lost: [0; 3] };
        assert_eq!(nodes.round(), [Verdict::Wait; 3]);
        assert_eq!(nodes.round(), [SERVES; 3], "nodes that agree do not wait");
        nodes
    }

    fn restart(&mut self, node: usize, store: Store) -> &mut Self {
        self.judges[node] = Judge::new(PATIENCE, self.now);
        self.stores[node] = Some(store);
        self
    }

    fn round(&mut self) -> [Verdict; 3] {
        self.now += ROUND;
        let claims = self.judges.each_ref().map(Judge::claim);

        std::array::from_fn(|node| {
            let heard = (0..3)
                .filter(|peer| *peer != node && self.isolated != Some(*peer) && self.isolated != Some(node));
            let claims = heard.map(|peer| (NodeId::new(&peer.to_string()).unwrap(), claims[peer])).collect();
            let listed = (0..3).map(|peer| NodeId::new(&peer.to_string()).unwrap()).collect();
            let peers = Peers { claims, listed, is_incomplete: self.isolated.is_some(), ..Peers::default() };

            let known = self.judges[node].served().unwrap_or_default().position;
            let found = self.stores[node].map(|store| Reading::Found {
                store,
                lacks_writes: store.position < known,
                is_copy: self.copy == Some(store),
            });
            self.judges[node].examined(self.now, acceptances_of(self.stores[node].unwrap_or_default()));
            let verdict = self.judges[node].decide(self.now, found.unwrap_or(Reading::Silent), &peers);
            if let Verdict::Serve { lost } = verdict {
                self.lost[node] += lost;
            }
            verdict
        })
    }

    fn settle(&mut self) -> [Verdict; 3] {
        for _ in 0..20 {
            self.round();
        }
        self.round()
    }
}

#[test]
fn a_move_to_a_complete_copy_pauses_netting_until_the_last_node_has_moved() {
    let mut nodes = Nodes::serving();
    assert_eq!(nodes.restart(0, COPY).settle(), [DIFFER; 3]);
    assert_eq!(nodes.restart(1, COPY).settle(), [DIFFER; 3]);
    assert_eq!(nodes.restart(2, COPY).settle(), [SERVES; 3]);
    assert_eq!(nodes.lost, [0; 3]);
}

#[test]
fn a_store_that_lacks_transactions_stays_refused_through_a_whole_rollout() {
    for wrong in [OLD_COPY, STANDBY, EMPTY, FOREIGN] {
        let mut nodes = Nodes::serving();
        assert_eq!(nodes.restart(0, wrong).settle(), [BEHIND, SERVES, SERVES]);
        assert_eq!(nodes.restart(1, wrong).settle(), [BEHIND, BEHIND, SERVES]);
        assert_eq!(nodes.restart(2, wrong).settle(), [BEHIND; 3]);
        assert_eq!(nodes.restart(0, wrong).settle(), [BEHIND; 3]);

        // Both remedies of the message.
        assert_eq!(nodes.restart(0, ORIGINAL).settle(), [SERVES, BEHIND, BEHIND]);
        assert!(nodes.judges[0].claim().is_confirmed, "the refusing nodes vouch for it");
        assert_eq!(nodes.restart(0, wrong).restart(1, wrong).restart(2, wrong).settle(), [SERVES; 3]);
    }
}

#[test]
fn a_failover_needs_no_operator_even_if_one_node_restarts_and_one_is_cut_off() {
    let mut nodes = Nodes::serving();
    nodes.stores = [Some(STANDBY), Some(STANDBY), None];
    assert_eq!(nodes.restart(0, STANDBY).settle(), [SERVES, SERVES, Verdict::Wait]);
    assert_eq!(nodes.lost, [3, 3, 0]);

    nodes.stores[2] = Some(ORIGINAL);
    assert_eq!(nodes.settle(), [SERVES, SERVES, DIFFER], "the old primary is back");
}

#[test]
fn once_the_primary_is_gone_the_url_of_its_standby_can_be_rolled_out_but_not_that_of_an_old_dump() {
    for (store, verdict) in [(STANDBY, SERVES), (OLD_COPY, BEHIND), (EMPTY, BEHIND)] {
        let mut nodes = Nodes::serving();
        nodes.stores = [None; 3];
        assert_eq!(nodes.restart(0, store).settle()[0], verdict);
    }
}

#[test]
fn a_restore_under_running_nodes_is_refused_until_one_restarts() {
    let mut nodes = Nodes::serving();
    nodes.stores = [Some(OLD_COPY); 3];
    assert_eq!(nodes.settle(), [BEHIND; 3]);
    assert_eq!(nodes.restart(0, OLD_COPY).settle(), [SERVES; 3]);
}

#[test]
fn both_sides_of_a_partition_stop_when_they_find_that_they_served_on_different_stores() {
    let mut nodes = Nodes::serving();
    nodes.isolated = Some(0);
    assert_eq!(nodes.restart(0, OLD_COPY).settle(), [SERVES; 3]);

    nodes.isolated = None;
    assert_eq!(nodes.settle(), [DIFFER; 3]);
    assert_eq!(nodes.restart(0, ORIGINAL).settle(), [SERVES; 3]);
}

#[test]
fn a_node_that_started_first_on_the_wrong_store_stops_when_it_hears_the_others() {
    for wrong in [OLD_COPY, STANDBY, FOREIGN, Store { position: 11, ..OLD_COPY }] {
        let mut nodes = Nodes::serving();
        nodes.isolated = Some(0);
        assert_eq!(nodes.restart(0, wrong).settle()[0], SERVES);

        nodes.isolated = None;
        assert_eq!(nodes.restart(1, ORIGINAL).restart(2, ORIGINAL).settle(), [DIFFER; 3]);
        assert_eq!(nodes.restart(0, ORIGINAL).settle(), [SERVES; 3], "{wrong:?}");
    }
}

#[test]
fn a_funded_ledger_never_yields_to_one_that_never_held_money() {
    let early_dump = Store { position: 0, ..OLD_COPY };

    for (unfunded, peers_restart) in [(EMPTY, false), (EMPTY, true), (early_dump, false), (early_dump, true)]
    {
        let mut nodes = Nodes::serving();
        nodes.isolated = Some(0);
        assert_eq!(nodes.restart(0, unfunded).settle(), [SERVES; 3]);

        nodes.isolated = None;
        if peers_restart {
            nodes.restart(1, ORIGINAL).restart(2, ORIGINAL);
        } else {
            assert_eq!(nodes.round(), [Verdict::Wait, SERVES, SERVES]);
        }
        assert_eq!(nodes.settle(), [BEHIND, SERVES, SERVES]);
        assert_eq!(nodes.judges[0].claim().stance, Stance::Behind, "it has to stop a rollout");

        nodes.isolated = Some(0);
        assert_eq!(nodes.settle(), [BEHIND, SERVES, SERVES], "it remembers what it has heard");
        nodes.isolated = None;
        assert_eq!(nodes.restart(0, ORIGINAL).settle(), [SERVES; 3]);
    }
}

#[test]
fn nodes_that_have_not_yet_seen_their_first_deposit_do_not_give_way_to_a_copy() {
    let mut nodes = Nodes::serving();
    let unseen = Store { position: 0, ..ORIGINAL };
    nodes.restart(0, unseen).restart(1, unseen).restart(2, unseen).settle();

    nodes.restart(0, OLD_COPY).round();
    nodes.round();
    nodes.stores[1..].fill(Some(ORIGINAL));
    assert_eq!(nodes.settle(), [BEHIND, SERVES, SERVES]);
}

#[test]
fn a_copy_is_not_served_before_it_is_activated_and_gets_no_vote_while_a_peer_serves_elsewhere() {
    let activate = Verdict::Activate { lost: 0, is_overdue: true };
    let mut nodes = Nodes::serving();
    nodes.copy = Some(COPY);
    nodes.isolated = Some(0);
    assert_eq!(nodes.restart(0, COPY).settle(), [activate, SERVES, SERVES]);

    nodes.isolated = None;
    assert_eq!(nodes.restart(1, COPY).settle(), [DIFFER; 3]);
    assert_eq!(nodes.restart(2, COPY).settle(), [activate; 3]);

    nodes.copy = None;
    assert_eq!(nodes.round(), [SERVES; 3]);
}

#[test]
fn a_majority_on_an_empty_ledger_gives_way_to_one_funded_node() {
    let mut nodes = Nodes::serving();
    nodes.isolated = Some(0);
    assert_eq!(nodes.restart(1, EMPTY).restart(2, EMPTY).settle(), [SERVES; 3]);

    nodes.isolated = None;
    assert_eq!(nodes.settle(), [SERVES, BEHIND, BEHIND]);
}

#[test]
fn choosing_the_older_of_two_stores_is_reported_as_a_loss() {
    let mut nodes = Nodes::serving();
    assert_eq!(nodes.restart(0, OLD_COPY).restart(1, ORIGINAL).restart(2, ORIGINAL).settle(), [DIFFER; 3]);
    assert_eq!(nodes.restart(1, OLD_COPY).restart(2, OLD_COPY).settle(), [SERVES; 3]);
    assert_eq!(nodes.lost[0], 1);
}

#[test]
fn nodes_that_hear_each_other_never_serve_on_two_instances() {
    for seed in 0..300 {
        let mut rng = Seed::from_u64(seed).rng();
        let mut pick = |count: u64| usize::try_from(rng.between(0, count - 1)).unwrap();
        let mut nodes = Nodes::serving();

        for round in 0..100 {
            let node = pick(3);
            let store = [ORIGINAL, STANDBY, COPY, OLD_COPY][pick(4)];
            match pick(6) {
                0 => _ = nodes.restart(node, store),
                1 => nodes.stores[node] = Some(store),
                2 => nodes.stores[node] = None,
                _ => {}
            }

            let verdicts = nodes.round();
            let serving = (0..3).filter(|node| matches!(verdicts[*node], Verdict::Serve { .. }));
            let mut served: Vec<_> = serving.map(|node| nodes.stores[node]).collect();
            served.dedup();
            assert!(served.len() <= 1, "seed {seed}, round {round}: {served:?}");
        }
    }
}

#[test]
fn an_accepted_copy_is_refused_while_a_peer_serves_the_original_and_served_once_none_does() {
    let mut nodes = Nodes::serving();
    assert_eq!(nodes.restart(0, ACCEPTED).settle(), [BEHIND, SERVES, SERVES]);

    nodes.stores[1..].fill(None);
    nodes.settle();
    assert_eq!(nodes.restart(0, ACCEPTED).settle()[0], SERVES);
    assert_eq!(nodes.lost[0], 0, "the positions of its peers are given up");

    // The database that was replaced has more transactions, but not the acceptance.
    assert_eq!(nodes.restart(1, ACCEPTED).settle()[..2], [SERVES; 2]);
    assert_eq!(nodes.restart(2, ORIGINAL).round()[..2], [SERVES; 2]);
    assert_eq!(nodes.settle(), [SERVES, SERVES, BEHIND]);
}
