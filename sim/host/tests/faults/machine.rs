//! What a machine keeps while it has power: dirty pages, the pages of a failed sync, and ports in TIME_WAIT.

use std::collections::BTreeSet;

use crate::calls::PYTHON;
use crate::{parse, play, told};

const OVERWRITE: &str = "echo new | dd of=file conv=notrunc";

fn run(at: &str, command: &str) -> String {
    format!("at = '{at}', run = {{ on = 'db', command = '{command}' }}")
}

/// What `file` holds at the end, with any of so many seeds. The set-up has written `old` to it.
fn contents(seeds: u64, config: &str, steps: &[&str]) -> Vec<String> {
    let last = run("99s", "echo found:$(cat file)");
    let text = format!(
        "time_limit = '100s'\nstep = [{{ {} }}, {{ {last} }}]\n[service.db]\nprogram = 'sleep 1000'\n\
         bootstrap = 'echo old >file; head -c 8192 /dev/zero >wal'\n{config}",
        steps.join(" }, { ")
    );
    let drill = parse(&text).unwrap_or_else(|problems| panic!("{problems}"));

    let found = |seed| {
        let outcome = play(&drill, seed);
        let told = told(&outcome);
        assert_eq!(outcome.failure(), None, "{told}");
        let line = told.lines().find(|line| line.contains("found:") && !line.contains("echo"));
        line.and_then(|line| line.rsplit(':').next()).unwrap_or_else(|| panic!("{told}")).to_owned()
    };
    (0..seeds).map(found).collect::<BTreeSet<_>>().into_iter().collect()
}

/// Whether a write at 1 s survives these steps, if a power loss takes all that it can.
fn survives(steps: &[&str]) -> bool {
    contents(1, "power_loss = 'lost'", &[&[&*run("1s", OVERWRITE)], steps].concat()) == ["new"]
}

#[test]
fn data_stays_dirty_for_longer_than_half_a_minute() {
    assert!(!survives(&["at = '32s', restart = 'db'"]));
    assert!(survives(&["at = '42s', restart = 'db'"]));
    assert!(survives(&["at = '2s', pause = 'db'", "at = '42s', restart = 'db'"]));
}

#[test]
fn a_machine_can_lose_power_after_its_program_has_ended() {
    for end in ["at = '2s', crash = 'db'", "at = '2s', stop = 'db'"] {
        assert!(survives(&[end, "at = '4s', restart = 'db'"]));
        assert!(!survives(&[end, "at = '3s', kill = 'db'", "at = '60s', restart = 'db'"]));
        assert!(survives(&[end, "at = '42s', kill = 'db', for = '1s'"]));
    }
}

#[test]
fn dirty_pages_keep_their_age_across_a_crash_whatever_the_wall_clock_does() {
    let crash = "at = '2s', crash = 'db'";
    let restart = "at = '20s', restart = 'db'";
    let clock_step = "at = '3s', clock_step = { target = 'db', by = '+1h' }";

    assert!(!survives(&[crash, clock_step, restart, "at = '32s', restart = 'db'"]));
    assert!(survives(&[crash, restart, "at = '42s', restart = 'db'"]));
}

#[test]
fn a_power_loss_can_cut_appends_short_or_lose_an_overtaken_write() {
    let found = |fate: &str, writes: &str| {
        contents(8, &format!("power_loss = '{fate}'"), &[&run("1s", writes), "at = '2s', restart = 'db'"])
    };

    let cut = found("cut", "printf a >>file; printf b >>file");
    assert!(cut.iter().all(|content| ["old", "old a", "old ab"].contains(&&**content)), "{cut:?}");
    assert!(cut.iter().any(|content| content != "old ab"), "{cut:?}");

    // The two writes are in different sectors, and the shell drops the zeros between them.
    let both = "printf new | dd of=file conv=notrunc; printf end | dd of=file bs=8192 seek=1 conv=notrunc";
    assert_eq!(found("reordered", both), ["old end"]);
}

#[test]
fn a_power_loss_at_the_first_moment_leaves_the_setup() {
    assert_eq!(contents(1, "power_loss = 'lost'", &["at = '0s', restart = 'db'"]), ["old"]);
}

#[test]
fn on_ext4_a_data_sync_of_an_overwrite_commits_no_rename() {
    for (sync, expected) in
        [("conv=fdatasync", "old"), ("oflag=dsync", "old"), ("conv=fsync", "new"), ("oflag=sync", "new")]
    {
        let command =
            format!("echo new >next; sync next; mv next file; echo | dd of=wal conv=notrunc {sync}");
        let steps = [&*run("1s", &command), "at = '2s', restart = 'db'"];
        assert_eq!(contents(1, "file_system = 'ext4'\npower_loss = 'lost'", &steps), [expected], "{sync}");
    }
}

#[tier::nightly]
#[test]
fn the_pages_of_a_failed_sync_are_readable_until_they_leave_the_cache() {
    let write = run("1500ms", &format!("{OVERWRITE},fsync || true"));
    let sync = run("3s", "sync file");
    let after = |then: &[&str]| {
        contents(10, "", &[&["at = '1s', fail_sync = 'db', for = '1s'", &write, &sync], then].concat())
    };

    assert_eq!(after(&["at = '4s', crash = 'db'", "at = '5s', restart = 'db'"]), ["new", "old"]);
    assert_eq!(after(&["at = '60s', restart = 'db'"]), ["old"]);
    assert_eq!(after(&[&run("4s", "dd if=file iflag=nocache count=0")]), ["old"]);
    assert_eq!(after(&[&run("4s", "dd if=file iflag=direct of=/dev/null")]), ["old"]);
}

#[tier::needs(python)]
#[test]
fn time_wait_lasts_a_minute_and_outlives_a_crash_but_not_the_power() {
    let script = "files.'serve.py' = '''
import socket
server = socket.socket()
server.bind(('127.0.0.1', 9000))
server.listen()
client = socket.create_connection(('127.0.0.1', 9000))
server.accept()[0].close()'''";
    let serve = format!("{PYTHON} -S serve.py && echo free >file || echo taken >file");
    let port_at = |at, steps: &[&str]| {
        contents(1, script, &[&[&*run("1s", &serve)], steps, &[&*run(at, &serve)]].concat())
    };

    let crash = ["at = '2s', crash = 'db'", "at = '30s', restart = 'db'"];
    for steps in [&[][..], &crash] {
        assert_eq!(port_at("60s", steps), ["taken"]);
        assert_eq!(port_at("62s", steps), ["free"]);
    }
    assert_eq!(port_at("3s", &["at = '2s', restart = 'db'"]), ["free"]);
}

#[test]
fn a_mode_is_durable_with_fsync_or_the_next_commit() {
    for (sync, at, mode) in [
        ("true", "2s", "644"),
        ("sync --data file", "2s", "644"),
        ("sync file", "2s", "600"),
        ("true", "7s", "600"),
    ] {
        let change = run("1s", &format!("chmod 600 file; {sync}"));
        let steps = [&*change, &format!("at = '{at}', restart = 'db'"), &run("9s", "stat -c %a file >file")];
        assert_eq!(contents(1, "power_loss = 'lost'", &steps), [mode], "{sync}");
    }
}
