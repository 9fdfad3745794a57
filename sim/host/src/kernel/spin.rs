//! Tells a spin-wait from a loop that works.
//!
//! A real timer tick starts the search, so its result must not depend on when that tick comes. A loop is therefore a spin only if
//! an iteration changes neither registers nor memory. Such a loop never ends by itself, and is found sooner or later in the same
//! state. Equal registers are not enough: an interpreter keeps its counters on the heap.

use std::hash::{Hash as _, Hasher as _};

use xxhash_rust::xxh3::Xxh3;

use super::Kernel;
use crate::mm::Contents;

/// After so many ticks without a system call, a thread is searched for a cycle of so many instructions. A single step costs as much
/// as ten thousand instructions.
const PROBES: [(u32, u32); 4] = [(2, 192), (8, 768), (32, 3072), (ROUND_TICKS, 3072)];
/// The probes then repeat, as a spin may follow any amount of work.
const ROUND_TICKS: u32 = 64;
/// If more registers differ between two ticks, the thread is probably at work, and gets only the last probe of the round.
const CHANGED_MAX: usize = 8;
/// The bytes below and above the stack pointer in which a loop may keep its counter.
const FRAME: (u64, usize) = (128, 2048);

/// A loop that is known to change nothing.
#[derive(Debug, Clone, Copy)]
pub(super) struct Spin {
    /// The single steps within which it was found.
    steps: u32,
    /// A hash of its registers and its stack frame.
    state: u64,
    /// The same without the vector registers, whose unused parts depend on when ticks came.
    pub(super) identity: u64,
}

/// The search for a spin, between two system calls of a thread.
#[derive(Default)]
pub(super) struct Search {
    /// With how many single steps the thread goes on.
    pub(super) steps: u32,
    ticks: u32,
    /// At the last tick.
    registers: [u64; 18],
    /// The state of the spin in which the thread was last paused.
    known: Option<u64>,
    /// The state at the end of the last cycle, and the lead of the clocks, which each reading raises.
    last_cycle: Option<(u64, u64)>,
    /// The memory at that moment. It is read only once the registers have repeated, as that takes milliseconds.
    contents: Option<Contents>,
}

impl Search {
    /// A thread that was paused in a spin is probably still in it, and is probed at once.
    pub(super) fn after(spin: Option<Spin>) -> Self {
        Self {
            steps: spin.map_or(0, |spin| spin.steps),
            known: spin.map(|spin| spin.state),
            ..Self::default()
        }
    }

    /// A tick has found the thread with these registers. A spin `can_end` if there is another thread, or a timer with its signal.
    pub(super) fn tick(&mut self, registers: [u64; 18], can_end: bool) {
        let ticks = self.ticks % ROUND_TICKS + 1;
        let changed = registers.iter().zip(self.registers).filter(|(now, before)| *now != before).count();
        let is_worth_probing = can_end && (changed <= CHANGED_MAX || ticks == ROUND_TICKS);

        let probe = PROBES.iter().find(|(after, _)| *after == ticks && is_worth_probing);
        *self = Self { steps: probe.map_or(0, |(_, steps)| *steps), ticks, registers, ..Self::default() };
    }
}

impl Kernel {
    /// The registers of the current thread have repeated within `steps`. Returns the spin, once it is certain to be one.
    pub(super) fn examine_cycle(&mut self, search: &mut Search, steps: u32) -> Option<Spin> {
        let (identity, state) = self.state_of_loop();
        let spin = Spin { steps, state, identity };
        let cycle = (state, self.clock.lead());

        match (search.last_cycle.replace(cycle), search.contents.take()) {
            (None, _) => {}
            (Some(before), _) if before != cycle => return None,
            (Some(_), Some(contents)) => return contents.is_unchanged().then_some(spin),
            (Some(_), None) if search.known == Some(state) => return Some(spin),
            (Some(_), None) => search.contents = Some(self.memory.borrow().contents(self.current.space)),
        }

        search.steps = steps;
        None
    }

    fn state_of_loop(&mut self) -> (u64, u64) {
        let mut hasher = Xxh3::new();
        let context = &self.thread().context;
        let (registers, vectors) = context.state();
        registers.hash(&mut hasher);

        let start = context.stack().saturating_sub(FRAME.0);
        let frame =
            [FRAME.1, FRAME.1 / 8].into_iter().find_map(|bytes| self.read_array::<u8>(start, bytes).ok());
        frame.hash(&mut hasher);
        let identity = hasher.finish();

        vectors.hash(&mut hasher);
        (identity, hasher.finish())
    }
}
