//! The drills of our cluster, played by the binary that ships, and judged by what anybody can see: answers of its admin server, its
//! log, and which machines have power.
//!
//! A scenario is translated word for word. One that says what only the testbed of our cluster knows is left out, with the reason. What
//! is judged here knows nothing of the cluster's code: a verdict that differs from the one in `tests/scenarios.rs` is a finding.
//!
//! A host that does not fold runs `firedrilld` 0.1.0, whose path is in `FIREDRILL_TEST_OLDEST`. Without that, its drills are skipped.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use firedrill::clients::{Call, Operation};
use firedrill::drill::{Options, Outcome, run_drill};
use firedrill::scenario::DrillSpec;
use firedrill::{Answer, Words};
use firedrill_host::Programs;
use serde_json::Value;
use toml::Table;

const THIS_BUILD: &str = env!("CARGO_BIN_EXE_firedrilld");
/// Keeps the run going after the last increment, which takes up to six rounds to reach every node, and a second to be polled.
const QUIET_PERIOD: &str = "[[check]]\nname = 'counters spread'\nafter_recovery = 'sleep 4'";
/// What a node may lose of its counts with its power: what it has not pushed.
const PUSHED_AFTER_US: u64 = 1_500_000;
/// Every so many scenarios are played, as all of them take minutes. `FIREDRILL_TEST_OUTSIDE=issuance/` plays those with this in their
/// path, and an empty one plays all.
const SAMPLE: usize = 120;
/// How long a cluster has after the last fault to be whole again.
const RECOVERS_WITHIN: Duration = Duration::from_secs(60);
/// More processes than this take too long.
const PROCESSES_MAX: usize = 10;
/// And so do longer drills.
const LASTS_MAX: Duration = Duration::from_secs(1_500);
/// Verbs that keep nodes from each other.
const CUTS: [&str; 6] = ["partition", "isolate", "cut", "link", "hold", "add_node"];
/// What a node logs when it takes over.
const PROMOTED: &str = "promoted: this node issues from now on";

/// The production configuration of a node in a simulation.
fn node(own: &Table, seeds: &[String]) -> Table {
    let text = format!(
        "[cluster]\nenabled = true\nsecret = \"a-shared-cluster-secret-32-bytes\"\nnode_id = \"{{node}}\"\n\
         bind_addr = \"0.0.0.0:7946\"\nadvertise_addr = \"{{ip}}:7946\"\nseed_peers = {seeds:?}\n\
         [server]\nbind_addr = \"127.0.0.1:3000\"\n[store]\nurl = \"sqlite:rows.db\"\n"
    );
    let mut node: Table = text.parse().expect("it is TOML");
    merge(&mut node, own);
    // It needs a store that all nodes share, as in `src/daemon/drills`.
    node.remove("netting");
    if let Some(issuance) = node.get_mut("issuance").and_then(toml::Value::as_table_mut) {
        issuance.insert("enabled".to_owned(), true.into());
    }
    node
}

fn merge(table: &mut Table, over: &Table) {
    for (key, value) in over {
        match (table.get_mut(key), value) {
            (Some(toml::Value::Table(known)), toml::Value::Table(over)) => merge(known, over),
            _ => drop(table.insert(key.clone(), value.clone())),
        }
    }
}

fn table(file: &Table, name: &str) -> Table {
    file.get(name).and_then(toml::Value::as_table).cloned().unwrap_or_default()
}

fn tables<'t>(file: &'t Table, name: &str) -> impl Iterator<Item = &'t Table> {
    file.get(name).and_then(toml::Value::as_array).into_iter().flatten().filter_map(toml::Value::as_table)
}

fn texts(value: Option<&toml::Value>) -> Vec<String> {
    match value {
        Some(toml::Value::String(text)) => vec![text.clone()],
        Some(toml::Value::Array(all)) => {
            all.iter().filter_map(|text| text.as_str().map(str::to_owned)).collect()
        }
        _ => Vec::new(),
    }
}

/// What a host is called in the cluster: its name, unless the file says otherwise.
fn id(file: &Table, host: &str) -> String {
    let own = table(&table(&table(file, "config_for"), host), "cluster");
    own.get("node_id").and_then(toml::Value::as_str).unwrap_or(host).to_owned()
}

/// The hosts of a file, those that come later last.
fn names(file: &Table) -> Vec<String> {
    let nodes = table(file, "nodes");
    let counted = nodes.get("count").and_then(toml::Value::as_integer).unwrap_or(0);
    let letter = |n: i64| char::from(b'a' + u8::try_from(n).unwrap_or(0)).to_string();
    let mut names = texts(nodes.get("names"));
    names.extend((0..counted).map(|n| if counted > 26 { format!("n{n:02}") } else { letter(n) }));
    names.extend(texts(nodes.get("later")));
    names
}

/// Whether `folds` in `[nodes]` gives a host this value.
fn folds(file: &Table, host: &str, when: &str) -> bool {
    let folds = table(&table(file, "nodes"), "folds");
    folds.get(host).or(folds.get("all")).and_then(toml::Value::as_str) == Some(when)
}

/// Whether the first boot of a host runs 0.1.0.
fn starts_old(file: &Table, host: &str) -> bool {
    folds(file, host, "never") || folds(file, host, "after_restart")
}

/// Adapts a configuration to 0.1.0, which has no facts and resolves no names.
fn for_oldest(settings: &mut Table, hosts: &[String]) {
    let cluster = settings["cluster"].as_table_mut().expect("every node has it");
    cluster.remove("facts");

    // The simulator numbers its hosts from 10.0.0.1.
    let seeds = texts(cluster.get("seed_peers"));
    let numbered = (1..).zip(hosts).filter(|(_, host)| seeds.contains(&format!("{host}:7946")));
    let addresses: Vec<String> = numbered.map(|(number, _)| format!("10.0.0.{number}:7946")).collect();
    cluster.insert("seed_peers".to_owned(), addresses.into());
}

fn program(binary: &str) -> String {
    format!("{binary} --config node.toml")
}

/// Makes the restart of a host that folds after it an upgrade to this build.
fn upgrade(file: &Table, restart: &mut toml::Value) -> Result<(), String> {
    let hosts = names(file);
    let upgrades = |host: &String| folds(file, host, "after_restart");
    let targets = texts(restart.get("target").or(Some(restart)));
    let stays = |target: &String| hosts.contains(target) && !upgrades(target);
    if !hosts.iter().any(upgrades) || targets.iter().all(stays) {
        return Ok(());
    }
    if !targets.iter().all(upgrades) {
        return Err("one restart upgrades some nodes and not others".to_owned());
    }

    let config = Table::from_iter([("program".to_owned(), program(THIS_BUILD).into())]);
    let mut upgrade = restart.as_table().cloned().unwrap_or_default();
    upgrade.insert("target".to_owned(), targets.into());
    upgrade.insert("config".to_owned(), config.into());
    *restart = upgrade.into();
    Ok(())
}

/// The same drill for the program, or why there is none. `oldest` is the binary of the hosts that do not fold.
fn translated(file: &Table, oldest: &str) -> Result<DrillSpec, String> {
    let restarts_with = |key: &str| {
        tables(file, "step").any(|step| step.get("restart").is_some_and(|restart| restart.get(key).is_some()))
    };
    if file.contains_key("config_restarted") || restarts_with("config") {
        return Err("a roll-out of settings".to_owned());
    }
    if restarts_with("addr") {
        return Err("a node moves to another port, and programs choose their own".to_owned());
    }
    let (names, mut nodes) = (names(file), table(file, "nodes"));
    if names.len() > PROCESSES_MAX {
        return Err(format!("{} processes take minutes", names.len()));
    }
    let address = |place: usize| format!("{}:7946", names[place]);
    let seeds_of = |place: usize| match nodes.get("seeds").and_then(toml::Value::as_str) {
        Some("first") => vec![address(0)],
        Some("chain") => place.checked_sub(1).map(address).into_iter().collect(),
        Some("ring") => vec![address((place + 1) % names.len())],
        _ => (0..names.len()).filter(|other| *other != place).map(address).collect::<Vec<_>>(),
    };
    let load = tables(file, "workload").find(|load| load.contains_key("increment"));
    let counter = load.and_then(|load| load["increment"].as_str()).unwrap_or("none");
    let mut asked = texts(load.and_then(|load| load.get("on")));
    asked.retain(|name| names.contains(name));
    let mut config_for = Table::new();
    for (place, name) in names.iter().enumerate() {
        let mut own = table(file, "config");
        merge(&mut own, &table(&table(file, "config_for"), name));
        let mut settings = node(&own, &seeds_of(place));
        let mut config = Table::new();
        if starts_old(file, name) {
            for_oldest(&mut settings, &names);
            config.insert("program".to_owned(), program(oldest).into());
        }

        let files = Table::from_iter([("node.toml".to_owned(), settings.to_string().into())]);
        config.insert("files".to_owned(), files.into());
        if asked.is_empty() || asked.contains(name) {
            config.insert("write".to_owned(), format!("POST :3000/counters/{counter}").into());
            config.insert("read".to_owned(), format!("GET :3000/counters/{counter}").into());
        }
        config_for.insert(name.clone(), config.into());
    }
    nodes.remove("folds");
    nodes.remove("seeds");
    nodes.remove("seeds_by_name");
    nodes.remove("same_millisecond");
    let text = format!(
        "program = \"{}\"\nready = \"GET :3000/health\"\n\
         [state]\nmembers = \"GET :3000/members\"\ncounter = \"GET :3000/counters/{counter}\"\n{}",
        program(THIS_BUILD),
        if table(file, "config").contains_key("issuance") {
            "audit = \"GET :3000/audit\"\nlease = \"GET :3000/lease\"\n"
        } else {
            ""
        }
    );
    let config: Table = text.parse().expect("it is TOML");
    let off = "a counter is no register";
    let oracles =
        format!("[off]\nlinearizable = \"{off}\"\nconverges = \"{off}\"\nanswers_clients = \"{off}\"\n");
    let clients = if counter == "none" { "count = 0" } else { "every = \"200ms\"\nreads = \"0%\"" };
    let mut drill = Table::new();
    for key in ["name", "about", "seed", "time_limit", "net", "step"] {
        drill.extend(file.get(key).map(|value| (key.to_owned(), value.clone())));
    }
    let steps = drill.get_mut("step").and_then(toml::Value::as_array_mut).into_iter().flatten();
    for step in steps {
        step.get_mut("when").into_iter().for_each(in_log);
        if let Some(restart) = step.get_mut("restart") {
            upgrade(file, restart)?;
        }
    }
    drill.insert("nodes".to_owned(), nodes.into());
    drill.insert("config".to_owned(), config.into());
    drill.insert("config_for".to_owned(), config_for.into());
    drill.insert("clients".to_owned(), clients.parse::<Table>().expect("it is TOML").into());
    drill.insert("oracles".to_owned(), oracles.parse::<Table>().expect("it is TOML").into());
    let issuer = table(&table(file, "config"), "issuance")
        .get("issuer")
        .and_then(toml::Value::as_str)
        .map(str::to_owned);
    let text = drill.to_string();
    // Who issues first is known; who does later is not.
    let text = match issuer {
        Some(issuer) if text.matches("\"holder\"").count() == 1 => {
            text.replace("\"holder\"", &format!("{issuer:?}"))
        }
        _ => text,
    };
    let scenario = read(&text)?;
    if scenario.time_limit > LASTS_MAX {
        return Err(format!("{} minutes take minutes", scenario.time_limit.as_secs() / 60));
    }
    // The testbed ends a run as soon as programs can serve. A cluster needs longer to find itself.
    let (limit, whole) = (scenario.time_limit, scenario.time_limit + RECOVERS_WITHIN);
    let mut drill: Table = text.parse().expect("it was read before");
    drill.insert("time_limit".to_owned(), format!("{}ms", whole.as_millis()).into());
    let steps = drill.entry("step").or_insert_with(|| toml::Value::Array(Vec::new()));
    for end in ["heal = true", "resume = \"all\""] {
        let step = format!("at = \"{}ms\"\n{end}", limit.as_millis()).parse::<Table>().expect("it is TOML");
        steps.as_array_mut().expect("steps are a list").push(step.into());
    }
    if load.is_some() {
        drill.extend(QUIET_PERIOD.parse::<Table>().expect("it is TOML"));
    }
    read(&drill.to_string())
}

fn read(text: &str) -> Result<DrillSpec, String> {
    let none = |_: &Path| Err(std::io::ErrorKind::NotFound.into());
    let words = Words::<Programs>::of_system();
    DrillSpec::parse(text, Path::new("drill.toml"), &none, words.dialect())
        .map_err(|report| report.problems().first().map_or_else(|| report.to_string(), ToString::to_string))
}

/// An event of the cluster, as its log has it.
fn in_log(event: &mut toml::Value) {
    if let Some(node) = event.get("promoted").and_then(toml::Value::as_str) {
        let log = [("log".to_owned(), PROMOTED.into()), ("on".to_owned(), node.into())];
        *event = Table::from_iter(log).into();
    }
}

/// A run as it looks from outside.
struct Seen<'a> {
    file: &'a Table,
    /// Whether the file says that its nodes never agree.
    never_agrees: bool,
    /// Whether somebody may be unable to reach the others.
    is_cut: bool,
    names: &'a [String],
    outcome: &'a Outcome,
}

impl Seen<'_> {
    /// What a node last answered to a request by some moment.
    fn answer(&self, node: &str, request: &str, by_us: u64) -> Option<Value> {
        let place = self.names.iter().position(|name| name == node)?;
        let said = self.outcome.beliefs[place].get("state")?;
        let (_, said) = said.iter().take_while(|(at_us, _)| *at_us <= by_us).last()?;
        let at = said.find(&format!("{request} {{"))? + request.len() + 1;
        serde_json::Deserializer::from_str(&said[at..]).into_iter().next()?.ok()
    }

    fn is_up(&self, node: &str, at_us: u64) -> bool {
        let own = self.outcome.story.iter().filter(|entry| entry.node.as_deref() == Some(node));
        let changes = own.filter(|entry| ["boots", "is down", "has left"].contains(&entry.text.as_str()));
        changes.take_while(|entry| entry.at_us <= at_us).last().is_some_and(|entry| entry.text == "boots")
    }

    fn up(&self, at_us: u64) -> Vec<&String> {
        self.names.iter().filter(|name| self.is_up(name, at_us)).collect()
    }

    fn members(&self, node: &str, at_us: u64) -> Option<BTreeSet<String>> {
        let members = self.answer(node, "members", at_us)?;
        let ids = members["members"].as_array()?.iter().filter_map(|member| member["id"].as_str());
        Some(ids.map(str::to_owned).collect())
    }

    /// What everybody who operates the cluster expects of it once faults are over.
    fn complaints(&self) -> Vec<String> {
        let end_us = self.outcome.end.as_micros();
        let up = self.up(end_us);
        let mut complaints = Vec::new();
        if let Some(violation) = &self.outcome.violation {
            complaints.push(format!("{}: {}", violation.oracle, violation.fact));
        }
        if self.never_agrees {
            return complaints;
        }
        let whole: BTreeSet<String> = up.iter().map(|name| id(self.file, name)).collect();
        for node in &up {
            let members = self.members(node, end_us);
            if members.as_ref() != Some(&whole) {
                complaints.push(format!("{node} sees {members:?} in the end, and {whole:?} run"));
            }
        }
        complaints.extend(self.counts(&up, end_us));
        complaints.extend(self.rows(&up, end_us));
        complaints
    }

    /// Whatever was acknowledged is counted once, except for what a node lost with its power.
    fn counts(&self, up: &[&String], end_us: u64) -> Option<String> {
        let asked = &self.outcome.history;
        if asked.is_empty() {
            return None;
        }
        let down = self.outcome.story.iter().filter(|entry| entry.text == "is down");
        let down: Vec<_> = down.map(|entry| (entry.node.as_ref(), entry.at_us)).collect();
        // Counts are in memory: who is left keeps them, so they are gone when all are down within a round. That includes a node that
        // stops just then, as its goodbye goes to peers that have lost power.
        let ends =
            self.outcome.story.iter().filter(|entry| ["is down", "has left"].contains(&entry.text.as_str()));
        let all_down = |at_us: u64| {
            let meanwhile = ends.clone().filter(|end| (at_us..at_us + PUSHED_AFTER_US).contains(&end.at_us));
            meanwhile.map(|end| &end.node).collect::<BTreeSet<_>>().len() == self.names.len()
        };
        let since = down.iter().map(|(_, at_us)| *at_us).filter(|at_us| all_down(*at_us)).max().unwrap_or(0);
        // Who is cut off tells nobody.
        let later_us = if self.is_cut { u64::MAX - end_us } else { PUSHED_AFTER_US };
        let is_kept = |call: &&Operation| {
            let Some((at, Answer::Written)) = &call.answer else { return false };
            let (node, at_us) = (self.names.get(call.host.0), at.as_micros());
            let lost = |down: &(_, u64)| down.0 == node && (at_us..at_us + later_us).contains(&down.1);
            at_us >= since && !down.iter().any(lost)
        };
        let least = asked.iter().filter(is_kept).count() as u64;
        let most = asked.iter().filter(|request| matches!(request.call, Call::Write(..))).count() as u64;
        up.iter().find_map(|node| {
            let value = self.answer(node, "counter", end_us).and_then(|answer| answer["value"].as_u64());
            let Some(value) = value else { return Some(format!("{node} does not say what it has counted")) };
            (!(least..=most).contains(&value)).then(|| {
                format!("{node} has counted {value}; clients were told of {least}, and asked {most} times")
            })
        })
    }

    /// Rows are the same everywhere, and nobody issues twice.
    fn rows(&self, up: &[&String], end_us: u64) -> Option<String> {
        up.iter().find_map(|node| {
            let audit = self.answer(node, "audit", end_us)?;
            let wrong = ["duplicates", "rows_below_tip"].into_iter().find(|figure| audit[figure] != 0)?;
            Some(format!("{node} has {} {wrong}", audit[wrong]))
        })
    }
}

fn scenarios() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios");
    let folders = ["gossip", "issuance", "regressions"].map(|folder| root.join(folder));
    let files = folders.iter().flat_map(|folder| std::fs::read_dir(folder).expect("it is a folder"));
    let mut files: Vec<PathBuf> = files.map(|file| file.expect("it is readable").path()).collect();
    files.sort();
    files
}

fn read_drill(path: &Path) -> (String, Table) {
    let name = path.file_stem().expect("it has a name").to_string_lossy().into_owned();
    let file = std::fs::read_to_string(path).expect("it is text").parse().expect("it is TOML");
    (name, file)
}

#[tier::ci]
#[test]
fn the_drills_that_cannot_be_judged_from_outside_are_listed() {
    let reason =
        |(name, file): (String, Table)| Some(format!("{name}: {}", translated(&file, THIS_BUILD).err()?));
    let left_out: Vec<String> = scenarios().iter().map(|path| read_drill(path)).filter_map(reason).collect();

    insta::assert_snapshot!("left_out", left_out.join("\n"));
}

#[tier::nightly]
#[test]
#[allow(clippy::print_stderr, reason = "it reports each drill")]
fn the_binary_that_ships_passes_the_drills_of_the_cluster() {
    let wanted = std::env::var("FIREDRILL_TEST_OUTSIDE").ok();
    let oldest = std::env::var("FIREDRILL_TEST_OLDEST").ok();
    let mut failed = Vec::new();
    let mut played = 0;
    for path in scenarios() {
        let (name, file) = read_drill(&path);
        let Ok(scenario) = translated(&file, oldest.as_deref().unwrap_or(THIS_BUILD)) else { continue };
        played += 1;
        if wanted.as_ref().map_or(played % SAMPLE != 0, |wanted| !path.to_string_lossy().contains(wanted)) {
            continue;
        }
        if oldest.is_none() && names(&file).iter().any(|host| starts_old(&file, host)) {
            eprintln!("skipped {name}: set FIREDRILL_TEST_OLDEST to the path of firedrilld 0.1.0");
            continue;
        }

        let outcome = run_drill(&Programs, &scenario, Options::TOLD).expect("it is configured");
        let never_agrees = table(&table(&file, "oracles"), "off").contains_key("views_agree");
        let cuts = |step: &Table| CUTS.iter().any(|verb| step.contains_key(*verb));
        let is_cut = tables(&file, "step").any(cuts) || table(&file, "nodes").contains_key("seeds");
        let names = names(&file);
        let seen = Seen { file: &file, never_agrees, is_cut, names: &names, outcome: &outcome };
        let complaints = seen.complaints();
        // All drills take many minutes, and a run that is stopped should still show what it has found.
        eprintln!("{name}: {}", if complaints.is_empty() { "ok".to_owned() } else { complaints.join("; ") });
        if !complaints.is_empty() {
            failed.push(format!("{name}: {}", complaints.join("\n    ")));
        }
    }
    assert!(failed.is_empty(), "{} drills fail from outside:\n  {}", failed.len(), failed.join("\n  "));
    assert!(played > 90, "{played} drills can be judged from outside");
}
