//! The keys of `[fuzz]` that say which drills a campaign draws, and which failures it passes over.

use std::time::Duration;

use firedrill_world::HostIx;
use serde::{Deserialize, Serialize};

use super::demands::{FINDS, SEEDS, check_invariant};
use super::known::KnownFailure;
use super::stack::{FaultVerb, Faults};
use super::values::Names;
use super::verb_table::VerbId;
use crate::model::file::{Fields, Key, Kind, Page, Problems, Written, key, texts};
use crate::model::verdict;

pub(super) const TUNED_FUZZ: Key = key(
    "fuzz",
    Kind::table(KEYS),
    "Settings for the random drills that `fuzz FILE` generates from this file.",
);

const KEYS: &[Key] = &[
    Key { required: false, doc: "The number of random drills to run [default: 1000].", ..SEEDS },
    FINDS,
    key(
        "faults",
        Kind::TEXTS,
        "The faults to inject: \"network\", \"power\", \"process\", \"disk\", \"clock\", \"race\" or individual verbs. \
         [\"-clock\"] means all except clock faults.",
    ),
    key("targets", Kind::HOSTS, "The hosts or services to inject faults into [default: all]."),
    key(
        "intensity",
        Kind::count(1, 50),
        "The maximum number of faults in a drill, not counting the restarts that end them.",
    ),
    key(
        "aim",
        Kind::BOOL,
        "`false` disables the faults that are triggered by a program's system calls or rare log lines, or by the calls of a state machine.",
    ),
    key(
        "age",
        Kind::DURATION,
        "How long the load of programs runs to find rare file operations, such as a compaction. \"0s\" turns that off \
         [default: 5 to 45 minutes, or less if that is expensive].",
    ),
    key(
        "require_judged",
        Kind::BOOL,
        "`true` makes a campaign INCOMPLETE if a cell of its table is not judged, or got no drill.",
    ),
    key(
        "must_judge",
        Kind::choice(&MustJudge::WORDS),
        "The cells that a campaign has to judge, or it is INCOMPLETE: none, at least one, or each that got a drill \
         [default: \"any\" for programs, and \"nothing\" for a test in Rust].",
    ),
    key(
        "known",
        Kind::TEXTS,
        "Known failures, which are counted but do not fail the campaign. Each is written as in `fails`, \
         optionally with the faults that it needs, as in \"check after kill db\".",
    ),
];

/// What `[fuzz]` says of the drills of a campaign.
#[derive(Debug, Clone, Default)]
pub struct FuzzOptions {
    pub(crate) faults: Option<Faults>,
    /// The hosts that faults strike, if not all.
    pub targets: Option<Vec<HostIx>>,
    /// The most faults of a drill.
    pub intensity: Option<u64>,
    pub(crate) aim: Option<bool>,
    pub(crate) age: Option<Duration>,
    pub(crate) requires_judged: bool,
    pub(crate) must_judge: Option<MustJudge>,
    pub(crate) known: Vec<KnownFailure>,
}

/// The cells that a campaign has to judge in order to pass.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum MustJudge {
    #[default]
    Nothing,
    Any,
    /// Each cell that got a drill.
    Played,
}

impl MustJudge {
    const ALL: [Self; 3] = [Self::Nothing, Self::Any, Self::Played];
    const WORDS: [&str; 3] = ["nothing", "any", "played"];

    pub(crate) fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

impl FuzzOptions {
    /// Whether the file has chosen its faults or their targets.
    pub const fn is_confined(&self) -> bool {
        self.faults.is_some() || self.targets.is_some()
    }

    /// Reads them from the keys of `[fuzz]`.
    pub(super) fn read(
        fields: &Fields<'_>,
        names: &dyn Names,
        own_faults: &[FaultVerb],
        invariants: &[&str],
        problems: &mut Problems,
    ) -> Self {
        let listed = fields.entry("known").and_then(|entry| texts(entry, Kind::TEXTS, false, problems));
        let mut known = Vec::new();
        for (text, span) in listed.unwrap_or_default() {
            let failure = KnownFailure::parse(text);
            check_invariant(verdict::parts(&failure.pattern).0, span, invariants, problems);
            failure.check(span, &names.hosts(), own_faults, problems);
            known.push(failure);
        }

        Self {
            faults: fields.entry("faults").map(|entry| Faults::read_with(entry, own_faults, problems)),
            targets: fields.entry("targets").and_then(|entry| names.named(entry, problems)),
            intensity: fields.count("intensity", problems),
            aim: fields.bool("aim", problems),
            age: fields.duration("age", problems),
            requires_judged: fields.bool("require_judged", problems) == Some(true),
            must_judge: fields.choice("must_judge", problems).map(|choice| MustJudge::ALL[choice]),
            known,
        }
    }

    /// Writes the keys that differ from their defaults.
    pub(super) fn write<'n>(&self, name_of: impl Fn(HostIx) -> &'n str, page: &mut Page) {
        if let Some(faults) = &self.faults {
            page.entry("faults", &Written::texts(faults.names()));
        }
        if let Some(targets) = &self.targets {
            page.entry("targets", &Written::texts(targets.iter().copied().map(name_of)));
        }
        if let Some(intensity) = self.intensity {
            page.entry("intensity", &Written::number(intensity));
        }
        if let Some(aim) = self.aim {
            page.entry("aim", &Written::Atom(aim.to_string()));
        }
        if let Some(age) = self.age {
            page.entry("age", &Written::duration(age));
        }
        if self.requires_judged {
            page.entry("require_judged", &Written::Atom(true.to_string()));
        }
        if let Some(must_judge) = self.must_judge {
            page.entry("must_judge", &Written::text(MustJudge::WORDS[must_judge as usize]));
        }
        if !self.known.is_empty() {
            page.entry("known", &Written::texts(self.known.iter().map(|known| known.text.as_str())));
        }
    }

    /// Whether `faults` or `--faults` is given.
    pub const fn names_faults(&self) -> bool {
        self.faults.is_some()
    }

    /// Whether random drills may have this fault.
    pub fn selects(&self, fault: FaultVerb) -> bool {
        self.faults.as_ref().is_none_or(|faults| faults.selects(fault))
    }

    pub(crate) fn draws(&self, verb: VerbId) -> bool {
        self.faults.as_ref().is_none_or(|faults| faults.has(verb))
    }

    pub(crate) fn admits(&self, verb: VerbId, host: HostIx) -> bool {
        self.draws(verb) && self.targets.as_ref().is_none_or(|targets| targets.contains(&host))
    }
}
