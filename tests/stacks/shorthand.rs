//! `[nodes]` is shorthand for one service: it takes the same sections, and each difference in its defaults is a key.

use super::{IDLE, Stack, assert_has, lines};

/// A host `a` with these keys, as `[nodes]` and as a service.
fn both_forms(keys: &str, rest: &str) -> [String; 2] {
    [format!("{rest}\nnodes.count = 1\n[config]\n{keys}"), format!("{rest}\n[service.a]\n{keys}")]
}

/// Checks whether `line` appears: by default only with a service, and in both forms as the key says.
#[track_caller]
fn assert_key_selects(keys: &str, rest: &str, [on, off]: [&str; 2], line: &str) {
    for (key, expected) in [("", [false, true]), (on, [true, true]), (off, [false, false])] {
        let appears = both_forms(&format!("{keys}\n{key}"), rest)
            .map(|text| Stack::new(&text).call("run stack.toml --format json").1.contains(line));
        assert_eq!(appears, expected, "{key}");
    }
}

#[test]
fn the_environment_is_a_key() {
    let program = r#"program = "sh -c 'echo unbuffered=$PYTHONUNBUFFERED; exec sleep 1000'""#;
    assert_key_selects(program, "", ["default_env = true", "default_env = false"], "unbuffered=1");
}

#[test]
fn the_grace_period_is_a_key() {
    let program = r#"program = """sh -c 'trap "" TERM; exec sleep 1000'""""#;
    let steps = "step = [{ at = '1s', stop = 'a' }, { at = '2s', run = { on = 'a', command = 'sleep 40', may_fail = true } }]";
    assert_key_selects(
        program,
        steps,
        ["stop_grace = '2s'", "stop_grace = 'unlimited'"],
        "ended by signal 9",
    );
}

#[test]
fn the_lookup_of_the_program_is_a_key() {
    let keys = r##"program = 'only-here'
path = ['.']
files.only-here = "#!/bin/sh\necho was found\nexec sleep 1000""##;
    assert_key_selects(keys, "", ["program_lookup = 'host'", "program_lookup = 'caller'"], "was found");
}

#[test]
fn whether_a_finished_host_stays_up_is_a_key() {
    let step = "step = [{ at = '4s', run = { on = 'a', command = 'echo up-$((1+1))', may_fail = true } }]";
    assert_key_selects(
        "program = 'true'\nends = true",
        step,
        ["keep_host_up = true", "keep_host_up = false"],
        "up-2",
    );
}

#[test]
fn the_setup_phase_is_a_key() {
    let keys = format!("{IDLE}, setup = 'sleep 2; echo prepared'");
    for (text, second) in [
        (format!("nodes.count = 1\nconfig = {{ {keys} }}"), 2),
        (format!("nodes.count = 1\nconfig = {{ {keys}, wait_for_setup = true }}"), 0),
        (format!("service.a = {{ {keys} }}"), 0),
        (format!("service.a = {{ {keys} }}\nconfig.wait_for_setup = false"), 2),
    ] {
        assert_eq!(lines(&Stack::new(&text).run(0), "prepared"), [format!("{second} a prepared")], "{text}");
    }
}

#[test]
fn a_check_beside_nodes_is_judged_and_hides_nothing_of_their_boot() {
    let with = |more: &str| {
        Stack::new(&format!("nodes.count = 2\nconfig = {{ {IDLE}, setup = 'echo early' }}\n{more}"))
    };
    let holds = "check = [{ name = 'x', always = 'true' }]";

    assert_has(&with(holds).run(0)["basis"]["checked"], "\"check\"");
    with(&format!("{holds}\nexpect = [{{ never = {{ event = {{ log = 'early' }} }} }}]")).run(1);

    let run = with("check = [{ name = 'x', on = 'nodes', after_recovery = 'test {node} = a' }]").run(1);
    assert_has(&run["violation"]["fact"], "b runs `test b = a`");
}

#[test]
fn clients_and_roles_work_beside_nodes() {
    let run = Stack::new(&format!(
        "nodes.count = 2\nconfig = {{ {IDLE}, setup = 'echo prepared' }}\nclient.c.program = 'echo hello'
role.last.run = 'test {{index}} = 1'\nstep = [{{ at = '1s', kill = 'last', for = '1s' }}]"
    ))
    .run(0);

    assert_eq!(lines(&run, "prepared").len(), 2, "the client does not inherit [config]");
    assert_eq!(lines(&run, "hello"), ["0 c hello"]);
    assert_eq!(lines(&run, "end of kill"), ["2 - end of kill b"]);
}

#[test]
fn a_driver_beside_nodes_is_judged() {
    let forgetful = r#"while read -r op; do
  case $op in *add*) echo '{"status":"done"}' ;; *) echo '{"status":"done","value":[]}' ;; esac
done"#;
    for setup in [true, false] {
        let stack = Stack::new(&format!(
            "nodes.count = 1\nconfig = {{ {IDLE}, wait_for_setup = {setup} }}\ndriver = {{ program = 'sh driver.sh', workload = 'set' }}"
        ));
        assert_has(&stack.with("driver.sh", forgetful).run(1)["identity"], "linearizable on sleep");
    }
}

#[test]
fn a_key_that_would_be_ignored_is_refused() {
    for (text, said) in [
        ("service.a.wait_for_setup = false", "whole file"),
        ("nodes.count = 1\nconfig_for.a.wait_for_setup = true", "whole file"),
        ("service.a.bootstrap = 'true'\nconfig.wait_for_setup = false", "needs a set-up phase"),
        ("nodes.count = 1\nconfig.ends = true\nconfig.wait_for_setup = true", "before any fault"),
        ("nodes.count = 1\nconfig.stop_grace = 'soon'", "unlimited"),
        ("nodes.count = 1\n[client.a]", "is taken"),
    ] {
        let (code, _, err) = Stack::new(&format!("config.{IDLE}\n{text}")).call("validate stack.toml");
        assert!(code == 2 && err.contains(said), "{text}: {err}");
    }
}
