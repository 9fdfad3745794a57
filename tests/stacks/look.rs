//! `look`: commands, a shell and exports at a moment of a run.

use std::fs;
use std::io::Write as _;
use std::process::{Command, Stdio};

use super::Stack;

/// It counts the seconds after its set-up in a file, and syncs only the first.
const COUNTS: &str = "
[service.counter]
program = '''sh -c 'echo 0 >>count; sync; sleep 1; for n in $(seq 99); do sleep 1; echo $n >>count; echo at $n; done' '''
replicas = 2
[[step]]
id = 'outage'
at = '3500ms'
kill = 'counter-0'
[[step]]
at = '4500ms'
restart = 'counter-0'
";

fn last_count(stack: &Stack, at: &str) -> String {
    let (code, out, err) = stack.call(&format!("look stack.toml --at {at} --on counter-0 -- tail -n1 count"));
    assert_eq!(code, 0, "{err}");
    out
}

#[test]
fn a_command_sees_the_node_at_a_time_or_just_before_a_step() {
    let stack = Stack::new(COUNTS);
    assert_eq!([last_count(&stack, "0s"), last_count(&stack, "2.5s")], ["0\n", "2\n"]);
    assert_eq!([last_count(&stack, "step:1"), last_count(&stack, "step:outage")], ["3\n", "3\n"]);
    let (code, out, err) = stack.call("look stack.toml --at 4s --on counter-0 -- grep -c ^0 count");
    assert_eq!((code, &*out), (0, "1\n"), "a node that is down boots without its program: {err}");
    assert!(err.contains("counter-0 is down"), "{err}");
}

#[test]
fn a_shell_reads_our_input_while_time_stands_still_and_bytes_arrive_as_they_are() {
    let stack = Stack::new(COUNTS);
    let mut shell = Command::new(env!("CARGO_BIN_EXE_firedrill"))
        .args("look stack.toml --at 1.5s --on counter-1 --shell".split(' '))
        .current_dir(&stack.0)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let script = b"tail -n1 count\nsleep 1\ntail -n1 count\nprintf '\\377\\0'\nhead -c 200000 /dev/zero\necho oh >&2\nexit 3\n";
    shell.stdin.take().unwrap().write_all(script).unwrap();
    let ended = shell.wait_with_output().unwrap();
    assert_eq!(ended.stdout, [&b"1\n2\n\xff\0"[..], &[0; 200_000]].concat());
    assert_eq!(String::from_utf8_lossy(&ended.stderr), "oh\nthe command exits with code 3\n");
    assert_eq!(ended.status.code(), Some(1));
}

#[test]
fn an_export_has_what_programs_see_and_what_the_power_loss_of_the_run_leaves() {
    let stack = Stack::new(COUNTS);
    let mut has_lost = false;
    for seed in 1..5 {
        let (code, _, err) =
            stack.call(&format!("look stack.toml --seed {seed} --at step:1 --export out{seed}"));
        assert_eq!(code, 0, "{err}");
        let read = |file: &str| stack.read(&format!("out{seed}/counter-0/{file}"));
        assert_eq!(read("files/count"), "0\n1\n2\n3\n");
        let after =
            stack.call(&format!("look stack.toml --seed {seed} --at 4s --on counter-0 -- cat count")).1;
        assert_eq!(read("after-power-loss/count"), after);
        has_lost |= after != read("files/count");
        assert!(read("log.txt").contains(" at 3\n"));
        assert!(
            read("calls.txt").contains("write(1, \"at 3\\n\", 5) = 5")
                && read("setup-calls.txt").contains("sync()")
        );
        assert!(
            !stack.0.join(format!("out{seed}/counter-0/files/stack.toml")).exists(),
            "it has not changed"
        );
    }
    assert!(has_lost);
}

#[test]
fn looking_leaves_the_digest_as_it_is() {
    let stack = Stack::new(COUNTS);
    let digest = stack.run(0)["digest"].as_str().unwrap().to_owned();
    for aim in ["--export out", "--on counter-1 --core core", "--on counter"] {
        let (_, out, err) = stack.call(&format!("look stack.toml --at end {aim}"));
        assert!(out.contains(&digest) || err.contains(&digest), "{aim}: {out}{err}");
    }
}

#[test]
fn what_cannot_be_looked_at_is_refused_with_what_to_do() {
    let stack = Stack::new(COUNTS)
        .with("cluster.toml", "name = 'c'\nabout = '-'\ntime_limit = '1s'\nnodes.count = 2\n");
    fs::create_dir_all(stack.0.join("taken/mine")).unwrap();
    for (line, says) in [
        ("stack.toml --on db", "has no node `db`; it has counter-0, counter-1"),
        ("stack.toml --on counter -- ls", "name one of counter-0, counter-1 with --on"),
        ("stack.toml --at noon", "write a time such as 3.5s"),
        ("stack.toml --at step:3", "it has 2 steps"),
        ("stack.toml --at 1h", "name an earlier time"),
        ("stack.toml --export taken", "is not empty"),
        ("stack.toml --at 1s --on counter-0 --core core --process nginx", "sleep 1"),
        ("stack.toml --at 4s --on counter-0 --core core", "has no process at that moment"),
        ("stack.toml --on counter-0 --core stack.toml", "is no core file"),
        ("cluster.toml", "is for drills of programs"),
    ] {
        let (code, _, err) = stack.call(&format!("look {line}"));
        assert!(
            code == 2 && err.split_whitespace().collect::<Vec<_>>().join(" ").contains(says),
            "{line}: {err}"
        );
    }
    let (code, _, err) = stack.call("look stack.toml --at 1s --on counter-0 -- sleep 100");
    assert!(code == 1 && err.contains("does not end within 60 s"), "{err}");
}

#[test]
fn an_export_writes_nothing_through_the_links_of_a_program() {
    let script =
        "ln -s ../../../beside _root; ln -s ../../../beside _root_; echo x >/etc/made; sync; exec sleep 99";
    let stack = Stack::new(&format!("service.db.program = \"sh -c '{script}'\""));
    fs::create_dir(stack.0.join("beside")).unwrap();

    let (code, _, err) = stack.call("look stack.toml --at end --export out");
    assert_eq!(code, 0, "{err}");
    assert_eq!(fs::read_dir(stack.0.join("beside")).unwrap().count(), 0);
    for folder in ["out/db/files", "out/db/after-power-loss"] {
        assert_eq!(stack.read(&format!("{folder}/_root__/etc/made")), "x\n");
        assert!(stack.0.join(folder).join("_root").is_symlink());
    }
}
