//! Compares the exchanges in real traffic with what the servers themselves logged.
//!
//! A TCP proxy on the loopback interface wrote the files `recorded/*.traffic`. `port N` begins a connection that the server saw
//! coming from that port. Each other line is one read of the proxy: `>` from the client or `<` from the server, then the bytes,
//! with the escapes of Rust. The files `recorded/*.log` hold the servers' lines about those connections.
//!
//! | server | its log | clients |
//! |---|---|---|
//! | PostgreSQL 15 | `log_statement=all`, `log_connections=on`, `log_line_prefix='%r %e '`, without details and hints | psql, `pgbench -M prepared` with `\startpipeline`, psycopg 3, asyncpg |
//! | Redis 7.0 | `MONITOR`, then `INFO commandstats errorstats` | redis-cli, `redis-benchmark -P 4`, redis-py with RESP2 and RESP3 |
//! | nginx 1.22 | `log_format '$remote_port "$request" $status'` | curl, and a script that pipelines |

use std::collections::BTreeMap;

use super::super::sql::{self, Backslash};
use super::{Outcome, Protocol, Request, Segment, decode, exchanges};

const HTTP: &str = include_str!("../recorded/http.traffic");
const POSTGRES: &str = include_str!("../recorded/postgres.traffic");
const REDIS: &str = include_str!("../recorded/redis.traffic");

/// Every recorded connection.
pub(super) fn connections() -> Vec<Vec<Segment>> {
    [HTTP, POSTGRES, REDIS].into_iter().flat_map(|traffic| read(traffic).into_values()).collect()
}

/// The connections of a recording, by port.
fn read(traffic: &str) -> BTreeMap<&str, Vec<Segment>> {
    let mut connections = BTreeMap::<_, Vec<_>>::new();
    let mut port = "";
    for line in traffic.lines() {
        match line.split_once(' ').unwrap() {
            ("port", number) => port = number,
            (direction, text) => {
                let segment = Segment { is_request: direction == ">", bytes: unescape(text) };
                connections.entry(port).or_default().push(segment);
            }
        }
    }
    connections
}

fn unescape(text: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut rest = text;
    while let Some((plain, escape)) = rest.split_once('\\') {
        let (byte, length) = match escape.as_bytes()[0] {
            b'x' => (u8::from_str_radix(&escape[1..3], 16).unwrap(), 3),
            b'0' => (0, 1),
            b'n' => (b'\n', 1),
            b'r' => (b'\r', 1),
            other => (other, 1),
        };
        bytes.extend(plain.bytes().chain([byte]));
        rest = &escape[length..];
    }
    bytes.extend(rest.bytes());
    bytes
}

/// The exchanges of each connection, by port. They must be the same for several ways of cutting the reads.
fn decode_all(traffic: &str, protocol: Protocol) -> BTreeMap<&str, Vec<(Request, Outcome)>> {
    let mut decoded = BTreeMap::new();
    for (port, segments) in read(traffic) {
        let progress = decode(&segments, &[usize::MAX]);
        for sizes in [[1].as_slice(), &[2], &[7], &[1, 64, 3, 5]] {
            assert_eq!(decode(&segments, sizes), progress, "port {port}, cut into {sizes:?}");
        }

        let exchanges = exchanges(progress);
        assert!(exchanges.iter().all(|(request, _)| request.protocol == protocol), "port {port} fell back");
        decoded.insert(port, exchanges);
    }
    decoded
}

#[test]
fn http_agrees_with_the_access_log() {
    let mut decoded = decode_all(HTTP, Protocol::Http);
    for line in include_str!("../recorded/http.log").lines() {
        let fields: Vec<_> = line.split([' ', '"']).filter(|field| !field.is_empty()).collect();
        let [port, method, target, _, status] = fields[..] else { panic!("{line}") };
        let (request, outcome) = decoded.get_mut(port).unwrap().remove(0);

        let path = target.split('?').next().unwrap();
        let segments: Vec<_> =
            path.split('/').map(|part| if part.parse::<u32>().is_ok() { "*" } else { part }).collect();
        assert_eq!(request.kind, format!("{method} {}", segments.join("/")));

        let logged_outcome = match status.parse().unwrap() {
            // nginx closed the connection without a response.
            444 => Outcome::Unanswered,
            429 | 500.. => Outcome::ServerError,
            400.. => Outcome::Rejected,
            _ => Outcome::Success,
        };
        assert_eq!(outcome, logged_outcome, "{line}");
    }
    assert!(decoded.values().all(Vec::is_empty), "not in the log: {decoded:?}");
}

/// The kinds and outcomes of the start-up and the statements of one connection in PostgreSQL's log.
fn logged_statements(log: &str, port: &str) -> Vec<(String, Outcome)> {
    let kind_of = |text: &str| sql::request(text, Backslash::Literal).kind;
    let mut logged = vec![("connect".to_owned(), Outcome::Success)];

    let entries = log.split("127.0.0.1(").filter_map(|entry| entry.strip_prefix(port)?.strip_prefix(") "));
    let mut entries = entries.map(|entry| entry.split_once(' ').unwrap()).peekable();
    while let Some((code, entry)) = entries.next() {
        let (level, text) = entry.split_once(":  ").unwrap();
        if level == "LOG" && (text.starts_with("statement") || text.starts_with("execute")) {
            logged.push((kind_of(text.split_once(": ").unwrap().1), Outcome::Success));
        }
        if !matches!(level, "ERROR" | "FATAL") {
            continue;
        }

        // A statement that fails before it runs is only logged with its error.
        if let Some((_, statement)) = entries.next_if(|(_, entry)| entry.starts_with("STATEMENT")) {
            let kind = kind_of(statement.split_once(":  ").unwrap().1);
            if logged.last().unwrap().0 != kind {
                logged.push((kind, Outcome::Success));
            }
        }
        let is_server_error = ["25006", "57014", "57P01"].contains(&code);
        logged.last_mut().unwrap().1 = if is_server_error { Outcome::ServerError } else { Outcome::Rejected };
    }
    logged
}

#[test]
fn postgres_agrees_with_the_log_of_statements() {
    let log = include_str!("../recorded/postgres.log");
    let mut unlogged = Vec::new();
    let mut cancel_requests = 0;

    for (port, exchanges) in decode_all(POSTGRES, Protocol::Postgres) {
        if !log.contains(&format!("({port})")) {
            cancel_requests += 1;
            assert!(
                exchanges
                    .iter()
                    .all(|(request, outcome)| request.kind == "connect" && *outcome == Outcome::Rejected)
            );
            continue;
        }

        let mut logged = logged_statements(log, port).into_iter().peekable();
        for (request, outcome) in exchanges {
            // A Parse is only logged if it fails.
            let prepared = request.kind.strip_prefix("PREPARE ");
            if prepared.is_some() && outcome == Outcome::Success {
                continue;
            }

            let exchange = (prepared.unwrap_or(&request.kind).to_owned(), outcome);
            if logged.next_if_eq(&exchange).is_none() {
                unlogged.push(exchange);
            }
        }
        assert_eq!(logged.next(), None, "port {port}");
    }

    // The server skipped this statement, which followed an error in a pipeline.
    assert_eq!(unlogged, [("DELETE FROM orders WHERE id = ?".to_owned(), Outcome::Rejected)]);
    assert_eq!(cancel_requests, 1);
}

/// A counter from `INFO`, such as `calls` in the line `cmdstat_get`. It has no line for what never happened.
fn counter(log: &str, line: &str, name: &str) -> usize {
    let Some(fields) = log.lines().find_map(|other| other.strip_prefix(line)?.strip_prefix(':')) else {
        return 0;
    };
    fields.split(',').find_map(|field| field.strip_prefix(name)?.strip_prefix('=')).unwrap().parse().unwrap()
}

fn command_counter(log: &str, kind: &str, name: &str) -> usize {
    counter(log, &format!("cmdstat_{}", kind.to_lowercase().replace(' ', "|")), name)
}

#[test]
fn redis_agrees_with_the_order_of_monitor() {
    let log = include_str!("../recorded/redis.log");
    for (port, exchanges) in decode_all(REDIS, Protocol::Redis) {
        // `MONITOR` omits administrative commands, and those that were refused before they ran.
        let kinds = exchanges.into_iter().map(|(request, _)| request.kind);
        let kinds: Vec<_> =
            kinds.filter(|kind| kind != "CONFIG GET" && command_counter(log, kind, "calls") > 0).collect();

        let lines = log.lines().filter_map(|line| line.split_once(&format!(":{port}] ")));
        let logged: Vec<_> =
            lines.map(|(_, command)| command.replace('"', "").to_uppercase() + " ").collect();

        assert_eq!(kinds.len(), logged.len(), "port {port}");
        for (kind, command) in kinds.iter().zip(logged) {
            assert!(command.starts_with(&format!("{kind} ")), "{kind} is not {command}");
        }
    }
}

#[test]
fn redis_agrees_with_the_counts_of_errors() {
    let log = include_str!("../recorded/redis.log");
    let mut outcomes = BTreeMap::<_, Vec<_>>::new();
    for (request, outcome) in decode_all(REDIS, Protocol::Redis).into_values().flatten() {
        outcomes.entry(request.kind).or_default().push(outcome);
    }

    for (kind, outcomes) in &outcomes {
        let successes = outcomes.iter().filter(|outcome| **outcome == Outcome::Success).count();
        assert_eq!(
            successes,
            command_counter(log, kind, "calls") - command_counter(log, kind, "failed_calls"),
            "{kind}"
        );
    }

    let count = |wanted: Outcome| outcomes.values().flatten().filter(|outcome| **outcome == wanted).count();
    let logged = |codes: &[&str]| {
        codes.iter().map(|code| counter(log, &format!("errorstat_{code}"), "count")).sum::<usize>()
    };
    assert_eq!(count(Outcome::Rejected), logged(&["ERR", "NOSCRIPT", "WRONGTYPE"]));
    assert_eq!(count(Outcome::ServerError), logged(&["NOREPLICAS", "OOM"]));
    assert_eq!(count(Outcome::Unanswered), 0);
}
