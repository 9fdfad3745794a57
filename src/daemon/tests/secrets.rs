//! The cluster's secret is replaced while it works: by restarts, one node after the other, and by a file.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::path::Path;

use firedrill::Answer;
use firedrill::Words;
use firedrill::drill::{Options, run_drill};
use firedrill::scenario::DrillSpec;
use firedrill_host::Programs;

use crate::support::{Daemon, cluster_env, eventually, firedrilld, scratch};

const OLD: &str = "the-first-secret-of-a-cluster";
const NEW: &str = "the-next-secret-of-that-cluster";

/// Three nodes of the binary that ships, restarted one after the other for each pair of a secret and one more that they accept,
/// while clients count. How many increments were acknowledged, how many were asked for, and what every node has in the end.
fn rolled_out(steps: &[(&str, &str)]) -> (u64, u64, Vec<Option<u64>>) {
    let mut text = format!(
        "name = \"secrets\"\nabout = \"The secret is replaced by rolling restarts.\"\ntime_limit = \"{}s\"\n\
         [nodes]\ncount = 3\n[clients]\nevery = \"200ms\"\nreads = \"0%\"\n\
         [oracles.off]\nlinearizable = \"a counter is no register\"\nconverges = \"a counter is no register\"\n\
         [config]\nprogram = \"{}\"\nready = \"GET :3000/health\"\n\
         write = \"POST :3000/counters/hits\"\nread = \"GET :3000/counters/hits\"\n\
         [config.state]\ncounter = \"GET :3000/counters/hits\"\n\
         [config.env]\nFIREDRILL_CLUSTER__ENABLED = \"true\"\nFIREDRILL_CLUSTER__SECRET = \"{OLD}\"\n\
         FIREDRILL_CLUSTER__BIND_ADDR = \"0.0.0.0:7946\"\nFIREDRILL_SERVER__BIND_ADDR = \"127.0.0.1:3000\"\n\
         FIREDRILL_CLUSTER__SEED_PEERS = \"10.0.0.1:7946,10.0.0.2:7946,10.0.0.3:7946\"\n",
        20 + 15 * steps.len(),
        env!("CARGO_BIN_EXE_firedrilld"),
    );
    for (place, node) in ["a", "b", "c"].into_iter().enumerate() {
        text.push_str(&format!(
            "[config_for.{node}.env]\nFIREDRILL_CLUSTER__NODE_ID = \"{node}\"\n\
             FIREDRILL_CLUSTER__ADVERTISE_ADDR = \"10.0.0.{}:7946\"\n",
            place + 1
        ));
    }
    let mut at = 10;
    for (secret, accepted) in steps {
        for node in ["a", "b", "c"] {
            text.push_str(&format!(
                "[[step]]\nat = \"{at}s\"\nstop = \"{node}\"\n[[step]]\nat = \"{}s\"\n\
                 restart = {{ target = \"{node}\", config = {{ env = {{ FIREDRILL_CLUSTER__SECRET = \"{secret}\", \
                 FIREDRILL_CLUSTER__ACCEPTED_SECRETS = \"{accepted}\" }} }} }}\n",
                at + 1
            ));
            at += 5;
        }
    }
    let none = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
    let words = Words::<Programs>::of_system();
    let scenario = DrillSpec::parse(&text, Path::new("secrets.toml"), &none, words.dialect());
    let scenario = scenario.unwrap_or_else(|problems| panic!("{problems:?}"));
    let outcome = run_drill(&Programs, &scenario, Options::TOLD).expect("it is configured");
    assert_eq!(outcome.violation, None);
    let acknowledged = |answer: &Option<_>| matches!(answer, Some((_, Answer::Written)));
    let acknowledged = outcome.history.iter().filter(|call| acknowledged(&call.answer)).count();
    let counted = outcome.beliefs.iter().map(|beliefs| {
        let (_, state) = beliefs.get("state")?.last()?;
        state.split("\"value\":").nth(1)?.split(|char: char| !char.is_ascii_digit()).next()?.parse().ok()
    });
    (acknowledged as u64, outcome.history.len() as u64, counted.collect())
}

#[tier::nightly]
#[test]
fn rolling_restarts_replace_the_secret_and_lose_no_count() {
    let (acknowledged, asked, counted) = rolled_out(&[(OLD, NEW), (NEW, OLD), (NEW, "")]);
    let is_whole = |count: &Option<u64>| count.is_some_and(|count| (acknowledged..=asked).contains(&count));
    assert!(
        counted.iter().all(is_whole),
        "{counted:?}, of {acknowledged} acknowledged and {asked} asked for"
    );
    // In one step, nodes part until all have it, and no node is left that knows the counts of before.
    let (acknowledged, _, counted) = rolled_out(&[(NEW, "")]);
    assert!(counted.iter().flatten().all(|count| *count < acknowledged), "{counted:?}, of {acknowledged}");
}

#[tier::nightly]
#[test]
fn a_file_replaces_the_secret_of_running_nodes() {
    let files = scratch("secrets-files");
    let write = |node: &str, lines: &[&str]| std::fs::write(files.join(node), lines.join("\n")).unwrap();
    let start = |node: &str, seeds: &[std::net::SocketAddr]| {
        write(node, &[OLD, NEW]);
        let mut command = firedrilld(&format!("secrets-{node}"));
        command.envs(cluster_env(node, seeds)).env("FIREDRILL_CLUSTER__SECRETS_FILE", files.join(node));
        Daemon::spawn(command)
    };
    let a = start("a", &[]);
    let b = start("b", &[a.cluster]);
    eventually("they meet", || (a.ids().len() == 2 && b.ids().len() == 2).then_some(()));
    let frames = |node: &Daemon, name: &str| {
        let metrics = node.get("/metrics").body;
        let line = metrics.lines().find(|line| line.starts_with(&format!("firedrill_cluster_frames_{name}")));
        line.and_then(|line| line.rsplit(' ').next()?.parse::<u64>().ok()).unwrap()
    };
    assert_eq!(frames(&b, "other_secret_total"), 0);
    write("a", &[NEW, OLD]);
    eventually("a signs with the next secret", || (frames(&b, "other_secret_total") > 0).then_some(()));
    assert_eq!((a.ids().len(), b.ids().len()), (2, 2));
    assert_eq!(
        (frames(&a, "rejected_total{reason=\"mac\"}"), frames(&b, "rejected_total{reason=\"mac\"}")),
        (0, 0)
    );
    assert!(a.log().contains("the secrets of the cluster have changed") && !a.log().contains(NEW));
}
