//! Tests of the rotation: what any run of seeds covers, and that a correct cluster keeps each promise.

use std::collections::BTreeSet;

use super::*;
use crate::drill::play;
use crate::fuzz::profiles::PROFILES;
use crate::fuzz::trial::options;
use crate::oracles::promises::monitor::EVALUATES_EVERY_STEP;
use firedrill::campaign::PromiseOutcome;

#[test]
fn a_short_run_and_each_shard_of_one_have_every_promise_and_every_profile() {
    for (first, shards) in [(0, 1), (1_234_567, 1), (3, 2), (5, 8), (40, 16), (9, 100)] {
        let seeds = if shards == 1 { 200 } else { 60 * CYCLE };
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

#[test]
fn any_thousand_seeds_play_every_promise_with_the_default_the_deployed_and_random_settings() {
    for first in [0, 1_234_567] {
        let mut played = BTreeSet::new();
        for seed in first..first + 1_000 {
            let Turn::Promise(promise) = turn(seed).0 else { continue };
            let settings = match source(seed) {
                Source::File(file) => file.name.as_str(),
                Source::Defaults => "defaults",
                Source::Random => "random",
            };
            played.insert((promise.name, settings));
        }
        assert_eq!(played.len(), 3 * promises().count(), "from {first}");
    }
}

/// Plays the situation of each promise. Returns the promises that cannot be drawn, each with what it lacks.
///
/// A row whose situation misses its conditions would stay unjudged, or be judged only by luck.
fn judge_each_promise(source: Source<'_>, is_played: fn(&Promise) -> bool) -> Vec<(&'static str, Lack)> {
    let mut unplayed = Vec::new();
    let mut unjudged = Vec::new();

    for promise in promises() {
        let venue = least_venue(promise);
        if let Err(lack) = situations::draw(promise, 0, venue, source) {
            unplayed.push((promise.name, lack));
            continue;
        }

        let is_judged = |seed| {
            let drill = situations::draw(promise, seed, venue, source).unwrap();
            let run = play(&drill, &options(&drill, venue, None), None).unwrap();

            assert_eq!(run.record.failure(), None, "{}, seed {seed}", promise.name);
            run.promises.iter().any(|result| result.name == promise.name && result.has_passed())
        };
        if is_played(promise) && !(0..4).any(is_judged) {
            unjudged.push(promise.name);
        }
    }
    assert_eq!(unjudged, [""; 0]);
    unplayed
}

#[tier::ci]
#[test]
fn each_promise_is_judged_with_random_settings() {
    assert_eq!(judge_each_promise(Source::Random, |_| true), []);
}

#[tier::nightly]
#[test]
fn each_promise_is_judged_with_the_default_settings() {
    assert_eq!(judge_each_promise(Source::Defaults, |_| true), []);
}

#[tier::ci]
#[test]
fn each_promise_is_judged_with_the_deployed_settings_unless_it_is_about_others() {
    // Take-over and state folders matter most to the promises about the whole node.
    let is_played = |promise: &Promise| tier::is_nightly!() || least_venue(promise) == Venue::Turmoil;
    let unplayed = judge_each_promise(Source::File(&DEPLOYED), is_played);

    let lacks: BTreeSet<Lack> = unplayed.iter().map(|(_, lack)| *lack).collect();
    let others =
        ["an account in [config.netting.credit]", "issuance without fencing", "nodes.seeds = \"first\""];
    assert_eq!((lacks, unplayed.len()), (others.into(), 12), "{unplayed:?}");
}

/// The monitor evaluates a promise only after the steps that may affect it. If it overlooks such a step, a deadline never starts, and a
/// node that misses that deadline passes.
#[tier::nightly]
#[test]
fn no_promise_is_judged_only_if_every_step_is_evaluated() {
    let mut overlooked = BTreeSet::new();

    for (promise, seed) in promises().flat_map(|promise| (0..4).map(move |seed| (promise, seed))) {
        let venue = least_venue(promise);
        let drill = situations::draw(promise, seed, venue, Source::Random).unwrap();
        let kept = |evaluates_every_step| -> BTreeSet<&str> {
            EVALUATES_EVERY_STEP.set(evaluates_every_step);
            let run = play(&drill, &options(&drill, venue, None), None).unwrap();

            assert_eq!(run.record.failure(), None, "{}, seed {seed}", promise.name);
            run.promises.iter().filter(|result| result.has_passed()).map(|result| result.name).collect()
        };

        let missing = &kept(true) - &kept(false);
        overlooked.extend(missing.into_iter().map(|name| (name, promise.name, seed)));
    }
    assert_eq!(overlooked, BTreeSet::new());
}

/// The successor's last row is 8 s old, so it cannot ask before the promises have expired. The manual allows 80 s at most.
#[test]
fn a_fenced_failover_with_the_default_settings_gets_no_time_for_a_refused_request() {
    let kill = Planned { at_ms: 70_000, lasts_ms: None, action: on("kill", one(HostIx(0))) };
    let mut hosts = DEPLOYED.hosts.clone();
    hosts.iter_mut().for_each(|host| host.netting = None);
    let drill = Scenario { hosts, ..planned::drill(NAME, 1, 125_000, vec![kill]) };

    let run = play(&drill, &options(&drill, Venue::Fast, None), None).unwrap();
    let result = run.promises.iter().find(|result| result.name == "fenced_issuer_replaced").unwrap();
    let PromiseOutcome::Kept(Some(timing)) = result.outcome else { panic!("{result:?}") };

    let deadline_us = serde_json::to_value(timing).unwrap()["deadline_us"].as_u64().unwrap();
    assert_eq!(deadline_us / 1_000_000, 63);
}
