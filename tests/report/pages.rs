//! Pages in a real browser: they open, describe what the mouse points at, filter, search, and jump to a moment.

use std::path::Path;
use std::process::Command;

use firedrill::why::{Event, EventKind, Jump, Point, Varied, Why};
use firedrill_drills::drill::RunOptions;
use firedrill_drills::engine::Wire;
use firedrill_drills::report::page::{About, page};
use firedrill_drills::sabotage;
use firedrill_drills::why::Failing;
use serde_json::{Value, json};

use super::browser::Browser;
use super::{scenario, seen};

/// No page is larger, however long the drill.
const BYTES_MAX: usize = 2_000_000;

fn drawn(path: &str, options: &RunOptions) -> String {
    let (trace, outcome) = seen(path, options);
    page(trace, &outcome, About { about: "A story.", reproduce: "firedrill run it", ..About::default() })
}

/// The middle of the first thing of a type that a condition on `item` holds for, in pixels of the window.
#[track_caller]
pub(super) fn place(browser: &mut Browser, kind: &str, condition: &str) -> (f64, f64) {
    let found = browser.ask(&format!(
        "(() => {{ const found = firedrill.places('{kind}').find(({{ item }}) => {condition}); \
         const {{ left, top }} = document.getElementById('diagram').getBoundingClientRect(); \
         return found && [left + found.x, top + found.y]; }})()"
    ));
    let at = |index: usize| found[index].as_f64().unwrap_or_else(|| panic!("no {kind} with {condition}"));
    (at(0), at(1))
}

#[track_caller]
pub(super) fn text(browser: &mut Browser, selector: &str) -> String {
    let text = browser.ask(&format!("document.querySelector('{selector}').innerText"));
    text.as_str().unwrap_or_default().to_owned()
}

pub(super) fn seconds_seen(browser: &mut Browser) -> (f64, f64) {
    let seen = browser.ask("[firedrill.view.from / 1e6, firedrill.view.until / 1e6]");
    (seen[0].as_f64().unwrap_or(f64::NAN), seen[1].as_f64().unwrap_or(f64::NAN))
}

#[tier::nightly]
#[test]
fn a_failover_can_be_pointed_at_filtered_searched_and_linked_to() {
    let mut browser = Browser::start("failover");
    let html = drawn("issuance/failover-drill.toml", &RunOptions::default());
    browser.open("failover", &html, "");
    assert_eq!(browser.ask("document.querySelector('.verdict').innerText"), json!("✓ PASS"));

    let promotion = place(&mut browser, "mark", "item.kind === 'promotion'");
    browser.hover(promotion);
    let told = text(&mut browser, "#tip");
    assert!(told.contains("drill-b promotes itself") && told.contains("89.024 s"), "{told}");
    let changed =
        browser.ask("[...document.querySelectorAll('#tip del, #tip ins')].map((word) => word.innerText)");
    assert!(changed.to_string().contains("drill-a, epoch 0"), "the lease before, struck out: {changed}");

    let arrows = "firedrill.arrows().length";
    browser.ask("firedrill.look(30e6, 33e6)");
    browser.settle();
    let all = browser.ask(arrows).as_u64();
    browser.ask("document.querySelector('.chip[data-id=heartbeat]').click()");
    browser.settle();
    let few = browser.ask(arrows).as_u64();
    assert!(few < all && few > Some(0), "{few:?} of {all:?} arrows are left without heartbeats");

    browser.ask("document.getElementById('search').focus()");
    browser.write("stands down");
    assert_eq!(browser.ask("document.querySelectorAll('#results li').length"), json!(1));
    browser.press("Enter");
    let (from, until) = seconds_seen(&mut browser);
    assert!(from < 116.138 && 116.138 < until && until - from < 60.0, "{from}..{until}");

    browser.open("failover", &html, "#t=88.5..89.5");
    assert_eq!(seconds_seen(&mut browser), (88.5, 89.5));
    let at = browser.ask(
        "(() => { const { left, top } = document.getElementById('diagram').getBoundingClientRect(); \
                          const arrow = firedrill.arrows()[0]; return [left + arrow.x, top + arrow.y]; })()",
    );
    let at = (at[0].as_f64().expect("an arrow is there"), at[1].as_f64().expect("an arrow is there"));
    browser.click(at);
    assert!(browser.ask("document.querySelectorAll('#tip.pinned .steps li').length").as_u64() > Some(0));
    assert_eq!(browser.errors, [""; 0]);
}

#[tier::ci]
#[test]
fn a_broken_invariant_is_marked_with_its_two_facts() {
    let mut browser = Browser::start("broken");
    let refutation = sabotage::find("refutation").expect("the guard exists");
    let options = RunOptions { sabotage: Some(refutation), ..RunOptions::default() };
    browser.open("broken", &drawn("gossip/clock-back-restart.toml", &options), "");
    assert_eq!(
        text(&mut browser, ".broken h2"),
        "the promise earlier_clock_rejoins is not kept for a, but the manual allows only 2.421272 s from 11.050000 s: within 4 (p + L)"
    );
    let at = place(&mut browser, "violation", "true");
    browser.hover(at);
    assert!(text(&mut browser, "#tip").contains("earlier_clock_rejoins"));
    assert_eq!(browser.errors, [""; 0]);
}

/// Pictures are kept beside the tests' other files, for people to look at.
#[tier::nightly]
#[test]
fn clusters_of_any_size_are_drawn_without_an_error() {
    let mut browser = Browser::start("sizes");
    for (name, path) in [
        ("3", "netting/owner-dies-settling.toml"),
        ("5", "issuance/failover-5.toml"),
        ("18", "issuance/failover-18.toml"),
    ] {
        let html = drawn(path, &RunOptions { wire: Some(Wire::Fast), ..RunOptions::default() });
        assert!(html.len() < BYTES_MAX, "{path}: {} bytes", html.len());
        browser.open(name, &html, "");
        let colours = browser.ask(
            "(() => { const canvas = document.getElementById('diagram'); \
             const { data } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height); \
             return new Set(new Uint32Array(data.buffer)).size; })()",
        );
        assert!(colours.as_u64() > Some(50), "{path}: {colours} colours: is anything drawn?");
        let picture = decoded(&browser.picture());
        let to = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("report-{name}.png"));
        std::fs::write(to, picture).expect("a picture can be written");
        assert_eq!(browser.errors, [""; 0], "{path}");
    }
}

/// Runs the command; gives back its exit code and what it said of errors.
fn firedrill(arguments: &[&str]) -> (Option<i32>, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_firedrill"));
    let output = command.args(arguments).current_dir(env!("CARGO_MANIFEST_DIR")).output().expect("it starts");
    (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
}

#[test]
fn the_command_writes_pages_and_ends_as_the_run_did() {
    let page = Path::new(env!("CARGO_TARGET_TMPDIR")).join("command.html");
    let (to, drill) = (page.to_string_lossy(), "scenarios/gossip/clock-back-restart.toml");
    let written = || {
        let html = std::fs::read_to_string(&page).expect("a page was written");
        std::fs::remove_file(&page).expect("it can be removed");
        html
    };
    let (code, _) = firedrill(&["report", drill, "--out", &to]);
    let alone = written();
    assert_eq!(code, Some(0));
    let (code, _) = firedrill(&["run", drill, "--report", &to]);
    assert_eq!((code, written() == alone), (Some(0), true), "both draw the same page");
    let (code, _) = firedrill(&["report", drill, "--sabotage", "refutation", "-o", &to]);
    assert_eq!((code, written().contains("earlier_clock_rejoins is not kept")), (Some(1), true));
    let (code, errors) = firedrill(&["run", "scenarios/gossip", "--report", &to]);
    assert!(code == Some(2) && errors.contains("name one scenario") && !page.exists(), "{errors}");
    let (code, errors) = firedrill(&["report", drill, "-o", "no/such/folder/page.html"]);
    assert!(code == Some(2) && errors.contains("cannot be written"), "{errors}");
}

#[tier::nightly]
#[test]
fn a_campaign_is_drawn_with_what_failed_and_what_was_reached() {
    let mut browser = Browser::start("campaign");
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("campaign");
    let page = folder.with_extension("html");
    let (to, keep) = (page.to_string_lossy(), folder.to_string_lossy());
    let (code, errors) = firedrill(&[
        "fuzz",
        "--seeds",
        "0..50",
        "--sabotage",
        "refutation",
        "--quiet",
        "--keep",
        &keep,
        "--report",
        &to,
    ]);
    assert_eq!(code, Some(3), "{errors}");
    browser.open("campaign", &std::fs::read_to_string(&page).expect("a page was written"), "");
    assert!(text(&mut browser, ".verdict").contains("1 CAUSE"));
    assert!(text(&mut browser, ".broken").contains("views_agree"));
    assert!(text(&mut browser, ".broken h2").contains("it lacks"));
    assert!(browser.ask("document.querySelectorAll('.meter').length").as_u64() > Some(20));
    assert_eq!(browser.errors, [""; 0]);
}

#[tier::nightly]
#[test]
fn the_same_run_gives_the_same_bytes() {
    let options = RunOptions::default();
    let path = "netting/owner-dies-settling.toml";
    assert!(drawn(path, &options) == drawn(path, &options));
}

#[test]
fn no_text_of_a_scenario_ends_the_script_it_stands_in() {
    let (trace, mut outcome) = seen("gossip/pause.toml", &RunOptions::default());
    outcome.scenario = "</script><script>alert(1)</script>".to_owned();
    let html = page(trace, &outcome, About::default());
    let data = html.split("application/json\">").nth(1).and_then(|rest| rest.split("</script>").next());
    let data: Value = serde_json::from_str(data.expect("there is data")).expect("it is whole");
    assert_eq!(data["run"]["name"], json!(outcome.scenario));
    assert!(!html.contains("<script>alert"));
}

/// Base64 as bytes.
fn decoded(text: &str) -> Vec<u8> {
    let value = |letter: u8| match letter {
        b'A'..=b'Z' => u32::from(letter - b'A'),
        b'a'..=b'z' => u32::from(letter - b'a') + 26,
        b'0'..=b'9' => u32::from(letter - b'0') + 52,
        b'+' => 62,
        _ => 63,
    };
    let letters: Vec<u8> = text.bytes().filter(|letter| *letter != b'=').collect();
    let four = |four: &[u8]| {
        let bits = four.iter().fold(0, |bits, letter| bits << 6 | value(*letter)) << (6 * (4 - four.len()));
        bits.to_be_bytes().into_iter().skip(1).take(four.len() - 1).collect::<Vec<u8>>()
    };
    letters.chunks(4).flat_map(four).collect()
}

#[tier::nightly]
#[test]
fn the_chance_of_failure_is_drawn_above_the_lanes_and_a_jump_leads_to_its_event() {
    let mut browser = Browser::start("why");
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join("why-page.html");
    let line = "why scenarios/gossip/clock-back-restart.toml --sabotage refutation --moments 4 --futures 30 --report";
    let ran = Command::new(env!("CARGO_BIN_EXE_firedrill")).args(line.split(' ')).arg(&file).output();
    assert_eq!(ran.expect("the binary runs").status.code(), Some(1));
    browser.open("why", &std::fs::read_to_string(file).expect("the page is written"), "");
    assert!(text(&mut browser, ".why").contains("too late at 11.050 s"));
    assert!(text(&mut browser, ".jumps").contains("is left out"));
    assert!(text(&mut browser, "#chain").contains("sees a"));

    // Between the lines for 0% and 100% there is ink before the last jump, and none after it.
    let ink = browser.ask(
        "(() => { const canvas = document.querySelector('#curve canvas'); return [0.2, 0.9].map((x) => canvas.getContext('2d') \
         .getImageData(x * canvas.width, 0.35 * canvas.height, 1, 0.5 * canvas.height).data.some(Boolean)); })()",
    );
    assert_eq!(ink, json!([true, false]));
    // After it the curves lie on the upper line. They have colour, and the lines are grey.
    let halves = browser.ask(
        "(() => { const canvas = document.querySelector('#curve canvas'); return [0, 0.5].map((y) => canvas.getContext('2d') \
         .getImageData(0.9 * canvas.width, y * canvas.height, 1, 0.5 * canvas.height).data \
         .some((red, at, all) => at % 4 === 0 && Math.abs(red - all[at + 1]) > 50)); })()",
    );
    assert_eq!(halves, json!([true, false]));
    let mark =
        browser.ask("document.querySelector('#curve .jump:last-child').getBoundingClientRect().toJSON()");
    let middle = |side: &str| mark[side].as_f64().expect("a mark is there") + 11.0;
    assert!(
        Some(middle("top"))
            < browser.ask("document.getElementById('diagram').getBoundingClientRect().top").as_f64()
    );
    // Marks that are close push each other aside.
    let (restart, _) = place(&mut browser, "mark", "item.at === 11050000");
    assert!((middle("left") - restart).abs() < 30.0, "the jump is at {mark}, its event at {restart}");
    browser.click((middle("left"), middle("top")));
    let (from, until) = seconds_seen(&mut browser);
    assert!(from < 11.05 && 11.05 < until && until - from < 1.0, "{from}..{until}");
    let told = text(&mut browser, "#tip.pinned");
    assert!(told.contains("11.05") && told.contains("start"), "{told}");
    assert_eq!(browser.errors, [""; 0]);
}

/// The gist of the answer for `two-notes-and-no-seed`, which would take hundreds of runs.
fn decided_by_the_restart() -> Why {
    let at_us = 64_000_000;
    let jump = Jump {
        varied: Varied::Steps,
        before: Point { at_us, futures: 50, failed: 30 },
        after: Point { at_us: at_us + 1, futures: 50, failed: 50 },
        text: String::new(),
        steps: Vec::new(),
        events: vec![Event { at_us, kind: EventKind::Step, text: "restart b".to_owned() }],
        next: None,
        differences: Vec::new(),
    };
    let failure = "views_agree".to_owned();
    Why {
        failure,
        failed_us: 90_500_000,
        summary: Vec::new(),
        curves: Vec::new(),
        jumps: vec![jump],
        runs: 100,
    }
}

#[tier::ci]
#[test]
fn the_page_of_why_tells_what_prepared_a_jump_and_each_line_leads_to_its_moment() {
    let mut browser = Browser::start("chain");
    let path = "regressions/two-notes-and-no-seed.toml";
    let options = RunOptions { sabotage: sabotage::find("rumours_pushed"), ..RunOptions::default() };
    let (trace, outcome) = seen(path, &options);
    let why = Failing::new(&scenario(path), options, &outcome).explanation(decided_by_the_restart());
    browser.open("chain", &page(trace, &outcome, About { why: Some(&why), ..About::default() }), "");
    assert!(text(&mut browser, "#beliefs").contains("note of m\ta\trefuses records"));

    let mut above = None;
    for (says, at, shown) in [
        ("partition [a] [b] [m] for 60 s", 5.0, "partition"),
        ("a: forgets m", 55.052, "a forgets m"),
        ("restart b: the chance of failure rises from 60% to 100%", 64.0, "restart b"),
        ("end of partition", 65.0, "partition"),
        ("does not hold", 80.0, "a sees a, b"),
        ("views_agree", 90.5, "it lacks: [m]"),
    ] {
        let lines = "[...document.querySelectorAll('#chain li')]";
        let place = browser.ask(&format!("{lines}.findIndex((line) => line.innerText.includes('{says}'))"));
        assert!(
            place.as_u64() > above,
            "{says} is missing or out of order: {}",
            text(&mut browser, "#chain")
        );
        above = place.as_u64();
        browser.ask(&format!("{lines}[{place}].querySelector('button').click()"));
        let (from, until) = seconds_seen(&mut browser);
        assert!((from..=until).contains(&at) && until - from < 5.0, "{says}: {from}..{until}");
        let told = text(&mut browser, "#tip.pinned");
        assert!(told.contains(shown), "{says}: {told}");
    }
    assert_eq!(browser.errors, [""; 0]);
}
