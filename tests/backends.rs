//! Every command and every format, on a drill of our cluster, of a state machine and of a program.
//!
//! The three drills tell one story: a node loses power, which the file forbids.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use firedrill::{Boot, Effects, Input, Machine, Now, System};
use serde_json::Value;

struct Idle;

impl Machine for Idle {
    type Message = ();
    type Request = ();
    type Response = ();
    type Record = ();
    type Event = ();

    fn handle(&mut self, _: Now, _: Input<Self>, _: &mut Effects<Self>) {}
}

#[derive(Clone)]
struct Idlers;

impl System for Idlers {
    type Node = Idle;
    type Config = ();

    fn boot(&self, _: Boot<'_, Self>) -> Idle {
        Idle
    }
}

/// A back end: its name, what its files have at the top, and its events for a node that is gone and for one that starts.
pub(crate) type Row = (&'static str, &'static str, &'static str, &'static str);

pub(crate) const CLUSTER: Row = ("cluster", "", "down = \"a\", on = \"b\"", "boots = \"a\"");
const SYSTEM: Row = ("system", "", "exits = \"a\"", "boots = \"a\"");
const PROGRAMS: Row = ("programs", "config.program = \"sleep 1000\"\n", "exits = \"a\"", "boots = \"a\"");

pub(crate) struct Drills {
    row: Row,
    pub(crate) folder: PathBuf,
}

impl Drills {
    pub(crate) fn new(row @ (name, top, gone, starts): Row, test: &str) -> Self {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("backends-{test}-{name}"));
        let _absent = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).unwrap();
        let steps = "[[step]]\nat = \"1s\"\npause = \"b\"\nfor = \"1ms\"\n[[step]]\nat = \"2s\"\nkill = \"a\"\n\
                     [[step]]\nat = \"9s\"\nrestart = \"a\"\n";
        let never = format!("[[expect]]\nnever = {{ event = {{ {gone} }} }}\n");
        let goal = format!("[[expect]]\nsometimes = {{ event = {{ {starts} }} }}\nin_fuzz = \"some\"\n");
        for (file, more, expects) in [
            ("passes", "", format!("{goal}[fuzz]\nseeds = 3\nmust_judge = \"nothing\"\n")),
            ("fails", "", format!("{never}in_fuzz = \"every\"\n")),
            ("drops", "fuzz.must_judge = \"nothing\"\n", never),
            ("fixed", "fails = \"KNOWN\"\n", String::new()),
        ] {
            let more = more.replace("KNOWN", if name == "cluster" { "views_agree" } else { "no_panic" });
            let head = format!(
                "name = \"{file}\"\nabout = \"a loses power.\"\ntime_limit = \"10s\"\nnodes.count = 2\n"
            );
            fs::write(folder.join(format!("{file}.toml")), format!("{head}{top}{more}{steps}{expects}"))
                .unwrap();
        }
        Self { row, folder }
    }

    /// Calls the command, with `@` for the folder, and returns what it printed on standard output.
    #[track_caller]
    pub(crate) fn call(&self, line: &str, code: u8) -> String {
        let (ended, out, err) = self.output(line);
        assert_eq!(ended, i32::from(code), "{}: {line}\n{out}{err}", self.row.0);
        out
    }

    /// The exit code, standard output and standard error of a command line.
    pub(crate) fn output(&self, line: &str) -> (i32, String, String) {
        let arguments = line.split(' ').map(|word| word.replace('@', &format!("{}/", self.folder.display())));
        let (ended, out, err) = if self.row == SYSTEM {
            let (mut out, mut err) = (Vec::new(), Vec::new());
            (
                firedrill::command::run(&Idlers, &self.folder, arguments, &mut out, &mut err).code().into(),
                out,
                err,
            )
        } else {
            let output = command().args(arguments).output().unwrap();
            (output.status.code().unwrap(), output.stdout, output.stderr)
        };
        let [out, err] = [out, err]
            .map(|text| anstream::adapter::strip_str(&String::from_utf8(text).unwrap()).to_string());
        (ended, out, err)
    }

    #[track_caller]
    pub(crate) fn says(&self, line: &str, code: u8, says: &str) -> String {
        let out = self.call(line, code);
        let unwrapped = out.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(unwrapped.contains(says), "{}: `{line}` does not say {says:?}:\n{out}", self.row.0);
        out
    }

    /// The JSON of a command, which has to have these keys.
    #[track_caller]
    pub(crate) fn json(&self, line: &str, code: u8, keys: &str) -> Value {
        let document: Value =
            serde_json::from_str(&self.call(&format!("{line} --format json"), code)).unwrap();
        for key in keys.split_whitespace() {
            assert!(document.get(key).is_some(), "{}: `{line}` lacks {key}: {document}", self.row.0);
        }
        document
    }

    /// The formats for CI, read by others' readers.
    #[track_caller]
    fn for_ci(&self, line: &str, code: u8) {
        self.says(&format!("{line} --format github"), code, "::error ");
        let junit =
            quick_junit::Report::deserialize_from_str(&self.call(&format!("{line} --format junit"), code))
                .unwrap();
        assert_eq!(junit.failures, 1, "{}: {line}", self.row.0);
        let mut sarif: Value =
            serde_json::from_str(&self.call(&format!("{line} --format sarif"), code)).unwrap();
        let (mut schemas, mut compiler) = (boon::Schemas::new(), boon::Compiler::new());
        compiler.enable_format_assertions();
        compiler
            .add_resource(
                "sarif.json",
                serde_json::from_str(include_str!("schemas/sarif-2.1.0.json")).unwrap(),
            )
            .unwrap();
        let schema = compiler.compile("sarif.json", &mut schemas).unwrap();
        schemas.validate(&sarif, schema).unwrap_or_else(|error| panic!("{}: {line}: {error:#}", self.row.0));
        let run = &mut sarif["runs"][0];
        let index = usize::try_from(run["results"][0]["ruleIndex"].as_u64().unwrap()).unwrap();
        assert_eq!(run["tool"]["driver"]["rules"][index]["id"], "expectation");
        run["tool"]["driver"]["name"] = Value::Null;
        assert!(schemas.validate(&sarif, schema).is_err(), "the schema would not notice");
    }

    #[track_caller]
    fn has_page(&self, name: &str) {
        assert!(fs::read_to_string(self.folder.join(name)).unwrap().starts_with("<!doctype html>"), "{name}");
    }
}

fn command() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_firedrill"));
    command.env_remove("GITHUB_STEP_SUMMARY");
    command
}

pub(crate) fn rows() -> impl Iterator<Item = Row> {
    [CLUSTER, SYSTEM]
        .into_iter()
        .chain(cfg!(all(target_os = "linux", target_arch = "x86_64")).then_some(PROGRAMS))
}

/// What either command of release 0.1.1 wrote.
const RUN: &str = "scenario path about seed engine wire tick_ms sabotage verdict exit_code digest expectations violation \
    unfired_steps ineffective_faults ineffective_steps deterministic first_different_event first_different_nodes numbers reproduce \
    timeline recovered_us inputs frames_delivered frames_lost bytes_sent";
const REPLAY: &str = "file verdict exit_code change note scenario seed engine wire tick_ms sabotage recorded now violation \
    first_different_fault first_different_event failure digest parted_us runs";
const CAMPAIGN: &str = "format version profile mix sabotage seeds shards complete totals venues coverage missed failures pace busiest";
const CAMPAIGN_OF_A_SYSTEM: &str = "shard played corpus exit_code refused";

#[tier::nightly]
#[test]
fn every_command_and_format_works_on_every_back_end() {
    for row @ (name, ..) in rows() {
        let drills = Drills::new(row, "all");
        drills.says("validate @", 0, "4 scenarios valid");
        drills.says("list scenarios @", 0, "a loses power.");
        drills.says(&format!("schema {name}"), 0, "in_fuzz");
        drills.says("completions bash", 0, "merge");
        drills.says("help exit-codes", 0, "130 interrupted");

        drills.says("run @passes.toml", 0, "PASS");
        drills.says("run @passes.toml -q", 0, "skipped fuzz: `run` does not play the random drills");
        drills.says("run @passes.toml --seeds 0..2", 0, "2 seeds played");
        drills.says("run @passes.toml --twice", 0, "twice, with identical events");
        drills.says("run @passes.toml --watch", 0, "kill a");
        drills.says("run @passes.toml --format mermaid", 0, "sequenceDiagram");
        drills.says("run @passes.toml --format perfetto", 0, "traceEvents");
        drills.says("run @fixed.toml", 1, "remove `fails`");
        drills.says("run @ -q", 1, "4 drills: 1 passed, 3 failed");
        let run = drills.json("run @fails.toml --report @run.html", 1, RUN);
        assert!(
            run["backend"] == name && run["identity"].as_str().unwrap().starts_with("expectation: never"),
            "{run}"
        );
        assert!(!run["basis"]["checked"].as_array().unwrap().is_empty(), "{run}");
        drills.for_ci("run @fails.toml", 1);

        drills.says("explain @fails.toml", 1, "kill a");
        drills.json("explain @fails.toml", 1, &format!("{RUN} beliefs"));
        drills.call("look @fails.toml --on b", if drills.row == PROGRAMS { 0 } else { 2 });
        drills.says("report @fails.toml --out @report.html", 1, "report.html");
        drills.says("why @fails.toml --moments 2 --futures 20 --report @why.html", 1, "Chance of failure");
        drills.call("why @passes.toml", 4);
        // A foreign system may need the node back, so the restart stays.
        let steps = if name == "cluster" { 1 } else { 2 };
        assert_eq!(drills.call("shrink @fails.toml", 0).matches("[[step]]").count(), steps, "{name}");
        drills.json("replay @fails.toml", 0, REPLAY);

        drills.says("fuzz @passes.toml", 0, "PASS 3 drills, every invariant held, every goal was reached");
        drills.says("fuzz @drops.toml --seeds 0..2 -q", 0, "names no step, add in_fuzz");
        let fuzz = "fuzz @fails.toml --seeds 0..16 --keep @found";
        let keys = format!("{CAMPAIGN} {}", if row == CLUSTER { "" } else { CAMPAIGN_OF_A_SYSTEM });
        let whole = drills.json(&format!("{fuzz} --report @fuzz.html"), 1, &keys);
        drills.for_ci(fuzz, 1);
        let found = format!("@found/{}", whole["failures"][0]["found"]["name"].as_str().unwrap());
        drills.says(&format!("run {found}.toml"), 1, "FAIL");
        drills.says(&format!("replay {found}.json"), 0, "REPRODUCED");
        drills.says(&format!("explain {found}.json"), 1, "Where to look next");

        for shard in [1, 2] {
            let report = drills.call(&format!("{fuzz} --shard {shard}/2 --format json"), 1);
            fs::write(drills.folder.join(format!("{shard}.json")), report).unwrap();
        }
        let merged = drills.json("merge @1.json @2.json --kept @merged --report @merge.html", 1, &keys);
        for key in ["totals", "coverage", "basis"] {
            assert_eq!(merged[key], whole[key], "{name}: {key}");
        }
        assert_eq!(merged["failures"][0]["seeds"], whole["failures"][0]["seeds"], "{name}");
        drills.for_ci("merge @1.json @2.json --kept @merged", 1);
        drills.says("merge @1.json", 1, "shard 1/2");
        drills.says("replay @1.json --format json", 2, "is the report of a campaign");
        for page in ["run", "report", "why", "fuzz", "merge"] {
            drills.has_page(&format!("{page}.html"));
        }
    }
}

#[test]
fn a_goal_that_no_drill_reaches_is_no_pass_and_an_artifact_notices_another_run() {
    for row in rows() {
        let drills = Drills::new(row, "goal");
        let edit = |file: &Path, from, to| {
            fs::write(file, fs::read_to_string(file).unwrap().replace(from, to)).unwrap()
        };
        edit(
            &drills.folder.join("passes.toml"),
            "in_fuzz",
            "from = \"9998ms\"\nuntil = \"9998001us\"\nin_fuzz",
        );
        drills.says("fuzz @passes.toml --seeds 0", 4, "but never reached 1 goal");
        let report = drills.json("fuzz @fails.toml --seeds 0..8 --fail-fast --keep @found", 1, "");
        let artifact = format!("found/{}.json", report["failures"][0]["found"]["name"].as_str().unwrap());
        edit(&drills.folder.join(&artifact), "\"at_us\": ", "\"at_us\": 1");
        drills.says(&format!("replay @{artifact}"), 1, "CHANGED");
        drills.call("replay @found", 1);
    }
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn a_folder_may_mix_back_ends_in_any_depth_and_case() {
    let (cluster, programs) = (Drills::new(CLUSTER, "mixed"), Drills::new(PROGRAMS, "mixed"));
    let mixed = cluster.folder.join("mixed");
    fs::create_dir_all(mixed.join("deep/down")).unwrap();
    fs::copy(cluster.folder.join("passes.toml"), mixed.join("a.toml")).unwrap();
    let each = "config_for.a.program = \"sleep 1000\"\nconfig_for.b.program = \"sleep 2000\"\n";
    let text = fs::read_to_string(programs.folder.join("passes.toml")).unwrap().replace(PROGRAMS.1, each);
    fs::write(mixed.join("deep/down/B.TOML"), text).unwrap();
    cluster.says("run @mixed", 0, "2 drills: 2 passed");
    cluster.says("run @mixed --wire full", 0, "2 drills: 2 passed");
    cluster.call("run @mixed/deep/down/B.TOML --wire full", 2);
}

#[test]
#[cfg(unix)]
fn the_pods_of_the_job_play_shards_of_a_file() {
    // A state machine brings its own binary. Here that is this test, started again by a script.
    if let Ok(line) = std::env::var("COMMAND_LINE") {
        let mut out = fs::File::create("/dev/fd/3").unwrap();
        let arguments = line.lines().map(str::to_owned);
        let exit =
            firedrill::command::run(&Idlers, Path::new("."), arguments, &mut out, &mut std::io::stderr());
        std::process::exit(exit.code().into());
    }
    for row in rows() {
        let drills = Drills::new(row, "pods");
        let mut bin = Path::new(env!("CARGO_BIN_EXE_firedrill")).parent().unwrap();
        if row == SYSTEM {
            bin = &drills.folder;
            let script = format!(
                "#!/bin/sh\nCOMMAND_LINE=$(printf '%s\\n' \"$@\") exec '{}' the_pods_of_the_job 3>&1 >/dev/null\n",
                std::env::current_exe().unwrap().display()
            );
            // Not written by this process, whose other threads may fork while the file is open.
            let write = "printf %s \"$1\" > firedrill && chmod +x firedrill";
            assert!(
                Command::new("sh")
                    .args(["-c", write, "sh", &script])
                    .current_dir(bin)
                    .status()
                    .unwrap()
                    .success()
            );
        }
        for index in ["0", "1"] {
            let mut pod = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/deploy/fuzz-shard.sh"));
            pod.env("PATH", format!("{}:{}", bin.display(), std::env::var("PATH").unwrap()))
                .env_remove("GITHUB_STEP_SUMMARY")
                .envs([
                    ("JOB_COMPLETION_INDEX", index),
                    ("FIREDRILL_SHARDS", "2"),
                    ("FIREDRILL_SEEDS", "0..6"),
                ])
                .env("FIREDRILL_FILE", drills.folder.join("passes.toml"))
                .env("FIREDRILL_RESULTS", &drills.folder);
            assert_eq!(pod.output().unwrap().status.code(), Some(0), "{}", row.0);
        }
        drills.says("merge @0/report.json @1/report.json", 0, "PASS 6 drills");
    }
}

#[test]
fn a_failing_drill_never_ends_with_0_because_its_reader_is_gone() {
    for row in rows().filter(|row| *row != SYSTEM) {
        let drills = Drills::new(row, "pipe");
        for verb in ["run", "explain", "fuzz"] {
            let (reader, writer) = std::io::pipe().unwrap();
            drop(reader);
            let mut command = command();
            command.args([verb, "fails.toml"]).args((verb == "fuzz").then_some("--fail-fast"));
            let status =
                command.current_dir(&drills.folder).stdout(writer).stderr(Stdio::null()).status().unwrap();
            assert_eq!(status.code(), Some(1), "{}: {verb}", row.0);
        }
    }
}

#[tier::nightly]
#[test]
fn every_example_in_the_help_is_understood() {
    let help =
        |topic: &str| String::from_utf8(command().args(["help", topic]).output().unwrap().stdout).unwrap();
    let all = help("firedrill");
    let (commands, topics) = (
        all.split_once("Commands:").unwrap().1.split_once("Options:").unwrap().0,
        all.split_once("Topics").unwrap().1,
    );
    let is_named = |line: &&str| line.starts_with("  ") && !line.starts_with("   ");
    let names = commands
        .lines()
        .chain(topics.lines())
        .filter(is_named)
        .filter_map(|line| line.split_whitespace().next());
    let texts: String = names.map(help).chain([all.clone()]).collect();
    let examples: Vec<&str> = texts.lines().filter_map(|line| line.strip_prefix("  firedrill ")).collect();
    assert!(examples.len() > 80, "only {} examples: does the search still work?", examples.len());
    for example in examples {
        // A comment follows after two spaces, a redirection after its sign.
        let line = example.split("  ").next().unwrap().split([';', '>', '|']).next().unwrap();
        // What follows `--` is for another program.
        let words = line.split_whitespace().take_while(|word| *word != "--");
        let output = command().args(words).arg("--help").output().unwrap();
        assert!(output.status.success(), "{example}\n{}", String::from_utf8_lossy(&output.stderr));
    }
}

#[test]
fn a_campaign_ends_by_its_gravest_news_in_whatever_order_its_shards_come() {
    let drills = Drills::new(CLUSTER, "gravest");
    for shard in [1, 2] {
        let report =
            drills.json(&format!("fuzz @fails.toml --seeds 0..16 --keep @found --shard {shard}/2"), 1, "");
        fs::write(drills.folder.join(format!("{shard}.json")), report.to_string()).unwrap();
    }
    for format in ["json", "junit", "sarif", "github"] {
        let merged = |order| drills.call(&format!("merge {order} --kept @merged --format {format}"), 1);
        assert_eq!(merged("@1.json @2.json"), merged("@2.json @1.json"), "{format}");
    }
    let file = drills.folder.join("fails.toml");
    fs::write(&file, fs::read_to_string(&file).unwrap().replace("\"10s\"", "\"10001ms\"")).unwrap();
    let other = drills.call("fuzz @fails.toml --seeds 0..16 --keep @found --shard 2/2 --format json", 1);
    fs::write(drills.folder.join("other.json"), other).unwrap();
    drills.call("merge @1.json @other.json", 2);

    let mut report = drills.json("merge @1.json @2.json", 1, "");
    let mut ends = |edit: &dyn Fn(&mut Value), code, says| {
        edit(&mut report);
        fs::write(drills.folder.join("edited.json"), report.to_string()).unwrap();
        drills.says("merge @edited.json", code, says);
    };
    ends(&|report| report["goals"]["a kill"] = 0.into(), 1, "FAIL");
    ends(&|report| report["failures"][0]["liveness"] = true.into(), 3, "FAIL");
    ends(&|report| report["failures"] = Value::Array(Vec::new()), 4, "never reached: a kill");
    ends(&|report| report["goals"]["a kill"] = 1.into(), 0, "PASS");
    ends(&|report| report["basis"]["incomplete"] = 16.into(), 4, "INCOMPLETE");
    ends(&|report| report["void"] = [7].into(), 2, "NO VERDICT");
}

#[test]
fn a_shard_that_played_no_seed_is_missing() {
    let drills = Drills::new(SYSTEM, "idle-shard");
    for shard in [1, 2] {
        let mut report = drills.json(&format!("fuzz @passes.toml --seeds 0..4 --shard {shard}/2"), 0, "");
        if shard == 2 {
            (report["totals"]["seeds"], report["complete"]) = (0.into(), false.into());
        }
        fs::write(drills.folder.join(format!("{shard}.json")), report.to_string()).unwrap();
    }
    drills.says("merge @1.json @2.json --format github", 4, "no result from shard 2/2");
}

#[test]
fn a_key_of_the_file_that_stands_in_a_table_is_sent_to_the_top() {
    for row in rows() {
        let drills = Drills::new(row, "misplaced");
        let file = drills.folder.join("drops.toml");
        let drill = fs::read_to_string(&file).unwrap();
        let config = match row {
            CLUSTER => Some(format!("{drill}[config.cluster]\n")),
            PROGRAMS => Some(format!("{}[{}", drill.replace(row.1, ""), row.1.replacen('.', "]\n", 1))),
            _ => None,
        };
        for text in config.into_iter().chain([drill]) {
            fs::write(&file, text + "fails = \"no_panic\"\n").unwrap();
            drills.says("run @drops.toml --format github", 2, "move it above the first [table]");
        }
    }
}

#[test]
fn github_is_never_given_more_errors_than_it_shows() {
    let drills = Drills::new(SYSTEM, "many");
    let text = fs::read_to_string(drills.folder.join("fails.toml")).unwrap();
    for number in 0..11 {
        let name = format!("copy-{number}");
        fs::write(drills.folder.join(format!("{name}.toml")), text.replacen("fails", &name, 1)).unwrap();
    }
    let out = drills.call("run @ --format github", 1);
    let errors: Vec<&str> = out.lines().filter(|line| line.starts_with("::error ")).collect();
    assert!(errors.len() == 10 && errors[9].contains("5 more"), "{out}");
}

#[test]
fn what_the_topics_show_is_a_valid_scenario() {
    let drills = Drills::new(CLUSTER, "topics");
    let topics =
        ["scenario", "faults", "expectations"].map(|name| drills.call(&format!("help {name}"), 0)).concat();
    let lines = topics.lines().filter_map(|line| line.strip_prefix("  "));
    let lines: Vec<&str> = lines.filter(|line| line.starts_with('[') || line.contains(" = ")).collect();
    assert_eq!(lines.iter().filter(|line| line.starts_with("[[step]]")).count(), 3);
    fs::write(drills.folder.join("topics.toml"), lines.join("\n")).unwrap();
    drills.call("validate @topics.toml", 0);
}

/// Panics in one boot of the campaign, which no seed explains.
#[derive(Clone, Default)]
struct FailsOnce(std::sync::Arc<std::sync::atomic::AtomicU32>);

impl System for FailsOnce {
    type Node = Idle;
    type Config = ();

    fn boot(&self, _: Boot<'_, Self>) -> Idle {
        assert_ne!(self.0.fetch_add(1, std::sync::atomic::Ordering::Relaxed), 40);
        Idle
    }
}

#[test]
fn a_failure_that_does_not_come_again_is_unstable() {
    let drills = Drills::new(SYSTEM, "once");
    let found = drills.folder.join("found");
    let line =
        ["fuzz", "--seeds", "0..50", "--jobs", "1", "--keep", found.to_str().unwrap()].map(str::to_owned);
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let exit = firedrill::command::run(&FailsOnce::default(), &drills.folder, line, &mut out, &mut err);
    let printed = String::from_utf8_lossy(&[out, err].concat()).into_owned();
    assert!(exit.code() == 5 && printed.contains("unstable"), "{printed}");

    // Its drill is kept, but there is no run to replay.
    let files: Vec<_> = fs::read_dir(found).unwrap().map(|file| file.unwrap().path()).collect();
    assert!(matches!(&files[..], [drill] if drill.extension().unwrap() == "toml"), "{files:?}");
}

#[test]
fn the_printed_commands_lead_from_a_campaign_of_our_cluster_to_a_green_regression() {
    let drills = Drills::new(CLUSTER, "loop");
    let printed = |output: &str, verb: &str| {
        let (_, rest) = output.split_once(&format!("firedrill {verb} ")).unwrap();
        format!("{verb} {}", rest.lines().next().unwrap())
    };

    let campaign = drills.call("fuzz --sabotage refutation --keep @findings", 3);
    drills.call(&printed(&campaign, "explain"), 3);
    drills.call(&printed(&campaign, "replay"), 0);
    let run = printed(&drills.call(&format!("{} @kept", printed(&campaign, "keep")), 0), "run");

    // The sabotage stands for the bug.
    drills.says(&format!("{run} --sabotage refutation"), 3, "did not recover within");
    assert!(drills.json(&run, 0, "renew")["seeds_played"].as_u64() > Some(1));
}

#[test]
fn the_cluster_refuses_the_findings_of_a_rust_system() {
    let system = Drills::new(SYSTEM, "own-findings");
    let cluster = Drills { row: CLUSTER, folder: system.folder.clone() };
    system.call("fuzz @fails.toml --fail-fast --keep @shrunk", 1);
    system.call("fuzz @fails.toml --fail-fast --shrink-for 0s --keep @unshrunk", 1);
    fs::write(system.folder.join("old.toml"), "# Run: cargo drill run old.toml\nnodes.count = 2\n").unwrap();

    for line in ["run @shrunk", "run @unshrunk", "run @old.toml", "explain @old.toml", "fuzz @old.toml"] {
        let (code, out, err) = cluster.output(line);
        let said = out + &err;
        assert!(code == 2 && said.contains("your own Rust code"), "{line}: {said}");
    }

    system.call("run @shrunk", 1);
    system.call("run @old.toml", 0);
}

#[test]
fn only_the_cluster_compares_its_recovery_time_with_a_limit() {
    for (row, wording) in [(CLUSTER, "limit"), (SYSTEM, "at most")] {
        let out = Drills::new(row, "recovery").call("run @passes.toml", 0);
        let line = out.lines().find(|line| line.starts_with("  recovered")).unwrap();
        assert!(line.contains(wording), "{line}");
    }
}
