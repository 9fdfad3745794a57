//! Assertions as lines of JSON. `tests/live/sdks.py` has the real SDKs.

use serde_json::json;

use super::{IDLE, NO_REQUESTS, Stack, assert_has, lines};

/// `say TYPE MESSAGE CONDITION [MORE]`
const SAY: &str = r#"say() {
  echo "{\"antithesis_assert\":{\"assert_type\":\"$1\",\"message\":\"$2\",\"condition\":$3$4}}" >>$ANTITHESIS_OUTPUT_DIR/sdk.jsonl
}"#;

fn asserting(text: &str, script: &str) -> Stack {
    Stack::new(text).with("app.sh", &format!("{SAY}\n{script}"))
}

#[test]
fn a_failed_assertion_has_its_name_place_and_details_whatever_becomes_of_the_disk() {
    let script = r#"sleep 3; echo now; say always "no overdraft" false ',"details":{"account":7},"location":{"file":"bank.js","begin_line":12}'
exec sleep 1000"#;
    let steps = "step = [{ at = '0s', disk = { target = 'a', state = 'full' } }, { when.log = 'now', restart = 'a' }]";
    for hosts in ["service.a.program = 'sh app.sh'", "nodes.count = 1\nconfig.program = 'sh app.sh'"] {
        let broken = &asserting(&format!("{hosts}\n{steps}"), script).run(1)["violation"];
        assert_eq!(broken["invariant"], "no overdraft");
        assert_eq!(broken["fact"], r#"a fails this assertion at bank.js:12, with {"account":7}"#);
        asserting(&format!("{hosts}\nfails = 'assertion: no overdraft'"), script).run(0);
    }
}

#[test]
fn a_step_waits_for_an_assertion_and_a_garbled_one_is_no_pass() {
    let parts = format!("service.db = {{ {IDLE} }}\nclient.app.program = 'sh app.sh'");
    let waits = format!("{parts}\nstep = [{{ when.asserts = 'retries', restart = 'db' }}]");
    let run = asserting(&waits, "say sometimes retries false; sleep 2; say sometimes retries true").run(0);
    assert_eq!(lines(&run, "restart"), ["2 - restart db"]);
    assert_has(&asserting(&parts, "say always sums False").run(4)["basis"]["skipped"], "no assertion");
}

#[test]
fn shards_add_up_what_held_and_a_campaign_demands_what_none_reached() {
    let script = r#"say always sums true; say sometimes retries false; say reachability panics false ',"hit":false,"must_hit":false'"#;
    let mut stack = asserting(
        &format!("service.db = {{ {IDLE} }}\nclient.app.program = 'sh app.sh'\n{NO_REQUESTS}"),
        script,
    );
    for shard in ["1", "2"] {
        let report = stack.json(&format!("fuzz stack.toml --seeds 0..6 --shard {shard}/2"), 0);
        stack = stack.with(&format!("{shard}.json"), &report.to_string());
    }
    let merged = stack.json("merge 1.json 2.json", 4);
    assert_eq!(merged["missed"], json!(["retries"]));
    let held = ["sums", "retries", "panics"].map(|name| merged["basis"]["properties"][name]["held"].as_u64());
    assert_eq!(held, [6, 0, 0].map(Some));
}

/// Each function writes an assertion that has the function's name.
const WAYS_TO_WRITE: &str = r#"
import fcntl, os, resource, time
path = os.environ["ANTITHESIS_SDK_LOCAL_OUTPUT"]
def append(data, path=path):
    with open(path, "ab") as file: file.write(data)
def truncated(fd, line):
    os.ftruncate(fd, 0); os.write(fd, line); os.ftruncate(fd, 0)
def overwritten(fd, line):
    fcntl.flock(fd, fcntl.LOCK_EX); fcntl.lockf(fd, fcntl.LOCK_EX); os.pwrite(fd, line, 0)
def read_back(fd, line):
    os.writev(fd, [line[:9], line[9:]]); os.fsync(fd)
    assert os.pread(fd, len(line), 0) == line and os.lseek(fd, 0, os.SEEK_END) == os.fstat(fd).st_size > 0
def two_processes(fd, line):
    if os.fork() == 0: append(line[:30]); os._exit(0)
    os.wait(); append(line[30:])
def unlinked(fd, line):
    os.unlink(path); os.write(fd, line)
def renamed(fd, line):
    append(line, path + ".new"); os.rename(path + ".new", path)
def moved_in(fd, line):
    append(line, "/dev/shm/new"); os.system("mv /dev/shm/new " + path)
def other_file(fd, line):
    append(b"a log\n" + line + b"more", path + ".log")
def limited(fd, line):
    resource.setrlimit(resource.RLIMIT_FSIZE, (0, 0)); os.write(fd, line)
def no_newline(fd, line):
    os.write(fd, line[:-1])
for way in truncated, overwritten, read_back, two_processes, unlinked, renamed, moved_in, other_file, limited, no_newline:
    line = '{"antithesis_assert":{"assert_type":"reachability","message":"%s"}}\n' % way.__name__
    way(os.open(path, os.O_RDWR | os.O_CREAT), line.encode())
time.sleep(1000)
"#;

#[tier::needs(python)]
#[test]
fn an_assertion_counts_however_it_is_written_and_whatever_becomes_of_its_file() {
    let run = Stack::new("service.a.program = 'python3 -S app.py'").with("app.py", WAYS_TO_WRITE).run(0);

    for way in WAYS_TO_WRITE.lines().filter_map(|line| line.strip_prefix("def ")?.strip_suffix("(fd, line):"))
    {
        assert_has(&run["basis"]["properties"], way);
    }
}

#[test]
fn an_unfinished_assertion_is_no_pass_unless_a_fault_cut_it_before_it_showed_a_failure() {
    let power_loss = "{ at = '1s', restart = 'a' }";
    let crash = "{ at = '1s', crash = 'a' }, { at = '2s', restart = 'a' }";

    for (condition, steps, exit_code) in [
        (true, "", 4),
        (true, power_loss, 0),
        (true, crash, 0),
        (false, power_loss, 4),
        (false, crash, 4),
        (false, "{ at = '1s', kill = 'a' }", 4),
    ] {
        let start = format!(r#"{{"antithesis_assert":{{"message":"torso","condition":{condition}"#);
        let script =
            format!("mkdir once && printf '{start}' >$ANTITHESIS_SDK_LOCAL_OUTPUT; sync; exec sleep 1000");
        let text = format!("service.a.program = 'sh app.sh'\nservice.b.{IDLE}\nstep = [{steps}]");

        assert_has(&asserting(&text, &script).run(exit_code)["basis"], "torso");
    }
}

#[test]
fn assertions_cannot_be_diverted_by_a_link() {
    let script = "ln -sf /dev/null $ANTITHESIS_SDK_LOCAL_OUTPUT; say always sums false; exec sleep 1000";
    let (code, out, err) = asserting("service.a.program = 'sh app.sh'", script).call("run stack.toml");
    assert!(code == 2 && err.contains("Use a regular file"), "{out}{err}");
}
