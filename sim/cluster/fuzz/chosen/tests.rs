//! The drills that a choice draws, without playing them.

use std::path::Path;

use super::*;
use crate::fuzz::{Gossip, PROFILES};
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
