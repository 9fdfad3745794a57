//! Saves the drills of `firedrill fuzz --faults partition --engine turmoil --profile PROFILE --seeds 0..COUNT`, so that a benchmark
//! can play the same files with two binaries.

use std::error::Error;
use std::path::Path;

use firedrill_drills::fuzz::{PROFILES, partition_drill};

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [profile, count, folder] = &arguments[..] else {
        return Err("usage: partition_drills PROFILE COUNT FOLDER".into());
    };

    let Some(profile) = PROFILES.iter().find(|known| known.name() == profile) else {
        return Err(format!("unknown profile `{profile}`: see `firedrill fuzz --help`").into());
    };
    let count: u64 = count.parse().map_err(|_| format!("COUNT must be a number, not `{count}`"))?;

    std::fs::create_dir_all(folder)?;
    for seed in 0..count {
        let file = Path::new(folder).join(format!("seed-{seed}.toml"));
        std::fs::write(file, partition_drill(*profile, seed))?;
    }
    Ok(())
}
