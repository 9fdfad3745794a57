//! A failure names a file and commands. They work as they are printed.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::shop::shop;

const TEST: &str = "commands::subject";

/// For campaigns that are too short, or too empty, for any fault to have an effect.
const WITHOUT_EFFECT: &str = "oracles.off.checked = 'no fault has to have an effect'";

/// Passes unless another test starts it.
#[test]
fn subject() {
    let is_defective = std::env::var_os("IS_DEFECTIVE").is_some();
    let is_only_kept = std::env::var_os("ONLY_KEPT").is_some();
    let seeds = if is_only_kept || !is_defective { 3..4 } else { 0..20 };

    // Short reads cannot expose the defect, so with them only a kept drill can fail, whatever a seed generates.
    let faults = if is_only_kept { "fuzz.faults = ['short_reads']" } else { "" };
    shop(!is_defective).scenario(&format!("{WITHOUT_EFFECT}\n{faults}")).fuzz(seeds);
}

/// A copy of the binary in a folder of its own, so that its findings are there, too.
pub(crate) struct Package(pub(crate) PathBuf);

impl Package {
    pub(crate) fn new(name: &str) -> Self {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("turmoil-{name}"));
        let _absent = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).unwrap();
        fs::hard_link(std::env::current_exe().unwrap(), folder.join("suite")).unwrap();
        Self(folder)
    }

    /// Runs a line in a shell, as a user would who has not started it by cargo.
    #[track_caller]
    pub(crate) fn shell(&self, line: &str, code: i32) -> String {
        let mut shell = Command::new("sh");
        shell.args(["-c", line]).current_dir(&self.0).env("IS_DEFECTIVE", "1");
        let output = shell.env_remove("CARGO_PKG_NAME").env_remove("GITHUB_STEP_SUMMARY").output().unwrap();
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{line}\n{printed}");
        printed
    }
}

#[tier::nightly]
#[test]
#[cfg(unix)]
fn a_finding_is_small_and_every_command_works_on_it() {
    let (package, test) = (Package::new("commands"), format!("./suite --exact {TEST}"));
    let failure = package.shell(&test, 101);
    let printed = |part: &str| {
        failure.lines().find(|line| line.contains(part)).unwrap_or_else(|| panic!("{failure}")).trim()
    };
    let (command, file) = printed("--drill explain").split_once(" explain ").unwrap();
    let steps = fs::read_to_string(package.0.join(file)).unwrap().matches("[[step]]").count();
    assert!((1..=2).contains(&steps), "{failure}");

    let says = |line: &str, code, says: &str| {
        let printed = package.shell(line, code);
        assert!(printed.contains(says), "{line}\n{printed}");
    };
    says(printed("--drill explain"), 1, "INFO charged key=0");
    // As `cargo test -q` calls it.
    says(&format!("{command} replay {} --quiet", file.replace(".toml", ".json")), 0, "REPRODUCED");
    says(&format!("unset IS_DEFECTIVE; {command}=2 run"), 2, "--drill=2 selects nothing");
    says(&format!("{command} run {file} --format github"), 1, "::error ");
    says(&format!("{command} shrink {file}"), 0, "[[step]]");
    says(&format!("{command} why {file} --moments 2 --futures 20"), 1, "Chance of failure");
    says(&format!("{command} report {file} --out page.html"), 1, "page.html");
    says(&format!("{command} list words"), 0, "Crashes a host");
    package.shell(&format!("FIREDRILL_OUTPUT=run.json {command} run {file} --format json"), 1);
    let run: Value = serde_json::from_slice(&fs::read(package.0.join("run.json")).unwrap()).unwrap();
    assert_eq!(run["engine"], "turmoil");
    assert!(run["identity"].as_str().unwrap().starts_with("no_panic on customer"), "{run}");

    says(&format!("ONLY_KEPT=1 FIREDRILL_FILE={file} {test}"), 101, "one order is charged once");
    package.shell(&format!("ONLY_KEPT=1 {test}"), 0);
    package.shell(printed("mkdir -p"), 0);
    says(&format!("ONLY_KEPT=1 {test}"), 101, "tests/drills/suite/commands.subject/");
    package.shell(&format!("unset IS_DEFECTIVE; {test}"), 0);
}

/// Both clients fail one assertion after a crash, and one of them after a slow link too, if another test starts it.
#[test]
fn subject_with_two_causes() {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use turmoil::net::{TcpListener, TcpStream};

    let is_defective = std::env::var_os("IS_DEFECTIVE").is_some();
    let drill = firedrill_turmoil::drill(move |sim| {
        sim.host("server", || async {
            let listener = TcpListener::bind("0.0.0.0:1").await?;
            loop {
                let _client_may_be_gone = listener.accept().await?.0.write_u8(1).await;
            }
        });
        for name in ["ann", "bob"] {
            sim.client(name, async move {
                let request = async { TcpStream::connect("server:1").await?.read_u8().await };
                let answer = tokio::time::timeout(std::time::Duration::from_millis(20), request).await;
                assert!(!is_defective || matches!(answer, Ok(Ok(1))), "no answer");
                Ok(())
            });
        }
    });
    drill
        .scenario(&format!("{WITHOUT_EFFECT}\nnet.latency = '3ms'"))
        .fuzz(0..if is_defective { 30 } else { 1 });
}

#[tier::ci]
#[test]
#[cfg(unix)]
fn one_assertion_gives_one_finding_and_one_command_and_is_announced_at_once() {
    let failure = Package::new("one-finding").shell("./suite --exact commands::subject_with_two_causes", 101);

    let counts = ["cp -n", "--drill", "1 finding"].map(|part| failure.matches(part).count());
    assert_eq!(counts, [1; 3], "{failure}");
    assert!(failure.contains("FIREDRILL_SEED="), "{failure}");

    // Only what bypasses the test harness begins with the name of the test.
    for client in ["ann", "bob"] {
        let is_live = |line: &str| {
            line.starts_with("commands::subject_with_two_causes: ✗ seed") && line.contains(client)
        };
        assert!(failure.lines().any(is_live), "{failure}");
    }
}

/// One of its runs never returns, if another test starts it.
#[test]
fn spins() {
    let is_defective = std::env::var_os("IS_DEFECTIVE").is_some();
    let runs = std::sync::atomic::AtomicU64::new(0);
    firedrill_turmoil::drill(move |sim| {
        // The first runs are not those of the campaign's workers.
        let spins = is_defective && runs.fetch_add(1, std::sync::atomic::Ordering::Relaxed) == 8;
        sim.client("client", async move {
            while std::hint::black_box(spins) {
                std::thread::park();
            }
            Ok(())
        });
    })
    .scenario(WITHOUT_EFFECT)
    .fuzz(0..20);
}

#[tier::nightly]
#[test]
#[cfg(unix)]
fn a_task_that_never_yields_fails_its_campaign() {
    let printed = Package::new("spins").shell("./suite --exact commands::spins", 101);
    assert!(printed.contains("never ended") && printed.contains("is that an infinite loop?"), "{printed}");
}

/// Has an expectation that is met before its fault, if another test starts it.
#[test]
fn subject_with_a_warning() {
    let early = "step = [{ at = '5ms', isolate = 'any', for = '1ms' }]\nexpect = [{ by = '1s', event.boots = 'any' }]";
    shop(true).scenario(if std::env::var_os("IS_DEFECTIVE").is_some() { early } else { "" }).run();
}

#[test]
#[cfg(unix)]
fn a_test_that_passes_shows_its_warnings() {
    let package = Package::new("warnings");
    let test = "./suite --exact commands::subject_with_a_warning";
    assert!(package.shell(test, 0).contains("seed 1: warning: expectation: "));

    // A file goes through the command, as those of a state machine's test target do.
    fs::write(package.0.join("idle.toml"), "step = [{ at = '1ms', restart = 'down' }]").unwrap();
    assert!(package.shell(&format!("FIREDRILL_FILE=idle.toml {test}"), 0).contains("had no effect"));
}
