//! A stack from a Compose file starts, restarts and finds its services as it does under Docker.

use std::fs;

use serde_json::{Value, json};

use super::compose::{service, stack};
use super::images::printed;
use super::{Stack, assert_has};

const RESTART_DB: &str = "[[step]]\nat = '1s'\nrestart = 'db'";

fn after(name: &str, condition: &str) -> Value {
    json!({ name: { "condition": format!("service_{condition}") } })
}

fn health(script: &str, interval: &str) -> Value {
    json!({ "test": ["CMD-SHELL", script], "interval": interval })
}

#[tier::needs(busybox)]
#[test]
fn the_drill_waits_for_a_listener_that_others_can_reach() {
    let script = "timeout 20 httpd -f -p 127.0.0.1:80 || httpd -f";

    for (keys, exposed) in [
        (json!({ "expose": ["79-81/tcp"] }), "9/tcp"),
        (json!({ "ports": [{ "target": 80 }] }), "9"),
        (json!({}), "80/tcp"),
    ] {
        let stack = stack(&json!({ "db": service(script, keys) }), "")
            .with_image(&json!({ "ExposedPorts": { exposed: {} } }), "");
        assert_has(&stack.run(0)["timeline"], "took 21");
    }
}

#[tier::needs(busybox)]
#[test]
fn a_listener_has_to_return_only_if_it_was_ever_there() {
    let exposed = |script| stack(&json!({ "db": service(script, json!({ "expose": [80] })) }), RESTART_DB);

    assert_has(&exposed("sleep 9999").run(0)["basis"], "went on without db");
    assert_has(
        &exposed("mkdir /once && httpd -f; sleep 9999").run(3)["violation"],
        "nothing listens on port 80",
    );
}

#[tier::needs(busybox)]
#[test]
fn a_plain_depends_on_does_not_wait_for_health() {
    let services = json!({
    "a": service("httpd -f", json!({ "healthcheck": health("nc b 80 </dev/null", "2s") })),
    "b": service("httpd -f", json!({ "depends_on": after("a", "started") })),
    "c": service("nc b 80 </dev/null; sleep 100", json!({ "depends_on": after("a", "healthy") })),
    });

    assert_has(&stack(&services, "").run(0)["timeline"], "took 4");
}

#[tier::needs(busybox)]
#[test]
fn only_an_awaited_health_check_has_to_pass_and_it_gets_its_interval() {
    let with = |check: Value, condition| {
        let db = service("sleep 9999", json!({ "healthcheck": check }));
        let web = service("sleep 9999", json!({ "depends_on": after("db", condition) }));
        stack(&json!({ "db": db, "web": web }), RESTART_DB)
    };

    assert_has(&with(health("false", "30s"), "started").run(0)["basis"], "its health check fails");
    assert_has(&with(health("false", "30s"), "healthy").run(3)["violation"], "db is not ready");
    assert_has(&with(health("true", "1h0m0s"), "started").run(0)["timeline"], "took 3");
    assert_has(&with(json!({ "test": ["CMD", "curl"] }), "started").run(0)["basis"], "`curl` is missing");
    with(health("true", "5m0s"), "healthy").run(0);
}

#[tier::needs(busybox)]
#[test]
fn a_service_that_loses_the_race_with_its_database_gets_one_more_start() {
    let with = |script| {
        let db = service("sleep 5; httpd -f", json!({ "expose": [80] }));
        stack(
            &json!({ "db": db, "web": service(script, json!({ "depends_on": after("db", "started") })) }),
            "",
        )
    };

    assert_has(
        &with("nc db 80 </dev/null; sleep 100").run(0)["basis"],
        "web failed while a service that it depends on was booting",
    );
    assert_eq!(printed(&with("echo = start; echo failed; exit 7").run(3)).len(), 2);
}

#[tier::needs(busybox)]
#[test]
fn restarts_back_off_up_to_their_limit() {
    let script = "mkdir /once 2>/dev/null && sleep 1.1; echo = start; echo failed; test -e /run/drill-over; sleep 9999";
    let starts = |policy, code| {
        printed(&stack(&json!({ "a": service(script, json!({ "restart": policy })) }), "").run(code))
    };

    // At 0.1, 0.2, 0.4, 0.8, 1.6 and 3.2 s, and a second after the end of the faults.
    assert_eq!(starts("always", 0), [0, 0, 0, 0, 1, 3, 6].map(|second| format!("{second} a start")));
    assert_eq!(starts("on-failure:2", 1).len(), 3);
}

#[tier::needs(busybox)]
#[test]
fn a_program_that_drops_root_can_use_its_mounts() {
    let mount = json!([{ "type": "bind", "source": ".", "target": "/src" }]);
    let script = "chmod 600 /src/key; su app -s /bin/sh -c 'echo = $(cat /src/key; touch /src/log /app/log 2>&1)'; sleep 100";
    let run =
        stack(&json!({ "a": service(script, json!({ "volumes": mount })) }), "").with("key", "read\n").run(0);

    assert_eq!(printed(&run), ["0 a read touch: /app/log: Permission denied"]);
}

#[tier::needs(busybox)]
#[test]
fn an_empty_entry_point_removes_that_of_the_image() {
    let services = json!({ "a": service("echo = own; sleep 100", json!({ "entrypoint": [""] })), "b": { "image": "image.tar", "entrypoint": [] } });
    let image =
        json!({ "Entrypoint": ["false"], "Cmd": ["sh", "-c", "sleep 0.5; echo = inherited; sleep 100"] });

    assert_eq!(printed(&stack(&services, "").with_image(&image, "").run(0)), ["0 a own", "0 b inherited"]);
}

#[tier::needs(busybox)]
#[test]
fn containers_have_the_names_that_compose_gives_them() {
    let script = "echo = $(for n in test-db-1 test-db-2 test-db-3 test-web-1 own; do nslookup -type=a $n >/dev/null && echo $n; done); sleep 100";
    let services = json!({ "db": service("sleep 100", json!({ "scale": 2 })), "web": service(script, json!({ "container_name": "own" })) });

    assert_eq!(printed(&stack(&services, "").run(0)), ["0 web test-db-1 test-db-2 own"]);
}

/// Finds that a service with this name does not survive a restart. Returns the path of the artifact.
fn find_failed_restart(name: &str) -> (Stack, String) {
    let stack = stack(&json!({ name: service("mkdir /lock || test -e /fixed; sleep 9999", json!({})) }), "");
    let report = stack.json("fuzz stack.toml --seeds 0..8 --faults kill --fail-fast --shrink-for 0s -j1", 1);
    let artifact = format!("findings/{}.json", report["failures"][0]["found"]["name"].as_str().unwrap());
    (stack, artifact)
}

#[tier::needs(busybox)]
#[test]
fn a_service_may_have_the_name_of_a_target() {
    let idle = service("echo = up; sleep 100", json!({}));
    let steps = "[[step]]\nat = '1s'\nkill = 'next'\n[[step]]\nat = '2s'\nrestart = '@down'";
    let run = stack(&json!({ "2fa": idle, "down": idle, "next": idle }), steps).run(0);
    assert_eq!(printed(&run)[3..], ["2 next up"]);

    let (stack, artifact) = find_failed_restart("down");
    assert!(stack.read(&artifact).contains("@down"));
    stack.json(&format!("replay {artifact}"), 0);
}

#[tier::needs(busybox)]
#[test]
fn an_artifact_finds_its_image_after_the_project_is_renamed_and_rebuilt() {
    let (stack, artifact) = find_failed_restart("web");

    let renamed =
        stack.read("compose.json").replace("image.tar", "other.tar").replace("\"test\"", "\"elsewhere\"");
    let stack = stack.with("compose.json", &renamed).with_image(&json!({}), "touch fixed");
    fs::rename(stack.0.join("image.tar"), stack.0.join("other.tar")).unwrap();

    stack.json(&format!("replay {artifact}"), 0);
    stack.json(&format!("run {}", artifact.replace(".json", ".toml")), 0);
}

#[tier::needs(busybox)]
#[test]
fn a_drill_of_0_1_3_runs_although_it_relied_on_waiting_for_health() {
    let services = json!({
    "db": service("sleep 5; httpd -f", json!({ "healthcheck": health("nc localhost 80 </dev/null", "2s") })),
    "web": service("nc db 80 </dev/null; echo = connected; sleep 9999", json!({ "depends_on": after("db", "started") })),
    });
    let run = stack(&services, "").with("stack.toml", include_str!("compose-0.1.3.txt")).run(0);

    assert_eq!(printed(&run), ["0 web connected"]);
}
