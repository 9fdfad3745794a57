//! The procedures of a stack in random drills. Each has a cell of its own, and takes turns alone, before other procedures, and among faults.
//!
//! A procedure is one step, so the shrinker never leaves half of one. Its host queues it behind the previous procedure.
//!
//! Spec: docs/reference/stacks.md, Procedures.

use std::time::Duration;

use firedrill_world::Seed;

use super::draw::{Draw, at, millis};
use super::episode::Episode;
use crate::model::scenario::stack::Procedure;
use crate::model::scenario::{Action, Dialect, DrillSpec, Step, Target, Trigger, Value, VerbId};

/// How many other procedures follow the first one in a sequence.
const FOLLOWERS: (u64, u64) = (1, 3);
/// Clients work for this long before the first procedure of a drill without faults, so that there is data to lose.
const WORK_BEFORE_MS: (u64, u64) = (1_000, 3_000);
/// A procedure begins up to this long before the fault that is meant to interrupt it.
const LEAD_MS: (u64, u64) = (0, 4_000);
/// The recovery waits for running procedures while the clients go on, so the drill itself can end.
const ENDS_AFTER: Duration = Duration::from_millis(500);

/// What else happens in a drill of a procedure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ProcedureMode {
    Alone,
    BeforeOthers,
    AmongFaults,
}

impl ProcedureMode {
    /// A round has one drill of each procedure in each mode.
    pub(super) const ALL: [Self; 3] = [Self::Alone, Self::BeforeOthers, Self::AmongFaults];

    /// The mode of the drill with this number among those of its procedure.
    pub(super) fn of_turn(number: u64) -> Self {
        let position = number % Self::ALL.len() as u64;
        Self::ALL[usize::try_from(position).expect("it is less than a length")]
    }

    /// How many ranks later than the plain drill of a procedure a campaign plays this one.
    pub(super) const fn delay(self) -> u32 {
        match self {
            Self::Alone => 0,
            Self::BeforeOthers => 4,
            Self::AmongFaults => 8,
        }
    }
}

/// Draws the procedures of one drill.
pub(super) struct Runbook<'a> {
    procedures: &'a [Procedure],
    draw: Draw<'a>,
}

impl<'a> Runbook<'a> {
    /// `None` if the file has no procedures.
    pub(super) fn of(drill: &'a DrillSpec, words: &'a Dialect) -> Option<Self> {
        let procedures = &drill.stack.as_ref()?.procedures;
        if procedures.is_empty() {
            return None;
        }

        let rng = Seed::from_u64(drill.seed).fork("procedures").rng();
        Some(Self { procedures, draw: Draw { rng, words } })
    }

    /// The steps of a drill without faults, in which every procedure has to succeed.
    pub(super) fn without_faults(
        &mut self,
        first: &Procedure,
        mode: ProcedureMode,
        time_limit: Duration,
    ) -> Vec<Step<Trigger>> {
        assert_ne!(mode, ProcedureMode::AmongFaults);

        let mut sequence = vec![first];
        if mode == ProcedureMode::BeforeOthers {
            let followers = self.draw.between(FOLLOWERS);
            sequence.extend((0..followers).map(|_| self.any()));
        }

        let begins_ms = self.draw.between(WORK_BEFORE_MS).min(millis(time_limit) / 2);
        let begins = Duration::from_millis(begins_ms);
        sequence.into_iter().map(|procedure| at(begins, self.action(procedure))).collect()
    }

    /// Two procedures, which begin shortly before one of these faults. Both are `only`, if that is given.
    pub(super) fn among(&mut self, faults: &[Duration], only: Option<&Procedure>, calm: Duration) -> Episode {
        let fault = if faults.is_empty() { calm } else { self.draw.one_of(faults) };
        let lead = Duration::from_millis(self.draw.between(LEAD_MS));
        let begins = fault.saturating_sub(lead).max(calm);

        let mut steps = Vec::new();
        for _ in 0..2 {
            let procedure = only.unwrap_or_else(|| self.any());
            // A fault may keep a correct procedure from succeeding.
            let action = self.action(procedure).with("may_fail", Value::Truth(true));
            steps.push(at(begins, action));
        }
        Episode { steps }
    }

    fn any(&mut self) -> &'a Procedure {
        self.draw.one_of(&Vec::from_iter(self.procedures))
    }

    fn action(&self, procedure: &Procedure) -> Action {
        let run = self.draw.words.find(VerbId::Run).expect("programs have the verb `run`");

        Action::new(run)
            .with("on", Target::Hosts(vec![procedure.host]))
            .with("command", &*procedure.command)
            .with("timeout", procedure.timeout)
            .with("procedure", &*procedure.name)
    }
}

/// Lets a drill without faults end once its procedures have begun.
pub(super) const fn end_early(drill: &mut DrillSpec) {
    drill.ends_after = Some(ENDS_AFTER);
}
