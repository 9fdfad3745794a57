//! Set-up, supervisors, targets and commands.

use super::{IDLE, Stack, assert_has, lines};

#[test]
fn services_are_set_up_in_order_and_once_for_each_disk_before_the_drill_begins() {
    let run = Stack::new(
        r#"
step = [{ at = "0s", restart = "db-0" }, { at = "1s", restart = { target = "db-1", lose_disk = true } }]
expect = [{ never = { event = { log = "bootstrap" } } }]
service.app = { program = "sh -c 'echo = app; exec sleep 1000'", depends_on = ["db"] }
client.user = { setup = "echo = user setup", program = "echo = user" }
[service.db]
replicas = 2
setup = "sleep {index}; echo = setup; echo {peers} >made"
program = "sh -c 'echo = knows $(cat made); sleep 20; touch /run/up; exec sleep 1000'"
ready.run = "echo = probe; test -e /run/up"
bootstrap = "test -e /run/up; sleep 2; echo = bootstrap"
"#,
    )
    .run(0);
    let setup = "0 db-0 = setup, 0 db-0 = knows db-1, 0 db-1 = setup, 0 db-1 = knows db-0, 0 db-0 = bootstrap, 0 app = app, \
                 0 user = user setup";
    let drill = "0 user = user, 0 db-0 = knows db-1, 2 db-1 = setup, 2 db-1 = knows db-0";
    let lines: Vec<_> = lines(&run, "= ").into_iter().filter(|line| !line.contains(" - ")).collect();
    assert_eq!(lines.join(", "), format!("{setup}, {drill}"));
}

#[tier::ci]
#[test]
fn a_service_that_listens_on_another_port_is_told_which() {
    let service = "program = 'python3 -m http.server 3000', ready.port = 8000, start_within = '3s'";
    let run = Stack::new(&format!("service.web = {{ {service} }}")).run(3);
    assert_has(&run["violation"]["fact"], "listens on port 3000; if that is right, change `ready.port`");
    assert_eq!(run["identity"], "setup on web: is not ready within _ nothing listens on port _");
}

#[test]
fn a_stack_that_does_not_come_up_says_why_and_is_not_fuzzed() {
    for (service, why) in [
        ("program = 'no-such-server'".to_owned(), "add its directory to `path`"),
        (format!("{IDLE}, setup = 'echo no room; false; true'"), "exits with code 1: no room"),
        (format!("{IDLE}, bootstrap = 'sleep 9', start_within = '3s'"), "does not end within 3 s"),
        (format!("{IDLE}, ready.run = 'echo not yet; false', start_within = '3s'"), "not yet"),
        (format!("{IDLE}, ready.port = 80, start_within = '3s'"), "nothing listens on port 80"),
        ("program = 'false', restart = 'always', start_within = '3s'".to_owned(), "keeps ending"),
    ] {
        let stack = Stack::new(&format!("service.db = {{ {service} }}"));
        let run = stack.run(3);
        assert_has(&run["identity"], "setup on db");
        assert_has(&run["violation"]["fact"], why);
        let (code, _, said) = stack.call("fuzz stack.toml");
        assert!(code == 2 && said.contains("does not come up"), "{said}");
    }
}

#[test]
fn a_supervisor_restarts_what_fails_and_the_verdict_says_so() {
    let stack = |restart: &str, end: &str| {
        let program =
            format!("sh -c 'echo = up; [ -e once ] && exec sleep 1000; touch once; sleep 3; {end}'");
        Stack::new(&format!("service.db = {{ program = \"{program}\", restart = '{restart}' }}"))
    };
    for (restart, end) in [("on-failure", "exit 1"), ("always", "exit 0")] {
        let run = stack(restart, end).run(0);
        assert_eq!(lines(&run, "= up"), ["0 db = up", "3 db = up"]);
        assert_has(&run["basis"]["skipped"], "its supervisor started it again");
    }
    for (restart, end) in [("no", "exit 1"), ("on-failure", "exit 0")] {
        assert_has(&stack(restart, end).run(1)["identity"], "stays_up on db");
    }
}

#[test]
fn a_service_that_is_not_ready_again_or_keeps_ending_has_not_recovered() {
    let step = "liveness.settle_within = '5s'\nstep = [{ at = '1s', run = { on = 'db', command = 'touch broken' } }]";
    let ends = "program = \"sh -c 'until [ -e broken ]; do sleep 1; done; exit 1'\", restart = 'always'";
    for service in [&format!("{IDLE}, ready.run = 'test ! -e broken'"), ends] {
        assert_has(
            &Stack::new(&format!("{step}\nservice.db = {{ {service} }}")).run(3)["identity"],
            "ready on db",
        );
    }
}

#[test]
fn steps_aim_at_services_replicas_and_the_role_of_that_moment() {
    let run = Stack::new(&format!(
        r#"
service.db = {{ {IDLE}, replicas = 2, bootstrap = "echo leads >role" }}
service.bank = {{ {IDLE}, faults = ["network"] }}
client.user = {{}}
role.primary = {{ service = "db", run = "sleep 0.1; cat role", contains = "leads" }}
step = [
  {{ at = "1s", run = {{ on = "primary", command = "echo follows >role" }} }},
  {{ when.ran = "follows", run = {{ on = "db-1", command = "echo leads >role" }} }},
  {{ at = "2s", restart = "primary" }},
  {{ at = "3s", restart = "db" }},
  {{ at = "3s", restart = "all" }},
  {{ at = "4s", restart = "any bank" }},
]"#
    ))
    .run(0);
    assert_eq!(lines(&run, "run on db-0").len(), 1);
    let restarts =
        ["2 - restart db-1", "3 - restart db-0, db-1", "3 - restart db-0, db-1", "4 - restart bank"];
    assert_eq!(lines(&run, "restart"), restarts);
}

#[test]
fn a_command_has_to_succeed_and_waits_for_a_host_that_is_down() {
    let stack = |steps: &str| {
        let service =
            "service.db = { setup = 'echo = old >data', program = \"sh -c 'cat data; exec sleep 1000'\" }";
        Stack::new(&format!("{service}\nstep = [{steps}]"))
    };
    let run = |more: &str| format!("{{ at = '2s', run = {{ on = 'db', command = {more} }} }}");
    let restore = format!(
        "{{ at = '1s', stop = 'db' }}, {}, {{ at = '3s', restart = 'db' }}",
        run("'sleep 1; sed -i s/old/new/ data'")
    );
    assert_eq!(lines(&stack(&restore).run(0), "= "), ["0 db = old", "4 db = new"]);
    assert_has(&stack(&run("'sleep 20; exit 3'")).run(1)["violation"]["fact"], "exits with code 3");
    assert_has(
        &stack(&run("'sleep 20', timeout = '1s'")).run(1)["violation"]["fact"],
        "does not end within 1 s",
    );
    assert_has(
        &stack(&run("'false', may_fail = true")).run(0)["basis"]["skipped"],
        "`false` did not succeed",
    );
    let cut_short = format!("{}, {{ at = '3s', restart = 'db' }}", run("'sleep 2'"));
    assert_has(&stack(&cut_short).run(4)["basis"]["skipped"], "step 1 never came to its end");
}

#[tier::needs(python)]
#[test]
fn a_name_reaches_every_replica_and_a_partition_spares_clients_unless_it_names_them() {
    const SERVER: &str = "import socket\nserver = socket.create_server(('', 8000))\nwhile True: server.accept()[0].send(socket.gethostname().encode())";
    const CLIENT: &str = "import socket\nprint('=', *sorted({socket.create_connection(('web', 8000), 1).recv(9).decode() for _ in range(20)}))";
    let stack = |fault: &str| {
        let parts = "service.web = { program = 'python3 web.py', replicas = 2, ready.port = 8000 }\nclient.user.program = 'python3 user.py'";
        Stack::new(&format!("{parts}\nstep = [{{ at = '0s', {fault} }}]"))
            .with("web.py", SERVER)
            .with("user.py", CLIENT)
    };
    assert_eq!(lines(&stack("isolate = 'web'").run(0), "= "), ["0 user = web-0 web-1"]);
    assert_has(&stack("isolate = 'user'").run(1)["violation"]["fact"], "timed out");
}

#[test]
fn mistakes_in_a_stack_are_named() {
    for (more, said) in [
        ("replica = 2", "`replicas`"),
        ("depends_on = ['dbb']", "unknown service `dbb`"),
        ("depends_on = ['db']", "would wait for itself"),
        ("faults = ['netwrok']", "`network`"),
        ("survives = ['unsynced']", "[config]"),
        ("ready = 'pg_isready'", "`run`"),
        ("[config]\nfaults = []", "each service"),
        ("[service.web]\nprogram = 'cd app && ./web'", "no shell"),
        ("[client.db]", "is taken"),
        ("[nodes]\ncount = 1", "leave out [nodes]"),
        ("[role.primary]", "either `run` or `request`"),
        ("[[check]]\nname = 'x'\nalways = 'true'\non = 'web'", "unknown service or host"),
        ("[driver]\nprogram = 'x'\nworkload = 'sets'", "set"),
        ("[[step]]\nat = '1s'\nkill = 'db-0'", "unknown host"),
    ] {
        let (code, out, err) =
            Stack::new(&format!("[service.db]\n{IDLE}\n{more}")).call("validate stack.toml");
        assert!(code == 2 && format!("{out}{err}").contains(said), "{more}: {out}{err}");
    }
}

#[tier::needs(python)]
#[test]
fn hosts_that_share_the_code_of_a_program_each_find_their_own_file_mapped() {
    // Debian's Python is built for fixed addresses. The first host has more inodes than the second.
    let stack = Stack::new(
        "config.program = 'python3 app.py'
service.a.setup = 'ls -l /usr/bin >/dev/null'
service.b.depends_on = ['a']",
    );
    let app = "import time\nprint('=', next(line for line in open('/proc/self/maps') if 'r--p' in line).split()[-1][:16])\ntime.sleep(1000)";
    assert_eq!(
        lines(&stack.with("app.py", app).run(0), "= "),
        ["0 a = /usr/bin/python3", "0 b = /usr/bin/python3"]
    );
}

#[test]
fn a_role_that_nobody_has_is_no_pass() {
    let stack = Stack::new(&format!(
        "service.db = {{ {IDLE} }}\nrole.primary.run = 'false'\nstep = [{{ at = '1s', kill = 'primary' }}]"
    ));
    assert_has(&stack.run(4)["basis"]["skipped"], "no host was `primary`");
    assert_has(&stack.json("fuzz stack.toml --seeds 0..10", 4)["missed"], "some host is `primary`");
}

#[tier::needs(python)]
#[test]
fn a_service_on_loopback_is_named() {
    let run = Stack::new("service.web.program = 'python3 -m http.server -b 127.0.0.1'").run(0);
    assert_has(&run["basis"]["skipped"], "web listens only on loopback");
}

#[test]
fn a_service_that_ignores_a_stop_is_killed_and_a_restart_of_what_is_down_waits_for_it() {
    let service = r#"service.db.program = "sh -c 'trap \"\" TERM; echo = up; exec sleep 1000'""#;
    let run = Stack::new(&format!(
        "{service}\nstep = [{{ at = '1s', stop = 'db' }}, {{ at = '2s', restart = 'down' }}]"
    ))
    .run(0);
    assert_eq!(lines(&run, "= up"), ["0 db = up", "31 db = up"]);
    assert_has(&run["basis"]["skipped"], "db did not end on SIGTERM");
}

#[test]
fn a_loop_of_forks_takes_time() {
    let client = r#"client.user.program = "sh -c 'for n in $(seq 1100); do (:); done; echo = done'""#;
    assert_eq!(
        lines(&Stack::new(&format!("service.db = {{ {IDLE} }}\n{client}")).run(0), "= "),
        ["1 user = done"]
    );
}
