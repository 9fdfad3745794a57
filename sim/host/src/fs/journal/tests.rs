//! A power loss leaves of each directory and each sector what was there at some moment since the last sync.

mod properties;
mod real_ext4;
mod search;
mod sequence;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use firedrill_world::{Rng, Seed};

use crate::fs::{Body, Data, Directory, Fate, FileSystem, Ino, Inode, Name, Promises, Scope};

/// A disk over a real directory with `a/a` and `b`, and that directory.
fn over_real_files(real: &Path) -> (FileSystem, Ino) {
    let mut fs = FileSystem::default();
    fs.format(1000, real);
    let top = fs.aliased[0];
    (fs, top)
}

fn real_files(test: &str) -> PathBuf {
    let real = std::env::temp_dir().join(format!("firedrill-{test}-{}", std::process::id()));
    fs::create_dir_all(real.join("a")).unwrap();
    fs::write(real.join("a/a"), "of this machine").unwrap();
    fs::write(real.join("b"), "of this machine, too".repeat(500)).unwrap();
    real
}

fn tree(fs: &mut FileSystem, directory: Ino) -> BTreeMap<Vec<Name>, Ino> {
    let mut all = BTreeMap::new();
    for (name, ino) in fs.list(directory) {
        all.extend(tree(fs, ino).into_iter().map(|(path, ino)| ([vec![name.clone()], path].concat(), ino)));
        all.insert(vec![name], ino);
    }
    all
}

fn change_a_name(fs: &mut FileSystem, top: Ino, rng: &mut Rng) {
    let mut entry = || {
        let mut name = || [b"a", b"b"][rng.between(0, 1) as usize].as_slice();
        let (outer, inner) = (name(), name());
        let below = fs.lookup(top, outer).filter(|ino| fs[*ino].is_directory() && rng.chance_ppm(500_000));
        (below.unwrap_or(top), inner)
    };
    let (from, to) = (entry(), entry());
    match (fs.lookup(from.0, from.1), fs.lookup(to.0, to.1), rng.between(0, 2)) {
        (None, _, kind) => {
            let body =
                if kind == 0 { Body::File(Data::default()) } else { Body::Directory(Directory::default()) };
            let pin = fs.add(Inode::new(body, 0o755, (0, 0), 0));
            fs.link(from.0, from.1, pin.ino());
        }
        (Some(ino), _, 0) => fs.unlink(from.0, from.1, ino),
        (Some(ino), other, kind) => {
            let is_nested = fs.is_within(to.0, ino)
                || other.is_some_and(|other| other == ino || fs.is_within(from.0, other));
            if !is_nested {
                fs.rename(from, to, kind == 1 && other.is_some());
            }
        }
    }
}

#[test]
fn on_ext4_all_names_are_as_at_one_moment_since_a_directory_was_synced() {
    let (real, mut went_back) = (real_files("names"), 0);
    for seed in 0..200 {
        let (mut rng, (mut fs, top)) = (Seed::from_u64(seed).rng(), over_real_files(&real));
        let mut moments = vec![tree(&mut fs, top)];
        for _ in 0..rng.between(1, 20) {
            if let Some(sync) = fs.begin_sync(top, Scope::All).filter(|_| rng.chance_ppm(100_000)) {
                fs.end_sync(sync);
                moments = vec![tree(&mut fs, top)];
            }
            change_a_name(&mut fs, top, &mut rng);
            fs.sweep();
            moments.push(tree(&mut fs, top));
        }
        fs.lose_power(Promises::Ext4, None, &mut rng);
        fs.sweep();
        let found = tree(&mut fs, top);
        assert!(moments.contains(&found), "seed {seed}: {found:?} is none of {moments:?}");
        went_back += u32::from(moments.last() != Some(&found));
    }
    assert!(went_back > 60, "{went_back}");
    fs::remove_dir_all(real).unwrap();
}

#[test]
fn each_directory_is_as_at_some_moment_since_it_was_synced() {
    let (real, mut reordered) = (real_files("directories"), 0);
    for seed in 0..400 {
        let (mut rng, (mut fs, top)) = (Seed::from_u64(seed).rng(), over_real_files(&real));
        let mut trees = vec![tree(&mut fs, top)];
        let mut moments: BTreeMap<Ino, Vec<Vec<(Name, Ino)>>> = BTreeMap::new();
        for _ in 0..rng.between(2, 20) {
            let directories: Vec<Ino> =
                tree(&mut fs, top).into_values().chain([top]).filter(|ino| fs[*ino].is_directory()).collect();
            directories.iter().for_each(|ino| moments.entry(*ino).or_default().push(fs.list(*ino)));
            let synced = directories[rng.between(0, directories.len() as u64 - 1) as usize];
            if let Some(sync) = fs.begin_sync(synced, Scope::All).filter(|_| rng.chance_ppm(200_000)) {
                fs.end_sync(sync);
                moments.insert(synced, vec![fs.list(synced)]);
            }
            change_a_name(&mut fs, top, &mut rng);
            trees.push(tree(&mut fs, top));
        }
        moments.iter_mut().for_each(|(ino, moments)| moments.push(fs.list(*ino)));
        fs.lose_power(Promises::Posix, None, &mut rng);
        for (ino, moments) in moments {
            assert!(moments.contains(&fs.list(ino)), "seed {seed}");
        }
        reordered += u32::from(!trees.contains(&tree(&mut fs, top)));
    }
    assert!(reordered > 5, "{reordered}");
    fs::remove_dir_all(real).unwrap();
}

#[test]
fn before_a_commit_only_posix_leaves_holes_in_what_was_appended() {
    let real = real_files("holes");
    let has_hole = |promises, seed| {
        let (mut fs, top) = over_real_files(&real);
        let file = fs.lookup(top, b"b").unwrap();
        (0..3).for_each(|_| fs.write(file, fs.length(file), &[1; 3000]).unwrap());
        fs.lose_power(promises, None, &mut Seed::from_u64(seed).rng());
        fs.peek(file, 0, usize::MAX).contains(&0)
    };
    assert!((0..10).any(|seed| has_hole(Promises::Posix, seed)));
    assert!(!(0..100).any(|seed| has_hole(Promises::Ext4, seed)));
    fs::remove_dir_all(real).unwrap();
}

#[test]
fn an_overwrite_that_grows_a_file_has_its_data_before_its_length_on_ext4() {
    let real = real_files("grown");
    let found = |seed| {
        let (mut fs, top) = over_real_files(&real);
        let file = fs.lookup(top, b"b").unwrap();
        fs.set_length(file, 0).unwrap();
        fs.write(file, 0, b"old").unwrap();
        fs.begin_sync(file, Scope::All).into_iter().for_each(|sync| fs.end_sync(sync));
        fs.write(file, 0, b"longer").unwrap();
        fs.lose_power(Promises::Ext4, None, &mut Seed::from_u64(seed).rng());
        String::from_utf8(fs.peek(file, 0, usize::MAX)).unwrap()
    };
    assert_eq!(
        Vec::from_iter((0..100).map(found).collect::<std::collections::BTreeSet<_>>()),
        ["lon", "longer", "old"]
    );
    fs::remove_dir_all(real).unwrap();
}

#[test]
fn before_a_commit_only_posix_replaces_a_file_without_its_data() {
    let real = real_files("replaced");
    let is_empty = |promises, seed| {
        let (mut fs, top) = over_real_files(&real);
        let new = fs.add(Inode::new(Body::File(Data::default()), 0o644, (0, 0), 0));
        fs.link(top, b"new", new.ino());
        fs.write(new.ino(), 0, b"new").unwrap();
        fs.rename((top, b"new"), (top, b"b"), false);
        fs.lose_power(promises, None, &mut Seed::from_u64(seed).rng());
        let found = fs.lookup(top, b"b").unwrap();
        fs.length(found) == 0
    };
    assert!((0..20).any(|seed| is_empty(Promises::Posix, seed)));
    assert!(!(0..100).any(|seed| is_empty(Promises::Ext4, seed)));
    fs::remove_dir_all(real).unwrap();
}

#[test]
fn each_sector_is_as_at_some_moment_since_the_file_was_synced() {
    let (real, mut went_back, mut torn) = (real_files("bytes"), 0, 0);
    for seed in 0..400 {
        let (mut rng, (mut fs, top)) = (Seed::from_u64(seed).rng(), over_real_files(&real));
        let file = fs.lookup(top, b"b").unwrap();
        let mut moments = vec![fs::read(real.join("b")).unwrap()];
        for step in 1..=rng.between(1, 12) {
            let mut model = moments.last().unwrap().clone();
            let (at, count) = (rng.between(0, 14_000) as usize, rng.between(1, 6_000) as usize);
            match rng.between(0, 4) {
                0 => {
                    fs.set_length(file, at as u64).unwrap();
                    model.resize(at, 0);
                    // The truncation may survive while the writes before it do not.
                    let cut = moments.iter().map(|moment| moment[..at.min(moment.len())].to_vec());
                    moments.extend(cut.collect::<Vec<_>>());
                }
                1 => {
                    fs.begin_sync(file, Scope::All).into_iter().for_each(|sync| fs.end_sync(sync));
                    moments.clear();
                }
                _ => {
                    let byte = step as u8 % 4;
                    fs.write(file, at as u64, &vec![byte; count]).unwrap();
                    model.resize(model.len().max(at + count), 0);
                    model[at..at + count].fill(byte);
                }
            }
            assert!(fs.peek(file, 0, usize::MAX) == model, "seed {seed}, step {step}");
            moments.push(model);
        }
        fs.lose_power(if seed % 2 == 0 { Promises::Posix } else { Promises::Ext4 }, None, &mut rng);
        let found = fs.peek(file, 0, usize::MAX);
        for (nth, sector) in found.chunks(512).enumerate() {
            let was = |moment: &Vec<u8>| {
                (0..sector.len()).all(|at| moment.get(nth * 512 + at).unwrap_or(&0) == &sector[at])
            };
            assert!(moments.iter().any(was), "seed {seed}, sector {nth}");
        }
        assert!(found.len() >= moments.iter().map(Vec::len).min().unwrap(), "seed {seed}");
        assert!(moments.len() > 1 || found == moments[0], "seed {seed}");
        torn += u32::from(!moments.contains(&found));
        went_back += u32::from(moments.last() != Some(&found));
    }
    assert!(went_back > 120 && torn > 40, "{went_back} {torn}");
    fs::remove_dir_all(real).unwrap();
}

#[test]
fn overwrites_can_survive_without_the_growth_that_came_before_them() {
    let real = real_files("overwrites");
    for seed in 0..20 {
        let (mut fs, top) = over_real_files(&real);
        let file = fs.lookup(top, b"b").unwrap();
        let length = fs.length(file);

        fs.resize(file, length + 8192);
        fs.write(file, length, &[2; 4096]).unwrap();
        fs.write(file, 0, &[1; 8]).unwrap();
        fs.lose_power(Promises::Posix, Some(Fate::Overwrites), &mut Seed::from_u64(seed).rng());

        assert_eq!(fs.length(file), length);
        assert_eq!(fs.peek(file, 0, 8), [1; 8]);
    }
    fs::remove_dir_all(real).unwrap();
}

#[test]
fn a_chosen_fate_holds_for_every_seed() {
    let real = real_files("fates");
    for (fate, new_bytes, has_name) in [
        (Fate::Lost, 0, false),
        (Fate::Kept, 1024, true),
        (Fate::Torn, 512, true),
        (Fate::Overwrites, 1024, false),
    ] {
        for seed in 0..20 {
            let (mut fs, top) = over_real_files(&real);
            let file = fs.lookup(top, b"b").unwrap();
            fs.write(file, 0, &[1; 1024]).unwrap();
            fs.link(top, b"new", file);

            let promises = if seed % 2 == 0 { Promises::Posix } else { Promises::Ext4 };
            fs.lose_power(promises, Some(fate), &mut Seed::from_u64(seed).rng());
            assert_eq!(
                fs.peek(file, 0, 1024).into_iter().filter(|byte| *byte == 1).count(),
                new_bytes,
                "{fate:?}"
            );
            assert_eq!(fs.lookup(top, b"new").is_some(), has_name, "{fate:?}");
        }
    }
    fs::remove_dir_all(real).unwrap();
}
