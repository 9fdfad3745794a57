//! `docs/cluster/run.md` as it is printed: every command of it, on ports that are free here.
//!
//! A shell block is a terminal. An answer has to be 200, or what its comment says; a comment that is JSON has to be in it.
//! A command that this file does not know fails the test.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

#[path = "../../../tests/pages/blocks.rs"]
pub(crate) mod blocks;
use std::collections::BTreeSet;
use std::path::PathBuf;

use blocks::{blocks, commands, without_comment};
use serde_json::Value;
use sqlx::Connection;

use crate::support::{self, Daemon, eventually, firedrilld};

const PAGE: &str = include_str!("../../../docs/cluster/run.md");

/// The words of a command, as a shell splits them.
fn words(command: &str) -> Vec<String> {
    let (mut words, mut word, mut quoted) = (Vec::new(), String::new(), None);
    for character in command.replace("\\\n", " ").chars() {
        match character {
            quote if quoted == Some(quote) => quoted = None,
            '\'' | '"' if quoted.is_none() => quoted = Some(character),
            space if space.is_whitespace() && quoted.is_none() => words.push(std::mem::take(&mut word)),
            other => word.push(other),
        }
    }
    words.push(word);
    words.retain(|word| !word.is_empty());
    words
}

/// Whether all that one says is in the other.
fn is_within(one: &Value, other: &Value) -> bool {
    match one.as_object() {
        Some(fields) => fields.iter().all(|(name, one)| other.get(name).is_some_and(|of| is_within(one, of))),
        None => one == other,
    }
}

/// What a reader has after a section: a folder, and nodes that run.
struct Walk {
    dir: PathBuf,
    nodes: Vec<Daemon>,
    /// How many answers were compared with their comments.
    compared: usize,
}

impl Walk {
    /// Does what a section says.
    fn through(heading: &str, name: &str) -> Self {
        // In two passes, because a free port such as 30010 begins with one of the page.
        let ports = [3000, 3001, 7946];
        let mut page = PAGE.to_owned();
        for port in ports {
            page = page.replace(&format!(":{port}"), &format!(":<{port}>"));
        }
        for port in ports {
            page = page.replace(&format!("<{port}>"), &support::free_addr().port().to_string());
        }

        let mut walk = Self { dir: support::scratch(name), nodes: Vec::new(), compared: 0 };
        let section: Vec<_> = blocks(&page).into_iter().filter(|block| block.heading == heading).collect();
        assert!(!section.is_empty(), "the page has no {heading:?}");
        for block in section {
            if let Some(file) = block.saved_as {
                std::fs::write(walk.dir.join(file), block.text).unwrap();
            }
            if block.language == "sh" {
                let mut exported = Vec::new();
                for command in commands(block.text) {
                    let (command, comment) = without_comment(&command);
                    walk.step(&words(command), comment, &mut exported);
                }
            }
        }
        walk
    }

    fn step(&mut self, command: &[String], comment: &str, exported: &mut Vec<(String, String)>) {
        match command[0].as_str() {
            "export" => {
                let pairs = command[1..].iter().filter_map(|pair| pair.split_once('='));
                exported.extend(pairs.map(|(name, value)| (name.to_owned(), self.expand(value))));
            }
            "cargo" => {
                assert_eq!(command[1..], ["run", "--release", "-p", "firedrill-daemon"]);
                self.start(&[], exported);
            }
            "firedrilld" => self.start(&command[1..], exported),
            // The client of these tests has no TLS.
            "curl" if !command.contains(&"--cacert".to_owned()) => {
                let token = exported.iter().find(|(name, _)| name == "TOKEN").map_or("", |(_, token)| token);
                self.ask(
                    &Vec::from_iter(command[1..].iter().map(|word| word.replace("$TOKEN", token))),
                    comment,
                );
            }
            "sqlite3" => self.query(&command[1], &command[2]),
            "openssl" | "curl" => {
                let mut shell = std::process::Command::new("sh");
                shell.args(["-c", &command.join(" ")]).env("no_proxy", "*").current_dir(&self.dir);
                let output = shell.output().unwrap();
                assert!(output.status.success(), "{command:?}: {output:?}");
            }
            _ => panic!("no test knows {command:?}"),
        }
    }

    /// The value of a variable, which may be the output of `firedrilld`.
    fn expand(&self, value: &str) -> String {
        let Some(args) = value.strip_prefix("$(firedrilld ").and_then(|rest| rest.strip_suffix(')')) else {
            return value.to_owned();
        };

        let output = support::firedrilld_in(&self.dir).args(args.split(' ')).output().unwrap();
        assert!(output.status.success(), "{value}: {output:?}");
        String::from_utf8(output.stdout).unwrap().trim_end().to_owned()
    }

    fn start(&mut self, args: &[String], exported: &[(String, String)]) {
        let mut command = support::firedrilld_in(&self.dir);
        command.args(args).envs(exported.iter().cloned());
        self.nodes.push(Daemon::spawn(command));
    }

    fn ask(&mut self, args: &[String], comment: &str) {
        let (mut method, mut url, mut body, mut header) = ("GET", "", "", None);
        let mut words = args.iter().map(String::as_str);
        while let Some(word) = words.next() {
            match word {
                "-s" => {}
                "-X" => method = words.next().unwrap(),
                "-H" => header = words.next().unwrap().split_once(": "),
                "-d" => (method, body) = ("POST", words.next().unwrap()),
                word => url = word,
            }
        }
        let (host, path) = url.split_at(url.find('/').unwrap());
        let addr = host.replace("localhost", "127.0.0.1").parse().unwrap();
        let headers: Vec<_> =
            header.map(|(name, value)| (name, self.with_files(value))).into_iter().collect();
        let headers: Vec<_> = headers.iter().map(|(name, value)| (*name, value.as_bytes())).collect();
        // By the time that a reader has typed it, the node has caught up.
        let is_early = |answer: &support::Answer| path == "/health/ready" && answer.status == 503;
        let answer = eventually("the node is ready", || {
            let answer = support::send(addr, method, path, &headers, body.as_bytes()).unwrap();
            (!is_early(&answer)).then_some(answer)
        });
        let refused = comment.parse().unwrap_or(200);
        let is_expected = answer.status == refused || comment.contains(&answer.status.to_string());
        assert!(is_expected, "{path}: {answer:?}");
        if comment.starts_with('{') {
            let expected = serde_json::from_str(comment).unwrap();
            assert!(is_within(&expected, &answer.json()), "{path}: {} is not {comment}", answer.body);
            self.compared += 1;
        }
    }

    /// Puts in the file that a `$(cat FILE)` names.
    fn with_files(&self, text: &str) -> String {
        let Some((before, rest)) = text.split_once("$(cat ") else { return text.to_owned() };
        let (file, behind) = rest.split_once(')').unwrap();
        format!("{before}{}{behind}", std::fs::read_to_string(self.dir.join(file)).unwrap().trim_end())
    }

    fn query(&self, file: &str, query: &str) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let url = format!("sqlite:{}", self.dir.join(file).display());
            let mut connection = sqlx::SqliteConnection::connect(&url).await.unwrap();
            sqlx::query(sqlx::AssertSqlSafe(query.to_owned())).fetch_all(&mut connection).await.unwrap();
        });
    }
}

#[test]
fn two_terminals_find_each_other_and_count() {
    let walk = Walk::through("Two terminals", "page-terminals");
    let [a, b] = &walk.nodes[..] else { panic!("{} nodes", walk.nodes.len()) };
    eventually("both see both", || (a.ids().len() == 2 && b.ids().len() == 2).then_some(()));
    eventually("b reads what a counted", || {
        (b.get("/counters/sightings").json()["value"] == 1).then_some(())
    });
}

#[tier::needs(openssl)]
#[test]
fn a_port_is_locked() {
    let walk = Walk::through("Lock the port", "page-lock");
    assert_eq!(walk.nodes.len(), 1);
}

#[tier::needs(curl, openssl, python)]
#[test]
fn a_node_serves_tls_with_a_private_ca() {
    let walk = Walk::through("Serve over TLS", "page-tls");
    let log = walk.nodes[0].log();
    assert!(!log.contains("certificate"), "{log}");
}

#[test]
fn a_node_issues_and_rows_from_the_future_are_removed_once_it_is_stopped() {
    let mut walk = Walk::through("With an issuance", "page-issuance");
    assert!(walk.dir.join("firedrill.db").exists() && walk.dir.join("node-b.db").exists());
    let [a, b] = &walk.nodes[..] else { panic!("{} nodes", walk.nodes.len()) };
    eventually("both see both", || (a.ids().len() == 2 && b.ids().len() == 2).then_some(()));
    walk.nodes.clear();
    let section = blocks(PAGE).into_iter().filter(|block| block.heading == "When a clock is wrong");
    let printed: Vec<String> = section.flat_map(|block| commands(block.text)).collect();
    let [printed] = &printed[..] else { panic!("{printed:?}") };
    let mut command = firedrilld("page-elsewhere-removal");
    let output =
        command.args(&words(without_comment(printed).0)[1..]).current_dir(&walk.dir).output().unwrap();
    let told = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success() && told.contains("there are none"), "{output:?}");
}

#[test]
fn a_node_nets_and_the_page_has_its_numbers() {
    let walk = Walk::through("With netting", "page-netting");
    let node = &walk.nodes[0];
    assert_eq!(walk.compared, 7);
    let balances = node.get("/netting/balances").json()["balances"].clone();
    let of = |account: &str| balances[account]["EUR"]["minor"].as_i64();
    assert_eq!(["wallet:ann", "wallet:bob", "external:bank"].map(of), [750, 250, -1000].map(Some));
    assert!(walk.dir.join("firedrill.db").exists());

    // The table of the numbers has each of them, and no other.
    let text = node.get("/metrics").body;
    let heads = text.lines().filter_map(|line| line.strip_prefix("# TYPE firedrill_netting_"));
    let heads: BTreeSet<&str> = heads.map(|head| head.split(' ').next().unwrap()).collect();
    let table = include_str!("../../../docs/cluster/metrics.md").split("## Netting").nth(1).unwrap();
    let rows = table.lines().filter_map(|line| line.strip_prefix("| `"));
    let rows: BTreeSet<&str> = rows.map(|row| row.split(['`', '{']).next().unwrap()).collect();
    assert_eq!(rows, heads);
}

#[test]
fn every_shell_block_of_the_page_is_walked() {
    let walked = [
        "Two terminals",
        "Lock the port",
        "Serve over TLS",
        "With an issuance",
        "When a clock is wrong",
        "With netting",
    ];
    let others =
        blocks(PAGE).into_iter().filter(|block| block.language == "sh" && !walked.contains(&block.heading));
    assert_eq!(others.map(|block| block.heading).collect::<Vec<_>>(), [""; 0]);
}
