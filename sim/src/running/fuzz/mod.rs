//! Fuzzing: drills drawn from seeds, and campaigns of many of them.
//!
//! [`run_campaign`] plays a range of seeds, and [`draw_drill`] gives the drill of one seed again. This function tests a system such as the
//! `Store` of [the front page](crate#example), and [shrinks](crate::shrink) its first failure:
//!
//! ```
//! use firedrill::drill::Options;
//! use firedrill::fuzz::{Limits, draw_drill, run_campaign};
//! use firedrill::scenario::DrillSpec;
//! use firedrill::seeds::Seeds;
//! use firedrill::shrink::{ShrinkLimits, shrink_drill};
//! use firedrill::{System, Words};
//!
//! fn smallest_failing_drill<S: System>(system: &S) -> Option<DrillSpec> {
//!     let limits = Limits { fail_fast: true, ..Limits::default() };
//!     let played = run_campaign(system, Seeds { from: 0, to: 100 }, None, limits);
//!     let found = played.found.first()?;
//!
//!     let drill = draw_drill(found.seed, Words::<S>::of_system().dialect(), None);
//!     let shrunk = shrink_drill(system, &drill, &found.failure, Options::default(), ShrinkLimits::default());
//!     shrunk.expect("the configuration is valid").map(|shrunk| shrunk.scenario)
//! }
//! ```

mod activity;
mod ageing;
mod backend;
mod confine;
mod controls;
mod crash_points;
mod draw;
mod drill;
mod episode;
mod gaps;
mod generator;
mod mixed;
mod pairs;
mod planner;
mod points;
mod possible;
mod procedures;
mod races;
mod recovery;
mod rota;
mod schedule;
mod services;
mod settings;
mod situations;
mod slots;
mod space;
mod spare;
mod stack;
mod strikes;
mod survey;
mod survey_of_run;
mod survey_of_test;
#[cfg(test)]
mod tests;
mod time_limit;

pub(crate) use self::ageing::is_worth_ageing_in_steps;
pub(crate) use self::backend::TestRules;
pub(crate) use self::confine::confine;
pub(crate) use self::controls::{Control, Extent, Harm};
pub(crate) use self::crash_points::CrashPoints;
pub use self::draw::faults;
pub(crate) use self::draw::{is_drawn, may_end_below_quorum};
pub use self::drill::draw_drill;
pub(crate) use self::drill::{drawn, usual_cluster};
pub(crate) use self::generator::SeedOrder;
pub(crate) use self::possible::possible_faults;
pub(crate) use self::recovery::Recovery;
pub(crate) use self::rota::{CellPlan, Rota};
pub(crate) use self::settings::clients;
pub(crate) use self::situations::{POWER_LOSS, describe_situation, main_verb_of_situation};
pub(crate) use self::spare::spare;
pub(crate) use self::stack::fit_to_stack;
pub(crate) use self::survey::{Age, Survey, shape};
#[expect(deprecated, reason = "released items keep their paths")]
pub use crate::frontend::compat::functions::{campaign, campaign_with, draw};
pub use crate::frontend::library::campaign::{
    Found, Limits, Pace, Played, Progress, aimed_campaign, run_campaign, run_campaign_with,
};
