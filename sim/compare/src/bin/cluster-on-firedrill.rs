//! Three nodes of the production core on the full wire, with all oracles: `cluster-on-firedrill MILLISECONDS SEEDS SECONDS`.

use std::path::Path;

use firedrill_drills::drill::run;
use firedrill_drills::fuzz::{Venue, options};
use firedrill_drills::scenario::{LoadOptions, Scenario};

fn main() {
    let args: Vec<u64> = std::env::args().skip(1).map(|arg| arg.parse().expect("a number")).collect();
    let drill = format!(
        "name = 'compare'
         about = 'The nodes increment a counter in turns.'
         time_limit = '{}s'
         nodes.count = 3
         net.latency = '1ms..5ms'
         workload = [{{ increment = 'sightings', every = '{}ms' }}]",
        args[2], args[0]
    );

    let no_includes = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
    let load = LoadOptions::for_engine(Venue::Full.engine());
    let mut scenario =
        Scenario::parse(&drill, Path::new("compare.toml"), &no_includes, load).expect("a drill");

    for seed in 0..args[1] {
        scenario.seed = seed;
        let outcome = run(&scenario, &options(&scenario, Venue::Full, None)).expect("it runs");
        assert_eq!(outcome.failure(), None);
    }
}
