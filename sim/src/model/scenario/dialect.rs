//! The part of the scenario language that one back end understands.

use std::ops::{Deref, DerefMut};

use super::stack::Stack;
use super::words::Vocabulary;

/// The words of a back end, and the capabilities that it declares.
///
/// [`Words::dialect`](crate::running::system::Words::dialect) returns the dialect of a system.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Dialect {
    /// Its verbs, events, facts and invariants.
    pub vocabulary: Vocabulary,
    #[doc(hidden)]
    pub capabilities: Capabilities,
    /// Finds the credentials in the recordings that a stack names. Only the back end can read those.
    #[doc(hidden)]
    pub credentials_of: Option<fn(&Stack) -> Vec<String>>,
}

/// What a back end can do beyond firing steps at nodes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Capabilities {
    /// Its nodes are machines that run programs. Files can have services, checks and commands.
    pub programs: bool,
    /// Its nodes are state machines on the event simulator, which sees their messages, writes and timers.
    pub machines: bool,
    /// Its nodes report their system calls. Steps can wait for one, and campaigns aim their faults at them.
    pub breakpoints: bool,
    /// Steps can wait for the nth line of a log.
    pub counts_lines: bool,
    /// A run can go on after a panic, so a file may turn `no_panic` off.
    pub catches_panics: bool,
    /// A file can give the seed of what its test draws before the drill.
    pub input_seeds: bool,
}

impl Capabilities {
    /// Those of the simulated Linux.
    pub const LINUX: Self = Self {
        programs: true,
        machines: false,
        breakpoints: true,
        counts_lines: true,
        catches_panics: false,
        input_seeds: false,
    };

    /// Those of the event simulator.
    pub(crate) const MACHINES: Self = Self {
        programs: false,
        machines: true,
        breakpoints: false,
        counts_lines: false,
        catches_panics: false,
        input_seeds: false,
    };
}

impl Dialect {
    /// Whether steps can wait for the calls of a state machine. An event that the system has named `call` takes precedence.
    pub(crate) fn has_machine_calls(&self) -> bool {
        self.capabilities.machines && self.event(super::breakpoint::CALL).is_none()
    }
}

impl From<Vocabulary> for Dialect {
    /// A dialect of these words, without services or breakpoints.
    fn from(vocabulary: Vocabulary) -> Self {
        Self { vocabulary, capabilities: Capabilities::default(), credentials_of: None }
    }
}

impl Deref for Dialect {
    type Target = Vocabulary;

    fn deref(&self) -> &Vocabulary {
        &self.vocabulary
    }
}

impl DerefMut for Dialect {
    fn deref_mut(&mut self) -> &mut Vocabulary {
        &mut self.vocabulary
    }
}
