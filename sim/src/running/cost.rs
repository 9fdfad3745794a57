//! What each program of a run costs in real CPU time. It differs from run to run, so it is no part of a record.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

thread_local! {
    /// `None` unless a command has asked for it, since each measurement is a system call.
    static OF_LAST_RUN: RefCell<Option<Costs>> = const { RefCell::new(None) };
}

pub(crate) type Costs = BTreeMap<Program, Cost>;

/// The processes of one name on one host.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Program {
    /// The name of the host.
    pub host: String,
    /// As `ps -e` shows it.
    pub name: String,
    /// Whether they belong to a check, a probe or another command, and not to the host's own program.
    pub is_command: bool,
}

/// What a [`Program`] has used.
#[derive(Debug, Default)]
pub(crate) struct Cost {
    /// Including the simulation of its system calls.
    pub(crate) cpu: Duration,
    pub(crate) starts: u64,
}

/// Does some work. If `is_wanted`, also returns the costs of the last run that it played on this thread.
pub(crate) fn measured<T>(is_wanted: bool, work: impl FnOnce() -> T) -> (T, Costs) {
    OF_LAST_RUN.set(is_wanted.then(Costs::new));
    let result = work();
    (result, OF_LAST_RUN.take().unwrap_or_default())
}

pub(crate) fn begin_run() {
    OF_LAST_RUN.with_borrow_mut(|costs| costs.iter_mut().for_each(Costs::clear));
}

/// Whether the current run should call [`charge`].
pub fn is_measured() -> bool {
    OF_LAST_RUN.with_borrow(Option::is_some)
}

/// Adds CPU time and calls of `execve` to a program.
pub fn charge(program: Program, cpu: Duration, starts: u64) {
    OF_LAST_RUN.with_borrow_mut(|costs| {
        if let Some(costs) = costs {
            let cost = costs.entry(program).or_default();
            cost.cpu += cpu;
            cost.starts += starts;
        }
    });
}
