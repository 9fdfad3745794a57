//! What the entries of layers make of the tree.

use firedrill_image::Image;
use tar::EntryType;

use crate::fixture::{Scratch, Tar, assert_fails, listing, paths};

fn applied<const N: usize>(layers: [Tar; N]) -> String {
    let scratch = Scratch::new();
    listing(&scratch.stack(layers).unwrap())
}

#[test]
fn whiteouts_hide_only_lower_layers_in_any_order() {
    for whiteout in ["a/.wh..wh..opq", "a/.wh.b", ".wh.a"] {
        let lower = || Tar::new().file("a/b/old", "1").file("kept", "2");
        let first = Tar::new().file(whiteout, "").file("a/b/new", "3");
        let last = Tar::new().file("a/b/new", "3").file(whiteout, "").file("absent/.wh.x", "");

        assert_eq!(applied([lower(), first]), "a/ a/b/ a/b/new=3 kept=2");
        assert_eq!(applied([lower(), last]), "a/ a/b/ a/b/new=3 kept=2");
    }
}

#[test]
fn a_whiteout_follows_a_symlink_unless_its_layer_replaces_that() {
    let lower = || Tar::new().file("real/f", "1").symlink("link", "real");
    let through = Tar::new().file("link/.wh.f", "");
    let replacing = Tar::new().directory("link").file("link/.wh..wh..opq", "");

    assert_eq!(applied([lower(), through]), "link->real real/");
    assert_eq!(applied([lower(), replacing]), "link/ real/ real/f=1");
}

#[test]
fn directories_merge_and_all_else_is_replaced() {
    let lower = Tar::new().file("a/f", "1").file("b/f", "2").file("c", "3").symlink("d", "a/f");
    let upper = Tar::new().directory("a").file("b", "4").directory("c").file("d", "");
    assert_eq!(applied([lower, upper]), "a/ a/f=1 b=4 c/ d=");
}

#[test]
fn hard_links_share_a_node_across_layers() {
    let scratch = Scratch::new();
    let lower = Tar::new().file("a", "old").hard_link("b", "a").hard_link("gone/c", "/a");
    let upper = Tar::new().hard_link("d", "./a").file("a", "new").file(".wh.gone", "");
    let image = scratch.stack([lower, upper]).unwrap();

    let paths = paths(&image);
    assert_eq!(listing(&image), "a=new b=old d=old");
    assert_eq!(paths["b"], paths["d"]);
    assert_eq!(image.node(paths["b"]).links, 2);
}

#[test]
fn paths_resolve_inside_the_root() {
    let lower = Tar::new().symlink("d/abs", "/x").symlink("d/up", "../../../y");
    let upper = Tar::new().file("d/abs/f", "1").file("d/up/f", "2").pax(&[("path", b"/../z")]).file("-", "3");
    assert_eq!(applied([lower, upper]), "d/ d/abs->/x d/up->../../../y x/ x/f=1 y/ y/f=2 z=3");
}

#[test]
fn unusual_names_and_types_survive() {
    let long = "n".repeat(200);
    let layer = Tar::new()
        .entry(EntryType::Regular, b"\xff", b"1", |_| {})
        .pax(&[("path", b"a\nb"), ("linkpath", long.as_bytes())])
        .symlink("-", "-")
        .entry(EntryType::Char, b"c", b"", |_| {})
        .entry(EntryType::Fifo, long.as_bytes(), b"", |_| {});
    assert_eq!(applied([layer]), format!(r"\xff=1 a\nb->{long} c:Device {long}:Fifo"));
}

#[test]
fn attributes_survive() {
    // CAP_DAC_OVERRIDE and CAP_FOWNER make a newline.
    let xattr = [0x0200_0001, 0x0a, 0xff, 0x80, 0xff].map(u32::to_le_bytes).concat();
    let layer = Tar::new()
        .pax(&[("SCHILY.xattr.security.capability", &xattr), ("uid", b"4000000000"), ("mtime", b"77.5")])
        .entry(EntryType::Regular, b"f", b"", |header| {
            header.set_mode(0o104_750);
            header.set_gid(5);
        })
        .entry(EntryType::Directory, b"./", b"", |header| header.set_mode(0o1777));
    let image = Scratch::new().stack([layer]).unwrap();

    let file = image.node(paths(&image)["f"]);
    assert_eq!((file.mode, file.uid, file.gid, file.mtime), (0o4750, 4_000_000_000, 5, 77));
    assert_eq!(file.capabilities, 0x80_0000_000a);
    assert_eq!(image.node(Image::ROOT).mode, 0o1777);
}

#[test]
fn impossible_and_oversized_layers_are_refused() {
    let claiming = |kind| Tar::new().entry(kind, b"f", b"", |header| header.set_size(1 << 40));
    let sparse =
        |size, map| Tar::new().pax(&[("GNU.sparse.size", size), ("GNU.sparse.map", map)]).file("f", "12");

    for (layer, expected) in [
        (Tar::new().hard_link("a", "b"), "layer 1 of 1: `a`: damaged: a hard link to `b`"),
        (Tar::new().hard_link("a", "/"), "or a directory"),
        (Tar::new().file("a", "").file("a/b", ""), "a parent is not a directory"),
        (Tar::new().symlink("a", "a").file("a/b", ""), "too many levels"),
        (Tar::new().file(".", ""), "the root must be a directory"),
        (Tar::new().file(&"n".repeat(70_000), ""), "4096 bytes"),
        (Tar::new().pax(&[("size", b"9999")]).file("f", ""), "ends inside this file"),
        (claiming(EntryType::Regular), "`f`: too large: the limit is 16 GiB"),
        (claiming(EntryType::XHeader), "16 MiB"),
        (sparse(b"99999999999999", b"0,2"), "16 GiB"),
        (sparse(b"9", b"5,1,0,1"), "invalid map"),
    ] {
        let scratch = Scratch::new();
        assert_fails(scratch.stack([layer]), expected);
        assert!(scratch.cached("configs").is_empty());
    }
}

#[test]
fn a_layer_may_be_empty_or_end_without_padding() {
    let scratch = Scratch::new();
    let padded = Tar::new().file("f", "1").finish();
    scratch.layout(&[Vec::new(), padded[..513].to_vec()]);
    assert_eq!(listing(&scratch.open("oci").unwrap()), "f=1");
}
