//! Shows the warnings of drills that pass under `cargo test`, which hides the output of such tests.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::io::Write as _;

use crate::model::exit::Exit;
use crate::output::results::{Level, Results};

thread_local! {
    static IS_HIDDEN: Cell<bool> = const { Cell::new(false) };
    /// Each case of a property test is a campaign, and would repeat the warnings of the others.
    static SHOWN: RefCell<BTreeSet<(String, String)>> = const { RefCell::new(BTreeSet::new()) };
}

/// Runs a command whose output is shown only if it fails.
pub(crate) fn with_hidden_output<T>(command: impl FnOnce() -> T) -> T {
    IS_HIDDEN.set(true);
    let result = command();
    IS_HIDDEN.set(false);
    result
}

pub(super) fn show_if_hidden(results: &Results) {
    if IS_HIDDEN.get() && results.exit == Exit::Pass {
        for (case, note) in results.findings().filter(|(_, finding)| finding.level == Level::Note) {
            let drill = case.file.as_ref().unwrap_or(&results.series);
            if SHOWN.with_borrow_mut(|shown| shown.insert((drill.clone(), note.message.clone()))) {
                show(drill, &note.message);
            }
        }
    }
}

pub(crate) fn show(drill: &str, warning: &str) {
    // libtest captures `eprintln!`, but not the stream itself.
    let _unheard = std::io::stderr().write_all(format!("{drill}: {warning}\n").as_bytes());
}
