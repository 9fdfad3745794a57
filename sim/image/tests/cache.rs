//! Layers are unpacked once, and the cache survives damage and concurrent use.

use std::{fs, thread};

use crate::fixture::{Scratch, assert_fails, digest, docker_archive, gzip, layer, listing};

#[test]
fn images_share_layers_and_outlive_their_source() {
    let scratch = Scratch::new();
    scratch.layout(&[layer("a")]);
    assert_eq!(scratch.unpacked("oci"), [1]);

    scratch.layout(&[layer("a"), layer("b"), layer("a")]);
    let mut reports = Vec::new();
    let image = scratch
        .cache()
        .open(&scratch.path("oci"), &mut |step| reports.push((step.layer, step.layers, step.bytes)));
    assert_eq!(reports, [(2, 3, 2048)]);

    // A copy has other modification times.
    scratch.shell("rm -r oci; mv cache old; cp -r old cache");
    assert_eq!(listing(&scratch.cache().find(&image.unwrap().digest).unwrap().unwrap()), "a=a b=b");
    assert!(scratch.cache().find(&digest("unknown")).unwrap().is_none());
    assert_fails(scratch.cache().find("../lock"), "not a SHA-256 digest");
}

#[test]
fn only_a_cold_open_writes() {
    let scratch = Scratch::new();
    scratch.write("saved.tgz", gzip(&docker_archive(&layer("a"))));
    scratch.layout(&[layer("b")]);
    assert_eq!(scratch.unpacked("saved.tgz"), [1]);

    // Permissions would not stop root.
    scratch.shell("rm cache/v1/lock; mkdir cache/v1/lock");
    assert!(scratch.unpacked("saved.tgz").is_empty());
    assert_fails(scratch.open("oci"), "cannot write to the cache");
}

#[test]
fn damage_to_any_cached_file_is_noticed_and_repaired() {
    let scratch = Scratch::new();
    scratch.layout(&[layer("content")]);
    let digest = scratch.open("oci").unwrap().digest;

    for directory in ["files", "layers", "configs"] {
        let path = &scratch.cached(directory)[0];
        let original = fs::read(path).unwrap();
        let mut flipped = original.clone();
        flipped[original.len() - 6] ^= 1;

        for replacement in [None, Some(Vec::new()), Some(flipped)] {
            fs::remove_file(path).unwrap();
            if let Some(data) = replacement {
                fs::write(path, data).unwrap();
                assert_fails(scratch.cache().find(&digest), "damaged or missing");
            }

            assert_eq!(listing(&scratch.open("oci").unwrap()), "content=content");
            assert_eq!(fs::read(path).unwrap(), original);
        }
    }
}

#[test]
fn concurrent_opens_unpack_each_layer_once() {
    let scratch = Scratch::new();
    scratch.layout(&(0..50).map(|name| layer(&name.to_string())).collect::<Vec<_>>());

    let unpacked = thread::scope(|scope| {
        let threads = [(); 6].map(|()| scope.spawn(|| scratch.unpacked("oci")));
        threads.map(|thread| thread.join().unwrap()).concat()
    });
    assert_eq!(unpacked, (1..=50).collect::<Vec<_>>());
}
