//! A node that has just started, beside others that stop; and what a node says when nobody issues.

use super::*;
use crate::issuance::election::Unfit;
use crate::issuance::standstill::Standstill;

/// A node that restarts with one row of `a`, and has heard and asked these peers.
fn restarted(me: &str, config: &IssuanceConfig, knows_all: bool, peers: &[&str]) -> Rig {
    let rows = vec![row("a", 5, 1, 999_999, 0)];
    let mut rig = Rig::recovered(me, config, Recovered { rows, had_peers: true, ..Recovered::default() });
    rig.knows_all = knows_all;
    for peer in peers {
        rig.joins(peer);
    }
    for peer in peers {
        rig.answers(peer, vec![]);
    }
    rig
}

fn promotions(rig: &Rig) -> usize {
    rig.saw(|event| matches!(event, IssuanceEvent::Promoted { .. }))
}

#[test]
fn a_holder_that_returns_waits_until_everybody_who_is_up_can_have_been_heard() {
    for (knows_all, waits) in [(true, false), (false, true)] {
        let mut rig = restarted("a", &config(), knows_all, &["c"]);
        rig.pass(5, DURABLE);
        assert_eq!((rig.seals().is_empty(), !rig.issuance.stands_by()), (waits, waits));
        rig.pass(2, DURABLE);
        assert!(!rig.seals().is_empty() && rig.issuance.stands_by());
    }
}

#[test]
fn after_a_goodbye_a_node_that_stands_by_takes_over_in_its_grace_and_no_other_does() {
    for knows_all in [true, false] {
        let mut rig = restarted("b", &config(), knows_all, &["a", "c"]);
        rig.standing.insert(id("c"), (true, 999_999, 0));
        assert_eq!(rig.issuance.stands_by(), knows_all);
        rig.issuance.left(&id("a"));
        rig.pass(2, DURABLE);
        assert_eq!(promotions(&rig), usize::from(knows_all));
    }
}

#[test]
fn a_node_that_restarts_alone_is_not_waited_for() {
    let mut rig = restarted("b", &config(), false, &[]);
    assert!(!rig.issuance.stands_by());
    rig.pass(6, DURABLE);
    assert!(rig.issuance.stands_by());
}

#[test]
fn an_elector_stands_by_once_all_others_have_waived_or_its_promises_have_run_out() {
    for waivers in [&["a", "c"][..], &["c"]] {
        let mut rig = restarted("b", &fenced(), true, &["a", "c"]);
        let notice = |(_, message): &(NodeId, Message)| match message {
            Message::Vote(notice) => Some(*notice),
            _ => None,
        };
        let Reply { round, electorate, .. } = rig.sent.iter().find_map(notice).expect("a notice was sent");
        for from in waivers {
            assert!(!rig.issuance.stands_by());
            let waiver = Request { kind: Kind::Release, round, epoch: Epoch(0), electorate, lasts_us: None };
            rig.issuance.claimed(rig.now(), &id(from), &waiver);
            rig.run();
        }
        assert_eq!(rig.issuance.stands_by(), waivers.len() == 2);
        rig.pass(44, DURABLE);
        assert_eq!(rig.issuance.stands_by(), waivers.len() == 2);
        rig.pass(2, DURABLE);
        assert!(rig.issuance.stands_by());
    }
}

#[test]
fn a_standstill_is_told_with_its_reason_once_a_failover_would_be_over() {
    let others = IssuanceConfig { eligible: ["a", "c"].map(id).into(), ..config() };
    let plain = IssuanceConfig { failover: false, ..config() };
    for (me, config, paused, why) in [
        ("a", config(), false, None),
        ("a", config(), true, Some(Standstill::Unable(Unfit::Paused))),
        ("a", fenced(), false, Some(Standstill::NoMajority)),
        ("b", config(), false, Some(Standstill::NoOtherCandidate)),
        ("b", plain, false, Some(Standstill::IssuerAway)),
        ("b", others, true, Some(Standstill::Elsewhere)),
    ] {
        let mut rig = restarted(me, &config, true, &[]);
        rig.issuance.pause(paused);
        rig.pass(98, DURABLE);
        assert_eq!(rig.issuance.standstill(), None, "{why:?}");
        rig.pass(2, DURABLE);
        assert_eq!(rig.issuance.standstill(), why);
        let gauge = rig.issuance.series().into_iter().find(|series| series.name.ends_with("_standstill"));
        assert_eq!(gauge.unwrap().value, u64::from(why.is_some()));
    }
}
