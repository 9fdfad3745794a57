//! What campaigns draw from a run without faults, and what shrinking keeps of it.

use firedrill::drill::{Driver, Options};
use firedrill::outcome::Failure;
use firedrill::scenario::{DrillSpec, Start, Step, Target, Trigger};
use firedrill::shrink::{ShrinkLimits, shrink_drill};
use firedrill_host::Programs;

use super::server;
use crate::parse;

fn drawn(like: &DrillSpec, seeds: u64) -> Vec<DrillSpec> {
    (0..seeds).map(Programs.random(Some(like))).collect()
}

#[tier::needs(python)]
#[test]
fn drills_strike_in_the_first_boot_in_service_and_in_recovery_and_each_is_a_file() {
    let files: Vec<String> =
        drawn(&server(2, "none", ""), 200).iter().map(|drill| drill.to_toml("")).collect();
    files.iter().for_each(|file| drop(parse(file).unwrap_or_else(|problems| panic!("{file}{problems}"))));
    let waits: Vec<&str> =
        files.iter().flat_map(|file| file.lines()).filter(|line| line.contains("{ call")).collect();
    let some = |is: &dyn Fn(&str) -> bool| waits.iter().any(|line| is(line));
    // The server renames only while it starts, and answers only after that.
    assert!(some(&|line| line.contains("rename") && line.contains("from = \"0s\"")));
    assert!(some(&|line| line.contains("rename") && !line.contains("from")));
    assert!(some(&|line| line.contains("answer") && line.contains("port = 9001") && line.contains("from")));
}

#[tier::needs(python)]
#[test]
fn drills_keep_to_the_kinds_targets_and_intensity_of_their_file() {
    let is_fault = |step: &&Step<Trigger>| !step.action.is("restart");
    for aim in [true, false] {
        let tuning =
            format!("[fuzz]\nfaults = ['crash', 'pause']\ntargets = ['b']\nintensity = 2\naim = {aim}");
        let drills = drawn(&server(3, "none", &tuning), 100);
        for drill in &drills {
            let file = drill.to_toml("");
            for step in drill.steps.iter().filter(is_fault) {
                let is_there = step.action.args.targets().eq([&Target::THERE]);
                let is_on_b =
                    is_there && matches!(step.start, Start::AfterEvent(..)) && !file.contains("on = \"a\"");
                assert!(step.action.is("crash") || step.action.is("pause"), "{file}");
                assert!(is_on_b || drill.names_of(step.action.args.hosts("target")) == "b", "{file}");
            }
        }
        assert_eq!(drills.iter().map(|drill| drill.steps.iter().filter(is_fault).count()).max(), Some(2));
    }
}

#[tier::nightly]
#[test]
fn shrinking_keeps_the_full_disk_of_a_server_that_also_syncs_too_little() {
    let shrunk = |fault: &str, seed| {
        let steps =
            format!("[[step]]\nat = '1s'\n{fault}\nfor = '900ms'\n[[step]]\nat = '2s'\nrestart = 'a'");
        let drill = server(1, "careless", &steps).with_seed(seed);
        let lost = Failure::Invariant("linearizable".to_owned());
        let limits = ShrinkLimits { runs_max: 12, ..ShrinkLimits::default() };
        let small =
            shrink_drill(&Programs, &drill, &lost, Options::default(), limits).expect("it is configured")?;
        Some(small.scenario.steps.iter().map(|step| step.action.verb.name).collect::<Vec<_>>())
    };
    let small: Vec<_> =
        (0..8).filter_map(|seed| shrunk("disk = { target = 'a', state = 'full' }", seed)).collect();
    assert!(small.len() > 2 && small.iter().all(|verbs| *verbs == ["disk", "restart"]), "{small:?}");
    // The power loss alone loses writes too.
    assert!((0..8).any(|seed| shrunk("short_reads = 'a'", seed) == Some(vec!["restart"])));
}

#[tier::needs(python)]
#[test]
fn some_drills_cut_the_power_between_a_crash_and_its_restart() {
    let is_meant = |steps: &[Step<Trigger>]| {
        steps.iter().map(|step| step.action.verb.name).eq(["crash", "kill", "restart"])
            && matches!(steps[1].start, Start::AfterStep(..))
    };
    assert!(drawn(&server(1, "none", ""), 100).iter().any(|drill| drill.steps.windows(3).any(is_meant)));
}
