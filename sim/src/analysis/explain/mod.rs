//! Looks for the cause of a failure, by inspecting its run and by playing variations of it.

mod cause;
pub(crate) mod fold;
mod kinder;
pub(crate) mod log;
mod needs;
mod suspects;

pub(crate) use self::cause::{Diagnosis, is_worth_other_seeds};
pub(crate) use self::kinder::with_kinder_setting;
pub(crate) use self::needs::{Restarts, needs};
