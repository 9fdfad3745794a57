//! The page of programs in a real browser: it tells the bug, and its log is tied to the time axis.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use serde_json::json;

use super::browser::Browser;
use super::pages::{place, seconds_seen, text};
use crate::stacks::{Stack, answers_before_it_syncs, charges_twice, fears_two_faults, waits_for_a_job};

fn open(browser: &mut Browser, stack: &Stack, command: &str) {
    let (_, _, err) = stack.call(command);
    assert!(stack.0.join("page.html").exists(), "{err}");
    browser.open("page", &stack.read("page.html"), "");
}

#[tier::ci]
#[test]
fn a_lost_write_is_on_its_lane_with_its_sync_and_the_operations_that_contradict_each_other() {
    let mut browser = Browser::start("lost-write");
    open(&mut browser, &answers_before_it_syncs(), "report stack.toml -o page.html");
    assert!(text(&mut browser, "#cause").contains("answers at port 9000 while that is not durable"));
    let headline = text(&mut browser, ".broken h2");
    assert!(headline.contains(", but ") && !headline.contains("is linearizable"), "{headline}");
    for (kind, condition, tells) in [
        ("fault", "item.verb === 'kill' && item.lanes[0] === 0", "kill kv"),
        ("loss", "true", "loses it with the power"),
        ("sync", "item.flaw", "The sync never ends"),
        ("operation", "item.is_named && !item.is_read", "on kv: done"),
        ("operation", "item.is_named && item.is_read", "read key"),
    ] {
        let at = place(&mut browser, kind, condition);
        browser.hover(at);
        let tip = text(&mut browser, "#tip");
        assert!(tip.contains(tells), "{kind}: {tip}");
    }
    assert_eq!(
        browser.ask("firedrill.places('operation').filter(({ item }) => item.is_named).length"),
        json!(2)
    );
    assert_eq!(
        browser.ask("firedrill.places('mark').some(({ item }) => item.text.includes('health'))"),
        json!(false)
    );
    assert_eq!(browser.errors, [""; 0]);
}

#[tier::ci]
#[test]
fn the_messages_about_what_the_verdict_names_are_among_the_causes() {
    let mut browser = Browser::start("messages");
    open(&mut browser, &charges_twice(), "report stack.toml -o page.html");
    assert!(text(&mut browser, "#cause").contains("to bank: charge ann-7 key=3"));
    assert_eq!(browser.errors, [""; 0]);
}

#[tier::ci]
#[test]
fn the_page_of_an_app_states_its_failure_and_its_cause_in_the_words_of_an_app() {
    let mut browser = Browser::start("half-open");
    open(&mut browser, &waits_for_a_job("epoll", "restart = 'broker'"), "report stack.toml -o page.html");

    assert!(text(&mut browser, ".broken h2").ends_with("which exits with code 1"));
    assert!(text(&mut browser, "#cause").contains("Cause: worker waits on a half-open connection"));

    let page = text(&mut browser, "main");
    assert!(page.contains("packets") && !page.contains("frames") && !page.contains("engine"), "{page}");
    assert_eq!(browser.errors, [""; 0]);
}

/// Five seconds of 20,000 lines each, and a check that fails.
const CHATTY: &str = "
[service.app]
program = '''sh -c 'sleep 1; for second in 0 1 2 3 4; do sleep 0.5; seq -f \"second $second line %g\" 20000; sleep 0.5; done; sleep 1000' '''
[[check]]
name = 'the books balance'
after_recovery = 'echo 3 cents are missing; false'
";

#[tier::nightly]
#[test]
fn a_long_log_follows_the_time_axis_and_can_be_searched() {
    let mut browser = Browser::start("log");
    open(&mut browser, &Stack::new(CHATTY), "report stack.toml -o page.html");
    let broken = text(&mut browser, ".broken");
    assert!(
        broken.matches("the books balance").count() == 1 && broken.contains("3 cents are missing"),
        "{broken}"
    );
    assert!(text(&mut browser, "#log-count").starts_with("100,0"));
    assert!(
        browser.ask("document.querySelectorAll('#lines p').length").as_u64() < Some(30),
        "only the rows in sight"
    );

    browser.ask("firedrill.look(2.2e6, 2.8e6)");
    browser.settle();
    assert!(
        text(&mut browser, "#log-count").starts_with("20,000 lines")
            && text(&mut browser, "#lines").contains("second 2")
    );

    browser.press("/");
    browser.write("19999");
    assert!(text(&mut browser, "#log-count").starts_with("5 lines"));
    browser.ask("document.querySelector('#lines p').click()");
    let (from, until) = seconds_seen(&mut browser);
    assert!(from < 0.5 && (0.5..1.2).contains(&until), "{from} {until}");
    assert_eq!(browser.errors, [""; 0]);
}

#[tier::ci]
#[test]
fn a_campaign_lists_its_properties_and_its_failures() {
    let mut browser = Browser::start("properties");
    let checks = "[[check]]\nname = 'it runs'\nafter_recovery = 'true'\n[[check]]\nname = 'it balances'\nafter_recovery = 'false'\n";
    let stack = Stack::new(&format!("[service.app]\nprogram = 'sleep 1000'\n{checks}"));
    open(&mut browser, &stack, "fuzz stack.toml --seeds 0..3 --report page.html");
    let properties = text(&mut browser, "#properties").split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(properties.contains("✗ it balances broken in 3 ✓ it runs held in 3"), "{properties}");
    assert!(text(&mut browser, ".broken").contains("it balances"));
    assert_eq!(browser.errors, [""; 0]);
}

#[tier::ci]
#[test]
fn the_page_of_a_campaign_shows_what_was_survived_and_links_each_failing_cell_to_its_drill() {
    let mut browser = Browser::start("survival");
    open(
        &mut browser,
        &fears_two_faults(),
        "fuzz stack.toml --seeds 0..11 --shrink-for 0s --report page.html",
    );

    let first_row = "[...document.querySelector('#survival tbody tr').cells].map((cell) => cell.innerText)";
    let deploy = "deploy\nThe program is asked to stop, and is started again.";
    assert_eq!(browser.ask(first_row), json!([deploy, "✗ FAILED 1 of 1", "not judged"]));
    assert!(text(&mut browser, "#survival").contains("add `failover = true`"));

    let linked = "document.querySelector(document.querySelector('#survival td a').hash).textContent";
    assert!(browser.ask(linked).as_str().is_some_and(|drill| drill.contains("stop = \"app\"")));

    let order = "[...document.querySelectorAll('section.broken, #survival')].map((it) => it.className)";
    assert_eq!(browser.ask(order), json!(["broken", "cover"]));
    let links = "[...document.querySelectorAll('#survival td a')].map((it) => document.querySelectorAll(it.hash).length)";
    assert_eq!(browser.ask(links), json!([1, 1]));
    assert_eq!(browser.errors, [""; 0]);
}

#[tier::ci]
#[test]
fn the_page_of_a_campaign_tells_a_failure_with_two_causes_once() {
    let mut browser = Browser::start("two-causes");
    open(&mut browser, &fears_two_faults(), "fuzz stack.toml --seeds 0..11 --report page.html");

    let cards = browser.ask("[...document.querySelectorAll('section.broken')].map((it) => it.innerText)");
    let cards: Vec<&str> = cards.as_array().unwrap().iter().map(|card| card.as_str().unwrap()).collect();
    let [first, second] = cards[..] else { panic!("{cards:?}") };

    assert!(
        first.contains("Check \"sound\" failed") && first.contains("Needs: stop app (a graceful shutdown)"),
        "{first}"
    );
    assert!(
        !second.contains("Check \"sound\" failed") && second.contains("The same failure after other faults"),
        "{second}"
    );
    assert_eq!(browser.errors, [""; 0]);
}
