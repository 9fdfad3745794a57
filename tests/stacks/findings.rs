//! The life of a finding: it is written, told apart from others, kept, and red until its bug is fixed.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use super::{IDLE, Stack, assert_has};

/// Does not start while the lock of its last run is there.
const LOCKS: &str = "[ ! -e lock ] || exit 1; : >lock; sync; exec sleep 1000";
const FIXED: &str = "exec sleep 1000";

fn locking(fuzz: &str) -> Stack {
    let text = format!("service.db.program = 'sh db.sh'\nservice.web.{IDLE}\n[fuzz]\n{fuzz}");
    Stack::new(&text).with("db.sh", LOCKS)
}

/// The arguments of the printed command with this verb.
#[track_caller]
fn printed(output: &str, verb: &str) -> String {
    let (_, rest) = output.split_once(&format!("firedrill {verb} ")).unwrap_or_else(|| panic!("{output}"));
    format!("{verb} {}", rest.lines().next().unwrap())
}

#[track_caller]
fn call(stack: &Stack, arguments: &str, exit_code: i32) -> String {
    let (code, out, err) = stack.call(arguments);
    assert_eq!(code, exit_code, "{arguments}\n{out}{err}");
    out
}

fn causes(report: &Value) -> Vec<Value> {
    let groups =
        report["failures"].as_array().unwrap().iter().flat_map(|it| it["causes"].as_array().unwrap());
    let mut needs: Vec<Value> = groups.map(|group| group["found"]["needs"].clone()).collect();
    needs.sort_by_key(Value::to_string);
    needs
}

#[test]
fn the_printed_commands_lead_from_a_campaign_to_a_green_regression() {
    let stack = locking("faults = ['power', 'pause']");
    let campaign = call(&stack, "fuzz stack.toml --fail-fast", 1);
    assert!(
        campaign.contains("✗ db exits with code 1")
            && campaign.contains("needs     kill db (a power loss)\n"),
        "{campaign}"
    );

    call(&stack, &printed(&campaign, "explain"), 1);
    call(&stack, &printed(&campaign, "replay"), 0);
    let run = printed(&call(&stack, &printed(&campaign, "keep"), 0), "run");
    assert!(call(&stack, &run, 1).contains("FAIL: db exits with code 1"));

    let stack = stack.with("db.sh", FIXED);
    assert!(stack.json(&run, 0)["seeds_played"].as_u64() > Some(1));
}

#[tier::ci]
#[test]
fn causes_are_told_apart_and_known_hides_only_its_own() {
    let [crash, kill] = ["crash", "kill"].map(|verb| json!([{ "verb": verb, "target": "db" }]));
    let fuzz = |known: &str, exit_code| {
        let stack = locking(&format!("faults = ['crash', 'kill']\nintensity = 2\nknown = [{known}]"));
        stack.json("fuzz stack.toml --seeds 0..12", exit_code)
    };

    assert_eq!(causes(&fuzz("'stays_up after kill web'", 1)), [crash.clone(), kill]);
    assert_eq!(causes(&fuzz("'stays_up on db after kill db: exits'", 1)), [crash]);

    let both = fuzz("'stays_up after kill db', 'stays_up after crash'", 0);
    assert_eq!(both["basis"]["known"].as_object().unwrap().len(), 2);

    for (known, error) in [("kil db", "unknown fault `kil`"), ("kill we", "unknown service `we`")] {
        let stack = locking(&format!("known = ['stays_up after {known}']"));
        assert_has(&stack.run(2)["problems"], error);
    }
}

#[test]
fn a_missing_trigger_makes_a_finding_stale_unless_it_can_do_without() {
    let finding = |steps: &str, options: &str| {
        let waits = "{ when = { call = 'sync', file = 'gone' }, restart = 'db' }";
        let text = format!("stack = 'stack.toml'\nstep = [{steps}{waits}]\n[finding]\nseeds = 2\n{options}");
        locking("faults = ['power']").with("finding.toml", &text)
    };
    let other = "{ at = '1s', restart = 'web' }, ";

    let stack = finding(other, "all_steps = true\nrenew = ['stack.toml', '--fail-fast', '--shrink-for=0s']");
    let stale = call(&stack, "run finding.toml", 4);
    assert!(stale.contains("STALE") && stale.contains("with 20 seeds"), "{stale}");
    assert!(stale.lines().count() <= 20 && !stale.contains("digest"), "{stale}");
    call(&stack, &printed(&stale, "fuzz"), 1);
    call(&stack, "shrink finding.toml", 4);

    assert_eq!(finding("", "").json("run finding.toml", 4)["verdict"], "stale");
    assert_has(&finding(other, "").json("run finding.toml", 0)["warnings"], "never fired");

    let full = "{ at = '0s', disk = { target = 'db', state = 'full' }, for = '2s' }, { at = '3s', restart = 'down' }, ";
    let gives_up =
        finding(full, "all_steps = true").with("db.sh", "sleep 1.5; echo >notes && exec sleep 1000");
    assert_has(&gives_up.json("run finding.toml", 0)["warnings"], "gave up");
}

#[tier::ci]
#[test]
fn jitter_finds_a_window_that_has_moved() {
    let finding = |top: &str, jitter| {
        let step = "step = [{ at = '1s', restart = 'db' }]";
        let text = format!("stack = 'stack.toml'\n{top}\n{step}\n[finding]\njitter = '{jitter}'");
        let brief = "[ ! -e lock ] || exit 1; sleep 2.35; : >lock; sync; exec sleep 1000";
        locking("").with("db.sh", brief).with("finding.toml", &text)
    };

    assert_eq!(finding("", "0s").json("run finding.toml", 0)["seeds_played"], 20);
    assert!(call(&finding("fails = 'stays_up'", "500ms"), "run finding.toml", 0).contains("KNOWN"));

    let stack = finding("", "500ms");
    let failure = call(&stack, "run finding.toml", 1);
    call(&stack, &printed(&failure, "run"), 1);
    call(&stack, &printed(&failure, "explain"), 1);

    let seed = &stack.json("run finding.toml", 1)["seed"];
    assert_eq!(&stack.json("explain finding.toml", 1)["seed"], seed);
    call(&stack, "report finding.toml", 1);
    call(&stack, "explain finding.toml --seed 1", 0);
}

#[tier::ci]
#[test]
fn a_restart_after_a_crash_is_a_power_loss_only_under_a_supervisor() {
    let needs = |restart: &str, program: &str| {
        let text = format!(
            "service.db = {{ program = 'sh db.sh', restart = '{restart}' }}\nservice.web.{IDLE}\n\
             step = [{{ at = '1s', crash = ['db', 'web'] }}, {{ at = '4s', restart = ['db'] }}, {{ at = '4s', restart = 'down' }}]\n\
             expect = [{{ never.event.log = 'wrong' }}]"
        );
        let stack = Stack::new(&text).with("db.sh", program);
        causes(&stack.json("fuzz stack.toml --corpus . --seeds 0..2 --fail-fast --jobs 1", 1))
    };
    let starts =
        |number: u8| format!("echo >>starts; sync; [ $(wc -l <starts) != {number} ] || echo wrong; {FIXED}");
    let [crash, kill] = ["crash", "kill"].map(|verb| json!({ "verb": verb, "target": "db" }));

    assert_eq!(needs("no", &starts(2)), [json!([crash])]);
    assert_eq!(needs("always", &starts(3)), [json!([crash, kill])]);
}

#[test]
fn known_failures_that_match_nothing_are_reported() {
    let stack = locking("faults = ['pause']\nknown = ['stays_up on bd']");
    let (_, _, err) = stack.call("fuzz stack.toml --seeds 0..2");
    assert!(err.contains("no drill ended in the known failure `stays_up on bd`"), "{err}");

    assert_has(&locking("[finding]\nknown = ['chek']").run(2)["problems"], "unknown invariant `chek`");
}

#[test]
fn a_known_defect_does_not_hide_the_other_seeds_of_a_finding() {
    let drill = "stack = 'stack.toml'\nfails = 'stays_up on db'\nstep = [{ at = '1s', restart = 'any' }]";
    let stack = Stack::new("service.db.program = 'sh db.sh'\nservice.web.program = 'sh web.sh'")
        .with("db.sh", LOCKS)
        .with("web.sh", FIXED)
        .with("plain.toml", drill);
    let known = (0..20).find(|seed| stack.call(&format!("run plain.toml --seed {seed}")).0 == 0).unwrap();
    let range = format!("--seeds {known}..{}", known + 8);

    // The defect has just appeared, so it must not be called fixed.
    let plain = call(&stack, &format!("run plain.toml {range}"), 1);
    assert!(plain.contains("[finding]") && !plain.contains("fixed"), "{plain}");

    let stack = stack.with("finding.toml", &format!("seed = {known}\n{drill}\n[finding]\nseeds = 8"));
    let commands = ["run finding.toml".to_owned(), format!("run finding.toml {range}")];
    for command in &commands {
        let run = stack.json(command, 0);
        assert_eq!(run["seeds_played"], 8);
        assert_eq!(run["seed"], known);
    }

    let stack = stack.with("web.sh", LOCKS);
    for command in &commands {
        assert_has(&stack.json(command, 1)["identity"], "stays_up on web");
    }
}

#[test]
fn fails_tries_further_seeds_before_it_calls_a_defect_fixed() {
    let text = "stack = 'stack.toml'\nfails = 'stays_up'\nstep = [{ at = '1s', restart = 'any' }]";
    let stack = locking("").with("known.toml", text);
    let lucky = (0..20).find(|seed| stack.call(&format!("run known.toml --seed {seed}")).0 == 1).unwrap();

    let stack = stack.with("known.toml", &format!("seed = {lucky}\n{text}"));
    assert!(stack.json("run known.toml", 0)["seed"].as_u64() > Some(lucky));
    assert!(call(&stack.with("db.sh", FIXED), "run known.toml", 1).contains("none of 19"));
}

#[tier::ci]
#[test]
fn the_faults_of_an_unshrunk_finding_are_not_presented_as_minimal() {
    let stack = locking("faults = ['power']");
    let report = stack.json("fuzz stack.toml --fail-fast", 1).to_string();

    // Real time decides whether shrinking is cut short, so the report is edited instead.
    let cut_short = report.replace(r#""cut_short":false"#, r#""cut_short":true"#);
    let stack = stack.with("whole.json", &report).with("cut.json", &cut_short);

    assert!(call(&stack, "merge cut.json", 1).contains("kill db (a power loss), or fewer faults"));
    assert!(!call(&stack, "merge whole.json", 1).contains("or fewer faults"));
}

#[tier::ci]
#[test]
fn no_finding_replaces_another() {
    let stack = locking("faults = ['power']");
    let fuzz = |stack: &Stack| {
        let report = stack.json("fuzz stack.toml --fail-fast --shrink-for 0s", 1);
        report["failures"][0]["file"].as_str().unwrap().to_owned()
    };
    let keep = |stack: &Stack, file| printed(&call(stack, &format!("keep {file} kept"), 0), "run");

    let file = fuzz(&stack);
    let kept = keep(&stack, &file);
    assert_eq!(fuzz(&stack), file, "the same finding is kept once");
    assert_eq!(keep(&stack, &file), kept);

    let edited = stack.read(&file) + "# Ticket 17\n";
    let stack = stack.with(&file, &edited);
    assert_ne!(fuzz(&stack), file);
    assert_eq!(stack.read(&file), edited);
    assert_ne!(keep(&stack, &file), kept);

    call(&stack.with("db.sh", FIXED), "run findings", 0);
}

#[test]
fn a_finding_is_on_disk_while_the_campaign_goes_on_and_ctrl_c_reports_it() {
    let stack = locking("faults = ['power']");
    let mut command = Command::new(env!("CARGO_BIN_EXE_firedrill"));
    command.args(["fuzz", "stack.toml", "--budget", "1min", "--jobs", "1"]).current_dir(&stack.0);
    let mut campaign = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();

    let mut progress = BufReader::new(campaign.stderr.take().unwrap()).lines().map(Result::unwrap);
    let line = progress.find(|line| line.contains("(findings/")).unwrap();
    let file = line.rsplit('(').next().unwrap().trim_end_matches(')');
    let (code, ..) = stack.call(&format!("run {file}"));

    Command::new("sh").args(["-c", &format!("kill -INT {}", campaign.id())]).status().unwrap();
    let report = String::from_utf8(campaign.wait_with_output().unwrap().stdout).unwrap();
    assert_eq!(code, 1);
    assert!(
        report.contains("db exits with code 1") && report.contains(&format!("explain {file}")),
        "{report}"
    );
    assert!(!report.contains(" replay findings/"), "no run follows Ctrl-C: {report}");
}

#[test]
fn shrinking_does_not_make_a_command_stricter() {
    let step =
        "run = { on = 'db', command = ': >poison; sleep 70; false', may_fail = true, timeout = '90s' }";
    let stack = Stack::new(&format!("service.db.program = 'sh db.sh'\n[[step]]\nat = '1s'\n{step}"))
        .with("db.sh", "until [ -e poison ]; do sleep 1; done; exit 1");

    call(&stack, "shrink stack.toml --out small.toml", 0);
    let small = stack.read("small.toml");
    assert!(small.contains("may_fail = true") && small.contains("timeout = \"90s\""), "{small}");

    call(&stack.with("db.sh", FIXED), "run small.toml", 0);
}

#[test]
fn the_finding_of_a_missed_deadline_keeps_the_deadline_and_the_fault() {
    let expect = "from.log = 'recovering'\nwithin = '5s'\nevent.log = 'recovered'\nin_fuzz = 'every'";
    let server = |seconds: u32| {
        format!(
            "if [ -e lock ]; then echo recovering; sleep {seconds}; echo recovered; fi; : >lock; sync; {FIXED}"
        )
    };
    let stack = Stack::new(&format!("service.db.program = 'sh db.sh'\n[[expect]]\n{expect}"));
    let stack = stack.with("db.sh", &server(1000));

    let report = stack.json("fuzz stack.toml --faults power --seeds 0", 1);
    let file = report["failures"][0]["file"].as_str().unwrap();
    let finding = stack.read(file);
    assert!(finding.contains("within = \"5s\"") && finding.contains("[[step]]"), "{finding}");

    call(&stack.with("db.sh", &server(2)), &format!("run {file}"), 0);
}

#[test]
fn shrinking_keeps_the_end_of_a_fault_before_a_deadline() {
    for end in ["for = '2500ms'", "[[step]]\nat = '4500ms'\nresume = 'db'"] {
        let text = format!(
            "service.db.program = 'sh db.sh'\n[[step]]\nat = '2s'\npause = 'db'\n{end}\n\
             [[expect]]\nby = '4800ms'\nevent.log = 'finished'"
        );
        let gives_up_if_late = "s=$(date +%s); sleep 3; [ $(($(date +%s) - s)) -gt 3 ] || echo finished";
        let stack = Stack::new(&text).with("db.sh", &format!("{gives_up_if_late}; {FIXED}"));

        call(&stack, "shrink stack.toml --out small.toml", 0);

        call(&stack.with("db.sh", &format!("sleep 3; echo finished; {FIXED}")), "run small.toml", 0);
    }
}
