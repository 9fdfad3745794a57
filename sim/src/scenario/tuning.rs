//! The keys of `[fuzz]` that say which drills a campaign draws, and which failures it passes over.

use std::path::Path;

use firedrill_world::HostIx;

use super::demands::{FINDS, SEEDS, check_invariant};
use super::model::Scenario;
use super::scope::Scope;
use super::stack::{Faults, Stack};
use super::values::Names;
use super::words::Vocabulary;
use crate::file::{Fields, Files, Key, Kind, Problems, key, texts};
use crate::identity;

pub(super) const TUNED_FUZZ: Key =
    key("fuzz", Kind::table(KEYS), "Random drills like this one, which `fuzz FILE` plays.");

const KEYS: &[Key] = &[
    Key { required: false, doc: "How many random drills to play; 1,000 when absent.", ..SEEDS },
    FINDS,
    key(
        "faults",
        Kind::TEXTS,
        "The faults to draw: \"network\", \"power\", \"process\", \"disk\", \"clock\" or single verbs. [\"-clock\"] means all but that.",
    ),
    key("targets", Kind::HOSTS, "The hosts or services that faults strike; all when absent."),
    key(
        "intensity",
        Kind::count(1, 50),
        "The most faults of a drill, not counting the restarts that end them.",
    ),
    key(
        "aim",
        Kind::BOOL,
        "`false` leaves out the faults that strike programs at their system calls and at rare lines of their logs.",
    ),
    key(
        "known",
        Kind::TEXTS,
        "Failures to count and pass over, each named as in `fails`. A campaign fails only for others.",
    ),
];

/// What `[fuzz]` says of the drills of a campaign.
#[derive(Debug, Clone, Default)]
pub(crate) struct Tuning {
    faults: Option<Faults>,
    pub(crate) targets: Option<Vec<HostIx>>,
    pub(crate) intensity: Option<u64>,
    pub(crate) is_unaimed: bool,
    pub(crate) known: Vec<String>,
}

impl Tuning {
    /// Whether the file has chosen its faults or their targets.
    pub(crate) const fn is_confined(&self) -> bool {
        self.faults.is_some() || self.targets.is_some()
    }

    /// [`Scenario`] is released and cannot grow, so its files are read again.
    pub(crate) fn of(like: Option<&Scenario>, words: &Vocabulary) -> Self {
        let Some((like, own)) =
            like.and_then(|like| like.campaign.as_ref().and(Some(like).zip(like.files.first())))
        else {
            return Self::default();
        };
        let included = |path: &Path| {
            let file = like.files.iter().find(|file| Path::new(&file.path) == path);
            file.map(|file| file.text.to_string()).ok_or_else(|| std::io::ErrorKind::NotFound.into())
        };
        let told = &mut Problems::default();
        let files = Files::gather(Path::new(&own.path), own.text.to_string(), &included, told);
        let merged = files.merge(&files.documents());
        let scope = Scope {
            words,
            hosts: like.hosts.iter().map(|host| host.name.clone()).collect(),
            stack: Stack::of(like).unwrap_or_default(),
            later: Vec::new(),
            steps: Default::default(),
            time_limit: None,
        };
        Self::read(&Fields::open(&merged, &[TUNED_FUZZ], "", merged.span, told), &scope, told)
    }

    pub(super) fn read(top: &Fields<'_>, scope: &Scope<'_>, problems: &mut Problems) -> Self {
        // The reader of `Demands` says what is wrong with the table and its keys.
        let told = &mut Problems::default();
        let Some((entry, table)) = top.table(TUNED_FUZZ.name, told) else { return Self::default() };
        let fields = Fields::open(table, KEYS, "[fuzz]", entry.key_span, told);
        let invariants: Vec<&str> = scope.words.all_invariants().map(|invariant| invariant.name).collect();
        let known = fields.entry("known").and_then(|entry| texts(entry, Kind::TEXTS, false, problems));
        for (failure, span) in known.iter().flatten() {
            check_invariant(identity::parts(failure).0, *span, &invariants, problems);
        }
        let tuning = Self {
            faults: fields.entry("faults").map(|entry| Faults::read(entry, problems)),
            targets: fields.entry("targets").and_then(|entry| scope.named(entry, problems)),
            intensity: fields.count("intensity", problems),
            is_unaimed: fields.bool("aim", problems) == Some(false),
            known: known.into_iter().flatten().map(|(failure, _)| failure.to_owned()).collect(),
        };
        let is_possible = |verb: &str| {
            let may_take = |host| scope.stack.hosts.is_empty() || scope.stack.admits(verb, host);
            (0..scope.hosts.len()).map(HostIx).any(|host| tuning.admits(verb, host) && may_take(host))
        };
        let narrows = fields.entry("targets").or(fields.entry("faults")).filter(|_| problems.is_empty());
        let mut faults = scope.words.verbs.iter().map(|verb| verb.name).filter(|verb| Faults::is_fault(verb));
        if let Some(entry) = narrows.filter(|_| !faults.any(is_possible)) {
            problems
                .add(entry.node.span, "random drills would have no fault", "nothing is left")
                .help("choose faults that this system has, and targets whose own `faults` allow them");
        }
        tuning
    }

    pub(crate) fn draws(&self, verb: &str) -> bool {
        self.faults.as_ref().is_none_or(|faults| faults.has(verb))
    }

    pub(crate) fn admits(&self, verb: &str, host: HostIx) -> bool {
        self.draws(verb) && self.targets.as_ref().is_none_or(|targets| targets.contains(&host))
    }
}
