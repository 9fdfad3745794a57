//! Proof that the function of a host ran. An exit code is none: a test harness that finds no test to run exits with 0, too.
//!
//! The process of a host prints a marker when its function begins, and one when it returns or panics. The simulated machine takes them out of
//! the story.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::process::exit;

use crate::stack::config::Config;

/// Tells a process which host it is.
pub(crate) const HOST_VAR: &str = "FIREDRILL_HOST";
const BEGINS: &str = "\u{1}firedrill: the function begins";
const PANICS: &str = "\u{1}firedrill: the function panics ";
const RETURNS: &str = "\u{1}firedrill: the function returns ";

thread_local! {
    /// The hosts whose function has begun in the run on this thread, and what it has returned.
    static BEGUN: RefCell<BTreeMap<String, Option<String>>> = const { RefCell::new(BTreeMap::new()) };
}

/// Forgets the run before.
pub(crate) fn reset() {
    BEGUN.take();
}

pub(crate) fn has_begun(host: &str) -> bool {
    BEGUN.with_borrow(|begun| begun.contains_key(host))
}

/// What the function of a host returned last, as JSON.
pub(crate) fn returned(host: &str) -> Option<String> {
    BEGUN.with_borrow(|begun| begun.get(host).cloned().flatten())
}

/// Runs the function of the host that this process is, and ends the process. The function gives its value, or `None` if it failed.
#[expect(clippy::print_stdout, reason = "this is a simulated program")]
pub(crate) fn be_the_host(function: impl FnOnce() -> Option<String>) -> ! {
    // tokio and `thread::spawn` would swallow the panic of a task.
    std::panic::set_hook(Box::new(|panic| {
        let backtrace = Backtrace::capture();
        if backtrace.status() == BacktraceStatus::Captured {
            print!("{backtrace}");
        }
        let place = panic.location().map(ToString::to_string).unwrap_or_default();
        let message: Vec<&str> =
            panic.payload_as_str().unwrap_or("no message").lines().map(str::trim).collect();
        println!("{PANICS}panicked at {place}: {}", message.join(", "));
        exit(1);
    }));
    // The test harness has begun a line.
    println!("\n{BEGINS}");
    let Some(value) = function() else { exit(1) };
    println!("{RETURNS}{value}");
    exit(0)
}

/// What one process has shown, if it is the host of a test.
pub(crate) struct Proof {
    host: String,
    has_begun: bool,
    has_returned: bool,
    has_panicked: bool,
}

impl Proof {
    pub(crate) fn of(config: &Config) -> Option<Self> {
        Some(Self {
            host: config.env.get(HOST_VAR)?.clone(),
            has_begun: false,
            has_returned: false,
            has_panicked: false,
        })
    }

    /// What belongs in the story of a line that the process printed.
    pub(crate) fn hear(&mut self, mut line: String) -> Option<String> {
        if line == BEGINS {
            self.has_begun = true;
            BEGUN.with_borrow_mut(|begun| begun.insert(self.host.clone(), None));
            return None;
        }
        if let Some((_, panic)) = line.split_once(PANICS) {
            self.has_panicked = true;
            return Some(panic.to_owned());
        }
        if let Some(marker) = line.find(RETURNS) {
            self.has_returned = true;
            let value = line.split_off(marker).split_off(RETURNS.len());
            BEGUN.with_borrow_mut(|begun| begun.insert(self.host.clone(), Some(value)));
            return Some(line).filter(|rest| !rest.is_empty());
        }
        let is_of_the_harness = line.is_empty() || line == "running 1 test" || line.ends_with(" ... ");
        (self.has_begun || !is_of_the_harness).then_some(line)
    }

    pub(crate) const fn has_panicked(&self) -> bool {
        self.has_panicked
    }

    pub(crate) const fn has_returned(&self) -> bool {
        self.has_returned
    }
}
