//! Damaged sources end in an error or in the right image, and leave nothing half done.

use std::fs;

use proptest::prelude::*;
use proptest::sample::Index;

use crate::fixture::{Scratch, Tar, assert_fails, config, docker_archive, gzip, hex, layer, listing, zstd};

const SAMPLE: &str = r"d/ d/f=data h=data l->d s=\x00x\x00";

fn sample() -> Vec<u8> {
    let links = Tar::new().directory("d").symlink("l", "d").file("l/f", "data").hard_link("h", "d/f");
    links.pax(&[("GNU.sparse.size", b"3"), ("GNU.sparse.map", b"1,1")]).file("s", "x").finish()
}

#[derive(Debug)]
struct Damage {
    writes: Vec<(Index, u8)>,
    cut: Option<Index>,
}

impl Damage {
    fn apply(&self, mut data: Vec<u8>) -> Vec<u8> {
        // Most zeros are padding.
        let offsets: Vec<_> = (0..data.len()).filter(|offset| data[*offset] != 0).collect();
        for (index, byte) in &self.writes {
            data[*index.get(&offsets)] = *byte;
        }
        if let Some(cut) = self.cut {
            data.truncate(cut.index(data.len()));
        }
        data
    }
}

fn damage() -> impl Strategy<Value = Damage> {
    let writes = prop::collection::vec((any::<Index>(), prop_oneof![any::<u8>(), b'0'..b'8']), 1..4);
    (writes, prop::option::weighted(0.2, any::<Index>())).prop_map(|(writes, cut)| Damage { writes, cut })
}

fn compress(format: usize, data: &[u8]) -> Vec<u8> {
    [<[u8]>::to_vec, gzip, zstd][format](data)
}

fn assert_nothing_half_done(scratch: &Scratch, has_opened: bool) {
    assert!(scratch.cached("staging").is_empty());
    assert_eq!(scratch.cached("configs").len(), usize::from(has_opened));
    for file in scratch.cached("files") {
        assert!(!scratch.cached("layers").is_empty());
        assert!(file.ends_with(hex(fs::read(&file).unwrap())));
    }
}

/// Checks a damaged source of the sample, and that the intact one opens afterwards.
fn assert_right_or_refused(scratch: &Scratch, source: &str) {
    let result = scratch.open(source);
    assert_nothing_half_done(scratch, result.is_ok());
    if let Ok(image) = result {
        assert_eq!(listing(&image), SAMPLE);
    }

    scratch.layout(&[sample()]);
    assert_eq!(listing(&scratch.open("oci").unwrap()), SAMPLE);
}

#[test]
fn every_digest_is_verified() {
    let scratch = Scratch::new();
    let config = config(&[layer("a")]);
    scratch.index(&[scratch.manifest(&config, &[])]);
    assert_fails(scratch.open("oci"), "lists 0 layers");

    scratch.index(&[scratch.manifest(&config, &[layer("b")])]);
    assert_fails(scratch.open("oci"), "layer 1 of 1: damaged: its diff_id is");

    scratch.write(&format!("oci/blobs/sha256/{}", hex(layer("b"))), layer("a"));
    assert_fails(scratch.open("oci"), "layer 1 of 1: damaged: its digest is");

    scratch.write(&format!("oci/blobs/sha256/{}", hex(config.to_string())), format!("{config} "));
    assert_fails(scratch.open("oci"), "`: damaged: its digest is");
    assert_nothing_half_done(&scratch, false);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn damaged_archives(damage in damage(), format in 0..3_usize) {
        let scratch = Scratch::new();
        scratch.write("saved", damage.apply(compress(format, &docker_archive(&sample()))));
        assert_right_or_refused(&scratch, "saved");
    }

    #[test]
    fn damaged_blobs_with_matching_digests(damage in damage(), format in 0..3_usize) {
        let scratch = Scratch::new();
        let blob = damage.apply(compress(format, &sample()));
        scratch.index(&[scratch.manifest(&config(&[sample()]), &[blob])]);
        assert_right_or_refused(&scratch, "oci");
    }

    #[test]
    fn damaged_headers_with_matching_checksums(damage in damage()) {
        let mut layer = damage.apply(sample());
        for block in layer.as_chunks_mut::<512>().0.iter_mut().filter(|block| block[257..].starts_with(b"ustar")) {
            let mut header = tar::Header::from_byte_slice(block).clone();
            header.set_cksum();
            block.copy_from_slice(header.as_bytes());
        }

        let scratch = Scratch::new();
        scratch.layout(&[layer]);
        assert_nothing_half_done(&scratch, scratch.open("oci").is_ok());
    }
}
