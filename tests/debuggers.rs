//! What `look` writes, in the real gdb and the real tshark. `.ci/servers` installs them, and PostgreSQL.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use std::process::Command;

use crate::stacks::Stack;

/// A commit waits for a synchronous replica that does not exist, and a client fetches a page.
const STACK: &str = r#"
[config]
path = ["/usr/lib/postgresql/*/bin"]
env = { PGHOST = "db", PGDATABASE = "postgres" }
[service.db]
setup = "initdb -D data --no-sync --no-locale >/dev/null; echo 'host all all all trust' >>data/pg_hba.conf"
program = "postgres -D data -h db -k '' -c synchronous_standby_names=nobody"
ready = { run = "pg_isready" }
[service.web]
program = "/usr/bin/python3 -m http.server 8000"
ready = { port = 8000 }
[client.app]
program = "sh -c 'curl -s web:8000/stack.toml >page; psql -c \"create table orders (id int)\"'"
ends = false
"#;

fn output(stack: &Stack, line: &str) -> String {
    let ended = Command::new("sh").args(["-c", line]).current_dir(&stack.0).output().unwrap();
    assert!(ended.status.success(), "{line}: {}", String::from_utf8_lossy(&ended.stderr));
    String::from_utf8(ended.stdout).unwrap()
}

#[tier::nightly]
#[test]
fn gdb_shows_where_a_backend_of_postgresql_waits() {
    let stack = Stack::new(STACK);
    let (code, gdb, err) = stack.call("look stack.toml --at 2s --on db --core core --process CREATE");
    assert_eq!(code, 0, "{err}");
    let shown = output(&stack, &format!("{} -batch -nx -ex bt -ex 'info sharedlibrary'", gdb.trim()));
    let frames = ["epoll_wait", "WaitLatch", "SyncRepWaitForLSN", "PostgresMain", "libssl.so"]
        .map(|part| shown.find(part));
    assert!(frames[0].is_some() && frames.is_sorted(), "{shown}");
    assert!(stack.call("look stack.toml --at 2s --on db").1.contains("SyncRepWaitForLSN in postgres"));
}

#[tier::needs(gdb, python)]
#[test]
fn gdb_shows_every_thread_and_the_one_that_crashed() {
    let code = "import os, threading, time\nthreading.Thread(target=lambda: (time.sleep(2), os.abort())).start()\ntime.sleep(99)";
    let stack = Stack::new("[service.app]\nprogram = '/usr/bin/python3 app.py'\n").with("app.py", code);
    let gdb = stack.call("look stack.toml --core core").1;
    let shown = output(&stack, &format!("{} -batch -nx -ex bt -ex 'thread 2' -ex bt", gdb.trim()));
    let frames =
        ["signal SIGABRT", "abort (", "Switching to thread 2", "Py_RunMain"].map(|part| shown.find(part));
    assert!(frames[0].is_some() && frames.is_sorted(), "{shown}");
}

#[tier::nightly]
#[test]
fn tshark_decodes_http_and_postgresql_and_finds_nothing_amiss() {
    let stack = Stack::new(STACK);
    assert_eq!(stack.call("look stack.toml --at 2s --export out").0, 0);
    let tshark = |filter: &str, fields: &str| {
        let checks = "-o tcp.check_checksum:TRUE -o ip.check_checksum:TRUE";
        output(
            &stack,
            &format!("tshark -r out/traffic.pcapng -N n {checks} -Y '{filter}' -T fields -e {fields}"),
        )
    };
    assert_eq!(
        tshark("http.request", "ip.src_host -e ip.dst_host -e http.request.uri"),
        "app\tweb\t/stack.toml\n"
    );
    assert_eq!(
        tshark("http.response", "http.content_length").trim(),
        stack.read("stack.toml").len().to_string()
    );
    assert_eq!(tshark("pgsql.query", "ip.dst_host -e pgsql.query"), "db\tcreate table orders (id int)\n");
    assert_eq!(
        tshark(
            "_ws.malformed or tcp.analysis.flags or tcp.checksum.status == 0 or ip.checksum.status == 0",
            "frame.number"
        ),
        ""
    );
}
