//! Stacks from Compose files. Most tests read saved output, and one calls Compose itself.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};

use super::images::printed;
use super::{Stack, assert_has};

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

pub(super) fn volume(target: &str, is_read_only: bool) -> Value {
    json!([{ "type": "volume", "source": "static", "target": target, "read_only": is_read_only }])
}

#[tier::needs(busybox)]
#[test]
fn a_one_shot_service_hands_its_volume_on() {
    let after = json!({ "collect": { "condition": "service_completed_successfully" } });
    let services = json!({
        "collect": service("sleep 3; echo made >/app/new; rm /app/two", json!({ "volumes": volume("/app", false) })),
        "proxy": service("echo = $(ls /srv) $(cat /srv/new /srv/modules/one); sleep 100", json!({ "volumes": volume("/srv", true) })),
        "web": service("sleep 100", json!({ "depends_on": after })),
    });
    let run = stack(&services, "[[step]]\nat = '1s'\nrestart = 'proxy'").run(0);
    assert_eq!(printed(&run), ["0 proxy modules new made packed", "1 proxy modules new made packed"]);
}

#[tier::needs(busybox)]
#[test]
fn a_key_that_is_not_simulated_is_an_error_unless_the_drill_accepts_that() {
    let services = json!({ "web": service("sleep 100", json!({ "network_mode": "host", "tty": true })) });
    let refused = stack(&services, "");
    refused.assert_refused("run stack.toml", "`network_mode` of the service `web` is not simulated");
    refused.assert_refused(
        "init --compose compose.json --force",
        "no effect in a drill: tty. stack.toml does not run",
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

#[tier::needs(busybox)]
#[test]
fn values_of_the_env_file_stay_out_of_findings_artifacts_and_pages() {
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

#[tier::ci]
#[test]
fn init_writes_a_drill_of_a_compose_file() {
    let stack = Stack::new("")
        .with("compose.yaml", include_str!("compose.yaml"))
        .with(".env", &format!("PASSWORD={PASSWORD}\n"))
        .with("token", "abc")
        .with_image(&json!({}), "");
    fs::copy(stack.0.join("image.tar"), stack.0.join("web.tar")).unwrap();

    let (code, out, err) = stack.call("init --compose compose.yaml --force");
    assert!(code == 0 && out.contains("No data is checked"), "{out}{err}");
    let drill = stack.read("stack.toml");
    assert!(out.contains("under test: db, web"), "{out}");

    let stack = stack.with("stack.toml", &drill.replace("kill = \"db\"", "kill = \"web\""));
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

#[tier::needs(busybox)]
#[test]
fn init_does_not_take_mounted_code_for_a_dependency_and_its_drill_says_that_it_checks_no_data() {
    let source = json!([{ "type": "bind", "source": ".", "target": "/src", "read_only": true }]);
    let mut services = json!({
        "db": service("sleep 100", json!({ "volumes": source })),
        "web": service("sh app", json!({ "volumes": source, "working_dir": "/src" })),
        "worker": service("sh /src/app", json!({ "volumes": source })),
    });
    services.as_object_mut().unwrap().values_mut().for_each(|service| service["image"] = "nginx".into());
    let stack = stack(&services, "").with("app", "sleep 100");
    assert_eq!(stack.call("init --compose compose.json --force").0, 0);

    let drill = stack.read("stack.toml");
    assert_eq!(Vec::from_iter(drill.lines().filter(|line| line.starts_with("[service."))), ["[service.db]"]);

    let local = stack.read("compose.json").replace("nginx", "image.tar");
    let stack = stack.with("compose.json", &local);
    assert_has(&stack.run(0)["basis"], "no client or check looks at the data");

    let filled = stack.with("stack.toml", &format!("{drill}[[check]]\nname = 'c'\nafter_recovery = 'true'"));
    assert!(!filled.run(0)["basis"].to_string().contains("no client or check"));
}

#[tier::needs(busybox)]
#[test]
fn init_aims_a_visit_at_the_application_of_a_compose_file() {
    let services = json!({
        "db": { "image": "postgres:17", "ports": [{ "target": 5432 }] },
        "shop": { "build": { "context": "." }, "ports": [{ "target": 3000, "published": "80" }] },
    });
    let stack = stack(&services, "");
    let (code, out, err) = stack.call("init --compose compose.json --visit --force");
    assert_eq!(code, 0, "{out}{err}");

    let drill = stack.read("stack.toml");
    for part in ["[visit]", "service = \"shop\"", "must_judge = \"played\"", "settle_within = \"2min\""] {
        assert!(drill.contains(part), "{part} is not in {drill}");
    }
    assert!(stack.read("visit.sh").contains("url=http://shop:3000"));
}

#[tier::needs(busybox)]
#[test]
fn common_mistakes_get_advice() {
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
        "proxy": { "build": {}, "depends_on": after("web") },
        "worker": { "image": "shop/worker:1" },
    });
    assert_eq!(marked(prebuilt), "[service.db]");
}

#[test]
fn init_recognises_one_shot_services_and_tools() {
    let own = |script: &str| json!({ "image": "shop/app", "command": ["sh", "-c", script] });
    let services = json!({
    "adminer": { "image": "adminer" },
    "db": { "image": "postgres" },
    "db-seed": { "image": "postgres", "command": ["/load"] },
    "migration-service": { "image": "shop/mover" },
    "schema": own("sleep 5; ./manage.py migrate; exit 0"),
    "setup": own("./setup; tail -f /dev/null"),
    "shop": own("./manage.py migrate && gunicorn shop"),
    });
    let stack =
        Stack::new("").with("compose.json", &json!({ "name": "test", "services": services }).to_string());

    let (_, out, _) = stack.call("init --compose compose.json --force");
    for line in [
        "under test: migration-service, setup, shop\n",
        "only warn: db\n",
        "before the drill: db-seed, schema\n",
        "faster drills: adminer\n",
    ] {
        assert!(out.contains(line), "{out}");
    }
    assert!(stack.read("stack.toml").contains("[service.schema]\nends = true"));
}

#[tier::needs(busybox)]
#[test]
fn an_omitted_service_may_keep_the_keys_that_init_wrote() {
    let after = json!({ "tool": { "condition": "service_started" } });
    let services = json!({ "tool": service("false", json!({})), "web": service("sleep 100", json!({ "depends_on": after })) });

    stack(&services, "omit = ['tool']\n[service.tool]\ndependency = true").run(0);
}

#[tier::ci]
#[test]
fn the_workflow_provides_the_variables_and_the_images() {
    let stack = Stack::new("")
        .with("compose.yaml", "services: { web: { build: ., env_file: app.env } }")
        .with("docker-compose.override.yml", "services: { db: { image: postgres } }")
        .with(".env", "A=private")
        .with("app.env", "B=private")
        .with("app.env.example", "B=example\n");
    assert!(stack.call("init --compose compose.yaml --force").1.contains("only warn: db"));

    let text = stack.read(".github/workflows/drills.yml");
    assert!(!text.contains("private") && text.contains("secrets.DRILL_APP_ENV"), "{text}");

    let workflow: Value = serde_saphyr::from_str(&text).unwrap();
    let step = |name: &str, secret: &str| {
        let mut steps = workflow["jobs"]["drills"]["steps"].as_array().unwrap().iter();
        let step = steps.find(|step| step["name"].as_str().is_some_and(|own| own.ends_with(name))).unwrap();
        let script = format!("docker() {{ echo \"$*\" >>calls; }}\n{}", step["run"].as_str().unwrap());
        Command::new("bash")
            .args(["-ec", &script])
            .env("CONTENT", secret)
            .current_dir(&stack.0)
            .output()
            .unwrap()
            .status
            .success()
    };

    for file in [".env", "app.env"] {
        fs::remove_file(stack.0.join(file)).unwrap();
    }
    assert!(!step("DRILL_ENV", ""));
    assert!(step("DRILL_ENV", "A='$x'") && step("DRILL_APP_ENV", "") && step("images", ""));

    assert_eq!(stack.read(".env") + &stack.read("app.env"), "A='$x'\nB=example\n");
    for verb in ["pull", "build"] {
        assert!(
            stack
                .read("calls")
                .contains(&format!("compose --file compose.yaml --file docker-compose.override.yml {verb}"))
        );
    }
}
