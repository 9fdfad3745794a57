//! A rolling upgrade from 0.1.6 with the default settings. A peer with `config()` sends what a node of that release does.

use super::*;
use crate::issuance::election::Unfit;
use crate::issuance::shared::Settings;

/// The defaults where `eligible` lists fewer than three nodes.
fn new_plain() -> IssuanceConfig {
    IssuanceConfig { failover: false, has_new_defaults: true, ..config() }
}

/// The defaults where it lists three.
fn new_fenced() -> IssuanceConfig {
    IssuanceConfig { has_new_defaults: true, ..fenced() }
}

fn old_of_three() -> IssuanceConfig {
    IssuanceConfig { fencing: Fencing::None, ..fenced() }
}

/// A node that restarts while `holder` has the lease at epoch 4, and meets these peers.
fn upgraded(me: &str, config: &IssuanceConfig, holder: &str, peers: &[(&str, &IssuanceConfig)]) -> Rig {
    let rows = vec![row("a", 5, 1, 900_000, 0), row(holder, 6, 1, 999_999, 4)];
    let mut rig = Rig::recovered(me, config, Recovered { rows, had_peers: true, ..Recovered::default() });
    for (peer, config) in peers {
        rig.joins(peer);
        pulls(&mut rig, peer, Settings::of(config));
    }
    for (peer, _) in peers {
        rig.answers(peer, vec![]);
    }
    rig
}

fn pulls(rig: &mut Rig, peer: &str, settings: Settings) {
    let pull = Pull { settings: Some(settings), ..Pull::default() };
    rig.issuance.pulled(rig.now(), &id(peer), &pull);
    rig.run();
}

fn resigns(rig: &mut Rig, peer: &str) {
    let answer = Answer { fit: false, ..rig.issuance.own_answer(rig.now()) };
    rig.issuance.answered(rig.now(), &id(peer), Standing::new(handover::UNASKED, answer));
    rig.run();
}

fn requests(rig: &Rig, kind: Kind) -> usize {
    rig.sent
        .iter()
        .filter(|(_, message)| matches!(message, Message::Claim(claim) if claim.kind == kind))
        .count()
}

#[test]
fn a_node_of_the_last_release_sees_no_key_with_a_new_default() {
    for config in [new_plain(), new_fenced()] {
        let sent = serde_json::to_value(Settings::of(&config)).unwrap();
        assert_eq!((sent.get("failover"), sent.get("fencing")), (None, None));
        assert!(sent.get("eligible").is_some());
    }
}

#[test]
fn the_configured_issuer_reclaims_the_lease_when_the_last_old_peer_resigns_it() {
    let mut rig = upgraded("a", &new_plain(), "b", &[("b", &config()), ("c", &new_plain())]);
    rig.pass(3, DURABLE);
    assert_eq!(rig.seals(), NONE, "b is still issuing");
    assert_eq!(rig.issuance.able(), Err(Unfit::OlderPeers));
    assert!(!rig.issuance.own_answer(rig.now()).fit, "old peers must not wait for it");
    assert!(rig.issuance.differing().values().all(Vec::is_empty));

    resigns(&mut rig, "b");
    // The old peer goes on pulling while it drains.
    pulls(&mut rig, "b", Settings::of(&config()));
    rig.pass(2, DURABLE);

    assert_eq!(rig.seals(), [1_000_003, 1_000_004, 1_000_005]);
    let spine = rig.issuance.spine();
    assert_eq!(spine.fold().lease, Some(Lease { epoch: Epoch(5), holder: id("a") }));
    assert_eq!(spine.at(Window(1_000_003)).unwrap().row.from_window, Window(999_999));
    assert_eq!(spine.at(Window(1_000_004)).unwrap().row.epoch(), None);
}

#[test]
fn the_lease_is_left_to_an_old_peer_that_can_succeed() {
    let mut rig = upgraded("a", &new_plain(), "b", &[("b", &config()), ("c", &config())]);
    resigns(&mut rig, "b");
    rig.issuance.left(&id("b"));
    rig.pass(5, DURABLE);
    assert_eq!(rig.seals(), NONE);
}

#[test]
fn an_old_holder_that_has_failed_is_replaced_after_the_silence() {
    let mut rig = upgraded("a", &new_plain(), "b", &[("b", &config())]);
    rig.issuance.gone(&id("b"));
    rig.pass(59, DURABLE);
    assert_eq!(rig.seals(), NONE);
    rig.pass(25, DURABLE);
    assert!(!rig.seals().is_empty());
}

#[test]
fn after_an_upgrade_of_all_nodes_at_once_only_the_configured_issuer_seals() {
    for (me, peer, seals) in [("a", "b", true), ("b", "a", false)] {
        let mut rig = upgraded(me, &new_plain(), "b", &[(peer, &new_plain())]);
        rig.pass(2, DURABLE);
        assert_eq!(!rig.seals().is_empty(), seals, "{me}");
    }
}

#[test]
fn a_holder_that_returns_upgraded_resigns_to_old_peers() {
    for (new, old) in [(new_plain(), config()), (new_fenced(), old_of_three())] {
        let mut rig = upgraded("a", &new, "a", &[("b", &old), ("c", &old)]);
        rig.pass(2, DURABLE);

        let resigned_to = rig.sent.iter().filter_map(|(to, message)| match message {
            Message::Standing(Standing { round: handover::UNASKED, fit: false, .. }) => Some(to.as_str()),
            _ => None,
        });
        assert_eq!(resigned_to.collect::<Vec<_>>(), ["b", "c"]);
        assert_eq!(rig.seals(), NONE);
    }
}

#[test]
fn a_fenced_node_neither_votes_nor_claims_until_the_last_old_peer_resigns() {
    let mut rig = upgraded("a", &new_fenced(), "c", &[("b", &new_fenced()), ("c", &old_of_three())]);
    rig.standing.insert(id("b"), (true, 999_999, 4));
    let electorate = rig.issuance.electorate.digest();
    let renewal = Request { kind: Kind::Renewal, round: 1, epoch: Epoch(4), electorate, lasts_us: None };
    rig.issuance.claimed(rig.now(), &id("b"), &renewal);
    rig.pass(2, DURABLE);
    assert_eq!(rig.issuance.fence.as_ref().unwrap().elector.promised(rig.now().instant), None);
    assert_eq!(requests(&rig, Kind::Grant), 0);

    resigns(&mut rig, "c");
    rig.issuance.left(&id("c"));
    rig.pass(2, DURABLE);
    assert!(requests(&rig, Kind::Grant) > 0);
    assert_eq!(rig.seals(), NONE, "it has no majority yet");
}

#[test]
fn an_elector_waits_for_no_waiver_of_an_old_peer() {
    let rig = upgraded("a", &new_fenced(), "c", &[("b", &old_of_three()), ("c", &old_of_three())]);
    assert!(rig.issuance.stands_by());
}

#[test]
fn an_upgraded_peer_that_asks_for_failover_is_a_difference() {
    let mut explicit = upgraded("b", &config(), "b", &[("a", &new_plain())]);
    let keys = |rig: &Rig| {
        rig.issuance.differing().values().flatten().map(|one| one.key.clone()).collect::<Vec<_>>()
    };
    assert_eq!(keys(&explicit), ["failover"]);

    explicit.pass(21, DURABLE);
    let announced = explicit.pull_of("a").settings.clone().unwrap();
    let mut rig = upgraded("a", &new_plain(), "b", &[("b", &config())]);
    pulls(&mut rig, "b", announced);
    assert_eq!(keys(&rig), ["failover"]);
    assert_eq!(rig.issuance.able(), Err(Unfit::Outvoted));
}
