//! `faults`: what random drills may do to a part of a stack.

use crate::model::file::{Entry, Kind, Problems, suggestion, texts};
use crate::model::scenario::{FaultKind, VerbId};

/// A verb that injects a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FaultVerb {
    /// The verb.
    pub name: &'static str,
    /// The kind that also selects it, such as `network`.
    pub kind: Option<&'static str>,
}

impl FaultVerb {
    /// The fault of this name, if it is one of the testbed's.
    pub fn common(verb: &str) -> Option<Self> {
        Self::of(VerbId::of(verb))
    }

    pub(crate) fn of(verb: VerbId) -> Option<Self> {
        verb.properties().kind.map(|kind| Self { name: verb.name(), kind: Some(kind.name()) })
    }

    pub(crate) fn is_called(self, name: &str) -> bool {
        self.name == name || self.kind == Some(name)
    }
}

/// Kinds of fault and single verbs. One with a minus in front is excepted.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Faults(Vec<String>);

impl Faults {
    pub(super) fn all() -> Self {
        Self(FaultKind::ALL.map(|kind| kind.name().to_owned()).into())
    }

    /// The kinds and verbs of `--faults`. They are checked against the back end later.
    pub(crate) const fn named(names: Vec<String>) -> Self {
        Self(names)
    }

    /// The names of all kinds, and of their verbs.
    pub(crate) fn known() -> impl Iterator<Item = &'static str> {
        let kinds = FaultKind::ALL.map(FaultKind::name);
        let verbs = Self::verbs().map(VerbId::name).filter(move |verb| !kinds.contains(verb));
        kinds.into_iter().chain(verbs)
    }

    /// The verbs of all kinds.
    pub(crate) fn verbs() -> impl Iterator<Item = VerbId> {
        VerbId::ALL.iter().copied().filter(|verb| verb.is_fault())
    }

    /// Those that neither end a program nor give it a reason to give up.
    pub(super) fn survivable() -> Self {
        let kinds = [FaultKind::Network, FaultKind::Clock].map(FaultKind::name);
        let verbs = [VerbId::Pause, VerbId::Starve].map(VerbId::name);
        Self(kinds.into_iter().chain(verbs).map(str::to_owned).collect())
    }

    pub(crate) fn read(entry: &Entry, problems: &mut Problems) -> Self {
        Self::read_with(entry, &[], problems)
    }

    /// The same for a back end that has faults of its own.
    pub(crate) fn read_with(entry: &Entry, own: &[FaultVerb], problems: &mut Problems) -> Self {
        let names = texts(entry, Kind::TEXTS, false, problems).unwrap_or_default();
        let known = || {
            Self::known()
                .chain(own.iter().map(|fault| fault.name).filter(|name| !VerbId::of(name).is_fault()))
        };
        for (name, span) in names
            .iter()
            .filter(|(name, _)| known().all(|known| known != name.strip_prefix('-').unwrap_or(name)))
        {
            problems
                .add(*span, format!("unknown fault `{name}`"), "neither a kind of fault nor its verb")
                .help(suggestion(name, known, "the faults"));
        }
        Self(names.into_iter().map(|(name, _)| name.to_owned()).collect())
    }

    /// The kinds and verbs as they were written.
    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(String::as_str)
    }

    /// Whether a verb is among them. One that only ends a fault always is.
    pub(crate) fn has(&self, verb: VerbId) -> bool {
        FaultVerb::of(verb).is_none_or(|fault| self.selects(fault))
    }

    pub(crate) fn selects(&self, fault: FaultVerb) -> bool {
        let is_meant = |name: &str| fault.is_called(name);
        let excepted: Vec<&str> = self.0.iter().filter_map(|name| name.strip_prefix('-')).collect();
        let is_all_but = !excepted.is_empty() && excepted.len() == self.0.len();
        (is_all_but || self.0.iter().any(|name| is_meant(name))) && !excepted.into_iter().any(is_meant)
    }
}
