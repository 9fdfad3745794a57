//! `[[procedure]]`: each gets a cell, and is played alone, before others and among faults.

use serde_json::Value;

use super::{IDLE, NO_REQUESTS, Stack, assert_has, lines};

/// A service that can be paused, and an operator whose procedures leave their names in the file `done`.
fn stack(procedures: &[(&str, &str)], check: &str) -> Stack {
    let procedure = |(name, run): &(&str, &str)| {
        format!("[[procedure]]\nname = '{name}'\nrun = '{run}; echo {name} >>done'\n")
    };
    let procedures: String = procedures.iter().map(procedure).collect();

    Stack::new(&format!(
        "{NO_REQUESTS}\n[service.app]\n{IDLE}\nfaults = ['pause']\n[client.operator]\nsetup = 'touch done'\n\
         [[check]]\nname = 'sound'\nafter_recovery = '{check}'\n{procedures}"
    ))
}

fn cell<'a>(report: &'a Value, procedure: &str) -> &'a Value {
    let cells = report["survival"]["cells"].as_array().unwrap();
    let cell = cells.iter().find(|cell| cell["situation"] == format!("procedure {procedure}"));
    cell.unwrap_or_else(|| panic!("no cell for {procedure} in {cells:?}"))
}

fn identities(report: &Value) -> Vec<String> {
    let causes = report["failures"]
        .as_array()
        .unwrap()
        .iter()
        .flat_map(|failure| failure["causes"].as_array().unwrap());
    causes.map(|cause| cause["found"]["needs"].to_string()).collect()
}

#[test]
fn a_host_runs_one_procedure_at_a_time_and_other_commands_at_once() {
    // Each timeout is shorter than the wait in the queue.
    let procedure = |name: &str| {
        format!(
            "[[procedure]]\nname = '{name}'\nrun = 'echo {name} begins; sleep 3'\ntimeout = '4s'\n\
             [[step]]\nat = '1s'\nrun.procedure = '{name}'\n"
        )
    };
    let procedures = ["first", "second", "third"].map(procedure).concat();
    let plain = "[[step]]\nat = '1s'\nrun = { on = 'operator', command = 'echo plain begins; sleep 3' }";

    let run = Stack::new(&format!("[service.app]\n{IDLE}\n[client.operator]\n{procedures}{plain}")).run(0);

    let mut begun = lines(&run, " begins");
    begun.retain(|line| !line.contains("echo") && !line.contains("drill"));
    begun.sort();
    assert_eq!(
        begun,
        [
            "1 operator first begins",
            "1 operator plain begins",
            "4 operator second begins",
            "7 operator third begins"
        ]
    );
}

#[test]
fn a_procedure_that_breaks_a_check_fails_its_own_cell_and_is_named_as_the_cause() {
    let stack = stack(&[("harmless", "true"), ("harmful", "true")], "! grep -q harmful done");

    let report = stack.json("fuzz stack.toml --seeds 0..17", 1);

    assert_ne!(cell(&report, "harmful")["failed"], 0);
    assert_eq!(cell(&report, "harmful")["survived"], 0);
    assert_eq!(cell(&report, "harmless")["failed"], 0);
    assert_ne!(cell(&report, "harmless")["survived"], 0);
    assert_eq!(identities(&report), [r#"[{"target":"harmful","verb":"procedure"}]"#]);
}

#[test]
fn a_finding_follows_edits_to_its_procedure() {
    let stack = stack(&[("compact", "touch lost")], "[ ! -e lost ]");
    let report = stack.json("fuzz stack.toml --seeds 0..7 --keep kept", 1);
    let finding = report["failures"][0]["found"]["name"].as_str().unwrap();
    let run = format!("run kept/{finding}.toml");
    let buggy = stack.read("stack.toml");

    let stack = stack.with("stack.toml", &buggy.replace("touch lost", "true"));
    assert_eq!(stack.call(&run).0, 0);

    let stack = stack.with("stack.toml", &buggy.replace("touch lost", "echo again >lost"));
    assert_eq!(stack.call(&run).0, 1);

    let (code, _, errors) = stack.with("stack.toml", &buggy.replace("'compact'", "'other'")).call(&run);
    assert_eq!(code, 2);
    assert!(errors.contains("unknown procedure `compact`"), "{errors}");
}

#[tier::ci]
#[test]
fn a_failure_that_needs_two_procedures_is_found_and_can_be_known() {
    let stack = stack(&[("fill", "true"), ("drain", "true")], "! grep -q fill done || ! grep -q drain done");

    let report = stack.json("fuzz stack.toml --seeds 0..40", 1);
    assert_eq!(
        identities(&report),
        [r#"[{"target":"drain","verb":"procedure"},{"target":"fill","verb":"procedure"}]"#]
    );
    assert_eq!(cell(&report, "fill")["failed"], 0);

    let known = "\n[fuzz]\nknown = ['check after procedure drain and procedure fill']";
    let text = stack.read("stack.toml") + known;
    stack.with("stack.toml", &text).json("fuzz stack.toml --seeds 0..40", 0);
}

#[test]
fn a_procedure_has_to_succeed_without_faults_and_is_never_survived_otherwise() {
    let stack = stack(&[("broken", "exit 3")], "true");

    let report = stack.json("fuzz stack.toml --seeds 0..7", 1);

    assert_has(&report["failures"][0]["identity"], "command");
    let cell = cell(&report, "broken");
    assert_eq!([&cell["failed"], &cell["inconclusive"], &cell["survived"]], [1, 1, 0]);
}

#[test]
fn a_procedure_needs_a_name_of_its_own_and_one_host() {
    let procedure = |keys: &str| format!("[[procedure]]\nrun = 'true'\n{keys}\n");
    let cases = [
        (procedure("name = 'a'").repeat(2), "two procedures are called `a`"),
        (procedure("name = 'two words'"), "`name`"),
        (procedure(""), "`name`"),
        (
            procedure("name = 'a'\n[[step]]\nat = '1s'\nrun = { procedure = 'a', command = 'ls' }"),
            "comes from",
        ),
        (procedure("name = 'a'\non = 'app'"), "name one of them, such as \"app-0\""),
        (procedure("name = 'a'\non = 'ap'"), "unknown"),
    ];

    for (procedures, message) in cases {
        let (code, _, errors) =
            Stack::new(&format!("[service.app]\n{IDLE}\nreplicas = 2\n{procedures}")).call("run stack.toml");
        assert_eq!(code, 2, "{errors}");
        assert!(errors.contains(message), "{message:?} is not in {errors}");
    }
}
