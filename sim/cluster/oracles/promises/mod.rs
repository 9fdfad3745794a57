//! The promises of the manual, as data.
//!
//! A [row](row::Promise) says what a caller gets, under which conditions, and by when. The same row generates its own
//! [situation](situation), is [checked](monitor) in every drill that meets its conditions, and is a line of a campaign's table.
//!
//! Invariant: conditions come from the faults that were applied, and deadlines from the settings. A node's own reports can end the wait
//! for a deadline, but never extend it.
//!
//! Spec: docs/cluster/promises.md.

mod episode;
mod facts;
mod host_set;
mod ledger;
pub(crate) mod monitor;
mod observed;

pub(crate) mod page;
pub(crate) mod row;
mod rows;
pub(crate) mod settings;
pub(crate) mod situation;
pub(crate) mod table;
