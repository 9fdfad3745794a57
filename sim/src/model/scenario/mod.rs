//! Scenarios: what is done to a cluster, and what must come of it.
//!
//! [`DrillSpec::parse`] reads a scenario file, as in [the example on the front page](crate#example).
//!
//! A [`DrillSpec`] is one type for all systems. What is special about one stands in its [`Dialect`]: rows of verbs, events
//! and facts. Its configuration stays as it was written, until the system reads it.

mod action;
mod args;
mod belief;
mod breakpoint;
mod claim;
mod clients;
pub(crate) mod compose;
mod date;
mod demands;
pub(crate) mod describe;
mod dialect;
mod engine;
mod expects;
mod fault_set;
mod fewer;
mod finding;
mod fuzz_options;
mod header;
mod hosts;
mod known;
mod model;
mod net;
mod on_turmoil;
mod race;
mod read;
mod resumes;
mod scene;
mod scope;
mod shared_boot;
mod spec;
#[doc(hidden)]
pub mod stack;
mod steps;
mod values;
mod verb;
mod verb_table;
mod verbs;
mod words;
mod workload;
mod write;

use std::path::Path;

pub use action::Action;
pub use args::{Args, Target, Value};
pub use belief::{Belief, Sort};
pub(crate) use breakpoint::CallFilter;
#[doc(hidden)]
pub use breakpoint::file_kind;
#[doc(hidden)]
pub use breakpoint::{BREAKPOINT, Operation, RequestKind};
pub use breakpoint::{Breakpoint, Trigger};
pub(crate) use breakpoint::{LOG, earliest_with_breakpoints};
pub use claim::{CLAIM, Claim, Wanted, claim};
pub use clients::{CLIENTS, ClientLoad};
pub(crate) use demands::USUAL_SEEDS;
pub use demands::{Demands, FAILS, FUZZ};
#[doc(hidden)]
pub use dialect::Capabilities;
pub use dialect::Dialect;
pub(crate) use engine::EngineKind;
pub(crate) use expects::InFuzz;
pub(crate) use expects::WINDOWS;
pub use expects::{EXPECT, expects};
#[doc(hidden)]
pub use fault_set::{Classifier, FaultSet};
pub(crate) use fewer::without_steps;
#[doc(hidden)]
pub use finding::Variant;
pub(crate) use finding::{Anchors, FindingOptions, JITTER, SEEDS_UNMEASURED};
#[doc(hidden)]
pub use fuzz_options::FuzzOptions;
pub(crate) use fuzz_options::MustJudge;
#[doc(hidden)]
pub use header::{Header, HeaderScope};
pub(crate) use hosts::made_up;
pub(crate) use known::KnownFailure;
pub use model::{Campaign, Expect, Fact, Host, Moment, Pattern, Start, Step, StepIx, Subject, Window};
pub use net::{NET, net, write_net};
#[doc(hidden)]
pub use race::{NamedRequest, Race, USERS};
pub use read::TOP;
#[doc(hidden)]
pub use read::top;
pub(crate) use read::{fuzz_options, input_seed_in};
pub(crate) use resumes::{BYTES, Listener, RESUMES, Resumes};
pub use scene::{Ids, Scene, within_limit};
pub use scope::HOSTS_MAX;
pub use spec::DrillSpec;
pub use steps::{STEP, Steps, earliest, ids, steps};
pub use values::{Names, action};
pub use verb::{Act, Cast, LinkChange, Need, Objection, Setting, Verb, ways};
#[doc(hidden)]
pub use verb_table::VerbId;
pub(crate) use verb_table::{Eligibility, Facility, FaultKind, Victim};
pub use verbs::{FROM, TO, VERBS, WHO};
#[doc(hidden)]
pub use words::CHECKED;
pub(crate) use words::WORKLOAD;
pub use words::{
    ANSWERS, ANSWERS_CLIENTS, BOOTS, CONVERGES, DOWN, EXITS, EventRow, FactRow, InvariantRow, LINEARIZABLE,
    MessageRow, NEXT, NO_PANIC, STAYS_UP, SYMBOLS, SettingRow, Severe, SymbolRow, THERE, TIME_GOES_ON,
    Vocabulary,
};

use super::file::{Files, Problem, Problems, Report, Resolver, SourceFile, unreadable};
#[expect(deprecated, reason = "released items keep their paths")]
pub use crate::frontend::compat::scenario::Scenario;

impl DrillSpec {
    /// Reads a scenario and what it includes from disk.
    ///
    /// # Errors
    /// A [`Report`] with everything that is wrong.
    pub fn load(path: &Path, words: &Dialect) -> Result<Self, Report> {
        match super::file::read(path) {
            Ok(text) => Self::parse(&text, path, &super::file::read, words),
            Err(error) => {
                let mut problems = Problems::default();
                problems.push(Problem::without_place(unreadable(path, &error)));
                problems.finish(&[SourceFile { path: path.display().to_string(), text: "".into() }], None)
            }
        }
    }

    /// Reads a scenario from text. `path` is what messages call it; included paths are relative to it.
    ///
    /// # Errors
    /// A [`Report`] with everything that is wrong.
    pub fn parse(text: &str, path: &Path, resolver: &Resolver<'_>, words: &Dialect) -> Result<Self, Report> {
        let mut problems = Problems::default();
        let files = Files::gather(path, text.to_owned(), resolver, &mut problems);
        if !problems.is_empty() {
            return problems.finish(&files.files, None);
        }
        let scenario = read::scenario(&files, words, &mut problems);
        problems.finish(&files.files, scenario)
    }
}
#[doc(hidden)]
pub use header::with_backend;
pub(crate) use shared_boot::{SEEDS_A_BOOT, SEEDS_A_SETUP, SHARED_BOOT, shared_boot, shared_luck};
pub(crate) use spec::{FaultPair, Purpose, ServiceCall};
pub(crate) use words::{MEETS_WORK, WORK_LIMIT};
#[doc(hidden)]
pub use workload::Workload;
