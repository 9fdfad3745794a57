//! The table of promises as a page of the manual.

use super::row::Promise;
use super::table::SECTIONS;

/// The text of `docs/cluster/promises.md`.
pub fn promises_page() -> String {
    let mut page = include_str!("page-head.md").to_owned();

    for (heading, promises) in SECTIONS {
        page.push_str(&format!("\n## {heading}\n\n| promise | what a caller gets | deadline | fewest nodes |\n|---|---|---|--:|\n"));
        for promise in promises {
            let Promise { name, claim, needs, .. } = promise;
            let link = link(promise.source);
            page.push_str(&format!(
                "| [`{name}`]({link}) | {claim} | {} | {} |\n",
                promise.deadline(),
                needs.nodes.start()
            ));
        }
    }

    page + "\n" + include_str!("page-tail.md")
}

/// The link to a source such as `src/core/spec/netting.md, Take-over`, from a page in the same folder.
fn link(source: &str) -> String {
    let (path, heading) = source.split_once(", ").expect("a source names a page and a heading");
    let page = path.rsplit('/').next().unwrap_or(path);
    format!("{page}#{}", heading.to_lowercase().replace(' ', "-"))
}
