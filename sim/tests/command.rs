//! The command of a system that is not ours, by its command line: what it says to people, scripts and CI.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use firedrill::exit::Exit;
use serde_json::Value;

use crate::store::Store;

/// A folder of scenarios for one test.
struct Folder(PathBuf);

impl Folder {
    fn new(name: &str) -> Self {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("command-{name}"));
        if folder.exists() {
            fs::remove_dir_all(&folder).expect("an old folder can be removed");
        }
        fs::create_dir_all(&folder).expect("a folder can be made");
        Self(folder)
    }

    /// A server that loses power, with this defect, and with more at the end of its file.
    fn drill(self, name: &str, defect: &str, more: &str) -> Self {
        let text = format!(
            "name = \"{name}\"\nabout = \"The server loses power.\"\ntime_limit = \"6s\"\nnodes.count = 1\n\
             config.defect = \"{defect}\"\n\n[[step]]\nat = \"3s\"\nkill = \"a\"\n\n\
             [[step]]\nat = \"4s\"\nrestart = \"a\"\n{more}"
        );
        fs::write(self.0.join(format!("{name}.toml")), text).expect("a file can be written");
        self
    }

    /// Calls the command, with `FOLDER` for this one: how it ended, and what it said on either stream.
    fn call(&self, line: &str) -> (Exit, String, String) {
        let folder = self.0.display().to_string();
        let arguments = line.split(' ').map(|word| word.replace("FOLDER", &folder));
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let exit = firedrill::command::run(&Store, &self.0, arguments, &mut out, &mut err);
        let text = |bytes: Vec<u8>| {
            let text = String::from_utf8(bytes).expect("it is text");
            anstream::adapter::strip_str(&text).to_string().replace(&folder, "FOLDER")
        };
        (exit, text(out), text(err))
    }

    /// The same command in a process of its own.
    fn process(&self, line: &str) -> Child {
        let mut command = Command::new(std::env::current_exe().expect("this program"));
        command.args(["--exact", "command::in_a_process", "--ignored", "--nocapture"]);
        command.env(FOLDER, &self.0).env(LINE, line).stdout(Stdio::piped()).stderr(Stdio::piped());
        command.spawn().expect("a process")
    }

    /// What it said of this folder.
    fn path(&self, said: &str) -> String {
        said.replace("FOLDER", &self.0.display().to_string())
    }

    /// What it says in JSON, an object a line.
    fn objects(&self, line: &str) -> (Exit, Vec<Value>) {
        let (exit, out, err) = self.call(line);
        let object = |line| serde_json::from_str(line).unwrap_or_else(|why| panic!("{why}: {line}\n{err}"));
        (exit, out.lines().map(object).collect())
    }
}

const HAS_MANY_KEYS: &str = "\n[[expect]]\nat_end = { keys = 999 }\n";

#[test]
fn every_finding_points_to_its_line_and_says_how_to_see_it_again() {
    let folder = Folder::new("github")
        .drill("good", "none", "")
        .drill("missed", "none", HAS_MANY_KEYS)
        .drill("panics", "panics", "");
    let (exit, out, _) = folder.call("run --format github");
    assert_eq!(exit, Exit::Violated);
    let errors: Vec<&str> = out.lines().filter(|line| line.starts_with("::error ")).collect();
    let [missed, panics] = errors[..] else { panic!("{out}") };
    assert!(missed.contains("missed.toml,line=15,col=1,title=missed%3A expectation"), "{missed}");
    assert!(panics.contains("panics.toml,line=1,col=1,title=panics%3A no_panic"), "{panics}");
    assert!(panics.contains(" run FOLDER/panics.toml --seed 1"), "{panics}");
    assert!(out.ends_with("::notice title=firedrill run::2 of 3 drills failed\n"), "{out}");

    let (_, out, _) = folder.call("run --format junit");
    assert!(out.contains("tests=\"3\" skipped=\"0\" failures=\"2\" errors=\"0\""), "{out}");
}

#[test]
fn every_file_that_is_not_valid_is_reported_before_anything_runs() {
    let folder = Folder::new("invalid")
        .drill("good", "none", "")
        .drill("one", "none", "\nsteps = 3\n")
        .drill("two", "no_such_defect", "");
    let (exit, out, err) = folder.call("run --format github");
    assert_eq!(exit, Exit::Invalid);
    assert_eq!(out.matches("::error ").count(), 2, "{out}");
    assert!(out.contains("one.toml,line=15,col=1") && out.contains("two.toml,line=5,"), "{out}");
    assert!(err.contains("one.toml") && err.contains("two.toml"), "{err}");
}

#[test]
fn a_defect_that_is_known_is_no_finding_until_it_is_fixed() {
    let known = |defect| {
        let folder = Folder::new(&format!("known-{defect}")).drill("drill", defect, "");
        let file = folder.0.join("drill.toml");
        let text = fs::read_to_string(&file).expect("it is there");
        fs::write(&file, format!("fails = \"no_panic\"\n{text}")).expect("it can be written");
        folder.call("run --format github")
    };
    let (exit, out, _) = known("panics");
    assert!(exit == Exit::Pass && !out.contains("::error"), "{out}");
    let (exit, out, _) = known("none");
    assert!(exit == Exit::Violated && out.contains("remove `fails`"), "{out}");
}

#[test]
fn twice_compares_the_runs_of_every_drill() {
    let folder = Folder::new("twice").drill("a", "none", "").drill("b", "shares_state", "");
    assert_eq!(folder.call("run").0, Exit::Pass, "only the first is compared");
    let (exit, out, _) = folder.call("run --twice");
    assert!(
        exit == Exit::NotDeterministic && out.contains("NOT DETERMINISTIC: two runs of one seed"),
        "{out}"
    );
    let (exit, out, _) = folder.call("run --twice --format github");
    assert!(exit == Exit::NotDeterministic && out.contains("title=b%3A not_deterministic"), "{out}");
    let (exit, replays) = folder.objects("replay --format json");
    let verdicts: Vec<&Value> = replays.iter().map(|replay| &replay["verdict"]).collect();
    assert_eq!(
        (exit, verdicts),
        (Exit::NotDeterministic, vec![&"reproduced".into(), &"not_deterministic".into()])
    );
}

#[tier::nightly]
#[test]
fn the_shards_of_a_campaign_find_what_one_machine_would() {
    let folder = Folder::new("shards").drill("like", "answers_early", "");
    let found = |shard: &str| {
        let line =
            format!("fuzz FOLDER/like.toml --seeds 0..60 --keep FOLDER/found --quiet --format json{shard}");
        let (exit, objects) = folder.objects(&line);
        assert_eq!(exit, Exit::Violated, "{objects:?}");
        let failures = objects[0]["failures"].as_array().expect("there are some");
        let seeds = failures.iter().flat_map(|failure| failure["seeds"].as_array().expect("seeds"));
        let seeds: BTreeSet<u64> = seeds.filter_map(Value::as_u64).collect();
        (objects[0]["played"].as_u64().expect("a number"), seeds)
    };
    let (whole, [one, other]) = (found(""), [found(" --shard 1/2"), found(" --shard 2/2")]);
    assert_eq!((whole.0, one.0, other.0), (60, 30, 30));
    assert!(one.1.is_disjoint(&other.1));
    assert_eq!(one.1.union(&other.1).copied().collect::<BTreeSet<u64>>(), whole.1);
}

#[test]
fn a_campaign_reports_each_kind_of_failure_at_the_drill_that_it_keeps() {
    let folder = Folder::new("campaign").drill("like", "panics", "");
    let line = "fuzz --like FOLDER/like.toml --seeds 0..20 --keep FOLDER/found --format github";
    let (exit, out, _) = folder.call(line);
    assert_eq!(exit, Exit::Violated);
    let error = out.lines().find(|line| line.contains("title=no_panic")).unwrap_or_else(|| panic!("{out}"));
    let kept = fs::read_dir(folder.0.join("found")).expect("a folder").flatten().map(|file| file.file_name());
    let kept: Vec<String> = kept.map(|name| name.to_string_lossy().into_owned()).collect();
    assert!(kept.iter().any(|name| error.contains(&format!("found/{name},line=1"))), "{kept:?}: {error}");
    assert!(error.contains("like.toml"), "the command plays the same drills: {error}");
}

#[test]
fn a_finding_replaces_only_what_the_same_drill_and_seed_gave() {
    let folder = Folder::new("kept").drill("one", "panics", "").drill("other", "panics", "");
    let find = |like: &str| {
        let (_, campaigns) = folder.objects(&format!(
            "fuzz FOLDER/{like}.toml --seeds 0..9 --keep FOLDER/found --quiet --format json"
        ));
        let failure = &campaigns[0]["failures"][0];
        let file = folder.path(failure["file"].as_str().expect("it fails"));
        let kept = fs::read_to_string(&file).expect("the finding is where the report says");
        assert_eq!(folder.path(failure["scenario"].as_str().expect("a drill")), kept);
        assert!(kept.contains(&format!("/{like}.toml.\"")), "it says where it comes from: {kept}");
        (file, kept)
    };
    let (one, other) = (find("one"), find("other"));
    assert_eq!(fs::read_to_string(&one.0).expect("it is still there"), one.1);
    assert_eq!(one.0.replace(".toml", "-2.toml"), other.0);
    assert_eq!((find("one"), find("other")), (one, other), "a campaign again gives the same files");
}

#[test]
fn options_are_read_as_our_own_command_reads_them() {
    let folder = Folder::new("options").drill("drill", "none", "");
    let campaign = "fuzz FOLDER/drill.toml --seeds 0..3 --keep FOLDER/found --quiet";
    assert_eq!(folder.call(&format!("{campaign} --budget 5min")).0, Exit::Pass);
    for (option, says) in [
        ("--budget 5", "write a number and its unit"),
        ("--shard 5/3", "there is no shard 5 of 3"),
        ("--shard auto", "JOB_COMPLETION_INDEX, which is not set"),
        ("--jobs 0", "from 1 to 1024"),
    ] {
        let (exit, _, err) = folder.call(&format!("{campaign} {option}"));
        assert!(exit == Exit::Invalid && err.contains(says), "{option}: {err}");
    }
}

#[test]
fn the_exit_code_says_what_went_wrong() {
    let code = |defect: &str, line: &str| Folder::new(defect).drill("drill", defect, "").call(line).0.code();
    assert_eq!(code("none", "run"), 0);
    assert_eq!(code("panics", "run"), 1);
    assert_eq!(code("falls_silent", "run"), 3);
    assert_eq!(code("none", "shrink FOLDER/drill.toml"), 4);
    assert_eq!(Folder::new("empty").call("run").0.code(), 4);
}

#[test]
fn a_story_for_scripts_has_what_people_are_told() {
    let folder = Folder::new("story").drill("drill", "falls_silent", "");
    let (exit, stories) = folder.objects("explain FOLDER/drill.toml --format json");
    let story = &stories[0];
    assert_eq!((exit, &story["violation"]["oracle"]), (Exit::Liveness, &"answers_clients".into()));
    assert_eq!(story["beliefs"][0]["subject"], "keys");
    let needed = &story["takes"]["steps"][1];
    assert_eq!(
        (&needed["step"], &needed["without"]),
        (&"restart a at 4 s".into(), &"passes".into()),
        "{story}"
    );
}

#[test]
fn one_run_is_drawn_for_other_tools() {
    let folder = Folder::new("drawn").drill("drill", "none", "");
    let (exit, out, err) = folder.call("run --format perfetto");
    assert!(
        exit == Exit::Pass && err.contains("drill: pass; open the file in https://ui.perfetto.dev"),
        "{err}"
    );
    let trace: Value = serde_json::from_str(&out).expect("it is JSON");
    let events = trace["traceEvents"].as_array().expect("events");
    let rows = events.iter().filter(|event| event["name"] == "thread_name");
    let rows: BTreeSet<&str> = rows.filter_map(|row| row["args"]["name"].as_str()).collect();
    assert!(rows.is_superset(&["faults", "state", "keys"].into()), "{rows:?}");

    let (_, out, _) = folder.call("run --format mermaid");
    for line in ["sequenceDiagram", "participant n0 as a", "Note over n0: 3 s: ▲ kill a", "keys: "] {
        assert!(out.contains(line), "{line}: {out}");
    }
    let (exit, _, err) = folder.drill("other", "none", "").call("run --format mermaid");
    assert!(exit == Exit::Invalid && err.contains("--format mermaid shows one run"), "{err}");
}

#[test]
fn a_run_is_watched_on_a_lane_for_each_node_and_at_once_where_nobody_looks() {
    let folder = Folder::new("watched").drill("drill", "none", "");
    let (exit, out, _) = folder.call("run --watch");
    let out = anstream::adapter::strip_str(&out).to_string();
    assert!(exit == Exit::Pass && out.contains("PASS"), "{out}");
    let killed = out.lines().find(|line| line.ends_with("kill a")).unwrap_or_else(|| panic!("{out}"));
    assert_eq!(killed.split_whitespace().collect::<Vec<_>>(), ["3.000", "s", "▲", "▲", "kill", "a"]);
    assert_eq!(folder.call("run --speed 2x").0, Exit::Invalid, "there is nothing to watch");
}

#[test]
fn ctrl_c_ends_a_campaign_with_what_it_has_found() {
    let folder = Folder::new("interrupted").drill("drill", "panics", "");
    let line = format!("fuzz FOLDER/drill.toml --seeds 0..{} --keep FOLDER/found --jobs 1", u64::MAX);
    let mut process = folder.process(&line);
    let mut err = BufReader::new(process.stderr.take().expect("it is piped")).lines();
    let failed = err.find(|line| {
        line.as_ref().is_ok_and(|line| line.contains(" fails: ") && line.contains("ten writes"))
    });
    assert!(failed.is_some(), "the first failure is reported at once");
    let interrupt = format!("kill -INT {}", process.id());
    assert!(Command::new("sh").args(["-c", &interrupt]).status().is_ok_and(|status| status.success()));
    // It would go on for ever.
    let mut has_ended = || {
        std::thread::sleep(std::time::Duration::from_millis(50));
        process.try_wait().expect("it can be waited for").is_some()
    };
    let ends = (0..600).any(|_| has_ended());
    if !ends {
        process.kill().expect("it runs");
    }
    assert!(ends, "Ctrl-C ends it");
    let shrinks = err.any(|line| line.is_ok_and(|line| line.contains("shrinking")));
    assert!(!shrinks, "Ctrl-C skips the shrinking");
    let ended = process.wait_with_output().expect("it has ended");
    let out = String::from_utf8_lossy(&ended.stdout);
    assert_eq!(ended.status.code(), Some(Exit::Violated.code().into()), "{out}");
    assert!(out.contains("identity  no_panic") && out.contains("FAIL"), "{out}");
    assert!(fs::read_dir(folder.0.join("found")).is_ok_and(|mut files| files.next().is_some()), "{out}");
}

#[test]
fn a_client_with_patience_is_given_the_time_to_ask_again() {
    let folder = Folder::new("patient").drill("drill", "overlooks", "\n[clients]\npatience = \"20s\"\n");
    let (exit, out, err) = folder.call("run");
    assert_eq!(exit, Exit::Pass, "{out}{err}");
}

#[test]
fn clients_that_seldom_ask_still_read_everything_once_more() {
    let (exit, out, _) =
        Folder::new("seldom").drill("drill", "none", "\n[clients]\nevery = \"1h\"\n").call("run");
    assert_eq!(exit, Exit::Pass, "{out}");
}

#[test]
fn who_leaves_unasked_and_what_panics_is_named() {
    for (defect, oracle, fact) in
        [("leaves", "stays_up", "a exited without being asked to"), ("misleads", "is_plain", "misled")]
    {
        let (_, runs) = Folder::new(defect).drill("drill", defect, "").objects("run --format json");
        let broken = &runs[0]["violation"];
        assert_eq!(broken["oracle"], oracle, "{broken}");
        assert!(broken["fact"].as_str().is_some_and(|said| said.contains(fact)), "{broken}");
    }
}

#[tier::nightly]
#[test]
fn a_node_that_computes_without_end_is_reported_while_it_does() {
    let folder = Folder::new("loops").drill("drill", "loops", "");
    let mut process = folder.process("run");
    let err = BufReader::new(process.stderr.take().expect("it is piped")).lines();
    let told = err.map_while(Result::ok).find(|line| line.contains("drill, seed 1: since "));
    process.kill().and_then(|()| process.wait()).expect("it ends");
    let told = told.expect("it is reported");
    assert!(told.contains("infinite loop"), "{told}");
}

#[test]
fn two_drills_of_one_name_are_told_apart_before_they_run() {
    let folder = Folder::new("twins").drill("one", "none", "");
    fs::copy(folder.0.join("one.toml"), folder.0.join("two.toml")).expect("a file can be copied");
    let (exit, _, err) = folder.call("validate");
    assert!(exit == Exit::Invalid && err.contains("has the name `one`, and so has"), "{err}");
}

/// The folder and the arguments of a command in a process of its own.
const FOLDER: &str = "FIREDRILL_TEST_FOLDER";
const LINE: &str = "FIREDRILL_TEST_LINE";

#[test]
#[ignore = "another test starts it in a process of its own"]
fn in_a_process() {
    let (Ok(folder), Ok(line)) = (std::env::var(FOLDER), std::env::var(LINE)) else { return };
    let arguments = line.split(' ').map(|word| word.replace("FOLDER", &folder));
    let (mut out, mut err) = (anstream::AutoStream::never(std::io::stdout()), std::io::stderr());
    let exit = firedrill::command::run(&Store, folder.as_ref(), arguments, &mut out, &mut err);
    std::process::exit(exit.code().into());
}

#[test]
fn a_panic_names_the_node_and_what_it_handled() {
    let folder = Folder::new("panics").drill("drill", "panics", "");
    let (_, runs) = folder.objects("run --format json");
    let broken = &runs[0]["violation"];
    assert_eq!(broken["nodes"], serde_json::json!(["a"]));
    let fact = broken["fact"].as_str().expect("a text");
    assert!(fact.starts_with("a client asks a: a panic at "), "{fact}");
}

#[test]
fn a_cluster_that_nobody_brought_back_has_not_recovered() {
    let stays_down = "\n[[step]]\nat = \"5s\"\nkill = \"a\"\n";
    let folder = Folder::new("down").drill("drill", "none", stays_down);
    let (_, out, _) = folder.call("run");
    assert!(out.contains("no node is up: nothing was left that could recover"), "{out}");
    let (_, out, _) = folder.call("explain FOLDER/drill.toml");
    assert!(out.contains("a      process down, since 5.000 s") && !out.contains("keys"), "{out}");
}

#[test]
fn random_drills_that_a_file_asks_for_are_played_by_fuzz() {
    let folder = Folder::new("asks").drill("drill", "none", "\n[fuzz]\nseeds = 3\n");
    let (_, out, _) = folder.call("run");
    assert!(
        out.contains("does not play the random drills of the table [fuzz]")
            && out.contains("FOLDER/drill.toml"),
        "{out}"
    );
    let (exit, out, _) = folder.call("fuzz FOLDER/drill.toml");
    assert!(exit == Exit::Pass && out.contains("PASS  3 drills"), "{out}");
}

#[test]
fn many_seeds_of_a_drill_end_with_how_many_passed() {
    let folder = Folder::new("seeds").drill("drill", "none", "");
    assert!(folder.call("run --seeds 0..5").1.contains("5 seeds played, from 0 on: all pass"));
    let folder = Folder::new("seeds-fail").drill("drill", "panics", "");
    assert!(folder.call("run --seeds 3..5").1.contains("3 is the first of the seeds 3..5 that fails"));
}

#[test]
fn a_path_that_leads_nowhere_is_shown_with_the_folder_it_counts_from() {
    let folder = Folder::new("nowhere");
    let here = std::env::current_dir().expect("a folder");
    for line in ["run no/such.toml", "explain no/such.toml", "fuzz --like no/such.toml"] {
        let (exit, _, err) = folder.call(line);
        let says = format!("error: no/such.toml does not exist in {};", here.display());
        assert!(exit == Exit::Invalid && err.starts_with(&says), "{line}: {err}");
    }
}

#[tier::nightly]
#[test]
fn a_campaign_ends_when_it_is_quiet_and_its_corpus_has_states_in_the_words_of_the_system() {
    let folder = Folder::new("corpus").drill("good", "none", "");
    let corpus = |more: &str| {
        let (exit, mut said) = folder
            .objects(&format!("fuzz FOLDER/good.toml --keep FOLDER/found --steer -q --format json {more}"));
        assert_eq!(exit, Exit::Pass, "{said:?}");
        said[0]["corpus"]["played"] = said[0]["played"].take();
        said[0]["corpus"].take()
    };
    let first = corpus("--until-quiet=40 --jobs 1 --corpus FOLDER/kept");
    assert!(first["is_quiet"] == true && first["quiet_for"] == 40, "{first}");
    assert_eq!(corpus("--until-quiet=40 --jobs 3"), first);

    let files = fs::read_dir(folder.0.join("kept"))
        .unwrap()
        .map(|file| fs::read_to_string(file.unwrap().path()).unwrap());
    assert!(files.into_iter().any(|text| text.contains("first to reach") && text.contains("; keys")));
    assert_eq!(folder.call("run FOLDER/kept").0, Exit::Pass);
    let again = corpus(&format!("--seeds 0..{} --corpus FOLDER/kept", first["kept"].as_u64().unwrap() + 1));
    assert!(
        again["new"] == 0 && again["reached"].as_u64() >= first["reached"].as_u64(),
        "{again} after {first}"
    );

    // What was kept is played with the configuration of today.
    let folder = folder.drill("good", "panics", "");
    let (_, said) = folder.objects(
        "fuzz FOLDER/good.toml --keep FOLDER/found --corpus FOLDER/kept --fail-fast -q --format json",
    );
    assert!(said[0]["failures"][0]["scenario"].to_string().contains("kept/reaches-"), "{said:?}");
}

#[test]
fn every_file_of_a_corpus_that_fails_is_named() {
    for format in ["text", "json", "junit"] {
        let folder = Folder::new("alike")
            .drill("first", "none", HAS_MANY_KEYS)
            .drill("good", "none", "")
            .drill("second", "none", HAS_MANY_KEYS);
        let line = "fuzz FOLDER/good.toml --corpus FOLDER --seeds 10..14 --keep FOLDER/found -q --format";
        let (_, out, err) = folder.call(&format!("{line} {format}"));
        // JSON also says what the drills are like, and how to renew a finding.
        let out = out.replace("\"like\":\"FOLDER/good.toml\"", "");
        let out = out.replace(r#"renew = [\"FOLDER/good.toml\"]"#, "");
        let named = ["first", "good", "second"].map(|name| out.contains(&format!("/{name}.toml")));
        assert_eq!(named, [true, false, true], "{out}{err}");
    }
}

#[test]
fn the_printed_commands_lead_from_a_campaign_to_a_green_regression() {
    let folder = Folder::new("loop").drill("early", "answers_early", "");
    let follow = |output: &str, verb: &str, wanted: Exit| {
        let (_, rest) = output.split_once(&format!(" {verb} FOLDER")).expect(output);
        let (exit, out, err) = folder.call(&format!("{verb} FOLDER{}", rest.lines().next().unwrap()));
        assert_eq!(exit, wanted, "{out}{err}");
        out
    };

    let (_, campaign, _) = folder.call("fuzz FOLDER/early.toml --fail-fast --keep FOLDER/findings");
    follow(&campaign, "explain", Exit::Violated);
    follow(&campaign, "replay", Exit::Pass);
    let kept = follow(&campaign, "keep", Exit::Pass);
    assert!(follow(&kept, "run", Exit::Violated).contains("FAIL: Lost or inconsistent data: "));

    // The defects of this system are switched by its configuration.
    let file = folder.0.join("regressions").read_dir().unwrap().next().unwrap().unwrap().path();
    fs::write(&file, fs::read_to_string(&file).unwrap().replace("answers_early", "none")).unwrap();
    follow(&kept, "run", Exit::Pass);
}
