//! The turmoil engine, and the production driver under its faults.

mod campaigns;
mod journal;
mod steps;
mod support;
