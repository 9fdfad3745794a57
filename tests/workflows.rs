//! The workflows that `init` writes, run step by step as GitHub would run them. `.ci/workflows` checks them with actionlint.
#![cfg(unix)]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use serde_json::Value;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");
const INSTALL: &str = "Install firedrill";
const PLAY: &str = "Play the drills and the kept findings";
const FUZZ: &str = "Fuzz";

/// A user's repository with one commit. The command is in its folder `bin`, as `cargo install --root` would put it.
struct Repository(PathBuf);

fn printed(output: &Output) -> String {
    String::from_utf8_lossy(&[&*output.stdout, &*output.stderr].concat()).into_owned()
}

impl Repository {
    fn new(name: &str) -> Self {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("workflow-{name}"));
        let _absent = fs::remove_dir_all(&folder);
        fs::create_dir_all(folder.join("bin")).unwrap();
        fs::hard_link(env!("CARGO_BIN_EXE_firedrill"), folder.join("bin/firedrill")).unwrap();

        let repository = Self(folder);
        repository.sh("git init -q && git -c user.name=a -c user.email=a@b -c commit.gpgsign=false commit -q --allow-empty -m first");
        repository
    }

    fn shell(&self, script: &str) -> Command {
        let path = format!("{}:{}", self.0.join("bin").display(), std::env::var("PATH").unwrap());
        let mut shell = Command::new("bash");
        shell.args(["-eo", "pipefail", "-c", script]).current_dir(&self.0).env("PATH", path);
        shell.env_remove("GITHUB_STEP_SUMMARY").env_remove("GIT_DIR");

        // With fixed dates the commit, and so its seeds, are the same in every run.
        shell.envs(["GIT_AUTHOR_DATE", "GIT_COMMITTER_DATE"].map(|name| (name, "2026-01-01T00:00:00Z")));
        shell
            .env("CARGO_TARGET_DIR", self.0.with_file_name("workflow-target"))
            .env("CARGO_NET_OFFLINE", "true");
        shell
    }

    #[track_caller]
    fn sh(&self, script: &str) -> String {
        let output = self.shell(script).output().unwrap();
        assert!(output.status.success(), "{script}\n{}", printed(&output));
        printed(&output)
    }

    fn write(&self, path: &str, text: &str) {
        let path = self.0.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn replace(&self, path: &str, old: &str, new: &str) {
        let text = fs::read_to_string(self.0.join(path)).unwrap();
        assert!(text.contains(old), "{path} lacks {old}");
        self.write(path, &text.replace(old, new));
    }

    fn steps(&self) -> Vec<Value> {
        let text = fs::read_to_string(self.0.join(".github/workflows/drills.yml")).unwrap();
        let workflow: Value = serde_saphyr::from_str(&text).unwrap();
        assert!(workflow["on"]["schedule"][0]["cron"].is_string(), "{text}");
        workflow["jobs"]["drills"]["steps"].as_array().unwrap().clone()
    }

    /// Runs the job with firedrill in its cache. Exactly these steps have to fail. Returns the files of its artifact.
    #[track_caller]
    fn job(&self, event: &str, failing: &[&str]) -> Vec<String> {
        // The other budget is not set, so a step that took it would fail.
        let budget = if event == "schedule" { "NIGHTLY_BUDGET" } else { "BUDGET" };
        let shrink_for = if event == "schedule" { "NIGHTLY_SHRINK_FOR" } else { "SHRINK_FOR" };
        let variables =
            [("GITHUB_EVENT_NAME", event), ("GITHUB_RUN_NUMBER", "7"), (budget, "6s"), (shrink_for, "6s")];
        let mut failed = Vec::new();
        let mut log = String::new();
        let mut uploaded = String::new();

        self.sh("rm -rf findings");
        for step in self.steps() {
            let is_due = match step["if"].as_str() {
                None => failed.is_empty(),
                Some("${{ failure() }}") => !failed.is_empty(),
                Some("${{ always() }}" | "${{ !cancelled() && steps.play.outcome != 'skipped' }}") => true,
                Some("${{ steps.cache.outputs.cache-hit != 'true' }}") => false,
                Some(other) => panic!("this test cannot evaluate {other}"),
            };

            if is_due && let Some(script) = step["run"].as_str() {
                let output = self.shell(script).envs(variables).output().unwrap();
                log += &printed(&output);
                failed.extend((!output.status.success()).then(|| step["name"].as_str().unwrap().to_owned()));
            } else if is_due && step["uses"] == "actions/upload-artifact@v7" {
                uploaded = self.sh(&format!("find {} -type f | sort", step["with"]["path"]));
            }
        }

        assert_eq!(failed, failing, "{log}");
        assert!(uploaded.contains("campaign.html") && !uploaded.contains(':'), "{uploaded}");
        uploaded.lines().map(str::to_owned).collect()
    }

    /// A push finds the defect, and uploads it with its page. Once this command has kept it, playing the drills fails, too.
    #[track_caller]
    fn finds_and_keeps(&self, command: &str) -> String {
        let uploaded = self.job("push", &[FUZZ]);
        let finding = uploaded.iter().find(|file| file.ends_with(".toml")).expect("a finding is uploaded");
        assert!(uploaded.contains(&finding.replace(".toml", ".html")), "{uploaded:?}");

        let text = self.sh(&format!("{command} keep {finding} >/dev/null && cat {finding}"));
        let play = self.steps().into_iter().find(|step| step["name"] == PLAY).unwrap();
        let output = self.shell(play["run"].as_str().unwrap()).output().unwrap();
        let name = finding.rsplit('/').next().unwrap();
        assert!(!output.status.success() && printed(&output).contains(name), "{}", printed(&output));
        text
    }

    /// What the step that installs firedrill asks of cargo, or else its error. No variable of the repository is set.
    fn installs(&self) -> String {
        let step = self.steps().into_iter().find(|step| step["name"] == INSTALL).unwrap();
        let url = step["env"]["FIREDRILL_GIT"].as_str().unwrap().replace("${{ vars.FIREDRILL_GIT }}", "");
        let script =
            format!("rustup() {{ :; }}; cargo() {{ echo \"$@\"; }}\n{}", step["run"].as_str().unwrap());
        printed(&self.shell(&script).env("FIREDRILL_GIT", url).output().unwrap())
    }

    /// Makes it a package that builds offline, with our own versions.
    fn add_package(&self, dependencies: &str) {
        let head = "[package]\nname = 'mine'\nedition = '2024'\n[workspace]\n[profile.dev]\ndebug = false\n";
        self.write("Cargo.toml", &format!("{head}[dependencies]\n{dependencies}"));
        self.write("src/lib.rs", "");
        fs::copy(Path::new(ROOT).join("Cargo.lock"), self.0.join("Cargo.lock")).unwrap();
    }
}

#[tier::needs(git)]
#[test]
fn the_workflow_installs_from_where_the_binary_came_from() {
    let repository = Repository::new("source");
    let installed_from = |source: &str| {
        repository
            .write(".crates.toml", &format!("[v1]\n'firedrill-cli 0.1.3 ({source})' = ['firedrill']\n"));
        repository.sh("firedrill init --force")
    };

    installed_from("git+https://me:token@git.example/tools/firedrill?branch=main#1a2b3c");
    let expected =
        "+stable install --locked --git https://git.example/tools/firedrill --rev 1a2b3c firedrill-cli\n";
    assert_eq!(repository.installs(), expected);

    repository.add_package("");
    let manifest = repository.sh("firedrill init --system >/dev/null && cat Cargo.toml");
    assert!(
        manifest.ends_with("git = \"https://git.example/tools/firedrill\"\nrev = \"1a2b3c\"\n"),
        "{manifest}"
    );

    repository.sh("firedrill init --force --from ssh://git@git.example/fork");
    assert!(repository.installs().contains("--git ssh://git@git.example/fork firedrill-cli"));

    // This git hides the origin of the checkout that the tests were built in.
    repository.sh("printf '#!/bin/sh\\nexit 1\\n' >bin/git && chmod +x bin/git");
    assert!(installed_from("git+file:///firedrill#1a2b3c").contains("--from URL"));
    assert!(repository.installs().contains("FIREDRILL_GIT: set this repository variable"));
}

#[tier::needs(git)]
#[test]
fn init_says_what_would_keep_the_workflow_from_running() {
    let repository = Repository::new("obstacles");
    let manifest = "[package]\nname = 'mine'\n[dependencies]\nfiredrill-core.path = '/core'\nother.path = '../other'\n\
                    [dev-dependencies]\nfiredrill-host.path = '/host'\n";
    repository.write("crates/mine/Cargo.toml", manifest);

    let advice = repository.sh(&format!("cd crates/mine && firedrill init --system --from '{ROOT}'"));
    let to_add = Vec::from_iter(advice.lines().filter_map(|line| line.strip_prefix("  cargo add ")));
    assert_eq!(
        to_add,
        [
            "firedrill-core --git URL",
            "--dev firedrill-host --git URL",
            "firedrill-machine --git URL",
            "firedrill-driver --git URL",
            "--dev firedrill --git URL",
            "--dev firedrill-sim-driver --git URL"
        ]
    );
    assert!(advice.contains("`working-directory: crates/mine`"), "{advice}");

    assert!(!repository.sh("firedrill init").contains("working-directory"));
}

#[tier::needs(git)]
#[test]
fn init_refuses_a_test_target_or_a_commit_that_cannot_be_one() {
    let repository = Repository::new("refusals");
    repository.add_package("");

    for (options, says) in [
        ("--turmoil absent", "no such test target"),
        ("--from 'https://git.example/x#a b'", "a commit or a tag"),
    ] {
        let output = repository.shell(&format!("firedrill init {options}")).output().unwrap();
        assert!(output.status.code() == Some(2) && printed(&output).contains(says), "{}", printed(&output));
        assert!(!repository.0.join(".github").exists());
    }
}

#[tier::nightly]
#[test]
fn the_workflow_of_the_cluster_finds_a_failure_and_keeps_it() {
    let repository = Repository::new("cluster");
    repository.sh("firedrill init");
    repository.job("schedule", &[]);

    let too_strict = "time_limit = '10s'\nnodes.count = 3\n[[expect]]\nnever = { event.suspect = 'any' }\nin_fuzz = 'every'\n";
    repository.write("scenarios/failover.toml", too_strict);
    let finding = repository.finds_and_keeps("firedrill");
    assert!(finding.contains("--profile"), "{finding}");
}

#[tier::nightly]
#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn the_workflow_of_a_program_is_red_until_the_fix() {
    let repository = Repository::new("program");
    repository.write("server.sh", "mkdir lock || exit 1\nsync\nexec sleep 1000\n");
    repository.sh("firedrill init --program 'sh server.sh'");
    repository.replace("first-drill.toml", "kill = ", "pause = ");
    repository.replace("first-drill.toml", "time_limit = ", "fuzz.must_judge = 'nothing'\ntime_limit = ");
    repository.finds_and_keeps("firedrill");

    repository.write("server.sh", "mkdir -p lock\nsync\nexec sleep 1000\n");
    repository.job("schedule", &[]);
}

#[tier::nightly]
#[test]
fn the_workflow_of_a_state_machine_is_red_until_the_fix() {
    let repository = Repository::new("system");
    repository.add_package("");
    let advice = repository.sh(&format!("firedrill init --system --from '{ROOT}'"));
    assert!(advice.contains("cargo add --dev firedrill --git URL"), "{advice}");

    let recovers = "registers: startup.recovered.iter()";
    let forgets = "registers: startup.recovered[..0].iter()";
    repository.write("scenarios/power-loss.toml", "time_limit = '2s'\nnodes.count = 3\n");
    repository.replace("src/registers.rs", recovers, forgets);
    repository.finds_and_keeps("cargo drill");

    repository.replace("src/registers.rs", forgets, recovers);
    repository.job("schedule", &[]);
}

/// The shop, with a test that injects no faults by itself.
const TURMOIL_TEST: &str = r#"
mod services;
use turmoil::net;

mod orders {
    use crate::services::*;

    #[test]
    fn buys_once() {
        firedrill_turmoil::drill(|sim| {
            sim.host("bank", || async { Ok(bank().await?) });
            sim.host("shop", || async { Ok(shop(false).await?) });
            sim.client("customer", async { Ok(customer().await) });
        })
        .spare("bank")
        .run();
    }
}

#[test]
fn without_a_drill() {}
"#;

#[tier::nightly]
#[test]
fn the_workflow_of_turmoil_tests_is_red_until_the_fix() {
    let repository = Repository::new("turmoil");
    repository.add_package(
        "turmoil = '0.7'\ntokio = '1'\ntracing = { version = '0.1', default-features = false }\n",
    );
    repository.write("tests/shop/main.rs", TURMOIL_TEST);
    repository.write("tests/shop/services.rs", include_str!("../sim/examples/shop/services.rs"));
    repository.sh(&format!("firedrill init --turmoil shop --from '{ROOT}'"));
    repository.finds_and_keeps("cargo test -q --test shop -- --exact orders::buys_once -- --drill");

    repository.replace("tests/shop/main.rs", "shop(false)", "shop(true)");
    repository.job("schedule", &[]);
}

#[tier::needs(git)]
#[test]
fn the_tests_take_firedrill_from_where_the_library_does() {
    let repository = Repository::new("one-source");
    repository.add_package("firedrill-turmoil = { path = '../elsewhere', optional = true }\n");
    repository.write("tests/shop.rs", "");

    repository.sh("firedrill init --turmoil shop");

    let manifest: toml::Table = fs::read_to_string(repository.0.join("Cargo.toml")).unwrap().parse().unwrap();
    let for_tests = &manifest["dev-dependencies"]["firedrill-turmoil"];
    assert_eq!(for_tests.as_table(), Some(&toml::toml! { path = "../elsewhere" }));
}
