//! Finds out whether a thread spins: single steps, until its registers are as they were.
//!
//! A tick interrupts a loop anywhere. So that the run repeats, a thread that is found in a cycle is stopped at the least of the
//! states in it. Stepping changes nothing else that a program could see.

/// The flag that makes the processor trap after every instruction.
pub(super) const TRAP_FLAG: u64 = 0x100;

/// The general registers, the instruction pointer and the flags.
pub(super) type Registers = [u64; 18];

/// What the signal handler does after a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Next {
    Step,
    /// No cycle was found.
    Run,
    Stop,
}

#[derive(Default)]
pub(super) struct Probe {
    steps: u32,
    steps_left: u32,
    first: Option<Registers>,
    least: Registers,
    is_closed: bool,
}

impl Probe {
    /// Looks for a cycle of at most so many instructions.
    pub(super) fn of(steps: u32) -> Self {
        Self { steps, steps_left: steps, ..Self::default() }
    }

    pub(super) const fn is_on(&self) -> bool {
        self.steps_left > 0
    }

    pub(super) fn step(&mut self, now: &Registers) -> Next {
        match self.first {
            None => (self.first, self.least) = (Some(*now), *now),
            Some(first) if !self.is_closed && first == *now => {
                (self.is_closed, self.steps_left) = (true, self.steps)
            }
            Some(_) if !self.is_closed => self.least = self.least.min(*now),
            Some(_) => {}
        }
        let is_there = self.is_closed && self.least == *now;
        self.steps_left = if is_there { 0 } else { self.steps_left.saturating_sub(1) };
        match (is_there, self.is_on()) {
            (true, _) => Next::Stop,
            (false, true) => Next::Step,
            (false, false) => Next::Run,
        }
    }
}
