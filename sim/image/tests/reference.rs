//! Comparisons with tools that others wrote: GNU tar and skopeo write what we read, and `umoci unpack` says what layers mean.

use std::fs::{self, File};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, FileTypeExt, MetadataExt};

use firedrill_image::{Image, Kind};
use proptest::prelude::*;
use proptest::sample::select;
use tar::EntryType;

use crate::fixture::{Scratch, Tar, paths};

fn is_root(scratch: &Scratch) -> bool {
    fs::metadata(&scratch.0).unwrap().uid() == 0
}

fn unpack_with_umoci(scratch: &Scratch, image: &str) {
    let rootless = if is_root(scratch) { "" } else { "--rootless" };
    scratch.shell(&format!("umask 022; umoci unpack {rootless} --image {image} reference"));
}

fn assert_same_tree(scratch: &Scratch, image: &Image, directory: &str) {
    let paths = paths(image);
    scratch.shell(&format!("find {directory} -mindepth 1 -printf '%P\\n' | LC_ALL=C sort >paths"));
    let expected = String::from_utf8(scratch.read("paths")).unwrap();
    assert_eq!(paths.keys().collect::<Vec<_>>(), expected.lines().collect::<Vec<_>>());

    for (name, id) in paths {
        let node = image.node(id);
        let path = scratch.0.join(directory).join(&name);
        let real = fs::symlink_metadata(&path).unwrap();
        let is_same = match &node.kind {
            Kind::Directory(_) => real.is_dir(),
            Kind::File { content, .. } => {
                real.is_file() && fs::read(path).unwrap() == fs::read(image.content_path(content)).unwrap()
            }
            Kind::Symlink(target) => fs::read_link(path).unwrap().as_os_str().as_bytes() == target,
            Kind::Fifo => real.file_type().is_fifo(),
            Kind::Device => real.file_type().is_char_device(),
        };
        assert!(is_same, "{name}: {node:?}");
        assert_eq!(node.mode, real.mode() & 0o7777, "{name}");

        // On a real disk, creating a missing parent changes the time of its directory.
        if !real.is_dir() {
            assert_eq!((node.mtime, node.links.into()), (real.mtime(), real.nlink()), "{name}");
        }
        if is_root(scratch) {
            assert_eq!((node.uid, node.gid), (real.uid(), real.gid()), "{name}");
        }
    }
}

#[test]
fn sparse_files_and_long_names_of_gnu_tar() {
    let scratch = Scratch::new();
    let long = "n".repeat(150);
    scratch.shell(&format!("mkdir tree; ln -s {long} tree/link; echo last >tree/z; touch -d @-5 tree/z"));
    let file = File::create(scratch.0.join("tree").join(long)).unwrap();
    for extent in 1..60 {
        file.write_all_at(b"data", extent * 20_000).unwrap();
    }
    file.set_len(1_500_000).unwrap();

    for format in ["gnu", "pax --sparse-version 0.0", "pax --sparse-version 0.1", "pax --sparse-version 1.0"]
    {
        scratch.shell(&format!("tar -cf layer.tar --sparse --sort name --format {format} -C tree ."));
        scratch.layout(&[scratch.read("layer.tar")]);
        assert_same_tree(&scratch, &scratch.open("oci").unwrap(), "tree");
    }
}

#[tier::needs(busybox, skopeo, umoci)]
#[test]
fn formats_of_skopeo() {
    let scratch = Scratch::new();
    // Without `-b1`, tar adds padding that skopeo 1.9 drops from chunked layers, which breaks their diff_id.
    scratch.shell(
        "mkdir bin; cp $(command -v busybox) bin; ln bin/busybox bin/sh; touch bin/gone
        umoci init --layout gzip; umoci new --image gzip:t
        tar -b1 -cf 1.tar bin; umoci raw add-layer --image gzip:t 1.tar
        touch bin/.wh.gone; tar -b1 -cf 2.tar bin/.wh.gone; umoci raw add-layer --image gzip:t 2.tar
        umoci config --image gzip:t --architecture amd64 --config.user 1001 --config.cmd sh
        skopeo copy oci:gzip:t oci-archive:oci.tar
        skopeo copy oci:gzip:t docker-archive:saved.tar:app:1
        skopeo copy --format v2s2 oci:gzip:t oci:docker-types:t
        skopeo copy --dest-compress-format zstd docker-archive:saved.tar oci:zstd:t
        skopeo copy --dest-compress-format zstd:chunked docker-archive:saved.tar oci:chunked:t",
    );
    unpack_with_umoci(&scratch, "gzip:t");

    for source in ["gzip", "oci.tar", "saved.tar:app:1", "docker-types", "zstd", "chunked"] {
        let image = scratch.open(source).unwrap();
        assert_same_tree(&scratch, &image, "reference/rootfs");
        assert_eq!(image.config.user.unwrap(), "1001");
        assert_eq!(image.config.cmd, ["sh"]);
        scratch.shell("rm -r cache");
    }
}

/// One change of a random layer. Parents are only ever directories or links to them, so every stack is valid.
#[derive(Clone, Debug)]
enum Step {
    Add {
        kind: EntryType,
        path: String,
        mode: u32,
        number: u16,
    },
    /// A file with two names.
    Linked(String, String),
    Symlink(&'static str, &'static str),
}

impl Step {
    fn append(&self, tar: Tar) -> Tar {
        match self {
            Self::Add { kind, path, mode, number } => {
                let data = if kind.is_file() { number.to_string() } else { String::new() };
                tar.entry(*kind, path.as_bytes(), data.as_bytes(), |header| {
                    header.set_mode(*mode);
                    header.set_uid((number % 7).into());
                    header.set_gid((number % 5).into());
                    header.set_mtime((*number).into());
                })
            }
            Self::Linked(first, second) => tar.file(first, first).hard_link(second, first),
            Self::Symlink(path, target) => tar.symlink(path, target),
        }
    }
}

fn path(parents: &'static [&str], names: &'static [&str]) -> impl Strategy<Value = String> {
    (select(parents), select(names)).prop_map(|(parent, name)| format!("{parent}{name}"))
}

fn step() -> impl Strategy<Value = Step> {
    const PARENTS: &[&str] = &["", "a/", "a/b/", "c/", "l/", "l/b/", "a/m/"];
    let add = |kind, names| {
        let values = (path(PARENTS, names), select(&[0o700, 0o755, 0o4711, 0o1777]), any::<u16>());
        values.prop_map(move |(path, mode, number)| Step::Add { kind, path, mode, number })
    };

    prop_oneof![
        add(EntryType::Regular, &["f", "g"]),
        add(EntryType::Fifo, &["f"]),
        add(EntryType::Directory, &["a", "b", "f", "l", "m"]),
        (path(PARENTS, &["f"]), path(PARENTS, &["g"]))
            .prop_map(|(first, second)| Step::Linked(first, second)),
        (select(&["l", "a/m", "c/f"]), select(&["/a", "b", "../../c", "a/b/.."]))
            .prop_map(|(path, target)| Step::Symlink(path, target)),
    ]
}

#[tier::needs(umoci)]
#[test]
fn random_stacks_unpack_as_with_umoci() {
    let whiteout =
        path(&["", "a/", "a/b/", "c/"], &[".wh.a", ".wh.b", ".wh.f", ".wh.g", ".wh.l", ".wh..wh..opq"]);
    let layer = (prop::collection::vec(whiteout, 0..3), prop::collection::vec(step(), 1..10));
    let config = ProptestConfig { cases: 24, failure_persistence: None, ..ProptestConfig::default() };

    proptest!(config, |(stack in prop::collection::vec(layer, 2..5))| {
        let mut whiteouts_first = Vec::new();
        let mut whiteouts_last = Vec::new();
        for (whiteouts, steps) in &stack {
            let hide = |tar| whiteouts.iter().fold(tar, |tar: Tar, path| tar.file(path, ""));
            let add = |tar| steps.iter().fold(tar, |tar, step| step.append(tar));
            whiteouts_first.push(add(hide(Tar::new())).finish());
            whiteouts_last.push(hide(add(Tar::new())).finish());
        }

        let scratch = Scratch::new();
        scratch.layout(&whiteouts_first);
        unpack_with_umoci(&scratch, "oci:t");
        for layers in [whiteouts_first, whiteouts_last] {
            scratch.layout(&layers);
            assert_same_tree(&scratch, &scratch.open("oci").unwrap(), "reference/rootfs");
        }
    });
}
