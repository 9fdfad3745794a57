//! A run from a snapshot is the run that its scenario gives from the start.

use std::time::Duration;

use firedrill::Instant;
use firedrill::drill::{Branch, Driver, Options};
use firedrill::scenario::{DrillSpec, Start, Step};
use firedrill::stop::Stop;
use firedrill_host::Programs;

use crate::{SERVES, drill, example};

fn store(more: &str) -> DrillSpec {
    let store = drill(
        3,
        &format!("{} {{index}} {{peers:9000}}", example("kv").display()),
        &format!("{SERVES}{more}"),
    );
    ending_after(4, store)
}

fn ending_after(seconds: u64, mut drill: DrillSpec) -> DrillSpec {
    drill.time_limit = Duration::from_secs(seconds);
    drill
}

fn digest(scenario: &DrillSpec, options: Options) -> u64 {
    Programs.judge(scenario, options, &Stop::default()).expect("it is configured").digest
}

/// Plays runs from a snapshot of the first, and from their starts. Returns their digests.
fn assert_alike(at: Duration, runs: &[(DrillSpec, Options)]) -> Vec<u64> {
    let stop = Stop::default();
    let mut snapshot = Programs.snapshot(&runs[0].0, runs[0].1, at, &stop).expect("it gets there");
    let play = |(scenario, options): &(DrillSpec, Options)| {
        assert!(snapshot.fits(scenario, *options), "{}", scenario.to_toml(""));
        let said = snapshot.play(scenario, *options, &stop, &|record| record.digest.to_le_bytes().to_vec());
        u64::from_le_bytes(said.try_into().expect("it has an outcome"))
    };
    let digests: Vec<u64> = runs.iter().map(play).collect();
    drop(snapshot);
    assert_eq!(
        digests,
        runs.iter().map(|(scenario, options)| digest(scenario, *options)).collect::<Vec<_>>()
    );
    digests
}

#[tier::nightly]
#[test]
fn eight_seeds_share_a_boot_and_differ_from_then_on() {
    let random = Programs.random(Some(&store("")));
    let runs: Vec<_> = (8..12).map(|seed| (random(seed), Options::default())).collect();
    assert_alike(Duration::from_secs(1), &runs);
    let calm = store("shared_boot = '1s'");
    let runs = [8, 9, 15].map(|seed| (calm.clone(), Options { seed: Some(seed), ..Options::default() }));
    let digests = assert_alike(Duration::from_secs(1), &runs);
    assert!(digests[0] != digests[1] && digests[1] != digests[2], "{digests:?}");
}

#[tier::ci]
#[test]
fn futures_go_on_from_their_moment() {
    let drill = store(
        "shared_boot = '1s'\n[[step]]\nat = '1500ms'\npause = 'b'\nfor = '2s'\n[[step]]\nat = '3s'\nrestart = 'a'",
    );
    for at in [Duration::from_millis(500), Duration::from_secs(2)] {
        let branch = |future| Branch {
            at: Instant::ZERO.after(at),
            future,
            varies_steps_until: Some(Instant::FAR_FUTURE),
        };
        let digests = assert_alike(
            at,
            &[0, 1].map(|future| {
                (drill.clone(), Options { branch: Some(branch(future)), ..Options::default() })
            }),
        );
        assert_ne!(digests[0], digests[1]);
    }
}

#[tier::ci]
#[test]
fn a_snapshot_serves_drills_whose_later_steps_differ_and_no_others() {
    let with =
        |later: &str| store(&format!("[[step]]\nat = '500ms'\nshort_reads = 'any'\nfor = '2s'\n{later}"));
    let (kill, at) = (with("[[step]]\nat = '2s'\nrestart = 'any'"), Duration::from_secs(2));
    let shorter = ending_after(3, with("[[step]]\nat = '2500ms'\nreset = 'b'"));
    assert_alike(at, &[kill.clone(), with(""), shorter].map(|drill| (drill, Options::default())));
    let snapshot = Programs.snapshot(&kill, Options::default(), at, &Stop::default()).expect("it gets there");
    let others = [
        with("[[step]]\nat = '1999ms'\nrestart = 'any'"),
        with("[[step]]\nwhen = { answers = 'a' }\nafter = '3s'\nrestart = 'a'"),
        store(""),
        kill.clone().with_seed(2),
        ending_after(5, kill.clone()),
    ];
    others
        .iter()
        .for_each(|other| assert!(!snapshot.fits(other, Options::default()), "{}", other.to_toml("")));
}

#[test]
fn only_the_last_two_seeds_of_eight_have_timed_faults_during_a_long_boot() {
    let random = Programs.random(Some(&store("shared_boot = '3s'")));
    let is_early = |step: &Step<_>| matches!(step.start, Start::At(at) if at < Duration::from_secs(3));
    let early: Vec<u64> = (0..64).filter(|seed| random(*seed).steps.iter().any(is_early)).collect();
    assert!(early.len() > 1 && early.iter().all(|seed| seed % 8 >= 6), "{early:?}");
}

#[tier::ci]
#[test]
fn a_thousand_seeds_share_the_setup_of_a_stack() {
    let stack = crate::parse(
        "name = 'stack'\nabout = '-'\ntime_limit = '3s'
service.db = { program = 'sleep 1000', replicas = 2, setup = 'od -N8 /dev/urandom', ready.run = 'true' }
client.user.program = 'od -N8 /dev/urandom'
role.first.run = 'test {index} = 0'
check = [{ name = 'nothing', always = 'true' }]
step = [{ when.log = '0', restart = 'first' }, { at = '0s', restart = 'any' }]",
    )
    .unwrap();
    let random = Programs.random(Some(&stack));
    let drills = [stack.clone(), stack.clone().with_seed(999)].into_iter().chain((0..8).map(random));
    let digests =
        assert_alike(Duration::ZERO, &Vec::from_iter(drills.map(|drill| (drill, Options::default()))));
    assert_ne!(digests[0], digests[1]);
}
