//! `use` and `dependency`.

use super::{IDLE, Stack, assert_has, lines};

/// Each with a command that writes, and one that prints `kept` if that write is there.
const SERVERS: [(&str, &str, &str); 6] = [
    ("redis", "redis-cli -h db set key kept", "redis-cli -h db get key"),
    ("postgresql", "psql -h db -U postgres -c 'create table kept ()'", r"psql -h db -U postgres -c '\dt'"),
    (
        "mariadb",
        "mariadb -h db -u app app -e 'create table kept (n int)'",
        "mariadb -h db -u app app -e 'show tables'",
    ),
    ("etcd", "etcdctl --endpoints db:2379 put key kept", "etcdctl --endpoints db:2379 get key"),
    (
        "nats",
        r#"(printf 'CONNECT {}\r\nPUB $JS.API.STREAM.CREATE.kept r 15\r\n{"name":"kept"}\r\n'; sleep 1) | busybox nc db 4222"#,
        "busybox wget -qO- 'db:8222/jsz?streams=1'",
    ),
    (
        "rabbitmq",
        r#"python3 -c 'import pika; pika.BlockingConnection(pika.URLParameters("amqp://db")).channel().queue_declare("kept", durable=True)'"#,
        r#"python3 -c 'import pika; print(pika.BlockingConnection(pika.URLParameters("amqp://db")).channel().queue_declare("kept", True))'"#,
    ),
];

fn assert_survives((name, write, read): (&str, &str, &str)) {
    let steps = "[[step]]\nat = '2s'\nrestart = 'db'\n[[step]]\nat = '2100ms'\ncrash = 'db'";
    let text = format!(
        "service.db.use = '{name}'\nclient.app.program = 'sh write'\n{steps}\n[[check]]\nname = 'kept'\nafter_recovery = 'sh read | grep kept'"
    );
    Stack::new(&text).with("write", write).with("read", read).run(0);
}

#[tier::needs(redis)]
#[test]
fn one_line_gives_a_server_that_keeps_what_it_has_acknowledged() {
    assert_survives(SERVERS[0]);
}

#[tier::nightly]
#[test]
fn so_do_the_other_ready_made_services() {
    SERVERS[1..].iter().copied().for_each(assert_survives);
}

#[test]
fn a_missing_server_names_its_package_and_the_printed_services_are_a_stack() {
    let stack = Stack::new("[service.db]\nuse = 'postgresql'\npath = []\nenv.PATH = '/none'");
    stack.assert_refused("run stack.toml", "install the package postgresql");

    let (_, services, _) = stack.call("list services");
    let without_requirements: Vec<&str> =
        services.lines().filter(|line| !line.starts_with("requires")).collect();
    let (code, out, err) = Stack::new(&without_requirements.join("\n")).call("validate stack.toml");
    assert_eq!(code, 0, "{out}{err}");

    Stack::new("service.db.use = 'postgres'").assert_refused("run stack.toml", "postgresql");
}

#[test]
fn a_dependency_comes_back_and_has_a_sound_disk() {
    let stack =
        Stack::new(&format!("[service.db]\n{IDLE}\ndependency = true\n[[step]]\nat = '1s'\ncrash = 'db'"));
    assert!(lines(&stack.run(0), "has left").is_empty());
    stack.assert_refused("fuzz stack.toml --faults disk", "disk");
}

#[test]
fn a_slow_recovery_is_told_from_none() {
    let stack = |seconds: u32, more: &str| {
        let check = format!("[[check]]\nname = 'done'\nafter_recovery = 'test -e done || exit 75'\n{more}");
        Stack::new(&format!(
            "[service.db]\nprogram = 'sh -c \"sleep {seconds}; touch done; sleep 9999\"'\ndependency = true\n{check}"
        ))
    };

    assert_has(&stack(200, "").run(0)["basis"], "held only after up to 4 minutes");
    assert_has(&stack(9999, "").run(1)["violation"], "still undecided after 1200 s");
    assert_has(
        &stack(200, "[liveness]\nsettle_within = '2min'").run(1)["violation"],
        "still undecided after 120 s",
    );
}

#[tier::ci]
#[test]
fn a_campaign_does_not_blame_a_service_that_needs_a_quarter_of_an_hour_after_each_restart() {
    let app = "[service.app]\nprogram = 'sh app'\nready = { run = 'test -e /run/up' }\nfaults = ['kill']";
    let stack = Stack::new(&format!("[service.db]\n{IDLE}\ndependency = true\nfaults = []\n{app}\n"))
        .with("app", "test -e booted && sleep 900; touch booted /run/up; sync; sleep 9999")
        .judging_nothing();

    let report = stack.json("fuzz stack.toml --seeds 0..4", 0);
    assert_has(&report["basis"], "recovered only after up to 16 minutes");
}

#[test]
fn a_service_may_take_minutes_to_get_ready_again() {
    let stack = |seconds: u32, more: &str| {
        let app = "[service.app]\nprogram = 'sh app'\nready = { run = 'test ! -e down' }";
        Stack::new(&format!("[service.db]\n{IDLE}\ndependency = true\n{app}\n{more}"))
            .with("app", &format!("sleep 3; touch down; sleep {seconds}; rm down; sleep 9999"))
    };

    assert_has(&stack(810, "").run(0)["basis"], "recovered only after up to 14 minutes");
    assert_has(&stack(9999, "").run(3)["violation"], "app does not answer `ready`");
    stack(810, "[liveness]\nsettle_within = '2min'").run(3);
}

#[tier::nightly]
#[test]
fn a_campaign_that_keeps_failing_on_storage_suggests_the_mark_and_plays_other_drills() {
    let stack = |mark: &str| {
        let db = "[service.db]\nprogram = 'sh db'\nfaults = ['disk', 'pause']";
        let check = "[[check]]\nname = 'sound'\non = 'db'\nafter_recovery = 'sleep 2; test ! -e damaged'";
        Stack::new(&format!("{db}\n{mark}\n[service.app]\n{IDLE}\ndepends_on = ['db']\nfaults = ['pause']\n{check}"))
            .with("db", "while sleep 0.5; do echo row >>log && sync log || failed=1; test -z $failed || echo >damaged; done")
    };
    let campaign = "fuzz stack.toml --seeds 0..30 --shrink-for 0s --keep found";

    let (code, out, _) = stack("").call(&format!("{campaign} --jobs 1"));
    assert!(code == 1 && out.contains("[service.db]") && out.contains("not played"), "{out}");
    assert_eq!(stack("").call(&format!("{campaign} --jobs 3")).1, out);

    for report in [
        stack("dependency = true").json(campaign, 1),
        stack("").json(&format!("{campaign} --faults disk"), 1),
    ] {
        assert!(report["storage"]["skipped"] == 0 && report["totals"]["seeds"] == 30, "{report}");
    }
}

#[test]
fn an_undecided_check_is_tried_seven_times_and_verbose_counts_its_starts() {
    let stack = Stack::new(
        "service.db = { program = 'sleep 9999', dependency = true }\ncheck = [{ name = 'done', after_recovery = '/bin/true; exit 75' }]",
    );

    let (code, _, errors) = stack.call("run stack.toml --verbose");
    assert_eq!(code, 1);
    assert!(errors.contains(" 7 starts  true on db, in checks and commands\n"), "{errors}");
    assert!(errors.contains(" 1 start   sleep on db\n"), "{errors}");
    assert!(!stack.call("run stack.toml").2.contains("CPU"));
}
