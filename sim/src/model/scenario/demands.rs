//! What a file demands of the command rather than of one run: `fails`, `[fuzz]`, and the expectations that random drills keep.
//!
//! These keys mean the same for every back end.

use super::expects::{EXPECT, IN_FUZZ, IN_FUZZ_CHOICES, InFuzz};
use super::finding::{Anchors, FINDING, FindingOptions};
use super::model::Campaign;
use crate::model::file::{Fields, Key, Kind, Problems, Span, key, need, suggestion};
use crate::model::verdict;

/// The key `fails`.
pub const FAILS: Key = key(
    "fails",
    Kind::TEXT,
    "Marks a known defect by the invariant that it breaks, optionally with more of the failure's identity, \
     as in \"stays_up on kv: torn record\". The drill passes as long as it fails in this way. Remove the key \
     once the defect is fixed.",
);

/// The key `fuzz`.
pub const FUZZ: Key = key(
    "fuzz",
    Kind::table(&[SEEDS, FINDS]),
    "Settings for the random drills that `fuzz FILE` generates from this file.",
);

pub(super) const SEEDS: Key = need("seeds", Kind::count(1, 1_000_000), "The number of random drills to run.");
pub(super) const FINDS: Key = key(
    "finds",
    Kind::TEXT,
    "An invariant that at least one random drill must break, to show that your tests detect a defect \
     [default: all drills must pass].",
);
/// The drills of a campaign of a system, unless its file says otherwise.
pub(crate) const USUAL_SEEDS: u64 = 1_000;

/// What a file demands of the command.
#[derive(Debug, Clone, Default)]
pub struct Demands {
    pub(crate) fails: Option<String>,
    pub(crate) campaign: Option<Campaign>,
    pub(crate) finding: Option<FindingOptions>,
    pub(crate) anchors: Option<Anchors>,
    /// For each expectation, in the order of the file.
    pub(crate) in_fuzz: Vec<InFuzz>,
}

impl Demands {
    /// Reads them from the top of a file. The names of invariants go unchecked if none are given.
    pub fn read(top: &Fields<'_>, invariants: &[&str], problems: &mut Problems) -> Self {
        let fuzz = section(top, FUZZ, problems);
        Self::read_with(top, fuzz.as_ref(), invariants, problems)
    }

    /// The same, where the caller has opened `[fuzz]`.
    pub(super) fn read_with(
        top: &Fields<'_>,
        fuzz: Option<&Fields<'_>>,
        invariants: &[&str],
        problems: &mut Problems,
    ) -> Self {
        let invariant = |fields: &Fields<'_>, key: &str, problems: &mut Problems| {
            let (text, entry) = (fields.text(key, problems)?, fields.entry(key)?);
            let rule = if key == FAILS.name { verdict::parts(text).0 } else { text };
            check_invariant(rule, entry.node.span, invariants, problems);
            Some(text.to_owned())
        };
        let campaign = fuzz.map(|fields| {
            let finds = invariant(fields, "finds", problems);
            Campaign { seeds: fields.count("seeds", problems).unwrap_or(USUAL_SEEDS), finds }
        });
        // The reader of expectations says what is wrong with them.
        let told = &mut Problems::default();
        let in_fuzz = top.tables("expect", told).into_iter().map(|(span, table)| {
            let choice = Fields::open(table, EXPECT, "", span, told).choice(IN_FUZZ, told);
            choice.map_or(InFuzz::LeftOut, |choice| IN_FUZZ_CHOICES[choice])
        });
        Self {
            in_fuzz: in_fuzz.collect(),
            fails: invariant(top, FAILS.name, problems),
            campaign,
            finding: None,
            anchors: None,
        }
    }
}

/// Reads `[finding]`, if the file has it.
pub(super) fn finding(
    top: &Fields<'_>,
    invariants: &[&str],
    problems: &mut Problems,
) -> Option<FindingOptions> {
    let check_rule =
        |name: &str, span, problems: &mut Problems| check_invariant(name, span, invariants, problems);
    section(top, FINDING, problems).map(|fields| FindingOptions::read(&fields, check_rule, problems))
}

/// Opens a table at the top of a file, if the file has it.
pub(super) fn section<'t>(top: &Fields<'t>, key: Key, problems: &mut Problems) -> Option<Fields<'t>> {
    let (entry, table) = top.table(key.name, problems)?;
    Some(Fields::open(table, key.kind.keys(), &format!("[{}]", key.name), entry.key_span, problems))
}

/// Reports an invariant that does not exist: nothing would ever break it.
pub(super) fn check_invariant(name: &str, span: Span, invariants: &[&str], problems: &mut Problems) {
    if !invariants.is_empty() && !invariants.contains(&name) {
        problems
            .add(span, format!("unknown invariant `{name}`"), "no invariant of this name")
            .help(suggestion(name, || invariants.iter().copied(), "the invariants"));
    }
}
