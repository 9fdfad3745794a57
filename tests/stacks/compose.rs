//! Stacks from Compose files. Most tests read saved output, and one calls Compose itself.

use std::fs;

use serde_json::{Value, json};

use super::images::{has_busybox, printed};
use super::{Stack, assert_has, works};

const PASSWORD: &str = "hunter2-of-env";

pub(super) fn service(script: &str, mut keys: Value) -> Value {
    keys["image"] = "image.tar".into();
    keys["command"] = json!(["sh", "-ec", script.replace('$', "$$")]);
    keys
}

pub(super) fn stack(services: &Value, more: &str) -> Stack {
    let output = json!({ "name": "test", "services": services });
    let stack = Stack::new(&format!("[compose]\nfile = 'compose.json'\n{more}"));
    stack.with("compose.json", &output.to_string()).with_image(&json!({}), "")
}

fn volume(target: &str, is_read_only: bool) -> Value {
    json!([{ "type": "volume", "source": "static", "target": target, "read_only": is_read_only }])
}

#[test]
fn a_one_shot_service_hands_its_volume_on() {
    if !has_busybox() {
        return;
    }

    let after = json!({ "collect": { "condition": "service_completed_successfully" } });
    let services = json!({
        "collect": service("sleep 3; echo made >/app/new; rm /app/two", json!({ "volumes": volume("/app", false) })),
        "proxy": service("echo = $(ls /srv) $(cat /srv/new /srv/modules/one); sleep 100", json!({ "volumes": volume("/srv", true) })),
        "web": service("sleep 100", json!({ "depends_on": after })),
    });
    let run = stack(&services, "[[step]]\nat = '1s'\nrestart = 'proxy'").run(0);
    assert_eq!(printed(&run), ["0 proxy modules new made packed", "1 proxy modules new made packed"]);
}

#[test]
fn nobody_gets_a_separate_copy_of_a_shared_volume_silently() {
    if !has_busybox() {
        return;
    }

    let user = |volumes: Value| service("sleep 100", json!({ "volumes": volumes }));
    let services = json!({ "a": user(volume("/x", false)), "b": user(volume("/y", true)) });
    stack(&services, "").assert_refused("run stack.toml", "`a`, `b` share the writable volume `static`");
    stack(&services, "omit = ['b']\n[service.a]\nreplicas = 2")
        .assert_refused("run stack.toml", "the replicas of `a` share");
    stack(&services, "separate = ['static']").run(0);

    let source = user(json!([{ "type": "bind", "source": ".", "target": "/src" }]));
    let run = stack(&json!({ "a": source, "b": source }), "").run(0);
    assert_has(&run["basis"], "`a`, `b` each have their own copy of the bind mount /src");
}

#[test]
fn a_key_that_is_not_simulated_is_an_error_unless_the_drill_accepts_that() {
    if !has_busybox() {
        return;
    }

    let services = json!({ "web": service("sleep 100", json!({ "network_mode": "host", "ports": [{ "target": 80 }] })) });
    let refused = stack(&services, "");
    refused.assert_refused("run stack.toml", "`network_mode` of the service `web` is not simulated");
    refused.assert_refused(
        "init --compose compose.json --force",
        "no effect in a drill: ports. stack.toml does not run",
    );

    stack(&services, "ignore = ['web.network_mode']").run(0);
    stack(&services, "omit = ['wb']").assert_refused("run stack.toml", "compose.json has no service `wb`");
}

/// Fuzzes a stack whose `db` fails after a restart, and searches all that is printed and kept.
fn assert_keeps_password(stack: &Stack) {
    let (code, mut said, _) =
        stack.call("fuzz stack.toml --seeds 0..8 --faults kill --fail-fast --shrink-for 0s --keep found");
    assert_eq!(code, 1, "{said}");

    let kept = || fs::read_dir(stack.0.join("found")).unwrap().map(|file| file.unwrap().path());
    let finding = kept().find(|file| file.extension().is_some_and(|extension| extension == "toml")).unwrap();
    for command in ["explain", "report --out found/page.html", "look --at 0s"] {
        let (code, out, err) =
            stack.call(&format!("{command} found/{}", finding.file_name().unwrap().display()));
        assert!(code < 2, "{out}{err}");
        said.extend([out, err]);
    }

    said.extend(kept().map(|file| fs::read_to_string(file).unwrap()));
    assert!(said.contains("wrong ***") && said.contains("sha256:"), "{said}");
    assert_eq!(said.lines().find(|line| line.contains(PASSWORD)), None);
}

#[test]
fn values_of_the_env_file_stay_out_of_findings_artifacts_and_pages() {
    if !has_busybox() {
        return;
    }

    let script = format!(
        "test ! -e /used || {{ echo wrong {PASSWORD}; exit 1; }}; touch /used; sync; sleep 1000; echo $URL"
    );
    let services = json!({ "db": service(&script, json!({ "environment": { "URL": format!("db://app:{PASSWORD}@db") } })) });
    assert_keeps_password(&stack(&services, "").with(".env", &format!("PASSWORD={PASSWORD}\n")));

    let unsplit = json!({ "db": { "image": "image.tar", "command": [format!("db --password {PASSWORD}")] } });
    stack(&unsplit, "")
        .with(".env", PASSWORD)
        .assert_refused("run stack.toml", "db --password *** cannot be loaded");
}

#[test]
#[ignore = "runs in .ci/run"]
fn init_writes_a_drill_of_a_compose_file() {
    if !has_busybox() || !works("docker compose version || docker-compose version") {
        return;
    }

    let stack = Stack::new("")
        .with("compose.yaml", include_str!("compose.yaml"))
        .with(".env", &format!("PASSWORD={PASSWORD}\n"))
        .with("token", "abc")
        .with_image(&json!({}), "");
    fs::copy(stack.0.join("image.tar"), stack.0.join("web.tar")).unwrap();

    let (code, out, err) = stack.call("init --compose compose.yaml --force");
    assert!(code == 0 && out.contains("No data is checked"), "{out}{err}");
    let drill = stack.read("stack.toml");
    assert!(
        drill.contains("\n[service.db]\ndependency = true") && !drill.contains("[service.web]"),
        "{drill}"
    );

    let stack = stack.with(
        "stack.toml",
        &drill.replace("dependency = true\n", "").replace("kill = \"db\"", "kill = \"web\""),
    );
    let run = stack.run(0);
    // The first health check, and a second for each of three hosts.
    assert_has(&run["timeline"], "took 10.");
    assert_eq!(
        printed(&run),
        ["0", "6"].map(|second| format!("{second} web packed abc *** abc packed {{node}} it's"))
    );
    assert_keeps_password(&stack);

    let stack = stack.with(".env", &format!("PASSWORD=\"{PASSWORD}\n"));
    let (code, _, err) = stack.call("run stack.toml");
    assert!(code == 2 && err.contains("malformed") && !err.contains("hunter2"), "{err}");
    assert_has(&stack.with(".env", "").run(0)["basis"], "the variable PASSWORD is not set");
}

#[test]
fn init_does_not_take_mounted_code_for_a_dependency_and_its_drill_says_that_it_checks_no_data() {
    if !has_busybox() {
        return;
    }

    let source = json!([{ "type": "bind", "source": ".", "target": "/src", "read_only": true }]);
    let services = json!({
        "db": service("sleep 100", json!({ "volumes": source })),
        "web": service("sh app", json!({ "volumes": source, "working_dir": "/src" })),
        "worker": service("sh /src/app", json!({ "volumes": source })),
    });
    let stack = stack(&services, "").with("app", "sleep 100");
    assert_eq!(stack.call("init --compose compose.json --force").0, 0);

    let drill = stack.read("stack.toml");
    assert_eq!(Vec::from_iter(drill.lines().filter(|line| line.starts_with("[service."))), ["[service.db]"]);
    assert_has(&stack.run(0)["basis"], "no client or check looks at the data");

    let filled = stack.with("stack.toml", &format!("{drill}[[check]]\nname = 'c'\nafter_recovery = 'true'"));
    assert!(!filled.run(0)["basis"].to_string().contains("no client or check"));
}

#[test]
fn common_mistakes_get_advice() {
    if !has_busybox() {
        return;
    }

    let after = json!({ "migrate": { "condition": "service_started" } });
    let services = json!({ "migrate": service("true", json!({})), "worker": service("sleep 100", json!({ "depends_on": after })) });
    assert_has(&stack(&services, "").run(3)["violation"], "`ends = true`");
    stack(&services, "[service.migrate]\nends = true\nfaults = []").run(0);

    stack(&services, "[service.workers]\nreplicas = 2")
        .assert_refused("run stack.toml", "did you mean `worker`");
    stack(&services, "[client.user]\ndepends_on = ['worker']")
        .assert_refused("run stack.toml", "clients start once");
}

#[test]
fn init_keeps_an_application_under_test_that_the_project_does_not_build() {
    let marked = |services: Value| {
        let project = json!({ "name": "test", "services": services });
        let stack = Stack::new("").with("compose.json", &project.to_string());
        assert_eq!(stack.call("init --compose compose.json --force").0, 0);

        stack.read("stack.toml").lines().filter(|line| line.starts_with("[service.")).collect::<String>()
    };
    let after = |name: &str| json!({ name: { "condition": "service_started" } });

    let on_runtimes = json!({
        "db": { "image": "postgres:15" },
        "metrics": { "image": "prom/node-exporter" },
        "web": { "image": "python:3.12-slim" },
        "worker": { "image": "localhost:5000/library/node" },
    });
    assert_eq!(marked(on_runtimes), "[service.db][service.metrics]");

    let prebuilt = json!({
        "db": { "image": "postgres:15" },
        "web": { "image": "shop/web:1", "depends_on": after("db") },
        "proxy": { "image": "shop/proxy:1", "depends_on": after("web") },
        "worker": { "image": "shop/worker:1" },
    });
    assert_eq!(marked(prebuilt), "[service.db]");
}
