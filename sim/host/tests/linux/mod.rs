//! The scripts beside this file print what system calls answer. Linux itself is the judge: each runs natively and in a simulation.
//!
//! Native runs stay in a temporary directory, on loopback and among their own children.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::calls::PYTHON;
use crate::{parse, play, told};

const NOBODY: u32 = 65_534;

fn assert_as_on_linux(script: &str, args: &str) {
    let kind = args.split(' ').next().unwrap_or_default();
    let folder = std::env::temp_dir().join(format!("firedrill-{script}-{kind}-{}", std::process::id()));
    fs::create_dir_all(&folder).expect("there is room");
    fs::set_permissions(&folder, fs::Permissions::from_mode(0o777)).expect("it is ours");
    let read = |name: &str| {
        fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/linux").join(name))
            .expect("a script")
    };
    let mut files = String::new();
    for name in ["probe.py", script] {
        fs::write(folder.join(name), read(name)).expect("there is room");
        fs::set_permissions(folder.join(name), fs::Permissions::from_mode(0o644)).expect("it is ours");
        files += &format!("files.'scripts/{name}' = '''\n{}'''\n", read(name));
    }
    let mut native = Command::new(PYTHON);
    native
        .args(["-BS", script])
        .args(args.split_whitespace())
        .current_dir(&folder)
        .env_clear()
        .stdin(Stdio::null());
    // Root passes every check of permissions.
    if rustix::process::geteuid().is_root() {
        native.uid(NOBODY).gid(NOBODY);
    }
    let native = native.output().expect("there is a Python");
    let expected = String::from_utf8_lossy(&native.stdout);
    assert!(
        native.status.success() && !expected.contains("a child raised"),
        "{expected}{}",
        String::from_utf8_lossy(&native.stderr)
    );
    fs::remove_dir_all(folder).expect("it is ours");

    let program = format!("sh -c 'cd scripts && exec {PYTHON} -BS {script} {args}'");
    let waiver = "oracles.off.no_crash = 'the scripts compare how children die by signals'";
    let text = format!(
        "name = 't'\nabout = '-'\ntime_limit = '1h'\nnodes.count = 1\n{waiver}\n[config]\nends = true\nprogram = \"{program}\"\n{files}"
    );
    let simulated = told(&play(&parse(&text).expect("it is valid"), 1));
    let [expected, found] = [&*expected, &simulated]
        .map(|text| text.lines().filter(|line| line.starts_with('=')).collect::<Vec<_>>());
    assert!(expected.len() > 20, "{expected:?}");
    if let Some(at) = (0..expected.len().max(found.len())).find(|at| expected.get(*at) != found.get(*at)) {
        let before = expected[at.saturating_sub(12)..at.min(expected.len())].join("\n");
        panic!("after\n{before}\nLinux says {:?}\nand we say {:?}", expected.get(at), found.get(at));
    }
}

#[tier::needs(python)]
#[test]
fn files() {
    assert_as_on_linux("files.py", "");
}

#[tier::needs(python)]
#[test]
fn processes_and_signals() {
    assert_as_on_linux("processes.py", "");
}

#[tier::needs(python)]
#[test]
fn memory_and_what_processes_share() {
    assert_as_on_linux("memory.py", "");
}

#[tier::needs(python)]
#[test]
fn sockets() {
    assert_as_on_linux("sockets.py", "");
}

fn assert_random_calls_as_on_linux(kind: &str) {
    let seeds = crate::seeds_of_the_day(1000, 10);
    assert_as_on_linux("random_calls.py", &format!("{kind} {} {}", seeds.start, seeds.end));
}

#[tier::needs(python)]
#[test]
fn random_calls_on_files() {
    assert_random_calls_as_on_linux("files");
}

#[tier::needs(python)]
#[test]
fn random_calls_on_sockets() {
    assert_random_calls_as_on_linux("sockets");
}

#[tier::needs(python)]
#[test]
fn random_calls_on_memory() {
    assert_random_calls_as_on_linux("memory");
}

#[tier::needs(python)]
#[test]
fn random_calls_on_processes() {
    assert_random_calls_as_on_linux("processes");
}
