//! Image names, with scripts in place of `docker` and `podman`.
//!
//! These tests need their own environment and current directory, so they open images in a child process.

use std::env;
use std::process::Command;

use firedrill_image::Cache;

use crate::fixture::{Scratch, digest, docker_archive, hex, layer, listing};

const SOURCE: &str = "FIREDRILL_TEST_IMAGE_SOURCE";
const SAVE: &str = "/bin/cat saved.tar";

/// Starts a test. In the child, which runs the same test, this opens the source and exits.
#[expect(clippy::print_stderr, reason = "the child answers its parent")]
fn start() -> Scratch {
    if let Ok(source) = env::var(SOURCE) {
        let image = Cache::of_user().unwrap().open(&source, &mut |_| {});
        eprint!("{}", image.map_or_else(|error| error.to_string(), |image| listing(&image)));
        std::process::exit(0);
    }

    let scratch = Scratch::new();
    scratch.write("saved.tar", docker_archive(&layer("a")));
    scratch
}

/// The listing or the error of a child that finds no programs but our scripts.
fn open_with(scratch: &Scratch, source: &str, variables: &[(&str, &str)]) -> String {
    let mut child = Command::new(env::current_exe().unwrap());
    child.args(["--exact", "--nocapture", std::thread::current().name().unwrap()]).current_dir(&scratch.0);
    child.env_clear().env(SOURCE, source).env("PATH", scratch.path("bin")).env("HOME", &scratch.0);
    String::from_utf8(child.envs(variables.iter().copied()).output().unwrap().stderr).unwrap()
}

fn open(scratch: &Scratch, source: &str) -> String {
    open_with(scratch, source, &[])
}

fn install(scratch: &Scratch, engine: &str, inspect: &str, save: &str) {
    let script = format!(
        "#!/bin/sh\necho \"$*\" >>{engine}.log\ncase $2 in inspect) {inspect};; save) {save};; esac\n"
    );
    scratch.write("script", script);
    // Another test's fork could inherit a descriptor that we write through, and running the script would fail with ETXTBSY.
    scratch.shell(&format!("install -D script bin/{engine}"));
}

fn calls(scratch: &Scratch, engine: &str) -> String {
    String::from_utf8(scratch.read(&format!("{engine}.log"))).unwrap()
}

#[test]
fn docker_saves_once_for_each_id() {
    let scratch = start();
    scratch.write("app/manifest.json", "a directory with the image's name");
    install(&scratch, "docker", &format!("echo {}", digest("1")), SAVE);

    assert_eq!(open(&scratch, "app:1"), "a=a");
    assert_eq!(open(&scratch, "app:1"), "a=a");
    let inspect = "image inspect --format {{.Id}} app:1\n";
    assert_eq!(calls(&scratch, "docker"), format!("{inspect}image save {}\n{inspect}", digest("1")));

    scratch.write("saved.tar", docker_archive(&layer("b")));
    install(&scratch, "docker", &format!("echo {}", digest("2")), SAVE);
    assert_eq!(open(&scratch, "app:1"), "b=b");
}

#[test]
fn podman_is_asked_next_and_for_dockers_format() {
    let scratch = start();
    install(&scratch, "docker", "echo No such image >&2; exit 1", SAVE);
    assert!(open(&scratch, "app").contains("(docker: No such image; podman: not installed). Pull or build"));
    assert!(open(&scratch, "--help").contains("not a valid image name"));

    install(&scratch, "podman", &format!("echo {}", hex("1")), SAVE);
    assert_eq!(open(&scratch, "app"), "a=a");
    assert!(calls(&scratch, "podman").contains("image save --format docker-archive sha256:"));
}

#[test]
fn a_failed_or_killed_import_is_cleaned_up() {
    let scratch = start();
    let inspect = format!("echo {}", digest("1"));
    let staging = scratch.0.join(".cache/firedrill/images/v1/staging");

    install(&scratch, "docker", &inspect, "echo half; echo no space >&2; exit 1");
    assert!(open(&scratch, "app").contains("`docker image save` failed: no space"));
    assert!(!staging.exists());

    install(&scratch, "docker", &inspect, "echo half; kill -9 $PPID");
    assert_eq!(open(&scratch, "app"), "");
    assert!(staging.exists());

    install(&scratch, "docker", &inspect, SAVE);
    assert_eq!(open(&scratch, "app"), "a=a");
    assert!(!staging.exists());
}

#[test]
fn variables_move_the_cache_and_paths_may_be_relative() {
    let scratch = start();
    scratch.layout(&[layer("b")]);
    let xdg = scratch.path("xdg");

    assert_eq!(open_with(&scratch, "oci:t", &[("FIREDRILL_CACHE", "own"), ("XDG_CACHE_HOME", &xdg)]), "b=b");
    assert!(scratch.0.join("own/images/v1").exists());

    assert_eq!(open_with(&scratch, "saved.tar", &[("FIREDRILL_CACHE", ""), ("XDG_CACHE_HOME", &xdg)]), "a=a");
    assert!(scratch.0.join("xdg/firedrill/images/v1").exists());
}
