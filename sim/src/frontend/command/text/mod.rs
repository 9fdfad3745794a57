//! Results for people: calm, aligned, and complete on a failure. They always have colours, and streams that do not support colours
//! drop them.

mod brief;
pub(super) mod campaign;
mod caret;
pub(super) mod costs;
mod errors;
mod finding;
mod page;
pub(super) mod replay;
mod verdict;

pub(super) use self::errors::{error, failed_once, halted, interrupted, parted, verdict_of, void};
pub(super) use self::page::{Detail, Line, Page, Summary, header, publish};
