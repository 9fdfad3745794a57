//! Tests of the rotation: what any run of seeds covers, and that a correct cluster keeps each promise.

use std::collections::BTreeSet;

use super::*;
use crate::drill::play;
use crate::fuzz::profiles::PROFILES;
use crate::fuzz::trial::options;

#[test]
fn a_short_run_and_each_shard_of_one_have_every_promise_and_every_profile() {
    for (first, shards) in [(0, 1), (1_234_567, 1), (3, 2), (5, 8), (40, 16), (9, 100)] {
        let seeds = if shards == 1 { 4 * CYCLE } else { 60 * CYCLE };
        let mut names = BTreeSet::new();
        for seed in (0..seeds).map(|nth| first + nth * shards) {
            names.insert(match turn(seed).0 {
                Turn::Promise(promise) => promise.name,
                Turn::Profile(profile) => profile.name(),
                Turn::Medley => NAME,
            });
        }

        let all = promises().map(|promise| promise.name).chain(PROFILES.iter().map(|profile| profile.name()));
        assert_eq!(names, all.collect(), "from {first}, in steps of {shards}");
    }
}

#[test]
fn a_campaign_on_one_engine_never_leaves_it() {
    for venue in [Venue::Fast, Venue::Full, Venue::Turmoil] {
        assert!((0..4 * CYCLE).all(|seed| Promises.venue(seed, Mix::only(venue)) == venue), "{venue:?}");
    }
}

#[tier::ci]
#[test]
fn any_fifty_seeds_have_a_partition_a_kill_a_clock_step_and_a_failover_on_turmoil() {
    for first in [0, 50, 77_777, 1 << 40] {
        let seed = (first..first + 50).find(|seed| matches!(turn(*seed).0, Turn::Medley)).unwrap();
        let venue = Promises.venue(seed, Mix::ALL);
        assert_eq!(venue, Venue::Turmoil);

        let drill = Promises.draw(seed, venue);
        let reach = play(&drill, &options(&drill, venue, None), None).unwrap().reach;
        for verb in ["partition", "kill", "clock_step"] {
            assert!(reach.effective.contains(verb), "seed {seed} has no {verb}");
        }
        assert!(reach.events.contains("promoted"), "seed {seed} has no failover");
    }
}

/// A row whose situation misses its conditions would stay untried, or be tried only by luck.
#[tier::ci]
#[test]
fn the_situation_of_each_promise_meets_its_conditions_and_keeps_it() {
    let mut untried = Vec::new();

    for promise in promises() {
        let venue = least_venue(promise);
        let keeps_it = |seed| {
            let drill = situations::draw(promise, seed, venue, None).unwrap();
            let run = play(&drill, &options(&drill, venue, None), None).unwrap();

            assert_eq!(run.record.failure(), None, "{}, seed {seed}", promise.name);
            run.promises.iter().any(|result| result.name == promise.name)
        };
        if !(0..3).any(keeps_it) {
            untried.push(promise.name);
        }
    }
    assert_eq!(untried, [""; 0]);
}
