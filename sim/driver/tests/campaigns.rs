//! Random drills on turmoil, and what becomes of their findings.

use std::fs;
use std::process::Command;

use crate::support::{assert_has, command, folder, scenario};

/// `planted/plant.py` plays this with bugs in the driver.
#[tier::ci]
#[test]
fn the_driver_survives_random_drills() {
    let seeds = std::env::var("FIREDRILL_SEEDS").unwrap_or_else(|_| "0..60".to_owned());
    let keep = folder("survives").display().to_string();

    let report = command(
        &[
            "fuzz",
            "--engine",
            "turmoil",
            "--seeds",
            &seeds,
            "--fail-fast",
            "--shrink-for",
            "0s",
            "--keep",
            &keep,
        ],
        0,
    );
    assert_has(&report, "drills on turmoil");
}

#[tier::ci]
#[test]
fn a_default_campaign_uses_both_engines() {
    let report = command(&["fuzz", &scenario("both", ""), "--seeds", "0..40"], 0);
    assert_has(&report, "on the event engine;");
    assert_has(&report, "on turmoil");

    let pinned = command(&["fuzz", &scenario("both", "engine = 'event'"), "--seeds", "0..40"], 0);
    assert_has(&pinned, "40 drills on the event engine");
}

#[tier::ci]
#[test]
fn a_finding_is_shrunk_explained_and_replayed_on_its_engine() {
    let file = scenario("finding", "config.reports_early = true");
    let keep = folder("finding-kept");
    let keep_in = keep.display().to_string();
    command(
        &["fuzz", &file, "--engine", "turmoil", "--seeds", "0..200", "--fail-fast", "--keep", &keep_in],
        1,
    );

    let kept = |extension: &str| {
        let mut paths = fs::read_dir(&keep).unwrap().map(|entry| entry.unwrap().path());
        let is_finding =
            |path: &std::path::PathBuf| path.file_name().unwrap().to_string_lossy().starts_with("recovers-");
        paths
            .find(|path| is_finding(path) && path.extension().is_some_and(|found| found == extension))
            .unwrap()
            .display()
            .to_string()
    };
    let finding = kept("toml");
    let text = fs::read_to_string(&finding).unwrap();
    assert_has(&text, "engine = \"turmoil\"");
    assert!(text.matches("[[step]]").count() <= 2, "{text}");

    assert_has(&command(&["run", &finding], 1), "engine turmoil");
    assert_has(&command(&["explain", &finding], 1), "has lost");
    assert_has(&command(&["replay", &kept("json")], 0), "REPRODUCED");

    let page = keep.join("page.html").display().to_string();
    command(&["run", &finding, "--report", &page], 1);
    assert_has(&fs::read_to_string(&page).unwrap(), "has lost");

    command(&["run", &scenario("page", ROUGH), "--report", &page], 0);
    assert_has(&fs::read_to_string(page).unwrap(), "beat");
}

const ROUGH: &str = "
    engine = 'turmoil'
    step = [
        { at = '500ms', link = { from = 'all', to = 'all', loss = '2%', duplicate = '2%', reorder = '5%' }, for = '5s' },
        { at = '1s', kill = 'any', for = '150ms', every = '700ms', until = '5s' },
        { at = '1100ms', stop = 'any', every = '900ms', until = '5s' },
        { at = '1105ms', restart = 'down', every = '900ms', until = '5500ms' },
        { at = '2s', isolate = 'a', for = '2500ms' },
        { at = '3s', pause = 'b', for = '1s' },
    ]";

/// tokio numbers its tasks across a process, and drops them in an order that depends on those numbers.
#[test]
fn a_seed_has_the_same_digest_in_two_processes() {
    const CHILD: &str = "DIGEST_OF_CHILD";

    let digest = |test: &str, seed: &str| {
        let printed = command(&["run", &scenario(test, ROUGH), "--seed", seed, "--twice"], 0);
        printed.split_once(" digest ").unwrap().1.split(' ').next().unwrap().to_owned()
    };
    if let Some(path) = std::env::var_os(CHILD) {
        return fs::write(path, digest("digest-child", "7")).unwrap();
    }

    let other = digest("digest", "8");
    let own = digest("digest", "7");
    assert_ne!(own, other);

    let path = folder("digests").join("child");
    let mut child = Command::new(std::env::current_exe().unwrap());
    let ended = child
        .args(["--exact", "campaigns::a_seed_has_the_same_digest_in_two_processes"])
        .env(CHILD, &path)
        .output()
        .unwrap();
    assert!(ended.status.success(), "{ended:?}");
    assert_eq!(fs::read_to_string(path).unwrap(), own);
}
