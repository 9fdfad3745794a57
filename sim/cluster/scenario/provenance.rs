//! Who wrote a scenario file, which decides what it means if it leaves out `failover`, `fencing` or `fence_z`.
//!
//! A file that a person wrote gets the production defaults, so that it tests what the same keys give on real nodes. Findings,
//! artifacts and corpus entries record a run instead. Releases up to 0.1.6 left out the keys that had their defaults, so such a file
//! gets those values back. Later releases write all three keys, and the conversion has no effect on their files.

use toml::de::{DeTable, DeValue};

/// The lowest layer of a recorded scenario's `[issuance]`.
pub(super) const DEFAULTS_OF_0_1_6: &str = "failover = true\nfencing = \"none\"\nfence_z = 45\n";

/// How the writers of every release begin `about`, or the comment above the file.
const OPENINGS: [&str; 4] =
    ["Shrunk from ", "Drawn from ", "Drawn by the ", "Kept because it was the first to reach"];

/// What a caller knows about a scenario's text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Provenance {
    /// It is a file of any kind.
    File,
    /// It is part of an artifact, which has the `about` of whatever was run.
    Artifact,
}

/// Whether firedrill wrote this file. The earliest findings have no `[finding]` table, and people add empty ones to their own files.
pub(super) fn is_recorded(text: &str, document: &DeTable<'_>) -> bool {
    let value = |key: &str| document.get(key).map(toml::Spanned::get_ref);
    let has_finding = value("finding").and_then(DeValue::as_table).is_some_and(|finding| !finding.is_empty());

    let mut openings = value("about").and_then(DeValue::as_str).into_iter().chain(text.strip_prefix("# "));
    has_finding || openings.any(|text| OPENINGS.iter().any(|opening| text.starts_with(opening)))
}
