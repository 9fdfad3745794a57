//! Journals that are written by hand. Unit `n` sends its write at `n` seconds, and has its answer 100 ms later.

use std::sync::Arc;

use firedrill::scenario::stack::BuiltInCheck::{self, NoLostEffect, NoOrphanedEffect, NoRepeatedEffect};
use proptest::prelude::*;

use super::CallOutcome::{Done, NotDelivered, Unknown};
use super::Status::{Absent, Acknowledged, Possible};
use super::*;
use crate::workloads::http::{Headers, Request};

const SAMPLES: u64 = 3;
/// The first unit of the drill.
const FIRST: u64 = 10;
const IN_FLIGHT_MS: u64 = 50;
const IN_BACKGROUND_MS: u64 = 500;

fn at(unit: u64, delay_ms: u64) -> Instant {
    Instant::from_micros((unit * 1_000 + delay_ms) * 1_000)
}

fn marks(unit: u64) -> Marks {
    Marks { name: format!("zq{unit:05}"), values: vec![Some(format!("{}", unit + 500))] }
}

/// What the calls of a shop look like.
#[derive(Debug, Clone, Copy)]
struct Shop {
    body: fn(u64) -> String,
    delay_ms: u64,
}

const NAMED: Shop =
    Shop { body: |unit| format!(r#"{{"to": "Ada{}"}}"#, marks(unit).name), delay_ms: IN_BACKGROUND_MS };
const BY_ID: Shop =
    Shop { body: |unit| format!(r#"{{"note": "order_{}"}}"#, unit + 500), delay_ms: IN_BACKGROUND_MS };
const ANONYMOUS: Shop = Shop { body: |_| r#"{"amount": 5}"#.to_owned(), delay_ms: IN_FLIGHT_MS };

struct Drill {
    shop: Shop,
    effects: Effects,
    journal: Journal,
    units: Vec<Unit>,
    ties: Vec<Tie>,
}

impl Drill {
    fn learned(shop: Shop) -> Self {
        Self::learned_with(shop, |_| {})
    }

    fn learned_with(shop: Shop, change: impl FnOnce(&mut Self)) -> Self {
        let callee = Callee {
            name: "pay".to_owned(),
            is_declared: true,
            delivery: None,
            idempotency_key: None,
            no_effect: Vec::new(),
        };
        let effects = Effects { callees: vec![callee], ..Effects::default() };
        let mut drill =
            Self { shop, effects, journal: Journal::default(), units: Vec::new(), ties: Vec::new() };

        for unit in 1..=SAMPLES {
            drill.write(unit, Acknowledged).call(unit, Done);
        }
        change(&mut drill);
        drill.units.clear();

        let samples = (1..=SAMPLES).map(|unit| Sample { unit, marks: marks(unit), writes: 1 }).collect();
        let reading = at(5, 0)..=at(6, 0);
        let experiment =
            Experiment { steps: vec![(0, "order".to_owned())], samples, began_at: at(0, 0), reading };
        drill.ties =
            drill.effects.learn_from(&drill.journal, &experiment).iter().map(|lesson| lesson.tie).collect();
        drill
    }

    fn write(&mut self, unit: u64, status: Status) -> &mut Self {
        let write = Write {
            unit,
            step: 0,
            sent_at: at(unit, 0),
            ended_at: at(unit, 100),
            is_of_drill: unit >= FIRST,
            has_timed_out: false,
        };
        self.journal.writes.push(write);
        self.units.push(Unit {
            number: unit,
            marks: marks(unit),
            steps: [(0, status)].into(),
            deletion: None,
        });
        self
    }

    fn call(&mut self, unit: u64, outcome: CallOutcome) -> &mut Self {
        let body = (self.shop.body)(unit).into_bytes();
        let request = Request {
            method: "POST".to_owned(),
            target: "/charges".to_owned(),
            headers: Headers::default(),
            body,
        };
        let at = at(unit, self.shop.delay_ms);

        self.journal.calls.push(Call { service: "pay".to_owned(), request: Arc::new(request), at, outcome });
        self
    }

    /// Changes the last call.
    fn edit(&mut self, change: impl FnOnce(&mut Request, &mut Instant)) -> &mut Self {
        let call = self.journal.calls.last_mut().unwrap();
        change(Arc::make_mut(&mut call.request), &mut call.at);
        self
    }

    fn with_key(&mut self, key: &str) -> &mut Self {
        self.edit(|request, _| request.headers.0.push(("Idempotency-Key".to_owned(), key.to_owned())))
    }

    fn violations(&self) -> Vec<(BuiltInCheck, u64)> {
        let tally = self.effects.tally(&self.journal, &self.units, true);
        let mut violations: Vec<_> = tally.violations.iter().map(|it| (it.check, it.unit)).collect();
        violations.sort();
        violations
    }
}

#[test]
fn each_tie_tells_the_three_failures_apart() {
    for (shop, tie) in [(NAMED, Tie::Name), (BY_ID, Tie::Id), (ANONYMOUS, Tie::Time)] {
        let mut drill = Drill::learned(shop);
        drill.write(10, Acknowledged).call(10, Done);
        drill.write(11, Acknowledged).call(11, Done).call(11, Done);
        drill.write(12, Absent).call(12, Done);
        drill.write(13, Absent).write(14, Possible).call(14, Done);
        drill.write(15, Acknowledged).call(15, NotDelivered);

        assert_eq!(drill.ties, [tie]);
        assert_eq!(drill.violations(), [(NoRepeatedEffect, 11), (NoLostEffect, 15), (NoOrphanedEffect, 12)]);
    }
}

#[test]
fn calls_with_one_key_count_once_and_an_unknown_outcome_counts_either_way() {
    let mut drill = Drill::learned(NAMED);
    drill.write(10, Acknowledged).call(10, Done).with_key("a").call(10, Done).with_key("a");
    drill.write(11, Acknowledged).call(11, Unknown).call(11, Done);
    drill.write(12, Acknowledged).call(12, Unknown);
    drill.write(13, Absent).call(13, Unknown);
    assert_eq!(drill.violations(), []);

    // The provider takes the call of another order for a repetition.
    drill.write(14, Acknowledged).call(14, Done).with_key("a");
    assert_eq!(drill.violations(), [(NoLostEffect, 14)]);
}

#[test]
fn a_retry_that_has_lost_its_body_delivers_nothing() {
    let upload = |drill: &mut Drill, unit: u64, outcome, skipped: usize| {
        drill.call(unit, outcome).edit(|request, _| {
            request.method = "PUT".to_owned();
            request.target = format!("/files/{}", marks(unit).name);
            request.body = b"the report"[skipped..].to_vec();
        });
    };
    let mut drill = Drill::learned_with(NAMED, |drill| {
        drill.journal.calls.clear();
        (1..=SAMPLES).for_each(|unit| upload(drill, unit, Done, 0));
    });

    for (unit, first, skipped) in
        [(10, NotDelivered, 0), (11, NotDelivered, 10), (12, NotDelivered, 4), (13, Done, 10)]
    {
        upload(drill.write(unit, Acknowledged), unit, first, 0);
        upload(&mut drill, unit, Done, skipped);
    }

    let lost: Vec<u64> =
        drill.violations().into_iter().filter(|it| it.0 == NoLostEffect).map(|it| it.1).collect();
    assert_eq!(lost, [11, 12, 13]);
}

#[test]
fn a_call_without_a_tie_is_not_judged() {
    let untied = Drill::learned(Shop { delay_ms: IN_BACKGROUND_MS, ..ANONYMOUS });
    let irregular = Drill::learned_with(NAMED, |drill| _ = drill.call(2, Done));
    let of_reads = Drill::learned_with(NAMED, |drill| _ = drill.call(5, Done));

    for mut drill in [untied, irregular, of_reads] {
        drill.write(10, Acknowledged);
        assert_eq!((drill.violations(), drill.ties), (vec![], vec![Tie::None]));
    }
}

#[test]
fn a_dependency_that_reads_call_is_a_store() {
    let drill = Drill::learned_with(NAMED, |drill| {
        drill.effects.callees[0].is_declared = false;
        drill.call(5, Done).edit(|request, _| request.method = "GET".to_owned());
    });
    assert_eq!(drill.ties, []);
}

#[test]
fn one_refund_excuses_one_charge() {
    let mut drill = Drill::learned(NAMED);
    drill
        .write(10, Absent)
        .call(10, Done)
        .call(10, Done)
        .edit(|request, _| request.target = "/refunds".to_owned());
    assert_eq!(drill.violations(), []);

    drill.write(11, Absent).call(11, Done);
    assert_eq!(drill.violations(), [(NoOrphanedEffect, 11)]);
}

#[test]
fn a_deletion_may_cancel_only_an_effect_of_the_background() {
    for (shop, expected) in [(NAMED, vec![]), (ANONYMOUS, vec![(NoLostEffect, 10)])] {
        let mut drill = Drill::learned(shop);
        drill.write(10, Acknowledged).units[0].deletion = Some(1);
        assert_eq!(drill.violations(), expected);
    }
}

#[test]
fn time_ties_nothing_when_users_overlap() {
    let mut drill = Drill::learned(ANONYMOUS);
    drill.write(10, Acknowledged);

    let tally = drill.effects.tally(&drill.journal, &drill.units, false);
    assert_eq!((tally.violations.len(), tally.unjudged), (0, vec![0]));
}

#[test]
fn a_late_call_during_a_write_with_an_unknown_outcome_counts_for_the_acknowledged_one() {
    let mut drill = Drill::learned(ANONYMOUS);
    drill.write(FIRST, Acknowledged);
    drill.write(FIRST + 1, Possible).call(FIRST + 1, Done);

    assert_eq!(drill.violations(), []);
}

proptest! {
    /// Each write that has happened gets one call, however late.
    #[test]
    fn a_correct_shop_is_never_blamed(
        shop in prop::sample::select(vec![NAMED, BY_ID, ANONYMOUS]),
        writes in prop::collection::vec((prop::sample::select(vec![Acknowledged, Possible, Absent]), any::<bool>(), 0..5_u64), 0..12),
    ) {
        let mut drill = Drill::learned(shop);
        for (unit, (status, has_happened, late_by)) in (FIRST..).zip(writes) {
            drill.write(unit, status).call(unit, NotDelivered);
            if status == Acknowledged || status == Possible && has_happened {
                drill.call(unit, Done).edit(|_, time| *time = at(unit + late_by, IN_FLIGHT_MS));
            }
        }

        prop_assert_eq!(drill.violations(), []);
    }
}
