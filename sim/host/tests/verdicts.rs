//! A verdict says what it rests on. No drill passes that missed a check, and no correct program is blamed.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

use std::fs;
use std::path::{Path, PathBuf};

use firedrill_host::Programs;
use serde_json::Value;

use crate::calls::PYTHON;

/// A store with a log on one node, or a proxy to that on the others. Its argument names what it does after a restart.
const SERVER: &str = r#"
import os, socket, sys
mode, me, again = sys.argv[1], socket.gethostname(), os.path.exists("log")
log = os.open("log", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
os.fsync(os.open(".", os.O_RDONLY))
rows = [line.split() for line in open("log") if line.endswith(" .\n")]
os.write(log, b"\n")
data = {key: value for key, value, _ in (rows[::-1] if mode == "rolls-back" else rows)}
if again and mode == "crashes": sys.exit("error: " + ("torn record" if len(rows) % 2 else "no checkpoint") + " at %d" % len(rows))
while again and mode == "deaf": os.read(os.pipe()[0], 1)
def answer(line):
    if again and mode.startswith("-"): return mode.replace("_", " ")
    if me != "a":
        try:
            with socket.create_connection(("a", 9000), 1) as to:
                to.sendall(line.encode())
                return to.makefile().readline().strip() or "-ERR lost"
        except OSError: return "-ERR lost"
    verb, key, *value = line.split()
    if verb == "get": return data.get(key, "none")
    os.write(log, ("%s %s .\n" % (key, value[0])).encode()); os.fsync(log)
    data[key] = value[0]
    return "-ERR timeout" if mode == "unsure" and int(value[0]) % 3 == 0 else "OK"
server = socket.create_server(("", 9000))
while True:
    with server.accept()[0] as client:
        try: client.sendall(answer(client.makefile(newline="").readline()).encode() + b"\r\n")
        except (OSError, ValueError): pass
"#;

const SPEAKS: &str = "write = \"TCP :9000 set {key} {value}\"\nread = \"TCP :9000 get {key}\"\n";

fn store(mode: &str) -> String {
    format!("program = \"{PYTHON} -S store.py {mode}\"\nfiles = {{ \"store.py\" = '''{SERVER}''' }}\n")
}

fn power_loss(host: &str) -> String {
    format!("[[step]]\nat = \"1500ms\"\nkill = \"{host}\"\n[[step]]\nat = \"1990ms\"\nrestart = \"{host}\"\n")
}

/// Writes a drill of two seconds. `rest` begins inside its `[config]`.
fn drill(name: &str, nodes: usize, rest: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("verdicts").join(name);
    let _absent = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).unwrap();
    let head = format!(
        "name = \"{name}\"\nabout = \"-\"\ntime_limit = \"2s\"\nnodes.count = {nodes}\nliveness.settle_within = \"4s\"\n"
    );
    fs::write(folder.join("drill.toml"), format!("{head}[config]\n{rest}")).unwrap();
    folder.join("drill.toml")
}

/// The exit code of a command on a drill, and both its streams.
fn call(verb: &str, drill: &Path, flags: &str) -> (u8, String, String) {
    let arguments =
        [verb, drill.to_str().unwrap()].into_iter().chain(flags.split_whitespace()).map(str::to_owned);
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let exit = firedrill::command::run(&Programs, Path::new("."), arguments, &mut out, &mut err);
    (exit.code(), String::from_utf8(out).unwrap(), String::from_utf8(err).unwrap())
}

fn json(verb: &str, drill: &Path, flags: &str) -> Value {
    let (_, out, err) = call(verb, drill, &format!("{flags} --format json"));
    serde_json::from_str(&out).unwrap_or_else(|_| panic!("{out}{err}"))
}

/// A drill ends with this code, and its identity or, if it passes, what it skipped has this text in it.
#[track_caller]
fn ends(name: &str, nodes: usize, rest: &str, code: u8, says: &str) -> Value {
    let run = json("run", &drill(name, nodes, rest), "");
    let told = format!("{} {}", run["identity"], run["basis"]);
    assert!(
        run["exit_code"] == code && told.contains(says),
        "{name}: {} {told} {}",
        run["exit_code"],
        run["violation"]
    );
    run
}

#[tier::needs(python)]
#[test]
fn clients_ask_the_nodes_that_serve_them() {
    let only_a = |mode| {
        let clients = "[clients]\nevery = \"20ms\"\nkeys = 8\n";
        format!(
            "program = \"sleep 1000\"\n[config_for.a]\n{}{SPEAKS}{}{clients}",
            store(mode),
            power_loss("a")
        )
    };
    ends("one-serves", 2, &only_a("rolls-back"), 1, "linearizable");
    let run = ends("one-serves-well", 2, &only_a("well"), 0, "read_back");
    assert!(run["basis"]["acknowledged"].as_u64() > Some(20), "{}", run["basis"]);
}

#[test]
fn a_check_that_the_file_asks_for_and_that_did_not_run_is_no_pass() {
    let (sleeps, killed) = ("program = \"sleep 1000\"\n", "[[step]]\nat = \"1s\"\nkill = \"a\"\n");
    let never_leads = "[[expect]]\nnever = { state = { contains = \"leader\" } }\n";
    let checker = "program = \"sleep 3\"\nends = true\n";
    for (name, nodes, rest, says) in [
        ("killed-checker", 1, format!("{checker}{killed}"), "never ran to its end"),
        (
            "stopped-checker",
            1,
            format!("{checker}{}", killed.replace("kill", "stop")),
            "never ran to its end",
        ),
        ("no-read", 1, format!("{sleeps}write = \"PUT /{{key}}\"\n"), "no `read`"),
        ("no-state", 1, format!("{sleeps}{never_leads}"), "has no requests in `state`"),
        (
            "dead-state",
            1,
            format!("{sleeps}state.role = \"GET :9/\"\n{never_leads}"),
            "no request of `state` was answered",
        ),
        (
            "no-ready",
            1,
            format!("{sleeps}[[expect]]\nalways = {{ ready = {{ is = true }} }}\n"),
            "has no request `ready`",
        ),
        ("nobody-serves", 1, format!("{sleeps}[clients]\ncount = 5\n"), "the file has [clients]"),
        (
            "unready-beside-the-dead",
            2,
            format!("{sleeps}ready = \"GET /\"\n{killed}"),
            "it does not hold, but a is down",
        ),
        ("dead-and-unasked", 1, format!("{sleeps}ready = \"GET /\"\n{killed}"), "a is down"),
    ] {
        assert_eq!(ends(name, nodes, &rest, 4, says)["verdict"], "incomplete");
    }
    ends(
        "meant",
        1,
        &format!("{checker}{killed}[oracles.off]\nchecked = \"it is meant\"\n"),
        0,
        "never ran to its end",
    );
    ends("run-again", 1, &format!("{checker}{}", power_loss("a")), 0, "\"ends\"");
}

#[tier::needs(python)]
#[test]
fn writes_that_nobody_read_back_are_no_pass() {
    let killed = "[[step]]\nat = \"1s\"\nkill = \"a\"\n";
    ends("never-read-back", 1, &format!("{}{SPEAKS}{killed}", store("well")), 4, "read_back");
    let one_left = format!("{}{SPEAKS}{}", store("well"), killed.replace("\"a\"", "\"b\""));
    ends("read-back-from-the-rest", 2, &one_left, 0, "answers_clients\",\"required\":false");
}

#[test]
fn a_client_that_has_finished_is_not_down() {
    let rest = "program = \"sleep 1000\"\n[config_for.a]\nready = \"GET /\"\n[config_for.b]\nprogram = \"sleep 1\"\nends = true\n";
    ends("finished-client", 2, rest, 3, "ready on sleep");
}

#[test]
fn random_drills_spare_a_program_that_has_to_end() {
    let rest = "program = \"sleep 1000\"\n[config_for.b]\nprogram = \"sleep 3\"\nends = true\n";
    let report = json("fuzz", &drill("spared", 3, rest), "--seeds 0..40");
    assert_eq!(
        (&report["exit_code"], &report["basis"]["checked"]["ends"]),
        (&0.into(), &40.into()),
        "{report}"
    );
    assert!(report["coverage"]["effective"]["kill"].as_u64() > Some(2), "{report}");
}

#[tier::ci]
#[test]
fn a_node_that_served_has_to_serve_or_refuse_again() {
    for (name, mode, refused, code) in [
        ("errs", "-ERR_broken", "", 3),
        ("refuses", "-READONLY_replica", "", 0),
        ("refuses-by-the-file", "-ERR_not_leader", "refused = [\"not leader\"]\n", 0),
        ("deaf", "deaf", "", 3),
        ("standby", "deaf", "refused = [\"not listening\"]\n", 0),
    ] {
        let says = if code == 0 { "answers_clients" } else { "has neither served nor refused" };
        ends(name, 2, &format!("{}{SPEAKS}{refused}{}", store(mode), power_loss("b")), code, says);
    }
}

#[tier::needs(python)]
#[test]
fn an_error_leaves_the_outcome_unknown_unless_the_file_says_refused() {
    ends("unsure", 1, &format!("{}{SPEAKS}", store("unsure")), 0, "linearizable");
    ends("lies", 1, &format!("{}{SPEAKS}refused = [\"timeout\"]\n", store("unsure")), 1, "linearizable on");
}

#[tier::needs(python)]
#[test]
fn an_eventual_store_may_not_roll_a_key_back() {
    let eventual =
        |mode, more| format!("{}{SPEAKS}{}{more}[clients]\neventual = true\n", store(mode), power_loss("a"));
    ends("keeps", 1, &eventual("well", ""), 0, "converges");
    // Clients overwrite the only shared key after the faults.
    ends("rolls-back", 1, &(eventual("rolls-back", "") + "keys = 1\n"), 3, "is back at");
    let stepped = "[[step]]\nat = \"1995ms\"\nclock_step = { target = \"a\", by = \"-1s\" }\n";
    ends("by-its-clock", 1, &eventual("rolls-back", stepped), 0, "a clock is wrong");
}

#[tier::ci]
#[test]
fn two_causes_of_one_exit_are_two_failures_and_each_keeps_its_identity() {
    let file = drill("two-causes", 1, &format!("{}{SPEAKS}{}", store("crashes"), power_loss("a")));
    let found = file.with_file_name("found");
    let report = json("fuzz", &file, &format!("--seeds 0..16 --budget 12s --keep {}", found.display()));
    let failures = report["failures"].as_array().unwrap();
    let identities: Vec<&str> = failures.iter().map(|failed| failed["identity"].as_str().unwrap()).collect();
    assert_eq!(
        identities,
        ["no checkpoint", "torn record"]
            .map(|cause| format!("stays_up on python3: exits with code _ error {cause} at _"))
    );
    for (failed, other) in failures.iter().zip(["torn record", "no checkpoint"]) {
        let small = Path::new(failed["file"].as_str().unwrap());
        let run = json("run", small, "");
        assert_eq!(run["identity"], failed["identity"]);
        assert!(
            run["last_lines"].as_array().unwrap().last().unwrap().as_str().unwrap().starts_with("error: "),
            "{run}"
        );
        let text = fs::read_to_string(small).unwrap();
        for (fails, code) in [(failed["identity"].to_string(), 0), (format!("\"stays_up: {other}\""), 1)] {
            fs::write(small, format!("fails = {fails}\n{text}")).unwrap();
            assert_eq!(call("run", small, &format!("--seed {}", run["seed"])).0, code, "{fails}");
        }

        // Other seeds of the finding can reach the other bug, which needs its own waiver in the final `[finding]` table.
        fs::write(small, format!("fails = {}\n{text}known = ['stays_up: {other}']", failed["identity"]))
            .unwrap();
        assert_eq!(call("run", small, "").0, 0);
    }
}

#[test]
fn a_run_that_the_machine_could_not_serve_tells_its_story() {
    let (code, out, err) = call(
        "run",
        &drill("unshares", 1, "program = \"/bin/sh -c 'echo hello; unshare --ipc true'\"\n"),
        "-q",
    );
    assert!(
        code == 2 && out.contains("hello") && out.contains("NO VERDICT") && err.contains("calls unshare"),
        "{out}{err}"
    );
}

#[tier::needs(python)]
#[test]
fn a_pass_names_the_calls_that_were_refused() {
    let calls = format!(
        "program = \"{PYTHON} -S -c 'import ctypes, time; ctypes.CDLL(None).syscall(426, -1); time.sleep(99)'\"\n"
    );
    let (code, out, _) = call("run", &drill("refused-call", 1, &calls), "-q");
    assert!(code == 0 && out.contains("calls io_uring_enter"), "{out}");
}

#[test]
fn what_a_program_prints_stays_text_in_every_format() {
    let printed = r"\\033[2JM1\\033]0;x\\007\\n::error::M2\\nx\\r::error::M3\\n#\\043[error]M4\\302\\233</script>]]>\\nerror :\\072error::M5\\n";
    let file = drill("markup", 1, &format!("program = \"printf '{printed}'\"\n"));
    let formats = ["text", "json", "junit", "sarif", "github", "mermaid", "perfetto"];
    let runs = formats.map(|format| ("run", format!("--format {format}")));
    let fuzz = format!("--seeds 0 --keep {}", file.with_file_name("found").display());
    for (verb, flags) in
        runs.into_iter().chain([("explain", String::new()), ("shrink", String::new()), ("fuzz", fuzz)])
    {
        let (_, out, err) = call(verb, &file, &flags);
        let all = out + &err;
        assert!(all.contains("M5"), "{verb} {flags}: {all}");
        let obeyed = ["\x1b[2J", "\x1b]", "\x07", "\r", "\u{9b}", "##[", " ::error::M", "\n::error::M"];
        assert_eq!(obeyed.iter().find(|sequence| all.contains(*sequence)), None, "{verb} {flags}: {all}");
    }
}

#[tier::ci]
#[test]
fn a_budget_ends_a_drill_that_is_under_way() {
    // Without a budget each of these commands takes days.
    let file = drill("slow", 1, &format!("{}{SPEAKS}", store("well")));
    fs::write(&file, fs::read_to_string(&file).unwrap().replacen("\"2s\"", "\"300d\"", 1)).unwrap();
    for (verb, says) in
        [("fuzz", "no drill was played to its end"), ("shrink", "raise --budget"), ("why", "raise that")]
    {
        let (code, out, err) = call(verb, &file, "--budget 200ms");
        assert!(code == 4 && (out.clone() + &err).contains(says), "{verb}: {out}{err}");
    }
}

#[tier::needs(python)]
#[test]
fn clients_that_could_show_nothing_say_so_and_blame_nobody() {
    let without_key = SPEAKS.replace("get {key}", "get 0");
    ends("no-key", 1, &format!("{}{without_key}", store("well")), 4, "has no {key} in `read`");
    ends(
        "only-reads",
        1,
        &format!("{}{SPEAKS}[clients]\nreads = \"100%\"\n", store("well")),
        0,
        "no write was acknowledged",
    );
}

#[test]
fn a_known_defect_does_not_hide_an_expectation_that_was_missed_before() {
    let file = drill("known", 1, "program = \"sleep 1\"\n");
    let known = format!("fails = \"stays_up\"\n{}", fs::read_to_string(&file).unwrap());
    for (more, code) in [("", 0), ("[[expect]]\nnever = { event = { boots = \"a\" } }\n", 1)] {
        fs::write(&file, format!("{known}{more}")).unwrap();
        assert_eq!(call("run", &file, "").0, code, "{more}");
    }
}

#[tier::ci]
#[test]
fn a_request_that_may_be_wrong_is_shown_with_its_answer() {
    let misread = format!("{}{SPEAKS}value = \"v={{value}}\"\n", store("well"));
    let other_port = format!("{}{}", store("well"), SPEAKS.replace(":9000 get", ":9001 get"));
    for (name, rest, says) in [
        ("misread", misread.clone(), "check `write`, `read` and `value`: a was asked"),
        ("misread-eventual", misread + "[clients]\neventual = true\n", "check `write`, `read` and `value`"),
        (
            "versioned",
            format!(
                "{}{SPEAKS}",
                store("well").replace(r#"data.get(key, "none")"#, r#"data.get(key, "") + " v1""#)
            ),
            "check `write`",
        ),
        ("other-port", other_port, "nothing listens on port 9001"),
    ] {
        let run = json("run", &drill(name, 1, &rest), "");
        assert!(run["violation"].to_string().contains(says), "{name}: {}", run["violation"]);
    }
    let lost = drill("lost", 1, &format!("{}{SPEAKS}{}", store("rolls-back"), power_loss("a")));
    let violation = json("run", &lost, "")["violation"].to_string();
    assert!(violation.contains("linearizable") && !violation.contains("check `write`"), "{violation}");
}

#[tier::needs(python)]
#[test]
fn writes_after_the_faults_hide_no_rollback() {
    let rest =
        format!("{}{SPEAKS}{}[clients]\nkeys = 1\nreads = \"0%\"\n", store("rolls-back"), power_loss("a"));
    ends("late-rollback", 1, &rest.replace("1990ms", "1999ms"), 1, "linearizable on");
}

#[tier::needs(python)]
#[test]
fn a_program_that_needs_io_uring_is_not_blamed() {
    let needs = format!(
        "program = \"{PYTHON} -S -c 'import ctypes; assert ctypes.CDLL(None).syscall(425, 8, 0) >= 0'\"\n"
    );
    let (code, _, err) = call("run", &drill("io-uring", 1, &needs), "-q");
    assert!(code == 2 && err.contains("io_uring_setup"), "{err}");
}

#[tier::needs(python)]
#[test]
fn a_program_that_falls_back_from_io_uring_to_epoll_is_blamed_for_its_exit() {
    let probe = "ctypes.CDLL(None).syscall(425, 8, 0); select.epoll().register(os.eventfd(0))";
    let falls_back =
        format!("program = \"{PYTHON} -S -c 'import ctypes, os, select; {probe}; os._exit(1)'\"\n");
    ends("io-uring-fallback", 1, &falls_back, 1, "stays_up on python3");
}

#[test]
fn a_node_that_ignores_stop_is_named() {
    let stop = "[[step]]\nat = \"1s\"\nstop = \"a\"\n";
    let deaf = "program = \"sh -c 'trap : TERM; while :; do sleep 1; done'\"\n";
    ends("ignores-stop", 1, &format!("{deaf}{stop}"), 0, "a was asked to stop, and did not end");
    let run = ends("stops", 1, &format!("program = \"sleep 1000\"\n{stop}"), 0, "stays_up");
    assert!(!run["basis"].to_string().contains("did not end"), "{}", run["basis"]);
}

#[tier::needs(python)]
#[test]
fn a_refused_call_excuses_no_failure_of_a_program_that_went_on_without_it() {
    let gives_up = |between: &str| {
        format!(
            "program = \"{PYTHON} -Sc 'import ctypes, socket; ctypes.CDLL(None).syscall(425, 8, 0); {between} raise SystemExit(1)'\"\n"
        )
    };
    ends("goes-on", 1, &gives_up("socket.socket().listen();"), 1, "stays_up");
    assert_eq!(call("run", &drill("needs-it", 1, &gives_up("")), "").0, 2);
    let diagnoses = format!("program = \"{PYTHON} -Sc 'import socket; socket.socket(16, 3, 4)'\"\n");
    let (code, out, err) = call("run", &drill("diagnoses", 1, &diagnoses), "");
    assert!(code == 2 && err.contains("netlink"), "{out}{err}");
}

#[test]
fn a_failure_after_a_power_loss_says_whether_ext4_has_it_too() {
    // It syncs so much of what it writes, and then demands all of it back.
    let server = |synced: &str| {
        format!(
            "program = 'sh s.sh'\nfiles.'s.sh' = '''\nif [ -e booted ]; then grep -q kept data/log || exit 1\n\
             else mkdir data; touch booted; sync; echo kept >data/log; sync {synced}; fi; exec sleep 99'''\n{}",
            power_loss("a")
        )
    };
    for (name, synced, says) in [("name", "data/log", "passes"), ("data", "data", "fails in the same way")] {
        let file = drill(&format!("unsynced-{name}"), 1, &server(synced));
        let mut runs = (0..20).map(|seed| json("run", &file, &format!("--seed {seed}")));
        let told = format!("file_system = \"ext4\" in [config], this seed {says}");
        assert!(runs.any(|run| run["exit_code"] == 1 && run["basis"]["with_setting"] == told), "{name}");
    }
}

#[test]
fn a_fault_excuses_an_exit_for_ten_seconds_and_the_verdict_says_so() {
    let ends_after = |seconds: u32| {
        format!(
            "program = \"sh -c 'sleep 2; echo x >file; sleep {seconds}; exit 1'\"\n\
             [[step]]\nat = '1s'\ndisk = {{ target = 'a', state = 'full' }}\nfor = '2s'\n"
        )
    };
    // With its only node gone, the excused run is incomplete.
    for (seconds, code, says) in [(9, 4, "a gave up after a fault"), (11, 1, "stays_up on sh")] {
        let file = drill(&format!("gives-up-{seconds}"), 1, &ends_after(seconds));
        let text = fs::read_to_string(&file).unwrap();
        let longer =
            text.lines().map(|line| if line.starts_with("time_limit") { "time_limit = '20s'" } else { line });
        fs::write(&file, longer.collect::<Vec<_>>().join("\n")).unwrap();
        let run = json("run", &file, "");
        assert!(
            run["exit_code"] == code && format!("{} {}", run["identity"], run["basis"]).contains(says),
            "{run}"
        );
    }
}

#[test]
fn the_last_words_of_an_earlier_boot_are_no_cause() {
    let script = "program = \"sh -c '[ -e booted ] && echo refuses to start && exit 1; touch booted; sync; sleep 0.9; echo fatal; sleep 9'\"\n";
    ends("earlier-boot", 1, &format!("{script}[[step]]\nat = '1s'\nrestart = 'a'\n"), 1, "refuses to start");
}

#[test]
fn a_fault_that_names_nothing_is_told_also_among_many_runs() {
    let step = |action: &str| {
        format!("program = \"sh -c 'echo x >wal; sleep 99; :'\"\n[[step]]\nat = '1s'\n{action}\n")
    };
    let file = drill("no-such-process", 1, &step("crash = { target = 'a', process = 'slep' }"));
    assert!(call("run", &file, "").1.contains("no process is called slep; there are: sh, sleep"));
    assert!(call("run", &file, "--seeds 0..2").1.contains("had no effect with seed 1: crash a, only slep"));
    for (name, action) in [
        ("process-by-path", "crash = { target = 'a', process = '/bin/sleep' }"),
        ("file-by-path", "corrupt_file = { target = 'a', file = './wal' }"),
    ] {
        let run = json("run", &drill(name, 1, &step(action)), "");
        assert_eq!(run["ineffective_faults"], serde_json::json!([]), "{name}");
    }
}
