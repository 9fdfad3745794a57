//! What the simulated machine cannot do: it is named, and no program is blamed for it.

use firedrill::command;
use firedrill::drill::{Options, run_drill};
use firedrill::exit::Exit;
use firedrill::fuzz::{self, Limits};
use firedrill::seeds::Seeds;
use firedrill_host::Programs;

use crate::calls::PYTHON;
use crate::{drill, play, told};

/// Why a drill of a program has no outcome.
fn refused(program: &str, more: &str) -> String {
    let report =
        run_drill(&Programs, &drill(1, program, more), Options::default()).map(|outcome| outcome.failure());
    command::render(&report.expect_err("this cannot be simulated"))
}

fn python(code: &str) -> String {
    format!("files = {{ \"ask.py\" = \'\'\'{code}\'\'\' }}\n")
}

#[tier::nightly]
#[test]
fn a_program_that_never_waits_has_no_outcome() {
    let spins = refused("/bin/sh -c 'while :; do :; done'", "");
    assert!(spins.contains("a has computed for 10 s without a system call"), "{spins}");
}

const RESERVE: &str = "import mmap, os
def reserve(terabytes): return mmap.mmap(-1, terabytes << 40, mmap.MAP_PRIVATE, 0)
";

#[tier::needs(python)]
#[test]
fn random_hints_leave_room_for_three_huge_reservations() {
    let code = "import ctypes
for terabyte in range(64):
  ctypes.CDLL(None).mmap(ctypes.c_void_p((terabyte << 40) + 0x7654_0000), ctypes.c_size_t(4096), 3, 0x22, -1, ctypes.c_long(0))
print('reserved', len([reserve(8) for _ in range(3)]))";
    crate::calls::assert_told(1, &format!("{RESERVE}{code}"), &["reserved 3"]);
}

#[tier::needs(python)]
#[test]
fn a_program_that_lacks_addresses_is_not_to_blame_even_if_it_shuts_down_cleanly() {
    let code = "try: reserve(70)\nfinally: os.fsync(os.open('log', os.O_CREAT | os.O_WRONLY))";
    let told = refused(&format!("{PYTHON} -u ask.py"), &python(&format!("{RESERVE}{code}")));
    assert!(told.contains("a reserves 71680 GB of addresses"), "{told}");
}

#[tier::needs(python)]
#[test]
fn a_program_that_gives_up_on_what_it_was_refused_is_not_to_blame() {
    let ask = format!("{PYTHON} -u ask.py");
    let call = "import ctypes\nif ctypes.CDLL(None).ptrace(0, 0, 0, 0) < 0: exit('no debugger')";
    let told = refused(&ask, &python(call));
    let expected = "a calls ptrace, which is not simulated, and then exits with code 1";
    assert!(told.contains(expected) && told.contains("no debugger"), "{told}");
    assert!(told.contains("[oracles.off]\n") && told.contains("supported = "), "{told}");
    // The shell fails later, for what its child was refused.
    let of_child = refused(&format!("/bin/sh -c '{ask} || {{ sleep 2; exit 3; }}'"), &python(call));
    assert!(of_child.contains(expected), "{of_child}");
    let option = refused(&ask, &python("import socket\nsocket.socket().setsockopt(1, 60, 1)"));
    assert!(option.contains("sets the socket option 60 of level 1, which is not simulated"), "{option}");
    let flag = refused(&ask, &python("import os\nos.memfd_create('huge', os.MFD_HUGETLB)"));
    assert!(flag.contains("calls memfd_create with MFD_HUGETLB, which is not simulated"), "{flag}");
    let late = "import ctypes, time\nctypes.CDLL(None).ptrace(0, 0, 0, 0)\ntime.sleep(1)\nexit(1)";
    let broken = play(&drill(1, &ask, &python(late)), 1).violation.expect("it gives up much later");
    assert_eq!(broken.fact, "a exits with code 1");
}

#[test]
fn the_command_says_that_it_cannot_run_the_drill_and_keeps_no_finding() {
    let folder = std::env::temp_dir().join(format!("firedrill-limits-{}", std::process::id()));
    std::fs::create_dir_all(&folder).unwrap();
    let file = folder.join("shell.toml");
    let text = "name = \"shell\"\nabout = \"-\"\ntime_limit = \"10s\"\n[nodes]\ncount = 1\n[config]\nprogram = \"/usr/bin/unshare --fork --ipc true\"\n";
    std::fs::write(&file, text).unwrap();
    let findings = folder.join("findings").display().to_string();
    let file = file.display().to_string();
    for args in [vec!["run", &file], vec!["fuzz", &file, "--seeds", "0..20", "--keep", &findings]] {
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let args = args.into_iter().map(str::to_owned);
        let exit = command::run(&Programs, &folder, args, &mut out, &mut err);
        let err = String::from_utf8_lossy(&err);
        assert!(exit == Exit::Invalid && err.contains("calls unshare"), "{exit:?}: {err}");
    }
    assert!(!std::path::Path::new(&findings).exists());
    std::fs::remove_dir_all(folder).unwrap();
    let scenario = drill(1, "/usr/bin/unshare --fork --ipc true", "");
    let played = fuzz::run_campaign(&Programs, Seeds { from: 0, to: 20 }, Some(&scenario), Limits::default());
    assert_eq!((played.refused, played.found), (Some(0), Vec::new()));
}

#[tier::nightly]
#[test]
fn a_program_that_prints_without_end_has_no_verdict() {
    let told = refused(&format!("/usr/bin/yes {}", "y".repeat(4000)), "");
    assert!(told.contains("a prints more than 128 MB"), "{told}");
}

#[tier::needs(python)]
#[test]
fn past_a_limit_of_its_machine_a_program_gets_what_linux_would_give_it() {
    let code = "import mmap, os
def attempt(action, *args):
  try: return action(*args) and 'done'
  except OSError as error: return error.strerror
print('memory', attempt(mmap.mmap, -1, 9 << 30, mmap.MAP_PRIVATE))
file = os.open('big', os.O_RDWR | os.O_CREAT)
os.posix_fallocate(file, 0, os.statvfs('.').f_bfree * 4096 - 4096)
other = os.open('other', os.O_RDWR | os.O_CREAT)
print('disk', attempt(os.write, other, bytes(4096)), attempt(os.write, other, bytes(4096)))
os.ftruncate(file, 0)
print('freed', attempt(os.write, other, bytes(4096)))
import resource, time
resource.setrlimit(resource.RLIMIT_NPROC, (3, 3))
print('processes', [attempt(lambda: os.fork() or time.sleep(9)) for _ in range(3)])";
    let expected = [
        "memory Cannot allocate memory",
        "disk done No space left on device",
        "freed done",
        "processes ['done', 'done', 'Resource temporarily unavailable']",
    ];
    crate::calls::assert_told(1, code, &expected);
}

#[tier::needs(python)]
#[test]
fn five_hundred_processes_live_at_once_and_some_reserve_terabytes() {
    let code = "import mmap, os, signal, subprocess
reader, writer = os.pipe()
def reserve(nth):
  reserved = mmap.mmap(-1, 2 << 40, mmap.MAP_PRIVATE | 0x4000) if nth % 20 == 0 else bytearray(1)
  reserved[-1] = nth % 256
  os.write(writer, b'.')
  signal.sigwait([signal.SIGUSR1])
  os._exit(reserved[-1] != nth % 256)
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
forked = [os.fork() or reserve(nth) for nth in range(250)]
started = [os.posix_spawn('/bin/sleep', ['sleep', '5'], {}) for _ in range(250)]
os.fdopen(reader, 'rb').read(250)
print('alive', sum(name.isdigit() for name in os.listdir('/proc')))
for pid in forked: os.kill(pid, signal.SIGUSR1)
print('ended', {os.wait()[1] for _ in forked + started})";
    crate::calls::assert_told(1, code, &["alive 501", "ended {0}"]);
}

#[tier::needs(python)]
#[test]
fn a_child_that_crashes_is_named_with_its_file() {
    let code = "import ctypes, os\nos.fork() or ctypes.string_at(8)\nos.wait()";
    let told = told(&play(&drill(1, &format!("{PYTHON} ask.py"), &(python(code) + "ends = true")), 1));
    assert!(
        told.contains("] crashes: segmentation fault at address 0x8, by the instruction at libc.so.6+0x"),
        "{told}"
    );
}
