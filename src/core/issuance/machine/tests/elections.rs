//! Who is promoted, who stands down, and what a fence lets through.

use super::*;

/// A replica whose issuer `a` fell silent, with `c` beside it.
fn silent(config: &IssuanceConfig) -> Rig {
    let mut rig = Rig::new("b", config);
    rig.joins("a");
    rig.joins("c");
    rig.answers("a", vec![row("a", 5, 1, 1_000_000, 0)]);
    rig.issuance.gone(&id("a"));
    rig.pass(60, DURABLE);
    rig
}

#[test]
fn the_first_ranked_fit_candidate_promotes_itself_and_resumes_from_the_shared_tip() {
    let mut rig = silent(&config());
    rig.standing.insert(id("c"), (true, 1_000_000, 0));
    rig.pass(20, DURABLE);
    assert_eq!(rig.saw(|event| matches!(event, IssuanceEvent::Promoted { epoch: Epoch(1) })), 1);
    let first = rig.issuance.spine().durable().find(|entry| entry.origin.node == id("b")).unwrap();
    assert_eq!((first.row.from_window, first.row.elapsed), (Window(1_000_000), 8));
    assert_eq!(first.row.epoch(), Some(Epoch(1)));
}

#[test]
fn a_node_that_was_held_has_a_grace_again() {
    let mut rig = silent(&config());
    rig.us += 120 * Z_US;
    rig.pass(39, DURABLE);
    assert_eq!(rig.saw(|event| matches!(event, IssuanceEvent::Promoted { .. })), 0);
    rig.pass(20, DURABLE);
    assert_eq!(rig.saw(|event| matches!(event, IssuanceEvent::Promoted { .. })), 1);
}

#[test]
fn a_candidate_is_counted_among_the_field_after_it_left_the_view() {
    let rig = silent(&config());
    assert_eq!(rig.issuance.candidates().len(), 3);
}

#[test]
fn a_fit_holder_that_answers_is_not_replaced() {
    let mut rig = silent(&config());
    for peer in ["a", "c"] {
        rig.standing.insert(id(peer), (true, 1_000_000, 0));
    }
    rig.pass(70, DURABLE);
    assert_eq!(rig.saw(|event| matches!(event, IssuanceEvent::Promoted { .. })), 0);
    assert_eq!(rig.issuance.decision().unwrap().index(), 6);
}

#[test]
fn a_promotion_lapses_when_the_disk_refuses() {
    let mut rig = silent(&config());
    rig.standing.insert(id("c"), (true, 1_000_000, 0));
    rig.pass(20, Some(Written::Refused));
    assert_eq!(rig.saw(|event| matches!(event, IssuanceEvent::PromotionLapsed { .. })), 1);
    assert_eq!(rig.issuance.promoted(), None);
    assert_eq!(rig.issuance.role_at_last(), Role::Replica);
}

/// `b` promoted to epoch 1 with its first row under way, when a row of `rival` at that epoch arrives.
fn duel(rival: &str) -> Rig {
    let mut rig = silent(&config());
    rig.standing.insert(id("c"), (true, 1_000_000, 0));
    rig.pass(20, None);
    assert_eq!(rig.writes.len(), 1);
    rig.page("c", 0, false, vec![row(rival, 9, 1, 1_000_078, 1)]);
    rig
}

#[test]
fn a_row_under_way_that_will_hold_the_lease_is_awaited_before_standing_down() {
    for (written, demoted) in [(Written::Durable, 0), (Written::Refused, 1)] {
        let mut rig = duel("c");
        let demotions = |rig: &Rig| rig.saw(|event| matches!(event, IssuanceEvent::Demoted { .. }));
        assert_eq!((demotions(&rig), rig.issuance.role_at_last()), (0, Role::Replica));
        rig.answer(Some(written));
        assert_eq!((demotions(&rig), rig.issuance.role_at_last().is_issuer()), (demoted, demoted == 0));
    }
}

#[test]
fn a_row_under_way_that_will_not_hold_the_lease_is_not_awaited() {
    let rig = duel("a");
    assert_eq!(rig.saw(|event| matches!(event, IssuanceEvent::Demoted { .. })), 1);
}

#[test]
fn with_fencing_nothing_is_sealed_before_a_majority_has_promised() {
    let mut rig = Rig::new("a", &fenced());
    for peer in ["b", "c"] {
        rig.joins(peer);
        rig.answers(peer, vec![]);
    }
    // Its own elector is starting for 45 Z. It asks once more after that, and an answer to that request still counts.
    rig.pass(50, DURABLE);
    assert_eq!(rig.seals(), NONE);
    let request = |rig: &Rig| {
        rig.sent.iter().rev().find_map(|(to, message)| match message {
            Message::Claim(request) if *to == id("b") => Some(*request),
            _ => None,
        })
    };
    let Some(Request { round, kind, electorate, .. }) = request(&rig) else { panic!("b was not asked") };
    assert_eq!(kind, Kind::Renewal);
    let promised = Reply { round, electorate, verdict: Verdict::Promised, lasts_us: None };
    rig.issuance.voted(&id("b"), &promised);
    rig.run();
    rig.pass(2, DURABLE);
    assert!(!rig.seals().is_empty(), "its own promise and b's are a majority of three");
    assert_eq!(rig.saw(|event| matches!(event, IssuanceEvent::FenceHeld { .. })), 1);
    let sealed = rig.seals().len();
    rig.pass(60, DURABLE);
    assert!(rig.seals().len() < sealed + 46, "the promise runs out");
    assert_eq!(rig.saw(|event| matches!(event, IssuanceEvent::FenceLost {})), 1);
}

#[test]
fn an_elector_answers_when_its_epoch_is_durable() {
    let mut rig = Rig::new("b", &fenced());
    rig.pass(50, DURABLE);
    let electorate = rig.issuance.electorate.digest();
    let request = Request { kind: Kind::Grant, round: 9, epoch: Epoch(3), electorate, lasts_us: None };
    let votes =
        |rig: &Rig| rig.sent.iter().filter(|(_, message)| matches!(message, Message::Vote(_))).count();
    let now = rig.now();
    rig.issuance.claimed(now, &id("c"), &request);
    rig.run();
    assert_eq!(votes(&rig), 0);
    assert_eq!(rig.writes.last().unwrap().1.promised.map(|record| record.epoch), Some(Epoch(3)));
    rig.answer(DURABLE);
    assert_eq!(votes(&rig), 1);
}

/// A replica that has a row of the issuer `a`, with `c` beside it, after its grace and before a silence is over.
fn replica(config: &IssuanceConfig) -> Rig {
    let mut rig = Rig::new("b", config);
    rig.joins("a");
    rig.joins("c");
    rig.answers("a", vec![row("a", 5, 1, 1_000_000, 0)]);
    rig.standing.insert(id("c"), (true, 1_000_000, 0));
    rig.pass(45, DURABLE);
    rig
}

#[test]
fn nobody_waits_for_a_silence_once_the_issuer_said_goodbye() {
    let promoted = |event: &IssuanceEvent| matches!(event, IssuanceEvent::Promoted { epoch: Epoch(1) });
    for (says_goodbye, returns, takes_over) in [(true, false, 1), (false, false, 0), (true, true, 0)] {
        let mut rig = replica(&config());
        if says_goodbye {
            rig.issuance.left(&id("a"));
        } else {
            rig.issuance.gone(&id("a"));
        }
        if returns {
            rig.issuance.joined(&id("a"));
        }
        rig.pass(2, DURABLE);
        assert_eq!(rig.saw(promoted), takes_over, "{says_goodbye} {returns}");
    }
}

#[test]
fn an_issuer_that_stops_gives_away_what_nobody_asked_for() {
    let mut rig = Rig::new("a", &config());
    assert!(rig.issuance.last_words(rig.now()).is_empty(), "it has not issued");
    rig.joins("b");
    rig.pass(100, DURABLE);
    let words = rig.issuance.last_words(rig.now());
    let [(heirs, Message::Page(page))] = &words[..] else { panic!("{words:?}") };
    assert_eq!((&heirs[..], page.rows.len()), (&[id("b")][..], 41), "as many as two pulls may hold");
    let last = rig.issuance.spine().durable().last().unwrap();
    assert_eq!(page.rows.last().unwrap().row.window, last.row.window);
}
