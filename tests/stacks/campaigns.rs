//! Random drills of stacks, and their findings.

use super::{IDLE, Stack, assert_has};

#[test]
fn random_drills_strike_only_where_the_file_allows_and_draw_its_commands() {
    // A second start fails the drill, unless the host is the primary.
    let fragile = "[ -e primary ] || mkdir started || exit 1\nexec sleep 1000";
    let stack = Stack::new(
        "config.program = 'sh fragile.sh'
service.bank.faults = ['-power', '-process', '-disk', '-clock', '-short_reads']
service.db = { replicas = 3, faults = [], bootstrap = 'touch primary' }
client.user = { program = 'mkdir started' }
oracles.off.meets_work = 'the client sends nothing'
role.primary = { service = 'db', run = 'test -e primary', faults = ['power'] }
command = [{ on = 'db', run = 'true' }]",
    );
    let report = stack.with("fragile.sh", fragile).json("fuzz stack.toml --seeds 0..40", 0);
    let fired = |verb: &str| report["coverage"]["verbs"][verb].as_u64().unwrap();
    assert_eq!(["crash", "stop", "pause", "disk", "clock_step", "short_reads"].map(fired), [0; 6]);
    assert!(["isolate", "partition", "hold"].map(fired).iter().sum::<u64>() > 2, "{report}");
    let effective = |verb: &str| report["coverage"]["effective"][verb].as_u64().unwrap();
    assert!(["kill", "restart", "run"].map(effective).iter().all(|drills| *drills > 2), "{report}");
}

#[test]
fn a_finding_is_small_replays_and_follows_a_fix_of_its_stack() {
    let stack = Stack::new(&format!(
        "service.db = {{ {IDLE}, faults = ['power', 'clock'], setup = 'touch /run/data' }}
check = [{{ name = 'the data is kept', after_recovery = 'test -e /run/data' }}]
step = [{{ at = '1s', run = {{ on = 'db', command = 'false' }} }}]"
    ));
    let report = stack.json("fuzz stack.toml --seeds 2000..2010", 1);
    let name = format!("findings/{}", report["failures"][0]["found"]["name"].as_str().unwrap());
    let finding = stack.read(&format!("{name}.toml"));
    assert!(finding.contains("stack = \"stack.toml\"") && !finding.contains("[service"), "{finding}");
    assert!(finding.matches("[[step]]").count() <= 2, "{finding}");
    assert_eq!(stack.json(&format!("run {name}.toml"), 1)["identity"], "check on db: the data is kept");
    let fixed = stack.read("stack.toml").replace("/run/data", "data");
    let stack = stack.with("stack.toml", &fixed);
    stack.json(&format!("run {name}.toml"), 0);
    assert_has(&stack.json(&format!("replay {name}.json"), 0), "check");
}

#[test]
fn a_campaign_sets_up_once_for_each_job() {
    let stack =
        Stack::new(&format!("service.db = {{ {IDLE}, setup = 'mkdir made-by-setup' }}")).judging_nothing();
    let mut fuzz = std::process::Command::new(env!("CARGO_BIN_EXE_firedrill"));
    fuzz.args(["fuzz", "stack.toml", "--seeds=0..30", "--jobs=1"]).env("FIREDRILL_STRACE", "calls.txt");
    assert!(fuzz.current_dir(&stack.0).output().unwrap().status.success());
    // The second is that of the determinism check.
    assert_eq!(stack.read("calls.txt").matches("mkdir(\"made-by-setup").count(), 2);
}

#[tier::ci]
#[test]
fn shrinking_does_not_leave_a_host_down_to_fail_a_check() {
    let stack = Stack::new(
        "service.db.program = 'python3 -m http.server -d /run'
service.db.setup = 'touch /run/data'
client.user = {}
check = [{ name = 'the data is kept', after_recovery = 'python3 get.py' }]
step = [{ at = '1s', kill = 'db' }, { at = '2s', restart = 'down' }]",
    );
    let get = "import socket\ns = socket.create_connection(('db', 8000), 1)\ns.send(b'GET /data HTTP/1.0\\r\\n\\r\\n')\nassert b'200' in s.recv(12)";
    let (code, small, err) = stack.with("get.py", get).call("shrink stack.toml");
    assert!(code == 0 && small.contains("restart = \"down\""), "{small}{err}");
}
