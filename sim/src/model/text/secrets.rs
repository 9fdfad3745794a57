//! Masks the values that a project keeps out of its repository.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt;
use std::ops::Range;

use super::inert;
use super::say::line_has;
use crate::model::ordering::OrderByKey;

const MASK: &str = "***";

/// Marks the place at which a quotation was cut.
const ELLIPSIS: char = '…';

/// The same in a trace of system calls, which follows strace.
const CUT_IN_TRACE: &str = "\"...";

/// A shorter part of a secret beside an ellipsis is more likely a coincidence.
const FRAGMENT_BYTES_MIN: usize = 3;

const THREAD_NAME_BYTES: usize = 15;

/// The secrets of a drill, in each spelling that firedrill's own quoting can give them.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Secrets(Vec<String>);

impl Secrets {
    /// Masks nothing.
    pub const NONE: &'static Self = &Self(Vec::new());

    pub(crate) fn new(values: impl IntoIterator<Item = String>) -> Self {
        let mut spellings = BTreeSet::new();
        for value in values {
            let value = value.trim();
            let quoted = [format!("{value:?}"), serde_json::Value::from(value).to_string()];
            spellings.extend(quoted.map(|quoted| quoted[1..quoted.len() - 1].to_owned()));
            spellings.insert(value.split_whitespace().collect::<Vec<_>>().join(" "));
            spellings.insert(inert::line(value));
            spellings.insert(value.replace('\\', "\\\\"));
            spellings.insert(value.as_bytes().escape_ascii().to_string());

            // Linux cuts the name of a thread without a mark.
            spellings.insert(value[..value.floor_char_boundary(THREAD_NAME_BYTES)].to_owned());

            // Quotations of network traffic keep only what is ASCII.
            let words = value.split(|char: char| !char.is_ascii_graphic()).filter(|word| !word.is_empty());
            let ascii = words.collect::<Vec<_>>().join(" ");
            spellings.extend((ascii.len() > FRAGMENT_BYTES_MIN).then_some(ascii));
            spellings.insert(value.to_owned());
        }

        spellings.remove("");
        Self(spellings.into_iter().collect())
    }

    pub(crate) fn add(&mut self, values: Vec<String>) {
        self.0.extend(Self::new(values).0);
    }

    /// Whether there is nothing to mask.
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Replaces each secret by `***`, and each part of one that is left where a quotation was cut.
    pub fn mask<'t>(&self, text: &'t str) -> Cow<'t, str> {
        let mut hidden: Vec<Range<usize>> = Vec::new();
        for secret in &self.0 {
            hidden.extend(text.match_indices(secret).map(|(start, _)| start..start + secret.len()));
            for (cut, _) in text.match_indices(ELLIPSIS).chain(text.match_indices(CUT_IN_TRACE)) {
                hidden.extend(fragments(text, cut, secret));
            }
        }
        if hidden.is_empty() {
            return Cow::Borrowed(text);
        }

        // Secrets may overlap, as a URL and its password do.
        hidden.order_by_key(|range| range.start);
        let mut masked = String::new();
        let mut copied = 0;
        for range in hidden {
            if range.start >= copied {
                masked.push_str(&text[copied..range.start]);
                masked.push_str(MASK);
            }
            copied = copied.max(range.end);
        }
        Cow::Owned(masked + &text[copied..])
    }

    pub(crate) fn mask_all<'t>(&self, texts: impl IntoIterator<Item = &'t mut String>) {
        for text in texts {
            if let Cow::Owned(masked) = self.mask(text) {
                *text = masked;
            }
        }
    }

    /// Whether a line contains the text of a pattern, which may have been copied from masked output.
    pub fn line_has(&self, line: &str, pattern: &str) -> bool {
        line_has(line, pattern) || pattern.contains(MASK) && line_has(&self.mask(line), pattern)
    }
}

impl fmt::Debug for Secrets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Secrets").finish_non_exhaustive()
    }
}

/// The parts of a secret on either side of the ellipsis at `cut`.
fn fragments(text: &str, cut: usize, secret: &str) -> Vec<Range<usize>> {
    let before = text[..cut].trim_end();
    let resumes = cut + ELLIPSIS.len_utf8();
    let after = &text[resumes..];

    let mut found = Vec::new();
    for (split, _) in secret.char_indices() {
        let (head, tail) = secret.split_at(split);
        found.extend(before.strip_suffix(head).map(|rest| rest.len()..before.len()));
        found.extend(after.starts_with(tail).then_some(resumes..resumes + tail.len()));
    }
    if let Some((excerpt, _)) = after.split_once(ELLIPSIS)
        && secret.contains(excerpt)
    {
        found.push(resumes..resumes + excerpt.len());
    }

    found.retain(|range| range.len() >= FRAGMENT_BYTES_MIN);
    found
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn overlapping_secrets_become_one_mask() {
        let secrets = Secrets::new(["abcdefgh", "efghijkl", "cdefgh"].map(str::to_owned));

        assert_eq!(secrets.mask("1 abcdefghijkl 2 cdefgh"), "1 *** 2 ***");
        assert_eq!(secrets.mask("abcd, and ab…"), "abcd, and ab…");
    }

    proptest! {
        #[test]
        fn a_secret_is_masked_however_it_is_quoted_or_cut(secret in "[A-Z]{3}[A-Zß\"\\\\<&]{0,12}[A-Z]{3}", cut in 3..20_usize) {
            let secrets = Secrets::new([secret.clone()]);
            let head: String = secret.chars().take(cut).collect();
            let tail = &secret[secret.floor_char_boundary(secret.len().saturating_sub(cut))..];

            for text in [format!("key={secret};"), format!("{secret:?}"), format!("is {head}…"), format!("…{tail} is")] {
                let masked = secrets.mask(&text);
                prop_assert!(masked.contains(MASK) && !masked.contains(char::is_uppercase), "{masked}");
            }
        }
    }
}
