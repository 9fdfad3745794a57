//! A drill of programs does not depend on where and how the command is called. What it does depend on, a finding records.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

/// Prints what a program can see of its machine, its heap included, and writes more files than a low limit lets us keep open.
const LOOKS: &str = r#"
name = "looks"
about = "-"
time_limit = "1s"
nodes.count = 1

[config]
program = "sh looks.sh"
ends = true
files.given = "-"
"#;
const SCRIPT: &str = "pwd -P; id; umask; date; ulimit -n; ulimit -s; stat -c '%n %a %Y %i %s' . given looks.sh
grep -e heap -e stack /proc/$$/maps; ls ../*/looks.sh | wc -l; for n in $(seq 300); do echo $n >$n; done; ls | wc -l";

fn folder(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("surroundings").join(name);
    let _absent = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).unwrap();
    folder
}

/// What a shell line prints in a folder. `firedrill` is the command there.
fn shell(folder: &Path, line: &str) -> String {
    let line = format!("firedrill() {{ \"$0\" \"$@\"; }}; {line}");
    let mut shell = Command::new("sh");
    let output =
        shell.args(["-c", &line, env!("CARGO_BIN_EXE_firedrill")]).current_dir(folder).output().unwrap();
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}

fn json(folder: &Path, line: &str) -> Value {
    let printed = shell(folder, &format!("{line} --format json"));
    serde_json::from_str(&printed).unwrap_or_else(|_| panic!("{line}: {printed}"))
}

#[test]
fn a_run_is_the_same_in_any_folder_and_with_any_limits() {
    let play = |name: &str, before: &str| {
        let folder = folder(name);
        fs::write(folder.join("drill.toml"), LOOKS).unwrap();
        let run = json(
            &folder,
            &format!("{before}; cat >looks.sh <<'END'\n{SCRIPT}\nEND\nfiredrill run drill.toml"),
        );
        assert_eq!(run["exit_code"], 0, "{run}");
        (run["timeline"].clone(), run["digest"].clone())
    };
    let plain = play("one/plain", "umask 022");
    assert!(plain.0.to_string().contains("\"303\""), "{}", plain.0);
    // Comparing the two runs would miss a real modification time if both files were written within one second.
    assert!(plain.0.to_string().contains("looks.sh 644 1767139200"), "{}", plain.0);
    let limits = "umask 002; ulimit -n 64; ulimit -s $(ulimit -Hs); export TZ=Asia/Tokyo TMPDIR=/none";
    assert_eq!(play("a much/deeper and/longer path", limits), plain);
}

#[test]
fn replay_names_the_files_that_differ_from_those_of_the_finding() {
    let folder = folder("finding");
    let drill = "name = 'ends'\nabout = '-'\ntime_limit = '1s'\nnodes.count = 1\nconfig.program = 'cat setting other'";
    for (name, text) in [("drill.toml", drill), ("setting", "old\n"), ("other", "same\n")] {
        fs::write(folder.join(name), text).unwrap();
    }
    shell(&folder, "firedrill fuzz drill.toml --seeds 0 --keep found");
    assert_eq!(json(&folder, "firedrill replay found/*.json")["changed_files"], serde_json::json!([]));
    for change in ["echo new >setting", "rm setting"] {
        let replayed = json(&folder, &format!("{change}; firedrill replay found/*.json"));
        assert_eq!(replayed["changed_files"], serde_json::json!(["setting"]), "{replayed}");
        let page = shell(&folder, "firedrill replay found/*.json");
        assert!(page.lines().any(|line| line.split_whitespace().eq(["differs", "setting"])), "{page}");
    }
}

#[test]
fn the_trace_shows_the_calls_of_every_process_and_changes_nothing() {
    let folder = folder("trace");
    let drill = "name = 'pipes'\nabout = '-'\ntime_limit = '1s'\nnodes.count = 1\nconfig = { program = \"sh -c 'echo hi | cat'\", ends = true }";
    fs::write(folder.join("drill.toml"), drill).unwrap();
    let [plain, traced] = ["", "export FIREDRILL_STRACE=calls.txt;"]
        .map(|before| json(&folder, &format!("{before} firedrill run drill.toml")));
    assert_eq!(plain["digest"], traced["digest"]);
    let trace = fs::read_to_string(folder.join("calls.txt")).unwrap();
    for call in [
        r#"cat", ["cat"], 0x"#,
        r#"] write(1, "hi\n", 3) = 3"#,
        r#"] read(0, "hi\n", "#,
        "] +++ exited with 0 +++",
    ] {
        assert!(trace.contains(call), "{call} is not in\n{trace}");
    }
}

#[tier::nightly]
#[test]
fn a_thread_that_keeps_others_from_running_is_named_beside_the_story() {
    let folder = folder("computes");
    let drill = r#"name = 'computes'
about = '-'
time_limit = '1s'
nodes.count = 1
config.program = "sh -c 'sleep 1 & echo waiting; while :; do n=$((n + 1)); done'""#;
    fs::write(folder.join("drill.toml"), drill).unwrap();
    // Until the warning: the drill itself would go on for ten seconds.
    let printed = shell(&folder, "ulimit -t 3; firedrill run drill.toml");
    let warning =
        printed.lines().find(|line| line.starts_with("warning: a thread of a has computed for 1 s"));
    assert!(warning.is_some_and(|line| line.ends_with("last line: \"waiting\"")), "{printed}");
}

#[test]
fn a_power_loss_takes_the_same_in_any_folder() {
    let drill = "name = 'loss'\nabout = '-'\ntime_limit = '2s'\nnodes.count = 1\nstep = [{ at = '1s', restart = 'a' }]
config.program = \"sh -c 'cat [0-9]*; touch $(seq 20); sync; for n in $(seq 20); do echo $n >$n; done; exec sleep 99'\"";
    let play = |name: &str| {
        let folder = folder(name);
        fs::write(folder.join("drill.toml"), drill).unwrap();
        json(&folder, "firedrill run drill.toml")["timeline"].to_string()
    };
    assert!(play("loss").contains("after the power loss"));
    assert_eq!(play("loss"), play("the same/loss/further down"));
}

/// Runs its other arguments under a seccomp filter that skips `prctl(PR_SET_TSC)`, and returns the first argument as the error number.
const SKIPS_SET_TSC: &str = "
import ctypes, os, struct, sys
LOAD, JUMP_IF_EQUAL, RETURN = 0x20, 0x15, 0x06
rules = [(LOAD, 0, 0, 0), (JUMP_IF_EQUAL, 0, 3, 157), (LOAD, 0, 0, 16), (JUMP_IF_EQUAL, 0, 1, 26),
         (RETURN, 0, 0, 0x50000 | int(sys.argv[1])), (RETURN, 0, 0, 0x7fff0000)]
code = ctypes.create_string_buffer(b''.join(struct.pack('HBBI', *rule) for rule in rules))
prctl, zero = ctypes.CDLL(None).prctl, ctypes.c_long(0)
assert prctl(38, ctypes.c_long(1), zero, zero, zero) == 0
assert prctl(22, ctypes.c_long(2), struct.pack('HP', len(rules), ctypes.addressof(code))) == 0
os.execv(sys.argv[2], sys.argv[2:])
";

#[tier::needs(python)]
#[test]
fn programs_are_refused_where_the_time_stamp_counter_cannot_be_trapped() {
    let folder = folder("no-trap");
    fs::write(folder.join("drill.toml"), LOOKS).unwrap();
    fs::write(folder.join("looks.sh"), "true").unwrap();
    fs::write(folder.join("sandbox.py"), SKIPS_SET_TSC).unwrap();

    // A sandbox forbids the call, and an emulator may pretend that it succeeded.
    for errno in [1, 0] {
        let printed =
            shell(&folder, &format!("python3 sandbox.py {errno} \"$0\" run drill.toml; echo exit $?"));

        assert!(printed.contains("PR_SET_TSC") && !printed.contains("exit 0"), "{printed}");
    }
}
