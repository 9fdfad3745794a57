//! Turns evidence and waivers into a verdict, for a run and for a campaign.
//!
//! Back ends record [`Evidence`] and do not excuse it. `judge` rules on one piece, so that a run can end at its first violation, and
//! [`decide`] takes the most severe ruling. Evidence against the system, or a missing check, passes only if the file waives it by name
//! or a row of [`RULES`] excuses it. Without evidence that a drill was completed, the verdict is [`Verdict::Incomplete`].
//!
//! Absent: the rest of this crate. The module depends on serde alone, so `.ci/nightly mutants` can test it in isolation.
//!
//! Spec: docs/reference/verdicts.md.

mod evidence;
mod judge;
mod pattern;
mod rules;
#[cfg(test)]
mod tests;

pub use self::evidence::{Breach, Contact, Evidence, Process, Status, Strike, Termination};
pub use self::judge::{GIVES_UP_WITHIN, Ruling, Verdict, Waivers, decide, judge};
pub(crate) use self::pattern::{
    WILDCARD, add_first_error, add_request, is_specific, narrowed, parts, site, split_request, varies,
    with_first_error, words,
};
pub use self::rules::{Cause, RULES, Rule};
