//! The table of promises as a page of the manual.

use super::row::Promise;
use super::table::SECTIONS;

/// The text of `docs/cluster/promises.md`.
pub fn promises_page() -> String {
    let mut page = include_str!("page-head.md").to_owned();

    for (heading, promises) in SECTIONS {
        let (untimed, timed): (Vec<&Promise>, Vec<&Promise>) =
            promises.iter().partition(|promise| promise.is_left_to_invariant());
        let linked = |promise: &Promise| format!("[`{}`]({})", promise.name, link(promise.source));

        page.push_str(&format!("\n## {heading}\n\n| promise | what a caller gets | deadline | fewest nodes |\n|---|---|---|--:|\n"));
        for promise in timed {
            let fewest_nodes = promise.needs.nodes.start();
            let name = linked(promise);
            let claim = promise.claim;
            let deadline = promise.deadline();
            page.push_str(&format!("| {name} | {claim} | {deadline} | {fewest_nodes} |\n"));
        }

        // The specifications state these in full, and `list promises` prints their claims.
        if !untimed.is_empty() {
            let names: Vec<String> = untimed.into_iter().map(linked).collect();
            page.push_str(&format!("\nJudged by other invariants:\n{}.\n", names.join(",\n")));
        }
    }

    page + "\n" + include_str!("page-tail.md")
}

/// The link to a source such as `src/core/spec/netting.md, Take-over`, from a page in `docs/cluster`.
fn link(source: &str) -> String {
    let (path, heading) = source.split_once(", ").expect("a source names a page and a heading");
    let page = path.strip_prefix("docs/cluster/").map_or_else(|| format!("../../{path}"), str::to_owned);
    format!("{page}#{}", heading.to_lowercase().replace(' ', "-"))
}
