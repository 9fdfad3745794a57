//! Simulated time, and what programs can learn of the real machine.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::time::SystemTime;

use serde_json::Value;

use super::{Stack, assert_has};

const TEMPORARY: &str = "/tmp";

fn drill(program: &str) -> String {
    format!("time_limit = '3s'\nnodes.count = 1\n[config]\nends = true\nprogram = \"{program}\"\n")
}

impl Stack {
    fn compiled() -> Self {
        static PROGRAM: LazyLock<PathBuf> = LazyLock::new(|| {
            let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/stacks/machine.c");
            // cargo-nextest gives each test a process.
            let program =
                Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("machine-{}", std::process::id()));

            let mut compiler = Command::new("cc");
            compiler.arg("-O1").arg(source).arg("-o").arg(&program).args(["-pthread", "-ldl"]);
            assert!(compiler.status().unwrap().success());
            program
        });

        let stack = Self::new("");
        fs::copy(&*PROGRAM, stack.0.join("machine")).unwrap();
        stack
    }

    #[track_caller]
    fn run_program(&self, program: &str, exit_code: i32) -> Value {
        fs::write(self.0.join("stack.toml"), drill(program)).unwrap();
        self.run(exit_code)
    }
}

#[test]
fn each_reading_advances_the_clocks_a_little_and_no_timeout_expires_early() {
    let stack = Stack::compiled();
    for question in ["readings", "timeouts", "counter", "vdso"] {
        let run = stack.run_program(&format!("./machine {question}"), 0);
        assert!(!run["basis"].to_string().contains("delayed"), "{run}");
    }
}

#[test]
fn a_thread_that_polls_memory_sees_a_change_at_once() {
    let stack = Stack::compiled();
    stack.run_program("./machine handover", 0);
    stack.run_program("./machine spin_handover", 0);
}

#[tier::nightly]
#[test]
fn a_loop_that_works_until_a_deadline_has_no_verdict() {
    let stack = Stack::compiled().with("stack.toml", &drill("./machine work_until_deadline"));
    stack.assert_refused("run stack.toml", "has only computed and read a clock for 30 s");
}

#[test]
fn a_spin_is_found_after_any_amount_of_work() {
    Stack::compiled().run_program("./machine late_spin", 0);
}

#[test]
fn the_verdict_says_when_the_simulator_has_delayed_a_program() {
    let stack = Stack::compiled();
    for (question, activity) in [
        ("busy_wait", "read the clock"),
        ("yields", "yielded"),
        ("naps", "slept"),
        ("forks", "started hundreds"),
    ] {
        let run = stack.run_program(&format!("./machine {question}"), 0);
        assert_has(&run["basis"], &format!("held up `machine` on a for over 100 ms while it {activity}"));
    }
}

#[test]
fn the_processor_is_a_fixed_one_without_randomness() {
    let stack = Stack::compiled();
    assert_has(&stack.run_program("env", 0)["timeline"], "OPENSSL_ia32cap=~0x4000000000000000:~0x40000");
}

#[tier::needs(cpuid_fault)]
#[test]
fn cpuid_reports_the_fixed_processor() {
    let stack = Stack::compiled();
    stack.run_program("./machine processor", 0);
}

#[tier::needs(rdrand)]
#[test]
fn runs_that_differ_name_the_first_system_call_that_does() {
    let stack = Stack::compiled().with("stack.toml", &drill("./machine real_randomness"));
    for command in ["run stack.toml", "fuzz stack.toml --seeds 0..2", "explain stack.toml"] {
        let (code, out, err) = stack.call(command);
        assert_eq!((code, format!("{out}{err}").matches("writev(3, ").count()), (5, 2), "{out}{err}");
    }
}

#[tier::needs(rdrand)]
#[test]
fn no_budget_is_so_short_that_a_program_passes_without_repeating() {
    let stack = Stack::compiled().with("stack.toml", &drill("./machine real_randomness"));
    let codes = ["1ms", "30ms", "100ms", "2s"]
        .map(|budget| stack.call(&format!("fuzz stack.toml --budget {budget}")).0);

    // Without a finished drill, the campaign is incomplete.
    assert!(codes.iter().all(|code| [4, 5].contains(code)) && codes.contains(&5), "{codes:?}");
}

#[test]
fn unrelated_temporary_files_change_nothing() {
    for directory in ["/tmp", "/var/tmp", "/dev/shm"] {
        let path = format!("{directory}/firedrill-unrelated-{}", std::process::id());
        let stack = Stack::new("").with("start", &format!("ls -a {directory}; mkdir {path}"));
        let before = stack.run_program("sh start", 0);

        fs::write(&path, "").unwrap();
        let after = stack.run(0);
        fs::remove_file(&path).unwrap();

        assert_eq!(before["digest"], after["digest"]);
        assert_has(&after["basis"], &format!("a did not find {path}, as your temporary files are hidden"));
    }
}

#[test]
fn temporary_files_that_the_drill_refers_to_are_there() {
    let [project, tools] =
        ["project", "tools"].map(|name| format!("firedrill {name}-{}", std::process::id()));
    let [inside, beside] = [&project, &tools].map(|name| Stack(format!("{TEMPORARY}/{name}").into()));
    fs::create_dir(&inside.0).unwrap();
    fs::create_dir(&beside.0).unwrap();
    fs::copy("/bin/true", beside.0.join("true")).unwrap();
    std::os::unix::fs::symlink(&beside.0, inside.0.join("link")).unwrap();

    let inside = inside
        .with("runs", &format!("ls /tmp; '{TEMPORARY}/{tools}/true'"))
        .with("climbs", &format!("test -f '../{tools}/true'"));
    let named = [format!("'{TEMPORARY}/{tools}/true'"), format!("test -f '{TEMPORARY}/{tools}/true'")];
    for program in [&named[0], &named[1], "test -f link/true", "sh runs", "sh climbs"] {
        inside.run_program(program, 0);
    }

    fs::remove_dir_all(inside.0).unwrap();
    fs::remove_dir_all(beside.0).unwrap();
}

#[tier::needs(python)]
#[test]
fn bytecode_is_as_valid_in_a_drill_as_outside() {
    let stack = Stack::new("").with("module.py", "print('old')");
    let mut compiler = Command::new("/usr/bin/python3");
    compiler.args(["-m", "compileall", "-q", "module.py"]).env_clear().current_dir(&stack.0);
    assert!(compiler.status().unwrap().success());

    // Python takes an edit that keeps size and time for none, which shows whether it has used the cache.
    let compiled_at = stack.0.join("module.py").metadata().unwrap().modified().unwrap();
    let stack = stack.with("module.py", "print('new')");
    for (time, printed) in [(compiled_at, "\"old\""), (SystemTime::UNIX_EPOCH, "\"new\"")] {
        fs::File::open(stack.0.join("module.py")).unwrap().set_modified(time).unwrap();
        assert_has(&stack.run_program("/usr/bin/python3 -c 'import module'", 0)["timeline"], printed);
    }
}
