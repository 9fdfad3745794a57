//! Defaults, `kill` with `for`, line ends and placeholders.

use super::{IDLE, Stack, assert_has, lines};

fn with_check(command: &str) -> Stack {
    Stack::new(&format!("service.db.{IDLE}\ncheck = [{{ name = 'x', after_recovery = '{command}' }}]"))
}

#[test]
fn a_file_needs_neither_name_nor_description_nor_time_limit() {
    for (file, name) in [("small.toml", "small"), ("01+ü.toml", "drill-01--")] {
        let run = Stack::new("").with(file, &format!("service.db.{IDLE}")).json(&format!("run {file}"), 0);
        assert_eq!(run["scenario"], name);
        assert!(lines(&run, "the drill is over")[0].starts_with("30 "));
    }
}

#[test]
fn a_killed_host_starts_again_when_for_is_over() {
    for (steps, boots) in [
        ("{ at = '1s', kill = 'a', for = '2s' }", "0 3"),
        ("{ at = '1s', kill = 'any', for = '4s' }", "0 5"),
        ("{ at = '1s', kill = 'a', for = '2s' }, { at = '2s', heal = true }", "0 3"),
        ("{ at = '1s', kill = 'a', for = '3s' }, { at = '2s', restart = 'a' }", "0 2"),
        ("{ at = '1s', kill = 'a', for = '1s', every = '2s', until = '3s' }", "0 2 4"),
    ] {
        let run = Stack::new(&format!("service.a.{IDLE}\nstep = [{steps}]")).run(0);
        let seconds: Vec<String> = lines(&run, "boots").iter().map(|line| line[..1].to_owned()).collect();
        assert_eq!(seconds.join(" "), boots, "{steps}");
    }
}

#[test]
fn kill_takes_for_on_both_engines_of_the_cluster() {
    let stack = Stack::new(
        "nodes.count = 2\nstep = [{ at = '1s', kill = 'a', for = '2s' }]
expect = [{ from = '2900ms', within = '2s', event = { up = 'b', on = 'a' } }]",
    );
    for engine in ["event", "turmoil"] {
        stack.json(&format!("run stack.toml --engine {engine}"), 0);
    }
}

#[test]
fn the_words_of_turmoil_lead_to_our_verbs() {
    for (word, verb) in [
        ("bounce", "restart"),
        ("repair", "heal"),
        ("partition_oneway", "cut"),
        ("repair_oneway", "heal"),
        ("set_link_latency", "link"),
    ] {
        let stack = Stack::new(&format!("nodes.count = 2\nstep = [{{ at = '1s', {word} = 'a' }}]"));
        let (_, _, err) = stack.call("validate stack.toml");
        assert!(err.contains(&format!("did you mean `{verb}`?")), "{err}");
    }
}

#[test]
fn windows_line_ends_give_the_same_run() {
    let own = "include = ['db.toml']\n[[check]]\nname = 'x'\nafter_recovery = \"\"\"\ncd data\ntest $(wc -c <x) = 2\n\"\"\"\n";
    let included =
        format!("[service.db]\n{IDLE}\nfiles.x = \"\\r\\n\"\nsetup = '''\nmkdir data\ncp x data\n'''\n");

    let [unix, windows] = ["\n", "\r\n"]
        .map(|end| Stack::new(&own.replace('\n', end)).with("db.toml", &included.replace('\n', end)).run(0));
    assert_eq!(unix["digest"].as_str().unwrap(), windows["digest"]);
}

#[test]
fn a_shell_variable_is_no_placeholder() {
    with_check("node=x; test ${node} = x").run(0);
    with_check("node=x; test \"${node}\" != x").run(1);
}

#[test]
fn a_failed_command_shows_what_was_replaced_and_how_to_escape_it() {
    let run = with_check("echo {index} | grep -q index").run(1);
    assert_has(&run["violation"]["fact"], "replaced {index} with \"0\" ({literal:index} prevents that)");

    let run = Stack::new(&format!("service.db.{IDLE}\nclient.c.program = 'test {{node}} = x'")).run(1);
    assert_has(&run["violation"]["fact"], "replaced {node} with \"c\"");

    with_check("echo {literal:index} | grep -qx .index.").run(0);
}
