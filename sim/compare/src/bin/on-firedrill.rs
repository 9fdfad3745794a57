//! The service as a program on simulated machines: `on-firedrill MILLISECONDS SEEDS SECONDS`.

use std::path::Path;

use firedrill::Words;
use firedrill::drill::{Options, run_drill};
use firedrill::scenario::DrillSpec;
use firedrill_host::Programs;

fn main() {
    let args: Vec<u64> = std::env::args().skip(1).map(|arg| arg.parse().expect("a number")).collect();
    let server = std::env::current_exe().expect("this is a program").with_file_name("server");
    let drill = include_str!("../../drill.toml")
        .replace("target/release/server 20", &format!("{} {}", server.display(), args[0]));
    let drill = drill.replace("10s", &format!("{}s", args[2]));
    let none = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
    let words = Words::<Programs>::of_system();
    let scenario =
        DrillSpec::parse(&drill, Path::new("drill.toml"), &none, words.dialect()).expect("a drill");
    for seed in 0..args[1] {
        let outcome = run_drill(&Programs, &scenario, Options { seed: Some(seed), ..Options::default() });
        assert_eq!(outcome.expect("it is configured").failure(), None);
    }
}
