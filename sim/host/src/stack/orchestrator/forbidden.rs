//! The blind spots of expectations that forbid a line of output.

use firedrill::orchestrator::{Observation, Phase};
use firedrill::scenario::stack::{Section, Stack};
use firedrill::scenario::{DrillSpec, Fact, Subject, Window};
use firedrill_world::HostIx;

use super::Orchestration;

/// A text that one host must never print.
pub(super) struct Forbidden {
    host: HostIx,
    text: String,
    /// Whether the expectation has neither `from` nor `until`, and so reads as if it covered the whole run.
    is_unbounded: bool,
    /// Whether the host is one that it is about in particular, and has printed nothing.
    is_silent: bool,
}

impl Forbidden {
    pub(super) fn all(scenario: &DrillSpec, stack: &Stack) -> Vec<Self> {
        let mut all = Vec::new();

        for expect in scenario.expects.iter().filter(|expect| expect.window == Window::Never) {
            let Fact::Event(pattern) = &expect.fact else { continue };
            let ("log", Subject::Text(text)) = (pattern.event, &pattern.about) else { continue };

            let hosts =
                (0..scenario.hosts.len()).map(HostIx).filter(|host| pattern.on.is_none_or(|on| on == *host));
            all.extend(hosts.map(|host| Self {
                host,
                text: text.clone(),
                is_unbounded: expect.from.is_none() && expect.until.is_none(),
                is_silent: pattern.on.is_some()
                    || stack.service_of(host).is_none_or(|it| it.section == Section::Service),
            }));
        }
        all
    }
}

impl Orchestration {
    pub(super) fn compare_with_forbidden(&mut self, host: HostIx, line: &str) {
        for forbidden in self.forbidden.iter_mut().filter(|forbidden| forbidden.host == host) {
            forbidden.is_silent = false;

            if self.phase != Phase::Drill
                && forbidden.is_unbounded
                && self.stack.composed.secrets.line_has(line, &forbidden.text)
            {
                let when =
                    if self.phase == Phase::Setup { "during the set-up" } else { "after `time_limit`" };
                let why = format!(
                    "{} printed {:?} {when}, where `never` does not look",
                    self.names[host.0], forbidden.text
                );
                self.observations
                    .push(Observation::Warning("expectation", why + "; if that is fine, add from = \"0s\""));
            }
        }
    }

    /// A program that buffers its output, or logs to a file, never prints what an expectation forbids.
    pub(super) fn warn_of_silence(&mut self) {
        for forbidden in self.forbidden.iter().filter(|forbidden| forbidden.is_silent) {
            let why = format!(
                "{} printed nothing, so `never` cannot have seen {:?}; let it log to its standard output, unbuffered (for Python, \
                 set default_env = true)",
                self.names[forbidden.host.0], forbidden.text
            );
            self.observations.push(Observation::Warning("expectation", why));
        }
    }
}
