//! An expectation on logs counts as checked only if the run has heard all of them.

use firedrill::record::{EventKind, ExpectationState, Record};
use firedrill::scenario::{DrillSpec, Expect, Fact, Moment, Window};
use tracing::Level;
use tracing::level_filters::STATIC_MAX_LEVEL;

use crate::mode::Mode;
use crate::words::{HEARS_LOGS, LOG};
use crate::{log_crate, logs};

/// Follows who gets the logs of one run.
#[derive(Clone, Copy)]
pub(crate) struct Hearing {
    /// Whether the scenario has an expectation on logs.
    is_needed: bool,
    /// Without `isolate!`, other tests of the process may want to install a logger, so ours comes only when it is needed.
    wants_logger: bool,
    had_logger: bool,
    has_other_subscriber: bool,
}

impl Hearing {
    /// Call it before the setup.
    pub(crate) fn begin(scenario: &DrillSpec, installs_logger: bool) -> Self {
        let is_needed = scenario.expects.iter().any(depends_on_logs);
        let wants_logger =
            Mode::current().forks() || is_needed && !scenario.off.contains_key(HEARS_LOGS.name);

        if installs_logger {
            log_crate::install();
        }
        if is_needed && Mode::current().forks() {
            logs::listen_on_other_threads();
        }
        Self { is_needed, wants_logger, had_logger: log_crate::is_installed(), has_other_subscriber: false }
    }

    /// Call it before each tick.
    pub(crate) fn watch(&mut self) {
        if self.is_needed {
            self.has_other_subscriber |= !logs::is_default_subscriber();
            log_crate::open_bridge();
        }
    }

    /// Notes the expectations that were not checked. Returns whether the run should be played again with our logger.
    pub(crate) fn conclude(self, scenario: &DrillSpec, record: &mut Record) -> bool {
        if self.wants_logger {
            log_crate::install();
        }

        if self.is_needed {
            if let Some(reason) = scenario.off.get(HEARS_LOGS.name) {
                record.basis.skip(HEARS_LOGS.name, format!("the file turns it off: {reason}"));
            } else if let Some(why) = self.obstacle() {
                withdraw_results(scenario, record, why);
            }
        }
        self.wants_logger && !self.had_logger && log_crate::is_installed()
    }

    fn obstacle(self) -> Option<&'static str> {
        if self.has_other_subscriber {
            Some(
                "the test has replaced firedrill's `tracing` subscriber; call `set_default` before the drill, or not at all",
            )
        } else if STATIC_MAX_LEVEL < Level::INFO {
            Some("a `max_level` feature of `tracing` has removed events; build the test without it")
        } else if !log_crate::is_heard() {
            Some(
                "the test's own logger or level keeps the `log` crate from firedrill; remove that, or turn off `hears_logs` in \
                 [oracles.off] if the expected lines come from `tracing`",
            )
        } else {
            None
        }
    }
}

fn is_about_logs(expect: &Expect) -> bool {
    matches!(&expect.fact, Fact::Event(pattern) if pattern.event == LOG.name)
}

fn depends_on_logs(expect: &Expect) -> bool {
    let is_line = |moment: &Moment| matches!(moment, Moment::Event(pattern) if pattern.event == LOG.name);
    is_about_logs(expect) || expect.from.iter().chain(&expect.until).any(is_line)
}

/// A result stands if it rests on a line that was heard, but not if it rests on the absence of one.
fn withdraw_results(scenario: &DrillSpec, record: &mut Record, why: &str) {
    for (position, (expect, result)) in scenario.expects.iter().zip(&mut record.expectations).enumerate() {
        let rests_on_absence = match result.state {
            ExpectationState::Held => is_about_logs(expect) && expect.window == Window::Never,
            ExpectationState::Missed => is_about_logs(expect) && expect.window != Window::Never,
            ExpectationState::NeverOpened => depends_on_logs(expect),
            ExpectationState::Undecided => false,
        };

        if rests_on_absence {
            result.state = ExpectationState::Undecided;
            result.seen = None;
            record.is_abandoned = true;
            record.basis.miss(HEARS_LOGS.name, why.to_owned());

            // The timeline already has the result that is withdrawn here.
            record.story.retain(|event| event.kind != EventKind::Expectation(Some(position)));
        }
    }
}
