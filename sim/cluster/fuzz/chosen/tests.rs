//! The drills that a choice draws, without playing them.

use std::path::Path;

use super::*;
use crate::fuzz::profiles::PROFILES;
use crate::fuzz::{Fencing, Gossip, Issuance};
use crate::scenario::LoadOptions;

#[test]
fn every_profile_draws_each_of_its_faults_alone_as_a_valid_file() {
    let mut seeds = 0..;
    for profile in PROFILES {
        for fault in repertoire(*profile, Mix::ALL, None).unwrap().faults {
            for (venue, seed) in [Venue::Fast, Venue::Turmoil].into_iter().zip(&mut seeds) {
                let choice = Choice { verbs: vec![fault.name], targets: None, intensity: None };
                let (drill, venue) = choice.of_profile(*profile, seed, venue);
                let text = drill.to_toml();

                let mut verbs: BTreeSet<_> = drill.steps.iter().map(|step| step.action.verb.name).collect();
                verbs.retain(|verb| is_fault(verb));
                if ["kill", "stop"].contains(&fault.name) {
                    verbs.remove("restart");
                }
                assert_eq!(verbs, [fault.name].into(), "{text}");
                assert!(fault.name == "link" || !text.contains("loss ="), "{text}");
                assert!(fault.name == "clock_step" || !text.contains("wall ="), "{text}");

                let options = LoadOptions { wire: venue.wire(), ..LoadOptions::for_engine(venue.engine()) };
                let read = Scenario::parse(&text, Path::new("drawn.toml"), &firedrill::file::read, options);
                assert_eq!(read.unwrap().to_toml(), text);
            }
        }
    }
}

#[test]
fn drills_keep_to_targets_and_intensity_and_variations_that_do_not_are_refused() {
    let choice = |verbs: &[&'static str], host, most| Choice {
        verbs: verbs.to_vec(),
        targets: Some(vec![HostIx(host)]),
        intensity: Some(most),
    };

    for seed in 0..50 {
        let cluster = clusters::healthy(&Gossip, seed, Venue::Fast);
        let mixed = choice(&["stop", "partition", "cut"], 1, 4);
        assert!(mixed.allows(&mixed.steps(&cluster, seed, Venue::Fast)), "seed {seed}");

        let pauses = choice(&["pause"], 1, 4).steps(&cluster, seed, Venue::Fast);
        assert!(pauses.iter().all(|step| step.action.args.hosts("target") == [HostIx(1)]));
        for other in [choice(&["kill"], 1, 4), choice(&["pause"], 0, 4), choice(&["pause"], 1, 1)] {
            assert!(!other.allows(&pauses), "seed {seed}: {other:?}");
        }
    }
}

/// The number of electors, and of those on the issuer's side, if a drill begins with a split that is undisturbed for a failover.
fn long_split(drill: &Scenario) -> Option<(usize, usize)> {
    let config = drill.hosts[0].issuance.as_ref()?;
    let hosts = drill.hosts.len();
    // Foreign frames say the same at the same time, and a node keeps the addresses that it has looked up.
    let is_harmless = |step: &Step| step.action.is("foreign_frames") || step.action.is("fail_lookups");
    let disturbs = |step: &&Step| is_fault(step.action.verb.name) && !is_harmless(step);
    let mut faults = drill.steps.iter().filter(disturbs);
    let split = faults.next()?;
    if !split.action.is("partition") || !config.failover || ![0, hosts].contains(&config.eligible.len()) {
        return None;
    }

    let start_ms = |step: &Step| if let Start::At(at) = step.start { millis(at) } else { 0 };
    let next_ms = faults.next().map_or(millis(drill.time_limit), start_ms);
    let alone_ms = millis(split.lasts?).min(next_ms - start_ms(split));
    if start_ms(split) <= millis(config.boot_grace_z.duration()) || alone_ms <= Pace::of(drill).failover_ms {
        return None;
    }

    let groups: Vec<_> = split.action.args.targets().map(Target::hosts).collect();
    let [side] = groups[..] else { return None };
    let has_issuer = side.iter().any(|host| drill.hosts[host.0].id == config.issuer);
    Some((hosts, if has_issuer { side.len() } else { hosts - side.len() }))
}

#[test]
fn seventy_seeds_have_every_split_with_the_holder_on_either_side_for_longer_than_a_failover() {
    let partitions = Choice { verbs: vec!["partition"], targets: None, intensity: None };

    for (profile, fewest) in [(&Issuance as &dyn Profile, 2), (&Fencing, 3)] {
        let wanted: BTreeSet<_> =
            (fewest..=5).flat_map(|hosts| (1..hosts).map(move |side| (hosts, side))).collect();

        for (seeds, venue) in [(0..70, Venue::Fast), (1_234..1_304, Venue::Turmoil)] {
            let usual: Vec<_> = seeds.clone().map(|seed| profile.draw(seed, venue)).collect();
            let chosen: Vec<_> = seeds.map(|seed| partitions.of_profile(profile, seed, venue).0).collect();

            for drills in [usual, chosen] {
                let drawn: BTreeSet<_> = drills.iter().filter_map(long_split).collect();
                assert!(drawn.is_superset(&wanted), "{}, {venue:?}: {drawn:?}", profile.name());
            }
        }
    }
}
