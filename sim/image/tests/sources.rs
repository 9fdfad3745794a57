//! Layouts and archives: their formats, tags and platforms.

use serde_json::{Value, json};

use crate::fixture::{
    Scratch, assert_fails, config, digest, docker_archive, gzip, hex, layer, listing, tagged, zstd,
};

fn manifest(scratch: &Scratch, file: &str) -> Value {
    let layers = [layer(file)];
    scratch.manifest(&config(&layers), &layers)
}

#[test]
fn a_tag_selects_among_several_images() {
    let scratch = Scratch::new();
    scratch.index(&[tagged(manifest(&scratch, "a"), "1"), tagged(manifest(&scratch, "b"), "app:1")]);
    scratch.shell("tar -cf oci.tar -C oci .; gzip -k oci.tar");

    for path in ["oci", "oci.tar", "oci.tar.gz"] {
        assert_eq!(listing(&scratch.open(&format!("{path}:1")).unwrap()), "a=a");
        assert_eq!(listing(&scratch.open(&format!("{path}:app:1")).unwrap()), "b=b");
        assert_fails(scratch.open(path), "several images match; the tags are 1, app:1");
        assert_fails(scratch.open(&format!("{path}:2")), "no image has the tag `2`");
    }
}

#[test]
fn an_index_yields_the_baseline_image_of_our_platform() {
    let scratch = Scratch::new();
    let on = |file, platform| {
        let mut descriptor = manifest(&scratch, file);
        descriptor["platform"] = platform;
        descriptor
    };
    let mut manifests = [
        on("arm", json!({"os": "linux", "architecture": "arm64"})),
        on("attestation", json!({"os": "unknown", "architecture": "unknown"})),
        on("ours", json!({"os": "linux", "architecture": "amd64"})),
        on("avx2", json!({"os": "linux", "architecture": "amd64", "variant": "v3"})),
    ];
    manifests[0]["digest"] = digest("never pulled").into();

    scratch.index(&[scratch.blob("index.v1+json", json!({"manifests": manifests}).to_string())]);
    assert_eq!(listing(&scratch.open("oci").unwrap()), "ours=ours");

    scratch.index(&manifests[..2]);
    assert_fails(scratch.open("oci"), "built for linux/arm64, but");

    let mut windows = config(&[]);
    windows["os"] = "windows".into();
    scratch.index(&[scratch.manifest(&windows, &[])]);
    assert_fails(scratch.open("oci"), "built for windows/amd64");
}

#[test]
fn layers_may_have_several_frames() {
    let layers = [layer("a")];
    let (start, end) = layers[0].split_at(300);
    let skippable: &[u8] = b"\x53\x2a\x4d\x18\x02\0\0\0hi";

    for blob in [
        [gzip(start), gzip(end)].concat(),
        [skippable, &zstd(start), &zstd(b""), &zstd(end), skippable].concat(),
    ] {
        let scratch = Scratch::new();
        scratch.index(&[scratch.manifest(&config(&layers), &[blob])]);
        assert_eq!(listing(&scratch.open("oci").unwrap()), "a=a");
    }
}

#[test]
fn old_docker_archives_open_and_a_rewritten_one_is_noticed() {
    let scratch = Scratch::new();
    scratch.write("saved", gzip(&docker_archive(&layer("a"))));
    for source in ["saved", "saved:latest", "saved:app", "saved:team/app:latest"] {
        assert_eq!(listing(&scratch.open(source).unwrap()), "a=a");
    }

    scratch.write("saved", gzip(&docker_archive(&layer("another"))));
    assert_eq!(listing(&scratch.open("saved").unwrap()), "another=another");
}

#[test]
fn new_docker_archives_open_by_either_list() {
    let scratch = Scratch::new();
    let layers = [layer("a")];
    let config = config(&layers).to_string();
    scratch.layout(&layers);

    let blob = |data: &[u8]| format!("blobs/sha256/{}", hex(data));
    let manifest =
        json!([{"Config": blob(config.as_bytes()), "RepoTags": null, "Layers": [blob(&layers[0])]}]);
    scratch.write("oci/manifest.json", manifest.to_string());
    scratch.shell("tar -cf tagged.tar -C oci .");
    scratch.write("oci/index.json", r#"{"manifests":null}"#);
    scratch.shell("tar -cf untagged.tar -C oci .");

    assert_eq!(listing(&scratch.open("untagged.tar").unwrap()), "a=a");
    assert_eq!(scratch.open("tagged.tar:t").unwrap().digest, digest(config));
}

#[test]
fn what_is_no_image_gets_a_reason() {
    let scratch = Scratch::new();
    scratch.write("exported.tar", layer("a"));
    scratch.write("text", "words ".repeat(100));
    scratch.write("xz", b"\xfd7zXZ\0");
    scratch.write("cut.tar", &docker_archive(&layer("a"))[..1500]);

    assert_fails(scratch.open("absent:1"), "absent: No such file");
    assert_fails(scratch.open("exported.tar"), "not `docker export`");
    assert_fails(scratch.open("text"), "not a tar archive");
    assert_fails(scratch.open("xz"), "xz compression is not supported");
    assert_fails(scratch.open("cut.tar"), "ends inside `2/layer.tar`");
}
