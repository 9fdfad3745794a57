//! The functions for tests that play drills themselves. They take and return [`Outcome`], where the stages below use a record.
//!
//! Each is exported at the path of the stage that does its work, such as `firedrill::drill::run_drill`.

pub(crate) mod campaign;
mod functions;
mod judgement;
mod outcome;

pub use self::functions::{
    ShrunkDrill, export, is_same_failure, missed_expectations, of_drill, run_drill, run_drill_twice,
    shrink_drill, story,
};
pub use self::judgement::{Judgement, judge_drill};
pub use self::outcome::Outcome;
