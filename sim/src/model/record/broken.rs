//! The invariant that a run broke.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Mutex;

use firedrill_world::{HostIx, Instant};
use serde::{Deserialize, Deserializer, Serialize};

use super::failed_request::{FailedRequest, ShownExchange};
use super::shown_race::ShownRace;
use crate::model::clients::{Anomaly, OperationId};
use crate::model::scenario::stack::{ASSERTION, CHECK};
use crate::model::scenario::{DrillSpec, InvariantRow};
use crate::model::text::Secrets;
use crate::model::verdict::Breach;

/// The alias keeps serde from borrowing such a field from its input.
type Interned = &'static str;

/// A broken invariant, with the hosts and operations that it is about.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BrokenRule {
    /// The name of the rule.
    #[serde(deserialize_with = "interned")]
    pub oracle: Interned,
    /// What the rule demands. For a check or an assertion, its name.
    #[serde(deserialize_with = "interned")]
    pub invariant: Interned,
    /// The page that specifies the rule, or nothing.
    #[serde(deserialize_with = "interned")]
    pub source: Interned,
    /// The time, in microseconds of the drill.
    pub at_us: u64,
    /// The names of the hosts concerned.
    pub nodes: Vec<String>,
    /// The host whose own behaviour broke the rule, if there is a single one.
    pub culprit: Option<HostIx>,
    /// The operations of the history that contradict each other.
    pub operations: Vec<OperationId>,
    /// What was seen.
    pub fact: String,
    /// What speaks against it.
    pub contradiction: String,
    /// Whether the rule is about liveness.
    pub liveness: bool,
    /// What only some failures have.
    pub detail: Detail,
    /// The function in which a process crashed, if a crash caused the failure.
    pub site: Option<String>,
    /// For a check: the first new error of a service, without what differs from run to run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_error: Option<String>,
    /// For a check whose fact quotes an error of a service: the fact without that quotation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub own_fact: Option<String>,
    /// The real message, if masking has changed it. Only the verdict reads this.
    #[serde(skip)]
    pub unmasked: Option<String>,
}

/// See [`BrokenRule::detail`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Detail {
    /// There is nothing beyond the fact.
    #[default]
    None,

    /// A command failed.
    Command {
        /// Its first line.
        command: String,
        /// How it ended, with its last words.
        how: String,
        /// Whether it ran into its timeout.
        is_late: bool,
    },

    /// A check of `[visit]` or `[jobs]` failed.
    Request(Box<FailedRequest>),

    /// The code of a test panicked.
    Panic {
        /// The file, the line and the column.
        place: String,
    },
}

impl InvariantRow {
    /// Its violation, by this fact.
    #[doc(hidden)]
    pub fn broken(self, at: Instant, fact: String) -> BrokenRule {
        BrokenRule {
            oracle: self.name,
            invariant: self.demands,
            at_us: at.as_micros(),
            fact,
            contradiction: self.demands.to_owned(),
            ..BrokenRule::default()
        }
    }
}

impl BrokenRule {
    pub(crate) fn of_history(rule: InvariantRow, found: Anomaly, scenario: &DrillSpec) -> Self {
        Self {
            nodes: found.hosts.iter().map(|host| scenario.name_of(*host).to_owned()).collect(),
            operations: found.operations,
            contradiction: found.but,
            ..rule.broken(found.at, found.fact)
        }
    }

    /// Names the culprit.
    #[must_use]
    pub fn by(self, host: HostIx) -> Self {
        Self { culprit: Some(host), ..self }
    }

    /// What went wrong, in one sentence.
    pub(crate) fn headline(&self) -> String {
        crate::model::outcome::headline(self.oracle, self.invariant, &self.fact, &self.contradiction)
    }

    /// A check or an assertion is known by its name, whatever its details are.
    pub(crate) fn is_named_by_user(&self) -> bool {
        [CHECK.name, ASSERTION.name].contains(&self.oracle)
    }

    pub(crate) fn request(&self) -> Option<&FailedRequest> {
        if let Detail::Request(request) = &self.detail { Some(request) } else { None }
    }

    /// The requests and answers that show it.
    pub(crate) fn exchanges(&self) -> &[ShownExchange] {
        self.request().map_or(&[], |request| &request.exchanges)
    }

    /// The interleaving that shows it, if it is a race.
    pub(crate) fn race(&self) -> Option<&ShownRace> {
        self.request()?.race.as_ref()
    }

    fn message(&self) -> &str {
        if self.is_named_by_user() { self.invariant } else { &self.fact }
    }

    /// The terms by which a file can name it. `kind` is that of its nodes.
    pub(crate) fn breach<'a>(&'a self, kind: &'a str) -> Breach<'a> {
        Breach {
            rule: self.oracle,
            kind,
            message: self.unmasked.as_deref().unwrap_or(self.message()),
            masked: self.unmasked.is_some().then(|| self.message()),
            site: self.site.as_deref().unwrap_or_default(),
            first_error: self.first_error.as_deref(),
            request: self.request().map(|request| (&*request.label, &*request.symptom)),
            has_ended_run: true,
            is_name: self.is_named_by_user(),
            liveness: self.liveness,
        }
    }

    pub(crate) fn mask(&mut self, secrets: &Secrets) {
        let real = self.message().to_owned();

        // The name of an assertion comes from a program, and that of any other rule from firedrill or the file.
        if self.oracle == ASSERTION.name
            && let Cow::Owned(name) = secrets.mask(self.invariant)
        {
            self.invariant = intern(&name);
        }
        secrets.mask_all([&mut self.fact]);
        secrets.mask_all(&mut self.own_fact);
        if self.contradiction != self.invariant {
            secrets.mask_all([&mut self.contradiction]);
        }
        if let Detail::Command { command, how, .. } = &mut self.detail {
            secrets.mask_all([command, how]);
        }

        if real != self.message() {
            self.unmasked.get_or_insert(real);
        }
    }
}

/// A name as a `'static` string. Each is leaked, usually once.
pub fn intern(name: &str) -> &'static str {
    static NAMES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    // A lock that another thread held during a fork is never released in the child.
    let Ok(mut names) = NAMES.try_lock() else { return name.to_owned().leak() };

    let interned = names.get(name).copied().unwrap_or_else(|| name.to_owned().leak());
    names.insert(interned);
    interned
}

fn interned<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Interned, D::Error> {
    String::deserialize(deserializer).map(|name| intern(&name))
}
