//! What the setup of a test can add to one run beside hosts: invariants, goals, roles and a history.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use firedrill::drill::Recorder;
use firedrill::{Op, Reply, Workload};
use firedrill_world::{HostIx, Rng, Seed};
use turmoil::Sim;

use crate::logs;

/// A closure of the test, and its name in reports.
pub(crate) struct Named<F: ?Sized> {
    pub(crate) name: &'static str,
    pub(crate) call: Box<F>,
}

type Invariant = dyn FnMut() -> turmoil::Result;
type Hook = dyn FnMut(&mut Sim<'static>);
type Goal = dyn FnMut() -> bool;
type Role = dyn FnMut(&str) -> bool;

/// One run, as the setup of [`drill_with`](crate::drill_with) sees it.
///
/// Its closures run between two steps of the simulation, outside of any host. They read state that they share with the hosts.
pub struct Context {
    seed: Seed,
    generators: u64,
    pub(crate) invariants: Vec<Named<Invariant>>,
    /// Those that the run has yet to reach.
    pub(crate) goals: Vec<Named<Goal>>,
    pub(crate) roles: Vec<Named<Role>>,
    pub(crate) hooks: Vec<Box<Hook>>,
    pub(crate) history: Option<History>,
    /// The assertions that follow the run.
    pub(crate) end_check: Option<Box<dyn FnOnce()>>,
}

impl fmt::Debug for Context {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Context").finish_non_exhaustive()
    }
}

impl Context {
    pub(crate) fn new(seed: Seed) -> Self {
        Self {
            seed,
            generators: 0,
            invariants: Vec::new(),
            goals: Vec::new(),
            roles: Vec::new(),
            hooks: Vec::new(),
            history: None,
            end_check: None,
        }
    }

    /// A new generator that depends only on the seed of the run. It may vary the workload, but not which hosts there are.
    pub fn rng(&mut self) -> Rng {
        self.generators += 1;
        self.seed.fork_index("generator", self.generators).rng()
    }

    /// Checks an invariant after every step. An error or a panic fails the drill under this name.
    pub fn always(&mut self, name: &'static str, check: impl FnMut() -> turmoil::Result + 'static) {
        self.invariants.push(Named { name, call: Box::new(check) });
    }

    /// Sets a goal: a campaign fails unless `is_reached` is true after some step of some drill.
    pub fn sometimes(&mut self, name: &'static str, is_reached: impl FnMut() -> bool + 'static) {
        self.goals.push(Named { name, call: Box::new(is_reached) });
    }

    /// Names a role that faults can strike, as in `kill = "leader"`.
    ///
    /// When such a step fires, `has_it` is called with the name of each host that is running. Clients have no roles.
    pub fn role(&mut self, name: &'static str, has_it: impl FnMut(&str) -> bool + 'static) {
        self.roles.push(Named { name, call: Box::new(has_it) });
    }

    /// Takes the place of a loop around `sim.step()`: `hook` may crash and bounce hosts, and change links.
    ///
    /// It must neither step the simulation nor add a host.
    pub fn after_step(&mut self, hook: impl FnMut(&mut Sim<'static>) + 'static) {
        self.hooks.push(Box::new(hook));
    }

    /// The history in which clients record their operations. It is checked by the rules of the workload when the run ends.
    ///
    /// # Panics
    /// If the run has a history already.
    #[track_caller]
    pub fn history(&mut self, workload: Workload) -> History {
        assert!(self.history.is_none(), "a run has one history; clone it for each client");
        self.history.insert(History(Arc::new(Mutex::new(Recorder::new(workload))))).clone()
    }

    pub(crate) fn has_checks(&self) -> bool {
        !self.invariants.is_empty()
            || !self.goals.is_empty()
            || self.history.is_some()
            || self.end_check.is_some()
    }
}

/// The operations of one run. Clones record into the same history.
#[derive(Debug, Clone)]
pub struct History(Arc<Mutex<Recorder>>);

impl History {
    /// Records that an operation begins. Call it before the request is sent.
    pub fn invoke(&self, op: Op) -> Invocation {
        let index = self.recorder().invoke(HostIx(logs::host().unwrap_or(0)), op);
        Invocation { history: self.clone(), index }
    }

    pub(crate) fn recorder(&self) -> MutexGuard<'_, Recorder> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// An operation that is under way. If it is dropped, its outcome is unknown: it may take effect at any later time, or never.
#[derive(Debug)]
#[must_use = "without `complete`, the outcome of the operation is unknown"]
pub struct Invocation {
    history: History,
    index: usize,
}

impl Invocation {
    /// Records the reply.
    pub fn complete(self, reply: Reply) {
        self.history.recorder().complete(self.index, reply);
    }
}
