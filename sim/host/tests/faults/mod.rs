//! The faults of real machines.

mod aimed;
mod machine;
mod random_drills;
mod steps;

use firedrill::drill::Driver;
use firedrill::scenario::DrillSpec;
use firedrill_host::Programs;

use crate::calls::PYTHON;
use crate::parse;

/// A drill of `server.py`, with more behind `[config]`.
pub(crate) fn server(nodes: usize, defect: &str, more: &str) -> DrillSpec {
    // These have windows of a few milliseconds.
    let (limit, every) =
        if ["no_checksum", "shares_answer"].contains(&defect) { ("10s", "20ms") } else { ("4s", "40ms") };
    let text = format!(
        "name = 'faults'\nabout = '-'\ntime_limit = '{limit}'\nnodes.count = {nodes}\nclients.every = '{every}'\nliveness.settle_within = '10s'\n[config]\n\
         program = '{PYTHON} -S server.py {defect}'\nfiles.'server.py' = '''{}'''\n\
         write = 'TCP :9000 {{key}} {{value}}'\nread = 'TCP :9000 {{key}}'\n{more}",
        include_str!("server.py")
    );
    parse(&text).unwrap_or_else(|problems| panic!("{problems}"))
}

#[tier::ci]
#[test]
fn the_faults_of_a_broken_disk_are_drawn_only_on_request() {
    let drawn = |more: &str| -> Vec<String> {
        let drills = (0..100).map(Programs.random(Some(&server(2, "none", more))));
        drills.flat_map(|drill| drill.steps).map(|step| step.action.say(|_| "")).collect()
    };
    let usual = drawn("");
    for fault in ["unsynced", "disk_error", "corrupt_file", "truncate_file"] {
        let has = |steps: &[String]| steps.iter().any(|step| step.contains(fault));
        assert!(!has(&usual) && has(&drawn(&format!("survives = ['{fault}']"))), "{fault}");
    }
}

#[tier::nightly]
#[test]
fn every_random_drill_is_a_valid_file_within_the_limits_of_its_scenario() {
    let writer = "program = 'bash -c \"while sleep 0.2; do echo >>log; echo >/dev/udp/10.0.0.1/9; done\"'";
    let stack = format!(
        "service.app = {{ {writer}, replicas = 3, may_lose = 1 }}\nclient.user.program = 'true'
service.db = {{ {writer}, dependency = true, failover = true, read_only_mode = {{ enter = 'true', leave = 'true' }} }}"
    );
    let nodes = format!("nodes.count = 2\nconfig = {{ {writer}, survives = ['unsynced', 'corrupt_file'] }}");

    for hosts in [stack, nodes] {
        for limit in ["", "time_limit = '20ms'", "time_limit = '3s'"] {
            for options in ["", "fuzz.aim = false", "fuzz.intensity = 1"] {
                let like = parse(&format!("{limit}\n{options}\n{hosts}"))
                    .unwrap_or_else(|problems| panic!("{problems}"));

                for drill in (0..70).map(Programs.random(Some(&like))) {
                    assert!(limit.is_empty() || drill.time_limit == like.time_limit);
                    parse(&drill.to_toml(""))
                        .unwrap_or_else(|problems| panic!("{limit} {options}: {problems}"));
                }
            }
        }
    }
}
