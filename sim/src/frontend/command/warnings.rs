//! Shows the warnings and the progress of drills under `cargo test`, which hides the output of a test until it has failed.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::io::{self, Write};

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

/// Whether the command is the campaign of a `#[test]`. Its reader waits for the test, and wants one finding for each assertion.
pub(super) fn is_under_test_harness() -> bool {
    IS_HIDDEN.get() && super::called::is_test()
}

/// Shows each line at once, with the name of the running test.
#[derive(Default)]
pub(super) struct LiveLines(Vec<u8>);

impl Write for LiveLines {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.extend(bytes);
        while let Some(end) = self.0.iter().position(|byte| *byte == b'\n') {
            let line: Vec<u8> = self.0.drain(..=end).collect();
            let text = anstream::adapter::strip_str(&String::from_utf8_lossy(&line)).to_string();
            show(std::thread::current().name().unwrap_or("main"), text.trim());
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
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
