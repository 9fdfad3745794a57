//! What the builder of a test collects, on any back end.

use std::time::Duration;

/// What a test says about its drills.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Test {
    /// Every host, with the clients.
    pub hosts: Vec<String>,
    /// The hosts that have to end.
    pub clients: Vec<String>,
    /// Other hosts that random drills never kill.
    pub spared: Vec<String>,
    /// The verbs that random drills draw, if not all.
    pub faults: Option<Vec<String>>,
    /// When faults are over.
    pub time_limit: Duration,
    /// Whether random faults have to end by then too. Otherwise their drill is extended.
    pub limits_random_faults: bool,
    /// Whether random drills also aim at log lines and roles, and have long partitions.
    pub aims: bool,
    /// Whether such drills may make a `kill` a power loss, where that is a key.
    pub loses_power: bool,
    /// The threads of a campaign, if not one for each core.
    pub jobs: Option<u16>,
    /// Whether a campaign that fails prints its whole table.
    pub is_verbose: bool,
    /// The seed of the random values that the test has drawn before this drill, if it has drawn any.
    pub input_seed: Option<u64>,
    /// Its steps and expectations, in TOML.
    pub scenario: String,
}

impl Default for Test {
    fn default() -> Self {
        Self {
            hosts: Vec::new(),
            clients: Vec::new(),
            spared: Vec::new(),
            faults: None,
            time_limit: Duration::from_secs(10),
            limits_random_faults: false,
            aims: false,
            loses_power: true,
            jobs: None,
            is_verbose: false,
            input_seed: None,
            scenario: String::new(),
        }
    }
}
