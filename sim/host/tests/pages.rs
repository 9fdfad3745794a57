//! The drills of servers in the pages print what the pages show.

use std::fs;
use std::path::Path;

use super::{parse, play};

/// Plays the first drill of this name on a page, and compares what it finds with the output below it.
fn finds_what_the_page_shows(page: &str, name: &str) {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(page);
    let text = fs::read_to_string(&page).expect("a page");
    let titled = text.find(&format!("name = \"{name}\"\n")).expect("the page has the drill");
    let (drill, below) = text[titled..].split_once("```\n").expect("the drill ends");
    let (_, shown) = below.split_once("```text\n").expect("its output is below");
    let (shown, _) = shown.split_once("```").expect("the output ends");

    let outcome = play(&parse(drill).expect("the drill is valid"), 1);
    let found = outcome.violation.expect("the drill fails, as the page says");
    let told = format!("FAIL: {}", found.headline());
    let shown = shown.split_whitespace().collect::<Vec<_>>().join(" ");
    assert_eq!(shown, told, "{}: the output below the drill \"{name}\" is out of date", page.display());
}

#[tier::needs(redis)]
#[test]
fn the_drill_of_redis_prints_what_the_readme_shows() {
    finds_what_the_page_shows("README.md", "redis");
}

#[tier::needs(etcd)]
#[test]
fn the_drill_of_etcd_prints_what_the_reference_shows() {
    finds_what_the_page_shows("docs/reference/stacks.md", "etcd");
}

#[test]
fn the_guide_shows_the_queue_as_it_is() {
    let queue = include_str!("../../../examples/queue/queue.toml");
    let blocks = include_str!("../../../docs/guides/servers.md").split("```toml\n").skip(1);
    let blocks = blocks.filter(|block| !block.starts_with("[visit]") && !block.starts_with("[outside."));
    for section in blocks.flat_map(|block| block.split("```").next().unwrap().split("\n\n")) {
        assert!(queue.contains(section), "{section}");
    }
}
