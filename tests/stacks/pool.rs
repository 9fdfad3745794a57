//! The stages of a command share their set-up, and give the same results with any number of jobs and despite dead workers.

use std::collections::BTreeMap;
use std::fs;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use serde_json::Value;

use super::situations::edited;
use super::{IDLE, Stack};

const FUZZ: &str = "fuzz stack.toml --faults stop,pause --seeds 0..8";

/// Fails if `app` starts twice. Only its set-up makes a directory.
fn fears_a_restart(steps: &str) -> Stack {
    Stack::new(&format!(
        "step = [{steps}]
service.app = {{ setup = 'mkdir marker', program = 'sh -c \"echo >>starts; exec sleep 1000\"' }}
check = [{{ name = 'sound', after_recovery = 'test $(wc -l <starts) = 1' }}]"
    ))
}

fn command(stack: &Stack, arguments: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_firedrill"));
    command.args(arguments.split(' ')).current_dir(&stack.0).env_remove("GITHUB_STEP_SUMMARY");
    command.stdout(Stdio::piped()).stderr(Stdio::null());
    command
}

/// How often a command that fails plays the set-up.
fn setups(stack: &Stack, arguments: &str) -> usize {
    markers(stack, arguments, 1)
}

/// How often the runs of a command make the directory `marker`, by the system calls of all its processes.
fn markers(stack: &Stack, arguments: &str, exit_code: i32) -> usize {
    let output = command(stack, arguments).env("FIREDRILL_STRACE", "/dev/stdout").output().unwrap();
    assert_eq!(output.status.code(), Some(exit_code));
    String::from_utf8_lossy(&output.stdout).matches("mkdir(\"marker\"").count()
}

fn take_findings(stack: &Stack) -> BTreeMap<String, String> {
    let names = fs::read_dir(stack.0.join("findings")).unwrap().map(|entry| entry.unwrap().file_name());
    let paths = names.map(|name| format!("findings/{}", name.display()));
    let findings = paths.map(|path| (path.clone(), stack.read(&path))).collect();

    fs::remove_dir_all(stack.0.join("findings")).unwrap();
    findings
}

/// The live children of a process.
fn children(parent: u32) -> Vec<u32> {
    let child = |entry: fs::DirEntry| {
        let status = fs::read_to_string(entry.path().join("status")).ok()?;
        let is_child = status.contains(&format!("\nPPid:\t{parent}\n")) && !status.contains("(zombie)");
        entry.file_name().to_str()?.parse().ok().filter(|_| is_child)
    };
    fs::read_dir("/proc").unwrap().flatten().filter_map(child).collect()
}

/// Waits until this many workers play from their snapshots.
fn busy_workers(command: &mut Child, count: usize) -> Vec<u32> {
    loop {
        assert!(command.try_wait().unwrap().is_none(), "the command has ended without {count} workers");

        let mut workers = children(command.id());
        workers.retain(|worker| !children(*worker).is_empty());
        if workers.len() >= count {
            return workers;
        }
        std::thread::sleep(Duration::from_millis(2));
    }
}

fn signal(name: &str, process: u32) {
    Command::new("sh").args(["-c", &format!("kill -{name} {process}")]).output().unwrap();
}

#[tier::ci]
#[test]
fn explain_shows_the_failure_before_it_plays_further_runs() {
    let stack = fears_a_restart("{ at = '1s', stop = 'app' }, { at = '2s', restart = 'app' }");
    let mut explain = command(&stack, "explain stack.toml -j1");
    let output = explain.env("FIREDRILL_STRACE", "/dev/stdout").output().unwrap();

    let text = String::from_utf8_lossy(&output.stdout);
    let (before, after) = text.split_once("\"sound\" failed").unwrap();
    let checks =
        |part: &str| part.lines().filter(|line| line.contains("execve(") && line.contains("/wc")).count();
    assert!(checks(before) >= 1 && checks(before) < checks(after), "{text}");
}

#[test]
fn explain_plays_one_shared_set_up_and_one_for_the_determinism_check() {
    let stack = fears_a_restart("{ at = '1s', stop = 'app' }, { at = '2s', restart = 'app' }");
    let finding = stack.read("stack.toml") + "\nfinding.seeds = 3";
    let stack = stack.with("finding.toml", &finding);

    assert_eq!(setups(&stack, "explain finding.toml -j1"), 2);
    assert_eq!(setups(&stack, "run finding.toml -j1"), 2);
}

#[tier::ci]
#[test]
fn a_campaign_plays_a_second_set_up_only_to_show_that_its_finding_repeats() {
    assert_eq!(setups(&fears_a_restart(""), &format!("{FUZZ} --fail-fast -j1")), 2);
}

/// A stack whose drills may be as long as they need, and that makes the directory `marker` in each run that lasts this many seconds.
fn with_marker_at(seconds: u32, text: &str) -> Stack {
    let clock = format!(
        "client.clock = {{ program = 'sh -c \"sleep {seconds}; mkdir marker; sleep 9999\"', ends = false }}"
    );
    edited(Stack::new(&format!("{clock}\n{text}")), "time_limit = '5s'", "")
}

#[tier::ci]
#[test]
fn an_expensive_finding_is_shrunk_without_repeating_its_whole_load() {
    let text = "service.app = { setup = 'dd if=/dev/zero of=/dev/null bs=1 count=30000', program = 'sh app' }
        check = [{ name = 'sound', on = 'app', after_recovery = 'test $(wc -l <starts) = 1' }]";
    let stack = with_marker_at(20, text).with("app", "echo >>starts; exec sleep 9999");

    // These are the survey, the drill, the drill without its faults, and the drill with a trace of its calls.
    assert_eq!(markers(&stack, "fuzz stack.toml --faults stop --seeds 0..4 --fail-fast -j1", 1), 4);
}

#[tier::ci]
#[test]
fn a_longer_try_at_ageing_continues_the_shorter_one() {
    // The first try ends 50 s after the rotation, which is too soon to be sure that no other rare call follows.
    let app = "n=0; while sleep 1; do echo x >>log; n=$((n + 1)); test $n = 250 && mv log old; done";
    let stack =
        with_marker_at(100, "service.app = { program = 'sh app', restart = 'on-failure' }").with("app", app);

    // This seed has no aged drill, and does not judge a situation.
    let fuzz = "fuzz stack.toml --faults crash --seeds 2 -j1";
    assert_eq!(stack.json(fuzz, 4)["survival"]["age"]["ran_us"], 900_000_000);
    assert_eq!(markers(&stack, fuzz, 4), 1);
}

#[tier::ci]
#[test]
fn findings_do_not_depend_on_the_jobs_or_on_a_killed_worker() {
    let stack = fears_a_restart("");
    let (code, report, _) = stack.call(&format!("{FUZZ} -j1"));
    let findings = take_findings(&stack);
    assert!(code == 1 && report.contains("shrunk to"), "{report}");

    let mut campaign = command(&stack, &format!("{FUZZ} -j3")).spawn().unwrap();
    signal("KILL", busy_workers(&mut campaign, 1)[0]);

    assert_eq!(String::from_utf8(campaign.wait_with_output().unwrap().stdout).unwrap(), report);
    assert_eq!(take_findings(&stack), findings);
}

#[tier::ci]
#[test]
fn the_first_finding_does_not_change_what_programs_see_of_the_working_directory() {
    let text = fears_a_restart("").read("stack.toml").replace("mkdir marker", "sh -c \"ls | grep found\"");
    let text = text + "\nfuzz.must_judge = 'nothing'";
    let fuzz = "fuzz stack.toml --faults stop --seeds 0..8 --shrink-for 0s --keep found/here";

    for (condition, expected) in [("-ge 1", 0), ("= 1", 1)] {
        let stack = fears_a_restart("").with("stack.toml", &text.replace("= 1", condition));
        let (code, out, err) = stack.call(fuzz);

        assert_eq!(code, expected, "{out}{err}");
        assert_eq!(stack.0.join("found").exists(), expected == 1);
    }
}

/// A drill that would take hours.
fn endless() -> Stack {
    let program = "sh -c 'while sleep 0.01; do :; done'";
    Stack::new("").with("stack.toml", &format!("time_limit = '20h'\nservice.app.program = \"{program}\""))
}

#[test]
fn an_interrupt_of_the_command_alone_ends_its_workers() {
    let mut run = command(&endless(), "run stack.toml --seeds 0..9 -j2").spawn().unwrap();
    let workers = busy_workers(&mut run, 2);

    signal("INT", run.id());
    // The output ends only when every process that inherited it has ended.
    assert_eq!(run.wait_with_output().unwrap().status.code(), Some(130));
    assert!(workers.iter().all(|worker| children(*worker).is_empty()));
}

#[tier::ci]
#[test]
fn a_run_that_kills_every_worker_has_no_verdict() {
    let stack = endless().with("idle.toml", &format!("service.app.{IDLE}"));
    let mut run = command(&stack, "run idle.toml stack.toml -j2 --format json").spawn().unwrap();
    while run.try_wait().unwrap().is_none() {
        children(run.id()).into_iter().for_each(|worker| signal("KILL", worker));
    }

    let output = run.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stdout).contains("the worker process died twice"));
}

#[test]
fn a_folder_has_the_same_results_from_workers_as_from_the_command_itself() {
    let stack = fears_a_restart("{ at = '1s', restart = 'app' }")
        .with("exits.toml", "service.app = { program = 'sh -c \"sleep 3; echo oh; exit 1\"', restart = 'always' }\ntime_limit = '4s'")
        .with("expects.toml", &format!("service.app.{IDLE}\nexpect = [{{ by = '1s', event.log = 'hello' }}]"))
        .with("invalid.toml", "service.app.progam = 'true'");

    let results = |jobs| {
        let (_, out, _) = stack.call(&format!("run . --twice --format json -j{jobs}"));
        let mut runs: Vec<Value> = out.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        runs.iter_mut().for_each(|run| run["real_us"] = Value::Null);
        runs
    };
    let serial = results(1);
    assert_eq!(serial.len(), 4);
    assert_eq!(results(3), serial);
}

#[tier::ci]
#[test]
fn an_explanation_that_is_interrupted_says_so() {
    // Without its step, which `explain` tries, the drill is endless.
    let stack = endless();
    let text = stack.read("stack.toml") + "\nstep = [{ at = '1s', run = { on = 'app', command = 'false' } }]";
    let stack = stack.with("stack.toml", &text);

    let mut explain =
        command(&stack, "explain stack.toml -j1").env("FIREDRILL_STRACE", "calls.txt").spawn().unwrap();
    while fs::metadata(stack.0.join("calls.txt")).map_or(0, |file| file.len()) < 4_000_000 {
        assert!(explain.try_wait().unwrap().is_none());
        std::thread::sleep(Duration::from_millis(10));
    }

    signal("INT", explain.id());
    let output = explain.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(130));
    assert!(String::from_utf8_lossy(&output.stdout).contains("FAIL"));
}

#[test]
fn an_interrupt_keeps_the_finding_that_is_being_shrunk() {
    let stack = fears_a_restart("");
    let mut campaign = command(&stack, &format!("{FUZZ} --fail-fast -j1")).spawn().unwrap();
    while fs::read_dir(stack.0.join("findings")).map_or(0, Iterator::count) == 0 {
        assert!(campaign.try_wait().unwrap().is_none());
        std::thread::sleep(Duration::from_millis(1));
    }

    signal("INT", campaign.id());
    assert!(!campaign.wait_with_output().unwrap().status.success());

    let (code, out, _) = stack.call("run findings -q");
    assert!(code == 1 && out.contains("sound"), "{out}");
}
