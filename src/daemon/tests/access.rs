//! Who may use the admin server: tokens, host names, and what a stranger can do to it. Real processes.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use crate::support::{self, Answer, Daemon, cluster_env, eventually, firedrilld, now, run, scratch, send};
use serde_json::Value;

const READ: &str = "read-read-read-read";
const PAYMENT: &str = "payment-payment-payment";
const WRITE: &str = "write-write-write-write";

/// A node that asks for tokens.
fn locked(test: &str, more: &[(&str, &str)]) -> Daemon {
    let mut command = firedrilld(&format!("access-{test}"));
    command
        .envs(cluster_env("a", &[]))
        .env("FIREDRILL_SERVER__BIND_ADDR", "0.0.0.0:0")
        .env("FIREDRILL_SERVER__ALLOW_PLAIN_HTTP", "true")
        .env("FIREDRILL_SERVER__READ_TOKENS", READ)
        .env("FIREDRILL_SERVER__WRITE_TOKENS", format!("{WRITE},another-write-token"))
        .envs(more.iter().copied());
    Daemon::spawn(command)
}

/// A request with a token.
fn with(node: &Daemon, token: &str, method: &str, path: &str) -> Answer {
    let value = format!("Bearer {token}");
    send(node.admin, method, path, &[("Authorization", value.as_bytes())], b"").unwrap()
}

/// Status and code.
fn refusal(answer: &Answer) -> (u16, String) {
    let problem = answer.json();
    assert!(problem["error"].is_string() && problem["hint"].is_string(), "{answer:?}");
    (answer.status, problem["code"].as_str().unwrap().to_owned())
}

fn is(status: u16, code: &str) -> (u16, String) {
    (status, code.to_owned())
}

#[test]
fn beyond_loopback_a_node_starts_with_tokens_only_and_says_so() {
    for args in [&["--check"][..], &[]] {
        let mut command = firedrilld("access-none");
        command.args(args).envs(cluster_env("a", &[])).env("FIREDRILL_SERVER__BIND_ADDR", "0.0.0.0:0");
        let output = run(command);
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(2), "{said}");
        for part in
            ["which other machines can reach", "FIREDRILL_SERVER__WRITE_TOKENS", "openssl rand -hex 32"]
        {
            assert!(said.contains(part), "{said}");
        }
    }
}

#[test]
fn each_request_of_the_document_needs_its_token() {
    let node = locked("roles", &[]);
    assert_eq!(refusal(&node.get("/openapi.json")), is(401, "TOKEN.NEEDED"));
    let document = with(&node, READ, "GET", "/openapi.json").json();
    let mut asked = 0;
    for (path, item) in document["paths"].as_object().unwrap() {
        let at = path.replace(['{', '}'], "");
        for method in item.as_object().unwrap().keys().map(|method| method.to_uppercase()) {
            asked += 1;
            let (nobody, reader) =
                (send(node.admin, &method, &at, &[], b"").unwrap(), with(&node, READ, &method, &at));
            let is_open = path.starts_with("/health") || path == "/metrics";
            if is_open {
                // This node has no netting.
                assert_eq!(
                    nobody.status,
                    if ["/health/netting", "/health/commit"].contains(&path.as_str()) { 503 } else { 200 },
                    "{path}"
                );
                continue;
            }
            assert_eq!(refusal(&nobody), is(401, "TOKEN.NEEDED"), "{method} {path}");
            assert!(nobody.head.contains("www-authenticate: bearer"), "{}", nobody.head);
            assert_eq!(refusal(&with(&node, "not-a-token-of-it", &method, &at)), is(401, "TOKEN.NEEDED"));
            if method == "GET" {
                assert!(![401, 403].contains(&reader.status), "{path}: {reader:?}");
            } else {
                assert_eq!(refusal(&reader), is(403, "TOKEN.READ_ONLY"), "{method} {path}");
            }
            for token in [WRITE, "another-write-token"] {
                let writer = with(&node, token, &method, &at);
                assert!(![401, 403].contains(&writer.status), "{method} {path}: {writer:?}");
            }
        }
    }
    assert!(asked > 20, "{asked}");
}

/// The tokens that the table of the manual allows for a route. Its first matching row counts.
fn allowed_by_the_manual(method: &str, path: &str) -> Vec<&'static str> {
    let page = include_str!("../../../docs/cluster/run.md");
    let (_, table) = page.split_once("| request | no token | read | payment | write |").unwrap();
    let names = [format!("`{method} {path}`"), format!("every other `{method}`")];
    let row = table.lines().find(|row| names.iter().any(|name| row.contains(name))).unwrap();

    let cells = row.split('|').skip(2).zip(["none", "read", "payment", "write"]);
    cells.filter(|(cell, _)| cell.trim() == "yes").map(|(_, token)| token).collect()
}

#[test]
fn every_route_accepts_exactly_the_tokens_of_the_table_in_the_manual() {
    let node = locked(
        "table",
        &[("FIREDRILL_SERVER__BIND_ADDR", "127.0.0.1:0"), ("FIREDRILL_SERVER__PAYMENT_TOKENS", PAYMENT)],
    );
    let document = with(&node, READ, "GET", "/openapi.json").json();

    for (path, item) in document["paths"].as_object().unwrap() {
        for (method, operation) in item.as_object().unwrap() {
            let method = method.to_uppercase();
            let allowed = allowed_by_the_manual(&method, path);

            let documented = operation["security"].as_array().unwrap().iter();
            let documented =
                documented.map(|one| one.as_object().unwrap().keys().next().map_or("none", String::as_str));
            assert_eq!(documented.collect::<Vec<_>>(), allowed, "{method} {path}");

            for (name, token) in [("none", ""), ("read", READ), ("payment", PAYMENT), ("write", WRITE)] {
                let answer = with(&node, token, &method, &path.replace(['{', '}'], ""));
                let is_accepted = ![401, 403].contains(&answer.status);
                assert_eq!(is_accepted, allowed.contains(&name), "{name}, {method} {path}: {answer:?}");
            }
        }
    }

    for path in ["/counters/c/../../netting/nodes", "/netting/nodes?/netting/transfers", "/netting/scopes/s"]
    {
        assert_eq!(refusal(&with(&node, PAYMENT, "POST", path)), is(403, "TOKEN.PAYMENTS_ONLY"), "{path}");
    }
    assert_eq!(with(&node, PAYMENT, "DELETE", "/counters/c").status, 403);
}

#[tier::ci]
#[test]
fn a_file_of_payment_tokens_alone_locks_the_port_and_is_read_again() {
    let file = scratch("access-payment-tokens").join("tokens");
    std::fs::write(&file, PAYMENT).unwrap();
    let mut command = firedrilld("access-payment");
    command.envs(cluster_env("a", &[])).env("FIREDRILL_SERVER__PAYMENT_TOKENS_FILE", &file);

    let node = Daemon::spawn(command);
    assert_eq!(node.post("/counters/c").status, 401);
    assert_eq!(with(&node, PAYMENT, "POST", "/counters/c").status, 200);

    std::fs::write(&file, "the-next-payment-token").unwrap();
    node.logs("have changed");
    assert_eq!(with(&node, PAYMENT, "POST", "/counters/c").status, 401);
    assert_eq!(with(&node, "the-next-payment-token", "POST", "/counters/c").status, 200);
}

#[test]
fn an_empty_file_of_tokens_locks_the_port() {
    let file = scratch("access-empty-tokens").join("tokens");
    std::fs::write(&file, "\n").unwrap();

    for role in ["READ", "PAYMENT", "WRITE"] {
        let mut command = firedrilld("access-empty");
        command.envs(cluster_env("a", &[])).env(format!("FIREDRILL_SERVER__{role}_TOKENS_FILE"), &file);

        let node = Daemon::spawn(command);
        node.logs("has no token");
        assert_eq!([node.get("/members").status, with(&node, "", "GET", "/members").status], [401; 2]);
    }
}

#[tier::ci]
#[test]
fn a_file_that_stays_empty_revokes_its_tokens_and_an_unreadable_one_holds_up_no_other() {
    let folder = scratch("access-revoke-tokens");
    let mut command = firedrilld("access-revoke");
    command.envs(cluster_env("a", &[]));
    for (role, token) in [("READ", READ), ("PAYMENT", PAYMENT), ("WRITE", WRITE)] {
        std::fs::write(folder.join(role), token).unwrap();
        command.env(format!("FIREDRILL_SERVER__{role}_TOKENS_FILE"), folder.join(role));
    }
    let node = Daemon::spawn(command);
    let status = |token: &str| with(&node, token, "GET", "/members").status;

    std::fs::remove_file(folder.join("READ")).unwrap();
    std::fs::write(folder.join("PAYMENT"), "").unwrap();
    std::fs::write(folder.join("WRITE"), "the-next-write-token").unwrap();
    eventually("the first read", || (status(WRITE) == 401).then_some(()));
    assert_eq!([status(READ), status(PAYMENT), status("the-next-write-token")], [200; 3]);

    node.logs("its tokens are revoked");
    assert_eq!([status(READ), status(PAYMENT)], [200, 401]);
    assert_eq!(node.metric("firedrill_token_files_invalid"), 1);
}

#[tier::ci]
#[test]
fn an_idle_connection_outlasts_one_that_never_sent_a_request() {
    let node = Daemon::start("access-idle", "a", &[]);
    let mut kept = TcpStream::connect(node.admin).unwrap();
    let mut ask = || {
        kept.write_all(b"GET /health/ready HTTP/1.1\r\nHost: localhost\r\n\r\n").unwrap();
        let mut response = Vec::new();
        while !response.ends_with(b"}\n") {
            let mut byte = [0];
            kept.read_exact(&mut byte).unwrap();
            response.push(byte[0]);
        }
        String::from_utf8(response).unwrap()
    };
    assert!(ask().starts_with("HTTP/1.1 200 "));

    std::thread::sleep(Duration::from_secs(1));
    let mut silent = TcpStream::connect(node.admin).unwrap();
    silent.set_read_timeout(Some(support::PATIENCE)).unwrap();
    assert_eq!(silent.read(&mut [0]).unwrap(), 0);
    assert!(ask().starts_with("HTTP/1.1 200 "));
}

#[test]
fn no_trick_with_method_path_or_header_gets_past_the_door() {
    let node = locked("tricks", &[]);
    for method in ["PUT", "DELETE", "PATCH", "OPTIONS", "TRACE", "BREW"] {
        for path in ["/counters/c", "/health", "/metrics", "/nowhere"] {
            assert_eq!(
                refusal(&send(node.admin, method, path, &[], b"").unwrap()),
                is(401, "TOKEN.NEEDED"),
                "{method}"
            );
            assert_eq!(
                refusal(&with(&node, READ, method, path)),
                is(403, "TOKEN.READ_ONLY"),
                "{method} {path}"
            );
        }
    }
    for path in [
        "/nowhere",
        "//health",
        "/health/",
        "/health/../members",
        "/health/%2e%2e/members",
        "/health;/members",
        "/HEALTH",
        "/%68ealth",
        "/members?/health",
        "/metrics/",
        "/members#/health",
    ] {
        assert!([400, 401].contains(&node.get(path).status), "{path}");
    }
    assert_eq!(send(node.admin, "HEAD", "/members", &[], b"").unwrap().status, 401);
    assert_eq!(with(&node, READ, "HEAD", "/members").status, 200);

    let write = format!("Bearer {WRITE}");
    let post =
        |headers: &[(&str, &[u8])]| send(node.admin, "POST", "/counters/c", headers, b"").unwrap().status;
    let bearer = write.as_bytes();
    assert_eq!(post(&[("Authorization", format!("Basic {WRITE}").as_bytes())]), 401);
    assert_eq!(post(&[("Authorization", WRITE.as_bytes())]), 401);
    assert_eq!(post(&[("Authorization", b"Bearer ")]), 401);
    assert_eq!(post(&[("Authorization", b"Bearer")]), 401);
    assert_eq!(post(&[("Authorization", &bearer[..bearer.len() - 1])]), 401);
    assert_eq!(post(&[("Authorization", b"Bearer read-read-read-read"), ("Authorization", bearer)]), 401);
    assert_eq!(post(&[("X-HTTP-Method-Override", b"GET")]), 401);
    assert_eq!(post(&[("Authorization", bearer), ("Origin", b"http://elsewhere.example")]), 403);
    assert_eq!(post(&[("Authorization", bearer), ("Origin", b"\xff")]), 403);
    assert_eq!(with(&node, WRITE, "GET", "/counters/c").json()["value"], 0, "nothing was counted");
    assert_eq!(post(&[("authorization", format!("bearer {WRITE}").as_bytes())]), 200, "schemes have no case");

    let log = node.log();
    assert!(!log.contains(WRITE) && !log.contains(READ), "{log}");
}

#[test]
fn probes_and_metrics_can_be_closed() {
    let closed = [("FIREDRILL_SERVER__OPEN_HEALTH", "false"), ("FIREDRILL_SERVER__OPEN_METRICS", "false")];
    let node = locked("closed", &closed);
    for path in ["/health", "/health/ready", "/metrics"] {
        assert_eq!(refusal(&node.get(path)), is(401, "TOKEN.NEEDED"), "{path}");
        assert_eq!(with(&node, READ, "GET", path).status, 200, "{path}");
    }
}

/// A request as it is written.
fn raw(addr: SocketAddr, text: &str) -> u16 {
    let mut stream = TcpStream::connect(addr).unwrap();
    stream.set_read_timeout(Some(support::PATIENCE)).unwrap();
    stream.write_all(text.as_bytes()).unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    answer.split(' ').nth(1).unwrap_or_else(|| panic!("{text:?}: {answer:?}")).parse().unwrap()
}

#[test]
fn a_name_that_is_not_the_servers_is_refused_on_loopback_too() {
    let mut command = firedrilld("access-hosts");
    command.envs(cluster_env("a", &[])).env("FIREDRILL_SERVER__HOSTS", "firedrill.internal");
    let node = Daemon::spawn(command);
    let ask =
        |host: &str| raw(node.admin, &format!("GET /members HTTP/1.1\r\n{host}Connection: close\r\n\r\n"));
    for own in [
        "127.0.0.1",
        "127.0.0.1:3000",
        "[::1]:3000",
        "10.0.1.7",
        "localhost",
        "LocalHost:80",
        "firedrill.internal",
        "Firedrill.Internal.:3000",
    ] {
        assert_eq!(ask(&format!("Host: {own}\r\n")), 200, "{own}");
    }
    for strange in [
        "elsewhere.example",
        "elsewhere.example:3000",
        "localhost.elsewhere.example",
        "127.0.0.1.elsewhere.example",
        "internal",
        "x.firedrill.internal",
        "",
        "a b",
    ] {
        assert_eq!(ask(&format!("Host: {strange}\r\n")), 403, "{strange}");
    }
    assert_eq!(ask(""), 200, "what sends no name is no browser");
    assert_eq!(ask("Host: localhost\r\nHost: elsewhere.example\r\n"), 403);
    let absolute =
        "GET http://elsewhere.example/members HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    assert_eq!(raw(node.admin, absolute), 403);
}

#[tier::nightly]
#[test]
fn files_of_tokens_are_read_again_and_one_that_is_lost_opens_nothing() {
    let dir = scratch("access-files-tokens");
    let file = dir.join("write");
    let start = || {
        let mut command = firedrilld("access-files");
        command.envs(cluster_env("a", &[])).env("FIREDRILL_SERVER__WRITE_TOKENS_FILE", &file);
        command
    };
    let refused = |why: &str| {
        let output = run(start());
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(2), "{said}");
        assert!(said.contains(why) && !said.contains("hunter2"), "{said}");
    };
    refused("does not exist");
    std::fs::write(&file, format!("{WRITE}\nhunter2\n")).unwrap();
    refused("line 2: the token is 7 characters long");

    std::fs::write(&file, format!("{WRITE}\n")).unwrap();
    let node = Daemon::spawn(start());
    assert_eq!(node.get("/members").status, 401, "loopback asks, too, once there are tokens");
    assert_eq!(with(&node, WRITE, "GET", "/members").status, 200);
    std::fs::write(&file, "the-next-write-token\n").unwrap();
    eventually("the new token is valid", || {
        (with(&node, "the-next-write-token", "GET", "/members").status == 200).then_some(())
    });
    assert_eq!(with(&node, WRITE, "GET", "/members").status, 401, "the old one is not");
    std::fs::remove_file(&file).unwrap();
    eventually("the log says so", || node.log().contains("stay as they were").then_some(()));
    assert_eq!(node.get("/members").status, 401);
    assert_eq!(with(&node, "the-next-write-token", "GET", "/members").status, 200);
}

/// `firedrilld` started by a shell, after some commands of it.
fn after(shell: &str, name: &str, node: &str, seeds: &[SocketAddr]) -> Daemon {
    let mut command = Command::new("sh");
    command
        .args(["-c", &format!("{shell}; exec \"$0\" \"$@\""), env!("CARGO_BIN_EXE_firedrilld")])
        .env_clear()
        .envs(cluster_env(node, seeds))
        .current_dir(scratch(name));
    Daemon::spawn(command)
}

/// `firedrilld` that heeds SIGHUP, though whoever runs the tests may ignore it, and a child inherits that.
fn heeding_hangup(name: &str, node: &str, seeds: &[SocketAddr]) -> Command {
    let mut command = Command::new("env");
    command
        .args(["--default-signal=HUP", env!("CARGO_BIN_EXE_firedrilld")])
        .env_clear()
        .envs(cluster_env(node, seeds))
        .current_dir(scratch(name));
    command
}

/// Opens requests that are never finished, of every kind: so many, or as many as there is time for.
fn flood(addr: SocketAddr, connections: usize) -> Vec<TcpStream> {
    let begun = [
        "",
        "GET /hea",
        "GET /members HTTP/1.1\r\nHost: localhost\r\n",
        "POST /counters/slow HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n1",
    ];
    let begin = now();
    let open = |begun: &&str| {
        let mut stream = TcpStream::connect_timeout(&addr, support::PATIENCE).unwrap();
        // The server may have closed it by now, which is its right.
        let _ = stream.write_all(begun.as_bytes());
        stream
    };
    let requests = begun.iter().cycle().take(connections);
    requests.take_while(|_| begin.elapsed() < support::PATIENCE).map(open).collect()
}

#[tier::nightly]
#[test]
fn thousands_of_unfinished_requests_silence_neither_health_nor_gossip() {
    // As many files as a service has by default. The test itself needs more.
    const FILES: u64 = 1024;
    const FLOOD: usize = 3000;
    let own = rustix::process::getrlimit(rustix::process::Resource::Nofile);
    let raised = rustix::process::Rlimit { current: own.maximum, maximum: own.maximum };
    rustix::process::setrlimit(rustix::process::Resource::Nofile, raised).unwrap();

    let a = after(&format!("ulimit -n {FILES}"), "access-flood-a", "a", &[]);
    let held = flood(a.admin, FLOOD);
    assert!(held.len() > 1100, "only {} connections", held.len());
    let files = std::fs::read_dir(Path::new("/proc").join(a.pid().to_string()).join("fd"));
    if let Ok(files) = files {
        let open = files.count();
        assert!(open < 300, "{open} files are open");
    }
    for _ in 0..20 {
        assert_eq!(a.get("/health").status, 200);
    }

    // The node made room by closing older connections. If it had waited for their timeout, each unfinished POST would have a 408.
    for mut post in held[..400].iter().skip(3).step_by(4) {
        let mut response = String::new();
        post.set_read_timeout(Some(support::PATIENCE)).unwrap();
        if let Err(error) = post.read_to_string(&mut response) {
            assert_eq!(error.kind(), std::io::ErrorKind::ConnectionReset);
        }
        assert_eq!(response, "");
    }

    // A newcomer needs a connection from and to it.
    let b = Daemon::start("access-flood", "b", &[a.cluster]);
    eventually("the gossip goes on", || (a.ids().len() == 2 && b.ids().len() == 2).then_some(()));
    assert_eq!(b.post("/counters/c").json()["value"], 1);
    eventually("a reads what b counted", || (a.get("/counters/c").json()["value"] == 1).then_some(()));
    assert!(!a.log().contains("accept"), "{}", a.log());
    drop(held);
}

#[tier::nightly]
#[test]
fn whoever_does_not_finish_is_hung_up_on() {
    let mut command = firedrilld("access-slow");
    command.envs(cluster_env("a", &[])).env("FIREDRILL_SERVER__IDLE_TIMEOUT_MS", "10000");
    let node = Daemon::spawn(command);
    let begin = now();
    let mut slow = flood(node.admin, 4);
    let mut kept = TcpStream::connect(node.admin).unwrap();
    kept.write_all(b"GET /members HTTP/1.1\r\nHost: localhost\r\n\r\n").unwrap();
    slow.push(kept);
    let ends = slow.into_iter().map(|mut stream| {
        stream.set_read_timeout(Some(support::PATIENCE)).unwrap();
        let mut said = String::new();
        stream.read_to_string(&mut said).unwrap();
        said
    });
    let ends: Vec<_> = ends.collect();
    assert!(begin.elapsed() > Duration::from_secs(5), "that was no time to finish in");
    assert!(
        ends[3].starts_with("HTTP/1.1 408 ") && ends[3].contains("did not arrive in time"),
        "{}",
        ends[3]
    );
    assert!(ends[4].starts_with("HTTP/1.1 200 "), "{}", ends[4]);
}

#[test]
fn a_terminal_that_closes_ends_a_node_gracefully_unless_it_was_told_to_outlive_it() {
    let a = Daemon::start("access-hangup", "a", &[]);
    let mut b = Daemon::spawn(heeding_hangup("access-hangup-b", "b", &[a.cluster]));
    let c = after("trap '' HUP", "access-hangup-c", "c", &[a.cluster]);
    eventually("all see all", || (a.ids().len() == 3 && b.ids().len() == 3).then_some(()));
    for node in [&b, &c] {
        node.signal("HUP");
    }
    assert_eq!(b.wait().code(), Some(0));
    eventually("a was told", || a.log().contains("member left").then_some(()));
    assert!(!a.log().contains("member down"), "{}", a.log());
    assert_eq!(c.get("/health").status, 200, "as under nohup");
    assert_eq!(a.ids(), ["a", "c"]);
}

#[test]
fn only_its_owner_reads_a_new_store_and_an_old_one_that_others_read_is_told() {
    use std::os::unix::fs::PermissionsExt as _;
    let dir = scratch("access-rights-store");
    let start = |name: &str| {
        let mut command = firedrilld(name);
        let issuance = [("FIREDRILL_ISSUANCE__ENABLED", "true"), ("FIREDRILL_ISSUANCE__ISSUER", "a")];
        let url = format!("sqlite:{}", dir.join("rows.db").display());
        command.envs(cluster_env("a", &[])).envs(issuance).env("FIREDRILL_STORE__URL", url);
        Daemon::spawn(command)
    };
    let mut first = start("access-rights-first");
    let names = ["rows.db", "rows.db-wal", "rows.db-shm", "rows.db.lock"];
    for name in names {
        let mode = std::fs::metadata(dir.join(name)).unwrap().permissions().mode() & 0o777;
        assert_eq!(mode, 0o600, "{name}: {mode:o}");
    }
    assert!(!first.log().contains("can read the store"), "{}", first.log());
    first.signal("TERM");
    first.wait();

    std::fs::set_permissions(dir.join("rows.db"), std::fs::Permissions::from_mode(0o644)).unwrap();
    let second = start("access-rights-second");
    let warned = eventually("a warning", || {
        let told = second.log();
        told.lines().find(|line| line.contains("can read the store")).map(str::to_owned)
    });
    let warned: Value = serde_json::from_str(&warned).unwrap();
    assert_eq!(warned["level"], "WARN");
    assert!(warned["fields"]["message"].as_str().unwrap().contains("chmod o= "), "{warned}");
}
