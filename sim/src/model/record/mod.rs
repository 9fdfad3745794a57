//! The typed facts of one run. Back ends append them, and verdicts, identities, causes and pages read their fields.
//!
//! Texts in a record are there to be shown, or compared with a user's pattern. No code decides what a fact is by reading its text,
//! except for `released`, which has only the text when a caller of the library hands a released type back.

pub mod basis;
mod broken;
mod client_work;
pub(crate) mod concession;
mod conclusion;
mod event;
mod expectation;
mod failed_request;
pub mod identity;
mod judgement;
mod learned;
pub(crate) mod legend;
mod outside;
mod property;
mod released;
mod run;
mod service;
mod shown_race;
pub mod trace;
pub(crate) mod trail;

pub use self::broken::{BrokenRule, Detail, intern};
pub(crate) use self::client_work::ClientWork;
pub use self::conclusion::{Conclusion, FailureKind};
pub(crate) use self::event::{Call, InFlight};
pub use self::event::{Event, EventKind, KernelNote, NoteKind};
pub use self::expectation::{Expectation, ExpectationState};
pub use self::failed_request::{ExchangeRole, FailedRequest, ShownExchange};
#[doc(hidden)]
pub use self::learned::{Learned, LearnedRequest, TakenId, WriteFault};
pub use self::legend::Drawing;
pub(crate) use self::outside::HOW_TO_JUDGE;
#[doc(hidden)]
pub use self::outside::{LearnedEffect, MissingLines, ReportedEffect, Tie};
pub use self::released::{entries, results};
pub use self::run::{Beliefs, Change, Firing, NominalCost, Record};
pub(crate) use self::run::{ProcessExit, mask_events};
pub(crate) use self::service::{CallerSpan, FirstStart, ServiceWork, UsualRequest};
#[doc(hidden)]
pub use self::shown_race::{RaceResult, RaceStep, ShownRace, Side};
pub use self::trail::Mark;
