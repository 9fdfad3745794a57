//! A power loss leaves what was there at some moment since the last sync.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use firedrill_world::{Rng, Seed};

use crate::fs::{Body, Data, Directory, FileSystem, Ino, Inode, Name};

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
fn names_are_as_at_some_moment_since_a_directory_was_synced() {
    let (real, mut went_back) = (real_files("names"), 0);
    for seed in 0..200 {
        let (mut rng, (mut fs, top)) = (Seed::from_u64(seed).rng(), over_real_files(&real));
        let mut moments = vec![tree(&mut fs, top)];
        for _ in 0..rng.between(1, 20) {
            if let Some(sync) = fs.begin_sync(top).filter(|_| rng.chance_ppm(100_000)) {
                fs.end_sync(sync);
                moments = vec![tree(&mut fs, top)];
            }
            change_a_name(&mut fs, top, &mut rng);
            fs.sweep();
            moments.push(tree(&mut fs, top));
        }
        fs.lose_power(&mut rng);
        fs.sweep();
        let found = tree(&mut fs, top);
        assert!(moments.contains(&found), "seed {seed}: {found:?} is none of {moments:?}");
        went_back += u32::from(moments.last() != Some(&found));
    }
    assert!(went_back > 60, "{went_back}");
    fs::remove_dir_all(real).unwrap();
}

#[test]
fn bytes_are_as_at_some_moment_since_the_file_was_synced() {
    let (real, mut went_back) = (real_files("bytes"), 0);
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
                }
                1 => {
                    fs.begin_sync(file).into_iter().for_each(|sync| fs.end_sync(sync));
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
        fs.lose_power(&mut rng);
        let found = fs.peek(file, 0, usize::MAX);
        assert!(moments.contains(&found), "seed {seed}");
        went_back += u32::from(moments.last() != Some(&found));
    }
    assert!(went_back > 120, "{went_back}");
    fs::remove_dir_all(real).unwrap();
}
