//! Stands in for `isolation` on other systems than Linux.

use std::time::Duration;

use firedrill::drill::Outcome;
use firedrill::scenario::DrillSpec;
use firedrill::stop::Stop;

use crate::play::{Job, Played, Unfinished};
use crate::setup::{Layout, Setup};

/// On Linux, plays each run in a process of its own. Here it adds an ignored test that says what is missing.
#[macro_export]
macro_rules! isolate {
    ($(own_shims)?) => {
        #[test]
        #[ignore = "`isolate!` needs Linux: here hash maps, rand, std::time, select! and statics do not repeat, a hung task is not \
                    killed, and random drills have no clock faults, power losses or aimed faults"]
        fn drills_are_isolated() {}
    };
}

pub(crate) enum Remote {}

impl Remote {
    pub(crate) const fn of_test(_: &Turn, _: Duration) -> Result<Option<Self>, String> {
        Ok(None)
    }

    pub(crate) const fn layout(&self, _: Option<u64>) -> Result<Layout, String> {
        match *self {}
    }

    pub(crate) fn play(&self, _: &DrillSpec, _: &[String], _: Job, _: &Stop) -> Result<Played, Unfinished> {
        match *self {}
    }
}

pub(crate) struct Turn {
    pub(crate) input_seed: Option<u64>,
}

impl Turn {
    pub(crate) const fn begin() -> Self {
        Self { input_seed: None }
    }

    pub(crate) const fn end(self, _: &Outcome) {}
}

pub(crate) const fn serve(_: &Setup) -> Option<Outcome> {
    None
}

pub(crate) const fn take_turn() {}
