//! What a back end adds to a driver, so that tests can use it.

use super::test::Test;
use crate::model::file::Problems;
use crate::model::scenario::DrillSpec;
use crate::running::drill::Driver;

/// A back end that tests use.
pub trait Engine: Driver {
    /// Its name in reports.
    const NAME: &'static str;
    /// What to look for when two runs of one seed differ.
    const UNSEEDED: &'static str;

    /// Gives a test the hosts that it has with its input seed.
    fn adapt(&self, _test: &mut Test) {}

    /// Reports what a scenario asks of its hosts that they cannot do.
    fn refuse(&self, _scenario: &DrillSpec, _problems: &mut Problems) {}

    /// How a campaign like the one just played could be faster.
    fn advice(&self) -> Option<String> {
        None
    }
}
