//! Limits apply to all layers together, whether they are new, repeated or cached.

use std::process::Command;

use serde_json::{Value, json};
use tar::EntryType;

use crate::fixture::{Scratch, Tar, assert_fails, config, digest, hex, layer, listing};

const TOO_MANY_ENTRIES: &str = "too large: the limit is 2000000 entries in all layers together";
const TREE_TOO_LARGE: &str = "too large: the limit is 288 MiB of memory for the directories and links";

/// Makes an image of layers that each repeat a number of times, and returns its configuration.
fn layout(scratch: &Scratch, layers: impl IntoIterator<Item = (Tar, usize)>) -> String {
    let mut blobs = Vec::new();
    for (layer, count) in layers {
        blobs.extend(vec![scratch.blob("layer.v1.tar", layer.finish()); count]);
    }

    let mut config = config(&[]);
    config["rootfs"]["diff_ids"] = Value::from_iter(blobs.iter().map(|blob| blob["digest"].clone()));
    let manifest = json!({"config": scratch.blob("config.v1+json", config.to_string()), "layers": blobs});
    scratch.index(&[scratch.blob("manifest.v1+json", manifest.to_string())]);
    config.to_string()
}

fn directories(prefix: &str, count: usize) -> Tar {
    (0..count).fold(Tar::new(), |tar, number| tar.directory(&format!("{prefix}{number}")))
}

/// Links whose name and target have 4096 bytes together.
fn long_links(count: usize) -> Tar {
    (0..count).fold(Tar::new(), |tar, number| {
        tar.pax(&[("linkpath", &[b'x'; 4090])]).symlink(&format!("{number:06}"), "x")
    })
}

/// Checks that `count` copies of a layer reach a limit exactly, so that one more file exceeds it.
#[track_caller]
fn assert_reaches_limit(repeated: Tar, count: usize, error: &str) {
    let scratch = Scratch::new();
    layout(&scratch, [(repeated, count), (Tar::new().file("a", "a"), 1)]);
    scratch.shell("cp -r oci large");
    let place = format!("layer {0} of {0}", count + 1);

    assert_fails(scratch.open("large").map(drop), &format!("{place}: `a`: {error}"));
    assert_eq!(scratch.cached("layers").len(), 1);

    // Another image puts the last layer into the cache.
    scratch.layout(&[layer("a")]);
    scratch.open("oci").unwrap();
    assert_fails(scratch.open("large").map(drop), &format!("{place}: {error}"));
}

#[test]
fn entries_add_up() {
    assert_reaches_limit(directories("d", 2000), 1000, TOO_MANY_ENTRIES);
}

#[test]
fn names_and_link_targets_add_up() {
    assert_reaches_limit(long_links(256), 256, "too large: the limit is 256 MiB of names and link targets");
}

fn sparse_16_mib() -> Tar {
    Tar::new().pax(&[("GNU.sparse.size", b"16777216"), ("GNU.sparse.map", b"0,1")]).file("s", "x")
}

#[test]
fn file_sizes_add_up() {
    assert_reaches_limit(sparse_16_mib(), 4096, "too large: the limit is 64 GiB of files");
}

#[test]
fn a_cached_image_over_a_limit_is_not_reported_as_damaged() {
    let scratch = Scratch::new();
    layout(&scratch, [(sparse_16_mib(), 1)]);
    scratch.open("oci").unwrap();

    // Earlier releases accepted this image.
    let config = layout(&scratch, [(sparse_16_mib(), 4097)]);
    scratch.write(&format!("cache/v1/configs/{}", hex(&config)), &config);
    assert_fails(scratch.cache().find(&digest(&config)).map(drop), "layer 4097 of 4097: too large");
}

#[test]
fn the_content_of_a_whiteout_is_not_stored() {
    let scratch = Scratch::new();
    let image = scratch.stack([Tar::new().file(".wh.a", "unused").file("b", "b")]).unwrap();
    assert_eq!(listing(&image), "b=b");
    assert_eq!(scratch.cached("files").len(), 1);
}

#[test]
fn configurations_add_up() {
    let scratch = Scratch::new();
    let manifest = Value::from(vec![json!({"Config": "c"}); 32]).to_string();
    scratch.write("saved/c", config(&[]).to_string() + &" ".repeat(1 << 20));
    scratch.write("saved/manifest.json", manifest);
    assert_fails(scratch.open("saved"), "32 MiB for all manifests and configurations");
}

/// Opens an image in a child process that has 1 GB of address space.
fn assert_under_cap(scratch: &Scratch, source: &str, expected: &str) {
    let output = Command::new("sh")
        .args(["-ec", r#"ulimit -v 1000000; exec "$0" --include-ignored --nocapture limits::full_size"#])
        .arg(std::env::current_exe().unwrap())
        .env("CAPPED_IMAGE", scratch.path(source))
        .env("CAPPED_OUTCOME", expected)
        .env("FIREDRILL_CACHE", scratch.path("cache"))
        // glibc would reserve address space for the test's thread, which the command does not have.
        .env("MALLOC_ARENA_MAX", "1")
        .output()
        .unwrap();
    let has_passed = String::from_utf8_lossy(&output.stdout).contains("ok. 1 passed");
    assert!(has_passed, "{}: {}", output.status, String::from_utf8_lossy(&output.stderr));
}

#[tier::nightly]
#[test]
fn full_size_images_stay_under_1_gb() {
    if let Ok(source) = std::env::var("CAPPED_IMAGE") {
        let result = firedrill_image::Cache::of_user().unwrap().open(&source, &mut |_| {});
        let outcome = result.map_or_else(|error| error.to_string(), |_| "opened".to_owned());
        assert!(outcome.contains(&std::env::var("CAPPED_OUTCOME").unwrap()), "{outcome}");
        return;
    }

    let scratch = Scratch::new();
    layout(&scratch, [(directories("d", 100_000), 120)]);
    assert_under_cap(&scratch, "oci", &format!("layer 21 of 120: {TOO_MANY_ENTRIES}"));

    // Each of these entries implies 2,000 directories.
    let deep = (0..990).fold(Tar::new(), |tar, number| {
        tar.entry(EntryType::Fifo, format!("{number}{}", "/d".repeat(2000)).as_bytes(), b"", |_| {})
    });
    layout(&scratch, [(deep, 1)]);
    assert_under_cap(&scratch, "oci", TREE_TOO_LARGE);

    layout(&scratch, [(long_links(65_536), 1)]);
    assert_under_cap(&scratch, "oci", "opened");

    scratch.write("links.tar", long_links(17_000).finish());
    assert_under_cap(&scratch, "links.tar", "64 MiB of memory for the list of an archive's files");

    scratch.write("records.tar", Tar::new().pax(&vec![("a", &b""[..]); 1_100_000]).file("a", "").finish());
    assert_under_cap(&scratch, "records.tar", "1048576 PAX records");
}
