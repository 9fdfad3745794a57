//! The released form of a drill that is reported to CI.

use crate::model::file::{SourceFile, Span};
use crate::model::outcome::{ExpectationResult, Violation};
use crate::model::record::{BrokenRule, Expectation};
use crate::model::text::say::Fact;
use crate::output::results::{Case, Finding, JudgedDrill};

/// A drill that ran, and what its findings are made of.
#[derive(Debug, Clone, Copy)]
pub struct Drill<'a> {
    /// Its name.
    pub name: &'a str,
    /// The path it was read from.
    pub path: &'a str,
    /// Its files, to which spans point.
    pub files: &'a [SourceFile],
    /// Whether it ended as it should.
    pub passed: bool,
    /// The invariant that broke.
    pub violation: Option<&'a Violation>,
    /// Each expectation and whether it held.
    pub expectations: &'a [ExpectationResult],
    /// Steps that never fired, in words, and where they stand.
    pub unfired: &'a [(String, Span)],
    /// Faults that changed nothing, in words, and where they stand, as far as that is known.
    pub ineffective: &'a [(String, Span)],
    /// The command that shows the run again.
    pub reproduce: &'a str,
}

impl Drill<'_> {
    /// The drill as a case, with what else is true of it.
    pub fn case(&self, facts: Vec<Fact>) -> Case {
        self.with_record(|drill| drill.case(facts))
    }

    /// A finding about the whole drill.
    pub fn finding(&self, rule: &str, message: String) -> Finding {
        self.with_record(|drill| drill.finding(rule, message))
    }

    fn with_record<T>(&self, read: impl FnOnce(JudgedDrill<'_>) -> T) -> T {
        let violation = self.violation.map(BrokenRule::from);
        let missed: Vec<Expectation> =
            self.expectations.iter().filter(|it| !it.held).map(Expectation::from).collect();

        read(JudgedDrill {
            name: self.name,
            path: self.path,
            files: self.files,
            passed: self.passed,
            violation: violation.as_ref(),
            missed: &Vec::from_iter(&missed),
            unfired: &Vec::from_iter(self.unfired),
            ineffective: self.ineffective,
            reproduce: self.reproduce,
        })
    }
}
