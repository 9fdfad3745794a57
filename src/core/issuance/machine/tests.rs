//! The machine alone, told by hand what peers and the disk say.

#![allow(clippy::wildcard_enum_match_arm, reason = "a test looks for one kind of message or event")]

mod clocks;
mod deploys;
mod elections;
mod pulls;
mod settings;
mod upgrade;

use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use super::*;
use crate::config::IssuanceConfig;
use crate::id::Seq;
use crate::issuance::decimal::Decimal;
use crate::issuance::fence::{Kind, Reply, Request, Verdict};
use crate::issuance::message::{Page, Probe, Pull, Standing, UnixMs};
use crate::issuance::row::{Fields, Row};
use crate::issuance::seal::Role;
use crate::issuance::window::Z;
use crate::time::WallTime;

const Z_US: u64 = 777_001;
/// A member that is up is heard within this time.
const HEARING: Duration = Duration::from_millis(4500);

fn id(name: &str) -> NodeId {
    NodeId::new(name).unwrap()
}

/// Silence 60, grace 40, check 16, pull 20: 46.6 s, 31.1 s, 12.4 s, 15.5 s.
fn config() -> IssuanceConfig {
    IssuanceConfig {
        issuer: id("a"),
        width: 1,
        rate: Decimal::from_units(999_999_999_999),
        genesis_ms: 0,
        max_elapsed_per_seal: 8,
        catchup_max_z: 0,
        failover: true,
        has_new_defaults: false,
        silence_z: Z(60),
        boot_grace_z: Z(40),
        check_z: Z(16),
        pull_z: Z(20),
        probe_timeout_ms: 2000,
        eligible: BTreeSet::new(),
        fencing: Fencing::None,
        fence_z: Z(45),
        detail_z: Z(5000),
    }
}

fn fenced() -> IssuanceConfig {
    IssuanceConfig { eligible: ["a", "b", "c"].map(id).into(), fencing: Fencing::Majority, ..config() }
}

/// A row of window `window` that covers one, as `issuer` would seal it at `epoch`.
fn row(issuer: &str, boot: u64, seq: u64, window: u64, epoch: u64) -> Stamped {
    let lease = Lease { epoch: Epoch(epoch), holder: id(issuer) };
    let row = Row::new(Fields {
        window: Window(window),
        from_window: Window(window - 1),
        elapsed: 1,
        rate: Decimal::from_units(999_999_999_999),
        phase: Some(Decimal::from_units(0)),
        genesis_pegged: true,
        lease: Some(lease),
    });
    let origin = Origin { node: id(issuer), boot: Incarnation(boot) };
    Stamped::one(origin, Seq(seq), Arc::new(row.unwrap()))
}

/// One machine with its clocks. The wall clock shows window 1,000,000 at the origin of the monotonic one.
struct Rig {
    issuance: Issuance,
    us: u64,
    wall_offset_us: i64,
    /// How far the peers' clocks are from the truth.
    peers_offset_us: i64,
    sent: Vec<(NodeId, Message)>,
    writes: Vec<(Token, Batch)>,
    events: Vec<IssuanceEvent>,
    /// Who answers probes, each at once: whether it is fit, its tip and its epoch.
    standing: BTreeMap<NodeId, (bool, u64, u64)>,
    /// Whether every member is in view, by the word of one that has run for long.
    knows_all: bool,
}

/// The wall clock at the origin, in microseconds: the first moment of window 1,000,000.
const WALL_US: i64 = 777_001_554_000;

impl Rig {
    fn new(me: &str, config: &IssuanceConfig) -> Self {
        Self::recovered(me, config, Recovered::default())
    }

    fn recovered(me: &str, config: &IssuanceConfig, recovered: Recovered) -> Self {
        let at = Now { instant: Instant::ZERO, wall: WallTime::from_unix_micros(WALL_US) };
        let issuance = Issuance::new(
            config,
            &id(me),
            Incarnation(77),
            recovered,
            &Seed::from_u64(3),
            at,
            &Rules::PROTOCOL,
        );
        let (sent, writes, events) = (Vec::new(), Vec::new(), Vec::new());
        let standing = BTreeMap::new();
        let mut rig = Self {
            issuance,
            us: 0,
            wall_offset_us: 0,
            peers_offset_us: 0,
            sent,
            writes,
            events,
            standing,
            knows_all: true,
        };
        rig.run();
        rig
    }

    fn now(&self) -> Now {
        let wall = WALL_US + i64::try_from(self.us).unwrap() + self.wall_offset_us;
        Now { instant: Instant::from_micros(self.us), wall: WallTime::from_unix_micros(wall) }
    }

    /// What the clocks of peers show.
    fn peers_wall(&self) -> WallTime {
        self.now().wall.offset_micros(self.peers_offset_us - self.wall_offset_us)
    }

    fn run(&mut self) {
        let now = self.now();
        self.issuance.look_around(now.instant, HEARING, |_| self.knows_all);
        for wish in self.issuance.run_due(now) {
            match wish {
                Wish::Send { to, message } => self.sent.push((to, message)),
                Wish::Persist { token, batch } => self.writes.push((token, batch)),
                Wish::Event(event) => self.events.push(event),
            }
        }
    }

    /// Runs every deadline of the next `z` ticks; the disk answers each write at once when `disk` says so.
    fn pass(&mut self, z: u64, disk: Option<Written>) {
        let until = self.us + z * Z_US;
        for _ in 0..100_000 {
            self.answer(disk);
            let due = self.issuance.next_deadline().as_micros();
            if due > until {
                break;
            }
            let stuck = self.us;
            self.us = due.max(self.us);
            let sent = self.sent.len();
            self.run();
            self.answer_probes(sent);
            assert!(
                self.issuance.next_deadline().as_micros() > stuck.min(self.us),
                "a deadline that was handled is still due"
            );
        }
        self.us = until;
        self.run();
        self.answer(disk);
    }

    fn answer(&mut self, disk: Option<Written>) {
        let Some(written) = disk else { return };
        while let Some((token, _)) = self.writes.pop() {
            let now = self.now();
            self.issuance.persisted(now, token, written);
            self.run();
        }
    }

    fn joins(&mut self, peer: &str) {
        self.issuance.joined(&id(peer));
        self.run();
    }

    /// The round of the latest pull sent to `peer`.
    fn pull_of(&self, peer: &str) -> Arc<Pull> {
        let pull = |(to, message): &(NodeId, Message)| match message {
            Message::Pull(pull) if *to == id(peer) => Some(Arc::clone(pull)),
            _ => None,
        };
        self.sent.iter().rev().find_map(pull).expect("a pull was sent")
    }

    fn page(&mut self, peer: &str, round: u64, more: bool, rows: Vec<Stamped>) {
        let now = self.now();
        let wall = self.peers_wall().into();
        let page = Page { round, more, wall, agreed: None, rows, heads: BTreeMap::new(), settings: None };
        self.issuance.page(now, &id(peer), page);
        self.run();
    }

    /// A peer answers the latest pull with everything there is.
    fn answers(&mut self, peer: &str, rows: Vec<Stamped>) {
        let round = self.pull_of(peer).round;
        self.page(peer, round, false, rows);
    }

    /// Whoever was sent a probe since `sent` and answers at all, does.
    fn answer_probes(&mut self, sent: usize) {
        let probe = |(to, message): &(NodeId, Message)| match message {
            Message::Probe(Probe { round }) => Some((to.clone(), *round)),
            _ => None,
        };
        let probes: Vec<_> = self.sent[sent..].iter().filter_map(probe).collect();
        for (peer, round) in probes {
            let Some(&(fit, tip, epoch)) = self.standing.get(&peer) else { continue };
            let now = self.now();
            let electorate = self.issuance.electorate.digest();
            let (tip, epoch) = (Some(Window(tip)), Some(Epoch(epoch)));
            let wall = self.peers_wall().into();
            let standing = Standing { round, fit, wall, electorate, tip, epoch };
            self.issuance.answered(now, &peer, standing);
            self.run();
        }
    }

    fn seals(&self) -> Vec<u64> {
        let sealed = self.events.iter().filter_map(|event| match event {
            IssuanceEvent::Sealed { window, .. } => Some(window.0),
            _ => None,
        });
        sealed.collect()
    }

    fn saw(&self, wanted: impl Fn(&IssuanceEvent) -> bool) -> usize {
        self.events.iter().filter(|event| wanted(event)).count()
    }
}

const NONE: [u64; 0] = [];
const DURABLE: Option<Written> = Some(Written::Durable);

#[test]
fn the_configured_issuer_bootstraps_after_its_grace_with_a_row_of_one_window() {
    let mut rig = Rig::new("a", &config());
    rig.pass(39, DURABLE);
    assert_eq!(rig.seals(), NONE, "the grace is not over");
    rig.pass(11, DURABLE);
    let seals = rig.seals();
    assert_eq!(seals, (1_000_040..=1_000_050).collect::<Vec<_>>(), "one a window, none left out");
    let spine = rig.issuance.spine();
    let first = spine.at(Window(1_000_040)).unwrap();
    assert_eq!((first.row.from_window, first.row.elapsed), (Window(1_000_039), 1));
    assert_eq!(first.row.epoch(), Some(Epoch(0)));
}

#[test]
fn a_row_is_in_no_page_before_it_is_durable_and_in_the_fold_at_once() {
    let mut rig = Rig::new("c", &config());
    rig.joins("b");
    rig.answers("b", vec![row("a", 5, 1, 900, 0)]);
    assert_eq!(rig.issuance.spine().fold().tip, Some(Window(900)));
    let now = rig.now();
    let rows_of = |rig: &mut Rig| {
        rig.issuance.pulled(now, &id("b"), &Pull::default());
        rig.run();
        match rig.sent.pop() {
            Some((_, Message::Page(page))) => page.rows.len(),
            other => panic!("no page: {other:?}"),
        }
    };
    assert_eq!(rows_of(&mut rig), 0);
    rig.answer(DURABLE);
    assert_eq!(rows_of(&mut rig), 1);
}

#[test]
fn one_row_at_a_time_waits_for_the_disk() {
    let mut rig = Rig::new("a", &config());
    rig.pass(50, None);
    assert_eq!(rig.writes.len(), 1);
    assert_eq!(rig.saw(|event| matches!(event, IssuanceEvent::Sealing { .. })), 1);
    assert_eq!(rig.seals(), NONE);
}

#[test]
fn a_refused_row_is_given_up_and_the_next_window_is_tried_anew() {
    let mut rig = Rig::new("a", &config());
    rig.pass(45, Some(Written::Refused));
    assert!(rig.saw(|event| matches!(event, IssuanceEvent::SealRefused { .. })) > 1);
    assert_eq!(rig.saw(|event| matches!(event, IssuanceEvent::DiskRefused {})), 1, "told once");
    assert_eq!(rig.issuance.spine().fold().tip, None);
    rig.pass(3, DURABLE);
    let first = rig.issuance.spine().durable().next().unwrap();
    assert_eq!(first.seq, Seq(1), "no number was lost");
}

#[test]
fn replicated_rows_of_a_refused_batch_are_written_again() {
    let mut rig = Rig::new("c", &config());
    rig.joins("b");
    rig.answers("b", vec![row("a", 5, 1, 900, 0)]);
    rig.answer(Some(Written::Refused));
    assert_eq!(rig.issuance.spine().durable_rows(), 0);
    rig.pass(3, DURABLE);
    assert_eq!(rig.issuance.spine().durable_rows(), 1);
}

/// An issuer with two live peers that have told it everything, held for `z` ticks and run again.
fn held(z: u64) -> Rig {
    let mut rig = Rig::new("a", &config());
    rig.joins("b");
    rig.joins("c");
    rig.answers("b", vec![]);
    rig.answers("c", vec![]);
    rig.pass(10, DURABLE);
    rig.events.clear();
    rig.us += z * Z_US;
    rig.run();
    rig
}

#[test]
fn an_issuer_that_was_held_asks_every_peer_again_before_it_seals() {
    let mut rig = held(70);
    rig.pass(2, DURABLE);
    assert_eq!(rig.seals(), NONE, "nobody has told what happened meanwhile");
    rig.answers("b", vec![row("b", 9, 1, 1_000_075, 1)]);
    rig.answers("c", vec![]);
    rig.pass(5, DURABLE);
    assert_eq!(rig.seals(), NONE, "another holds the lease");
    assert_eq!(rig.issuance.role_at_last(), Role::Replica);
}

#[test]
fn an_issuer_that_was_held_goes_on_when_its_peers_have_no_news() {
    let mut rig = held(70);
    rig.answers("b", vec![]);
    rig.answers("c", vec![]);
    rig.pass(2, DURABLE);
    assert_eq!(rig.seals().len(), 3, "one at once, and one a window");
    let mut alone = held(70);
    alone.pass(39, DURABLE);
    assert_eq!(alone.seals(), NONE);
    alone.pass(3, DURABLE);
    assert!(!alone.seals().is_empty(), "nobody answers, and the grace is over");
}

#[test]
fn a_wake_up_that_is_a_little_late_is_no_break() {
    let mut rig = held(5);
    rig.pass(1, DURABLE);
    assert!(!rig.seals().is_empty());
}

#[test]
fn an_issuer_that_sees_a_higher_lease_stands_down_at_once_even_with_a_stalled_disk() {
    let mut rig = Rig::new("a", &config());
    rig.pass(45, DURABLE);
    assert_eq!(rig.issuance.role_at_last(), Role::Issuer(Some(Epoch(0))));
    rig.joins("b");
    rig.pass(2, None);
    rig.answers("b", vec![row("b", 9, 1, 1_000_047, 1)]);
    assert_eq!(rig.issuance.role_at_last(), Role::Replica);
    assert_eq!(rig.saw(|event| matches!(event, IssuanceEvent::Demoted { .. })), 1);
    let stamped = rig.saw(|event| matches!(event, IssuanceEvent::Sealing { .. }));
    rig.pass(30, DURABLE);
    assert_eq!(rig.saw(|event| matches!(event, IssuanceEvent::Sealing { .. })), stamped);
}

#[test]
fn a_promoted_node_that_restarts_is_the_issuer_still() {
    let rows = vec![row("a", 5, 1, 999_900, 0), row("b", 9, 1, 999_990, 1)];
    let mut rig = Rig::recovered("b", &config(), Recovered { rows, ..Recovered::default() });
    rig.pass(45, DURABLE);
    assert_eq!(rig.issuance.role_at_last(), Role::Issuer(Some(Epoch(1))));
    assert!(!rig.seals().is_empty());
}

#[test]
fn every_boot_numbers_its_rows_in_a_stream_of_its_own() {
    // The wall clock shows the incarnation of an earlier boot again: 77.
    let rows = vec![row("a", 77, 1, 999_900, 0)];
    let mut rig = Rig::recovered("a", &config(), Recovered { rows, ..Recovered::default() });
    rig.pass(45, DURABLE);
    let boots: BTreeSet<u64> = rig.issuance.spine().durable().map(|entry| entry.origin.boot.0).collect();
    assert!(boots.len() == 2 && boots.first() == Some(&77), "{boots:?}");
}

#[test]
fn an_operator_stops_the_issuer_and_lets_it_go_on() {
    let mut rig = Rig::new("a", &config());
    rig.pass(45, DURABLE);
    let before = rig.seals().len();
    rig.issuance.pause(true);
    rig.pass(5, DURABLE);
    assert_eq!(rig.seals().len(), before);
    rig.issuance.pause(false);
    rig.pass(1, DURABLE);
    assert!(rig.seals().len() > before);
    let last = rig.issuance.spine().winners().last().unwrap();
    assert!(last.row.elapsed <= 8);
}

#[test]
fn a_clock_an_hour_ahead_of_two_others_does_not_seal() {
    let mut rig = Rig::new("a", &config());
    for peer in ["b", "c"] {
        rig.joins(peer);
        rig.answers(peer, vec![]);
    }
    rig.pass(3, DURABLE);
    let before = rig.seals().len();
    assert!(before > 0);
    rig.wall_offset_us = 3_600_000_000;
    rig.pass(2, DURABLE);
    assert_eq!(rig.seals().len(), before);
    assert_eq!(rig.saw(|event| matches!(event, IssuanceEvent::ClockAhead { .. })), 1);
}

#[test]
fn windows_sealed_by_a_clock_ahead_are_announced_as_a_wait() {
    let mut rig = Rig::new("b", &config());
    rig.peers_offset_us = 3_600_000_000;
    rig.joins("a");
    rig.answers("a", vec![row("a", 5, 1, 1_004_600, 0)]);
    assert_eq!(rig.saw(|event| matches!(event, IssuanceEvent::TipAheadOfClock { wait_z: Z(4601) })), 1);
}

#[test]
fn a_frozen_wall_clock_does_not_make_the_machine_spin() {
    let mut rig = Rig::new("a", &config());
    rig.pass(45, DURABLE);
    let mut calls = 0;
    let until = rig.us + 10_000_000;
    while rig.issuance.next_deadline().as_micros() < until {
        let due = rig.issuance.next_deadline().as_micros();
        rig.wall_offset_us -= i64::try_from(due - rig.us).unwrap();
        rig.us = due;
        rig.run();
        rig.answer(DURABLE);
        calls += 1;
    }
    assert!(calls < 1_100, "{calls} calls in 10 s");
}

#[test]
fn unix_milliseconds_travel_whole_and_never_negative() {
    assert_eq!(UnixMs::from(WallTime::from_unix_ms(-5)), UnixMs(0));
    assert_eq!(WallTime::from(UnixMs(u64::MAX)), WallTime::from_unix_ms(i64::MAX));
}

/// A page of `rows` rows of a.5 from number `first` on; the stream reaches `last`.
fn part(rig: &mut Rig, first: u64, rows: u64, last: u64) {
    let round = rig.pull_of("a").round;
    let end = first + rows;
    let now = rig.now();
    let heads = if end > last { BTreeMap::new() } else { [("a.5".parse().unwrap(), Seq(last))].into() };
    let rows = (first..end).map(|seq| row("a", 5, seq, 900 + seq, 0)).collect();
    let page =
        Page { round, more: end <= last, wall: now.wall.into(), agreed: None, rows, heads, settings: None };
    rig.issuance.page(now, &id("a"), page);
    rig.run();
}

fn pulls(rig: &Rig) -> usize {
    rig.sent.iter().filter(|(_, message)| matches!(message, Message::Pull(_))).count()
}

#[test]
fn a_pull_goes_on_as_soon_as_the_disk_has_room() {
    let mut rig = Rig::new("c", &config());
    rig.joins("a");
    part(&mut rig, 1, 10, 9000);
    assert_eq!(pulls(&rig), 2, "the first write is under way, and there is room for more");
    part(&mut rig, 11, 2000, 9000);
    assert_eq!(pulls(&rig), 2, "too many rows wait");
    rig.answer(DURABLE);
    assert_eq!(pulls(&rig), 3);
}

#[test]
fn who_lacks_rows_of_a_dead_issuer_is_no_successor_until_an_operator_gives_them_up() {
    let mut rig = Rig::new("b", &config());
    rig.joins("a");
    part(&mut rig, 1, 10, 4000);
    assert_eq!(rig.issuance.accept_loss(), Err(crate::io::Refusal::RowsArriving));
    rig.issuance.gone(&id("a"));
    rig.pass(120, DURABLE);
    assert_eq!(rig.issuance.missing_rows(), 3990);
    assert_eq!(rig.issuance.able(), Err(crate::issuance::election::Unfit::LacksRows));
    assert_eq!(rig.saw(|event| matches!(event, IssuanceEvent::Promoted { .. })), 0);

    assert_eq!(rig.issuance.accept_loss(), Ok(3990));
    rig.pass(20, DURABLE);
    assert_eq!(rig.saw(|event| matches!(event, IssuanceEvent::Promoted { .. })), 1);
    assert!(!rig.seals().is_empty());
}

#[test]
fn the_last_rows_of_a_dead_issuer_are_given_up_by_whoever_takes_over() {
    for (last, promoted) in [(50, 1), (60, 0)] {
        let mut rig = Rig::new("b", &config());
        rig.joins("a");
        part(&mut rig, 1, 10, last);
        rig.issuance.gone(&id("a"));
        rig.pass(55, DURABLE);
        assert_eq!(rig.issuance.missing_rows(), last - 10, "the silence is not over");
        rig.pass(65, DURABLE);
        assert_eq!(rig.saw(|event| matches!(event, IssuanceEvent::Promoted { .. })), promoted, "{last}");
    }
}

#[test]
fn what_is_missing_is_written_to_disk_and_passed_on() {
    let mut rig = Rig::new("b", &config());
    rig.joins("a");
    rig.answer(DURABLE);
    part(&mut rig, 1, 10, 4000);
    let (_, batch) = rig.writes.last().unwrap().clone();
    let recovered = Recovered { rows: batch.rows, heads: batch.heads, ..Recovered::default() };
    let mut rig = Rig::recovered("b", &config(), recovered);
    assert_eq!(rig.issuance.missing_rows(), 3990);

    let now = rig.now();
    rig.issuance.pulled(now, &id("c"), &Pull::default());
    rig.run();
    let Some((_, Message::Page(page))) = rig.sent.pop() else { panic!("no page") };
    assert_eq!((page.rows.len(), page.more), (10, false));
    assert_eq!(page.heads, [("a.5".parse().unwrap(), Seq(4000))].into());
}

#[test]
fn a_restarted_holder_seals_only_when_it_has_its_rows_again() {
    let recovered = Recovered { rows: vec![row("a", 5, 1, 901, 0)], ..Recovered::default() };
    let mut rig = Rig::recovered("a", &config(), recovered);
    let b = id("b");
    rig.joins("b");
    let round = rig.pull_of("b").round;
    let now = rig.now();
    let heads = BTreeMap::from([("a.5".parse().unwrap(), Seq(3))]);
    rig.issuance.page(
        now,
        &b,
        Page { round, more: true, wall: now.wall.into(), agreed: None, rows: vec![], heads, settings: None },
    );
    rig.pass(60, DURABLE);
    assert_eq!(rig.seals(), NONE, "its grace is over, and b has more");
    rig.answers("b", vec![row("a", 5, 2, 902, 0), row("a", 5, 3, 903, 0)]);
    rig.pass(2, DURABLE);
    assert!(!rig.seals().is_empty());
}
