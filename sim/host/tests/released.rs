//! The deprecated `Scenario` keeps its stack, breakpoints and fuzz options when code edits, writes and runs it.
#![expect(deprecated, reason = "this is code that was written against a release")]

use std::path::Path;

use firedrill::drill::{Options, run};
use firedrill::fuzz::{self, Limits};
use firedrill::scenario::{Scenario, Start};
use firedrill::seeds::Seeds;
use firedrill::steer::{Corpus, Steering};
use firedrill::{HostIx, Words};
use firedrill_host::Programs;

const STACK: &str = r#"
name = 'stack'
about = '-'
time_limit = '4s'
service.db = { replicas = 2, program = "sh -c 'while sleep 1; do echo x >>wal; done'" }
check = [{ name = 'it runs', after_recovery = 'true' }]
step = [{ when = { call = 'write', file = 'wal', nth = 2, on = 'db-0' }, restart = 'there' }]
fuzz = { faults = ['pause'] }
"#;

fn parse(text: &str) -> Scenario {
    let none = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
    Scenario::parse(text, Path::new("test.toml"), &none, Words::<Programs>::of_system().vocabulary())
        .expect("it is valid")
}

#[test]
fn an_edited_stack_with_a_breakpoint_runs_as_the_edited_file_does() {
    let mut edited = Scenario { seed: 7, files: Vec::new(), ..parse(STACK) };
    let Start::AfterEvent(pattern, _) = &mut edited.steps[0].start else {
        panic!("the step waits for a call")
    };
    pattern.on = Some(HostIx(1));

    let expected = crate::play(&crate::parse(&STACK.replace("db-0", "db-1")).expect("it is valid"), 7);
    assert!(crate::told(&expected).contains("restart db-1"));

    for scenario in [parse(&edited.to_toml("")), edited] {
        let outcome = run(&Programs, &scenario, Options::TOLD).expect("it is configured");
        assert_eq!(outcome.digest, expected.digest);
    }
}

#[test]
fn nodes_beside_a_client_survive_the_conversion() {
    let text = "nodes.count = 2\nconfig.program = 'sleep 9'\nclient.shopper.replicas = 2";
    let written = parse(text).to_toml("");
    assert_eq!(written, crate::parse(text).expect("it is valid").to_toml(""));
    assert_eq!(parse(&written).hosts, parse(text).hosts);
}

#[test]
fn random_drills_keep_the_stack_and_obey_its_options() {
    let like = parse(STACK);
    let words = Words::<Programs>::of_system();
    let drills: Vec<_> = (0..20).map(|seed| fuzz::draw(seed, words.vocabulary(), Some(&like))).collect();

    let mut verbs: Vec<_> =
        drills.iter().flat_map(|drill| &drill.steps).map(|step| step.action.verb.name).collect();
    verbs.dedup();
    assert_eq!(verbs, ["pause"]);
    assert!(drills[0].to_toml("").contains("[[check]]"));

    let corpus = Corpus::new(Steering { varies: true, ..Steering::default() }, Vec::new());
    fuzz::campaign_with(&Programs, Seeds { from: 0, to: 3 }, Some(&like), Limits::default(), &corpus);
    assert!(corpus.summary(3).is_some_and(|summary| summary.kept > 0));
}

/// A private field can take an auto trait from a public type.
#[test]
fn a_configuration_keeps_its_auto_traits() {
    fn assert_auto_traits<T: Send + Sync + Unpin + std::panic::UnwindSafe + std::panic::RefUnwindSafe>() {}

    assert_auto_traits::<firedrill_host::Config>();
}
