//! What the generator draws for a small system of state machines.

use std::collections::BTreeSet;
use std::path::Path;

use crate::model::scenario::{Breakpoint, DrillSpec, Operation, Start, Target, VerbId};
use crate::running::drill::Driver;
use crate::running::drill::tests::Pulse;

fn parse(text: &str) -> Result<DrillSpec, String> {
    let none = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
    DrillSpec::parse(text, Path::new("pulse.toml"), &none, &Pulse::dialect())
        .map_err(|report| crate::output::terminal::render(&report))
}

fn drills(file: Option<&str>, count: u64) -> Vec<DrillSpec> {
    let like = file.map(|text| parse(text).unwrap());
    (9_000..9_000 + count).map(Pulse.random(like.as_ref())).collect()
}

#[test]
fn every_drawn_drill_is_a_valid_file() {
    let files = [
        None,
        Some("time_limit = '10s'\nnodes.count = 1"),
        Some("time_limit = '40ms'\nnodes.count = 2"),
        Some(
            "time_limit = '30s'\nnodes = { count = 5 }\nfuzz = { seeds = 1, targets = ['b', 'c'], intensity = 2 }",
        ),
    ];

    for file in files {
        for drill in drills(file, 250) {
            let text = drill.to_toml("");
            assert_eq!(parse(&text).err(), None, "{text}");
        }
    }
}

#[test]
fn faults_stay_within_what_the_file_allows() {
    let file = "time_limit = '30s'\nnodes.count = 4\nfuzz = { seeds = 1, targets = ['b', 'c'], faults = ['kill', 'pause'], intensity = 3 }";

    for drill in drills(Some(file), 200) {
        let faults: Vec<_> = drill.steps.iter().filter(|step| !step.action.does(VerbId::Restart)).collect();
        assert!(faults.len() <= 3, "{}", drill.to_toml(""));

        for step in faults {
            let watched = Breakpoint::of_step(step).map(|breakpoint| breakpoint.on.clone());
            let victims = match step.action.args.targets().next() {
                Some(target) if *target == Target::THERE => watched.expect("only a breakpoint says where"),
                _ => step.action.args.named().map(|host| host.0).collect(),
            };
            assert!(step.action.does(VerbId::Kill) || step.action.does(VerbId::Pause));
            assert!(
                !victims.is_empty() && victims.iter().all(|host| [1, 2].contains(host)),
                "{}",
                drill.to_toml("")
            );
        }
    }
}

#[test]
fn every_fault_comes_at_every_point_both_at_once_and_later() {
    let mut drawn = BTreeSet::new();
    let mut verbs = BTreeSet::new();
    for step in
        drills(Some("time_limit = '30s'\nnodes.count = 3"), 2_000).iter().flat_map(|drill| &drill.steps)
    {
        if step.action.does(VerbId::Restart) {
            continue;
        }
        verbs.insert(step.action.verb.name);
        if let (Some(breakpoint), Start::AfterEvent(_, delay)) = (Breakpoint::of_step(step), &step.start) {
            drawn.insert((
                step.action.verb.name,
                breakpoint.operation,
                breakpoint.object.clone(),
                delay.is_zero(),
            ));
        }
    }

    assert_eq!(verbs.len(), 12, "{verbs:?}");
    for verb in verbs {
        for (operation, kind) in
            [(Operation::Message, "beat"), (Operation::Message, "vote"), (Operation::Timer, "")]
        {
            for is_at_once in [true, false] {
                let strike = (verb, operation, kind.to_owned(), is_at_once);
                assert!(drawn.contains(&strike), "{strike:?}");
            }
        }
    }
}

#[test]
fn a_restart_changes_no_clock_if_clock_faults_are_excluded() {
    let has_wall = |faults: &str| {
        let file =
            format!("time_limit = '30s'\nnodes.count = 3\nfuzz = {{ seeds = 1, faults = ['{faults}'] }}");
        drills(Some(&file), 100)
            .iter()
            .flat_map(|drill| &drill.steps)
            .any(|step| step.action.args.offset_us("wall").is_some())
    };
    assert!(has_wall("-disk"));
    assert!(!has_wall("-clock"));
}

#[test]
fn consecutive_seeds_go_through_all_pairs() {
    let file = "time_limit = '30s'\nnodes.count = 3\nfuzz = { seeds = 1, faults = ['kill', 'pause', 'cut', 'clock_rate', 'clock_freeze'] }";
    let pairs = drills(Some(file), 300).into_iter().filter_map(|drill| drill.fault_pair);

    let tried: BTreeSet<_> = pairs.map(|pair| (pair.first, pair.second)).collect();
    assert_eq!(tried.len(), 25, "{tried:?}");
}

#[test]
fn a_breakpoint_that_a_state_machine_cannot_hit_is_refused() {
    for (when, error) in [
        ("call = 'sync'", "a state machine has no call `sync`"),
        ("call = 'write', file = 'log'", "the calls of a state machine have no `file`"),
        ("call = 'write', kind = 'vote'", "only `message` has a `kind`"),
        ("call = 'message', follows = 'tick'", "a state machine has no input `tick`"),
        ("call = 'timer', follows = 'boot'", "`follows` does not go with `timer`"),
    ] {
        let text =
            format!("time_limit = '9s'\nnodes.count = 2\nstep = [{{ when = {{ {when} }}, kill = 'there' }}]");
        let problem = parse(&text).unwrap_err();
        assert!(problem.contains(error), "{when}: {problem}");
    }
}
