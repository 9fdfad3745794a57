//! Saves random drills, or plays saved ones as a campaign would. `speed.py` links this file with two revisions, so it uses only what
//! release 0.1.2 has.

#![expect(clippy::print_stdout, reason = "a benchmark prints its results")]

use std::path::Path;

use firedrill_drills::drill::run;
use firedrill_drills::fuzz::{PROFILES, Venue, options};
use firedrill_drills::scenario::{LoadOptions, Scenario};

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();

    match arguments[..] {
        ["save", venue, profile, count, folder] => {
            save(parse_venue(venue), profile, count.parse().expect("a count"), Path::new(folder));
        }
        ["play", venue, ref files @ ..] => play(parse_venue(venue), files),
        _ => println!("usage: saved save VENUE PROFILE COUNT FOLDER | saved play VENUE FILE..."),
    }
}

fn parse_venue(name: &str) -> Venue {
    match name {
        "fast" => Venue::Fast,
        "full" => Venue::Full,
        "turmoil" => Venue::Turmoil,
        _ => panic!("{name} is no venue: use fast, full or turmoil"),
    }
}

fn save(venue: Venue, profile: &str, count: u64, folder: &Path) {
    let profile = PROFILES.iter().find(|known| known.name() == profile).expect("a known profile");
    for seed in 0..count {
        let text = profile.draw(seed, venue).to_toml();
        std::fs::write(folder.join(format!("seed-{seed}.toml")), text).expect("a writable folder");
    }
}

fn play(venue: Venue, files: &[&str]) {
    for file in files {
        let scenario = Scenario::load(Path::new(file), LoadOptions::for_engine(venue.engine())).expect(file);
        let outcome = run(&scenario, &options(&scenario, venue, None)).expect(file);

        // A drill that fails ends early, which would look fast.
        assert_eq!(outcome.failure(), None, "{file}");
        println!("{file} {}", outcome.digest);
    }
}
