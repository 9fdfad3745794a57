//! What holds after every sequence, and the states that real ext4 was seen to leave. None of this needs a real disk.

use std::collections::{BTreeMap, BTreeSet};

use firedrill_world::Duration;

use super::search::{can_produce, describe};
use super::sequence::Operation::{self, Create, Mkdir, Rename, Sync, Truncate, Wait, Write};
use super::sequence::{Model, State, sequence};
use crate::abi::PAGE;
use crate::fs::{Ino, Promises, Scope};

const BOTH: [Promises; 2] = [Promises::Posix, Promises::Ext4];

#[test]
fn posix_can_produce_every_state_that_ext4_can() {
    for seed in 0..300 {
        let operations = sequence(seed);
        let state = Model::after(&operations).lose_power(Promises::Ext4, seed).state();
        assert!(can_produce(&operations, Promises::Posix, &state), "seed {seed}:\n{}", describe(&state));
    }
}

/// The bytes of each file that a sync has covered, and that nothing has changed since.
fn synced_bytes(operations: &[Operation]) -> BTreeMap<Ino, Vec<Option<u8>>> {
    let mut model = Model::after(&[]);
    let mut synced: BTreeMap<Ino, Vec<Option<u8>>> = BTreeMap::new();

    for operation in operations {
        model.apply(operation).unwrap();
        let (Write { path, .. } | Truncate(path, _) | Sync(path, _)) = operation else { continue };
        let ino = model.find(path).unwrap();
        let bytes = synced.entry(ino).or_default();
        bytes.resize(model.fs.length(ino) as usize, None);

        if let Write { range, byte, sync, .. } = operation {
            bytes[range.start as usize..range.end as usize].fill(sync.map(|_| *byte));
        } else if let Sync(..) = operation {
            *bytes = model.read(ino).into_iter().map(Some).collect();
        }
    }
    synced
}

#[test]
fn no_power_loss_takes_what_a_completed_sync_covers() {
    for seed in 0..600 {
        let operations = sequence(seed);
        let synced = synced_bytes(&operations);

        for promises in BOTH {
            let mut model = Model::after(&operations).lose_power(promises, seed);
            for (ino, bytes) in &synced {
                let found = model.read(*ino);
                let lost =
                    (0..bytes.len()).find(|at| bytes[*at].is_some_and(|byte| found.get(*at) != Some(&byte)));
                assert_eq!(lost, None, "seed {seed}, {promises:?}: {operations:?}");
            }
        }
    }
}

#[test]
fn names_are_durable_after_5_s_and_data_after_40_s() {
    for promises in BOTH {
        let is_ever_lost = |millis, differs: fn(&mut Model, &mut Model) -> bool| {
            (0..200).any(|seed| {
                let operations = [sequence(seed), vec![Wait(Duration::from_millis(millis))]].concat();
                differs(
                    &mut Model::after(&operations),
                    &mut Model::after(&operations).lose_power(promises, seed),
                )
            })
        };

        let names =
            [4_999, 5_000].map(|millis| is_ever_lost(millis, |one, other| one.tree() != other.tree()));
        let data =
            [39_999, 40_000].map(|millis| is_ever_lost(millis, |one, other| one.state() != other.state()));
        assert_eq!([names, data], [[true, false]; 2], "{promises:?}");
    }
}

const fn write(path: &'static str, at: u64, count: u64, byte: u8) -> Operation {
    Write { path, range: at..at + count, byte, sync: None }
}

/// Two bytes of value 1 are durable in `a`, and then this happens.
fn after_synced_file(operations: &[Operation]) -> Vec<Operation> {
    [&[Create("a"), write("a", 0, 2, 1), Sync("a", Scope::All), Sync("", Scope::All)], operations].concat()
}

fn states_on_ext4(operations: &[Operation]) -> BTreeSet<State> {
    let operations = after_synced_file(operations);
    (0..200).map(|seed| Model::after(&operations).lose_power(Promises::Ext4, seed).state()).collect()
}

#[track_caller]
fn assert_ext4_leaves(operations: &[Operation], expected: &[&[u8]]) {
    let found: BTreeSet<_> =
        states_on_ext4(operations).into_iter().map(|state| state["a"].clone().unwrap()).collect();
    assert_eq!(Vec::from_iter(found), expected);
}

#[test]
fn a_sync_commits_names_on_ext4_only_if_it_needs_the_journal() {
    let commits = |then: &[Operation]| {
        states_on_ext4(&[&[Mkdir("d")], then].concat()).iter().all(|state| state.contains_key("d"))
    };
    let overwrite = |scope| Write { path: "a", range: 0..1, byte: 2, sync: Some(scope) };

    assert!(!commits(&[Sync("a", Scope::All)]));
    assert!(!commits(&[write("a", 0, 1, 2), Sync("a", Scope::Data)]));
    assert!(!commits(&[overwrite(Scope::Data)]));
    assert!(!commits(&[Rename("a", "b"), Sync("b", Scope::Data)]));

    assert!(commits(&[write("a", 0, 1, 2), Sync("a", Scope::All)]));
    assert!(commits(&[write("a", 2, 1, 2), Sync("a", Scope::Data)]));
    assert!(commits(&[overwrite(Scope::All)]));
    assert!(commits(&[Rename("a", "b"), Sync("b", Scope::All)]));
    assert!(commits(&[Create("b"), Sync("b", Scope::Data)]));
}

#[test]
fn a_commit_of_ext4_keeps_lengths_without_their_data() {
    let commit = || Wait(Duration::from_secs(5));
    assert_ext4_leaves(&[write("a", 2, 1, 2)], &[&[1, 1], &[1, 1, 2]]);
    assert_ext4_leaves(&[write("a", 2, 1, 2), commit()], &[&[1, 1], &[1, 1, 0], &[1, 1, 2]]);
    assert_ext4_leaves(&[Truncate("a", 1), commit()], &[&[1]]);
}

#[test]
fn ext4_flushes_a_replacement_and_does_not_wait_for_that() {
    let replace = |then| [Create("b"), write("b", 0, 1, 2), Rename("b", "a"), then];
    assert_ext4_leaves(&replace(Sync("", Scope::All)), &[&[0], &[2]]);
    assert_ext4_leaves(&replace(Wait(Duration::from_secs(5))), &[&[2]]);
    assert_ext4_leaves(&[Truncate("a", 0), write("a", 0, 1, 2), Wait(Duration::from_secs(5))], &[&[2]]);
}

#[test]
fn a_page_of_a_failed_sync_reaches_the_disk_only_if_it_is_written_again() {
    let mut model = Model::after(&after_synced_file(&[write("a", 0, PAGE + 2, 2)]));
    let file = model.find("a").unwrap();
    let sync = model.fs.begin_sync(file, Scope::All).unwrap();
    model.fs.fail_sync(&sync);
    assert_eq!(describe(&model.state()), "  a: 4098 × 2\n");

    model.apply(&write("a", PAGE + 2, 1, 3));
    model.apply(&Sync("a", Scope::All));
    assert_eq!(
        describe(&model.lose_power(Promises::Ext4, 0).state()),
        "  a: 2 × 1, 4094 × 0, 2 × 2, 1 × 3\n"
    );
}
