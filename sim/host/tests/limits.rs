//! What the simulated machine cannot do: it is named, and no program is blamed for it.

use firedrill::command;
use firedrill::drill::{Options, run};
use firedrill::exit::Exit;
use firedrill::fuzz::{self, Limits};
use firedrill::seeds::Seeds;
use firedrill_host::Programs;

use crate::calls::{PYTHON, has_python};
use crate::{drill, play, told};

/// Why a drill of a program has no outcome.
fn refused(program: &str, more: &str) -> String {
    let report =
        run(&Programs, &drill(1, program, more), Options::default()).map(|outcome| outcome.failure());
    command::render(&report.expect_err("this cannot be simulated"))
}

fn python(code: &str) -> String {
    format!("files = {{ \"ask.py\" = \'\'\'{code}\'\'\' }}\n")
}

#[test]
fn a_program_that_becomes_another_one_is_told_which_to_name() {
    let shell = refused("/bin/sh -c 'exec /bin/sleep 3'", "");
    assert!(shell.contains("at 0 s: a becomes another program, /bin/sleep"), "{shell}");
    assert!(shell.contains("Name that program instead"), "{shell}");
}

#[test]
fn a_process_that_cannot_be_started_is_named_with_its_arguments() {
    let started = |program: &str, more: &str| {
        let told = told(&play(&drill(1, program, more), 1));
        let line = told
            .lines()
            .find_map(|line| line.strip_prefix("firedrill: the program starts another process, "));
        line.unwrap_or_else(|| panic!("{told}")).to_owned()
    };
    let off = "[oracles.off]\nstays_up = \"it has nothing to do\"\n";
    assert_eq!(started("/bin/sh -c '/bin/sleep 3; true'", off), "/bin/sleep 3, which cannot be simulated");
    if !has_python() {
        return;
    }
    let python = |code: &str| started(&format!("{PYTHON} ask.py"), &format!("{}{off}", python(code)));
    let spawn = "import os\nos.posix_spawn('/bin/uname', ['uname', '-r'], {})";
    assert_eq!(python(spawn), "/bin/uname -r, which cannot be simulated");
    let shell = "import os\nos.system('uname -r')";
    assert_eq!(python(shell), "/bin/sh -c 'uname -r', which cannot be simulated");
    // A copy that runs no other program has no name.
    assert_eq!(python("import os\nos.fork()"), "which cannot be simulated");
}

#[test]
#[ignore = "slow"]
fn a_program_that_never_waits_has_no_outcome() {
    let spins = refused("/bin/sh -c 'while :; do :; done'", "");
    assert!(spins.contains("a has computed for 10 s without a system call"), "{spins}");
}

#[test]
fn a_program_that_gives_up_on_what_it_was_refused_is_not_to_blame() {
    if !has_python() {
        return;
    }
    let ask = format!("{PYTHON} -u ask.py");
    let processes = refused(&ask, &python("import subprocess\nsubprocess.run(['/bin/true'])"));
    assert!(
        processes.contains("a starts another process, /bin/true, which cannot be simulated"),
        "{processes}"
    );
    assert!(processes.contains("[oracles.off]\n") && processes.contains("supported = "), "{processes}");
    let call = "import ctypes\nif ctypes.CDLL(None).inotify_init1(0) < 0: exit('no news of files')";
    let told = refused(&ask, &python(call));
    let expected = "a calls inotify_init1, which is not simulated, and then exits with code 1";
    assert!(told.contains(expected) && told.contains("no news of files"), "{told}");
    let late = "import ctypes, time\nctypes.CDLL(None).inotify_init1(0)\ntime.sleep(1)\nexit(1)";
    let broken = play(&drill(1, &ask, &python(late)), 1).violation.expect("it gives up much later");
    assert_eq!(broken.fact, "a exits with code 1");
}

#[test]
fn the_command_says_that_it_cannot_run_the_drill_and_keeps_no_finding() {
    let folder = std::env::temp_dir().join(format!("firedrill-limits-{}", std::process::id()));
    std::fs::create_dir_all(&folder).unwrap();
    let file = folder.join("shell.toml");
    let text = "name = \"shell\"\nabout = \"-\"\ntime_limit = \"10s\"\n[nodes]\ncount = 1\n[config]\nprogram = \"/bin/sh -c 'exec /bin/sleep 3'\"\n";
    std::fs::write(&file, text).unwrap();
    let findings = folder.join("findings").display().to_string();
    let file = file.display().to_string();
    for args in [vec!["run", &file], vec!["fuzz", &file, "--seeds", "0..20", "--keep", &findings]] {
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let args = args.into_iter().map(str::to_owned);
        let exit = command::run(&Programs, &folder, args, &mut out, &mut err);
        let err = String::from_utf8_lossy(&err);
        assert!(exit == Exit::Invalid && err.contains("Name that program instead"), "{exit:?}: {err}");
    }
    assert!(!std::path::Path::new(&findings).exists());
    std::fs::remove_dir_all(folder).unwrap();
    let scenario = drill(1, "/bin/sh -c 'exec /bin/sleep 3'", "");
    let played = fuzz::campaign(&Programs, Seeds { from: 0, to: 20 }, Some(&scenario), Limits::default());
    assert_eq!((played.refused, played.found), (Some(0), Vec::new()));
}

#[test]
fn a_program_that_makes_calls_without_end_has_no_outcome() {
    if has_python() {
        let told = refused(&format!("{PYTHON} ask.py"), &python("import os\nwhile True: os.getppid()"));
        assert!(told.contains("system calls in a row without blocking"), "{told}");
    }
}
