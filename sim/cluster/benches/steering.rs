//! Steered against drawn: seeds until a drill notices that a guard is off, from the same starts, in one run.
//!
//! `cargo bench -p firedrill-drills --bench steering -- gossip demotion` takes the guards of a profile, or single ones; without names,
//! all. It counts seeds and not time, so it needs no criterion, and its table is the same on every machine.

use std::sync::Arc;

use firedrill::seeds::{Seeds, Shard};
use firedrill::steer::{Drills as _, Steering};
use firedrill_drills::fuzz::Mix;
use firedrill_drills::fuzz::campaign::{Plan, Wish, play_with};
use firedrill_drills::fuzz::sabotage::{STARTS, profile_of};
use firedrill_drills::fuzz::steer::Corpus;
use firedrill_drills::sabotage::{SABOTAGE, Sabotage};

/// Seeds after which a start counts as a miss.
const SEEDS_MAX: u64 = 1_000;

/// Seeds until the guard is missed, if it is.
fn caught(sabotage: &'static Sabotage, start: u64, varies: bool) -> Option<u64> {
    let plan = Plan {
        profile: profile_of(sabotage),
        mix: Mix::ALL,
        sabotage: Some(sabotage),
        seeds: Seeds { from: start * 1_000_000, to: start * 1_000_000 + SEEDS_MAX },
        shard: Shard::WHOLE,
        jobs: std::thread::available_parallelism().map_or(1, usize::from),
        fail_fast: true,
    };
    let corpus = Arc::new(Corpus::new(Steering { varies, ..Steering::default() }, Vec::new()));
    let report = play_with(&plan, &corpus, &mut |_| Wish::GoOn).expect("what is drawn can run");
    let drill = plan.drill(&corpus, report.failures.first()?.seeds[0]);
    // A drill that fails with its guard, too, has caught nothing.
    Plan { sabotage: None, ..plan }.reach(&drill).map(|_| report.totals.seeds)
}

#[expect(clippy::print_stdout, reason = "the table is what the bench is run for")]
fn main() {
    let names: Vec<String> = std::env::args().skip(1).filter(|word| !word.starts_with('-')).collect();
    let is_named = |row: &&Sabotage| {
        names.is_empty() || names.iter().any(|name| name == row.guard || name == row.profile)
    };
    println!(
        "catches in {STARTS} starts, and the seeds played for them\n{:<38}{:>14}{:>14}",
        "", "drawn", "steered"
    );
    for row in SABOTAGE.iter().filter(is_named).filter(|row| row.uncaught.is_none()) {
        let [drawn, steered] = [false, true].map(|varies| {
            let starts: Vec<Option<u64>> = (0..STARTS).map(|start| caught(row, start, varies)).collect();
            let seeds: u64 = starts.iter().map(|seeds| seeds.unwrap_or(SEEDS_MAX)).sum();
            format!("{} in {seeds:>4}", starts.iter().flatten().count())
        });
        println!("{:<10}{:<28}{drawn:>14}{steered:>14}", row.profile, row.guard);
    }
}
