//! The values of a project's variable files decide verdicts like any other text, and reach no output.

use std::fs;

use serde_json::json;

use super::compose::{service, stack};
use super::{Stack, assert_has};

/// Every piece of the secret has this, however it is split, quoted or cut.
const MARK: &str = "zqx";
const SECRET: &str = "zqxone.zqxtwo<zqxthree\\zqxfour-zqxfive";

/// Reads the secret from a file that Compose never sees, and spreads it: as output, a path, a command line, an assertion and a request.
const WEB: &str = r#"key=$(cut -d= -f2 /project/local.env)
printf 'uses the key %s today\n' "$key"
echo x >"/$key"
printf '{"antithesis_assert":{"assert_type":"always","message":"has %s","condition":true}}\n' "$(printf %s "$key" | sed 's/\\/&&/')" >>$ANTITHESIS_SDK_LOCAL_OUTPUT
sh -c 'sleep 9999; :' $(seq 56) "$key" &
(printf 'GET /order17a?key=%s&again=%s%s%s\n' "$key" "$key" "$key" "$key"; sleep 9999) | nc db 80 || true
sleep 9999"#;

fn project() -> Stack {
    let mount = json!([{ "type": "bind", "source": ".", "target": "/project", "read_only": true }]);
    let services = json!({
        "db": service("echo >>/boots; sync; nc -ll -p 80 -e sleep 9999", json!({ "volumes": mount })),
        "web": service(WEB, json!({ "volumes": mount, "depends_on": { "db": { "condition": "service_started" } } })),
    });
    let rest = r#"[[step]]
        at = '1s'
        restart = 'db'
        [[check]]
        name = 'one boot'
        on = 'db'
        after_recovery = """
        test $(wc -l </boots) = 1 && exit
        printf 'error: order17a has %s' $(cat /project/local.env); exit 1""""#;
    stack(&services, rest).with("local.env", &format!("KEY={SECRET}\n"))
}

#[track_caller]
fn assert_masked(what: &str, text: &str) {
    if let Some(at) = text.find(MARK) {
        panic!(
            "{what} shows the secret: {}",
            &text[text.floor_char_boundary(at.saturating_sub(200))..at + MARK.len()]
        );
    }
}

#[tier::ci]
#[test]
fn no_command_format_or_file_shows_a_secret() {
    let stack = project();
    fs::create_dir(stack.0.join("out")).unwrap();
    let report = stack.json(
        "fuzz stack.toml --seeds 0..8 --shrink-for 2s --keep out --corpus out --report out/fuzz.html",
        1,
    );
    let stack = stack.with("out/report", &report.to_string());
    let finding = report["failures"][0]["file"].as_str().unwrap();
    let artifact = finding.replace(".toml", ".json");

    let mut commands = Vec::from([
        "run stack.toml --verbose".to_owned(),
        "explain stack.toml --on web".to_owned(),
        "report stack.toml --out out/run.html".to_owned(),
        "look stack.toml".to_owned(),
        "validate stack.toml".to_owned(),
        "shrink stack.toml --budget 2s".to_owned(),
        "init out/new --compose compose.json".to_owned(),
        format!("keep {finding} out"),
    ]);
    for (command, formats) in [
        ("run stack.toml", "json junit sarif github perfetto mermaid"),
        ("merge out/report --kept out", "text json junit sarif github"),
        ("explain stack.toml", "text json"),
        ("why stack.toml --budget 1s --report out/why.html", "text json"),
        (&format!("replay {artifact}"), "text json"),
    ] {
        commands.extend(formats.split(' ').map(|format| format!("{command} --format {format}")));
    }

    let mut all = String::new();
    for command in commands {
        let (code, out, err) = stack.call(&command);
        assert!(code < 2, "{command}: {out}{err}");
        assert_masked(&command, &format!("{out}{err}"));
        all += &out;
    }
    for path in fs::read_dir(stack.0.join("out")).unwrap().map(|file| file.unwrap().path()) {
        assert_masked(
            &path.to_string_lossy(),
            &format!("{path:?}{}", fs::read_to_string(&path).unwrap_or_default()),
        );
    }
    for masked in ["uses the key *** today", "has KEY=***", "?key=***", "✓ has ***", "56 ***"] {
        assert!(all.contains(masked), "no command has shown {masked:?}");
    }

    stack.json(&format!("replay {artifact}"), 0);
    stack.json(&format!("run {finding}"), 1);
    for raw in ["--core core", "--export export", "-- true"] {
        assert_has(&stack.call(&format!("look stack.toml --on db {raw}")).2.into(), "not masked");
    }
}

#[tier::ci]
#[test]
fn patterns_match_the_real_text_and_the_masked_one() {
    let play = |top: &str, exit: &str, code| {
        let services = json!({ "web": service(&format!("sleep 2; echo error: level CRITICAL reached; {exit} sleep 99"), json!({})) });
        let stack = stack(&services, "").with(".env", "LEVEL=CRITICAL");
        let file = format!("{top}\n{}", stack.read("stack.toml"));
        stack.with("stack.toml", &file).run(code)
    };

    for (text, matches) in
        [("level CRITICAL reached", true), ("level *** reached", true), ("level WARNING reached", false)]
    {
        let run = play(&format!("expect = [{{ never.event.log = '{text}' }}]"), "", i32::from(matches));
        assert_has(&run["warnings"], if text.contains('*') { "only through firedrill's mask" } else { "[]" });
        play(
            &format!("step = [{{ when = {{ log = '{text}', nth = 1 }}, pause = 'web' }}]"),
            "",
            i32::from(!matches),
        );
        play(&format!("fails = 'stays_up: {text}'"), "exit 1;", i32::from(!matches));
    }
    play("fails = 'stays_up on web: exits with code _ error level reached'", "exit 1;", 0);
}

#[tier::needs(busybox)]
#[test]
fn saved_output_is_masked_by_the_files_and_names_that_can_be_found() {
    let environment = json!({ "environment": { "A": "zqx-of-a-file", "API_TOKEN": "zqx-by-name", "MODE": "public-value" } });
    let stack = stack(&json!({ "web": service("echo $A $API_TOKEN $MODE; sleep 99", environment) }), "")
        .with("compose.yaml", "services:\n  web:\n    env_file: app.vars")
        .with("app.vars", "A=zqx-of-a-file");

    assert_has(&stack.run(0)["timeline"], "*** *** public-value");
}

#[test]
fn a_project_without_compose_has_its_variable_files_masked_too() {
    let program = r#"program = "sh -c '. ./.env; echo connects to $URL as everybody; sleep 1; exit 1'""#;

    for form in [format!("[service.web]\n{program}"), format!("nodes.count = 1\n[config]\n{program}")] {
        let stack = Stack::new(&form).with(".env", "URL=db://everybody:zqxpassword@db\n");
        let (_, out, err) = stack.call("run stack.toml --format json");

        assert_masked("the run", &(out.clone() + &err));
        assert_has(&out.into(), "connects to *** as everybody");
    }
}
