//! The one verdict of a drill or a campaign, with its name in each kind of output.
//!
//! A command decides it once, and hands it to every format. No format derives a verdict from other facts.
//!
//! Spec: docs/reference/verdicts.md.

use serde::ser::{Serialize, SerializeStruct, Serializer};

use crate::model::exit::Exit;
use crate::model::verdict::Verdict;

/// The verdict of a drill or a campaign.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Conclusion {
    /// Everything held, and every check that the file asks for ran.
    Pass,
    /// The drill failed as its `fails` says.
    Known(FailureKind),
    /// Something failed.
    Fail(FailureKind),
    /// Nothing failed, but a check did not run.
    Incomplete,
    /// Nothing failed, but a finding no longer gets to the situation that it tests.
    Stale,
    /// The run failed after it needed something that is not simulated.
    NoVerdict,
    /// Two runs of one seed differed.
    NotDeterministic,
    /// Ctrl-C ended the command before anything had failed.
    Interrupted,
}

/// What a failure is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum FailureKind {
    /// An invariant broke.
    Safety,
    /// The system did not recover.
    Liveness,
    /// An expectation was missed, a step never fired, or the defect of `fails` did not show.
    Expectation,
}

/// The fields that every JSON document has for it.
impl Serialize for Conclusion {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_struct("Conclusion", 3)?;
        fields.serialize_field("verdict", self.key())?;
        fields.serialize_field("verdict_label", self.label())?;
        fields.serialize_field("exit_code", &self.exit().code())?;
        fields.end()
    }
}

impl Conclusion {
    /// `kind` is what broke, if anything did.
    pub(crate) const fn new(verdict: Verdict, kind: FailureKind) -> Self {
        match (verdict, kind) {
            (Verdict::Pass, _) => Self::Pass,
            (Verdict::Known, _) => Self::Known(kind),
            (Verdict::Incomplete, _) => Self::Incomplete,
            (Verdict::Interrupted, _) => Self::Interrupted,
            (Verdict::Void, _) => Self::NoVerdict,
            (Verdict::Liveness, _) => Self::Fail(FailureKind::Liveness),
            // Liveness alone is a milder verdict, so the drill has also deviated from its file.
            (Verdict::Violated, FailureKind::Liveness) => Self::Fail(FailureKind::Expectation),
            (Verdict::Violated, FailureKind::Safety | FailureKind::Expectation) => Self::Fail(kind),
            (Verdict::NotDeterministic, _) => Self::NotDeterministic,
        }
    }

    /// The exit code of a command that has only this result.
    pub const fn exit(self) -> Exit {
        match self {
            Self::Pass | Self::Known(_) => Exit::Pass,
            Self::Fail(FailureKind::Safety | FailureKind::Expectation) => Exit::Violated,
            Self::Fail(FailureKind::Liveness) => Exit::Liveness,
            Self::Incomplete | Self::Stale => Exit::NothingRan,
            Self::NoVerdict => Exit::Invalid,
            Self::NotDeterministic => Exit::NotDeterministic,
            Self::Interrupted => Exit::Interrupted,
        }
    }

    /// Whether the exit code is 0.
    pub const fn is_success(self) -> bool {
        matches!(self.exit(), Exit::Pass)
    }

    /// Its name for people, such as `NO VERDICT`.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Pass => "PASS",
            Self::Known(_) => "KNOWN",
            Self::Fail(_) => "FAIL",
            Self::Incomplete => "INCOMPLETE",
            Self::Stale => "STALE",
            Self::NoVerdict => "NO VERDICT",
            Self::NotDeterministic => "NOT DETERMINISTIC",
            Self::Interrupted => "INTERRUPTED",
        }
    }

    /// The value of `verdict` in JSON. It does not tell a known defect from a new one.
    pub(crate) const fn key(self) -> &'static str {
        match self {
            Self::Pass => "pass",
            Self::Known(kind) | Self::Fail(kind) => match kind {
                FailureKind::Safety => "safety",
                FailureKind::Liveness => "liveness",
                FailureKind::Expectation => "expectation",
            },
            Self::Incomplete => "incomplete",
            Self::Stale => "stale",
            Self::NoVerdict => "invalid",
            Self::NotDeterministic => "not_deterministic",
            Self::Interrupted => "interrupted",
        }
    }

    /// Every label, for the test that requires a row of each.
    #[doc(hidden)]
    pub fn labels() -> Vec<&'static str> {
        // A new variant does not compile until it has a place in this chain.
        let next = |conclusion: &Self| match conclusion {
            Self::Pass => Some(Self::Known(FailureKind::Safety)),
            Self::Known(_) => Some(Self::Fail(FailureKind::Safety)),
            Self::Fail(_) => Some(Self::Incomplete),
            Self::Incomplete => Some(Self::Stale),
            Self::Stale => Some(Self::NoVerdict),
            Self::NoVerdict => Some(Self::NotDeterministic),
            Self::NotDeterministic => Some(Self::Interrupted),
            Self::Interrupted => None,
        };
        std::iter::successors(Some(Self::Pass), next).map(Self::label).collect()
    }
}
