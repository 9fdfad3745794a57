//! The top-level keys that every back end has: `name`, `about`, `seed`, `time_limit`, `include`, `fails`, `[fuzz]`, `[finding]`,
//! `[oracles]` and `[liveness]`.
//!
//! Absent: the reading of included files, which [`Files`] has merged by then.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use firedrill_world::HostIx;

use super::demands::{Demands, check_invariant, finding, section};
use super::finding::FINDING;
use super::fuzz_options::{FuzzOptions, TUNED_FUZZ};
use super::known::KnownFailure;
use super::stack::FaultVerb;
use super::values::Names;
use super::verb::Verb;
use super::verb_table::VerbId;
use crate::model::file::{Fields, Files, Form, Key, Kind, Problems, id, key, text};

/// `[oracles]`.
const ORACLES: &[Key] = &[key(
    "off",
    Kind::new(Form::Named(&Kind::TEXT), "a table", "names of invariants and reasons"),
    "Invariants to turn off, each with the reason why this scenario must break it.",
)];

/// `[liveness]`.
const LIVENESS: &[Key] = &[SETTLE_WITHIN];

const SETTLE_WITHIN: Key = key(
    "settle_within",
    Kind::DURATION,
    "How long the cluster may take to recover [default: the system's own limit].",
);

const RESUME_WITHIN: Key = key(
    "resume_within",
    Kind::DURATION,
    "For how long after the last fault a service may fail every request of one kind, even if it recovers in the end [default: no limit].",
);

/// `[liveness]` of programs.
pub(super) const LIVENESS_OF_PROGRAMS: Key =
    Key { kind: Kind::table(&[SETTLE_WITHIN, RESUME_WITHIN]), ..Header::LIVENESS };

/// The seed of a scenario that names none.
pub(super) const SEED_DEFAULT: u64 = 1;
const TIME_LIMIT_DEFAULT: Duration = Duration::from_secs(30);

/// The values of the common keys.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Header {
    /// The name of the scenario.
    pub name: String,
    /// Its description.
    pub about: String,
    /// The seed to use unless the command names one.
    pub seed: u64,
    /// `None` if the value is invalid, which has been reported.
    pub time_limit: Option<Duration>,
    /// `fails`, the size of the campaign, and the expectations that random drills keep.
    pub demands: Demands,
    /// The other keys of `[fuzz]`.
    pub fuzz: FuzzOptions,
    /// The waivers: invariants that are turned off, each with the reason.
    pub off: BTreeMap<String, String>,
    /// How long the system may take to recover.
    pub settle_within: Option<Duration>,
    /// `None` unless the back end has that key.
    pub(crate) resume_within: Option<Duration>,
}

/// What a back end knows, and the common keys refer to.
pub struct HeaderScope<'a> {
    /// The hosts of the file.
    pub names: &'a dyn Names,
    /// The verbs of the back end.
    pub verbs: &'a [&'static Verb],
    /// The faults of a back end that has more than the testbed knows.
    pub own_faults: &'a [FaultVerb],
    /// Whether the rest of the file lets random drills strike a host with a verb.
    pub admits: &'a dyn Fn(VerbId, HostIx) -> bool,
    /// The invariants of the back end. Names are not checked if this is empty.
    pub invariants: &'a [&'a str],
    /// Those that cannot be turned off, because a violation ends the run.
    pub fatal: &'a [&'a str],
    /// The key `liveness`, whose table may have more than `settle_within`.
    pub liveness: Key,
}

#[expect(missing_docs, reason = "each key carries its documentation")]
impl Header {
    pub const NAME: Key =
        key("name", Kind::ID, "Short name of the scenario, unique in its folder [default: the file's name].");
    pub const ABOUT: Key =
        key("about", Kind::TEXT, "A sentence or two that describe what happens and the expected outcome.");
    pub const SEED: Key = key(
        "seed",
        Kind::count(0, u64::MAX),
        "The seed to use unless the command line gives one [default: 1].",
    );
    pub const TIME_LIMIT: Key = key(
        "time_limit",
        Kind::DURATION,
        "The time at which faults end and the cluster has to start recovering [default: 30s].",
    );
    pub const INCLUDE: Key = key(
        "include",
        Kind::TEXTS,
        "Files to include, with paths relative to this file. This file's values override theirs.",
    );
    pub const ORACLES: Key = key(
        "oracles",
        Kind::table(ORACLES),
        "Invariants to disable, because this scenario breaks them on purpose.",
    );
    pub const LIVENESS: Key =
        key("liveness", Kind::table(LIVENESS), "The time allowed for recovery after the faults end.");
    pub const BACKEND: Key = key(
        "backend",
        Kind::TEXT,
        "The kind of system that firedrill wrote this file for, such as `cluster` or `programs`. The built-in cluster and your own systems refuse each other's files.",
    );
    pub const FUZZ: Key = TUNED_FUZZ;
    pub const FINDING: Key = FINDING;

    /// Reads the common keys. `top` must have been opened with the keys above, `fails` and `expect`.
    pub fn read(top: &Fields<'_>, files: &Files, scope: &HeaderScope<'_>, problems: &mut Problems) -> Self {
        let time_limit = match top.entry("time_limit") {
            Some(_) => top.period("time_limit", problems),
            None => Some(TIME_LIMIT_DEFAULT),
        };
        // The command has chosen the back end by this key already, so only its type is left to check.
        let _backend = top.text(Self::BACKEND.name, problems);

        let fuzz = section(top, Self::FUZZ, problems);
        let liveness = section(top, scope.liveness, problems);
        let has_resume_within = scope.liveness.kind.keys().iter().any(|key| key.name == RESUME_WITHIN.name);

        let mut header = Self {
            name: top.id("name", problems).map_or_else(|| default_name(files), str::to_owned),
            about: top.text("about", problems).unwrap_or("No description.").to_owned(),
            seed: top.count("seed", problems).unwrap_or(SEED_DEFAULT),
            time_limit,
            demands: Demands::read_with(top, fuzz.as_ref(), scope.invariants, problems),
            fuzz: fuzz.map(|fields| fuzz_options(&fields, scope, problems)).unwrap_or_default(),
            off: waivers(top, scope, problems),
            settle_within: liveness.as_ref().and_then(|fields| fields.period(SETTLE_WITHIN.name, problems)),
            resume_within: liveness
                .filter(|_| has_resume_within)
                .and_then(|fields| fields.period(RESUME_WITHIN.name, problems)),
        };

        header.demands.finding = finding(top, scope.invariants, problems);
        // As in its campaign, a known failure must not keep the other checks from running.
        let known = header.demands.finding.iter().flat_map(|finding| &finding.known);
        header.fuzz.known.extend(known.map(|text| KnownFailure::parse(text)));

        let has_faults = |fails: &String| KnownFailure::parse(fails).needs.is_some();
        if let Some(entry) = top.entry("fails").filter(|_| header.demands.fails.iter().any(has_faults)) {
            problems
                .add(entry.node.span, "`fails` cannot name faults", "has `after`")
                .help("remove `after` and the faults: the steps of this file say what they are");
        }
        header
    }
}

/// The stem of the file's name, as a valid `name`: findings and artifacts write it, and have to be read again.
fn default_name(files: &Files) -> String {
    let stem = files.files.first().and_then(|file| Path::new(&file.path).file_stem()).unwrap_or_default();
    let stem = stem
        .to_string_lossy()
        .replace(|char: char| !char.is_ascii_alphanumeric() && !"-_.".contains(char), "-");

    if id(&stem).is_ok() { stem } else { format!("drill-{stem:.58}") }
}

fn fuzz_options(fields: &Fields<'_>, scope: &HeaderScope<'_>, problems: &mut Problems) -> FuzzOptions {
    let options = FuzzOptions::read(fields, scope.names, scope.own_faults, scope.invariants, problems);

    let hosts = scope.names.hosts().len();
    let is_possible = |verb: VerbId| {
        (0..hosts).map(HostIx).any(|host| options.admits(verb, host) && (scope.admits)(verb, host))
    };
    let has_faults = scope.verbs.iter().any(|verb| verb.id().is_fault() && is_possible(verb.id()))
        || scope.own_faults.iter().any(|fault| options.selects(*fault));

    // After another problem, the hosts or faults may be incomplete.
    if let Some(entry) = fields.entry("targets").or(fields.entry("faults"))
        && !has_faults
        && problems.is_empty()
    {
        problems
            .add(entry.node.span, "random drills would have no fault", "nothing is left")
            .help("choose faults that this system has, and targets whose own `faults` allow them");
    }
    options
}

fn waivers(top: &Fields<'_>, scope: &HeaderScope<'_>, problems: &mut Problems) -> BTreeMap<String, String> {
    let mut off = BTreeMap::new();
    let oracles = section(top, Header::ORACLES, problems);
    let Some((_, reasons)) = oracles.and_then(|fields| fields.table("off", problems)) else { return off };

    for entry in &reasons.entries {
        let name = entry.key.as_str();
        if scope.fatal.contains(&name) {
            problems
                .add(entry.key_span, format!("`{name}` cannot be turned off"), "this ends the run")
                .help(format!("for a defect that you know, write fails = \"{name}\" at the top of the file"));
        } else {
            check_invariant(name, entry.key_span, scope.invariants, problems);
        }

        off.extend(text(entry, Kind::TEXT, problems).map(|reason| (entry.key.clone(), reason.to_owned())));
    }
    off
}

/// Adds [`Header::BACKEND`] to the text of a scenario, below its opening comments.
pub fn with_backend(text: &str, backend: &str) -> String {
    let comments: usize =
        text.split_inclusive('\n').take_while(|line| line.starts_with(['#', '\n'])).map(str::len).sum();
    let (comments, keys) = text.split_at(comments);
    format!("{comments}{} = {backend:?}\n{keys}", Header::BACKEND.name)
}
